"""Compare MemQL with other systems that agents use as a memory: the same memories, links and questions for all.

    python -m bench.peers [--size 3000] [--locomo LOCOMO_JSON] [--vectors FILE] [--only NAME ...]
                          [--chats CHATS_JSON] [--messages 2000] [--turns 100] [--tables NAME ...]

Prints in Markdown the tables behind docs/reference/performance.md. Each database runs in processes of its own, without
telemetry, and gets the same vectors. Databases that aren't installed are left out; `pip install --group peers` installs
them. Times are process CPU time, because wall time depends on what else the machine does. The exit code is 1 if a
measurement failed.

With a file of the LoCoMo data set, it also measures how much of the evidence for a question is among the first ten
results. The data set has the license CC BY-NC 4.0 and may only be used for measurements.
`python -m bench.inputs locomo` builds the file.

With a file of chats, it also measures the import of a history, the turns that follow, and their disk space. That table
includes the embedding model and elapsed times. `python -m bench.inputs diaries` builds such a file with short replies,
and `python -m bench.inputs beam` one with long ones.
"""

import argparse
import json
import os
import platform
import subprocess
import sys
import textwrap
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np

from bench.harness.locomo import read_conversations
from bench.harness.measure import create_embedder, print_line, temporary_directory
from bench.peers.chat import split_history
from bench.peers.database import Vectors, format_messages
from bench.peers.sample_memories import SampleMemories
from bench.peers.systems import SYSTEMS
from bench.peers.tables import CHAT_REMARKS, TABLES, Columns
from engine.embedding.contract import Embedder

WRITE_COUNT = 200
PAGE_WIDTH = 120
ENVIRONMENT = {
    "OPENBLAS_NUM_THREADS": "1",  # its threads wait by spinning, which would count as work
    "ANONYMIZED_TELEMETRY": "False",  # Chroma
    "MEM0_TELEMETRY": "False",
    "LANGSMITH_TRACING": "false",
    "ORT_DISABLE_TELEMETRY": "1",
    "HF_HUB_OFFLINE": "1",
}


def measure(name: str, phase: str, directory: Path, *data: str) -> dict[str, Any]:
    """Measure a phase of a database in a new process. Return the results; if it fails, print the error and return
    `failed`."""
    command = [sys.executable, "-m", "bench.peers.measurement", name, phase, str(directory), *data]
    environment = os.environ | ENVIRONMENT | {"MEM0_DIR": str(directory / "mem0 settings")}
    start = time.perf_counter()
    process = subprocess.run(command, check=False, capture_output=True, text=True, env=environment)
    if process.returncode:
        print(f"{name}: {phase} failed\n{process.stderr}", file=sys.stderr)
        return {"failed": True}
    results: dict[str, Any] = json.loads(process.stdout.splitlines()[-1])
    figures = {key: round(value, 2) for key, value in results.items() if key != "ends"}
    print(f"{name}: {phase} took {time.perf_counter() - start:.0f} s: {figures}", file=sys.stderr)
    return results


def embed_once(embedder: Embedder, file: Path, texts: Sequence[str]) -> Vectors:
    """Return the vectors of the texts: from the file if it has them, and otherwise after adding them to it."""
    vectors: dict[str, Vectors] = {}
    if file.exists():
        with np.load(file) as saved:
            if saved["model"] == embedder.model:
                vectors = dict(zip(saved["texts"].tolist(), saved["vectors"], strict=True))
    if new_texts := [text for text in dict.fromkeys(texts) if text not in vectors]:
        vectors |= zip(new_texts, embedder.embed(new_texts), strict=True)
        with file.open("wb") as opened:
            np.savez(opened, model=embedder.model, texts=list(vectors), vectors=list(vectors.values()))
    return np.stack([vectors[text] for text in texts])


def list_texts(data: Path) -> list[str]:
    """Return the texts of the LoCoMo data set that some database embeds."""
    texts = []
    for conversation in read_conversations(data):
        texts += [message.text or "." for message in conversation.messages]
        texts += format_messages(conversation)
        texts += [question.text for question in conversation.questions]
    return texts


def measure_recalls(names: Sequence[str], directory: Path, data: str) -> Columns:
    """Measure the recall of several databases at once, since it doesn't depend on time."""
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        return dict(zip(names, pool.map(lambda name: measure(name, "recall", directory, data), names), strict=True))


def check_ends(columns: Columns) -> None:
    """Check that all databases with links follow them to the same memories."""
    ends = {name: results["ends"] for name, results in columns.items() if "ends" in results}
    for name, other_ends in ends.items():
        if other_ends != next(iter(ends.values())):
            sys.exit(f"{name} follows links to other memories than {next(iter(ends))}")


def print_paragraph(text: str, indent: str = "") -> None:
    print_line(textwrap.fill(text, PAGE_WIDTH, subsequent_indent=indent, break_on_hyphens=False))


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m bench.peers", description=__doc__.splitlines()[0])
    parser.add_argument("--size", type=int, default=3_000, help="number of memories to load")
    parser.add_argument("--locomo", metavar="FILE", help="a file of the LoCoMo data set")
    parser.add_argument("--vectors", metavar="FILE", type=Path, help="keep the vectors here for the next run")
    parser.add_argument("--only", nargs="+", choices=SYSTEMS, default=list(SYSTEMS), help="the databases to measure")
    parser.add_argument("--chats", metavar="FILE", help="a file of chats with an assistant, for the table `chat`")
    parser.add_argument("--messages", type=int, default=2_000, help="number of a chat's messages to import")
    parser.add_argument("--turns", type=int, default=100, help="number of a chat's turns to take after the import")
    workloads = [table.workload for table in TABLES]
    parser.add_argument("--tables", nargs="+", choices=workloads, help="the tables to print")
    options = parser.parse_args()
    options.tables = options.tables or [each for each in workloads if each != "chat" or options.chats]
    if "chat" in options.tables:
        if not options.chats or options.turns < 1:
            parser.error("the table `chat` needs --chats FILE, and at least one turn")
        try:
            split_history(Path(options.chats), options.messages, options.turns)
        except (OSError, ValueError) as error:
            parser.error(str(error))
    return options


def main() -> int:
    options = parse_options()
    embedder = create_embedder()
    if embedder is None:
        sys.exit("no embedder is installed: run `memql embedder install`")
    tables = [table for table in TABLES if table.workload in options.tables]
    chosen_names = [name for name in options.only if any(name in table.systems for table in tables)]
    names = [name for name in chosen_names if SYSTEMS[name].is_installed]
    for name in sorted({*chosen_names} - {*names}):
        print(f"{name} is not installed: it needs {', '.join(SYSTEMS[name].modules)}", file=sys.stderr)
    has_failed = False
    with temporary_directory() as directory:
        embed = partial(embed_once, embedder, options.vectors or directory / "embedded.npz")
        if has_memories := any(table.workload != "chat" for table in tables):
            SampleMemories.create(options.size, WRITE_COUNT, embed).save(directory)
        recalls: Columns = {}
        if options.locomo and has_memories:
            texts = list_texts(Path(options.locomo))
            (directory / "locomo.json").write_text(json.dumps(texts))
            np.save(directory / "locomo.npy", embed(texts))
            recalls = measure_recalls(names, directory, options.locomo)
        for table in tables:
            data = (options.chats, str(options.messages), str(options.turns)) if table.workload == "chat" else ()
            columns: dict[str, dict[str, Any]] = {}
            for name in (name for name in table.systems if name in names):
                columns[name] = {**recalls.get(name, {})} if "recall" in table.rows else {}
                for step in table.steps:
                    columns[name] |= measure(name, f"{table.workload}.{step}", directory, *data)
                has_failed |= "failed" in columns[name]
            check_ends(columns)
            if columns:
                print_line(f"{table.format(columns, options.size)}\n")
    if "chat" in options.tables:
        print_paragraph(CHAT_REMARKS)
        print_line("")
    for name in names:
        print_paragraph(f"- **{name}** {SYSTEMS[name].version}".rstrip() + f" {SYSTEMS[name].remarks}", "  ")
    print_line(f"\nPython {platform.python_version()} on {platform.machine()} with {os.cpu_count()} processors")
    return 1 if has_failed else 0


if __name__ == "__main__":
    sys.exit(main())
