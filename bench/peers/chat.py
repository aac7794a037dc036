"""Measure what a chat costs: the import of its history, its next turns, and the disk space for both.

Unlike the other workloads, this one includes the embedding model: the systems differ in how many texts they embed.
"""

import json
import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Mapping, Sequence
from itertools import accumulate, islice
from pathlib import Path

import numpy as np

import memql
from bench.harness.histories import History, read_histories
from bench.harness.turns import Turn, list_turns
from bench.peers.database import UserMemoryDatabase, count_bytes, cpu_seconds
from bench.peers.sample_memories import SINGLE_USER, Memory
from engine.limits import Limits

Messages = Sequence[Mapping[str, str]]

_WARM_UP = (
    {"role": "user", "content": "I live in Lisbon, and I bought a green bicycle yesterday."},
    {"role": "assistant", "content": "Enjoy your rides along the river!"},
)
"""Makes each system load its models before anything is measured."""
_WAIT_SECONDS = 3_600
_IDLE_SHARE = 0.03
"""A system is idle if it uses less than this share of a processor for a second."""


class ChatMemory(ABC):
    """The memory of one user's chats."""

    deferral_seconds = 0.0
    """How long it may put off work in the background."""

    @abstractmethod
    def add(self, conversations: Mapping[str, Messages]) -> None:
        """Add messages, by the key of their conversation."""

    @abstractmethod
    def fetch(self, question: str) -> bool:
        """Fetch what goes into the prompt, from all that was added. Return whether there is anything."""

    @abstractmethod
    def close(self) -> None:
        """Close the database, so that its directory has everything."""

    @abstractmethod
    def server_pids(self) -> Iterable[int]:
        """Return the processes that work for this one."""


class MemqlChat(ChatMemory):
    """MemQL as a program uses it: the client in this process, and the server that it starts."""

    deferral_seconds = max(Limits().graph_gather_ms, Limits().theme_quiet_ms) / 1000

    def __init__(self, path: Path) -> None:
        # By default, a context would give up waiting for a long import, and leave out some of its messages.
        waits = {f"limits.{name}": 1000 * _WAIT_SECONDS for name in ("wait_ms", "memory_wait_ms")}
        self._database = memql.open(path, settings=waits, timeout=_WAIT_SECONDS)
        self._user = self._database.user(SINGLE_USER)
        self._pid: int = json.loads((path / "lock").read_text())["pid"]

    def add(self, conversations: Mapping[str, Messages]) -> None:
        for key, messages in conversations.items():
            self._user.add(messages, conversation=key)

    def fetch(self, question: str) -> bool:
        return bool(self._user.context(question))

    def close(self) -> None:
        self._database.close()

    def server_pids(self) -> Iterable[int]:
        return (self._pid,)


class PeerChat(ChatMemory):
    """A database that stores each message as one memory, and puts the ten best into the prompt."""

    def __init__(self, database: UserMemoryDatabase) -> None:
        self._database = database
        self._count = 0

    def add(self, conversations: Mapping[str, Messages]) -> None:
        texts = [message["content"] for messages in conversations.values() for message in messages]
        memories = [Memory(number, text) for number, text in enumerate(texts, self._count)]
        self._count += len(texts)
        if self._database.calls_embedder:
            self._database.load(memories, np.empty((len(texts), 0), np.float32))
        else:
            self._database.load(memories, self._database.embedder.embed(texts))

    def fetch(self, question: str) -> bool:
        return bool(self._database.search_as(SINGLE_USER, question))

    def close(self) -> None:
        self._database.close()

    def server_pids(self) -> Iterable[int]:
        return self._database.server_pids()


def split_history(file: Path, message_count: int, turn_count: int) -> tuple[dict[str, Messages], list[Turn]]:
    """Return the first conversations of the file's longest history, with at least `message_count` messages, and the
    `turn_count` turns that follow them. Raise `ValueError` if it is too short."""
    conversations = max((each.conversations for each in read_histories(file)), key=lambda each: sum(map(len, each)))
    end = 1 + sum(total < message_count for total in accumulate(map(len, conversations)))
    turns = list(islice(list_turns([History(conversations[end:], ())]), turn_count))
    if len(turns) < turn_count:
        raise ValueError(f"no history in {file} has {message_count} messages and then {turn_count} turns")
    return {f"imported{number}": messages for number, messages in enumerate(conversations[:end])}, turns


def measure_work(memory: ChatMemory, work: Callable[[], object], min_wait_seconds: float) -> tuple[float, float]:
    """Return the seconds that `work` takes, and the CPU seconds of all processes until they are idle again. So the
    latter include what a system does in the background."""

    def read_cpu() -> float:
        return time.process_time() + cpu_seconds(memory.server_pids())

    start_cpu, start_time = read_cpu(), time.perf_counter()
    work()
    seconds = time.perf_counter() - start_time
    time.sleep(min_wait_seconds)
    while True:
        cpu = read_cpu()
        time.sleep(1)
        if read_cpu() - cpu < _IDLE_SHARE:
            return seconds, cpu - start_cpu


def measure_chat(
    memory: ChatMemory, path: Path, history: Mapping[str, Messages], turns: Sequence[Turn]
) -> dict[str, float]:
    """Import the history into the empty memory in the directory `path`, take the turns, and close it."""

    def add_and_fetch(conversations: Mapping[str, Messages], question: str) -> bool:
        memory.add(conversations)
        return memory.fetch(question)

    def import_history() -> None:
        assert add_and_fetch(history, turns[0].messages[0]["content"]), "the history must be searchable"

    def take_turns() -> None:
        for turn in turns:
            add_and_fetch({turn.conversation: turn.messages}, turn.next_question)

    measure_work(memory, lambda: add_and_fetch({"warm-up": _WARM_UP}, "Where do I live?"), 0)
    import_seconds, import_cpu = measure_work(memory, import_history, memory.deferral_seconds)
    turn_seconds, turn_cpu = measure_work(memory, take_turns, memory.deferral_seconds)
    memory.close()
    imported_count = sum(map(len, history.values()))
    stored_count = len(_WARM_UP) + imported_count + sum(len(turn.messages) for turn in turns)
    return {
        "messages": imported_count,
        "turns": len(turns),
        "import_cpu_s": import_cpu,
        "import_s": import_seconds,
        "turn_cpu_ms": 1e3 * turn_cpu / len(turns),
        "turn_ms": 1e3 * turn_seconds / len(turns),
        "message_bytes": count_bytes(path) / stored_count,
    }
