"""One call keeps a type equal to a table."""

import sqlite3
from contextlib import closing
from datetime import date, timedelta
from decimal import Decimal

import pyarrow
import pyarrow.parquet
import pytest
from markdown_it import MarkdownIt
from typer.testing import CliRunner

import memql
from memql.client import ForbiddenError, InvalidInputError, NotFoundError, TableError
from server.cli.main import app
from tests.harness.repository import ROOT
from tests.harness.servers.opened_directory import forked_program

pytestmark = pytest.mark.slow

TYPES = """
enum Genre { DRAMA FILM_NOIR }
type Director @node(domain: ORGANIZATION) { id: ID! @unique }
type Film @node(domain: ORGANIZATION) {
  id: Int! @unique  title: String!  price: Float  releaseDate: Date @alias(property: "released")  code: String @unique
  director: Director @relationship(type: "DIRECTED", direction: IN)
  prequel: Film @relationship(type: "SEQUEL", direction: IN)
  sequels: [Film!]! @relationship(type: "SEQUEL", direction: OUT)
}
type Ticket @node {
  id: BigInt! @unique  uuid: ID! @id  seats: Int! @default(value: 1)  genre: Genre  paid: Boolean  tags: [String!]
  sold: DateTime  starts: LocalDateTime  doors: LocalTime  call: Time  length: Duration
  film: Film @relationship(type: "FOR", direction: OUT)
}
"""
FILMS = [
    {"id": 1, "title": "Café", "price": 1234.5, "release_date": date(2019, 5, 14), "director_id": "7"},
    {"id": 2, "title": "Ferry", "price": None, "release_date": date(2020, 2, 1), "director_id": "8"},
    {"id": 3, "title": "Tide", "price": 3.0, "release_date": None, "director_id": None},
]
HEADER = "id,title,price,release_date,director_id\n"
CLEAN = HEADER + "1,Café,1234.5,2019-05-14,7\n2,Ferry,,2020-02-01,8\n3,Tide,3,,\n"
RESTORE = "mutation ($ids: [ID!]) { undo(input: {itemIds: $ids}) { __typename } }"


def prepare(db):
    db.apply_typedefs(TYPES)
    db.execute("CREATE (:Director {id: 7}), (:Director {id: '8'})")
    assert db.sync_table("Film", FILMS).created == (1, 2, 3)
    return db


@pytest.fixture
def db(memql_db):
    return prepare(memql_db)


def read_history(db):
    """Return all versions of films and their relations. The journal's position also moves with background work."""
    nodes = db.query("MATCH (f:Film) WITH HISTORY RETURN id(f), retired_at(f)")
    relations = db.query("MATCH (:Film)-[r]-() WITH HISTORY RETURN id(r), retired_at(r)")
    return sorted(map(str, [*nodes, *relations]))


def read_links(db):
    return {tuple(row.values()) for row in db.query("MATCH (a)-[r]->(b:Film) RETURN a.id, type(r), b.id")}


def list_problems(db, rows, **options):
    history = read_history(db)
    with pytest.raises(TableError) as error:
        db.sync_table("Film", rows, **options)
    assert read_history(db) == history
    return [(problem.code, problem.place) for problem in error.value.problems]


def test_only_differences_are_written(db):
    rows = [FILMS[0] | {"price": None}, FILMS[1] | {"director_id": 7}, FILMS[2], {"id": 4, "title": "New"}]
    history = read_history(db)
    assert db.sync_table("Film", FILMS).unchanged_count == 3
    preview = db.sync_table("Film", rows, preview=True)
    assert (preview.created, preview.updated, read_history(db)) == ((4,), (1, 2), history)

    reports = []
    assert db.sync_table("Film", rows, progress=lambda *counts: reports.append(counts)) == preview
    assert reports[-1] == (4, 4)
    assert read_links(db) == {(7, "DIRECTED", 1), (7, "DIRECTED", 2)}
    assert len(db.query("MATCH (f:Film) WITH HISTORY RETURN f.id")) == 5
    assert list(db.query("MATCH (f:Film {id: 1}) RETURN f.price AS p, f.released.year AS y")) == [
        {"p": None, "y": 2019}
    ]


def test_all_sources_give_the_same_rows(db, tmp_path):
    german = "Filme;;\r\n\r\nID;Title;Price;Release Date;Director;\r\n1;Café;1.234,50;14.05.2019;7;\r\n;;;;;\r\n"
    german += "2; Ferry ;#N/A;01.02.2020;8;\r\n3;Tide;3,00;;;\r\n"
    american = HEADER + '1,Café,"1,234.50",5/14/2019 12:00 AM,7\n2.0,Ferry,NULL,"Feb 1, 2020",8\n3,Tide,3,,'
    path = tmp_path / "films"
    for text, encoding in ((CLEAN.replace(",", "\t"), "utf-16"), (german, "cp1252"), (american, "utf-8-sig")):
        path.write_bytes(text.encode(encoding))
        assert db.sync_table("Film", path).unchanged_count == 3

    frame = pyarrow.Table.from_pylist(FILMS)
    pyarrow.parquet.write_table(frame, path)
    for source in (frame, path, (film | {"id": Decimal(film["id"])} for film in FILMS)):
        assert db.sync_table("Film", source).unchanged_count == 3

    with closing(sqlite3.connect(":memory:")) as sql:
        cursor = sql.execute("SELECT 2 AS number, 'Ferry' AS title, 'x' AS note")
        change = db.sync_table("Film", cursor, columns={"number": "id", "note": None})
    assert (change.unchanged_count, change.missing) == (1, (1, 3))


def test_bad_rows_are_named_before_anything_is_written(db, tmp_path):
    path = tmp_path / "films.csv"
    path.write_text(HEADER + '4,"Two\nlines",1,,\n5,,cheap,01/02/2020,\n4,Again,"1,234",,\n')
    assert list_problems(db, path) == [
        ("MISSING_VALUE", "line 4, column `title`"),
        ("INVALID_VALUE", "line 4, column `price`"),
        ("AMBIGUOUS_DATE", "line 4, column `release_date`"),
        ("AMBIGUOUS_NUMBER", "line 5, column `price`"),
        ("NOT_UNIQUE", "line 5, column `id`"),
    ]
    for text, code in (("1,Cut", "INVALID_ROW"), ('1,"Cut', "INVALID_CSV")):
        path.write_text(HEADER + text)
        assert list_problems(db, path) == [(code, "line 2")]

    database = path.with_suffix(".db")
    with closing(sqlite3.connect(database)) as connection:
        connection.execute("CREATE TABLE films (id)")
    assert list_problems(db, database) == [("INVALID_FILE", str(database))]

    db.sync_table("Film", [{"id": 3, "code": "T"}])
    assert list_problems(db, [{"id": 1, "code": "T"}]) == [("NOT_UNIQUE", "row 1, column `code`")]
    assert list_problems(db, [{"id": 1, "director": 9}]) == [("NOT_FOUND", "row 1, column `director`")]
    assert list_problems(db, [{"id": 2**31}]) == [("INVALID_VALUE", "row 1, column `id`")]
    assert list_problems(db, [{"id": 1, "titel": "x"}]) == [("UNKNOWN_COLUMN", "column `titel`")]
    assert list_problems(db, [{"id": "1.000"}]) == [("AMBIGUOUS_NUMBER", "row 1, column `id`")]
    assert list_problems(db, [{"id": 9}]) == [("MISSING_VALUE", "row 1")]
    assert list_problems(db, [], delete=True) == [("MOST_ROWS_MISSING", "")]


def test_values_of_every_type_are_stable(db):
    ticket = {"id": 2**60 + 1, "genre": "Film noir", "paid": "YES", "tags": "a; b", "sold": "2026-10-25 01:30"}
    ticket |= {"starts": "1/2/2026 8:15 PM", "doors": "9:05", "call": "10:00+01:00", "length": timedelta(hours=25.5)}
    options = {"time_zone": "Europe/Lisbon", "date_order": "dmy"}
    db.sync_table("Ticket", [ticket], **options)
    assert db.sync_table("Ticket", [ticket], **options).unchanged_count == 1

    text = "MATCH (t:Ticket) RETURN t.id, t.seats, size(t.uuid), t.genre, t.paid, t.tags, t.starts.hour, t.length"
    expected = [2**60 + 1, 1, 36, "FILM_NOIR", True, ["a", "b"], 20, ticket["length"]]
    assert list(db.query(text)[0].values()) == expected


def check_return(db):
    db.sync_table("Film", [{"id": 1, "sequels": "2;3"}])
    db.sync_table("Ticket", [{"id": 50, "film": 1}], owner="ann")
    ann = db.user("ann")
    links = read_links(ann)
    text = "MATCH (f:Film) RETURN id(f) ORDER BY f.id"
    ids = list(ann.query(text))
    assert len(links) == 5

    assert db.sync_table("Film", FILMS[1:], delete=True).deleted == (1,)
    assert db.sync_table("Film", [], delete=True, force=True).deleted == (2, 3)
    assert db.sync_table("Film", [FILMS[0] | {"title": "Back"}]).restored == (1,)
    assert list(ann.query("MATCH (f:Film) RETURN f.title")) == [{"f.title": "Back"}]
    assert db.sync_table("Film", FILMS).restored == (2, 3)
    assert (list(ann.query(text)), read_links(ann)) == (ids, links)


def test_row_that_returns_is_the_same_node_with_its_relations(db):
    check_return(db)


def test_partitions_and_low_limits():
    settings = {"embedder": "none", "fact_extractor": "rules", "limits.curated_rows": 1}
    with memql.open(settings=settings, program=forked_program()) as server:
        server.graphql('mutation { createTenant(input: {name: "parts", partitions: 2}) { __typename } }')
        with memql.open(server.path, tenant="parts") as db:
            check_return(prepare(db))


def test_relations_that_were_removed_or_replaced_do_not_return(db):
    db.sync_table("Film", [{"id": 2, "director": None}])
    db.sync_table("Director", [{"id": 9}], delete=True, force=True)
    db.sync_table("Film", [{"id": 1, "director": 9}])
    assert db.sync_table("Director", [{"id": 7}, {"id": 8}]).restored == ("7", "8")
    assert read_links(db) == {("9", "DIRECTED", 1)}


def test_former_key_and_erased_node_give_new_nodes(db):
    db.execute("MATCH (f:Film {id: 1}) SET f.id = 10")
    id_ = db.query("MATCH (f:Film {id: 2}) RETURN id(f) AS id")[0]["id"]
    db.graphql("mutation ($id: ID!) { erase(input: {selection: {ids: [$id]}}) { __typename } }", {"id": id_})
    assert db.sync_table("Film", FILMS).created == (1, 2)


def test_rows_name_each_other_in_any_order(db):
    db.sync_table("Film", [{"id": 4, "title": "A", "sequels": [5, 1]}, {"id": 5, "title": "B"}])
    assert {(4, "SEQUEL", 5), (4, "SEQUEL", 1)} < read_links(db)
    assert list_problems(db, [{"id": 2, "sequels": [5]}]) == [("NOT_UNIQUE", "row 1, column `sequels`")]
    assert list_problems(db, [{"id": 2, "sequels": [], "prequel": 3}]) == [("DUPLICATE_COLUMN", "column `prequel`")]
    rows = [{"id": 4, "sequels": [5]}]
    assert list_problems(db, rows, delete=True, force=True) == [("NOT_FOUND", "row 1, column `sequels`")]


def test_nodes_of_other_owners_are_left_alone(db, ann):
    db.execute("CREATE (:Film {id: 4, title: 'Mine', domain: 'user', owner: 'ann'})")
    db.sync_table("Ticket", [{"id": 1}], owner="ann")
    assert db.sync_table("Ticket", [{"id": 1}], owner="ben").created == (1,)
    assert db.sync_table("Film", [*FILMS, {"id": 4, "title": "Ours"}]).created == (4,)

    db.sync_table("Ticket", [], owner="ben", delete=True, force=True)
    db.sync_table("Film", FILMS, delete=True)
    assert list(ann.query("MATCH (:Ticket), (f:Film {id: 4}) RETURN f.title")) == [{"f.title": "Mine"}]


def test_user_restores_only_own_nodes(db, ann):
    def restore(id_):
        return ann.graphql(RESTORE, {"ids": [id_]})

    def delete(writer, domain):
        id_ = writer.execute("CREATE (n:Note {domain: $domain}) RETURN id(n) AS id", domain=domain)[0]["id"]
        writer.execute("MATCH (n:Note) DELETE n")
        return id_

    for id_, error in (
        (delete(db.user("ben"), "user"), NotFoundError),
        (delete(db, "organization"), ForbiddenError),
        (ann.remember("Tea").id, InvalidInputError),
    ):
        with pytest.raises(error):
            restore(id_)
    restore(delete(ann, "user"))
    assert len(db.query("MATCH (n:Note) RETURN n")) == 1


def test_command(tmp_path, monkeypatch):
    def run(line):
        return CliRunner().invoke(
            app, [*line.split(), "--data=data", "--set=embedder=none", "--set=fact_extractor=rules"]
        )

    monkeypatch.chdir(tmp_path)
    (tmp_path / "types.graphql").write_text(TYPES)
    (tmp_path / "films.csv").write_text(CLEAN, "utf-8")
    assert run("typedefs apply types.graphql").exit_code == 0

    refused = run("sync-table Film films.csv")
    assert refused.exit_code == 1
    assert "line 2, column `director_id`: no `Director` has the id `7`" in refused.output
    assert "created: 1, 2, 3" in run("sync-table Film films.csv --column director_id= --dry-run").output
    assert '"created":[1,2,3]' in run("sync-table Film films.csv --column director_id= --json").output

    (tmp_path / "dates.csv").write_text("id,title,released\n1,Amélie,01/02/2001\n", "utf-8")
    assert "with the option `--date-order`" in run("sync-table Film dates.csv").output
    assert run("sync-table Film dates.csv --date-order dmy").exit_code == 0


def test_guide(memql_db, capsys):
    tokens = MarkdownIt().parse((ROOT / "docs" / "guides/sync-table.md").read_text("utf-8"))
    blocks = [token.content for token in tokens if token.type == "fence"]
    for program, output in zip(blocks[::2], blocks[1::2], strict=True):
        exec(program, {"db": memql_db})  # noqa: S102 (the examples of the manual)
        assert capsys.readouterr().out == output
