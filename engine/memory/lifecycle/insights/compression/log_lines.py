"""Choose the lines of logs that show what was run, what failed and how it ended. The functions are pure."""

import re
from collections.abc import Sequence
from enum import IntEnum
from itertools import zip_longest
from typing import NamedTuple

from engine.text.machine_text import find_log_words

MIN_LOG_LINES = 20
_MAX_LINE_CHARACTERS = 200
_COLOUR = re.compile(r"\x1b?\[[\d;]{1,12}m")
_COMMAND = re.compile(r"(?:\(\S+\) )?(?:\S+@\S+[$#]|\$) +[\w./]")
_FAILURE = re.compile(
    r"(?<![\w./-])(?<!\b0 )(?<!\bno )(?:errors?|err!|fatal|failed|failures?|panic|denied|refused|timed out|not found"
    r"|no such|cannot|could not|unable to|killed|segmentation fault|exit (?:code|status) [1-9]\d*)(?![\w/-]|[:=] ?0\b)"
    r"|(?-i:\w(?:Error|Exception)(?::|\Z))",
    re.IGNORECASE,
)
_SUCCESS = re.compile(r"\b(?:\d+ passed|success(?:ful(?:ly)?)?|succeeded|completed|finished|ready)\b", re.IGNORECASE)
_SOURCE_CODE = re.compile(r"(?:raise|except|return|if|def|class|assert|throw|catch|import|from)\b|#")
_VARIABLE = re.compile(r"\b\w*\d\w*")


class Salience(IntEnum):
    """What a line shows. Those with lower numbers are chosen first."""

    COMMAND = 0
    OUTCOME = 1
    """The last line of a command's output, or of the log."""
    FAILURE = 2
    SUCCESS = 3
    OTHER = 4


class LogLine(NamedTuple):
    """`log` is the index of its text."""

    log: int
    number: int
    text: str
    salience: Salience


def is_long_log(text: str) -> bool:
    """Return whether a text is mostly a log, or the record of a terminal."""
    lines = text.splitlines()
    if len(lines) < MIN_LOG_LINES:
        return False
    return _COMMAND.match(text.lstrip("` \n")) is not None or find_log_words(text) is not None


def choose_log_lines(logs: Sequence[str], max_characters: int, lowest: Salience) -> list[LogLine]:
    """Return the most salient lines that fit, in their order. Of equally salient ones, the last and the first count
    most: they have the result and the cause."""
    lines, chosen = _read_distinct_lines(logs), []
    for salience in range(lowest + 1):
        equals = [line for line in lines if line.salience == salience]
        half = len(equals) // 2
        # No sort of line takes all space from the next.
        space = max_characters if salience >= Salience.FAILURE else max_characters // 2
        for line in (each for pair in zip_longest(equals[half:][::-1], equals[:half]) for each in pair if each):
            if (space := space - len(line.text) - 1) < 0:
                break
            max_characters -= len(line.text) + 1
            chosen.append(line)
    return sorted(chosen)


def shorten_log(text: str, max_characters: int) -> str:
    return "\n".join(line.text for line in choose_log_lines([text], max_characters, Salience.OTHER))


def _read_distinct_lines(logs: Sequence[str]) -> list[LogLine]:
    """Return the lines without those that repeat one of the same command's output, apart from numbers."""
    distinct: dict[tuple[int, str], LogLine] = {}
    step = 0
    for index, log in enumerate(logs):
        words = (_COLOUR.sub("", line).strip("= ").split() for line in log.splitlines())
        texts = [text for each in words if any(map(str.isalnum, text := " ".join(each)))]
        texts = [text[:_MAX_LINE_CHARACTERS] + "…" * (len(text) > _MAX_LINE_CHARACTERS) for text in texts]
        for number, (text, following) in enumerate(zip_longest(texts, texts[1:], fillvalue="")):
            salience = _classify(text, following)
            step += salience is Salience.COMMAND or not number
            # The last one stays: an error that returns after a recovery is how it ended.
            distinct[step, _VARIABLE.sub("0", text)] = LogLine(index, number, text, salience)
    return sorted(distinct.values())


def _classify(text: str, following: str) -> Salience:
    if _COMMAND.match(text):
        return Salience.COMMAND
    if not following or _COMMAND.match(following):
        return Salience.OUTCOME
    if _SOURCE_CODE.match(text) or " " not in text:
        return Salience.OTHER
    if _FAILURE.search(text):
        return Salience.FAILURE
    return Salience.SUCCESS if _SUCCESS.search(text) else Salience.OTHER
