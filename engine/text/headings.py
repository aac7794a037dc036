"""The words of a heading of Markdown, as a reader of the page sees them."""

import html
import re

_MARKUP = re.compile(
    r"""(?x)
    \\(?P<escaped>[!-/:-@\[-`{-~])
    | (?P<code>(?<!`)(?P<ticks>`{1,4})(?!`).{1,200}?(?<!`)(?P=ticks)(?!`))
    | (?P<entity>&\#?\w{1,30};)
    | <(?:a|span|div)\s[^<>]{0,300}?\b(?:id|name)=[^<>]{1,300}>(?P<words>[^<>]{0,200})(?:</(?:a|span|div)>)?
    | \{:?\ ?\#[\w.-]+(?:\ [^{}]{0,100})?\}$
    """
)


def clean_heading(heading: str) -> str:
    r"""Return a heading without its escapes and anchors. Code and links stay as they are.

    >>> clean_heading(r'Built\-in `a\-b` \(new\)<a name="built-in"></a>')
    'Built-in `a\\-b` (new)'
    """
    return " ".join(_MARKUP.sub(_read_markup, heading).split())


def _read_markup(match: re.Match[str]) -> str:
    if match["entity"]:
        return html.unescape(match["entity"])
    return match["escaped"] or match["code"] or _MARKUP.sub(_read_markup, match["words"] or "")
