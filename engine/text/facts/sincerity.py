"""Tell what is meant as said from jokes and role play. A doubt is about its own clause, not about the whole text."""

import re

from engine.text.english import read_pattern

_RETRACTION = re.compile(
    rf"(?:(?:\A|(?<=[^\w\s'’])|(?<=lol)|(?<=haha))\s{{0,3}}{read_pattern('scope.retractions').pattern}"
    r"|\bjk\b|(?<!\S)/s\b)(?=\s*(?:[^\w\s]|lol|haha|\Z)| if | only )|(?<!was )(?<!not )\bjust (?:kidding|joking)\b",
    re.IGNORECASE,
)
_CLAUSE_START = re.compile(r"(?<=[.!?…;])\s|\n|(?<=,) (?=(?:and|but) (?!only |not ))")
_CONTENT = re.compile(r"\b(?!(?:lol|lmao|(?:ha)+|ok|okay|no|nah|well)\b)\w", re.IGNORECASE)
_MAX_CLAUSE_CHARACTERS = 400
_MADE_UP = re.compile(
    r"(?:\A|[^\w\s'’]\s{0,3}|\n|\b(?:please|pls|now|just|and|so|let['’]?s|you|u|you to) )"
    r"(?:pretend|(?:imagine|suppose|assume)(?: that| for a moment)?(?: (?:i|im|we|you|u|this|a world)|(?=:))"
    r"|role-?play|let['’]?s say|hypothetically|act (?:as if|as though|like I))\b"
    r"|\b(?:write|draft|compose|create|make)\b[^.!?\n]{0,80}\b(?:on behalf of|in the voice of|first person"
    r"|(?:perspective|point of view) of|as (?:if|my)"
    r"|(?:profile|bio|cv|r[eé]sum[eé]|cover letter|introduction|statement|monologue) for (?:(?:my|our|an?) (?:\w+ )?"
    rf"(?:{read_pattern('words.roles.family', 'words.roles.friend', 'words.roles.colleague').pattern}"
    r"|wife|husband|partner|\w+friend|client|character)|him|her|someone|somebody))\b",
    re.IGNORECASE,
)
"""After these words, "I" may be anybody."""
_IRONY = re.compile(
    r"\A\W*(?:(?:oh|ah|yay|wow|ugh)\W+)?(?:great|wonderful|fantastic|perfect|lovely|brilliant),|🙄|🙃", re.I
)


def keep_sincere_words(text: str) -> str:
    """Return the text with spaces instead of the clauses that it takes back, and of what follows the start of a role
    play. Nothing else moves."""
    made_up = _MADE_UP.search(text)
    characters = list(text[: made_up.start() + (not made_up[0][0].isalpha())].ljust(len(text)) if made_up else text)
    previous_end = 0
    for retraction in _RETRACTION.finditer(text):
        start, end = retraction.span()
        first = max(previous_end, start - _MAX_CLAUSE_CHARACTERS)
        starts = [first, *(match.end() for match in _CLAUSE_START.finditer(text, first, start))]
        first = next((each for each in reversed(starts) if _CONTENT.search(text, each, start)), start)
        characters[first:end], previous_end = " " * (end - first), end
    return "".join(characters)


def is_ironic(text: str, start: int, end: int) -> bool:
    """Return whether a liking in the sentence at these characters may mean the opposite."""
    return _IRONY.search(text[start : end + 2]) is not None
