"""Recognize the names of speakers in transcripts, so that nobody's words are taken for those of the importing user."""

import re

UNNAMED_SPEAKER = "Unnamed speaker"

_ADDITION = re.compile(r"[(\[][^()\[\]]*[)\]]| [|@–—/-] .*|\b(?:she|he|they)/\w+", re.IGNORECASE)
"""What people add to their names in a meeting: pronouns, a company, a room."""
_WORD = re.compile(r"\w[\w.'’@/+-]*")
_DEVICES = ("iPhone", "iPad")
_STRANGERS = ("guest", "visitor", "customer", "client", "caller", "unknown", "anonymous")
"""The engine takes an author with such a name for the owner of the event."""
_MAX_WORDS = 6


def read_speaker(label: str) -> str | None:
    """Return the name in what stands before a colon: "Mia Roth" for "Mia Roth (she/her)", None for "The plan is"."""
    name = " ".join(_ADDITION.sub("", label).split()).strip(", ")
    words = [word.capitalize() if word in _DEVICES else word for word in _WORD.findall(name)]
    if not 0 < len(words) <= _MAX_WORDS or re.search(r"[!?;=`{}<>|]", name):
        return None
    return None if words[0][0].isdigit() or words[0][0].islower() or words[-1][0].islower() else name


def to_author(speaker: str) -> str:
    """Return the author of a speaker's events."""
    return f"Unnamed {speaker.lower()}" if speaker.lower() in _STRANGERS else speaker
