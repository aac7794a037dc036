"""Reads the first six chats of 100,000 tokens of BEAM (Tavakoli et al.).

Each chat has `conversations`, which are lists of messages (`id`, `role`, `content`, `time_anchor`), and `questions`
(`kind`, `question`, and the ids of messages as `evidence`).
"""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from bench.inputs.files import Entry

CHAT_COUNT = 6
PLAN_MARKER = "->->"
"""Ends a user's message with its place in the plan from which the chat was written, as in `->-> 1,4`."""


def build_chats(checkout: Path) -> list[Entry]:
    return [_read_chat(checkout / "chats" / "100K" / str(number)) for number in range(1, CHAT_COUNT + 1)]


def _read_chat(folder: Path) -> Entry:
    batches = json.loads((folder / "chat.json").read_bytes())
    questions_by_kind = json.loads((folder / "probing_questions" / "probing_questions.json").read_bytes())
    return {
        "chat": int(folder.name),
        "conversations": [[_convert(message) for turn in batch["turns"] for message in turn] for batch in batches],
        "questions": [
            {"kind": kind, "question": each["question"], "evidence": sorted({*_list_ids(each.get("source_chat_ids"))})}
            for kind, questions in questions_by_kind.items()
            for each in questions
        ],
    }


def _convert(message: Entry) -> Entry:
    content = message["content"].partition(PLAN_MARKER)[0].strip()
    time = {"time_anchor": message["time_anchor"]} if "time_anchor" in message else {}
    return {"id": message["id"], "role": message["role"], "content": content, **time}


def _list_ids(evidence: Any) -> Iterator[int]:
    """Yield the IDs of messages. Each kind of question nests them differently, and one has none."""
    if isinstance(evidence, int):
        yield evidence
    else:
        for part in evidence.values() if isinstance(evidence, dict) else evidence or ():
            yield from _list_ids(part)
