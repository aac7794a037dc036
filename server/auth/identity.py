"""The identity of a caller: its principal, its tenant and its permissions.

Which items of a tenant are visible depends on the principal and is decided in the query plan. Which operations are
allowed depends on the scopes.
"""

from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field
from enum import Enum

from starlette.requests import HTTPConnection

from engine.model.principal import Principal
from memql.errors import Problem, Reason, Refusal, forbidden


class Scope(Enum):
    """A permission of a principal."""

    READ = "read"
    PROPOSE = "propose"
    WRITE = "write"
    ERASE = "erase"
    AUDIT = "audit"
    ADMIN = "admin"


class Role(Enum):
    """A named set of scopes within a tenant."""

    READER = "reader"
    CONTRIBUTOR = "contributor"
    USER = "user"
    MEMBER = "member"
    SERVICE = "service"
    CURATOR = "curator"
    ADMIN = "admin"


ROLES: Mapping[Role, frozenset[Scope]] = {
    Role.READER: frozenset({Scope.READ}),
    Role.CONTRIBUTOR: frozenset({Scope.READ, Scope.PROPOSE}),
    Role.USER: frozenset({Scope.READ, Scope.PROPOSE, Scope.WRITE}),
    Role.MEMBER: frozenset({Scope.READ, Scope.PROPOSE, Scope.WRITE}),
    Role.SERVICE: frozenset({Scope.READ, Scope.PROPOSE, Scope.WRITE}),
    Role.CURATOR: frozenset({Scope.READ, Scope.PROPOSE, Scope.WRITE, Scope.ERASE, Scope.AUDIT}),
    Role.ADMIN: frozenset(Scope),
}
"""The scopes of each role, from the least rights to the most. Three roles have the same scopes: a user writes only
private items of their own, a member also those of the organization, and a service may also act as any user."""


class PrincipalKind(Enum):
    """The kind of a principal."""

    USER = "user"
    AGENT = "agent"


@dataclass(frozen=True, slots=True)
class Identity:
    """An authenticated caller.

    `tenant` is the only tenant it may access (None for all). `expires_at` is in microseconds since 1970 (None for
    never). `key` identifies the caller in rate limits and quotas. `scopes` are those of the `role`, or some of them.
    `session_id` is set if the caller signed in from a browser, and `credentials` are those that it used then.
    `login_id` is set after a password or single sign-on, and `account` is the name that belongs to the password.
    `is_delegated`: the credentials are those of somebody who acts for this principal, and perhaps for many others.
    """

    principal: Principal
    scopes: frozenset[Scope]
    tenant: str | None = None
    expires_at: int | None = None
    key: str = ""
    role: Role = Role.USER
    kind: PrincipalKind = PrincipalKind.USER
    session_id: str | None = None
    credentials: str = field(default="", repr=False, compare=False)
    login_id: str | None = field(default=None, compare=False)
    account: str | None = field(default=None, compare=False)
    is_delegated: bool = field(default=False, compare=False)

    @property
    def credential_ids(self) -> frozenset[str]:
        """The ids of the caller's API key, login and session. The caller is authenticated while all are valid."""
        type_, _, id_ = self.key.partition(":")
        return frozenset(filter(None, (id_ if type_ == "key" else None, self.login_id, self.session_id)))

    def check_server_administrator(self) -> Refusal | None:
        """Return a refusal unless the caller is an administrator of all tenants."""
        if self.tenant is None and self.has_scope(Scope.ADMIN):
            return None
        message = "this needs an administrator of the whole server"
        return forbidden(FORBIDDEN, message, "", "use the key in admin.key of the data directory")

    def has_scope(self, scope: Scope) -> bool:
        """Return whether the caller has this scope. Administrators have all of them, and whoever may write may also
        propose, also if its stored key doesn't list that scope."""
        is_included = scope is Scope.PROPOSE and Scope.WRITE in self.scopes
        return scope in self.scopes or is_included or Scope.ADMIN in self.scopes


MAX_OWNERS = 1_000
"""More owners or teams of an identity are a mistake of the provider."""


def make_principal(id_: str, owners: frozenset[str], scopes: frozenset[Scope], role: Role) -> Principal:
    """Return the principal with the permissions that the engine itself checks."""
    admin = Scope.ADMIN in scopes
    # A member with owners is somebody's agent, and has only their rights.
    is_staff = role in (Role.SERVICE, Role.CURATOR, Role.ADMIN) or (role is Role.MEMBER and owners <= {id_})
    return Principal(
        id_,
        owners,
        admin=admin,
        has_erase_scope=admin or Scope.ERASE in scopes,
        is_end_user=role is Role.USER,
        is_staff=is_staff,
        is_service=role is Role.SERVICE,
    )


UNAUTHENTICATED, FORBIDDEN = "UNAUTHENTICATED", "FORBIDDEN"
"""Error codes for callers without a valid identity, and for those without the necessary permission."""


def unauthenticated(reason: str) -> Refusal:
    """Return the refusal of an unauthenticated caller. The code is the same for every reason."""
    hint = "send the header `Authorization: Bearer mk_…`; `memql keys create` makes a key"
    return Refusal(Reason.FORBIDDEN, (Problem(UNAUTHENTICATED, reason, "", hint),))


@dataclass(frozen=True, slots=True)
class RateLimitRefusal(Refusal):
    """A temporary refusal. Retry after `seconds`."""

    seconds: int


AuthenticationFunction = Callable[[HTTPConnection, str | None], Awaitable[Identity | Refusal]]
"""Authenticates a connection by its headers, or by credentials in the form `Bearer …` that were sent in another way."""

LOCAL = Identity(Principal("local", admin=True, is_staff=True), frozenset(Scope), key="local", role=Role.ADMIN)
"""The user of this machine, valid while no other machine can reach the server."""
