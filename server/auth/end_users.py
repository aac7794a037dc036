"""Requests on behalf of one end user of a service, which has the rights of that user and no others."""

from dataclasses import replace

from starlette.datastructures import Headers

from engine.model.commands import Principal
from memql.errors import Refusal, forbidden
from server.auth.identity import ROLES, Identity, PrincipalKind, Role, Scope, is_principal_name

PRINCIPAL_HEADER = "X-MemQL-Principal"


def read_principal(headers: Headers) -> str | None:
    """Return the name in the header, which is UTF-8. Other bytes give a name that `act_as` refuses."""
    value = headers.get(PRINCIPAL_HEADER)
    return value and value.encode("latin-1").decode(errors="surrogateescape")


def act_as(identity: Identity, principal: str | None) -> Identity | Refusal:
    """Return the caller's identity, reduced to that of `principal` as a member or reader, for whom it must act."""
    if principal is None:
        return identity
    caller = identity.principal
    if not is_principal_name(principal) or principal != principal.strip():  # Headers lose spaces at their ends.
        message, hint = "invalid principal name", "send it as UTF-8, without leading or trailing whitespace"
        return forbidden("WRONG_PRINCIPAL", message, PRINCIPAL_HEADER, hint)
    if not (caller.admin or caller.owns(principal)):
        message, hint = "these credentials do not act for this principal", "use one of the `owners` of the key or token"
        return forbidden("WRONG_PRINCIPAL", message, PRINCIPAL_HEADER, hint)
    scopes = ROLES[Role.MEMBER] if identity.has_scope(Scope.ADMIN) else identity.scopes & ROLES[Role.MEMBER]
    role = Role.READER
    if Scope.PROPOSE in scopes:
        role = Role.CONTRIBUTOR
    if Scope.WRITE in scopes:
        role = Role.MEMBER
    return replace(identity, principal=Principal(principal), scopes=scopes, role=role, kind=PrincipalKind.USER)
