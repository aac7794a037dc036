"""Cypher's updating clauses: CREATE, MERGE, SET, REMOVE, DELETE and FOREACH.

Each runs for all rows before the next one starts, and sees what was written before it.
"""

from dataclasses import dataclass, field

from memql.errors import Span
from memql.ir.expressions import Expression, Variable
from memql.syntax.ast import NO_LOCATION, Direction


@dataclass(frozen=True, slots=True, kw_only=True)
class UpdatePart:
    span: Span = field(default=NO_LOCATION, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class NodeTemplate(UpdatePart):
    """A node to find or create. `properties` is a map. The kind is empty if the variable is already bound."""

    variable: Variable
    kind: str = ""
    labels: tuple[str, ...] = ()
    properties: Expression | None = None


@dataclass(frozen=True, slots=True)
class RelationTemplate(UpdatePart):
    """A relation to find or create. `direction` is seen from the node to its left."""

    variable: Variable
    kind: str
    direction: Direction
    properties: Expression | None


@dataclass(frozen=True, slots=True)
class PathTemplate(UpdatePart):
    nodes: tuple[NodeTemplate, ...]
    relations: tuple[RelationTemplate, ...]
    variable: Variable | None

    @property
    def new_variables(self) -> list[Variable]:
        nodes = (node.variable for node in self.nodes if node.kind)
        return [*nodes, *(relation.variable for relation in self.relations), *filter(None, [self.variable])]


@dataclass(frozen=True, slots=True)
class SetProperties(UpdatePart):
    """Set the entries of the map `values`; null removes a property. With `replaces`, all others are removed."""

    target: Expression
    values: Expression
    replaces: bool = False


@dataclass(frozen=True, slots=True)
class SetLabels(UpdatePart):
    target: Expression
    labels: tuple[str, ...]
    removes: bool = False


type Assignment = SetProperties | SetLabels


@dataclass(frozen=True, slots=True)
class Create(UpdatePart):
    paths: tuple[PathTemplate, ...]


@dataclass(frozen=True, slots=True)
class Merge(UpdatePart):
    path: PathTemplate
    on_create: tuple[Assignment, ...]
    on_match: tuple[Assignment, ...]


@dataclass(frozen=True, slots=True)
class Assign(UpdatePart):
    """SET or REMOVE."""

    assignments: tuple[Assignment, ...]


@dataclass(frozen=True, slots=True)
class Delete(UpdatePart):
    targets: tuple[Expression, ...]
    detach: bool


@dataclass(frozen=True, slots=True)
class Foreach(UpdatePart):
    variable: Variable
    source: Expression
    clauses: tuple[UpdateClause, ...]


@dataclass(frozen=True, slots=True)
class Transactions(UpdatePart):
    """The clauses after this one run for batches of so many `rows`, and each batch is committed by itself."""

    rows: Expression


UpdateClause = Create | Merge | Assign | Delete | Foreach | Transactions


def new_variables(clause: UpdateClause) -> list[Variable]:
    """Return the variables that a clause adds to the rows."""
    paths = clause.paths if isinstance(clause, Create) else (clause.path,) if isinstance(clause, Merge) else ()
    return [variable for path in paths for variable in path.new_variables]
