"""The logical plan of a query: a tree of operators. Each operator reads the rows of its `source` and returns rows.

A row has a value for each bound variable. The optimizer replaces a plan by faster ones with the same rows.
"""

from dataclasses import dataclass, field
from typing import Literal

from memql import ir
from memql.errors import Span
from memql.ir import BoundPath, Expression, GroupStep, Pattern, RelationStep, Variable
from memql.ir.updates import UpdateClause
from memql.ir.write_steps import WriteStep
from memql.planner.path_routes import Route
from memql.syntax.ast import Direction, SchemaClause, Selector
from memql.types.expression_types import BOOLEAN, list_of

ReadTime = ir.ReadTime
"""The time at which an operator reads; None for the time of the query."""


class Operator:
    """Base class of all operators."""

    __slots__ = ()


@dataclass(frozen=True, slots=True)
class Unit(Operator):
    """One row without variables."""


@dataclass(frozen=True, slots=True)
class Argument(Operator):
    """The rows that the enclosing plan passes to a nested one."""

    variables: tuple[Variable, ...]


@dataclass(frozen=True, slots=True)
class Scan(Operator):
    """Join each row with the visible items of these `kinds` and `ids`, with the property values of `equals`.
    `includes_retired`: also retired and no longer valid items, which a lasting relation may lead to. `match_number` is
    the same for all operators of a MATCH. `reads_all`: all rows are needed, so that the first ones may take longer."""

    source: Operator
    variable: Variable
    kinds: frozenset[str] | None = None
    ids: Expression | None = None
    equals: tuple[tuple[str, Expression], ...] = ()
    includes_retired: bool = False
    time: ReadTime | None = None
    match_number: int = 0
    reads_all: bool = False
    labels: tuple[str, ...] = ()
    """Labels that a filter above requires."""
    keys: tuple[tuple[str, Expression], ...] = ()
    """Property values that a filter above requires, sorted by name. They are looked up for each row."""
    key_lists: tuple[tuple[str, Expression], ...] = ()
    """Properties, each with a list of values, of which a filter above requires one. They take precedence."""


@dataclass(frozen=True, slots=True)
class Expand(Operator):
    """Join each row with the relations from `origin` that match the step, and with the node at their other end.

    `direction` is seen from the origin, `kinds` are those of the end. A bound end or relation must be the one that is
    reached. `distinct_from`: relations of the same MATCH, which must differ. `passes_retired`: lasting relations are
    followed even if their ends are retired; a VisibilityCheck then filters the rows. `reads_all`: the source has only
    the origin, and so many rows that all relations are read in their order. `distinct_ends`: nothing reads the chain,
    and one row for each of its ends is enough. `drops_chain`: no operator names the chain, so the rows may lack it.
    """

    source: Operator
    step: RelationStep
    origin: Variable
    end: Variable
    direction: Direction
    end_is_bound: bool = False
    relation_is_bound: bool = False
    distinct_from: tuple[Variable, ...] = ()
    kinds: frozenset[str] | None = None
    time: ReadTime | None = None
    passes_retired: bool = False
    match_number: int = 0
    reads_all: bool = False
    distinct_ends: bool = False
    drops_chain: bool = False
    end_labels: tuple[str, ...] = ()
    end_keys: tuple[tuple[str, Expression], ...] = ()
    """In a statement with updating clauses, the labels and property values that a filter above requires of the end.
    Changes of other neighbours are no conflict."""


@dataclass(frozen=True, slots=True)
class GraphMatch(Operator):
    """Return the rows of `source` in their order, either from the graph store or by running `source` on its cache.
    `source` is a scan with expansions and filters above it. The operators above stop after as many rows as the sum of
    `first`; if it is empty, they read all."""

    source: Operator
    first: tuple[Expression, ...] = ()

    @property
    def parts(self) -> list[Operator]:
        """The operators of the pattern, from the scan on."""
        return pattern_parts(self.source)

    @property
    def scan(self) -> Scan:
        scan = self.parts[0]
        assert isinstance(scan, Scan)
        return scan

    @property
    def expands(self) -> list[Expand]:
        return [part for part in self.parts if isinstance(part, Expand)]


def pattern_parts(operator: Operator) -> list[Operator]:
    """Return the expansions and filters that end with this operator, after the operator that they start from."""
    parts = [operator]
    while isinstance(operator, Expand | Filter):
        operator = operator.source
        parts.append(operator)
    return parts[::-1]


@dataclass(frozen=True, slots=True)
class VisibilityCheck(Operator):
    """Keep the rows whose items are visible, bound before the MATCH, or reached from such items by lasting relations.
    This is checked after the whole match: it must not matter where that started."""

    source: Operator
    nodes: tuple[Variable, ...]
    relations: tuple[Variable, ...]
    prior_nodes: tuple[Variable, ...]
    time: ReadTime | None = None


@dataclass(frozen=True, slots=True)
class Repeat(Operator):
    """Join each row with the paths from `origin` that repeat the group, and with the node at their end. `inner` is one
    repetition, from `inner_start` to `inner_end`. No relation is passed twice. Other fields are as in Expand."""

    source: Operator
    inner: Operator
    step: GroupStep
    origin: Variable
    end: Variable
    inner_start: Variable
    inner_end: Variable
    end_is_bound: bool = False
    distinct_from: tuple[Variable, ...] = ()
    time: ReadTime | None = None
    match_number: int = 0


def is_reversed(operator: Expand | Repeat) -> bool:
    """Return whether the step is followed against its order in the text."""
    step = operator.step
    return operator.origin == step.right and operator.end == step.left and operator.origin != operator.end


@dataclass(frozen=True, slots=True)
class AcyclicFilter(Operator):
    """Keep the rows whose path visits no node twice."""

    source: Operator
    path: BoundPath


@dataclass(frozen=True, slots=True)
class PathSelection(Operator):
    """Join each row with those of its rows in `inner` that the selector takes: the shortest for each pair of `ends`."""

    source: Operator
    inner: Operator
    selector: Selector
    path: BoundPath
    pattern: Pattern
    """The pattern of `inner`, whose only path is `path`."""
    variables: tuple[Variable, ...]

    @property
    def ends(self) -> tuple[Variable, Variable]:
        return self.path.nodes[0], self.path.nodes[-1]


@dataclass(frozen=True, slots=True)
class PathSearch(Operator):
    """Join each row with the paths from `origin` that the selector takes. The search goes outward along the route, and
    reads each relation once for each start. If the end is bound, the path must lead there."""

    source: Operator
    route: Route
    origin: Variable
    end: Variable
    selector: Selector
    path: BoundPath
    pattern: Pattern
    end_is_bound: bool
    variables: tuple[Variable, ...]
    time: ReadTime | None = None


TEST_RESULTS = Variable(-1, "tests", list_of(BOOLEAN))


@dataclass(frozen=True, slots=True)
class Detour(Operator):
    """Keep the rows whose shortest chain `inner` keeps. For two ends without such a row, return the shortest of the
    longer chains that it keeps, if there are any.

    The other fields narrow that search. `tests` takes one relation as the whole chain, and adds `TEST_RESULTS`: whether
    a chain may have it, then `some_count` conditions that one relation of a chain must meet each. `lengths` are
    comparisons that the length must pass.
    """

    source: Operator
    inner: Operator
    step: RelationStep
    path: BoundPath | None
    pattern: Pattern
    tests: Operator | None
    some_count: int
    lengths: tuple[tuple[str, Expression], ...]

    @property
    def takes_all(self) -> bool:
        return self.step.repetition is not None and self.step.repetition.shortest == "all"


@dataclass(frozen=True, slots=True)
class PathConstruction(Operator):
    """Add to each row the path that consists of these nodes and relations."""

    source: Operator
    path: BoundPath


@dataclass(frozen=True, slots=True)
class Filter(Operator):
    """Keep the rows for which all conditions are true."""

    source: Operator
    conditions: tuple[Expression, ...]


@dataclass(frozen=True, slots=True)
class Require(Operator):
    """Return all rows, or refuse the statement with `message` for the first whose condition isn't true. With
    `needs_row`, it is also refused without rows; the message then has only the `outer_variables` of a subquery."""

    source: Operator
    condition: Expression
    message: Expression
    needs_row: bool
    outer_variables: tuple[Variable, ...]
    span: Span = field(compare=False, repr=False, kw_only=True)


@dataclass(frozen=True, slots=True)
class Eager(Operator):
    """Return the rows of an operator that has a Require in its subplan, and so must not stop early."""

    source: Operator


BARRIERS = (Require, Eager)
"""Operators that read all rows before anything above them runs, even if that needs none. No rule moves anything
across them."""


@dataclass(frozen=True, slots=True)
class OptionalMatch(Operator):
    """Join each row with its rows in `inner`, or with nulls if there are none (OPTIONAL MATCH, OPTIONAL CALL)."""

    source: Operator
    inner: Operator
    variables: tuple[Variable, ...]


@dataclass(frozen=True, slots=True)
class SubqueryApply(Operator):
    """Add to each row whether `inner` has rows for it, how many, or the list of the values of `column`. If
    `is_across_users`, it sees the typed nodes of all users, and only tells whether there are rows."""

    source: Operator
    inner: Operator
    operation: Literal["exists", "count", "collect"]
    variable: Variable
    column: Variable | None = None
    is_across_users: bool = False


@dataclass(frozen=True, slots=True)
class SemiJoin(Operator):
    """Keep the rows whose `node` is in a row of `matches`, or with `is_negated` the others. `matches` is a pattern that
    is matched once for all rows."""

    source: Operator
    matches: Operator
    node: Variable
    is_negated: bool = False


@dataclass(frozen=True, slots=True)
class Apply(Operator):
    """Join each row with its rows in `inner`."""

    source: Operator
    inner: Operator
    variables: tuple[Variable, ...]


@dataclass(frozen=True, slots=True)
class Search(Operator):
    """Join each row with the best `limit` items, best first. `candidates` is the plan of the items to search, and
    `row_filter` restricts them for each row. With `ranks_rows` the rows have the item already; those with the same
    search are ranked together."""

    source: Operator
    variable: Variable
    ranks_rows: bool
    signals: tuple[ir.SearchSignal, ...]
    fusion: ir.Fusion
    candidates: Operator | None
    row_filter: Operator | None
    limit: Expression | None
    score: Variable
    total: Variable | None
    time: ReadTime | None = None


@dataclass(frozen=True, slots=True)
class Unwind(Operator):
    """Join each row with the members of a list."""

    source: Operator
    list: Expression
    variable: Variable


@dataclass(frozen=True, slots=True)
class ProcedureCall(Operator):
    """Join each row with the rows of a procedure. `outputs` are the columns to add, each with its variable."""

    source: Operator
    name: str
    outputs: tuple[tuple[str, Variable], ...]
    time: ReadTime | None = None
    arguments: tuple[Expression, ...] = ()


@dataclass(frozen=True, slots=True)
class Project(Operator):
    """Compute values for each row. They are added to its columns (`keeps_input`) or replace them."""

    source: Operator
    items: tuple[tuple[Variable, Expression], ...]
    keeps_input: bool = False


@dataclass(frozen=True, slots=True)
class Aggregate(Operator):
    """Compute one row for each group. Without keys there is one group, even if there are no rows."""

    source: Operator
    keys: tuple[tuple[Variable, Expression], ...]
    aggregates: tuple[tuple[Variable, ir.AggregateCall], ...]


@dataclass(frozen=True, slots=True)
class Distinct(Operator):
    """Remove duplicate rows, compared by these variables."""

    source: Operator
    variables: tuple[Variable, ...]


@dataclass(frozen=True, slots=True)
class Order(Operator):
    """Sort the rows, or return only the first of the sorted rows."""

    source: Operator
    keys: tuple[ir.Sort, ...]
    first: tuple[Expression, ...] = ()
    """The number of rows needed is the sum of these. Empty: all rows."""


@dataclass(frozen=True, slots=True)
class Page(Operator):
    source: Operator
    skip: Expression | None
    limit: Expression | None


@dataclass(frozen=True, slots=True)
class Union(Operator):
    """Return the rows of all parts. The `part_columns` of each part become `columns` by position."""

    parts: tuple[Operator, ...]
    part_columns: tuple[tuple[Variable, ...], ...]
    columns: tuple[Variable, ...]


@dataclass(frozen=True, slots=True)
class WriteOperator(Operator):
    """Base class of the operators that write. A read request refuses a plan that has one, at its `span`."""

    source: Operator
    span: Span = field(compare=False, repr=False, kw_only=True)


@dataclass(frozen=True, slots=True)
class Write(WriteOperator):
    """Execute each step of the verbs for all rows, then return them with the items and relations that were created."""

    steps: tuple[WriteStep, ...]


@dataclass(frozen=True, slots=True)
class Update(WriteOperator):
    """Read all rows, then execute each updating clause for all of them. The operators above see the changes."""

    clauses: tuple[UpdateClause, ...]


@dataclass(frozen=True, slots=True)
class SchemaChange(WriteOperator):
    """Create or drop a constraint or an index. It is a whole plan."""

    clause: SchemaClause


@dataclass(frozen=True, slots=True)
class TimeScope(Operator):
    """Return the rows of `source`. Its operators read at `time` unless they have a time of their own."""

    source: Operator
    time: ReadTime
