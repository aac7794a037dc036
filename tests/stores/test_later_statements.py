"""A long history isn't compared in full if a bound rules out every later statement. The messages are model-written."""

from itertools import product

import numpy as np
import pytest

from engine.database.projections.vectors import sentence_vectors
from engine.database.read.read_options import ReadOptions
from engine.database.search.passages import PassageQuery
from engine.memory.context import later_statements
from engine.memory.context.corpus import Corpus
from engine.memory.context.history import Histories
from engine.memory.context.later_statements import Comparison
from engine.model.commands import EventInput, RecordEvents
from tests.harness.hash_embedder import HashEmbedder
from tests.harness.worlds.consolidation import ADA, World

WORK = [
    f"The meeting on the {matter} ran long on {day}. Nobody had read the slides of the {matter} team beforehand."
    for matter, day in product(("canteen", "catalogue", "car park", "trade fair"), ("Monday", "Tuesday", "Friday"))
]
TEXTS = [
    "I live in Braga.",
    "I love coffee.",
    "My sister works at a bakery.",
    *WORK,
    "I no longer live in Braga.",
    "I stopped drinking coffee.",
    "She quit last week.",
]


@pytest.fixture(scope="module")
def history(tmp_path_factory):
    world = World(tmp_path_factory.mktemp("tenant"), HashEmbedder())
    world.write(RecordEvents(stream="s", events=tuple(EventInput(content=text) for text in TEXTS)))
    world.memory_texts()
    with world.tenant.read_view(ADA, ReadOptions(stores=["texts", "vectors"])) as view:
        query = PassageQuery("", view.embedder.model, np.zeros(view.embedder.width, np.float32))
        yield Histories(Corpus(view, view.scope.visible_of_kinds("Memory"), query)).read(ADA.id)
    world.tenant.close()


@pytest.mark.parametrize("first_compared", [1, 4, 16])
def test_bound_hides_no_later_statement(history, monkeypatch, first_compared):
    monkeypatch.setattr(later_statements, "_FIRST_COMPARED", first_compared)
    comparison = Comparison(history)
    sentences = history.read_sentences(range(len(history.rows)))
    shares = [(earlier, later.share) for earlier in sentences for later in comparison.find_later(earlier)]

    assert len(shares) >= 2
    assert all(comparison.may_have_later(earlier, 0.999 * share) for earlier, share in shares)
    assert not all(comparison.may_have_later(earlier, 0) for earlier in sentences)


def test_products_are_those_of_the_unpacked_vectors(history, monkeypatch):
    monkeypatch.setattr(sentence_vectors, "_MAX_UNPACKED", 0)
    vectors = history.vectors.read()
    rows = np.array([7, 0, 7, len(vectors) - 1])

    assert history.vectors.has_vector.all()
    assert history.vectors.multiply(vectors[0], rows) == pytest.approx(vectors[rows] @ vectors[0], abs=1e-6)
