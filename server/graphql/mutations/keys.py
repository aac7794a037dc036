"""The mutations of API keys. An administrator of one tenant manages the keys of that tenant; an administrator of all
tenants manages those of the tenant that the request names."""

from collections.abc import Iterator
from typing import Any

import strawberry
import structlog

from engine.model.principal import MAX_NAME_CHARACTERS, is_principal_name
from engine.tenant.tenant_source import check_tenant_name
from memql.errors import Problem, Reason, Refusal, invalid
from server.auth.api_keys import KeyRequest, KeyStore, NewKey
from server.auth.identity import MAX_OWNERS, ROLES, PrincipalKind, Role, Scope
from server.graphql.context import Context, ResolverInfo
from server.graphql.mutations.field import create_mutation
from server.graphql.policy.permissions import RequiredScope
from server.graphql.queries.keys import ApiKey, PrincipalKindName, RoleName, to_api_key
from server.graphql.types.fields import field, optional_field
from server.graphql.types.scalars import Timestamp

log = structlog.get_logger("memql")

SECOND = 1_000_000
DEFAULT_OVERLAP_SECONDS, MAX_OVERLAP_SECONDS = 86_400, 30 * 86_400
"""How long a key stays valid after it was rotated, by default and at most."""


@strawberry.input(description="A new API key for this tenant.")
class CreateKeyInput:
    name: str = field("What the key is used for, so that others can tell what stops working when it is revoked.")
    principal: strawberry.ID = field("The principal that acts with the key.")
    kind: PrincipalKindName = strawberry.field(
        description="Whether the principal is a user or an agent.", default=PrincipalKindName.AGENT
    )
    owners: list[strawberry.ID] = strawberry.field(
        description="Other principals that it acts for: it can read and own items in their name.", default_factory=list
    )
    role: RoleName = strawberry.field(description="Role of the principal in the tenant.", default=RoleName.USER)
    scopes: list[RequiredScope] | None = optional_field(
        "Some of the role's scopes, including `READ`. Default: all of them."
    )
    expires_at: Timestamp | None = optional_field("When the key expires. Default: never.")


@strawberry.input(description="An API key to replace by a new one.")
class RotateKeyInput:
    id: strawberry.ID = field("ID of the key.")
    overlap_seconds: int = strawberry.field(
        description=f"How long the old key stays valid, in seconds: from 0 to {MAX_OVERLAP_SECONDS:,}.",
        default=DEFAULT_OVERLAP_SECONDS,
    )


@strawberry.input(description="An API key to revoke.")
class RevokeKeyInput:
    id: strawberry.ID = field("ID of the key.")


@strawberry.type(description="A new API key and its secret.")
class KeyPayload:
    key: ApiKey = field("The new key.")
    secret: str = field("The secret to send with requests. It is returned only once and not stored: save it now.")


@strawberry.type(description="An API key that was revoked.")
class RevokeKeyPayload:
    key: ApiKey = field("The revoked key.")


async def _create_key(info: ResolverInfo, input_: CreateKeyInput) -> Any:
    context = info.context
    role = Role(input_.role.value)
    scopes = ROLES[role] if input_.scopes is None else frozenset(Scope(each.value) for each in input_.scopes)
    problems = [*_check_key_input(input_, role, scopes)]
    if refusal := check_tenant_name(context.tenant_name) or context.check_tenant():
        problems += refusal.problems
    if problems:
        return Refusal(Reason.INVALID, tuple(problems))

    request = KeyRequest(
        input_.name,
        context.tenant_name,
        input_.principal,
        role,
        scopes,
        created_by=context.principal.id,
        kind=PrincipalKind(input_.kind.value),
        owners=frozenset(input_.owners),
        expires_at=input_.expires_at,
    )

    def work(keys: KeyStore) -> NewKey | Refusal:
        return keys.create(request)

    return _build_payload(context, "a key was created", await context.run_on_keys(work))


def _check_key_input(input_: CreateKeyInput, role: Role, scopes: frozenset[Scope]) -> Iterator[Problem]:
    if not is_principal_name(input_.name):
        yield Problem("BAD_NAME", f"a name is 1 to {MAX_NAME_CHARACTERS} characters of one line", "name")
    if not is_principal_name(input_.principal):
        hint = f"1 to {MAX_NAME_CHARACTERS} characters of one line, without the reserved prefix `memql:`"
        yield Problem("BAD_NAME", "this is not a valid name of a principal", "principal", hint)
    if len(input_.owners) > MAX_OWNERS or not all(map(is_principal_name, input_.owners)):
        yield Problem("BAD_NAME", f"up to {MAX_OWNERS:,} principals are expected", "owners", "each of one line")
    if extra_scopes := sorted(scope.value for scope in scopes - ROLES[role]):
        hint = "choose a role that has it, or omit this scope"
        yield Problem("INVALID_VALUE", f"the role {role.value} has no scope `{extra_scopes[0]}`", "scopes", hint)
    if Scope.READ not in scopes:
        hint = "add READ: even the response to a write contains data"
        yield Problem("INVALID_VALUE", "a key needs the scope `read`", "scopes", hint)


async def _rotate_key(info: ResolverInfo, input_: RotateKeyInput) -> Any:
    context, overlap = info.context, input_.overlap_seconds
    if not 0 <= overlap <= MAX_OVERLAP_SECONDS:
        message = f"{overlap:,} is not between 0 and {MAX_OVERLAP_SECONDS:,}"
        return invalid("OUT_OF_RANGE", message, "overlap_seconds", "the time that clients need to change keys")

    def work(keys: KeyStore) -> NewKey | Refusal:
        return keys.rotate(
            input_.id, context.identity.tenant, created_by=context.principal.id, overlap=overlap * SECOND
        )

    return _build_payload(context, "a key was rotated", await context.run_on_keys(work))


async def _revoke_key(info: ResolverInfo, input_: RevokeKeyInput) -> Any:
    context = info.context
    key = await context.run_on_keys(lambda keys: keys.revoke(input_.id, context.identity.tenant))
    if isinstance(key, Refusal):
        return key
    log.info("a key was revoked", key=key.id, tenant=key.tenant, by=context.principal.id)
    return RevokeKeyPayload(key=to_api_key(key))


def _build_payload(context: Context, event: str, new_key: NewKey | Refusal) -> Any:
    if isinstance(new_key, Refusal):
        return new_key
    log.info(
        event, key=new_key.key.id, tenant=new_key.key.tenant, principal=new_key.key.principal, by=context.principal.id
    )
    return KeyPayload(key=to_api_key(new_key.key), secret=new_key.text)


KEY_MUTATIONS = [
    create_mutation("createKey", CreateKeyInput, KeyPayload, _create_key),
    create_mutation("rotateKey", RotateKeyInput, KeyPayload, _rotate_key),
    create_mutation("revokeKey", RevokeKeyInput, RevokeKeyPayload, _revoke_key),
]
