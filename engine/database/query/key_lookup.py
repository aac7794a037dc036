"""Find the visible nodes that have given values in given properties, without reading the others."""

from collections.abc import Callable, Iterator, Sequence

import numpy as np

from engine.database.projections.columns.key_index import KeyIndex, create_key
from engine.database.projections.columns.visibility import Numbers
from engine.database.read.draft_view import DraftView
from engine.database.read.read_view import ReadView
from memql.types.graph_values import Datum
from memql.types.plain_nodes import PLAIN_KIND

_MAX_OWN_VERSIONS = 2_048
"""Up to this many versions of one user are read, instead of indexing the memories and events of all users."""


def find_by_values(
    view: ReadView, kinds: frozenset[str] | None, names: tuple[str, ...], rows: Sequence[Sequence[Datum]],
    check: Callable[[], None], *, includes_retired: bool = False,
) -> list[list[int]]:  # fmt: skip
    """Return for each row of values the versions that may have them in the properties `names`, ascending. Equal rows
    share their list. `kinds` is None for any kind. `check` may raise to abort."""
    scope, keys = view.scope, list(map(create_key, rows))
    distinct_rows = dict(zip(keys, rows, strict=True))
    matches: list[set[int]] = [set() for _ in distinct_rows]
    for positions, versions in _find_candidates(view, kinds, names, distinct_rows, check):
        if len(versions):
            roots = scope.columns.column("root")[versions]
            current = scope.last_known_versions(roots) if includes_retired else scope.visible_versions(roots)
            is_match = (versions == current) & (versions > 0)
            if kinds is not None:
                is_match &= scope.columns.are_of_kinds(versions, kinds)
            for position, version in zip(positions[is_match].tolist(), versions[is_match].tolist(), strict=True):
                matches[position].add(version)
    by_key = dict(zip(distinct_rows, map(sorted, matches), strict=True))
    return [by_key[key] for key in keys]


def _find_candidates(
    view: ReadView, kinds: frozenset[str] | None, names: tuple[str, ...],
    rows: dict[tuple[object, ...], Sequence[Datum]], check: Callable[[], None],
) -> Iterator[tuple[Numbers, Numbers]]:  # fmt: skip
    """Yield positions in `rows` and versions, visible or not."""
    keys = list(rows)
    if isinstance(view, DraftView):
        yield KeyIndex(names, view.written_items.values()).find(keys, view.scope.count)
        view = view.stored
    scope = view.scope
    if kinds != frozenset({PLAIN_KIND}):
        if "id" in names:  # For other than plain nodes, this is the built-in id.
            ids = [id_ if isinstance(id_ := row[names.index("id")], str) else "" for row in rows.values()]
            roots = view.roots_of(ids)
            yield (
                np.arange(len(ids)),
                scope.last_known_versions(np.array([roots.get(each, 0) for each in ids], np.int64)),
            )
            kinds = frozenset({PLAIN_KIND})
        elif not isinstance(scope.rows, slice) and len(scope.rows) <= _MAX_OWN_VERSIONS:
            mask = scope.accessible_mask if kinds is None else scope.of_kinds(scope.accessible_mask, *kinds)
            yield KeyIndex(names, view.items(scope.list_versions(mask))).find(keys, scope.count)
            return
    for kind in (None,) if kinds is None else kinds:
        yield view.key_indexes.get_index(kind, names, scope.count, view.index, check).find(keys, scope.count)
