"""The turns of the chats in a data set, and the processor time that a server spends."""

import json
import os
from collections.abc import Iterator, Mapping, Sequence
from itertools import pairwise
from pathlib import Path
from typing import NamedTuple

from bench.harness.histories import History
from memql.client import AsyncDatabase, Database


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


def read_server_cpu_seconds(db: Database | AsyncDatabase) -> float:
    """Return the processor time of all threads of the server of a directory. Linux only."""
    assert db.path
    pid = json.loads((db.path / "lock").read_text())["pid"]
    user_ticks, system_ticks = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:13]
    return (int(user_ticks) + int(system_ticks)) / os.sysconf("SC_CLK_TCK")
