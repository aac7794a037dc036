"""The order in which a language model reads, by every route, and what is counted as unread. The model is scripted."""

import json
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

import pytest

from engine.memory.lifecycle.insights.groups import GroupKey
from engine.memory.lifecycle.insights.updater import InsightUpdater
from engine.memory.lifecycle.reading_progress import find_waiting_ranges
from engine.memory.lifecycle.revision.backfill import backfill_facts
from engine.memory.llm.language_model import LanguageModel
from engine.memory.llm.model_extractor import ModelFactExtractor
from engine.model.commands import EraseItem, EventInput, RecordEvents, RetireItem
from engine.model.principal import Principal
from engine.runtime.clock import SystemClock
from engine.runtime.refusals import RefusedError
from engine.text.rule_extractor import RuleFactExtractor
from tests.harness.chat_api import OPTIONS, chat_response, fact_of_event, read_data
from tests.harness.embedding_api import serve_api, status_response
from tests.harness.summarized_chat import SUMMARY, TALK
from tests.harness.waiting import MAX_SECONDS, wait_until
from tests.harness.worlds.consolidation import ADA, BO, NOON, World

pytestmark = pytest.mark.slow

MOVES = [("a", "Porto"), ("b", "Graz"), ("a", "Linz"), ("c", "Riga"), ("b", "Oslo")]
PLACES = [place for _, place in MOVES]
USERS = [Principal(f"usr_{number}") for number in range(8)]


class ReadingWorld(World):
    """Its model finds that Ada lives in the last word of each event, with a predicate that the rules lack.
    `fails` runs before each reply, and may also block."""

    def __init__(self, directory):
        super().__init__(directory, None, theme_quiet_ms=3_600_000)
        self.api, self.answered, self.fails = None, [], lambda data: False

    def use_model(self, fallback=None, **options):
        model = LanguageModel(replace(OPTIONS, base_url=self.api.url, attempts=1, **options), SystemClock())
        self.extractor = ModelFactExtractor(model, SystemClock(), fallback=fallback)
        self.reopen()

    def respond(self, handler):
        if self.fails(data := read_data(handler.recorded_request)):
            return status_response(503)(handler)
        self.answered.append(data)
        facts = {"facts": [fact_of_event(event, predicate="resides_in") for event in data.get("events", ())]}
        return chat_response(SUMMARY if "messages" in data else {"verdicts": []} if "pairs" in data else facts)(handler)

    def move(self, moves, principal=ADA, domain="user"):
        for stream, place in moves:
            events = (EventInput(content=f"I live in {place}.", author="Ada"),)
            self.write(RecordEvents(stream=f"{principal.id} {stream}", events=events, domain=domain), principal)
        self.memory_texts()

    def list_read_places(self):
        return [event["text"].split()[-1][:-1] for data in self.answered for event in data.get("events", ())]

    def wait_for_model(self):
        wait_until(lambda: not find_waiting_ranges(self.tenant.columns))

    def backfill(self, after=None, max_model_calls=100, **options):
        return backfill_facts(self.tenant, after, max_model_calls=max_model_calls, **options)

    @property
    def worker(self):
        return self.tenant.fact_worker


@pytest.fixture
def world(tmp_path):
    opened = ReadingWorld(tmp_path)
    with serve_api(opened.respond) as opened.api:
        yield opened
        opened.tenant.close()


@pytest.mark.parametrize("route", ["from the start", "outage", "restart", "later"])
def test_each_call_follows_the_last_and_sees_its_findings(world, route):
    if route != "later":
        world.use_model()
    world.fails = lambda data: route in ("outage", "restart")
    world.move(MOVES)
    if route in ("outage", "restart"):
        wait_until(lambda: world.worker.problem)
        assert world.worker.count_waiting().count == len(MOVES)
    if route in ("restart", "later"):
        world.use_model()
    world.fails = lambda data: False
    if route == "later":
        world.backfill()
    world.wait_for_model()
    assert world.list_read_places() == PLACES
    calls = [data for data in world.answered if "events" in data]
    assert all(f"Ada lives in {place}." in str(data["known"]) for place, data in zip(PLACES, calls[1:], strict=False))


@pytest.mark.parametrize("is_backfill", [False, True])
def test_owners_are_read_at_once_up_to_the_limit(world, is_backfill):
    release = threading.Event()
    world.fails = lambda data: not release.wait(MAX_SECONDS)
    if not is_backfill:
        world.use_model()
    for user in USERS:
        world.move(MOVES[:1], user)
    with ThreadPoolExecutor() as executor:
        if is_backfill:
            world.use_model()
            executor.submit(world.backfill)
        wait_until(lambda: len(world.api.requests) >= world.limits.model_concurrency)
        time.sleep(0.5)
        in_flight = len(world.api.requests)
        release.set()
    world.wait_for_model()
    assert (in_flight, len(world.list_read_places())) == (world.limits.model_concurrency, len(USERS))


def test_server_that_answers_one_call_at_a_time_causes_no_timeout(world):
    for user in USERS[:4]:
        world.move(MOVES[:1], user)
    world.use_model(timeout_seconds=2.5)
    with ThreadPoolExecutor(1) as server:
        world.fails = lambda data: server.submit(time.sleep, 1).result()
        assert world.backfill().model_calls == len(world.api.requests) == 4


def test_owners_in_the_organization_are_read_one_at_a_time(world):
    release = threading.Event()
    world.fails = lambda data: not release.wait(MAX_SECONDS)
    world.use_model()
    for user in (ADA, BO):
        world.move(MOVES[:1], user, "organization")
    wait_until(lambda: world.api.requests)
    time.sleep(0.5)
    in_flight = len(world.api.requests)
    release.set()
    world.wait_for_model()
    assert (in_flight, world.list_read_places()) == (1, ["Porto", "Porto"])


def test_failure_of_one_owner_delays_no_other(world):
    world.use_model()
    world.fails = lambda data: "Porto" in str(data)
    world.move(MOVES[:1])
    wait_until(lambda: world.worker.is_delayed(ADA.id))
    world.move(MOVES[1:], BO)
    assert not world.worker.is_delayed(BO.id)
    wait_until(lambda: world.list_read_places() == PLACES[1:])


def test_new_conversation_ends_the_gathering(world):
    world.limits = world.limits.model_copy(update={"model_gather_ms": 3_600_000})
    world.use_model()
    world.move(MOVES[:1])
    world.wait_for_model()
    world.move([("a", "Graz"), ("a", "Linz"), ("b", "Riga")])
    world.wait_for_model()
    assert [len(data["events"]) for data in world.answered if "events" in data] == [1, 2, 1]


def test_parser_stands_in_in_order_and_its_doubts_wait_for_the_reading(world):
    world.fails = lambda data: True
    world.use_model()
    world.move(MOVES)
    world.use_model(RuleFactExtractor(), breaker_failures=1, rest_seconds=1)
    wait_until(lambda: "Ada lives in Oslo" in [each.properties["text"] for each in world.items_of_kind("Fact")])
    assert not any("pairs" in read_data(request) for request in world.api.requests)
    world.fails = lambda data: False
    world.wait_for_model()
    assert world.list_read_places() == PLACES
    wait_until(lambda: not world.worker.problem)


@pytest.mark.parametrize("command", [EraseItem, RetireItem])
@pytest.mark.parametrize("kind", ["Event", "Stream"])
def test_removed_message_does_not_wait(world, command, kind):
    world.fails = lambda data: "Porto" in str(data.get("events"))
    world.use_model()
    world.move(MOVES[:2])
    world.write(command(id=world.items_of_kind(kind)[0].id))
    world.fails = lambda data: False
    world.wait_for_model()
    assert world.list_read_places()[-1] == "Graz"


def test_owner_can_be_erased_while_waiting(world):
    world.fails = lambda data: "Porto" in str(data)
    world.use_model()
    world.move(MOVES[:1])
    world.write(EraseItem(id=world.items_of_kind("Stream")[0].id))
    world.use_model()
    world.move(MOVES[1:2], BO)
    world.wait_for_model()
    assert world.list_read_places() == ["Graz"]


def test_backfill_waits_for_the_worker_and_takes_over_its_events(world):
    release = threading.Event()
    world.fails = lambda data: not release.wait(MAX_SECONDS)
    world.use_model()
    world.move(MOVES)
    wait_until(lambda: world.api.requests)
    with ThreadPoolExecutor() as executor:
        executor.submit(world.backfill)
        time.sleep(1)
        in_flight = len(world.api.requests)
        release.set()
    world.wait_for_model()
    assert (in_flight, [each for each in world.list_read_places() if each != "Porto"]) == (1, PLACES[1:])


def test_backfill_continues_where_its_calls_ran_out(world):
    world.move(MOVES)
    world.use_model()
    first = world.backfill(max_model_calls=2)
    assert (first.event_count, first.remaining_count, first.model_calls) == (2, 3, 2)
    with pytest.raises(RefusedError):
        world.backfill(first.last_event, max_model_calls=0)
    assert world.worker.estimate_unread().count == 3
    world.backfill(first.last_event)
    assert world.list_read_places() == PLACES


@pytest.mark.parametrize("sampled_events", [1_024, 2])
def test_estimate_is_near_the_cost_and_ends_with_the_backfill(world, monkeypatch, sampled_events):
    world.limits = world.limits.model_copy(update={"consolidation_events": 1})
    monkeypatch.setattr("engine.memory.lifecycle.reading_backlog._SAMPLED_EVENTS", sampled_events)
    world.move(MOVES)
    world.use_model()
    estimate, position = world.worker.estimate_unread(), world.tenant.position
    world.limits = world.limits.model_copy(update={"consolidation_events": len(MOVES)})
    world.use_model()
    assert estimate.count == estimate.calls == world.backfill(dry_run=True).model_calls == len(MOVES)
    assert estimate.input_tokens == pytest.approx(sum(len(json.dumps(it.body)) for it in world.api.requests) / 4, 0.2)
    assert (world.worker.estimate_unread().count, world.tenant.position) == (len(MOVES), position)
    world.backfill()
    world.use_model()
    assert world.worker.estimate_unread().count == 0


def test_messages_from_each_time_without_a_model_are_unread(world):
    for places in (PLACES[:2], PLACES[2:]):
        world.extractor = RuleFactExtractor()
        world.reopen()
        world.move(("a", place) for place in places)
        world.use_model()
        world.move([("a", "Bern")])
        world.wait_for_model()
        assert world.worker.estimate_unread().count == len(places)
        world.backfill()
        assert world.worker.estimate_unread().count == 0


def test_two_updates_of_insights_ask_for_a_summary_once(world):
    world.write(RecordEvents(stream="s", events=tuple(EventInput(content=text, occurred_at=NOON) for text in TALK)))
    world.memory_texts()
    world.use_model()
    world.fails = lambda data: time.sleep(0.5)
    updater, key = InsightUpdater(world.tenant, None, 20_000), GroupKey(ADA.id, "user")
    updater.compress(key, lambda: False)
    with ThreadPoolExecutor() as executor:
        list(executor.map(lambda _: updater.update_by_model(key, lambda: False), range(2)))
    assert sum("messages" in data for data in world.answered) == 1
