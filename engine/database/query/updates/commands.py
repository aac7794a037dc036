"""Turn the differences between a draft and the stored graph into commands: one version for each node and relation."""

from engine.database.query.draft import Draft, create_item_command
from engine.database.query.errors import add_hint
from engine.database.query.updates.draft_graph import DraftGraph, Edit
from engine.model.commands import AddItem, Command, Relate, RetireItem, RetireRelation, ReviseItem, ReviseRelation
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
