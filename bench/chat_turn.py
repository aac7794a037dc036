"""Measure the turn of a chat through the Python client: `add` of two messages, then `context` for the next question.

    python -m bench.chat_turn FILE [--turns 200] [--set NAME=VALUE]

`bench/harness/histories.py` names the data sets. The server uses the models that are installed. Its processor time is
that of all its threads, so it includes consolidation. Linux only.
"""

import argparse
import json
import os
import statistics
import time
from collections.abc import Iterator, Mapping, Sequence
from itertools import islice, pairwise
from pathlib import Path
from typing import NamedTuple

import memql
from bench.harness.histories import History, read_histories
from bench.harness.measure import print_line
from memql.client import Database

WARM_UP_TURNS = 10
"""Turns that are not measured, since they load the models."""


class Turn(NamedTuple):
    user: str
    conversation: str
    messages: Sequence[Mapping[str, str]]
    next_question: str


def pair_messages(messages: Sequence[Mapping[str, str]]) -> Iterator[Sequence[Mapping[str, str]]]:
    """Yield each message of the user with its reply. A greeting before the first one is left out."""
    plain = ({"role": each["role"], "content": each["content"]} for each in messages)
    for message in plain:
        if message["role"] == "user" and (reply := next(plain, None)):
            yield message, reply


def list_turns(histories: Sequence[History]) -> Iterator[Turn]:
    for user, history in enumerate(histories):
        pairs = [
            (f"c{number}", pair)
            for number, messages in enumerate(history.conversations)
            for pair in pair_messages(messages)
        ]
        for (conversation, pair), (_, next_pair) in pairwise(pairs):
            yield Turn(f"user{user}", conversation, pair, next_pair[0]["content"])


def take_turn(db: Database, turn: Turn) -> tuple[float, float]:
    """Return the seconds of `add` and of `context`, which waits for the memories of the added messages."""
    user, started_at = db.user(turn.user), time.perf_counter()
    user.add(turn.messages, conversation=turn.conversation)
    added_at = time.perf_counter()
    user.context(turn.next_question)
    return added_at - started_at, time.perf_counter() - added_at


def read_server_cpu_seconds(db: Database) -> float:
    assert db.path
    pid = json.loads((db.path / "lock").read_text())["pid"]
    user_ticks, system_ticks = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:13]
    return (int(user_ticks) + int(system_ticks)) / os.sysconf("SC_CLK_TCK")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("file", type=Path)
    parser.add_argument("--turns", type=int, default=200)
    parser.add_argument("--set", action="append", default=[], metavar="NAME=VALUE", help="a setting of the server")
    options = parser.parse_args()
    turns = list_turns(read_histories(options.file))
    with memql.open(settings=dict(each.split("=", 1) for each in options.set)) as db:
        for turn in islice(turns, WARM_UP_TURNS):
            take_turn(db, turn)
        client_start, server_start = time.process_time(), read_server_cpu_seconds(db)
        seconds = [take_turn(db, turn) for turn in islice(turns, options.turns)]
        client_ms = (time.process_time() - client_start) * 1000 / len(seconds)
        server_ms = (read_server_cpu_seconds(db) - server_start) * 1000 / len(seconds)
    print_line(f"{len(seconds)} turns")
    print_line(f"CPU of a turn: {client_ms + server_ms:.1f} ms (client {client_ms:.1f}, server {server_ms:.1f})")
    for name, times in zip(("add", "context"), zip(*seconds, strict=True), strict=True):
        median, slow = statistics.median(times), statistics.quantiles(times, n=20)[-1]
        print_line(f"{name}: median {median * 1000:.1f} ms, 95th percentile {slow * 1000:.1f} ms")


if __name__ == "__main__":
    main()
