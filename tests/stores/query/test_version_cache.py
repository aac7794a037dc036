"""The cache of decoded versions: what reads return from it, its size, and that erased content is not in it."""

import sqlite3
from collections.abc import Iterator
from contextlib import closing
from datetime import UTC, datetime
from pathlib import Path

import pytest

from engine.database.read.read_options import LATEST, ReadOptions
from engine.limits import Limits
from engine.model.commands import EraseItem, Link, Remember, RetireItem, ReviseItem
from engine.model.principal import Principal
from engine.model.state import ItemState
from engine.tenant.tenant import Tenant
from memql.errors import Refusal
from tests.harness.worlds.live_tenant import open_tenant, write_command

ADMIN = Principal("usr_root", admin=True)


@pytest.fixture
def tenant(tmp_path: Path) -> Iterator[Tenant]:
    with open_tenant(tmp_path) as tenant:
        yield tenant


def read_item(tenant: Tenant, id_: str, options: ReadOptions = LATEST) -> ItemState:
    """Return the last known version of an item."""

    def find(view):  # type: ignore[no-untyped-def]
        return view.last_known_items([view.root_of(id_)])[0]

    item = tenant.read_sync(find, ADMIN, options)
    assert isinstance(item, ItemState), item
    return item


def test_a_cached_version_ends_when_it_is_retired_or_replaced(tenant: Tenant) -> None:
    """Reads at the new position show the end, and those AS OF an earlier one do not."""
    first, second = (write_command(tenant, Remember(text=text)) for text in ("one", "two"))
    before = second.position
    states = [read_item(tenant, receipt.ids[0]) for receipt in (first, second)]
    assert [state.retired for state in states] == [False, False]
    retired_at = write_command(tenant, RetireItem(id=first.ids[0])).position
    write_command(tenant, ReviseItem(id=second.ids[0], set={"text": "two again"}))
    assert read_item(tenant, first.ids[0]).died == retired_at
    assert read_item(tenant, second.ids[0]).properties["text"] == "two again"
    assert [read_item(tenant, each.ids[0], ReadOptions(as_of=before)) for each in (first, second)] == states


def test_a_version_is_read_from_disk_once(tenant: Tenant) -> None:
    id_ = write_command(tenant, Remember(text="one")).ids[0]
    assert read_item(tenant, id_) is read_item(tenant, id_)


def test_erased_content_is_in_no_cache(tenant: Tenant) -> None:
    """It is gone when the erasure is acknowledged, with the relations of the item."""
    target = write_command(tenant, Remember(text="a target")).ids[0]
    id_ = write_command(tenant, Remember(text="a secret", links=(Link(kind="ABOUT", target=target),))).ids[0]
    assert read_item(tenant, id_).properties["text"] == "a secret"
    tenant.read_sync(lambda view: view.relations([1]), ADMIN)
    assert [len(cache) > 0 for cache in (tenant.item_cache, tenant.relation_cache)] == [True, True]
    write_command(tenant, EraseItem(id=id_), ADMIN)
    assert [len(cache) for cache in (tenant.item_cache, tenant.relation_cache)] == [0, 0]
    assert read_item(tenant, id_).erased


def test_an_erasure_keeps_what_is_cached_of_other_owners(tenant: Tenant) -> None:
    ids = [write_command(tenant, Remember(text="tea", owner=owner), ADMIN).ids[0] for owner in ("cy", "di")]
    cache, keys = tenant.item_cache, (1, "cy", 2, "di")
    for key in keys:
        cache.add_analysis(key, "tea", 10, 0)
    write_command(tenant, EraseItem(id=ids[0]), ADMIN)
    assert (len(cache), [cache.find_analysis(key) for key in keys]) == (1, [None, None, "tea", "tea"])


def test_a_read_that_began_before_an_erasure_does_not_cache_its_content(tmp_path: Path) -> None:
    with open_tenant(tmp_path) as tenant:
        id_ = write_command(tenant, Remember(text="a secret")).ids[0]
    with open_tenant(tmp_path) as tenant:

        def load(dense_ids: list[int]) -> dict[int, ItemState]:
            with tenant.read_view(ADMIN) as view:
                items = view.index.items(dense_ids)
            write_command(tenant, EraseItem(id=id_), ADMIN)
            return items

        (item,) = tenant.item_cache.read([1], [False], load)
        assert item.properties["text"] == "a secret"
        assert not len(tenant.item_cache)


def test_a_new_item_is_cached_as_it_is_stored(tenant: Tenant) -> None:
    """Whoever wrote it reads it next."""
    moment = datetime(2026, 5, 4, 9, tzinfo=UTC)
    metadata = {"source": {"page": 3, "parts": [1.5, None, True]}}
    memory = Remember(text="é", tags=("a", "b"), importance=1, happened_from=moment, metadata=metadata)
    receipt = write_command(tenant, memory)
    write_command(tenant, ReviseItem(id=receipt.ids[0], set={"text": "e"}))
    with tenant.read_view(ADMIN) as view:
        stored_items = view.index.items([1, 2])
    first, second = tenant.item_cache.read([1, 2], [True, False], lambda _: {1: stored_items[1]})
    assert (first, second) == (stored_items[1], stored_items[2])
    assert second is not stored_items[2]


def test_many_versions_are_read_as_each_by_itself(tmp_path: Path) -> None:
    """Also those that were replaced, retired or erased, and values that JSON lacks."""
    with open_tenant(tmp_path) as tenant:
        moment = datetime(2026, 5, 4, 9, tzinfo=UTC)
        ids = [
            write_command(tenant, Remember(text=f"${n}", tags=("a",), metadata={"at": moment, "$date": n})).ids[0]
            for n in range(20)
        ]
        write_command(tenant, ReviseItem(id=ids[3], set={"text": "new"}))
        write_command(tenant, RetireItem(id=ids[5]))
        write_command(tenant, EraseItem(id=ids[7]), ADMIN)
    with open_tenant(tmp_path) as tenant, tenant.read_view(ADMIN) as view:
        dense_ids = [21, *range(1, 21), 4]
        assert view.items(dense_ids) == [view.index.items([dense])[dense] for dense in dense_ids]


@pytest.mark.parametrize("change", ["body = CAST(replace(body, 'text', 'test') AS BLOB)", "sum = 1"])
@pytest.mark.slow
def test_a_damaged_version_is_not_read(tmp_path: Path, change: str) -> None:
    with open_tenant(tmp_path) as tenant:
        for n in range(20):
            write_command(tenant, Remember(text=f"text {n}"))
    with open_tenant(tmp_path) as tenant:
        with closing(sqlite3.connect(tmp_path / "journal.db")) as db, db:
            db.execute(f"UPDATE items SET {change} WHERE dense = 11")
        refusal = tenant.read_sync(lambda view: view.items(range(1, 21)), ADMIN)
        assert isinstance(refusal, Refusal), refusal


def test_the_cache_is_bounded_and_keeps_what_is_used(tmp_path: Path) -> None:
    with open_tenant(tmp_path, Limits(item_memory=200_000)) as tenant:
        ids = [write_command(tenant, Remember(text=f"{n:04}" * 250)).ids[0] for n in range(200)]
        popular = read_item(tenant, ids[0])
        for id_ in ids:
            read_item(tenant, id_)
            assert read_item(tenant, ids[0]) is popular
        assert 50 < len(tenant.item_cache) < 120
