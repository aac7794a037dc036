"""Laws that hold for any data: live stores equal rebuilt ones, AS OF returns past results, repeated commands apply
once, and principals see only permitted items."""

import tempfile
import threading
from collections import Counter
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from engine.database.journal.recovery import verify_journal
from engine.database.projections.graph.projection import GraphStore
from engine.database.projections.texts.projection import TextIndex
from engine.database.projections.vectors.projection import VectorIndex
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.workers.vector_worker import VectorWorker
from engine.model.commands import Embedding, EraseItem, NameEntity, Remember
from engine.model.principal import Principal
from engine.model.record_format import Receipt, Record, decode_record
from engine.tenant.tenant import Tenant
from memql.catalog.kinds import LASTING
from memql.errors import Refusal
from tests.harness.files import find_in_files
from tests.harness.ledger import SteppingClock
from tests.harness.other_engine import ENGINE, run_tests_with_ladybug
from tests.harness.stored_kinds import write_any
from tests.harness.waiting import MAX_SECONDS
from tests.harness.worlds.commands import ADMIN, PEOPLE, STEPS, CommandGenerator, Step
from tests.harness.worlds.law_tenant import (
    LIMITS,
    laws,
    open_tenant,
    read_everything,
    read_stores,
    write_step,
)


@laws
@given(STEPS)
@pytest.mark.slow
def test_live_graphs_equal_rebuilt_ones(steps: list[Step]) -> None:
    """After any commands, every store has the same content when it is closed, reopened and rebuilt."""
    with tempfile.TemporaryDirectory() as folder:
        world = CommandGenerator()
        with open_tenant(Path(folder)) as tenant:
            for step in steps:
                write_step(tenant, world, step)
            contents = read_stores(tenant)
        with open_tenant(Path(folder)) as tenant:
            assert read_stores(tenant) == contents
            tenant.rebuild()
            assert read_stores(tenant) == contents
        assert verify_journal(Path(folder)).is_intact
        assert verify_journal(Path(folder)).is_index_valid


@laws
@given(STEPS)
@example([(0, 1, 0, 0)] * 3)  # Record an event, undo that, and undo the undo.
@pytest.mark.slow
def test_consolidation_creates_one_memory_for_each_event(steps: list[Step]) -> None:
    """Whatever is written, retired and erased meanwhile. The memories are stored like other items, and are not created
    again after the tenant is reopened."""
    with tempfile.TemporaryDirectory() as folder:
        world = CommandGenerator()
        with open_tenant(Path(folder), consolidate=True) as tenant:
            for step in steps:
                write_step(tenant, world, step)
            memory_counts = tenant.read_sync(count_memories_by_event, ADMIN, ReadOptions(wait_for_memories=True))
            assert isinstance(memory_counts, Counter)
            assert set(memory_counts.values()) <= {1}
            events = tenant.read_sync(lambda view: view.page(["Event"], limit=1_000), ADMIN, ReadOptions(valid_at=None))
            assert isinstance(events, list)
            noise = tenant.columns.state.get("noise", {})
            assert {event.id for event in events if event.root not in noise} <= memory_counts.keys()
        with open_tenant(Path(folder), consolidate=True) as tenant:
            wait_for_missing_vectors()
            assert (
                tenant.read_sync(count_memories_by_event, ADMIN, ReadOptions(wait_for_memories=True)) == memory_counts
            )
            contents = read_stores(tenant)
        with open_tenant(Path(folder), consolidate=True) as tenant:
            assert read_stores(tenant) == contents
            tenant.rebuild()
            assert read_stores(tenant) == contents
        assert verify_journal(Path(folder)).is_index_valid


def wait_for_missing_vectors() -> None:
    """Wait for the worker that embeds items with vectors of another model, which ends by itself."""
    for thread in threading.enumerate():
        if thread.name == VectorWorker.name:
            thread.join(MAX_SECONDS)
            assert not thread.is_alive()


def count_memories_by_event(view: ReadView) -> Counter[str]:
    """Return the number of memories of each event, including retired memories."""
    columns, code = view.scope.columns, view.scope.columns.codes.get("Memory", -1)
    roots = np.unique(columns.column("root")[: view.scope.count][columns.column("kind")[: view.scope.count] == code])
    keys = [str(memory.properties.get("external_key")) for memory in view.last_known_items(roots.tolist())]
    return Counter(key for key in keys if key.startswith("evt_"))


@laws
@given(STEPS)
@pytest.mark.slow
def test_rebuilt_graphs_equal_the_live_ones_at_every_position(steps: list[Step]) -> None:
    """New stores apply the journal one record at a time."""
    world = CommandGenerator(with_erasures=False)
    with open_tenant() as tenant, tempfile.TemporaryDirectory() as folder:
        contents: dict[int, tuple[object, ...]] = {}
        for step in steps:
            if isinstance(result := write_step(tenant, world, step), Receipt) and result.position not in contents:
                assert tenant.wait_for_stores(MAX_SECONDS)
                contents[result.position] = (
                    tenant.stores.graph.dump(),
                    tenant.stores.vectors.dump(),
                    tenant.stores.texts.dump(),
                )
        new_stores = (
            GraphStore(Path(folder), tenant="rebuilt", engine=ENGINE, limits=LIMITS, lookup_ids=tenant._ids),
            VectorIndex(Path(folder), tenant="rebuilt", limits=LIMITS),
            TextIndex(Path(folder), tenant="rebuilt", limits=LIMITS, read_versions=tenant._read_versions),
        )
        for store in new_stores:
            store.load()
        for stored_record in tenant.journal.read_records(0, 1_000):
            record = decode_record(stored_record)
            assert isinstance(record, Record)
            for store in new_stores:
                store.apply([record])
                store.settle()
                assert store.position == record.position
            assert tuple(store.dump() for store in new_stores) == contents[record.position], record.position
        for store in new_stores:
            store.close()


@laws
@given(STEPS, st.integers(0, 2))
def test_adjacent_versions_are_the_ends_of_relations(steps: list[Step], principal_index: int) -> None:
    """`find_adjacent` is a faster `expand` for one kind, in both directions."""
    world = CommandGenerator()
    with open_tenant() as tenant:
        for step in steps:
            write_step(tenant, world, step)
        with tenant.read_view(PEOPLE[principal_index]) as view:
            columns, scope = view.scope.columns, view.scope
            roots = np.unique(columns.column("root")[1:])
            for kind in {columns.names[code] for code in view.adjacency.column("kind")[1:].tolist()} - LASTING:
                adjacent = view.adjacency.find_adjacent(scope, roots, kind, max_relations=1_000)
                expanded = view.expand(roots, "out", [kind]), view.expand(roots, "in", [kind])
                for relations, versions in zip(expanded, adjacent, strict=True):
                    assert not isinstance(relations, Refusal)
                    ends = scope.visible_versions(relations.ends).tolist()
                    expected = dict(zip(relations.origins.tolist(), ends, strict=True))
                    assert versions.tolist() == [expected.get(root, 0) for root in roots.tolist()]


@laws
@given(STEPS, st.integers(0, 2))
@pytest.mark.slow
def test_as_of_returns_the_earlier_result(steps: list[Step], principal_index: int) -> None:
    """For any principal and position, unless something was erased."""
    world = CommandGenerator(with_erasures=False)
    with open_tenant() as tenant:
        now = tenant.clock.now()
        results: dict[int, dict[str, Any]] = {}
        for step in steps:
            result = write_step(tenant, world, step)
            if isinstance(result, Receipt):
                results[result.position] = read_at(tenant, PEOPLE[principal_index], result.position, now)
        for position, expected in results.items():
            assert read_at(tenant, PEOPLE[principal_index], position, now, as_of=True) == expected, position


def read_at(
    tenant: Tenant, principal: Principal, position: int, valid_at: int, *, as_of: bool = False
) -> dict[str, Any]:
    contents = tenant.read_sync(
        read_everything,
        principal,
        ReadOptions(
            stores=("vectors", "texts"), at_least=position, as_of=position if as_of else None, valid_at=valid_at
        ),
    )
    assert isinstance(contents, dict), contents
    return contents


@laws
@given(STEPS, st.integers(0, 5))
@pytest.mark.slow
def test_repeated_command_is_applied_once(steps: list[Step], interval: int) -> None:
    """Repeated with its key, immediately or after other commands, it changes nothing and has the same receipt."""
    world = CommandGenerator()
    with open_tenant() as tenant:
        accepted_commands = []
        for number, step in enumerate(steps):
            command, principal = world.create_command(step)
            receipt = write_any(tenant, command, principal, str(number))
            if isinstance(receipt, Receipt):
                world.add_ids(command, receipt.ids)
                accepted_commands.append((command, principal, str(number), receipt))
                if number % (interval + 1) == 0:
                    assert write_any(tenant, command, principal, str(number)) == receipt
        contents = read_stores(tenant)
        position = tenant.position
        for command, principal, key, receipt in accepted_commands:
            second_receipt = write_any(tenant, command, principal, key)
            assert second_receipt == receipt
            assert isinstance(second_receipt, Receipt)
            assert second_receipt.repeated
        assert read_stores(tenant) == contents
        assert tenant.position == position


@laws
@given(STEPS)
def test_principals_see_only_permitted_items(steps: list[Step]) -> None:
    """These are items of their own, of their owners and of the organization."""
    world = CommandGenerator()
    with open_tenant() as tenant:
        for step in steps:
            write_step(tenant, world, step)
        for principal in PEOPLE:
            contents = read_at(tenant, principal, tenant.position, tenant.clock.now())
            for item in contents["items"]:
                assert principal.can_see(item.owner, item.domain)
            all_contents = read_at(tenant, ADMIN, tenant.position, tenant.clock.now())
            permitted_ids = {item.dense for item in all_contents["items"] if principal.can_see(item.owner, item.domain)}
            assert {item.dense for item in contents["items"]} == permitted_ids
            for word, dense_ids in contents["text_hits"].items():
                assert set(dense_ids) == set(all_contents["text_hits"][word]) & permitted_ids


@pytest.mark.slow
def test_erased_content_is_in_no_file(tmp_path: Path) -> None:
    """Neither in the journal nor in a store, as soon as the stores have settled."""
    secret = "Xyzzyplugh"
    with open_tenant(tmp_path) as tenant:
        vector = Embedding(model="toy", vector=(0.123456, 7.0, 3.0, 2.0))
        receipts = [
            tenant.write_sync(command, ADMIN)
            for n in range(8)
            for command in (
                Remember(text=f"{secret} said {n}", category=secret, embedding=vector),
                NameEntity(name=f"{secret} {n}", category=secret),
            )
        ]
        assert tenant.wait_for_stores(MAX_SECONDS)
        for receipt in receipts:  # while a store may still be rebuilding because of the previous erasure
            assert isinstance(receipt, Receipt)
            assert isinstance(tenant.write_sync(EraseItem(id=receipt.ids[0]), ADMIN), Receipt)
        assert tenant.wait_for_stores(MAX_SECONDS)
    assert find_in_files(tmp_path, secret) == []


def test_stepping_clock_never_repeats() -> None:
    clock = SteppingClock()
    assert clock.now() < clock.now()


@pytest.mark.skipif(ENGINE == "ladybug", reason="this is the run with the other engine")
@pytest.mark.timeout(600)
@pytest.mark.slow
def test_all_tests_pass_with_ladybug() -> None:
    """They run in a separate process, because two graph engines cannot share one."""
    run_tests_with_ladybug(__file__)
