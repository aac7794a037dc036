"""Patterns and queries for the laws of queries, and tenants of generated commands on which to run them."""

import tempfile
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from hypothesis import HealthCheck, settings
from hypothesis import strategies as st

from engine.database.query.queries import QueryResult, execute
from engine.database.read.read_view import ReadView
from engine.environment import Environment
from engine.limits import Limits
from engine.model.record_format import Receipt
from engine.model.state import ItemState
from engine.runtime.clock import SystemClock
from engine.tenant.tenant import Tenant
from memql.catalog.statistics import UNKNOWN, Statistics
from memql.compiler import CompiledQuery
from memql.errors import Refusal
from memql.optimizer.rules import OPTIMIZER_RULES, Rule
from tests.harness.example_counts import count_examples
from tests.harness.oracle.comparison import compile_question
from tests.harness.stored_kinds import write_any
from tests.harness.worlds.commands import ADMIN, PEOPLE, CommandGenerator, Step

laws = settings(
    max_examples=count_examples(25),
    deadline=None,
    suppress_health_check=[HealthCheck.too_slow, HealthCheck.data_too_large],
)

PRINCIPALS = (*PEOPLE, ADMIN)


@contextmanager
def open_world(steps: Sequence[Step]) -> Iterator[Tenant]:
    with tempfile.TemporaryDirectory() as folder:
        tenant = Tenant.open("t", Path(folder) / "t", Environment(SystemClock(), Limits()))
        assert isinstance(tenant, Tenant)
        try:
            generator = CommandGenerator(with_erasures=False)
            for step in steps:
                command, principal = generator.create_command(step)
                receipt = write_any(tenant, command, principal)
                if isinstance(receipt, Receipt):
                    generator.add_ids(command, receipt.ids)
            yield tenant
        finally:
            tenant.close()


@dataclass(frozen=True)
class ChainPattern:
    """A chain of nodes and relations. Each node can have kinds and a condition, each relation a direction and kinds."""

    kinds: tuple[tuple[str, ...], ...]
    conditions: tuple[str, ...]
    relation_steps: tuple[tuple[str, tuple[str, ...]], ...]
    same_nodes: tuple[int, int] | None

    @property
    def names(self) -> list[str]:
        """The variables of the nodes. The two `same_nodes` have the same variable."""
        names = [f"n{index}" for index in range(len(self.kinds))]
        if self.same_nodes and self.same_nodes[0] < len(names) and self.same_nodes[1] < len(names):
            names[self.same_nodes[1]] = names[self.same_nodes[0]]
        return names

    @property
    def text(self) -> str:
        names, pattern = self.names, ""
        for index, name in enumerate(names):
            if index:
                direction, kinds = self.relation_steps[index - 1]
                relation = f"[r{index}{':' + '|'.join(kinds) if kinds else ''}]"
                pattern += {"out": f"-{relation}->", "in": f"<-{relation}-", "any": f"-{relation}-"}[direction]
            pattern += f"({name}{':' + '|'.join(self.kinds[index]) if self.kinds[index] else ''})"
        conditions = [
            condition.replace("X", name) for condition, name in zip(self.conditions, names, strict=True) if condition
        ]
        columns = [f"{name}.id AS {name}" for name in dict.fromkeys(names)]
        columns += [f"r{index}.id AS r{index}" for index in range(1, len(names))]
        return (
            f"MATCH {pattern}{' WHERE ' + ' AND '.join(conditions) if conditions else ''} RETURN {', '.join(columns)}"
        )


def _number_property(item: ItemState, name: str) -> float:
    value = item.properties.get(name)
    return value if isinstance(value, int | float) else -1.0


CONDITIONS: dict[str, Callable[[ItemState], bool]] = {
    "": lambda item: True,
    "X.importance >= 0.5": lambda item: _number_property(item, "importance") >= 0.5,
    "X.importance IS NULL": lambda item: item.properties.get("importance") is None,
    "X.text CONTAINS 'tea'": lambda item: "tea" in str(item.properties.get("text", "")),
    "X.priority = 2": lambda item: item.properties.get("priority") == 2,
    "X.status = 'open'": lambda item: item.properties.get("status") == "open",
    "X.version > 1": lambda item: item.version > 1,
    "X.domain IN ['organization', 'agent']": lambda item: item.domain in ("organization", "agent"),
}
PATTERNS = st.integers(1, 3).flatmap(
    lambda size: st.builds(
        ChainPattern,
        st.tuples(*[st.lists(st.sampled_from(["Memory", "Event", "Entity", "Goal", "Task"]), max_size=2, unique=True)
                    .map(tuple)] * size),
        st.tuples(*[st.sampled_from(sorted(CONDITIONS))] * size),
        st.tuples(*[st.tuples(st.sampled_from(["out", "in", "any"]), st.lists(st.sampled_from(
            ["ABOUT", "SIMILAR_TO", "DERIVED_FROM", "DEPENDS_ON", "PART_OF", "SUPERSEDES"]), max_size=2, unique=True)
            .map(tuple))] * (size - 1)),
        st.one_of(st.none(), st.sampled_from([(0, 1), (0, 2), (1, 2)])),
    )
)  # fmt: skip


def run_query(
    view: ReadView, text: str, rules: Sequence[Rule] = OPTIMIZER_RULES, statistics: Statistics = UNKNOWN
) -> Counter[str]:
    """Return the rows as text, each with its count."""
    return execute_query(view, compile_valid_query(view, text, rules, statistics))


def compile_valid_query(
    view: ReadView, text: str, rules: Sequence[Rule], statistics: Statistics = UNKNOWN
) -> CompiledQuery:
    """Compile a query that is valid at least with an open catalog."""
    compiled = compile_question(text, view.catalog, rules, statistics)
    assert not isinstance(compiled, Refusal), compiled
    return compiled


def execute_query(view: ReadView, compiled: CompiledQuery) -> Counter[str]:
    result = execute(view, compiled, {})
    assert isinstance(result, QueryResult), result
    return Counter(map(repr, result.rows))


RULE_TEST_QUERIES = (
    "MATCH (a)-[r*1..2]->(b) RETURN a.id AS a, b.id AS b, [x IN r | x.id] AS r",
    "MATCH (a:Memory)-[*0..2]-(b) RETURN a.id AS a, b.id AS b",
    "MATCH p = (a)-[:DERIVED_FROM|ABOUT*1..]->(b:Event) RETURN [n IN nodes(p) | n.id] AS ids",
    "MATCH (m:Memory) OPTIONAL MATCH (m)-[r:ABOUT]->(x) WHERE x.domain = m.domain RETURN m.id AS m, x.id AS x",
    "MATCH (m:Memory) WHERE (m)-->() AND NOT (m)<--(:Memory) RETURN m.id AS m",
    "MATCH (m) WHERE COUNT { (m)--() } > 1 RETURN m.kind AS kind, count(*) AS n",
    "MATCH (m:Memory) WITH m.domain AS d, collect(m) AS ms UNWIND ms AS m MATCH (m)-->(x) RETURN d, m.id AS m, x.id",
    "MATCH (a) MATCH (a)-->(b) MATCH (b)-->(c) RETURN a.id AS a, b.id AS b, c.id AS c",
    "MATCH (a)-->(b), (b)<--(c) WHERE a.id < c.id RETURN a.id AS a, c.id AS c",
    "MATCH (b:Event) MATCH (a:Memory)-[:DERIVED_FROM]->(b) RETURN a.id AS a, b.id AS b",
    "MATCH (m:Memory) WHERE m.importance > 0.2 RETURN m.text AS t, count(*) AS n ORDER BY n DESC, t SKIP 1 LIMIT 3",
    "MATCH (m) RETURN DISTINCT m.kind AS kind ORDER BY kind LIMIT 3 UNION MATCH (g:Goal) RETURN g.title AS kind",
    "MATCH (m:Memory) RETURN m.id AS m, [(m)-[r]->(x) WHERE x.domain = m.domain | [r.id, x.id]] AS there",
    "MATCH (m:Memory) WHERE EXISTS { MATCH (m)--(x) WITH x.kind AS kind, count(*) AS n WHERE n > 1 } RETURN m.id AS m",
    "MATCH (m:Memory) CALL (m) { MATCH (m)-->(x) RETURN x ORDER BY x.id LIMIT 1 } MATCH (x)--(y) RETURN x.id, y.id",
    "MATCH (m) WITH collect(m) AS ms RETURN [m IN ms WHERE (m)-->() | COUNT { (m)--() }] AS n",
    "MATCH (t:Task {priority: 2}) WHERE t.status = 'open' RETURN t.id AS t UNION ALL MATCH (t:Goal) RETURN t.id AS t",
    "SEARCH m:Memory MATCHES 'tea stone lamp' WHERE m.importance > 0.2 AND (m)--() LIMIT 3 RETURN m.id AS m, score(m)",
    "MATCH (a) SEARCH m NEAR a WITHIN 2 WHERE m <> a AND NOT (a)-->(m) LIMIT 2 RETURN a.id AS a, m.id AS m, rank(m)",
    "MATCH (a:Memory)--(x) SEARCH x MATCHES 'tea river', NEAR a WITHIN 1 FUSE rrf LIMIT 2 RETURN a.id AS a, x.id AS x",
    "MATCH (a) WHERE EXISTS { SEARCH m MATCHES 'tea' WHERE (m)--(a) RETURN m } RETURN a.id AS a",
)
