"""Measure whether a context has what an agent did with its tools, beside a baseline of chunks.

    python -m bench.runs FILE [--source NAME]… [--only METHOD]

`python -m bench.inputs runs` builds the file. Each text has 1,000 tokens, and the columns are shares of requests:

    recall     the context for a later question has its answer, a value of a call or of its result
    unsaid     the same for the values that neither the user nor the assistant has said
    resume     the recap for an agent without its history has all earlier values that its next calls used
    unrelated  the context for a message on another subject quotes calls; less is better

The baseline ranks pieces of the user's messages and results, each under its call, by MiniLM and BM25. Its recap is the
end of the transcript. A value counts wherever it stands, even if the text doesn't say what it means.
"""

import argparse
import json
import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from statistics import mean

import memql
from bench.harness.chunks import CHUNK_BYTES, WellMadeChunks
from bench.inputs.files import Entry, read_entries
from engine.memory.context.tokens import estimate_prompt_tokens
from memql.client import Database

MAX_TOKENS = 1_000
WAIT_SECONDS = 3_600
METHODS = ("memql", "chunks")
COLUMNS = ("recall", "unsaid", "resume", "unrelated")
SHELL = "bash"
TITLE_CHARACTERS = 200
QUOTED_WORDS = 5
"""So many words in a row show that a context quotes a call or a result."""


def read_transcript(messages: Sequence[Entry]) -> Iterator[tuple[str, str, bool]]:
    """Yield the heading and the text of each message, and whether it is a result. A result's heading is its call."""
    calls = {}
    for message in messages:
        for call in message.get("tool_calls", ()):
            name = call["function"]["name"]
            arguments = call["function"]["arguments"]
            calls[call["id"]] = json.loads(arguments)["command"] if name == SHELL else f"{name} {arguments}"

        if message["role"] == "tool":
            yield calls[message["tool_call_id"]], message["content"], True
        elif message["content"]:
            yield message["role"], message["content"], False


class Memory:
    """The runs through the client."""

    def __init__(self, db: Database, agent: str) -> None:
        self._db = db
        self._agent = agent

    def add(self, user: str, key: str, messages: Sequence[Entry]) -> None:
        self._db.user(user).add(list(messages), conversation=key, metadata={"agent": self._agent})
        self._db.user(user).memories(limit=1)  # This waits for all that is derived from them.

    def write_context(self, user: str, question: str) -> str:
        return self._db.user(user).context(question, max_tokens=MAX_TOKENS).text

    def write_recap(self, user: str, key: str, question: str) -> str:
        return self._db.user(user).conversation(key).recap(question, max_tokens=MAX_TOKENS).text


class Chunks:
    """The baseline. JSON has no sentences, so the texts are cut into pieces of equal length."""

    def __init__(self) -> None:
        self._pieces: dict[str, list[tuple[str, str]]] = defaultdict(list)
        self._transcripts: dict[tuple[str, str], str] = {}
        self._indexes: dict[str, WellMadeChunks] = {}

    def add(self, user: str, key: str, messages: Sequence[Entry]) -> None:
        lines = []
        for heading, text, _ in read_transcript(messages):
            title = heading[:TITLE_CHARACTERS]
            starts = range(0, max(len(text), 1), CHUNK_BYTES)
            self._pieces[user] += [(title, text[start : start + CHUNK_BYTES]) for start in starts]
            lines.append(f"{title}: {text}")

        self._transcripts[user, key] = "\n".join(lines)
        self._indexes.pop(user, None)

    def write_context(self, user: str, question: str) -> str:
        if user not in self._indexes:
            pieces = dict.fromkeys(self._pieces[user])  # An agent often repeats a call.
            self._indexes[user] = WellMadeChunks([{"title": title, "text": text} for title, text in pieces])
        return self._indexes[user].write_context(question, (), MAX_TOKENS)

    def write_recap(self, user: str, key: str, question: str) -> str:
        text = self._transcripts[user, key]
        while (excess := estimate_prompt_tokens(text) - MAX_TOKENS) > 0:
            text = text[excess:]
        return text


@contextmanager
def open_method(name: str, source: str) -> Iterator[Memory | Chunks]:
    if name == "chunks":
        yield Chunks()
        return
    with memql.open(settings={"limits.memory_wait_ms": WAIT_SECONDS * 1_000}, timeout=WAIT_SECONDS) as db:
        yield Memory(db, agent=source)


def has_value(text: str, value: str) -> bool:
    """Return whether the value is there as a whole: 75 is neither in 175 nor in 75.5, but 1200 is in $1,200.00."""
    if "/" in value:  # A path may have more folders before it.
        return value in text
    text = re.sub(r"(?<=\d),(?=\d{3}\b)", "", text)
    return bool(re.search(rf"(?<![^\W_])(?<!\d[.:-]){re.escape(value)}(?![^\W_]|[:-]\d|\.\d*[1-9])", text))


def find_phrases(text: str) -> set[tuple[str, ...]]:
    words = re.findall(r"[^\W_]+", text.lower())
    return {tuple(words[start : start + QUOTED_WORDS]) for start in range(len(words) - QUOTED_WORDS + 1)}


class CallDetector:
    """Recognizes the calls of these runs in a context, by a tool's name or by a phrase that no message has."""

    def __init__(self, runs: Sequence[Entry]) -> None:
        messages = [message for run in runs for message in run["messages"]]
        self._tools = {message["name"] for message in messages if message["role"] == "tool"} - {SHELL}

        tool_phrases: set[tuple[str, ...]] = set()
        spoken_phrases: set[tuple[str, ...]] = set()
        for heading, text, is_result in read_transcript(messages):
            if is_result:
                tool_phrases |= find_phrases(heading) | find_phrases(text)
            else:
                spoken_phrases |= find_phrases(text)
        self._phrases = tool_phrases - spoken_phrases

    def has_calls(self, context: str) -> bool:
        has_tool = not self._tools.isdisjoint(re.findall(r"\w+", context))
        return has_tool or not self._phrases.isdisjoint(find_phrases(context))


def measure(entry: Entry, method: Memory | Chunks) -> Iterator[tuple[str, bool]]:
    """Load the runs of one source, and yield each result after its column."""
    for run in entry["runs"]:
        method.add(run["user"], run["key"], run["messages"])

    for request in entry["recall"]:
        context = method.write_context(request["user"], request["question"])
        is_complete = all(has_value(context, value) for value in request["evidence"])
        yield "recall", is_complete
        if not request["said"]:
            yield "unsaid", is_complete

    detector = CallDetector(entry["runs"])
    for request in entry["unrelated"]:
        yield "unrelated", detector.has_calls(method.write_context(request["user"], request["question"]))

    for request in entry["resume"]:
        method.add(request["user"], request["key"], request["messages"])
        recap = method.write_recap(request["user"], request["key"], request["question"])
        yield "resume", all(has_value(recap, value) for value in request["evidence"])


def report(name: str, results: Mapping[str, Sequence[bool]]) -> None:
    cells = [f"{mean(values):.3f} of {len(values):3}" if (values := results.get(each)) else "" for each in COLUMNS]
    print(f"{name:18}", *(f"{cell:>14}" for cell in cells), flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("file", type=Path)
    parser.add_argument("--source", action="append", metavar="NAME", help="default: all")
    parser.add_argument("--only", choices=METHODS, action="append")
    options = parser.parse_args()
    entries = {entry["source"]: entry for entry in read_entries(options.file)}
    sources = options.source or list(entries)
    if not set(sources) <= set(entries):
        parser.error(f"the sources are {', '.join(entries)}")

    print(f"{'':18}", *(f"{column:>14}" for column in COLUMNS))
    for name in options.only or METHODS:
        totals = defaultdict(list)
        for source in sources:
            results = defaultdict(list)
            with open_method(name, source) as method:
                for column, result in measure(entries[source], method):
                    results[column].append(result)
                    totals[column].append(result)
            report(f"{name}, {source}", results)
        report(f"{name}, all", totals)


if __name__ == "__main__":
    main()
