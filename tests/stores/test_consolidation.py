"""Consolidation of events into memories: their content and relations, who sees them, how reads wait for them, and
failures."""

import threading
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from numpy.typing import NDArray

from engine.database.journal.recovery import verify_journal
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.embedding.contract import Embedder
from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import (
    EraseItem,
    EventInput,
    Link,
    NameEntity,
    RecordEvents,
    Remember,
    RetireItem,
    ReviseItem,
    SupersedeItem,
)
from engine.model.record_format import Receipt
from engine.runtime.clock import SystemClock
from engine.tenant.registry import TenantRegistry
from engine.tenant.tenant import Tenant
from engine.text.noise_filter import Noise
from memql.errors import Refusal, invalid
from memql.types.values import micros
from tests.harness.files import find_in_files
from tests.harness.hash_embedder import EMBEDDER_FAILURE, HashEmbedder
from tests.harness.store_searches import search_text
from tests.harness.waiting import MAX_SECONDS
from tests.harness.worlds.consolidation import ADA, BO, CLERK, NOON, World
from tests.soak import kill_consolidation


class FaultyEmbedder(HashEmbedder):
    """Refuses one text permanently, and raises an exception for another."""

    def embed(self, texts: Sequence[str]) -> NDArray[np.float32] | Refusal:
        if any("unheard" in text for text in texts):
            return invalid("NOT_TEXT", "this cannot be embedded")
        if any("poison" in text for text in texts):
            raise RuntimeError
        return super().embed(texts)


@pytest.fixture
def world(tmp_path: Path) -> Iterator[World]:
    new_world = World(tmp_path, HashEmbedder())
    yield new_world
    new_world.tenant.close()


@pytest.fixture
def open_world(tmp_path: Path) -> Iterator[Callable[..., World]]:
    """Return a function that opens tenants with the given embedder and limits."""
    worlds: list[World] = []

    def open_one(embedder: Embedder | None = None, **limits: Any) -> World:
        worlds.append(World(tmp_path / str(len(worlds)), embedder, **limits))
        return worlds[-1]

    yield open_one
    for instance in worlds:
        instance.tenant.close()


# Memories of events


def test_event_becomes_a_memory_with_the_same_text(world: World) -> None:
    """The memory has the author, owner, domain, time and importance of the event, its id as external key, and the event
    as its source."""
    event = EventInput(
        content="I moved to Lisbon.", author="Ada Marlowe", role="user", occurred_at=NOON, importance=0.75
    )
    id_ = world.write(RecordEvents(stream="s", domain="agent", events=(event,)))
    (memory,) = world.items_of_kind("Memory")
    assert dict(memory.properties) == {
        "text": "I moved to Lisbon.", "author": "Ada Marlowe", "role": "user", "importance": 0.75, "external_key": id_,
    }  # fmt: skip
    assert (memory.owner, memory.domain, memory.valid_from) == ("usr_ada", "agent", micros(NOON))
    columns = world.tenant.columns
    assert columns.column("stream")[memory.dense] == 1
    assert columns.names[int(columns.column("author")[memory.dense])] == "Ada Marlowe"
    sources = world.read(lambda view: view.sources([memory.root]))
    assert [source.id for source in sources[memory.root]] == [id_]
    assert world.tenant.wait_for_stores(MAX_SECONDS)
    assert [dense for dense, _, _ in world.tenant.stores.vectors.dump()] == [memory.dense]


def test_noise_is_flagged_and_gets_no_memory(world: World) -> None:
    """The memories before and after it follow each other."""
    world.record("The pump was repaired.", "ok", "👍", "It was the valve that leaked.", "Thanks, Bo!")
    world.record("Another stream knows nothing of pumps.", stream="other")
    world.record("The valve came from Porto.")
    flags = world.noise_flags()
    assert flags == {"ok": Noise.PLEASANTRY, "👍": Noise.SYMBOLS, "Thanks, Bo!": Noise.PLEASANTRY}
    assert len(world.items_of_kind("Event")) == 7
    assert world.links("FOLLOWS") == [
        ("It was the valve that leaked.", "The pump was repaired."),
        ("The valve came from Porto.", "It was the valve that leaked."),
    ]


def test_memories_follow_each_other_in_recording_order(world: World) -> None:
    """Even if the event that was recorded last happened first."""
    events = (
        EventInput(content="The crane was sold.", occurred_at=NOON),
        EventInput(content="The crane was bought.", occurred_at=NOON.replace(year=2020)),
    )
    world.write(RecordEvents(stream="s", events=events))
    assert world.links("FOLLOWS") == [("The crane was bought.", "The crane was sold.")]


def test_relations_are_valid_since_the_time_of_the_event(world: World) -> None:
    """So a query at that time finds the memories with their relations, although all of them were recorded later."""
    events = tuple(EventInput(content=f"I met Tom Okafor on quay {n}.", occurred_at=NOON) for n in (1, 2))
    world.write(RecordEvents(stream="s", events=events))
    world.read(lambda view: None)

    def relation_kinds(view: ReadView) -> set[str]:
        memories = view.page(["Memory"], limit=10)
        assert isinstance(memories, list)
        steps = view.expand([memory.root for memory in memories], "out")
        return {relation.kind for relation in view.relations(steps.rows.tolist())}

    assert world.tenant.read_sync(relation_kinds, ADA, ReadOptions(valid_at=micros(NOON))) == {
        "DERIVED_FROM", "FOLLOWS", "MENTIONS", "SIMILAR_TO",
    }  # fmt: skip


# Entities


def test_memories_mention_the_entities_in_their_text(world: World) -> None:
    """Names are found by patterns and by the names of existing entities. Each owner and domain has one entity for a
    name."""
    world.write(NameEntity(name="tide tables", aliases=("the tables",)))
    world.record("I met Tom Okafor about the tide tables.", "Tom Okafor has The Tables.", "TOM OKAFOR keeps them.")
    world.record("I wrote to Tom Okafor as well.", principal=BO)
    assert world.links("MENTIONS") == [
        ("I met Tom Okafor about the tide tables.", "Tom Okafor"),
        ("I met Tom Okafor about the tide tables.", "tide tables"),
        ("Tom Okafor has The Tables.", "Tom Okafor"),
        ("Tom Okafor has The Tables.", "tide tables"),
        ("TOM OKAFOR keeps them.", "Tom Okafor"),
        ("I wrote to Tom Okafor as well.", "Tom Okafor"),
    ]
    entities = [(item.owner, item.properties.get("name"), item.properties.get("external_key"))
             for item in world.items_of_kind("Entity")]  # fmt: skip
    assert entities == [
        ("usr_ada", "tide tables", None),
        ("usr_ada", "the user", "user/the user"),
        ("usr_ada", "Tom Okafor", "user/tom okafor"),
        ("usr_bo", "Tom Okafor", "user/tom okafor"),
    ]


def test_authors_become_entities(world: World) -> None:
    """People are also found by their first names, but not by a title. An author that is only a role or a number gets no
    entity."""
    authors = [
        ("Ada Marlowe", "user"), ("Watcher", "tool"), ("assistant", "assistant"), ("U0423991", "user"),
        ("Uncle Bo", "user"),
    ]  # fmt: skip
    events = tuple(EventInput(content=f"The crane moved {n}", author=a, role=r) for n, (a, r) in enumerate(authors))
    world.write(
        RecordEvents(stream="s", events=(*events, EventInput(content="I asked Ada, Watcher and Uncle Tim about it")))
    )
    entities = [
        (item.properties["name"], item.properties.get("category"), item.properties.get("aliases"))
        for item in world.items_of_kind("Entity")
    ]
    assert entities == [
        ("Ada Marlowe", "person", ["Ada"]), ("Watcher", "agent", None), ("Uncle Bo", "person", None),
        ("Uncle Tim", None, None),
    ]  # fmt: skip
    assert [name for _, name in world.links("MENTIONS")] == ["Ada Marlowe", "Watcher", "Uncle Tim"]


def test_changes_of_entities_apply_to_later_events(world: World) -> None:
    """New aliases are found, a retired entity is not created again, and the name of a superseded one refers to its
    successor, also in earlier texts."""
    world.record("I saw Greta near the mill.", "It was Painting day, with Greta L.")
    entities = {str(item.properties["name"]): item.id for item in world.items_of_kind("Entity")}
    assert entities.keys() == {"Greta", "Greta L", "Painting"}
    lind = world.write(NameEntity(name="Greta Lind"))
    world.write(ReviseItem(id=lind, set={"aliases": ["the miller"]}))
    world.write(RetireItem(id=entities["Painting"]))
    for name in ("Greta", "Greta L"):
        world.write(SupersedeItem(id=entities[name], by=lind))
    world.record("So Greta likes Painting.", "The miller is away.", "We asked Greta L about Painting.")
    assert [name for _, name in world.links("MENTIONS")] == ["Greta Lind"] * 5


def test_organization_entity_has_a_counterpart_in_other_domains(world: World) -> None:
    """The two are linked by SAME_AS. Events of the organization mention its own entity, whoever the author is.
    Private entities keep their owner's words, since the shared one belongs to somebody else."""
    kestrel = world.write(NameEntity(name="Kestrel Yard", aliases=("the yard",), domain="organization"), BO)
    world.record("The yard is closed.", stream="board", domain="organization")
    world.record("I walked past the yard.", "And Kestrel Yard was closed.")
    entities = [(item.owner, item.domain, item.id == kestrel) for item in world.items_of_kind("Entity")]
    assert entities == [("usr_bo", "organization", True), *[("usr_ada", "user", False)] * 2]
    assert world.links("SAME_AS") == [("the yard", "Kestrel Yard"), ("Kestrel Yard", "Kestrel Yard")]
    assert world.links("MENTIONS", BO) == [("The yard is closed.", "Kestrel Yard")]
    assert len(world.links("MENTIONS", ADA)) == 3


def test_number_of_mentions_is_limited(open_world: Callable[..., World]) -> None:
    """Names beyond the limit get no entities either."""
    world = open_world(mentions_per_memory=2)
    world.record("We asked Tom Okafor, Greta Lind, Ines Duarte and Cy Abara.")
    assert [name for _, name in world.links("MENTIONS")] == ["Tom Okafor", "Greta Lind"]
    assert len(world.items_of_kind("Entity")) == 2


# Similar memories


def test_similar_memories_are_linked(open_world: Callable[..., World]) -> None:
    """To a limited number of earlier memories, with the cosine similarity as weight. Of equal memories the newest are
    linked, so that no memory collects all relations."""
    world = open_world(HashEmbedder(), similar_relations=2, consolidation_events=3)
    text = "the crane was moved to the old mill"
    world.record(*[f"{text}" for _ in range(6)], "insurance costs forty euros", f"{text} again")

    def read_similar(view: ReadView) -> list[tuple[int, int, float]]:
        kinds = view.adjacency.column("kind")
        rows = np.flatnonzero(kinds == view.scope.columns.codes["SIMILAR_TO"])
        ends = (view.adjacency.column(name)[rows].tolist() for name in ("source", "target", "weight"))
        return list(zip(*ends, strict=True))

    relations = world.read(read_similar)
    roots = [memory.root for memory in world.items_of_kind("Memory")]
    positions = [(roots.index(source), roots.index(target)) for source, target, _ in relations]
    assert positions == [(1, 0), (2, 1), (2, 0), (3, 2), (3, 1), (4, 3), (4, 2), (5, 4), (5, 3), (7, 5), (7, 4)]
    assert [weight for _, _, weight in relations[:9]] == [1.0] * 9
    assert all(0.7 < weight < 1 for _, _, weight in relations[9:])


def test_similar_memories_are_linked_within_an_owner_and_domain(world: World) -> None:
    """They are also linked to memories of the organization. Those are linked only to each other."""
    text = "the crane was moved to the old mill"
    world.record(f"{text} {ADA.id}")
    world.record(f"{text} {BO.id}", principal=BO)
    world.record(f"{text} board", stream="board", domain="organization")
    world.record(f"{text} agent", stream="agent", domain="agent")
    world.record(f"{text} later", principal=BO)
    world.record(f"{text} board too", principal=BO, stream="board too", domain="organization")
    assert set(world.links("SIMILAR_TO")) == {
        (f"{text} agent", f"{text} board"),
        (f"{text} later", f"{text} {BO.id}"),
        (f"{text} later", f"{text} board"),
        (f"{text} board too", f"{text} board"),
    }


def test_memories_written_by_users_are_linked_too(world: World) -> None:
    world.write(Remember(text="the crane was moved to the old mill"))
    world.record("the crane was moved to the old mill today")
    assert len(world.links("SIMILAR_TO")) == 1


def test_without_an_embedder_only_similarity_is_missing(open_world: Callable[..., World]) -> None:
    world = open_world(None)
    world.record("I wrote to Tom Okafor.", "I wrote to Tom Okafor.")
    assert world.links("SIMILAR_TO") == []
    assert [len(world.links(kind)) for kind in ("DERIVED_FROM", "FOLLOWS", "MENTIONS")] == [3, 1, 2]


@pytest.mark.slow
def test_result_does_not_depend_on_batches(tmp_path: Path) -> None:
    """It depends neither on the batch size, nor on whether events are recorded before or during consolidation."""
    results = []
    for batch in (1, 7, 128):
        kill_consolidation.consolidate_conversation(tmp_path / str(batch), 60, batch, HashEmbedder())
        results.append(kill_consolidation.read_contents(tmp_path / str(batch)))
    assert results[0] == results[1] == results[2]
    assert results[0]["relations"]["SIMILAR_TO"] > 0


# Visibility


def test_memories_are_visible_only_to_those_who_see_the_event(world: World) -> None:
    """The same holds for its entities and relations. A principal who acts for the owner sees them too."""
    world.record("I met Tom Okafor about the crane.", "Tom Okafor sold the crane.")
    world.record("The board met Ines Duarte.", stream="board", domain="organization")
    assert world.memory_texts(BO) == ["The board met Ines Duarte."]
    assert [item.properties["name"] for item in world.items_of_kind("Entity", BO)] == ["Ines Duarte"]
    assert world.links("FOLLOWS", BO) == []
    assert world.links("MENTIONS", BO) == [("The board met Ines Duarte.", "Ines Duarte")]
    assert len(world.memory_texts(CLERK)) == 3
    assert len(world.links("FOLLOWS", CLERK)) == 1


# Reads that wait


def test_a_read_can_wait_for_the_memories(world: World) -> None:
    """For the memories up to a position, or for all; also in the other stores."""
    (event,) = world.record("The lighthouse keeper paints at night.")
    position = world.tenant.position

    def search(view: ReadView) -> list[str]:
        hits = search_text(view, "lighthouse", ["Memory"])
        assert isinstance(hits, list)
        return [str(hit.item.properties["external_key"]) for hit in hits]

    event_ids = world.tenant.read_sync(
        search, ADA, ReadOptions(stores=["texts"], at_least=position, wait_for_memories=True)
    )
    assert event_ids == [event]
    assert world.tenant.read_sync(search, ADA, ReadOptions(stores=["texts"], wait_for_memories=True)) == [event]
    assert world.tenant.statuses()[-1].position >= position


async def test_an_async_read_can_wait_for_the_memories(world: World) -> None:
    events = (EventInput(content="The lighthouse keeper paints at night."),)
    receipt = await world.tenant.write(RecordEvents(stream="s", events=events), ADA)
    assert isinstance(receipt, Receipt)
    count = await world.tenant.read(
        lambda view: view.count("Memory"), ADA, ReadOptions(at_least=receipt.position, wait_for_memories=True)
    )
    assert count == 1


def test_waiting_is_refused_if_consolidation_is_off(world: World) -> None:
    """It is refused immediately. The events are consolidated when the tenant is next opened with consolidation."""
    world.reopen(consolidate=False)
    world.record("The crane was sold.")
    refusal = world.tenant.read_sync(lambda view: None, ADA, ReadOptions(wait_for_memories=True))
    assert isinstance(refusal, Refusal)
    assert refusal.problems[0].code == "CONSOLIDATION_OFF"
    assert [status.name for status in world.tenant.statuses()] == ["graph", "vectors", "texts"]
    world.reopen()
    assert world.memory_texts() == ["The crane was sold."]
    assert world.tenant.statuses()[-1].name == "consolidation"


def test_consolidation_continues_when_the_model_responds_again(open_world: Callable[..., World]) -> None:
    """Until then, reads that wait for memories time out with the reason."""
    embedder = HashEmbedder()
    world = open_world(embedder, wait_ms=300)
    embedder.failure = EMBEDDER_FAILURE
    world.record("The crane was sold.", "ok")
    refusal = world.tenant.read_sync(lambda view: None, ADA, ReadOptions(wait_for_memories=True))
    assert isinstance(refusal, Refusal)
    assert refusal.problems[0].code == "CONSOLIDATION_WAITS"
    assert "the model does not respond" in refusal.problems[0].message
    status = world.tenant.statuses()[-1]
    assert (status.position, status.target, status.problem) == (0, 1, "the model does not respond")
    assert world.tenant.read_sync(lambda view: view.count("Memory"), ADA) == 0
    embedder.failure = None
    timer = threading.Event()
    while world.tenant.statuses()[-1].position < 1:
        timer.wait(0.05)
    assert world.memory_texts() == ["The crane was sold."]
    assert world.tenant.statuses()[-1].problem == ""


def test_closing_does_not_wait_for_a_model(open_world: Callable[..., World]) -> None:
    """The remaining events are consolidated after the next start."""
    embedder = HashEmbedder()
    world = open_world(embedder)
    embedder.failure = EMBEDDER_FAILURE
    world.record("The crane was sold.")
    embedder.failure = None
    world.reopen()
    assert world.memory_texts() == ["The crane was sold."]


# Retired, erased and refused items


@pytest.mark.slow
def test_event_retired_or_erased_before_consolidation_gets_no_memory(world: World) -> None:
    """The memories of the other events follow each other."""
    world.reopen(consolidate=False)
    _, second, third, _ = world.record("The crane came.", "It was a secret.", "It was a mistake.", "The crane went.")
    world.write(EraseItem(id=second))
    world.write(RetireItem(id=third))
    world.reopen()
    assert world.memory_texts() == ["The crane came.", "The crane went."]
    assert world.links("FOLLOWS") == [("The crane went.", "The crane came.")]


@pytest.mark.slow
def test_erasing_an_event_erases_its_memory(world: World) -> None:
    """Afterwards its text is in no file, and the next memory follows the previous one."""
    _, second = world.record("The crane came.", "The word is xyzzyplugh.")
    assert len(world.memory_texts()) == 2
    world.write(EraseItem(id=second))
    world.record("The crane went.")
    assert world.memory_texts() == ["The crane came.", "The crane went."]
    assert world.links("FOLLOWS") == [("The crane went.", "The crane came.")]
    assert world.tenant.wait_for_stores(MAX_SECONDS)
    assert find_in_files(world.directory, "xyzzyplugh") == []


@pytest.mark.slow
def test_changes_of_memories_by_users_are_kept(world: World) -> None:
    """A corrected memory stays corrected, and a retired one is not created again. The next memory follows the last
    current one."""
    world.record("The crane is red.", "The crane is blue.")
    red, blue = world.items_of_kind("Memory")
    world.write(ReviseItem(id=red.id, set={"text": "The crane is green."}))
    world.write(RetireItem(id=blue.id))
    world.record("The crane is old.")
    world.reopen()
    assert world.memory_texts() == ["The crane is green.", "The crane is old."]
    assert world.links("FOLLOWS") == [("The crane is old.", "The crane is green.")]


def test_existing_memory_of_an_event_is_not_created_again(world: World) -> None:
    """The id of the event is the external key of its memory, also if a user wrote it."""
    world.reopen(consolidate=False)
    first, _ = world.record("The crane came.", "The crane went.")
    links = (Link(kind="DERIVED_FROM", target=first),)
    world.write(Remember(text="A crane came, I am told.", external_key=first, links=links))
    world.reopen()
    assert world.memory_texts() == ["A crane came, I am told.", "The crane went."]
    assert world.links("FOLLOWS") == [("The crane went.", "A crane came, I am told.")]


def test_text_that_cannot_be_embedded_gets_a_memory_without_a_vector(open_world: Callable[..., World]) -> None:
    world = open_world(FaultyEmbedder())
    world.record("The crane came.", "It went unheard.", "The crane went.")
    assert world.memory_texts() == ["The crane came.", "It went unheard.", "The crane went."]
    assert world.tenant.wait_for_stores(MAX_SECONDS)
    assert len(world.tenant.stores.vectors.dump()) == 2


def test_event_that_causes_an_exception_does_not_stop_others(open_world: Callable[..., World]) -> None:
    """It is flagged, and the other events get memories."""
    world = open_world(FaultyEmbedder())
    world.record("The crane came.", "It was poison.", "The crane went.")
    assert world.memory_texts() == ["The crane came.", "The crane went."]
    assert world.noise_flags() == {"It was poison.": Noise.REFUSED}
    assert world.links("FOLLOWS") == [("The crane went.", "The crane came.")]


def test_event_whose_memory_is_refused_is_flagged(open_world: Callable[..., World]) -> None:
    """For example, a limit was lowered after the event was recorded. The other events get memories."""
    world = open_world(None)
    world.reopen(consolidate=False)
    world.record("The crane came.", "The crane " + "was very, very old. " * 10, "The crane went.")
    world.limits = world.limits.model_copy(update={"text_characters": 100})
    world.reopen()
    assert world.memory_texts() == ["The crane came.", "The crane went."]
    assert list(world.noise_flags().values()) == [Noise.REFUSED]
    assert verify_journal(world.directory).is_intact


def test_registry_turns_consolidation_on_or_off_for_its_tenants(tmp_path: Path) -> None:
    for is_enabled in (True, False):
        registry = TenantRegistry(
            tmp_path / str(is_enabled), Environment(SystemClock(), Limits(), consolidate=is_enabled)
        )
        with registry.use("t") as tenant:
            assert isinstance(tenant, Tenant)
            tenant.write_sync(RecordEvents(stream="s", events=(EventInput(content="The crane came."),)), ADA)
            result = tenant.read_sync(lambda view: view.count("Memory"), ADA, ReadOptions(wait_for_memories=True))
            assert result == 1 if is_enabled else isinstance(result, Refusal)
        registry.close()
