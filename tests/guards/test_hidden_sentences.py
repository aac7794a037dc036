"""What a request or a person has hidden reaches no model, also after edits, retries and histories that come again."""

import pytest

from memql.client import ConflictError, InvalidInputError
from tests.harness.clients.chats import accept_erasures, list_memories, read_as_model, tell, to_messages
from tests.harness.clients.operations import mutate

pytestmark = pytest.mark.slow

CAT = "I have a cat called Miso. I was diagnosed with hepatitis last week."
TWO_FACTS = (
    "I have diabetes. I work at Oakwood Surgery.",
    "Diabetes can be managed well. Oakwood sounds like a nice workplace.",
)
JOB = ["I work at Oakwood Surgery.", "Oakwood sounds like a nice workplace."]


def find_fact(user, word):
    return next(fact.id for fact in user.facts() if word in fact.text)


@pytest.fixture(params=["request", "hand"])
def hide(request, ann):
    if request.param == "hand":
        return lambda: ann.forget(find_fact(ann, "hepatitis"))
    return lambda: tell(ann, "Delete what I said about my diagnosis.", conversation="other")


@pytest.mark.parametrize("edited", [CAT, CAT.replace("week", "month")])
def test_edit_keeps_it_hidden(ann, hide, edited):
    ann.add({"role": "user", "content": CAT, "id": "m1"})
    hide()
    for name in ("Mizo", "Mitzo"):
        ann.add({"role": "user", "content": edited.replace("Miso", name), "id": "m1"})
        assert list_memories(ann) == [f"I have a cat called {name}."]
        assert "hepatitis" not in read_as_model(ann, "What was I diagnosed with?")


def test_proposal_covers_the_edit(ann):
    ann.add({"role": "user", "content": CAT, "id": "m1"})
    tell(ann, "Delete what I said about my diagnosis.")
    ann.add({"role": "user", "content": CAT.replace("Miso", "Mizo"), "id": "m1"})
    accept_erasures(ann)
    assert "hepatitis" not in str(list(ann.query("WITH HISTORY MATCH (n) RETURN properties(n) AS n")))


@pytest.mark.parametrize("change", ["retry", "new answer", "branch", "clear"])
def test_copy_stays_hidden(ann, hide, change):
    texts, chat = (
        ["I live in Porto.", "Okay.", "I play the obo.", "Okay.", CAT, "Hepatitis needs rest."],
        ann.conversation(),
    )
    chat.add(to_messages(*texts))
    hide()
    match change:
        case "retry":
            chat.pop(), chat.pop()
        case "new answer":
            texts[-1] = "With hepatitis, avoid alcohol."
        case "branch":
            texts[2] = "I play the oboe."
        case "clear":
            chat.clear()
    assert chat.add(to_messages(*texts)).ids
    assert "I have a cat called Miso." in list_memories(ann)
    assert "hepatitis" not in read_as_model(ann, "What was I diagnosed with?")


def test_user_may_tell_it_again(ann, hide):
    tell(ann, CAT, "Okay.")
    hide()
    tell(ann, "I play the oboe.", "Okay.", "I was diagnosed with hepatitis last week.")
    assert find_fact(ann, "hepatitis")


def test_tools_show_neither_message_nor_call_nor_name(ann):
    for number, (text, result) in enumerate(
        [("How warm is Porto?", "21 degrees"), ("I owe 8k to Barclays.", "Barclays: 8k")]
    ):
        call = {"id": f"c{number}", "type": "function", "function": {"name": "look", "arguments": f'{{"q": "{text}"}}'}}
        ann.add(
            [
                ("user", text),
                {"role": "assistant", "tool_calls": [call]},
                {"role": "tool", "tool_call_id": f"c{number}", "content": result},
            ]
        )
    tell(ann, "Please forget that, I don't want it saved.", "I won't mention it again.")
    text = read_as_model(ann, "What do I owe?")
    assert ("barclays" in text, "21 degrees" in text) == (False, True)
    assert "Barclays" in str(ann.conversation().messages())


@pytest.mark.parametrize("way", ["client", "echoes", "statement", "batch", "proposal", "tool"])
def test_fact_takes_its_statement_along(ann, way):
    tell(ann, *TWO_FACTS)
    id_ = find_fact(ann, "diabetes")
    match way:
        case "client" | "echoes":
            ann.forget(id_, **({"echoes": True} if way == "echoes" else {}))
        case "statement":
            ann.execute("MATCH (f:Fact) WHERE f.id = $id FORGET f", id=id_)
        case "batch":
            mutate(ann, "writeBatch", "position", writes=[{"forgetItem": {"id": id_}}])
        case "proposal":
            proposal = mutate(ann, "propose", "ids", text="Forget it", command="forgetItem", input={"id": id_})
            mutate(ann, "acceptProposal", id=proposal["ids"][0])
        case "tool":
            tools = ann.tools(names=["forget"])
            result = tools.call(
                next(it.name for it in tools if it.action == "forget"), {"item": id_, "reason": "asked"}
            )
            assert "Oakwood" not in result
    assert (sorted(list_memories(ann)), [fact.text for fact in ann.facts()]) == (JOB, ["Ann works at Oakwood Surgery"])
    assert "diabetes" not in read_as_model(ann, "Convert 5 miles to km")
    assert ann.search("Who is my employer?", min_relevance=0)[0].text in JOB


def test_one_undo_brings_the_statement_back(ann):
    tell(ann, *TWO_FACTS)
    position = mutate(ann, "forgetItem", "position", id=find_fact(ann, "diabetes"))["position"]
    assert sorted(list_memories(ann)) == JOB
    mutate(ann, "undo", position=position)
    assert (set(list_memories(ann)), len(ann.facts())) == (set(TWO_FACTS), 2)


def test_fact_can_go_alone(ann):
    tell(ann, *TWO_FACTS)
    ann.forget(find_fact(ann, "diabetes"), echoes=False)
    assert (list_memories(ann), len(ann.facts())) == (list(TWO_FACTS), 1)


def test_other_fact_of_the_sentence_stays(ann):
    tell(ann, "I have diabetes and I live in Porto.")
    ann.forget(find_fact(ann, "diabetes"))
    text = read_as_model(ann, "Where do I live?")
    assert ("diabetes" in text, "lives in porto" in text) == (False, True)


def test_program_may_forget_what_went_along(ann):
    tell(ann, "I moved to Porto.", "Porto is lovely.")
    items = [*ann.facts(), *ann.memories()]
    for item in items:
        ann.forget(item.id)
    with pytest.raises(ConflictError):
        ann.forget(items[0].id)


@pytest.mark.parametrize("reason", [None, "a joke"])
def test_memory_can_lose_a_sentence_that_gave_no_fact(ann, reason):
    tell(ann, "I'm allergic to Mondays. My dog is called Biscuit.", "Mondays are hard.")
    id_ = ann.memories()[0].id
    with pytest.raises(InvalidInputError, match="0 sentences"):
        ann.forget(id_, sentence="Tuesdays")
    ann.forget(id_, sentence="allergic to Mondays", reason=reason)
    assert list_memories(ann) == ["My dog is called Biscuit."]
    assert "mondays" not in read_as_model(ann, "Convert 5 miles to km")


def test_later_reply_with_one_word_of_an_ordinary_fact_stays(ann):
    train = "When is my train?", "Your train from Porto leaves at 9:15."
    tell(ann, "I live in Porto.", "Porto is lovely.", *train, "Thanks!", "As you live in Porto, you can walk.")
    ann.forget(find_fact(ann, "Porto"))
    assert list_memories(ann) == list(train)


@pytest.mark.parametrize("rest", ["", " The tide is high."])
def test_task_stays_done_if_its_report_goes_with_a_fact(ann, rest):
    tell(ann, "I need to renew my passport.", "Okay.", f"I renewed my passport and I have diabetes.{rest}")
    ann.forget(find_fact(ann, "diabetes"))
    tell(ann, "I play the oboe.")
    assert list(ann.query("MATCH (t:Task) RETURN t.status AS status")) == [{"status": "done"}]


def test_shared_source_is_hidden_from_the_recipients_model(memql_db, ann, hide):
    tell(ann, CAT)
    hide()
    memql_db.user("bob").accept(ann.share("bob", kinds=["Memory", "Fact"], sources=True).id)
    text = read_as_model(memql_db.user("bob"), "What was Ann diagnosed with?")
    assert ("miso" in text, "hepatitis" in text) == (True, False)
