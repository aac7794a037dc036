"""Find the Markdown that a reader of a page doesn't see: escapes, anchors and comments. Code is shown as it is.

Sections are stored as they are written, so that hits and citations lead to the characters of their file.
"""

import re

from engine.text.passages import Span

_LITERAL_SUFFIXES = (".txt", ".text", ".patch", ".pdf")
"""In the text of such files, a backslash is a backslash."""
_MARKUP = re.compile(
    r"""
      (?P<fence>`{3,}|~{3,})(?s:.*?)(?:(?P=fence)|\Z)
    | (?P<escape>\\[!-/:-@\[-`{}~])  # An escaped bar stays, since it would end a cell of a table.
    | (?P<ticks>`{1,2})[^\n]{1,2000}?(?P=ticks)
    | \$\$[^$]{1,2000}\$\$
    | (?P<hidden><!--(?s:.{0,10000}?)-->|<a\s[^<>]{0,300}></a>)
    """,
    re.VERBOSE,
)
_INDENTED_CODE = re.compile(r"(?:(?: {4}|\t)(?! *(?:[-*+]|\d+[.)])\s)[^\n]*(?:\n+|\Z))+")
_CODE_OR_LINK = re.compile(
    r"```(?s:.*?)```|`[^`\n]*`|(?<![\w\]])!?\[(?P<label>(?:[^\[\]\n]|\[[^\[\]\n]{0,100}\]){0,300})\]"
    r"\((?:[^()\n]|\([^()\n]{0,100}\)){1,2000}\)"
)


def is_markdown(source: str) -> bool:
    """Return whether the sections from a file of this name are Markdown. Those without a file are."""
    return not source.lower().endswith(_LITERAL_SUFFIXES)


def find_markup(text: str) -> list[Span]:
    r"""Return the spans of a section that aren't shown, in their order.

    >>> find_markup(r"built\-in `a\-b`<!-- draft -->")
    [(5, 6), (16, 30)]
    """
    if ("\\" not in text and "<" not in text) or _INDENTED_CODE.fullmatch(text.rpartition(":\n\n")[2]):
        return []

    matches = list(_MARKUP.finditer(text))
    escapes = [match for match in matches if match["escape"]]

    # A program that escapes backslashes escapes more. A person who writes \\server\share means both.
    if all(match[0] == "\\\\" for match in escapes):
        escapes = []

    spans = [(match.start(), match.start() + 1) for match in escapes]
    spans += [match.span() for match in matches if match["hidden"]]
    return sorted(spans)


def remove_link_targets(text: str) -> str:
    """Return a text with only the words of its links."""
    if "](" not in text:
        return text
    return _CODE_OR_LINK.sub(lambda match: match[0] if match["label"] is None else match["label"], text)
