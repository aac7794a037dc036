"""Whom "he" and "she" mean in a text."""

from collections.abc import Sequence
from dataclasses import dataclass

from engine.text.english import read_words
from engine.text.english.grammar import PRONOUN_FORMS
from engine.text.english.predicates import ROLE_PREDICATES
from engine.text.facts.clauses import Word

_HE_ROLES, _SHE_ROLES = read_words("words.antecedents.he"), read_words("words.antecedents.she")
_BEFORE_PERSON = read_words("words.antecedents.before_person")


@dataclass(frozen=True, slots=True)
class Antecedents:
    """The person that each pronoun means: the last one that a clause was about. None if nobody fits, or if it may be
    somebody else."""

    he: str | None = None
    she: str | None = None

    def after_subject(self, name: str, role: str) -> "Antecedents":
        """Return the antecedents after a clause about a person, who may have a role or a title."""
        if role in _HE_ROLES:
            return Antecedents(name, None if self.she == name else self.she)
        if role in _SHE_ROLES:
            return Antecedents(None if self.he == name else self.he, name)
        return Antecedents(name, name)

    def after_word(self, words: Sequence[Word], index: int) -> "Antecedents":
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

    def after_stranger(self, role: str) -> "Antecedents":
        """Return the antecedents after somebody without a name, such as "a friend"."""
        return Antecedents(self.he if role in _SHE_ROLES else None, self.she if role in _HE_ROLES else None)

    def without(self, *names: str | None) -> "Antecedents":
        """Return the antecedents with nobody in place of these people."""
        return Antecedents(None if self.he in names else self.he, None if self.she in names else self.she)


NOBODY = Antecedents()
