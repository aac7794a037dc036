"""Search the types for what a request describes, and count the nodes that match as well as the best.

A node matches a word by its own texts, or by a neighbour's name. The words of the best node select the list, so that
its heading can say exactly what was counted.
"""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from engine.database.projections.columns.visibility import Mask, Numbers
from engine.database.projections.texts.terms import tokenize_query
from engine.database.search.signals import Vector
from engine.memory.context.records.categories import Categories
from engine.memory.context.records.intent import LIKELY
from engine.memory.context.records.lookup import (
    MAX_LISTED,
    SAMPLE_SIZE,
    Lookup,
    RecordList,
    describe_type,
    find_identifier_terms,
)
from engine.memory.context.records.node_lines import format_name
from engine.memory.context.records.number_filters import filter_by_numbers
from engine.runtime.refusals import unwrap
from engine.text.analyzer import STOP_WORDS, split_identifier
from engine.text.english.records import BOUND
from memql.catalog.prompt_rules import NodeDisplay

_CANDIDATES = 20
_MAX_COUNTED = 1_000
"""Hits of one word that are read. With more, a heading says "at least"."""
_TYPE_SYNONYM = 0.7
_MIN_COVERAGE = 0.6
"""The share of the words that a node needs for a list of all that have them."""
_MIN_SIMILARITY = 0.5
"""What a node with fewer words needs; these count a little too."""
_WORDS_WEIGHT = 0.5
_NAME_WEIGHT = 0.2
_SCORE_MARGIN = 0.08
_RELATED_TYPE = 0.25
_USUAL_SHARE = 0.005
"""If such a share of a type's nodes match, the words say what the nodes are, and aren't just in some titles."""


class _Hit(NamedTuple):
    dense: int
    terms: frozenset[str]
    coverage: float
    meaning: float
    score: float


class CatalogSearch:
    def __init__(self, lookup: Lookup) -> None:
        self._lookup = lookup
        self._view = lookup.view
        self._words = _find_words(lookup)
        """The words to search for, by their terms."""
        self._word_vectors: dict[str, Vector] = {}
        self._vector = lookup.corpus.query.vector
        self._named_types = list(lookup.named_types)
        self._embed_words()

    def find(self) -> RecordList | None:
        """Return the nodes of a type that the request names, or else of any type."""
        lookup = self._lookup
        for display in self._named_types[:2] if lookup.intent.several >= LIKELY else ():
            mask = lookup.find_nodes(display)
            if records := self._search([display], mask) if self._words else self._list_all(display, mask):
                return records

        # What other users have written comes only if its type is asked for: they could fill it with any words.
        masks = [
            lookup.find_own_nodes(display) if lookup.is_by_users(display) else lookup.find_nodes(display)
            for display in lookup.displays
            if display.has_name or not lookup.is_by_users(display)
        ]
        return self._search(lookup.displays, np.logical_or.reduce(masks)) if self._words and masks else None

    def _embed_words(self) -> None:
        """Embed the words together and singly. One that means a type, as "movie" does, isn't searched for."""
        lookup = self._lookup
        words = list(self._words.values())
        vectors = lookup.embed([" ".join(words), *words]) if words else None
        titles = lookup.embed_types([split_identifier(display.title) for display in lookup.displays])
        if vectors is None or titles is None:
            return

        self._vector = vectors[0]
        for term, vector in zip(list(self._words), vectors[1:], strict=True):
            similarities = lookup.corpus.convert_similarities(titles @ vector)
            if similarities.max() >= _TYPE_SYNONYM:
                self._named_types.append(lookup.displays[similarities.argmax()])
                del self._words[term]
            else:
                self._word_vectors[term] = vector

    def _list_all(self, display: NodeDisplay, mask: Mask) -> RecordList | None:
        versions, conditions = filter_by_numbers(self._lookup, display, self._view.scope.list_versions(mask))
        newest = versions[::-1][:MAX_LISTED].tolist()
        return RecordList(display, newest, len(versions), _join_conditions(conditions)) if newest else None

    def _search(self, displays: Sequence[NodeDisplay], mask: Mask) -> RecordList | None:
        lookup = self._lookup
        categories = Categories(lookup, displays, self._words, self._word_vectors)
        mask = mask & ~lookup.to_mask(np.array(categories.versions, np.int64))
        members = mask
        for term in sorted(categories.members):
            narrowed = members & categories.members[term]
            members = narrowed if narrowed.any() else members
        candidates = self._find_candidates(mask)
        if members is not mask:
            candidates = np.union1d(candidates, self._find_candidates(members))

        hits = self._rank(candidates, categories)
        if not hits:
            return None
        display = next(display for display in displays if lookup.find_nodes(display)[hits[0].dense])
        mask = mask & lookup.find_nodes(display)
        if hits[0].coverage >= _MIN_COVERAGE:
            records = self._list_matches(display, mask, hits[0], categories)
            is_usual = records.count >= _USUAL_SHARE * lookup.count_nodes(display)
            return records if is_usual or self._is_about(display) else None
        if hits[0].meaning + _NAME_WEIGHT * hits[0].coverage >= _MIN_SIMILARITY and self._is_about(display):
            return self._list_similar(display, mask, hits)
        return None

    def _find_candidates(self, mask: Mask) -> Numbers:
        view = self._view
        by_words, _ = view.word_query(" ".join(self._words.values())).search(mask=mask, limit=_CANDIDATES)
        # A member of a category needs neither a word nor a vector.
        parts = [by_words, view.scope.list_versions(mask)[-MAX_LISTED:]]
        if self._vector is not None:
            model = self._lookup.corpus.query.model
            hits = view.stores.vectors.search(model, self._vector, mask=mask, limit=_CANDIDATES, within=view.scope.rows)
            parts.append(unwrap(hits)[0])
        return np.unique(np.concatenate(parts))

    def _rank(self, versions: Numbers, categories: Categories) -> list[_Hit]:
        view = self._view
        meanings = self._lookup.measure_meaning(versions, self._vector).tolist()
        hits = []
        for node, meaning in zip(view.items(versions), meanings, strict=True):
            text = view.catalog.text_of(node.kind, node.properties)
            of_neighbours = {term for term, members in categories.members.items() if members[node.dense]}
            terms = frozenset(self._words.keys() & tokenize_query(text).keys() | of_neighbours)
            name_terms = terms & tokenize_query(text.partition("\n")[0]).keys() | of_neighbours
            coverage = len(terms) / len(self._words)
            score = meaning + _WORDS_WEIGHT * coverage + _NAME_WEIGHT * len(name_terms) / len(self._words)
            hits.append(_Hit(node.dense, terms, coverage, meaning, score))
        return sorted(hits, key=lambda hit: (-hit.score, -hit.dense))

    def _list_matches(self, display: NodeDisplay, mask: Mask, best: _Hit, categories: Categories) -> RecordList:
        """Return all nodes that have the categories and the other words of the best one."""
        lookup = self._lookup
        terms = set(best.terms)
        conditions = []
        for category in categories.named:
            if category.terms <= terms and category.members[best.dense]:
                mask = mask & category.members
                terms -= category.terms
                conditions.append(category.text)

        words = {term: word for term, word in self._words.items() if term in terms}
        queries = {term: self._view.word_query(word) for term, word in words.items()}
        is_counted = not terms or (
            categories.is_complete and self._view.catalog.types.by_label[display.label].has_words
        )
        for term in sorted(words, key=lambda term: -queries[term].full_score):  # The rarest word narrows most.
            hits, _ = queries[term].search(mask=mask, limit=_MAX_COUNTED)
            is_counted &= len(hits) < _MAX_COUNTED
            mask = lookup.to_mask(np.append(hits, best.dense)) | (mask & categories.members.get(term, False))
        if words:
            conditions.append(f"the word{'s' * (len(words) > 1)} {format_name(' '.join(words.values()))}")

        versions, bounds = filter_by_numbers(lookup, display, self._view.scope.list_versions(mask))
        candidates = versions if len(versions) <= _CANDIDATES else self._find_candidates(lookup.to_mask(versions))
        ranked = [hit.dense for hit in self._rank(candidates, categories)]
        return RecordList(display, ranked, len(versions), _join_conditions([*conditions, *bounds]), is_counted)

    def _list_similar(self, display: NodeDisplay, mask: Mask, hits: Sequence[_Hit]) -> RecordList:
        versions = [hit.dense for hit in hits if mask[hit.dense] and hit.score >= hits[0].score - _SCORE_MARGIN]
        selection = "(those most similar to the request, which may not fit it)"
        return RecordList(display, versions[:SAMPLE_SIZE], self._lookup.count_nodes(display), selection)

    def _is_about(self, display: NodeDisplay) -> bool:
        """ "Suggest a restaurant" isn't about films, although one is called so."""
        lookup = self._lookup
        if lookup.intent.catalog >= max(LIKELY, lookup.intent.advice) or display in self._named_types:
            return True
        vectors = lookup.embed_types(list(map(describe_type, lookup.displays)))
        if vectors is None or lookup.corpus.query.vector is None:
            return False
        similarities = lookup.corpus.calibration.convert_matches(vectors @ lookup.corpus.query.vector)
        return bool(similarities[lookup.displays.index(display)] >= _RELATED_TYPE)


def _find_words(lookup: Lookup) -> dict[str, str]:
    """Return the search words by their terms, without bounds of numbers and the names of types and their fields."""
    names = [display.title for display in lookup.named_types]
    names += [field.field for display in lookup.displays for field in (*display.properties, *display.relations)]
    schema_terms = {terms[-1] for terms in map(find_identifier_terms, names) if terms}
    bounds = [range(*match.span()) for match in BOUND.finditer(lookup.text)]
    return {
        term: word.text
        for word in lookup.search_words
        if word.text.lower() not in STOP_WORDS and not any(word.start in bound for bound in bounds)
        for term in list(tokenize_query(word.text))[:1]
        if term not in schema_terms
    }


def _join_conditions(conditions: Sequence[str]) -> str:
    return f"with {' and '.join(conditions)}" if conditions else ""
