"""The graph store and its cache return the same rows in the same order, whatever the pattern, its conditions, the
caller and the position of the store."""

import random
from collections.abc import Iterator
from contextlib import closing
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pytest

from engine.database.query.queries import QueryResult, execute
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.environment import Environment
from engine.limits import Limits
from engine.model.catalog_commands import DeclareLabel
from engine.model.commands import (
    AddTask,
    Command,
    EraseItem,
    Relate,
    Remember,
    RetireItem,
    RetireRelation,
    ReviseItem,
    ReviseRelation,
)
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.runtime.clock import SystemClock
from engine.tenant.tenant import Tenant
from memql.compiler import compile_query
from memql.errors import Refusal
from tests.harness.example_counts import Draws, list_seeds
from tests.harness.oracle.comparison import comparable_value
from tests.harness.other_engine import ENGINE, run_tests_with_ladybug
from tests.harness.store_calls import graph_statements, with_limits
from tests.harness.waiting import MAX_SECONDS
from tests.harness.worlds.commands import ADMIN, PEOPLE
from tests.harness.worlds.tenants import VALUES

MIN_ANSWERED_QUERIES = 15
"""So many queries must get rows from the graph store, since two empty results prove nothing."""
TEXTS = (*VALUES["string"], "tea for two", "green tea and a long text", "a\0b", "[1]", '{"a": 1}', "a\\n", " ")
RELATION_KINDS = ("SIMILAR_TO", "ABOUT", "DERIVED_FROM", "SUPPORTS", "EXTENDS")
"""With a table of their own and in the shared one; one of them is lasting."""
TIMES = (datetime(1969, 12, 31, tzinfo=UTC), datetime(2026, 3, 14, 9, 26, 53, 589_793, tzinfo=UTC))
NUMBERS = (0, 1, 2, -1, 0.0, -0.0, 0.25, 0.5, 1.0, 2**53 + 1, 2**63 - 1, -(2**63), 1e300)
ANY_VALUES = (*TEXTS, *NUMBERS, *TIMES, True, None, [], ["tea"])
NODE_PROPERTIES = {
    "Memory": {"text": TEXTS, "category": TEXTS, "importance": NUMBERS},
    "Task": {"title": TEXTS, "priority": NUMBERS, "due_at": TIMES},
}


class RandomTenant:
    """Few items with many relations, so that there are cycles, parallel relations and relations from an item to itself.
    Some of them are changed, retired, erased or private."""

    def __init__(self, tenant: Tenant, rng: random.Random) -> None:
        self.tenant, self.rng = tenant, rng
        self.items: list[str] = []
        self.relations: list[str] = []
        self._write(DeclareLabel(label="Red"), ADMIN)
        for _ in range(12):
            self.add_item()
        for _ in range(50):
            self.add_relation()
        for _ in range(10):
            self.change()

    def _write(self, command: Command, principal: Principal) -> tuple[str, ...]:
        receipt = self.tenant.write_sync(command, principal)
        return receipt.ids[:1] if isinstance(receipt, Receipt) else ()

    def add_item(self) -> None:
        choose = self.rng.choice
        common: dict[str, Any] = {"domain": choose(("user", "organization", "organization"))}
        common["labels"] = choose(((), ("Red",)))
        memory = Remember(
            text=choose(TEXTS), category=choose((None, *TEXTS)), importance=choose((0, 0.25, 1)), **common
        )
        task = AddTask(title=choose(TEXTS), priority=choose((0, 1, 2)), due_at=choose((None, *TIMES)), **common)
        self.items += self._write(choose((memory, memory, task)), choose((*PEOPLE[:2], ADMIN)))

    def add_relation(self) -> None:
        choose = self.rng.choice
        source, target, weight = choose(self.items), choose(self.items), choose((0.0, 0.25, 0.5, 1.0))
        self.relations += self._write(
            Relate(kind=choose(RELATION_KINDS), source=source, target=target, weight=weight), ADMIN
        )

    def change(self, *, may_erase: bool = True) -> None:
        choose = self.rng.choice
        commands = [
            ReviseItem(id=choose(self.items), set={"category": choose(TEXTS), "importance": 0.5}),
            ReviseItem(id=choose(self.items), set={"text": choose(TEXTS)}),
            ReviseRelation(id=choose(self.relations), weight=choose((0.0, 0.5, 1.0))),
            RetireRelation(id=choose(self.relations)),
            choose((RetireItem, RetireItem, EraseItem) if may_erase else (RetireItem,))(id=choose(self.items)),
        ]
        self._write(choose(commands), ADMIN)


class RandomQuery:
    """A pattern of up to three steps with conditions, and the values of its parameters."""

    def __init__(self, rng: random.Random) -> None:
        self._rng = rng
        self.parameters: dict[str, Any] = {}
        self._conditions: list[str] = []
        self._variables: list[str] = []
        pattern = self._node("n0")
        step_count = rng.choice((1, 1, 1, 2, 2, 3))
        for index in range(step_count):
            is_closing = rng.random() < 0.15
            end = f"(n{rng.choice([each[1] for each in self._variables if each[0] == 'n'])})" if is_closing else ""
            pattern += self._relation(f"r{index}", may_repeat=step_count < 3) + (end or self._node(f"n{index + 1}"))
        conditions = rng.sample(self._conditions, min(len(self._conditions), rng.choice((0, 1, 1, 2))))
        where = f" WHERE {rng.choice((' AND ', ' OR ')).join(conditions)}" if conditions else ""
        returned = ", ".join(self._variables)
        ending = rng.choice((returned, returned, f"{returned} SKIP 1 LIMIT 3", "collect(r0), collect(n0)"))
        self.text = f"MATCH {rng.choice(('', '', '', '', 'ACYCLIC '))}{pattern}{where} RETURN {ending}"
        self.parameters = {name: value for name, value in self.parameters.items() if f"${name} " in self.text}

    def _parameter(self, values: tuple[Any, ...], *, is_list: bool = False) -> str:
        name, choices = f"v{len(self.parameters)}", values if self._rng.random() < 0.85 else ANY_VALUES
        self.parameters[name] = self._rng.sample(choices, 2) if is_list else self._rng.choice(choices)
        return f"${name} "

    def _comparison(self, operand: str, values: tuple[Any, ...]) -> str:
        operators = ["=", "<>", "<", ">=", "IN", *(("STARTS WITH", "ENDS WITH", "CONTAINS") if values is TEXTS else ())]
        operator = self._rng.choice(operators)
        value = self._parameter(values, is_list=operator == "IN")
        return self._rng.choice((
            *[f"{operand} {operator} {value}"] * 5, f"{value}> {operand}", f"NOT {operand} {operator} {value}",
            f"{operand} IS NOT NULL",
        ))  # fmt: skip

    def _node(self, name: str) -> str:
        self._variables.append(name)
        kind = self._rng.choice(("", "", "Memory", "Memory", "Task"))
        for property_name, values in NODE_PROPERTIES.get(kind, {}).items():
            self._conditions.append(self._comparison(f"{name}.{property_name}", values))
        self._conditions += [f"{name}:Red"] * (self._rng.random() < 0.3)
        return f"({name}:{kind})" if kind else f"({name})"

    def _relation(self, name: str, *, may_repeat: bool) -> str:
        self._variables.append(name)
        kinds = "|".join(self._rng.sample(RELATION_KINDS, self._rng.choice((0, 1, 2, 2, 3))))
        inside = f"{name}:{kinds}" if kinds else name
        quantifier = self._rng.choice(("", "", "", "{0,1}", "{1,2}", "{0,2}", "{2,3}")) if may_repeat else ""
        if not quantifier:
            self._conditions.append(self._comparison(f"{name}.weight", NUMBERS))
        elif self._rng.random() < 0.4:
            inside += f" WHERE {self._comparison(f'{name}.weight', NUMBERS)}"
        return self._rng.choice(("-[{}]->", "-[{}]->", "<-[{}]-", "-[{}]-")).format(inside) + quantifier


@pytest.fixture(params=list_seeds(2))
def world(tmp_path: Path, request: pytest.FixtureRequest) -> Iterator[RandomTenant]:
    limits = Limits(small_tenant_items=0, graph_gather_ms=3_600_000, graph_delay_ms=3_600_000)
    tenant = Tenant.open("t", tmp_path, Environment(SystemClock(), limits, engine=ENGINE))
    assert isinstance(tenant, Tenant)
    with closing(tenant):
        world = RandomTenant(tenant, random.Random(3 + request.param))
        assert tenant.wait_for_stores(MAX_SECONDS)
        yield world


def compare_stores(world: RandomTenant, count: int, position: int | None = None) -> int:
    """Run random queries for random callers. Return how many the graph store has answered with some rows."""
    answered_count = 0
    for _ in range(count):
        query, principal = RandomQuery(world.rng), world.rng.choice((ADMIN, ADMIN, *PEOPLE[:2]))
        statistics = world.tenant.statistics.statistics(principal, world.tenant.clock.now())
        compiled = compile_query(query.text, world.tenant.catalog, statistics=statistics)
        assert not isinstance(compiled, Refusal), (query.text, compiled)

        def run(view: ReadView, store: str, compiled: Any = compiled, query: RandomQuery = query) -> object:
            result = execute(with_limits(view, pattern_store=store), compiled, query.parameters)
            return comparable_value([*map(list, result.rows)]) if isinstance(result, QueryResult) else result

        with world.tenant.read_view(principal, ReadOptions(as_of=position)) as view, graph_statements() as statements:
            expected = run(view, "cache")
            assert not statements
            assert run(view, "graph") == expected, (query.text, query.parameters, principal, statements)
        answered_count += bool(statements) and expected != ("list",) and not isinstance(expected, Refusal)
    return answered_count


@pytest.mark.slow
def test_store_and_cache_return_the_same_rows_in_the_same_order(world: RandomTenant) -> None:
    """Also while the store is behind the read or ahead of it, and its answer could be wrong."""
    # Ladybug gets only the patterns of one relation, so it needs more queries to answer as many.
    query_count = 50 if world.tenant.stores.graph.joins_relations else 250
    draws = Draws(query_count, answered=MIN_ANSWERED_QUERIES)
    for _ in draws:
        draws.found["answered"] += compare_stores(world, 1)

    for _ in range(4):
        position = world.tenant.position
        world.rng.choice((world.add_item, world.add_relation, lambda: world.change(may_erase=False)))()
        compare_stores(world, 4)
        assert world.tenant.wait_for_stores(MAX_SECONDS)
        compare_stores(world, 4, position)


@pytest.mark.skipif(ENGINE == "ladybug", reason="this process already runs the tests on Ladybug")
@pytest.mark.timeout(600)
@pytest.mark.slow
def test_laws_also_hold_on_ladybug() -> None:
    """Runs in a process of its own, because the two graph engines cannot share one."""
    run_tests_with_ladybug(__file__)
