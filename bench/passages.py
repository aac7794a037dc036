"""Measure whether a context has the passage of a document that answers, beside two baselines of chunks.

    python -m bench.passages FILE [--data DIRECTORY] [--only METHOD]… [--tokens 300,1000]

The file is a list of `{"documents": [{"key", "title", "text"}], "questions": [{"type", "question", "evidence"}]}`. A
request counts if the text has 70 % of the runs of eight letters of each of its `evidence`, which works in any script.
If a question has the keys of its `supporting` documents, recall is their share among the first five of a search.
A question may have the `turns` before it. For those without evidence, such as unrelated messages, the figure is the
share of contexts that have any lines. `bench/harness/chunks.py` has the baselines.
`python -m bench.inputs` builds such files: `handbooks`, `chunking`, `linked`, `xquad` and `xquad-languages`.
"""

import argparse
import re
import tempfile
from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path
from statistics import mean
from typing import Any

import memql
from bench.harness.chunks import PlainChunks, WellMadeChunks
from bench.inputs.files import read_entries
from memql.client.database_sync import Database

RUN_LETTERS, MIN_SHARE = 8, 0.7
RECALL_DOCUMENTS, SEARCH_HITS = 5, 20
METHODS = ("memql", "no-hop", "plain", "well-made")
BASELINES = {"plain": PlainChunks, "well-made": WellMadeChunks}
WAIT_MS = 3_600_000
_LINK_TARGET = re.compile(r"(?<=\])\([^)\s]*\)")
"""A context may quote a link of Markdown without its address."""


def has_evidence(context: str, spans: Sequence[str]) -> bool:
    plain = (_LINK_TARGET.sub("", each) for each in (context, *spans))
    text, *wanted = ("".join(filter(str.isalnum, each.casefold())) for each in plain)
    runs = ([span[at : at + RUN_LETTERS] for at in range(max(1, len(span) - RUN_LETTERS + 1))] for span in wanted)
    return all(sum(run in text for run in each) >= MIN_SHARE * len(each) for each in runs)


class Memory:
    """The documents through the client, with this weight of the second hop."""

    def __init__(self, db: Database, hop: float) -> None:
        self._user, self._weights = db.user("user"), {"hop": hop}

    def search(self, request: str, limit: int) -> list[str]:
        hits = self._user.search(request, limit=limit, weights=self._weights)
        return [hit.item.properties["metadata"]["id"] for hit in hits]

    def write_context(self, request: str, turns: Sequence[str], max_tokens: int) -> str:
        return self._user.context(request, max_tokens=max_tokens, recent_turns=list(turns), weights=self._weights).text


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
) -> Iterator[tuple[Sequence[str], str, float]]:
    """Yield each result of each question after its rows and its column."""
    for question in entry["questions"]:
        request, evidence, kind = question["question"], question["evidence"], question["type"]
        if supporting := question.get("supporting"):
            first = list(dict.fromkeys(method.search(request, SEARCH_HITS)))[:RECALL_DOCUMENTS]
            yield ("all", kind), "recall", mean(key in first for key in supporting)

        for tokens in budgets if evidence or not supporting else ():
            text = method.write_context(request, question.get("turns", ()), tokens)
            if evidence:
                yield ("all", kind), str(tokens), has_evidence(text, evidence)
            else:
                yield (f"{kind}: lines",), str(tokens), bool(text.strip())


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
                    if name in BASELINES:
                        method = BASELINES[name](entry["documents"])
                    else:
                        directory = Path(
                            arguments.data or temporary, entry.get("source", f"{arguments.file.name}-{number}")
                        )
                        db = stack.enter_context(open_documents(directory, entry["documents"]))
                        method = Memory(db, hop=float(name == "memql"))
                    for rows, column, result in measure(entry, method, budgets):
                        for row in rows:
                            cells[row][f"{name} {column}"].append(result)
    print(f"{'':22}", *(f"{column:>16}" for column in cells["all"]))
    for kind, columns in cells.items():
        print(f"{kind:22}", *(f"{mean(columns[each]):16.3f}" if columns[each] else " " * 16 for each in cells["all"]))


if __name__ == "__main__":
    main()
