"""Fit the weights of the second hop, in `engine/database/search/weights.py`.

    ./run train hops FILE[:WEIGHT]… [--data DIRECTORY] [--write]

The files are those that `bench.passages` reads. Give questions that need one document too: they teach when not to hop.
Each file counts the same, times its weight. Each table is fitted with the results of those before it.
"""

import argparse
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, nullcontext
from pathlib import Path
from typing import NamedTuple

import numpy as np

from bench.harness.measure import temporary_directory
from bench.inputs.files import Entry, read_entries
from bench.passages import has_evidence, open_documents
from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.read_view import ReadView
from engine.database.search import weights as module
from engine.database.search.ranking import Fusion
from engine.database.search.search import SearchSession, question_signals
from engine.database.search.second_hop import SecondHop, Values
from engine.embedding.calibration import REFERENCE
from engine.memory.context.corpus import Corpus
from engine.memory.context.documents.candidates import find_section_candidates
from engine.memory.context.documents.chains import list_targets
from engine.memory.context.request import USUAL_TOKENS, Request
from training.examples import Example, create_example, open_tenant, read_as
from training.weights import fit, parse_file, print_weights, write_table

_USER = "user"
_MIN_SIGNAL = 0.05
_MIN_PART = 0.2
"""A text that is this share of some evidence counts as having it."""


def _start_hop(view: ReadView, text: str) -> SecondHop:
    keep = view.scope.visible_of_kinds("Memory")
    ranking = SearchSession(view, rescores_sentences=False).search(question_signals(text), keep, fusion=Fusion(hop=0))
    return SecondHop(view, keep, ranking, REFERENCE)


def _find_evidence(view: ReadView, dense_ids: Numbers, evidence: Sequence[str]) -> list[list[bool]]:
    """Return for each piece of evidence which sections have it."""
    texts = [str(each.properties["text"]) for each in view.items(dense_ids.tolist())]
    return [[_overlaps(text, each) for text in texts] for each in evidence]


def _overlaps(text: str, evidence: str) -> bool:
    return has_evidence(text, [evidence]) or (len(text) > _MIN_PART * len(evidence) and has_evidence(evidence, [text]))


def _stack(signals: Mapping[str, Values], table: Mapping[str, float]) -> Values:
    return np.column_stack([signals.get(name, 0 * signals["bias"]) for name in table])


def read_origin_examples(view: ReadView, question: Entry) -> Iterator[Example]:
    """Yield for each of the best sections whether it has any of the evidence."""
    if origins := _start_hop(view, question["question"]).origins:
        found = np.any(_find_evidence(view, origins.dense_ids, question["evidence"]), axis=0)
        for signals, is_needed in zip(_stack(origins.signals, module.ORIGIN_WEIGHTS), found.tolist(), strict=True):
            yield create_example(signals[None], [[is_needed]])


def read_target_examples(view: ReadView, question: Entry) -> Iterator[Example]:
    """Yield the choice of each origin with some evidence: a target with the rest of it, or else none."""
    hop = _start_hop(view, question["question"])
    if hop.origins:
        origins = hop.origins.dense_ids[hop.origins.select_likeliest()]
        found = np.array(_find_evidence(view, origins, question["evidence"]))
        for choice, has in zip(hop.list_choices(origins), found.T, strict=True):
            if has.any() and len(choice.targets):
                rest = [each for each, is_found in zip(question["evidence"], has, strict=True) if not is_found]
                needed = _find_evidence(view, choice.targets, rest)
                yield create_example(_stack(choice.signals, module.HOP_WEIGHTS), needed)


def read_sentence_examples(view: ReadView, question: Entry) -> Iterator[Example]:
    """Yield the choice of the sentence with the evidence in each target that has some."""
    if len(evidence := question["evidence"]) < 2:
        return
    text, keep = question["question"], view.scope.visible_of_kinds("Memory")
    session = SearchSession(view, rescores_sentences=False)
    ranking = session.search(question_signals(text), keep)
    corpus = Corpus(view, keep, ranking.passage_query)
    request = Request(text, session.parse_question(text), ranking.passage_query, USUAL_TOKENS)
    candidates = find_section_candidates(corpus, request, ranking)
    for way, _, sentences in list_targets(corpus, ranking, {each.sentence: each.signals for each in candidates}):
        needed = [[_overlaps(each.text, it) for each in sentences] for it in evidence]
        if any(map(any, needed)) and way.probability >= _MIN_SIGNAL:
            signals = [[each[name] for name in module.HOP_SENTENCE_WEIGHTS] for each in sentences.values()]
            yield create_example(np.array(signals, np.float64), needed)


class Table(NamedTuple):
    """How a table is fitted. `factor` makes up for many examples of one question, and `has_none` is that of `fit`."""

    read_examples: Callable[[ReadView, Entry], Iterator[Example]]
    factor: float = 1
    has_none: bool = True


TABLES = {
    "ORIGIN_WEIGHTS": Table(read_origin_examples, factor=30),
    "HOP_WEIGHTS": Table(read_target_examples),
    "HOP_SENTENCE_WEIGHTS": Table(read_sentence_examples, has_none=False),
}


def _open_entries(stack: ExitStack, directory: Path, file: Path) -> Iterator[tuple[ReadView, Entry]]:
    """Yield each question of a file that has evidence, with a view of its documents."""
    for number, entry in enumerate(read_entries(file)):
        if questions := [each for each in entry["questions"] if each["evidence"] and "documents" in entry]:
            path = directory / entry.get("source", f"{file.name}-{number}")
            with open_documents(path, entry["documents"]):
                print(f"{len(entry['documents'])} documents, {len(questions)} questions", flush=True)
            view = stack.enter_context(read_as(stack.enter_context(open_tenant(path)), _USER))
            yield from ((view, each) for each in questions)


def main() -> None:
    parser = argparse.ArgumentParser("./run train hops", description=__doc__.splitlines()[0])
    parser.add_argument("files", type=parse_file, nargs="+", metavar="FILE[:WEIGHT]")
    parser.add_argument("--data", type=Path, help="keep the documents here, so that the next run need not read them")
    parser.add_argument("--write", action="store_true", help="put the new weights into the source")
    options = parser.parse_args()
    with nullcontext(options.data) if options.data else temporary_directory() as directory, ExitStack() as stack:
        sets = [[*_open_entries(stack, directory, file)] for file, _ in options.files]
        for name, table in TABLES.items():
            examples = [[it for view, question in each for it in table.read_examples(view, question)] for each in sets]
            current, factors = getattr(module, name), [table.factor * factor for _, factor in options.files]
            fitted = fit(current, examples, factors, (), _MIN_SIGNAL, has_none=table.has_none)
            print_weights(name, current, fitted, examples)
            current.update(fitted)
            if options.write:
                write_table(Path(module.__file__), name, fitted)


if __name__ == "__main__":
    main()
