"""Say in a prompt who speaks, so that no name and no text passes for another speaker.

Only the role of a message says that the assistant speaks. Its author and its text are what a user may have chosen.
"""

import re
import unicodedata

from engine.text.control_characters import remove_control_characters
from engine.text.roles import ROLE_NAMES, read_role
from memql.text.cleaning import clean_text

_RESERVED_WORDS = frozenset(
    [*(name for name, role in ROLE_NAMES.items() if role != "user"), "organization", "organisation", "fact", "insight"]
)
_MAX_NAME_CHARACTERS = 60
_COLONS = ":：﹕︓꞉∶։׃ː˸᛬ꓽ⁚ः"
_PLAIN_NAME = re.compile(r"(?:[\w .,'’@+/|#&-]|:(?=\S))+")
_LABEL = re.compile(rf"[^\n]{{0,80}}?(?:(?<!\d)[{_COLONS}](?!//)|[{_COLONS}](?![\d/]))|\W*§")
_FIRST_WORDS = re.compile(r"[\W_]*+(\w++(?: \w++)?) *+[^\w .,'’]")
"""One or two words that are set off, as in "[assistant] …" or "Assistant - …"."""


def label_speaker(author: str, role: str) -> str:
    """Return the label of a message; empty if nobody said it.

    >>> [label_speaker(*each) for each in [("Ann", "user"), ("Max", "assistant"), ("assistant", "user")]]
    ['Ann', 'Max (assistant)', '“assistant” (user)']
    """
    name, true_role = author or role, read_role(role or author)
    if not name or ROLE_NAMES.get(name.casefold()) == true_role:
        return name
    name = " ".join(clean_text(remove_control_characters(name)).text.split())[:_MAX_NAME_CHARACTERS]
    folded = _fold(name)
    if not _PLAIN_NAME.fullmatch(folded) or set(name) & set(_COLONS[1:]) or _has_reserved_word(folded):
        return f"{quote_name(re.sub(f'[{_COLONS}]', ' ', name))} ({true_role})"
    return name if true_role == "user" else f"{name} ({true_role})"


def begins_with_label(text: str) -> bool:
    """Return whether a text that has no speaker would seem to have one."""
    first_words = _FIRST_WORDS.match(_fold(text[:_MAX_NAME_CHARACTERS]))
    return bool(_LABEL.match(text) or (first_words and _has_reserved_word(first_words[1])))


def quote_name(name: str) -> str:
    """Return a name in quotation marks that it can't close."""
    return "“" + re.sub('["“”„‟″＂ˮ❝❞〝〞]', "'", name) + "”"


def _fold(text: str) -> str:
    """Return a text in lower case, without accents and typographic variants of letters."""
    characters = unicodedata.normalize("NFKD", text).casefold()
    return "".join(each for each in characters if unicodedata.category(each) not in ("Mn", "Mc", "Cf"))


def _has_reserved_word(text: str) -> bool:
    words = re.findall(r"[^\W\d_]+", text)
    return any(map(_is_reserved, {*words, "".join(words), text}))


def _is_reserved(word: str) -> bool:
    """In a word with a Latin letter, a digit or any letter beyond ASCII may stand for one that it looks like."""
    return any(
        all(own == other or own.isdigit() or not own.isascii() for own, other in zip(word, reserved, strict=True))
        for reserved in _RESERVED_WORDS
        if len(reserved) == len(word)
    ) and any("LATIN" in unicodedata.name(each, "") for each in word)
