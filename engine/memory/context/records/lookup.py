"""What all ways of finding records share: the reading of the request, and the nodes of each type."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cached_property, lru_cache
from typing import NamedTuple, cast

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.columns.adjacency import Direction
from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.projections.texts.terms import tokenize_query
from engine.database.query.columns.labels import find_label_mask
from engine.database.query.item_queries.typed_nodes import TypedNodes
from engine.database.query.lazy_values import LazyGraph
from engine.database.read.node_sources import find_displays
from engine.database.search.signals import Vector
from engine.embedding.openai_compatible import embed_for_read
from engine.memory.context.corpus import Corpus
from engine.memory.context.records.intent import classify_intent
from engine.memory.context.records.magnitudes import measure_values
from engine.memory.context.records.search_words import SearchWord, find_search_words
from engine.memory.context.request import Request
from engine.model.references import DOMAINS
from engine.text.analyzer import compose, split_identifier
from engine.text.english.grammar import FIRST_PERSON
from memql.catalog.prompt_rules import NodeDisplay
from memql.errors import Refusal
from memql.types.graph_values import Datum
from memql.types.plain_nodes import join_texts

MAX_LISTED = 10
"""So many nodes are listed if there are no others. Of more, a list has `SAMPLE_SIZE`."""
SAMPLE_SIZE = 5
_PROSE_WORDS = 10
_PERSONAL_WORDS = 4
"""As many as "I just placed an order" needs."""


@dataclass(frozen=True, slots=True, eq=False)
class OwnNodes:
    """All `versions` of a type that are the user's in the way that `selection` says, as in "of the user"."""

    display: NodeDisplay
    versions: Numbers
    selection: str


@dataclass(frozen=True, slots=True)
class RecordList:
    """The first `versions` of `count` nodes, or of more unless it `is_counted`. `selection` says which these are, as
    in "with “tent”"."""

    display: NodeDisplay
    versions: Sequence[int]
    count: int
    selection: str
    is_counted: bool = True
    is_named: bool = False
    """Whether the request means this one node, which then needs no count."""
    own: OwnNodes | None = None
    """All nodes from which these were chosen, if they are the user's or are always shown."""
    matches: Sequence[int] = ()
    """Those of such `versions` that the request is about."""
    is_linked: bool = False
    """Whether they are only those of the user's nodes that lead to a named one."""
    is_requested: bool = True
    """Whether the request has led to them, and not only `always`."""

    @property
    def listed(self) -> Sequence[int]:
        """The versions that a context shows if it has room."""
        return self.versions[: MAX_LISTED if self.own or self.count <= MAX_LISTED else SAMPLE_SIZE]


class Path(NamedTuple):
    """The relations from a node of the type `origin` to those of `target`. `name` says what it is to them."""

    origin: NodeDisplay
    type: str
    direction: Direction
    target: NodeDisplay
    name: str


@lru_cache(maxsize=4_096)
def find_identifier_terms(name: str) -> tuple[str, ...]:
    """Return the terms of the name of a type or of a field."""
    return tuple(tokenize_query(split_identifier(name)))


def is_prose(value: object) -> bool:
    """Return whether a value describes something. A shorter text is a name, which resembles requests by chance."""
    return isinstance(value, str) and value.count(" ") >= _PROSE_WORDS


class Lookup:
    """A request beside the types that contexts describe."""

    def __init__(self, corpus: Corpus, request: Request) -> None:
        self.corpus = corpus
        self.view = corpus.view
        self.request = request
        self.text = compose(request.excerpt)
        self.displays = [display for display in self.view.prompt_rules.displays.values() if display.is_described]
        self.intent = classify_intent(self.text, corpus.query.model, corpus.query.vector)
        self._masks: dict[str, Mask] = {}

        embedder = self.view.embedder
        has_vector = corpus.query.vector is not None and embedder and embedder.model == corpus.query.model
        self._embedder = embedder if has_vector else None

    # The request

    @cached_property
    def search_words(self) -> list[SearchWord]:
        return find_search_words(self.text)

    @cached_property
    def personal_terms(self) -> set[str]:
        """The terms that closely follow a word such as "I" or "my"."""
        parts = (self.text[match.end() :].split()[:_PERSONAL_WORDS] for match in FIRST_PERSON.finditer(self.text))
        return {term for words in parts for term in tokenize_query(" ".join(words))}

    @cached_property
    def named_types(self) -> list[NodeDisplay]:
        """Those whose names the request has, in its order. "Ticket" suffices for a `SupportTicket`."""
        terms = list(tokenize_query(self.text))
        pairs = [(display, noun) for display in self.displays for noun in find_identifier_terms(display.title)[-1:]]
        return [display for term in terms for display, noun in pairs if noun == term]

    def embed(self, texts: Sequence[str]) -> Vector | None:
        """Return vectors that can be compared with the request's; None if there are none now."""
        vectors = embed_for_read(self._embedder, texts, are_queries=True) if self._embedder else None
        if isinstance(vectors, Refusal):
            self._embedder = None  # The waits for an API would add up.
            return None
        return vectors

    def embed_types(self, texts: Sequence[str]) -> Vector | None:
        """Like `embed`, for texts of the type definitions, whose vectors are kept."""
        cache = self.view.item_cache
        key = ("types", self.corpus.query.model, *texts)
        vectors = cast(Vector | None, cache.find_analysis(key)) if self._embedder else None
        if vectors is None and (vectors := self.embed(texts)) is not None:
            cache.add_analysis(key, vectors, vectors.nbytes, self.view.scope.columns.erasure_count)
        return vectors

    def measure_meaning(self, versions: Numbers, vector: Vector | None) -> Vector:
        """Return the similarities of nodes to a vector, on the scale of the reference model; 0 without one."""
        if vector is None or not len(versions):
            return np.zeros(len(versions), np.float32)
        vectors = self.view.stores.vectors.unit_vectors(self.corpus.query.model, len(vector), versions, vector)
        return self.corpus.calibration.convert_matches(vectors @ vector)

    # Nodes

    def find_nodes(self, display: NodeDisplay) -> Mask:
        """Return the visible nodes of a type, without users' private copies of the organization's records."""
        if display.label not in self._masks:
            scope = self.view.scope
            has_label = find_label_mask(self.view, display.label, scope.count)
            assert has_label is not None, "only a draft lacks the labels"
            mask = has_label & self._visible_nodes
            if self.view.catalog.types.by_label[display.label].domain == "organization":
                domains = scope.columns.column("domain")
                mask = scope.select(mask, lambda rows: domains[rows] == DOMAINS.index("organization"))
            self._masks[display.label] = mask
        return self._masks[display.label]

    def count_nodes(self, display: NodeDisplay) -> int:
        return int(np.count_nonzero(self.find_nodes(display)))

    def find_own_nodes(self, display: NodeDisplay) -> Mask:
        scope = self.view.scope
        codes = scope.columns.find_codes({scope.principal.id, *scope.principal.owners})
        return scope.select(self.find_nodes(display), lambda rows: np.isin(scope.columns.column("owner")[rows], codes))

    @cached_property
    def searched_nodes(self) -> Mask:
        """What other users have written comes only if its type is asked for: they could fill it with any words."""
        mask = np.zeros(self.view.scope.count, np.bool_)
        for display in self.displays:
            if not self.is_by_users(display):
                mask |= self.find_nodes(display)
            elif display.has_name:
                mask |= self.find_own_nodes(display)
        return mask

    @cached_property
    def word_hits(self) -> dict[int, float]:
        """The few nodes that match the words of the request best, each with its similarity to it."""
        hits, _ = self.corpus.words.search(mask=self.searched_nodes, limit=SAMPLE_SIZE)
        return dict(zip(hits.tolist(), self.measure_meaning(hits, self.corpus.query.vector).tolist(), strict=True))

    def is_by_users(self, display: NodeDisplay) -> bool:
        return display.is_private or self.view.catalog.types.by_label[display.label].has_authors

    def find_by_key(self, display: NodeDisplay, name: str, value: str | int) -> list[int]:
        scalar = "string" if isinstance(value, str) else "integer"
        nodes = TypedNodes(self._graph, display.label).find_by_key(name, scalar, value)
        return [node.dense for node in nodes if self.find_nodes(display)[node.dense]]

    def read_property(self, display: NodeDisplay, name: str, versions: Numbers) -> Sequence[Datum]:
        return TypedNodes(self._graph, display.label).read_property(name, versions).datums(self._graph)

    def read_times(self, display: NodeDisplay, versions: Numbers) -> NDArray[np.float64]:
        """Return the values of the type's `time_property` in microseconds; a missing one is before all others."""
        if not display.time_property:
            return np.full(len(versions), -np.inf)
        values = TypedNodes(self._graph, display.label).read_property(display.time_property, versions)
        return measure_values(values, self._graph)

    def read_texts(self, versions: Numbers) -> list[str]:
        """Return the names and the offered texts of each node, one on a line."""
        texts = []
        for node in self.view.items(versions):
            names = [name for display in find_displays(self.view, node) for name in self._list_offered(display)]
            texts.append(join_texts({name: node.properties.get(name) for name in names}))
        return texts

    def has_other_texts(self, display: NodeDisplay) -> bool:
        fields = self.view.catalog.types.by_label[display.label].properties
        offered = self._list_offered(display)
        return any(field.value.scalar in ("string", "any") and field.name not in offered for field in fields)

    def _list_offered(self, display: NodeDisplay) -> list[str]:
        names = (source.name for source in self.view.catalog.types.name_properties if source.label == display.label)
        return [display.caption, *names, *(field.name for field in display.properties)]

    def to_mask(self, versions: Numbers) -> Mask:
        mask = np.zeros(self.view.scope.count, np.bool_)
        mask[versions] = True
        return mask

    @cached_property
    def _visible_nodes(self) -> Mask:
        scope = self.view.scope
        return scope.remove_erased(scope.visible_of_kinds(*self.view.catalog.list_own_kinds()))

    @cached_property
    def _graph(self) -> LazyGraph:
        return LazyGraph(replace(self.view, catalog=self.view.own_catalog), self.view.now)

    # Relations

    def list_paths(self, target: NodeDisplay) -> list[Path]:
        """Return the relations to a type that contexts show at either of their ends."""
        displays = self.view.prompt_rules.displays
        paths = [
            Path(origin, field.type, field.direction, target, origin.title)
            for origin in self.displays
            for field in origin.relations
            if field.label == target.label
        ]
        for field in target.relations:
            direction: Direction = "in" if field.direction == "out" else "out"
            paths.append(Path(displays[field.label], field.type, direction, target, field.field))
        return list({(path.origin.label, path.type, path.direction): path for path in paths}.values())

    def follow(self, path: Path, versions: Sequence[int]) -> Mask:
        scope = self.view.scope
        steps = self.view.expand(scope.columns.column("root")[list(versions)], path.direction, [path.type])
        return self.to_mask(scope.visible_versions(steps.ends)) & self.find_nodes(path.target)
