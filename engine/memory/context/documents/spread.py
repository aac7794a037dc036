"""Spread the scores of matches to the text around them.

An answer seldom resembles its question: the symptom matches, and the fix follows it, often in the next section. So
each match passes its share of all odds on to the sentences after it and before it, less with each character between.
"""

import math
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from itertools import pairwise

import numpy as np

from engine.database.search.weights import SPREAD_WEIGHTS
from engine.memory.context.candidates import Candidate
from engine.memory.context.corpus import Corpus
from engine.memory.context.documents.sentences import select_content
from engine.memory.context.messages import Message, Sentence
from engine.memory.context.table_rows import ends_row
from engine.model.documents import read_headings, read_metadata

_MIN_ORIGIN_SHARE = 0.01
"""The share of all odds from which the neighbours of a section are read."""
_READ_AHEAD, _READ_BACK = 1_200, 500
_MIN_SECTION_CHARACTERS = 60
"""What a shorter section counts as there, which bounds the number of those that are read."""
_NEAR, _FAR, _BACK = 150, 700, 300
"""Characters after which a share has fallen by the factor e."""
_HEADING_CHARACTERS = 300
"""A new heading parts two sentences as much as this text would."""
_ROW_CHARACTERS = 300
"""Likewise for the end of a row of a table: the next row is about something else."""
_MIN_SHARE = 0.000_03


def spread_scores(corpus: Corpus, candidates: Sequence[Candidate]) -> dict[Sentence, float]:
    """Return the log odds of being needed for the sentences in and around the sections of the candidates."""
    return {
        sentence: sum(SPREAD_WEIGHTS[name] * value for name, value in signals.items())
        for sentence, signals in read_spread_signals(corpus, candidates)
    }


def read_spread_signals(corpus: Corpus, candidates: Sequence[Candidate]) -> Iterator[tuple[Sentence, dict[str, float]]]:
    """Yield these sentences with the signals of `SPREAD_WEIGHTS`."""
    total = float(np.logaddexp.reduce([each.score for each in candidates]))
    shares = {each.sentence: math.exp(each.score - total) for each in candidates}
    hop_share = sum(shares[each.sentence] for each in candidates if each.bridge)

    sections = sorted(_read_around(corpus, shares), key=lambda section: section.order)
    sentences = [sentence for section in sections for sentence in select_content(section)]
    own = [shares.get(sentence, 0) for sentence in sentences]
    lengths = [len(sentence.text) for sentence in sentences]
    gaps = [_measure_gap(corpus, first, second) for first, second in pairwise(sentences)]

    near = _accumulate(own, lengths, gaps, _NEAR)
    far = _accumulate(own, lengths, gaps, _FAR)

    # The answer to a question follows it, so a question passes nothing back.
    stated = np.where([sentence.is_question for sentence in sentences], 0, own)
    back = np.array(own) - stated + _accumulate(stated[::-1].tolist(), lengths[::-1], gaps[::-1], _BACK)[::-1]

    logarithms = np.log(np.array([own, near, far, back]).T + _MIN_SHARE).tolist()
    for sentence, (alone, with_near, with_far, with_back) in zip(sentences, logarithms, strict=True):
        signals = {
            "bias": 1,
            "own share": alone,
            "just before it": with_near,
            "before it": with_far,
            "after it": with_back,
            "question": sentence.is_question,
            "hops": hop_share,
            "own share, with hops": hop_share * (alone - with_far),
        }
        yield sentence, signals


def _read_around(corpus: Corpus, shares: Mapping[Sentence, float]) -> set[Message]:
    """Return the sections of these sentences, and the neighbours of the likely ones."""
    section_shares: defaultdict[Message, float] = defaultdict(float)
    for sentence, share in shares.items():
        section_shares[sentence.message] += share

    sections = set(section_shares)
    for origin in (section for section, share in section_shares.items() if share >= _MIN_ORIGIN_SHARE):
        sections.update(_read_on(corpus, origin, _READ_AHEAD, is_next=True))
        sections.update(_read_on(corpus, origin, _READ_BACK, is_next=False))
    return sections


def _read_on(corpus: Corpus, section: Message, characters: int, *, is_next: bool) -> Iterator[Message]:
    """Yield the sections that begin within so many characters after or before one."""
    while characters > 0 and (neighbour := corpus.find_neighbour(section, is_next=is_next)) and neighbour.is_section:
        yield neighbour
        section = neighbour
        characters -= max(len(section.text), _MIN_SECTION_CHARACTERS)


def _measure_gap(corpus: Corpus, sentence: Sentence, following: Sentence) -> float:
    """Return the distance from a sentence to the next one, in characters."""
    first = sentence.message
    second = following.message
    if first is second:
        return _ROW_CHARACTERS if ends_row(sentence) else 0
    if corpus.find_neighbour_id(second.item.dense, is_next=False) != first.item.dense:
        return math.inf
    has_same_headings = read_headings(read_metadata(first.item)) == read_headings(read_metadata(second.item))
    return 0 if has_same_headings else _HEADING_CHARACTERS


def _accumulate(shares: Sequence[float], lengths: Sequence[int], gaps: Sequence[float], reach: int) -> list[float]:
    """Return for each sentence its share plus what is left of the earlier ones."""
    totals = []
    inherited = 0.0
    for share, length, gap in zip(shares, lengths, [*gaps, 0], strict=False):
        totals.append(share + inherited)
        inherited = (share + inherited * math.exp(-length / reach)) * math.exp(-gap / reach)
    return totals
