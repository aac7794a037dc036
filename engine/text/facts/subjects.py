"""Read who a clause is about: a name, or a person who is named by a role, such as "my sister"."""

from collections.abc import Sequence
from dataclasses import dataclass

from engine.text.english import read_words
from engine.text.english.predicates import ROLE_PREDICATES
from engine.text.facts.clauses import ABBREVIATIONS, Word
from engine.text.facts.fact import Mention

_MAX_NAME_WORDS = 3
_NO_NAMES = read_words("words.subjects.no_names")
_ROLE_ADJECTIVES = read_words("words.subjects.role_adjectives")


@dataclass(frozen=True, slots=True)
class Subject:
    """`person` is 1 for the author, 2 for the one who is addressed, and 3 for others. `end` is the index after it.
    `conjunct` is the other one in "Ada and Tom"."""

    mention: Mention
    person: int
    end: int
    conjunct: Mention | None = None


@dataclass(frozen=True, slots=True)
class Relative:
    """Somebody who is named by a role: "my sister Ada". `end` is the index after the role and the name."""

    role: str
    name: Mention | None
    end: int


def read_name(words: Sequence[Word], index: int) -> tuple[Mention, int] | None:
    """Return the name at a word, and the index after it."""
    parts: list[Word] = []
    end = index
    while end < len(words) and len(parts) < _MAX_NAME_WORDS:
        word = words[end]
        if word.is_capitalized and word.lower not in _NO_NAMES:
            parts.append(word)
        elif not (word.text == "." and parts and parts[-1].lower in ABBREVIATIONS):
            break
        end += 1
    if not parts:
        return None
    name = " ".join(f"{part.text}." if part.lower in ABBREVIATIONS else part.text for part in parts)
    return Mention(name, parts[0].start, parts[-1].end), end


def read_relative(words: Sequence[Word], index: int) -> Relative | None:
    """Return the person after "my" or "our" at a word."""
    start = index + 1
    while start < len(words) and words[start].lower in _ROLE_ADJECTIVES:
        start += 1
    if start == len(words) or words[start].lower not in ROLE_PREDICATES:
        return None
    role, end = words[start].lower, start + 1
    is_apposition = end < len(words) and words[end].text == ","
    name = read_name(words, end + is_apposition)
    if name and (not is_apposition or name[1] == len(words) or not words[name[1]].is_word):
        return Relative(role, *name)
    return Relative(role, None, end)
