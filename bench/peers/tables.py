"""The tables of the comparison: which databases and figures each has, and how it is printed in Markdown."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from bench.peers.sample_memories import LINKS_PER_MEMORY, USER_COUNT

Columns = Mapping[str, Mapping[str, Any]]
"""The results of each database."""


@dataclass(frozen=True, slots=True)
class Table:
    """`workload` and `steps` name its phases in `measurement`. `rows` has the title of each result. Each result is
    followed by its ratio to that of the system `baseline`, if that was measured."""

    workload: str
    systems: tuple[str, ...]
    rows: Mapping[str, str]
    steps: tuple[str, ...] = ("load", "ask")
    baseline: str = ""

    def format(self, columns: Columns, size: int) -> str:
        numbers = {"size": size, "links": LINKS_PER_MEMORY, "users": USER_COUNT}
        for count in ("questions", "messages", "turns"):
            numbers[count] = max(results.get(count, 0) for results in columns.values())
        lines = [f"| | {' | '.join(columns)} |", f"|---|{'--:|' * len(columns)}"]
        for key, title in self.rows.items():
            if any(key in results for results in columns.values()):
                base = columns.get(self.baseline, {}).get(key)
                cells = " | ".join(format_cell(results.get(key), base) for results in columns.values())
                lines.append(f"| {title.format(**numbers)} | {cells} |")
        return "\n".join(lines)


def format_cell(value: float | None, base: float | None) -> str:
    if value is None:
        return "–"
    return f"{format_number(value)} ({format_number(value / base)}×)" if base else format_number(value)


def format_number(value: float) -> str:
    return f"{value:,.0f}" if value >= 100 else f"{value:.2g}" if value < 10 else f"{value:.3g}"


_COMMON_ROWS = {
    "restart_s": "first answer after a restart (s)",
    "memory_mb": "memory (MB)",
    "disk_mb": "disk space (MB)",
    "own_text": "memories found by their own text (%)",
    "recall": "evidence in the first ten results, {questions:,} questions (%)",
}

_SYSTEMS_WITH_USERS = ("MemQL", "mem0", "LangGraph", "Chroma", "SQLite + numpy")

TABLES = (
    Table(
        "users",
        _SYSTEMS_WITH_USERS,
        {
            "load_s": "load {size:,} memories of {users} users (s)",
            "write_ms": "write one more (ms)",
            "search_ms": "search one user's memories (ms)",
            "erase_ms": "erase a user (ms)",
            "erased_left": "erased texts that are still in the files (%)",
            **_COMMON_ROWS,
        },
    ),
    Table(
        "links",
        ("MemQL", "Kùzu", "Ladybug", "FalkorDB", "SQLite + numpy"),
        {
            "load_s": "load {size:,} memories with {links} links each (s)",
            "write_ms": "write one more with its links (ms)",
            "search_ms": "search for a question (ms)",
            "links_ms": "follow two links from a memory (ms)",
            "search_links_ms": "search, then follow two links from 50 hits (ms)",
            **_COMMON_ROWS,
        },
    ),
    Table(
        "chat",
        _SYSTEMS_WITH_USERS,
        {
            "import_cpu_s": "import {messages:,} messages: CPU time (s)",
            "import_s": "import {messages:,} messages: time until they are searchable (s)",
            "turn_cpu_ms": "one of {turns:,} turns: CPU time (ms)",
            "turn_ms": "one of {turns:,} turns: elapsed time (ms)",
            "message_bytes": "disk space for a message (bytes)",
        },
        steps=("run",),
        baseline="MemQL",
    ),
)

CHAT_REMARKS = (
    "In a chat, the systems don't do the same work. MemQL derives facts, tasks and amounts from the messages, and "
    "composes a context of at most 1,000 tokens. Its CPU times include its client, its server, and the work that the "
    "server puts off. The others run in the measuring process, store each message with one vector, and return the ten "
    "best messages. All times include the same embedding model, and no system has a language model. The ratios "
    "compare with MemQL."
)
