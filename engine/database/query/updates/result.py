"""Replace the drafts of nodes and relations in the rows of a RETURN by the versions that were committed."""

from collections.abc import Sequence
from typing import Any

from engine.database.query.draft import Draft
from engine.database.query.result import PathState, collect_items
from engine.database.read.read_view import ReadView
from engine.model.state import ItemState, RelationState


def committed_rows(view: ReadView, draft: Draft, ids: Sequence[str]) -> list[tuple[Any, ...]]:
    """`ids` are the results of the draft's commands, and `view` is at the position of their record."""
    written_ids = dict(zip(ids, ids, strict=True)) | dict(zip(draft.new_ids, ids, strict=False))
    roots = view.roots_of(written_ids[item.id] for item in collect_items(draft.result_rows) if item.id in written_ids)
    items = {item.id: item for item in view.last_known_items(roots.values())}

    def convert(value: Any) -> Any:
        match value:
            case ItemState() if value.id in written_ids:
                return items.get(written_ids[value.id])
            case RelationState() if value.id in written_ids:
                newest = view.index.relation(written_ids[value.id])
                return (
                    newest if newest is None or newest.born <= view.position else view.relation_history(newest.root)[-1]
                )
            case PathState():
                return PathState(tuple(map(convert, value.nodes)), tuple(map(convert, value.relations)))
            case list():
                return list(map(convert, value))
            case dict():
                return {key: convert(member) for key, member in value.items()}
            case str():
                return written_ids.get(value, value)
        return value

    return [tuple(map(convert, row)) for row in draft.result_rows]
