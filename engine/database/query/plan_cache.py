"""Cache compiled queries by text, catalog and statistics."""

import threading

from cachetools import LRUCache

from memql import compile as compile_text
from memql.catalog.catalog import Catalog
from memql.catalog.statistics import UNKNOWN, Statistics
from memql.compiler import CompiledQuery
from memql.errors import Refusal

MAX_PLANS = 1_000
"""Plans in the cache; the least recently used one is evicted. A plan takes about ten kilobytes."""


class PlanCache:
    """A thread-safe LRU cache of compiled queries.

    The key is the text, the catalog and the statistics the plan was chosen by. A declaration creates a new catalog, and
    growth of the tenant new statistics; both lead to a new plan.
    """

    def __init__(self, max_plans: int = MAX_PLANS) -> None:
        self._plans: LRUCache[tuple[str, int, Statistics], tuple[Catalog, CompiledQuery]] = LRUCache(max_plans)
        self._lock = threading.Lock()

    def get_or_compile(self, text: str, catalog: Catalog, statistics: Statistics = UNKNOWN) -> CompiledQuery | Refusal:
        key = (text, id(catalog), statistics)
        with self._lock:
            if (cached := self._plans.get(key)) is not None and cached[0] is catalog:
                return cached[1]
        compiled = compile_text(text, catalog, statistics)
        if not isinstance(compiled, Refusal):
            with self._lock:
                self._plans[key] = (catalog, compiled)
        return compiled
