"""What the embedder reads of a section of a document: its words, without markup, code and most of its tables.

A model says little about a listing or a row of figures, and takes three times as long for them as for as much prose.
They are found by their words, and by the vector of the headings and sentences around them.
"""

import re

from engine.model.documents import SEPARATOR
from engine.text.machine_text import blank_machine_text
from engine.text.passages import Span, TokenCounter, split_passages

TABLE_CHARACTERS = 240
"""Characters of the tables of a section that are embedded: the header and the first rows tell what a table is about."""
HEADER_CHARACTERS = 80
"""Length of a section's title and headings from which only the title and the last heading are embedded."""

_GAP = "\0"
"""Stands for a character that is left out, so that the others keep their places."""
_FENCED_CODE = re.compile(
    r"^[ \t]*(?P<fence>`{3,}|~{3,})[^\n`]*\n.*?(?:^[ \t]*(?P=fence)|\Z)", re.DOTALL | re.MULTILINE
)
_TABLE_ROW = re.compile(r"^[ \t]*\|.*", re.MULTILINE)
_LINK_LIST = re.compile(r"(?:^[ \t]*[-*+] +\[[^\]\n]{0,300}\]\([^\s]{0,2000}\)[ \t]*(?:\n|\Z)){3,}", re.MULTILINE)
"""A table of contents, or the like."""
_MARKUP = re.compile(
    r"<!--.{0,2000}?-->"
    r"|</?(?:a|b|i|u|p|br|em|strong|sub|sup|span|div|img|code|kbd)\b[^<>\n]{0,500}>"
    r"|\]\([^\s()]{0,2000}(?:\([^\s()]{0,200}\)[^\s()]{0,200})?(?: \"[^\"\n]{0,300}\")?\)"  # The target of a link.
    r"|!?\[(?=(?:\\.|[^\]\\\n]){0,500}\]\()"
    r"|^[ \t]*\|?(?:[ \t]*:?-{3,}:?[ \t]*\|?)+[ \t]*$"  # A rule, or the one below the header of a table.
    r"|^[ \t]*(?:[-*+]|\d{1,3}\.)(?= )"  # The mark of an item.
    r"|https?://[^\s<>\"\])]{1,2000}"
    r"|\\(?=[!-/:-@\[-`{-~])|\*\*|`",
    re.DOTALL | re.MULTILINE,
)
_LONG_IDENTIFIER = re.compile(r"(?<![!-~])(?=[!-~]{0,60}[_/\d])([!-~]{24})[!-~]+")
"""A path or a key, of which each few characters are a token. Its beginning is kept."""
_SPACES = re.compile(r"[ \t]{2,}")
_WORD = re.compile(r"\w")


def split_section(text: str, max_tokens: int, count_tokens: TokenCounter) -> list[tuple[Span, str]]:
    r"""Return the passages of a section, each with what is embedded for it. Prose is split like any other text.

    >>> split_section(r"See the [built\-in rules](rules.md).", 128, lambda texts: [9] * len(texts))
    [((0, 36), 'See the built-in rules.')]
    """
    prose = _leave_out_markup(text)
    if not _WORD.search(prose):
        prose = text

    spans = split_passages(prose, max_tokens, lambda parts: count_tokens([_close_gaps(part) for part in parts]))
    passages = [((start, end), _close_gaps(prose[start:end])) for start, end in spans]
    return [(span, part) for span, part in passages if _WORD.search(part)] or passages[:1]


def _leave_out_markup(text: str) -> str:
    for pattern in (_FENCED_CODE, _LINK_LIST, _MARKUP):
        text = pattern.sub(lambda match: _GAP * len(match[0]), text)
    text = _leave_out_listings(_shorten_header(text))
    return _shorten_tables(_LONG_IDENTIFIER.sub(lambda match: match[1].ljust(len(match[0]), _GAP), text))


def _shorten_header(text: str) -> str:
    header = text.partition("\n")[0]
    start = header.find(SEPARATOR)
    end = header.rfind(SEPARATOR)
    return text[:start] + _GAP * (end - start) + text[end:] if len(header) > HEADER_CHARACTERS and start < end else text


def _leave_out_listings(text: str) -> str:
    """Leave out code and logs without a fence, apart from the first line of each."""
    lines = text.split("\n")
    is_blanked = [kept != line for line, kept in zip(lines, blank_machine_text(text).split("\n"), strict=True)]
    for number in range(1, len(lines)):
        if is_blanked[number] and is_blanked[number - 1] and not _TABLE_ROW.match(lines[number]):
            lines[number] = _GAP * len(lines[number])
    return "\n".join(lines)


def _shorten_tables(text: str) -> str:
    room = TABLE_CHARACTERS

    def shorten(row: re.Match[str]) -> str:
        nonlocal room
        kept = row[0][: max(room, 0)]
        room -= len(kept.replace(_GAP, ""))
        return kept.replace("|", " ").ljust(len(row[0]), _GAP)

    return _TABLE_ROW.sub(shorten, text)


def _close_gaps(part: str) -> str:
    return _SPACES.sub(" ", part.replace(_GAP, "")).strip() if _GAP in part else part
