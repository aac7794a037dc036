"""Owners take turns in consolidation. The embedder writes for other owners while it works, so nothing is timed."""

import threading

import pytest
from structlog.testing import capture_logs

from engine.database.projections.vectors.projection import VectorIndex
from engine.database.projections.worker import ProjectionWorker
from engine.memory.lifecycle.backlog import AwaitedEvents
from engine.model.commands import EraseItem
from engine.model.principal import Principal
from engine.runtime.priorities import Priority
from tests.harness.hash_embedder import HashEmbedder
from tests.harness.waiting import MAX_SECONDS, wait_until
from tests.harness.worlds.consolidation import ADA, BO, World

LONG_TEXT = " ".join(f"Plank number {number} is dry." for number in range(600))


class InterruptedEmbedder(HashEmbedder):
    """Runs the next of `actions` before each call."""

    passage_tokens = 6

    def __init__(self):
        super().__init__()
        self.actions = []

    def embed(self, texts):
        if self.actions:
            self.actions.pop(0)()
        return super().embed(texts)


@pytest.fixture
def world(tmp_path):
    world = World(tmp_path, InterruptedEmbedder())
    yield world
    world.tenant.close()


@pytest.mark.parametrize("texts", [[LONG_TEXT, "That was all the timber."], [f"Plank {n}" for n in range(500)]])
@pytest.mark.slow
def test_another_owner_passes_and_each_keeps_their_order(world, texts):
    world.embedder.actions = [lambda: world.record("I live in Porto.", principal=BO)]
    world.record(*texts)
    assert world.memory_texts(ADA) == texts
    assert world.memory_texts().index("I live in Porto.") < len(texts) / 2


@pytest.mark.slow
def test_a_read_waits_only_for_the_awaited_owners(world):
    is_ready = {}

    def check():
        for owner in (ADA.id, BO.id):
            progress = world.tenant.readiness.memory_progress(
                world.tenant.position, None, AwaitedEvents(frozenset({owner}))
            )
            is_ready[owner] = next(progress, None) is None

    world.embedder.actions = [lambda: world.record("I live in Porto.", principal=BO), check, check, check]
    world.record(LONG_TEXT)
    world.memory_texts()
    assert is_ready == {ADA.id: False, BO.id: True}


@pytest.mark.parametrize(("writer", "is_ready"), [(ADA, True), (BO, False)])
def test_a_read_does_not_wait_for_the_turn_of_an_import(world, writer, is_ready):
    """The worker is in a step, so its backlog lacks the last event."""
    results = []

    def check():
        world.record("The next conversation.", principal=writer)
        awaited = AwaitedEvents(frozenset({BO.id}))
        progress = world.tenant.readiness.memory_progress(world.tenant.position, None, awaited)
        results.append(next(progress, None) is None)

    world.embedder.actions = [check]
    world.record("The first conversation.")
    world.memory_texts()
    assert results == [is_ready]


def test_text_that_is_erased_meanwhile_is_embedded_no_further(world):
    world.embedder.actions = [lambda: world.write(EraseItem(owner=ADA.id))]
    world.record(LONG_TEXT)
    assert world.memory_texts() == []
    assert len(world.embedder.calls) == 1


def test_log_has_no_name_of_an_erased_message(world):
    world.embedder.actions = [lambda: world.write(EraseItem(owner=ADA.id))]
    with capture_logs() as lines:
        world.record("My friend Zelda lives in Lisbon.")
        assert world.memory_texts() == []
    assert "zelda" not in str(lines).lower()


def test_repeated_lines_of_a_log_are_embedded_once(world):
    lines = [f"10:00:{number:02} INFO processed batch {number}" for number in range(60)]
    world.record("\n".join([*lines, "10:01:00 ERROR disk full", *lines]))
    world.memory_texts()
    assert world.embedder.calls == [[lines[0], "10:01:00 ERROR disk full"]]


def test_batch_outlasts_a_slow_step_of_the_vector_store(world, monkeypatch):
    """The store is busy until a wait for it has timed out, as when it first imports Lance."""
    has_timed_out = threading.Event()
    apply, wait = VectorIndex.apply, ProjectionWorker.wait

    def apply_late(store, records):
        has_timed_out.wait(MAX_SECONDS)
        apply(store, records)

    def note_timeout(worker, *arguments):
        if not (is_ready := wait(worker, *arguments)):
            has_timed_out.set()
        return is_ready

    monkeypatch.setattr(VectorIndex, "apply", apply_late)
    monkeypatch.setattr(ProjectionWorker, "wait", note_timeout)
    with capture_logs() as lines:
        world.record("I live in Porto.")
        assert world.memory_texts() == ["I live in Porto."]
    assert has_timed_out.is_set()
    assert "consolidation paused" not in str(lines)
    assert world.embedder.calls == [["I live in Porto."]]


def test_waiting_read_is_woken_by_the_end_of_its_batch(world):
    is_waiting, is_woken = threading.Event(), threading.Event()
    world.embedder.actions = [lambda: is_waiting.wait(MAX_SECONDS)]
    world.record("I live in Porto.")
    worker, position = world.tenant._lifecycle.consolidation, world.tenant.position
    with worker.report_progress(is_woken.set):
        is_waiting.set()
        while worker.find_memory_position(position) is None:
            assert is_woken.wait(MAX_SECONDS)
            is_woken.clear()


def test_a_chat_goes_before_older_events(world):
    others = [Principal(f"usr_{number}") for number in range(3)]

    def record_more():
        for other in others:
            world.record("Plank " * 700, principal=other)
        world.tenant.priorities.note_chat(world.tenant.name, [BO.id])
        world.record("I live in Porto.", principal=BO)

    world.embedder.actions = [record_more]
    world.record("Here is the timber.")
    world.memory_texts()
    texts = world.memory_texts()
    assert (texts[:2], len(texts)) == (["Here is the timber.", "I live in Porto."], 5)
    wait_until(lambda: world.tenant.priorities.consolidated_chats == 1)
    wait_until(lambda: not world.tenant.priorities.count(Priority.CHAT))


def test_consolidation_gives_way_to_contexts_but_does_not_starve(world, monkeypatch):
    priorities, outcomes = world.tenant.priorities, []
    begin_turn = priorities.begin_turn

    def note_turn(priority):
        outcomes.append((priority, has_waited := begin_turn(priority)))
        return has_waited

    # The worker is held meanwhile. Otherwise it might meet the message in a turn that it began before the chat.
    def chat():
        priorities.note_chat(world.tenant.name, [BO.id])
        priorities.report("contexts", Priority.CONTEXT, 1)
        world.record("I live in Porto.", principal=BO)

    monkeypatch.setattr(priorities, "begin_turn", note_turn)
    world.embedder.actions = [chat]
    world.record("Here is the timber.")
    world.memory_texts()
    assert world.memory_texts() == ["Here is the timber.", "I live in Porto."]
    assert (Priority.CHAT, True) in outcomes
