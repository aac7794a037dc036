"""Find the visible nodes that have given values in given properties, without reading the others."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import chain
from typing import NamedTuple, Self

import numpy as np

from engine.database.projections.columns.key_index import KeyIndex, hash_keys
from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.read.draft_view import DraftView
from engine.database.read.read_view import ReadView
from engine.model.statement_reads import NodeLookup
from memql.types.graph_values import Datum
from memql.types.plain_nodes import PLAIN_KIND

_MAX_OWN_VERSIONS = 2_048
"""Up to this many versions of one user are read, instead of indexing the memories and events of all users."""


class Matches(NamedTuple):
    """Each row has the ascending `versions` from its begin to its end. Rows with equal keys share them."""

    versions: Numbers
    begins: Numbers
    ends: Numbers

    @classmethod
    def of(cls, lists: Sequence[Sequence[int]]) -> Self:
        bounds = np.cumsum([0, *map(len, lists)])
        return cls(np.fromiter(chain.from_iterable(lists), np.int64), bounds[:-1], bounds[1:])

    def filter(self, mask: Mask) -> Matches:
        """Keep those of `versions` for which the mask is true."""
        counts = np.append(0, mask.cumsum())
        return Matches(self.versions[mask], counts[self.begins], counts[self.ends])


def find_by_values(
    view: ReadView,
    kinds: frozenset[str] | None,
    names: tuple[str, ...],
    rows: Sequence[Sequence[Datum]],
    check: Callable[[], None],
    *,
    includes_retired: bool = False,
    labels: Sequence[str] = (),
) -> list[list[int]]:
    """Like `find_by_columns`, with a list of values and one of versions for each row. Equal rows share their list."""
    if not rows:
        return []
    columns = list(zip(*rows, strict=True))
    matches = find_by_columns(view, kinds, names, columns, check, includes_retired=includes_retired, labels=labels)
    versions = matches.versions.tolist()
    if not names:
        return [versions] * len(rows)

    bounds = list(zip(matches.begins.tolist(), matches.ends.tolist(), strict=True))
    lists = {(begin, end): versions[begin:end] for begin, end in set(bounds)}
    return [lists[row_bounds] for row_bounds in bounds]


def find_by_columns(
    view: ReadView,
    kinds: frozenset[str] | None,
    names: tuple[str, ...],
    columns: Sequence[Sequence[Datum]],
    check: Callable[[], None],
    *,
    includes_retired: bool = False,
    labels: Sequence[str] = (),
) -> Matches:
    """Return for each row of the columns the versions that may have its values in the properties `names`. `kinds` is
    None for any kind. `check` may raise to abort. The caller will keep only the versions with all `labels`."""
    scope = view.scope
    hashes, key_of_row = np.unique(hash_keys(columns), return_inverse=True)
    if view.reads:
        view.reads.note_lookup(NodeLookup(kinds, tuple(labels), names), hashes)

    ids = zip(key_of_row, columns[names.index("id")], strict=True) if "id" in names else ()
    candidates = [(hashes[:0], hashes[:0]), *_find_candidates(view, kinds, names, hashes, ids, check)]
    keys, versions = np.concatenate(candidates, axis=1)

    roots = scope.columns.column("root")[versions]
    current = scope.last_known_versions(roots) if includes_retired else scope.visible_versions(roots)
    is_match = (versions == current) & (versions > 0)
    if "owner" in names:
        is_match &= ~scope.have_hidden_owners(versions)
    if kinds is not None:
        is_match &= scope.columns.are_of_kinds(versions, kinds)

    pairs = np.sort(keys[is_match] * scope.count + versions[is_match])
    keys, versions = np.divmod(pairs[np.diff(pairs, prepend=0) > 0], scope.count)
    bounds = keys.searchsorted(np.arange(len(hashes) + 1))
    return Matches(versions, bounds[key_of_row], bounds[key_of_row + 1])


def _find_candidates(
    view: ReadView,
    kinds: frozenset[str] | None,
    names: tuple[str, ...],
    hashes: Numbers,
    ids: Iterable[tuple[int, Datum]],
    check: Callable[[], None],
) -> Iterator[tuple[Numbers, Numbers]]:
    """Yield positions in `hashes` and versions, visible or not. `ids` has such a position and `id` of each row."""
    if isinstance(view, DraftView):
        yield KeyIndex(names, view.written_items.values()).find_hashes(hashes, view.scope.count)
        view = view.stored
    scope = view.scope
    if kinds != frozenset({PLAIN_KIND}):
        if "id" in names:  # For other than plain nodes, this is the built-in id.
            if texts := [(position, id_) for position, id_ in ids if isinstance(id_, str)]:
                roots = view.roots_of({id_ for _, id_ in texts})
                positions, found = np.array([(position, roots.get(id_, 0)) for position, id_ in texts], np.int64).T
                yield positions, scope.last_known_versions(found)
            kinds = frozenset({PLAIN_KIND})
        elif not isinstance(scope.rows, slice) and len(scope.rows) <= _MAX_OWN_VERSIONS:
            mask = scope.accessible_mask if kinds is None else scope.of_kinds(scope.accessible_mask, *kinds)
            yield KeyIndex(names, view.items(scope.list_versions(mask))).find_hashes(hashes, scope.count)
            return
    for kind in (None,) if kinds is None else kinds:
        yield view.key_indexes.get_index(kind, names, scope.count, view.index, check).find_hashes(hashes, scope.count)
