"""Search the types for what a request describes, and count the nodes that match as well as the best.

A node matches a word by its own texts, or by a neighbour's name. The words of the best node select the list, so that
its heading can say exactly what was counted.
"""

import math
from collections.abc import Mapping, Sequence
from itertools import filterfalse
from typing import NamedTuple

import numpy as np

from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.projections.texts.terms import tokenize_query
from engine.memory.context.records.categories import Categories
from engine.memory.context.records.intent import LIKELY
from engine.memory.context.records.lookup import (
    MAX_LISTED,
    SAMPLE_SIZE,
    Lookup,
    RecordList,
    is_prose,
)
from engine.memory.context.records.node_lines import format_name
from engine.memory.context.records.number_filters import filter_by_numbers
from engine.memory.context.records.search_terms import SearchTerms
from engine.runtime.refusals import unwrap
from engine.text.corrections import has_phrase
from memql.catalog.prompt_rules import NodeDisplay

_CANDIDATES = 20
_MAX_COUNTED = 1_000
"""Hits of one word that are read. With more, a heading says "at least"."""
_MIN_LOOKUP = 0.02
"""Below this probability, no match could make up for the intent."""
_LIKELY_LOOKUP = 0.35
_PROMISING_HIT = 0.42
"""A less likely request is searched only if a hit of its words is so similar. That spares most turns of a chat."""
_MIN_COVERAGE = 0.45
"""The share of the words that a node needs for a list of all that have them."""
_WORDS_WEIGHT = 0.4
_NAME_WEIGHT = 0.2
_SCORE_MARGIN = 0.1
_MIN_SEVERAL = 0.3
_SURE = 0.7
_MAX_RARITY = 10
_USUAL_MEANING = 0.45
"""Without vectors, a node that has all words counts as so similar."""
_SMALL_TYPE = 50
_LARGE_TYPE = 10_000

CATALOG_WEIGHTS = {
    "bias": -5.1,
    "intent": 0.6,
    "advice": -2.1,
    "share of the words": 2.2,
    "rare words in the name": 0.4,
    "meaning": 7.0,
    "list of a type or category": 2.2,
    "description": 0.8,
    "size of the type": -0.22,
}
"""Their sum is the logarithm of the odds that a request asks for its best match. No program fits them: they were
chosen on requests about two public catalogs. Those requests aren't in the repository, so nobody can repeat that."""


class _Hit(NamedTuple):
    """`name_terms` are those of its `terms` that are in its name, in a short value, or in the name of a neighbour."""

    dense: int
    terms: frozenset[str]
    name_terms: frozenset[str]
    score: float


def search_catalog(lookup: Lookup) -> RecordList | None:
    if lookup.intent.lookup < _MIN_LOOKUP:
        return None
    is_promising = lookup.intent.lookup >= _LIKELY_LOOKUP or max(lookup.word_hits.values(), default=0) >= _PROMISING_HIT
    return _CatalogSearch(lookup).find() if is_promising else None


class _CatalogSearch:
    def __init__(self, lookup: Lookup) -> None:
        self._lookup = lookup
        self._view = lookup.view
        self._terms = SearchTerms(lookup)
        self._terms.embed()

    def find(self) -> RecordList | None:
        """Return the nodes of a type that the request names, or else of any type."""
        lookup = self._lookup
        terms = self._terms
        wanted_types = terms.named_types[:2] if lookup.intent.several >= _MIN_SEVERAL else []
        for display in wanted_types if terms.words else ():
            if records := self._search([display], lookup.find_nodes(display)):
                return records

        mask = lookup.searched_nodes
        for display in wanted_types:
            mask = mask & ~lookup.find_nodes(display)
        if terms.words and mask.any() and (records := self._search(lookup.displays, mask)):
            return records
        if any(word.probability >= _SURE for word in terms.words.values()):
            return None

        is_open = not wanted_types and all(word.probability < LIKELY for word in lookup.search_words)
        if is_open and min(lookup.intent.catalog, lookup.intent.several) >= _SURE:  # "What do you sell?"
            shared_types = [display for display in lookup.displays if display.has_name]
            wanted_types = sorted(filterfalse(lookup.is_by_users, shared_types), key=lookup.count_nodes, reverse=True)
        return self._list_all(wanted_types[0], lookup.find_nodes(wanted_types[0])) if wanted_types else None

    def _list_all(self, display: NodeDisplay, mask: Mask) -> RecordList | None:
        versions, selection = filter_by_numbers(self._lookup, display, self._view.scope.list_versions(mask))
        newest = versions[::-1][:MAX_LISTED].tolist()
        return RecordList(display, newest, len(versions), selection) if newest else None

    def _search(self, displays: Sequence[NodeDisplay], mask: Mask) -> RecordList | None:
        lookup = self._lookup
        candidates = self._find_candidates(mask)
        self._terms.correct(self._lookup.read_texts(candidates))
        categories = Categories(lookup, displays, self._terms)
        mask = mask & ~lookup.to_mask(np.array(categories.versions, np.int64))

        hits = self._rank(candidates[mask[candidates]], categories)
        if (members := categories.narrow(mask)) is not mask:
            member_hits = self._rank(self._find_candidates(members), categories)
            # "Something for children" means the genre, and not the film of that name.
            has_all_terms = categories.list_terms(member_hits[0].dense) == self._terms.words.keys()
            hits = member_hits if has_all_terms else sorted({*hits, *member_hits}, key=_order_hit)
        if not hits:
            return None

        best = hits[0]
        display = next(display for display in displays if lookup.find_nodes(display)[best.dense])
        mask = mask & lookup.find_nodes(display)
        if not self._is_asked_for(display, best, categories):
            return None
        if self._terms.measure_share(best.terms) >= _MIN_COVERAGE:
            return self._list_matches(display, mask, best, categories)
        return self._list_similar(display, mask, hits) if lookup.intent.lookup >= _LIKELY_LOOKUP else None

    def _is_asked_for(self, display: NodeDisplay, best: _Hit, categories: Categories) -> bool:
        """Weigh the wording of the request and its best match together: "jabra evolve" needs no question, whereas
        "Suggest a restaurant" isn't about films, although one is called so."""
        lookup = self._lookup
        terms = self._terms
        intent = min(lookup.intent.lookup, 1 - _MIN_LOOKUP)
        versions = np.array([best.dense])
        share = terms.measure_share(best.terms)
        meaning = lookup.measure_meaning(versions, lookup.corpus.query.vector).item()
        is_member = bool(categories.list_terms(best.dense))
        if categories.list_terms(best.dense) == terms.words.keys():  # No title has to resemble its author's name.
            neighbours = np.array(categories.versions, np.int64)
            meaning = lookup.measure_meaning(neighbours, lookup.corpus.query.vector).max(initial=meaning).item()
        signals = {
            "bias": 1,
            "intent": math.log(intent / (1 - intent)),
            "advice": lookup.intent.advice,
            "share of the words": share,
            "rare words in the name": min(terms.measure_rarity(best.name_terms), _MAX_RARITY),
            "meaning": meaning or _USUAL_MEANING * share,
            "list of a type or category": lookup.intent.several * (is_member or display in terms.named_types),
            "description": is_prose(self._lookup.read_texts(versions)[0]),
            "size of the type": math.log(min(max(lookup.count_nodes(display), _SMALL_TYPE), _LARGE_TYPE)),
        }
        return sum(CATALOG_WEIGHTS[name] * value for name, value in signals.items()) >= 0

    def _find_candidates(self, mask: Mask) -> Numbers:
        view = self._view
        by_words, _ = view.word_query(self._terms.text).search(mask=mask, limit=_CANDIDATES)
        # A member of a category needs neither a word nor a vector.
        parts = [by_words, view.scope.list_versions(mask)[-MAX_LISTED:]]
        if self._terms.vector is not None:
            model = self._lookup.corpus.query.model
            hits = view.stores.vectors.search(
                model, self._terms.vector, mask=mask, limit=_CANDIDATES, within=view.scope.rows
            )
            parts.append(unwrap(hits)[0])
        return np.unique(np.concatenate(parts))

    def _rank(self, versions: Numbers, categories: Categories) -> list[_Hit]:
        words = self._terms.words.keys()
        share = self._terms.measure_share
        meanings = self._lookup.measure_meaning(versions, self._terms.vector).tolist()
        hits = []
        for dense, text, meaning in zip(versions.tolist(), self._lookup.read_texts(versions), meanings, strict=True):
            of_neighbours = categories.list_terms(dense)
            terms = of_neighbours.union(words & tokenize_query(text))
            name, *values = text.split("\n")
            names = " ".join([name, *filterfalse(is_prose, values)])
            name_terms = of_neighbours.union(terms.intersection(tokenize_query(names)))
            score = meaning or _USUAL_MEANING * share(terms)
            score += _WORDS_WEIGHT * share(terms) + _NAME_WEIGHT * share(name_terms)
            hits.append(_Hit(dense, terms, name_terms, score))
        return sorted(hits, key=_order_hit)

    def _list_matches(self, display: NodeDisplay, mask: Mask, best: _Hit, categories: Categories) -> RecordList:
        """Return all nodes that have the categories and the other words of the best one."""
        terms = set(best.terms)
        conditions = []
        for category in categories.named:
            if category.terms <= terms and category.members[best.dense]:
                mask = mask & category.members
                terms -= category.terms
                conditions.append(category.text)

        is_counted = True
        if words := {term: word.text for term, word in self._terms.words.items() if term in terms}:
            mask, is_counted = self._select_by_words(display, mask, words, categories)
            mask[best.dense] = True
            conditions.append(f"the word{'s' * (len(words) > 1)} {format_name(' '.join(words.values()))}")

        versions, selection = filter_by_numbers(self._lookup, display, self._view.scope.list_versions(mask), conditions)
        shown = self._choose_shown(versions, categories)
        return RecordList(display, shown, len(versions), selection, is_counted)

    def _select_by_words(
        self, display: NodeDisplay, mask: Mask, words: Mapping[str, str], categories: Categories
    ) -> tuple[Mask, bool]:
        """Return the nodes that have all of some words, given by their terms, and whether none can be missing."""
        lookup = self._lookup
        queries = {term: self._view.word_query(word) for term, word in words.items()}
        is_complete = categories.is_complete and self._view.catalog.types.by_label[display.label].has_words
        for term in sorted(words, key=lambda term: -queries[term].full_score):  # The rarest word narrows most.
            hits, _ = queries[term].search(mask=mask, limit=_MAX_COUNTED)
            is_complete &= len(hits) < _MAX_COUNTED
            if lookup.has_other_texts(display):  # The index also has the properties that the type doesn't offer.
                hits = hits[[term in tokenize_query(text) for text in lookup.read_texts(hits)]]
            mask = lookup.to_mask(hits) | (mask & categories.members.get(term, False))
        return mask, is_complete

    def _choose_shown(self, versions: Numbers, categories: Categories) -> list[int]:
        """A word in a description says less: "print" is also on a case, and not only on a printer."""
        if len(versions) > _CANDIDATES:
            versions = self._find_candidates(self._lookup.to_mask(versions))
        hits = self._rank(versions, categories)
        terms = self._terms.words.keys()
        shown = [hit.dense for hit in hits if hit.name_terms == terms or hit.score >= hits[0].score - _SCORE_MARGIN]
        if self._lookup.intent.several < LIKELY and hits[0].terms == terms:
            return self._select_quoted(shown) or shown
        return shown

    def _select_quoted(self, versions: Sequence[int]) -> list[int]:
        """Return the nodes whose whole names are in the request: "the road" doesn't mean "Revolutionary Road"."""
        texts = self._lookup.read_texts(np.array(versions, np.int64))
        names = dict(zip(versions, (text.partition("\n")[0] for text in texts), strict=True))
        return [dense for dense, name in names.items() if has_phrase(self._lookup.text, name)]

    def _list_similar(self, display: NodeDisplay, mask: Mask, hits: Sequence[_Hit]) -> RecordList | None:
        close_hits = (hit for hit in hits if mask[hit.dense] and hit.score >= hits[0].score - _SCORE_MARGIN)
        versions = [hit.dense for hit in filterfalse(self._matches_other_texts, close_hits)][:SAMPLE_SIZE]
        selection = "(those most similar to the request, which may not fit it)"
        return RecordList(display, versions, self._lookup.count_nodes(display), selection) if versions else None

    def _matches_other_texts(self, hit: _Hit) -> bool:
        """A node's vector also has the properties that its type doesn't offer, such as a key."""
        (node,) = self._view.items([hit.dense])
        terms = tokenize_query(self._view.catalog.text_of(node.kind, node.properties))
        return any(term in terms for term in self._terms.words.keys() - hit.terms)


def _order_hit(hit: _Hit) -> tuple[float, int]:
    return -hit.score, -hit.dense
