"""The words with which people take back what they said, or show that it is made up, a joke or a condition.

`RETRACTION` and `MADE_UP` are certain enough to prevent a fact. `CORRECTION` and `FICTION` also accept words that are
often meant otherwise, for readers whose mistake costs only a review or a longer quotation.
"""

import re

from engine.text.english import read_pattern
from memql.text.lazy_pattern import compile_lazily

_RETRACTIONS = read_pattern("scope.retractions").pattern
_JOKES = r"(?:(?:just|only|i['’]m) (?:kidding|joking)|jk|yeah right|said no one|in my dreams|april fools?)\b"

RETRACTION = compile_lazily(
    rf"(?:(?:\A|(?<=[^\w\s'’])|(?<=lol)|(?<=haha))\s{{0,3}}{_RETRACTIONS}"
    r"|\bjk\b|(?<!\S)/s\b)(?=\s*(?:[^\w\s]|lol|haha|\Z)| if | only )|(?<!was )(?<!not )\bjust (?:kidding|joking)\b",
    re.IGNORECASE,
)
"""Words that take back the clause before them, where they stand alone."""
STATEMENT_START = compile_lazily(r"(?<=[.!?…;])\s|\n|(?<=,) (?=(?:and|but) (?!only |not ))")
CONTENT = compile_lazily(r"\b(?!(?:lol|lmao|(?:ha)+|ok|okay|no|nah|well)\b)\w", re.IGNORECASE)
"""The start of a word that says something, and so can be taken back."""
CORRECTION = compile_lazily(
    r"\W*(?:(?:oh|ok|okay|well|and|also|so|um|hmm|ha|haha|lol|wow|please|pls|btw)\W+)*"
    rf"(?:{_RETRACTIONS}|{_JOKES}|(?:actually|wait|no(?=[,.!]| wait)|nope|sorry|oops|correction|never ?mind"
    r"|forget (?:it|that)|i meant?|on second thoughts?|make that|or rather|or so|edit|update(?=:))\b)",
    re.IGNORECASE,
)
"""The start of a sentence that may correct an earlier one."""

MADE_UP = compile_lazily(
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
FICTION = compile_lazily(
    r"\b(?:pretend|imagine|suppose|role-?play|let['’]s say|hypothetical\w*|act as|what if|dreamt|dreamed|a dream"
    r"|my (?:novel|character|story)|(?:write|draft) an?)\b",
    re.IGNORECASE,
)
"""Words after which a text is sometimes made up."""
IRONY = compile_lazily(
    r"\A\W*(?:(?:oh|ah|yay|wow|ugh)\W+)?(?:great|wonderful|fantastic|perfect|lovely|brilliant),|🙄|🙃", re.IGNORECASE
)
AMUSED = compile_lazily(r"\b(?:lol|lmao|(?:ha){2,}|(?:he){2,})\b|😂|🤣|😜|😉", re.IGNORECASE)
LAUGHTER = compile_lazily(
    r"(?:bw|mw)?a?(?:h+[aeio]){2,}h*|(?:j[aei]){2,}|(?:lo)+l+|x+d+|a*h+|([a-z])\1{2,}|[a-z]([aeouhmwyz])\2{2,}[a-z]?"
)

CONDITION = compile_lazily(r"\b(?:if|unless|suppose|supposing|imagine|wish(?:es)?)\b", re.IGNORECASE)
