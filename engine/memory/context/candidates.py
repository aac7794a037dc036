"""Score the sentences that a request may need, by their own meaning and words, their passage and their message.

A context scores hundreds of sentences, so each signal is an array with an entry for each of them.
"""

import math
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.projections.vectors.projection import SENTENCES
from engine.database.read.read_view import ReadView
from engine.database.search.passages import find_passages
from engine.database.search.ranking import MIN_BEST_RELEVANCE, MIN_RELEVANCE, Ranking
from engine.database.search.signals import CALLERS_SIGNALS
from engine.database.search.weights import SENTENCE_WEIGHTS
from engine.memory.context.corpus import Corpus
from engine.memory.context.history import History
from engine.memory.context.messages import Sentence
from engine.memory.context.model_notes import add_note_matches, match_notes
from engine.memory.context.needs import list_needs
from engine.memory.context.passages import fill_cosines, measure_length, read_passage_signals
from engine.memory.context.request import Request
from engine.model.documents import is_section
from engine.model.state import ItemState
from engine.runtime.refusals import unwrap
from engine.text.labels.labels import COLUMNS, LASTING, SUBJECT_COLUMNS, TASKS, Act, Ask, to_signal
from engine.text.speakers import is_from_person

_MIN_MESSAGES, _TOKENS_PER_MESSAGE = 30, 25
"""The sentences of the best 30 + tokens / 25 hits are scored."""
_FEW_HITS = 4
_TIME_PARTS = ("said then", "about then")
_CHARACTERS_PER_HIT = 450
"""Long messages are read only up to this mean length, the best first. Few of them fit into a prompt."""
_MAX_SPOKEN_CHARACTERS = 4_000
"""Of a longer message, as of an assistant's reply, only the best passage competes."""
_MIN_RELEVANCE = 0.2
"""Twice that of a hit."""
_CLEAR_SIGNAL = 0.4
_POLITE_ORDER = 0.5
_QUESTIONS = tuple(ask for ask in Ask if ask not in (Ask.DRAFT, Ask.GENERAL))
_OWN_LIFE = (Act.ABOUT, Act.EVENT, Act.CHANGE, Act.INSTRUCTION)
_REWEIGHED_FOR_ORDERS = ("bias", "message", "words", "behind in its message")
"""An order needs a whole passage, so it matters less which of its sentences resembles the order."""

type _Values = NDArray[np.float64]


@dataclass(frozen=True, slots=True)
class Candidate:
    """A sentence with its score, which is the sum of its `signals` times their weights. Its later statements need
    `min_score`. `bridge` is the sentence of another document without which it doesn't bear on the request."""

    sentence: Sentence
    score: float
    is_relevant: bool
    signals: Mapping[str, float]
    is_between_people: bool = False
    min_score: float = -math.inf
    bridge: Sentence | None = None

    @property
    def order(self) -> float:
        """How certain it is that the request gives the agent work, and asks for no answer or advice."""
        return self.signals.get("bias, for an order", 0)

    @property
    def resemblance(self) -> float:
        """Its cosine with the request, and half of its share of the request's words."""
        return self.signals["meaning"] + self.signals["words"] / 2

    @property
    def is_close(self) -> bool:
        """Whether the sentence itself has much of the request's meaning or words."""
        return max(self.signals["meaning"], self.signals["words"]) >= _CLEAR_SIGNAL


class _SignalRow(Mapping[str, float]):
    """The signals of one sentence in the table of all. Few of them are ever read."""

    __slots__ = ("_columns", "_values")

    def __init__(self, columns: Mapping[str, int], values: _Values) -> None:
        self._columns = columns
        self._values = values

    def __getitem__(self, name: str) -> float:
        return self._values.item(self._columns[name])

    def __iter__(self) -> Iterator[str]:
        return iter(self._columns)

    def __len__(self) -> int:
        return len(self._columns)


def find_candidates(corpus: Corpus, request: Request, ranking: Ranking, history: History) -> list[Candidate]:
    """Return the sentences of the best hits and of a few other messages, the best first. `history` is the user's."""
    notes, messages = match_notes(corpus), _find_messages(corpus, request, ranking, history)
    messages = np.union1d(messages, [each.memory.dense for each in notes]) if notes else messages
    items = [item for item in corpus.view.items(messages.tolist()) if not is_section(item)]
    sentences = list(read_sentences(corpus, items))
    if not sentences:
        return []
    cosines = np.zeros(len(sentences), np.float32)
    if corpus.query.vector is not None:
        cosines = corpus.read_vectors(sentences) @ corpus.query.vector
        add_note_matches(sentences, cosines, notes)
        cosines = corpus.calibration.convert_matches(cosines)
    has_match = bool(ranking.default_min_relevance < math.inf or cosines.max() >= MIN_BEST_RELEVANCE)
    hits = Hits(ranking, sentences)
    return sort_candidates(_score_messages(corpus, request, hits, sentences, cosines.astype(np.float64), has_match))


def sort_candidates(candidates: Iterable[Candidate]) -> list[Candidate]:
    return sorted(candidates, key=lambda candidate: (-candidate.score, -candidate.sentence.message.item.root))


def _score_messages(
    corpus: Corpus, request: Request, hits: Hits, sentences: Sequence[Sentence], cosines: _Values, has_match: bool
) -> Iterator[Candidate]:
    needs, shares, rows = _read_needs(request), corpus.words.word_shares, hits.find_rows(sentences)
    terms = frozenset(shares)
    words = np.array([math.fsum(map(shares.__getitem__, each.terms & terms)) for each in sentences])
    cosines = fill_cosines(corpus, sentences, cosines, words)
    _, messages = np.unique([each.message.item.dense for each in sentences], return_inverse=True)
    best_cosines = np.full(len(sentences), -np.inf)
    np.maximum.at(best_cosines, messages, cosines)
    openness = 0 if hits.is_between_people else _measure_openness(needs)  # Friends talk of little else.
    signals = {
        "meaning": cosines,
        "words": words,
        "message between people" if hits.is_between_people else "message": hits.scores[rows],
        **hits.read_signals(rows),
        "words, for a lookup": words**0.5 * max(needs[Ask.FACT], needs[Ask.AMOUNT], needs[Ask.REPLY]),
        "behind in its message": best_cosines[messages] - cosines,
        "own life, for an open request": openness * np.array([_measure_own_life(each) for each in sentences]),
        **_read_signals(sentences, request, needs),
    }
    order = 0 if hits.is_between_people else _measure_order(request)
    order_signals = {name: signals[name] for name in signals if name in _REWEIGHED_FOR_ORDERS}
    order_signals |= read_passage_signals(corpus, list_needs(corpus, request), sentences)
    order_signals["said then"] = hits.said_then[rows]
    order_signals["later reports"] *= (signals["time"] == 0) & (signals["identifier"] == 0)
    signals |= {f"{name}, for an order": order * values for name, values in order_signals.items()}

    relevances, is_between_people = hits.read_relevances(rows, cosines), (rows >= 0) & hits.is_between_people
    if request.min_relevance is not None:
        is_relevant = relevances >= request.min_relevance
    else:
        # A taste, a turn between people, or a sentence without a vector counts even if it matches as little as a hit.
        needs_little = (signals["taste, for advice"] >= _CLEAR_SIGNAL) | is_between_people | (cosines == 0)
        is_near = relevances >= np.where(needs_little, MIN_RELEVANCE, _MIN_RELEVANCE)
        is_relevant = np.where(
            (signals["not meant"] > 0) & (cosines != 0),
            has_match & (np.maximum(cosines, words) >= MIN_BEST_RELEVANCE),
            (has_match & is_near) | _select_wanted(sentences, signals),
        )
    table = np.column_stack(list(signals.values()))
    scores = (table * [SENTENCE_WEIGHTS[name] for name in signals]).sum(axis=1)
    columns = {name: column for column, name in enumerate(signals)}
    named = (_SignalRow(columns, values) for values in table)
    yield from map(
        Candidate, sentences, scores.tolist(), is_relevant.tolist(), named, is_between_people.tolist(), strict=True
    )


def count_hits(request: Request) -> int:
    return _MIN_MESSAGES + request.max_tokens // _TOKENS_PER_MESSAGE


def _select_wanted(sentences: Sequence[Sentence], signals: Mapping[str, _Values]) -> Mask:
    """Return which sentences are relevant by their labels, even if they don't resemble the request."""
    is_wanted: Mask = np.maximum(signals["task"], signals["about the user"]) >= _CLEAR_SIGNAL
    for number in np.flatnonzero(signals["subject"] >= _CLEAR_SIGNAL).tolist():
        is_wanted[number] |= sentences[number].is_own and not sentences[number].asks
    return is_wanted


def _find_messages(corpus: Corpus, request: Request, ranking: Ranking, history: History) -> Numbers:
    """Return the best hits, and the messages that a search misses: with one fitting sentence, or fitting labels."""
    count, query, view = count_hits(request), corpus.query, corpus.view
    hits = corpus.select(ranking.dense_ids)
    is_shared = np.isin(hits, view.scope.shared.granted)
    found = [_take_best(corpus, hits[~is_shared], count), _take_best(corpus, hits[is_shared], count)]
    if len(hits) > count:
        found += (_take_best(corpus, each, count // _FEW_HITS) for each in _list_outranked(corpus, ranking))
    if query.vector is not None:
        by_sentence = view.stores.vectors.search(
            query.model + SENTENCES, query.vector, mask=corpus.keep, limit=count // 2, within=view.scope.rows
        )
        found.append(_take_best(corpus, corpus.select(unwrap(by_sentence)[0]), count // 2))
    needs, lasting = _read_needs(request), to_signal(history.read_probabilities(*LASTING))
    signals = {
        "meaning": history.request_matches,
        "subject": (subjects := to_signal(history.match_subjects(request.labels))),
        "subject, for advice": needs[Ask.ADVICE] * subjects,
        "lasting, for advice": needs[Ask.ADVICE] * lasting,
        "about the user": needs[Ask.PROFILE] * to_signal(history.read_probabilities(Act.ABOUT)),
        "own life, for an open request": _measure_openness(needs) * history.read_annotations(*_OWN_LIFE) ** 0.5,
        "task": needs[Ask.TASKS] * to_signal(history.read_probabilities(*TASKS)),
    }
    scores = np.sum([SENTENCE_WEIGHTS[name] * values for name, values in signals.items()], axis=0)
    found.append(_take_best(corpus, history.rows["dense"][history.sort_rows(scores, count // 2)], count // 2))
    return np.unique(np.concatenate(found))


def _list_outranked(corpus: Corpus, ranking: Ranking) -> Iterator[Numbers]:
    """Yield the hits that have most of the words, and those of a named time. The vector of a long message says little
    about any of its passages, so the search may have ranked them low."""
    for part in ranking.parts:
        if part.name == "words":
            yield corpus.select(ranking.dense_ids[np.argsort(-part.share, kind="stable")])
        elif part.name in _TIME_PARTS:
            yield corpus.select(ranking.dense_ids[part.share >= max(part.share.max(), 1)])


def _take_best(corpus: Corpus, dense_ids: Numbers, count: int) -> Numbers:
    """Return the first `count` versions, or fewer if they are long. Of a reply, only one passage is read."""
    view = corpus.view
    lengths = [
        min(_measure_text(view, item), _MAX_SPOKEN_CHARACTERS) if is_from_person(item) else 0
        for item in view.items(dense_ids[:count].tolist())
    ]
    return dense_ids[: min(count, np.searchsorted(np.cumsum(lengths), count * _CHARACTERS_PER_HIT) + 1)]


def read_sentences(corpus: Corpus, items: Sequence[ItemState]) -> Iterator[Sentence]:
    view = corpus.view
    long_items = [item for item in items if _is_read_in_part(view, item)]
    passages = dict(
        zip((item.dense for item in long_items), find_passages(view, corpus.query, long_items), strict=True)
    )

    spans = []
    for item in items:
        passage = passages.get(item.dense)
        spans.append((passage.start, passage.end) if passage else (0, _measure_text(view, item)))

    messages = corpus.messages.read_around([(item, start) for item, (start, _) in zip(items, spans, strict=True)])
    for message, span in zip(messages, spans, strict=True):
        sentences = message.select(span)
        # A message of noise alone has a memory only if it answers a question.
        yield from [sentence for sentence in sentences if not sentence.is_noise] or sentences[:1]


def _is_read_in_part(view: ReadView, item: ItemState) -> bool:
    if not view.stores.texts.traits.has_passages(item.dense):
        return False
    return _measure_text(view, item) > _MAX_SPOKEN_CHARACTERS or not (is_from_person(item) or is_section(item))


def _measure_text(view: ReadView, item: ItemState) -> int:
    return len(view.catalog.text_of(item.kind, item.properties))


class Hits:
    """What the search says about the messages of sentences. Each array has a row for each hit, and a last one with 0
    for all other messages."""

    def __init__(self, ranking: Ranking, sentences: Sequence[Sentence]) -> None:
        self._rows = {dense: row for row, dense in enumerate(ranking.dense_ids.tolist())}
        self._relevances = np.append(ranking.relevances, 0)
        # The sentences of a second hop get their share by themselves.
        totals = ranking.find_totals_without(("origin", "hop"))
        self.scores = np.append((totals - totals.mean()) / (totals.std() or 1) if len(totals) else totals, 0)
        authors = {each.message.author for each in sentences if each.message.is_by_person} - {""}
        self.is_between_people = len(authors) > 1

        def add_parts(*names: str) -> _Values:
            return np.append(
                sum((part.share for part in ranking.parts if part.name in names), np.zeros(len(totals))), 0
            )

        self.said_then = add_parts("said then")
        self._signals = {
            "time": add_parts(*_TIME_PARTS),
            "identifier": add_parts("identifier"),
            "caller's weights": add_parts(*CALLERS_SIGNALS),
        }

    def find_rows(self, sentences: Sequence[Sentence]) -> Numbers:
        """Return the row of each sentence's message; -1 if that is no hit."""
        return np.array([self._rows.get(each.message.item.dense, -1) for each in sentences], np.int64)

    def read_signals(self, rows: Numbers) -> dict[str, _Values]:
        return {name: values[rows] for name, values in self._signals.items()}

    def read_relevances(self, rows: Numbers, cosines: _Values) -> _Values:
        """Return that of each sentence or its message, whichever is more. The search gives fillers none at all."""
        relevances = self._relevances[rows]
        return np.where(rows < 0, cosines, np.where(relevances == 0, 0, np.maximum(cosines, relevances)))


def _measure_order(request: Request) -> float:
    """Return how certain it is that the request gives the agent work. A question may be a polite order."""
    order = 1 - math.sqrt(request.labels.find_max(_QUESTIONS))
    return order * _POLITE_ORDER if request.text.rstrip().endswith("?") else order


def _read_needs(request: Request) -> dict[Ask, float]:
    """Return how certain it is that the request asks for each thing."""
    needs = {ask: to_signal(request.labels[ask]) for ask in Ask}
    needs[Ask.REPLY] = 1 if request.question.asks_for_reply else request.labels[Ask.REPLY]
    return needs


def _measure_openness(needs: Mapping[Ask, float]) -> float:
    """Return how certain it is that the request looks up nothing in particular."""
    return 1 - max(needs[ask] for ask in (Ask.FACT, Ask.AMOUNT, Ask.LIST, Ask.TASKS, Ask.REPLY))


def _measure_own_life(sentence: Sentence) -> float:
    """Return how clearly a sentence tells of its writer's life, from 0 to 1. One that a language model has read
    gets 0, since its facts compete for the context already."""
    message = sentence.message
    if not (message.is_by_person and sentence.is_meant) or (message.annotation and sentence.annotation.is_from_model):
        return 0
    return math.sqrt((sentence.annotation if message.annotation else sentence.labels).find_max(_OWN_LIFE))


def _read_form(sentence: Sentence) -> tuple[float, ...]:
    message = sentence.message
    is_reply = bool(message.role) and not message.is_by_person
    is_not_meant = message.is_by_person and not sentence.is_meant
    return (
        measure_length(len(sentence.text)), sentence.asks, sentence.has_number, not message.item.stream,
        not sentence.is_prose, is_reply, is_not_meant, sentence.is_about_speaker,
    )  # fmt: skip


def _read_signals(sentences: Sequence[Sentence], request: Request, needs: Mapping[Ask, float]) -> dict[str, _Values]:
    """Return the signals that come from the form and the labels of each sentence."""
    forms = np.array([_read_form(each) for each in sentences], np.float64)
    length, asks, has_number, is_written_down, is_machine_text, is_reply, is_not_meant, is_about_speaker = forms.T
    labels = np.array([each.labels.probabilities for each in sentences]).astype(np.float64)
    subjects, is_statement = labels[:, SUBJECT_COLUMNS], 1 - is_reply - is_not_meant
    # No product of matrices: its last bits depend on the row, and equal sentences must have equal scores.
    subject = to_signal(np.minimum((subjects * request.labels.subjects).sum(axis=1), 1))

    def read_acts(*acts: Act) -> _Values:
        """Return the signal of the likeliest of these acts. A reply has none, nor has what isn't meant."""
        values: _Values = is_statement * to_signal(labels[:, [COLUMNS[act] for act in acts]].max(axis=1))
        return values

    return {
        "bias": np.ones(len(sentences)),
        "length": length,
        "question": asks * (not request.question.asks_for_questions),
        "number": needs[Ask.AMOUNT] * has_number,
        "written down": is_written_down,
        "subject": (1 - is_not_meant) * subject,
        "other subject": np.maximum(to_signal(request.labels.subjects.max() * subjects.max(axis=1)) - subject, 0),
        "general request": np.full(len(sentences), request.labels[Ask.GENERAL]),
        "small talk": (1 - is_written_down) * to_signal(labels[:, COLUMNS[Act.SMALLTALK]]),
        "log or code": is_machine_text,
        "reply": (1 - needs[Ask.REPLY]) * is_reply,
        "wanted reply": needs[Ask.REPLY] * is_reply,
        "not meant": is_not_meant,
        "first person": is_statement * is_about_speaker,
        "subject, for advice": needs[Ask.ADVICE] * is_statement * subject,
        "health, for advice": needs[Ask.ADVICE] * read_acts(Act.HEALTH),
        "lasting, for advice": needs[Ask.ADVICE] * read_acts(*LASTING),
        "taste, for advice": needs[Ask.ADVICE] * read_acts(Act.TASTE),
        "change": read_acts(Act.CHANGE),
        "about the user": needs[Ask.PROFILE] * read_acts(Act.ABOUT),
        "task": needs[Ask.TASKS] * read_acts(*TASKS),
    }
