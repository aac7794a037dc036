"""Compile a query text into a plan: parse, bind, lower and optimize. None of these steps reads a store."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Literal

from memql import ir
from memql.binder.binder import bind
from memql.catalog.catalog import Catalog
from memql.catalog.statistics import UNKNOWN, Statistics
from memql.errors import Problem, Reason, Refusal
from memql.functions import FUNCTIONS
from memql.functions.function import Function
from memql.ir import Variable, visitor
from memql.ir.updates import Transactions
from memql.optimizer.cardinality import Estimates, estimate_plan
from memql.optimizer.rules import OPTIMIZER_RULES, Rule, optimize_plan
from memql.planner import operators, traversal
from memql.planner.lowering import lower
from memql.planner.required_columns import find_unread_scores, required_variables
from memql.syntax import ast
from memql.syntax.parser import parse_statement

Store = Literal["graph", "vectors", "texts"]


_SIGNAL_STORES: Mapping[str, Store] = {"meaning": "vectors", "words": "texts"}
"""The store that each signal of a search reads. Distances in the graph are computed without one."""
_VECTOR_FUNCTIONS = frozenset({"similarity", "sentences", "sentence_labels"})
"""Functions that read stored vectors."""


@dataclass(frozen=True)
class CompiledQuery:
    """A compiled query. It can run any number of times in a tenant with the same catalog. What follows from the plan
    alone is computed once."""

    text: str
    statement: ast.Statement
    query: ir.Query
    plan: operators.Operator
    columns: tuple[Variable, ...]
    statistics: Statistics = UNKNOWN
    """The statistics that the plan was chosen with."""

    @cached_property
    def estimates(self) -> Estimates:
        """The estimate for each operator, by the `id()` of the operator."""
        return estimate_plan(self.plan, self.statistics)

    @property
    def parameters(self) -> tuple[ir.QueryParameter, ...]:
        return self.query.parameters

    @cached_property
    def write_operators(self) -> tuple[operators.WriteOperator, ...]:
        """The operators that write, in the order in which they run."""
        parts = reversed(list(traversal.walk_operators(self.plan)))
        return tuple(part for part in parts if isinstance(part, operators.WriteOperator))

    @property
    def writes(self) -> bool:
        return bool(self.write_operators)

    @property
    def has_transactions(self) -> bool:
        """Whether it writes in several records, with `CALL { … } IN TRANSACTIONS`."""
        return any(isinstance(clause, Transactions) for clause in self.query.parts[0].clauses)

    @cached_property
    def called_functions(self) -> tuple[tuple[Function, int], ...]:
        """The function of each call, with the number of its arguments."""
        calls = (part for part in visitor.walk_ir(self.query) if isinstance(part, ir.Call))
        functions = ((FUNCTIONS.get(call.function.lower()), len(call.arguments)) for call in calls)
        return tuple((function, argument_count) for function, argument_count in functions if function)

    @cached_property
    def is_random(self) -> bool:
        return any(function.is_random for function, _ in self.called_functions)

    @cached_property
    def reads_clock(self) -> bool:
        return any(function.reads_clock(argument_count) for function, argument_count in self.called_functions)

    @property
    def warnings(self) -> tuple[Problem, ...]:
        return self.query.warnings

    @property
    def notices(self) -> tuple[str, ...]:
        """The warnings as text, for the result."""
        return tuple(map(str, self.warnings))

    @cached_property
    def required_columns(self) -> Mapping[int, frozenset[Variable]]:
        """The variables that each operator needs from its inputs, by the `id()` of the operator."""
        columns: dict[int, frozenset[Variable]] = {}
        for identity, variables in required_variables(self.plan, frozenset(self.columns)):
            columns[identity] = columns.get(identity, frozenset()) | variables
        return columns

    @cached_property
    def unread_scores(self) -> frozenset[Variable]:
        """The scores of searches that need not be built."""
        return find_unread_scores(self.plan, frozenset(self.columns))

    @cached_property
    def runtime_cache(self) -> dict[int, object]:
        """A cache for values that the engine derives from an expression and that are the same for every row, by the
        `id()` of the expression."""
        return {}

    @cached_property
    def has_search(self) -> bool:
        return any(isinstance(operator, operators.Search) for operator in traversal.walk_operators(self.plan))

    @cached_property
    def required_stores(self) -> tuple[Store, ...]:
        """The stores that must have reached the position of the read: those that are searched. The graph engine only
        proposes candidates, so it may be ahead or behind."""
        stores: set[Store] = set()
        for operator in traversal.walk_operators(self.plan):
            if isinstance(operator, operators.Search):
                stores |= {
                    _SIGNAL_STORES[signal.method] for signal in operator.signals if signal.method in _SIGNAL_STORES
                }
            for expression in traversal.expressions(operator):
                if any(
                    isinstance(part, ir.Call) and part.function in _VECTOR_FUNCTIONS
                    for part in visitor.subexpressions(expression)
                ):
                    stores.add("vectors")
        return tuple(sorted(stores))


def compile_query(
    text: str, catalog: Catalog, rules: Sequence[Rule] = OPTIMIZER_RULES, statistics: Statistics = UNKNOWN
) -> CompiledQuery | Refusal:
    """Compile the query for a tenant with that catalog, or return all problems of the text."""
    statement = parse_statement(text)
    if isinstance(statement, Refusal):
        return statement
    try:
        query = bind(statement, catalog, text)
        if isinstance(query, Refusal):
            return query
        return CompiledQuery(
            text, statement, query, optimize_plan(lower(query), rules, statistics), query.parts[0].columns, statistics
        )
    except RecursionError:
        return nesting_refusal()


def nesting_refusal() -> Refusal:
    """Return the refusal for a query that exhausts Python's stack although it keeps every single limit."""
    problem = Problem("Q401", "the query is nested too deeply", hint="split it into parts with WITH")
    return Refusal(Reason.LIMIT, (problem,))
