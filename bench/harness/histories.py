"""Read data sets as histories of one user, each with requests and their evidence.

`python -m bench.inputs` builds LoCoMo, BEAM, the years and the diaries, whose requests have no evidence.
The chats that were assembled from LongMemEval, PrefEval and Memora have the same form, but can't be built again.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

from bench.harness.locomo import CATEGORIES, read_conversations
from bench.inputs.files import read_entries


@dataclass(frozen=True)
class Request:
    """Its evidence is given as `sentences`, or as the IDs of `messages`."""

    text: str
    kind: str
    answer: str = ""
    sentences: Sequence[str] = ()
    messages: frozenset[str] = frozenset()


@dataclass(frozen=True)
class History:
    """Each message has `id`, `role`, `content` and `time`, and perhaps `author`."""

    conversations: Sequence[Sequence[Mapping[str, str]]]
    requests: Sequence[Request]
    changes: Sequence[tuple[str, str]] = ()
    """Statements, each with a later one that changes it."""


def read_histories(path: Path) -> list[History]:
    entries = read_entries(path)
    if "qa" in entries[0]:
        return list(_read_locomo(path, entries))
    if "orders" in entries[0]:
        return list(map(_read_years, entries))
    return [(_read_sessions if "sessions" in entry else _read_beam)(entry) for entry in entries]


def _read_sessions(entry: Mapping[str, Any]) -> History:
    conversations = [
        [
            {**message, "id": f"{number}:{index}", "time": f"{session['time']}Z"}
            for index, message in enumerate(session["messages"])
        ]
        for number, session in enumerate(entry["sessions"])
    ]
    requests = [
        Request(each["question"], each["type"], str(each.get("answer", "")), each["evidence"])
        for each in entry["questions"]
        if "evidence" in each
    ]
    changes = {(each["outdated"][0], each["evidence"][0]) for each in entry["questions"] if "outdated" in each}
    return History(conversations, requests, sorted(changes))


def _read_years(entry: Mapping[str, Any]) -> History:
    conversations = [
        [{"id": message["id"], "role": "user", "content": message["text"], "time": message["time"]}]
        for message in entry["messages"]
    ]
    requests = [
        Request(order["text"], "order", messages=frozenset(id_ for fact in order["facts"] for id_ in fact["messages"]))
        for order in entry["orders"]
    ]
    return History(conversations, requests)


def _read_beam(entry: Mapping[str, Any]) -> History:
    conversations = []
    for messages in entry["conversations"]:
        start = datetime.strptime(messages[0]["time_anchor"], "%B-%d-%Y").replace(tzinfo=UTC)
        times = ((start + timedelta(minutes=index)).isoformat() for index in range(len(messages)))
        conversations.append(
            [
                {"id": str(each["id"]), "role": each["role"], "content": each["content"], "time": time}
                for each, time in zip(messages, times, strict=True)
            ]
        )
    questions = (each for each in entry["questions"] if each["evidence"])
    return History(
        conversations,
        [Request(each["question"], each["kind"], messages=frozenset(map(str, each["evidence"]))) for each in questions],
    )


def _read_locomo(path: Path, entries: Sequence[Mapping[str, Any]]) -> Iterator[History]:
    for conversation, entry in zip(read_conversations(path), entries, strict=True):
        sessions: dict[int, list[Mapping[str, str]]] = defaultdict(list)
        for each in conversation.messages:
            fields = {"author": each.speaker, "content": each.text or ".", "time": each.occurred_at.isoformat()}
            sessions[each.session].append({"id": each.id, "role": "user", **fields})
        answers = {each["question"]: str(each.get("answer", "")) for each in entry["qa"]}
        requests = [
            Request(each.text, CATEGORIES[each.category], answers[each.text], messages=each.evidence)
            for each in conversation.questions
        ]
        yield History(list(sessions.values()), requests)
