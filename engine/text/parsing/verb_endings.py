"""Find what a clause ends by its verb alone: "I divorced Piet", "We moved out of Leeds", "I gave my bike away"."""

from collections.abc import Sequence

from engine.text.endings import find_ended_predicates
from engine.text.parse_tree import Token, join_tokens
from engine.text.parsing.clauses import Clause
from engine.text.parsing.referents import Referents

_PARTICLES = ("prt", "prep", "agent", "advmod")


def find_verb_endings(clause: Clause, words: Sequence[Token], referents: Referents) -> list[str]:
    """Return members for `Fact.ends`. `words` are those after the verb, without times. They must be only particles and
    one object, since any more can change the sense: "I left Piet at the station"."""
    nouns = [word for word in words if word.dep in ("dobj", "pobj")]
    if clause.aspect not in ("past", "perfect") or clause.verb.tag == "VBG" or clause.is_negated or not nouns:
        return []

    noun = nouns[0]
    name = referents.find_name(noun)
    phrase = [word for word in words if noun.first <= word.index <= (name.last if name else noun.index)]
    particles = [word for word in words if word not in phrase]
    if any(word.dep not in _PARTICLES or (word.dep == "advmod" and word.index > noun.index) for word in particles):
        return []

    auxiliaries = [word for word in clause.middle if word.dep == "auxpass"]
    verb = " ".join(word.lower for word in (*auxiliaries, clause.verb, *particles))
    determiner = noun.child("det", "poss")
    endings: list[str] = []
    if name and (determiner is None or determiner.lower == "the"):
        endings += (f"{predicate} {name.text}" for predicate in find_ended_predicates(verb, is_named=True))
    if determiner and determiner.lower in ("the", *_list_own_words(clause)):
        thing = join_tokens([word for word in phrase if word.index > determiner.index])
        endings += (f"{predicate} {thing}" for predicate in find_ended_predicates(verb, is_named=False))
    return endings


def _list_own_words(clause: Clause) -> tuple[str, ...]:
    """Return the possessives that mean the subject: who has sold "his car" may have kept their own."""
    is_speaker = clause.subject is None or clause.subject.lower in ("i", "we")
    return ("my", "our") if is_speaker else ("his", "her", "their")
