"""Parameters keep their types on the way to Cypher, and find the strings that earlier clients stored for them."""

from contextlib import closing
from datetime import UTC, date, datetime, time, timedelta

import numpy as np
import pyarrow
import pytest

from memql.client import ConflictError
from memql.client.core.runtime import to_json

DAY = date(2026, 5, 4)
IN_KARACHI = datetime.fromisoformat("2026-05-04T14:00+05:00")
TIMES = [DAY, IN_KARACHI, IN_KARACHI.astimezone(UTC), datetime(2026, 5, 4, 9, 0, 0, 500), time(9), time(9, tzinfo=UTC)]


def values(user, query, **parameters):
    return [value for row in user.query(query, **parameters) for value in row.values()]


def test_filters_find_dates_and_times(ann):
    ann.execute("CREATE (:Invoice {due: $d}), (:Ring {at: $t})", d=DAY, t=IN_KARACHI)
    ann.execute("CREATE (:Sale {at: datetime('2026-05-04T10:00Z')})")
    for pattern, moment in (
        ("(x:Invoice) WHERE x.due < date('2027-01-01')", None),
        ("(x:Sale) WHERE x.at > $t", datetime(2020, 1, 1, tzinfo=UTC)),
        ("(x:Ring) WHERE x.at < $t AND x.at.hour = 14", datetime(2026, 5, 4, 11, tzinfo=UTC)),
        ("(x:Invoice) WHERE x.due + $t = date('2026-05-06')", timedelta(days=2)),
    ):
        table = ann.query(f"MATCH {pattern} RETURN x", t=moment)
        assert (len(table), table.notices) == (1, ()), pattern


@pytest.mark.slow
def test_stored_strings_are_found_and_not_duplicated(memql_db):
    memql_db.execute("CREATE CONSTRAINT FOR (n:Slot) REQUIRE n.at IS UNIQUE")
    for number, value in enumerate([*TIMES, timedelta(days=-1, hours=3)]):
        for user, stored, given in ((f"a{number}", to_json(value), value), (f"b{number}", value, to_json(value))):
            ann = memql_db.user(user)
            for each in (stored, given):
                ann.execute(
                    "UNWIND $all AS t MERGE (n:Slot {at: t, all: [t]}) MERGE (n)-[:AT {at: t}]->(n)", all=[each]
                )
            for pattern in ("(:Slot {at: $t})", "()-[:AT {at: $t}]->()", "(n:Slot) WHERE n.at IN [$t]"):
                table = ann.query(f"MATCH {pattern} RETURN 1", t=given)
                assert len(table) == 1, (pattern, given)
                assert "a string was compared" in table.notices[0]
            with pytest.raises(ConflictError, match="NOT_UNIQUE"):
                ann.execute("CREATE (:Slot {at: $t})", t=given)


def test_two_spellings_of_a_time_stay_two_strings(memql_db):
    memql_db.execute("CREATE CONSTRAINT FOR (n:Slot) REQUIRE n.at IS UNIQUE")
    memql_db.execute("UNWIND ['09:00', '09:00:00'] AS at MERGE (:Slot {at: at})")
    assert values(memql_db, "MATCH (n:Slot {at: '09:00:00'}) RETURN n.at") == ["09:00:00"]


@pytest.mark.parametrize("copies", [1, 200], ids=["read from items", "read from columns"])
@pytest.mark.slow
def test_old_strings_and_new_dates_are_one_series(memql_db, ann, copies):
    create, days = "UNWIND $days AS day CREATE (:Sale {day: day})", ["2026-05-03", "2026-05-04", "2026-05-05"]
    ann.execute(create, days=[*days[:2], DAY, DAY + timedelta(days=1)] * copies)
    bob = memql_db.user("bob")
    bob.execute(create, days=[DAY] * copies)
    for _ in range(2):
        # The day in the middle is stored in both forms, and either may stand for it.
        first, middle, last = values(ann, "MATCH (s:Sale) RETURN DISTINCT s.day ORDER BY s.day")
        assert [first, str(middle), last] == [*days[:2], date(2026, 5, 5)]
        assert values(ann, "MATCH (s:Sale) RETURN min(s.day), max(s.day)") == [first, last]
        for condition, count in (("= $d", 2), (">= $d", 3), ("< $t", 3), ("STARTS WITH '2026'", 4), ("> '2026-05'", 4)):
            query = f"MATCH (s:Sale) WHERE s.day {condition} RETURN count(*)"
            assert values(ann, query, d=DAY, t=IN_KARACHI) == [count * copies], condition
        assert bob.query("MATCH (s:Sale) WHERE s.day >= $d RETURN 1", d=DAY).notices == ()


@pytest.mark.slow
def test_expressions_that_took_the_string_take_the_time(ann):
    conversions = {
        DAY: "date($t), datetime($t), localdatetime($t), toString($t), size($t), {`2026-05-04`: 1}[$t]",
        IN_KARACHI: "datetime($t)", time(9): "time($t), localtime($t)", TIMES[3]: "localdatetime($t)",
    }  # fmt: skip
    for value in TIMES:
        for expressions in ("$t::str", "'at ' + $t, left($t, 7), $t =~ '.*'", conversions.get(value, "split($t, ':')")):
            assert values(ann, f"RETURN {expressions}", t=value) == values(
                ann, f"RETURN {expressions}", t=to_json(value)
            )
    assert values(ann, "RETURN $d::date", d=DAY) == [DAY]


@pytest.mark.parametrize("verb", ["CREATE", "REMEMBER"])
def test_declared_properties_take_times_as_before(ann, verb):
    task = "(t:Task {title: day, external_key: day, due_at: day, metadata: {day: day}})"
    ann.execute(f"UNWIND $days AS day {verb} {task}", days=[DAY])
    query = "MATCH (t:Task {title: $d, external_key: $d}) WHERE t.metadata.day = $d RETURN t.title, t.due_at"
    assert values(ann, query, d=DAY) == ["2026-05-04", datetime(2026, 5, 4, tzinfo=UTC)]


def test_string_that_is_no_time_gives_a_notice(ann):
    ann.execute("CREATE (:Invoice {due: '4 May 2026'})")
    table = ann.query("MATCH (x:Invoice) WHERE x.due < date('2027-01-01') RETURN x")
    assert len(table) == 0
    assert "a string was compared with a date" in table.notices[0]


def test_no_map_passes_for_a_time(ann):
    maps = [{"$date": "2026-05-04"}, {"at": "09:00:00", "$types": {"at": "localtime"}}]
    assert values(ann, "RETURN $maps, $d.year", maps=maps, d=DAY) == [maps, 2026]
    assert values(ann, "RETURN $at", **maps[1]) == ["09:00:00"]


def test_wrong_types_are_reported(ann):
    document = 'query ($p: JSON) { memql(query: "RETURN $d", params: $p) { ... on Error { problems { code } } } }'
    for types in ("date", {"d": "day"}, {"d": "date"}, {"d": {"0": "date"}}, {"d": ["date"]}):
        assert ann.graphql(document, {"p": {"d": "soon", "$types": types}})["memql"] == {"problems": [{"code": "Q213"}]}


def test_arrays_tables_and_missing_values(ann):
    given = [np.int64(2), np.float32(0.5), np.True_, float("nan"), np.array([1, np.nan]), pyarrow.table({"id": [1]})]
    assert values(ann, "RETURN $x", x=given) == [[2, 0.5, True, None, [1, None], [{"id": 1}]]]
    assert values(ann, "UNWIND $x AS t RETURN t.year", x=np.array([DAY, "NaT"], "datetime64[ns]")) == [2026, None]
    with pytest.raises(ValueError, match=r"`rows\.0\.price` is infinite"):
        ann.query("RETURN $rows", rows=[{"price": np.inf}])


def test_parameters_may_be_a_dictionary(ann):
    assert list(ann.execute("CREATE (n:Day {on: $`the day`}) RETURN n.on = $d AS same", {"the day": DAY}, d=DAY)) == [
        {"same": True}
    ]
    text = "RETURN [$a, $values, $params, $parameters] AS all"
    rows = ann.query(text, {"a": 1, "values": 0}, values=2, params={"a": 3}, parameters=4)
    assert list(rows) == [{"all": [1, 2, {"a": 3}, 4]}]
    with closing(ann.live("MATCH (n:Day {on: $d}) RETURN count(n) AS days", {"d": DAY})) as tables:
        assert list(next(tables)) == [{"days": 1}]
    with pytest.raises(TypeError, match=r"parameters are a dictionary.*not list"):
        ann.query("RETURN $a", [1])
