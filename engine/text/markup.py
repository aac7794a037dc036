"""Find the parts of a text in Markdown that are no prose: code, headings and the labels of lists. Capitals mean nothing
there."""

import re

_MARKUP = re.compile(
    r"```.*?(?:```|\Z)"
    r"|^[ \t]{0,3}#{1,6}[ \t][^\n]*"
    # "2. **Track Progress**: …", and a line in bold that stands for a heading
    r"|^[ \t]{0,12}(?:[-*+•]|\d{1,3}[.)])[ \t]+\*\*[^*\n]{1,80}(?::\*\*|\*\*[ \t]?[:–—-]|\*\*[ \t]*$)"
    r"|^[ \t]{0,12}\*\*[^*\n]{1,80}(?::\*\*|\*\*:|\*\*[ \t]*$)",
    re.DOTALL | re.MULTILINE,
)
_ANY_CHARACTER = re.compile(r"[^\n]")


def blank_markup(text: str) -> str:
    """Return the text with spaces in place of blocks of code, headings and labels. Nothing else moves."""
    return _MARKUP.sub(lambda match: _ANY_CHARACTER.sub(" ", match[0]), text)
