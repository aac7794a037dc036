"""Errors as values: a code, a message, a location and a hint.

A function that cannot carry out a request returns a `Refusal`. Nothing in this package raises one.
"""

from collections.abc import Iterable
from dataclasses import dataclass, field
from enum import StrEnum

from rapidfuzz import process
from rapidfuzz.distance import OSA


@dataclass(frozen=True, slots=True)
class Span:
    """A range of characters in a text. Lines and columns are counted from 1, `start` from 0."""

    line: int
    column: int
    length: int
    start: int

    @property
    def end(self) -> int:
        return self.start + self.length

    def through(self, last: Span) -> Span:
        """Return the span from the start of this one to the end of `last`."""
        return Span(self.line, self.column, last.end - self.start, self.start)


@dataclass(frozen=True, slots=True)
class Problem:
    """One error or warning.

    `code` is stable, `place` is the path of the invalid part in the input, `hint` says how to fix it, and `span` is the
    location in the text of a query.
    """

    code: str
    message: str
    place: str = ""
    hint: str = ""
    span: Span | None = None

    def __str__(self) -> str:
        location = f" at {self.place}" if self.place else ""
        hint = f" ({self.hint})" if self.hint else ""
        return f"{self.code}{location}: {self.message}{hint}"


REQUIREMENT_FAILED = "REQUIREMENT_FAILED"
"""The code of a refusal by REQUIRE. Its message is that of the statement's author."""


class Reason(StrEnum):
    """Why a request was refused. Clients can branch on it."""

    INVALID = "invalid"
    NOT_FOUND = "not_found"
    CONFLICT = "conflict"
    FORBIDDEN = "forbidden"
    LIMIT = "limit"
    UNAVAILABLE = "unavailable"


@dataclass(frozen=True, slots=True)
class Refusal:
    """The response to a request that was refused as a whole. It had no effect. `is_temporary` says whether the same
    request may succeed later."""

    reason: Reason
    problems: tuple[Problem, ...]
    is_temporary: bool = field(default=False, kw_only=True)

    def __str__(self) -> str:
        return "; ".join(map(str, self.problems))


def invalid(code: str, message: str, place: str = "", hint: str = "") -> Refusal:
    return Refusal(Reason.INVALID, (Problem(code, message, place, hint),))


def not_found(subject: str, name: str, place: str, hint: str = "check the id, and whether you may read it") -> Refusal:
    """Create the refusal for an unknown id. It is the same if the item exists but the principal may not read it."""
    return Refusal(Reason.NOT_FOUND, (Problem("NOT_FOUND", f"no {subject} `{name}`", place, hint),))


def conflict(code: str, message: str, place: str, hint: str) -> Refusal:
    return Refusal(Reason.CONFLICT, (Problem(code, message, place, hint),))


def forbidden(code: str, message: str, place: str, hint: str) -> Refusal:
    return Refusal(Reason.FORBIDDEN, (Problem(code, message, place, hint),))


def over_limit(limit: str, maximum: int, actual: int, place: str) -> Refusal:
    """Create the refusal for an exceeded limit. `limit` is also the name of the setting that changes it."""
    problem = Problem(
        "LIMIT_EXCEEDED",
        f"{actual:,} is more than `{limit}` allows ({maximum:,})",
        place,
        f"send less, or raise `limits.{limit}`",
    )
    return Refusal(Reason.LIMIT, (problem,))


def unavailable(code: str, message: str, hint: str, *, is_temporary: bool = False) -> Refusal:
    return Refusal(Reason.UNAVAILABLE, (Problem(code, message, "", hint),), is_temporary=is_temporary)


def render_problem(problem: Problem, text: str, file: str = "") -> str:
    """Format a problem with its line of the query and carets below the location. `file` is the file that contains the
    query."""
    level = "warning" if problem.code.startswith("Q9") else "error"
    output = [f"{level}[{problem.code}]: {problem.message}"]
    if span := problem.span:
        lines = text.split("\n")
        line = lines[span.line - 1].replace("\t", " ") if span.line <= len(lines) else ""
        number = str(span.line)
        carets = "^" * max(1, min(span.length, len(line) - span.column + 1))
        place = f"{file}:{span.line}:{span.column}" if file else f"line {span.line}, column {span.column}"
        output.append(f"{' ' * len(number)}--> {place}")
        output.append(f"{number} | {line}")
        output.append(f"{' ' * len(number)} | {' ' * (span.column - 1)}{carets}")
        if problem.hint:
            output.append(f"{' ' * len(number)} = help: {problem.hint}")
    else:
        output += [f"  --> {file}"] if file else []
        output += [f"  = help: {problem.hint}"] if problem.hint else []
    return "\n".join(output)


def suggest_name(name: str, known_names: Iterable[str]) -> str:
    """Return a hint "did you mean …" for a misspelt name, or an empty string if no known name is similar.

    Names are first compared by the number of typing errors, then by common words.
    """
    names = list(known_names)
    match = process.extractOne(name, names, scorer=OSA.normalized_similarity, processor=str.lower, score_cutoff=0.6)
    if match is None and len(name) > 3:
        long_names = [each for each in names if len(each) > 3]
        match = process.extractOne(name, long_names, processor=str.lower, score_cutoff=75)
    return f"did you mean `{match[0]}`?" if match else ""


def is_typo(name: str, known_names: Iterable[str]) -> bool:
    """Return whether at most one in four characters differs from a known name, ignoring case."""
    names = list(known_names)
    return bool(
        process.extractOne(name, names, scorer=OSA.normalized_similarity, processor=str.lower, score_cutoff=0.75)
    )
