"""Words that the patterns of facts need: occupations, traits, and the inflections of verbs."""

import re
from typing import Literal

from engine.text.english import read_words
from engine.text.english.grammar import IRREGULAR_VERBS
from engine.text.english.names import COMPOUND_EMPLOYERS, JOB_ENDINGS, OCCUPATION_ENDINGS
from engine.text.english.predicates import ROLE_PREDICATES

ATTRIBUTES = read_words("words.people.attributes")
BIRTHDAYS = frozenset(["birthday", "birth date", "date of birth"])
NUMBER_WORDS = read_words("words.people.number_words")

TRAITS = read_words("words.people.traits")
OCCUPATIONS = read_words("words.people.occupations")
_JOBS = read_words("words.people.jobs")
_EMPLOYERS = read_words("words.people.employers")
_PRAISE = read_words("words.people.praise")
POSSESSIONS = read_words("words.people.possessions")
FAMILIAR_THINGS = read_words("words.people.familiar_things")
STREETS = read_words("words.people.streets")
"""What people live on, and not from."""


def is_trait(phrase: str, head: str) -> bool:
    """Return whether an adjective, or a noun phrase with this head, says what a person is."""
    is_occupation = head in OCCUPATIONS or head.endswith(OCCUPATION_ENDINGS)
    is_opinion = not _PRAISE.isdisjoint(phrase.split())
    return phrase in TRAITS or (is_occupation and not is_opinion and phrase.count(" ") < 3)


def is_job(phrase: str, head: str) -> bool:
    """Return whether somebody can work as this, unlike "as a team" and "as fast as possible"."""
    return is_trait(phrase, head) or head in _JOBS or (head.endswith(JOB_ENDINGS) and len(head) > 4)


def is_employer(phrase: str, head: str) -> bool:
    """Return whether people can be employed there, unlike at home, at night and at the kitchen table."""
    singulars = {head, head.removesuffix("s"), f"{head.removesuffix('ies')}y"}
    return not singulars.isdisjoint(_EMPLOYERS) or COMPOUND_EMPLOYERS.search(phrase) is not None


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

type Inflection = Literal["base", "third person", "past", "participle", "progressive"]


def inflect(verb: str) -> list[tuple[str, Inflection]]:
    """Return the inflected words of a verb in its basic form."""
    if words := IRREGULAR_VERBS.get(verb):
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
