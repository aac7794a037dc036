"""Tell what is meant as said from jokes, irony, hearsay and fiction."""

import re

_JOKE = re.compile(
    r"\b(?:kidding|jk|joking|as if|yeah right|said no one|in my dreams|april fools?)\b|/s\b|🙄|🙃|\bnot!",
    re.IGNORECASE,
)
_IRONY = re.compile(
    r"\W*(?:(?:oh|ah|yay|wow|ugh)\W+)?(?:great|wonderful|fantastic|perfect|lovely|brilliant),", re.IGNORECASE
)
_HEARSAY = re.compile(r"\b(?:apparently|supposedly|allegedly|reportedly)\b", re.IGNORECASE)
_FICTION = re.compile(
    r"\bin (?:my|the|a|an|this|our|his|her|another) (?:\w+ )?(?:novel|film|movie|play|musical|dream|story|game|script)"
    r"\b(?! industry| business)|\bin (?:another|(?:a|my) (?:previous|past|former|next)) life\b"
    r"|\bmarried to (?:(?:my|his|her) (?:job|work|phone)\b|(?!(?:an?|my|his|her|one|some\w+)\b)(?-i:[a-z]))",
    re.IGNORECASE,
)
"""Words that make a sentence one about a work, a dream or another life."""


def is_joke(text: str) -> bool:
    """Return whether a text says somewhere that it isn't serious."""
    return _JOKE.search(text) is not None


def is_sincere(text: str, start: int, end: int) -> bool:
    """Return whether the sentence at these characters speaks for its author, and of the real world."""
    return not (_IRONY.match(text, start) or _HEARSAY.search(text, start, end) or _FICTION.search(text, start, end))
