"""Read the file of questions for `memql evaluate`."""

import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import nullcontext
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any, BinaryIO

from server.cli.options import ExitCode, exit_with_problems

if TYPE_CHECKING:
    from server.importers.lines import Location

_SEARCH_FIELDS = ("where", "kinds", "near", "validAt", "asOf")
_FIELDS = ("question", "expected", "evidence", "answer", "now", "recentTurns", *_SEARCH_FIELDS)


@dataclass(frozen=True, slots=True)
class Question:
    """A question, the items that a search for it should find, and further fields of the search's input."""

    location: "Location"
    text: str
    expected: Sequence[str | Mapping[str, Any]]
    search_input: Mapping[str, Any]
    evidence: Sequence[str]
    """Words that its context must have."""
    answer: str | None
    now: str | None
    recent_turns: Sequence[str]


def read_questions(name: str) -> list[Question]:
    """Return the questions of a file. Exit if there are none, or if a line has an error."""
    path = Path(name)
    if name != "-" and not path.is_file():
        exit_with_problems([f"{name}: there is no such file"], ExitCode.USAGE)
    with nullcontext(sys.stdin.buffer) if name == "-" else path.open("rb") as source:
        questions, problems = _parse_questions(source, "stdin" if name == "-" else name)
    if not questions and not problems:
        problems = [f'{name}: there are no questions; a line is such as {{"question": "…", "expected": ["…"]}}']
    if problems:
        exit_with_problems(problems)
    return questions


def _parse_questions(source: BinaryIO, name: str) -> tuple[list[Question], list[str]]:
    from server.importers.json_objects import read_objects
    from server.importers.lines import RefusedLine

    questions: list[Question] = []
    problems: list[str] = []
    for line in read_objects(source, name):
        if isinstance(line, RefusedLine):
            problems.append(f"{line.location}: {line.problem}")
            continue
        line_problems = [f"{line.location}: {problem}" for problem in _check_line(line.data)]
        problems += line_problems
        if not line_problems:
            questions.append(_create_question(line.location, line.data))
    return questions, problems


def _create_question(location: "Location", data: Mapping[str, Any]) -> Question:
    search_input = {field: value for field, value in data.items() if field in _SEARCH_FIELDS}
    return Question(
        location, data["question"], data.get("expected", ()), search_input, data.get("evidence", ()),
        str(data["answer"]) if "answer" in data else None, data.get("now"), data.get("recentTurns", ()),
    )  # fmt: skip


def _check_line(data: Mapping[str, Any]) -> Iterator[str]:
    from memql.errors import suggest_name

    for field in data.keys() - set(_FIELDS):
        hint = suggest_name(field, _FIELDS) or f"the fields are {', '.join(_FIELDS)}"
        yield f"there is no field `{field[:80]}` ({hint})"
    if not isinstance(data.get("question"), str):
        yield "`question` must be a text"
    for field in ("evidence", "recentTurns"):
        texts = data.get(field, [])
        if not isinstance(texts, list) or not all(isinstance(each, str) and each.strip() for each in texts):
            yield f"`{field}` must be a list of texts"
    if not isinstance(data.get("answer", ""), str | int | float):
        yield "`answer` must be a text or a number"
    if not isinstance(data.get("now", ""), str):
        yield "`now` must be a time, such as 2026-05-02T09:00:00Z"
    if "expected" not in data and (data.get("evidence") or "answer" in data):
        return
    expected = data.get("expected")
    if not isinstance(expected, list) or not expected or not all(isinstance(each, str | dict) for each in expected):
        yield '`expected` must be a list of IDs or keys, such as ["tea/1"]'
