"""Read times on random data.

A time on each clause gives the same rows as the time on the whole query, and results AS OF a past time do not change.
Histories are compared with a simple reference implementation over all versions.
"""

import itertools
import tempfile
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import pytest
from hypothesis import HealthCheck, example, given, settings
from hypothesis import strategies as st

from engine.database.query.operators import scan
from engine.database.query.queries import QueryResult, run
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.environment import Environment
from engine.limits import Limits
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.model.state import ItemState, RelationState
from engine.runtime.clock import SystemClock
from engine.tenant.tenant import Tenant
from memql.types.values import instant, iso
from tests.harness.example_counts import count_examples
from tests.harness.oracle.oracle import History
from tests.harness.oracle.valid_time import existence_start
from tests.harness.stored_kinds import write_any
from tests.harness.waiting import MAX_SECONDS
from tests.harness.worlds.commands import ADMIN, EPOCH, PEOPLE, STEPS, CommandGenerator, Step

laws = settings(
    max_examples=count_examples(20),
    deadline=None,
    suppress_health_check=[HealthCheck.too_slow, HealthCheck.data_too_large],
)
PRINCIPALS = (*PEOPLE, ADMIN)
KINDS_WITH_RETIRED_TARGETS = ("DERIVED_FROM", "SUPERSEDES")
DAY = 86_400_000_000
FIRST_VALID_TIME = int(EPOCH.timestamp() * 1_000_000)
"""The earliest start of valid time in the random data, in microseconds."""


@pytest.fixture(autouse=True, scope="module")
def use_graph_store() -> Iterator[None]:
    """Query the graph store even if there are few items."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(scan, "MIN_GRAPH_SCAN_ITEMS", 0)
        yield


@dataclass(frozen=True)
class TenantWithTimes:
    """A tenant with random data, and a time after each of its records."""

    tenant: Tenant
    times: list[int]

    def time_at(self, index: int) -> int:
        return self.times[index % len(self.times)]


@contextmanager
def open_world(steps: Sequence[Step], *, with_erasures: bool = False) -> Iterator[TenantWithTimes]:
    with tempfile.TemporaryDirectory() as folder:
        limits = Limits(text_commit_ms=0, graph_gather_ms=0)
        tenant = Tenant.open("t", Path(folder) / "t", Environment(SystemClock(), limits))
        assert isinstance(tenant, Tenant)
        try:
            generator, times = CommandGenerator(with_erasures=with_erasures), [tenant.clock.now()]
            for step in steps:
                command, principal = generator.create_command(step)
                receipt = write_any(tenant, command, principal)
                if isinstance(receipt, Receipt):
                    generator.add_ids(command, receipt.ids)
                    times.append(tenant.clock.now())
            assert tenant.wait_for_stores(MAX_SECONDS)  # Otherwise a search reads the position of its slowest store.
            yield TenantWithTimes(tenant, times)
        finally:
            tenant.close()


def run_query(tenant: Tenant, text: str, principal: Principal, **params: Any) -> Counter[str]:
    """Return the rows as text, each with its count."""
    result = run(tenant, text, params, principal)
    assert isinstance(result, QueryResult), (text, result)
    return Counter(map(repr, result.rows))


QUERIES = (
    "MATCH (m:Memory){T} RETURN m, m.text, tx_to(m), valid_to(m)",
    "MATCH (m){T} WHERE m.domain = 'organization' RETURN m.kind AS kind, count(*) AS n, max(recorded_at(m)) AS last",
    "MATCH (m:Memory|Task {priority: 2}){T} RETURN m",
    "MATCH (a)-[r]->(b){T} RETURN a, r, b, tx_to(r)",
    "MATCH (a)-[r:DERIVED_FROM|SUPERSEDES]-(b){T} WHERE a.version > 0 RETURN a, r, b",
    "MATCH p = (a:Memory)-[*1..2]-(b){T} RETURN [n IN nodes(p) | n.id] AS ids, [x IN relationships(p) | x.id] AS rs",
    "MATCH (a)-->(b)-->(c){T} WHERE a <> c RETURN a, b, c",
    "MATCH (m:Memory){T} WHERE EXISTS { (m)-->(x) } AND COUNT { MATCH (m)--() } < 4 RETURN m, m.text",
    "MATCH (a:Memory){T} MATCH (a)-[r]-(b){T} RETURN a, r, b",
    "MATCH (m:Memory){T} OPTIONAL MATCH (m)-[r:ABOUT]->(x){T} RETURN m, r, x",
    "MATCH (m:Memory){T} CALL (m) { MATCH (m)-->(x){T} RETURN x } RETURN m.id AS m, x",
    "SEARCH m:Memory MATCHES 'tea river stone'{T} LIMIT 50 RETURN m, m.text",
    "SEARCH m:Memory SIMILAR TO [1.0, 2.0, 0.5, 0.5]{T} WHERE m.importance IS NOT NULL LIMIT 50 RETURN m, m.text",
    "MATCH (m:Memory){T} RETURN [v IN history(m) | [v.version, tx_from(v), tx_to(v)]] AS versions, provenance(m) AS p",
    "MATCH (a)-[r]->(b){T} RETURN startNode(r).id AS a, endNode(r).version AS b, changed_by(r) AS by",
)
"""Queries with a placeholder `{T}` wherever a clause can have a read time."""
QUERIES_WITHOUT_HISTORY = (
    "MATCH ((a)-[r]->(b)){1,2}(c){T} RETURN [x IN a | x.version] AS a, [x IN r | tx_to(x)] AS r, c.id AS c",
    "MATCH p = ANY SHORTEST (a:Memory)-[:ABOUT|SIMILAR_TO]-{1,3}(b){T} RETURN a.id AS a, b.id AS b, length(p) AS n",
    "MATCH p = ALL SHORTEST (a:Memory)-->{1,3}(b){T} RETURN [n IN nodes(p) | [n.id, n.version]] AS nodes",
    "MATCH (a){T} MATCH p = shortestPath((a)-[*..3]-(b)){T} RETURN a.id AS a, b.id AS b, length(p) AS n",
    "MATCH ACYCLIC (a)-->{1,3}(b){T} RETURN a.id AS a, a.version AS v, b.id AS b, b.version AS u",
    "MATCH (e:Entity){T} SEARCH m:Memory MATCHES 'tea', NEAR e WITHIN 2{T} LIMIT 20 RETURN e.id AS e, m.id AS m",
)
"""Queries that cannot have a WITH HISTORY."""
READ_TIMES = (
    " AS OF $t",
    " VALID AT $v",
    " VALID DURING $v TO $w",
    " WITH HISTORY",
    " AS OF $t VALID AT $v",
    " AS OF $t VALID DURING {from: $v, to: $w} WITH HISTORY",
    " AS OF $t WITH HISTORY",
)


@laws
@given(STEPS, st.integers(0, 3), st.integers(0, 1_000), st.sampled_from(READ_TIMES))
@pytest.mark.slow
def test_time_on_each_clause_equals_the_time_on_the_query(
    steps: list[Step], principal_index: int, time_index: int, read_time: str
) -> None:
    """Also for relations, paths, subqueries in WHERE, and functions of the results."""
    with open_world(steps, with_erasures=True) as world:
        moments = {
            "t": world.time_at(time_index),
            "v": FIRST_VALID_TIME + time_index % 400 * DAY,
            "w": FIRST_VALID_TIME + time_index % 400 * DAY + 3 * DAY,
        }
        params = {name: instant(microseconds) for name, microseconds in moments.items()}
        for text in QUERIES if "HISTORY" in read_time else (*QUERIES, *QUERIES_WITHOUT_HISTORY):
            query_with_one_time = f"{read_time.strip()} {text.replace('{T}', '')}"
            query_with_clause_times = text.replace("{T}", read_time)
            used_params = {name: value for name, value in params.items() if f"${name}" in query_with_clause_times}
            rows = run_query(world.tenant, query_with_clause_times, PRINCIPALS[principal_index], **used_params)
            assert rows == run_query(world.tenant, query_with_one_time, PRINCIPALS[principal_index], **used_params), (
                text,
                read_time,
            )


PAST_QUERIES = (
    "VALID AT $v MATCH (m) RETURN m.id AS id, m.text AS text, m.version AS v, tx_to(m) AS ended",
    "VALID AT $v MATCH (a)-[r]->(b) RETURN a.id AS a, r.id AS r, r.weight AS w, b.id AS b, b.version AS v",
    "VALID DURING $v TO $w MATCH (m:Memory) RETURN m.id AS id, COUNT { (m)--() } AS n, size(history(m)) AS versions",
    "MATCH (m:Memory) WITH HISTORY RETURN m.id AS id, m.version AS v, tx_from(m) AS began, tx_to(m) AS ended",
    "MATCH (a)-[r]-(b) WITH HISTORY RETURN a.id AS a, a.version AS v, r.id AS r, b.id AS b, tx_to(r) AS ended",
)


@laws
@given(STEPS, st.integers(0, 3), st.integers(0, 1_000))
@pytest.mark.slow
def test_results_as_of_a_past_time_do_not_change(steps: list[Step], principal_index: int, time_index: int) -> None:
    """Neither the facts nor the histories of that time, whatever is written afterwards."""
    principal, earlier_step_count = PRINCIPALS[principal_index], 1 + time_index % max(1, len(steps))
    with open_world(steps[:earlier_step_count]) as world:
        moments = {
            "v": instant(FIRST_VALID_TIME + time_index % 400 * DAY),
            "w": instant(FIRST_VALID_TIME + (time_index % 400 + 4) * DAY),
        }
        params_by_query = {
            text: {name: value for name, value in moments.items() if f"${name}" in text} for text in PAST_QUERIES
        }
        earlier_rows = {
            text: run_query(world.tenant, text, principal, **params) for text, params in params_by_query.items()
        }
        time, generator = instant(world.times[-1]), CommandGenerator(with_erasures=False)
        generator.items = [item.id for item in first_versions(world.tenant)]
        for step in steps[earlier_step_count:] * 2:
            command, writer = generator.create_command(step)
            receipt = write_any(world.tenant, command, writer)
            if isinstance(receipt, Receipt):
                generator.add_ids(command, receipt.ids)
        for text, params in params_by_query.items():
            assert run_query(world.tenant, f"AS OF $t {text}", principal, t=time, **params) == earlier_rows[text], text


def first_versions(tenant: Tenant) -> list[ItemState]:
    """Return the first version of each item."""
    items = tenant.read_sync(lambda view: list(view.index.items(range(1, view.scope.count)).values()), ADMIN)
    assert isinstance(items, list)
    return [item for item in items if item.version == 1]


# History: a reference implementation over all versions


@dataclass(frozen=True)
class VisibleVersions:
    """All versions that a principal may see at a position. `valid` is the queried span of valid time; None for any."""

    items: dict[int, list[ItemState]]
    relations: list[RelationState]
    valid: tuple[int, int] | None

    def matches_valid_time(self, version: ItemState | RelationState) -> bool:
        return self.valid is None or (existence_start(version) < self.valid[1] and version.valid_to > self.valid[0])


def visible_versions(view: ReadView, principal: Principal, valid: tuple[int, int] | None) -> VisibleVersions:
    item_versions = view.index.items(range(1, view.scope.count)).values()
    items = {first.root: view.history(first.id) for first in item_versions if first.version == 1}
    relations = [
        relation if relation.died <= view.position else replace(relation, died=2**62)
        for relation in History.load(view).relations
        if relation.born <= view.position and items[relation.source] and items[relation.target]
    ]
    return VisibleVersions(items, relations, valid)


def overlap(*states: ItemState | RelationState) -> bool:
    """Return whether there was a time at which all of these versions were current."""
    return max(state.born for state in states) < min(state.died for state in states)


def relation_rows(versions: VisibleVersions, kinds: Sequence[str]) -> Counter[str]:
    """Return the expected rows of (a)-[r]->(b): each version of a relation with the versions of its ends. All three
    must have been current at the same time, and must match the valid time. The target of a DERIVED_FROM or SUPERSEDES
    may be of any time."""
    rows: Counter[str] = Counter()
    for relation in versions.relations:
        if (kinds and relation.kind not in kinds) or not versions.matches_valid_time(relation):
            continue
        for source, target in itertools.product(versions.items[relation.source], versions.items[relation.target]):
            has_retired_targets = relation.kind in KINDS_WITH_RETIRED_TARGETS
            ends = [source] if has_retired_targets else [source, target]
            if overlap(relation, *ends) and all(map(versions.matches_valid_time, ends)):
                rows[repr((source.id, source.version, relation.id, relation.weight, target.id, target.version))] += 1
    return rows


def chain_rows(versions: VisibleVersions, kinds: Sequence[str]) -> Counter[str]:
    """Return the expected rows of (a)-[r]->(b)-[s]->(c), for kinds whose targets must be current."""
    rows: Counter[str] = Counter()
    relations = [
        relation for relation in versions.relations if relation.kind in kinds and versions.matches_valid_time(relation)
    ]
    for first, second in itertools.product(relations, relations):
        if first.target != second.source or first.id == second.id:
            continue
        for nodes in itertools.product(*(versions.items[root] for root in (first.source, first.target, second.target))):
            if overlap(first, second, *nodes) and all(map(versions.matches_valid_time, nodes)):
                ids = [*(node.id for node in nodes), first.id, second.id]
                rows[repr((*(node.version for node in nodes), *ids))] += 1
    return rows


@example([(0, 0, 0, 0), (48, 0, 1, 0), (92, 0, 0, 0)], 0, 1_000, False)  # A relation to an event that is erased.
@laws
@given(STEPS, st.integers(0, 3), st.integers(0, 1_000), st.booleans())
@pytest.mark.slow
def test_history_has_a_row_for_each_combination_of_overlapping_versions(
    steps: list[Step], principal_index: int, time_index: int, has_valid_time: bool
) -> None:
    """For any principal, as of any time, and with or without a valid time."""
    principal = PRINCIPALS[principal_index]
    with open_world(steps, with_erasures=True) as world:
        time, position = world.time_at(time_index), world.tenant.position_at(world.time_at(time_index))
        begin = FIRST_VALID_TIME + time_index % 400 * DAY
        valid = (begin, begin + 10 * DAY) if has_valid_time else None
        versions = world.tenant.read_sync(
            lambda view: visible_versions(view, principal, valid), principal, ReadOptions(as_of=position, valid_at=None)
        )
        assert isinstance(versions, VisibleVersions)
        valid_during = (
            f" VALID DURING datetime'{iso(begin)}' TO datetime'{iso(begin + 10 * DAY)}'" if has_valid_time else ""
        )
        read_time = f"AS OF datetime'{iso(time)}'{valid_during} WITH HISTORY"
        expected_rows: dict[str, Counter[str]] = {
            f"MATCH (a) {read_time} RETURN a.id AS a, a.version AS v, tx_to(a) IS NULL AS current": Counter(
                repr((item.id, item.version, item.died > position))
                for item_versions in versions.items.values()
                for item in item_versions
                if versions.matches_valid_time(item)
            ),
            f"MATCH (a)-[r]->(b) {read_time} "
            "RETURN a.id AS a, a.version AS v, r.id AS r, r.weight AS w, b.id AS b, b.version AS u": relation_rows(
                versions, ()
            ),
            f"MATCH (b)<-[r:DERIVED_FROM|SUPERSEDES]-(a) {read_time} "
            "RETURN a.id AS a, a.version AS v, r.id AS r, r.weight AS w, b.id AS b, b.version AS u": relation_rows(
                versions, KINDS_WITH_RETIRED_TARGETS
            ),
            f"MATCH (a)-[r:ABOUT|SIMILAR_TO]->(b)-[s:ABOUT|SIMILAR_TO]->(c) {read_time} RETURN a.version AS v, "
            "b.version AS u, c.version AS w, a.id AS a, b.id AS b, c.id AS c, r.id AS r, s.id AS s": chain_rows(
                versions, ("ABOUT", "SIMILAR_TO")
            ),
            f"MATCH (a)-[r:ABOUT|SIMILAR_TO*2]->(c), (a)-[r2:ABOUT|SIMILAR_TO]->(b) {read_time} "
            "WHERE r2 = head(r) RETURN 1 AS one": Counter(),
        }
        for text, expected in expected_rows.items():
            assert run_query(world.tenant, text, principal) == expected, text


@laws
@given(STEPS, st.integers(0, 3), st.integers(0, 398), st.integers(1, 6))
def test_valid_during_equals_the_union_of_its_days(
    steps: list[Step], principal_index: int, day: int, days: int
) -> None:
    """Valid times start and end at full days here, so the first moment of a day represents all of it."""
    principal = PRINCIPALS[principal_index]
    with open_world(steps) as world:
        begin, end = FIRST_VALID_TIME + day * DAY, FIRST_VALID_TIME + (day + days) * DAY
        text = "MATCH (m) {T} RETURN m.id AS id, m.version AS v"
        valid_during = f"VALID DURING datetime'{iso(begin)}' TO datetime'{iso(end)}'"
        rows = run_query(world.tenant, text.replace("{T}", valid_during), principal)
        daily_rows: set[str] = set()
        for moment in range(begin, end, DAY):
            daily_rows |= run_query(
                world.tenant, text.replace("{T}", f"VALID AT datetime'{iso(moment)}'"), principal
            ).keys()
        assert rows == Counter(daily_rows)


@laws
@given(STEPS, st.integers(0, 3), st.integers(0, 1_000), st.integers(1, 5))
def test_search_as_of_a_time_fills_its_limit(
    steps: list[Step], principal_index: int, time_index: int, limit: int
) -> None:
    """By words and by embeddings, even if the best items have another text now or are retired."""
    principal = PRINCIPALS[principal_index]
    with open_world(steps) as world:
        params: dict[str, Any] = {"t": instant(world.time_at(time_index))}
        qualifying_rows = run_query(
            world.tenant, "MATCH (m:Memory) AS OF $t WHERE m.text CONTAINS 'tea' RETURN m.id AS m", principal, **params
        )
        for signal in ("MATCHES 'tea'", "SIMILAR TO [1.0, 2.0, 0.5, 0.5]"):
            text = f"SEARCH m:Memory {signal} AS OF $t WHERE m.text CONTAINS 'tea' LIMIT {limit} RETURN m.id AS m"
            rows = run_query(world.tenant, text, principal, **params)
            assert rows.keys() <= qualifying_rows.keys()
            if signal.startswith("MATCHES"):
                assert len(rows) == min(limit, len(qualifying_rows)), text
