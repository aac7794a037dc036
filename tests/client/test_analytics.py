"""Analytics, through the Python client and a real server."""

from datetime import date, timedelta

import pytest

from memql.client import ActiveUser, InvalidInputError


def test_figures_include_what_was_just_added_and_searched(memql_db, ann):
    ann.add("I am allergic to peanuts.", conversation="c1")
    memql_db.user("bob").remember("Prefers aisle seats")
    assert ann.analytics().totals.facts == 1
    ann.search("zeppelin", where={"author": "nobody"})
    figures = ann.analytics(start=date(2026, 1, 1), interval="month", utc_offset=timedelta(hours=5, minutes=30))
    assert figures.series[0].start.isoformat() == figures.totals.start.isoformat() == "2026-01-01T00:00:00+05:30"
    assert (figures.series[-1].events, figures.totals.empty_searches) == (1, 1)
    assert figures.users == (ActiveUser("ann", events=1, memories=1, facts=1, answers=0, searches=1),)
    assert [(stream.key, count) for stream, count in figures.conversations] == [("c1", 1)]
    assert [memory.text for memory in figures.never_used] == ["I am allergic to peanuts."]
    assert memql_db.analytics(by="recorded_at").memory_count == 2
    with pytest.raises(InvalidInputError, match="before `to`"):
        ann.analytics(start=date(2026, 1, 2), end=date(2026, 1, 1))
