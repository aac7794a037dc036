"""Requests on behalf of one end user of a service, which has the rights of that user and no others."""

from dataclasses import replace

from starlette.datastructures import Headers

from engine.model.commands import Principal
from memql.errors import Refusal, forbidden
from server.auth.identity import LOCAL, ROLES, Identity, PrincipalKind, Role, Scope, is_principal_name

PRINCIPAL_HEADER = "X-MemQL-Principal"


def read_principal(headers: Headers) -> str | None:
    """Return the name in the header, which is UTF-8. Other bytes give a name that `act_as` refuses."""
    value = headers.get(PRINCIPAL_HEADER)
    return value and value.encode("latin-1").decode(errors="surrogateescape")


def act_as(identity: Identity, principal: str | None) -> Identity | Refusal:
    """Return the caller's identity, reduced to that of `principal`, for whom it must act. The role is `user` for a
    service or a user, else at most `member`."""
    if principal is None:
        return identity
    caller = identity.principal
    if not is_principal_name(principal) or principal != principal.strip():  # Headers lose spaces at their ends.
        message, hint = "invalid principal name", "send it as UTF-8, without leading or trailing whitespace"
        return forbidden("WRONG_PRINCIPAL", message, PRINCIPAL_HEADER, hint)
    # The administrator's own items belong to `local`, who is no end user.
    is_served_user = identity.role is Role.SERVICE and principal != LOCAL.principal.id
    if not (caller.admin or caller.owns(principal) or is_served_user):
        message = "these credentials do not act for this principal"
        hint = "use one of the `owners` of the key or token, or a key of the role `service`"
        return forbidden("WRONG_PRINCIPAL", message, PRINCIPAL_HEADER, hint)
    scopes = ROLES[Role.MEMBER] if identity.has_scope(Scope.ADMIN) else identity.scopes & ROLES[Role.MEMBER]
    role = Role.READER
    if Scope.PROPOSE in scopes:
        role = Role.CONTRIBUTOR
    is_end_user = identity.role in (Role.SERVICE, Role.USER)
    if Scope.WRITE in scopes:
        role = Role.USER if is_end_user else Role.MEMBER
    user = Principal(principal, is_end_user=is_end_user)
    return replace(identity, principal=user, scopes=scopes, role=role, kind=PrincipalKind.USER)
