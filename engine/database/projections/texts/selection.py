"""Queries that match terms among a selection of documents, at the cost of the selection and not of the index.

Tantivy can skip through the documents of one term, but of a union of terms it reads thousands after each skip. With a
selection that is spread over the index, that is all of them. So frequent terms are kept out of unions.
"""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray
from tantivy import DocAddress, Occur, Query, Searcher

from engine.database.projections.texts.documents import SCHEMA, find_documents

TERMS_PER_SEARCH = 24
"""Bits of a score in single precision."""
SKIP_COST = 8
"""A skip to one document of a term costs as much as reading this many in a union."""
CLAUSE_COST = 1_000
"""The same for a clause of its own."""


class Clause(NamedTuple):
    """The query for a term, and how many documents of the index have it."""

    query: Query
    frequency: int


class Selection(NamedTuple):
    """The documents of a query, and about how many they are."""

    query: Query
    size: int

    def should_skip(self, frequency: int) -> bool:
        """Return whether a term in so many documents is cheaper to look up for each selected one than to read."""
        return frequency > SKIP_COST * self.size + CLAUSE_COST

    def add_scores(self, clauses: Sequence[Clause]) -> Query:
        """Return a query for all selected documents, which adds the scores of the clauses that they match."""
        optional = [each.query for each in clauses if self.should_skip(each.frequency)]
        if rare := [each.query for each in clauses if not self.should_skip(each.frequency)]:
            optional.append(unite(rare))
        query = self.query
        for each in optional:
            query = Query.boolean_query([(Occur.Must, query), (Occur.Should, each)])
        return query

    def match_any(self, clauses: Sequence[Clause]) -> Query:
        """Like `add_scores`, but documents that match no clause may be left out."""
        if any(self.should_skip(each.frequency) for each in clauses):
            return self.add_scores(clauses)
        return intersect(self.query, unite(each.query for each in clauses))

    def find_terms(
        self, searcher: Searcher, terms: Sequence[tuple[str, int]]
    ) -> tuple[list[DocAddress], NDArray[np.int64]]:
        """Return the selected documents with any of up to `TERMS_PER_SEARCH` terms, each given with its frequency, and
        a row for each with 1 for its terms. Each term is one bit of the score, to which the selection must add 0."""
        clauses = [
            Clause(Query.const_score_query(select_term(term), 1 << index), frequency)
            for index, (term, frequency) in enumerate(terms)
        ]
        hits = [hit for hit in find_documents(searcher, self.match_any(clauses), self.size) if hit[0]] if terms else []
        bits = np.array([score for score, _ in hits], np.int64)
        return [address for _, address in hits], bits[:, None] >> np.arange(len(terms)) & 1


def select_term(term: str) -> Query:
    return Query.term_query(SCHEMA, "words", term, "basic")


def unite(queries: Iterable[Query]) -> Query:
    return Query.boolean_query([(Occur.Should, query) for query in queries])


def intersect(selection: Query | None, query: Query) -> Query:
    return query if selection is None else Query.boolean_query([(Occur.Must, selection), (Occur.Must, query)])
