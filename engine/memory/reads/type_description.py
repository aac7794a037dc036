"""The text that tells a language model of the types, and of the node that stands for its user."""

from dataclasses import replace

from engine.database.query.item_queries.typed_nodes import TypedNodes
from engine.database.query.lazy_values import LazyGraph
from engine.database.read.read_view import ReadView
from engine.database.read.readable_types import find_own_labels, find_readable_types
from engine.memory.reads.user_fields import may_stand_for_reader
from memql.catalog.type_summary import NodeSummary


def describe_types(view: ReadView) -> str:
    """Return the text for a prompt, which is empty without types."""
    types = find_readable_types(view)
    doubtful_labels = {node.name for node in types.nodes if node.user_property and _has_impostor(view, node)}
    return types.describe(view.scope.principal.id, find_own_labels(view), doubtful_labels)


def _has_impostor(view: ReadView, node: NodeSummary) -> bool:
    """A stored key can have another user's ID, if it was written while no rule tied it to its caller."""
    graph = LazyGraph(replace(view, catalog=view.own_catalog), view.now)
    items = TypedNodes(graph, node.name).find_by_key(node.user_property, "ID", view.scope.principal.id)
    return not all(may_stand_for_reader(view, item, node.user_property) for item in items)
