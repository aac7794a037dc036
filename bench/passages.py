"""Measure whether a context has the passage of a document that answers, beside a baseline of plain chunks.

    python -m bench.passages FILE [--data DIRECTORY] [--only memql|plain] [--tokens 300,1000]

The file is a list of `{"documents": [{"key", "title", "text"}], "questions": [{"type", "question", "evidence"}]}`. A
request counts if the text has 70 % of the runs of eight letters of each of its `evidence`, which works in any script.
`python -m bench.inputs` builds such files: `chunking`, `xquad` and `xquad-languages`.
"""

import argparse
import math
import re
import tempfile
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from pathlib import Path
from statistics import mean
from typing import Any

import numpy as np

import memql
from bench.inputs.files import read_entries
from bench.locomo import create_embedder
from engine.database.projections.texts.terms import ANALYZER, normalize_words
from engine.memory.context.tokens import estimate_prompt_tokens
from engine.runtime.refusals import unwrap
from engine.text.sentences import find_sentences

CHUNK_BYTES, RUN_LETTERS, MIN_SHARE = 500, 8, 0.7


def has_evidence(context: str, spans: Sequence[str]) -> bool:
    text, *wanted = ("".join(filter(str.isalnum, each.casefold())) for each in (context, *spans))
    runs = ([span[at : at + RUN_LETTERS] for at in range(max(1, len(span) - RUN_LETTERS + 1))] for span in wanted)
    return all(mean(run in text for run in each) >= MIN_SHARE for each in runs)


class PlainChunks:
    """Whole sentences of up to 500 bytes, scored z(cosine) + z(BM25). The best that fit are given, without titles."""

    def __init__(self, documents: Sequence[dict[str, str]]) -> None:
        pairs = [(each["title"], chunk) for each in documents for chunk in self._split(each["text"])]
        texts = [f"{title}\n{chunk}" for title, chunk in pairs]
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

    def write_context(self, request: str, max_tokens: int) -> str:
        cosines, bm25 = self._vectors @ unwrap(self._embedder.embed_queries([request]))[0], np.zeros(len(self._words))
        for word in set(ANALYZER.analyze(normalize_words(request))):
            counts = np.array([words[word] for words in self._words])
            frequency = np.count_nonzero(counts)
            bm25 += (
                math.log(1 + (len(counts) - frequency + 0.5) / (frequency + 0.5))
                * counts
                / (counts + self._saturations)
            )
        text = ""
        for index in np.argsort(-sum((each - each.mean()) / (each.std() or 1) for each in (cosines, bm25)))[:30]:
            if estimate_prompt_tokens(longer := f"{text}{self._chunks[index]}\n") <= max_tokens:
                text = longer
        return text


def measure(
    entry: dict[str, Any], method: str, budgets: Sequence[int], directory: Path
) -> Iterator[tuple[str, int, bool]]:
    requests = [(question, tokens) for question in entry["questions"] for tokens in budgets]
    if method == "plain":
        baseline = PlainChunks(entry["documents"])
        texts = [baseline.write_context(question["question"], tokens) for question, tokens in requests]
    else:
        with memql.open(directory) as db:
            for each in entry["documents"]:
                db.put_document(each["key"], each["text"], title=each["title"], domain="organization")
            user = db.user("user")
            texts = [user.context(question["question"], max_tokens=tokens).text for question, tokens in requests]
    for (question, tokens), text in zip(requests, texts, strict=True):
        yield question["type"], tokens, has_evidence(text, question["evidence"])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("file", type=Path)
    parser.add_argument("--data", type=Path, help="keeps the documents for the next run")
    parser.add_argument("--only", choices=("memql", "plain"))
    parser.add_argument("--tokens", default="300,1000")
    arguments = parser.parse_args()
    budgets = list(map(int, arguments.tokens.split(",")))
    cells: dict[str, dict[str, list[bool]]] = defaultdict(lambda: defaultdict(list))
    with tempfile.TemporaryDirectory() as temporary:
        for number, entry in enumerate(read_entries(arguments.file)):
            for method in ([arguments.only] if arguments.only else ["memql", "plain"]) if "documents" in entry else ():
                for kind, tokens, has in measure(
                    entry, method, budgets, Path(arguments.data or temporary, str(number))
                ):
                    for row in ("all", kind):
                        cells[row][f"{method} {tokens}"].append(has)
    print(f"{'':16}", *(f"{column:>11}" for column in cells["all"]))
    for kind, columns in cells.items():
        print(f"{kind:16}", *(f"{mean(results):11.3f}" for results in columns.values()))


if __name__ == "__main__":
    main()
