"""The vectors of single sentences: who gets them, and that they follow their memory."""

import pytest

from engine.database.projections.vectors.projection import SENTENCES
from engine.memory.lifecycle import pipeline, runs
from engine.model.commands import EraseItem, EventInput, RecordEvents
from tests.harness.files import read_files
from tests.harness.hash_embedder import HashEmbedder
from tests.harness.waiting import MAX_SECONDS, wait_until
from tests.harness.worlds.consolidation import ADA, World

TEXT = "Thanks! The roof leaks. My cello needs strings."


def read_rows(world):
    assert world.tenant.wait_for_stores(MAX_SECONDS)
    return [(SENTENCES in model, vector) for _, model, vector in world.tenant.stores.vectors.dump()]


@pytest.mark.parametrize("is_older", [False, True])
def test_sentences_of_people_have_vectors_until_they_are_erased(tmp_path, monkeypatch, is_older):
    world = World(tmp_path, HashEmbedder())
    events = EventInput(content=TEXT), EventInput(content="Call a roofer. Buy gut.", role="assistant")
    try:
        with monkeypatch.context() as patch:
            if is_older:  # As 0.2.0 consolidated.
                patch.setattr(runs, "STEPS_VERSION", 2)
                patch.setattr(pipeline, "is_from_person", lambda event: False)
            world.write(RecordEvents(stream="s", events=events))
            world.memory_texts()
        world.reopen()
        wait_until(lambda: len(read_rows(world)) == 4)
        rows = read_rows(world)
        assert [is_sentence for is_sentence, _ in rows] == [False, True, True, False]
        # In the text index, they would make a message count as a long one, which ranks lower.
        assert all("cello" in terms for _, _, terms in world.tenant.stores.texts.dump() if "leak" in terms)
        world.tenant.rebuild()
        assert read_rows(world) == rows
        world.write(EraseItem(owner=ADA.id))
        assert world.tenant.wait_until_purged()
        recorded = HashEmbedder().embed(["The roof leaks."]).tobytes()
        assert not [path for path, data in read_files(tmp_path) if rows[1][1] in data or recorded in data]
    finally:
        world.tenant.close()
