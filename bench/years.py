"""Measure whether the context for an order has what the agent needs, after years of work with an assistant.

    python -m bench.years YEARS DIRECTORY [--only memql|plain] [--save FILE]

`python -m bench.inputs years` builds the input. Each order needs some facts, and each fact has its messages. An order
is *found* if the context quotes a sentence of a message for each fact. It is *complete* if the quoted sentences also
have four fifths of the words that each fact has from its messages. That is a rule on words, so read some contexts too.
The baseline ranks whole messages. The directory keeps the memories, so a second run need not make them.
"""

import argparse
import json
import re
from collections.abc import Callable, Mapping
from datetime import datetime
from functools import partial
from pathlib import Path
from statistics import mean

import memql
from bench.harness.measure import print_line
from bench.harness.turns import read_server_cpu_seconds
from bench.harness.whole_texts import WholeTexts, list_words
from bench.inputs.files import Entry, read_entries
from memql.client import Database, User

BUDGETS = (1_000, 4_000)
_SEARCH_HITS = 40
_WAIT_SECONDS = 3_600
_MIN_FACT_WORDS, _MIN_QUOTED_RUNS = 0.8, 0.7
_RUN_WORDS = 4
_STOP_WORDS = frozenset(
    "a an and are as at be by for from has have in is it its of on or that the this to was were with".split()
)

type WriteContext = Callable[[Entry, int], str]


def score_fact(fact: Entry, texts: Mapping[str, str], context: str) -> tuple[bool, bool]:
    """Return whether a context quotes a message of the fact, and whether it has the fact's substance."""
    context_words = f" {' '.join(list_words(context))} "
    parts = (part for id_ in fact["messages"] for part in re.split(r"(?<=[.!?])\s+|\n", texts[id_]))
    sentences = [words for words in map(list_words, parts) if words]
    quoted = [words for words in sentences if _is_quoted(words, context_words)]

    wanted = set(list_words(fact["statement"])) & set().union(*sentences) - _STOP_WORDS
    present = wanted & set().union(*quoted)
    return any(len(words) >= _RUN_WORDS for words in quoted), len(present) >= _MIN_FACT_WORDS * len(wanted)


def _is_quoted(words: list[str], context_words: str) -> bool:
    """A context may mask a secret or leave out markup, so most runs of words will do."""
    starts = range(max(1, len(words) - _RUN_WORDS + 1))
    runs = [" ".join(words[start : start + _RUN_WORDS]) for start in starts]
    return sum(f" {run} " in context_words for run in runs) >= _MIN_QUOTED_RUNS * len(runs)


def measure(name: str, write_context: WriteContext, entry: Entry, tokens: int) -> list[Entry]:
    """Print the figures of a method for one budget, and return its contexts."""
    texts = {message["id"]: message["text"] for message in entry["messages"]}
    rows = []
    for order in entry["orders"]:
        context = write_context(order, tokens)
        scores = [score_fact(fact, texts, context) for fact in order["facts"]]
        is_found, is_complete = map(all, zip(*scores, strict=True))
        rows.append({**order, "tokens": tokens, "found": is_found, "complete": is_complete, "context": context})

    figures = (f"{key} {mean(row[key] for row in rows):.3f}" for key in ("found", "complete"))
    print_line(f"{name}, {tokens:,} tokens, {len(rows)} orders: {', '.join(figures)}")
    return rows


def measure_plain(entry: Entry) -> list[Entry]:
    texts = [message["text"] for message in entry["messages"]]
    lines = [f"{message['time'][:10]}: {message['text']}\n" for message in entry["messages"]]
    baseline = WholeTexts(lines, texts)

    def write_context(order: Entry, tokens: int) -> str:
        return baseline.write_context(order["text"], tokens)

    return [row for tokens in BUDGETS for row in measure("baseline", write_context, entry, tokens)]


def measure_memql(db: Database, entry: Entry) -> list[Entry]:
    user = db.user(entry["name"], name=entry["name"].title())
    _record_messages(user, entry)
    db.graphql("{ position(waitForMemories: true) }")

    rows = []
    cpu_ms = {}
    for tokens in BUDGETS:
        start = read_server_cpu_seconds(db)
        rows += measure("MemQL", partial(_write_context, user), entry, tokens)
        cpu_ms[tokens] = 1e3 * (read_server_cpu_seconds(db) - start) / len(entry["orders"])

    start = read_server_cpu_seconds(db)
    for order in entry["orders"]:
        user.search(order["text"], limit=_SEARCH_HITS)
    search_ms = 1e3 * (read_server_cpu_seconds(db) - start) / len(entry["orders"])

    for tokens, context_ms in cpu_ms.items():
        ratio = f"{context_ms / search_ms:.1f} times a search for {_SEARCH_HITS} hits"
        print_line(f"MemQL, {tokens:,} tokens: {context_ms:.0f} ms of CPU, {ratio}")
    return rows


def _record_messages(user: User, entry: Entry) -> None:
    """Each message is a conversation of its own. Those that the user has already are not stored again."""
    for message in entry["messages"]:
        user.add({"role": "user", "content": message["text"], "time": message["time"]}, conversation=message["id"])


def _write_context(user: User, order: Entry, tokens: int) -> str:
    now = datetime.fromisoformat(f"{order['day']}T12:00:00-05:00")
    return user.context(order["text"], max_tokens=tokens, now=now).text


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("file", type=Path)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--only", choices=("memql", "plain"))
    parser.add_argument("--save", type=Path, help="write all contexts to this file, to be read")
    options = parser.parse_args()
    (entry,) = read_entries(options.file)

    results = {}
    if options.only != "memql":
        results["plain"] = measure_plain(entry)
    if options.only != "plain":
        settings = {"limits.memory_wait_ms": 1_000 * _WAIT_SECONDS}
        with memql.open(options.directory, settings=settings, timeout=_WAIT_SECONDS) as db:
            results["memql"] = measure_memql(db, entry)
    if options.save:
        options.save.write_text(json.dumps(results), "utf-8")


if __name__ == "__main__":
    main()
