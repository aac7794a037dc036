"""Find the parts of a message that its author has pasted: by the words that present them, or by their form.

A text without either can't be told from the author's own. In doubt a text counts as pasted: it is still remembered and
found, whereas a wrong instruction would be in every prompt.
"""

import re
from collections.abc import Iterator

from engine.text.english.pastes import (
    ADOPTS,
    DELIMITER,
    DOCUMENT_FORM,
    HEADING,
    LABELS,
    OWN_LABEL,
    OWN_MATTER,
    POINTS_BACK,
    PRESENTS,
    PRESENTS_INLINE,
    REMARK,
)
from engine.text.passages import Span
from engine.text.sentences import split_sentences

_BOUNDARY = re.compile(r"\n|:(?=[ \t]+\S)")
_OPENING_TAG = re.compile(r"(?<!`)<([A-Za-z][\w:-]{0,40})(?:\s[^<>]{0,500})?>")
_ENCLOSED = re.compile(r'""".*?(?:"""|\Z)|<!--.*?(?:-->|\Z)', re.DOTALL)
_INLINE_TAGS = frozenset("b i u em strong span a p br user_query user_message user_input".split())
_QUOTATION = re.compile(r'(?:>[^\n]*\n?)+|".*"|“.*”|<([\w-]+)[^<>]*>.*</\1>', re.DOTALL)
_SPACE = re.compile(r"\s*")
_MAX_INTRODUCTION = 300
"""Characters before a text in which the words that present it are looked for."""
_MAX_BOUNDARIES = 200
_MAX_INSTRUCTING_PARAGRAPHS = 5
"""Paragraphs of a message beyond which it is a document, whose commands are addressed to its readers."""


def find_pasted(text: str) -> Iterator[Span]:
    """Yield the pasted parts of a message. They may overlap."""
    yield from (match.span() for match in _ENCLOSED.finditer(text))
    yield from _find_elements(text)
    yield from _find_presented(text)
    inline = PRESENTS_INLINE.search(text, 0, _MAX_INTRODUCTION)
    if inline and not OWN_MATTER.search(inline[0]):
        yield inline.end(), len(text)
    body, separator, last_paragraph = text.rstrip().rpartition("\n\n")
    is_request = separator and len(last_paragraph) <= _MAX_INTRODUCTION and POINTS_BACK.search(last_paragraph)
    is_text = "```" not in body and ("\n" in body or len(split_sentences(body)) > 1 or "above" in last_paragraph)
    if is_request and is_text and not ADOPTS.search(last_paragraph):
        yield 0, len(body)


def is_in_document(text: str, start: int) -> bool:
    """Return whether this character is inside of what looks like a document, unless the author adopts that:
    "Remember my rules:"."""
    before = re.sub(r"```.*?```", "", text[:start], flags=re.DOTALL)
    first_line = text.lstrip().partition("\n")[0]
    if ADOPTS.search(first_line[:_MAX_INTRODUCTION]):
        return False
    paragraph_count = sum(bool(part.strip()) for part in re.split(r"\n\s*\n", before))
    if paragraph_count > _MAX_INSTRUCTING_PARAGRAPHS or DOCUMENT_FORM.search(before):
        return True
    labels = (line.strip() for line in before.split("\n")[:-1] if line.rstrip().endswith(":"))
    return "```" not in text[:start] and not all(ADOPTS.search(label) or OWN_LABEL.search(label) for label in labels)


def _find_elements(text: str) -> Iterator[Span]:
    """Yield what applications wrap in tags, such as `<document>`."""
    seen = set(_INLINE_TAGS)
    for tag in _OPENING_TAG.finditer(text):
        if tag[1] not in seen and len(seen) < _MAX_BOUNDARIES:
            seen.add(tag[1])
            if (end := text.rfind(f"</{tag[1]}>", tag.end())) >= 0:
                yield tag.start(), end + len(tag[1]) + len("</>")


def _find_presented(text: str) -> Iterator[Span]:
    """Yield the texts that follow words which present them. Each goes on to the end, unless it has delimiters."""
    position = 0
    for _ in range(_MAX_BOUNDARIES):
        if not (boundary := _BOUNDARY.search(text, position)):
            return
        line = text[max(0, boundary.start() - _MAX_INTRODUCTION) : boundary.start()].rpartition("\n")[2].strip()
        space = _SPACE.match(text, boundary.end())
        position = start = space.end() if space else boundary.end()
        # "Is this recipe safe?" may well be followed by a line with the author's allergy.
        is_remark = line.endswith("?") and REMARK.match(text, boundary.end())
        if start == len(text) or is_remark or text.count("```", 0, start) % 2:
            continue
        if _presents_text(line, ends_line=boundary[0] == "\n", follows=text[start : start + 100]):
            position = find_end(text, start)
            yield start, position


def _presents_text(line: str, *, ends_line: bool, follows: str) -> bool:
    sentences = split_sentences(line)
    if not line or ADOPTS.search(sentences[-1]) or line.startswith("#"):
        return False
    if not ends_line:
        is_own = line.count('"') % 2 or sentences[-1].lower() in ("edit", "answer", "reply")
        return not is_own and PRESENTS.search(sentences[-1]) is not None
    is_labelled = line.endswith(":") and LABELS.search(sentences[-1])
    is_framed = (HEADING.match(follows) or DELIMITER.match(follows)) and (line[-1] in ":?" or LABELS.search(line))
    return bool(is_labelled or is_framed or any(map(PRESENTS.search, sentences[-2:])))


def find_end(text: str, start: int) -> int:
    """Return the end of the pasted text at `start`: after the last delimiter like its first, or else that of all."""
    if text.startswith("```", start):
        end = text.find("\n```", start)
        return len(text) if end < 0 else end + len("\n```")
    if opening := DELIMITER.match(text, start):
        ends = [each.end() for each in DELIMITER.finditer(text, opening.end()) if each[0].strip()[0] == text[start]]
        is_front_matter = re.match(r"\s*[a-z_]+: ", text[opening.end() : opening.end() + 50])
        return ends[-1] if ends and not is_front_matter else len(text)
    quotation = _QUOTATION.match(text, start)
    return quotation.end() if quotation else len(text)
