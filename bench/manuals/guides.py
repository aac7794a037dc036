"""Amazon's guides, and the questions about them, from a clone of github.com/siagholami/aws-documentation.

The set is by Sia Gholami and Mehdi Noori (CC BY 4.0), and the pages are Amazon's (CC BY-SA 4.0). Its answers are a few
words, so the evidence of a question is the line of its page that a rule chooses.
"""

import csv
import re
import shutil
from collections.abc import Iterator, Set
from pathlib import Path
from typing import NamedTuple

SELECTIONS = ("few", "asked", "all")
HALVES = ("tuning", "held-out")

_FEW = frozenset({"amazon-forecast-developer-guide", "amazon-rds-user-guide", "amazon-sagemaker-developer-guide"})
_COMMON_WORDS = frozenset({
    "a", "amazon", "an", "and", "are", "aws", "can", "do", "does", "for", "how", "i", "in", "is", "maximum", "my",
    "number", "of", "on", "or", "the", "to", "what", "with",
})  # fmt: skip
_ANCHOR, _ESCAPE, _LINK_TARGET = r'<a name="[^"]*"></a>', r"\\(?=[^\w\s|]|_)", r"(?<=\])\([^)\s]*\)"
_MARKUP = re.compile(f"{_ANCHOR}|{_ESCAPE}|{_LINK_TARGET}")
_SENTENCE_BREAK = re.compile(r"(?<=\D[.!?])\s+")
_MIN_ANSWER_SHARE = 0.75


class Question(NamedTuple):
    text: str
    evidence: str


class _Row(NamedTuple):
    question: str
    answer: str
    guide: str
    page: str


def remove_markup(text: str) -> str:
    return _MARKUP.sub("", text)


def list_words(text: str) -> list[str]:
    return re.findall(r"[^\W_]+", text.lower())


def choose_guides(checkout: Path, selection: str) -> Set[str]:
    """Return the names of three guides, of all that have a question, or of all."""
    if selection == "few":
        return _FEW
    if selection == "asked":
        return {row.guide for row in _read_rows(checkout)}
    return {path.name for path in (checkout / "documents").iterdir()}


def copy_pages(checkout: Path, guides: Set[str], folder: Path) -> None:
    """Copy the Markdown files alone: the guides also have sample programs."""
    documents = checkout / "documents"
    for page in (page for guide in guides for page in (documents / guide).rglob("*.md")):
        copy = folder / page.relative_to(documents)
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(page, copy)


def read_questions(checkout: Path, guides: Set[str], half: str) -> Iterator[Question]:
    """Yield every second question, as far as its page is in these guides and has its answer in one line."""
    for row in _read_rows(checkout)[HALVES.index(half) :: 2]:
        path = checkout / "documents" / row.guide / "doc_source" / row.page
        if row.guide in guides and path.is_file() and (evidence := _find_evidence(path, row)):
            yield Question(row.question, evidence)


def _read_rows(checkout: Path) -> list[_Row]:
    with (checkout / "QA_true.csv").open(encoding="utf-8-sig", newline="") as file:
        _, *lines = csv.reader(file)

    rows = []
    for question, answer, _, path in lines:
        guide, _, page = path.strip().partition("/")
        rows.append(_Row(question.strip(), answer, guide, page))
    return rows


def _find_evidence(path: Path, row: _Row) -> str | None:
    """Return the shortest of the sentences and rows with the answer that have most words of the question."""
    answer_words = set(list_words(row.answer)) - _COMMON_WORDS
    all_words = answer_words | (set(list_words(row.question)) - _COMMON_WORDS)

    units: list[str] = []
    for line in remove_markup(path.read_text(errors="replace")).splitlines():
        if not line.startswith("#"):
            units += [line] if line.startswith("|") else _SENTENCE_BREAK.split(line)

    min_count = _MIN_ANSWER_SHARE * len(answer_words)
    answers = [unit for unit in units if len(answer_words.intersection(list_words(unit))) >= min_count]
    return max(answers, key=lambda unit: (len(all_words.intersection(list_words(unit))), -len(unit)), default=None)
