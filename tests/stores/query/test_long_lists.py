"""Looking for many values in one long list takes linear work, and gives what a scan gives."""

from contextlib import closing
from datetime import UTC, date, datetime

import pytest
from hypothesis import given
from hypothesis import strategies as st

from engine.database.query.queries import run
from engine.runtime.refusals import unwrap
from memql.functions.lists import find_member, is_member
from memql.list_index import ListIndex
from memql.types.comparison import as_time
from tests.harness.worlds.statements import ADMIN, execute, open_tenant

COUNT = 1_500
IDS = list(range(1, COUNT))
PARAMETERS = {"ids": IDS, "rows": [{"id": id_} for id_ in IDS], "pairs": [[id_, "a"] for id_ in IDS]}
TIMES = ["2026-03-01", "2026-03-01T00:00:00Z", "2026-03-01T00:00:00+00:00", "2026-03-01T01:00+01:00", "PT1H", "PT60M"]
SCALARS = [None, True, False, 0, 1, 1.0, -0.0, 2**53 + 1, 2.0**53, float("nan"), "1", "NaN", date(2026, 3, 1)]
VALUES = st.recursive(
    st.sampled_from([*SCALARS, datetime(2026, 3, 1, tzinfo=UTC), *TIMES, *map(as_time, TIMES)]),
    lambda inner: st.lists(inner, max_size=2) | st.dictionaries(st.sampled_from("ab"), inner),
    max_leaves=3,
)


@pytest.fixture(scope="module")
def films(tmp_path_factory):
    """The limit of steps allows a few dozen for each film."""
    with closing(open_tenant(tmp_path_factory.mktemp("lists"), query_steps=40 * COUNT)) as tenant:
        for first in range(0, COUNT, 500):
            execute(tenant, f"UNWIND range({first}, {first + 499}) AS id CREATE (:Film {{id: id}})")
        yield tenant


@given(st.lists(VALUES, max_size=12), st.lists(VALUES, max_size=12))
def test_index_agrees_with_a_scan(members, others):
    index = ListIndex(members)
    for value in (*members, *others):
        assert index.contains(value) is is_member(value, members)
        assert index.find(value) == find_member(members, value)


@pytest.mark.parametrize(
    "condition",
    [
        "NOT f.id IN $ids",
        "NOT f.id IN ids",
        pytest.param(f"NOT f.id IN {IDS}", id="literal"),
        "NOT f.id IN [row IN $rows | row.id]",
        "NOT [f.id, 'a'] IN $pairs",
        "NOT f IN nodes",
        "none(id IN $ids WHERE id = f.id)",
        "NOT any(id IN ids WHERE f.id = id)",
        "all(id IN ids WHERE id <> f.id)",
        "coll.indexOf(ids, f.id) < 0",
        "f.id < coll.min(ids)",
        "ids IS NULL OR f.id + size(ids) = last($ids)",
    ],
)
@pytest.mark.parametrize("update", ["", "SET f.isDropped = true"])
def test_steps_are_linear(films, condition, update):
    text = "MATCH (g:Film) WHERE g.id > 0 WITH collect(g.id) AS ids, collect(g) AS nodes "
    text += f"MATCH (f:Film) WHERE {condition} {update} RETURN f.id"
    parameters = {name: value for name, value in PARAMETERS.items() if f"${name}" in text}
    assert list(unwrap(run(films, text, parameters, ADMIN)).rows) == [(0,)]


def test_list_follows_the_changes_of_a_statement(films):
    text = """CREATE (c:Counter {n: 0}) WITH c, [c] AS counters UNWIND range(1, 5) AS step
        SET c.n = coll.max([counter IN counters | counter.n]) + 1 RETURN max(c.n)"""
    assert list(execute(films, text).rows) == [(5,)]


def test_random_list_is_computed_for_each_row(films):
    assert len(set(execute(films, "UNWIND range(1, 5) AS i RETURN coll.max([rand()])").rows)) == 5
