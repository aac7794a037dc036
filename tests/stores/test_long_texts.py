"""Long texts are stored unchanged, and found by each of their passages."""

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Literal

import pytest

from engine.database.read.read_options import ReadOptions
from engine.database.search.passages import Passage, find_passages
from engine.database.search.search import SearchSession
from engine.database.search.signals import SearchSignal
from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import EraseItem, EventInput, RecordEvents, Remember
from engine.model.record_format import Receipt
from engine.runtime.clock import SystemClock
from engine.runtime.refusals import RefusedError
from engine.tenant.tenant import Tenant
from tests.harness.hash_embedder import HashEmbedder
from tests.harness.ledger import ME
from tests.harness.waiting import MAX_SECONDS

LIMITS = Limits(text_commit_ms=0, graph_gather_ms=0)
FILLER = "The weather was grey, and we talked about the garden fence until the tea was cold."
CELLO = "On most evenings the child practises the cello in the attic."
LONG_TEXT = " ".join([*[FILLER] * 90, CELLO])
NOW = ReadOptions(stores=("texts", "vectors"))


def open_tenant(path: Path) -> Tenant:
    tenant = Tenant.open("t", path, Environment(SystemClock(), LIMITS, embedder=HashEmbedder()))
    assert isinstance(tenant, Tenant), tenant
    return tenant


@pytest.fixture
def tenant(tmp_path: Path) -> Iterator[Tenant]:
    new_tenant = open_tenant(tmp_path)
    yield new_tenant
    new_tenant.close()


def write(tenant: Tenant, command: Remember | RecordEvents | EraseItem) -> Receipt:
    receipt = tenant.write_sync(command, ME)
    assert isinstance(receipt, Receipt), receipt
    assert tenant.wait_for_stores(MAX_SECONDS)
    return receipt


def search_passages(tenant: Tenant, *signals: SearchSignal) -> list[Passage | None]:
    """Return the passages of the hits, best first."""
    with tenant.read_view(ME, NOW) as view:
        ranking = SearchSession(view).search(signals, view.scope.visible_of_kinds("Memory"))
        return find_passages(view, ranking.passage_query, view.items(ranking.dense_ids.tolist()))


def test_a_long_text_has_a_vector_for_each_passage(tenant: Tenant) -> None:
    write(tenant, Remember(text="The child plays chess."))
    write(tenant, Remember(text=LONG_TEXT))
    dense_ids = [dense for dense, _, _ in tenant.stores.vectors.dump()]
    assert (dense_ids.count(1), dense_ids.count(2) > 5) == (1, True)
    assert [dense for dense, _, _ in tenant.stores.texts.dump()] == dense_ids


@pytest.mark.parametrize("methods", [("words", "meaning"), ("words",), ("meaning",)])
@pytest.mark.slow
def test_a_sentence_at_the_end_of_a_long_text_is_found(
    tenant: Tenant, methods: Sequence[Literal["words", "meaning"]]
) -> None:
    """Among short texts that match a little; the hit shows its passage."""
    for number in range(30):
        write(tenant, Remember(text=f"The child of neighbour {number} plays outside."))
    write(tenant, Remember(text=LONG_TEXT))
    question = "who practises the cello in the attic?"
    best, *_ = search_passages(tenant, *(SearchSignal(method, question) for method in methods))
    assert best
    assert best.text.endswith(CELLO)
    assert (best.text, len(best.text) < 1_500) == (LONG_TEXT[best.start : best.end], True)


def test_too_long_a_question_is_refused(tenant: Tenant) -> None:
    with tenant.read_view(ME, NOW) as view:
        for method in ("words", "meaning"):
            signal = SearchSignal(method, "x" * (LIMITS.search_characters + 1))
            with pytest.raises(RefusedError) as caught:
                SearchSession(view).search([signal], view.scope.visible_mask)
            assert "`search_characters`" in caught.value.refusal.problems[0].message


def test_erasure_removes_all_passages(tenant: Tenant) -> None:
    receipt = write(tenant, Remember(text=LONG_TEXT))
    write(tenant, Remember(text="The child plays chess."))
    write(tenant, EraseItem(ids=receipt.ids))
    assert [dense for dense, _, _ in tenant.stores.vectors.dump()] == [2]
    assert [dense for dense, _, _ in tenant.stores.texts.dump()] == [2]


def test_rebuilt_stores_have_the_same_passages(tmp_path: Path, tenant: Tenant) -> None:
    write(tenant, RecordEvents(stream="s", events=(EventInput(content=LONG_TEXT), EventInput(content="tea"))))
    write(tenant, Remember(text=LONG_TEXT))
    contents = tenant.stores.vectors.dump(), tenant.stores.texts.dump()
    tenant.close()
    for seal in tmp_path.rglob("*.seal"):
        seal.unlink()
    rebuilt_tenant = open_tenant(tmp_path)
    assert rebuilt_tenant.wait_for_stores(MAX_SECONDS)
    assert (rebuilt_tenant.stores.vectors.dump(), rebuilt_tenant.stores.texts.dump()) == contents
    rebuilt_tenant.close()
