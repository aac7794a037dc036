"""Functions of nodes, relations and paths, and of their provenance and similarity."""

from memql.functions.access import check_not_deleted
from memql.functions.function import Function, raise_type_error
from memql.types.expression_types import DATETIME, INTEGER, NODE, RELATION, STRING, Type, list_of
from memql.types.graph_values import Datum, GraphAccess, Node, Path, Relation, finite_instant
from memql.types.plain_nodes import list_labels


def require_entity(name: str, value: Datum) -> Node | Relation:
    return value if isinstance(value, Node | Relation) else raise_type_error(name, "a node or a relation", value)


def _require_relation(name: str, value: Datum) -> Relation:
    return value if isinstance(value, Relation) else raise_type_error(name, "a relation", value)


def require_node(name: str, value: Datum) -> Node:
    return value if isinstance(value, Node) else raise_type_error(name, "a node", value)


def _require_path(name: str, value: Datum) -> Path:
    return value if isinstance(value, Path) else raise_type_error(name, "a path", value)


def _labels(value: Datum) -> list[str]:
    check_not_deleted(require_node("labels", value))
    return list_labels(value.kind, value.labels)


def _properties(value: Datum) -> dict[str, Datum]:
    return dict(value if isinstance(value, dict) else require_entity("properties", value).properties)


def _provenance(graph: GraphAccess, value: Datum) -> dict[str, Datum]:
    """Return the events that a node was derived from, and who recorded it and when."""
    node = require_node("provenance", value)
    events = graph.sources(node)
    return {
        "sources": [event.id for event in events],
        "external_keys": [event.properties.get("external_key") for event in events],
        "version": node.state.version,
        "owner": node.state.owner,
        "recorded_at": finite_instant(node.state.recorded_at),
    }


_PROVENANCE = Type("map", fields=(
    ("sources", list_of(STRING.as_non_null()).as_non_null()), ("external_keys", list_of(STRING).as_non_null()),
    ("version", INTEGER.as_non_null()), ("owner", STRING.as_non_null()), ("recorded_at", DATETIME.as_non_null()),
))  # fmt: skip

FUNCTIONS = (
    Function("id", ("entity",), "string", "the id", lambda value: require_entity("id", value).id),
    Function("elementId", ("entity",), "string", "the id", lambda value: require_entity("elementId", value).id),
    Function("kind", ("entity",), "string", "the kind of the node or relation",
             lambda value: require_entity("kind", value).kind),
    Function("labels", ("node",), lambda arguments: list_of(STRING.as_non_null()),
             "the kind of the node unless it is plain, then its other labels", _labels),
    Function("type", ("relation",), "string", "the kind of the relation",
             lambda value: _require_relation("type", value).kind),
    Function("properties", ("map|entity",), "map", "the properties as a map", _properties),
    Function("startNode", ("relation",), lambda arguments: NODE, "the node where the relation starts",
             lambda graph, value: graph.endpoints(_require_relation("startNode", value))[0], needs_graph=True),
    Function("endNode", ("relation",), lambda arguments: NODE, "the node where the relation ends",
             lambda graph, value: graph.endpoints(_require_relation("endNode", value))[1], needs_graph=True),
    Function("nodes", ("path",), lambda arguments: list_of(NODE.as_non_null()), "the nodes of a path",
             lambda value: list(_require_path("nodes", value).nodes)),
    Function("relationships", ("path",), lambda arguments: list_of(RELATION.as_non_null()),
             "the relations of a path",
             lambda value: list(_require_path("relationships", value).relations)),
    Function("stream", ("node",), lambda arguments: Type("node", kinds=frozenset({"Stream"})),
             "the stream of an event, or of a memory that quotes one; also written `x.stream`",
             lambda graph, value: graph.stream(require_node("stream", value)), needs_graph=True),
    Function("provenance", ("node",), lambda arguments: _PROVENANCE,
             "the events that the node was derived from, and who recorded it and when", _provenance, needs_graph=True),
    Function("similarity", ("node", "node"), "float", "the cosine similarity of two nodes' embeddings, from -1 to 1",
             lambda graph, left, right: graph.similarity(
                 require_node("similarity", left), require_node("similarity", right)), needs_graph=True),
)  # fmt: skip
