"""A possibly outdated fact is shown with the later sentence, if the reader and the filter admit that."""

import pytest

LATER = "The boxes are unpacked."
LINK = "mutation ($input: LinkInput!) { link(input: $input) { ... on LinkPayload { ids } } }"
QUERY = "MATCH (f:Fact)-[:POSSIBLY_OUTDATED_BY]->(e:Event) RETURN e.id AS id"


@pytest.fixture
def event(memql_db, ann):
    """The event whose last sentence, which has nothing in common with Ann's facts, is linked to them."""
    ann.add({"role": "user", "content": "I live in Ghent. I am allergic to peanuts.", "time": "2026-01-10T12:00:00Z"})
    content = "Penguins huddle through the long polar winter to stay warm. " * 3 + LATER
    ann.add({"role": "user", "content": content, "time": "2026-03-01T12:00:00Z"}, conversation="other")
    later = ann.memories()[-1].sources[0]
    for fact in ann.facts()[:2]:
        ends = {"source": {"id": fact.id}, "target": {"id": later.id}}
        span = {"start": content.index(LATER), "end": len(content)}
        memql_db.graphql(LINK, {"input": {**ends, "kind": "POSSIBLY_OUTDATED_BY", "properties": span}})
    return later


def test_queries_facts_and_profiles_have_the_later_sentence(ann, event):
    assert [row["id"] for row in ann.query(QUERY)] == [event.id] * 2
    assert [(each.text, each.said_at) for each in ann.facts()[0].possibly_outdated_by] == [(LATER, event.valid_from)]
    assert f"Ghent (possibly outdated: on 2026-03-01 Ann said “{LATER}”)" in ann.profile().text


@pytest.mark.parametrize("options", [{}, {"profile": False}])
@pytest.mark.slow
def test_no_budget_separates_a_statement_from_the_later_sentence(ann, event, options):
    texts = [ann.context("Is Ghent nice?", max_tokens=tokens, **options).text for tokens in range(20, 200, 10)]
    assert "Ghent" in texts[-1]
    assert "Penguins" not in texts[-1]
    assert all(LATER in text for text in texts if "Ghent" in text or "peanuts" in text)


def test_a_filter_excludes_the_later_sentence_and_leaves_the_mark(ann, event):
    text = ann.context("Is Ghent nice?", where={"conversation": "default"}).text
    assert LATER not in text
    assert "Ghent (since 2026-01-10, possibly outdated)" in text


def test_a_fact_that_is_a_hit_has_a_note(memql_db, event):
    query = '{ promptContext(input: {text: "Ghent", kinds: ["Fact"]}, profile: false) { text givenItems { id } } }'
    context = memql_db.graphql(query)["promptContext"]
    assert "(possibly outdated: by a message of 2026-03-01)" in context["text"]
    assert {"id": event.id} not in context["givenItems"]


@pytest.mark.parametrize("action", ["forget", "erase"])
@pytest.mark.parametrize("is_memory", [False, True])
@pytest.mark.slow
def test_the_doubt_ends_with_the_later_message(ann, event, action, is_memory):
    getattr(ann, action)(ann.memories()[-1].id if is_memory else event.id)
    assert not ann.facts()[0].possibly_outdated_by
    assert "outdated" not in ann.profile().text + ann.context("Is Ghent nice?").text


def test_corrections_end_the_doubt(ann, event):
    ann.update(ann.facts()[0].id, "Ann lives in Porto")
    assert len(ann.query(QUERY)) == 1
    ann.update(ann.memories()[-1].id, f"Seals swim. {LATER}")
    assert LATER in ann.context("Any peanuts?").text
    ann.update(ann.memories()[-1].id, "Seals swim.")
    assert not ann.query(QUERY)


def test_who_sees_only_the_fact_learns_nothing(memql_db, ann, event):
    memql_db.user("bob").accept(ann.share("bob", ids=[ann.facts()[0].id], sources=True).id)
    bob = memql_db.user("bob")
    assert [fact.possibly_outdated_by for fact in bob.facts()] == [()]
    assert not bob.query(QUERY)
    text = bob.context("Who lives in Ghent?").text
    assert ("Ghent" in text, "outdated" in text, LATER in text) == (True, False, False)
