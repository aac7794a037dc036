"""The text of a statement as it is sent, with the way back from its places to those in the user's script."""

import re
from dataclasses import dataclass, replace
from functools import cached_property
from typing import NamedTuple

from memql.errors import Problem, Refusal, Span, render_problem
from memql.syntax import ast
from memql.syntax.parser import parse_statement

_PLACE = re.compile(r"line (\d+), column (\d+)")


class ScriptError(Exception):
    """A script can't be run. The message is complete, with the place."""


class UnreadableFileError(ScriptError):
    """A file that a script names can't be read."""


class Edit(NamedTuple):
    """The replacement of the characters from `start` to before `end`."""

    start: int
    end: int
    text: str = " "


@dataclass(frozen=True)
class SourceText:
    """A script, or a text that `edits` have made of another one, its `parent`. `file` is empty if there is none."""

    text: str
    file: str = ""
    parent: SourceText | None = None
    edits: tuple[Edit, ...] = ()

    def edit(self, *edits: Edit) -> SourceText:
        """Return the text after edits, which must not overlap."""
        parts, offset = [], 0
        for each in sorted(edits):
            parts += [self.text[offset : each.start], each.text]
            offset = each.end
        return SourceText("".join(parts) + self.text[offset:], self.file, self, tuple(sorted(edits)))

    def slice(self, start: int, end: int) -> SourceText:
        return SourceText(self.text[start:end], self.file, self, (Edit(0, start, ""),))

    def parse(self, *, any_length: bool = False) -> ast.Statement:
        """Return the syntax tree. Raise `ScriptError`."""
        statement = parse_statement(self.text, any_length=any_length)
        if isinstance(statement, Refusal):
            raise ScriptError(self.render(statement.problems[0]))
        return statement

    def create_error(self, code: str, message: str, span: Span, hint: str) -> ScriptError:
        return ScriptError(self.render(Problem(code, message, hint=hint, span=span)))

    def render(self, problem: Problem) -> str:
        """Format a problem of this text with its line of the script."""
        if place := _PLACE.fullmatch(problem.place):
            offset = self._find_offset(place)
        else:
            offset = problem.span.start if problem.span else 0
        span = replace(self._locate(offset), length=problem.span.length if problem.span else 1)
        message = self.translate_places(problem.message)
        return render_problem(replace(problem, message=message, span=span), self._script, self.file)

    def translate_places(self, message: str) -> str:
        """Replace the lines and columns of this text that a message names by those of the script."""

        def translate(place: re.Match[str]) -> str:
            span = self._locate(self._find_offset(place))
            return f"line {span.line}, column {span.column}"

        return _PLACE.sub(translate, message)

    @cached_property
    def _script(self) -> str:
        return self.parent._script if self.parent else self.text

    def _find_offset(self, place: re.Match[str]) -> int:
        return sum(len(line) + 1 for line in self.text.split("\n")[: int(place[1]) - 1]) + int(place[2]) - 1

    def _locate(self, offset: int) -> Span:
        if self.parent is None:
            return Span(self.text.count("\n", 0, offset) + 1, offset - self.text.rfind("\n", 0, offset), 1, offset)
        for start, end, text in self.edits:
            if offset < start + len(text):
                return self.parent._locate(min(offset, start))
            offset += end - start - len(text)
        return self.parent._locate(offset)
