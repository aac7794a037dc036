"""The search for changed entities reads columns that the committer extends meanwhile."""

from engine.database.read.read_options import ReadOptions
from engine.memory.lifecycle.mentions.identities import list_changed_entities
from engine.model.commands import NameEntity, Relate, Remember
from tests.harness.worlds.commands import ADMIN
from tests.harness.worlds.law_tenant import open_tenant


def test_relation_is_committed_while_those_of_a_memory_are_looked_up(monkeypatch):
    with open_tenant() as tenant:
        (entity,) = tenant.write_sync(NameEntity(name="Ada"), ADMIN).ids
        (memory,) = tenant.write_sync(Remember(text="Ada likes tea"), ADMIN).ids

        with tenant.read_view(ADMIN, ReadOptions(valid_at=None)) as view:
            find_rows = type(view.adjacency).rows_at

            def commit_and_find_rows(adjacency, roots):
                monkeypatch.undo()
                tenant.write_sync(Relate(source=memory, kind="MENTIONS", target=entity), ADMIN)
                return find_rows(adjacency, roots)

            monkeypatch.setattr(type(view.adjacency), "rows_at", commit_and_find_rows)
            assert list_changed_entities(view, 0, has_endings=False).tolist() == [view.item(entity).root]
            assert tenant.position > view.position
