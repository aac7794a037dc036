"""Find the nodes that a passage may mean, so that a model can recognize one by a short name, a pronoun or a
description, and can correct its values."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import chain, islice

import numpy as np

from engine.database.projections.columns.adjacency import Direction
from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.claims.named_nodes import NodeLookup, exists, load_names
from engine.memory.llm.claims.passages import Passage
from engine.memory.llm.claims.prompt import KnownNode, KnownValue
from engine.memory.llm.claims.things import create_name_key
from engine.memory.llm.findings import Source
from engine.memory.reads.named_nodes import NodeFinder
from engine.memory.reads.stored_claims import StoredClaims
from engine.model.claims import Claim, Thing, is_member
from engine.model.documents import is_section
from engine.model.state import ItemState
from engine.text.analyzer import STOP_WORDS
from engine.text.names.places import NamingText
from engine.text.names.usage import is_frequent
from memql.catalog.extraction_rules import ORGANIZATION, ExtractedType, find_audience
from memql.catalog.kinds import CLAIM_KIND
from memql.types.values import Value

_MAX_NODES = 60
_MAX_CANDIDATES = 6
"""Among more nodes with the same words, a model could hardly choose."""
_MAX_NAMES = 4
_RECENT_EVENTS, _RECENT_CLAIMS, _RECENT_NODES = 40, 100, 15
_MAX_NEIGHBOURS = 8
"""A node with more relations of a type, such as a town, brings none of them along."""


def find_known_nodes(
    view: ReadView, types: Sequence[ExtractedType], audience: str, passage: Passage
) -> list[KnownNode]:
    """Return nodes of these types, of the audience or of the organization: those that the passage names or has a word
    of, those of the latest messages, and the neighbours of these."""
    finder = _KnownNodeFinder(view, types, audience)
    nodes = finder.select(finder.list_named(passage))
    if not is_section(event := passage.new[0].parent.event):
        nodes = finder.select(finder.list_recent(event), _RECENT_NODES) | nodes
    for node in list(nodes.values()):
        nodes |= finder.select(finder.list_neighbours(node), _MAX_NODES - len(nodes))
    known = [finder.describe(node) for node in nodes.values()]

    # Namesakes without anything else look the same in a prompt, so a model could only guess.
    looks = [repr((it.label, it.names, [each.value for each in it.values.values()], it.relations)) for it in known]
    counts = Counter(looks)
    return [node for node, look in zip(known, looks, strict=True) if counts[look] == 1 or any(node.keys.values())]


class _KnownNodeFinder:
    def __init__(self, view: ReadView, types: Sequence[ExtractedType], audience: str) -> None:
        self._view = view
        self._types = {type_.label: type_ for type_ in types}
        self._audience = audience
        self._table = load_names(view)
        self._lookup = NodeLookup(view, self._table)
        self._claims = StoredClaims(view)

    # Candidates

    def select(self, roots: Iterable[int], count: int = _MAX_NODES - _RECENT_NODES) -> dict[int, ItemState]:
        """Return the first so many of these nodes that the texts may be about, by their roots."""
        nodes = (node for root in dict.fromkeys(roots) for node in self._view.last_known_items([root]))
        return {node.root: node for node in islice(filter(self._find_type, nodes), max(count, 0))}

    def _find_type(self, node: ItemState) -> ExtractedType | None:
        audience = find_audience(node.owner, node.domain)
        if audience not in (self._audience, ORGANIZATION) or not exists(self._view, node):
            return None
        types = (self._types[label] for label in (node.kind, *node.labels) if label in self._types)
        return next((type_ for type_ in types if type_.identifier and type_.belongs_to(audience)), None)

    def list_named(self, passage: Passage) -> Iterator[int]:
        """Yield the nodes that the linker finds, and then those with one of the words. The linker is cautious."""
        view = self._view
        headings = dict.fromkeys(sentence.parent.heading for sentence in passage.sentences)
        text = "\n".join([*headings, *(sentence.text for sentence in passage.sentences)])

        finder = NodeFinder(view, self._table, replace(view.scope, valid_at=view.now))
        for mention in finder.find_mentions(text, [self._audience] if self._audience != ORGANIZATION else []):
            if mention.count <= _MAX_CANDIDATES:
                yield from (node.root for node in mention.nodes)

        # A document has capitals, but in a chat any word may be a name.
        naming = NamingText(text)
        has_capitals = is_section(passage.new[0].parent.event)
        keys = (
            word.key
            for index, word in enumerate(naming.words)
            if word.folded not in STOP_WORDS and len(word.folded) > 1
            if not has_capitals or naming.is_capitalized(index) or not is_frequent(word.folded)
        )
        for key in dict.fromkeys(keys):
            for type_ in self._types.values():
                audience = ORGANIZATION if type_.domain == "organization" else self._audience
                numbers = self._table.find_by_word(type_.label, audience, key)
                if 0 < len(numbers) <= _MAX_CANDIDATES:
                    roots = self._table.read_periods(np.array(numbers, np.int64))[0]
                    yield from roots[roots < view.scope.count].tolist()

    def list_recent(self, message: ItemState) -> Iterator[int]:
        """Yield the nodes of which the conversation has told, and then its owner elsewhere, the latest first."""
        view = self._view
        columns = view.scope.columns
        events = view.scope.visible_in_stream(message.stream, "Event")[-_RECENT_EVENTS:]
        rows = view.adjacency.find_current(columns.column("root")[events], "in", "DERIVED_FROM", view.position)
        in_conversation = np.unique(view.adjacency.column("source")[rows])

        own_scope = view.scope.for_owner(message.owner)
        versions = own_scope.list_versions(own_scope.of_kinds(own_scope.visible_mask, CLAIM_KIND))
        versions = versions[columns.column("owner")[versions] == columns.codes[message.owner]]
        return chain(self._list_subjects(in_conversation), self._list_subjects(columns.column("root")[versions]))

    def _list_subjects(self, roots: Numbers) -> Iterator[int]:
        claims = roots[self._view.scope.columns.are_of_kinds(roots, [CLAIM_KIND])][-_RECENT_CLAIMS:]
        for claim in self._claims.read(claims[::-1].tolist()):
            yield from self._claims.find_nodes([claim])

    def list_neighbours(self, node: ItemState) -> Iterator[int]:
        filled = (type_ for type_ in self._types.values() if type_.is_filled_by(self._audience))
        for relation_type in dict.fromkeys(relation.type for type_ in filled for relation in type_.relations):
            ends = [*self._list_ends(node, "out", relation_type), *self._list_ends(node, "in", relation_type)]
            if len(ends) <= _MAX_NEIGHBOURS:
                yield from ends

    def _list_ends(self, node: ItemState, direction: Direction, relation_type: str) -> list[int]:
        adjacency = self._view.adjacency
        rows = adjacency.find_current(np.array([node.root]), direction, relation_type, self._view.position)
        rows = rows[adjacency.column("valid_to")[rows] > self._view.now]
        ends: list[int] = adjacency.column("target" if direction == "out" else "source")[rows[:_MAX_NODES]].tolist()
        return ends

    # What the model sees

    def describe(self, node: ItemState) -> KnownNode:
        """Of a node that the audience's texts don't fill, the model gets only the names."""
        type_ = self._find_type(node)
        assert type_
        names = self._lookup.list_names(node, type_.label)[:_MAX_NAMES]
        audience = find_audience(node.owner, node.domain)
        things = [Thing(type_.label, name, create_name_key(audience, type_.label, name)) for name in names]
        unique_keys = frozenset(thing.key for thing in things if len(self._lookup.find(thing).current) == 1)

        keys = {thing.key: "" for thing in things}
        if not type_.is_filled_by(self._audience):
            return KnownNode(node.id, type_.label, names, keys, unique_keys, {}, {})

        claims = [link.claim for link in self._claims.list_links(node.root) if link.is_applied]
        for subject in (it.statement.subject for it in reversed(claims) if it.statement.category == "name"):
            key = create_name_key(audience, type_.label, subject.name)
            if key in keys and not subject.node and (subject.is_namesake or key not in unique_keys):
                keys[key] = subject.key

        relations = {
            field.field: [*self._view.index.item_ids(self._list_ends(node, field.direction, field.type)).values()]
            for field in type_.relations
        }
        values = self._read_values(node, type_, claims)
        return KnownNode(node.id, type_.label, names, keys, unique_keys, values, relations)

    def _read_values(self, node: ItemState, type_: ExtractedType, claims: Sequence[Claim]) -> dict[str, KnownValue]:
        # For each value or member, the last claim that tells it.
        telling: defaultdict[str, dict[str, Claim]] = defaultdict(dict)
        for claim in (each for each in claims if not (each.statement.negated or each.item.retired)):
            statement = claim.statement
            stored = node.properties.get(statement.property)
            members: list[Value] = stored if is_member(statement) and isinstance(stored, list) else [stored]
            if statement.value in members:
                telling[statement.property][repr(statement.value)] = claim

        fields = (field for field in (type_.identifier, *type_.properties) if field and field.name in node.properties)
        return {
            field.name: KnownValue(node.properties[field.name], self._read_sources(telling[field.name].values()))
            for field in fields
        }

    def _read_sources(self, claims: Iterable[Claim]) -> tuple[Source, ...]:
        """Return the sentences of claims. What a model copies from their values has to go with them."""
        view = self._view
        roots = np.array([claim.item.root for claim in claims], np.int64)
        links = view.relations(view.adjacency.find_current(roots, "out", "DERIVED_FROM", view.position))
        ids = view.index.item_ids({link.target for link in links}) if links else {}

        sources = []
        for link in links:
            start, end = link.properties.get("start"), link.properties.get("end")
            span = (start, end) if isinstance(start, int) and isinstance(end, int) else None
            sources.append(Source(ids[link.target], span))
        return tuple(dict.fromkeys(sources))
