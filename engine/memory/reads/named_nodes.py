"""Find the typed nodes that a text names, among those that a scope shows."""

from collections.abc import Iterator, Sequence
from functools import lru_cache
from typing import NamedTuple

import numpy as np

from engine.database.projections.columns.visibility import Scope
from engine.database.read.node_names import ORGANIZATION, NameTable, NodeName
from engine.database.read.read_view import ReadView
from engine.text.analyzer import split_identifier
from engine.text.name_matching import Certainty, NameKey, NamingText, create_key

_NEARBY_WORDS = 2
"""How far from a name the name of a type tells which of several nodes is meant: "Pavlova, the supplier"."""


class NamedNode(NamedTuple):
    """The version of a node, and the label of its type. Unless it `is_certain`, the text may mean an ordinary word."""

    dense: int
    root: int
    label: str
    is_certain: bool


class NodeMention(NamedTuple):
    """Some characters of a composed text, and the `probability` that they name one of `count` nodes. `nodes` are the
    best of those. `is_whole`: the name isn't shortened."""

    start: int
    end: int
    nodes: tuple[NamedNode, ...]
    count: int  # type: ignore[assignment]
    probability: float
    is_whole: bool


class _Match(NamedTuple):
    length: int
    name: NodeName
    node: NamedNode
    was_named: bool
    """Whether the node had the name when the text was recorded."""


class NodeFinder:
    """Finds the nodes of `scope`, which is that of the view unless it is given."""

    def __init__(self, view: ReadView, table: NameTable, scope: Scope | None = None) -> None:
        self._table, self._scope = table, scope or view.scope
        self._is_in_dictionary = view.node_names.is_in_dictionary
        self._shared_labels = {node.label for node in view.catalog.types.nodes if node.domain == "organization"}

    def find(self, text: str, owners: Sequence[str], recorded: int = 0) -> list[NamedNode]:
        """Return the nodes of the organization and of `owners` that a text names, in its order. `recorded` is the root
        of a stored text: that still means the node which had a name then."""
        naming, audiences = NamingText(text, self._is_in_dictionary), [*owners[:1], ORGANIZATION, *owners[1:]]
        keys, end = [word.key for word in naming.words], 0
        nodes: dict[int, NamedNode] = {}
        for first in range(len(keys)):
            if first < end or not (matches := list(self._match(naming, keys, first, audiences, recorded))):
                continue
            # The longest name takes its words, even if it turns out to be ambiguous.
            end = first + max(each.length for each in matches)
            nearby = keys[max(0, first - _NEARBY_WORDS) : first] + keys[end : end + _NEARBY_WORDS]
            longest = self._remove_copies([match for match in matches if first + match.length == end])
            node = _choose(longest, nearby, audiences)
            if node and (node.is_certain or node.root not in nodes):
                nodes[node.root] = node
        return list(nodes.values())

    def find_mentions(
        self, text: str, owners: Sequence[str], recorded: int = 0, earlier: Sequence[str] = ()
    ) -> list[NodeMention]:
        """Return the places where a text may name nodes, also doubtful ones. `earlier` are the turns before it."""
        naming = NamingText(text, self._is_in_dictionary)
        audiences = [*owners[:1], ORGANIZATION, *owners[1:]]
        keys = [word.key for word in naming.words]
        end = 0
        mentions = []
        for first in range(len(keys)):
            if first < end or not (matches := list(self._match(naming, keys, first, audiences, recorded))):
                continue
            end = first + max(match.length for match in matches)
            longest = self._remove_copies([match for match in matches if first + match.length == end])
            nodes = tuple({match.node.root: match.node for match in longest}.values())
            probability = 0.9 if any(node.is_certain for node in nodes) else 0.3
            span = naming.words[first].start, naming.words[end - 1].end
            mentions.append(NodeMention(*span, nodes[:20], len(nodes), probability, is_whole=True))
        return mentions

    def _remove_copies(self, matches: list[_Match]) -> list[_Match]:
        """A private node of a shared type never takes the name of the organization's record."""
        labels = {match.node.label for match in matches if match.name.audience == ORGANIZATION} & self._shared_labels
        return [match for match in matches if match.name.audience == ORGANIZATION or match.node.label not in labels]

    def _match(
        self, naming: NamingText, keys: Sequence[str], first: int, audiences: Sequence[str], recorded: int
    ) -> Iterator[_Match]:
        if not (names := list(self._table.find(keys, first, audiences))):
            return
        roots = np.array([name.root for _, name in names])
        versions = self._scope.visible_versions(np.where(roots < self._scope.count, roots, 0)).tolist()
        certainties: dict[tuple[str, str], Certainty] = {}
        for (length, name), dense in zip(names, versions, strict=True):
            present, label = self._table.list_names(name.root, dense), name.source.label
            was_named = name in self._table.list_names(name.root, recorded)
            # A renamed node keeps its mentions. An alias is dropped for being wrong, and so takes them along.
            is_renamed = any((it.source, it.audience) == (name.source, name.audience) for it in present)
            if name not in present and not (was_named and is_renamed and not name.is_alias):
                continue
            if (certainty := certainties.get((name.text, label))) is None:
                certainty = certainties[name.text, label] = naming.judge(first, name.text, _name_type(label))
            if certainty:
                is_certain = certainty is Certainty.YES or name.source.has_ordinary_words
                yield _Match(length, name, NamedNode(dense, name.root, label, is_certain), was_named)


def _choose(matches: Sequence[_Match], nearby: Sequence[str], audiences: Sequence[str]) -> NamedNode | None:
    """Return the node that a name means; None if several are as likely."""

    def rank(match: _Match) -> tuple[bool, int, bool]:
        has_type = set(_name_type(match.node.label)).issubset(nearby)
        return has_type, -audiences.index(match.name.audience), match.was_named

    best = max(map(rank, matches))
    nodes = sorted((each.node for each in matches if rank(each) == best), key=lambda node: not node.is_certain)
    return nodes[0] if len({node.root for node in nodes}) == 1 else None


@lru_cache(maxsize=1_024)
def _name_type(label: str) -> NameKey:
    return create_key(split_identifier(label))
