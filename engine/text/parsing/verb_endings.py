"""Find what a clause ends by its verb alone: "I divorced Piet", "We moved out of Leeds", "I gave my bike away"."""

from collections.abc import Sequence

from engine.text.endings import find_ended_predicates
from engine.text.facts.fact import Mention
from engine.text.parse_tree import Token, join_tokens
from engine.text.parsing.clauses import Clause
from engine.text.parsing.names import Name
from engine.text.parsing.referents import Referents
from memql.catalog.predicates import PARTNER_ROLES

_PARTICLES = ("prt", "prep", "agent", "advmod")


def find_verb_endings(clause: Clause, words: Sequence[Token], referents: Referents) -> list[str]:
    """Return members for `Fact.ends`. `words` are those after the verb, without times. They must be only particles and
    one object, since any more can change the sense: "I left Piet at the station"."""
    nouns = [word for word in words if word.dep in ("dobj", "pobj")]
    if not (_has_happened(clause) and nouns):
        return []

    noun = nouns[0]
    name = referents.find_name(noun.child("appos") or noun)
    phrase = [word for word in words if noun.first <= word.index <= (name.last if name else noun.index)]
    particles = [word for word in words if word not in phrase]
    if any(word.dep not in _PARTICLES or (word.dep == "advmod" and word.index > noun.index) for word in particles):
        return []

    auxiliaries = [word for word in clause.middle if word.dep == "auxpass"]
    verb = " ".join(word.lower for word in (*auxiliaries, clause.verb, *particles))
    determiner = noun.child("det", "poss")
    is_own = determiner is not None and determiner.lower in _list_own_words(clause)
    is_definite = determiner is not None and determiner.lower == "the"
    if is_own and noun.lower in PARTNER_ROLES and phrase[1] is noun:  # Unlike "my first wife", it is the present one.
        ending = f"partner {name.text}" if name else "partner"
        return [ending] if "partner" in find_ended_predicates(verb, is_named=True) else []

    endings: list[str] = []
    named: Mention | Name | Token | None = referents.resolve(noun) if noun.lower in ("him", "her") else name
    if named is None and phrase == [noun] and noun.pos in ("NOUN", "PROPN") and not noun.is_common:
        named = noun  # Some people write no capitals.
    if named and determiner is None:  # Who has "cancelled the Uber" still uses it.
        endings += (f"{predicate} {named.text}" for predicate in find_ended_predicates(verb, is_named=True))
    if determiner and (is_own or is_definite):
        thing = join_tokens([word for word in phrase if word.index > determiner.index])
        endings += (f"{predicate} {thing}" for predicate in find_ended_predicates(verb, is_named=False))
    return endings


def find_passive(clause: Clause, words: Sequence[Token]) -> str | None:
    """Return the verb of a clause whose only object is the speaker, as they would say it: "was fired by"."""
    if not _has_happened(clause) or [word.lower for word in words if word.dep != "prt"] != ["me"]:
        return None
    return " ".join(["was", clause.verb.lower, *(word.lower for word in words if word.dep == "prt"), "by"])


def _has_happened(clause: Clause) -> bool:
    return clause.aspect in ("past", "perfect") and clause.verb.tag != "VBG" and not clause.is_negated


def _list_own_words(clause: Clause) -> tuple[str, ...]:
    """Return the possessives that mean the subject: who has sold "his car" may have kept their own."""
    is_speaker = clause.subject is None or clause.subject.lower in ("i", "we")
    return ("my", "our") if is_speaker else ("his", "her", "their")
