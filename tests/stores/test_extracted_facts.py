"""The facts that consolidation finds in events, the runs that record how, and the search for missing facts."""

import time
from collections.abc import Collection, Iterator, Mapping, Sequence
from datetime import datetime, timedelta
from pathlib import Path

import pytest

from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.revision.backfill import Backfill, backfill_facts
from engine.model.catalog_commands import DeclareProperty
from engine.model.commands import EraseItem, EventInput, RecordEvents, RetireItem, ReviseItem
from engine.model.state import ItemState
from engine.runtime.refusals import unwrap
from engine.text.fact_extractor import Extraction, ModelUsage
from engine.text.rule_extractor import RuleFactExtractor
from memql.catalog.predicates import PREDICATES, Predicate
from memql.errors import Refusal, unavailable
from memql.types.values import FOREVER, instant, micros
from tests.harness.files import find_in_files
from tests.harness.hash_embedder import HashEmbedder
from tests.harness.worlds.consolidation import ADA, ADMIN, NOON, World


@pytest.fixture
def world(tmp_path: Path) -> Iterator[World]:
    new_world = World(tmp_path, HashEmbedder())
    yield new_world
    new_world.tenant.close()


def say(world: World, *lines: str, at: datetime = NOON, stream: str = "talk") -> list[str]:
    """Record lines such as "Ada: I live in Porto." as one command, and return the ids of the events."""
    events = []
    for line in lines:
        author, _, content = line.partition(": ")
        events.append(EventInput(content=content, author=author, role="user", occurred_at=at))
    receipt = world.tenant.write_sync(RecordEvents(stream=stream, events=tuple(events)), ADA)
    assert not isinstance(receipt, Refusal), receipt
    return list(receipt.ids)


def current_facts(world: World) -> list[ItemState]:
    """Return all facts that aren't retired, whenever they are valid."""
    items = world.tenant.read_sync(
        lambda view: view.page(["Fact"], limit=1_000), ADMIN, ReadOptions(valid_at=None, wait_for_memories=True)
    )
    assert isinstance(items, list), items
    return items


def texts(world: World) -> list[str]:
    """Return the facts as texts; those that have ended in parentheses."""
    facts = sorted(current_facts(world), key=lambda fact: (fact.valid_from, str(fact.properties["text"])))
    return [
        str(fact.properties["text"]) if fact.valid_to == FOREVER else f"({fact.properties['text']})" for fact in facts
    ]


def read_ends(world: World) -> dict[str, int | None]:
    """Return the states that facts tell, with the days after `NOON` at which they end."""
    return {
        str(fact.properties["text"]): None if fact.valid_to == FOREVER else (instant(fact.valid_to) - NOON).days
        for fact in current_facts(world)
        if fact.properties["predicate"] in ("lives_in", "has")
    }


def read_counts(world: World, run: ItemState) -> dict[str, float]:
    """Return the counts of a run of consolidation."""
    return dict(world.read(lambda view: view.state_values(run.root)))


def backfill_all(world: World, *, dry_run: bool = False) -> list[str]:
    """Search all events for missing facts, and return their texts."""
    fact_texts: list[str] = []
    result = Backfill(0, 1, None, ())
    while result.remaining_count:
        result = backfill_facts(world.tenant, result.last_event, max_model_calls=0, dry_run=dry_run)
        fact_texts += [str(command.text) for _, command in result.facts]
    return fact_texts


# What becomes a fact


def test_a_fact_leads_to_its_subject_and_to_the_sentence_that_tells_it(world: World) -> None:
    (event,) = say(world, "Ada: It rained. I live in Porto with Mina.")
    (fact,) = current_facts(world)
    assert (fact.properties["predicate"], fact.properties["object"]) == ("lives_in", "Porto")
    assert (fact.owner, fact.domain, fact.valid_from) == ("usr_ada", "user", micros(NOON))
    assert world.links("SUBJECT") == [("Ada lives in Porto", "Ada")]
    assert world.links("OBJECT") == [("Ada lives in Porto", "Porto")]

    def source(view: ReadView) -> tuple[str, str]:
        steps = unwrap(view.expand([fact.root], "out", ["DERIVED_FROM"]))
        (relation,) = view.relations(steps.rows.tolist())
        (item,) = view.last_known_items([relation.target])
        start, end = relation.properties["start"], relation.properties["end"]
        assert isinstance(start, int)
        assert isinstance(end, int)
        return item.id, str(item.properties["content"])[start:end]

    assert world.read(source) == (event, "I live in Porto with Mina.")


def test_a_conversation_tells_whom_words_mean(world: World) -> None:
    """ "You" is the other author, "she" the last person, and a name at the start of a sentence one that is known."""
    say(
        world,
        "Ada: You're allergic to peanuts, right? My sister Mina lives in Rome.",
        "Tom: She has a dog.",
        "Ada: Tom, you're allergic to peanuts.",
        "Tom: Mina works at Kestrel Labs.",
    )
    assert texts(world) == [
        "Ada's sister: Mina",
        "Mina has dog",
        "Mina lives in Rome",
        "Mina works at Kestrel Labs",
        "Tom is allergic to peanuts",
    ]


def test_people_without_names_have_facts_too(world: World) -> None:
    """An author such as `user` names nobody, and neither does "my sister"."""
    say(world, "user: I live in Porto.", "Ada: My sister lives in Rome.", "Ada: Does Tom live in Braga?")
    assert world.links("SUBJECT") == [
        ("The user lives in Porto", "the user"),
        ("Ada's sister lives in Rome", "Ada's sister"),
    ]


def test_times_of_facts_and_memories(world: World) -> None:
    """A state is valid as long as the text says, and an event has happened at the time that it names."""
    say(
        world,
        "Ada: I've lived in Porto since 2019.",
        "Ada: I adopted a cat on 3 March 2026.",
        "Ada: I lived in Rome in 2015.",
        "Ada: I used to live in Oslo.",
        "Tom: I saw it on Monday and on Friday.",
    )
    day = datetime.fromisoformat
    assert texts(world) == ["(Ada lives in Rome)", "Ada lives in Porto", "Ada adopts cat"]
    rome, porto, cat = sorted(current_facts(world), key=lambda fact: fact.valid_from)
    assert (rome.valid_from, rome.valid_to) == tuple(micros(day(f"{y}-01-01T00:00Z")) for y in (2015, 2016))
    assert porto.valid_from == micros(day("2019-01-01T00:00Z"))
    happened = {"happened_from": day("2026-03-03T00:00Z"), "happened_to": day("2026-03-04T00:00Z")}
    assert happened.items() <= cat.properties.items()
    times = {str(item.properties["text"]): "happened_from" in item.properties for item in world.items_of_kind("Memory")}
    assert [text for text, has_time in times.items() if has_time] == [
        "I adopted a cat on 3 March 2026.",
        "I lived in Rome in 2015.",
    ]


def test_new_facts_end_earlier_ones(world: World) -> None:
    say(world, "Ada: I live in Porto.")
    say(world, "Ada: I live in Lisbon. I mean, I live in Braga.", at=NOON + timedelta(days=9))
    assert texts(world) == ["(Ada lives in Porto)", "Ada lives in Braga"]


CHANGES = [
    (("I live in Porto.",), "I moved to Lisbon last week.", ["lives in Lisbon", "moves to Lisbon"]),
    (("I live in Porto.",), "We relocated to Lisbon.", ["lives in Lisbon", "moves to Lisbon"]),
    (("I live in Porto.",), "I moved to Slack.", ["lives in Porto"]),
    (("I live in Porto.",), "> I moved to Lisbon.\n\nNice!", ["lives in Porto"]),
    (("I live in Porto.",), "I've lived in Rome.", ["lives in Porto"]),
    (("I live in Porto.",), "I moved to Lisbon when I was six.", ["lives in Porto", "moves to Lisbon"]),
    (("I work at Acme.",), "I left Acme and joined Initech.", ["joins Initech", "leaves Acme", "works at Initech"]),
    (("I work at Acme.",), "I now work at Initech.", ["works at Initech"]),
    (("I work at Acme.",), "I left Acme at 5pm.", ["leaves Acme", "works at Acme"]),
    (("I work at Acme.",), "I left Rome on Monday.", ["leaves Rome", "works at Acme"]),
    (("I work at Acme.",), "I left Acme a review.", ["works at Acme"]),
    (("I work at Acme.",), "I was fired up, and I'm working at Bosch today.", ["works at Acme"]),
    (("I work at Acme.",), "Tom told me: I quit my job.", ["works at Acme"]),
    (("I work at Acme.",), "I quit my job after ten years.", ["quits their job"]),
    (("I'm vegetarian.",), "I'm no longer vegetarian.", ["isn't vegetarian"]),
    (("I have a red car.", "I have a bike."), "I sold my car.", ["has bike", "sells my car"]),
    (("I have a red car.", "I have a blue car."), "I sold my car.", ["has blue car", "has red car", "sells my car"]),
    (("My husband is Tom.", "I'm married."), "Tom and I got divorced.", ["gets divorced"]),
    (("We have a boat.",), "We sold our boat.", ["sells our boat"]),
    (("We have a boat.",), "We don't have a boat today.", ["has boat"]),
    (("We have a boat.",), "We gave our boat away.", ["gives away our boat"]),
    (("I have a gym membership.",), "I cancelled my gym membership.", ["cancels my gym membership"]),
    (("I play tennis.",), "I stopped playing tennis.", ["stops playing tennis"]),
    (("My boyfriend is Sam.",), "We broke up in March.", ["breaks up"]),
]


@pytest.mark.parametrize(("before", "change", "after"), CHANGES)
@pytest.mark.slow
def test_events_end_what_was_true_before(
    world: World, before: Sequence[str], change: str, after: Sequence[str]
) -> None:
    """Only if it is clear which fact they end."""
    say(world, *(f"Ada: {text}" for text in before))
    say(world, f"Ada: {change}", at=NOON + timedelta(days=40))
    assert sorted(text for text in texts(world) if text.startswith("Ada ")) == [f"Ada {text}" for text in after]


def test_a_change_is_certain_at_the_end_of_its_time(world: World) -> None:
    """Ada said in the same month that she lived in Porto. What she moved to before doesn't end that."""
    say(world, "Ada: I live in Porto.")
    say(world, "Ada: I moved to Lisbon last month.", "Ada: I moved to Rome in 2019.", at=NOON + timedelta(days=30))
    homes = [fact for fact in current_facts(world) if fact.properties["predicate"] == "lives_in"]
    ends = {str(fact.properties["object"]): fact.valid_to for fact in homes}
    (lisbon,) = (fact for fact in homes if fact.properties["object"] == "Lisbon")
    assert ends == {"Porto": lisbon.valid_from, "Lisbon": FOREVER, "Rome": micros(NOON)}


@pytest.mark.slow
def test_erasing_an_event_erases_its_facts(world: World) -> None:
    """A fact that another event tells as well stays."""
    first, _ = say(world, "Ada: I live in Porto and I love jazz.", "Ada: As I said, I live in Porto.")
    assert texts(world) == ["Ada likes jazz", "Ada lives in Porto"]
    world.write(EraseItem(id=first), ADMIN)
    assert texts(world) == ["Ada lives in Porto"]
    assert world.tenant.wait_until_purged()
    assert find_in_files(world.directory, "jazz") == []


@pytest.mark.slow
def test_facts_that_an_erased_event_has_ended_continue(world: World) -> None:
    """Until the next fact that contradicts them. Nothing tells when Ada moved to Lisbon."""
    say(world, "Ada: I live in Porto. I have a boat.")
    move, sale, _ = (
        say(world, f"Ada: {text}", at=NOON + timedelta(days=day))[0]
        for day, text in ((10, "I moved to Lisbon."), (20, "I sold my boat."), (30, "I moved to Rome."))
    )
    homes = {"Ada lives in Porto": 10, "Ada lives in Lisbon": 30, "Ada lives in Rome": None, "Ada has boat": 20}
    assert read_ends(world) == homes
    for event in (move, sale):
        world.write(EraseItem(id=event))
    assert read_ends(world) == {"Ada lives in Porto": 30, "Ada lives in Rome": None, "Ada has boat": None}


# Again


@pytest.mark.slow
def test_consolidating_twice_is_the_same_as_once(world: World) -> None:
    """Also if an event contradicts itself, and if somebody has changed the facts."""
    say(world, "Ada: I live in Porto. I mean, I live in Lisbon.", "Ada: I love jazz and I hate rain.")
    facts = {str(fact.properties["text"]): fact.id for fact in current_facts(world)}
    world.write(ReviseItem(id=facts["Ada likes jazz"], set={"object": "free jazz", "text": "Ada likes free jazz"}))
    world.write(RetireItem(id=facts["Ada dislikes rain"]))
    expected = texts(world)
    assert expected == ["Ada likes free jazz", "Ada lives in Lisbon"]
    assert backfill_all(world) == []
    world.reopen()
    assert backfill_all(world) == []
    assert texts(world) == expected


def test_missing_facts_are_found_by_hand(tmp_path: Path) -> None:
    """For example, if the version that consolidated the events found none. A dry run writes nothing."""
    world = World(tmp_path, HashEmbedder(), facts_per_event=0, consolidation_events=2)
    say(world, *(f"Ada: I live in {place}." for place in ("Porto", "Lisbon")), "Ada: ok", "Ada: I love jazz.")
    assert texts(world) == []
    world.limits = world.limits.model_copy(update={"facts_per_event": 64})
    world.reopen()
    position = world.tenant.position
    expected = ["Ada lives in Porto", "Ada lives in Lisbon", "Ada likes jazz"]
    assert backfill_all(world, dry_run=True) == expected
    assert world.tenant.position == position
    assert backfill_all(world) == expected
    assert texts(world) == ["Ada likes jazz", "Ada lives in Lisbon"]
    assert len(world.memory_texts()) == 3
    world.tenant.close()


class BusyExtractor:
    """Uses a model that is overloaded at first, as a language model may be."""

    method = "busy 1"
    is_slow = True

    def __init__(self) -> None:
        self.calls = 0

    def extract(
        self,
        events: Sequence[ItemState],
        new_events: Collection[str],
        names: Collection[str],
        predicates: Mapping[str, Predicate] = PREDICATES,
        messages=None,
    ) -> Extraction | Refusal:
        self.calls += 1
        if self.calls == 1:
            return unavailable("MODEL_OVERLOADED", "the model is overloaded", "wait")
        extraction = RuleFactExtractor().extract(events, new_events, names)
        return Extraction(extraction.facts, ModelUsage(1, 100, 10))

    def limit_calls(self, max_calls: int) -> BusyExtractor:
        return self


@pytest.mark.slow
def test_facts_follow_the_memories_if_the_extractor_is_slow(world: World) -> None:
    """Events become memories at once. Nothing is lost, and nothing is written twice."""
    extractor = BusyExtractor()
    world.tenant.close()
    world.extractor = extractor
    world.tenant = world.open_tenant()
    say(world, "Ada: I live in Porto.")
    assert world.memory_texts() == ["I live in Porto."]
    for place in ("Porto", "Lisbon"):
        expected_text = f"Ada lives in {place}"
        while expected_text not in texts(world):
            time.sleep(0.05)
        world.reopen()
        if place == "Porto":
            say(world, "Ada: I live in Lisbon.")
    assert world.memory_texts() == ["I live in Porto.", "I live in Lisbon."]
    (run,) = world.items_of_kind("ConsolidationRun")
    counts = read_counts(world, run)
    assert run.properties["method"] == "busy 1"
    assert counts == {
        "run_events": 2, "run_memories": 2, "run_facts": 2,
        "run_model_calls": 2, "run_input_tokens": 200, "run_output_tokens": 20,
    }  # fmt: skip


# Runs


@pytest.mark.slow
def test_a_run_starts_when_the_settings_change(world: World) -> None:
    """Not with each message, nor when the tenant is opened again."""
    for place in ("Porto", "Lisbon"):
        say(world, f"Ada: I live in {place}.", "Ada: ok")
        assert texts(world)
    world.reopen()
    say(world, "Ada: I love jazz.")
    assert len(world.items_of_kind("ConsolidationRun")) == 1
    world.embedder = None
    world.reopen()
    say(world, "Ada: I love tea.")
    runs = world.items_of_kind("ConsolidationRun")
    assert [run.properties["embedder"] for run in runs] == ["word-hashes", "none"]
    counts = [read_counts(world, run) for run in runs]
    assert counts == [
        {"run_events": 5, "run_memories": 3, "run_facts": 3},
        {"run_events": 1, "run_memories": 1, "run_facts": 1},
    ]


def test_a_tenants_own_declarations_cost_no_facts(world: World) -> None:
    """Release 0.1.0 had none of these properties, so its programs may declare them with any type."""
    for kind, name in (("Fact", "tense"), ("Fact", "ends"), ("DERIVED_FROM", "asserted_at")):
        unwrap(world.tenant.write_sync(DeclareProperty(kind=kind, name=name, type="integer"), ADMIN))
    say(world, "Ada: I work at Acme.")
    say(world, "Ada: I left Acme.", at=NOON + timedelta(days=9))
    assert texts(world) == ["(Ada works at Acme)", "Ada leaves Acme"]
    assert not any(fact.properties.keys() & {"tense", "ends"} for fact in current_facts(world))
