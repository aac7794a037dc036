"""Names, keys and columns of an own graph survive a restart and an erasure, without a pass over its items."""

import shutil
import sqlite3
from contextlib import closing, contextmanager
from datetime import date

import numpy as np
import pytest

from engine.database.journal import recovery
from engine.database.journal.item_index import ItemIndex
from engine.database.projections.columns import (
    column_file,
    column_writer,
    key_index,
    properties,
    property_cache,
    shape_file,
)
from engine.database.projections.columns.properties import LABELS, PropertyColumn
from engine.database.projections.columns.version_columns import Columns
from engine.database.query.queries import QueryResult, run
from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import EraseItem
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.runtime.clock import SystemClock
from engine.tenant.tenant import Tenant
from memql.types.plain_nodes import PLAIN_KIND

pytestmark = pytest.mark.slow

ADMIN = Principal("root", admin=True)
ANA = Principal("ana")
SEGMENT = 64
CODES = [7, "7", 7.0, -1, 2.5, True, "tea", 2**60 + 1, date(2020, 1, 2), "2020-01-02", ["a"], [1], None]
SECRETS = (b"Zanzibar", b"quokka", b"xylophone", b"wombat")


def open_tenant(directory, **limits):
    return closing(Tenant.open("t", directory, Environment(SystemClock(), Limits(**limits))))


def query(tenant, text, principal=ADMIN, **parameters):
    result = run(tenant, text, parameters, principal)
    assert isinstance(result, QueryResult), result
    return [tuple(row) for row in result.rows]


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    """A closed tenant with 300 shared films in a chain, and one private node."""
    directory = tmp_path_factory.mktemp("graph")
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(column_file, "SEGMENT_VERSIONS", SEGMENT)
        patch.setattr(column_writer, "MIN_NEW_VERSIONS", 1)
        patch.setattr(shape_file, "MIN_GROWTH", 1)
        with open_tenant(directory) as tenant:
            query(tenant, "CREATE CONSTRAINT FOR (f:Film) REQUIRE f.id IS UNIQUE")
            values = "id: n, title: 't' + toString(n), large: $large + n, code: $codes[n % 13], domain: 'organization'"
            query(tenant, f"UNWIND range(1, 300) AS n CREATE (:Film {{{values}}})", codes=CODES, large=2**60)
            ends = "(a:Film {id: n}), (b:Film {id: n + 1})"
            query(tenant, f"UNWIND range(1, 299) AS n MATCH {ends} CREATE (a)-[:SEQUEL {{gap: n}}]->(b)")
            private = "(:Zanzibar {quokka: 'xylophone'})-[:SAW {wombat: 1}]->(f)"
            query(tenant, f"MATCH (f:Film {{id: 1}}) CREATE {private}", ANA)
        yield directory


@pytest.fixture
def directory(original, tmp_path):
    return shutil.copytree(original, tmp_path / "t")


@contextmanager
def limit_reads(max_rows):
    """Fail if the block reads more items and relations from the index."""
    counts = []

    def count_rows(read):
        def counted_read(*arguments):
            rows = read(*arguments)
            counts.append(len(rows))
            return rows

        return counted_read

    with pytest.MonkeyPatch.context() as patch:
        for owner, name in ((Columns, "read_items"), (ItemIndex, "relations"), (property_cache, "read_properties")):
            patch.setattr(owner, name, count_rows(getattr(owner, name)))
        yield
    assert sum(counts) <= max_rows


def check_films(tenant):
    assert query(tenant, "MATCH (f:Film {id: 200}) RETURN f.title") == [("t200",)]
    assert query(tenant, "MATCH (f:Film {title: 't70'}) RETURN f.id") == [(70,)]
    assert query(tenant, "MATCH (f:Film {large: $key}) RETURN f.id", key=2**60 + 9) == [(9,)]
    assert run(tenant, "CREATE (:Film {id: 130})", {}, ADMIN).problems[0].code == "NOT_UNIQUE"

    names = tenant.catalog_for(Principal("ben")).plain_names
    assert (names.labels, names.relation_types, names.relation_properties) == ({"Film"}, {"SEQUEL"}, {"gap"})


def erase_private_node(tenant):
    ((id_,),) = query(tenant, "MATCH (n {quokka: 'xylophone'}) RETURN elementId(n)", ANA)
    assert isinstance(tenant.write_sync(EraseItem(id=id_), ADMIN), Receipt)


def list_files(directory):
    return [directory / shape_file.FILE_NAME, *sorted((directory / column_file.FOLDER_NAME).iterdir())]


def find_secrets(paths):
    return {secret for path in paths if path.is_file() for secret in SECRETS if secret in path.read_bytes()}


def test_start_reads_few_items(directory):
    with open_tenant(directory) as tenant, limit_reads(10):
        check_films(tenant)
        assert tenant.catalog_for(ANA).plain_names.labels == {"Film", "Zanzibar"}


def test_a_key_with_its_owner_and_a_new_constraint_read_few_items(directory):
    with open_tenant(directory) as tenant, limit_reads(10):
        assert query(tenant, "MERGE (f:Film {id: 200, domain: 'organization'}) RETURN f.title") == [("t200",)]
        assert query(tenant, "MERGE (f:Film {title: 't9', owner: $owner}) RETURN f.id", owner=ADMIN.id) == [(9,)]
        query(tenant, "CREATE CONSTRAINT FOR (n:Zanzibar) REQUIRE n.quokka IS UNIQUE")
    with open_tenant(directory) as tenant:
        refusal = run(tenant, "CREATE CONSTRAINT FOR (f:Film) REQUIRE f.code IS UNIQUE", {}, ADMIN)
        assert refusal.problems[0].code == "NOT_UNIQUE"


def test_erasure_removes_its_names_and_keeps_the_rest(directory):
    assert find_secrets(list_files(directory)) == set(SECRETS)
    with open_tenant(directory) as tenant:
        check_films(tenant)
        erase_private_node(tenant)
        with limit_reads(SEGMENT):
            check_films(tenant)
            assert tenant.catalog_for(ANA).plain_names == tenant.catalog_for(Principal("ben")).plain_names
        assert tenant.column_files.version_count >= 4 * SEGMENT
        assert tenant.wait_until_purged()
        assert not find_secrets(list_files(directory))

    assert not find_secrets(directory.rglob("*"))
    with open_tenant(directory) as tenant, limit_reads(10):
        check_films(tenant)


def test_relation_that_outlasts_an_erasure_loses_its_names(directory):
    with open_tenant(directory) as tenant:
        query(tenant, "MATCH (n:Zanzibar), (f:Film {id: 2}) CREATE (n)-[:DERIVED_FROM {wombat: 2}]->(f)", ANA)
    with open_tenant(directory) as tenant:
        erase_private_node(tenant)
        assert tenant.catalog_for(ANA).plain_names.relation_properties == {"gap"}
    assert not find_secrets(directory.rglob("*"))


def test_files_from_before_an_erasure_are_purged_at_the_start(directory):
    contents = {path: path.read_bytes() for path in list_files(directory)}
    with open_tenant(directory) as tenant:
        erase_private_node(tenant)
    for path, content in contents.items():
        path.write_bytes(content)

    with open_tenant(directory) as tenant:
        assert not find_secrets(list_files(directory))
        assert tenant.catalog_for(ANA).plain_names.labels == {"Film"}


@pytest.mark.parametrize("damage", ["empty", "cut", "changed", "swapped"])
def test_damaged_files_are_rebuilt(directory, damage):
    contents = {path: path.read_bytes() for path in list_files(directory)}
    for number, (path, content) in enumerate(contents.items()):
        other = list(contents.values())[number - 1]
        changed = content.replace(b"Film", b"Filn")
        path.write_bytes({"empty": b"", "cut": content[:-900], "changed": changed, "swapped": other}[damage])

    with open_tenant(directory) as tenant:
        check_films(tenant)
    with open_tenant(directory) as tenant, limit_reads(10):
        check_films(tenant)


def test_files_of_another_tenant_are_deleted(directory, tmp_path):
    other = tmp_path / "other"
    with open_tenant(other) as tenant:
        query(tenant, "UNWIND range(1, 400) AS n CREATE (:Book {id: n})-[:BY]->(:Writer)")
    for path in list_files(directory):
        shutil.copy(path, other / path.relative_to(directory))

    with open_tenant(other) as tenant:
        assert tenant.catalog_for(ADMIN).plain_names.labels == {"Book", "Writer"}
        assert not find_secrets(list_files(other))


def test_keys_from_files_equal_those_from_items(directory):
    """Also if the files lack the newest versions."""
    with open_tenant(directory) as tenant:
        query(tenant, "MATCH (f:Film) WHERE f.id < 40 SET f.code = f.title")
        with tenant.read_view(ADMIN) as view:
            count = view.scope.count
            items = view.index.items(range(1, count)).values()
            for names in (("code",), ("id", "code"), ("large",), ("owner", "title"), ("missing",)):
                keys = list({key_index.read_key(item, names) for item in items})
                expected = key_index.KeyIndex(names, items).find(keys, count)
                actual = view.key_indexes.get_index(PLAIN_KIND, names, count, view.index, lambda: None).find(
                    keys, count
                )
                assert sorted(zip(*actual, strict=True)) == sorted(zip(*expected, strict=True))


def test_labels_are_at_hand_whatever_the_memory(directory):
    with open_tenant(directory, property_memory=0) as tenant, tenant.read_view(ADMIN) as view, limit_reads(0):
        column = view.properties.get_column(LABELS, view.scope.count, 1, view.index, lambda: None)
        assert column.values(np.arange(1, 302)) == [["Film"]] * 300 + [["Zanzibar"]]


def test_column_takes_no_memory_for_other_labels():
    column = PropertyColumn("title")
    for title in ("first", "last"):
        column.append_absent(500_000)
        column.append_values([title])
    column = column.without(np.arange(column.next_dense) == 500_001)
    assert column.values(np.array([7, 500_001, 1_000_002])) == [None, None, "last"]
    assert column.size_bytes < 30_000


def test_check_of_the_tail_is_limited_by_bytes(directory, monkeypatch):
    monkeypatch.setattr(recovery, "TAIL_BYTES", 10_000)
    with open_tenant(directory) as tenant, tenant.journal.read_connection() as db:
        assert recovery._find_tail(db) == tenant.position - 1


@pytest.mark.parametrize("largest_value", [2_000, 10**9])
def test_rows_that_are_read_as_one_value_equal_the_items(directory, largest_value):
    with open_tenant(directory) as tenant:
        erase_private_node(tenant)
        query(tenant, "CREATE (:Film {title: $title})", title="two\n lines, 茶")
    with closing(sqlite3.connect(directory / "journal.db")) as db:
        index = ItemIndex(db)
        items = index.items(range(1, 303)).values()
        db.setlimit(sqlite3.SQLITE_LIMIT_LENGTH, largest_value)
        titles = [row.get("title") for row in properties.read_properties(index, 1, 302)]
        assert titles == [item.properties.get("title") for item in items]
        assert properties.read_ids(index, 1, 302) == [item.id for item in items]
