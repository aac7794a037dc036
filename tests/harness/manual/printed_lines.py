"""Compare the output that a page shows with what was printed."""

import re


def line_pattern(line: str) -> str:
    """Return a regular expression for a printed line in which numbers, ids and spaces may differ."""
    parts = []
    for token in re.split(r"(\b[a-z]+_[0-9A-HJKMNP-TV-Z]{26}\b|\d+(?:[.,]\d+)*|…|\s+)", line.strip()):
        if re.fullmatch(r"[a-z]+_[0-9A-Z]{26}", token):
            parts.append(r"[a-z]+_[0-9A-Z]{26}")
        elif re.fullmatch(r"\d+(?:[.,]\d+)*", token):
            parts.append(r"\d+(?:[.,]\d+)*(?:e-?\d+)?")
        elif token == "…":
            parts.append(".*?")
        elif token.isspace():
            parts.append(r"\s+")
        else:
            parts.append(re.escape(token))
    return "".join(parts)


def find_missing_line(expected: str, output: str) -> str:
    """Return the first expected line that was not printed, or an empty string."""
    offset = 0
    for line in expected.splitlines():
        if not line.strip():
            continue
        match = re.compile(line_pattern(line), re.DOTALL).search(output, offset)
        if not match:
            return line
        offset = match.end()
    return ""
