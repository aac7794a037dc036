"""Tell phrases that mean something else than the fact that they look like: "I left Ada in charge", "I play a role"."""

from collections.abc import Sequence

from engine.text.english import read_table, read_words
from engine.text.english.predicates import OTHER_CONTINUATIONS, PredicatePhrases
from engine.text.facts.clauses import VerbGroup, Word
from engine.text.facts.vocabulary import FAMILIAR_THINGS

_TASTES = read_words("words.idioms.tastes")
_BEGINNINGS = read_words("words.idioms.beginnings")
_INNER_VERBS = read_words("words.idioms.inner_verbs")
_POLITE_VERBS = read_words("words.idioms.polite_verbs")
_DETERMINERS = read_words("words.idioms.determiners")
_OTHER_OBJECTS: dict[str, str] = read_table("words")["other_objects"]
_LEFT_BEHIND = _DETERMINERS | read_words("words.idioms.left_behind")


def is_idiom(phrases: PredicatePhrases, group: VerbGroup, words: Sequence[Word]) -> bool:
    """Return whether a phrase means something else with the words that follow it, refers to something at hand, or tells
    a feeling."""
    first, *rest = (word for word in words if word.lower not in ("the", "to"))
    following = rest[0].lower if rest else ""
    if group.verb in _TASTES:
        if words[0].lower == "to" and first.lower in _INNER_VERBS | _POLITE_VERBS:
            return True
        is_at_hand = words[0].lower == "the" and first.lower not in FAMILIAR_THINGS and not first.is_capitalized
        return is_at_hand or following in ("that", "who", "which")
    if group.verb in _BEGINNINGS and first.lower in _INNER_VERBS:
        return True
    match phrases.name:
        case "buys":  # "I bought the wrong milk", "I ordered Ada a taxi"
            return first.lower == "wrong" or (first.is_capitalized and following in _DETERMINERS)
        case "leaves":
            return not _LEFT_BEHIND.isdisjoint(word.lower for word in rest[:2])
        case "named" if group.verb == "go":  # "I went by Tesco", "I go by Tesco on my way home"
            return group.tense == "past" or following in ("on", "when", "every")
        case "studies":
            return words[0].lower == "the"
    return has_other_object(phrases.name, [word.lower for word in words])


def has_other_object(predicate: str, words: Sequence[str]) -> bool:
    """Return whether a predicate is meant differently with an object that begins with these words."""
    return not set(_OTHER_OBJECTS.get(predicate, "").split()).isdisjoint(words[:3])


def is_other_sense(trait: str, following: str) -> bool:
    """Return whether a trait is meant differently before a word."""
    return following in OTHER_CONTINUATIONS.get(trait.lower(), ())
