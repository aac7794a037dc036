"""Consolidation proposes a task for what somebody will do by some time."""

from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path

import pytest

from engine.database.read.read_options import ReadOptions
from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import AcceptProposal, Command, EventInput, Propose, RecordEvents, RejectProposal
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.model.state import ItemState
from engine.runtime.clock import SystemClock
from engine.tenant.tenant import Tenant
from memql.errors import Refusal
from tests.harness.hash_embedder import HashEmbedder

ADA = Principal("usr_ada")


@pytest.fixture
def tenant(tmp_path: Path) -> Iterator[Tenant]:
    limits = Limits(consolidation_gather_ms=0, text_commit_ms=0, graph_gather_ms=0)
    environment = Environment(SystemClock(), limits, embedder=HashEmbedder(), consolidate=True)
    new_tenant = Tenant.open("t", tmp_path, environment)
    assert isinstance(new_tenant, Tenant), new_tenant
    yield new_tenant
    new_tenant.close()


def write(tenant: Tenant, command: Command) -> None:
    result = tenant.write_sync(command, ADA)
    assert isinstance(result, Receipt), result


def read_items(tenant: Tenant, kind: str) -> list[ItemState]:
    options = ReadOptions(wait_for_memories=True, valid_at=None)
    items = tenant.read_sync(lambda view: view.page([kind], limit=100), ADA, options)
    assert isinstance(items, list), items
    return items


def test_a_commitment_becomes_a_proposed_task(tenant: Tenant) -> None:
    """Once accepted, the task knows who is to do it, by when, and who said so."""
    events = (
        EventInput(content="Hello Bo. I'll send the report tomorrow.", author="Ada"),
        EventInput(content="Thank you!"),
    )
    write(tenant, RecordEvents(stream="s", events=events))
    (proposal,) = read_items(tenant, "Proposal")
    assert (proposal.properties["text"], proposal.properties["category"]) == ("Send the report", "commitment")
    write(tenant, AcceptProposal(id=proposal.id))
    (task,) = read_items(tenant, "Task")
    assert (task.properties["title"], task.properties["assignee"]) == ("Send the report", "Ada")
    assert task.properties["description"] == "I'll send the report tomorrow."
    due_at = task.properties["due_at"]
    assert isinstance(due_at, datetime)
    assert 0 < (due_at - datetime.now(UTC)).total_seconds() < 172_800
    event = read_items(tenant, "Event")[0]
    assert tenant.adjacency.current_neighbours("DERIVED_FROM", task.root)[0][1] == event.root


def test_a_rejected_task_is_not_proposed_again(tenant: Tenant) -> None:
    """If its event is consolidated again, as after a crash, the key of the proposal is taken."""
    write(tenant, RecordEvents(stream="s", events=(EventInput(content="I'll call the bank tomorrow."),)))
    (proposal,) = read_items(tenant, "Proposal")
    write(tenant, RejectProposal(id=proposal.id))
    key = f"{read_items(tenant, 'Event')[0].id}/0"
    repeated = tenant.write_sync(
        Propose(text="Call the bank", command="AddTask", input={"title": "Call the bank"}, external_key=key), ADA
    )
    assert isinstance(repeated, Refusal)
    assert repeated.problems[0].code == "EXTERNAL_KEY_TAKEN"


def test_what_was_due_before_is_not_proposed(tenant: Tenant) -> None:
    event = EventInput(content="I'll call the bank tomorrow.", occurred_at=datetime(2020, 1, 1, tzinfo=UTC))
    write(tenant, RecordEvents(stream="s", events=(event,)))
    assert len(read_items(tenant, "Memory")) == 1
    assert read_items(tenant, "Proposal") == []
