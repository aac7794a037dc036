"""Texts are embedded when they are written, by the embedder of the tenant only."""

from collections.abc import Callable, Iterator
from pathlib import Path

import numpy as np
import pytest

from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import (
    AddItem,
    AddTask,
    Command,
    DeriveInsight,
    Embedding,
    EventInput,
    NameEntity,
    RecordEvents,
    Remember,
    ReviseItem,
    SetGoal,
)
from engine.model.record_format import Receipt
from engine.runtime.clock import SystemClock
from engine.tenant.tenant import Tenant
from memql.errors import Refusal
from tests.harness.hash_embedder import EMBEDDER_FAILURE, HashEmbedder
from tests.harness.ledger import ME
from tests.harness.stored_kinds import DeclareKind, store_kind
from tests.harness.waiting import MAX_SECONDS

LIMITS = Limits(text_commit_ms=0, graph_gather_ms=0)


@pytest.fixture
def embedder() -> HashEmbedder:
    return HashEmbedder()


@pytest.fixture
def tenant(tmp_path: Path, embedder: HashEmbedder) -> Iterator[Tenant]:
    new_tenant = Tenant.open("t", tmp_path, Environment(SystemClock(), LIMITS, embedder=embedder))
    assert isinstance(new_tenant, Tenant), new_tenant
    yield new_tenant
    new_tenant.close()


@pytest.fixture
def write(tenant: Tenant) -> Callable[..., str]:
    """Writes a command that must succeed, and returns the first id."""

    def write_command(command: Command, key: str | None = None) -> str:
        result = tenant.write_sync(command, ME, key)
        assert isinstance(result, Receipt), result
        return result.ids[0] if result.ids else ""

    return write_command


def read_vectors(tenant: Tenant) -> list[tuple[int, str, bytes]]:
    assert tenant.wait_for_stores(MAX_SECONDS)
    return tenant.stores.vectors.dump()


def test_items_with_semantic_search_are_embedded(
    tenant: Tenant, embedder: HashEmbedder, write: Callable[..., str]
) -> None:
    """Memories, insights, goals, tasks and items of declared kinds, but not events, entities and revised tags."""
    memory = write(Remember(text="Ada drinks tea"))
    write(DeriveInsight(text="tea is liked"))
    write(SetGoal(title="buy tea"))
    write(AddTask(title="go to the shop"))
    store_kind(tenant, DeclareKind(name="Paper", text="title", properties={"title": "string"}))
    write(AddItem(kind="Paper", properties={"title": "On tea"}))
    write(RecordEvents(stream="s", events=(EventInput(content="hello"),)))
    write(NameEntity(name="Ada"))
    write(ReviseItem(id=memory, set={"text": "Ada drinks coffee"}))
    write(ReviseItem(id=memory, set={"tags": ["taste"]}))
    texts = ["Ada drinks tea", "tea is liked", "buy tea", "go to the shop", "On tea", "Ada drinks coffee"]
    assert embedder.calls == [[text] for text in texts]
    rows = read_vectors(tenant)
    assert {model for _, model, _ in rows} == {"word-hashes"}
    assert [dense for dense, _, _ in rows] == [1, 2, 3, 4, 5, 9, 10]
    assert rows[-1][2] == rows[-2][2]
    expected = embedder.embed(["Ada drinks coffee"])
    assert not isinstance(expected, Refusal)
    assert np.allclose(np.frombuffer(rows[-1][2], np.float32), expected[0], atol=1e-6)


def test_vector_of_the_command_is_stored(tenant: Tenant, embedder: HashEmbedder, write: Callable[..., str]) -> None:
    write(Remember(text="tea", embedding=Embedding(model="mine", vector=(1.0, 0.0))))
    assert embedder.calls == []
    assert [model for _, model, _ in read_vectors(tenant)] == ["mine"]


async def test_command_is_refused_if_its_text_cannot_be_embedded(tenant: Tenant, embedder: HashEmbedder) -> None:
    """The refusal is that of the embedder, and nothing is recorded."""
    embedder.failure = EMBEDDER_FAILURE
    assert tenant.write_sync(Remember(text="tea"), ME) == EMBEDDER_FAILURE
    assert await tenant.write(Remember(text="tea"), ME) == EMBEDDER_FAILURE
    assert tenant.position == 0
    embedder.failure = None
    assert isinstance(await tenant.write(Remember(text="tea"), ME), Receipt)
    assert len(read_vectors(tenant)) == 1


def test_invalid_text_is_refused_before_it_is_embedded(tenant: Tenant, embedder: HashEmbedder) -> None:
    for text, code in ((" ", "EMPTY"), ("half \ud800", "INVALID_TYPE"), ("x" * 1_000_001, "LIMIT_EXCEEDED")):
        refusal = tenant.write_sync(Remember(text=text), ME)
        assert isinstance(refusal, Refusal)
        assert refusal.problems[0].code == code
    assert embedder.calls == []


def test_revision_with_the_same_text_changes_nothing(tenant: Tenant, write: Callable[..., str]) -> None:
    """Even if the text was embedded again. A repeated key returns the first receipt."""
    memory = write(Remember(text="tea"), "k")
    assert write(Remember(text="tea"), "k") == memory
    position = tenant.position
    receipt = tenant.write_sync(ReviseItem(id=memory, set={"text": "tea"}), ME)
    assert isinstance(receipt, Receipt)
    assert (receipt.unchanged_ids, tenant.position) == ((memory,), position)
