"""The answers that were given private items of another owner. They may quote these, so a principal sees such an answer
only while it may read the versions that were given, apart from those that it has left unused."""

from array import array
from collections.abc import Iterable, Set

import numpy as np

from engine.database.journal.item_index import ItemIndex
from engine.database.projections.columns.adjacency import Adjacency
from engine.database.projections.columns.shared_access import isin_sorted
from engine.database.projections.columns.version_columns import Columns, Numbers, isin_codes
from engine.model.events import ItemRecorded, RelationRecorded
from engine.model.grant import ORGANIZATION
from engine.model.references import DOMAINS
from engine.model.state import NEVER, RelationState
from memql.catalog.kinds import ANSWER_KIND, ANSWERED_FROM, is_lookalike

_ORGANIZATION_DOMAIN = DOMAINS.index("organization")


def is_unused(relation: RelationState | RelationRecorded) -> bool:
    """Return whether a relation leads from an answer to a shared item that it neither cites nor copies.

    The erasure of the item removes all properties of the relation. It also erases each answer that has used the item,
    so one that is left has not.
    """
    return not relation.weight and (relation.properties.get("left_unused") is True or not relation.properties)


class DependentAnswers:
    """The answers of a tenant by their owner, or by `ORGANIZATION`. One thread writes, and any may read."""

    def __init__(self, columns: Columns) -> None:
        self._columns = columns
        self._pairs: dict[str, array[int]] = {}
        """The root of an answer and the dense id of a version that it was given, one pair after the other."""

    def load(self, index: ItemIndex, adjacency: Adjacency) -> None:
        """Add the answers that the tenant has when it is opened."""
        codes, column = self._columns.codes, self._columns.column
        if ANSWER_KIND not in codes:
            return
        rows = np.flatnonzero(adjacency.column("kind") == codes.get(ANSWERED_FROM, -1))
        answers, items = (adjacency.column(end)[rows].astype(np.int64) for end in ("source", "target"))
        is_shared = column("domain")[answers] == _ORGANIZATION_DOMAIN
        is_dependent = (column("kind")[answers] == codes[ANSWER_KIND]) & (
            column("domain")[items] != _ORGANIZATION_DOMAIN
        )
        is_dependent &= is_shared | (column("owner")[answers] != column("owner")[items])
        is_dependent &= ~adjacency.column("erased")[rows]
        rows, answers, items = rows[is_dependent], answers[is_dependent], items[is_dependent]
        ids = index.item_ids(np.unique(answers).tolist())
        has_versions = self._columns.newest_versions(items, NEVER - 1) != items
        relations = index.relations(rows[has_versions | (adjacency.column("weight")[rows] == 0)].tolist())
        for row, answer, item in zip(rows.tolist(), answers.tolist(), items.tolist(), strict=True):
            if not is_lookalike(ANSWER_KIND, ids[answer]) and not (row in relations and is_unused(relations[row])):
                version = relations[row].read_version if row in relations else 1
                self._add(self._audience_of(answer), answer, item, version)

    def add(self, answer: ItemRecorded, relation: RelationRecorded) -> bool:
        """Add a new answer if this item that it was given is another owner's, private and used. Return if so."""
        audience = ORGANIZATION if answer.domain == "organization" else answer.owner
        is_dependent = self._audience_of(relation.target) not in (ORGANIZATION, audience) and not is_unused(relation)
        if is_dependent:
            self._add(audience, answer.root, relation.target, relation.read_version)
        return is_dependent

    def _add(self, audience: str, answer: int, item: int, version: int) -> None:
        given = item if version <= 1 else int(self._columns.versions(np.array([item]), NEVER - 1)[1][version - 1])
        self._pairs.setdefault(audience, array("q")).extend([answer, given])

    def _audience_of(self, root: int) -> str:
        columns = self._columns
        is_shared = columns.column("domain")[root] == _ORGANIZATION_DOMAIN
        return ORGANIZATION if is_shared else columns.names[int(columns.column("owner")[root])]

    def has_answers(self, audiences: Iterable[str]) -> bool:
        return bool(self._pairs) and any(audience in self._pairs for audience in audiences)

    def find_withheld(self, owners: Set[str], granted: Numbers, position: int) -> Numbers:
        """Return, in ascending order, the versions of the answers that a principal of these owners may not see at a
        position, although they are its own or the organization's. Erased ones quote nothing any more."""
        columns = self._columns
        data = b"".join(self._pairs[each].tobytes() for each in (ORGANIZATION, *owners) if each in self._pairs)
        answers, given = np.frombuffer(data, np.int64).reshape(-1, 2).T
        is_own = isin_codes(columns.column("owner")[given], [columns.codes.get(owner, -1) for owner in owners])
        roots = set(answers[~is_own & ~isin_sorted(given, granted)].tolist()) - columns.erased_dense_ids
        return np.sort(columns.versions(np.array(sorted(roots), np.int64), position)[1])
