"""Load the field `lineage` of items."""

from collections.abc import Mapping, Sequence
from typing import Any

from engine.database.read.lineage import Lineage as TracedLineage
from engine.database.read.lineage import find_source_spans, trace_lineage
from engine.model.state import ItemState, RelationState
from engine.runtime.refusals import unwrap
from server.graphql.connections.pages import Paging
from server.graphql.connections.response_builder import ResponseBuilder, ValueLookup
from server.graphql.execution.selection import Path, RequestedField, nested_fields
from server.graphql.types.nodes import DEFAULT_LINEAGE_NODES, Lineage, LineageNode, Passage


def load_lineage(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
    """Load the lineages of all items of a level. Relations and sources that they have in common are read once."""
    view, paging = builder.view, Paging(field.arguments.get("first", DEFAULT_LINEAGE_NODES))
    unwrap(paging.validate(DEFAULT_LINEAGE_NODES, view.limits.read_rows, 0))
    derivations = view.derivations(state.root for state in parents)
    max_nodes = paging.size(DEFAULT_LINEAGE_NODES)
    lineages = {state.root: trace_lineage(derivations, state.root, max_nodes) for state in parents}
    states = view.relations(sorted({step.derivation.row for each in lineages.values() for step in each.steps}))
    nodes = nested_fields(field.inner, "nodes")
    relations, items = builder.relations_with_ends(
        states, nested_fields(nodes, "relation"), nested_fields(nodes, "item")
    )
    relation_of = {state.row: relation for state, relation in zip(states, relations, strict=True)}
    loaded_by_row = _load_passages(builder, states, [each for each in nodes if each.name == "passage"])

    def convert(lineage: TracedLineage) -> Lineage:
        return Lineage(
            nodes=[
                LineageNode(
                    item=items[step.derivation.source],
                    relation=relation_of[step.derivation.row],
                    parent=step.parent,
                    depth=step.depth,
                    repeated=step.is_repeated,
                    loaded_fields=loaded_by_row[step.derivation.row],
                )
                for step in lineage.steps
            ],
            total_count=lineage.total,
        )

    return lambda state: convert(lineages[state.root])


def _load_passages(
    builder: ResponseBuilder, relations: Sequence[RelationState], fields: Sequence[RequestedField]
) -> dict[int, Mapping[Path, Any]]:
    """Return the passage to which each relation leads, by the row number of the relation."""
    spans = find_source_spans(builder.view, relations) if fields else [None for _ in relations]
    passages = [
        Passage(text=span[0][span[1] : span[2]], start=span[1], end=span[2]) if span else None for span in spans
    ]
    return {
        relation.row: {field.path: passage for field in fields}
        for relation, passage in zip(relations, passages, strict=True)
    }
