"""Cache the rankings of searches, so that later pages continue in the order of the first one.

Word statistics are those of the current index. If every page ranked anew, concurrent writes could move a hit across the
end of a page. When a ranking is no longer cached, the next page ranks again at the same position.
"""

import threading
from collections.abc import Hashable

from cachetools import LRUCache

from engine.database.search.ranking import Ranking


class RankingCache:
    """A cache of rankings that drops the one that was used longest ago."""

    def __init__(self, max_rankings: int) -> None:
        self._rankings: LRUCache[Hashable, Ranking] = LRUCache(max_rankings)
        self._lock = threading.Lock()

    def get(self, key: Hashable) -> Ranking | None:
        """Return the ranking for this key. The key must contain the tenant, the principal and the position."""
        with self._lock:
            return self._rankings.get(key)

    def put(self, key: Hashable, ranking: Ranking) -> None:
        if self._rankings.maxsize:
            with self._lock:
                self._rankings[key] = ranking
