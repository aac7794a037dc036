"""What a person has decided stays whenever items are derived again. The sentences are model-written."""

import pytest

from memql.client import NotFoundError
from tests.harness.clients.chats import accept_erasures, list_memories, read_as_model, tell
from tests.harness.clients.operations import apply_rules, derive_again, mutate, set_labels, settle

pytestmark = pytest.mark.slow

BINS = "Remind me every Thursday at 7pm to take out the bins."
HOME_AND_ALLERGY = "I live in Porto. I am allergic to latex. Thnks"
UNRELATED = "What is the capital of Peru?"


def say(user, text):
    user.add({"role": "user", "content": text, "id": "m0"})


def find(items, word):
    return next(each.id for each in items if word in each.text)


def list_texts(items):
    return sorted(each.text for each in items)


@pytest.fixture(params=["label", "fiction", "edit", "backfill"])
def rederive(request, memql_db, ann):
    """Return a function after which the first message is derived again, twice."""

    def run(text):
        for ending in ("!", "!!"):
            if request.param == "label":
                set_labels(memql_db, ignored=["health", "about", "todo"], pinned=[])
                set_labels(memql_db, ignored=[], pinned=["health", "instruction"])
            elif request.param == "fiction":
                ann.conversation().set_fiction()
                settle(memql_db)
                ann.conversation().set_fiction(False)
            elif request.param == "edit":
                say(ann, text.replace("Thnks", "Thanks").rstrip(".") + ending)
            else:
                derive_again(memql_db)
            settle(memql_db)

    return run


@pytest.mark.parametrize("removal", ["forget", "erase"])
def test_removed_fact_stays_away_and_the_other_returns(ann, rederive, removal):
    say(ann, HOME_AND_ALLERGY)
    ann.add({"role": "assistant", "content": "I have noted your latex allergy."})
    getattr(ann, removal)(find(ann.facts(), "latex"))
    rederive(HOME_AND_ALLERGY)
    assert list_texts(ann.facts()) == ["Ann lives in Porto"]
    assert "latex" not in read_as_model(ann, "What am I allergic to?")
    assert "Porto" in ann.context("Where do I live?").text


def test_fact_that_was_forgotten_without_its_sentence_stays_away(ann, rederive):
    say(ann, HOME_AND_ALLERGY)
    ann.forget(find(ann.facts(), "latex"), echoes=False)
    rederive(HOME_AND_ALLERGY)
    assert list_texts(ann.facts()) == ["Ann lives in Porto"]
    assert "latex" not in ann.context(UNRELATED).text


def test_erased_fact_of_a_document_stays_away(memql_db, ann):
    ann.put_document("staff", "Mira Holt works at Norda. Omar Reyes works at Velmont.")
    settle(memql_db)
    ann.erase(find(ann.facts(), "Norda"))
    derive_again(memql_db)
    assert list_texts(ann.facts()) == ["Omar Reyes works at Velmont"]


def test_erased_statement_is_not_quoted(ann, rederive):
    say(ann, text := "my knees are shot so no running for me")
    ann.erase(find(ann.statements(), "knees"))
    assert "knees" not in read_as_model(ann, "Should I go running?")
    rederive(text)
    assert "knees" not in read_as_model(ann, "Should I go running?")


def test_erased_task_stays_away_and_the_other_returns(ann, rederive):
    say(ann, text := "I need to buy a crate. I need to call the plumber.")
    ann.erase(ann.tasks()[0].id)
    rederive(text)
    assert [task.title for task in ann.tasks()] == ["Call the plumber"]


def test_pins_and_unpins_stay(ann, rederive):
    say(ann, HOME_AND_ALLERGY)
    ann.pin(find(ann.facts(), "Porto"))
    ann.unpin(find(ann.facts(), "latex"))
    rederive(HOME_AND_ALLERGY)
    assert list_texts(ann.pinned()) == ["Ann lives in Porto"]


def test_pinned_memory_and_undone_pin_stay(ann, rederive):
    changes = ann.changes(ann.add({"role": "user", "content": HOME_AND_ALLERGY, "id": "m0"}))
    ann.undo(next(change for change in changes if change.action == "pinned"))
    ann.pin(ann.memories()[0].id)
    rederive(HOME_AND_ALLERGY)
    assert list_texts(ann.pinned()) == list_memories(ann)


def test_pin_that_agrees_with_the_server_outlasts_its_label(memql_db, ann):
    say(ann, HOME_AND_ALLERGY)
    ann.pin(ann.unpin(find(ann.facts(), "latex")).id)
    set_labels(memql_db, pinned=[])
    assert list_texts(ann.pinned()) == ["Ann is allergic to latex"]


def test_fact_of_an_unpinned_memory_is_not_pinned_later(memql_db, ann):
    set_labels(memql_db, ignored=["health"])
    say(ann, HOME_AND_ALLERGY)
    ann.unpin(ann.memories()[0].id)
    set_labels(memql_db, ignored=[])
    assert (len(ann.facts()), ann.pinned()) == (2, [])


def test_corrected_fact_stays(ann, rederive):
    say(ann, HOME_AND_ALLERGY)
    ann.update(find(ann.facts(), "Porto"), "Ann lives in Braga")
    rederive(HOME_AND_ALLERGY)
    assert list_texts(ann.facts()) == ["Ann is allergic to latex", "Ann lives in Braga"]


def test_corrected_memory_stays(ann, rederive):
    say(ann, HOME_AND_ALLERGY)
    ann.update(ann.memories()[0].id, HOME_AND_ALLERGY.replace("Porto", "Braga"))
    rederive(HOME_AND_ALLERGY)
    assert "Braga" in (context := ann.context("Where do I live?").text)
    assert "Porto" not in context + str(ann.facts())


def test_edit_that_says_something_else_wins(ann):
    say(ann, HOME_AND_ALLERGY)
    ann.pin(ann.update(find(ann.facts(), "Porto"), "Ann lives in Braga").id)
    ann.erase(find(ann.facts(), "latex"))
    say(ann, "I live in Ghent. I work at Globex.")
    assert (list_texts(ann.facts()), ann.pinned()) == (["Ann lives in Ghent", "Ann works at Globex"], [])


def test_edit_is_read_with_the_question_that_it_answered(ann):
    tell(ann, "I'd like a recipe for tonight.", "Any allergies?")
    say(ann, "Shellfish")
    ann.add({"role": "assistant", "content": "What would you like in the paella?"})
    say(ann, "Shellfish.")
    assert "Shellfish" in str(ann.pinned())


def test_doubt_returns_with_its_sentence(ann, rederive):
    tell(ann, "I work at Globex.", conversation="before")
    say(ann, text := "I got laid off today.")
    query = "MATCH (f:Fact {predicate: 'works_at'}) WHERE NOT EXISTS { (f)-[:POSSIBLY_OUTDATED_BY]->() } RETURN f.text"
    assert not ann.query(query)
    rederive(text)
    assert not ann.query(query)


def test_series_keeps_its_open_occurrence_and_its_corrected_title(ann, rederive):
    say(ann, BINS)
    mutate(ann, "correctItem", id=ann.tasks()[0].id, set={"title": "Put the recycling out"})
    for _ in range(2):
        ann.finish_task(ann.tasks()[0].id)
    before = [(task.title, task.status, task.due_at) for task in ann.tasks(status=None)]
    assert [each[:2] for each in before] == [("Put the recycling out", each) for each in ("done", "done", "open")]
    rederive(BINS)
    assert [(task.title, task.status, task.due_at) for task in ann.tasks(status=None)] == before


@pytest.mark.parametrize("removal", ["forget", "erase"])
def test_series_goes_on_without_a_finished_occurrence(memql_db, ann, removal):
    say(ann, BINS)
    first = ann.finish_task(ann.tasks()[0].id)
    (second,) = ann.tasks()
    getattr(ann, removal)(first.id)
    ann.finish_task(second.id)
    assert [(task.due_at - first.due_at).days for task in ann.tasks()] == [14]


@pytest.mark.parametrize("way", ["undo", "reopen", "pop"])
def test_one_occurrence_is_open_after_its_report_is_taken_back(ann, way):
    say(ann, BINS)
    (first,) = ann.tasks()
    (change,) = ann.changes(ann.add("I took out the bins."))
    if way == "pop":
        ann.conversation().pop()
    else:
        ann.undo(change) if way == "undo" else ann.reopen_task(first.id)
    assert [task.id for task in ann.tasks(status=None)] == [task.id for task in ann.tasks()] == [first.id]
    ann.finish_task(first.id)
    assert [(task.due_at - first.due_at).days for task in ann.tasks()] == [7]


def test_inactive_rule_leaves_what_is_pinned_or_comes_due(memql_db, ann):
    ann.remember("Ann prefers the aisle.", pinned=True)
    ann.add(["I am allergic to latex.", "coeliac here, ever since school", BINS, "The weather was dull."])
    needed = list_memories(ann)[:-1]
    query = memql_db.preview_retention(template="inactive").query.replace("days: 90", "days: 0")
    memql_db.add_retention_rule("inactive", memql_db.preview_retention(query=query, all_owners=True))
    apply_rules(memql_db)
    assert (list_memories(ann), len(ann.tasks()), len(ann.pinned())) == (needed, 1, 3)


@pytest.mark.parametrize("mark", ["kept out", "fiction"])
def test_marks_outlast_an_erased_conversation_until_they_are_removed(ann, mark):
    def set_mark(is_set):
        chat = ann.conversation()
        chat.set_fiction(is_set) if mark == "fiction" else chat.set_consolidation(not is_set)

    def erase_and_tell(text):
        ann.erase(ann.query("MATCH (s:Stream) RETURN s.id AS id")[0]["id"])
        ann.add(text)
        return list_texts(ann.facts())

    set_mark(True)
    ann.add("I live in Porto.")
    assert erase_and_tell("I work at Globex.") == erase_and_tell("I work at Norda.") == []
    set_mark(False)
    assert erase_and_tell("I work at Velmont.") == ["Ann works at Velmont"]
    set_mark(True)
    erase_and_tell("I live in Ghent.")
    ann.erase()
    ann.add("I live in Braga.")
    assert list_texts(ann.facts()) == ["Ann lives in Braga"]


def test_rule_of_two_projects_is_replaced_in_one(ann):
    for project in "ab":
        ann.add("Always answer in French.", conversation=project, metadata={"project": project})
    assert ann.context(UNRELATED).text.count("French") == 1
    ann.add("Answer in German from now on.", conversation="a", metadata={"project": "a"})
    for project, expected in (("a", ["German"]), ("b", ["French"])):
        text = ann.context(UNRELATED, where={"metadata.project": project}).text
        assert [each for each in ("French", "German") if each in text] == expected


def test_pinned_fiction_is_listed_and_only_in_its_own_contexts(ann):
    ann.conversation("quest").set_fiction()
    ann.add("The dragon guards Silverwood.", conversation="quest")
    assert [ann.pin(ann.memories()[0].id).id] == [each.id for each in ann.pinned()]
    assert "dragon" in ann.context(UNRELATED, conversation="quest").text
    assert "dragon" not in ann.context(UNRELATED).text


def test_notes_push_no_allergy_out(ann):
    ann.add("I am allergic to latex.")
    notes = [ann.remember(f"Locker {number} has the code {7 * number}.", pinned=True) for number in range(49)]
    ann.add("I am allergic to peanuts.")
    assert all(each in ann.context(UNRELATED, max_tokens=4_000).text for each in ("latex", "peanuts", notes[0].text))
    context = ann.context(UNRELATED, max_tokens=300)
    assert all(each in context.text for each in ("latex", "peanuts"))
    assert any(note.id in str(context.notices) for note in notes)


def test_undo_of_an_erased_change_says_so(ann):
    tell(ann, "I owe 8k on a credit card.", "That is costly.")
    (change,) = ann.changes(ann.add("Please forget that, I don't want it saved."))
    accept_erasures(ann)
    with pytest.raises(NotFoundError, match="erased"):
        ann.undo(change)


@pytest.mark.parametrize("text", ["coeliac here, ever since school", "I need to buy a crate."])
def test_undo_of_a_correction_lists_what_was_derived_from_it(memql_db, ann, text):
    say(ann, "The weather was dull.")
    position = settle(memql_db) + 1
    ann.update(ann.memories()[0].id, text)
    settle(memql_db)
    (item,) = *ann.statements(), *ann.tasks()
    assert item.id in mutate(ann, "undo", "ids", position=position)["ids"]
