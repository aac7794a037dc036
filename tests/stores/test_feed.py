"""The change feed: every record once and in order, from any position, for slow readers and during concurrent writes."""

import asyncio
import tempfile
from collections.abc import Iterator
from contextlib import aclosing, contextmanager
from pathlib import Path

from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from engine.database.read.read_options import ReadOptions
from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import EraseItem, Remember
from engine.model.events import ItemRecorded
from engine.model.principal import Principal
from engine.model.record_format import Receipt, Record
from engine.runtime.clock import SystemClock
from engine.tenant.tenant import Tenant
from tests.harness.example_counts import scale_examples
from tests.harness.waiting import MAX_SECONDS

ME = Principal("usr_me")


@contextmanager
def open_tenant(path: Path, limits: Limits | None = None) -> Iterator[Tenant]:
    tenant = Tenant.open("t", path, Environment(SystemClock(), limits or Limits()))
    assert isinstance(tenant, Tenant)
    try:
        yield tenant
    finally:
        tenant.close()


def write_memory(tenant: Tenant, text: str) -> Receipt:
    receipt = tenant.write_sync(Remember(text=text), ME)
    assert isinstance(receipt, Receipt)
    return receipt


async def read_feed(tenant: Tenant, after: int | None, last_position: int, pause: float = 0.0) -> list[Record]:
    records = []
    async with aclosing(tenant.feed(after)) as feed:
        async for record in feed:
            assert isinstance(record, Record)
            records.append(record)
            if record.position >= last_position:
                break
            if pause:
                await asyncio.sleep(pause)
    return records


async def test_feed_continues_from_any_position(tmp_path: Path) -> None:
    """Old records come from the journal and new ones as they are committed, and none comes twice."""
    with open_tenant(tmp_path, Limits(apply_records=3)) as tenant:
        for n in range(10):
            write_memory(tenant, f"n{n}")
        readers = [asyncio.create_task(read_feed(tenant, after, 20)) for after in (0, 4, 9, 10, 15)]
        for n in range(10, 20):
            await asyncio.to_thread(write_memory, tenant, f"n{n}")
        for after, records in zip((0, 4, 9, 10, 15), await asyncio.gather(*readers), strict=True):
            assert [record.position for record in records] == list(range(after + 1, 21))


async def test_feed_without_a_position_starts_with_the_next_record(tmp_path: Path) -> None:
    with open_tenant(tmp_path) as tenant:
        write_memory(tenant, "before")
        reader = asyncio.create_task(read_feed(tenant, None, 2))
        await asyncio.sleep(0)
        await asyncio.to_thread(write_memory, tenant, "after")
        assert [record.position for record in await reader] == [2]


async def test_published_record_is_visible_to_reads(tmp_path: Path) -> None:
    """A read that starts after the feed has yielded a record sees it without waiting."""
    with open_tenant(tmp_path) as tenant:
        async with aclosing(tenant.feed()) as feed:
            next_record = asyncio.ensure_future(anext(feed))
            await asyncio.sleep(0)
            write = asyncio.create_task(asyncio.to_thread(write_memory, tenant, "tea"))
            record = await next_record
            assert isinstance(record, Record)
            assert tenant.read_sync(lambda view: view.position, ME, ReadOptions(wait_ms=0)) == record.position
            await write


async def test_feed_omits_erased_content(tmp_path: Path) -> None:
    """Even if the record is still in memory with its content."""
    with open_tenant(tmp_path) as tenant:
        (id_, *_) = write_memory(tenant, "a secret").ids
        write_memory(tenant, "tea")
        assert isinstance(tenant.write_sync(EraseItem(id=id_), ME), Receipt)
        first, second, _ = await read_feed(tenant, 0, 3)
        assert [e.properties for e in first.events if isinstance(e, ItemRecorded)] == [{}]
        assert [e.properties["text"] for e in second.events if isinstance(e, ItemRecorded)] == ["tea"]


async def test_closing_the_tenant_ends_the_feed(tmp_path: Path) -> None:
    """Waiting readers finish, and no task remains."""
    with open_tenant(tmp_path) as tenant:
        reader = asyncio.create_task(read_feed(tenant, None, 99))
        await asyncio.sleep(0.01)
    assert await asyncio.wait_for(reader, MAX_SECONDS) == []
    assert asyncio.all_tasks() == {asyncio.current_task()}


@settings(max_examples=scale_examples(15), deadline=None, suppress_health_check=[HealthCheck.too_slow])
@given(
    st.lists(st.integers(1, 12), min_size=1, max_size=6),
    st.lists(st.tuples(st.integers(0, 40), st.sampled_from([0.0, 0.0005])), min_size=1, max_size=4),
    st.integers(1, 5),
)
def test_no_record_is_lost_or_duplicated(
    group_sizes: list[int], readers: list[tuple[int, float]], batch_size: int
) -> None:
    """For group commits of any size, and for slow and fast readers that start at any position."""

    async def write_and_read(tenant: Tenant) -> None:
        last_position = sum(group_sizes)
        tasks = [
            asyncio.create_task(read_feed(tenant, after, last_position, pause))
            for after, pause in readers
            if after < last_position
        ]
        for size in group_sizes:
            receipts = await asyncio.gather(*(tenant.write(Remember(text=f"n{n}"), ME) for n in range(size)))
            assert all(isinstance(each, Receipt) for each in receipts)
        for (after, _), records in zip(
            [each for each in readers if each[0] < last_position], await asyncio.gather(*tasks), strict=True
        ):
            assert [record.position for record in records] == list(range(after + 1, last_position + 1))

    with (
        tempfile.TemporaryDirectory() as folder,
        open_tenant(Path(folder) / "t", Limits(apply_records=batch_size)) as tenant,
    ):
        asyncio.run(write_and_read(tenant))
