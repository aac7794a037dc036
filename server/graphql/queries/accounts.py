"""The field `accounts`: the people of a tenant who sign in with a password, for its administrators."""

from collections.abc import Callable

import strawberry

from memql.errors import Refusal, unavailable
from server.auth import accounts
from server.auth.accounts import AccountStore
from server.graphql.context import Context, ResolverInfo
from server.graphql.queries.keys import RoleName
from server.graphql.types.errors import RefusalError
from server.graphql.types.fields import field
from server.graphql.types.scalars import Timestamp

NO_ACCOUNTS = unavailable("NO_ACCOUNTS", "this server has no accounts", "ask its operator for access")


@strawberry.type(description="The account of a person who signs in with a password.")
class Account:
    name: str = field("The name with which the person signs in. It is unique in the tenant.")
    tenant: str = field("The tenant that the account gives access to.")
    principal: strawberry.ID = field("The principal as which the person acts.")
    owners: list[strawberry.ID] = field("Other principals that the person acts for.")
    role: RoleName = field("Role of the principal in the tenant.")
    disabled: bool = field("Whether signing in is refused. Registrations that await approval are disabled.")
    has_password: bool = field("False until the first invitation is accepted.")
    invitation_expires_at: Timestamp | None = field("When the unused invitation expires; null if there is none.")
    created_by: strawberry.ID = field("The principal that created the account: its own, if it was registered.")
    created_at: Timestamp = field("When the account was created.")
    signed_in_at: Timestamp | None = field("When the person last signed in with the password; null if never.")


async def run_on_accounts[T](context: Context, work: Callable[[AccountStore], T | Refusal]) -> T | Refusal:
    """Run `work` on the accounts, which are in the file of the API keys, in a thread of its own."""
    store = context.tenants.accounts
    return await context.run_on_keys(lambda _: work(store)) if store else NO_ACCOUNTS


async def _list_accounts(info: ResolverInfo) -> list[Account]:
    result = await run_on_accounts(info.context, lambda store: store.list_accounts(info.context.tenant_name))
    if isinstance(result, Refusal):
        raise RefusalError(result)
    return [to_account(account) for account in result]


ACCOUNTS = strawberry.field(resolver=_list_accounts, description="The accounts of the tenant, ordered by name.")


def to_account(account: accounts.Account) -> Account:
    """Return the GraphQL object of an account."""
    expires_at, signed_in_at = account.invitation_expires_at, account.signed_in_at
    return Account(
        name=account.name, tenant=account.tenant, principal=strawberry.ID(account.principal),
        owners=[strawberry.ID(owner) for owner in sorted(account.owners)], role=RoleName(account.role.value),
        disabled=account.is_disabled, has_password=account.password_hash is not None,
        invitation_expires_at=None if expires_at is None else Timestamp(expires_at),
        created_by=strawberry.ID(account.created_by), created_at=Timestamp(account.created_at),
        signed_in_at=None if signed_in_at is None else Timestamp(signed_in_at),
    )  # fmt: skip
