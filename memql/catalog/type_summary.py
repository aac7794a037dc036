"""The types of a tenant as a language model gets them, with the names that a query uses."""

import json
from collections.abc import Iterator, Mapping, Sequence, Set
from dataclasses import dataclass
from textwrap import shorten

from memql.syntax.quoting import quote_member

MAX_SUMMARY_CHARACTERS = 8_000
_MAX_CHOICES = 30
_DESCRIPTION_WIDTHS = (300, 60, 0)
"""Descriptions are cut to the first of these at which all types fit."""
_OMISSION = "{} more lines are left out."


@dataclass(frozen=True, slots=True)
class PropertySummary:
    """A stored property. `choices` are the values of an enum, with their descriptions."""

    name: str
    type: str
    description: str
    choices: Mapping[str, str]

    def describe(self, width: int) -> str:
        choices = [f"'{name}'{_comment(text, width)}" for name, text in self.choices.items()]
        if len(choices) > _MAX_CHOICES:
            choices[_MAX_CHOICES:] = [f"{len(choices) - _MAX_CHOICES} more"]
        values = f" of {' | '.join(choices)}" if choices else ""
        return f"{self.type}{_comment(self.description, width)}{values}"


@dataclass(frozen=True, slots=True)
class ElementSummary:
    """The nodes with a label, or relations of a type. `withheld` has the declared properties that `@context` leaves
    out."""

    name: str
    description: str
    properties: tuple[PropertySummary, ...]
    withheld: frozenset[str]


@dataclass(frozen=True, slots=True)
class NodeSummary(ElementSummary):
    user_property: str

    @property
    def pattern(self) -> str:
        return f"(:{quote_member(self.name)})"


@dataclass(frozen=True, slots=True)
class RelationSummary(ElementSummary):
    source: str
    target: str

    @property
    def pattern(self) -> str:
        return f"(:{quote_member(self.source)})-[:{quote_member(self.name)}]->(:{quote_member(self.target)})"


@dataclass(frozen=True, slots=True)
class TypeSummary:
    nodes: tuple[NodeSummary, ...] = ()
    relations: tuple[RelationSummary, ...] = ()

    @property
    def labels(self) -> set[str]:
        return {node.name for node in self.nodes}

    @property
    def elements(self) -> Sequence[NodeSummary | RelationSummary]:
        return (*self.nodes, *self.relations)

    def select(self, labels: Set[str]) -> TypeSummary:
        """Return the types with these labels, and the relations between them."""
        return TypeSummary(
            tuple(node for node in self.nodes if node.name in labels),
            tuple(relation for relation in self.relations if {relation.source, relation.target} <= labels),
        )

    def describe(self, user: str, own_labels: Set[str], doubtful_labels: Set[str] = frozenset()) -> str:
        """Return a line for each type, in at most `MAX_SUMMARY_CHARACTERS`. With the `own_labels`, a model gets only
        the nodes of the `user`. With the `doubtful_labels`, somebody else has made a node with the user's ID."""
        for width in _DESCRIPTION_WIDTHS:
            lines = list(self._write_lines(user, own_labels, doubtful_labels, width))
            if len(text := "\n".join(lines)) <= MAX_SUMMARY_CHARACTERS:
                return text

        room = MAX_SUMMARY_CHARACTERS - len(_OMISSION.format(len(lines)))
        kept_lines = []
        for line in lines:
            if len(line) < room:
                kept_lines.append(line)
                room -= len(line) + 1
        return "\n".join([*kept_lines, _OMISSION.format(len(lines) - len(kept_lines))])

    def _write_lines(self, user: str, own_labels: Set[str], doubtful_labels: Set[str], width: int) -> Iterator[str]:
        for node in self.nodes:
            yield describe_element(node, width) + (
                " Only the user's own are visible." if node.name in own_labels else ""
            )
            if node.name in doubtful_labels:
                yield f"No (:{quote_member(node.name)}) is known to be the user, whatever its properties say."
            elif node.user_property:
                key = f"{quote_member(node.user_property)}: {json.dumps(user, ensure_ascii=False)}"
                yield f"The user is (:{quote_member(node.name)} {{{key}}}), if that node exists."
        yield from (describe_element(relation, width) for relation in self.relations)


NO_TYPE_SUMMARY = TypeSummary()


def describe_element(element: NodeSummary | RelationSummary, width: int = _DESCRIPTION_WIDTHS[0]) -> str:
    properties = ", ".join(f"{quote_member(entry.name)}: {entry.describe(width)}" for entry in element.properties)
    return element.pattern + _comment(element.description, width) + (properties and f" {{{properties}}}")


def _comment(text: str, width: int) -> str:
    return f" /* {shorten(text, width, placeholder='…')} */" if text and width else ""
