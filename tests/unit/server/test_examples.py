"""Tests of the demo data: the events are complete and in order, and contain the answers to the questions."""

import json
import re
from datetime import datetime
from itertools import pairwise
from pathlib import Path
from typing import Any

import pytest

from tests.harness.repository import ROOT

EXAMPLES = ROOT / "examples"
GAZETTEER = "entities.jsonl"
PLANS = "goals.jsonl"
FIELDS = {"stream", "occurredAt", "author", "role", "content", "externalKey", "replyTo", "importance", "metadata"}
REQUIRED_FIELDS = FIELDS - {"replyTo", "importance", "metadata"}
MAX_LENGTH = 600
"""Maximum characters of one event: a short message, and well below the input limit of an embedder."""

Line = dict[str, Any]


def read_lines(path: Path) -> list[Line]:
    return [json.loads(line) for line in path.read_text("utf-8").splitlines()]


FILES = {path: read_lines(path) for path in sorted(EXAMPLES.glob("cliff-lift/*.jsonl"))}
STREAMS = {path.stem: events for path, events in FILES.items() if path.name not in (GAZETTEER, PLANS)}
EVENTS = [event for events in STREAMS.values() for event in events]
ENTITIES = [line["entity"] for path, lines in FILES.items() if path.name == GAZETTEER for line in lines]
BY_KEY = {event["externalKey"]: event for event in EVENTS}
QUESTIONS = json.loads((EXAMPLES / "questions.json").read_text("utf-8"))


def occurred_at(event: Line) -> datetime:
    assert event["occurredAt"].endswith("Z"), event
    return datetime.fromisoformat(event["occurredAt"])


def mentions(text: str, entity: Line) -> bool:
    """Return whether a text contains one of the entity's names as whole words."""
    names = "|".join(re.escape(name) for name in (entity["name"], *entity["aliases"]))
    return re.search(rf"(?<!\w)(?:{names})(?!\w)", text, re.IGNORECASE) is not None


def test_events_have_valid_fields() -> None:
    """Required fields are present, there are no unknown ones, and the values have the right types."""
    assert len(EVENTS) > 400
    for event in EVENTS:
        assert set(event) >= REQUIRED_FIELDS, event
        assert set(event) <= FIELDS, event
        assert event["role"] in {"user", "assistant", "tool", "system"}, event
        assert all(isinstance(event[name], str) and event[name].strip() for name in REQUIRED_FIELDS), event
        assert 0 <= event.get("importance", 0) <= 1, event
        assert isinstance(event.get("metadata", {}), dict), event


def test_texts_are_short_and_printable() -> None:
    for event in EVENTS:
        assert len(event["content"]) <= MAX_LENGTH, event
        assert event["content"].replace("\n", "").isprintable(), event


@pytest.mark.parametrize("user", ["Nora", "Ravi", "Tess"])
def test_chats_have_only_messages_of_their_user_and_the_assistant(user: str) -> None:
    """No fact or entity is given. The messages alternate, in chronological order, and their keys are unique."""
    events = read_lines(EXAMPLES / "chats" / f"{user.lower()}.jsonl")
    assert all(set(event) == REQUIRED_FIELDS for event in events)
    speakers = [(event["author"], event["role"]) for event in events]
    assert speakers == [(user, "user"), ("Assistant", "assistant")] * (len(events) // 2)
    assert all(occurred_at(previous) < occurred_at(following) for previous, following in pairwise(events))
    assert len({event["externalKey"] for event in events}) == len(events) > 40


def test_keys_are_unique() -> None:
    """A repeated import therefore adds nothing."""
    assert len(BY_KEY) == len(EVENTS)


def test_each_file_is_one_stream_in_chronological_order() -> None:
    """No two events of a stream have the same time, and the key of an event contains its day."""
    for name, events in STREAMS.items():
        assert {event["stream"] for event in events} == {name}
        for previous, following in pairwise(events):
            assert occurred_at(previous) < occurred_at(following), following
    for event in EVENTS:
        assert event["externalKey"].rpartition("/")[0].endswith(f"-{occurred_at(event):%m%d}"), event


def test_replies_refer_to_earlier_events_of_their_stream() -> None:
    replies = [event for event in EVENTS if "replyTo" in event]
    assert replies
    for event in replies:
        parent = BY_KEY[event["replyTo"]]
        assert parent["stream"] == event["stream"], event
        assert occurred_at(parent) < occurred_at(event), event


def test_each_author_has_one_role() -> None:
    roles: dict[str, set[str]] = {}
    for event in EVENTS:
        roles.setdefault(event["author"], set()).add(event["role"])
    assert all(len(each) == 1 for each in roles.values()), roles


def test_entities_have_unique_names_and_are_mentioned() -> None:
    """Aliases must be unique as well."""
    names = [name.casefold() for entity in ENTITIES for name in (entity["name"], *entity["aliases"])]
    assert len(names) == len(set(names))
    for entity in ENTITIES:
        assert set(entity) == {"name", "category", "aliases"}
        assert any(mentions(event["content"], entity) for event in EVENTS), entity


def test_goals_and_tasks_refer_to_earlier_ones() -> None:
    """An import creates them in the order of their lines."""
    keys: set[str] = set()
    for line in [line for path, lines in FILES.items() if path.name == PLANS for line in lines]:
        (item,) = line.values()
        assert {*item.get("dependsOn", ()), item.get("partOf")} - {None} <= keys, item
        keys.add(item["externalKey"])
    assert len(keys) == 11


def test_tool_output_that_looks_like_json_is_json() -> None:
    contents = [event["content"] for event in EVENTS if event["role"] == "tool" and event["content"].startswith("{")]
    assert contents
    for content in contents:
        json.loads(content)


def test_all_hosts_belong_to_example_org() -> None:
    """That domain is reserved for examples, so no address leads to a real host."""
    for event in EVENTS:
        text = json.dumps(event)
        hosts = re.findall(r"https?://([\w.-]+)", text) + re.findall(r"[\w.]+@([\w.-]+\w)", text)
        assert all(host.endswith(".example.org") for host in hosts), event


@pytest.mark.parametrize("question", QUESTIONS["questions"], ids=lambda question: question["id"])
def test_questions_have_evidence(question: Line) -> None:
    """Every key in the evidence is that of an event, and is listed once."""
    assert question["question"].endswith("?")
    assert question["evidence"]
    assert len(set(question["evidence"])) == len(question["evidence"])
    assert set(question["evidence"]) <= set(BY_KEY)


def test_questions_are_unique() -> None:
    """Neither an id nor a text occurs twice."""
    questions = QUESTIONS["questions"]
    assert len({each["id"] for each in questions}) == len({each["question"] for each in questions}) == len(questions)
