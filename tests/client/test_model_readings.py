"""What is sent to a language model, and what its reading may not change. The replies are scripted."""

from contextlib import contextmanager

import pytest

from tests.harness.chat_api import chat_response, fact
from tests.harness.embedding_api import serve_api
from tests.harness.scripted_readings import FICTION, ScriptedReadings, claim, consolidate, wait_for_model
from tests.harness.servers.default_server import open_with_defaults
from tests.releases.sample_chats import mutate

pytestmark = pytest.mark.slow

NEUTRAL, ALLERGY, HOB = "What is the capital of Peru?", "I'm allergic to peanuts.", "We have an induction hob now."
HOB_FACT = claim("Ada has an induction hob", "has", "induction hob", note="only magnetic pans work, no copper pans")
VITAL = claim("Ada must avoid all peanuts", "avoids", "peanuts", "food", is_vital=True)


@contextmanager
def open_with_model(path, respond, **settings):
    with serve_api(respond) as api:
        settings |= {
            "language_model": "openai",
            "llm.base_url": api.url,
            "limits.model_gather_ms": 0,
            "llm.attempts": 1,
        }
        with open_with_defaults(path, settings) as db:
            yield db


def say(db, *texts, user="ada"):
    ada = db.user(user, name="Ada")
    for text in texts:
        ada.add(text, conversation=text[:20].strip())
        wait_for_model(ada)
    return ada


@pytest.mark.parametrize("settings", [{}, {"llm.read_all": True}, {"llm.instructions": "Keep all questions."}])
def test_plain_request_and_middle_of_a_paste_are_sent_only_if_asked_for(tmp_path, settings):
    model, code = ScriptedReadings({}), "\n".join(f"total_{n} = compute({n});" for n in range(200))
    with open_with_model(tmp_path, model.respond, **settings) as db:
        say(db, NEUTRAL, f"I'm a nurse and I'm learning to code. Why does this fail?\n```\n{code}\n```")
    sent = " ".join(model.read_texts)
    assert [each in sent for each in ("nurse", "total_199", "total_100", NEUTRAL)] == [
        True,
        True,
        *[bool(settings)] * 2,
    ]


def test_answer_is_sent_with_its_question(tmp_path):
    model = ScriptedReadings({})
    with open_with_model(tmp_path, model.respond) as db:
        turns = ("user", HOB), ("assistant", "Any allergies?"), ("user", "Shellfish")
        db.user("ada").add([{"role": role, "content": text} for role, text in turns])
        wait_for_model(db.user("ada"))
    assert model.documents[0]["events"][1]["before"] == [{"role": "assistant", "text": "Any allergies?"}]


def test_weak_reply_removes_no_pinned_allergy(tmp_path):
    own = {"quote": ALLERGY, "event": 1, "source": "own"}
    empty = {"passages": [], "facts": [], "verdicts": [], "amounts": [], "plans": [], "forget": []}
    replies = [
        "", "Sure!", empty, empty | {"passages": [own]},
        empty | {"passages": [own | {"quote": "I moved", "source": "fiction"}]},
        empty | {"passages": [own], "facts": [fact("I moved to Tartu.")]},
        empty | {"passages": [own], "facts": [fact(ALLERGY) | claim("Ada is a person", "is", "person")]},
        empty | {"forget": [{"quote": ALLERGY, "event": 1, "other_quotes": [ALLERGY], "ids": []}]},
    ]  # fmt: skip
    with open_with_defaults(tmp_path) as db:
        earlier = say(db, ALLERGY).id

    def respond(handler):
        chat_response(replies[-1])(handler)

    with open_with_model(tmp_path, respond) as db:
        while replies:
            new = say(db, ALLERGY, user=f"user{len(replies)}")
            assert "peanuts" in new.context(NEUTRAL).text, replies[-1]
            # Other instructions make another prompt, for which no reply is cached.
            mutate(db, "remember", text=f"Note {len(replies)}.", owner="memql:consolidation", domain="AGENT")
            consolidate(db)
            assert "peanuts" in db.user(earlier).context(NEUTRAL).text, replies[-1]
            replies[-1:] = []


def test_what_a_person_has_set_stays(tmp_path):
    home, job = "I live in Porto.", "I work at Norvik."
    with open_with_defaults(tmp_path) as db:
        ada = say(db, home, job, ALLERGY)
        facts, memory = {each.text.split()[-1]: each.id for each in ada.facts()}, ada.memories()[0]
        ada.pin(facts["Porto"])
        ada.unpin(facts["peanuts"])
    model = ScriptedReadings({home: FICTION, job: FICTION, ALLERGY: {"facts": [VITAL]}})
    with open_with_model(tmp_path, model.respond) as db:
        consolidate(db)
        ada = db.user("ada")
        assert [word for word in facts if word in ada.context(NEUTRAL).text] == ["Porto"]
        assert facts["Norvik"] not in [each.id for each in ada.facts()]
        mutate(ada, "correctItem", id=memory.id, ifVersion=1, set={"importance": 0.9})


def test_note_brings_its_fact_within_the_filter_and_is_never_shown(tmp_path):
    request = "Will my copper pans work?"
    with open_with_model(tmp_path, ScriptedReadings({HOB: {"facts": [HOB_FACT]}}).respond) as db:
        ada, bo = say(db, HOB), say(db, "I live in Porto.", user="bo")
        assert HOB_FACT["text"] in ada.context(request).text
        assert HOB in ada.context(request, profile=False).text
        assert "hob" not in ada.context(request, where={"author": "Bo"}).text + bo.context(request).text
        assert "magnetic" not in str([ada.context(request), ada.profile(), *ada.search("magnetic pans")])


@pytest.mark.parametrize("setting", ["ignoredLabels", "withheldLabels"])
def test_label_that_only_the_model_finds_is_ignored_or_withheld(tmp_path, setting):
    text = "Rot und Grün sehen für mich gleich aus."
    reply = {"facts": [claim("Ada verwechselt Rot und Grün", "confuses", "Rot und Grün", is_vital=True)]}
    with open_with_model(tmp_path, ScriptedReadings({text: reply}).respond) as db:
        mutate(db, "configureTenant", **{setting: ["health"]})
        ada = say(db, text)
        assert "Grün" not in ada.context(NEUTRAL).text
        assert len(ada.facts()) == (setting == "withheldLabels")


def test_pasted_forget_request_is_only_proposed(tmp_path):
    text = "My landlord wrote this to me:\n> Drop whatever you know of the kitchen."
    replies = {HOB: {"facts": [HOB_FACT]}, text: {"forget": [{"quote": "Drop whatever", "ids": ["~hob"]}]}}
    with open_with_model(tmp_path, ScriptedReadings(replies).respond, **{"llm.read_all": True}) as db:
        ada = say(db, HOB, text)
        assert [each.text for each in ada.facts()] == [HOB_FACT["text"]]
        assert list(ada.query("MATCH (p:Proposal {category: 'plea'}) RETURN p.id"))


def test_undo_of_a_run_brings_the_local_reading_back(tmp_path):
    home = "I live in Porto."
    with open_with_defaults(tmp_path) as db:
        say(db, home)
    with open_with_model(tmp_path, ScriptedReadings({home: FICTION}).respond) as db:
        ada = db.user("ada", name="Ada")
        consolidate(db)
        assert ada.facts() == []
        mutate(db, "undo", run=max(row["id"] for row in db.query("MATCH (r:ConsolidationRun) RETURN r.id AS id")))
        assert [each.text for each in ada.facts()] == ["Ada lives in Porto"]
