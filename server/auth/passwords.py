"""Check new passwords, and hash and verify them with Argon2id on threads of their own.

What is hashed is the password's keyed digest, so the hashes in `keys.db` or etcd can't be attacked without the secret
in `keys.secret`.
"""

import asyncio
import base64
import unicodedata
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial

import argon2

from engine.runtime.clock import Clock
from memql.errors import Refusal, invalid, unavailable
from server.auth.credential_database import CredentialDatabase
from server.config.auth_settings import MAX_PASSWORD_CHARACTERS, Passwords

PARAMETERS = argon2.profiles.RFC_9106_LOW_MEMORY
"""64 MiB and three passes. They are no setting: with hashes of different cost, the time of a response would tell
accounts apart."""


class PasswordHasher:
    """Computes `auth.passwords.concurrent_hashes` hashes at a time. Use it only on the event loop."""

    def __init__(self, database: CredentialDatabase, clock: Clock, settings: Passwords) -> None:
        self._database = database
        self._clock = clock
        self._settings = settings
        self._argon2 = argon2.PasswordHasher.from_parameters(PARAMETERS)
        self._unmatched_hash = _create_unmatched_hash()
        self._threads = ThreadPoolExecutor(settings.concurrent_hashes, "password")
        self._pending_count = 0

    def check_new_password(self, password: str, name: str, place: str) -> Refusal | None:
        """Return a refusal unless the account `name` may get this password."""
        minimum, hint = self._settings.min_characters, "several unrelated words make a good one"
        if not minimum <= len(password) <= MAX_PASSWORD_CHARACTERS:
            message = f"a password has {minimum} to {MAX_PASSWORD_CHARACTERS} characters"
            return invalid("BAD_PASSWORD", message, place, hint)
        if password.casefold() == name.casefold() or len(set(password)) == 1:
            return invalid("BAD_PASSWORD", "this password is the name, or one repeated character", place, hint)
        return None

    async def hash(self, password: str) -> str | Refusal:
        """Return the text to store for a password."""
        return await self._compute(password, partial(self._argon2.hash, salt=self._clock.entropy(PARAMETERS.salt_len)))

    async def verify(self, password: str, stored_hash: str | None) -> bool | Refusal:
        """Return whether the password has this hash. Without a hash, it takes as long to return False."""

        def matches(digest: bytes) -> bool:
            try:
                return self._argon2.verify(stored_hash or self._unmatched_hash, digest)
            except argon2.exceptions.VerifyMismatchError:
                return False

        return await self._compute(password, matches)

    async def _compute[T](self, password: str, function: Callable[[bytes], T]) -> T | Refusal:
        if self._pending_count >= self._settings.concurrent_hashes + self._settings.waiting_hashes:
            message = "more passwords wait to be checked than `auth.passwords.waiting_hashes` allows"
            return unavailable("SIGN_IN_BUSY", message, "try again in a moment", is_temporary=True)

        def work() -> T | Refusal:
            # Keyboards of different systems produce different code points for the same accented letter.
            text = f"password:{unicodedata.normalize('NFKC', password)}"
            digest = self._database.run(lambda _: self._database.digest(text))
            return digest if isinstance(digest, Refusal) else function(digest)

        self._pending_count += 1
        try:
            return await asyncio.get_running_loop().run_in_executor(self._threads, work)
        finally:
            self._pending_count -= 1


def _create_unmatched_hash() -> str:
    """Return a hash that costs as much to verify as the others, and that no password has."""
    salt, value = (base64.b64encode(bytes(n)).decode().rstrip("=") for n in (PARAMETERS.salt_len, PARAMETERS.hash_len))
    cost = f"m={PARAMETERS.memory_cost},t={PARAMETERS.time_cost},p={PARAMETERS.parallelism}"
    return f"$argon2id$v={PARAMETERS.version}${cost}${salt}${value}"
