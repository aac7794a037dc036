"""Tell which step of a finished context has left an item out, from what its sources have kept anyway."""

from enum import StrEnum, auto
from functools import cached_property

from engine.memory.context.always_omissions import AlwaysKind
from engine.memory.context.context import WrittenContext
from engine.memory.context.documents.search import SectionSearch
from engine.memory.context.omissions import Omission
from engine.memory.context.records.always import would_always_show
from engine.memory.context.records.lookup import Lookup, RecordList
from engine.memory.context.request import Request
from engine.model.documents import is_section
from engine.model.state import ItemState
from memql.catalog.prompt_rules import NodeDisplay


class Step(StrEnum):
    """What can leave an item out of a context, in the order in which an item meets it."""

    NOT_FOUND = auto()
    NOT_CONSOLIDATED = auto()
    NO_MEMORY = auto()
    NOT_CURRENT = auto()
    FICTION = auto()
    WITHHELD = auto()
    TYPE_WITHOUT_CONTEXT = auto()
    KIND = auto()
    FILTER = auto()
    NOT_REQUESTED = auto()
    BEYOND_LIST = auto()
    NEIGHBOR = auto()
    RECORD_LIMIT = auto()
    DOCUMENT_GATE = auto()
    CALL_NOT_READ = auto()
    CALL_GATE = auto()
    OUTRANKED = auto()
    MATCH_LIMIT = auto()
    RELEVANCE = auto()
    REPEATED = auto()
    NO_SPACE = auto()
    ARBITRATION = auto()


_OMISSION_STEPS = {
    Omission.IRRELEVANT: Step.RELEVANCE,
    Omission.REPEATED: Step.REPEATED,
    Omission.NO_SPACE: Step.NO_SPACE,
}


class ContextSteps:
    """The steps after the search, for the items that have no line in the `written` context."""

    def __init__(self, request: Request, sections: SectionSearch, written: WrittenContext) -> None:
        self._request = request
        self._sections = sections
        self._written = written
        self._sources = written.sources

    def find_for_text(self, item: ItemState) -> Step:
        """Return the step for an item that has passed the filter of the search."""
        omission = self._written.omissions.get(item.dense)
        if omission is Omission.NO_SPACE:  # A document with `always` gets this far whatever the request.
            return Step.NO_SPACE
        if self._request.is_overview:
            return Step.NOT_REQUESTED
        if is_section(item) and self._sections.ranking is None:
            return Step.DOCUMENT_GATE
        if omission is None:
            return Step.OUTRANKED
        if omission is Omission.IRRELEVANT and item.dense in self._surplus_matches:
            return Step.MATCH_LIMIT
        return _OMISSION_STEPS[omission]

    def find_for_call(self, call: ItemState) -> Step:
        """Return the step for a call that has passed the filter."""
        calls = self._sources.calls
        if not (calls and calls.is_requested):
            return Step.CALL_GATE
        return Step.NO_SPACE if any(each.item.root == call.root for each in calls.ranked) else Step.OUTRANKED

    def find_for_node(self, node: ItemState, display: NodeDisplay) -> Step:
        """Return the step for a visible node whose type has `@context`."""
        records = self._sources.records
        if records is None:
            return Step.NOT_REQUESTED if self._request.wants_nodes else Step.FILTER
        if node.root in records.surplus_roots:
            return Step.RECORD_LIMIT
        if node.root in records.single_roots or any(node.dense in each.listed for each in records.lists):
            return Step.NO_SPACE
        return Step.BEYOND_LIST if self.find_partial_list(display) else Step.NOT_REQUESTED

    def find_partial_list(self, display: NodeDisplay) -> RecordList | None:
        """Return a list of this type that has more members than a context shows of it, whatever its room."""
        lists = self._sources.records.lists if self._sources.records else ()
        partial_lists = (each for each in lists if each.count > len(each.listed))
        return next((each for each in partial_lists if each.display.label == display.label), None)

    def would_always_help(self, node: ItemState, display: NodeDisplay) -> bool:
        """Return whether a node would be chosen if its type had `always`."""
        if display.is_always or not self._request.wants_always:
            return False
        return would_always_show(Lookup(self._sources.corpus, self._request), display, node.dense)

    def is_omitted_pin(self, item: ItemState) -> bool:
        pins = (each.item for each in self._written.always_omissions if each.kind is AlwaysKind.PIN)
        return any(pin and pin.root == item.root for pin in pins)

    def find_restating_label(self, item: ItemState) -> str | None:
        """Return the label of a line of the profile that was made of a sentence of this message."""
        lines = zip(self._written.profile_lines, self._sources.draft.statements, strict=True)
        return next((line.label for line, each in lines if each.sentence.message.item.root == item.root), None)

    @cached_property
    def _surplus_matches(self) -> set[int]:
        """The versions that would have had a relevant sentence without the limit of matches."""
        before, after = (
            {each.sentence.message.item.dense for each in candidates if each.is_relevant}
            for candidates in (self._sources.unlimited_matches, self._sources.candidates)
        )
        return before - after
