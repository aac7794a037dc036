"""Laws of live queries: no change is missed, and snapshot plus deltas always equal the result at the cursor."""

import asyncio
import random
import tempfile
import time
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pytest
from hypothesis import HealthCheck, Phase, given, settings
from hypothesis import strategies as st

from engine.database.journal.item_index import ItemIndex
from engine.database.live.delivery_queue import Delta, LiveMessage, Snapshot
from engine.database.live.record_changes import change_of
from engine.database.live.row_diff import key_rows
from engine.database.query.parameters import bind_parameters
from engine.database.query.queries import QueryResult, compile_cached, execute, run
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.model.commands import Command, FoldState, StateInput
from engine.model.principal import Principal
from engine.model.record_format import Receipt, Record, decode_record
from engine.tenant.tenant import Tenant
from memql.errors import Refusal
from memql.interpreter import Evaluator
from memql.invalidation.footprint import compute_footprint
from memql.invalidation.matching import Change, Footprint, is_affected, resolve_footprint
from memql.types.graph_values import EmptyGraph
from memql.types.values import instant, micros
from tests.harness.example_counts import count_examples
from tests.harness.stored_kinds import write_any
from tests.harness.waiting import MAX_SECONDS
from tests.harness.worlds.live_tenant import DAY, Client, ManualClock, open_tenant, run_at_cursor
from tests.harness.worlds.queries import Question, QuestionGenerator
from tests.harness.worlds.tenants import PRINCIPALS, _declarations, _random_change, _random_item

laws = settings(
    max_examples=count_examples(10),
    deadline=None,
    suppress_health_check=[HealthCheck.too_slow],
    phases=(Phase.explicit, Phase.reuse, Phase.generate),
)
HOUR = 3_600_000_000

EXAMPLE_QUERIES = (
    "MATCH (t:Thing) RETURN t.id AS id, t.s AS s",
    "MATCH (t:Thing)-[r:LINKS]->(o) RETURN t.id AS t, r.weight AS w, o.id AS o",
    "MATCH (t:Thing {id: $one})-[r]-(o) RETURN t.s AS s, r.id AS r, o.id AS o",
    "MATCH (t)-[:ABOUT*0..2]->(o:Memory) WHERE t.id IN [$one, $other] RETURN t.id AS t, o.text AS o",
    "MATCH p = (a:Thing)-[:LINKS|ABOUT*1..3]->(b) RETURN [n IN nodes(p) | n.id] AS p, length(p) AS n",
    "MATCH (t:Red) OPTIONAL MATCH (t)-[:LINKS]->(o:Blue) RETURN t.id AS t, o.id AS o",
    "MATCH (m:Memory) WHERE NOT EXISTS { MATCH (m)<-[:ABOUT]-(t:Thing) WHERE t.b } RETURN m.id AS m",
    "MATCH (t:Thing) RETURN t.b AS b, count(*) AS n, min(t.s) AS s",
    "MATCH (t:Thing) RETURN t.id AS id LIMIT 2",
    "MATCH (t:Thing) RETURN t.id AS id, t.n AS n ORDER BY n DESC, id LIMIT 3",
    "MATCH (t:Thing) WITH t ORDER BY t.n, t.id SKIP 1 LIMIT 2 MATCH (t)--(o) RETURN t.id AS t, o.kind AS kind",
    "MATCH (t:Thing) RETURN collect(t.id) AS bag",
    "MATCH (t:Thing) RETURN sum(t.x) AS x",
    "MATCH (t) WHERE t.domain = 'user' RETURN t",
    "MATCH (a)-[r:SIMILAR_TO]-(b) WHERE r.weight > 0.3 RETURN r, a.id AS a",
    "MATCH (m:Memory) RETURN m.id AS m, provenance(m).sources AS s",
    "MATCH (t:Other) RETURN DISTINCT t.n AS n UNION MATCH (t:Thing) RETURN t.n AS n",
    "MATCH (t:Other) RETURN t.x AS x UNION ALL MATCH (t:Thing) RETURN t.x AS x",
    "MATCH (a) MATCH p = shortestPath((a)-[*..3]-(b:Memory)) RETURN a.id AS a, b.id AS b, length(p) AS n",
    "MATCH ((a:Thing)-[r:LINKS]->(b) WHERE r.weight > 0.3){1,3}(o:Memory|Other) RETURN [x IN a | x.id] AS a, o.id AS o",
    "MATCH (t:Other)((a)-[:ABOUT]-(b:Thing)){0,2}(o) RETURN t.id AS t, o.id AS o, size(a) AS n",
    "MATCH p = ANY SHORTEST (a:Thing)-[:LINKS|SIMILAR_TO]-{1,3}(b:Memory) RETURN a.id AS a, b.id AS b, length(p) AS n",
    "MATCH p = SHORTEST 2 (a:Red)-[]->{1,3}(b:Blue) RETURN a.id AS a, [n IN nodes(p) | n.s] AS s",
    "MATCH ACYCLIC (a:Thing)-[:LINKS]-{1,3}(b) RETURN a.id AS a, b.id AS b",
    "MATCH (t:Thing) WITH HISTORY RETURN t.id AS t, t.s AS s, t.version AS v",
    "MATCH (t:Thing)-[r:LINKS]->(o) WITH HISTORY RETURN t.version AS t, r.version AS r, o.id AS o",
    "WITH HISTORY MATCH (t:Red) RETURN count(*) AS n",
    "MATCH (t:Thing {id: $one}) RETURN [v IN history(t) | v.s] AS s, changed_by(t) AS c",
    "MATCH (e)-[:SUPERSEDES]->(t) RETURN t.id AS t, retired_by(t) AS r, t.retired_at AS at",
    "MATCH (t:Thing) MATCH (t)--(o) AS OF $then RETURN t.id AS t, o.id AS o",
    "VALID DURING datetime('2024-01-09T00:00Z') TO datetime('2030-01-09T00:00Z') MATCH (t:Thing)--(o) RETURN t.id AS t",
    "MATCH (t:Thing) CALL (t) { MATCH (t)-->(o) RETURN count(o) AS n } RETURN t.id AS t, n",
    "VALID AT datetime('2024-01-09T00:00Z') MATCH (t:Thing) RETURN t.id AS t, t.s AS s",
    "MATCH (t:Thing) WHERE t.valid_to IS NULL RETURN t.id AS t, t.version AS v",
    "RETURN 1 AS one",
)


UNVERSIONED_QUERIES = (
    "SEARCH m:Memory MATCHES 'tea' LIMIT 3 SCORE AS s RETURN m.id AS m, s",
    "SEARCH m:Memory SIMILAR TO 'cold tea', MATCHES 'cold' LIMIT 2 RETURN m.id AS m",
    "MATCH (t:Thing)--(m) SEARCH m MATCHES 'tea' LIMIT 2 RETURN t.id AS t, m.id AS m",
    "MATCH (t) RETURN t.kind AS kind, sum(t.access_count) AS n",
)
"""Queries that read scores or state, whose earlier values are not available."""


def choose_questions(rng: random.Random, count: int, ids: Sequence[str]) -> list[Question]:
    chosen = [Question(rng.choice(EXAMPLE_QUERIES), {}, False) for _ in range(count // 2)]
    chosen += [QuestionGenerator(rng).generate() for _ in range(count - len(chosen))]
    parameters: dict[str, Any] = {"then": datetime.now(UTC), "one": "x", "other": "y"}
    if ids:
        parameters |= {"one": rng.choice(ids), "other": rng.choice(ids)}
    return [Question(f"LIVE {each.text}", {**each.parameters, **parameters}, each.is_ordered) for each in chosen]


@dataclass
class RandomWriter:
    """Writes random commands, and records the ids that they create."""

    tenant: Tenant
    rng: random.Random
    items: list[str]
    relations: list[str]

    def write_command(self) -> int:
        """Write a command. Return the position of its record, or 0 if it was refused."""
        creates_item = len(self.items) < 3 or self.rng.random() < 0.25
        command: Command = (
            _random_item(self.rng) if creates_item else _random_change(self.rng, self.items, self.relations)
        )
        if self.items and self.rng.random() < 0.04:
            state = StateInput(id=self.rng.choice(self.items), add={"access_count": 1})
            command = FoldState(items=(state,))
        receipt = self.tenant.write_sync(command, self.rng.choice(PRINCIPALS))
        if not isinstance(receipt, Receipt):
            return 0
        for id_ in receipt.ids:
            ids = self.relations if id_.startswith("rel_") else self.items
            if id_ not in ids:
                ids.append(id_)
        return receipt.position


@contextmanager
def open_random_tenant(rng: random.Random) -> Iterator[RandomWriter]:
    with (
        tempfile.TemporaryDirectory() as folder,
        open_tenant(Path(folder) / "t", clock=ManualClock(micros(datetime.now(UTC)))) as tenant,
    ):
        for command in _declarations():
            assert isinstance(write_any(tenant, command, PRINCIPALS[-1]), Receipt)
        writer = RandomWriter(tenant, rng, [], [])
        for _ in range(rng.randrange(12)):
            writer.write_command()
        yield writer


@dataclass
class QuestionState:
    """The last result of a question for one principal, and the footprint of its query."""

    question: Question
    principal: Principal
    result: Counter[str] | str
    footprint: Footprint


def evaluate_question(tenant: Tenant, question: Question, principal: Principal, valid_at: int) -> QuestionState | None:
    compiled = compile_cached(question.text, tenant.catalog)
    if isinstance(compiled, Refusal):
        return None

    def evaluate(view: ReadView) -> QuestionState | None:
        values = bind_parameters(compiled.parameters, question.parameters)
        if isinstance(values, Refusal):
            return None
        query_footprint = resolve_footprint(
            compute_footprint(compiled.query),
            Evaluator(EmptyGraph(instant(0)), values).evaluate_constant,
            visible_owners(principal),
        )
        root_by_id = {id_: item.root for id_ in query_footprint.id_values if (item := view.index.item(id_)) is not None}
        query_footprint = replace(query_footprint, roots=root_by_id)
        rows = execute(view, compiled, question.parameters, now=valid_at)
        if isinstance(rows, Refusal):
            return QuestionState(question, principal, rows.problems[0].code, query_footprint)
        return QuestionState(
            question, principal, Counter(key_rows(rows.rows, None, False).contents.values()), query_footprint
        )

    state = tenant.read_sync(
        evaluate, principal, ReadOptions(stores=compiled.required_stores, at_least=tenant.position, valid_at=valid_at)
    )
    assert not isinstance(state, Refusal), state
    return state


def visible_owners(principal: Principal) -> frozenset[str] | None:
    return None if principal.admin else frozenset({principal.id, *principal.owners})


def read_change(tenant: Tenant, position: int) -> Change:
    record = decode_record(tenant.journal.read_records(position - 1, 1)[0])
    assert isinstance(record, Record)
    with tenant.journal.read_connection() as db:
        return change_of(record, tenant.columns, tenant.adjacency, ItemIndex(db))


@laws
@given(st.integers(0, 2**32))
@pytest.mark.slow
def test_no_change_is_missed(seed: int) -> None:
    """For any data, query, principal and commit: if the rows before and after it differ, it affects the footprint."""
    rng = random.Random(seed)
    with open_random_tenant(rng) as writer:
        tenant = writer.tenant
        valid_at = tenant.clock.now() + HOUR
        unversioned = [Question(f"LIVE {text}", {}, False) for text in rng.sample(UNVERSIONED_QUERIES, 2)]
        states = [
            state for question in (*choose_questions(rng, 20, writer.items), *unversioned)
            if (state := evaluate_question(tenant, question, rng.choice(PRINCIPALS), valid_at)) is not None
        ]  # fmt: skip
        for _ in range(20):
            if not (position := writer.write_command()):
                continue
            change = read_change(tenant, position)
            for index, previous in enumerate(states):
                current = evaluate_question(tenant, previous.question, previous.principal, valid_at)
                assert current is not None
                if current.result != previous.result:
                    assert is_affected(previous.footprint, change), (
                        previous.question,
                        change,
                        previous.result,
                        current.result,
                    )
                # As in the engine, an unaffected query keeps its footprint.
                states[index] = current if is_affected(previous.footprint, change) else previous


class CheckingClient(Client):
    """A client that checks after each message that its rows equal the result of the query at its cursor."""

    def __init__(self, tenant: Tenant, question: Question, principal: Principal) -> None:
        super().__init__(tenant, question.text, dict(question.parameters), principal)
        self.has_total_order = question.is_ordered
        compiled = compile_cached(self.text, tenant.catalog)
        assert not isinstance(compiled, Refusal)
        self.reads_unversioned = compute_footprint(compiled.query).reads_unversioned

    def receive(self, message: LiveMessage) -> None:
        super().receive(message)
        if isinstance(message, Snapshot | Delta):
            self.check()

    def check(self) -> None:
        """Compare the rows, unless they depend on something that was erased since or that is not versioned."""
        assert self.cursor is not None
        if self.reads_unversioned or self.tenant.journal.has_erasure_since(self.cursor.position):
            return
        expected = run_at_cursor(self.tenant, self.text, self.params, self.principal, self.cursor)
        if self.tenant.journal.has_erasure_since(self.cursor.position):
            return  # The writer's thread has erased something during the read.
        rows = [self.rows[key].values for key in self.order]
        if self.has_total_order:
            assert row_texts(rows) == row_texts(expected.rows), self.text
        assert Counter(row_texts(rows)) == Counter(row_texts(expected.rows)), self.text


def row_texts(rows: Sequence[tuple[Any, ...]]) -> list[str]:
    return list(key_rows(rows, None, False).contents.values())


@laws
@given(st.integers(0, 2**32))
@pytest.mark.slow
def test_snapshot_and_deltas_equal_the_result_at_the_cursor(seed: int) -> None:
    """For any data, queries and commits, with several subscribers, a clock that advances, subscriptions that end and
    resume, and restarts. In the end every client has the current result."""
    asyncio.run(run_scenario(random.Random(seed)))


async def run_scenario(rng: random.Random) -> None:
    clock = ManualClock(micros(datetime.now(UTC)))
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder) / "t"
        with ExitStack() as stack:
            tenant = stack.enter_context(open_tenant(path, clock=clock))
            writer = RandomWriter(tenant, rng, [], [])
            for command in _declarations():
                write_any(tenant, command, PRINCIPALS[-1])
            for _ in range(rng.randrange(10)):
                writer.write_command()
            clients = create_clients(rng, writer)
            for _ in range(rng.randrange(1, 3)):
                await run_session(rng, writer, clock, clients)
                stack.close()
                tenant = stack.enter_context(open_tenant(path, clock=clock))
                writer.tenant = tenant
                for client in clients:
                    client.tenant, client.end_message = tenant, None
            await run_session(rng, writer, clock, clients)
            assert tenant.live_queries.subscriber_count == 0


def create_clients(rng: random.Random, writer: RandomWriter) -> list[CheckingClient]:
    clients = []
    unversioned = [Question(f"LIVE {text}", {}, False) for text in rng.sample(UNVERSIONED_QUERIES, 2)]
    for question in (*choose_questions(rng, 8, writer.items), *unversioned):
        if isinstance(compile_cached(question.text, writer.tenant.catalog), Refusal):
            continue
        principal = rng.choice(PRINCIPALS)
        for _ in range(rng.choice((1, 1, 2))):
            result = run(writer.tenant, question.text, question.parameters, principal)
            if isinstance(result, QueryResult):
                clients.append(CheckingClient(writer.tenant, question, principal))
    return clients


async def run_session(
    rng: random.Random, writer: RandomWriter, clock: ManualClock, clients: list[CheckingClient]
) -> None:
    """Subscribe all clients, write, advance the clock and reconnect clients at random, then wait for all of them."""
    active_clients = [client for client in clients if not isinstance(client.end_message, Refusal)]
    for client in active_clients:
        client.subscribe()
    for _ in range(15):
        action = rng.random()
        if action < 0.75:
            await asyncio.to_thread(writer.write_command)
        elif action < 0.85:
            clock.advance(rng.randrange(DAY * 3))
            writer.tenant.live_queries.wake()
        elif active_clients:
            client = rng.choice(active_clients)
            await client.unsubscribe()
            client.subscribe()
        if rng.random() < 0.3:
            await asyncio.sleep(0.01)
    for client in active_clients:
        await wait_until_current(client)
        await client.unsubscribe()


async def wait_until_current(client: CheckingClient) -> None:
    """Wait until the client has the current result, or its subscription has ended."""
    deadline = time.monotonic() + MAX_SECONDS
    while time.monotonic() < deadline:
        client.raise_failure()
        if client.end_message:
            return
        result = await asyncio.to_thread(run, client.tenant, client.text, client.params, client.principal)
        if isinstance(result, Refusal):
            await asyncio.sleep(0.02)
            continue
        if client.cursor and Counter(row_texts([row.values for row in client.rows.values()])) == Counter(
            row_texts(result.rows)
        ):
            return
        await asyncio.sleep(0.02)
    raise AssertionError((client.text, client.cursor, client.values, result))
