"""Find the parts of a text that are no prose: logs, code and data, also without a fence around them, and the headings
and labels of Markdown. They are searched like any text, but not read as sentences, and capitals mean nothing there."""

import re
from collections.abc import Iterator

_LEVEL = r"\b(?:TRACE|DEBUG|INFO|NOTICE|WARN(?:ING)?|ERROR|FATAL|CRITICAL|SEVERE|PASSED|FAILED)\b"
_LOG_LINE = re.compile(
    rf".{{0,60}}?(?:\d:\d\d?:\d|{_LEVEL}|\b1\d{{9}}\b|\blevel=)"
    r"|\s*(?:at [\w$.<>/ ]{1,200}[(:]\S*\d|File \".*\", line \d|Traceback \(|npm (?:ERR|WARN)|\S{1,200}:\d+:)"
)
"""A time with seconds or a level near the start, or a place in a source file."""
_CODE_LINE = re.compile(
    r"\s*+(?:(?:def|class|import|from|const|let|var|func|fn|function|return|elif|except|#include|#define) [\w{<*]"
    r"(?!\w* \w+ \w+ \w)|[\w.$\[\]\"']{1,80} ?[-+:]?= ?\S|[\w.$]{1,80}\("
    r"|\"[^\"]{1,80}\": |[{}\[\]()]+[,;]?\s*\Z|@@ |\$ )"
    r"|.*(?:[{}]|\);|\):)\s*\Z"
)
_COMMENT = re.compile(r"\s*(?:#|//|/?\*|--|\"\"\")|\s\s|\t")
"""Lines that belong to the code around them."""
_WORD = re.compile(r"\b[^\W\d_]{2,}\b")
_FIRST_PERSON = re.compile(r"(?<!\d )\bI\b[ '’][a-z]|\b[Mm]y [a-z]")
_MIN_LINES = 3
"""Lines in a row from which they are not taken for a sentence with a time or a formula in it."""
_DATA_CHARACTERS = 1_000
"""Length from which one line is data if it has many signs, like minified JSON."""
_SIGNS = re.compile(r"[{}\[\]\":=;<>/\d]")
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


def blank_machine_text(text: str) -> str:
    """Return the text with spaces in place of logs, code and data. Nothing else moves."""
    lines = text.split("\n")
    for first, end in list(_find_blocks(lines)):
        lines[first:end] = (" " * len(line) for line in lines[first:end])
    return "\n".join(lines)


def find_log_words(text: str) -> frozenset[str] | None:
    """Return the words of a part of a log, without its numbers and IDs; None if it isn't one."""
    lines = [line for line in text.splitlines() if line.strip()]
    is_log = 2 * sum(map(_is_log_line, lines)) >= len(lines) > 0
    return frozenset(_WORD.findall(text)) if is_log else None


def _is_log_line(line: str) -> bool:
    return _LOG_LINE.match(line) is not None and not _FIRST_PERSON.search(line)  # Chats have times too.


def _find_blocks(lines: list[str]) -> Iterator[tuple[int, int]]:
    """Yield the first line of each block, and the one after its last."""
    first = end = count = 0
    for number, line in enumerate([*lines, "."]):
        is_long = len(line) >= _DATA_CHARACTERS
        if len(_SIGNS.findall(line)) * 5 > len(line) if is_long else _is_log_line(line) or _CODE_LINE.match(line):
            first, end = first if count else number, number + 1
            count += _MIN_LINES if is_long else 1
        elif line.strip() and not _COMMENT.match(line):
            if count >= _MIN_LINES:
                yield first, end
            count = 0
