"""Cut a text into the paragraphs that are worth parsing: prose, in English."""

import re
from collections.abc import Iterator

from engine.text.control_characters import blank_control_characters
from engine.text.english import read_words
from engine.text.english.grammar import ATTACHED_DASH
from engine.text.english.predicates import ROLE_PREDICATES
from engine.text.languages.detection import find_language
from engine.text.machine_text import blank_machine_text, blank_markup
from memql.text.secrets import MASK

MAX_PARAGRAPH_CHARACTERS = 2_000
"""Longer paragraphs are parsed in parts, so that the parser needs little memory and other tenants get their turn."""

_BREAK = re.compile(r"\s*\n(?![a-z])\s*|(?<=[.!?])\s*\n\s*|\s{3,}")
"""A line that begins with a small letter continues the one before, as in a mail."""
_NO_PROSE = re.compile(
    r"^[ \t]*(?:[-*+•]|\d{1,3}[.)])(?=\s)|^[ \t]*\|.*|\[[^\]\n]{0,300}\](?!\()|\*\*|`|[\ud800-\udfff]"
    r"|[\U0001f000-\U0001faff☀-➿\ufe0f\u200d]",
    re.MULTILINE,
)
"""Marks of lists, rows of tables, descriptions in brackets, emphasis and emoji."""
MASK_AS_WORD = "secret_x"
"""As long as a mask, whose brackets the parser would take for the end of a phrase."""
_PREFIXED = re.compile(r"\b(\w\w)-(?=(\w+))")
_WORD = re.compile(r"[^\W\d_]+")
_ENGLISH = read_words("words.paragraphs.english")
_MAX_WORDS_PER_FREQUENT_WORD = 80
"""In sentences, about every fourth word is a frequent one. A list of names has none, and is very slow to parse."""
_APOSTROPHES = str.maketrans("’‘\n\r\t\xa0", "''    ")


def split_paragraphs(text: str) -> Iterator[tuple[int, str]]:
    """Yield the prose of a text, each paragraph with its first character. Its characters keep their positions."""
    prose = blank_machine_text(blank_markup(blank_control_characters(text)))
    prose = _NO_PROSE.sub(lambda match: MASK_AS_WORD if match[0] == MASK else " " * len(match[0]), prose)
    prose = _PREFIXED.sub(_separate_prefix, ATTACHED_DASH.sub(";", prose))
    start = 0
    for end, next_start in [*(match.span() for match in _find_breaks(prose)), (len(prose), 0)]:
        while end - start > MAX_PARAGRAPH_CHARACTERS:
            limit = start + MAX_PARAGRAPH_CHARACTERS
            cut = prose.rfind(". ", start, limit) + 1 or prose.rfind(" ", start, limit) + 1 or limit
            yield start, prose[start:cut].translate(_APOSTROPHES)
            start = cut
        if prose[start:end].strip():
            yield start, prose[start:end].translate(_APOSTROPHES)
        start = next_start


def _separate_prefix(match: re.Match[str]) -> str:
    """The model finds the phrase in "my ex husband", and often not in "my ex-husband"."""
    return f"{match[1]} " if match[1].lower() == "ex" and match[2].lower() in ROLE_PREDICATES else match[0]


def _find_breaks(text: str) -> Iterator[re.Match[str]]:
    """Yield the runs of white space that end a paragraph. Each is read once, however long it is."""
    for space in re.finditer(r"\s+", text):
        if space[0] != " " and _BREAK.match(text, space.start()):
            yield space


def is_english(paragraph: str) -> bool:
    """Return whether a paragraph may be English sentences. The parser would find clauses in any language."""
    words = _WORD.findall(paragraph.lower())
    latin_count = sum(word[0] < "\u0250" for word in words)
    is_list = sum(word in _ENGLISH for word in words) < len(words) // _MAX_WORDS_PER_FREQUENT_WORD
    return latin_count * 2 > len(words) and not is_list and find_language(paragraph) is None
