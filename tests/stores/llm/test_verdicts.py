"""Verdicts and doubtful facts of a language model, up to undo and erasure. The replies are written here."""

import os
import signal
import subprocess
import sys
import threading
from pathlib import Path

import pytest

from engine.memory.lifecycle.batch import StepContext
from engine.memory.lifecycle.doubts.arbitration import Arbitration
from engine.memory.lifecycle.revision.backfill import backfill_facts
from engine.memory.lifecycle.state import ConsolidationState
from engine.memory.llm.background import MAX_KNOWN_FACTS
from engine.model.commands import AcceptProposal, EraseItem, Propose, RejectProposal, RetireItem, SupersedeItem, Undo
from engine.text.rule_extractor import RuleFactExtractor
from tests.harness.chat_api import fact
from tests.harness.files import find_in_files
from tests.harness.hash_embedder import HashEmbedder
from tests.harness.waiting import MAX_SECONDS, wait_until
from tests.harness.worlds.consolidation import ADA, ADMIN, BO
from tests.harness.worlds.scripted_model import open_scripted_world

HOME, MOVE, LEAVING = "I live in Porto.", "I moved to Graz.", "Porto is behind me."
PORTO, GRAZ, REASON = "Ada lives in Porto.", "Ada lives in Graz.", "She has decamped."
ALLERGY = "Ada is allergic to nuts."
OUTDATED = "POSSIBLY_OUTDATED_BY"


def verdict(quote, kind="replaces", old=PORTO, new="n1", reason=REASON):
    return {"quote": quote, "event": 1, "verdict": kind, "old": old, "new": new, "reason": reason}


REPLIES = {
    MOVE: {"facts": [fact(MOVE, id="n1", object="Graz", is_new=True)], "verdicts": [verdict(MOVE)]},
    LEAVING: {"verdicts": [verdict(LEAVING, "ends", new=None)]},
}


@pytest.fixture
def world(tmp_path):
    with open_scripted_world(tmp_path) as opened:
        opened.say(HOME, facts=[fact(HOME)])
        yield opened


def settle(world):
    """Settle all pairs on this thread, to know when that has ended."""
    arbitration = Arbitration(StepContext(world.tenant, None, world.extractor, ConsolidationState()))
    while arbitration.settle_batch():
        pass


def undo_verdict(world):
    (proposal,) = world.proposals("verdict")
    world.write(Undo(position=proposal.born))


@pytest.mark.slow
def test_verdict_is_one_record_that_can_be_undone_for_good(world):
    world.say(MOVE, **REPLIES[MOVE])
    (proposal,) = world.proposals("verdict")
    assert (world.fact_texts(), proposal.properties["decision"]) == ([GRAZ], "accepted")
    assert REASON in [getattr(event, "reason", "") for event in world.tenant.record(proposal.born).events]
    undo_verdict(world)
    world.pair_verdict = {"verdict": "replaces"}
    backfill_facts(world.tenant, max_model_calls=5)
    settle(world)
    assert world.fact_texts() == [GRAZ, PORTO]


@pytest.mark.parametrize("message", [MOVE, LEAVING])
@pytest.mark.parametrize("command", [EraseItem, RetireItem])
@pytest.mark.parametrize("kind", ["Event", "Memory"])
@pytest.mark.slow
def test_fact_continues_without_the_message_that_ended_it(world, message, command, kind):
    world.say(message, **REPLIES[message])
    assert PORTO not in world.fact_texts()
    world.write(command(id=world.items_of_kind(kind)[-1].id))
    assert (world.fact_texts(), world.proposals("verdict")) == ([PORTO], [])


@pytest.mark.parametrize("number", [0, 1])
@pytest.mark.slow
def test_reason_is_erased_with_either_message(world, number):
    world.say(MOVE, **REPLIES[MOVE])
    assert find_in_files(world.directory, "decamped")
    world.write(EraseItem(id=world.items_of_kind("Event")[number].id))
    assert world.tenant.wait_until_purged()
    assert not find_in_files(world.directory, "decamped")


@pytest.mark.parametrize("number", [1, 2])
@pytest.mark.parametrize("command", [EraseItem, RetireItem])
@pytest.mark.slow
def test_fact_needs_each_of_its_quotations(world, number, command):
    texts = "Norvik makes kilns.", "I work there."
    world.say(*texts, facts=[fact(texts[1], other_quotes=texts[:1], predicate="works_at", object="Norvik")])
    assert len(world.fact_texts()) == 2
    world.write(command(id=world.items_of_kind("Event")[number].id))
    assert world.fact_texts() == [PORTO]


@pytest.mark.slow
def test_fact_can_end_and_return_within_one_reply(world):
    back = "I am back in Porto."
    facts = [*REPLIES[MOVE]["facts"], fact(back, id="n2", is_new=True)]
    world.say(MOVE, back, facts=facts, verdicts=[verdict(MOVE), verdict(back, old="n1", new="n2")])
    assert world.fact_texts() == [PORTO]


@pytest.mark.parametrize(("decision", "texts"), [(AcceptProposal, [GRAZ]), (RejectProposal, [GRAZ, PORTO])])
@pytest.mark.slow
def test_setting_makes_verdicts_proposals(world, decision, texts):
    world.use_model(verdicts="propose")
    world.say(MOVE, **REPLIES[MOVE])
    settle(world)
    assert (world.fact_texts(), world.links(OUTDATED)) == ([GRAZ, PORTO], [(PORTO, MOVE)])
    (proposal,) = world.items_of_kind("Proposal")
    world.write(decision(id=proposal.id))
    assert (world.fact_texts(), world.links(OUTDATED)) == (texts, [])


@pytest.mark.slow
def test_duplicate_becomes_a_source(world):
    text, wording = "Porto is my home.", "Ada's home is Porto."
    world.say(
        text, facts=[fact(text, id="n1", predicate="has_home", text=wording)], verdicts=[verdict(text, "same_as")]
    )
    assert world.fact_texts() == [PORTO]
    (kept,) = world.items_of_kind("Fact")
    assert len(world.read(lambda view: view.sources([kept.root]))[kept.root]) == 2
    undo_verdict(world)
    assert world.fact_texts() == [PORTO, wording]


@pytest.mark.parametrize("name", ["Porto City", "Oporto"])
@pytest.mark.slow
def test_entities_are_merged(world, name):
    """Names without a common word take a second call."""
    text = f"I like {name}."
    world.pair_verdict = {"verdict": "same_as"}
    world.say(
        text, facts=[fact(text, predicate="likes", object=name)], verdicts=[verdict(text, "same_as", "Porto", name)]
    )
    wait_until(lambda: world.proposals("verdict"))
    assert {target for _, target in world.links("OBJECT")} == {"Porto"}
    undo_verdict(world)
    assert {target for _, target in world.links("OBJECT")} == {"Porto", name}


def test_merge_keeps_the_speaker_and_the_wording(world):
    text, wording = "I am Ada Byron and like tea.", "Ada Byron likes tea."
    facts = [fact(text, subject="Ada Byron", predicate="likes", object="tea", text=wording)]
    world.say(text, facts=facts, verdicts=[verdict(text, "same_as", "Ada Byron", "Ada")])
    assert world.links("SUBJECT") == [(PORTO, "Ada"), (wording, "Ada")]


def test_forgotten_message_is_not_read_again(world):
    world.say(LEAVING)
    world.write(RetireItem(id=world.items_of_kind("Memory")[-1].id))
    backfill_facts(world.tenant, max_model_calls=5)
    assert LEAVING not in str(world.documents[-1])


@pytest.mark.slow
def test_nothing_crosses_owners(world):
    (porto,) = world.items_of_kind("Fact")
    entity = next(each for each in world.items_of_kind("Entity") if each.properties["name"] == "Porto")
    verdicts = [verdict(MOVE, old="k1"), verdict(MOVE, old=porto.id), verdict(MOVE, "same_as", entity.id, "Graz")]
    world.say(MOVE, principal=BO, facts=REPLIES[MOVE]["facts"], verdicts=verdicts)
    assert "Porto" not in str(world.documents[-1])
    assert (world.fact_texts(), world.items_of_kind("Proposal")) == ([GRAZ, PORTO], [])
    merge = SupersedeItem(id=porto.id, by=world.items_of_kind("Fact", BO)[0].id, is_duplicate=True)
    assert world.tenant.write_sync(merge, ADMIN).problems[0].code == "INVALID_VALUE"


def test_doubtful_fact_is_proposed_and_its_rival_possibly_outdated(world):
    text = "Guess who lives in Graz now?"
    world.pair_verdict = {"verdict": "unsure"}
    world.say(text, facts=[fact(text, object="Graz")], passages=[{"quote": text, "event": 1, "source": "fiction"}])
    settle(world)
    assert (world.fact_texts(), world.links(OUTDATED)) == ([PORTO], [(PORTO, text)])
    (proposal,) = world.proposals("doubtful_fact")
    world.write(AcceptProposal(id=proposal.id))
    assert world.fact_texts() == [GRAZ]


@pytest.mark.slow
def test_nonsense_changes_no_fact(world):
    """The facts are replies of a small model."""
    texts = "What time is it in Tokyo?", "If I won the lottery I would buy a boat.", "Ich wohne in Graz."
    facts = [
        fact(texts[0], id="n1", predicate="prefers", object="Tokyo", text="It's 08:33 in Tokyo."),
        fact(texts[1], id="n2", predicate="decides", object=""),
        fact(texts[2], id="n3", subject="Graz", object=""),
    ]
    verdicts = [
        *(verdict(text, new=f"n{number}") for number, text in enumerate(texts, 1)),
        verdict("I left Porto.", "ends", new=None),
        verdict(texts[2], "delete"),
        verdict(texts[2], old="k99"),
        verdict(texts[2], new=PORTO),
        verdict(texts[2], "same_as", "Ada", "Porto"),
    ]
    world.say(*texts, facts=facts, verdicts=verdicts)
    settle(world)
    assert world.fact_texts() == [PORTO]
    assert not any(each.properties.get("decision") for each in world.items_of_kind("Proposal"))


@pytest.mark.parametrize(
    ("reply", "texts", "is_in_doubt"),
    [
        ({"verdict": "ends"}, [], False),
        ({"verdict": "both_hold"}, [ALLERGY], False),
        ({"verdict": "unsure"}, [ALLERGY], True),
        ({"verdict": "ends", "quote": "I left."}, [ALLERGY], True),
        ({"verdict": "ends", "pair": 7}, [ALLERGY], True),
        ({"verdict": None}, [ALLERGY], True),
    ],
)
@pytest.mark.slow
def test_ending_of_a_condition_without_a_shared_word_takes_a_second_call(world, reply, texts, is_in_doubt):
    text, world.pair_verdict = "I have outgrown it.", reply
    world.write(RetireItem(id=world.items_of_kind("Fact")[0].id))
    world.say(ALLERGY, facts=[fact(ALLERGY, predicate="allergic_to", object="nuts", object_type=None, text=ALLERGY)])
    world.say(text, verdicts=[verdict(text, "ends", ALLERGY, new=None)])
    settle(world)
    assert (world.fact_texts(), bool(world.links(OUTDATED))) == (texts, is_in_doubt)
    if not is_in_doubt:
        undo_verdict(world)
        settle(world)
        assert world.links(OUTDATED) == [(ALLERGY, text)]


@pytest.mark.parametrize(("kind", "count"), [("replaces", 1), ("both_hold", 2)])
@pytest.mark.slow
def test_doubts_of_rules_are_settled_for_each_owner(world, kind, count):
    world.extractor = RuleFactExtractor()
    world.reopen()
    for principal in (ADA, BO):
        for text in ("I live in Linz.", "I live in Austria."):
            world.record(text, principal=principal, stream="rules")
            world.memory_texts()
    world.pair_verdict = {"verdict": kind}
    world.use_model()
    settle(world)
    assert not any("pairs" in data for data in world.documents)
    world.reply = {"facts": [fact("No message says this.")]}  # A valid reading would end the doubts itself.
    backfill_facts(world.tenant, max_model_calls=10)
    wait_until(lambda: len(world.proposals("verdict")) == 2)
    assert [len(data["pairs"]) for data in world.documents if "pairs" in data] == [1, 1]
    assert len(world.items_of_kind("Fact", BO)) == count
    assert (world.proposals("contradiction"), world.links(OUTDATED)) == ([], [])


def test_proposal_of_a_person_is_left_to_people(world):
    world.say(MOVE, facts=[fact(MOVE, predicate="likes", object="Graz")])
    old, new = world.items_of_kind("Fact")
    world.write(
        Propose(text="?", command="SupersedeItem", input={"id": old.id, "by": new.id}, category="contradiction")
    )
    settle(world)
    assert not any("pairs" in data for data in world.documents)


@pytest.mark.slow
def test_known_facts_are_chosen_by_similarity_too(world):
    world.embedder = HashEmbedder()
    world.use_model(request_characters=10_000)
    text, wording = "Every morning on the river I row.", "Ada rows."
    world.say(text, facts=[fact(text, predicate="rows", object="", text=wording)])
    texts = [f"I own coin {number}." for number in range(MAX_KNOWN_FACTS + 5)]
    world.say(*texts, facts=[fact(each, predicate="has", object=each[6:-1], object_type=None) for each in texts])
    assert world.tenant.wait_for_stores(MAX_SECONDS)
    world.say("No more river every morning.")
    known = [each["text"] for each in world.documents[-1]["known"]]
    assert (len(known), wording in known) == (MAX_KNOWN_FACTS, True)


def move_until_killed(directory, command):
    """Run in a process that is killed as soon as a record of this command is durable."""
    with open_scripted_world(Path(directory)) as world:

        def kill_after_record(frame, event, argument):
            if frame.f_code.co_name == "_on_commit" and any(it.command == command for it in frame.f_locals["records"]):
                os.kill(os.getpid(), signal.SIGKILL)

        threading.setprofile(kill_after_record)
        world.reopen()
        world.say(MOVE, **REPLIES[MOVE])


@pytest.mark.slow
@pytest.mark.parametrize("command", ["RememberFact", "Curate"])
def test_kill_neither_loses_nor_repeats_a_verdict(world, command):
    world.tenant.close()
    program = "import sys, tests.stores.llm.test_verdicts as test; test.move_until_killed(*sys.argv[1:])"
    process = subprocess.run(
        [sys.executable, "-c", program, world.directory, command], check=False, timeout=MAX_SECONDS
    )
    assert process.returncode == -signal.SIGKILL
    world.reply = REPLIES[MOVE]
    world.tenant = world.open_tenant()
    world.wait_for_facts()
    assert world.fact_texts() == [GRAZ]
    assert [each.properties["decision"] for each in world.items_of_kind("Proposal")] == ["accepted"]


@pytest.mark.parametrize("is_one_call", [True, False])
def test_fact_is_replaced_by_one_that_differs_only_in_its_text(world, is_one_call):
    old, new = texts = "Ada plays chess on Mondays.", "Ada plays chess on Fridays."
    facts = [fact(text, id=text, predicate="plays", object="chess", object_type=None, text=text) for text in texts]
    verdicts = [verdict(new, old=old, new=new)]
    if is_one_call:
        world.say(old, new, facts=facts, verdicts=verdicts)
    else:
        world.say(old, facts=facts[:1])
        world.say(new, facts=facts[1:], verdicts=verdicts)
    assert world.fact_texts() == [PORTO, new]
