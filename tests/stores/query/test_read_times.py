"""Transaction time and valid time in queries, on a small example: where Ada worked, and what was recorded about it
when."""

from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pytest

from engine.database.query.queries import QueryResult, run
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.environment import Environment
from engine.limits import Limits
from engine.model.catalog_commands import DeclareRelationKind
from engine.model.commands import (
    Command,
    EraseItem,
    NameEntity,
    Relate,
    Remember,
    RetireItem,
    RetireRelation,
    ReviseItem,
    ReviseRelation,
    SupersedeItem,
)
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.runtime.clock import SystemClock
from engine.tenant.tenant import Tenant
from memql.errors import Refusal
from memql.types.values import instant, micros
from tests.harness.hash_embedder import HashEmbedder

CLERK, BOSS, STRANGER = Principal("usr_clerk"), Principal("usr_boss", admin=True), Principal("usr_else")


def first_of_month(year: int, month: int = 1) -> datetime:
    return datetime(year, month, 1, tzinfo=UTC)


class Office:
    """Ada worked at Acme until the end of 2025 and then at Best. This was recorded late, and corrected once."""

    def __init__(self, directory: Path) -> None:
        limits = Limits(text_commit_ms=0, graph_gather_ms=0)
        tenant = Tenant.open("office", directory, Environment(SystemClock(), limits, embedder=HashEmbedder()))
        assert isinstance(tenant, Tenant)
        self.tenant = tenant
        self.ids: dict[str, str] = {}
        self.times = {"start": instant(self.tenant.clock.now())}
        self.write(DeclareRelationKind(name="WORKS_AT"), principal=BOSS)
        for name in ("Ada", "Acme", "Best"):
            self.write(NameEntity(name=name, domain="organization", valid_from=first_of_month(2020)), name.lower())
        self.write(self.employment("acme", first_of_month(2024)), "job")
        self.write(
            Remember(text="Ada likes the window seat", domain="organization", valid_from=first_of_month(2024)), "seat"
        )
        self.save_time("hired")
        self.write(ReviseRelation(id=self.ids["job"], valid_to=first_of_month(2026), reason="she gave notice"))
        self.write(self.employment("best", first_of_month(2026)), "next")
        changes = {"text": "Ada likes the corridor seat", "importance": 0.9}
        self.write(ReviseItem(id=self.ids["seat"], set=changes, reason="she said so"))
        self.save_time("moved")
        self.write(
            Relate(source=self.ids["seat"], kind="MENTIONS", target=self.ids["ada"], valid_from=first_of_month(2024)),
            "mention",
        )
        self.write(ReviseRelation(id=self.ids["next"], weight=0.5))
        self.write(RetireItem(id=self.ids["seat"], reason="no longer of interest"), principal=BOSS)

    def employment(self, employer: str, since: datetime) -> Relate:
        return Relate(source=self.ids["ada"], kind="WORKS_AT", target=self.ids[employer], valid_from=since)

    def save_time(self, name: str) -> None:
        self.times[name] = instant(self.tenant.clock.now())

    def write(self, command: Command, name: str = "", principal: Principal = CLERK) -> None:
        receipt = self.tenant.write_sync(command, principal)
        assert isinstance(receipt, Receipt), receipt
        if name:
            self.ids[name] = receipt.ids[0]

    def query_rows(self, text: str, principal: Principal = CLERK) -> list[Any]:
        options = ReadOptions(session_position=0)  # waits for what the principal wrote, as the server does
        result = run(self.tenant, text, {**self.ids, **self.times}, principal, options)
        assert isinstance(result, QueryResult), result
        return [row[0] if len(row) == 1 else row for row in result.rows]

    def refusal_code(self, text: str) -> str:
        refusal = run(self.tenant, text, {**self.ids, **self.times}, CLERK)
        assert isinstance(refusal, Refusal), refusal
        return refusal.problems[0].code


@pytest.fixture
def office(tmp_path: Path) -> Iterator[Office]:
    new_office = Office(tmp_path / "office")
    yield new_office
    new_office.tenant.close()


EMPLOYERS_QUERY = "MATCH (p:Entity)-[r:WORKS_AT]->(c:Entity){T} RETURN c.name ORDER BY c.name"


@pytest.mark.parametrize(
    ("time", "employers"),
    [
        ("", ["Best"]),
        (" VALID AT date'2025-12-31'", ["Acme"]),
        (" AS OF $hired", ["Acme"]),
        (" AS OF $hired VALID AT date'2025-12-31'", ["Acme"]),
        (" AS OF $hired VALID AT date'2023-12-31'", []),
        (" AS OF $moved VALID AT date'2027-03-01'", ["Best"]),
        (" VALID DURING date'2025-06-01' TO date'2026-06-01'", ["Acme", "Best"]),
        (" VALID DURING [date'2025-06-01', date'2026-01-01']", ["Acme"]),
        (" VALID DURING {from: '2026-01-01T00:00:00Z', to: datetime'2026-01-01T00:00:00.000001Z'}", ["Best"]),
        (" AS OF $start", []),
        (" AS OF datetime() + duration('P1D')", ["Best"]),
        (" AS OF $moved WITH HISTORY", ["Acme", "Acme", "Best"]),
        (" WITH HISTORY VALID AT date'2025-12-31'", ["Acme", "Acme"]),
        (" WITH HISTORY", ["Acme", "Acme", "Best", "Best"]),
    ],
)
def test_employers_at_different_times(office: Office, time: str, employers: list[str]) -> None:
    """By transaction time, by valid time, by both, or with the whole history; for the clause or for the query."""
    assert office.query_rows(EMPLOYERS_QUERY.replace("{T}", time)) == employers
    assert office.query_rows(f"{time} {EMPLOYERS_QUERY.replace('{T}', '')}") == employers


def test_entities_existed_before_they_were_recorded(office: Office) -> None:
    """Unless they begin in the future. Memories are about their time."""
    for kind, is_found in (("Entity", True), ("Memory", False)):
        assert office.query_rows(f"MATCH (n:{kind}) VALID AT date'1950-01-01' RETURN count(n) > 0") == [is_found]
    office.write(NameEntity(name="Next Ltd", valid_from=first_of_month(2090)))
    query = "MATCH (e:Entity {name: 'Next Ltd'}) VALID AT date'20{YEAR}-01-01' RETURN count(e)"
    assert [office.query_rows(query.replace("{YEAR}", year)) for year in ("89", "90")] == [[0], [1]]


def test_clauses_of_one_query_can_have_different_times(office: Office) -> None:
    """A variable keeps the version with which it was bound."""
    text = "MATCH (now:Memory {id: $seat}) AS OF $moved MATCH (was:Memory {id: $seat}) AS OF $hired "
    assert office.query_rows(text + "RETURN was.text, now.text, was = now") == [
        ("Ada likes the window seat", "Ada likes the corridor seat", True)
    ]
    mixed_query = "MATCH (m:Memory {id: $seat}) AS OF $hired MATCH (c)<-[:WORKS_AT]-(a:Entity) RETURN m.text, c.name"
    assert office.query_rows(mixed_query) == [("Ada likes the window seat", "Best")]


def test_match_continues_from_the_identity_of_a_bound_version(office: Office) -> None:
    """An old version has the relations of the time that the next clause reads, and none if the item is retired by
    then."""
    assert office.query_rows("MATCH (m:Memory {id: $seat}) AS OF $hired MATCH (m)-[:MENTIONS]->(e) RETURN e.name") == []
    history_query = (
        "MATCH (m:Memory {id: $seat}) AS OF $hired MATCH (m)-[:MENTIONS]->(e) WITH HISTORY RETURN m.text, e.name"
    )
    assert office.query_rows(history_query) == [("Ada likes the window seat", "Ada")]


def test_history_has_authors_and_reasons_of_changes(office: Office) -> None:
    """For versions of items and relations: who created them, who ended them, and the reasons given."""
    text = "MATCH (m:Memory {id: $seat}) WITH HISTORY RETURN changed_because(m), retired_by(m), retired_because(m) "
    assert office.query_rows(text + "ORDER BY tx_from(m)", BOSS) == [
        (None, "usr_clerk", "she said so"),
        ("she said so", "usr_boss", "no longer of interest"),
    ]
    # Only the staff sees this of the changes of others.
    assert office.query_rows(text + "ORDER BY tx_from(m)")[1] == ("she said so", None, None)
    text = "MATCH ()-[r:WORKS_AT]->({name: 'Acme'}) WITH HISTORY RETURN r.valid_to IS NULL, changed_because(r) "
    assert office.query_rows(text + "ORDER BY tx_from(r)") == [(True, None), (False, "she gave notice")]
    weights = "MATCH ()-[r:WORKS_AT]->({name: 'Best'}) RETURN [v IN history(r) | v.weight]"
    assert office.query_rows(weights) == [[1.0, 0.5]]


def test_superseded_item_is_found_at_the_times_when_it_was_true(office: Office) -> None:
    """Its validity ends when that of its successor begins. Before the change was recorded, it had no end."""
    for name, year in (("door", 2024), ("hall", 2026)):
        office.write(Remember(text=f"the {name} is open", domain="organization", valid_from=first_of_month(year)), name)
    office.save_time("before")
    office.write(SupersedeItem(id=office.ids["door"], by=office.ids["hall"]))
    query = "MATCH (m:Memory) {T} WHERE m.text ENDS WITH 'open' RETURN m.text ORDER BY m.valid_from"
    door, hall = "the door is open", "the hall is open"
    for time, texts in {
        "": [hall], "VALID AT date'2025-06-01'": [door], "VALID AT date'2026-06-01'": [hall],
        "VALID DURING date'2025-06-01' TO date'2026-06-01'": [door, hall], "AS OF $before": [door, hall],
        "AS OF $before VALID AT date'2026-06-01'": [door, hall], "AS OF $before VALID AT date'2025-06-01'": [door],
    }.items():  # fmt: skip
        assert office.query_rows(query.replace("{T}", time)) == texts, time
    history = "MATCH (m:Memory {id: $door}) WITH HISTORY RETURN m.version, m.valid_to IS NULL ORDER BY m.version"
    assert office.query_rows(history) == [(1, True), (2, False)]


def test_forgotten_item_is_found_by_its_history_only(office: Office) -> None:
    """At no valid time, because it is not known any more that it was true."""
    assert office.query_rows("MATCH (m:Memory {id: $seat}) VALID AT date'2025-06-01' RETURN m.text") == []
    assert len(office.query_rows("MATCH (m:Memory {id: $seat}) WITH HISTORY RETURN m.text")) == 2


def test_later_reads_of_a_position_see_what_begins_and_ends(office: Office) -> None:
    """Reads share what they computed for a position, as long as no version begins or ends."""
    spans = {"early": (1, 3), "late": (2, 5), "always": (1, None)}
    for text, (begin, end) in spans.items():
        valid_to = first_of_month(2030, end) if end else None
        office.write(Remember(text=text, valid_from=first_of_month(2030, begin), valid_to=valid_to), text)

    def read_texts(view: ReadView) -> set[object]:
        items = view.page(["Memory"], limit=10)
        assert isinstance(items, list)
        texts: set[object] = {item.properties["text"] for item in items}
        return texts & spans.keys()

    for month in (1, 1, 2, 2, 2, 3, 3, 4, 5, 5, 2, 1, 4):
        options = ReadOptions(valid_at=micros(first_of_month(2030, month)))
        expected = {text for text, (begin, end) in spans.items() if begin <= month < (end or 13)}
        assert office.tenant.read_sync(read_texts, CLERK, options) == expected, month


def test_reading_before_the_first_record_suggests_valid_at(office: Office) -> None:
    """For the query or a clause. A principal without items learns nothing about those of others."""
    for text in ("AS OF date'2025-01-01' MATCH (m) RETURN m", "MATCH (m) AS OF date'2025-01-01' RETURN m"):
        result = run(office.tenant, text, {}, CLERK)
        assert isinstance(result, QueryResult), result
        assert result.rows == []
        assert "VALID AT" in result.notices[-1]
    later = run(office.tenant, "MATCH (m) AS OF $moved RETURN m", {**office.times}, CLERK)
    assert isinstance(later, QueryResult), later
    assert later.notices == ()


def test_empty_chain_keeps_the_version_of_a_bound_variable(office: Office) -> None:
    """The other end of the chain is the same item in the version of the time that is read."""
    text = "MATCH (m:Memory {id: $seat}) AS OF $moved MATCH (was)-[:MENTIONS]->{0,1}(m) AS OF $hired "
    assert office.query_rows(text + "RETURN was.text, m.text, was = m") == [
        ("Ada likes the window seat", "Ada likes the corridor seat", True)
    ]


def test_version_as_of_a_past_time_has_no_later_end(office: Office) -> None:
    """The principal who ended it later is not returned either."""
    text = "MATCH (m:Memory {id: $seat}) AS OF $moved RETURN tx_to(m), retired_by(m), size(history(m)), "
    assert office.query_rows(text + "provenance(m).version") == [(None, None, 2, 2)]


def test_search_as_of_a_time_finds_the_text_of_that_time(office: Office) -> None:
    """By words and by embedding, although the text was changed since and the item is retired."""
    for signal in ("MATCHES 'window'", "SIMILAR TO 'window seat'"):
        search = f"SEARCH m:Memory {signal}"
        assert office.query_rows(f"{search} AS OF $hired LIMIT 3 RETURN m.text") == ["Ada likes the window seat"]
        assert office.query_rows(f"AS OF $hired {search} LIMIT 3 RETURN m.text") == ["Ada likes the window seat"]
        assert office.query_rows(f"{search} LIMIT 3 RETURN m.text") == []
        assert office.query_rows(f"{search} WITH HISTORY LIMIT 3 RETURN m.text")[0] == "Ada likes the window seat"


def test_clause_after_a_search_can_have_another_time(office: Office) -> None:
    text = "SEARCH m:Memory MATCHES 'seat' AS OF $moved LIMIT 1 MATCH (m)-[:MENTIONS]->(e) WITH HISTORY RETURN e.name"
    assert office.query_rows(text) == ["Ada"]


def test_visibility_applies_at_every_time(office: Office) -> None:
    office.write(Remember(text="a secret about the seat", domain="user"), "secret")
    office.write(ReviseItem(id=office.ids["secret"], set={"text": "no secret"}))
    text = "MATCH (m:Memory {id: $secret}) WITH HISTORY RETURN m.text"
    assert sorted(office.query_rows(text)) == ["a secret about the seat", "no secret"]
    assert office.query_rows(text, principal=STRANGER) == []
    assert office.query_rows("SEARCH m:Memory MATCHES 'secret' WITH HISTORY RETURN m.text", principal=STRANGER) == []


def test_erased_text_is_erased_from_history(office: Office) -> None:
    """The versions themselves remain."""
    office.write(EraseItem(id=office.ids["seat"]), principal=BOSS)
    text = "MATCH (m:Memory {id: $seat}) WITH HISTORY RETURN m.text"
    assert office.query_rows(text, principal=BOSS) == [None, None]
    assert office.query_rows("MATCH (m:Memory {id: $seat}) AS OF $hired RETURN m.text", principal=BOSS) == [None]
    assert office.query_rows("SEARCH m:Memory MATCHES 'window' WITH HISTORY RETURN m.text", principal=BOSS) == []


def test_bound_relation_keeps_its_version_at_another_time(office: Office) -> None:
    """It is matched again by its identity."""
    text = (
        "MATCH (a)-[r:WORKS_AT]->(c) AS OF $moved VALID AT date'2026-06-01' MATCH (a)-[r]->(c) RETURN r.weight, c.name"
    )
    assert office.query_rows(text) == [(1.0, "Best")]
    office.write(RetireRelation(id=office.ids["next"]))
    assert office.query_rows(text) == []


@pytest.mark.parametrize(
    ("text", "code"),
    [
        ("MATCH (m) AS OF 'yesterday' RETURN m", "Q213"),
        ("MATCH (m) VALID DURING {from: 1} RETURN m", "Q213"),
        ("MATCH (m) AS OF $missing RETURN m", "Q205"),
        ("AS OF 1 MATCH (m) RETURN m", "Q201"),
        ("MATCH (m) VALID DURING 5 RETURN m", "Q201"),
        ("MATCH (m) WITH HISTORY MATCH ALL SHORTEST (m)-->+(x) WITH HISTORY RETURN x", "Q501"),
        ("MATCH (m) WITH HISTORY WITH HISTORY RETURN m", "Q006"),
        ("UNWIND [1] AS x WITH HISTORY RETURN x", "Q502"),
        ("AS OF $hired MATCH (m) RETURN m.rank", "Q307"),
    ],
)
def test_invalid_read_time_is_refused(office: Office, text: str, code: str) -> None:
    assert office.refusal_code(text) == code
