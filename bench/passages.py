"""Measure whether a context has the passage of a document that answers, beside a baseline of plain chunks.

    python -m bench.passages FILE [--data DIRECTORY] [--only METHOD]… [--tokens 300,1000]

The file is a list of `{"documents": [{"key", "title", "text"}], "questions": [{"type", "question", "evidence"}]}`. A
request counts if the text has 70 % of the runs of eight letters of each of its `evidence`, which works in any script.
If a question has the keys of its `supporting` documents, recall is their share among the first five of a search.
`python -m bench.inputs` builds such files: `chunking`, `linked`, `xquad` and `xquad-languages`.
"""

import argparse
import math
import re
import tempfile
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path
from statistics import mean
from typing import Any

import numpy as np

import memql
from bench.harness.measure import create_embedder
from bench.inputs.files import read_entries
from engine.database.projections.texts.terms import ANALYZER, normalize_words
from engine.memory.context.tokens import estimate_prompt_tokens
from engine.runtime.refusals import unwrap
from engine.text.sentences import find_sentences
from memql.client.database_sync import Database

CHUNK_BYTES, RUN_LETTERS, MIN_SHARE = 500, 8, 0.7
RECALL_DOCUMENTS, SEARCH_HITS = 5, 20
METHODS = ("memql", "no-hop", "plain")
WAIT_MS = 3_600_000
_LINK_TARGET = re.compile(r"(?<=\])\([^)\s]*\)")
"""A context may quote a link of Markdown without its address."""


def has_evidence(context: str, spans: Sequence[str]) -> bool:
    plain = (_LINK_TARGET.sub("", each) for each in (context, *spans))
    text, *wanted = ("".join(filter(str.isalnum, each.casefold())) for each in plain)
    runs = ([span[at : at + RUN_LETTERS] for at in range(max(1, len(span) - RUN_LETTERS + 1))] for span in wanted)
    return all(mean(run in text for run in each) >= MIN_SHARE for each in runs)


class PlainChunks:
    """Whole sentences of up to 500 bytes, scored z(cosine) + z(BM25). The best that fit are given, without titles."""

    def __init__(self, documents: Sequence[dict[str, str]]) -> None:
        pairs = [(each, chunk) for each in documents for chunk in self._split(each["text"])]
        texts = [f"{each['title']}\n{chunk}" for each, chunk in pairs]
        self._keys = [each["key"] for each, _ in pairs]
        self._chunks, self._embedder = [chunk for _, chunk in pairs], create_embedder()
        self._vectors = unwrap(self._embedder.embed(texts))
        self._words = [Counter(ANALYZER.analyze(normalize_words(text))) for text in texts]
        lengths = np.array([words.total() for words in self._words])
        self._saturations = 1.2 * (0.25 + 0.75 * lengths / lengths.mean())

    @staticmethod
    def _split(text: str) -> Iterator[str]:
        start = previous_end = 0
        for first, end in find_sentences(text):
            if previous_end > start and len(text[start:end].encode()) > CHUNK_BYTES:
                yield re.sub(r"\s+", " ", text[start:previous_end])
                start = first
            previous_end = end
        yield re.sub(r"\s+", " ", text[start:previous_end])

    def _rank(self, request: str) -> list[int]:
        cosines, bm25 = self._vectors @ unwrap(self._embedder.embed_queries([request]))[0], np.zeros(len(self._words))
        for word in set(ANALYZER.analyze(normalize_words(request))):
            counts = np.array([words[word] for words in self._words])
            frequency = np.count_nonzero(counts)
            bm25 += (
                math.log(1 + (len(counts) - frequency + 0.5) / (frequency + 0.5))
                * counts
                / (counts + self._saturations)
            )
        return list(np.argsort(-sum((each - each.mean()) / (each.std() or 1) for each in (cosines, bm25)))[:30])

    def search(self, request: str) -> list[str]:
        return [self._keys[index] for index in self._rank(request)[:SEARCH_HITS]]

    def write_context(self, request: str, max_tokens: int) -> str:
        text = ""
        for index in self._rank(request):
            if estimate_prompt_tokens(longer := f"{text}{self._chunks[index]}\n") <= max_tokens:
                text = longer
        return text


class Memory:
    """The same through the client, with this weight of the second hop."""

    def __init__(self, db: Database, hop: float) -> None:
        self._user, self._weights = db.user("user"), {"hop": hop}

    def search(self, request: str) -> list[str]:
        hits = self._user.search(request, limit=SEARCH_HITS, weights=self._weights)
        return [hit.item.properties["metadata"]["id"] for hit in hits]

    def write_context(self, request: str, max_tokens: int) -> str:
        return self._user.context(request, max_tokens=max_tokens, weights=self._weights).text


@contextmanager
def open_documents(directory: Path, documents: Sequence[dict[str, str]]) -> Iterator[Database]:
    """Provide a database with these documents and all that is derived from them. Those that it has aren't put again."""
    with memql.open(directory, settings={"limits.memory_wait_ms": WAIT_MS}, timeout=WAIT_MS / 1000) as db:
        stored = {each.key for each in db.documents()}
        for each in (each for each in documents if each["key"] not in stored):
            metadata = {"id": each["key"]}
            db.put_document(each["key"], each["text"], title=each["title"], domain="organization", metadata=metadata)
        db.graphql("{ position(waitForMemories: true) }")
        yield db


def measure(
    entry: dict[str, Any], method: PlainChunks | Memory, budgets: Sequence[int]
) -> Iterator[tuple[str, str, float]]:
    """Yield the type of each question with a column and its result."""
    for question in entry["questions"]:
        if supporting := question.get("supporting"):
            first = list(dict.fromkeys(method.search(question["question"])))[:RECALL_DOCUMENTS]
            yield question["type"], "recall", mean(key in first for key in supporting)
        for tokens in budgets if question["evidence"] else ():
            text = method.write_context(question["question"], tokens)
            yield question["type"], str(tokens), has_evidence(text, question["evidence"])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("file", type=Path)
    parser.add_argument("--data", type=Path, help="keeps the documents for the next run")
    parser.add_argument("--only", choices=METHODS, action="append")
    parser.add_argument("--tokens", default="300,1000")
    arguments = parser.parse_args()
    budgets, names = list(map(int, arguments.tokens.split(","))), arguments.only or METHODS
    cells: dict[str, dict[str, list[float]]] = defaultdict(lambda: defaultdict(list))
    with tempfile.TemporaryDirectory() as temporary:
        for number, entry in enumerate(read_entries(arguments.file)):
            for name in names if "documents" in entry else ():
                with ExitStack() as stack:
                    method: PlainChunks | Memory
                    if name == "plain":
                        method = PlainChunks(entry["documents"])
                    else:
                        directory = Path(
                            arguments.data or temporary, entry.get("source", f"{arguments.file.name}-{number}")
                        )
                        db = stack.enter_context(open_documents(directory, entry["documents"]))
                        method = Memory(db, hop=float(name == "memql"))
                    for kind, column, result in measure(entry, method, budgets):
                        for row in ("all", kind):
                            cells[row][f"{name} {column}"].append(result)
    print(f"{'':18}", *(f"{column:>13}" for column in cells["all"]))
    for kind, columns in cells.items():
        print(f"{kind:18}", *(f"{mean(columns[each]):13.3f}" if columns[each] else " " * 13 for each in cells["all"]))


if __name__ == "__main__":
    main()
