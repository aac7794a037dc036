"""Share the room among lists of the user's nodes: those that the request is about in full, and the others briefly.

Records, not the user's words: all 2 of the type Order of the user, first what the request is about, then the latest
[S1] Order “1001”: status “DELIVERED”, city “Porto”
    items: “Desk Lamp” (price 40)
[S2] Order “1007”: status “PENDING”; items: “Tent”
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property

from engine.database.read.read_view import ReadView
from engine.memory.context.draft import Draft
from engine.memory.context.records.lookup import RecordList
from engine.memory.context.records.node_lines import HEADING, NodeWriter
from engine.memory.context.state_lines import StateLine
from engine.memory.context.text import join_lines
from engine.memory.context.tokens import measure_size
from engine.model.state import ItemState

_LABEL_BYTES = len("\n[S100] ")
_PART_BYTES = len("\n\n")


def format_heading(records: RecordList, shown_count: int) -> str:
    if not records.is_counted:
        share = f"{shown_count} of at least {records.count:,}"
    elif shown_count < records.count:
        share = f"only {shown_count} of {records.count:,}"
    else:
        share = f"all {records.count}" if records.count > 1 else "the only one"
    return f"{HEADING}: {share} of the type {records.display.title} {records.selection}".rstrip()


@dataclass(eq=False)
class _Member:
    """A node at a place of its list. `line` is the form that it has got so far, of `size` bytes."""

    writer: NodeWriter
    records: RecordList
    place: int
    node: ItemState
    line: StateLine | None = None
    size: int = 0

    @property
    def is_match(self) -> bool:
        return self.node.dense in self.records.matches

    @property
    def is_single(self) -> bool:
        return self.records.count == 1 or list(self.records.matches) == [self.node.dense]

    @cached_property
    def short_forms(self) -> list[StateLine]:
        return self.writer.write_short(self.node, self.records.display)

    @cached_property
    def full_forms(self) -> list[StateLine]:
        forms = self.writer.write_member(self.node, self.records.display)
        if self.is_single:
            # Its last forms leave out what isn't asked for, and so may say less than the short one.
            forms[:0] = self.writer.write(self.node, self.records.display)[0][:1]
        return forms

    def list_long_forms(self) -> Iterator[StateLine]:
        return self.writer.write_long(self.node, self.records.display, self.full_forms[0])


class Listing:
    """The lines of some lists in a draft. They can be written again when there is more room."""

    def __init__(self, view: ReadView, writer: NodeWriter, draft: Draft, lists: Sequence[RecordList]) -> None:
        self._draft = draft
        self._lists = [
            [_Member(writer, records, place, node) for place, node in enumerate(view.items(records.versions))]
            for records in lists
        ]
        self._lines: list[StateLine] = []
        self._room = 0

    @property
    def shown(self) -> list[ItemState]:
        return [member.node for members in self._lists for member in members if member.line]

    @property
    def is_complete(self) -> bool:
        return all(member.line for members in self._lists for member in members)

    def count_lines(self) -> Iterator[tuple[RecordList, int]]:
        """Yield each list with the number of its nodes that have a line."""
        for members in self._lists:
            yield members[0].records, sum(member.line is not None for member in members)

    def fill(self) -> None:
        """Add and lengthen lines up to the draft's limit."""
        # Lists take turns, so that a long one leaves room for the first lines of the others.
        members = sorted((member for each in self._lists for member in each), key=lambda member: member.place)
        matches = [member for member in members if member.is_match]
        leading = [member for member in members if member.is_match or not member.place]
        # A request for the whole list, such as "my orders", is about each of its members.
        asked = [member for member in members if member.records.is_requested and not member.records.matches]

        self._room = self._draft.limit - self._draft.size - _PART_BYTES
        self._lengthen(leading, lambda member: member.short_forms[-1:])
        self._lengthen(leading, lambda member: member.short_forms)
        self._lengthen(matches, lambda member: member.full_forms)
        # A few lines that say what their nodes are do more than many with only a key.
        self._lengthen(asked, lambda member: member.short_forms[:1])
        self._lengthen(members, lambda member: member.short_forms[:1])
        self._lengthen(members, lambda member: member.short_forms)
        self._lengthen([member for member in asked if member.line], lambda member: member.full_forms)
        self._replace_lines()

    def lengthen_texts(self) -> None:
        """Give the room up to the draft's limit to the texts of the single nodes that the request is about."""
        members = (member for each in self._lists for member in each)
        singles = [member for member in members if member.is_single and member.records.is_requested]

        self._room = self._draft.limit - self._draft.size - _PART_BYTES
        self._lengthen(singles, _Member.list_long_forms)
        self._replace_lines()

    def _replace_lines(self) -> None:
        lines = list(self._list_lines())
        self._draft.replace_state(self._lines, lines)
        self._lines = lines

    def _lengthen(self, members: Sequence[_Member], list_forms: Callable[[_Member], Iterable[StateLine]]) -> None:
        """Give each member the first of its forms that fits, if that says more than it has."""
        for member in members:
            predecessors = next(each for each in self._lists if member in each)[: member.place]
            if not all(predecessor.line for predecessor in predecessors):  # The heading says that these are the latest.
                continue
            heading_size = 0 if member.line or member.place else _measure_heading(member.records)

            for line in list_forms(member):
                size = measure_size(line.text) + _LABEL_BYTES
                cost = size - member.size + heading_size
                if cost <= self._room:
                    if size > member.size:
                        self._room -= cost
                        member.line = line
                        member.size = size
                    break

    def _list_lines(self) -> Iterator[StateLine]:
        for members in self._lists:
            lines = [member.line for member in members if member.line]
            for line in lines:
                records = members[0].records
                yield replace(line, heading=format_heading(records, len(lines)), is_always=not records.is_requested)


def _measure_heading(records: RecordList) -> int:
    """Return the size of the longest heading that a list can get."""
    counts = (1, len(records.versions) - 1, len(records.versions))
    return max(measure_size(join_lines(format_heading(records, count))) for count in counts) + 1
