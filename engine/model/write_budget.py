"""Measure what a request writes, and hold all of its commands together to `limits.write_bytes`.

A small request can write much: it may use one value many times, and a new version repeats all properties of its item.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

import orjson

from engine.model.events import Event, ItemRecorded, ItemRetired, RelationRecorded, RelationRetired
from engine.runtime.refusals import RefusedError
from memql.errors import Problem, Reason, Refusal

_MEMBER_BYTES = 16
"""What each property or member of a list counts beside its text: about a float in JSON."""
_SHORT_CHARACTERS = 16
_SIZED_TYPES = frozenset({str, list, tuple, dict})


@dataclass(slots=True)
class WriteBudget:
    """The bytes that one request may write, and those that its commands have written."""

    maximum: int
    spent: int = 0

    def check(self, size: int) -> None:
        """Raise `RefusedError` unless so many more bytes may be written. After that, nothing may: to decide the other
        commands of the request would cost as much as to write them."""
        if self.spent + size > self.maximum:
            self.spent = self.maximum + 1
            message = f"the request would write more than `write_bytes` allows ({self.maximum:,} bytes)"
            hint = "a changed item counts with all its properties; use several requests, or raise `limits.write_bytes`"
            raise RefusedError(Refusal(Reason.LIMIT, (Problem("LIMIT_EXCEEDED", message, "", hint),)))

    def spend(self, size: int) -> None:
        self.check(size)
        self.spent += size

    def measure(self, value: object) -> int:
        """Return about how many bytes a value takes in the journal. Counting stops beyond the maximum, since a value
        can contain the same list or text any number of times."""
        size = 0
        pending: list[Any] = [value]
        while pending and size <= self.maximum:
            part = pending.pop()
            if type(part) is str:
                size += len(part) if len(part) <= _SHORT_CHARACTERS else _measure_text(part)
            elif type(part) in _SIZED_TYPES:
                size += _MEMBER_BYTES * len(part)
                if type(part) is dict:
                    size += sum(map(len, part))
                    part = part.values()
                if not _SIZED_TYPES.isdisjoint(map(type, part)):
                    pending += part
        return size

    def measure_events(self, events: Iterable[Event]) -> int:
        """Return the bytes of the content of events. Vectors don't count: their size is the operator's choice."""
        content: list[object] = []
        empty_count = 0
        for event in events:
            if isinstance(event, ItemRecorded):
                content += (dict(event.properties), event.reason, *event.labels)
            elif isinstance(event, RelationRecorded):
                if event.properties or event.reason:
                    content += (dict(event.properties), event.reason)
                else:
                    empty_count += 2
            elif isinstance(event, ItemRetired | RelationRetired):
                content.append(event.reason)
        return self.measure(content) + _MEMBER_BYTES * empty_count


def _measure_text(text: str) -> int:
    try:
        return len(orjson.dumps(text))
    except TypeError:  # It has a lone surrogate, which validation reports.
        return len(text)
