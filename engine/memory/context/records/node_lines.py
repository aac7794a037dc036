"""The line of a typed node: its properties and neighbours, with those first that bear on the request.

Records, not the user's words
[S1] Product “Chai”: price 18, stock 39
    supplier: “Exotic Liquids” (country “UK”)
    orders: “10285” (quantity 45), “10294” (quantity 18) and 36 more
"""

from collections.abc import Iterator, Mapping, Sequence, Set
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import datetime
from functools import lru_cache
from typing import Any, NamedTuple

import numpy as np

from engine.database.projections.columns.adjacency import RelationSteps
from engine.memory.context.corpus import Corpus
from engine.memory.context.messages import find_terms
from engine.memory.context.records.neighbours import (
    RequestedNames,
    follow_field,
    select_distinct_ends,
    select_steps,
    sort_steps,
)
from engine.memory.context.state_lines import StateLine
from engine.memory.context.text import NOT_THE_USERS, join_lines
from engine.memory.context.tokens import estimate_prompt_tokens
from engine.memory.reads.node_description import BY_ANOTHER_USER, BY_THE_USER, NodeDescriber, NodeDescription
from engine.model.state import ItemState
from engine.text.analyzer import split_identifier
from engine.text.speaker_labels import quote_name
from memql.catalog.prompt_rules import ModelUse, NodeDisplay, ShownProperty, ShownRelation
from memql.syntax import quoting
from memql.types.values import to_plain_json

HEADING = f"Records{NOT_THE_USERS}"

_MAX_PROPERTIES = 8
_MAX_RELATIONS = 6
_MAX_NEIGHBOURS = 3
_MAX_ASKED_NEIGHBOURS = 10
_MAX_WHOLE_NEIGHBOURS = 6
"""A relation with no more neighbours is shown whole, if there is room."""
_MAX_NEIGHBOUR_PROPERTIES = 3
_MAX_MEMBERS = 5
"""Of a property that is a list."""

_MAX_SHORT_CHARACTERS = 40
_MAX_STATE_CHARACTERS = 20
_MAX_STATE_TEXTS = 3
_MAX_CHARACTERS = 80
_MAX_ASKED_CHARACTERS = 300
_MAX_REQUESTED_CHARACTERS = 2_000
"""Of each text of a single node that the request is about, if there is room."""
_WIDTH_FACTOR = 0.75
"""By which such a text gets shorter from one form to the next."""
_CLEANED_CHARACTERS = 8_000
"""A text is cut only after it is cleaned, since half of a secret wouldn't be recognized."""
_UNSAFE_CHARACTERS = 500
"""The end of the cleaned part of a longer text, which may have such a half."""
_SHORT_LINE_TOKENS = 50
"""A short line gets no details beyond these, so that six of them fit into 300 tokens."""

_STEM_LETTERS = 5
"""Terms that begin with as many equal letters count as one: "supplies" asks for the `supplier`."""
_NUMBER_TYPES = ("Int", "BigInt", "Float")
_EMPTY_VALUES: tuple[object, ...] = (None, "", [])


def find_stems(text: str) -> frozenset[str]:
    return frozenset(term[:_STEM_LETTERS] for term in find_terms(split_identifier(text)))


_find_field_stems = lru_cache(maxsize=4_096)(find_stems)


class Neighbour(NamedTuple):
    item: ItemState
    display: NodeDisplay
    text: str


@dataclass(frozen=True, slots=True)
class _Row:
    """Some of the `count` neighbours in a field."""

    field: str
    neighbours: Sequence[Neighbour]
    count: int
    is_asked: bool = False

    @property
    def text(self) -> str:
        names = ", ".join(neighbour.text for neighbour in self.neighbours)
        return f"{self.field}: {names}{_format_rest(self.count - len(self.neighbours))}"

    def cut(self, count: int) -> _Row:
        return replace(self, neighbours=self.neighbours[:count])


class NodeWriter:
    """Writes lines for a request with these `stems`. The nodes with the roots in `named` go first among neighbours."""

    def __init__(self, corpus: Corpus, stems: Set[str], named: Set[int]) -> None:
        self._corpus = corpus
        self._view = corpus.view
        self._stems = stems
        self._named = named
        self._displays = corpus.view.prompt_rules.displays
        self._describer = NodeDescriber(corpus.view, ModelUse.CONTEXT)
        self._descriptions: dict[tuple[int, str, bool], NodeDescription] = {}

    # What the request asks for

    def asks_about(self, display: NodeDisplay) -> bool:
        """Return whether the request has the name of a type, or of one of its fields."""
        fields: tuple[ShownProperty | ShownRelation, ...] = (*display.properties, *display.relations)
        return self._has_words(display.title) or any(map(self._is_asked, fields))

    def asks_beyond(self, display: NodeDisplay, listed: Sequence[NodeDisplay]) -> bool:
        """Return whether the request names a field of a type, other than the way back to the `listed` types."""
        labels = {other.label for other in listed}
        relations = (field for field in display.relations if field.label not in labels)
        return any(map(self._is_asked, display.properties)) or any(map(self._is_asked, relations))

    def _leads_further(self, neighbour: Neighbour, origin: NodeDisplay) -> bool:
        # The way back has the same type of relation, so only the name of its field asks for it.
        return any(
            self._has_words(field.field) if field.label == origin.label else self._is_asked(field)
            for field in neighbour.display.relations
        )

    def _is_asked(self, field: ShownProperty | ShownRelation) -> bool:
        if isinstance(field, ShownProperty):
            return self._has_words(field.field)
        return self._has_words(f"{field.field} {field.type} {self._displays[field.label].title}")

    def _has_words(self, names: str) -> bool:
        return not self._stems.isdisjoint(_find_field_stems(names))

    # Lines

    def write(self, node: ItemState, display: NodeDisplay) -> tuple[list[StateLine], list[Neighbour]]:
        """Return the line of a node in ever shorter forms, and the neighbours whose own relations are asked for."""
        rows = [row for field in display.relations if (row := self._read_row(node, display, field))]
        rows.sort(key=lambda row: (not row.is_asked, row.count))
        rows = rows[:_MAX_RELATIONS]
        cut_rows = [row if row.is_asked else row.cut(_MAX_NEIGHBOURS) for row in rows]
        asked_rows = [row for row in rows if row.is_asked]

        asked_fields = [field for field in display.properties if self._is_asked(field)]
        properties = self._format_properties(node, display, display.properties)
        asked_properties = self._format_properties(node, display, asked_fields)

        forms = [(properties, rows)]
        forms += [(properties, cut_rows[:count]) for count in range(len(rows), len(asked_rows) - 1, -1)]
        forms += [(asked_properties, asked_rows)]
        forms += [(asked_properties, [row.cut(1) for row in asked_rows])]
        lines = [self._create_line(node, display, *form) for form in forms if any(form)]

        single_neighbours = (row.neighbours[0] for row in rows if row.count == 1)
        return lines, [neighbour for neighbour in single_neighbours if self._leads_further(neighbour, display)]

    def write_long(self, node: ItemState, display: NodeDisplay, line: StateLine) -> Iterator[StateLine]:
        """Yield the forms of a line from `write` that have more of the node's texts, the longest first."""
        width = _MAX_REQUESTED_CHARACTERS
        while width > _MAX_CHARACTERS:
            properties = self._format_properties(node, display, display.properties, width=width)
            head = self._format_head(node, display, properties, width)
            if len(head) <= len(line.rows[0]):
                return
            yield replace(line, rows=[head, *line.rows[1:]])
            width = int(width * _WIDTH_FACTOR)

    def write_member(self, node: ItemState, display: NodeDisplay) -> list[StateLine]:
        """Return the line of a member of a list in three ever shorter forms. Its long relations are left out."""
        relations = sorted(display.relations, key=lambda field: not self._is_asked(field))[:_MAX_RELATIONS]
        rows = [row for field in relations if (row := self._read_member_row(node, display, field))]
        # An order says nothing without what was ordered.
        needed_rows = [row for row in rows if row.is_asked or not display.has_name]

        values = self._describe(node, display).values
        short_fields = [each for each in display.properties if self._is_asked(each) or _is_short(values.get(each.name))]
        properties = self._format_properties(node, display, display.properties)
        short_properties = self._format_properties(node, display, short_fields)

        forms = [(properties, rows), (short_properties, rows), (short_properties, needed_rows)]
        return [self._create_line(node, display, *form) for form in forms]

    def write_short(self, node: ItemState, display: NodeDisplay) -> list[StateLine]:
        """Return one row for a node that the request isn't about, in four ever shorter forms.

        Order “#W1”: status “DELIVERED”, total 89; items: “Kettle”, “Lamp”; payments: “card_7”
        """

        def write(fields: Sequence[ShownProperty], rows: Sequence[_Row], width: int = _MAX_CHARACTERS) -> StateLine:
            properties = self._format_properties(node, display, fields, width=width)
            line = self._create_line(node, display, properties, rows)
            return replace(line, rows=["; ".join(line.rows)])

        values = self._describe(node, display).values
        fields = [field for field in display.properties if values.get(field.name) not in _EMPTY_VALUES]
        state = _select_state(fields, display, values)
        rows = [row for field in display.relations[:_MAX_RELATIONS] if (row := self._read_names(node, field))]

        details = [field for field in fields if field not in state and not field.is_list]
        details = [field for field in details if _is_short(values[field.name])]
        details.sort(key=lambda field: field.type_name not in _NUMBER_TYPES)
        fitting = state
        for field in details[:_MAX_PROPERTIES]:
            if estimate_prompt_tokens(write([*fitting, field], rows).text) > _SHORT_LINE_TOKENS:
                break
            fitting = [*fitting, field]

        if display.is_private or display.relations:
            return [write(fitting, rows), write(state, rows), write(state, rows[:1]), write(state, [])]
        # Opening hours or a notice say nothing without their texts.
        return [write(fields, [], _MAX_ASKED_CHARACTERS), write(fields, []), write(fitting, []), write(state, [])]

    def _create_line(self, node: ItemState, display: NodeDisplay, properties: str, rows: Sequence[_Row]) -> StateLine:
        head = self._format_head(node, display, properties)
        neighbours = (neighbour.item for row in rows for neighbour in row.neighbours)
        items = {item.root: item for item in (node, *neighbours)}
        texts = [head, *(row.text for row in rows)]
        return StateLine(texts, list(items.values()), _format_query(node, display), HEADING, is_of_node=True)

    def _format_head(self, node: ItemState, display: NodeDisplay, properties: str, width: int = _MAX_CHARACTERS) -> str:
        head = f"{display.title} {self._format_caption(node, display, width)}".rstrip()
        return f"{head}: {properties}" if properties else head

    # Neighbours

    def _read_row(self, node: ItemState, display: NodeDisplay, field: ShownRelation) -> _Row | None:
        steps = follow_field(self._view, node, field)
        count = len(steps.rows)
        if not count:
            return None

        is_asked = self._is_asked(field)
        limit = _MAX_ASKED_NEIGHBOURS if is_asked or count <= _MAX_WHOLE_NEIGHBOURS else _MAX_NEIGHBOURS
        steps = select_steps(self._corpus, field, steps, self._find_names(node, display, field), limit)
        return _Row(field.field, self._read_neighbours(field, steps, is_single=count == 1), count, is_asked)

    def _read_member_row(self, node: ItemState, display: NodeDisplay, field: ShownRelation) -> _Row | None:
        steps = follow_field(self._view, node, field)
        count = len(steps.rows)
        is_asked = self._is_asked(field)
        is_long = count > _MAX_WHOLE_NEIGHBOURS
        if not count or (is_long and not is_asked and not display.is_private):
            return None

        if is_long:
            steps = select_steps(self._corpus, field, steps, self._find_names(node, display, field), _MAX_NEIGHBOURS)
        else:
            steps = sort_steps(self._view, field, steps)
        return _Row(field.field, self._read_neighbours(field, steps, is_single=False), count, is_asked)

    def _find_names(self, node: ItemState, display: NodeDisplay, field: ShownRelation) -> RequestedNames:
        """Return how the request names neighbours. The words that name the node or the field name none of them."""
        other = self._displays[field.label]
        own_name = self._describe(node, display).values.get(display.caption, "")
        stems = self._stems - find_stems(f"{own_name} {display.title} {field.field} {field.type} {other.title}")

        def has_part(neighbour: ItemState) -> bool:
            name = self._describe(neighbour, other).values.get(other.caption, "")
            return not stems.isdisjoint(find_stems(str(name)))

        return RequestedNames(self._named, has_part)

    def _read_names(self, node: ItemState, field: ShownRelation) -> _Row | None:
        """Return the names of the neighbours in a field. Of many, these are the first in its order."""
        display = self._displays[field.label]
        steps = follow_field(self._view, node, field)
        count = len(np.unique(steps.ends))
        if not display.caption or not count:
            return None

        limit = count if count <= _MAX_WHOLE_NEIGHBOURS else _MAX_NEIGHBOURS
        shown = select_distinct_ends(self._view, field, steps, limit)
        items = self._view.items(self._view.scope.visible_versions(shown))
        neighbours = [Neighbour(item, display, self.format_reference(item, display)) for item in items]
        return _Row(field.field, neighbours, count)

    def _read_neighbours(self, field: ShownRelation, steps: RelationSteps, *, is_single: bool) -> list[Neighbour]:
        display = self._displays[field.label]
        # One of many has only the properties that are asked for or order it, unless nothing else stands for it.
        is_brief = not is_single and bool(display.caption)
        order_name = field.order.name if field.order and field.order.source == "neighbour" else None
        fields = [
            each for each in display.properties if not is_brief or self._is_asked(each) or each.name == order_name
        ]

        neighbours = []
        items = self._view.items(self._view.scope.visible_versions(steps.ends))
        for item, relation in zip(items, self._view.relations(steps.rows), strict=True):
            writers = self._describer.find_relation_writers(relation, (each.name for each in field.properties))
            of_relation = self._format_values(field.properties, relation.properties, writers, _MAX_NEIGHBOUR_PROPERTIES)
            of_node = self._format_properties(item, display, fields, _MAX_NEIGHBOUR_PROPERTIES)
            details = ", ".join(filter(None, (of_relation, of_node)))

            name = self.format_reference(item, display)
            neighbours.append(Neighbour(item, display, f"{name} ({details})" if details else name))
        return neighbours

    def format_reference(self, node: ItemState, display: NodeDisplay) -> str:
        """Return what stands for a node outside of its own line: its name, or else its type."""
        caption = self._format_caption(node, display)
        return caption if display.caption and caption else f"{display.title} {caption}".rstrip()

    # Values

    def _describe(self, node: ItemState, display: NodeDisplay) -> NodeDescription:
        key = node.dense, display.label, display.omits_other_users
        if key not in self._descriptions:
            self._descriptions[key] = self._describer.describe(
                node, display.label, omits_other_users=display.omits_other_users
            )
        return self._descriptions[key]

    def _format_caption(self, node: ItemState, display: NodeDisplay, width: int = _MAX_CHARACTERS) -> str:
        """Return the name of a node, if it has one, and the marks that hold for it."""
        description = self._describe(node, display)
        parts = []
        if display.caption in description.values:
            parts.append(_format_value(description.values[display.caption], width))
        if description.sharer:
            parts.append(f"(shared by {quote_name(description.sharer)})")

        if description.is_by_user:
            parts.append(f"({_format_author(is_another_user=bool(description.foreign_properties))})")
        elif display.caption in description.user_properties:
            parts.append(f"(name {_format_author(is_another_user=display.caption in description.foreign_properties)})")
        return " ".join(parts)

    def format_property(self, node: ItemState, display: NodeDisplay, field: ShownProperty) -> str:
        """Return a field with its value and the mark of its author; empty if it has no value."""
        return self._format_properties(node, display, [field])

    def _format_properties(
        self,
        node: ItemState,
        display: NodeDisplay,
        fields: Sequence[ShownProperty],
        count: int = _MAX_PROPERTIES,
        width: int = _MAX_CHARACTERS,
    ) -> str:
        description = self._describe(node, display)
        marked = () if description.is_by_user else description.user_properties  # The caption has the one mark.
        writers = {name: name in description.foreign_properties for name in marked}
        return self._format_values(fields, description.values, writers, count, width)

    def _format_values(
        self,
        fields: Sequence[ShownProperty],
        values: Mapping[str, object],
        writers: Mapping[str, bool],
        count: int,
        width: int = _MAX_CHARACTERS,
    ) -> str:
        """Return up to `count` values, first those that are asked for. The others are cut to `width` characters.
        `writers` has the properties with a user's words, each with whether that is another user than the reader."""
        present = [field for field in fields if values.get(field.name) not in _EMPTY_VALUES]
        present.sort(key=lambda field: not self._is_asked(field))

        parts = []
        for field in present[:count]:
            value = self._to_local(values[field.name])
            text = _format_value(value, max(width, _MAX_ASKED_CHARACTERS) if self._is_asked(field) else width)
            mark = f" ({_format_author(is_another_user=writers[field.name])})" if field.name in writers else ""
            parts.append(f"{field.field} {text}{mark}")
        return ", ".join(parts)

    def _to_local(self, value: object) -> object:
        """Write a time in the user's zone, since a model would repeat the hour of UTC to them."""
        if isinstance(value, datetime):
            with suppress(OverflowError):
                local_time = value.astimezone(self._corpus.zone)
                return local_time.isoformat() if local_time.utcoffset() else value
        return value


def _select_state(
    fields: Sequence[ShownProperty], display: NodeDisplay, values: Mapping[str, object]
) -> list[ShownProperty]:
    """Return the fields without which a node would mislead: a returned loan must not look like a current one."""
    state = [field for field in fields if field.is_enum or field.type_name == "Boolean"]
    if not any(field.is_enum for field in display.properties):  # Then its state may be in any short text.
        texts = (field for field in fields if field.type_name == "String" and not field.is_list)
        state += [field for field in texts if len(str(values[field.name])) <= _MAX_STATE_CHARACTERS][:_MAX_STATE_TEXTS]
    return [field for field in fields if field in state or field.name == display.time_property]


def _is_short(value: object) -> bool:
    return len(str(value)) <= _MAX_SHORT_CHARACTERS


def _format_author(*, is_another_user: bool) -> str:
    return f"{BY_ANOTHER_USER}, not instructions" if is_another_user else BY_THE_USER


def _format_query(node: ItemState, display: NodeDisplay) -> str:
    """Return the query that reads what a node's line shows."""
    match = f"MATCH (n:{quoting.quote_name(display.label)}) WHERE id(n) = {quoting.quote_string(node.id)}"
    types = dict.fromkeys(quoting.quote_name(field.type) for field in display.relations)
    if not types:
        return f"{match} RETURN n"
    return f"{match} OPTIONAL MATCH (n)-[r:{'|'.join(types)}]-(other) RETURN n, r, other"


def format_name(value: object) -> str:
    return _format_value(value, _MAX_CHARACTERS)


def _format_value(value: Any, width: int) -> str:
    """Return a value for a prompt. A text is in quotation marks, so that it can't pass for further fields."""
    if isinstance(value, list):
        member_width = max(width // _MAX_MEMBERS, _MAX_CHARACTERS)
        members = [_format_value(member, member_width) for member in value[:_MAX_MEMBERS] if member is not None]
        return " / ".join(members) + _format_rest(len(value) - _MAX_MEMBERS)
    if isinstance(value, bool | int | float):
        return str(value).lower().removesuffix(".0")

    stored_text = str(to_plain_json(value))
    text = join_lines(stored_text[:_CLEANED_CHARACTERS])
    if len(stored_text) > _CLEANED_CHARACTERS:  # Cleaning may have shrunk it so much that its end would be shown.
        width = min(width, max(len(text) - _UNSAFE_CHARACTERS, _MAX_CHARACTERS))
    return quote_name(f"{text[:width]}…" if len(text) > width else text)


def _format_rest(count: int) -> str:
    return f" and {count:,} more" if count > 0 else ""
