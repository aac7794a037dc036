"""Read the conversations and questions of LoCoMo (Maharana et al.), as `python -m bench.inputs locomo` builds them.

The data set has the license CC BY-NC 4.0 and may only be used for measurements.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

from bench.inputs.files import read_entries

CATEGORIES = {4: "single", 1: "multi", 2: "temporal", 3: "open", 5: "adversarial"}


@dataclass(frozen=True)
class Message:
    id: str
    session: int
    occurred_at: datetime
    speaker: str
    text: str


@dataclass(frozen=True)
class Question:
    text: str
    evidence: frozenset[str]
    category: int


@dataclass(frozen=True)
class Conversation:
    tenant: str
    messages: Sequence[Message]
    questions: Sequence[Question]


def read_conversations(path: Path) -> Iterator[Conversation]:
    for number, entry in enumerate(read_entries(path)):
        conversation = entry["conversation"]
        sessions = sorted(int(key.split("_")[1]) for key in conversation if re.fullmatch(r"session_\d+", key))
        messages = [message for session in sessions for message in _read_messages(conversation, session)]
        message_ids = {message.id for message in messages}
        questions = [Question(qa["question"], _parse_evidence(qa, message_ids), qa["category"]) for qa in entry["qa"]]
        yield Conversation(
            f"conversation-{number}", messages, [question for question in questions if question.evidence]
        )


def _read_messages(conversation: Mapping[str, Any], session: int) -> Iterator[Message]:
    date_text = conversation[f"session_{session}_date_time"]
    start = datetime.strptime(date_text, "%I:%M %p on %d %B, %Y").replace(tzinfo=UTC)
    for number, entry in enumerate(conversation[f"session_{session}"]):
        caption = entry.get("blip_caption")
        text = (entry.get("text") or "") + (f" [shares {caption}]" if caption else "")
        yield Message(entry["dia_id"], session, start + timedelta(seconds=number), entry["speaker"], text)


def _parse_evidence(qa: Mapping[str, Any], message_ids: set[str]) -> frozenset[str]:
    """Return the ids of the messages that are evidence. Their formats differ: "D1:3", "D:1:3", "(D1:3) D1:5"."""
    pairs = (pair for text in qa.get("evidence", []) for pair in re.findall(r"D:?(\d+):(\d+)", text.replace("(", "")))
    return frozenset(f"D{int(a)}:{int(b)}" for a, b in pairs) & message_ids
