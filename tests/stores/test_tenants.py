"""The tenants of a data directory: opened on demand, isolated from each other, deleted completely, and locked by one
process."""

import asyncio
import random
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from functools import partial
from pathlib import Path

import pytest

from engine.database.journal.directory_lock import DirectoryInUse, DirectoryLock
from engine.database.query.queries import QueryResult, run
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import AddTask, EventInput, RecordEvents, Remember, ReviseItem
from engine.model.principal import Principal
from engine.model.record_format import Receipt, Record
from engine.runtime.clock import SystemClock
from engine.tenant.registry import TenantRegistry
from engine.tenant.tenant import Tenant
from memql.errors import Refusal
from tests.harness.hash_embedder import HashEmbedder
from tests.harness.repository import ROOT
from tests.harness.store_searches import search_text
from tests.harness.waiting import MAX_SECONDS, wait_until
from tests.harness.worlds.commands import ADMIN, PEOPLE

ME = PEOPLE[0]


def create_registry(path: Path, **limits: int) -> TenantRegistry:
    all_limits = Limits(text_commit_ms=0, graph_gather_ms=0, **limits)
    return TenantRegistry(path, Environment(SystemClock(), all_limits))


def event_command(text: str, stream: str = "s") -> RecordEvents:
    return RecordEvents(stream=stream, events=(EventInput(content=text),))


def test_tenant_is_created_when_it_is_first_used(tmp_path: Path) -> None:
    tenants = create_registry(tmp_path)
    with tenants.use("absent", create=False) as refusal:
        assert isinstance(refusal, Refusal)
        assert refusal.problems[0].code == "NOT_FOUND"
    with tenants.use("made") as tenant:
        assert isinstance(tenant, Tenant)
        assert isinstance(tenant.write_sync(event_command("hello"), ME), Receipt)
    assert tenants.names() == ["made"]
    tenants.close()


@pytest.mark.parametrize("name", ["", "Big", "a b", "../up", ".hidden", "x" * 64, "a/b", "\x00", "ä"])
def test_invalid_tenant_name_is_refused(tmp_path: Path, name: str) -> None:
    tenants = create_registry(tmp_path)
    with tenants.use(name) as refusal:
        assert isinstance(refusal, Refusal)
        assert refusal.problems[0].code == "BAD_TENANT"
    assert list((tmp_path / "tenants").iterdir()) == []


def test_least_recently_used_tenant_is_closed_to_open_another(tmp_path: Path) -> None:
    """Tenants in use stay open. If all open ones are in use, another one is refused."""
    tenants = create_registry(tmp_path, open_tenants=2)
    for name in "abc":
        with tenants.use(name) as tenant:
            assert isinstance(tenant, Tenant)
            assert isinstance(tenant.write_sync(event_command(name), ME), Receipt)
    assert [name for name in "abc" if tenants.is_open(name)] == ["b", "c"]
    with tenants.use("a") as a, tenants.use("b") as b, tenants.use("c") as c:
        assert isinstance(a, Tenant)
        assert isinstance(b, Tenant)
        assert isinstance(c, Refusal)
        assert c.problems[0].code == "LIMIT_EXCEEDED"
        assert a.position == b.position == 1
    tenants.close()


def test_tenant_that_can_not_be_closed_blocks_no_other(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """As when the disk fails. All of them can be opened again."""
    tenants = create_registry(tmp_path)
    for name in "ab":
        with tenants.use(name) as tenant:
            assert isinstance(tenant, Tenant)
            close = tenant.close

            def close_and_fail(close: Callable[[], None] = close) -> None:
                close()
                raise OSError("no disk")

            monkeypatch.setattr(tenant, "close", close_and_fail)
    with pytest.raises(OSError, match="no disk"):
        tenants.close()
    for name in "ab":
        with tenants.use(name) as tenant:
            assert isinstance(tenant, Tenant)
    tenants.close()


def test_each_tenant_of_a_burst_closes_only_one_other(tmp_path: Path) -> None:
    """Those that are still being closed don't count against the limit again."""
    tenants = create_registry(tmp_path, open_tenants=8)
    for number in range(8):
        with tenants.use(f"old{number}") as tenant:
            assert isinstance(tenant, Tenant)
            assert isinstance(tenant.write_sync(event_command("something to seal"), ME), Receipt)
    names = [f"new{number}" for number in range(6)]
    with ThreadPoolExecutor(len(names)) as executor:
        assert all(isinstance(tenant, Tenant) for tenant in executor.map(tenants.acquire, names))
    assert tenants.open_names() == [*names, "old6", "old7"]
    for name in names:
        tenants.release(name)
    tenants.close()


def test_open_tenant_can_be_acquired_without_waiting(tmp_path: Path) -> None:
    """A closed tenant is not opened by this. An acquired one stays open until it is released."""
    tenants = TenantRegistry(tmp_path, Environment(SystemClock(), Limits(open_tenants=1), consolidate=True))
    assert tenants.acquire_if_open("a") is None
    with tenants.use("a") as tenant:
        assert tenants.acquire_if_open("a") is tenant
    with tenants.use("b") as refusal:
        assert isinstance(refusal, Refusal), "`a` must still be in use"
    tenants.release("a")
    with tenants.use("b") as other_tenant:
        assert isinstance(other_tenant, Tenant)
    assert tenants.acquire_if_open("a") is None
    tenants.close()


def test_deletion_removes_all_files(tmp_path: Path) -> None:
    """It waits for the last user. A deletion that a crash interrupted is finished at the next start."""
    tenants = create_registry(tmp_path)
    with tenants.use("doomed") as tenant:
        assert isinstance(tenant, Tenant)
        tenant.write_sync(Remember(text="plugh"), ME)
        thread = threading.Thread(target=tenants.delete, args=("doomed",))
        thread.start()
        thread.join(0.1)
        assert thread.is_alive()
    thread.join(MAX_SECONDS)
    assert not thread.is_alive()
    assert [path for path in tmp_path.rglob("*") if path.is_file()] == []
    refusal = tenants.delete("doomed")
    assert refusal
    assert refusal.problems[0].code == "NOT_FOUND"
    unfinished_deletion = tmp_path / "deleted" / "doomed-1"
    unfinished_deletion.mkdir(parents=True)
    (unfinished_deletion / "journal.db").write_bytes(b"plugh")
    create_registry(tmp_path)
    assert not unfinished_deletion.exists()


def test_data_directory_is_locked_for_one_process(tmp_path: Path) -> None:
    """The refusal names the process that holds the lock. Once released, the lock can be acquired again."""
    lock = DirectoryLock.acquire(tmp_path, "memql serve")
    assert isinstance(lock, DirectoryLock)
    script = (
        "import sys; from pathlib import Path; from engine.database.journal.directory_lock import DirectoryLock; "
        "print(DirectoryLock.acquire(Path(sys.argv[1]), 'memql verify'))"
    )
    command = [sys.executable, "-c", script, str(tmp_path)]
    output = subprocess.run(command, capture_output=True, text=True, check=True, cwd=ROOT).stdout
    assert "DATA_LOCKED" in output
    assert "memql serve" in output
    lock.close()
    second_lock = DirectoryLock.acquire(tmp_path, "memql verify")
    assert not isinstance(second_lock, DirectoryInUse)
    second_lock.close()


@pytest.mark.timeout(600)
@pytest.mark.slow
def test_tenants_are_isolated(tmp_path: Path) -> None:
    """64 tenants, 10,000 random operations and at most 24 open tenants: each tenant contains exactly its own items."""
    rng = random.Random(64)
    tenants = create_registry(tmp_path, open_tenants=24)
    names = [f"t{n}" for n in range(64)]
    texts_by_tenant: dict[str, list[str]] = {name: [] for name in names}
    ids_by_tenant: dict[str, list[str]] = {name: [] for name in names}
    for round_number in range(10_000 // 50):
        name = rng.choice(names)
        with tenants.use(name) as tenant:
            assert isinstance(tenant, Tenant), tenant
            for operation_number in range(50):
                run_random_operation(
                    tenant, name, f"{round_number}.{operation_number}", rng, texts_by_tenant[name], ids_by_tenant
                )
    for name in names:
        with tenants.use(name) as tenant:
            assert isinstance(tenant, Tenant)
            items = tenant.read_sync(lambda view: view.page(["Memory"], limit=1_000), ADMIN)
            assert isinstance(items, list)
            assert [item.properties["text"] for item in items] == texts_by_tenant[name]
            other_name = rng.choice([n for n in names if n != name and ids_by_tenant[n]])
            foreign_id = ids_by_tenant[other_name][0]
            assert tenant.read_sync(partial(ReadView.item, id_=foreign_id), ADMIN) is None
    tenants.close()


def run_random_operation(
    tenant: Tenant,
    name: str,
    operation_id: str,
    rng: random.Random,
    texts: list[str],
    ids_by_tenant: dict[str, list[str]],
) -> None:
    random_number = rng.random()
    if random_number < 0.3 and len(texts) < 900:
        text = f"{name} remembers {operation_id}"
        receipt = tenant.write_sync(Remember(text=text), ME)
        assert isinstance(receipt, Receipt)
        texts.append(text)
        ids_by_tenant[name] += receipt.ids
    elif random_number < 0.4:
        other_name = rng.choice([n for n in ids_by_tenant if n != name])
        if ids_by_tenant[other_name]:
            refusal = tenant.write_sync(ReviseItem(id=ids_by_tenant[other_name][0], set={"text": "mixed"}), ADMIN)
            assert isinstance(refusal, Refusal)
    elif random_number < 0.6:
        assert isinstance(tenant.write_sync(event_command(operation_id), ME, operation_id), Receipt)
    else:
        items = tenant.read_sync(lambda view: view.page(["Memory"], limit=5, newest_first=True), ME)
        assert isinstance(items, list)
        assert all(str(item.properties["text"]).startswith(f"{name} ") for item in items)


async def test_read_waits_for_the_required_position(tmp_path: Path) -> None:
    """With `at_least` every store shows the caller's own write. A position that is not reached in time is refused."""
    tenant = Tenant.open("t", tmp_path, Environment(SystemClock(), Limits(text_commit_ms=60_000)))
    assert isinstance(tenant, Tenant)
    for n in range(5):
        receipt = await tenant.write(event_command(f"word{n}"), ME)
        assert isinstance(receipt, Receipt)
        query = partial(search_text, text=f"word{n}")
        hits = await tenant.read(query, ME, ReadOptions(stores=["texts"], at_least=receipt.position))
        assert isinstance(hits, list)
        assert [hit.item.properties["content"] for hit in hits] == [f"word{n}"]
    refusal = await tenant.read(lambda view: view.count(), ME, ReadOptions(at_least=99, wait_ms=300))
    assert isinstance(refusal, Refusal)
    assert refusal.problems[0].code == "NOT_YET"
    assert "99" in refusal.problems[0].message
    await asyncio.to_thread(tenant.close)


async def test_record_is_read_completely_or_not_at_all(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """While a record is being shown, reads have the previous position, and `at_least` waits for the whole record."""
    tenant = Tenant.open("t", tmp_path, Environment(SystemClock(), Limits()))
    assert isinstance(tenant, Tenant)
    task = await tenant.write(AddTask(title="one"), ME)
    assert isinstance(task, Receipt)
    results: list[object] = []

    def read_tasks(view: ReadView) -> tuple[int, int, int]:
        steps = view.expand([view.root_of(task.ids[0])], "any", ["DEPENDS_ON"])
        return view.position, view.count("Task"), len(steps.ends)

    def read_before(apply: Callable[[Record], None], record: Record) -> None:
        for options in (ReadOptions(), ReadOptions(at_least=record.position, wait_ms=0)):
            results.append(tenant.read_sync(read_tasks, ME, options))
        apply(record)

    for store in (tenant.adjacency, tenant.columns):
        monkeypatch.setattr(store, "apply", partial(read_before, store.apply))
    await tenant.write(AddTask(title="two", depends_on=task.ids), ME)
    assert len(results) == 4
    assert results[::2] == [(task.position, 1, 0)] * 2
    for refusal in results[1::2]:
        assert isinstance(refusal, Refusal)
        assert refusal.problems[0].code == "NOT_YET"
    assert tenant.read_sync(read_tasks, ME) == (task.position + 1, 2, 1)
    await asyncio.to_thread(tenant.close)


async def test_concurrent_writes_have_separate_positions(tmp_path: Path) -> None:
    tenant = Tenant.open("t", tmp_path, Environment(SystemClock(), Limits()))
    assert isinstance(tenant, Tenant)
    receipts = await asyncio.gather(
        *(tenant.write(event_command(f"n{n}", f"s{n % 7}"), Principal(f"usr_{n}")) for n in range(200))
    )
    assert all(isinstance(receipt, Receipt) for receipt in receipts)
    positions = sorted(receipt.position for receipt in receipts if isinstance(receipt, Receipt))
    assert positions == list(range(1, 201))
    await asyncio.to_thread(tenant.close)


@pytest.mark.slow
async def test_threads_and_coroutines_can_write_concurrently(tmp_path: Path) -> None:
    """Each gets its own receipt, whichever of them makes the commit."""
    tenant = Tenant.open("t", tmp_path, Environment(SystemClock(), Limits()))
    assert isinstance(tenant, Tenant)

    def write_events(thread: int) -> list[Receipt | Refusal]:
        return [tenant.write_sync(event_command(f"{thread}.{n}", f"t{thread}"), ME) for n in range(100)]

    threads = [asyncio.to_thread(write_events, thread) for thread in range(3)]
    coroutines = [tenant.write(event_command(f"n{n}", "async"), ME) for n in range(300)]
    results = await asyncio.wait_for(asyncio.gather(*threads, *coroutines), MAX_SECONDS)
    receipts = [receipt for result in results for receipt in (result if isinstance(result, list) else [result])]
    assert sorted(receipt.position for receipt in receipts if isinstance(receipt, Receipt)) == list(range(1, 601))
    await asyncio.to_thread(tenant.close)


def test_graph_is_written_when_a_query_could_use_it(tmp_path: Path) -> None:
    """Until then it may lag behind, since few large writes are cheaper."""
    tenant = Tenant.open("t", tmp_path, Environment(SystemClock(), Limits(graph_delay_ms=10)))
    assert isinstance(tenant, Tenant)
    try:
        assert isinstance(tenant.write_sync(Remember(text="a", category="food"), ME), Receipt)
        time.sleep(0.3)
        assert tenant.stores.graph.position == 0
        result = run(tenant, "MATCH (m:Memory)-[:ABOUT]->(e) RETURN count(*)", {}, ME)
        assert isinstance(result, QueryResult)
        assert result.rows == [(0,)]
        wait_until(lambda: tenant.stores.graph.written_position == tenant.position)
    finally:
        tenant.close()


def test_small_tenant_has_no_files_for_graph_and_vectors(tmp_path):
    """It answers the same after it is opened again. It gets the files when a query needs them, or when it has grown."""

    def open_tenant(name):
        environment = Environment(
            SystemClock(), Limits(small_tenant_items=10, graph_gather_ms=1), embedder=HashEmbedder()
        )
        return closing(Tenant.open(name, tmp_path / name, environment))

    def remember(tenant, count):
        for number in range(count):
            assert isinstance(asyncio.run(tenant.write(Remember(text=f"tea {number}", category="food"), ME)), Receipt)

    def list_stores(name):
        return {path.name for path in (tmp_path / name).iterdir()} & {"graph.kuzu", "vectors"}

    for name in ("queried", "grown"):
        with open_tenant(name) as tenant:
            remember(tenant, 3)
            wait_until(lambda: all(status.position == status.target for status in tenant.statuses()))
        assert list_stores(name) == set()

    with open_tenant("queried") as tenant:
        tenant.request_flush("graph")
        wait_until(lambda: tenant.stores.graph.position == tenant.stores.vectors.position == 3)
        assert len(tenant.stores.graph.dump()[0]) == 3
        assert list(tenant.stores.vectors.spaces().values()) == [3]
    assert list_stores("queried") == {"graph.kuzu"}

    with open_tenant("grown") as tenant:
        remember(tenant, 8)
        wait_until(lambda: tenant.stores.graph.position == tenant.stores.vectors.position == 11)
    assert list_stores("grown") == {"graph.kuzu", "vectors"}


def test_idle_graph_releases_its_memory(tmp_path: Path) -> None:
    """The next query opens it again."""
    limits = Limits(graph_gather_ms=0, graph_idle_ms=50, small_tenant_items=0)
    tenant = Tenant.open("t", tmp_path, Environment(SystemClock(), limits))
    assert isinstance(tenant, Tenant)
    try:
        for text in ("a", "b"):
            assert isinstance(tenant.write_sync(Remember(text=text, category="food"), ME), Receipt)
            assert tenant.wait_for_stores(MAX_SECONDS)
            wait_until(lambda: not tenant.stores.graph._file.is_open)
        assert len(tenant.stores.graph.dump()[0]) == 2
        assert tenant.stores.graph._file.is_open
    finally:
        tenant.close()
