"""The adapter between a runner of openCypher's conformance scenarios, such as `tests.soak.opencypher`, and MemQL.

All scenarios share a temporary tenant with the real stores. Each scenario has its own owner, who does not see the items
of the others. The scenarios are not part of this repository.

The tenant has the default settings and catalog. The adapter compensates for one difference: a statement without RETURN
returns a row of counts in MemQL, and no row in openCypher.
"""

import atexit
import sys
import tempfile
from collections.abc import Mapping
from contextlib import ExitStack
from pathlib import Path
from types import ModuleType
from typing import Any, Self

from engine.database.query.queries import QueryResult, run
from engine.database.query.result import PathState
from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import AddItem, Relate
from engine.model.principal import Principal
from engine.model.state import ItemState, RelationState
from engine.runtime.clock import SystemClock
from engine.tenant.tenant import Tenant
from memql.catalog.catalog import Catalog
from memql.compiler import compile_query
from memql.errors import Problem, Refusal
from memql.planner.operators import WriteOperator
from memql.syntax.lexer import tokenize_leniently
from memql.types.plain_nodes import PLAIN_KIND
from memql.types.temporal import TEMPORAL_TYPES, from_python
from tests.harness.other_engine import ENGINE

ADMIN = Principal("usr_root", admin=True)


class RefusedQueryError(Exception):
    """Raised for a refused query. Has the phase in which it was refused, and the location of the first problem."""

    def __init__(self, problem: Problem, phase: str) -> None:
        super().__init__(f"{problem.code} {problem.message}")
        self.phase = phase
        self.unsupported = problem.code.startswith("Q5")
        if problem.span is not None:
            self.line, self.column = problem.span.line, problem.span.column


class MemQL:
    """The adapter: one process and one tenant with the graphs of all scenarios."""

    name = "memql"
    strict_errors = True
    strict_columns = True

    def __init__(self, value_types: ModuleType | None = None, pattern_store: str = "auto") -> None:
        self._limits = Limits(text_commit_ms=60_000, pattern_store=pattern_store)
        self._tenant: Tenant | None = None
        self._scenarios = 0
        self._principal = ADMIN
        self._runner: Any = value_types or sys.modules.get("tck")
        """The module with the types `Node`, `Rel` and `Path` that the runner compares; by default its module `tck`."""
        self._resources = ExitStack()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self._resources.close()

    def reset(self) -> None:
        """Start with an empty graph, that of a new owner."""
        self._scenarios += 1
        self._principal = Principal(f"usr_{self._scenarios}")

    @property
    def tenant(self) -> Tenant:
        if self._tenant is None:
            folder = self._resources.enter_context(tempfile.TemporaryDirectory())
            tenant = Tenant.open("tck", Path(folder) / "tck", Environment(SystemClock(), self._limits, engine=ENGINE))
            assert isinstance(tenant, Tenant), tenant
            self._tenant = tenant
            self._resources.callback(tenant.close)
            atexit.register(self._resources.close)
        return self._tenant

    @property
    def catalog(self) -> Catalog:
        return self.tenant.catalog_for(self._principal)

    def load(self, scenario: Mapping[str, Any]) -> bool:
        """Record the scenario's graph with the commands that clients use. Return False if one of them is refused."""
        graph = scenario["graph"] or {"nodes": (), "rels": ()}
        ids = {}
        for node in graph["nodes"]:
            item = AddItem(
                kind=PLAIN_KIND, labels=tuple(node["labels"]), properties=self._to_stored_properties(node["props"])
            )
            result = self.tenant.write_sync(item, self._principal)
            if isinstance(result, Refusal):
                return False
            ids[node["id"]] = result.ids[0]
        for relation in graph["rels"]:
            source, target = ids[relation["src"]], ids[relation["dst"]]
            command = Relate(
                source=source,
                kind=relation["type"],
                target=target,
                properties=self._to_stored_properties(relation["props"]),
            )
            if isinstance(self.tenant.write_sync(command, self._principal), Refusal):
                return False
        return True

    def _to_stored_properties(self, properties: Mapping[str, Any]) -> dict[str, Any]:
        """Convert properties to the stored ones. A temporal value is given as the expression that creates it."""
        stored_properties = {}
        for name, value in properties.items():
            if isinstance(value, dict) and "$expr" in value:
                stored_properties[name] = self.evaluate(value["$expr"], {})
            elif value is not None:
                stored_properties[name] = value
        return stored_properties

    def evaluate(self, expression: str, variables: Mapping[str, Any]) -> Any:
        """Return the value of an expression that reads no graph."""
        names = variables.keys() & {token.text for token in tokenize_leniently(expression)}
        bindings = "WITH " + ", ".join(f"${name} AS {name}" for name in names) if names else ""
        parameters = {name: variables[name] for name in names}
        result = run(self.tenant, f"{bindings} RETURN {expression} AS value", parameters, self._principal)
        if isinstance(result, Refusal):
            raise RefusedQueryError(result.problems[0], "run")
        return result.rows[0][0]

    def parse(self, query: str) -> None:
        """Raise an error if the query does not compile."""
        compiled = compile_query(query, self.catalog)
        if isinstance(compiled, Refusal):
            raise RefusedQueryError(compiled.problems[0], "compile")

    def run(self, query: str, params: Mapping[str, Any]) -> tuple[list[str], list[list[Any]]]:
        """Return the names of the columns, and the rows in the runner's types."""
        compiled = compile_query(query, self.catalog)
        if isinstance(compiled, Refusal):
            raise RefusedQueryError(compiled.problems[0], "compile")
        rows = self.run_query(query, params)
        if isinstance(rows, Refusal):
            raise RefusedQueryError(rows.problems[0], "run")
        if isinstance(compiled.plan, WriteOperator):
            return [], []
        return [each.name for each in compiled.columns], [
            [self._to_runner_value(each) for each in row] for row in rows.rows
        ]

    def run_query(self, query: str, params: Mapping[str, Any]) -> QueryResult | Refusal:
        if self._limits.pattern_store == "graph":
            assert self.tenant._workers["graph"].wait(self.tenant.position, 60)  # Otherwise the cache would answer.
        return run(self.tenant, query, params, self._principal)

    def _to_runner_value(self, value: Any) -> Any:
        """Convert a value to the runner's types. Temporal values become text."""
        match value:
            case ItemState():
                return self._runner.Node(frozenset(value.labels), self._to_runner_value(dict(value.properties)))
            case RelationState():
                return self._runner.Rel(value.kind, self._to_runner_value(dict(value.properties)))
            case PathState():
                steps = zip(value.nodes, value.relations, strict=False)
                forward = [relation.source == node.root for node, relation in steps]
                return self._runner.Path(
                    [self._to_runner_value(each) for each in value.nodes],
                    [self._to_runner_value(each) for each in value.relations],
                    forward,
                )
            case list():
                return [self._to_runner_value(each) for each in value]
            case dict():
                return {key: self._to_runner_value(each) for key, each in value.items()}
        return str(from_python(value)) if type(value) in TEMPORAL_TYPES else value
