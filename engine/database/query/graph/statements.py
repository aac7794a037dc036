"""The Cypher subqueries of patterns and scans. They return numbers, whose visibility is decided outside.

A chain becomes one pattern of fixed length for each of its lengths, joined by UNION ALL. Kùzu's own chains take ten
milliseconds or more even on four nodes, and lose the empty chain at a node with a relation to itself (0.11.3).
"""

import itertools
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from engine.database.projections.graph import cypher
from engine.database.query.graph.conditions import ConditionWriter, Element, EngineValue
from memql import ir
from memql.catalog.statistics import Statistics
from memql.ir import Expression, Variable
from memql.optimizer.graph_engine import step_lengths
from memql.planner.operators import Expand, Filter, GraphMatch, Scan
from memql.types.graph_values import Datum

_MAX_TESTED_SHARE = 0.5
"""The kind of a node after the start is tested only if at most this share of the items has it: a test costs a join."""


@dataclass(frozen=True, slots=True)
class Statement:
    """A statement with its parameters. `conditions` are those of the query by which it narrows the rows."""

    text: str
    parameters: Mapping[str, EngineValue]
    conditions: tuple[Expression, ...]


def scan_statement(operator: Scan, values: Mapping[str, Datum]) -> Statement:
    """Return the statement for the dense ids of the items that may have the values of `operator.equals`."""
    assert operator.kinds
    writer, elements = ConditionWriter(values), {operator.variable: Element("n", True, operator.kinds)}
    tests, conditions = [writer.kind_test("n", operator.kinds)], []
    for name, value in operator.equals:
        column = ir.Property(ir.local(operator.variable), name, type=value.type)
        condition = ir.Comparison("=", column, value, type=value.type)
        if test := writer.write(condition, elements):
            tests.append(test)
            conditions.append(condition)
    return Statement(f"MATCH (n:Node) WHERE {' AND '.join(tests)} RETURN n.dense", writer.parameters, tuple(conditions))


def pattern_statement(
    operator: GraphMatch, values: Mapping[str, Datum], statistics: Statistics, max_rows: int, *, with_conditions: bool
) -> Statement:
    """Return the statement for the matches of a pattern, at most `max_rows` for each combination of lengths.

    Its first column is the root of the start. Each step follows with as many columns as it may have relations: their
    row numbers in the order in which they are followed, then zeros. A match may use a relation twice, and is returned
    twice if it has a relation from a node to itself without a direction.
    """
    writer = ConditionWriter(values)
    variants = [
        _Variant(operator, lengths, writer, statistics, with_conditions=with_conditions)
        for lengths in itertools.product(*(step_lengths(expand.step) for expand in operator.expands))
    ]
    text = "\nUNION ALL\n".join(variant.text(max_rows) for variant in variants)
    return Statement(text, writer.parameters, tuple(variants[-1].conditions))


class _Variant:
    """A pattern in which each step has a fixed number of relations."""

    def __init__(
        self,
        operator: GraphMatch,
        lengths: Sequence[int],
        writer: ConditionWriter,
        statistics: Statistics,
        *,
        with_conditions: bool,
    ) -> None:
        self._writer, self._statistics, self._with_conditions = writer, statistics, with_conditions
        self._paths = ["(n0:Node)"]
        self._tests: list[str] = []
        self._columns = ["n0.root"]
        self._elements: dict[Variable, Element] = {}
        self._relation_count = 0
        self.conditions: list[Expression] = []
        self._bind_node(operator.scan.variable, "n0", operator.scan.kinds)
        for expand, length in zip(operator.expands, lengths, strict=True):
            self._add_step(expand, length)
        for part in operator.parts:
            for condition in part.conditions if isinstance(part, Filter) else ():
                self._add_condition(condition, self._elements)

    def text(self, max_rows: int) -> str:
        where = f"\nWHERE {' AND '.join(self._tests)}" if self._tests else ""
        columns = ", ".join(f"{column} AS c{index}" for index, column in enumerate(self._columns))
        return f"MATCH {', '.join(self._paths)}{where}\nRETURN {columns} LIMIT {max_rows}"

    def _bind_node(self, variable: Variable, name: str, kinds: frozenset[str] | None) -> None:
        self._elements[variable] = Element(name, True, kinds)
        if kinds and (name == "n0" or self._statistics.fraction(kinds) <= _MAX_TESTED_SHARE):
            self._tests.append(self._writer.kind_test(name, kinds))

    def _add_step(self, expand: Expand, length: int) -> None:
        step, node = expand.step, self._elements[expand.origin].name
        for _ in range(length):
            relation, node = self._add_relation(expand, node)
            if step.repetition is None:
                self._elements[step.variable] = relation
            elif step.element is not None and step.element_condition is not None:
                self._add_condition(step.element_condition, {step.element: relation})
        self._columns += ["0"] * (step_lengths(step).stop - 1 - length)
        if not expand.end_is_bound:
            self._bind_node(expand.end, node, expand.kinds)
        elif (end := self._elements[expand.end].name) != node:
            # For a closed cycle Kùzu intersects neighbours, and then returns parallel relations only once (0.11.3).
            self._tests.append(f"{node}.root = {end}.root")

    def _add_relation(self, expand: Expand, origin: str) -> tuple[Element, str]:
        """Add a relation from a node to a new one. Return the relation, and the name of the new node."""
        name, end = f"r{self._relation_count}", f"n{self._relation_count + 1}"
        kinds = expand.step.kinds or ()
        tables = "|".join(map(cypher.quote, dict.fromkeys(map(cypher.table_of, kinds))))
        left, right = "<-" if expand.direction == "in" else "-", "->" if expand.direction == "out" else "-"
        path = f"{left}[{name}{':' if tables else ''}{tables}]{right}({end}:Node)"
        if origin == f"n{self._relation_count}":
            self._paths[-1] += path
        else:
            self._paths.append(f"({origin}){path}")
        # Only the shared table has the column. Among other tables, Ladybug doesn't read it as null (0.22).
        if kinds and cypher.DEDICATED_TABLES.isdisjoint(kinds):
            self._tests.append(self._writer.kind_test(name, set(kinds)))
        self._columns.append(f"{name}.row")
        self._relation_count += 1
        return Element(name, False), end

    def _add_condition(self, condition: Expression, elements: Mapping[Variable, Element]) -> None:
        if self._with_conditions and (test := self._writer.write(condition, elements)):
            self._tests.append(test)
            self.conditions.append(condition)
