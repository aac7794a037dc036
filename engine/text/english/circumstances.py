"""How people say where they work and live, with whom, and what they like. The texts are in lower case."""

from engine.text.english import read_words
from engine.text.english.cues import any_of
from engine.text.english.predicates import ROLES
from memql.text.lazy_pattern import compile_lazily

_I = r"\b(?:i|we|im|i'm|ive|i've|weve|we've|we're)\b(?: \w+){0,2}? "

# Work, home and household

_OCCUPATIONS = read_words("words.people.occupations") | read_words("words.people.jobs")
_OCCUPATION = rf"(?:(?!(?:my|the|our|dont|to) )[\w-]+ ){{0,2}}(?:{'|'.join(sorted(_OCCUPATIONS))})"
WORK = compile_lazily(
    rf"{_I}(?:work(?:ing)? (?:at|as|for|in|from|nights|part|full)|teach|run an?|own an?|retired|freelanc\w+)\b"
    r"|\b(?:my (?:job|employer|company|business|firm)|(?:(?<!his )(?<!her )new|got the|quit my|lost my) job"
    r"|self.employed|by trade)\b"
    rf"|\b(?:i am|im|i'm|as) an? {_OCCUPATION}\b|\b(?:i am|im|i'm) [^.]{{1,30}}, (?:an? )?{_OCCUPATION}\b"
    rf"|\A\W*{_OCCUPATION} (?:at|in|on|here)\b"
)
HOME = compile_lazily(
    rf"{_I}(?:live|living|stay|based|moved|relocated|settled|rent|bought an? (?:house|flat|place))"
    r" (?:in|to|near|outside|just|an?)\b|\b(?:here in|based in|my (?:home ?town|town|city|village) is)\b"
)
_ROLES = f"{ROLES['partner']} {ROLES['pet']} spouse son daughter kid children baby toddler twins".split()
_ROLES += ["roommate", "flatmate", "housemate", "other half"]
_ROLE = rf"(?:{'|'.join(sorted(_ROLES))})s?"
HOUSEHOLD = compile_lazily(
    rf"\b(?:my|our) (?:[\w-]*[^\Ws] ){{0,2}}?{_ROLE}\b|\((?:my |the )?{_ROLE}\b"
    rf"|{_I}(?:have|got|adopted) (?:an?|one|two|three|four|\d) (?:[\w-]+ ){{0,2}}?{_ROLE}\b"
    rf"|\bme and the (?:\w+ )?{_ROLE}\b|\b(?:live|living)(?: \w+){{0,3}}? (?:with|alone)\b"
    r"|\b(?:flat|house|apartment|room)(?: \w+)? shared with\b|\bshare an? (?:flat|house|apartment|room)\b"
    r"|\b(?:i am|im|i'm|we are|we're|got|been)(?: \w+ly)? (?:divorced|married|widowed)\b"
)

# Tastes

_LIKING = (
    "lov(?:e|ed|ing), like[ds]?, enjoy(?:s|ed|ing)?, adore, admired?, prefer, appreciate, hate, dislike, fan of, into, "
    "hooked on, addicted to, obsessed with, drawn to, can'?t stand"
)
LIKING = any_of(_LIKING)
"""What follows it in a clause is the thing that is liked, or disliked."""
STRONG_LIKING = any_of(
    r"i (?:\w+ )?(?:love|adore|hate), love (?:her|him|them), hooked on, obsessed with, can'?t stand, big fan, "
    r"my (?:\w+ )?favou?rite, (?:i|and|really|\w+ly) (?:loved|liked|enjoyed|adored|hated|disliked)"
)
PRAISE = any_of(
    r"lo+ve[sd]?, ador\w+, best(?! (?:way|to|of|for|wishes|regards))\b, nothing (?:better|beats), favou?rites?, "
    r"fave?, fan, so+ good, brilliant, amazing, delicious, number one, any day"
)
"""Words with which a taste is told in passing, and much else."""
GIVING_UP = any_of(
    r"used to(?! (?:dislike|hate|not|never|avoid)), no longer, any ?more, (?:gone|went|go) (?:\w+ )?off, i'?m off, "
    r"giv(?:e|en|ing) up(?: on)?, gave up, stopped(?= \w+ing), quit, done with, (?:tired|sick|bored) of, "
    r"grown? out of, grew out of, outgr[eo]wn?, not for me"
)
"""What ends a taste."""
TASTE_WORDS = frozenset(
    [
        "love",
        "liked",
        "enjoyed",
        "disliked",
        "adore",
        "hate",
        "hooked",
        "obsessed",
        "favourite",
        "favorite",
        "gone",
        "given",
        "stopped",
        "best",
        "fan",
    ]
)
MEDIA = {
    "@screen": any_of(r"(?:re)?watch\w*, films?, movies?, series, episodes?"),
    "@reading": any_of(r"(?:re)?read(?:ing)?, books?, novels?, authors?"),
    "@music": any_of(r"listen\w*, music, albums?, songs?, bands?, podcasts?"),
    "@travel": any_of(r"visit\w*, trips?, scenery, destinations?"),
}
"""They tell the subject of a title, which the classifier doesn't know."""
NO_THINGS = read_words("words.tastes.no_things")
CLAUSE_END = compile_lazily(r"[,;:!?–—]|\. | - |\b(?:but|though|and now|so now|so i|and i)\b")
OTHER_PERSON = compile_lazily(r"\W*(?:s?he'?s?|they'?(?:re)?|you'?(?:re)?)\b")
PERSON_PRONOUN = any_of("he, his, him, she")
PRONOUN = any_of("it, its, them, they, their, he, his, him, she, her, that, those, this")

# Facts

UNCLEAR_OBJECT = compile_lazily(
    r"\b(?:it|them|this|these|those|there|here|in \d+ days)\b|\A(?:\w+ )?fan\Z|\A(?:new )?favou?rite[a-z ]*\Z"
    r"|\A(?:lot|lots|bit|few|couple|number)\b"
)
"""The object of a fact that means little without its conversation: "not a fan anymore", "a lot of information"."""
