"""Pinning, and what a turn changed. The sentences are model-written and model-labelled."""

import pytest

from memql.client import ConflictError, ForbiddenError, InvalidInputError, LimitExceededError, NotFoundError

pytestmark = pytest.mark.slow

UNRELATED = "Convert 5 miles to km"


def texts(items):
    return [str(item) for item in items]


def tell(user, text):
    return user.changes(user.add(text, conversation=text))


def pick(changes, action, words=""):
    matches = [change for change in changes if change.action == action and words in change.text]
    assert matches, changes
    return matches[0]


def go_on(user):
    """Add messages that make every tracker derive its items again."""
    tell(user, "I need to call the plumber tomorrow. I paid $4 for a coffee. I love jazz.")


def test_note_is_pinned_and_unpinned(ann):
    note = ann.remember("Ann needs step-free access.", key="access", pinned=True)
    assert texts(ann.pinned()) == [note.text]
    assert note.text in ann.context(UNRELATED).text
    assert ann.remember("Ann needs a lift.", key="access").pinned
    assert ann.unpin(note.id).pinned is False
    assert ann.pinned() == []
    assert ann.pin(note.id).version == ann.pin(note.id).version


def test_memql_sets_and_filters_the_property(ann):
    tell(ann, "I live in Porto.")
    ann.execute("MATCH (f:Fact) SET f.pinned = true")
    assert [row["text"] for row in ann.query("MATCH (n) WHERE n.pinned RETURN n.text AS text")] == texts(ann.pinned())
    assert len(ann.query("MATCH (f:Fact {pinned: true})-[:SUBJECT]->(e) WHERE f.pinned RETURN e")) == 1
    ann.execute("MATCH (m:Memory), (f:Fact) SET m.pinned = false, f.pinned = false")
    assert ann.pinned() == []


def test_pin_beyond_the_limit_is_refused(ann):
    ann.execute("UNWIND range(1, 49) AS n CREATE (:Memory {text: 'Locker ' + toString(n), pinned: true})")
    last, other = ann.remember("Gate 4", key="gate", pinned=True), ann.remember("Desk 9")
    with pytest.raises(LimitExceededError, match="unpin one first"):
        ann.pin(other.id)
    with pytest.raises(LimitExceededError):
        ann.remember("Room 12", pinned=True)
    ann.remember("Gate 5", key="gate", pinned=True)
    ann.unpin(ann.pin(last.id).id)
    assert ann.pin(other.id).pinned


def test_what_no_prompt_would_have_is_refused(memql_db, ann):
    bob, note = memql_db.user("bob"), ann.remember("Desk 9")
    with pytest.raises(InvalidInputError, match="can't be pinned"):
        ann.pin(ann.add("Hello").ids[0])
    with pytest.raises(NotFoundError):
        bob.pin(note.id)
    bob.accept(ann.share("bob", ids=[note.id]).id)
    for call in (bob.pin, bob.unpin):
        with pytest.raises(ForbiddenError):
            call(note.id)
    ann.forget(note.id)
    with pytest.raises(ConflictError):
        ann.pin(note.id)


def test_withheld_item_is_neither_listed_nor_pinned(memql_db, ann):
    memql_db.graphql('mutation { configureTenant(input: {withheldLabels: ["health"]}) { __typename } }')
    (change,) = tell(ann, "I am allergic to peanuts.")
    assert ann.pinned() == []
    with pytest.raises(ForbiddenError, match="withholds"):
        ann.pin(change.item.id)


def test_unpinning_a_memory_unpins_its_facts_in_one_record(ann):
    fact = ann.pin(pick(tell(ann, "I am allergic to peanuts."), "added").item.id)
    memory = ann.unpin(ann.memories()[0].id)
    assert ann.pinned() == []
    assert ann.get(fact.id).recorded_at == memory.recorded_at


def test_pin_is_no_correction(ann):
    fact = pick(tell(ann, "I live in Porto."), "added").item
    ann.record_answer("In Porto [1].", [fact])
    assert ann.pin(fact.id).properties == {**fact.properties, "pinned": True}
    assert ann.answers(outdated=True) == []
    assert pick(tell(ann, "I moved to Lisbon."), "ended").item.id == fact.id
    assert fact.text not in texts(ann.pinned())


def test_tool_pins_only_if_it_is_offered(ann):
    note = ann.remember("Desk 9")
    assert ann.tools().call("pin", {"item": note.id}).startswith("Error")
    tools = ann.tools(names=["pin"])
    tools.call("pin", {"item": note.id})
    assert texts(ann.pinned()) == ["Desk 9"]
    tools.call("pin", {"id": note.id, "pinned": False})
    assert ann.pinned() == []


@pytest.fixture
def move(ann):
    tell(ann, "I live in Porto. I need to book the movers.")
    return ann.add("I moved to Lisbon. Booked the movers!")


def test_turn_lists_what_it_added_ended_and_finished(ann, move):
    changes = ann.changes(move)
    assert texts(changes) == [
        "added: Ann moved to Lisbon",
        "added: Ann lives in Lisbon",
        "ended: Ann lives in Porto",
        "finished: Book the movers",
    ]
    first = ann.changes(move.ids, limit=1)
    assert (first, first.total_count) == (changes[:1], len(changes))
    assert tell(ann, "I live in Lisbon.") == tell(ann, "Thanks!") == ann.changes([]) == []


@pytest.mark.parametrize("action", ["added", "ended"])
def test_undone_move_restores_the_home_and_leaves_the_task(ann, move, action):
    change = pick(ann.changes(move), action)
    assert ann.undo(change)
    assert not ann.undo(change.id)
    go_on(ann)
    assert "Ann lives in Porto" in texts(ann.facts())
    assert "Lisbon" not in ann.context("Where do I live?").text
    assert texts(ann.changes(move)) == ["finished: Book the movers"]


@pytest.mark.parametrize("action", ["added", "ended"])
@pytest.mark.parametrize(
    ("first", "second"),
    [
        ("Always answer in German.", "From now on, always answer in French."),
        ("Always keep your answers short.", "From now on I want long, detailed answers."),
        ("Jazz is what I listen to most evenings.", "I don't listen to jazz anymore."),
    ],
)
def test_undone_replacement_leaves_the_rest_of_its_message(ann, first, second, action):
    old = pick(tell(ann, first), "added")
    added = ann.add(f"{second} I work at Acme.")
    ann.undo(pick([change for change in ann.changes(added) if "Acme" not in change.text], action))
    tell(ann, "Always use metric units. I love hiking.")
    assert old.text in texts([*ann.facts(), *ann.statements()])
    assert texts(ann.changes(added)) == ["added: Ann works at Acme"]


def test_statement_is_quoted_unpinned_and_corrected(ann):
    change = pick(tell(ann, "Gluten makes me really ill."), "pinned")
    assert [item.id for item in (*ann.statements(), *ann.profile().quoted)] == [change.item.id] * 2
    ann.undo(change)
    go_on(ann)
    assert "Gluten" not in ann.context(UNRELATED).text
    ann.pin(ann.update(change.item.id, "Wheat makes me ill.").id)
    assert "Wheat" in ann.context(UNRELATED).text
    ann.unpin(ann.memories()[0].id)
    assert ann.pinned() == []


def test_undone_finish_stays_open(ann, move):
    ann.undo(pick(ann.changes(move), "finished"))
    go_on(ann)
    assert "Book the movers" in texts(ann.tasks())
    assert {change.action for change in ann.changes(move)} == {"added", "ended"}


def test_messages_of_one_batch_have_their_own_changes(ann):
    told, done = ann.add(["I need to book the movers.", "Booked the movers!"]).ids
    assert texts(ann.changes(told)) == ["added: Book the movers"]
    assert texts(ann.changes(done)) == ["finished: Book the movers"]


@pytest.mark.parametrize("text", ["I need to renew my passport.", "I paid $30 for a haircut."])
def test_undone_task_or_amount_does_not_return(ann, text):
    for change in (changes := tell(ann, text)):
        ann.undo(change)
    go_on(ann)
    assert ann.changes(changes[0].event_id) == []
    assert len(ann.tasks()) == len(ann.amounts()) == 1


def test_undone_change_restores_the_due_date(ann):
    tell(ann, "I have a dentist appointment on March 3.")
    (before,) = ann.tasks()
    ann.undo(pick(tell(ann, "The dentist appointment was moved to March 10."), "changed"))
    go_on(ann)
    assert [task.due_at for task in ann.tasks() if task.id == before.id] == [before.due_at]


def test_request_to_forget_is_listed_and_undone(ann):
    tell(ann, "I have diabetes. I work at Oakwood Surgery.")
    changes = tell(ann, "Please forget that I have diabetes.")
    assert texts(changes) == ["forgotten: I have diabetes."]
    assert ann.undo(changes[0])
    go_on(ann)
    assert "Ann has diabetes" in texts(ann.facts())
    assert not ann.undo(changes[0])


def test_changes_are_private_and_go_with_an_erasure(memql_db, ann, move):
    bob, change = memql_db.user("bob"), ann.changes(move)[0]
    bob.accept(ann.share("bob", kinds=["Memory", "Fact"], sources=True).id)
    assert bob.changes(move) == []
    with pytest.raises(NotFoundError):
        bob.undo(change)
    with pytest.raises(NotFoundError, match="not that of its item"):
        ann.undo(change.item.id)
    with pytest.raises(InvalidInputError):
        ann.changes(change.item.id)
    ann.erase(move.ids)
    assert ann.changes(move) == []
