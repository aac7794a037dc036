"""The type definitions that a tenant has had. What a record meant depends on those of its time."""

import threading
from bisect import bisect_right
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import lru_cache

from engine.database.journal.catalog_loader import read_declarations
from engine.database.journal.item_index import ItemIndex
from engine.model.events import TypesDeclared
from memql.catalog.prompt_rules import PromptRules
from memql.catalog.type_constraints import NO_TYPES, TypeConstraints

_MAX_PARSED_FILES = 16


@dataclass(frozen=True, slots=True)
class AppliedTypes:
    """A file of types, which an `administrator` has applied at a position."""

    position: int
    text: str
    constraints: TypeConstraints
    administrator: str


class TypeHistory:
    """The files of one tenant. Thread-safe."""

    def __init__(self, read_rules: Callable[[str], PromptRules]) -> None:
        self.read_rules = lru_cache(_MAX_PARSED_FILES)(read_rules)
        self.creating_calls: dict[int, bool] = {}
        """For the records that have created nodes of every context, whether a user's call has written them."""
        self._lock = threading.Lock()
        self._files: tuple[AppliedTypes, ...] = (AppliedTypes(0, "", NO_TYPES, ""),)
        self._last_declaration = 0

    def list_files(self, index: ItemIndex) -> Sequence[AppliedTypes]:
        """Return the files in their order, after one without types. Only new declarations are read."""
        with self._lock:
            for record in read_declarations(index, after=self._last_declaration):
                events = (event for event in record.other_events if isinstance(event, TypesDeclared))
                self._files += tuple(
                    AppliedTypes(record.position, it.text, it.constraints, record.actor) for it in events
                )
                self._last_declaration = record.position
            return self._files


def find_file(files: Sequence[AppliedTypes], position: int) -> int:
    """Return the index of the file that was in force at a position."""
    return bisect_right(files, position, key=lambda file: file.position) - 1
