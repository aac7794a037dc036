"""The procedures that CALL can run. All of them only read; `engine.database.query.procedures` computes their rows."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from memql.types.expression_types import FLOAT, INTEGER, MAP, NODE, STRING, Type, list_of


@dataclass(frozen=True, slots=True)
class Procedure:
    """A procedure, whose `parameters` are optional. One without `columns` passes each row on."""

    name: str
    doc: str
    columns: Mapping[str, Type] = field(default_factory=dict)
    parameters: Mapping[str, Type] = field(default_factory=dict)

    def signature(self) -> str:
        parameters = ", ".join(f"{name}?" for name in self.parameters)
        return f"{self.name}({parameters})" + (f" YIELD {', '.join(self.columns)}" if self.columns else "")


_NAMES = list_of(STRING.as_non_null())
_INDEX_COLUMNS = {
    "name": STRING, "type": STRING, "entityType": STRING, "labelsOrTypes": _NAMES, "properties": _NAMES,
    "createStatement": STRING,
}  # fmt: skip
"""Named as in Neo4j, whose tools read them."""

PROCEDURES: Mapping[str, Procedure] = {
    procedure.name.lower(): procedure
    for procedure in (
        Procedure(
            "db.schema",
            "the patterns of the nodes and relations that you see, with their counts, properties and unique keys",
            {"type": STRING, "pattern": STRING, "count": INTEGER, "properties": MAP, "unique": list_of(_NAMES)},
        ),
        Procedure("db.labels", "the labels and kinds of the nodes that you see", {"label": STRING}),
        Procedure("db.relationshipTypes", "the types of the relations that you see", {"relationshipType": STRING}),
        Procedure("db.propertyKeys", "the properties of the nodes and relations that you see", {"propertyKey": STRING}),
        Procedure("db.constraints", "the uniqueness constraints, like SHOW CONSTRAINTS", _INDEX_COLUMNS),
        Procedure("db.indexes", "the declared indexes, like SHOW INDEXES", _INDEX_COLUMNS),
        Procedure("db.awaitIndexes", "returns at once: no index is built in the background", {}, {"seconds": INTEGER}),
        *(
            Procedure(f"centrality.{name}", doc, {"node": NODE, "score": FLOAT}, {"labels": _NAMES, "types": _NAMES})
            for name, doc in (
                ("degree", "for each node that you see, the share of the others that are its neighbors"),
                ("betweenness", "for each node that you see, the share of the shortest paths that pass through it"),
                ("closeness", "for each node that you see, the inverse of its mean distance to the others"),
            )
        ),
    )
}
"""By name in lower case."""
