"""Find the citations in an answer: the labels of its context in brackets, such as `[2]`, `[P1]` or `[2, 4-6]`."""

import re
from collections.abc import Container, Iterator

_MAX_RANGE = 50
_LABEL = r"[PS]?[1-9][0-9]{0,2}"
_DASHES = "-\N{EN DASH}"
_ENTRY = re.compile(rf"({_LABEL})(?: ?[{_DASHES}] ?({_LABEL}))?")
_ENTRIES = rf"{_LABEL}(?: ?(?:[{_DASHES},;]|,? and) ?{_LABEL})*"
_CODE = r"```.*?(?:```|\Z)|`[^`\n]*`"
"""Brackets in code are indexes and lists."""
_CITATION = re.compile(rf"{_CODE}| ?[\[【]\^?(?P<entries>{_ENTRIES})(?:†[^\]】\n]{{0,80}})?[\]】]", re.DOTALL)


def find_citations(text: str) -> list[str]:
    """Return the distinct labels that a text cites, in their order."""
    entries = (match["entries"] or "" for match in _CITATION.finditer(text))
    return list(dict.fromkeys(label for each in entries for label in _expand_labels(each)))


def remove_unknown_citations(text: str, labels: Container[str]) -> str:
    """Return the text without the citations of other labels."""

    def rewrite(match: re.Match[str]) -> str:
        cited = list(_expand_labels(match["entries"] or ""))
        known = [label for label in cited if label in labels]
        if known == cited:
            return match[0]
        return f"{' ' * match[0].startswith(' ')}[{', '.join(known)}]" if known else ""

    return _CITATION.sub(rewrite, text)


def _expand_labels(entries: str) -> Iterator[str]:
    for first, last in _ENTRY.findall(entries):
        prefix = first.rstrip("0123456789")
        numbers = range(int(first.lstrip("PS")), int((last or first).lstrip("PS")) + 1)
        if 0 < len(numbers) <= _MAX_RANGE:
            yield from (f"{prefix}{number}" for number in numbers)
        else:
            yield from (first, last)
