"""End connections and streams when their credentials expire or are revoked.

The expiry is known in advance. Whether keys, logins and sessions are still valid is checked periodically, with one
query for all of them: a key may be revoked, rotated or deleted with its tenant at any time, also between authentication
and the start of the watch. Signing out takes effect at once.
"""

import asyncio
import contextvars
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass

from engine.runtime.clock import Clock
from memql.errors import Refusal
from server.auth.api_keys import KeyStore
from server.auth.identity import Identity


@dataclass(frozen=True, slots=True)
class EndReason:
    """The reason why credentials are no longer valid."""

    code: str
    message: str


EXPIRED = EndReason("EXPIRED", "these credentials have expired")
REVOKED = EndReason("REVOKED", "this key is no longer valid: it was revoked or rotated, or its tenant was deleted")
SIGNED_OUT = EndReason("SIGNED_OUT", "this session has ended: sign in again")


@dataclass(slots=True, eq=False)
class _Watch:
    identity: Identity
    on_end: Callable[[EndReason], None]
    is_notified: bool = False

    def notify(self, reason: EndReason) -> None:
        if not self.is_notified:
            self.is_notified = True
            self.on_end(reason)


class CredentialMonitor:
    """Watches the credentials of open connections. `seconds` is the interval between two checks of the keys; `keys` is
    None if there is no key store."""

    def __init__(self, keys: KeyStore | None, clock: Clock, seconds: float) -> None:
        self._keys = keys
        self._clock = clock
        self._seconds = seconds
        self._watches: set[_Watch] = set()
        self._checking: asyncio.Task[None] | None = None

    @contextmanager
    def watch(self, identity: Identity, on_end: Callable[[EndReason], None]) -> Iterator[None]:
        """Call `on_end`, once, if the credentials become invalid while the block runs."""
        watch = _Watch(identity, on_end)
        timer = None
        if identity.expires_at is not None:
            remaining = max((identity.expires_at - self._clock.now()) / 1e6, 0)
            timer = asyncio.get_running_loop().call_later(remaining, watch.notify, EXPIRED)
        if identity.credential_ids:
            self._watches.add(watch)
            if self._keys is not None and (self._checking is None or self._checking.done()):
                # A separate context: the task outlives the request that started it.
                self._checking = asyncio.create_task(self._check_keys(self._keys), context=contextvars.Context())
        try:
            yield
        finally:
            self._watches.discard(watch)
            if timer:
                timer.cancel()
            if self._checking and not self._watches:
                self._checking.cancel()
                self._checking = None

    def end_session(self, session_id: str) -> None:
        """End the connections of a session whose user has signed out."""
        for watch in tuple(self._watches):
            if watch.identity.session_id == session_id:
                watch.notify(SIGNED_OUT)

    async def _check_keys(self, keys: KeyStore) -> None:
        """Check the keys periodically while any are watched.

        This uses its own thread, since reads may occupy all others. If the key file is unreadable no connection is
        ended; new ones are refused anyway.
        """
        with ThreadPoolExecutor(1, "keys") as executor:
            while True:
                await asyncio.sleep(self._seconds)
                ids = frozenset().union(*(watch.identity.credential_ids for watch in self._watches))
                valid_ids = await asyncio.get_running_loop().run_in_executor(executor, keys.valid_ids, ids)
                if isinstance(valid_ids, Refusal):
                    continue
                for watch in tuple(self._watches):
                    if ended_ids := watch.identity.credential_ids & ids - valid_ids:
                        is_signed_out = ended_ids <= {watch.identity.session_id, watch.identity.login_id}
                        watch.notify(SIGNED_OUT if is_signed_out else REVOKED)
