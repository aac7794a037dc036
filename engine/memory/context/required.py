"""Add what every context has, whatever the request: pinned lines, and the nodes and documents with `always`.

These are promises, so they compete with nothing. Each kind leaves some room to the next, and to the request.
"""

from collections.abc import Mapping, Sequence

from engine.memory.context.always_omissions import AlwaysKind, AlwaysOmission
from engine.memory.context.documents.always import AlwaysDocuments
from engine.memory.context.draft import Draft
from engine.memory.context.pin_priorities import Priority
from engine.memory.context.pinned_lines import PinnedLine, explain_line
from engine.memory.context.records.records import Records
from engine.memory.context.selection import Selection

_FIRST_SHARE, _APPLICABLE_SHARE = 0.5, 0.33
"""The parts of the budget for pins before a list that is asked for, and for those that have the request's subject."""
_GUESSED_SHARE = 0.15
"""The part of the budget for guessed lines that have nothing to do with the request."""
_NODES_SHARE = 0.45
"""The part of the room that is left, so that many pinned lines don't push them out."""


class RequiredLines:
    """`pins` are the user's own, in their order, and `shared_pins` those of the organization and of teams."""

    def __init__(
        self,
        draft: Draft,
        selection: Selection,
        pins: Mapping[PinnedLine, Priority],
        shared_pins: Sequence[PinnedLine],
        records: Records | None,
        documents: AlwaysDocuments | None,
    ) -> None:
        self._draft = draft
        self._selection = selection
        self._pins = pins
        self._shared_pins = shared_pins
        self._records = records
        self._documents = documents

    def add_first_pins(self) -> None:
        self._add_pins(Priority.REQUIRED, int(_FIRST_SHARE * self._draft.budget))

    def add_rest(self) -> None:
        """Add all but the documents, whose room is taken out of the budget."""
        draft = self._draft
        self._add_pins(Priority.REQUIRED, draft.budget)
        self._add_pins(Priority.APPLICABLE, int(_APPLICABLE_SHARE * draft.budget))

        # What others want in every context must not take the room of the user's health.
        if self._shared_pins or self._documents or (self._records and self._records.has_always):
            for line in (each for each in self._pins if each.fact and each.condition.vital):
                self._selection.add_pinned(line, draft.budget)

        for line in self._shared_pins:
            if not self._selection.has_pinned(line):
                self._selection.add_pinned(line, draft.budget)

        if self._records:
            draft.limit = draft.size + int(_NODES_SHARE * (draft.budget - draft.size))
            self._records.add_always()
        if self._documents:
            self._documents.reserve_room()

        self._add_guessed_pins()

    def add_documents(self) -> None:
        """Add them last, since they also get the room that the request has left."""
        if self._documents:
            self._documents.add_sections()

    def list_omissions(self, all_pins: Sequence[PinnedLine]) -> list[AlwaysOmission]:
        """Return what the finished draft lacks. `all_pins` has also those beyond the limit of pinned lines."""
        missing = [line.item for line in all_pins if not self._selection.has_pinned(line)]
        omissions = [AlwaysOmission(AlwaysKind.PIN, item.kind, item) for item in missing]
        omissions += self._records.list_always_omissions() if self._records else ()
        omissions += self._documents.list_omissions() if self._documents else ()
        return omissions

    def _add_guessed_pins(self) -> None:
        draft = self._draft
        max_bytes = min(draft.budget, draft.size + int(_GUESSED_SHARE * draft.budget))
        self._add_pins(Priority.GUESSED, max_bytes)

        doubtful = self._list_missing_pins(Priority.DOUBTFUL)
        if draft.may_fit([sentence for line in doubtful for sentence in explain_line(line)], max_bytes):
            self._add_pins(Priority.DOUBTFUL, max_bytes)

    def _add_pins(self, priority: Priority, max_bytes: int) -> None:
        for line in self._list_missing_pins(priority):
            is_only_line = not self._draft.size and priority in (Priority.REQUIRED, Priority.APPLICABLE)
            if not self._selection.has_pinned(line):
                self._selection.add_pinned(line, self._draft.budget if is_only_line else max_bytes)

    def _list_missing_pins(self, priority: Priority) -> list[PinnedLine]:
        lines = (line for line, own_priority in self._pins.items() if own_priority is priority)
        return [line for line in lines if not self._selection.has_pinned(line)]
