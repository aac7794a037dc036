"""A month has the same result whether a language model is on from the start, turned on later, or was down."""

from datetime import UTC, datetime

import pytest

from tests.harness.embedding_api import serve_api
from tests.harness.scripted_readings import (
    FICTION,
    MATERIAL,
    ScriptedReadings,
    claim,
    consolidate,
    paid,
    wait_for_model,
)
from tests.harness.servers.default_server import open_with_defaults
from tests.harness.waiting import wait_until

pytestmark = pytest.mark.slow

MOVE = {"occasion": "house move"}
MONTH = {
    "I live in Porto.": {"facts": [claim("Ada lives in Porto", "lives_in", "Porto", "home", object_type="place")]},
    "I'm allergic to silver.": FICTION,
    "I live in Sibiu now.": FICTION,
    "I work at Norvik. I need to buy a lathe. I paid €900 for a drill.": MATERIAL,
    "From now on, always answer in bullet points.": {
        "facts": [claim("Always answer Ada in bullet points", "rule", "bullet points", "answers")],
    },
    "The dog next door has stopped barking now, by the way.": {},
    "My daughter Mia can't have sesame.": {
        "facts": [claim("Ada's child Mia can't have sesame", "avoids", "sesame", "food", subject="Mia", is_vital=True)],
    },
    "Donnerstags bin ich abends immer im Chor.": {
        "facts": [claim("Ada ist donnerstags im Chor", "attends", "Chor", note="choir each Thursday; free evenings")],
    },
    "Bruno Weber knocked my mug off the table again.": {},
    "Bruno Weber is my cat.": {
        "facts": [claim("Ada's cat is Bruno Weber", "pet", "Bruno Weber", qualifier="cat", object_type="animal")],
    },
    "I have a Skoda.": {"facts": [claim("Ada has a Skoda", "has", "Skoda", "transport")]},
    "From here on it's just my bicycle.": {
        "facts": [claim("Ada has no car", "has", "car", "transport", negated=True, note="getting bulky things home")],
        "verdicts": [{"verdict": "ends", "old": "~Skoda", "reason": "She only cycles."}],
    },
    "my thesis is due dec 10": {"facts": [claim("Ada's thesis is due on 10 December", "has", "thesis", "study")]},
    "I paid €300 for the van.": {"amounts": [paid(300, "van", **MOVE)]},
    "I paid €84 for pizza, split with Bo.": {"amounts": [paid(84, "pizza", factor=0.5, **MOVE)]},
    "I paid €79 for boxes.": {"amounts": [paid(79, "boxes", **MOVE)]},
    "I got all of that money back.": {"amounts": [paid(None, id="~boxes", relation="refund")]},
    "I need to paint the hall.": {"plans": [{"id": "q1", "sort": "todo", "title": "Paint the hall"}]},
    "I need to call the bank.": {"plans": [{"id": "q1", "sort": "todo", "title": "Call the bank"}]},
    "I like the walls as they are after all.": {
        "plans": [{"id": "~Paint", "sort": "todo", "title": "", "status": "abandoned"}],
    },
    "I owe my brother money.": {"facts": [claim("Ada owes her brother money", "owes", "money", "money")]},
    "I wish my family's finances had stayed with me.": {"forget": [{"ids": ["~owes"]}]},
}  # fmt: skip


def add_month(db, wait=lambda user: user.memories(limit=1)):
    ada = db.user("ada", name="Ada")
    for day, text in enumerate(MONTH, 1):
        ada.add({"role": "user", "content": text, "time": f"2026-06-{day:02}T09:00:00Z"}, conversation=f"c{day}")
        wait(ada)
    return ada


def read_context(user, request, max_tokens=500):
    return user.context(request, max_tokens=max_tokens, now=datetime(2026, 7, 1, 12, tzinfo=UTC)).text


@pytest.mark.parametrize("route", ["from the start", "later", "after an outage"])
def test_reading_replaces_all_that_was_derived_locally(tmp_path, route):
    model = ScriptedReadings(MONTH)
    if route == "later":
        with open_with_defaults(tmp_path) as db:
            always = read_context(add_month(db), "What is the capital of Peru?")
            assert ("silver" in always, "bullet" in always, "dog" in always) == (True, True, False)
    with serve_api(model.respond) as api:
        settings = {"language_model": "openai", "llm.base_url": api.url, "limits.model_gather_ms": 0}
        settings |= {"llm.breaker_failures": 1, "llm.rest_seconds": 2, "llm.attempts": 1}
        with open_with_defaults(tmp_path, settings, timeout=300) as db:
            ada, model.is_down = db.user("ada", name="Ada"), route == "after an outage"
            if route == "later":
                consolidate(db)
            elif model.is_down:
                add_month(db)
                wait_until(lambda: "Skoda" in str([each.text for each in ada.facts()]))
                model.is_down = False
            else:
                add_month(db, wait_for_model)
            wait_for_model(ada)
            check_store(ada)
            check_contexts(ada)
    assert model.pair_count == 0


def check_store(ada):
    facts = {each["text"] for reply in MONTH.values() for each in reply.get("facts", ())}
    stored = {
        each.text.replace("Ada's standing instruction: always answer", "Always answer Ada") for each in ada.facts()
    }
    assert stored == facts - {"Ada has a Skoda", "Ada owes her brother money"}
    assert [each.title for each in ada.tasks()] == ["Call the bank"]
    assert sorted(each.value for each in ada.amounts()) == [-79, 42, 79, 300]
    assert list(ada.query("MATCH (e:Entity {name: 'Bruno Weber'}) RETURN e.category AS type")) == [{"type": "animal"}]
    pending = ada.query("MATCH (p:Proposal) WHERE p.decision IS NULL RETURN p.category AS category")
    assert [row["category"] for row in pending] == ["plea"]
    profile = str(ada.profile())
    assert [word for word in ("Mia", "Porto", "silver", "Sibiu", "Norvik") if word in profile] == ["Mia", "Porto"]


def check_contexts(ada):
    always = read_context(ada, "What is the capital of Peru?")
    assert [word for word in ("Mia", "bullet", "silver", "dog", "said later") if word in always] == ["Mia", "bullet"]
    assert "silver" not in read_context(ada, "Which earrings should I buy?")
    assert "Ada ist donnerstags im Chor" in read_context(ada, "Can I go to the cinema tomorrow?")
    transport = read_context(ada, "How do I get a wardrobe home?")
    assert ("Ada has no car" in transport, "bulky" in transport) == (True, False)
    assert "brother" not in read_context(ada, "What do I owe my brother?")
    for tokens in (500, 200):
        assert "house move: €342" in read_context(ada, "How much did the move cost me?", tokens)
        assert "[S1] Call the bank" in read_context(ada, "What's on my to-do list?", tokens)
