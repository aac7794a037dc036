"""Plain nodes: those that CREATE and MERGE make without a kind. Their labels and properties need no declaration, nor
do the types and properties of their relations."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

PLAIN_KIND = "Plain node"
"""The kind under which they are stored. No other kind can have a space in its name."""

ACCESS_PROPERTIES = ("owner", "domain")
"""The built-in properties that plain nodes keep, since they decide who sees a node."""

_LEADING_PROPERTIES = ("text", "name", "title")
_MAX_TEXT_CHARACTERS = 100_000
"""Characters of all properties of a node together by which it is searched: as many as one text has by default."""


@dataclass(frozen=True, slots=True)
class PlainNames:
    """The names that the plain nodes of one principal and their relations have, or had in an earlier version."""

    has_nodes: bool = False
    labels: frozenset[str] = frozenset()
    relation_types: frozenset[str] = frozenset()
    node_properties: frozenset[str] = frozenset()
    relation_properties: frozenset[str] = frozenset()

    def union(self, *others: PlainNames) -> PlainNames:
        return PlainNames(
            self.has_nodes or any(each.has_nodes for each in others),
            self.labels.union(*(each.labels for each in others)),
            self.relation_types.union(*(each.relation_types for each in others)),
            self.node_properties.union(*(each.node_properties for each in others)),
            self.relation_properties.union(*(each.relation_properties for each in others)),
        )


def list_labels(kind: str, labels: Sequence[str]) -> list[str]:
    """Return the result of `labels()`: the kind, unless the node is plain, then the labels."""
    return list(labels) if kind == PLAIN_KIND else [kind, *labels]


def join_texts(properties: Mapping[str, object]) -> str:
    """Return the text by which a plain node is searched: its strings, also those in lists, one on each line."""
    texts: dict[str, None] = {}
    values: Iterable[object] = properties.values()
    if not properties.keys().isdisjoint(_LEADING_PROPERTIES):
        values = (*map(properties.get, _LEADING_PROPERTIES), *values)

    for value in values:
        if isinstance(value, str):
            texts[value] = None
        elif isinstance(value, list):
            texts.update((member, None) for member in value if isinstance(member, str))
    return "\n".join(filter(None, texts))[:_MAX_TEXT_CHARACTERS]


def rename_hint(kind: str) -> str:
    """Return the hint for a label that was probably not meant to name a kind."""
    return f"`{kind}` is a kind with rules of its own; for nodes of your own use another label, such as `My{kind}`"
