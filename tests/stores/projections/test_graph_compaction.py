"""A tenant whose graph is being compacted: it is written, read, erased from and closed meanwhile."""

import threading
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from engine.database.projections.graph import file_copy, projection
from engine.database.query.queries import compile_cached, execute
from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import Command, EraseItem, Link, Remember
from engine.runtime.clock import SystemClock
from engine.runtime.refusals import unwrap
from engine.tenant.tenant import Tenant
from tests.harness.waiting import MAX_SECONDS, wait_until
from tests.harness.worlds.commands import ADMIN

SECRET = "the code of the safe is 7Q4X"
LIMITS = Limits(pattern_store="graph", graph_idle_ms=3_600_000, purge_delay_ms=0)


class Compaction:
    """A tenant with one memory, whose first compaction is held until it is resumed or interrupted."""

    def __init__(self, directory: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        self.started, self.resumed, self.completed = threading.Event(), threading.Event(), threading.Event()
        self._monkeypatch = monkeypatch
        monkeypatch.setattr(projection, "_MIN_BUSY_COMPACTED_BYTES", 0)
        monkeypatch.setattr(projection, "copy_graph", self._copy)
        self.tenant = open_tenant(directory)
        (self.secret_id,) = self.write(Remember(text=SECRET))
        assert self.started.wait(MAX_SECONDS)

    def write(self, command: Command) -> tuple[str, ...]:
        return unwrap(self.tenant.write_sync(command, ADMIN)).ids

    def _copy(self, *arguments: Any) -> None:
        self._monkeypatch.undo()
        self.started.set()
        wait_until(lambda: self.resumed.is_set() or arguments[-1]())
        file_copy.copy_graph(*arguments)
        self.completed.set()


def open_tenant(directory: Path) -> Tenant:
    tenant = Tenant.open("t", directory, Environment(SystemClock(), LIMITS))
    assert isinstance(tenant, Tenant), tenant
    return tenant


def has_secret(directory: Path) -> bool:
    return any(SECRET.encode() in path.read_bytes() for path in directory.glob("graph.kuzu*"))


@pytest.fixture
def compaction(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Compaction]:
    compaction = Compaction(tmp_path, monkeypatch)
    with closing(compaction.tenant):
        yield compaction


def test_writes_and_reads_go_on(compaction: Compaction, tmp_path: Path) -> None:
    tenant = compaction.tenant
    compaction.write(Remember(text="tea", links=(Link(kind="PART_OF", target=compaction.secret_id),)))
    statistics = tenant.statistics.statistics(ADMIN, tenant.clock.now())
    query = unwrap(compile_cached("MATCH (m:Memory)-[:PART_OF]->() RETURN m.text", tenant.catalog, statistics))
    with tenant.read_view(ADMIN) as view:
        assert [text for (text,) in unwrap(execute(view, query, {})).rows] == ["tea"]
    compaction.resumed.set()
    wait_until((tmp_path / "graph.kuzu.size").exists)
    assert tenant.wait_for_stores(MAX_SECONDS)
    assert [len(rows) for rows in tenant.stores.graph.dump()] == [2, 1]


def test_text_that_is_erased_meanwhile_is_purged_from_the_copy(compaction: Compaction, tmp_path: Path) -> None:
    compaction.write(EraseItem(id=compaction.secret_id))
    compaction.resumed.set()
    assert compaction.completed.wait(MAX_SECONDS)
    assert compaction.tenant.wait_until_purged()
    assert not has_secret(tmp_path)


def test_awaited_erasure_interrupts_the_copy(compaction: Compaction, tmp_path: Path) -> None:
    assert has_secret(tmp_path)
    compaction.write(EraseItem(id=compaction.secret_id))
    assert compaction.tenant.wait_until_purged()
    assert not compaction.completed.is_set()
    assert not has_secret(tmp_path)


def test_closing_interrupts_the_copy(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    compaction = Compaction(tmp_path, monkeypatch)
    compaction.write(Remember(text="tea"))
    compaction.tenant.close()
    assert sorted(path.name for path in tmp_path.glob("graph.*")) == ["graph.kuzu", "graph.seal"]
    with closing(open_tenant(tmp_path)) as tenant:
        assert tenant.wait_for_stores(MAX_SECONDS)
        assert len(tenant.stores.graph.dump()[0]) == 2


def test_closing_purges_what_was_erased_during_the_copy(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    compaction = Compaction(tmp_path, monkeypatch)
    compaction.write(EraseItem(id=compaction.secret_id))
    compaction.tenant.close()
    assert not has_secret(tmp_path)
