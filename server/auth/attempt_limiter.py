"""Count attempts per peer in a time window: failed logins, or requests.

The package `limits`, which counts what principals spend, does not bound the number of its counters. Here anybody who
can open a connection gets one.
"""

import ipaddress
from collections import OrderedDict
from dataclasses import dataclass

from starlette.requests import HTTPConnection

from engine.runtime.clock import Clock
from memql.errors import Problem, Reason, Refusal
from server.auth.identity import RateLimitRefusal

WINDOW_SECONDS = 60
"""By default, a count expires this long after its first attempt."""


@dataclass(frozen=True, slots=True)
class InvalidCredentials:
    """Why a key or token is refused. `is_genuine` if it was issued as it is, and has expired, for example: whoever
    sends it is not guessing, so it is no failed attempt."""

    reason: str
    is_genuine: bool = False


class AttemptCounter:
    """Allows `max_attempts` per window and key, and holds `max_keys` counters; the oldest are evicted.

    Use it only on the event loop.
    """

    def __init__(self, max_attempts: int, max_keys: int, window_seconds: float = WINDOW_SECONDS) -> None:
        self._window_seconds = window_seconds
        self._max_attempts = max_attempts
        self._max_keys = max_keys
        self._counts: OrderedDict[str, tuple[float, int]] = OrderedDict()

    def retry_after(self, key: str, now: float) -> int:
        """Return the seconds until the next attempt is allowed; 0 if it is allowed now."""
        started_at, count = self._counts.get(key, (now, 0))
        remaining = started_at + self._window_seconds - now
        return max(1, round(remaining)) if count >= self._max_attempts and remaining > 0 else 0

    def add_attempt(self, key: str, now: float) -> None:
        started_at, count = self._counts.pop(key, (now, 0))
        self._counts[key] = (now, 1) if now - started_at >= self._window_seconds else (started_at, count + 1)
        while len(self._counts) > self._max_keys:
            self._counts.popitem(last=False)

    def remove_attempt(self, key: str) -> None:
        """Take back an attempt that was counted before its outcome was known."""
        started_at, count = self._counts.pop(key, (0, 0))
        if count > 1:
            self._counts[key] = started_at, count - 1

    def reset(self, key: str) -> None:
        self._counts.pop(key, None)


class PeerFailures:
    """The failed attempts of each peer, with credentials of any kind. Use it only on the event loop."""

    def __init__(self, max_attempts: int, max_peers: int, clock: Clock) -> None:
        self._counter = AttemptCounter(max_attempts, max_peers)
        self._clock = clock

    def check(self, peer: str) -> Refusal | None:
        """Return a refusal if the peer has reached its limit."""
        seconds = self._counter.retry_after(peer, self._clock.monotonic())
        message = "too many failed attempts from this address (`auth.failed_attempts`)"
        return rate_limit_refusal("TOO_MANY_ATTEMPTS", message, seconds) if seconds else None

    def add(self, peer: str) -> None:
        self._counter.add_attempt(peer, self._clock.monotonic())

    def remove(self, peer: str) -> None:
        self._counter.remove_attempt(peer)


def rate_limit_refusal(code: str, message: str, seconds: int) -> RateLimitRefusal:
    return RateLimitRefusal(Reason.LIMIT, (Problem(code, message, "", f"try again in {seconds} s"),), seconds)


def find_peer(connection: HTTPConnection) -> str:
    """Return the peer for which the attempts of a request count."""
    return peer_network(connection.client.host if connection.client else "")


def peer_network(peer: str) -> str:
    """Return the network that counts as one peer.

    For IPv6 that is the /64 network, since a subscriber usually has all of its addresses.
    """
    try:
        address = ipaddress.ip_address(peer)
    except ValueError:
        return peer
    if isinstance(address, ipaddress.IPv6Address):
        # A listener of IPv6 sees all addresses of IPv4 in one such network.
        return str(address.ipv4_mapped or ipaddress.ip_network((address, 64), strict=False))
    return peer
