"""Erasure, on tenants that consolidate events: what follows the selected items, what stays, and who may erase what."""

import sqlite3
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path
from shutil import copytree
from typing import Any
from unittest.mock import Mock

import pytest

from engine.database.journal.recovery import verify_journal
from engine.database.query.queries import QueryResult, run
from engine.database.read.read_options import ReadOptions
from engine.database.write.erasure.plan import ErasurePlan
from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import (
    AcceptProposal,
    Command,
    DeriveInsight,
    EraseItem,
    EventInput,
    Link,
    NameEntity,
    Propose,
    RecordEvents,
    Remember,
    ReviseItem,
    SupersedeItem,
)
from engine.model.principal import CONSOLIDATION_ID, Principal
from engine.model.record_format import Receipt
from engine.model.references import Domain, ItemReference
from engine.runtime.clock import SystemClock
from engine.tenant.tenant import Tenant
from memql.errors import Refusal
from tests.harness.files import find_in_files
from tests.harness.ledger import Ledger
from tests.harness.waiting import MAX_SECONDS

ADA, BO = Principal("usr_ada"), Principal("usr_bo")
CURATOR, ADMIN = Principal("usr_cy", has_erase_scope=True), Principal("usr_root", admin=True)
SETTINGS = {
    "consolidation_gather_ms": 0,
    "text_commit_ms": 0,
    "graph_gather_ms": 0,
    "small_tenant_items": 0,
}


class World:
    """A tenant that consolidates events."""

    def __init__(self, directory: Path, **limits: Any) -> None:
        self.directory = directory
        environment = Environment(SystemClock(), Limits(**SETTINGS | limits), consolidate=True)
        tenant = Tenant.open("t", directory, environment)
        assert isinstance(tenant, Tenant), tenant
        self.tenant = tenant

    def write(self, command: Command, principal: Principal = ADA) -> tuple[str, ...]:
        result = self.tenant.write_sync(command, principal)
        assert isinstance(result, Receipt), result
        return result.ids

    def record(
        self, *events: str | EventInput, principal: Principal = ADA, stream: str = "s", domain: Domain = "user"
    ) -> tuple[str, ...]:
        """Record events and wait for their memories."""
        inputs = tuple(EventInput(content=event) if isinstance(event, str) else event for event in events)
        ids = self.write(RecordEvents(stream=stream, events=inputs, domain=domain), principal)
        self.texts()
        return ids

    def query(
        self, text: str, principal: Principal = ADMIN, as_of: int | None = None, **params: Any
    ) -> list[tuple[Any, ...]]:
        options = ReadOptions(as_of, at_least=self.tenant.position, wait_for_memories=True)
        result = run(self.tenant, text, params, principal, options)
        assert isinstance(result, QueryResult), result
        return result.rows

    def texts(self) -> list[str]:
        """Return the main texts of all items but streams, sorted."""
        rows = self.query("MATCH (n) WHERE n.kind <> 'Stream' RETURN coalesce(n.content, n.text, n.name)")
        return sorted(text for (text,) in rows if text)

    def plan(self, command: EraseItem, principal: Principal = ADMIN) -> ErasurePlan:
        return self.tenant.plan_erasure(command, principal)


@pytest.fixture
def open_world(tmp_path: Path) -> Iterator[Callable[..., World]]:
    worlds: list[World] = []

    def open_one(**limits: Any) -> World:
        worlds.append(World(tmp_path / str(len(worlds)), **limits))
        return worlds[-1]

    yield open_one
    for world in worlds:
        world.tenant.close()


@pytest.fixture
def world(open_world: Callable[..., World]) -> World:
    return open_world()


# What follows the selected items


@pytest.mark.slow
def test_entities_are_erased_with_the_last_text_that_names_them(world: World) -> None:
    """Their names are then in no file. Entities that another text names stay."""
    first, second = world.record(
        EventInput(content="Aunt Quibble lives at 12 Frobnicate Lane in Porto.", author="Ada Zuzzle"),
        EventInput(content="The weather in Porto is fine.", author="Bo"),
    )
    assert world.write(EraseItem(id=first), ADMIN)[0] == first
    assert world.texts() == ["Bo", "Porto", "The weather in Porto is fine.", "The weather in Porto is fine."]
    assert world.tenant.wait_until_purged()
    for word in ("Frobnicate", "Quibble", "Zuzzle"):
        assert find_in_files(world.directory, word) == []
    world.write(EraseItem(id=second), ADMIN)
    assert world.texts() == []


@pytest.mark.slow
def test_waiting_erasures_share_one_copy_of_the_graph(
    open_world: Callable[..., World], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Also if the store gets them in several batches. Each has more nodes than are erased one by one."""
    world = open_world(apply_records=1, purge_delay_ms=0)
    groups = [world.record(*(f"We frobnicate {group}{n}." for n in range(10))) for group in "abc"]
    world.record("We quibble.")
    assert world.tenant.wait_for_stores(MAX_SECONDS)
    graph = world.tenant.stores.graph
    monkeypatch.setattr(graph, "purge", purge := Mock(wraps=graph.purge))
    with graph._lock:
        for ids in groups:
            assert isinstance(world.tenant.write_sync(EraseItem(ids=ids), ADMIN), Receipt)
    assert world.tenant.wait_until_purged()
    assert purge.call_count == 1
    assert find_in_files(world.directory, "frobnic") == []
    assert "We quibble." in str(graph.dump())


@pytest.mark.slow
def test_erasures_are_planned_during_writes(world: World) -> None:
    """A plan is about one state of the tenant, which doesn't change meanwhile."""
    world.record(EventInput(content="Aunt Quibble lives in Porto.", author="Ada Zuzzle"), "Porto is fine.")
    is_done = threading.Event()

    def write() -> None:
        while not is_done.is_set():
            world.write(Remember(text="Porto"))

    with ThreadPoolExecutor(1) as executor:
        writer = executor.submit(write)
        try:
            plans = [world.plan(EraseItem(author="Ada Zuzzle")) for _ in range(100)]
        finally:
            is_done.set()
        writer.result()
    assert len({tuple(erased.item.id for erased in plan.erased) for plan in plans}) == 1


@pytest.mark.slow
def test_names_are_also_found_in_texts_without_spaces(world: World) -> None:
    """The remaining text names the author of the erased one."""
    first, _ = world.record(EventInput(content="明天开会。", author="王工程师"), "多租户隔离由王工程师负责。")
    world.write(EraseItem(id=first))
    assert "王工程师" in world.texts()


@pytest.mark.slow
def test_successor_of_an_erased_item_names_no_entity(world: World) -> None:
    """It took over the link to the entity, which goes with the superseded item, as does the reason."""
    statement = (
        "REMEMBER (m:Memory {text: 'Ada has a Grizzletop'})-[:ABOUT]->(:Entity {name: 'Grizzletop'}) RETURN m.id"
    )
    ((superseded,),) = world.query(statement, ADA)
    (successor,) = world.write(Remember(text="It broke."))
    world.write(SupersedeItem(id=superseded, by=successor, reason="sold to Frobnik"))
    assert world.query("MATCH ({id: $id})-[:ABOUT]->(e) RETURN e.name", id=successor) == [("Grizzletop",)]
    world.write(EraseItem(id=superseded), ADMIN)
    assert world.texts() == ["It broke."]
    assert world.tenant.wait_until_purged()
    for word in ("Grizzletop", "Frobnik"):
        assert find_in_files(world.directory, word) == []


@pytest.mark.slow
def test_name_of_a_superseded_entity_is_erased_with_its_texts(world: World) -> None:
    """The successor has it as an alias only as long as a text contains it."""
    first, _ = world.record(
        EventInput(content="Ask Zazzle about it, Zazzle knows.", author="Bo"),
        EventInput(content="The harbour is quiet.", author="Zazie"),
    )
    names = {name: id_ for id_, name in world.query("MATCH (e:Entity) RETURN e.id, e.name")}
    world.write(SupersedeItem(id=names["Zazzle"], by=names["Zazie"]))
    assert world.query("MATCH (m:Memory)-[:MENTIONS]->(e {name: 'Zazie'}) RETURN e.aliases") == [(["Zazzle"],)]
    world.write(EraseItem(id=first), ADMIN)
    assert world.query("MATCH (e:Entity) RETURN e.name, e.aliases ORDER BY e.name") == [("Zazie", None)]
    assert world.tenant.wait_until_purged()
    assert find_in_files(world.directory, "Zazzle") == []


@pytest.mark.slow
def test_names_that_only_erased_texts_contain_are_removed(world: World) -> None:
    """An alias takes the place of the name. Earlier versions are erased, so no read of the past has the name either."""
    (first,) = world.record(EventInput(content="I moved house.", author="Thomas Okafor"))
    world.record("The dog of Thomas is old.")
    (entity,) = world.query("MATCH (e:Entity) RETURN e.id, e.name, e.aliases")
    assert entity[1:] == ("Thomas Okafor", ["Thomas"])
    (reduced,) = world.plan(EraseItem(id=first)).reduced
    assert reduced.lost_values == ("Thomas Okafor",)
    world.write(EraseItem(id=first), ADMIN)
    assert world.query("MATCH (e:Entity) WITH HISTORY RETURN e.id, e.name, e.aliases") == [
        (entity[0], None, None), (entity[0], "Thomas", None),
    ]  # fmt: skip
    assert world.tenant.wait_until_purged()
    assert find_in_files(world.directory, "Okafor") == []


def test_entity_of_an_earlier_release_is_erased(world: World) -> None:
    """Its source was not recorded. `derived_from_erased` finds those that such a release left behind."""
    (event,) = world.record("ok")
    writer = Principal(CONSOLIDATION_ID, admin=True)
    world.write(NameEntity(name="Frobnicate Lane", owner="usr_ada", external_key="user/frobnicate lane"), writer)
    links = (
        Link(kind="DERIVED_FROM", target=event),
        Link(kind="MENTIONS", target=ItemReference(key="user/frobnicate lane", kind="Entity")),
    )
    text = "Near Frobnicate Lane."
    (memory,) = world.write(Remember(text=text, owner="usr_ada", external_key=event, links=links), writer)
    plan = world.plan(EraseItem(id=event))
    assert [(each.cause, each.item.kind) for each in plan.erased] == [
        ("selected", "Event"), ("derived", "Memory"), ("unnamed", "Entity"),
    ]  # fmt: skip
    assert plan.erased[1].item.id == memory


@pytest.mark.slow
def test_statement_is_erased_with_the_items_that_it_wrote(world: World) -> None:
    """Also a relation between entities that stay, and an alias, as far as it was written for the erased item."""
    world.write(NameEntity(name="Ada"))
    world.write(NameEntity(name="Porto"))
    (event,) = world.record("She told me where she lives.")
    statement = """
        REMEMBER (m:Memory {text: 'Ada lives in Porto'})-[:ABOUT]->(a:Entity {name: 'Ada', aliases: ['Adinha']}),
                 (a)-[:EXTENDS]->(:Entity {name: 'Porto'})
        FROM $event
    """
    world.query(statement, ADA, event=event)
    before = world.tenant.position
    query = "MATCH (:Entity {name: 'Ada'})-[r:EXTENDS]->(p) RETURN p.name"
    assert world.query(query) == [("Porto",)]
    plan = world.plan(EraseItem(id=event))
    assert len(plan.written_relations) == 1
    assert [entity.lost_values for entity in plan.reduced] == [("Adinha",)]
    world.write(EraseItem(id=event))
    assert world.query(query) == []
    assert world.query(query, as_of=before) == []
    assert world.query("MATCH (e:Entity) RETURN e.name, e.aliases ORDER BY e.name") == [("Ada", None), ("Porto", None)]


def test_accepted_proposal_is_erased_with_what_it_wrote(world: World) -> None:
    """It has the same content, also if it only corrected the item."""
    (memory,) = world.write(Remember(text="Ada lives somewhere"))
    new = Propose(text="a trip", command="Remember", input={"text": "Ada visits Zanzibar"})
    correction = Propose(
        text="where", command="ReviseItem", input={"id": memory, "set": {"text": "Ada is in Zanzibar"}}
    )
    (_, trip), _ = (world.write(AcceptProposal(id=world.write(proposal)[0])) for proposal in (new, correction))
    assert find_in_files(world.directory, "Zanzibar")
    world.write(EraseItem(ids=(trip, memory)))
    assert world.query("MATCH (p:Proposal) RETURN p.text") == []
    assert world.tenant.wait_until_purged()
    assert find_in_files(world.directory, "Zanzibar") == []


@pytest.mark.slow
def test_item_with_another_source_stays(world: World) -> None:
    """The plan reports it, since it may repeat what is erased. It is erased with its last source."""
    tea, cake = world.record("Ada takes tea at nine.", "Ada takes cake at ten.")
    links = (Link(kind="DERIVED_FROM", target=tea), Link(kind="DERIVED_FROM", target=cake))
    (insight,) = world.write(DeriveInsight(text="Ada eats often.", links=links))
    plan = world.plan(EraseItem(id=tea))
    assert [(each.cause, each.item.id) for each in plan.retained] == [("other_sources", insight)]
    assert insight not in world.write(EraseItem(id=tea))
    assert insight in world.write(EraseItem(id=cake))


def test_source_of_a_selected_item_is_reported(world: World) -> None:
    """Erasing a memory leaves the event that says the same."""
    (event,) = world.record("The word is plugh.")
    ((memory,),) = world.query("MATCH (m:Memory) RETURN m.id")
    plan = world.plan(EraseItem(id=memory))
    assert [(each.cause, each.item.id) for each in plan.retained] == [("source", event)]


def test_nothing_can_be_derived_from_an_erased_event(world: World) -> None:
    """Otherwise consolidation, which has read the event before, would bring its names back."""
    (event,) = world.record("ok")
    world.write(EraseItem(id=event))
    command = NameEntity(name="Frobnicate Lane", links=(Link(kind="DERIVED_FROM", target=event),))
    refusal = world.tenant.write_sync(command, ADA)
    assert isinstance(refusal, Refusal)
    assert refusal.problems[0].code == "ERASED"


# Selections


@pytest.mark.slow
def test_stream_author_and_owner_are_erased_at_once(world: World) -> None:
    """Each by one record."""
    ada_event, bo_event = EventInput(content="I have a boat.", author="Ada"), EventInput(content="A car!", author="Bo")
    world.record(ada_event, bo_event, stream="first")
    world.record(ada_event, stream="second")
    world.record("It rains a lot here.", principal=BO)
    position = world.tenant.position
    ((stream,),) = world.query("MATCH (s:Stream {name: 'first'}) RETURN s.id")
    causes = [each.cause for each in world.plan(EraseItem(ids=(stream,))).erased]
    assert causes[:3] == ["selected", "in_stream", "in_stream"]
    world.write(EraseItem(author="Ada"), ADA)
    assert world.texts() == ["A car!", "A car!", "Bo", "It rains a lot here.", "It rains a lot here."]
    world.write(EraseItem(ids=(stream,)), ADA)
    assert world.texts() == ["It rains a lot here.", "It rains a lot here."]
    world.write(EraseItem(owner="usr_bo"), ADMIN)
    assert (world.texts(), world.tenant.position) == ([], position + 3)


@pytest.mark.slow
def test_large_selection_is_erased_by_several_records(open_world: Callable[..., World]) -> None:
    """Repeating the command continues where the last one ended. Finally it writes nothing."""
    world = open_world(erased_items=2)
    ids = world.record("The crane came.", "The crane stood.", "The crane went.")
    command = EraseItem(ids=ids)
    assert len(world.plan(command).erased) == 6
    assert [len(world.write(command)) for _ in range(3)] == [4, 2, 0]


# Permissions


def test_items_of_others_stay_until_an_administrator_erases_them(world: World) -> None:
    """A member erases its own event although others have derived something from it. The plan lists what it sees of
    that."""
    (event,) = world.record("The vault is behind the clock.", domain="organization")
    link = Link(kind="DERIVED_FROM", target=event)
    (shared,) = world.write(DeriveInsight(text="Look behind clocks.", links=(link,), domain="organization"), BO)
    (private,) = world.write(DeriveInsight(text="It is mine.", links=(link,)), BO)
    plan = world.plan(EraseItem(id=event), ADA)
    assert [(each.cause, each.item.id) for each in plan.retained] == [("not_permitted", shared)]
    assert not {shared, private} & set(world.write(EraseItem(id=event)))
    assert world.write(EraseItem(derived_from_erased=True), CURATOR) == (shared,)
    assert world.write(EraseItem(derived_from_erased=True), ADMIN) == (private,)


@pytest.mark.slow
def test_selection_must_be_erasable(world: World) -> None:
    """An item of others that is named is refused. With a selection by author, it is left out and reported."""
    event = EventInput(content="I have a boat.", author="Ada")
    (own,) = world.record(event, domain="organization")
    (other,) = world.record(event, principal=BO, stream="t", domain="organization")
    for command, code in (
        (EraseItem(ids=(own, other)), "NOT_YOURS"),
        (EraseItem(ids=(own, "evt_x")), "NOT_FOUND"),
        (EraseItem(), "ONE_OF"),
        (EraseItem(ids=(own,), author="Ada"), "ONE_OF"),
    ):
        refusal = world.tenant.write_sync(command, ADA)
        assert isinstance(refusal, Refusal)
        assert refusal.problems[0].code == code
    retained = world.plan(EraseItem(author="Ada"), ADA).retained
    assert {(each.cause, each.item.owner) for each in retained} == {("not_permitted", "usr_bo")}
    assert own in (ids := world.write(EraseItem(author="Ada")))
    assert other not in ids


# Files


def test_opening_a_journal_empties_its_log(tmp_path: Path, ledger: Ledger) -> None:
    """After a crash, SQLite's log may hold content that was erased just before."""
    ledger.write(Remember(text="plugh"))
    copy = tmp_path / "crashed"
    copytree(ledger.directory, copy, ignore=lambda *_: ["crashed"])
    assert b"plugh" in (copy / "journal.db-wal").read_bytes()
    with closing(Ledger(copy, ledger.clock, ledger.limits)):
        assert (copy / "journal.db-wal").read_bytes() == b""


def test_index_has_no_content_in_clustered_tables(ledger: Ledger) -> None:
    """When SQLite splits a page of such a table, it leaves copies of its rows that a later deletion doesn't
    overwrite."""
    with closing(sqlite3.connect(ledger.directory / "journal.db")) as db:
        tables = [name for (name,) in db.execute("SELECT name FROM sqlite_schema WHERE sql LIKE '%WITHOUT ROWID%'")]
        text_columns = {
            (table, column) for table in tables for _, column, type_, *_ in db.execute(f"PRAGMA table_info({table})")
            if type_ == "TEXT"
        }  # fmt: skip
    assert text_columns == {("meta", "name"), ("ids", "id")}


@pytest.mark.slow
def test_verification_explains_missing_content(world: World) -> None:
    """Of items, of single versions and of relations."""
    (first,) = world.record(EventInput(content="I moved house.", author="Thomas Okafor"))
    (second,) = world.record("The dog of Thomas is old.")
    world.write(ReviseItem(id=world.query("MATCH (m:Memory) RETURN m.id")[0][0], set={"category": "house"}))
    world.write(EraseItem(id=first))
    world.write(EraseItem(id=second))
    world.tenant.close()
    verification = verify_journal(world.directory)
    assert (verification.is_intact, verification.is_index_valid) == (True, True)
