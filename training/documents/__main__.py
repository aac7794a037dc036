"""Fit the weights by which contexts quote documents, in `engine/database/search/weights.py`.

    ./run train documents FILE[:WEIGHT]… [--data DIRECTORY] [--write]

The files are those that `bench.passages` reads. A question without evidence needs no document, unless its type is
`unanswerable`: give such messages too, also with `turns`. The weight of a file is 1 by default.

An entry with `synced` has no documents: its `source` names a data directory within DIRECTORY, into which a large folder
was synced with `embedder=none`.
"""

import argparse
import random  # noqa: TID251 - it has a fixed seed
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, nullcontext
from functools import cache, cached_property
from pathlib import Path
from typing import NamedTuple

import numpy as np
from sklearn.linear_model import LogisticRegression

from bench.harness.measure import temporary_directory
from bench.inputs.files import Entry, read_entries
from bench.passages import MIN_SHARE, RUN_LETTERS, open_documents
from engine.database.projections.columns.version_columns import Mask
from engine.database.read.read_view import ReadView
from engine.database.search import weights as module
from engine.database.search.ranking import ZSUM, Ranking
from engine.database.search.search import SearchSession, question_signals
from engine.memory.context.candidates import Candidate
from engine.memory.context.corpus import Corpus
from engine.memory.context.documents.candidates import find_section_candidates
from engine.memory.context.documents.need import measure_need
from engine.memory.context.documents.search import search_sections
from engine.memory.context.documents.spread import read_spread_signals
from engine.memory.context.documents.turns import embed_turns
from engine.memory.context.documents.word_need import NEAREST_SECTIONS, read_word_signals
from engine.memory.context.request import USUAL_TOKENS, Request
from training.examples import Example, create_example, open_tenant, read_as
from training.weights import fit, parse_file, write_table

_USER = "user"
_MIN_RUNS = 4
"""A shorter sentence is in some evidence by chance."""
_SHARES_OF_DOCUMENTS = (1, 0.1, 0.01)
"""The gate also learns from parts of each handbook, since chance matches are rarer in a small one."""
_INVERSE_REGULARIZATION = 30
_CHOSEN = ("bias", "second hop", "near copy", "time", "caller's weights")


class Observation(NamedTuple):
    signals: Mapping[str, float]
    label: bool


class Case:
    """A question about the documents of a view."""

    def __init__(self, view: ReadView, question: Entry) -> None:
        self.view = view
        self.text: str = question["question"]
        self.evidence: Sequence[str] = question["evidence"]
        self.sections = view.scope.visible_of_kinds("Memory")
        self.session = SearchSession(view, rescores_sentences=False)
        self.turns = embed_turns(self.session.query_vectors, question.get("turns", ()))

    @cached_property
    def ranking(self) -> Ranking:
        signals = question_signals(self.text)
        found = search_sections(self.view, self.session, signals, ZSUM, self.sections, self.turns, is_gated=False)
        assert found.ranking
        return found.ranking

    @cached_property
    def corpus(self) -> Corpus:
        return Corpus(self.view, self.sections, self.ranking.passage_query)

    def find_candidates(self) -> list[Candidate]:
        request = Request(self.text, self.session.parse_question(self.text), self.corpus.query, USUAL_TOKENS)
        return find_section_candidates(self.corpus, request, self.ranking) if self.evidence else []

    def select_documents(self, share: float) -> Mask:
        """Return the sections of a random share of the documents, and of those that answer best."""
        streams = self.view.scope.columns.column("stream", len(self.sections))
        roots = np.unique(streams[self.sections]).tolist()
        chosen = random.Random(self.text).sample(roots, max(1, round(share * len(roots))))
        for item in self.view.items(self.ranking.dense_ids.tolist()) if self.evidence else ():
            if any(_overlaps(str(item.properties["text"]), each) for each in self.evidence):
                return self.sections & np.isin(streams, [*chosen[1:], item.stream])
        return self.sections & np.isin(streams, roots if self.evidence else chosen)


@cache
def _list_runs(text: str) -> frozenset[str]:
    letters = "".join(filter(str.isalnum, text.casefold()))
    return frozenset(letters[start : start + RUN_LETTERS] for start in range(len(letters) - RUN_LETTERS + 1))


def _overlaps(text: str, evidence: str) -> bool:
    """Return whether the shorter of two texts is mostly in the longer one."""
    shorter, longer = sorted((_list_runs(text), _list_runs(evidence)), key=len)
    return len(shorter) >= _MIN_RUNS and len(shorter & longer) >= MIN_SHARE * len(shorter)


def _to_row(signals: Mapping[str, float], table: Mapping[str, float]) -> list[float]:
    return [signals.get(name, 0) for name in table]


def fit_sections(sets: Sequence[Sequence[Case]], factors: Sequence[float]) -> dict[str, float]:
    """Fit the choice of the sentences with the evidence among the candidates, as a conditional logit."""
    examples = [[example for case in cases for example in _read_choice(case)] for cases in sets]
    return fit(module.SECTION_WEIGHTS, examples, factors, _CHOSEN, -np.inf, has_none=False)


def _read_choice(case: Case) -> Iterator[Example]:
    candidates = case.find_candidates()
    needed = [[_overlaps(each.sentence.visible_text, evidence) for each in candidates] for evidence in case.evidence]
    if any(map(any, needed)):
        rows = [_to_row(each.signals, module.SECTION_WEIGHTS) for each in candidates]
        yield create_example(np.array(rows, np.float64), needed)


def fit_spread(sets: Sequence[Sequence[Case]], factors: Sequence[float]) -> dict[str, float]:
    """Fit for each sentence in and around the candidates whether it is evidence."""
    return _fit_logistic(module.SPREAD_WEIGHTS, _read_sentences, sets, factors)


def _read_sentences(case: Case) -> Iterator[Observation]:
    candidates = [each for each in case.find_candidates() if each.is_relevant]
    signals = dict(read_spread_signals(case.corpus, candidates)) if candidates else {}
    for sentence, own in signals.items():
        yield Observation(own, any(_overlaps(sentence.text, evidence) for evidence in case.evidence))


def fit_need(sets: Sequence[Sequence[Case]], factors: Sequence[float]) -> dict[str, float]:
    """Fit whether a question needs the documents, for handbooks of several sizes."""
    return _fit_logistic(module.DOCUMENT_NEED_WEIGHTS, _read_needs, sets, factors)


def _read_needs(case: Case) -> Iterator[Observation]:
    case.session.query_vectors.prepare([case.text])
    for share in _SHARES_OF_DOCUMENTS if case.view.embedder else ():
        sections = case.select_documents(share)
        if need := measure_need(case.view, case.session.query_vectors, case.text, sections, case.turns):
            yield Observation(need.signals, bool(case.evidence))


def fit_word_need(sets: Sequence[Sequence[Case]], factors: Sequence[float]) -> dict[str, float]:
    """Fit the same for a tenant without an embedder."""
    return _fit_logistic(module.WORD_NEED_WEIGHTS, _read_word_needs, sets, factors)


def _read_word_needs(case: Case) -> Iterator[Observation]:
    words = case.view.word_query(case.text)
    nearest, _ = words.search(mask=case.sections, limit=NEAREST_SECTIONS)
    signals = read_word_signals(case.view, case.text, words, nearest, case.sections, case.turns)
    yield Observation(signals, bool(case.evidence))


def _fit_logistic(
    table: Mapping[str, float],
    read: Callable[[Case], Iterator[Observation]],
    sets: Sequence[Sequence[Case]],
    factors: Sequence[float],
) -> dict[str, float]:
    observations = [
        (*each, factor) for cases, factor in zip(sets, factors, strict=True) for case in cases for each in read(case)
    ]
    signals, labels, weights = zip(*observations, strict=True)
    model = LogisticRegression(C=_INVERSE_REGULARIZATION, fit_intercept=False, max_iter=1_000)
    model.fit([_to_row(each, table) for each in signals], labels, weights)
    return {name: round(float(weight), 2) + 0.0 for name, weight in zip(table, model.coef_[0], strict=True)}


TABLES = {
    "SECTION_WEIGHTS": fit_sections,
    "SPREAD_WEIGHTS": fit_spread,
    "DOCUMENT_NEED_WEIGHTS": fit_need,
    "WORD_NEED_WEIGHTS": fit_word_need,
}
"""Each is fitted with the results of those before it."""


def _open_cases(stack: ExitStack, directory: Path, file: Path) -> Iterator[Case]:
    for number, entry in enumerate(read_entries(file)):
        questions = [each for each in entry["questions"] if each["type"] != "unanswerable"]
        if entry.get("synced"):
            tenant = stack.enter_context(open_tenant(directory / entry["source"], has_vectors=False))
            view = stack.enter_context(read_as(tenant, _USER))
            yield from (Case(view, question) for question in questions)
        elif "documents" in entry and any(each["evidence"] for each in questions):
            path = directory / entry.get("source", f"{file.name}-{number}")
            with open_documents(path, entry["documents"]):
                print(f"{len(entry['documents'])} documents, {len(questions)} questions", flush=True)
            view = stack.enter_context(read_as(stack.enter_context(open_tenant(path)), _USER))
            yield from (Case(view, question) for question in questions)


def main() -> None:
    parser = argparse.ArgumentParser("./run train documents", description=__doc__.splitlines()[0])
    parser.add_argument("files", type=parse_file, nargs="+", metavar="FILE[:WEIGHT]")
    parser.add_argument("--data", type=Path, help="keep the documents here, so that the next run need not read them")
    parser.add_argument("--only", choices=TABLES, action="append", help="fit this table, and leave the others")
    parser.add_argument("--write", action="store_true", help="put the new weights into the source")
    options = parser.parse_args()

    with nullcontext(options.data) if options.data else temporary_directory() as directory, ExitStack() as stack:
        sets = [list(_open_cases(stack, directory, file)) for file, _ in options.files]
        for name in options.only or TABLES:
            current = getattr(module, name)
            fitted = TABLES[name](sets, [factor for _, factor in options.files])
            print(f"{name}, from {' + '.join(str(len(cases)) for cases in sets)} questions\n{'':26}   now fitted")
            print(*(f"{each:26}{current[each]:6.2f} {fitted[each]:6.2f}" for each in current), sep="\n", flush=True)
            current.update(fitted)
            if options.write:
                write_table(Path(module.__file__), name, fitted)


if __name__ == "__main__":
    main()
