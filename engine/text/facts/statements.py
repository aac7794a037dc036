"""Read facts that don't depend on the verb: "my sister Ada", "my email is …", "I'm 34", "To restart it, run …"."""

import re
from collections.abc import Iterator, Sequence

from engine.text.english import read_words
from engine.text.english.predicates import GOAL, ROLE_PREDICATES, RULE
from engine.text.facts.clauses import Word
from engine.text.facts.fact import Fact, Mention, quote_words
from engine.text.facts.subjects import read_name, read_relative
from engine.text.facts.vocabulary import ATTRIBUTES, BIRTHDAYS, INSTRUCTIONS, NUMBER_WORDS
from memql.catalog.predicates import PREDICATES

_BE = frozenset(["is", "'s", "are", "was"])
_MAX_TOPIC = 4
"""Words of a topic or an attribute, as in "my favourite lunch place"."""
_MAX_VALUE = 8
"""Words of its value."""
_BEFORE_VALUE = read_words("words.statements.before_value")
_REFERENCES = read_words("words.statements.references")
_LINKS = read_words("words.statements.links")
_SUBJECTS = read_words("words.statements.subjects")
_AFTER_AGE = read_words("words.statements.after_age")
_AFTER_VALUE = frozenset(["", ".", "!", ",", ";", ")", "(", "-", "–", "—", "…", "\n", ":"])
"""What may follow a number that stands alone, unlike "90%" and "6'2"."""


def read_statements(text: str, words: Sequence[Word], author: str) -> Iterator[Fact]:
    """Iterate over the facts in phrases with "my", and after "I'm" with a name or an age."""
    for index, word in enumerate(words):
        subject = Mention(author, word.start, word.end)
        starts_clause = index == 0 or not words[index - 1].is_word or words[index - 1].lower in ("and", "but", "so")
        if word.lower in ("my", "our"):
            yield from _read_relation(words, index, subject)
            if starts_clause:
                yield from _read_attribute(text, words[index + 1 :], subject)
        elif word.lower == "i" and starts_clause:
            yield from _read_identity(text, words[index + 1 :], subject)


def _read_identity(text: str, words: Sequence[Word], subject: Mention) -> Iterator[Fact]:
    """Read "I'm Ada Byron" if that is the author, and "I'm 34"."""
    if len(words) < 2 or words[0].lower not in ("'m", "am", "turned"):
        return
    following = words[2].lower if len(words) > 2 else ""
    is_number = (words[1].text.isdigit() and len(words[1].text) < 3) or words[1].lower in NUMBER_WORDS
    if name := read_name(words, 1):
        if set(name[0].text.casefold().split()) & set(subject.text.casefold().split()):
            yield Fact(subject, PREDICATES["named"], name[0])
    elif is_number and (following in _AFTER_AGE or following in _AFTER_VALUE):
        yield Fact(subject, PREDICATES["age"], quote_words(text, words[1:2]))


def _read_relation(words: Sequence[Word], index: int, subject: Mention) -> Iterator[Fact]:
    """Read "my sister Ada", "my sister is Ada", "my sister's name is Ada" and "my sister is called Ada"."""
    relative = read_relative(words, index)
    if relative is None:
        return
    name, rest = relative.name, words[relative.end :]
    if name is None and rest and rest[0].lower in _BE:
        start = 1
        while start < len(rest) and rest[start].lower in ("name", "is", "called", "named"):
            start += 1
        candidate = read_name(rest, start)
        if candidate and (candidate[1] == len(rest) or not rest[candidate[1]].is_word):
            name = candidate[0]
    if name:
        yield Fact(subject, PREDICATES[ROLE_PREDICATES[relative.role]], name, qualifier=relative.role)


def _read_attribute(text: str, words: Sequence[Word], subject: Mention) -> Iterator[Fact]:
    """Read "(my) favourite colour is blue" and "(my) email is …"."""
    verb = next((index for index, word in enumerate(words[: _MAX_TOPIC + 1]) if word.lower in _BE), 0)
    if not verb or (value := _read_value(text, words[verb + 1 :])) is None:
        return
    first, *rest = (word.lower for word in words[:verb])
    topic = " ".join(rest if first == "new" else [first, *rest])
    if first in ("favorite", "favourite") and rest:
        yield Fact(subject, PREDICATES["favorite"], value, qualifier=" ".join(rest))
    elif topic == "name":
        yield Fact(subject, PREDICATES["named"], value)
    elif topic in BIRTHDAYS:
        yield Fact(subject, PREDICATES["birthday"], value)
    elif topic in ATTRIBUTES:
        yield Fact(subject, PREDICATES["attribute"], value, qualifier=topic)


def _read_value(text: str, words: Sequence[Word]) -> Mention | None:
    """Return the words up to the next punctuation mark, without a preposition or article at their start."""
    start = 0
    while start < len(words) and words[start].lower in _BEFORE_VALUE:
        start += 1
    if start < len(words) and words[start].lower in _REFERENCES:
        return None
    end = start
    while end < len(words) and (words[end].is_word or words[end].text[0] in "'’`\"“#+&-$€"):
        following = words[end + 1].lower if end + 1 < len(words) else ""
        if words[end].lower in ("but", "not", "n't") or (words[end].lower in _LINKS and following in _SUBJECTS):
            break
        end += 1
    return quote_words(text, words[start:end]) if 0 < end - start <= _MAX_VALUE else None


# Procedures

_VERB = re.compile("[a-z]+")


def read_procedure(text: str, words: Sequence[Word], author: str) -> Fact | None:
    """Return the instruction in a sentence: "To restart the worker, run …", "Always test before you push"."""
    start, end = words[0].start, words[-1].end
    if words[-1].text in ".!;":
        end = words[-1].start
    subject = Mention(author, start, start)
    for pattern, name in ((GOAL, "how_to"), (RULE, "rule")):
        match = pattern.match(text, start, end)
        verb = _VERB.match(text, match.end(), end) if match else None
        if match and verb and verb[0] in INSTRUCTIONS:
            steps = Mention(text[verb.start() : end], verb.start(), end)
            if name == "how_to":
                return Fact(subject, PREDICATES[name], steps, qualifier=match[1], confidence=0.8)
            return Fact(subject, PREDICATES[name], steps, is_negated=match[2] is not None, confidence=0.7)
    return None
