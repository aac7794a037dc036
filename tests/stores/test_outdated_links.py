"""Links from facts to later sentences that may have outdated them: when they are written, and when they end."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from engine.memory.lifecycle.batch import StepContext
from engine.memory.lifecycle.proposals.outdated_links import link_possibly_outdated
from engine.memory.lifecycle.state import ConsolidationState
from engine.model.catalog_commands import DeclareRelationKind
from engine.model.commands import EraseItem, RetireItem, RetireRelation
from memql.catalog.kinds import POSSIBLY_OUTDATED_BY
from tests.harness.worlds.consolidation import ADMIN, BO, World

FIRST, LATER = "I live in Ghent.", "The boxes are finally unpacked."


@pytest.fixture
def world(tmp_path: Path) -> Iterator[World]:
    new_world = World(tmp_path, None)
    new_world.record(FIRST)
    yield new_world
    new_world.tenant.close()


def link(world: World, event_id: str) -> None:
    context = StepContext(world.tenant, None, world.extractor, ConsolidationState())
    event = world.read(lambda view: view.item(event_id))
    link_possibly_outdated(context, world.items_of_kind("Fact")[0], event, 0, len(LATER))


def test_a_link_is_written_once_and_not_again_after_it_was_retired(world: World) -> None:
    (event,) = world.record(LATER)
    link(world, event)
    link(world, event)
    (relation,) = world.read(
        lambda view: view.relations(view.expand([view.root_of(event)], "in", [POSSIBLY_OUTDATED_BY]).rows)
    )
    assert relation.properties == {"start": 0, "end": len(LATER)}
    world.write(RetireRelation(id=relation.id))
    link(world, event)
    assert not world.links(POSSIBLY_OUTDATED_BY)


def test_no_link_crosses_owners_or_domains(world: World) -> None:
    link(world, *world.record(LATER, principal=BO))
    link(world, *world.record(LATER, stream="team", domain="organization"))
    assert not world.links(POSSIBLY_OUTDATED_BY)


def test_a_relation_kind_of_the_tenant_with_that_name_is_left_alone(world: World) -> None:
    world.tenant.write_sync(DeclareRelationKind(name=POSSIBLY_OUTDATED_BY), ADMIN)
    link(world, *world.record(LATER))
    assert not world.links(POSSIBLY_OUTDATED_BY)


@pytest.mark.parametrize("command", [RetireItem, EraseItem])
def test_the_doubt_ends_with_its_event(world: World, command: type[RetireItem | EraseItem]) -> None:
    (event,) = world.record(LATER)
    link(world, event)
    world.write(command(id=event), ADMIN)
    assert not world.links(POSSIBLY_OUTDATED_BY)
    assert len(world.items_of_kind("Fact")) == 1


@pytest.mark.parametrize("is_linked_first", [True, False])
@pytest.mark.slow
def test_a_fact_that_is_asserted_again_is_not_in_doubt(world: World, is_linked_first: bool) -> None:
    (event,) = world.record(LATER)
    if is_linked_first:
        link(world, event)
    world.record("By the way, I live in Ghent.")
    link(world, event)
    assert not world.links(POSSIBLY_OUTDATED_BY)
