"""Live queries by example: their messages, who receives them and when, and how subscriptions end."""

import asyncio
import threading
from datetime import timedelta
from pathlib import Path
from typing import Any

import pytest

from engine.database.live.delivery_queue import Cursor, Delta, Resume, Snapshot
from engine.database.live.row_diff import diff_rows, key_rows
from engine.database.query.queries import run
from engine.environment import Environment
from engine.limits import Limits
from engine.model.catalog_commands import DeclareLabel
from engine.model.commands import (
    AddTask,
    Command,
    EraseItem,
    EventInput,
    FoldState,
    NameEntity,
    OpenStream,
    RecordEvents,
    Relate,
    Remember,
    RetireItem,
    ReviseItem,
    SetGoal,
    StateInput,
)
from engine.model.principal import Principal
from engine.tenant.registry import TenantRegistry
from engine.tenant.tenant import Tenant
from memql.errors import Reason, Refusal
from tests.harness.waiting import MAX_SECONDS, until
from tests.harness.worlds.commands import EPOCH
from tests.harness.worlds.live_tenant import (
    DAY,
    FAST_LIMITS,
    ME,
    Client,
    ManualClock,
    open_tenant,
    subscribe_clients,
    write_command,
)

TASKS = "LIVE MATCH (t:Task) RETURN t.id, t.title"


async def write_commands(tenant: Tenant, *commands: Command, principal: Principal = ME) -> list[str]:
    ids: list[str] = []
    for command in commands:
        receipt = await asyncio.to_thread(write_command, tenant, command, principal)
        ids += receipt.ids[:1]
    return ids


async def test_snapshot_is_followed_by_deltas(tmp_path: Path) -> None:
    """A row is added, changed under the same key, and removed. Each delta has its cursor."""
    with open_tenant(tmp_path) as tenant:
        client = Client(tenant, TASKS)
        async with subscribe_clients(client):
            assert client.values == []
            (task_id,) = await write_commands(tenant, AddTask(title="tea"))
            await client.wait_until(lambda each: each.values == [(task_id, "tea")])
            await write_commands(tenant, ReviseItem(id=task_id, set={"title": "coffee"}))
            await client.wait_until(lambda each: each.values == [(task_id, "coffee")])
            await write_commands(tenant, RetireItem(id=task_id))
            await client.wait_until(lambda each: each.values == [])
        assert client.cursor is not None
        assert client.cursor.position == tenant.position
        deltas = [each for each in client.messages if isinstance(each, Delta)]
        assert [(len(d.added), len(d.changed), len(d.removed)) for d in deltas] == [(1, 0, 0), (0, 1, 0), (0, 0, 1)]
        (key,) = {row.key for delta in deltas for row in (*delta.added, *delta.changed)}
        assert deltas[2].removed == (key,)


async def test_snapshot_includes_earlier_writes_of_the_client(tmp_path: Path) -> None:
    """A subscription that starts after a receipt includes its position, also in the text and vector indexes."""
    with open_tenant(tmp_path, Limits(live_gather_ms=0)) as tenant:
        (first,) = await write_commands(tenant, Remember(text="green tea"))
        client = Client(tenant, "LIVE SEARCH m:Memory MATCHES 'tea' LIMIT 5 RETURN m.id")
        async with subscribe_clients(client):
            assert client.values == [(first,)]
            (second,) = await write_commands(tenant, Remember(text="black tea, strong tea"))
            await client.wait_until(lambda each: set(each.values) == {(first,), (second,)})


async def test_repeated_search_is_no_use_of_its_hits(tmp_path: Path) -> None:
    """Else an open page would keep memories from being forgotten, and a query with the counts would run forever."""
    limits = Limits(live_gather_ms=0, text_commit_ms=0, usage_gather_ms=0)
    tenants = TenantRegistry(tmp_path, Environment(ManualClock(), limits, consolidate=True))
    with tenants.use("t") as tenant:
        assert isinstance(tenant, Tenant)
        await write_commands(tenant, Remember(text="green tea"))
        client = Client(tenant, "LIVE SEARCH m:Memory MATCHES 'tea' LIMIT 5 RETURN m, m.access_count")
        async with subscribe_clients(client):
            await write_commands(tenant, Remember(text="black tea"))
            await client.wait_until(lambda each: len(each.values) == 2)
            position = tenant.position
            await asyncio.sleep(0.1)
            assert (tenant.position, [count for _, count in client.values]) == (position, [0, 0])
    tenants.close()


async def test_rows_stay_in_the_order_of_the_query(tmp_path: Path) -> None:
    """With ORDER BY a client gets the list of the query by removing and inserting rows."""
    with open_tenant(tmp_path) as tenant:
        ids = await write_commands(tenant, *(AddTask(title=f"t{n}", description=f"{n}") for n in range(6)))
        client = Client(tenant, "LIVE MATCH (t:Task) RETURN t.id, t.title AS title ORDER BY title LIMIT 4")
        async with subscribe_clients(client):
            for n, title in ((3, "t0a"), (0, "t9"), (5, "a"), (1, "t4b")):
                await write_commands(tenant, ReviseItem(id=ids[n], set={"title": title}))
            await client.wait_until(lambda each: [title for _, title in each.values] == ["a", "t0a", "t2", "t4"])


async def test_changes_of_frequent_commits_are_combined(tmp_path: Path) -> None:
    """A subscriber gets at most one message in `live_gather_ms`, however many commits there are."""
    with open_tenant(tmp_path, Limits(live_gather_ms=400)) as tenant:
        client = Client(tenant, "LIVE MATCH (t:Task) RETURN count(*) AS n")
        async with subscribe_clients(client):
            for n in range(30):
                await write_commands(tenant, AddTask(title=f"{n}"))
            await client.wait_until(lambda each: each.values == [(30,)])
        assert len(client.messages) < 10


async def test_unrelated_changes_do_not_run_the_query(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Changes to other kinds, properties, goals and users' items only advance the cursor."""
    with open_tenant(tmp_path) as tenant:
        goal, other_goal = await write_commands(tenant, SetGoal(title="home"), SetGoal(title="away"))
        (task,) = await write_commands(tenant, AddTask(title="tea"))
        await write_commands(tenant, Relate(source=task, kind="PART_OF", target=goal))
        client = Client(
            tenant, "LIVE MATCH (t:Task {status: 'open'})-[:PART_OF]->(g:Goal {id: $goal}) RETURN t.id, t.title",
            {"goal": goal},
        )  # fmt: skip
        runs: list[object] = []
        refresh = tenant.live_queries._refresh

        def count_and_refresh(query: Any) -> Any:
            runs.append(query)
            return refresh(query)

        monkeypatch.setattr(tenant.live_queries, "_refresh", count_and_refresh)
        async with subscribe_clients(client):
            (other_task,) = await write_commands(tenant, AddTask(title="idle"))
            await write_commands(
                tenant,
                Remember(text="rain"),
                NameEntity(name="Ada"),
                Relate(source=other_task, kind="PART_OF", target=other_goal),
                ReviseItem(id=other_task, set={"title": "away"}),
                Relate(source=other_task, kind="DEPENDS_ON", target=goal),
                ReviseItem(id=other_task, set={"title": "idle again"}),
                ReviseItem(id=task, set={"description": "slowly"}),
            )
            await write_commands(tenant, AddTask(title="mine"), principal=Principal("usr_bo"))
            position = tenant.position
            resumed_client = Client(tenant, client.text, client.params)
            resumed_client.cursor = client.cursor
            async with subscribe_clients(resumed_client):
                assert [type(each) for each in resumed_client.messages] == [Delta]
                assert resumed_client.cursor is not None
                assert resumed_client.cursor.position == position
            assert len(runs) == 1
            await write_commands(tenant, ReviseItem(id=task, set={"title": "two teas"}))
            await client.wait_until(lambda each: each.values == [(task, "two teas")])
            assert len(runs) == 2


async def test_rows_follow_the_validity_of_items(tmp_path: Path) -> None:
    """Items appear and disappear without a commit when the clock reaches the start and the end of their validity."""
    clock = ManualClock()
    with open_tenant(tmp_path, clock=clock) as tenant:
        await write_commands(
            tenant,
            Remember(text="later", valid_from=EPOCH + timedelta(days=10), valid_to=EPOCH + timedelta(days=20)),
        )
        client = Client(tenant, "LIVE MATCH (m:Memory) RETURN m.text")
        async with subscribe_clients(client):
            assert client.values == []
            clock.advance(11 * DAY)
            await client.wait_until(lambda each: each.values == [("later",)])
            clock.advance(10 * DAY)
            await client.wait_until(lambda each: each.values == [])
            assert client.cursor is not None
            assert client.cursor.position == tenant.position


async def test_subscribers_of_the_same_query_share_it(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """It runs once for all subscribers who may see the same items."""
    with open_tenant(tmp_path) as tenant:
        clients = [Client(tenant, TASKS) for _ in range(5)]
        agent = Client(tenant, TASKS, principal=Principal("agt_x", owners=frozenset({"usr_me"})))
        async with subscribe_clients(*clients, agent):
            assert len(tenant.live_queries._queries) == 2
            assert tenant.live_queries.subscriber_count == 6
            (task_id,) = await write_commands(tenant, AddTask(title="tea"))
            for client in (*clients, agent):
                await client.wait_until(lambda each: each.values == [(task_id, "tea")])
        assert tenant.live_queries.subscriber_count == 0


async def test_subscribers_receive_only_visible_items(tmp_path: Path) -> None:
    """No message contains items of other owners, however they change."""
    ada, bo = Principal("usr_ada"), Principal("usr_bo")
    with open_tenant(tmp_path) as tenant:
        ada_client, bo_client = Client(tenant, TASKS, principal=ada), Client(tenant, TASKS, principal=bo)
        async with subscribe_clients(ada_client, bo_client):
            (private_id,) = await write_commands(tenant, AddTask(title="secret", domain="user"), principal=ada)
            await write_commands(tenant, ReviseItem(id=private_id, set={"title": "still secret"}), principal=ada)
            await ada_client.wait_until(lambda each: each.values == [(private_id, "still secret")])
            (shared_id,) = await write_commands(tenant, AddTask(title="open", domain="organization"), principal=ada)
            await bo_client.wait_until(lambda each: each.values == [(shared_id, "open")])
        assert not any(private_id in str(message) for message in bo_client.messages)


async def test_slow_subscriber_gets_a_cursor_to_resume_from(tmp_path: Path) -> None:
    """It delays no other subscriber, gets the queued messages and the cursor, and loses nothing by resuming."""
    with open_tenant(tmp_path, FAST_LIMITS.model_copy(update={"live_deltas": 3})) as tenant:
        slow, fast = tenant.live_queries.subscribe(TASKS, {}, ME, None), Client(tenant, TASKS)
        assert not isinstance(slow, Refusal)
        async with subscribe_clients(fast):
            for n in range(8):
                await write_commands(tenant, AddTask(title=f"{n}"))
                await fast.wait_until(lambda each, n=n: len(each.rows) == n + 1)
        messages = [await slow.next() for _ in range(4)]
        assert await slow.next() is None
        last_message = messages.pop()
        client = Client(tenant, TASKS)
        for message in messages:
            assert message is not None
            client.receive(message)
        assert last_message == Resume(client.cursor, "slow")
        assert len(client.rows) < 8
        async with subscribe_clients(client):
            assert [type(each) for each in client.messages[3:]] == [Delta]
            assert sorted(client.values) == sorted(fast.values)


async def test_closing_the_tenant_ends_subscriptions_with_a_cursor(tmp_path: Path) -> None:
    """After a restart the client resumes there, and gets only the difference."""
    with open_tenant(tmp_path) as tenant:
        await write_commands(tenant, AddTask(title="tea"))
        client = Client(tenant, TASKS)
        client.subscribe()
        await client.wait_until(lambda each: each.messages)
        await asyncio.to_thread(tenant.close)
        await client.wait_for_end()
        assert client.end_message == Resume(client.cursor, "closing")
    clock = ManualClock()
    clock.advance(DAY)
    with open_tenant(tmp_path, clock=clock) as tenant:
        (new_task,) = await write_commands(tenant, AddTask(title="milk"))
        client.tenant = tenant
        async with subscribe_clients(client):
            await client.wait_until(lambda each: len(each.rows) == 2)
            delta = client.messages[-1]
            assert isinstance(delta, Delta)
            assert [row.values for row in delta.added] == [(new_task, "milk")]
            assert not delta.changed


async def test_ended_subscriptions_leave_no_tasks_threads_or_queries(tmp_path: Path) -> None:
    with open_tenant(tmp_path) as tenant:
        initial_threads = {thread.name for thread in threading.enumerate()}
        for n in range(5):
            clients = [Client(tenant, f"{TASKS}, {n} AS n") for _ in range(4)]
            async with subscribe_clients(*clients):
                assert tenant.live_queries.subscriber_count == 4
        assert tenant.live_queries.subscriber_count == 0
        assert not tenant.live_queries._queries
        await until(lambda: not any(thread.name.startswith("live-") for thread in threading.enumerate()))
        remaining_threads = {thread.name for thread in threading.enumerate() if not thread.name.startswith("asyncio")}
        assert remaining_threads <= initial_threads
        assert asyncio.all_tasks() == {asyncio.current_task()}


async def test_snapshot_is_sent_if_the_cursor_cannot_be_resumed(tmp_path: Path) -> None:
    """Because the query reads scores or state, something was erased, or the cursor is ahead of the tenant."""
    with open_tenant(tmp_path) as tenant:
        first, second = await write_commands(tenant, Remember(text="tea"), Remember(text="milk"))
        id_query = "LIVE MATCH (m:Memory) RETURN m.id"
        state_query = "LIVE MATCH (m:Memory) RETURN m.id, m.rank"
        old_cursor = Cursor(1, tenant.clock.now())
        for text, cursor, reason in (
            (state_query, old_cursor, "scores and state are not versioned"),
            (id_query, Cursor(99, old_cursor.at), "the cursor is ahead of the tenant"),
        ):
            client = Client(tenant, text)
            client.cursor = cursor
            async with subscribe_clients(client):
                assert isinstance(client.messages[0], Snapshot)
                assert client.messages[0].reason == reason
        await write_commands(tenant, EraseItem(id=second))
        client = Client(tenant, id_query)
        client.cursor = old_cursor
        async with subscribe_clients(client):
            assert isinstance(client.messages[0], Snapshot)
            assert client.messages[0].reason == "something was erased or lost since the cursor"
            assert client.values == [(first,)]


async def test_erasure_while_a_client_resumes_leads_to_a_snapshot(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The result at the cursor then lacks a row that the client has, so a delta would leave it there for ever."""
    with open_tenant(tmp_path) as tenant:
        _, erased = await write_commands(tenant, Remember(text="tea"), Remember(text="milk"))
        client = Client(tenant, "LIVE MATCH (m:Memory) WHERE m.text IN ['tea', 'milk'] RETURN m.text")
        async with subscribe_clients(client):
            assert len(client.rows) == 2
        await write_commands(tenant, RetireItem(id=erased, reason="it is sour"))
        await until(lambda: tenant.live_queries._thread is None)  # Otherwise it may not have seen that record yet.
        evaluate = tenant.live_queries._evaluate

        def erase_and_evaluate(query: Any, **options: Any) -> Any:
            if options.get("at_cursor"):
                write_command(tenant, EraseItem(id=erased))
            return evaluate(query, **options)

        monkeypatch.setattr(tenant.live_queries, "_evaluate", erase_and_evaluate)
        async with subscribe_clients(client):
            assert client.values == [("tea",)]
            assert client.messages[1].reason == "something was erased or lost since the cursor"


async def test_query_that_reads_state_follows_its_changes(tmp_path: Path) -> None:
    with open_tenant(tmp_path) as tenant:
        (memory_id,) = await write_commands(tenant, Remember(text="tea"))
        client = Client(tenant, "LIVE MATCH (m:Memory) RETURN m.id, m.rank AS a")
        async with subscribe_clients(client):
            await write_commands(tenant, FoldState(items=(StateInput(id=memory_id, set={"rank": 0.5}),)))
            await client.wait_until(lambda each: each.values == [(memory_id, 0.5)])


async def test_query_that_reads_a_stream_of_events_follows_its_changes(tmp_path: Path) -> None:
    """No pattern of the query leads to the stream, only a function does."""
    with open_tenant(tmp_path) as tenant:
        (stream_id,) = await write_commands(tenant, OpenStream(name="board"))
        await write_commands(tenant, RecordEvents(stream=stream_id, events=(EventInput(content="tea"),)))
        client = Client(tenant, "LIVE MATCH (e:Event) RETURN e.stream.name AS stream")
        async with subscribe_clients(client):
            assert client.values == [("board",)]
            await write_commands(tenant, ReviseItem(id=stream_id, set={"name": "council"}))
            await client.wait_until(lambda each: each.values == [("council",)])


async def test_running_query_knows_a_new_label(tmp_path: Path) -> None:
    """The query is compiled again after the declaration."""
    with open_tenant(tmp_path) as tenant:
        await write_commands(tenant, Remember(text="tea"))
        client = Client(tenant, "LIVE MATCH (m:!Event) RETURN m.id")
        async with subscribe_clients(client):
            await asyncio.to_thread(write_command, tenant, DeclareLabel(label="Pinned"))
            (memory_id,) = await write_commands(tenant, Remember(text="milk", labels=("Pinned",)))
            await client.wait_until(lambda each: (memory_id,) in each.values)


async def test_subscription_is_refused_or_ends_with_a_refusal(tmp_path: Path) -> None:
    """For an invalid query, a query without LIVE, too many rows or subscriptions, and an error in a row."""
    with open_tenant(tmp_path, FAST_LIMITS.model_copy(update={"live_rows": 3, "live_queries": 1})) as tenant:
        for text, code in (
            ("LIVE MATCH (t:Tusk) RETURN t", "Q101"),
            ("MATCH (t:Task) RETURN t", "Q523"),
            ("LIVE MATCH (t:Task {title: $title}) RETURN t", "Q205"),
        ):
            client = Client(tenant, text)
            client.subscribe()
            await client.wait_for_end()
            assert isinstance(client.end_message, Refusal)
            assert client.end_message.problems[0].code == code
        client, second_client = Client(tenant, TASKS), Client(tenant, TASKS)
        async with subscribe_clients(client):
            second_client.subscribe()
            await second_client.wait_for_end()
            assert isinstance(second_client.end_message, Refusal)
            assert "live_queries" in str(second_client.end_message)
            await write_commands(tenant, *(AddTask(title=f"{n}") for n in range(4)))
            await client.wait_until(lambda each: each.end_message)
            assert isinstance(client.end_message, Refusal)
            assert client.end_message.reason is Reason.LIMIT
            assert "live_rows" in str(client.end_message)
        client = Client(tenant, "LIVE MATCH (t:Task) RETURN 1 / (size(t.title) - 1)")
        client.subscribe()
        await client.wait_for_end()
        assert isinstance(client.end_message, Refusal)
        assert client.end_message.problems[0].code == "Q212"


def test_equal_rows_have_stable_keys() -> None:
    """Their keys depend on the result alone."""
    before = key_rows([("a",), ("b",), ("a",)], None, False)
    after = key_rows([("a",), ("b",), ("b",), ("c",)], None, False)
    changes = diff_rows(before, after)
    assert [row.values for row in changes.added] == [("b",), ("c",)]
    assert len(changes.removed) == 1
    assert not changes.changed
    assert set(key_rows([("b",), ("a",), ("a",)], None, False).rows) == set(before.rows)


def test_difference_contains_only_moved_rows() -> None:
    """If one row of a list moves to the front, only that row changes."""
    before = key_rows([(n,) for n in range(9)], (0,), True)
    after = key_rows([(8,), *((n,) for n in range(8))], (0,), True)
    changes = diff_rows(before, after)
    assert [row.values for row in changes.changed] == [(8,)]
    assert not changes.added
    assert not changes.removed


async def test_tenant_with_subscribers_can_be_deleted(tmp_path: Path) -> None:
    """The subscriptions end, and their readers release the tenant."""
    tenants = TenantRegistry(tmp_path, Environment(ManualClock(), FAST_LIMITS))

    subscribed = asyncio.Event()

    async def subscribe() -> object:
        tenant = await asyncio.to_thread(tenants.acquire, "t")
        assert isinstance(tenant, Tenant)
        client = Client(tenant, TASKS)
        client.subscribe()
        subscribed.set()
        await client.wait_for_end()
        tenants.release("t")
        return client.end_message

    subscription = asyncio.create_task(subscribe())
    await subscribed.wait()
    assert await asyncio.wait_for(asyncio.to_thread(tenants.delete, "t"), MAX_SECONDS) is None
    last_message = await subscription
    assert isinstance(last_message, Resume)
    assert last_message.reason == "closing"
    tenants.close()


async def test_plain_nodes_arrive_before_their_label_is_known(tmp_path: Path) -> None:
    steps = {
        "CREATE (:Boat {id: 1})-[:MOORS {weight: 2}]->({kind: 'quay'})": [(2, "quay")],
        "MATCH ()-[r]->() SET r.weight = 3": [(3, "quay")],
        "MATCH ()-->(q) SET q.kind = 'buoy'": [(3, "buoy")],
        "MATCH (b:Boat) REMOVE b:Boat": [],
    }
    with open_tenant(tmp_path) as tenant:
        client = Client(tenant, "LIVE MATCH (b:Boat {id: 1})-[r:MOORS]->(q) RETURN r.weight, q.kind")
        async with subscribe_clients(client):
            for statement, rows in steps.items():
                await asyncio.to_thread(run, tenant, statement, {}, ME)
                await client.wait_until(lambda each, rows=rows: each.values == rows)
