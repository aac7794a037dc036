"""Measure how much of the pages that a bank's task needs is in the context for its opening message.

    python -m bench.bank BANK DIRECTORY [--only memql|plain]

`python -m bench.inputs bank` builds the input: 698 similar pages, of which a task needs ten on average. *Touched* is
the share of the needed pages of which anything is quoted, which flatters short quotations. *Whole* is the share of
their text. The baseline ranks whole pages. The directory keeps the documents, so a second run need not store them.
"""

import argparse
from collections.abc import Callable, Mapping, Set
from pathlib import Path
from statistics import mean

import memql
from bench.harness.measure import print_line
from bench.harness.whole_texts import WholeTexts, list_words
from bench.inputs.files import Entry, read_entries
from memql.client import Database

TOKENS = 4_000
_WAIT_SECONDS = 3_600

type WriteContext = Callable[[str], tuple[str, Set[str]]]
"""Returns the context for a message, and the IDs of the pages that it quotes."""


def score_context(pages: Mapping[str, str], needed: Set[str], context: str, quoted: Set[str]) -> tuple[float, float]:
    """Return the share of the needed pages that a context touches, and the share of their text that it has. Pages have
    many lines in common, so only those that are quoted count."""
    touched = needed & quoted
    if not touched:
        return 0, 0

    context_words = " ".join(list_words(context))
    lines = [" ".join(list_words(line)) for id_ in touched for line in pages[id_].splitlines()]
    line_share = sum(len(line) for line in lines if line in context_words) / sum(map(len, lines))
    page_share = sum(len(pages[id_]) for id_ in touched) / sum(len(pages[id_]) for id_ in needed)
    return len(touched) / len(needed), line_share * page_share


def measure(name: str, write_context: WriteContext, entry: Entry) -> None:
    pages = {page["id"]: page["content"] for page in entry["pages"]}
    scores = [score_context(pages, set(task["needed"]), *write_context(task["message"])) for task in entry["tasks"]]
    touched, whole = map(mean, zip(*scores, strict=True))
    print_line(f"{name}, {TOKENS:,} tokens, {len(scores)} tasks: touched {touched:.3f}, whole {whole:.3f}")


def measure_plain(entry: Entry) -> None:
    lines = [f"{page['title']}\n{page['content']}\n" for page in entry["pages"]]
    baseline = WholeTexts(lines, lines)

    def write_context(message: str) -> tuple[str, Set[str]]:
        numbers = baseline.select(message, TOKENS)
        return "".join(lines[number] for number in numbers), {entry["pages"][number]["id"] for number in numbers}

    measure("baseline", write_context, entry)


def measure_memql(db: Database, entry: Entry) -> None:
    stored_keys = {document.key for document in db.documents()}
    for number, page in enumerate(entry["pages"]):
        key = f"page-{number}"  # A page's own ID names its product, which would give the answer away.
        if key not in stored_keys:
            metadata = {"id": page["id"]}
            db.put_document(key, page["content"], title=page["title"], domain="organization", metadata=metadata)

    def write_context(message: str) -> tuple[str, Set[str]]:
        context = db.user("customer").context(message, max_tokens=TOKENS)
        return context.text, {hit.item.properties["metadata"]["id"] for hit in context.hits}

    measure("MemQL", write_context, entry)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("file", type=Path)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--only", choices=("memql", "plain"))
    options = parser.parse_args()
    (entry,) = read_entries(options.file)

    if options.only != "memql":
        measure_plain(entry)
    if options.only != "plain":
        settings = {"limits.memory_wait_ms": 1_000 * _WAIT_SECONDS}
        with memql.open(options.directory, settings=settings, timeout=_WAIT_SECONDS) as db:
            measure_memql(db, entry)


if __name__ == "__main__":
    main()
