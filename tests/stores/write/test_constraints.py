"""Uniqueness constraints and declared indexes."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from engine.database.export.journal_export import export_everything, read_part
from engine.database.export.journal_import import import_journal
from engine.database.query.queries import QueryRequest, open_result, run
from engine.model.catalog_commands import ConfigureTenant, DeclareIndex, DeclareLabel
from engine.model.commands import CommandRequest, Remember, RetireItem, ReviseItem, Undo
from engine.model.principal import Principal
from engine.runtime.refusals import RefusedError
from memql.errors import Refusal
from tests.harness.stored_kinds import DeclareKind, store_kind
from tests.harness.worlds.statements import ADMIN, ANN, BOB, execute, open_tenant, refuse, tenant

__all__ = ["tenant"]

UNIQUE = "CREATE CONSTRAINT title FOR (m:Movie) REQUIRE m.title IS UNIQUE"
UP = "CREATE (:Movie {title: 'Up'})"


def test_every_way_to_take_a_key_is_refused(tenant):
    execute(tenant, f"{UP}, (:Movie {{title: 1}}), (:Book {{title: 'Up'}})")
    assert execute(tenant, UNIQUE).notices == ("the constraint `title` was created",)
    for statement in (
        UP,
        "CREATE (:Movie {title: 1.0})",
        "UNWIND [1, 2] AS n CREATE (:Movie {title: 'Jaws'})",
        "MERGE (:Movie {title: 'Up', year: 2009})",
        "MATCH (m:Movie {title: 1}) SET m.title = 'Up'",
        "MATCH (m:Movie {title: 1}) CORRECT m SET m.title = 'Up'",
        "MATCH (b:Book) SET b:Movie",
        f"EXPLAIN {UP}",
    ):
        assert refuse(tenant, statement).code == "NOT_UNIQUE", statement
    (id_,) = execute(tenant, "CREATE (:Movie)").receipt.ids
    assert tenant.write_sync(ReviseItem(id=id_, set={"title": "Up"}), ADMIN).problems[0].code == "NOT_UNIQUE"
    execute(tenant, "DROP CONSTRAINT title")
    execute(tenant, UP)


def test_only_the_result_of_a_statement_must_be_unique(tenant):
    execute(tenant, UNIQUE)
    execute(tenant, "CREATE (:Movie {title: 1}), (:Movie {title: 2})")
    execute(tenant, "MATCH (m:Movie) SET m.title = 3 - m.title")
    execute(tenant, "MATCH (m:Movie {title: 1}) DELETE m CREATE (:Movie {title: 1})")
    assert refuse(tenant, "CREATE (:Movie {title: 1})").code == "NOT_UNIQUE"


def test_composite_key_needs_all_its_properties(tenant):
    execute(tenant, "CREATE CONSTRAINT FOR (s:Seat) REQUIRE (s.row, s.id) IS UNIQUE")
    execute(tenant, "CREATE (:Seat {row: 1, id: 1}), (:Seat {row: 1, id: 2}), (:Seat {row: 1}), (:Seat {row: 1})")
    assert "`row` = 1 and `id` = 2" in refuse(tenant, "CREATE (:Seat {row: 1, id: 2})").message


def test_declared_kind_holds_a_key_while_it_is_valid(tenant):
    store_kind(tenant, DeclareKind(name="Movie", properties={"title": "string"}))
    execute(tenant, UNIQUE)
    execute(tenant, "REMEMBER (:Movie {title: 'Up'})")
    assert refuse(tenant, "REMEMBER (:Movie {title: 'Up'})").code == "NOT_UNIQUE"
    past = execute(tenant, "REMEMBER (:Movie {title: 'Up'}) VALID datetime('2001-01-01') TO datetime('2002-01-01')")
    revival = ReviseItem(id=past.receipt.ids[0], valid_to="2999-01-01T00:00:00Z")
    assert tenant.write_sync(revival, ADMIN).problems[0].code == "NOT_UNIQUE"
    execute(tenant, "MATCH (old:Movie) REMEMBER (new:Movie {title: 'Up'}) SUPERSEDE old WITH new")


def test_undo_restores_no_duplicate(tenant):
    execute(tenant, UNIQUE)
    execute(tenant, UP)
    deletion = execute(tenant, "MATCH (m:Movie) DELETE m").position
    execute(tenant, UP)
    assert tenant.write_sync(Undo(position=deletion), ADMIN).problems[0].code == "NOT_UNIQUE"


def test_existing_duplicates_prevent_a_constraint(tenant):
    for principal in (ANN, BOB, BOB):
        execute(tenant, UP, principal)
    assert refuse(tenant, UNIQUE).code == refuse(tenant, f"EXPLAIN {UNIQUE}").code == "NOT_UNIQUE"
    execute(tenant, "MATCH (m:Movie) WITH m LIMIT 1 DELETE m", BOB)
    execute(tenant, UNIQUE)


def test_hidden_nodes_never_conflict(tenant):
    execute(tenant, UNIQUE)
    execute(tenant, f"{UP}, (:Movie {{title: 'Jaws'}}), (:Movie {{title: 'Cars', domain: 'organization'}})", ANN)
    execute(tenant, UP, BOB)
    assert refuse(tenant, "CREATE (:Movie {title: 'Cars'})", BOB).code == "NOT_UNIQUE"
    execute(tenant, "MATCH (m:Movie {title: 'Cars'}) SET m.title = 'Jaws'", BOB)
    execute(tenant, "MATCH (m:Movie {title: 'Jaws'}) SET m.year = 1975", ANN)


def test_concurrent_merges_all_succeed(tenant):
    execute(tenant, UNIQUE)
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda number: execute(tenant, f"MERGE (:Movie {{title: {number // 8}}})"), range(80)))
    assert execute(tenant, "MATCH (m:Movie) RETURN count(*)").rows == [(10,)]


def test_declarations_survive_a_restart(tmp_path):
    first = open_tenant(tmp_path)
    for statement in (UNIQUE, UP, "CREATE INDEX ON :Movie(year)", "CREATE INDEX i FOR (n:A) ON n.b", "DROP INDEX i"):
        execute(first, statement)
    first.close()
    second = open_tenant(tmp_path)
    assert refuse(second, UP).code == "NOT_UNIQUE"
    assert execute(second, "SHOW INDEXES YIELD name").rows == [("Movie_year_range",)]
    second.close()


def test_export_has_constraints_settings_and_plain_nodes(tenant, tmp_path):
    tenant.write_sync(ConfigureTenant(default_ttl_days=30, pinned_labels=(), withheld_labels=("health",)), ADMIN)
    for statement in (UNIQUE, "DROP CONSTRAINT title", UNIQUE, f"{UP}-[:`made by` {{id: 1}}]->({{id: 2, `a b`: 3}})"):
        execute(tenant, statement)
    with tenant.read_view(ADMIN) as view:
        lines = read_part(export_everything(view.index, view.position, vectors=True), view.index, 0).lines
    (tmp_path / "copy").mkdir()
    import_journal(enumerate(lines, 1), tmp_path / "copy", tenant.clock, lambda position, end: None)
    copy = open_tenant(tmp_path / "copy")
    assert execute(copy, "CALL db.schema()").rows == execute(tenant, "CALL db.schema()").rows
    assert refuse(copy, UP).code == "NOT_UNIQUE"
    assert (copy.catalog.settings, copy.catalog.settings.default_ttl_days) == (tenant.catalog.settings, 30)
    copy.close()


def test_commands_of_one_commit_see_each_other(tenant):
    tenant.write_sync(DeclareLabel(label="Note"), ADMIN)
    tea, milk = (Remember(text=text, labels=("Note",)) for text in ("tea", "milk"))
    (id_,) = tenant.write_sync(tea, ADMIN).ids
    unique = DeclareIndex(type="unique", label="Note", keys=("text",))
    commands = (tea, unique, RetireItem(id=id_), unique, tea, milk, milk)
    outcomes = tenant.committer.write_batch([CommandRequest(command, ADMIN) for command in commands])
    assert [number for number, outcome in enumerate(outcomes) if isinstance(outcome, Refusal)] == [1, 4, 6]


def test_repeated_declarations(tenant):
    first = run(tenant, UNIQUE, {}, ADMIN, key="k")
    assert run(tenant, UNIQUE, {}, ADMIN, key="k").notices == first.notices
    assert refuse(tenant, UNIQUE).code == "INDEX_EXISTS"
    assert refuse(tenant, "DROP INDEX title").code == "UNKNOWN_INDEX"
    for statement in (UNIQUE.replace("title FOR", "IF NOT EXISTS FOR"), "DROP INDEX title IF EXISTS"):
        assert "nothing was changed" in execute(tenant, statement).notices[0]
    assert tenant.position == first.position


@pytest.mark.parametrize("definition", [
    "CONSTRAINT ON (b:`Old boat`) ASSERT (b.`hull no`) IS UNIQUE", "INDEX ON :Boat(name, port)",
    "CONSTRAINT FOR (b:Boat) REQUIRE (b.name, b.port) IS UNIQUE", "TEXT INDEX FOR (b:Boat) ON (b.name)",
])  # fmt: skip
def test_what_is_created_without_a_name_is_dropped_by_its_definition(tenant, definition):
    execute(tenant, "CREATE INDEX other FOR (b:Boat) ON (b.name)")
    execute(tenant, f"CREATE {definition}")
    name = tenant.catalog.indexes[-1].name
    assert f"`{name}` was dropped" in execute(tenant, f"DROP {definition}").notices[0]
    assert [each.name for each in tenant.catalog.indexes] == ["other"]
    assert refuse(tenant, f"DROP {definition}").code == "UNKNOWN_INDEX"
    assert "nothing was changed" in execute(tenant, f"DROP {definition} IF EXISTS").notices[0]


def test_index_says_that_it_is_only_recorded(tenant):
    assert "makes no query faster" in execute(tenant, "CREATE TEXT INDEX FOR (m:Movie) ON (m.title)").notices[0]


def test_built_in_kind_has_no_constraint(tenant):
    assert refuse(tenant, "CREATE CONSTRAINT FOR (m:Memory) REQUIRE m.text IS UNIQUE").code == "RESERVED_NAME"


@pytest.mark.parametrize("statement", ["CREATE INDEX ON :A(b)", "DROP CONSTRAINT title"])
def test_only_a_write_request_of_an_administrator_declares(tenant, statement):
    position = execute(tenant, UNIQUE).position
    for principal in (ANN, Principal("eve", is_end_user=True)):
        assert {refuse(tenant, prefix + statement, principal).code for prefix in ("", "EXPLAIN ")} == {"FORBIDDEN"}
    for prefix in ("", "PROFILE "):
        with pytest.raises(RefusedError) as error, open_result(tenant, QueryRequest(prefix + statement, {}, ADMIN)):
            pass
        assert error.value.refusal.problems[0].code == "Q503"
    with open_result(tenant, QueryRequest(f"EXPLAIN {statement}", {}, ADMIN)) as (_, result):
        assert "would be" in result.notices[0]
    assert tenant.position == position
