"""SQLite with a full-text index, and the vectors in a numpy array: what one writes oneself in an afternoon."""

import json
import re
import sqlite3
from collections.abc import Sequence
from pathlib import Path

import numpy as np

from bench.peers.database import RESULT_COUNT, START_COUNT, UserMemoryDatabase, Vectors, fuse_rankings
from bench.peers.sample_memories import Memory
from engine.embedding.contract import Embedder

_CREATE = """
CREATE TABLE IF NOT EXISTS memories (
    number INTEGER PRIMARY KEY, text TEXT NOT NULL, user TEXT NOT NULL, vector BLOB NOT NULL);
CREATE INDEX IF NOT EXISTS memories_by_user ON memories (user);
CREATE TABLE IF NOT EXISTS links (
    source INTEGER, target INTEGER, weight REAL, PRIMARY KEY (source, target)) WITHOUT ROWID;
CREATE VIRTUAL TABLE IF NOT EXISTS words USING fts5(
    text, user, content=memories, content_rowid=number, tokenize='porter');
"""
_FOLLOW = """
SELECT b.target FROM json_each(?) AS start JOIN links a ON a.source = start.key JOIN links b ON b.source = a.target
GROUP BY b.target ORDER BY sum(start.value * a.weight * b.weight) DESC LIMIT 10
"""


class SqliteNumpy(UserMemoryDatabase):
    def __init__(self, path: Path, embedder: Embedder) -> None:
        super().__init__(path, embedder)
        path.mkdir(exist_ok=True)
        self._db = sqlite3.connect(path / "memories.db", isolation_level=None)
        self._db.execute("PRAGMA journal_mode = WAL")
        self._db.execute("PRAGMA synchronous = FULL")
        self._db.execute("PRAGMA secure_delete = ON")
        self._db.executescript(_CREATE)
        rows = self._db.execute("SELECT number, vector FROM memories ORDER BY number").fetchall()
        self._vectors = np.zeros((rows[-1][0] + 1 if rows else 0, self.embedder.width), np.float32)
        for number, vector in rows:
            self._vectors[number] = np.frombuffer(vector, np.float32)

    def load(self, memories: Sequence[Memory], vectors: Vectors) -> None:
        end, capacity = memories[-1].number + 1, len(self._vectors)
        if end > capacity:  # Grow the array by doubling it, as a list does.
            self._vectors = np.pad(self._vectors, ((0, max(end - capacity, capacity)), (0, 0)))
        self._vectors[memories[0].number : end] = vectors
        rows = [
            (memory.number, memory.text, memory.user, vector.tobytes())
            for memory, vector in zip(memories, vectors, strict=True)
        ]
        links = [(memory.number, *link) for memory in memories for link in memory.links]
        self._db.execute("BEGIN")
        self._db.executemany("INSERT INTO memories VALUES (?, ?, ?, ?)", rows)
        self._db.executemany("INSERT INTO words (rowid, text, user) VALUES (?, ?, ?)", [row[:3] for row in rows])
        self._db.executemany("INSERT INTO links VALUES (?, ?, ?)", links)
        self._db.execute("COMMIT")

    def write(self, memory: Memory, vector: Vectors) -> None:
        self.load([memory], vector[None])

    def search(self, text: str) -> list[int]:
        return self._read_best(self._rank(text))

    def search_as(self, user: str, text: str) -> list[int]:
        return self._read_best(self._rank(text, user))

    def _read_best(self, ranking: dict[int, float]) -> list[int]:
        numbers = list(ranking)[:RESULT_COUNT]
        for number in numbers:
            self._db.execute("SELECT text FROM memories WHERE number = ?", (number,)).fetchone()
        return numbers

    def _rank(self, text: str, user: str = "") -> dict[int, float]:
        words = " OR ".join(f'"{word}"' for word in re.findall(r"\w+", text)) or '""'
        query = "SELECT rowid FROM words WHERE words MATCH ? ORDER BY rank LIMIT 100"
        match = f'text: ({words}) AND user: "{user}"' if user else f"text: ({words})"
        text_numbers = [number for (number,) in self._db.execute(query, (match,))]
        if user:
            rows = self._db.execute("SELECT number FROM memories WHERE user = ?", (user,))
            numbers = np.array([number for (number,) in rows], int)
            scores = self._vectors[numbers] @ self.embed(text)
        else:
            numbers, scores = np.arange(len(self._vectors)), self._vectors @ self.embed(text)
        nearest = np.argpartition(-scores, min(100, len(scores) - 1))[:100]
        return fuse_rankings(text_numbers, numbers[nearest[np.argsort(-scores[nearest])]].tolist())

    def erase_user(self, user: str) -> None:
        self._db.execute("BEGIN")
        self._db.execute("DELETE FROM words WHERE rowid IN (SELECT number FROM memories WHERE user = ?)", (user,))
        self._db.execute("DELETE FROM memories WHERE user = ?", (user,))
        self._db.execute("COMMIT")

    def follow_two_links(self, number: int) -> list[int]:
        return self._follow({number: 1.0})

    def search_and_follow(self, text: str) -> list[int]:
        return self._follow(dict(list(self._rank(text).items())[:START_COUNT]))

    def _follow(self, starts: dict[int, float]) -> list[int]:
        return [number for (number,) in self._db.execute(_FOLLOW, (json.dumps(starts),))]

    def close(self) -> None:
        self._db.close()
