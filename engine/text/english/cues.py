"""How a sentence in lower case depends on those around it, and a few words that labels don't tell."""

import re

from memql.text.lazy_pattern import compile_lazily


def any_of(phrases: str, before: str = r"\b") -> re.Pattern[str]:
    """Return a pattern for phrases between commas, in texts of lower case."""
    return compile_lazily(rf"{before}(?:{'|'.join(phrase.strip() for phrase in phrases.split(', '))})\b")


OPENING = r"\A\W*(?:(?:oh|ok|okay|well|and|also|so|um|hmm|ha|haha|lol|wow|please|pls|btw)\W+)*"

RESTRICTION = any_of(
    "but, however, (?:al)?though, except, unless, only, not, instead, then, now, sadly, unfortunately", OPENING
)
NEGATION = any_of(
    r"not, no, never, none, \w+n't, cant, dont, didnt, wrong, false, lie, joke, dream, was before, years ago"
)
REFERENCE = compile_lazily(
    OPENING + r"(?:(?:that|this|those|these)(?:'s| is| was| are| were| one| will| would)|(?:\S+ ){0,2}?"
    r"(?:it|its|they|them|he|she|him|her|his|both)|because|which|otherwise)\b"
)
"""A beginning that refers to the sentence before."""
LATE_PRONOUN = compile_lazily(r"\b(?:s?he|him)\b")
"""Further into a sentence, it may also refer to somebody whom the sentence itself names."""
PERSON_PRONOUN = compile_lazily(OPENING + r"(?:\S+ ){0,2}?(s?he)\b")
PEOPLE = {
    "she": any_of(
        "sister, mother, mum, mom, wife, daughter, aunt, girlfriend, grandma, niece, friend, neighbou?r, boss"
    ),
    "he": any_of("brother, father, dad, husband, son, uncle, boyfriend, grandpa, nephew, friend, neighbou?r, boss"),
}
"""Whom a later message may mean by a pronoun."""
NUMBER = compile_lazily(r"\d|\b(?:two|three|four|five|six|seven|eight|nine|ten|twelve|twice|second|third)\b")
RELATIVE_DAY = any_of(
    "(?:mon|tues|wednes|thurs|fri|satur|sun)day, (?:last|next|this|on) (?:mon|tues?|wed|thurs?|fri|sat|sun), weekend"
)
"""Words whose date can't be told without the weekday on which they were said."""
FOLLOW_UP = compile_lazily(
    r"\A\W*(?:and|but|or|what about|how about|same|why\W*\Z)\b"
    r"|\b(?:he|she|him|her|his|they|them|it|that|there|those|one)\b"
)
"""A request that depends on the turns before it."""
LINK = compile_lazily(
    r"\b(?:links?|urls?|web ?(?:site|page|address)|download|where (?:can|do) (?:i|we) (?:find|get))\b"
)
"""A request whose answer may be the target of a link."""
