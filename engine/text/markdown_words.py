"""Reduce Markdown to the words that a reader sees, for a caption of one line. It knows the common marks, and is no
parser: what it doesn't recognize stays as it is."""

import re

_CODE = re.compile(r"`([^`\n]+)`")
_HIDDEN_TEXT = re.compile(r"(?s:<!--.*?-->)|^ {0,3}(?:```|~~~).*|^[-|: =*]{3,}$|\{ ?#[\w.-]{1,200} ?\}", re.MULTILINE)
"""Comments, fences, rules, the line below a table's header, and the ID of a heading."""
_LINE_MARKS = re.compile(r"^(?:[ \t]{0,12}(?:#{1,6}|>|[-*+]) )+", re.MULTILINE)
_TABLE_ROW = re.compile(r"^\|(.*)\|$", re.MULTILINE)
_LINK = re.compile(r"(?<![\w\]])!?\[([^\[\]]{0,300})\](?:\((?:[^()\0]|\([^()\0]{0,100}\))*+\)|\[[^\[\]\0]{0,100}\])")
_WIKI_LINK = re.compile(r"!?\[\[(?:[^\[\]|\n\0]{1,300}\|)?([^\[\]\n]{1,300})\]\]")
_EMPHASIS = re.compile(r"(?<![\w*])(\*{1,3}|_{1,3}|~~)(?=[^\s*_])(.{1,300}?)(?<=\S)\1(?![\w*])")
_PLACEHOLDER = "\0"


def strip_markdown(text: str) -> str:
    r"""Return the words of a Markdown text in one line.

    >>> strip_markdown("## Leaks\n\n- Tell the **[Workshop team](workshop.md)** or [[people/Nadia|Nadia]].")
    'Leaks Tell the Workshop team or Nadia.'
    >>> strip_markdown("| size | price |\n|---|--:|\n| M | 4 |")
    'size · price M · 4'
    >>> strip_markdown("Call `__init__` with max_row_count = 2 * a[i][j] * 3.")
    'Call __init__ with max_row_count = 2 * a[i][j] * 3.'
    """
    text = _HIDDEN_TEXT.sub("", text.replace(_PLACEHOLDER, ""))

    # Marks in code are part of it, so it is set aside.
    code_spans = _CODE.findall(text)
    text = _CODE.sub(_PLACEHOLDER, text)

    text = _WIKI_LINK.sub(r"\1", text)
    text = _LINE_MARKS.sub("", text)
    text = _TABLE_ROW.sub(lambda row: row[1].replace("|", " · "), text)
    text = _LINK.sub(r"\1", text)
    text = _EMPHASIS.sub(r"\2", text)

    for code in code_spans:
        text = text.replace(_PLACEHOLDER, code, 1)
    return " ".join(text.split())
