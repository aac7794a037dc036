"""Judge whether a later sentence replaces a statement: a logistic regression on what the two share and what is new.

`./run train replacements` fits the weights in the file beside this one.
"""

import json
import math
from collections.abc import Callable, Mapping
from difflib import SequenceMatcher
from functools import cache
from itertools import pairwise
from pathlib import Path

from engine.memory.context.messages import Sentence, find_terms
from engine.memory.context.statements.statement import SCOPED_KINDS
from engine.text.analyzer import separate_words
from engine.text.annotation import Attribution, Duration
from engine.text.english import read_pattern
from engine.text.english.changes import ALSO
from engine.text.english.circumstances import GIVING_UP
from engine.text.english.instructions import FRAME_WORDS, PROHIBITION
from engine.text.english.statements import CHANGE
from engine.text.labels.classifier import Vector
from engine.text.labels.labels import Act, to_signal

WEIGHTS_FILE = Path(__file__).with_name("replacement.json")
_MIN_PROBABILITY, _MIN_FOR_RULES = 0.75, 0.5
"""The first is high, since a context shows both sentences with their days if neither has ended. But two lasting
instructions that contradict each other would be in every prompt."""
_MIN_FOR_OTHER_WORDS = 0.9
_MIN_COSINE, _FRAME = 0.3, find_terms(FRAME_WORDS)
_ACTS = Act.CHANGE, Act.INSTRUCTION, Act.DECISION, Act.ABOUT, Act.EVENT, Act.GOAL, Act.CORRECTION, Act.FORGET
_MEANINGS = Duration.LASTING, Attribution.SELF, Attribution.OTHER
_CUES = {name: read_pattern(f"verbs.changes.{name}") for name in ("endings", "denials", "news", "intentions")}
_CUES |= {"changes": CHANGE, "giving up": GIVING_UP, "addition": ALSO, "prohibition": PROHIBITION}
_REACH = 3
"""Words after a cue that it may be about."""

type ReadVector = Callable[[Sentence], Vector]
"""Returns a unit vector of the embedder for which the weights were fitted."""


def replaces(later: Sentence, earlier: Sentence, kind: Act, read_vector: ReadVector) -> bool:
    if not (signals := read_signals(later, earlier, kind, read_vector)):
        return False
    score = sum(load_weights().get(name, 0) * value for name, value in signals.items())
    return 1 / (1 + math.exp(-score)) >= find_min_probability(later, earlier, kind)


def read_signals(later: Sentence, earlier: Sentence, kind: Act, read_vector: ReadVector) -> dict[str, float]:
    """Return none for unrelated sentences: without a common word, they can't tell a replacement from an addition. The
    factors say how much the fit may rely on a signal: single words get the least."""
    old_terms, terms = earlier.terms - _FRAME, later.terms - _FRAME
    shared, is_rule = terms & old_terms, kind in SCOPED_KINDS
    if not shared or (cosine := float(read_vector(later) @ read_vector(earlier))) < _MIN_COSINE:
        return {}
    old_words, words = (separate_words(each.lower.replace("'", "")).split() for each in (earlier, later))
    coverage = len(shared) / len(old_terms)
    negations = f"negations {earlier.has(PROHIBITION):d}{later.has(PROHIBITION):d}"
    signals = {
        "bias": 3, f"kind {kind}": 1, "cosine": 4 * cosine, "coverage": 2 * coverage,
        "coverage of the later": 2 * len(shared) / len(terms),
        "same frame": 2 * SequenceMatcher(None, old_words, words, autojunk=False).ratio(),
        negations: 1, f"{negations}, by coverage": 3 * coverage,
        f"{negations}, nothing new": 2 * (terms == shared), f"{negations}, nothing lost": old_terms == shared,
        "other number": all(any(map(str.isdigit, each.terms - shared)) for each in (later, earlier)),
        "other name": bool(later.names - earlier.terms and earlier.names - later.terms),
        "lost terms": math.log1p(len(old_terms - shared)), "new terms": math.log1p(len(terms - shared)),
        "same subject": later.labels.match_subjects(earlier.labels), "asks": later.asks,
    }  # fmt: skip
    signals |= {f"{label} {is_rule:d}": to_signal(later.annotation[label]) for label in (*_ACTS, *_MEANINGS)}
    signals |= {f"{label} alone {is_rule:d}": to_signal(later.labels[label]) for label in _ACTS}
    for name, cue in _CUES.items():
        if (match := cue.search(later.lower)) and not earlier.has(cue):
            following = find_terms(" ".join(later.lower[match.end() :].split()[:_REACH]))
            signals |= {name: 1, f"{name}, by coverage": 2 * coverage, f"{name} of it": bool(following & shared)}
            signals[f"{name} of another"] = bool(following - shared)
    signals |= {f"new: {word}": 0.7 for word in words if word not in old_words}
    signals |= {f"new: {one} {other}": 0.5 for one, other in set(pairwise(words)) - set(pairwise(old_words))}
    signals |= {f"both: {word}": 0.4 for word in words if word in old_words and is_rule}
    for number in (number for number, word in enumerate(words) if find_terms(word) & shared):
        signals |= {f"before: {it}": 0.4 for it in words[max(0, number - _REACH) : number] if it not in old_words}
    return signals


def find_min_probability(later: Sentence, earlier: Sentence, kind: Act) -> float:
    """Return what a replacement needs. With few words in common, the weights err far more often."""
    old_terms, terms = earlier.terms - _FRAME, later.terms - _FRAME
    shared_count = len(old_terms & terms)
    if 2 * shared_count < len(old_terms):
        return _MIN_FOR_OTHER_WORDS
    is_rule = kind is Act.INSTRUCTION and later.annotation.is_lasting_instruction
    has_same_form = 2 * shared_count >= len(terms) and later.has(PROHIBITION) == earlier.has(PROHIBITION)
    return _MIN_FOR_RULES if is_rule and has_same_form else _MIN_PROBABILITY


@cache
def load_weights() -> Mapping[str, float]:
    weights: Mapping[str, float] = json.loads(WEIGHTS_FILE.read_text(encoding="utf-8"))
    return weights
