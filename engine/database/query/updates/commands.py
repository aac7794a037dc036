"""Turn the differences between a draft and the stored graph into commands, one version for each node and relation, and
find the versions that these commands have made."""

from collections.abc import Sequence
from typing import Any

from engine.database.query.draft import Draft, create_item_command
from engine.database.query.errors import add_hint
from engine.database.query.result import PathState, collect_items
from engine.database.query.updates.draft_graph import DraftGraph, Edit
from engine.database.read.read_view import ReadView
from engine.model.commands import AddItem, Command, Relate, RetireItem, RetireRelation, ReviseItem, ReviseRelation
from engine.model.state import ItemState, RelationState
from engine.runtime.refusals import RefusedError
from memql.types.graph_values import Node, Relation
from memql.types.plain_nodes import PLAIN_KIND, rename_hint
from memql.types.values import is_identical


def add_commands(draft: Draft, graph: DraftGraph) -> None:
    """Add the commands to the draft. The first ones create, in the order in which the ids were given out."""
    creations = [edit for edit in graph.edits.values() if edit.before is None]
    draft.new_ids = tuple(edit.entity.id for edit in creations)
    # The command of a fact may find an existing one, which has another id.
    references = {id_: f"@{number}" for number, id_ in enumerate(draft.new_ids)}
    roots = list(graph.new_relations)
    ends = {node.state.root: references.get(node.id, node.id) for node in graph.nodes_by_root(roots) if node}
    for number, edit in enumerate(creations):
        entity, state = edit.entity, edit.entity.state
        if isinstance(entity, Relation):
            source, target = ends[state.source], ends[state.target]
            command: Command = Relate(
                source=source, kind=state.kind, target=target, weight=state.weight, properties=state.properties
            )
        elif entity.kind == PLAIN_KIND:
            command = AddItem(
                kind=PLAIN_KIND,
                owner=state.owner,
                domain=state.domain,
                labels=state.labels,
                properties=state.properties,
            )
        else:
            draft.hints[number] = rename_hint(entity.kind)
            values = {**state.properties, "owner": state.owner, "domain": state.domain}
            try:
                command = create_item_command(entity.kind, entity.labels, values, {}, edit.span)
            except RefusedError as error:
                raise RefusedError(add_hint(error.refusal, draft.hints[number])) from None
        draft.add_command(command, edit.span)
    for id_, edit in graph.edits.items():
        if change := _describe_change(references.get(id_, id_), edit):
            draft.add_command(change, edit.span)


def _describe_change(id_: str, edit: Edit) -> Command | None:
    entity, before = edit.entity, edit.before
    is_plain = entity.kind == PLAIN_KIND  # Its DERIVED_FROM relations are the user's, and mean no provenance.
    if entity.is_deleted:
        return RetireItem(id=id_, keep_derived=is_plain) if isinstance(entity, Node) else RetireRelation(id=id_)
    if before is None:
        return None
    values = {**dict.fromkeys(before.properties), **entity.properties}
    changes = {name: value for name, value in values.items() if not is_identical(value, before.properties.get(name))}
    if isinstance(entity, Node):
        labels = None if entity.labels == before.labels else entity.labels
        return ReviseItem(id=id_, set=changes, labels=labels, keep_derived=is_plain)
    return ReviseRelation(id=id_, set=changes, weight=None if entity.weight == before.weight else entity.weight)


def committed_rows(view: ReadView, draft: Draft, ids: Sequence[str]) -> list[tuple[Any, ...]]:
    """Return the rows of RETURN with the committed versions in place of drafts. `ids` are the results of the draft's
    commands, and `view` is at the position of their record."""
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
