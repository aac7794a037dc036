"""Step 2: find what the same owner later said about the same thing.

Whether it ends the earlier statement is left to the model that reads both with their dates: neither rules nor small
entailment models can tell.
"""

import math
from collections.abc import Iterator, Mapping, Sequence
from functools import reduce
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from engine.context import cues
from engine.context.corpus import Corpus
from engine.context.messages import Sentence, find_terms
from engine.context.sentence_table import read_table
from engine.context.topics import to_bits, topic_terms
from engine.projections.columns.visibility import Numbers
from engine.projections.texts.terms import tokenize
from engine.search.weights import LATER_WEIGHTS, MIN_LATER_SCORE

_NEWEST_MEMORIES, _TOPIC_MEMORIES = 2_000, 300
"""Compared are the newest memories of an owner, those of each topic of the request, and the search's candidates."""
_MAX_STATEMENTS = 3
_MIN_SIMILARITY, _LINKS = 0.22, ("rare word", "name", "topic", "denial", "pronoun")
"""A sentence needs this cosine or one of these signals: words of change alone tell of some other change."""
_RIVAL, _USUAL_RIVAL_SCORE = 6, -3.0
"""The place of the later sentence that shows how much the subject is talked about anyway."""
_USUAL_TERMS = 5
"""Words with a meaning in a plain statement."""
_RARE_WORD_SENTENCES = 3
"""Sentences with a word up to which it counts in full."""
_NEGATIONS = find_terms("no not never")
"""They have a meaning, but are no subject that two sentences could share."""


class LaterStatement(NamedTuple):
    """From the score 0 on, the earlier statement is never shown without it."""

    sentence: Sentence
    score: float


class LaterStatements:
    """Finds them for the statements of one context. `topics` are those of its request, `hits` those of its search."""

    def __init__(self, corpus: Corpus, topics: frozenset[str], hits: Numbers) -> None:
        self._corpus, self._topics, self._hits = corpus, topics, hits
        self._histories: dict[str, _History] = {}
        self._found: dict[Sentence, list[LaterStatement]] = {}

    def find(self, earlier: Sentence) -> list[LaterStatement]:
        """Return the later statements, the most certain first, and at most one of each message."""
        if earlier not in self._found:
            self._found[earlier] = list(self._read_history(earlier.message.item.owner).find_later(earlier))
        return self._found[earlier]

    def _read_history(self, owner: str) -> "_History":
        if owner not in self._histories:
            corpus = self._corpus
            dense_ids = corpus.select_memories(corpus.view.scope.list_versions(corpus.keep), owner)
            if len(dense_ids) > _NEWEST_MEMORIES:
                on_topic = (corpus.find_any(topic_terms(topic))[-_TOPIC_MEMORIES:] for topic in self._topics)
                related = corpus.select_memories(np.concatenate([self._hits, *on_topic]), owner)
                dense_ids = np.union1d(dense_ids[-_NEWEST_MEMORIES:], related)
            self._histories[owner] = _History(corpus, owner, corpus.select(dense_ids))
        return self._histories[owner]


class _History:
    """The sentences of some memories of an owner, with their vectors."""

    def __init__(self, corpus: Corpus, owner: str, dense_ids: Numbers) -> None:
        self._corpus = corpus
        table, column = read_table(corpus, owner, dense_ids), corpus.view.scope.columns.column
        is_wanted = np.isin(table.rows["dense"], dense_ids)
        rows = self._rows = table.rows[is_wanted]
        terms = table.terms[is_wanted[table.terms["row"]]]
        self._hashes, self._is_name = terms["hash"].copy(), terms["is_name"]
        self._term_rows = (np.cumsum(is_wanted) - 1)[terms["row"]]
        self._times, self._roots, self._authors = (
            column(name)[rows["dense"]] for name in ("valid_from", "root", "author")
        )
        self._vectors, query = corpus.read_vectors_at(rows["dense"], rows["start"]), corpus.query.vector
        speakers = (corpus.view.scope.columns.names[code] for code in np.unique(self._authors).tolist() if code)
        self._speaker_terms = find_terms(" ".join(speakers))  # People address each other by name, whatever about.
        self._topic_matches: dict[str, NDArray[np.float64]] = {}
        self._has_vector = self._vectors.any(axis=1)
        self._own_signals = {
            "bias": 1,
            "no cue": ~(rows["change"] | rows["news"] | rows["number"]),
            "request": 0 if query is None else corpus.calibration.convert_matches(self._vectors @ query),
            "length": np.log(np.maximum(rows["term_count"], _USUAL_TERMS) / _USUAL_TERMS),
            **{name: rows[name] for name in ("change", "news", "question", "remark")},
        }
        self._own_scores = _weigh(self._own_signals)

    def find_later(self, earlier: Sentence) -> Iterator[LaterStatement]:
        signals, (time, root) = self._compare(earlier), earlier.message.order
        scores = self._own_scores + _weigh(signals)
        is_related = (signals["similarity"] >= _MIN_SIMILARITY) | (sum(signals[name] for name in _LINKS) >= 0.5)
        is_later = (self._times > time) | ((self._times == time) & (self._roots > root))
        if is_later.sum() > _RIVAL:
            rival = np.partition(scores[is_later], -_RIVAL)[-_RIVAL]
            scores += LATER_WEIGHTS["crowd"] * max(0, rival - _USUAL_RIVAL_SCORE)
        rows = np.flatnonzero(is_later & is_related & (scores >= MIN_LATER_SCORE))
        newest_first = rows[np.lexsort((self._roots[rows], self._times[rows]))[::-1]]
        best = newest_first[np.argsort(-scores[newest_first].round(3), kind="stable")][:_MAX_STATEMENTS]
        seen: set[int] = set()
        for row in (*best, *newest_first[scores[newest_first] >= 0][:1]):
            dense, start = int(self._rows["dense"][row]), int(self._rows["start"][row])
            (item,) = self._corpus.view.items([dense])
            for sentence in self._corpus.messages.read_around(item, start).select((start, start + 1)):
                if dense not in seen and sentence.is_own:
                    seen.add(dense)
                    yield LaterStatement(sentence, float(scores[row]))

    def _compare(self, earlier: Sentence) -> dict[str, Any]:
        """Return the signals of each sentence that depend on the earlier one."""
        corpus, rows = self._corpus, self._rows
        common, rarities, names = np.zeros((3, len(rows)), np.float32)
        terms = list(earlier.terms - self._speaker_terms - _NEGATIONS)
        for term, found in self._look_up(terms):
            matches = self._term_rows[found]
            common[matches] += 1
            rarities[matches] = np.maximum(rarities[matches], min(1, _RARE_WORD_SENTENCES / len(matches)))
            names[matches if term in earlier.names else matches[self._is_name[found]]] = 1
        pronouns = [pronoun for pronoun, people in cues.PEOPLE.items() if earlier.has(people)]
        vector = corpus.read_vector(earlier)
        overlaps = common / np.sqrt(np.maximum(len(terms) * rows["term_count"], 1))
        similarities = corpus.convert_similarities(self._vectors @ vector)
        authors = self._authors != corpus.view.scope.columns.codes.get(earlier.message.author, 0)
        return {
            "similarity": np.where(self._has_vector & vector.any(), similarities, overlaps),
            "rare word": rarities,
            "name": names,
            "denial": self._has_any([f"not {term}" for term in tokenize(earlier.text)]),
            "pronoun": self._has_any(pronouns) if pronouns else 0,
            "topic": reduce(np.maximum, map(self._match_topic, earlier.topics), np.zeros(len(rows))),
            "numbers": rows["number"] & earlier.has(cues.NUMBER),
            "other speaker": authors & (self._authors > 0) & bool(earlier.message.author),
            "earlier length": math.log(max(len(terms), _USUAL_TERMS) / _USUAL_TERMS),
            "earlier remark": earlier.has(cues.REMARK),
        }

    def _look_up(self, terms: Sequence[str]) -> Iterator[tuple[str, slice]]:
        """Yield those of the terms that some sentence has, each with its entries in the table."""
        hashes = np.array([hash(term) for term in terms], np.int64)
        firsts, ends = self._hashes.searchsorted(hashes).tolist(), self._hashes.searchsorted(hashes, "right").tolist()
        return ((term, slice(first, end)) for term, first, end in zip(terms, firsts, ends, strict=True) if first < end)

    def _has_any(self, terms: Sequence[str]) -> NDArray[np.bool_]:
        has_term = np.zeros(len(self._rows), np.bool_)
        for _, found in self._look_up(terms):
            has_term[self._term_rows[found]] = True
        return has_term

    def _match_topic(self, topic: str) -> NDArray[np.float64]:
        """Return 0 for the sentences without a topic, and for the others about 1: the fewer they are, the more."""
        if topic not in self._topic_matches:
            has_topic = (self._rows["topics"] & to_bits([topic])) > 0
            self._topic_matches[topic] = has_topic * float(np.clip(1.5 - 0.2 * math.log1p(has_topic.sum()), 0.5, 1.2))
        return self._topic_matches[topic]


def _weigh(signals: Mapping[str, Any]) -> Any:
    return sum(LATER_WEIGHTS[name] * values for name, values in signals.items())
