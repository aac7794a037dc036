"""Find the nodes that match a word through a neighbour, such as their genre, brand or author."""

import math
from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np

from engine.database.projections.columns.version_columns import Mask
from engine.database.projections.texts.terms import tokenize_query
from engine.memory.context.records.lookup import Lookup, Path
from engine.memory.context.records.node_lines import format_name
from engine.memory.context.records.search_terms import SearchTerms
from engine.model.state import ItemState
from memql.catalog.prompt_rules import NodeDisplay

_MAX_HITS = 100
_MAX_VALUE_TERMS = 4
"""A longer value is a description, whose words don't hold for each member."""
_MAX_COMPARED = 300
"""Up to this many nodes of a type are compared with words by their meaning. More are rather names than categories."""
_SYNONYM = 0.6
_USUAL_SHARE = 0.01


class Category(NamedTuple):
    """A neighbour that these `terms` of the request name. `text` is as in "genres “Comedy”"."""

    terms: frozenset[str]
    text: str
    members: Mask


class Categories:
    """The neighbours of the `targets` that match some terms."""

    def __init__(self, lookup: Lookup, targets: Sequence[NodeDisplay], terms: SearchTerms) -> None:
        self._lookup = lookup
        self._words = terms.words
        self._vectors = terms.word_vectors
        self._query = lookup.view.word_query(terms.text)
        self.named: list[Category] = []
        """Those with the longest names first."""
        self.members: dict[str, Mask] = {}
        """For a term, the members of all neighbours that have it, even as a part of their names."""
        self.versions: list[int] = []
        """The neighbours themselves."""
        self.is_complete = True

        for target in targets:
            for path in lookup.list_paths(target):
                if self._is_grouping(path, is_wanted=target in terms.named_types):
                    self._add_neighbours(path)
        self.named.sort(key=lambda category: (-len(category.terms), -np.count_nonzero(category.members)))

    def list_terms(self, dense: int) -> frozenset[str]:
        """Return the terms that a node matches through its neighbours."""
        terms = frozenset(term for term, members in self.members.items() if members[dense])
        return terms.union(*(category.terms for category in self.named if category.members[dense]))

    def narrow(self, mask: Mask) -> Mask:
        """Return those of some nodes that match as many terms as possible through their neighbours."""
        covered: set[str] = set()
        groups = [(category.terms, category.members) for category in self.named]
        groups += [(frozenset({term}), self.members[term]) for term in sorted(self.members)]
        for terms, members in groups:
            if not terms <= covered and (narrowed := mask & members).any():
                mask = narrowed
                covered |= terms
        return mask

    def _is_grouping(self, path: Path, *, is_wanted: bool) -> bool:
        """A genre groups films, but a film doesn't group genres, and a product doesn't group nameless orders."""
        lookup = self._lookup
        if path.origin is path.target or (lookup.is_by_users(path.origin) and not lookup.is_by_users(path.target)):
            return False
        has_more = lookup.count_nodes(path.target) > lookup.count_nodes(path.origin)
        return is_wanted or (has_more and path.target.has_name)

    def _add_neighbours(self, path: Path) -> None:
        lookup = self._lookup
        hits, _ = self._query.search(mask=lookup.find_nodes(path.origin), limit=_MAX_HITS)
        self.is_complete &= len(hits) < _MAX_HITS

        by_term: dict[str, list[int]] = {}
        by_name: dict[frozenset[str], list[ItemState]] = {}
        for node in lookup.view.items(hits):
            name_terms = frozenset(tokenize_query(str(node.properties.get(path.origin.caption, ""))))
            if name_terms and name_terms <= self._words.keys():
                by_name.setdefault(name_terms, []).append(node)
            for term in self._words.keys() & {*name_terms, *_list_value_terms(node, path.origin)}:
                by_term.setdefault(term, []).append(node.dense)
        for term, node in self._find_synonyms(path, sorted(self._vectors.keys() - by_term.keys())):
            by_name[frozenset({term})] = [node]
            self.versions.append(node.dense)

        for terms, nodes in by_name.items():
            name = format_name(nodes[0].properties.get(path.origin.caption))
            members = lookup.follow(path, [node.dense for node in nodes])
            self.named.append(Category(terms, f"{path.name} {name}", members))
        for term, versions in by_term.items():
            members = lookup.follow(path, versions)
            self.members[term] = members | self.members.get(term, False)
            self.versions += versions if members.any() else ()

    def _find_synonyms(self, path: Path, terms: Sequence[str]) -> Iterator[tuple[str, ItemState]]:
        """Yield the category that each word means in other words: "romantic" for "Romance"."""
        lookup = self._lookup
        display = path.origin
        if not (display.caption and 0 < lookup.count_nodes(display) <= _MAX_COMPARED):
            return
        versions = lookup.view.scope.list_versions(lookup.find_nodes(display))
        for term in terms:
            similarities = lookup.measure_meaning(versions, self._vectors[term])
            if similarities.max() >= _SYNONYM and not self._is_usual(term, path.target):
                yield term, lookup.view.items([versions[similarities.argmax()]])[0]

    def _is_usual(self, term: str, display: NodeDisplay) -> bool:
        """Return whether many nodes have a word themselves. Then "tent" means those, and not all of "Shelter"."""
        count = min(math.ceil(_USUAL_SHARE * self._lookup.count_nodes(display)), _MAX_HITS)
        query = self._lookup.view.word_query(self._words[term].text)
        return len(query.search(mask=self._lookup.find_nodes(display), limit=count)[0]) == count


def _list_value_terms(node: ItemState, display: NodeDisplay) -> Iterator[str]:
    for field in display.properties:
        value = node.properties.get(field.name)
        if isinstance(value, str) and value.count(" ") < _MAX_VALUE_TERMS:
            yield from tokenize_query(value)
