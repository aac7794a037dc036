"""The tables of the comparison: which databases and figures each has, and how it is printed in Markdown."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from bench.peers.sample_memories import LINKS_PER_MEMORY, USER_COUNT

Columns = Mapping[str, Mapping[str, Any]]
"""The results of each database."""


@dataclass(frozen=True, slots=True)
class Table:
    """`workload` names its phases in `measurement`. `rows` has the title of each result."""

    workload: str
    systems: tuple[str, ...]
    rows: Mapping[str, str]

    def format(self, columns: Columns, size: int) -> str:
        questions = max(results.get("questions", 0) for results in columns.values())
        lines = [f"| | {' | '.join(columns)} |", f"|---|{'--:|' * len(columns)}"]
        for key, title in self.rows.items():
            if any(key in results for results in columns.values()):
                cells = " | ".join(format_number(results.get(key)) for results in columns.values())
                numbers = {"size": size, "links": LINKS_PER_MEMORY, "users": USER_COUNT, "questions": questions}
                lines.append(f"| {title.format(**numbers)} | {cells} |")
        return "\n".join(lines)


def format_number(value: float | None) -> str:
    if value is None:
        return "–"
    return f"{value:,.0f}" if value >= 100 else f"{value:.2g}" if value < 10 else f"{value:.3g}"


_COMMON_ROWS = {
    "restart_s": "first answer after a restart (s)",
    "memory_mb": "memory (MB)",
    "disk_mb": "disk space (MB)",
    "own_text": "memories found by their own text (%)",
    "recall": "evidence in the first ten results, {questions:,} questions (%)",
}

TABLES = (
    Table(
        "users",
        ("MemQL", "mem0", "LangGraph", "Chroma", "SQLite + numpy"),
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
)
