"""Store the accounts of people who sign in with a password, and their invitations.

An account belongs to one tenant, where its name is unique regardless of the case of ASCII letters. Whatever changes
its password or its rights ends its logins in the same transaction.
"""

import sqlite3
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

import orjson

from engine.model.principal import is_principal_name
from engine.runtime.clock import Clock
from memql.errors import Problem, Reason, Refusal, conflict, invalid
from server.auth.credential_database import CredentialDatabase
from server.auth.identity import LOCAL, MAX_OWNERS, ROLES, Identity, Role, make_principal
from server.auth.logins import HOUR, LoginStore, LoginTokens
from server.auth.passwords import PasswordHasher
from server.config.auth_settings import Auth

MAX_NAME_CHARACTERS = 150
"""Longest name of an account. The principal of one that was registered is longer than its name."""
NAME_TAKEN = "ACCOUNT_EXISTS"
_INVITATION_PREFIX = "mi_"
_ID_BYTES, _INVITATION_BYTES = 10, 32


@dataclass(frozen=True, slots=True)
class Account:
    """An account. `name` is what the person types to sign in. Times are in microseconds since 1970."""

    tenant: str
    name: str
    principal: str
    role: Role
    created_by: str
    owners: frozenset[str] = frozenset()
    password_hash: str | None = field(default=None, repr=False)
    is_disabled: bool = False
    id: str = ""
    created_at: int = 0
    signed_in_at: int | None = None
    invitation_digest: str | None = field(default=None, repr=False)
    invitation_expires_at: int | None = None

    @property
    def identity(self) -> Identity:
        principal = make_principal(self.principal, self.owners, ROLES[self.role], self.role)
        key = f"account:{self.id}"
        return Identity(principal, ROLES[self.role], self.tenant, key=key, role=self.role, account=self.name)


@dataclass(frozen=True, slots=True)
class AccountChange:
    """What to change in an account; None leaves a value as it is."""

    role: Role | None = None
    owners: frozenset[str] | None = None
    is_disabled: bool | None = None
    password_hash: str | None = field(default=None, repr=False)


@dataclass(frozen=True, slots=True)
class Invitation:
    """An account with the token that sets its password, which is shown only once."""

    account: Account
    token: str = field(repr=False)


def check_account_name(name: str) -> Refusal | None:
    """Return a refusal unless an account can have this name."""
    if is_principal_name(name) and name == name.strip() and len(name) <= MAX_NAME_CHARACTERS:
        return None
    hint = f"1 to {MAX_NAME_CHARACTERS} characters of one line, without spaces at the ends or the prefix `memql:`"
    return invalid("BAD_NAME", "this is not a valid name of an account", "name", hint)


def _check_account(account: Account) -> Refusal | None:
    if refusal := check_account_name(account.name):
        return refusal
    if not is_principal_name(account.principal):
        hint = "one line, without the reserved prefix `memql:`"
        return invalid("BAD_NAME", "this is not a valid name of a principal", "principal", hint)
    if len(account.owners) > MAX_OWNERS or not all(map(is_principal_name, account.owners)):
        return invalid("BAD_NAME", f"up to {MAX_OWNERS:,} principals are expected", "owners", "each of one line")
    if LOCAL.principal.id in (account.principal, *account.owners) and account.role is not Role.ADMIN:
        message = "only an administrator may act for `local`, the owner of the administrator's private items"
        return invalid("BAD_NAME", message, "principal", "choose another name")
    return None


class AccountStore:
    """The accounts of one data directory, or of a cluster. Thread-safe. `hasher` makes the hashes that it takes."""

    def __init__(self, database: CredentialDatabase, logins: LoginStore, clock: Clock, settings: Auth) -> None:
        self.hasher = PasswordHasher(database, clock, settings.passwords)
        self._database = database
        self._logins = logins
        self._clock = clock
        self._settings = settings.passwords

    # Administration

    def create(self, template: Account) -> Account | Refusal:
        """Create an account with the values of `template`, and give it an id."""
        return self._database.run_on_latest(lambda db: self._insert(db, template))

    def invite(self, template: Account) -> Invitation | Refusal:
        """Create an account whose password is set by an invitation."""

        def work(db: sqlite3.Connection) -> Invitation | Refusal:
            account = self._insert(db, template)
            return account if isinstance(account, Refusal) else self._add_invitation(db, account)

        return self._database.run_on_latest(work)

    def renew_invitation(self, tenant: str, name: str) -> Invitation | Refusal:
        """Return a new invitation in place of an earlier one. The password stays valid until it is accepted."""

        def work(db: sqlite3.Connection, account: Account) -> Invitation | Refusal:
            if account.is_disabled:
                return conflict("ACCOUNT_DISABLED", "this account is disabled", "name", "enable it first")
            return self._add_invitation(db, account)

        return self._run_on_account(tenant, name, work)

    def update(self, tenant: str, name: str, change: AccountChange) -> Account | Refusal:
        """Change an account. Unless it had these values already, its logins end."""

        def work(db: sqlite3.Connection, old: Account) -> Account | Refusal:
            account = replace(
                old, role=change.role or old.role, owners=old.owners if change.owners is None else change.owners,
                is_disabled=old.is_disabled if change.is_disabled is None else change.is_disabled,
                password_hash=change.password_hash or old.password_hash,
            )  # fmt: skip
            if account == old:
                return old
            if change.password_hash or account.is_disabled:
                account = _without_invitation(account)
            return _check_account(account) or self._save_and_sign_out(db, account)

        return self._run_on_account(tenant, name, work)

    def delete(self, tenant: str, name: str) -> Account | Refusal:
        """Delete an account, also from the unused space of the files, and end its logins. The items of its
        principal stay."""

        def work(db: sqlite3.Connection, account: Account) -> Account:
            self._logins.delete_caller_logins(db, account.identity.key)
            db.execute("DELETE FROM accounts WHERE id = ?", (account.id,))
            self._database.request_purge()
            return account

        return self._run_on_account(tenant, name, work)

    def delete_tenant_accounts(self, tenant: str) -> Refusal | None:
        """Delete the accounts and all logins of a tenant: none may give access to a later one of the same name."""

        def work(db: sqlite3.Connection) -> None:
            self._logins.delete_tenant_logins(db, tenant)
            if db.execute("DELETE FROM accounts WHERE tenant = ?", (tenant,)).rowcount:
                self._database.request_purge()

        return self._database.run_on_latest(work)

    def list_accounts(self, tenant: str) -> list[Account] | Refusal:
        """Return the accounts of a tenant, ordered by name."""
        sql = "SELECT * FROM accounts WHERE tenant = ? ORDER BY name"
        return self._database.run_on_latest(lambda db: [*map(_account_from_row, db.execute(sql, (tenant,)))])

    # Signing in

    def has_accounts(self) -> bool | Refusal:
        """Return whether any tenant has an account."""
        return self._database.run(lambda db: db.execute("SELECT 1 FROM accounts LIMIT 1").fetchone() is not None)

    def find(self, tenant: str, name: str) -> Account | Refusal | None:
        return self._database.run_on_latest(lambda db: _select(db, "tenant = ? AND name = ?", tenant, name))

    def find_invited(self, token: str) -> Account | Refusal | None:
        """Return the account whose invitation this is; None if there is none, or if it has expired."""
        return self._database.run_on_latest(lambda db: self._select_invited(db, token))

    def accept_invitation(self, token: str, password_hash: str) -> Account | Refusal | None:
        """Set the password of the invited account, and use up the invitation. None if it is no longer valid."""
        return self._database.run_on_latest(
            lambda db: self._set_password(db, self._select_invited(db, token), password_hash)
        )

    def change_password(self, verified: Account, password_hash: str) -> Account | Refusal | None:
        """Replace the password that was verified for this account. None if that is no longer valid."""
        return self._database.run_on_latest(
            lambda db: self._set_password(db, _select_verified(db, verified), password_hash)
        )

    def log_in(self, verified: Account, *, is_browser: bool) -> LoginTokens | Refusal | None:
        """Create a login for an account whose password was verified. None if that is no longer valid."""

        def work(db: sqlite3.Connection) -> LoginTokens | None:
            if (account := _select_verified(db, verified)) is None:
                return None
            _save(db, replace(account, signed_in_at=self._clock.now()))
            return self._logins.insert(db, account.identity, is_browser=is_browser)

        return self._database.run(work)

    def _run_on_account[T](
        self, tenant: str, name: str, work: Callable[[sqlite3.Connection, Account], T | Refusal]
    ) -> T | Refusal:
        def find_and_work(db: sqlite3.Connection) -> T | Refusal:
            if account := _select(db, "tenant = ? AND name = ?", tenant, name):
                return work(db, account)
            message = f"the tenant `{tenant}` has no account `{name[:MAX_NAME_CHARACTERS]}`"
            return Refusal(Reason.NOT_FOUND, (Problem("NOT_FOUND", message, "name", "see `memql accounts list`"),))

        return self._database.run_on_latest(find_and_work)

    def _insert(self, db: sqlite3.Connection, template: Account) -> Account | Refusal:
        if refusal := _check_account(template):
            return refusal
        # The limit comes first: otherwise its refusal would tell somebody who registers that the name is free.
        (count,) = db.execute("SELECT count(*) FROM accounts WHERE tenant = ?", (template.tenant,)).fetchone()
        if count >= (maximum := self._settings.accounts):
            message = f"this tenant has as many accounts as `auth.passwords.accounts` allows ({maximum:,})"
            hint = "an administrator can delete some, or raise the limit"
            return Refusal(Reason.LIMIT, (Problem("LIMIT_EXCEEDED", message, "", hint),))
        if other := _select(db, "tenant = ? AND name = ?", template.tenant, template.name):
            hint = "choose another name, or reset the password of that account"
            return conflict(NAME_TAKEN, f"there is an account `{other.name}` already", "name", hint)
        return _save(db, replace(template, id=self._clock.entropy(_ID_BYTES).hex(), created_at=self._clock.now()))

    def _add_invitation(self, db: sqlite3.Connection, account: Account) -> Invitation:
        token = _INVITATION_PREFIX + self._clock.entropy(_INVITATION_BYTES).hex()
        expires_at = self._clock.now() + round(self._settings.invitation_hours * HOUR)
        account = replace(account, invitation_digest=self._invitation_digest(token), invitation_expires_at=expires_at)
        return Invitation(_save(db, account), token)

    def _select_invited(self, db: sqlite3.Connection, token: str) -> Account | None:
        condition = "invitation_digest = ? AND invitation_expires_at > ?"
        return _select(db, condition, self._invitation_digest(token), self._clock.now())

    def _invitation_digest(self, token: str) -> str:
        return self._database.digest(f"invitation:{token}").hex()

    def _set_password(self, db: sqlite3.Connection, account: Account | None, password_hash: str) -> Account | None:
        if account is None:
            return None
        return self._save_and_sign_out(db, replace(_without_invitation(account), password_hash=password_hash))

    def _save_and_sign_out(self, db: sqlite3.Connection, account: Account) -> Account:
        # The logins come first: a cluster writes a long transaction in parts, and may fail between them.
        self._logins.delete_caller_logins(db, account.identity.key)
        return _save(db, account)


def _without_invitation(account: Account) -> Account:
    return replace(account, invitation_digest=None, invitation_expires_at=None)


def _select_verified(db: sqlite3.Connection, verified: Account) -> Account | None:
    """Return the account as it is now, unless it was disabled or got another password while that was verified."""
    return _select(db, "id = ? AND password_hash = ? AND NOT is_disabled", verified.id, verified.password_hash)


def _select(db: sqlite3.Connection, condition: str, *parameters: object) -> Account | None:
    row = db.execute(f"SELECT * FROM accounts WHERE {condition}", parameters).fetchone()
    return _account_from_row(row) if row else None


def _save(db: sqlite3.Connection, account: Account) -> Account:
    db.execute(f"INSERT OR REPLACE INTO accounts VALUES ({', '.join('?' * 13)})", (
        account.id, account.tenant, account.name, account.principal, account.role.value,
        orjson.dumps(sorted(account.owners)).decode(), account.password_hash, account.is_disabled, account.created_by,
        account.created_at, account.signed_in_at, account.invitation_digest, account.invitation_expires_at,
    ))  # fmt: skip
    return account


def _account_from_row(row: Mapping[str, Any]) -> Account:
    return Account(
        row["tenant"], row["name"], row["principal"], Role(row["role"]), row["created_by"],
        frozenset(orjson.loads(row["owners"])), row["password_hash"], bool(row["is_disabled"]), row["id"],
        row["created_at"], row["signed_in_at"], row["invitation_digest"], row["invitation_expires_at"],
    )  # fmt: skip
