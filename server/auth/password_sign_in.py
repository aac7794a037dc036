"""What people do with their own accounts: log in, refresh, log out, register, accept an invitation, change a password.

A name without an account, a disabled account and a wrong password take the same steps, count towards the same limits,
and get the same refusal. An attempt is counted before its password is checked, and taken back if that was right:
otherwise many guesses at once would all pass the limit.
"""

import asyncio
from dataclasses import dataclass, field

import structlog

from engine.runtime.clock import Clock
from memql.errors import Problem, Reason, Refusal, forbidden
from server.auth.accounts import MAX_NAME_CHARACTERS, NAME_TAKEN, Account, check_account_name
from server.auth.attempt_limiter import AttemptCounter, InvalidCredentials, rate_limit_refusal
from server.auth.authenticator import Authenticator
from server.auth.identity import UNAUTHENTICATED, Role
from server.auth.logins import REUSED, LoginTokens
from server.config.auth_settings import Auth

log = structlog.get_logger("memql")

REGISTRATION_SECONDS = 0.25
"""Least time for storing a registration, which hides that nothing is written for a name that is taken."""
_PRINCIPAL_SUFFIX_BYTES = 6
_HOUR_SECONDS = 3_600


def _refuse(message: str, hint: str) -> Refusal:
    return Refusal(Reason.FORBIDDEN, (Problem(UNAUTHENTICATED, message, "", hint),))


_WRONG_PASSWORD = _refuse("the name or the password is wrong", "check them and the tenant, or ask an administrator")
_UNKNOWN_INVITATION = _refuse(
    "this invitation has expired, or was used or replaced", "ask an administrator for another"
)


@dataclass(frozen=True, slots=True)
class PasswordAttempt:
    """What somebody has entered. `peer` is their network, as `peer_network` returns it."""

    tenant: str
    name: str
    password: str = field(repr=False)
    peer: str


class PasswordSignIn:
    """Verifies passwords, invitations and refresh tokens within the limits. Use it only on the event loop."""

    def __init__(self, authenticator: Authenticator, clock: Clock, settings: Auth) -> None:
        self._accounts, self._logins = authenticator.accounts, authenticator.logins
        self._hasher = authenticator.accounts.hasher
        self._peer_failures = authenticator.failures
        self._clock = clock
        self._settings = passwords = settings.passwords
        self._account_failures = AttemptCounter(passwords.attempts, settings.peers, passwords.attempt_minutes * 60)
        self._registrations = AttemptCounter(passwords.registrations_per_hour, settings.peers, _HOUR_SECONDS)
        self._refreshes = AttemptCounter(passwords.refreshes_per_minute, settings.peers)

    async def log_in(self, attempt: PasswordAttempt, *, is_browser: bool) -> LoginTokens | Refusal:
        account = await self._verify_password(attempt)
        if isinstance(account, Refusal):
            return account
        tokens = await asyncio.to_thread(self._accounts.log_in, account, is_browser=is_browser)
        if isinstance(tokens, LoginTokens):
            log.info("an account logged in", account=account.name, tenant=account.tenant, peer=attempt.peer)
        return tokens or _WRONG_PASSWORD

    async def change_password(self, attempt: PasswordAttempt, new_password: str) -> Account | Refusal:
        """Replace the password of `attempt`, and end all logins of the account."""
        if refusal := self._hasher.check_new_password(new_password, attempt.name, "newPassword"):
            return refusal
        account = await self._verify_password(attempt)
        if isinstance(account, Refusal):
            return account
        password_hash = await self._hasher.hash(new_password)
        if isinstance(password_hash, Refusal):
            return password_hash
        result = await asyncio.to_thread(self._accounts.change_password, account, password_hash)
        if isinstance(result, Account):
            log.info("a password was changed", account=account.name, tenant=account.tenant, peer=attempt.peer)
        return result or _WRONG_PASSWORD

    async def find_invited(self, token: str, peer: str) -> Account | Refusal:
        """Return the account of an invitation, which stays valid."""
        if refusal := self._peer_failures.check(peer):
            return refusal
        account = await asyncio.to_thread(self._accounts.find_invited, token)
        if account is None:
            self._peer_failures.add(peer)
        return account or _UNKNOWN_INVITATION

    async def accept_invitation(self, token: str, password: str, peer: str) -> Account | Refusal:
        """Set the password of the invited account, and end all of its logins."""
        account = await self.find_invited(token, peer)
        if isinstance(account, Refusal):
            return account
        refusal = self._hasher.check_new_password(password, account.name, "password")
        password_hash = refusal or await self._hasher.hash(password)
        if isinstance(password_hash, Refusal):
            return password_hash
        result = await asyncio.to_thread(self._accounts.accept_invitation, token, password_hash)
        if isinstance(result, Account):
            # Whoever has forgotten their password has probably tried many.
            self._account_failures.reset(_counter_key(account.tenant, account.name))
            log.info("an invitation was accepted", account=account.name, tenant=account.tenant, peer=peer)
        return result or _UNKNOWN_INVITATION

    async def register(self, attempt: PasswordAttempt) -> Refusal | None:
        """Create an account, unless the name is taken. The result doesn't say which."""
        settings, name, now = self._settings, attempt.name, self._clock.monotonic()
        if settings.registration == "off":
            message = "this server lets nobody register (`auth.passwords.registration`)"
            return forbidden("REGISTRATION_OFF", message, "", "ask an administrator for an invitation")
        if refusal := check_account_name(name) or self._hasher.check_new_password(attempt.password, name, "password"):
            return refusal
        if seconds := self._registrations.retry_after(attempt.peer, now):
            message = "too many registrations from this address (`auth.passwords.registrations_per_hour`)"
            return rate_limit_refusal("TOO_MANY_ATTEMPTS", message, seconds)
        self._registrations.add_attempt(attempt.peer, now)
        password_hash = await self._hasher.hash(attempt.password)
        if isinstance(password_hash, Refusal):
            self._registrations.remove_attempt(attempt.peer)
            return password_hash
        # With the name as principal, a stranger could get the private items of a key, a token or an end user.
        principal = f"{name}~{self._clock.entropy(_PRINCIPAL_SUFFIX_BYTES).hex()}"
        template = Account(
            attempt.tenant, name, principal, Role(settings.registration_role), created_by=principal,
            password_hash=password_hash, is_disabled=settings.registration == "approval",
        )  # fmt: skip
        account, _ = await asyncio.gather(
            asyncio.to_thread(self._accounts.create, template), asyncio.sleep(REGISTRATION_SECONDS)
        )
        if isinstance(account, Refusal):
            return None if account.problems[0].code == NAME_TAKEN else account
        log.info("an account was registered", account=name, tenant=account.tenant, peer=attempt.peer)
        return None

    async def refresh(self, refresh_token: str, peer: str) -> LoginTokens | Refusal:
        """Exchange a refresh token for the next tokens of its login."""
        login_id = await self._find_login_id(refresh_token, peer)
        if isinstance(login_id, Refusal):
            return login_id
        seconds = self._refreshes.retry_after(login_id, self._clock.monotonic())
        # A second use ends the login above the limit too: whoever has copied the token could keep it at the limit.
        if seconds and await asyncio.to_thread(self._logins.is_used, refresh_token) is not True:
            message = "more refreshes than `auth.passwords.refreshes_per_minute` allows"
            return rate_limit_refusal("TOO_MANY_REQUESTS", message, seconds)
        self._refreshes.add_attempt(login_id, self._clock.monotonic())
        tokens = await asyncio.to_thread(self._logins.rotate, refresh_token)
        if tokens is REUSED:
            log.warning("a refresh token was used twice, so its login has ended", peer=peer)
        return _refuse(tokens.reason, "log in again") if isinstance(tokens, InvalidCredentials) else tokens

    async def log_out(self, refresh_token: str, peer: str) -> Refusal | None:
        """End the login of a refresh token, with all of its access tokens."""
        login_id = await self._find_login_id(refresh_token, peer)
        return login_id if isinstance(login_id, Refusal) else await asyncio.to_thread(self._logins.end, login_id)

    async def _find_login_id(self, refresh_token: str, peer: str) -> str | Refusal:
        """Genuine tokens are accepted above the peer's limit too, since many clients may share an address."""
        login_id = await asyncio.to_thread(self._logins.find_login_id, refresh_token)
        if not isinstance(login_id, InvalidCredentials):
            return login_id
        if refusal := self._peer_failures.check(peer):
            return refusal
        self._peer_failures.add(peer)
        return _refuse(login_id.reason, "send the `refreshToken` of the last response")

    async def _verify_password(self, attempt: PasswordAttempt) -> Account | Refusal:
        key, now = _counter_key(attempt.tenant, attempt.name), self._clock.monotonic()
        if refusal := self._peer_failures.check(attempt.peer):
            return refusal
        if seconds := self._account_failures.retry_after(key, now):
            message = "too many wrong passwords for this name (`auth.passwords.attempts`)"
            return rate_limit_refusal("TOO_MANY_ATTEMPTS", message, seconds)
        self._peer_failures.add(attempt.peer)
        self._account_failures.add_attempt(key, now)
        account = await self._find_by_password(attempt)
        if account is None:
            # Without the name, in whose place people sometimes type their password.
            log.info("a password was refused", peer=attempt.peer)
            return _WRONG_PASSWORD
        self._peer_failures.remove(attempt.peer)
        self._account_failures.remove_attempt(key)
        return account

    async def _find_by_password(self, attempt: PasswordAttempt) -> Account | Refusal | None:
        account = await asyncio.to_thread(self._accounts.find, attempt.tenant, attempt.name)
        if isinstance(account, Refusal):
            return account
        password_hash = account.password_hash if account and not account.is_disabled else None
        is_right = await self._hasher.verify(attempt.password, password_hash)
        if isinstance(is_right, Refusal):
            return is_right
        return account if is_right else None


def _counter_key(tenant: str, name: str) -> str:
    """Return one short key for all spellings that find the same account."""
    return f"{tenant[:MAX_NAME_CHARACTERS]}/{name[:MAX_NAME_CHARACTERS].casefold()}"
