"""Limit the cost of the operations that a principal, a tenant or the whole process may run in a minute.

This is a moving window, held in memory by the package `limits`. It counts portions of a thousandth of the limit.
Portions are taken from it one or more at a time and spent here, so that most requests only subtract a number and a
window has a thousand entries at most. The rest of a portion is lost when its principal is no longer tracked.
"""

from bisect import bisect_left
from typing import NamedTuple

from cachetools import LRUCache
from limits import RateLimitItemPerMinute
from limits.storage import MemoryStorage
from limits.strategies import MovingWindowRateLimiter

from server.config.request_limits import RequestLimits

WINDOW_SECONDS = 60
PORTIONS = 1_000
MAX_TRACKED_PRINCIPALS = 10_000
"""Principals whose open portions are held."""


class RateLimiter:
    """The cost that each principal may still spend in the current minute."""

    def __init__(self, cost_per_minute: int) -> None:
        """`cost_per_minute` is the limit of each principal; 0 means no limit."""
        self.cost_per_minute = cost_per_minute
        self._portion = max(1, -(-cost_per_minute // PORTIONS))
        self._window = RateLimitItemPerMinute(max(1, cost_per_minute // self._portion))
        self._storage = MemoryStorage()
        self._limiter = MovingWindowRateLimiter(self._storage)
        self._open_portions: LRUCache[str, int] = LRUCache(MAX_TRACKED_PRINCIPALS)

    def spend(self, key: str, cost: int) -> int:
        """Spend `cost` from the limit of `key`. Return 0, or the milliseconds to wait if too little is left."""
        if not self.cost_per_minute:
            return 0
        remaining = self._open_portions.get(key, 0) - cost
        if remaining < 0:
            portions = -(remaining // self._portion)
            if not self._limiter.hit(self._window, key, cost=portions):
                return self._wait_ms(key, portions)
            remaining += portions * self._portion
        self._open_portions[key] = remaining
        return 0

    def remaining(self, key: str) -> int:
        """Return the cost that `key` may still spend now."""
        return self._limiter.get_window_stats(self._window, key).remaining * self._portion + self._open_portions.get(
            key, 0
        )

    def _wait_ms(self, key: str, portions: int) -> int:
        """Return the milliseconds until so many portions are free, rounded up to seconds."""
        window_key, capacity = self._window.key_for(key), self._window.amount

        def is_exceeded(seconds: int) -> bool:
            """Return whether the portions taken in the last `seconds` alone leave too few."""
            return self._storage.get_moving_window(window_key, capacity, seconds)[1] > capacity - portions

        passed_seconds = bisect_left(range(1, WINDOW_SECONDS), True, key=is_exceeded)
        return (WINDOW_SECONDS - passed_seconds) * 1_000


class ExceededRate(NamedTuple):
    setting: str
    cost_per_minute: int
    wait_ms: int


class CostRates:
    """The rate limits of one process."""

    def __init__(self, limits: RequestLimits) -> None:
        self.principals = RateLimiter(limits.cost_per_minute)
        self._tenants = RateLimiter(limits.tenant_cost_per_minute)
        self._process = RateLimiter(limits.process_cost_per_minute)

    def spend(
        self, caller: str, tenant: str, cost: int, *, caller_servers: int = 1, tenant_servers: int = 1
    ) -> ExceededRate | None:
        """Spend `cost` from each limit, up to the first that is exceeded. The narrowest comes first, so that what a
        caller sends beyond its own limit uses up nothing of the others.

        If several processes serve the caller or the tenant, each has an equal share of that limit."""
        for setting, limiter, key, server_count in (
            ("cost_per_minute", self.principals, caller, caller_servers),
            ("tenant_cost_per_minute", self._tenants, tenant, tenant_servers),
            ("process_cost_per_minute", self._process, "", 1),
        ):
            # An operation that fits into the limit must be able to run, even if it is larger than a share.
            if wait_ms := limiter.spend(key, max(cost, min(cost * server_count, limiter.cost_per_minute // 2))):
                return ExceededRate(setting, limiter.cost_per_minute, wait_ms)
        return None
