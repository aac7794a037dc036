"""Read who a clause is about: a name, a role such as "my sister", or the person whom "he" or "she" means."""

from collections.abc import Sequence
from dataclasses import dataclass

from engine.text.english import read_words
from engine.text.english.grammar import PRONOUN_FORMS
from engine.text.english.predicates import ROLE_PREDICATES
from engine.text.facts.clauses import ABBREVIATIONS, Word
from engine.text.facts.fact import Mention

_MAX_NAME_WORDS = 3
_NO_NAMES = read_words("words.subjects.no_names")
_ROLE_ADJECTIVES = read_words("words.subjects.role_adjectives")
_HE_ROLES, _SHE_ROLES = read_words("words.antecedents.he"), read_words("words.antecedents.she")
_BEFORE_PERSON = read_words("words.antecedents.before_person")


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


@dataclass(frozen=True, slots=True)
class Antecedents:
    """The person that each pronoun means: the last one that a clause was about. None if nobody fits, or if it may be
    somebody else."""

    he: str | None = None
    she: str | None = None

    def after_subject(self, name: str, role: str) -> Antecedents:
        """Return the antecedents after a clause about a person, who may have a role or a title."""
        if role in _HE_ROLES:
            return Antecedents(name, None if self.she == name else self.she)
        if role in _SHE_ROLES:
            return Antecedents(None if self.he == name else self.he, name)
        return Antecedents(name, name)

    def after_word(self, words: Sequence[Word], index: int) -> Antecedents:
        """Return the antecedents after a word of a text. Another person makes it unclear who is meant, and "his" tells
        that the last person is a man."""
        word, previous = words[index], words[index - 1].lower if index else ""
        if pronoun := PRONOUN_FORMS.get(word.lower):
            if self.he != self.she:
                return self
            return Antecedents(self.he, None) if pronoun == "he" else Antecedents(None, self.she)
        if word.lower in ROLE_PREDICATES:
            return self.after_stranger(word.lower)
        return NOBODY if word.is_capitalized and previous in _BEFORE_PERSON else self

    def after_stranger(self, role: str) -> Antecedents:
        """Return the antecedents after somebody without a name, such as "a friend"."""
        return Antecedents(self.he if role in _SHE_ROLES else None, self.she if role in _HE_ROLES else None)

    def without(self, *names: str | None) -> Antecedents:
        """Return the antecedents with nobody in place of these people."""
        return Antecedents(None if self.he in names else self.he, None if self.she in names else self.she)


NOBODY = Antecedents()
