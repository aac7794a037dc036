"""Builds recorded runs of agents with later requests about them, for `bench.runs`.

For each source, the selection has:

- `runs`: the key and the user of each. STATE-Bench gives the same IDs to the bookings and orders of different tasks,
  so `renamed` replaces them with unique ones.
- `recall`: questions from model-written templates, with the values that answer them as `evidence`. `said` is whether a
  message has these too. `{title}` stands for the title of the issue of the run `about`.
- `resume`: further runs, of which the agent has lost the first `messages`. The evidence is the earlier values that its
  next calls used.
- `unrelated`: the numbers of messages on other subjects in URS, and who sends them.
"""

import json
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from datetime import UTC, datetime, timedelta
from functools import partial
from pathlib import Path

from bench.inputs import agent_runs, urs
from bench.inputs.agent_runs import Call, Step
from bench.inputs.files import Entry, read_selection

# The sources have no times. These spread the runs over weeks, in the order of their `slot`.
FIRST_TIME = datetime(2026, 8, 1, 9, tzinfo=UTC)
RUN_INTERVAL = timedelta(hours=13)
MESSAGE_INTERVAL = timedelta(seconds=10)
TITLE_CHARACTERS = 120
RESUMING_QUESTION = "Where were we?"
"""A coding agent works on without a new message of its user."""

Reader = Callable[[str], Iterable[Step]]


def build_runs(tau_bench: Path, state_bench: Path, mini_swe_agent: Path, strangers: Path) -> list[Entry]:
    readers: dict[str, Reader] = {
        "airline": agent_runs.read_airline_runs(tau_bench).__getitem__,
        **{name: partial(agent_runs.read_service_run, state_bench, name) for name in agent_runs.STATE_BENCH_DOMAINS},
        "coding": partial(agent_runs.read_coding_run, mini_swe_agent),
    }
    other_messages = urs.read_questions(strangers)
    return [
        {"source": source, **_build_source(selected, readers[source], other_messages)}
        for source, selected in read_selection("runs").items()
    ]


def _build_source(selected: Entry, read: Reader, other_messages: list[str]) -> Entry:
    runs = [
        {"key": each["key"], "user": each["user"], "messages": list_messages(each, read)} for each in selected["runs"]
    ]
    titles = {run["key"]: run["messages"][0]["content"].splitlines()[0].strip()[:TITLE_CHARACTERS] for run in runs}
    return {
        "runs": runs,
        "recall": [_build_recall(each, titles) for each in selected["recall"]],
        "resume": [_build_resume(each, read) for each in selected["resume"]],
        "unrelated": [
            {"user": each["user"], "question": other_messages[each["urs"]]} for each in selected["unrelated"]
        ],
    }


def _build_recall(selected: Entry, titles: Mapping[str, str]) -> Entry:
    question = selected["question"]
    if "about" in selected:
        question = question.format(title=titles[selected["about"]])
    return {"user": selected["user"], "question": question, "evidence": selected["evidence"], "said": selected["said"]}


def _build_resume(selected: Entry, read: Reader) -> Entry:
    messages = list_messages(selected, read)
    count = selected["messages"]
    following = messages[count]
    return {
        "user": f"resumed-{selected['key']}-{count}",
        "key": selected["key"],
        "messages": messages[:count],
        "question": following["content"] if following["role"] == "user" else RESUMING_QUESTION,
        "evidence": selected["evidence"],
    }


def list_messages(selected: Entry, read: Reader) -> list[Entry]:
    """Return the messages of a selected run in OpenAI's format, with their times and with unique IDs."""
    start = FIRST_TIME + selected["slot"] * RUN_INTERVAL
    messages = [
        message | {"time": (start + number * MESSAGE_INTERVAL).isoformat()}
        for number, message in enumerate(_format_steps(read(selected["key"])))
    ]

    if renamed := selected.get("renamed"):
        pattern = "|".join(map(re.escape, renamed))
        text = re.sub(rf"(?:{pattern})(?![\w-])", lambda match: renamed[match[0]], json.dumps(messages))
        messages = json.loads(text)
    return messages


def _format_steps(steps: Iterable[Step]) -> list[Entry]:
    messages: list[Entry] = []
    for step in steps:
        if isinstance(step, Call):
            messages += _format_call(step, f"call_{len(messages)}")
        else:
            messages.append(step._asdict())
    return messages


def _format_call(call: Call, call_id: str) -> Iterator[Entry]:
    function = {"name": call.name, "arguments": json.dumps(call.arguments)}
    calls = [{"id": call_id, "type": "function", "function": function}]
    yield {"role": "assistant", "content": None, "tool_calls": calls}
    yield {"role": "tool", "tool_call_id": call_id, "name": call.name, "content": call.result}
