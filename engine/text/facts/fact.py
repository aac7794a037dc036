"""A fact that somebody tells, with its place in the text."""

from collections.abc import Sequence
from dataclasses import dataclass

from engine.text.facts.clauses import Tense, Word
from engine.text.time_expressions import TimeExpression
from memql.catalog.predicates import Predicate


@dataclass(frozen=True, slots=True)
class Mention:
    """A name or a value, and the characters of the text that stand for it: "Mina" and "I". If it is an entity,
    `category` says what kind, and `relation` whose relative or friend: "Ada's sister"."""

    text: str
    start: int
    end: int
    category: str | None = None
    relation: str | None = None


def quote_words(text: str, words: Sequence[Word]) -> Mention:
    """Return the part of the text from the first to the last of the words."""
    start, end = words[0].start, words[-1].end
    return Mention(text[start:end], start, end)


@dataclass(frozen=True, slots=True)
class Fact:
    """What a sentence says about somebody, as subject, predicate and object.

    `qualifier` says more about the predicate: "colour" in "My favourite colour is blue", "sister" in "my sister Ada".
    `tense` is `past` for a state that has ended and for an event that has happened.

    `valid_from` and `valid_to` are hints in microseconds since 1970, from the words alone: None means that the text
    doesn't say. `time` is the expression that they come from.

    `is_start`: the text tells how this state began, as in "I moved to Porto". `ends` are the facts about the subject
    that are no longer true after an event: predicates, each followed by the last words of an object if it is known.

    `confidence` is between 0 and 1. `start` and `end` are the characters of the sentence. `is_hedged`: the speaker
    isn't sure. `text` is the fact as a sentence, unless it is made of its parts, and `object_entity` what the object is
    about: "PostgreSQL" for "PostgreSQL 16". `is_limited`: it is true only under some circumstance. `is_measure`: its
    object has an amount of what the qualifier names."""

    subject: Mention
    predicate: Predicate
    object: Mention | None
    start: int = 0
    end: int = 0
    qualifier: str | None = None
    is_negated: bool = False
    tense: Tense = "present"
    valid_from: int | None = None
    valid_to: int | None = None
    time: TimeExpression | None = None
    confidence: float = 0.9
    is_start: bool = False
    ends: tuple[str, ...] = ()
    is_hedged: bool = False
    is_limited: bool = False
    is_measure: bool = False
    text: str | None = None
    object_entity: Mention | None = None
