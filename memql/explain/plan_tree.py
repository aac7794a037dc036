"""Plans for people and programs: a tree with a node for each operator, and the same tree as text.

The node of an operator that reads names its calls of stores, its time and visibility, and whether it filters before a
SEARCH.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from types import MappingProxyType
from typing import Literal

from memql.compiler import CompiledQuery
from memql.explain.expression_text import bound_query_text, name_of
from memql.explain.live_dependencies import describe_footprint
from memql.explain.operator_text import describe_operator, time_text
from memql.explain.store_calls import StoreCall, StoreCalls, fixed_store_calls
from memql.invalidation.footprint import compute_footprint
from memql.ir import Variable
from memql.optimizer.cardinality import Estimate, Estimates
from memql.planner import operators, traversal
from memql.planner.operators import Operator
from memql.syntax.printer import print_tree

Costs = Mapping[int, tuple[int, float]]
"""Rows and seconds of each operator, by its `id()`."""

NOW = "now"
"""The read time of a query that names none: what is known now and true now."""
VISIBILITY = "only what the caller may see"
NO_ESTIMATES: Estimates = MappingProxyType({})
NO_CALLS: StoreCalls = MappingProxyType({})


@dataclass(frozen=True, slots=True)
class PlanNode:
    """An operator of a plan. `role` is its role for the operator above; empty for the source of that one's rows.
    `store_calls` are empty if it only reads its input, or with PROFILE if it never ran. `filtering` says whether it
    filters before a search or after it, and `search_variables` for which variables. `time` and `visibility` are set if
    it reads the tenant. PROFILE sets `rows`, `ms` (the operator alone) and `total_ms` (with all operators below it)."""

    operator: str
    detail: str
    role: str = ""
    store_calls: tuple[StoreCall, ...] = ()
    filtering: Literal["", "pre", "post"] = ""
    search_variables: tuple[str, ...] = ()
    time: str = ""
    visibility: str = ""
    estimated_rows: float | None = None
    reason: str = ""
    rows: int | None = None
    ms: float | None = None
    total_ms: float | None = None
    children: tuple[PlanNode, ...] = ()

    @property
    def engine(self) -> str:
        """The stores that the operator reads, with commas between them."""
        return ", ".join(dict.fromkeys(call.store for call in self.store_calls))

    @property
    def store_query(self) -> str:
        """The subqueries of all calls, one below the other."""
        return "\n".join(call.query for call in self.store_calls if call.query)


def explain_query(
    compiled: CompiledQuery, stage: str = "", costs: Costs | None = None, calls: StoreCalls = NO_CALLS
) -> str:
    """Return the query at a stage as text: parsed (`AST`), bound (`BOUND`) or, by default, the plan. See `plan_tree`
    for the other arguments."""
    match stage:
        case "AST":
            return print_tree(compiled.statement.query)
        case "BOUND":
            return bound_query_text(compiled.query)
    tree = plan_tree(compiled.plan, costs, compiled.estimates, calls)
    lines = [*_lines(tree, 0, with_details=True)]
    if stage == "LIVE":
        lines += ["updated by:", *(f"  {line}" for line in describe_footprint(compute_footprint(compiled.query)))]
    return "\n".join(lines)


def plan_text(operator: Operator) -> str:
    """Return a plan as text, without stores and estimates."""
    return "\n".join(_lines(plan_tree(operator), 0, with_details=False))


# Plans as trees


def plan_tree(
    operator: Operator, costs: Costs | None = None, estimates: Estimates = NO_ESTIMATES, calls: StoreCalls = NO_CALLS
) -> PlanNode:
    """Return a plan as a tree of nodes. `calls` are those of the operators that choose their stores when they run: the
    calls that they made if there are `costs`, else those that they would make now."""
    return _TreeBuilder(costs, estimates, calls).node(operator, "", NOW, ())


@dataclass(frozen=True, slots=True)
class _TreeBuilder:
    costs: Costs | None
    estimates: Estimates
    calls: StoreCalls

    def node(self, operator: Operator, role: str, time: str, searched: tuple[str, ...]) -> PlanNode:
        """`time` is the read time around the operator, `searched` the variables of a SEARCH that it filters for."""
        name, detail = describe_operator(operator)
        time = detail if isinstance(operator, operators.TimeScope) else time
        own_time = (
            operator.time
            if isinstance(
                operator, operators.Scan | operators.Expand | operators.Repeat | operators.PathSearch | operators.Search
            )
            else None
        )
        post_filtered = tuple(map(name_of, _post_filtered_variables(operator)))
        calls = self._store_calls(operator)
        estimate = self.estimates.get(id(operator), Estimate())
        rows, ms, total = self._cost(operator)
        includes_retired = isinstance(operator, operators.Scan) and operator.includes_retired
        return PlanNode(
            name, detail, role, calls,
            filtering="pre" if searched else "post" if post_filtered else "",
            search_variables=searched or post_filtered,
            time=(time_text(own_time) if own_time is not None else time) if calls else "",
            visibility=(f"{VISIBILITY}, including retired items" if includes_retired else VISIBILITY) if calls else "",
            estimated_rows=estimate.rows, reason=estimate.reason,
            rows=rows, ms=ms, total_ms=total,
            children=tuple(self._children(operator, time, searched)),
        )  # fmt: skip

    def _store_calls(self, operator: Operator) -> tuple[StoreCall, ...]:
        if self.costs is not None and id(operator) not in self.costs:
            return ()
        return (*fixed_store_calls(operator), *self.calls.get(id(operator), ()))

    def _children(self, operator: Operator, time: str, searched: tuple[str, ...]) -> Iterator[PlanNode]:
        stores = {call.store for call in self._store_calls(operator)}
        if isinstance(operator, operators.GraphMatch) and stores == {"graph"}:
            return  # The store runs the whole pattern.
        for place, below in traversal.inputs(operator):
            if not isinstance(below, operators.Unit):
                names = searched
                if isinstance(operator, operators.Search) and place in ("candidates", "row_filter"):
                    names = (name_of(operator.variable),)
                yield self.node(below, _input_role(operator, place), time, names)

    def _cost(self, operator: Operator) -> tuple[int | None, float | None, float | None]:
        if self.costs is None:
            return None, None, None
        rows, seconds = self.costs.get(id(operator), (0, 0.0))
        seconds += _sum_early_seconds(self.costs, operator)
        input_seconds = sum(
            self.costs.get(id(part), (0, 0.0))[1] + _sum_early_seconds(self.costs, part)
            for _, part in traversal.inputs(operator)
        )
        return rows, round(max(seconds - input_seconds, 0) * 1000, 3), round(seconds * 1000, 3)


def _sum_early_seconds(costs: Costs, operator: Operator) -> float:
    """Return the time of the barriers below an operator. They have run before its own time was measured."""
    seconds = 0.0
    for name, source in traversal.inputs(operator):
        if name in ("source", "parts") and not isinstance(operator, operators.Update):
            seconds += _sum_early_seconds(costs, source)
            if isinstance(source, operators.BARRIERS):
                seconds += costs.get(id(source), (0, 0.0))[1]
    return seconds


def _input_role(above: Operator, place: str) -> str:
    """Return the role of the input `place` for the operator above it."""
    return _INNER_ROLES.get(type(above), "each row") if place == "inner" else _INPUT_ROLES.get(place, "")


_INPUT_ROLES = {
    "candidates": "pre-filter", "row_filter": "pre-filter of each row", "matches": "once", "tests": "each relation",
}  # fmt: skip
_INNER_ROLES = {
    operators.Repeat: "each repetition", operators.PathSelection: "all matches", operators.Detour: "each path",
}  # fmt: skip


def walk_nodes(node: PlanNode, depth: int = 0) -> Iterator[tuple[int, PlanNode]]:
    """Iterate over the node and all nodes below it, top down, each with its depth."""
    yield depth, node
    for child in node.children:
        yield from walk_nodes(child, depth + 1)


# Trees as text


def _lines(node: PlanNode, depth: int, *, with_details: bool) -> Iterator[str]:
    """`with_details`: with stores, estimates and costs."""
    suffix = f" (post-filter of {', '.join(node.search_variables)})" if node.filtering == "post" else ""
    line = f"{'  ' * depth}{node.operator}{f' {node.detail}' if node.detail else ''}{suffix}"
    yield f"{line:<72}  {_details(node)}".rstrip() if with_details and _details(node) else line
    for call in node.store_calls if with_details else ():
        call_lines = [*([f"{call.store}: {call.reason}"] if call.reason else []), *call.query.splitlines()]
        yield from (f"{'  ' * depth}  | {call_line}" for call_line in call_lines)
    for child in node.children:
        if child.role:
            yield f"{'  ' * (depth + 1)}{child.role}:"
        yield from _lines(child, depth + (2 if child.role else 1), with_details=with_details)


def _details(node: PlanNode) -> str:
    parts = [] if node.rows is None else [f"{node.rows:>9,} rows {node.ms or 0:>9.2f} ms"]
    if node.estimated_rows is not None:
        parts.append(f"about {node.estimated_rows:,.0f} {'row' if node.estimated_rows == 1 else 'rows'}")
    if node.engine:
        parts.append(f"[{node.engine}]")
    return "  ".join([*parts, *([node.reason] if node.reason else [])])


def _post_filtered_variables(operator: Operator) -> Sequence[Variable]:
    """Return the variables of searches below whose results the operator filters."""
    match operator:
        case operators.Filter():
            variables = _searched_variables(operator.source)
        case operators.Expand():
            variables = _searched_variables(operator.source) & {operator.origin, operator.end}
        case _:
            return ()
    return sorted(variables, key=lambda variable: variable.number)


def _searched_variables(operator: Operator) -> set[Variable]:
    """Return the variables that searches below have bound."""
    variables = {operator.variable} if isinstance(operator, operators.Search) else set()
    below = (part for place, part in traversal.inputs(operator) if place == "source")
    return variables.union(*map(_searched_variables, below))
