"""Score the sentences of a second hop, and find the one that names its bridge.

Such a sentence may have nothing of the request: "She died in Edirne." So it has a second chance beside its own score:
the probability that its section is the hop, times that of being the section's answer.
"""

import math
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

import numpy as np

from engine.database.search.ranking import Ranking, Way
from engine.database.search.weights import HOP_SENTENCE_WEIGHTS, SELECTION_WEIGHTS
from engine.memory.context.corpus import Corpus
from engine.memory.context.messages import Message, Sentence, find_terms

_MIN_RISE = 1.0
"""A sentence that the hop has raised by so much is there because of its bridge, and isn't shown without."""

Signals = Mapping[str, float]


class Target(NamedTuple):
    """A section to which the hop leads, with the signals of `HOP_SENTENCE_WEIGHTS` for its sentences."""

    way: Way
    bridge: Sentence | None
    signals: Mapping[Sentence, Signals]


class Rise(NamedTuple):
    """What the hop adds to the score of a sentence, and the sentence without which it doesn't bear on the request."""

    score: float
    bridge: Sentence | None


def list_targets(corpus: Corpus, ranking: Ranking, sentences: Mapping[Sentence, Signals]) -> Iterator[Target]:
    """Yield the targets among the sections of these sentences, which are given with their own signals."""
    sections: defaultdict[int, list[Sentence]] = defaultdict(list)
    for sentence in sentences:
        sections[sentence.message.item.dense].append(sentence)
    for dense, way in ranking.ways.items():
        if way.probability and dense in sections and way.origin in sections:
            origin, entities = sections[way.origin][0].message, corpus.view.items(filter(None, [way.bridge]))
            name = find_terms(" ".join(str(each.properties.get("name") or "") for each in entities))
            signals = {each: _read_signals(corpus, each, sentences[each], origin, name) for each in sections[dense]}
            yield Target(way, next(iter(origin.select(way.sentence)), None) if way.sentence else None, signals)


def _read_signals(corpus: Corpus, sentence: Sentence, own: Signals, origin: Message, name: frozenset[str]) -> Signals:
    shares = corpus.words.word_shares
    rest = sentence.terms.intersection(shares) - origin.terms - origin.heading_terms
    return {
        "rest of the words": math.fsum(shares[term] for term in rest) ** 0.5,
        "name of the bridge": len(name & sentence.terms) / max(len(name), 1),
        "first sentence": not sentence.number,
        **{each: own[each] for each in ("words", "meaning", "length")},
    }


def find_rises(targets: Sequence[Target], scores: Mapping[Sentence, float]) -> dict[Sentence, Rise]:
    """Return what the hop adds to the scores of sentences, which are log odds. A certain hop has about the odds of all
    first ones together."""
    total = float(np.logaddexp.reduce(list(scores.values()))) + SELECTION_WEIGHTS["second hop"]
    rises = {}
    for way, bridge, signals in targets:
        odds = [sum(HOP_SENTENCE_WEIGHTS[name] * value for name, value in each.items()) for each in signals.values()]
        chances = (
            total
            + SELECTION_WEIGHTS["doubtful hop"] * math.log(way.probability)
            + np.array(odds)
            - np.logaddexp.reduce(odds)
        )
        for sentence, chance in zip(signals, chances.tolist(), strict=True):
            rise = float(np.logaddexp(0, chance - scores[sentence]))
            rises[sentence] = Rise(rise, bridge if rise >= _MIN_RISE else None)
    return rises
