"""Reduce Markdown to the words that a reader sees, for a caption of one line."""

import re
from collections.abc import Iterator, Sequence

from markdown_it import MarkdownIt
from markdown_it.token import Token

_PARSER = MarkdownIt("commonmark").enable(["table", "strikethrough"])
_CELL_STARTS = ("th_open", "td_open")

# Wikis and site generators add these two to CommonMark, so the parser leaves them in the text.
_WIKI_LINK = re.compile(r"!?\[\[(?:[^\[\]|]{1,300}\|)?([^\[\]]{1,300})\]\]")
_HEADING_ID = re.compile(r"\{ ?#[\w.-]{1,200} ?\}$")


def strip_markdown(text: str) -> str:
    r"""Return the words of a Markdown text in one line.

    >>> strip_markdown("## Leaks\n\n- Tell the **[Workshop team](workshop.md)** or [[people/Nadia|Nadia]].")
    'Leaks Tell the Workshop team or Nadia.'
    >>> strip_markdown("| size | price |\n|---|--:|\n| M | 4 |")
    'size · price M · 4'
    >>> strip_markdown("Call `__init__` with max_row_count = 2 * a[i][j] * 3.")
    'Call __init__ with max_row_count = 2 * a[i][j] * 3.'
    >>> strip_markdown("# Setup {#setup}\n<!-- draft -->\n2. Run ![this](a.png) &amp; wait:\n```sh\nmake *\n```")
    'Setup 2. Run this & wait: make *'
    """
    parts = _read_blocks(_PARSER.parse(text))
    return " ".join(" ".join(parts).split())


def _read_blocks(tokens: Sequence[Token]) -> Iterator[str]:
    previous_type = ""
    for token in tokens:
        if token.type in _CELL_STARTS and previous_type != "tr_open":
            yield "·"
        elif token.type == "list_item_open" and token.info:
            yield token.info + token.markup  # Other sentences may refer to the number.
        else:
            yield _read_words(token)
        previous_type = token.type


def _read_words(token: Token) -> str:
    if token.children is not None:
        return "".join(map(_read_words, token.children))
    if token.type == "text":
        return _HEADING_ID.sub("", _WIKI_LINK.sub(r"\1", token.content))
    if token.type in ("softbreak", "hardbreak"):
        return " "
    if token.type in ("html_block", "html_inline") and token.content.lstrip().startswith("<!--"):
        return token.content.partition("-->")[2]
    return token.content
