"""The procedures that CALL can run. All of them only read; `engine.database.query.procedures` computes their rows."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from memql.types.expression_types import FLOAT, INTEGER, MAP, NODE, PATH, STRING, Type, list_of


@dataclass(frozen=True, slots=True)
class Procedure:
    """A procedure, whose `parameters` are optional unless they are nodes. `options` are the keys of the map in its last
    parameter. One without `columns` passes each row on."""

    name: str
    doc: str
    columns: Mapping[str, Type] = field(default_factory=dict)
    parameters: Mapping[str, Type] = field(default_factory=dict)
    options: tuple[str, ...] = ()

    @property
    def required_count(self) -> int:
        return sum(each == NODE for each in self.parameters.values())

    def signature(self) -> str:
        parameters = ", ".join(name if each == NODE else f"{name}?" for name, each in self.parameters.items())
        return f"{self.name}({parameters})" + (f" YIELD {', '.join(self.columns)}" if self.columns else "")


_NAMES = list_of(STRING.as_non_null())
_INDEX_COLUMNS = {
    "name": STRING, "type": STRING, "entityType": STRING, "labelsOrTypes": _NAMES, "properties": _NAMES,
    "createStatement": STRING,
}  # fmt: skip
"""Named as in Neo4j, whose tools read them."""
SELECTION = {"labels": _NAMES, "types": _NAMES}
"""The parameters that select the graph of an algorithm. They can't depend on a row, so that it is selected once."""
_WITH_OPTIONS = {**SELECTION, "options": MAP}
_WEIGHTS = ("weight", "defaultWeight")
_SCORES = {"node": NODE, "score": FLOAT}
_GROUPS = {"node": NODE, "community": INTEGER, "size": INTEGER}

PROCEDURES: Mapping[str, Procedure] = {
    procedure.name.lower(): procedure
    for procedure in (
        Procedure(
            "db.schema",
            "the patterns of nodes and relations that you see, with counts, properties, unique keys and definitions",
            {
                "type": STRING, "pattern": STRING, "count": INTEGER, "properties": MAP, "unique": list_of(_NAMES),
                "definition": STRING,
            },
        ),
        Procedure("db.labels", "the labels and kinds of the nodes that you see", {"label": STRING}),
        Procedure("db.relationshipTypes", "the types of the relations that you see", {"relationshipType": STRING}),
        Procedure("db.propertyKeys", "the properties of the nodes and relations that you see", {"propertyKey": STRING}),
        Procedure("db.constraints", "the uniqueness constraints, like SHOW CONSTRAINTS", _INDEX_COLUMNS),
        Procedure("db.indexes", "the declared indexes, like SHOW INDEXES", _INDEX_COLUMNS),
        Procedure("db.awaitIndexes", "returns at once: no index is built in the background", {}, {"seconds": INTEGER}),
        Procedure(
            "path.shortest", "the path with the lowest sum of weights from one node to another",
            {"path": PATH, "cost": FLOAT}, {"source": NODE, "target": NODE, **_WITH_OPTIONS}, (*_WEIGHTS, "direction"),
        ),
        Procedure(
            "path.shortestFrom", "the path with the lowest sum of weights from a node to each that it reaches",
            {"target": NODE, "path": PATH, "cost": FLOAT}, {"source": NODE, **_WITH_OPTIONS}, (*_WEIGHTS, "direction"),
        ),
        Procedure(
            "centrality.degree", "for each node that you see, the share of the others that are its neighbors",
            _SCORES, SELECTION,
        ),
        Procedure(
            "centrality.betweenness", "for each node that you see, the share of the shortest paths through it",
            _SCORES, _WITH_OPTIONS, ("samples", "seed"),
        ),
        Procedure(
            "centrality.closeness", "for each node that you see, the inverse of its mean distance to the others",
            _SCORES, SELECTION,
        ),
        Procedure(
            "centrality.pageRank", "for each node that you see, the share of its time that a random walk spends there",
            _SCORES, _WITH_OPTIONS, (*_WEIGHTS, "direction", "damping", "sources"),
        ),
        Procedure("community.components", "the groups of nodes that relations connect at all", _GROUPS, SELECTION),
        Procedure("community.strongComponents", "the groups of nodes that all reach each other", _GROUPS, SELECTION),
        Procedure(
            "community.leiden", "the groups of nodes that are densely connected, by the Leiden algorithm",
            _GROUPS, _WITH_OPTIONS, (*_WEIGHTS, "resolution", "seed"),
        ),
    )
}  # fmt: skip
"""By name in lower case."""
