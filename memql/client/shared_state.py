"""What the connections of a database and of its users have in common. Threads may use it at the same time."""

import json
import logging
from collections import deque
from dataclasses import dataclass, field

from memql.text.call_formats import parse_json

REMEMBERED_WRITERS = 10_000
"""Users whose last events may not be memories yet. Those of earlier ones have long been consolidated."""
REMEMBERED_CALLS = 10_000
"""The last calls of built-in tools, among which an adapter looks for those of a turn."""
_MODELS = {
    "embedder": "no embedding model, so it searches by words alone",
    "reader": "no reader, so it misses many tasks and amounts",
    "parser": "no parser, so it finds only a few facts",
}


@dataclass(slots=True)
class SharedState:
    urls: list[str] = field(default_factory=list)
    key: str | None = field(default=None, repr=False)
    """The key for the server of a directory; None until that has been found."""
    position: int = 0
    unread_events: dict[str | None, int] = field(default_factory=dict)
    """The position of the last events that no read has waited for: by user, and under None for all of them."""
    missing_models: list[str] = field(default_factory=list)
    """Those of which `open` has warned, so that searches needn't."""
    reads_calls: bool = False
    reads_calls_until: float = 0.0
    """The monotonic time until which the adapters rely on `reads_calls`, the tenant's setting."""
    _own_calls: deque[int] = field(default_factory=lambda: deque(maxlen=REMEMBERED_CALLS))
    _warnings: set[str] = field(default_factory=set)

    def note_events(self, principal: str | None, position: int) -> None:
        """Let the next read wait for the memories of the events up to this position."""
        for name in (principal, None):
            self.unread_events[name] = max(position, self.unread_events.pop(name, 0))
        if len(self.unread_events) > REMEMBERED_WRITERS:
            for name in list(self.unread_events)[: REMEMBERED_WRITERS // 2]:
                self.unread_events.pop(name, None)

    def note_read(self, principal: str | None, position: int) -> None:
        """Let further reads wait no more, unless events were added after this position."""
        if self.unread_events.get(principal) == position:
            self.unread_events.pop(principal, None)

    def note_own_call(self, name: str, arguments: object) -> None:
        """Note that a call has run a built-in tool, which its name doesn't tell if that has a prefix."""
        self._own_calls.append(_hash_call(name, arguments))

    def is_own_call(self, name: str, arguments: object) -> bool:
        return _hash_call(name, arguments) in self._own_calls.copy()  # Another thread may append.

    def note_missing_models(self, names: list[str]) -> None:
        """Log one warning for all models that the server lacks."""
        self.missing_models = names
        if lacks := "; ".join(text for name, text in _MODELS.items() if name in names):
            self.warn_once(f"the server has {lacks}. Run `memql setup`, then start this program again")

    def warn_once(self, message: str) -> None:
        if message not in self._warnings:
            self._warnings.add(message)
            logging.getLogger("memql").warning("MemQL: %s", message)


def _hash_call(name: str, arguments: object) -> int:
    return hash((name, json.dumps(parse_json(arguments) or {}, sort_keys=True, default=str)))
