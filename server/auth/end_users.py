"""Requests on behalf of one end user of a service, which has the rights of that user and no others."""

import asyncio
from collections.abc import Mapping
from dataclasses import replace

from pydantic_core import PydanticCustomError
from starlette.datastructures import Headers

from engine.model.principal import MAX_NAME_CHARACTERS, Principal, is_principal_name
from memql.errors import Refusal, forbidden
from server.auth.api_keys import KeyStore
from server.auth.identity import LOCAL, ROLES, Identity, PrincipalKind, Role, Scope

PRINCIPAL_HEADER = "X-MemQL-Principal"
END_USER_HEADER = "X-MemQL-End-User"
"""With the value `false`, an administrator acts for a principal that may be no end user, such as a service."""
_MISSING_VALUES = frozenset({"*", "undefined", "null", "None", "[object Object]"})
"""What programs send for everybody, or for a variable without a value."""


def read_principal(headers: Headers) -> str | None:
    """Return the name in the header, which is UTF-8. Other bytes give a name that `act_as` refuses."""
    value = headers.get(PRINCIPAL_HEADER)
    return value and value.encode("latin-1").decode(errors="surrogateescape")


def read_socket_principal(headers: Headers, payload: Mapping[str, object]) -> str | Refusal | None:
    """Return the name in the headers of a WebSocket, or in the payload of its `connection_init`."""
    named = read_principal(headers)
    for value in (value for name, value in payload.items() if name.lower() == "principal"):
        if not isinstance(value, str):  # If it were ignored, the connection would have all rights of its key.
            return forbidden("WRONG_PRINCIPAL", "the principal must be a string", "principal", "put it into quotes")
        if named not in (None, value):  # The header may be a gateway's, and the payload that of its user.
            return forbidden("WRONG_PRINCIPAL", f"this is not the user of {PRINCIPAL_HEADER}", "principal", "omit it")
        named = value
    return named


def is_placeholder(name: str) -> bool:
    """Return whether a name is a template that wasn't expanded, such as `{{USER_ID}}`. All users would share it."""
    return "{{" in name or "${" in name


def check_name(name: str) -> str:
    """Refuse a name under which the memories of many would end up together."""
    if is_placeholder(name) or name in _MISSING_VALUES:
        message = "this is a placeholder or a wildcard; pass the ID itself, and check that your template is expanded"
        raise PydanticCustomError("PLACEHOLDER", message)
    if not name or name != name.strip() or not name.isprintable() or len(name) > MAX_NAME_CHARACTERS:
        raise ValueError(f"an ID has 1 to {MAX_NAME_CHARACTERS} printable characters, without spaces at its ends")
    return name


async def act_as(
    identity: Identity, principal: str | None, headers: Headers, tenant: str, keys: KeyStore | None
) -> Identity | Refusal:
    """Return the caller's identity, reduced to that of `principal`, for whom it must act. The role is at most `user`,
    or `member` for the caller's own name and with `END_USER_HEADER`."""
    if principal is None:
        return identity
    caller = identity.principal
    if not is_principal_name(principal) or principal != principal.strip():  # Headers lose spaces at their ends.
        message, hint = "invalid principal name", "send it as UTF-8, without leading or trailing whitespace"
        return forbidden("WRONG_PRINCIPAL", message, PRINCIPAL_HEADER, hint)
    if not (caller.admin or caller.owns(principal) or identity.role is Role.SERVICE):
        message = "these credentials do not act for this principal"
        hint = "use one of the `owners` of the key or token, or a key of the role `service`"
        return forbidden("WRONG_PRINCIPAL", message, PRINCIPAL_HEADER, hint)

    is_any_principal = caller.admin and headers.get(END_USER_HEADER) == "false"
    is_served = identity.role is not Role.USER and not is_any_principal
    if is_served and (refusal := await _check_end_user(identity, principal, tenant, keys)):
        return refusal

    # Somebody who uses their own key keeps its role.
    is_end_user = identity.role is Role.USER or (is_served and principal != caller.id)
    scopes = ROLES[Role.MEMBER] if identity.has_scope(Scope.ADMIN) else identity.scopes & ROLES[Role.MEMBER]
    role = Role.READER
    if Scope.PROPOSE in scopes:
        role = Role.CONTRIBUTOR
    if Scope.WRITE in scopes:
        role = Role.USER if is_end_user else Role.MEMBER
    user = Principal(principal, is_end_user=is_end_user)
    if principal == caller.id:
        user = replace(user, is_staff=caller.is_staff, claimed_teams=caller.claimed_teams)
    is_delegated = identity.is_delegated or principal != caller.id
    return replace(
        identity, principal=user, scopes=scopes, role=role, kind=PrincipalKind.USER, is_delegated=is_delegated
    )


async def _check_end_user(identity: Identity, principal: str, tenant: str, keys: KeyStore | None) -> Refusal | None:
    """Refuse a user's ID that is the name of the administrator or of a service. Users often choose their IDs, and
    would get the private items of these."""
    caller = identity.principal
    if principal == caller.id:
        acts_for_others = identity.kind is PrincipalKind.AGENT and (caller.admin or bool(caller.owners - {caller.id}))
        is_taken = identity.role is Role.SERVICE or acts_for_others or principal == LOCAL.principal.id
    elif caller.owns(principal):
        is_taken = False
    else:
        services = await _find_services(keys, tenant) if keys else frozenset[str]()
        if isinstance(services, Refusal):
            return services
        is_taken = principal in services or principal == LOCAL.principal.id
    message = "this is the name of a service or of the administrator, and can't be the ID of a user"
    hint = "give the user another ID; for the caller's own items, name no user"
    return forbidden("WRONG_PRINCIPAL", message, PRINCIPAL_HEADER, hint) if is_taken else None


async def _find_services(keys: KeyStore, tenant: str) -> frozenset[str] | Refusal:
    cached = keys.get_cached_services(tenant)
    return await asyncio.to_thread(keys.find_services, tenant) if cached is None else cached
