"""Record histories in a real tenant, and read the signals that contexts compute for their requests and statements."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

import memql
from bench.contexts import record_history
from bench.harness.histories import History
from bench.harness.plain_sentences import find_words
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.database.search.passages import PassageQuery
from engine.database.search.search import SearchSession, question_signals
from engine.database.search.weights import LATER_WEIGHTS, SENTENCE_WEIGHTS
from engine.environment import Environment
from engine.limits import Limits
from engine.memory.context.candidates import find_candidates
from engine.memory.context.corpus import Corpus
from engine.memory.context.history import Histories
from engine.memory.context.later_statements import Comparison
from engine.memory.context.messages import Sentence
from engine.memory.context.request import Request
from engine.model.principal import Principal
from engine.runtime.clock import SystemClock
from engine.runtime.refusals import unwrap
from engine.tenant.registry import TenantRegistry
from engine.tenant.tenant import Tenant
from training.vectors import open_embedder

_TOKENS, _WAIT_MS = 1_000, 3_600_000
_MIN_SHARED_WORDS = 0.7
_UNCHANGED_EVERY = 3
"""Of the statements that never change, each third is an example."""


@dataclass(frozen=True, slots=True)
class Example:
    """A choice among sentences. `signals` has the shape (sentences, weights). Each row of `needed` is a piece of
    evidence, and marks the sentences that have it. Without rows, the right choice is none."""

    signals: NDArray[np.float64]
    needed: NDArray[np.bool_]


@contextmanager
def open_histories(directory: Path, histories: Mapping[str, History]) -> Iterator[Tenant]:
    """Provide a tenant with a user for each history. A directory that has them already is only read."""
    with memql.open(directory, settings={"limits.memory_wait_ms": _WAIT_MS}, timeout=_WAIT_MS / 1000) as db:
        for name, history in histories.items():
            record_history(db.user(name), history)
            db.graphql("{ position(waitForMemories: true) }")
    with open_tenant(directory) as tenant:
        yield tenant


@contextmanager
def open_tenant(directory: Path, *, has_vectors: bool = True) -> Iterator[Tenant]:
    embedder = open_embedder("minilm") if has_vectors else None
    environment = Environment(SystemClock(), Limits(read_ms=_WAIT_MS), embedder=embedder)
    registry = TenantRegistry(directory, environment)
    try:
        with registry.use("default", create=False) as tenant:
            yield unwrap(tenant)
    finally:
        registry.close()


@contextmanager
def read_as(tenant: Tenant, user: str) -> Iterator[ReadView]:
    options = ReadOptions(stores=("texts", "vectors"), at_least=tenant.position, wait_ms=_WAIT_MS)
    with tenant.read_view(Principal(user), options) as view:
        yield view


def read_request_examples(view: ReadView, history: History) -> Iterator[Example]:
    """Yield an example for each request, unless none of its evidence is a candidate."""
    texts = {each["id"]: each["content"] for messages in history.conversations for each in messages}
    for request in history.requests:
        session = SearchSession(view, rescores_sentences=False)
        keep = session.valid_items(request.text, ["Memory"])
        ranking = session.search(question_signals(request.text), keep)
        corpus = Corpus(view, keep, ranking.passage_query)
        parsed = Request(request.text, session.parse_question(request.text), ranking.passage_query, _TOKENS)
        candidates = find_candidates(corpus, parsed, ranking, Histories(corpus).read(view.scope.principal.id))
        sentences = [each.sentence for each in candidates]
        needed = [[_is_in(each, text) for each in sentences] for text in request.sentences]
        needed += [
            [_is_from(each, texts[id_]) for each in sentences] for id_ in sorted(request.messages & texts.keys())
        ]
        if sentences and (not needed or any(map(any, needed))):
            signals = [[each.signals.get(name, 0) for name in SENTENCE_WEIGHTS] for each in candidates]
            yield create_example(np.array(signals, np.float64), needed)


def read_change_examples(view: ReadView, history: History) -> Iterator[Example]:
    """Yield an example for each statement that changes, and for some others."""
    assert view.embedder
    query = PassageQuery("", view.embedder.model, np.zeros(view.embedder.width, np.float32))
    own = Histories(Corpus(view, view.scope.visible_of_kinds("Memory"), query)).read(view.scope.principal.id)
    comparison = Comparison(own)
    sentences = [each for each in own.read_sentences(range(len(own.rows))) if each]
    for number, earlier in enumerate(sentences if history.changes and len(sentences) == len(own.rows) else ()):
        changes = [later for text, later in history.changes if _is_in(earlier, text)]
        if changes or number % _UNCHANGED_EVERY == 0:
            is_later, values = comparison.select_later(earlier), comparison.read_signals(earlier)
            signals = np.stack([np.broadcast_to(values[name], len(sentences)) for name in LATER_WEIGHTS], axis=1)
            later = [each for each, is_wanted in zip(sentences, is_later, strict=True) if is_wanted]
            needed = [[_is_in(each, text) for each in later] for text in changes]
            if later and (not needed or any(map(any, needed))):
                yield create_example(signals[is_later].astype(np.float64), needed)


def create_example(signals: NDArray[np.float64], needed: Sequence[Sequence[bool]]) -> Example:
    return Example(signals, np.array(list(filter(any, needed)), np.bool_).reshape(-1, len(signals)))


def _is_from(sentence: Sentence, message: str) -> bool:
    return sentence.message.text.strip() == message.strip()


def _is_in(sentence: Sentence, evidence: str) -> bool:
    """Return whether a sentence is a part of some evidence, or has most of its words."""
    if _is_from(sentence, evidence) or (len(sentence.text) > len(evidence) / 3 and sentence.text in evidence):
        return True
    words = find_words(evidence)
    return bool(words) and len(words & find_words(sentence.text)) >= _MIN_SHARED_WORDS * len(words) > 2
