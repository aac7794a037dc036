"""The caller and the API keys of a tenant: the field `me` and, for administrators, `keys`.

An administrator of one tenant sees the keys of that tenant. An administrator of all tenants sees those of the tenant
that the request names.
"""

from collections.abc import Iterable
from enum import Enum

import strawberry

from memql.errors import Refusal
from server.auth.api_keys import Key
from server.auth.identity import Scope
from server.graphql.context import ResolverInfo
from server.graphql.policy.permissions import RequiredScope
from server.graphql.types.errors import RefusalError
from server.graphql.types.fields import field
from server.graphql.types.scalars import Timestamp, member


@strawberry.enum(name="Role", description="A named set of scopes that a principal has in a tenant.")
class RoleName(Enum):
    READER = member("reader", "Reads. Scope: read.")
    CONTRIBUTOR = member(
        "contributor",
        "Reads, and proposes changes that others accept: for sources without trust. Scopes: read, propose.",
    )
    USER = member(
        "user",
        "An end user: reads their own items and those of the organization, and writes only private items of their own. "
        "Scopes: read, propose, write.",
    )
    MEMBER = member("member", "Staff: also writes the organization's items. Scopes: read, propose, write.")
    SERVICE = member(
        "service",
        "A member that may also act as any end user, with the role `USER`, by the header `X-MemQL-Principal`. Scopes: "
        "read, propose, write.",
    )
    CURATOR = member("curator", "Maintains what others wrote. Scopes: read, propose, write, erase, audit.")
    ADMIN = member("admin", "Has full access to the tenant. All scopes.")


@strawberry.enum(name="PrincipalKind", description="Whether a principal is a person or a program.")
class PrincipalKindName(Enum):
    USER = member("user", "A person.")
    AGENT = member("agent", "A program that acts for itself, or for the owners that it was given.")


@strawberry.type(description="The caller and its permissions.")
class Me:
    principal: strawberry.ID = field("Your principal: the actor of your writes, and the default owner of new items.")
    kind: PrincipalKindName = field("Whether you are a user or an agent.")
    owners: list[strawberry.ID] = field("Other principals that you act for: you can read and own items in their name.")
    tenant: str | None = field("The tenant that you have access to; null if you have access to all.")
    role: RoleName = field("Your role in the tenant.")
    scopes: list[RequiredScope] = field("Your scopes.")
    expires_at: Timestamp | None = field("When your credentials expire; null if they don't.")


@strawberry.type(description="An API key. Its secret is not stored and can't be read again.")
class ApiKey:
    id: strawberry.ID = field("ID of the key, which is also the first part of its secret.")
    name: str = field("Name of the key: what it is used for.")
    tenant: str | None = field("The tenant that the key gives access to; null for all tenants.")
    principal: strawberry.ID = field("The principal that acts with the key.")
    kind: PrincipalKindName = field("Whether the principal is a user or an agent.")
    owners: list[strawberry.ID] = field("Other principals that the key's principal acts for.")
    role: RoleName = field("Role of the principal in the tenant.")
    scopes: list[RequiredScope] = field("Scopes of the key.")
    created_by: strawberry.ID = field("The principal that created the key.")
    created_at: Timestamp = field("When the key was created.")
    expires_at: Timestamp | None = field("When the key expires; null if it doesn't.")
    used_at: Timestamp | None = field("When the key was last used, to the minute; null if never.")
    revoked_at: Timestamp | None = field("When the key was revoked; null if it was not.")
    follows: strawberry.ID | None = field("ID of the key that this one replaced by rotation; null if there was none.")


# Queries


async def _read_caller(info: ResolverInfo) -> Me:
    identity = info.context.identity
    return Me(
        principal=strawberry.ID(identity.principal.id), kind=PrincipalKindName(identity.kind.value),
        owners=_ids(identity.principal.owners), tenant=identity.tenant,
        role=RoleName(identity.role.value), scopes=_scopes(identity.scopes),
        expires_at=None if identity.expires_at is None else Timestamp(identity.expires_at),
    )  # fmt: skip


async def _list_keys(info: ResolverInfo) -> list[ApiKey]:
    context = info.context
    result = await context.run_on_keys(
        lambda keys: keys.list_keys(context.tenant_name, include_global=context.identity.tenant is None)
    )
    if isinstance(result, Refusal):
        raise RefusalError(result)
    return [to_api_key(key) for key in result]


ME = strawberry.field(resolver=_read_caller, description="Who you are to this server, and what you may do.")
KEYS = strawberry.field(
    resolver=_list_keys, description="The API keys of the tenant, newest first, without their secrets."
)


def to_api_key(key: Key) -> ApiKey:
    """Return the GraphQL object of a key."""

    def to_moment(at: int | None) -> Timestamp | None:
        return None if at is None else Timestamp(at)

    return ApiKey(
        id=strawberry.ID(key.id), name=key.name, tenant=key.tenant, principal=strawberry.ID(key.principal),
        kind=PrincipalKindName(key.kind.value), owners=_ids(key.owners), role=RoleName(key.role.value),
        scopes=_scopes(key.scopes), created_by=strawberry.ID(key.created_by), created_at=Timestamp(key.created_at),
        expires_at=to_moment(key.expires_at), used_at=to_moment(key.used_at), revoked_at=to_moment(key.revoked_at),
        follows=None if key.replaces is None else strawberry.ID(key.replaces),
    )  # fmt: skip


def _ids(names: Iterable[str]) -> list[strawberry.ID]:
    return [strawberry.ID(name) for name in sorted(names)]


def _scopes(scopes: frozenset[Scope]) -> list[RequiredScope]:
    return [RequiredScope(scope.value) for scope in Scope if scope in scopes]
