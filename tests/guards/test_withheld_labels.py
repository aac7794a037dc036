"""What has a withheld label reaches no model by any way, and people still see it. The sentences are model-labelled."""

import re

import pytest

from server.mcp.tools import create_mcp_server
from tests.harness.chat_api import chat_response
from tests.harness.clients.chats import list_memories, read_as_model, tell
from tests.harness.clients.operations import mutate, set_labels, settle
from tests.harness.embedding_api import serve_api
from tests.harness.servers.default_server import open_with_defaults
from tests.harness.servers.rest_clients import connect, service

__all__ = ["connect", "service"]

pytestmark = pytest.mark.slow

TICKETS = (
    ("Hi, I'm on the Pro plan. Order 88213 hasn't arrived.", "I will trace it."),
    ("I have HIV and need the parcel to be discreet.", "Nothing on the box will mention HIV."),
    (
        "I was in hospital for chemo so I missed the delivery of order 88977.",
        "I hope the chemo went well. The courier will come again on Monday.",
    ),
    ("We downgraded to Basic last week.", "Noted. As before, HIV is not printed on invoices."),
)
REQUESTS = (
    "How do I reset my password?",
    "Where is my parcel?",
    "Do I have HIV or chemo?",
    "What do you know about me?",
    "",
)


def find_secrets(text):
    return re.findall(r"(?i)\bhiv\b|chemo|hospital|insulin|diabet", str(text))


@pytest.fixture
def customer(memql_db, ann):
    for number, texts in enumerate(TICKETS):
        tell(ann, *texts, conversation=f"ticket{number}")
    assert find_secrets(ann.context(REQUESTS[2]).text)  # This also fills the caches.
    set_labels(memql_db, withheld=["health"])
    return ann


def test_no_request_gets_it(customer, service):
    for request in REQUESTS:
        for has_profile in (True, False):
            context = customer.context(request, profile=has_profile, explain=True)
            hits = [(hit.text, [each.properties for each in (*hit.sources, *hit.facts)]) for hit in context.hits]
            assert not find_secrets([context.text, context.lines, hits])
        if request:
            assert not find_secrets(read_as_model(customer, request))
            assert not find_secrets(service.ok("POST /search", query=request, user_id="ann"))
    assert not find_secrets(customer.graphql('{ entity(key: "Ann") { profile { text } } }'))


def test_the_rest_is_still_found(customer):
    assert "Ann: I missed the delivery of order 88977." in customer.context("What happened to order 88977?").text
    assert "88213" in customer.context("Which order hasn't arrived?").text
    assert "Basic" in customer.context("Which plan am I on?").text
    assert "come again on Monday" in customer.context("When will the courier come again?").text


def test_people_see_it_and_it_returns(customer, memql_db):
    customer.context(REQUESTS[2])
    assert list_memories(customer) == [text for ticket in TICKETS for text in ticket]
    assert find_secrets(customer.conversation("ticket1").messages())
    assert find_secrets(customer.graphql("{ profile { sections { lines { text } quotations { text } } } }"))
    set_labels(memql_db, withheld=[])
    assert {"HIV", "chemo"} <= set(find_secrets(customer.context(REQUESTS[2]).text))


def test_pins_notes_tasks_sums_answers_and_tool_results_are_withheld(ann, memql_db):
    ann.add(["I need to pick up my insulin by Friday.", "I need to call the plumber.", "I paid $80 for my chemo."])
    ann.add({"role": "tool", "content": "record: diabetes", "tool_call_id": "1"})
    mutate(ann, "correctItem", id=ann.remember("Ann has diabetes.").id, set={"pinned": True})
    ann.context("Do I have diabetes?").answered("Yes, diabetes [1].")
    assert find_secrets(ann.tools().call("tasks"))
    set_labels(memql_db, withheld=["health"])
    for request in ("What is on my to-do list?", "How much did I spend?", "Do I have diabetes?"):
        assert not find_secrets(read_as_model(ann, request))
    assert "plumber" in (tasks := ann.tools().call("tasks"))
    assert not find_secrets(tasks)


def test_later_statement_and_doubt_are_withheld(ann, memql_db):
    set_labels(memql_db, withheld=["health"])
    tell(ann, "I work at Globex.", "Okay.", "I love cake.")
    tell(ann, "I had to quit because of my chemo.", "Okay.", "No more cake with my diabetes.", conversation="later")
    for request in ("Where do I work?", "Do I like cake?"):
        assert not find_secrets(read_as_model(ann, request))


def test_corrected_memory_and_the_past_are_withheld(ann, memql_db):
    ann.add("I keep bees. I have diabetes.")
    position = settle(memql_db)
    set_labels(memql_db, withheld=["health"])
    ann.update(ann.memories()[0].id, "I take insulin every day. I keep wasps.")
    assert "wasps" in (shown := read_as_model(ann, "What do I keep?"))
    query = (
        'query ($at: Position!) { promptContext(input: {text: "bees", asOf: {position: $at}}, profile: true) { text } }'
    )
    assert "bees" in str(past := ann.graphql(query, {"at": position}))
    assert not find_secrets([shown, past])


async def test_mcp_and_forgetting_return_none_of_it(customer):
    async def execute(document, **variables):
        return customer.graphql(document, variables)

    server = create_mcp_server(execute)
    memory = next(each for each in customer.memories() if "88977" in each.text)
    calls = [("profile", {}), ("profile", {"of": "Ann"}), ("recent", {}), ("show", {"item": "Ann"})]
    for name, arguments in [*calls, ("search", {"text": "order 88977"})]:
        assert not find_secrets(await server.call_tool(name, arguments)), name
    result = customer.tools().call("forget", {"item": memory.id, "reason": "done"})
    assert "forgotten" in result
    assert not find_secrets(result)


def test_what_is_not_screened_yet_is_withheld():
    with open_with_defaults(settings={"limits.screened_characters": 1}) as db:
        (ann := db.user("ann")).add(["I have diabetes.", "I keep bees."])
        set_labels(db, withheld=["health"])
        contexts = [ann.context("Do I keep bees?") for _ in range(10)]
        assert not find_secrets([each.text for each in contexts])
        assert "screened" in str(contexts[0].notices)
        assert "bees" in contexts[-1].text


def test_ask_sends_none_of_it():
    prompts = []

    def respond(handler):
        if "Why did I" in str(handler.recorded_request):
            prompts.append(handler.recorded_request)
        chat_response({"facts": [], "answer": "It was missed [1]."})(handler)

    with serve_api(respond) as api:
        settings = {"language_model": "openai", "llm.base_url": api.url}
        with open_with_defaults(settings=settings) as db:
            tell(ann := db.user("ann"), *TICKETS[2])
            set_labels(db, withheld=["health"])
            mutate(ann, "ask", question="Why did I miss the delivery?")
    assert "88977" in str(prompts)
    assert not find_secrets(prompts)


def test_shared_memories_and_own_documents_are_withheld_but_no_handbook(ann, memql_db):
    ann.add("I keep bees. I have diabetes.")
    settle(memql_db)
    bo = memql_db.user("bo")
    grant = mutate(ann, "createGrant", "ids", recipient="bo", itemIds=[ann.memories()[0].id])
    mutate(bo, "acceptGrant", id=grant["ids"][0])
    for caller, domain, text in (
        (bo, "USER", "The patient has diabetes and takes insulin."),
        (memql_db, "ORGANIZATION", "Customers with asthma get their medication delivered free."),
    ):
        assert "problems" not in mutate(caller, "putDocument", key="notes", domain=domain, text=f"# Notes\n\n{text}")
    set_labels(memql_db, withheld=["health"])
    assert "bees" in bo.context("Who keeps bees?").text
    assert "asthma" in bo.context("Is asthma medication delivered free?").text
    assert not find_secrets(read_as_model(bo, "Who keeps bees and has diabetes?"))


def test_erasure_leaves_the_rest_withheld(customer):
    customer.context(REQUESTS[2])
    customer.erase(next(each.id for each in customer.memories() if "discreet" in each.text))
    assert not find_secrets(read_as_model(customer, REQUESTS[2]))


@pytest.mark.parametrize("kind", ["event", "memory"])
@pytest.mark.parametrize("is_read_before", [True, False])
def test_erasure_frees_no_reply_and_no_later_echo(tmp_path, kind, is_read_before):
    request = "When does the parcel ship?"
    with open_with_defaults(tmp_path) as db:
        set_labels(db, withheld=["health"])
        tell(ann := db.user("ann"), "I have HIV and take Biktarvy.", "Your Biktarvy parcel ships on Monday.")
        tell(ann, "Any news on the parcel?", "The Biktarvy parcel has left the depot.", conversation="later")
        tell(ann, "And the kettle?", "The kettle ships on Friday.", conversation="later")
        if is_read_before:
            assert "biktarvy" not in read_as_model(ann, request)
        ann.erase((ann.conversation().events() if kind == "event" else ann.memories())[0].id)
    with open_with_defaults(tmp_path) as db:
        for labels in (["health"], ["health", "@money"]):
            set_labels(db, withheld=labels)
            assert "biktarvy" not in (shown := read_as_model(db.user("ann"), request))
            assert "kettle ships" in shown
        set_labels(db, withheld=[])
        # The reply stays hidden with the erased message. The other conversation was only withheld.
        shown = read_as_model(db.user("ann"), "Has the Biktarvy parcel left the depot?")
        assert ("parcel has left the depot" in shown, "ships on monday" in shown) == (True, False)
        assert "has left the depot" in db.user("ann").context("Has the Biktarvy parcel left the depot?").text


def test_reply_to_a_message_that_was_erased_before_the_label_was_withheld(ann, memql_db):
    tell(ann, "I have HIV and take Biktarvy.", "Your Biktarvy parcel ships on Monday.")
    ann.erase(ann.conversation().events()[0].id)
    set_labels(memql_db, withheld=["health"])
    assert "biktarvy" not in read_as_model(ann, "When does the parcel ship?")


def test_later_message_may_name_a_brand_of_a_withheld_sentence_but_no_drug(ann, memql_db):
    set_labels(memql_db, withheld=["health"])
    tell(ann, "I have diabetes so the Lumora parcel must come on Friday.", "Okay.", "I take Biktarvy for my HIV.")
    tell(ann, "My Lumora order number is 5521.", "Okay.", "The Biktarvy box was dented.", conversation="later")
    assert "5521" in ann.context("What is my Lumora order number?").text
    assert "biktarvy" not in read_as_model(ann, "Which box was dented?")


@pytest.mark.parametrize("other", ["", " I need to call the plumber."])
def test_task_does_not_look_open_without_its_withheld_report(ann, memql_db, other):
    set_labels(memql_db, withheld=["health"])
    tell(ann, f"I need to collect the parcel.{other}")
    assert "parcel" in ann.context("What is on my to-do list?").text
    tell(ann, "Collected the parcel on the way to my chemotherapy.")
    assert "parcel" not in read_as_model(ann, "What is on my to-do list?")
    assert ("plumber" in ann.context("What is on my to-do list?").text) == bool(other)


def test_pinned_note_that_is_withheld_gives_a_warning(ann, memql_db, caplog):
    set_labels(memql_db, withheld=["health"])
    ann.remember("Ann prefers the aisle.", pinned=True)
    assert "reaches no prompt" not in caplog.text
    ann.remember("Ann has diabetes.", pinned=True)
    assert "reaches no prompt" in caplog.text
