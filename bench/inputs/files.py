"""Reads and writes the input of a benchmark: a JSON list, which is compressed if the file's name ends in `.gz`."""

import gzip
import json
from pathlib import Path
from typing import Any

SELECTIONS = Path(__file__).with_name("selections")

Entry = dict[str, Any]
"""A conversation, a user's history or a set of documents, with its questions."""


def read_entries(path: Path) -> list[Entry]:
    content = path.read_bytes()
    entries: list[Entry] = json.loads(gzip.decompress(content) if path.suffix == ".gz" else content)
    return entries


def write_entries(path: Path, entries: list[Entry]) -> None:
    content = json.dumps(entries).encode()
    path.write_bytes(gzip.compress(content, mtime=0) if path.suffix == ".gz" else content)


def read_selection(name: str) -> Entry:
    """Return our part of an input: the IDs of what it takes from its sources, and our labels."""
    selection: Entry = json.loads((SELECTIONS / f"{name}.json").read_bytes())
    return selection
