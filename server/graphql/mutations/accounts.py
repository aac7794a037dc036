"""The mutations of accounts. Administrators manage those of the tenant of the request, as they do its API keys."""

from dataclasses import replace
from typing import Any

import strawberry
import structlog

from engine.tenant.tenant_source import check_tenant_name
from memql.errors import Refusal
from server.auth import accounts
from server.auth.identity import Role
from server.config.auth_settings import INVITATION_FRAGMENT
from server.graphql.context import Context, ResolverInfo
from server.graphql.mutations.field import create_mutation
from server.graphql.queries.accounts import NO_ACCOUNTS, Account, run_on_accounts, to_account
from server.graphql.queries.keys import RoleName
from server.graphql.types.fields import field, optional_field

log = structlog.get_logger("memql")


@strawberry.input(description="A new account for this tenant, whose owner chooses the password.")
class InviteAccountInput:
    name: str = field("The name with which the person signs in, such as an email address.")
    principal: strawberry.ID | None = optional_field(
        "The principal as which the person acts, and whose private items they see. Default: the name."
    )
    owners: list[strawberry.ID] = strawberry.field(
        description="Other principals that the person acts for.", default_factory=list
    )
    role: RoleName = strawberry.field(description="Role of the principal in the tenant.", default=RoleName.USER)


@strawberry.input(description="A new account for this tenant, with its password.")
class CreateAccountInput(InviteAccountInput):
    password: str = field("The password. Only a hash of it is stored.")


@strawberry.input(description="An account whose owner needs a new invitation.")
class ResetAccountInput:
    name: str = field("Name of the account.")


@strawberry.input(description="Changes of an account. What is omitted stays as it is.")
class UpdateAccountInput:
    name: str = field("Name of the account.")
    role: RoleName | None = optional_field("The new role.")
    owners: list[strawberry.ID] | None = optional_field("All other principals that the person acts for.")
    disabled: bool | None = optional_field("Whether signing in is refused. Disabling also withdraws the invitation.")
    password: str | None = optional_field("The new password. It also withdraws the invitation.")


@strawberry.input(description="An account to delete.")
class DeleteAccountInput:
    name: str = field("Name of the account.")


@strawberry.type(description="An account that was created, changed or deleted.")
class AccountPayload:
    account: Account = field("The account.")


@strawberry.type(description="An invitation, with which somebody sets the password of an account, once.")
class InvitationPayload:
    account: Account = field("The account.")
    invitation: str = field("The token for `POST /auth/invitation`. It is returned only once and not stored.")
    url: str | None = field(
        "The link to give to the person; null without the setting `auth.public_url`. It is the address of the console, "
        f"followed by `{INVITATION_FRAGMENT}` and the token."
    )


async def _create_account(info: ResolverInfo, input_: CreateAccountInput) -> Any:
    context = info.context
    password_hash = _check_tenant(context) or await _hash_password(context, input_.password, input_.name)
    if isinstance(password_hash, Refusal):
        return password_hash
    template = replace(_to_template(context, input_), password_hash=password_hash)
    account = await run_on_accounts(context, lambda store: store.create(template))
    return _build_payload(context, "an account was created", account)


async def _invite_account(info: ResolverInfo, input_: InviteAccountInput) -> Any:
    context, template = info.context, _to_template(info.context, input_)
    if refusal := _check_tenant(context):
        return refusal
    invitation = await run_on_accounts(context, lambda store: store.invite(template))
    return _build_payload(context, "an account was created with an invitation", invitation)


async def _reset_account(info: ResolverInfo, input_: ResetAccountInput) -> Any:
    context = info.context
    invitation = await run_on_accounts(context, lambda store: store.renew_invitation(context.tenant_name, input_.name))
    return _build_payload(context, "an account got a new invitation", invitation)


async def _update_account(info: ResolverInfo, input_: UpdateAccountInput) -> Any:
    context = info.context
    password_hash = None if input_.password is None else await _hash_password(context, input_.password, input_.name)
    if isinstance(password_hash, Refusal):
        return password_hash
    change = accounts.AccountChange(
        None if input_.role is None else Role(input_.role.value),
        None if input_.owners is None else frozenset(input_.owners),
        input_.disabled,
        password_hash,
    )
    account = await run_on_accounts(context, lambda store: store.update(context.tenant_name, input_.name, change))
    return _build_payload(
        context, "an account got a new password" if password_hash else "an account was changed", account
    )


async def _delete_account(info: ResolverInfo, input_: DeleteAccountInput) -> Any:
    context = info.context
    account = await run_on_accounts(context, lambda store: store.delete(context.tenant_name, input_.name))
    return _build_payload(context, "an account was deleted", account)


def _check_tenant(context: Context) -> Refusal | None:
    return check_tenant_name(context.tenant_name) or context.check_tenant()


async def _hash_password(context: Context, password: str, name: str) -> str | Refusal:
    if (store := context.tenants.accounts) is None:
        return NO_ACCOUNTS
    return store.hasher.check_new_password(password, name, "password") or await store.hasher.hash(password)


def _to_template(context: Context, input_: InviteAccountInput) -> accounts.Account:
    return accounts.Account(
        context.tenant_name, input_.name, input_.name if input_.principal is None else input_.principal,
        Role(input_.role.value), created_by=context.principal.id, owners=frozenset(input_.owners),
    )  # fmt: skip


def _build_payload(context: Context, event: str, result: accounts.Account | accounts.Invitation | Refusal) -> Any:
    if isinstance(result, Refusal):
        return result
    account = result.account if isinstance(result, accounts.Invitation) else result
    log.info(
        event, account=account.name, tenant=account.tenant, role=account.role.value, disabled=account.is_disabled,
        by=context.principal.id,
    )  # fmt: skip
    if isinstance(result, accounts.Account):
        return AccountPayload(account=to_account(account))
    public_url = context.tenants.settings.settings.auth.public_url.rstrip("/")
    url = f"{public_url}/{INVITATION_FRAGMENT}{result.token}" if public_url else None
    return InvitationPayload(account=to_account(account), invitation=result.token, url=url)


ACCOUNT_MUTATIONS = [
    create_mutation("createAccount", CreateAccountInput, AccountPayload, _create_account),
    create_mutation("inviteAccount", InviteAccountInput, InvitationPayload, _invite_account),
    create_mutation("resetAccount", ResetAccountInput, InvitationPayload, _reset_account),
    create_mutation("updateAccount", UpdateAccountInput, AccountPayload, _update_account),
    create_mutation("deleteAccount", DeleteAccountInput, AccountPayload, _delete_account),
]
