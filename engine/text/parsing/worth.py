"""Decide whether a clause is worth knowing next month, by the rows of `engine/text/english/verbs.toml`."""

from collections.abc import Collection, Sequence

from engine.text.english import read_table, read_words
from engine.text.english.predicates import ROLE_PREDICATES
from engine.text.facts.vocabulary import is_possession
from engine.text.parse_tree import Token
from engine.text.parsing.clauses import Clause
from engine.text.parsing.phrases import find_meant_noun, find_measure, is_specific
from engine.text.parsing.vocabulary import (
    HABIT_WORDS,
    LASTING_ADJECTIVES,
    REQUEST_VERBS,
    SOLITARY_VERBS,
    TALK_VERBS,
    VAGUE_NOUNS,
    WORK_VERBS,
)

_OPINIONS = read_words("words.worth.opinions")


def _read_verbs(words: str) -> set[str]:
    return {
        verb
        for word in words.split()
        for verb in (read_words(f"verbs.classes.{word.lower()}") if word.isupper() else [word])
    }


_ROWS = [
    (_read_verbs(row.get("verbs", "")), {*row.get("when", ())}, [{*needs.split()} for needs in row["needs"]])
    for row in read_table("verbs")["worth"]
]


def is_worth_knowing(clause: Clause, head: Token | None, words: Sequence[Token], features: Collection[str]) -> bool:
    """Return whether a clause with these words after its verb is worth a fact. `head` is its object or its first
    preposition. `features` may have `name`, `time`, and whether the subject is a `thing`, and one's `own`."""
    all_features = {clause.aspect, *features, *_find_features(clause, head, words)}
    verb = {clause.verb.lemma, *(f"{clause.verb.lemma}_{token.lower}" for token in words[:1])}
    for verbs, conditions, alternatives in _ROWS:
        if (not verbs or verbs & verb) and (not conditions or conditions & all_features):
            return any(needs <= all_features for needs in alternatives)
    return False


def _find_features(clause: Clause, head: Token | None, words: Sequence[Token]) -> set[str]:
    verb = clause.verb
    nouns = [token for token in words if token.pos in ("NOUN", "NUM") and token.lower not in VAGUE_NOUNS]
    features = {
        "done": clause.aspect in ("past", "perfect"),
        "former": clause.aspect == "used to",
        "under_way": clause.aspect == "past" and verb.tag == "VBG",
        "negated": clause.is_negated,
        "physical": verb.lemma not in TALK_VERBS and verb.lemma not in ("find", "get", "make", "decide"),
        "refusal": verb.lemma == "refuse",
        "bare": not words,
        "particle": verb.child("prt") is not None,
        "habit": any(token.lower in HABIT_WORDS for token in (*clause.middle, *words))
        or any(each.lower in ("times", "hours") for each in words),
        "counted": find_measure(clause, words) is not None,
        "unsure": clause.lead.is_hedged or not (verb.is_common or verb.pos == "AUX" or verb.lemma in SOLITARY_VERBS),
        "general": clause.aspect == "present"
        and clause.subject is not None
        and clause.subject.lower == "we"
        and verb.lemma not in WORK_VERBS,
        "details": len(nouns) > 1,
        "notable": verb.lemma in SOLITARY_VERBS or any(is_possession(noun.lower) for noun in nouns),
    }
    if head:
        preposition, action, article = head.child("prep"), head.child("acl", "relcl", "xcomp"), head.child("det")
        is_noun = head.pos == "NOUN" and head.lower not in ROLE_PREDICATES and article is not None
        features |= {
            "specific": is_specific(
                head, words, is_generic=clause.aspect in ("present", "used to", "future") and verb.lemma != "be"
            )
            and head.lower != "like"
            and not (head.is_verb and head.lemma in TALK_VERBS),
            "goal": head.is_verb and head.lemma not in REQUEST_VERBS,
            "indirect": head.lower in ("from", "with", "in", "at")
            and not verb.child("prt", "advmod")
            and not clause.is_passive,
            "first": any(child.lower == "first" for child in head.children),
            "direct": head.dep == "dobj",
            "activity": verb.lemma in ("go", "do") and head.lower.endswith("ing") and head.lower not in VAGUE_NOUNS,
            "infinitive": (head.dep, head.tag) == ("xcomp", "VB"),
            "chance": head.lower in ("chance", "opportunity", "able", "lucky")
            and action is not None
            and is_specific(action, words),
            "lasting_adjective": head.lower in LASTING_ADJECTIVES
            and bool(preposition and is_specific(preposition, words)),
            "description": is_noun and _OPINIONS.isdisjoint(token.lower for token in words),
            "regimen": head.lower == "on" and find_meant_noun(head).lower in ("diet", "medication", "leave", "mg"),
            "located": head.lower in ("in", "at", "to", "on"),
        }
    return {name for name, is_present in features.items() if is_present}
