"""Words that the patterns of facts need: relatives, occupations, traits, and the inflections of verbs."""

import re
from typing import Literal, TypeAlias

from engine.text.english import read_table, read_words
from memql.catalog.predicates import PARTNER_ROLES

ROLES: dict[str, str] = read_table("words")["roles"] | {"partner": " ".join(PARTNER_ROLES)}
"""What a person can be to another, by predicate."""
ROLE_PREDICATES = {role: predicate for predicate, roles in ROLES.items() for role in roles.split()}

ATTRIBUTES = read_words("words.people.attributes")
NUMBER_WORDS = read_words("words.people.number_words")

TRAITS = read_words("words.people.traits")
OCCUPATIONS = read_words("words.people.occupations")
_PRAISE = read_words("words.people.praise")
_OCCUPATION_ENDINGS = ("ologist", "ographer", "ician", "analyst")
POSSESSIONS = read_words("words.people.possessions")
FAMILIAR_THINGS = read_words("words.people.familiar_things")


def is_trait(phrase: str, head: str) -> bool:
    """Return whether an adjective, or a noun phrase with this head, says what a person is."""
    is_occupation = head in OCCUPATIONS or head.endswith(_OCCUPATION_ENDINGS)
    is_opinion = not _PRAISE.isdisjoint(phrase.split())
    return phrase in TRAITS or (is_occupation and not is_opinion and phrase.count(" ") < 3)


_JOB_ENDINGS = ("er", "or", "ist", "ian", "ant", "man", "woman", "ista", "eer", "ent")
_JOBS = read_words("words.people.jobs")


def is_job(phrase: str, head: str) -> bool:
    """Return whether somebody can work as this, unlike "as a team" and "as fast as possible"."""
    return is_trait(phrase, head) or head in _JOBS or (head.endswith(_JOB_ENDINGS) and len(head) > 4)


_EMPLOYERS = read_words("words.people.employers")
_COMPOUND_EMPLOYERS = re.compile(
    r"\b(?:call|data|law|post|nursing|care|retirement|tax|doctor's) (?:cent(?:er|re)|office|home)"
)


def is_employer(phrase: str, head: str) -> bool:
    """Return whether people can be employed there, unlike at home, at night and at the kitchen table."""
    singulars = {head, head.removesuffix("s"), f"{head.removesuffix('ies')}y"}
    return not singulars.isdisjoint(_EMPLOYERS) or _COMPOUND_EMPLOYERS.search(phrase) is not None


_STREETS = read_words("words.people.streets")


def is_street(head: str) -> bool:
    """Return whether people live on it, and not from it."""
    return head in _STREETS


def is_possession(head: str) -> bool:
    singular = head.removesuffix("s")
    return not {head, singular}.isdisjoint(POSSESSIONS | ROLE_PREDICATES.keys())


SOFTWARE = read_words("words.people.software")
_NO_PLACES = SOFTWARE | read_words("words.people.no_places")
_PLACE_ACRONYMS = read_words("words.people.place_acronyms")
_PRODUCT_LIKE = re.compile(r"[a-z][A-Z](?<!Mc[A-Z])(?<!Mac[A-Z])|\A\W*\d[\d.]*\Z|\A[\w-]*\.[\w.]+\Z")
"""Names such as "DigitalOcean", "3.12" and "Node.js"."""


def is_place(phrase: str) -> bool:
    """Return whether a name may be that of a place where people live, or of a person."""
    words = phrase.split()
    return _NO_PLACES.isdisjoint(phrase.lower().split()) and not any(
        _PRODUCT_LIKE.search(word) or (word.isupper() and len(word) > 1 and word not in _PLACE_ACRONYMS)
        for word in words
        if len(words) == 1 or not word.isdigit()
    )


INSTRUCTIONS = read_words("words.people.instructions")

Inflection: TypeAlias = Literal["base", "third person", "past", "participle", "progressive"]
_IRREGULAR_VERBS = {
    "be": "is was been being", "have": "has had had having", "go": "goes went gone going",
    "come": "comes came come coming", "grow": "grows grew grown growing", "speak": "speaks spoke spoken speaking",
    "eat": "eats ate eaten eating", "drink": "drinks drank drunk drinking", "drive": "drives drove driven driving",
    "fly": "flies flew flown flying", "begin": "begins began begun beginning", "take": "takes took taken taking",
    "quit": "quits quit quit quitting", "give": "gives gave given giving", "buy": "buys bought bought buying",
    "get": "gets got got getting", "sell": "sells sold sold selling", "lose": "loses lost lost losing",
    "win": "wins won won winning", "meet": "meets met met meeting", "run": "runs ran run running",
    "leave": "leaves left left leaving", "break": "breaks broke broken breaking", "die": "dies died died -",
    "choose": "chooses chose chosen choosing", "split": "splits split split splitting", "tie": "ties tied tied tying",
    "opt": "opts opted opted opting", "stop": "stops stopped stopped stopping",
    "plan": "plans planned planned planning", "drop": "drops dropped dropped dropping",
    "prefer": "prefers preferred preferred preferring", "enroll": "enrolls enrolled enrolled enrolling",
    "cancel": "cancels cancelled cancelled cancelling",
    "can't": "can't can't can't can't",
}  # fmt: skip
"""The third person, the past, the participle and the progressive of each verb. Nobody who is "dying to see" something
dies."""


def inflect(verb: str) -> list[tuple[str, Inflection]]:
    """Return the inflected words of a verb in its basic form."""
    if words := _IRREGULAR_VERBS.get(verb):
        third_person, past, participle, progressive = words.split()
    elif verb.endswith("e"):
        third_person, past, participle, progressive = f"{verb}s", f"{verb}d", f"{verb}d", f"{verb[:-1]}ing"
    else:
        stem = verb[:-1] + "i" if verb.endswith("y") and verb[-2] not in "aeou" else verb
        third_person = f"{stem}es" if stem != verb or verb.endswith(("s", "sh", "ch", "x", "z")) else f"{verb}s"
        past, participle, progressive = f"{stem}ed", f"{stem}ed", f"{verb}ing"
    return [
        (verb, "base"),
        (third_person, "third person"),
        (past, "past"),
        (participle, "participle"),
        (progressive, "progressive"),
    ]
