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
_NEED_FIELDS = ("records", "sections", "evidence")
_FIELDS = ("question", "user", "expected", *_NEED_FIELDS, "answer", "now", "recentTurns", *_SEARCH_FIELDS)


@dataclass(frozen=True, slots=True)
class Question:
    """A question, the items that a search for it should find, and further fields of the search's input."""

    location: Location
    text: str
    expected: Sequence[str | Mapping[str, Any]]
    search_input: Mapping[str, Any]
    evidence: Sequence[str]
    """Words that its context must have."""
    answer: str | None
    now: str | None
    recent_turns: Sequence[str]
    user: str | None
    """Who asks, unless that is the caller of the command."""
    records: Sequence[Mapping[str, str]]
    """References to the typed nodes that its context must describe."""
    sections: Sequence[str]
    """Keys of documents, each perhaps with `#` and a heading, of which its context must quote something."""

    @property
    def needs(self) -> dict[str, Sequence[str | Mapping[str, Any]]]:
        """The items that its context must have, by the field that names them."""
        return {"expected": self.expected, "records": self.records, "sections": [{"key": key} for key in self.sections]}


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


def _create_question(location: Location, data: Mapping[str, Any]) -> Question:
    search_input = {field: value for field, value in data.items() if field in _SEARCH_FIELDS}
    records = [
        {"kind": kind, "key": str(key)} for kind, keys in data.get("records", {}).items() for key in _to_list(keys)
    ]
    return Question(
        location, data["question"], data.get("expected", ()), search_input, data.get("evidence", ()),
        str(data["answer"]) if "answer" in data else None, data.get("now"), data.get("recentTurns", ()),
        data.get("user"), records, data.get("sections", ()),
    )  # fmt: skip


def _to_list(value: object) -> list[Any]:
    return value if isinstance(value, list) else [value]


def _are_records(records: object) -> bool:
    if not isinstance(records, dict):
        return False
    return all(type(key) in (str, int) and key != "" for keys in records.values() for key in _to_list(keys))


def _check_line(data: Mapping[str, Any]) -> Iterator[str]:
    from memql.errors import suggest_name

    for field in data.keys() - set(_FIELDS):
        hint = suggest_name(field, _FIELDS) or f"the fields are {', '.join(_FIELDS)}"
        yield f"there is no field `{field[:80]}` ({hint})"
    if not isinstance(data.get("question"), str):
        yield "`question` must be a text"
    for field in ("sections", "evidence", "recentTurns"):
        texts = data.get(field, [])
        if not isinstance(texts, list) or not all(isinstance(each, str) and each.strip() for each in texts):
            yield f"`{field}` must be a list of texts"
    if not _are_records(data.get("records", {})):
        yield '`records` must have the keys for each type, such as {"Order": ["1001"]}'
    if "user" in data and not (isinstance(data["user"], str) and data["user"].strip() and data["user"].isprintable()):
        yield "`user` must be the ID of a user"
    if not isinstance(data.get("answer", ""), str | int | float):
        yield "`answer` must be a text or a number"
    if not isinstance(data.get("now", ""), str):
        yield "`now` must be a time, such as 2026-05-02T09:00:00Z"
    if "expected" not in data and (any(map(data.get, _NEED_FIELDS)) or "answer" in data):
        return
    expected = data.get("expected")
    if not isinstance(expected, list) or not expected or not all(isinstance(each, str | dict) for each in expected):
        yield '`expected` must be a list of IDs or keys, such as ["tea/1"]'
