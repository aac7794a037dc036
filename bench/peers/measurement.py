"""Measure one database in a process of its own, and print the results as JSON.

    python -m bench.peers.measurement DATABASE PHASE DIRECTORY [LOCOMO_JSON | CHATS_JSON MESSAGES TURNS]

The phases are users.load, users.ask, links.load, links.ask, recall and chat.run. Some databases can't be loaded
together, and their memory could not be told apart.
"""

import gc
import json
import os
import socket
import statistics
import sys
import time
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np

from bench.peers.database import MemoryDatabase, UserMemoryDatabase, count_bytes, cpu_seconds, resident_mb
from bench.peers.sample_memories import PrecomputedEmbedder, SampleMemories, name_user
from bench.peers.systems import SYSTEMS, System
from engine.embedding.contract import Embedder

START_COUNT = 100
"""Memories from which two links are followed: the last ones, since links lead to earlier memories."""
ERASED_USER_COUNT = 3
USER_SEARCH_COUNT = 30

Results = dict[str, float | list[list[int]]]


def measure_cpu(database: MemoryDatabase) -> float:
    """Return the CPU time in seconds of this process and of those that work for it."""
    return time.process_time() + cpu_seconds(database.server_pids())


def typical_ms(database: MemoryDatabase, calls: Sequence[Callable[[], object]]) -> float:
    """Return the median CPU time of these calls in milliseconds. With a server it is the mean, because its time is only
    known in steps of 10 ms."""
    calls[0]()
    start = measure_cpu(database)
    samples = []
    for call in calls:
        call_start = time.process_time()
        call()
        samples.append(time.process_time() - call_start)
    mean = (measure_cpu(database) - start) / len(samples)
    return 1e3 * (mean if any(database.server_pids()) else statistics.median(samples))


def load(system: System, path: Path, sample: SampleMemories) -> Results:
    """Load most memories at once, then write the others one at a time."""
    database = system.load_adapter()(path, PrecomputedEmbedder.of_sample(sample))
    start = measure_cpu(database)
    database.load(sample.memories[: sample.load_count], sample.vectors[: sample.load_count])
    load_seconds = measure_cpu(database) - start
    start = measure_cpu(database)
    for memory in sample.memories[sample.load_count :]:
        database.write(memory, sample.vectors[memory.number])
    database.finish_writes()
    write_seconds = measure_cpu(database) - start
    database.close()
    disk_bytes = count_bytes(path)
    write_count = len(sample.memories) - sample.load_count
    return {"load_s": load_seconds, "write_ms": 1e3 * write_seconds / write_count, "disk_mb": disk_bytes / 1e6}


def ask(system: System, path: Path, sample: SampleMemories) -> Results:
    """Open the database again, and ask the questions."""
    embedder = PrecomputedEmbedder.of_sample(sample)
    gc.collect()
    start_mb, start = resident_mb([os.getpid()]), time.process_time()
    database = system.load_adapter()(path, embedder)
    database.search(sample.questions[0])
    results: Results = {"restart_s": measure_cpu(database) - start}
    sources = sample.memories[:: len(sample.memories) // 100]
    results["own_text"] = 100 * statistics.mean(memory.number in database.search(memory.text) for memory in sources)
    results["search_ms"] = typical_ms(database, [partial(database.search, text) for text in sample.questions])
    starts = [memory.number for memory in sample.memories[-START_COUNT:]]
    if database.follow_two_links(starts[0]) is not None:
        results["ends"] = [database.follow_two_links(number) or [] for number in starts]
        results["links_ms"] = typical_ms(database, [partial(database.follow_two_links, number) for number in starts])
        results["search_links_ms"] = typical_ms(
            database, [partial(database.search_and_follow, text) for text in sample.questions]
        )
    gc.collect()
    results["memory_mb"] = resident_mb([os.getpid(), *database.server_pids()]) - start_mb
    database.close()
    return results


def open_for_users(system: System, path: Path, embedder: Embedder) -> UserMemoryDatabase:
    database = system.load_adapter()(path, embedder)
    assert isinstance(database, UserMemoryDatabase)
    return database


def ask_and_erase(system: System, path: Path, sample: SampleMemories) -> Results:
    """Open the database again, ask each question as another user, and erase some users."""
    embedder = PrecomputedEmbedder.of_sample(sample)
    gc.collect()
    start_mb, start = resident_mb([os.getpid()]), time.process_time()
    database = open_for_users(system, path, embedder)
    hits = database.search_as(name_user(0), sample.questions[0])
    results: Results = {"restart_s": measure_cpu(database) - start}
    assert {name_user(number) for number in hits} == {name_user(0)}, "a search must find memories of its user alone"
    questions = enumerate(sample.questions[:USER_SEARCH_COUNT])
    results["search_ms"] = typical_ms(
        database, [partial(database.search_as, name_user(n), text) for n, text in questions]
    )
    gc.collect()
    results["memory_mb"] = resident_mb([os.getpid(), *database.server_pids()]) - start_mb

    users = [name_user(number) for number in range(ERASED_USER_COUNT)]
    erased_texts = {memory.text for memory in sample.memories if memory.user in users}
    erased_texts -= {memory.text for memory in sample.memories if memory.user not in users}
    assert count_in_files(path, erased_texts) == len(erased_texts), "the search of the files must find stored texts"
    start = measure_cpu(database)
    for user in users:
        database.erase_user(user)
    results["erase_ms"] = 1e3 * (measure_cpu(database) - start) / len(users)
    assert not any(database.search_as(user, sample.questions[0]) for user in users)
    database.close()
    results["erased_left"] = 100 * count_in_files(path, erased_texts) / len(erased_texts)
    return results


def count_in_files(directory: Path, texts: set[str]) -> int:
    """Return how many of these texts can be read in the bytes of the files."""
    contents = [file.read_bytes() for file in directory.rglob("*") if file.is_file()]
    return sum(any(text.encode() in content for content in contents) for text in texts)


def measure_recall(system: System, path: Path, data: Path) -> Results:
    """Return the share of the evidence for each question that is among the first ten results, and their number."""
    from bench.harness.locomo import read_conversations
    from bench.harness.measure import create_embedder

    path.mkdir()
    texts = json.loads((path.parent / "locomo.json").read_text())
    embedder = PrecomputedEmbedder(texts, np.load(path.parent / "locomo.npy"), create_embedder())
    recalls = []
    for conversation in read_conversations(data):
        database = system.load_adapter()(path / conversation.tenant, embedder)
        database.load_conversation(conversation)
        for question in conversation.questions:
            ids = database.find_messages(conversation, question.text)[:10]
            recalls.append(len(question.evidence.intersection(ids)) / len(question.evidence))
        database.close()
    return {"recall": 100 * statistics.mean(recalls), "questions": len(recalls)}


def run_chat(name: str, path: Path, file: str, message_count: str, turn_count: str) -> Results:
    from bench.harness.measure import create_embedder
    from bench.peers.chat import MemqlChat, PeerChat, measure_chat, split_history

    history, turns = split_history(Path(file), int(message_count), int(turn_count))
    memory = MemqlChat(path) if name == "MemQL" else PeerChat(open_for_users(SYSTEMS[name], path, create_embedder()))
    return {**measure_chat(memory, path, history, turns)}


def refuse_network(event: str, arguments: tuple[Any, ...]) -> None:
    """End the process if Python code is about to use the network. Libraries would catch an exception."""
    is_sending = event in {"socket.connect", "socket.sendto"} and arguments[0].family != socket.AF_UNIX
    if is_sending or event in {"socket.getaddrinfo", "socket.gethostbyname"}:
        print(f"the database tried to use the network: {event} {arguments}", file=sys.stderr, flush=True)
        os._exit(1)


def main() -> None:
    name, phase, directory, *data = sys.argv[1:]
    if (name, phase) != ("MemQL", "chat.run"):  # There, the client connects to its own server.
        sys.addaudithook(refuse_network)
    gc.set_threshold(200_000, 50, 100)  # as in the server
    workload, _, step = phase.partition(".")
    system, path = SYSTEMS[name], Path(directory) / f"{name} {workload}"
    if workload == "recall":
        results = measure_recall(system, path, Path(data[0]))
    elif workload == "chat":
        results = run_chat(name, path, *data)
    elif workload == "users":
        sample = SampleMemories.read(Path(directory)).divide_among_users()
        results = (load if step == "load" else ask_and_erase)(system, path, sample)
    else:
        results = (load if step == "load" else ask)(system, path, SampleMemories.read(Path(directory)))
    print(json.dumps(results))


if __name__ == "__main__":
    main()
