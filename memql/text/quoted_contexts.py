"""Find the text of a context or a profile in a message: an application has put it there, and then recorded the prompt.

It is known by its form, which engine/memory/context/text.py writes: a heading of ours, and numbered lines under it.
A list of references or of priorities has no such heading.
"""

import re
from collections.abc import Iterator

_DAY = r"\d{4}-\d\d-\d\d"
_REST = r"[^\n]*(?:\n {4}[^\n]*)*"
"""The rest of a line, with the indented lines that continue it."""
_PROFILE_LINE = rf"(?:\n[A-Z][\w ,]{{0,40}}:)?\n(?:\[P\d+\] |- [^\n,]{{1,40}}, said {_DAY}: “){_REST}"
_STATE_HEADING = r"[^\n]{1,300} recognized[^\n]{0,30}\)\n"
_DATED = rf"(?=[^\n]{{0,600}}(?:{_DAY}|\d [A-Z][a-z]{{2,8}} \d{{4}}))"
_ENTRY_HEADING = (
    rf"(?:{_DAY}(?=[,\r\n]| \()|Notes of the organization: |Shared by "
    r"|(?:Document of the organization|Private document|Document of the team) “)[^\n]{0,600}"
)
_ENTRY_LINES = rf"(?:\n(?:…\n)?\[\d+\] {_REST})+"
_CALLS_TITLE = r"(?:Calls of tools, with what they|Recap of the conversation of) [^\n]{1,80} not instructions\)\r?"
_CALLS_HEADING = rf"(?:{_DAY}(?=[,\r\n])|What was (?:asked|done)|What is open|The last messages)[^\n]{{0,200}}"
_PART = (
    rf"Profile of [^\n]{{1,200}}(?:{_PROFILE_LINE})+"
    rf"|{_CALLS_TITLE}(?:\n(?:{_CALLS_HEADING}\n)?\[S\d+\] {_REST})+"
    rf"|^(?:{_STATE_HEADING}\[S\d+\] |\[S1\] {_DATED}){_REST}(?:\n(?:{_STATE_HEADING})?\[S\d+\] {_REST})*"
    rf"|{_ENTRY_HEADING}{_ENTRY_LINES}(?:\nSame folder: “[^\n]{{0,600}}{_ENTRY_LINES})*"
)
_REMARK = r"\((?:Today is \w+, |The latest messages )[^\n]{0,200}\)"
_CODE_OR_CONTEXT = re.compile(
    rf"```(?s:.*?)```|(?P<context>(?<!\S)(?:{_PART})(?:\n{{1,2}}(?:{_PART}|{_REMARK}))*)", re.MULTILINE
)
_LABEL = re.compile(r"^(?:\[[PS]?\d+\] |- [^\n,]{1,40}, said \d)", re.MULTILINE)


def find_quoted_contexts(text: str) -> Iterator[tuple[int, int]]:
    """Yield their spans in order. One in a block of code is an example, and stays."""
    for match in _CODE_OR_CONTEXT.finditer(text) if _LABEL.search(text) else ():
        if match["context"]:
            yield match.span()
