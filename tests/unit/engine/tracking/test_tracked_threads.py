"""Threads from short chats, with the default embedder and without one. The sentences are model-written."""

import math
from collections import Counter

import pytest

from engine.database.projections.texts.terms import tokenize
from engine.memory.tracking.threads.tracker import extend_threads, may_concern_threads
from tests.harness.minilm_model import needs_model
from tests.harness.tracked_chats import WITHOUT_EMBEDDER, load_phrase_model, read_turns

SPEECH = """
# 2026-06-01
Hello!
I'm writing a speech for Marta's retirement.
It opens with the flooded archive story, then her years in Gdansk, then the pottery kiln.
Seven minutes at most, with a slideshow behind me.
What is the capital of Peru?
# 2026-06-02
I spent £4 on coffee today.
# 2026-06-03
Marta's speech again: drop the flooded archive story.
Add the night she drove the snowplough.
Thanks, that's all!
"""
SPEECH_SOURCES = [
    "I'm writing a speech for Marta's retirement.",
    "It opens with the flooded archive story, then her years in Gdansk, then the pottery kiln.",
    "Seven minutes at most, with a slideshow behind me.",
    "Marta's speech again: drop the flooded archive story.",
    "Add the night she drove the snowplough.",
]
PROPOSALS = """
# 2026-06-01
I have a new proposal, "Quiet Harbour Dredging Survey".
The budget is 40,000 euros, and the partners are the port authority and the fishing cooperative.
It delivers sonar maps and sediment samples.
# 2026-06-02
I have a new proposal, "Upland Orchard Frost Sensors".
The budget is 25,000 euros, and the partners are the county authority and the growers' cooperative.
It delivers sensor masts and frost maps.
# 2026-06-03
In the proposal "Upland Orchard Frost Sensors", change the budget to 30,000 euros.
# 2026-06-04
Open the proposal "Quiet Harbour Dredging Survey".
Remove "sediment samples".
"""
TERSE = """
# 2026-06-01
thinking of taking dad to Orkney after harvest. 3 to 9 october
ferry from Scrabster, a hostel in Stromness, want to see skara brae and the italian chapel
how cold does it get
and an afternoon on Hoy if its dry
# 2026-06-02
need to write to the landlord about the damp in the box room, mould on the skirting and the sill
mention the dehumidifier we bought
and say we'll withhold rent
# 2026-06-03
to do: descale the kettle, post the lease, pump the tyres, return the drill, ring the optician
also have to sweep the chimney and bleed the radiators
# 2026-06-05
paid 4.20 for a pasty
orkney again. dad hates hostels so a cottage in Kirkwall instead
he wants the distillery tour
# 2026-06-06
landlord letter. lose the withhold rent part
add that the sill has rotted through
# 2026-06-07
descaled the kettle and returned the drill
"""


class ListArchive:
    """Ranks by the rarity of the shared terms."""

    def __init__(self, turns):
        self._terms = {turn: set(tokenize(turn.text.text)) for turn in turns}
        self._counts = Counter(term for terms in self._terms.values() for term in terms)

    def search(self, words, before, limit):
        wanted = set(tokenize(words))
        shared = {turn: wanted & terms for turn, terms in self._terms.items() if turn.order < before.order}
        hits = [turn for turn in shared if shared[turn]]
        return sorted(hits, key=lambda turn: -math.fsum(1 / self._counts[term] for term in shared[turn]))[:limit]

    def read_conversation(self, turn):
        return [each for each in self._terms if each.conversation == turn.conversation]


@pytest.fixture(params=[pytest.param(True, marks=needs_model), False], ids=["embedder", "words"])
def model(request):
    return load_phrase_model() if request.param else WITHOUT_EMBEDDER


def track(script, model):
    """Return the sources by title, which must be the same message by message as all at once."""
    turns = read_turns(script, model)
    gated, archive, live = [turn for turn in turns if may_concern_threads(turn, model)], ListArchive(turns), []
    for turn in gated:
        live = extend_threads(live, [turn], archive)
    assert live == extend_threads([], gated, archive)
    return {thread.title: [source.text for source in thread.sources] for thread in live}


def test_a_matter_that_is_taken_up_again_is_a_thread(model):
    assert track(SPEECH, model) == {"Marta's speech": SPEECH_SOURCES}


def test_one_conversation_is_no_thread(model):
    assert track(SPEECH.replace("# 2026-06-02", "").replace("# 2026-06-03", ""), model) == {}


def test_a_rare_word_continues_a_thread(model):
    (sources,) = track(f"{SPEECH}# 2026-06-09\nscrap the slideshow", model).values()
    assert sources == [*SPEECH_SOURCES, "scrap the slideshow"]


@pytest.mark.parametrize(
    "text",
    ["How hot does a pottery kiln get?", "Remove the slideshow from my to-do list.", "Cancel the milk delivery."],
)
def test_other_talk_does_not_continue_a_thread(model, text):
    assert list(track(f"{SPEECH}# 2026-06-09\n{text}", model).values()) == [SPEECH_SOURCES]


def test_two_matters_of_one_sort_stay_apart(model):
    lines = [line for line in PROPOSALS.splitlines() if line and not line.startswith("#")]
    assert track(PROPOSALS, model) == {
        "Upland Orchard Frost Sensors": lines[3:7],
        "Quiet Harbour Dredging Survey": lines[:3] + lines[7:],
    }


@needs_model
def test_a_word_or_two_name_a_matter_and_a_list_of_chores_is_none():
    lines = [line for line in TERSE.splitlines() if line and not line.startswith("#")]
    assert track(TERSE, load_phrase_model()) == {
        "orkney": [*lines[:2], lines[3], *lines[10:12]],
        "landlord letter": [*lines[4:7], *lines[12:14]],
    }


@pytest.mark.parametrize("text", ["Good morning!", "Why is the sky blue?", "I swam 30 lengths.", "删除第二段。"])
def test_most_messages_do_not_pass_the_gate(model, text):
    assert not may_concern_threads(read_turns(text, model)[0], model)


@pytest.mark.parametrize("piece", ["the the ", "'a ", "remove “", "预算"])
def test_a_huge_message_changes_nothing(piece):
    script = f"{SPEECH}# 2026-06-09\nchange the plan {piece * (100_000 // len(piece))}"
    assert list(track(script, WITHOUT_EMBEDDER).values()) == [SPEECH_SOURCES]
