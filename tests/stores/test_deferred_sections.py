"""Sections that a put leaves to the background: their order, who waits for them, and what changes meanwhile."""

import threading

import pytest

from engine.database.query.queries import run
from engine.database.read.read_options import ReadOptions
from engine.memory.lifecycle import deferred_sections
from engine.memory.lifecycle.documents import section_vectors
from engine.memory.lifecycle.insights import groups
from engine.memory.lifecycle.workers import worker as consolidation_worker
from engine.model.commands import EraseItem
from engine.model.document_commands import PutDocument, SectionInput
from engine.model.principal import Principal
from engine.runtime.refusals import unwrap
from engine.tenant.document_writer import write_documents
from tests.harness.files import find_in_files
from tests.harness.hash_embedder import EMBEDDER_FAILURE, HashEmbedder
from tests.harness.waiting import MAX_SECONDS, wait_until
from tests.harness.worlds.consolidation import ADA, ADMIN, World
from tests.harness.worlds.memory_vectors import find_vectors

pytestmark = pytest.mark.slow


class HeldEmbedder(HashEmbedder):
    """It holds the calls with a section of a manual until `may_go` is set."""

    def __init__(self):
        super().__init__()
        self.may_go = threading.Event()
        self.is_holding = threading.Event()

    def embed(self, texts):
        if any(text.startswith("Manual") for text in texts):
            self.is_holding.set()
            assert self.may_go.wait(MAX_SECONDS)
        return super().embed(texts)


@pytest.fixture
def world(tmp_path, monkeypatch):
    monkeypatch.setattr(deferred_sections, "QUIET_SECONDS", 0.0)
    monkeypatch.setattr(section_vectors, "_API_SECTIONS", 2)
    new_world = World(tmp_path, HeldEmbedder())
    yield new_world
    new_world.embedder.may_go.set()
    new_world.tenant.close()


def put(world, key, *texts, title="Manual", defers=True):
    command = PutDocument(key=key, title=title, sections=tuple(SectionInput(text=it) for it in texts), defers=defers)
    return unwrap(write_documents(world.tenant, [(command, None)], ADA)[0]).ids[0]


def list_embedded(world):
    world.memory_texts()
    assert world.tenant.wait_for_stores(MAX_SECONDS)
    return sorted(text.partition("\n\n")[2] for text in find_vectors(world))


def list_notices(world, principal):
    return list(run(world.tenant, "SEARCH m:Memory SIMILAR TO 'pump' RETURN m.text", {}, principal).notices)


def test_messages_and_small_puts_of_the_same_owner_pass_deferred_sections(world):
    put(world, "pump", "Ask Ilse Quandt about the pump.", "Oil it.", "Dry it.")
    assert world.embedder.is_holding.wait(MAX_SECONDS)

    world.record("My bike is green.")
    put(world, "note", "We order from Okafor Tools.", title="Note", defers=False)
    own_events = ReadOptions(wait_for_memories=True, awaited_owners=frozenset([ADA.id]))
    entities = unwrap(world.tenant.read_sync(lambda view: view.page(["Entity"], limit=10), ADA, own_events))
    names = " ".join(str(each.properties["name"]) for each in entities)
    assert "Okafor Tools" in names
    assert "Quandt" not in names
    assert list_notices(world, ADA) == ["3 items have no vector of this embedding model yet: found by words alone"]
    assert list_notices(world, Principal("bob")) == []

    world.embedder.may_go.set()
    assert any("Quandt" in str(each.properties["name"]) for each in world.items_of_kind("Entity"))
    assert len(list_embedded(world)) == 5
    assert list_notices(world, ADA) == []


def test_sections_are_not_read_before_it_is_known_whether_they_are_deferred(world, monkeypatch):
    deferred, worker = world.tenant.deferred_sections, world.tenant._lifecycle.consolidation
    notify = deferred.notify
    batches = []
    read_batch = consolidation_worker.read_batch

    def note_batch(*arguments, **options):
        sees_put = world.tenant.columns.position > deferred.position
        batch = read_batch(*arguments, **options)
        if sees_put:
            batches.append(batch)
        return batch

    def notify_late(records):
        if records[0].command == PutDocument.__name__:
            worker.wake()
            wait_until(lambda: batches)
        notify(records)

    monkeypatch.setattr(consolidation_worker, "read_batch", note_batch)
    monkeypatch.setattr(deferred, "notify", notify_late)
    put(world, "pump", "Ask Ilse Quandt about the pump.")
    assert list(batches[0].events) == []

    world.embedder.may_go.set()
    assert any("Quandt" in str(each.properties["name"]) for each in world.items_of_kind("Entity"))


def test_found_document_goes_first_and_none_is_left_out_after_a_restart(world):
    for number in range(4):
        put(world, f"page{number}", f"First of {number}.", f"Second of {number}.")
    assert world.embedder.is_holding.wait(MAX_SECONDS)
    world.tenant.deferred_sections.want(world.tenant.deferred_sections.list_unembedded()[-1:].tolist())
    world.embedder.may_go.set()

    assert len(list_embedded(world)) == 8
    assert [call[0][-2] for call in world.embedder.calls if call[0].startswith("Manual")] == ["0", "3", "1", "2"]

    world.embedder.calls.clear()
    world.reopen()
    assert len(list_embedded(world)) == 8
    assert world.embedder.calls == []


def test_failing_embedder_delays_only_vectors(world):
    world.embedder.may_go.set()
    world.embedder.failure = EMBEDDER_FAILURE
    put(world, "pump", "Ask Ilse Quandt about the pump.")

    def count_entities():
        return len(unwrap(world.tenant.read_sync(lambda view: view.page(["Entity"], limit=10), ADMIN)))

    wait_until(count_entities)
    assert find_vectors(world) == {}

    world.embedder.failure = None
    world.reopen()
    wait_until(lambda: find_vectors(world))


def test_erasure_and_new_version_during_the_embedding_leave_nothing(world):
    erased = put(world, "secret", "The zyxqvault opens at nine.")
    assert world.embedder.is_holding.wait(MAX_SECONDS)
    put(world, "pump", "Oil it.", "Dry it.")
    put(world, "pump", "Oil it.", "Grease it.")
    world.write(EraseItem(id=erased), ADMIN)
    world.embedder.may_go.set()

    assert list_embedded(world) == ["Grease it.", "Oil it."]
    assert len(world.tenant.stores.vectors.dump()) == 2
    assert world.tenant.wait_until_purged()
    assert find_in_files(world.directory, "zyxqvault") == []

    assert "zyxqvault" not in str(world.tenant._lifecycle._vectors._sections._passages)


def test_first_sections_stand_for_their_documents_among_many(world, monkeypatch):
    monkeypatch.setattr(groups, "_MAX_WHOLE_SECTIONS", 4)
    for key in "ab":
        put(world, key, *(f"Part {key}{number} turns." for number in range(5)), title="List", defers=False)
    key = groups.GroupKey(ADA.id, "user")

    with world.tenant.read_view(ADMIN, ReadOptions(at_least=world.tenant.position, stores=("vectors",))) as view:
        texts = [memory.text.split()[-2] for memory in groups.read_group(view, key).memories]
    assert texts == ["a0", "a1", "b0", "b1"]
