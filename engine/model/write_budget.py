"""Measure what a request writes, and hold all of its commands together to `limits.write_bytes`.

A small request can write much: it may use one value many times, and a new version repeats all properties of its item.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from itertools import chain
from typing import Any

import orjson

from engine.model.events import Event, ItemRecorded, ItemRetired, RelationRecorded, RelationRetired
from engine.runtime.refusals import RefusedError
from memql.errors import Problem, Reason, Refusal
from memql.types.values import Value

_MEMBER_BYTES = 16
"""What each property or member of a list counts beside its text: about a float in JSON."""
_SHORT_CHARACTERS = 16
_CONTAINER_TYPES = frozenset({list, tuple, dict})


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
        level: list[Any] = [value]
        # Level by level, so that the rows of a load take few steps of Python.
        while True:
            types = set(map(type, level))
            if str in types:
                texts = level if len(types) == 1 else [part for part in level if type(part) is str]
                size += sum(map(len, texts))
                size += _count_escapes(texts) if size <= self.maximum else 0
            if types.isdisjoint(_CONTAINER_TYPES):
                return size

            containers = (
                level if types <= _CONTAINER_TYPES else [part for part in level if type(part) in _CONTAINER_TYPES]
            )
            size += _MEMBER_BYTES * sum(map(len, containers))
            if size > self.maximum:
                return size

            if list not in types and tuple not in types:
                size += sum(map(len, chain.from_iterable(containers)))
                level = list(chain.from_iterable(map(dict.values, containers)))
                continue
            level = []
            for container in containers:
                if type(container) is dict:
                    size += sum(map(len, container))
                    level += container.values()
                else:
                    level += container

    def measure_events(self, events: Iterable[Event]) -> int:
        """Return the bytes of the content of events. Vectors don't count: their size is the operator's choice."""
        maps: list[Mapping[str, Value]] = []
        texts: list[str] = []
        empty_count = 0
        for event in events:
            if type(event) is RelationRecorded:
                if event.properties or event.reason:
                    maps.append(event.properties)
                    texts.append(event.reason)
                else:
                    empty_count += 2
            elif type(event) is ItemRecorded:
                maps.append(event.properties)
                texts += (event.reason, *event.labels)
            elif isinstance(event, ItemRetired | RelationRetired):
                texts.append(event.reason)
        return (
            self.measure([values if type(values) is dict else dict(values) for values in maps] + texts)
            + _MEMBER_BYTES * empty_count
        )


def _count_escapes(texts: list[str]) -> int:
    """Return how many more bytes than characters the long ones of these texts have in JSON."""
    if not (long_texts := [text for text in texts if len(text) > _SHORT_CHARACTERS]):
        return 0
    try:
        return len(orjson.dumps(long_texts)) - len(long_texts) - 1 - sum(map(len, long_texts))
    except TypeError:  # One has a lone surrogate, which validation reports.
        return 0
