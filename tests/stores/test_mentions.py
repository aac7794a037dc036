"""The links from memories to typed nodes: across restarts, and what they cost a tenant without names."""

import pytest

from engine.database.read.read_options import ANY_TIME
from engine.memory.lifecycle.workers import mention_worker
from engine.memory.reads.named_nodes import MAX_CANDIDATES, NodeFinder
from engine.model.catalog_commands import DeclareTypes
from engine.model.commands import AddItem, Remember
from engine.runtime.refusals import unwrap
from memql.types.plain_nodes import PLAIN_KIND
from server.typedefs.parser import parse_typedefs
from tests.harness.worlds.consolidation import ADMIN, World

pytestmark = pytest.mark.slow


@pytest.fixture
def world(tmp_path):
    world = World(tmp_path, None)
    yield world
    world.tenant.close()


def apply_types(world, text):
    command = DeclareTypes(text=text, constraints=parse_typedefs(text).build_constraints())
    unwrap(world.tenant.write_sync(command, ADMIN))


def create_product(world, name):
    world.write(AddItem(kind=PLAIN_KIND, labels=("Product",), properties={"name": name}))


def test_work_that_was_left_is_done_after_a_restart(world):
    apply_types(world, "type Product { name: String @name }")
    world.write(Remember(text="The kukicha leaked."))
    assert world.links("MENTIONS") == []
    world.reopen(consolidate=False)
    create_product(world, "Kukicha")
    world.write(Remember(text="More kukicha."))
    world.reopen()
    assert set(world.links("MENTIONS")) == {("The kukicha leaked.", "Kukicha"), ("More kukicha.", "Kukicha")}


def test_recorded_progress_is_not_repeated(world, monkeypatch):
    monkeypatch.setattr(mention_worker, "_MAX_UNRECORDED_WORK", 1)
    create_product(world, "Kukicha")
    world.write(Remember(text="The kukicha leaked."))
    apply_types(world, "type Product { name: String @name }")
    assert len(world.links("MENTIONS")) == 1
    world.reopen(consolidate=False)
    position = world.tenant.position
    world.reopen()
    assert len(world.links("MENTIONS")) == 1
    commands = {world.tenant.record(each + 1).command for each in range(position, world.tenant.position)}
    assert not commands & {"Relate", "FoldState"}


def test_tenant_without_names_has_no_worker(world):
    apply_types(world, "type Product { name: String }")
    create_product(world, "Kukicha")
    world.write(Remember(text="The kukicha leaked."))
    assert world.links("MENTIONS") == []
    assert world.tenant.mention_worker._thread is None
    assert "mentions" not in [each.name for each in world.tenant.statuses()]


def test_crowd_of_namesakes_is_counted_and_not_linked(world):
    apply_types(world, "type Product { name: String @name }")
    for _ in range(MAX_CANDIDATES + 3):
        create_product(world, "Gift Card")
    world.write(Remember(text="I bought the Gift Card."))
    assert world.links("MENTIONS") == []
    with world.tenant.read_view(ADMIN, ANY_TIME) as view:
        table = view.node_names.update(view.catalog, view.index, view.scope.count)
        finder = NodeFinder(view, table)
        (mention,) = finder.find_mentions("How much is the Gift Card?", list(table.indexes))
        assert mention.count == MAX_CANDIDATES + 3 > len(mention.nodes)
        assert finder.find_mentions("How much is the Gift Card?", ["stranger"]) == []
