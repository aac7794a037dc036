"""Runs of retention rules that take more than one request."""

import threading
from collections.abc import Hashable, Iterator, Sequence

from cachetools import TTLCache

from engine.database.tenant_interface import TenantInterface
from engine.memory.lifecycle.retention.rules import RetentionRule
from engine.memory.lifecycle.retention.run import RetentionRun, RetentionStep

REQUEST_SECONDS = 5.0
"""Time after which a request takes no further step."""
_RESUME_SECONDS, _MAX_RUNS = 60.0, 8
"""How long a run waits for the next request, and how many wait. Each holds the numbers of its items."""


class UnfinishedRuns:
    """Lets a repeated request continue its run. A new run would select again, and forget more than was previewed."""

    def __init__(self, tenant: TenantInterface) -> None:
        self._tenant, self._lock = tenant, threading.Lock()
        self._runs: TTLCache[Hashable, Iterator[RetentionStep]] = TTLCache(
            _MAX_RUNS, _RESUME_SECONDS, tenant.clock.monotonic
        )

    def advance(self, caller: str, rules: Sequence[RetentionRule], *, is_dry: bool) -> tuple[list[RetentionStep], bool]:
        """Continue the caller's run of these rules, or start one. Return the steps taken, and whether it is done."""
        key, clock = (caller, is_dry, *rules), self._tenant.clock
        with self._lock:
            run = self._runs.pop(key, None) or RetentionRun(self._tenant, is_dry=is_dry).apply(rules)
        deadline, steps = clock.monotonic() + REQUEST_SECONDS, []
        for step in run:
            steps.append(step)
            if clock.monotonic() >= deadline:
                with self._lock:
                    self._runs[key] = run
                return steps, False
        return steps, True
