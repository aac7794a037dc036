"""Time, randomness and ids. Only this module reads the clock or a random source; all others take them as arguments."""

import os
import time
import uuid
from collections.abc import Callable
from functools import lru_cache
from typing import Protocol

ID_DIGITS = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"
"""The digits of Crockford's base 32."""
_DIGIT_OF_BYTE = ID_DIGITS.encode() * 8
ID_DIGIT_PAIRS = [first + second for first in ID_DIGITS for second in ID_DIGITS]
ULID_ENTROPY_BYTES = 16
"""Random bytes of a ULID, one for each of its random digits."""


class Clock(Protocol):
    """The source of time and randomness."""

    def now(self) -> int:
        """Return the microseconds since 1970 in UTC. The value can go back when the system clock is adjusted."""
        ...

    def monotonic(self) -> float:
        """Return seconds that never go back, for deadlines."""
        ...

    def entropy(self, count: int) -> bytes:
        """Return `count` cryptographically secure random bytes."""
        ...


class ClusterClock(Clock, Protocol):
    """What the nodes of a cluster need of a clock, since they rely on leases."""

    def boottime(self) -> float:
        """Return seconds that never go back, and that also pass while the machine sleeps."""
        ...

    def sleep(self, seconds: float) -> None: ...


class SystemClock:
    def now(self) -> int:
        return time.time_ns() // 1_000

    def monotonic(self) -> float:
        return time.monotonic()

    def boottime(self) -> float:
        # The monotonic clock stops during sleep on Linux, but not on macOS, which has no other.
        return time.clock_gettime(getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC))

    def sleep(self, seconds: float) -> None:
        time.sleep(seconds)

    def entropy(self, count: int) -> bytes:
        return os.urandom(count)


def ulid(timestamp: int, entropy: bytes) -> str:
    """Return a ULID: 26 digits of base 32, from 48 bits of milliseconds and 80 random bits. `timestamp` is in
    microseconds; `entropy` has `ULID_ENTROPY_BYTES`, of which five bits each are used."""
    return _time_digits(timestamp // 1_000) + entropy.translate(_DIGIT_OF_BYTE).decode()


def create_ulid(clock: Clock) -> str:
    """Return a new ULID of this moment."""
    return ulid(clock.now(), clock.entropy(ULID_ENTROPY_BYTES))


@lru_cache(maxsize=8)
def _time_digits(milliseconds: int) -> str:
    return "".join([ID_DIGITS[milliseconds >> shift & 31] for shift in range(45, -1, -5)])


def create_uuid(clock: Clock) -> str:
    """Return a random UUID (version 4)."""
    return str(uuid.UUID(bytes=clock.entropy(16), version=4))


def generate_id(prefix: str, timestamp: int, entropy: bytes) -> str:
    """Return a public id: the prefix of its kind and a ULID, so that the ids of a kind sort by creation time."""
    return f"{prefix}_{ulid(timestamp, entropy)}"


def generate_ascending_ids(prefix: str, count: int, timestamp: int, draw_entropy: Callable[[int], bytes]) -> list[str]:
    """Return so many ids. Up to 1,024 share their random digits, and count up in the last two: the journal stores
    relations with such ids as a run."""
    ids: list[str] = []
    while len(ids) < count:
        stem = generate_id(prefix, timestamp, draw_entropy(ULID_ENTROPY_BYTES - 2))
        ids += [stem + digits for digits in ID_DIGIT_PAIRS[: count - len(ids)]]
    return ids
