"""Find out how much of a text asks, in every script."""

import re

_FINAL_MARK = re.compile("[.!?。！？؟…]")


def question_share(text: str) -> float:
    """Return which part of a text is questions, from 0 to 1: all of it if its last mark asks for a reply."""
    if "?" not in text and "？" not in text and "؟" not in text:  # Most texts ask nothing.
        return 0.0
    start = length = 0
    mark = ""
    for match in _FINAL_MARK.finditer(text):
        mark = match[0]
        if mark in "?？؟":
            length += match.end() - start
        start = match.end()
    return 1.0 if mark in "?？؟" else length / len(text)
