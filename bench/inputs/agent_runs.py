"""Reads recorded runs of agents from three public sources, as the messages that an application would add."""

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

from bench.inputs.files import Entry

STATE_BENCH_DOMAINS = {"travel": "travel", "support": "customer_support", "shopping": "shopping_assistant"}
CODING_FOLDER = Path("swebench_results", "20251118_gemini-3-pro-74pct", "trajs")

_END_MARKER = re.compile(r"###STOP###|\[TASK_DONE\]")
"""A simulated customer ends a chat with it."""
_ISSUE = re.compile(r"Consider the following PR description:\n(.*?)</pr_description>", re.DOTALL)
_COMMAND = re.compile(r"```bash\n(.*?)\n```", re.DOTALL)
_OUTPUT = re.compile(r"<returncode>(-?\d+)</returncode>.*?<output(?:_head)?>\n(.*)</output(?:_tail)?>", re.DOTALL)
"""Of a long output, the agent got only a head and a tail."""
_ZERO_WIDTH_SPACE = "\u200b"
_MESSAGE_CHARACTERS = 1_200
_OUTPUT_CHARACTERS = 900
_COMMAND_CHARACTERS = 700


class Text(NamedTuple):
    role: str
    content: str


class Call(NamedTuple):
    name: str
    arguments: dict[str, Any]
    result: str


Step = Text | Call


def read_airline_runs(checkout: Path) -> dict[str, list[Step]]:
    """Read the runs of GPT-4o in τ-bench (Sierra), by their task and trial."""
    rows = json.loads((checkout / "historical_trajectories" / "gpt-4o-airline.json").read_bytes())
    return {f"{row['task_id']}-{row['trial']}": list(_read_airline_steps(row["traj"])) for row in rows}


def _read_airline_steps(messages: list[Entry]) -> Iterator[Step]:
    # This agent makes one call at a time, so the next message is its result. The IDs of calls repeat within a run.
    for number, message in enumerate(messages):
        yield from _read_text(message)
        for call in message.get("tool_calls") or ():
            function = call["function"]
            yield Call(function["name"], json.loads(function["arguments"]), messages[number + 1]["content"])


def read_service_run(checkout: Path, source: str, key: str) -> Iterator[Step]:
    """Read a run of STATE-Bench (Microsoft). A key such as `chat-28` has the number with which its file begins."""
    folder = checkout / "datasets" / "train_task_trajectories" / STATE_BENCH_DOMAINS[source]
    paths = {f"chat-{path.name.partition('-')[0]}": path for path in folder.iterdir()}

    # A reply has the calls that led to it.
    for message in json.loads(paths[key].read_bytes())["conversation"]:
        for call in message.get("tool_calls") or ():
            yield Call(call["name"], call["arguments"], json.dumps(call["result"], ensure_ascii=False))
        yield from _read_text(message)


def _read_text(message: Entry) -> Iterator[Text]:
    content = _END_MARKER.sub("", message["content"] or "").strip()
    if content and message["role"] in ("user", "assistant"):
        yield Text(message["role"], content)


def read_coding_run(checkout: Path, key: str) -> Iterator[Step]:
    """Read a run of mini-swe-agent on SWE-bench Verified, without the agent's thoughts and with long texts cut."""
    path = checkout / CODING_FOLDER / key / f"{key}.traj.json"
    _, task, *messages = (message["content"] for message in json.loads(path.read_bytes())["messages"])
    issue = _ISSUE.findall(task)[0].replace(_ZERO_WIDTH_SPACE, "")
    yield Text("user", issue.strip()[:_MESSAGE_CHARACTERS])

    *pairs, (last_reply, _) = zip(messages[::2], messages[1::2], strict=False)
    for reply, observation in pairs:
        command = _COMMAND.search(reply)
        output = _OUTPUT.match(observation)
        if command and output:
            status = f"Exit code {output[1]}\n" if output[1] != "0" else ""
            result = status + _cut(output[2].strip(), _OUTPUT_CHARACTERS)
            yield Call("bash", {"command": _cut(command[1].strip(), _COMMAND_CHARACTERS)}, result)

    summary = _COMMAND.sub("", last_reply).removeprefix("THOUGHT:")
    yield Text("assistant", summary.strip()[:_MESSAGE_CHARACTERS])


def _cut(text: str, limit: int) -> str:
    """Keep whole lines from both ends."""
    if len(text) <= limit:
        return text
    head = text[: limit // 2].rsplit("\n", 1)[0]
    tail = text[-limit // 2 :].split("\n", 1)[-1]
    return f"{head}\n[…]\n{tail}"
