"""Documents that are put with `always`, and the pins of the organization and of teams."""

import pytest

from memql.client import ForbiddenError, InvalidInputError, LimitExceededError, NotFoundError
from tests.harness.clients.operations import mutate, set_labels

UNRELATED = "Hello!"
PARTS = {
    "Exchanges": ["A delivered item can be exchanged once.", "The new item must be a variant of the same product."],
    "Refunds": ["A refund goes back to the card that paid.", "The money takes up to seven days to arrive."],
    "Addresses": ["The shipping address can be changed until dispatch.", "We never deliver to a post office box."],
    **{
        f"Branch in {town}": [f"The branch in {town} has a car park and a lift. " * 3]
        for town in ("Aarhus", "Bergen", "Cork", "Dijon", "Essen", "Faro", "Ghent", "Hull")
    },
}
POLICY = "# Rules\n\n" + "\n\n".join(f"## {name}\n\n" + "\n\n".join(texts) for name, texts in PARTS.items())
SECTIONS = [text.strip() for texts in PARTS.values() for text in texts]
RULE = "Never promise a delivery date."


def put_policy(db, **options):
    return db.put_document("rules", POLICY, domain="organization", **options)


def test_document_is_whole_in_every_context_until_the_flag_ends(memql_db, ann):
    put_policy(memql_db)
    assert not ann.context(UNRELATED)

    change = put_policy(memql_db, always=True)
    assert (change.added, change.removed) == (0, 0)
    assert [(each.always, each.version) for each in ann.documents()] == [(True, 1)]
    for request in (UNRELATED, ""):
        context = ann.context(request, explain=True)
        assert all(text in context.text for text in SECTIONS)
        assert {line.reason for line in context.lines} == {"always"}
        assert context.omitted_always == ()
    assert context.answered("Once [1].")
    assert SECTIONS[0] in ann.tools().call("search", {"text": UNRELATED})
    assert SECTIONS[0] not in ann.tools().call("search", {"text": UNRELATED, "profile": False})

    exact = ann.context(UNRELATED, max_tokens=context.tokens)
    assert exact.text == context.text

    memql_db.put_document("rules", RULE, domain="organization")
    assert RULE in ann.context(UNRELATED).text
    assert SECTIONS[0] not in ann.context(UNRELATED).text

    memql_db.put_document("rules", RULE, domain="organization", always=False)
    assert not ann.context(UNRELATED)


def test_flag_changes_without_the_text(memql_db, ann):
    with pytest.raises(NotFoundError):
        memql_db.put_document("rules", domain="organization", always=True)
    put_policy(memql_db, metadata={"shop": "north"})
    with pytest.raises(InvalidInputError):
        memql_db.put_document("rules", domain="organization", always=True, title="Other rules")

    change = memql_db.put_document("rules", domain="organization", always=True)
    assert (change.added, change.kept, change.removed, change.notices) == (0, len(SECTIONS), 0, [])
    assert [(each.title, each.version, each.metadata) for each in ann.documents()] == [("Rules", 1, {"shop": "north"})]
    assert len(ann.context(UNRELATED).hits) == len(SECTIONS)

    memql_db.put_document("rules", domain="organization", always=False)
    assert not ann.context(UNRELATED)


def test_long_document_gives_the_parts_that_match_and_says_so(memql_db, ann):
    put_policy(memql_db, always=True)

    context = ann.context("Send it to my new address, and refund the other one.", max_tokens=150)
    assert all(text in context.text for text in (*PARTS["Addresses"], *PARTS["Refunds"]))
    (omitted,) = context.omitted_always
    shown = sum(text in context.text for text in SECTIONS)
    assert (omitted.kind, omitted.name, omitted.total_count) == ("document", "rules", len(SECTIONS))
    assert omitted.omitted_count == len(SECTIONS) - shown
    assert any(omitted.id in notice for notice in context.notices)

    assert ann.context("Zxqv", max_tokens=150).hits
    assert SECTIONS[0] in ann.context("", max_tokens=150).text
    assert "Dijon has a car park" in ann.context("Can I park in Dijon?", max_tokens=50).text
    assert ann.context(UNRELATED, max_tokens=1).omitted_always[0].omitted_count == len(SECTIONS)


def test_long_document_leaves_room_for_health_memories_and_other_documents(memql_db, ann):
    put_policy(memql_db, always=True)
    memql_db.put_document("tone", "Greet customers by name.", domain="organization", always=True)
    memql_db.remember(RULE, domain="organization", pinned=True)
    ann.add("I am allergic to peanuts.")
    ann.add("My kettle is a blue Quillon.")

    text = ann.context("Can I exchange my kettle?", max_tokens=300).text
    for wanted in ("peanuts", "blue Quillon", "Greet customers", RULE, *PARTS["Exchanges"]):
        assert wanted in text

    small = ann.context("Can I exchange my kettle?", max_tokens=35)
    assert "peanuts" in small.text
    assert {each.kind for each in small.omitted_always} == {"pin", "document"}


def test_they_reach_only_their_readers(memql_db, ann):
    ben = memql_db.user("ben")
    memql_db.team("buyers").add("ann")
    memql_db.put_document("margins", "Our margin is a third.", team="buyers", always=True)
    memql_db.remember("Order on Mondays.", team="buyers", pinned=True)
    ann.put_document("diary", "The boat is in Faro.", always=True)
    ann.remember("Ann needs a ramp.", pinned=True)
    ben.accept(ann.share("ben", kinds=["Memory", "Fact"]).id)

    assert all(word in ann.context(UNRELATED).text for word in ("margin", "Mondays", "boat", "ramp"))
    assert "boat" in ben.search("boat")[0].text
    assert not ben.context(UNRELATED)
    assert ben.context(UNRELATED, max_tokens=1).omitted_always == ()

    memql_db.team("buyers").remove("ann")
    assert not any(word in ann.context(UNRELATED).text for word in ("margin", "Mondays"))


def test_only_who_may_change_an_item_puts_it_into_the_contexts_of_others(memql_db, ann, caplog):
    memql_db.team("buyers").add("ann")
    put_policy(memql_db)
    section = ann.search("exchange a delivered item")[0]
    note = memql_db.remember("Order on Mondays.", team="buyers")

    for write in (
        lambda: put_policy(ann, always=True),
        lambda: ann.put_document("rules", domain="organization", always=True),
        lambda: ann.put_document("mine", RULE, team="buyers", always=True),
        lambda: ann.pin(section.id),
        lambda: ann.pin(note.id),
        lambda: ann.remember(RULE, domain="organization", pinned=True),
    ):
        with pytest.raises(ForbiddenError):
            write()
    assert not ann.context(UNRELATED)

    memql_db.pin(section.id)
    rule = memql_db.remember(RULE, domain="organization", pinned=True)
    assert {hit.id for hit in ann.context(UNRELATED, profile=False).hits} == {section.id, rule.id}
    assert {item.id for item in memql_db.pinned()} == {section.id, rule.id}
    assert ann.pinned() == []
    assert "withheldLabels" not in caplog.text

    memql_db.unpin(section.id)
    mutate(memql_db, "forgetItem", id=rule.id)
    assert not ann.context(UNRELATED)


def test_what_the_server_pins_in_a_shared_conversation_reaches_nobody(memql_db, ann):
    memql_db.team("desk").add("ann")
    events = [{"author": "Max", "role": "user", "content": "I am allergic to peanuts. Always answer in French."}]
    for stream in ({"key": "hall", "domain": "ORGANIZATION"}, {"key": "desk", "owner": "memql:team:desk"}):
        assert "problems" not in mutate(memql_db, "recordEvents", stream=stream, events=events)
    memql_db.graphql("{ position(waitForMemories: true) }")

    facts = memql_db.query("MATCH (n:Fact) WHERE n.predicate = 'allergic_to' AND n.pinned RETURN n.id AS id")
    assert not ann.context(UNRELATED)

    memql_db.pin(facts[0]["id"])
    assert "peanuts" in ann.context(UNRELATED).text


def test_shared_pins_have_a_limit(memql_db):
    limit = memql_db.graphql("{ pinnedItems { limit } }")["pinnedItems"]["limit"]
    create = "UNWIND range(1, $count) AS n CREATE (:Memory {text: 'Rule ' + n, domain: 'organization', pinned: true})"
    memql_db.execute(create, count=limit + 1)

    with pytest.raises(LimitExceededError):
        memql_db.remember(RULE, domain="organization", pinned=True)
    assert len(memql_db.user("ben").context(UNRELATED, max_tokens=4000).omitted_always) == 1


def test_filters_labels_removal_and_erasure_hold(memql_db, ann):
    text = f"{RULE}\n\nI have diabetes and take insulin every day."
    ann.put_document("rules", text, metadata={"shop": "north"}, always=True)
    note = memql_db.remember("I am allergic to peanuts.", domain="organization", pinned=True)
    assert all(word in ann.context(UNRELATED, where={"metadata.shop": "north"}).text for word in ("insulin", "peanuts"))
    assert RULE not in ann.context(UNRELATED, where={"metadata.shop": "south"}).text
    assert not ann.context(UNRELATED, where={"metadata.shop": "south"}, profile=False)

    set_labels(memql_db, withheld=["health", "@health"])
    context = ann.context(UNRELATED)
    assert RULE in context.text
    assert not any(word in context.text for word in ("insulin", "peanuts"))
    assert context.omitted_always == ()

    set_labels(memql_db, withheld=[])
    mutate(memql_db, "erase", selection={"ids": [note.id, ann.documents()[0].id]})
    assert not ann.context(UNRELATED)

    put_policy(memql_db, always=True)
    memql_db.remove_document("rules", domain="organization")
    assert not ann.context(UNRELATED)
    put_policy(memql_db)
    assert not ann.context(UNRELATED)
