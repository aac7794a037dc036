"""Format a file of statements, as `memql fmt` does. The meaning and the comments are kept, and formatting twice changes
nothing.

Each clause starts a line. One that is longer than `WIDTH` is wrapped before its parts, and if necessary after its
commas. Comments stay above or after a clause; a comment within a clause has no place in the new format and is refused.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from memql.errors import Problem, Refusal, Span
from memql.statement_files.statements import Region, Statement, find_statement, split_regions
from memql.syntax import ast
from memql.syntax.lexer import tokenize
from memql.syntax.parser import parse_statement
from memql.syntax.printer import print_tree

WIDTH = 100
_BEFORE = frozenset(
    """WHERE ORDER_BY SKIP OFFSET LIMIT FUSE SCORE SIMILAR_TO MATCHES NEAR FROM BECAUSE AS_OF VALID_AT VALID_DURING
    WITH_HISTORY YIELD FOR REQUIRE""".split()
)
_BEFORE_IN_CLAUSE = {"MERGE": {"ON"}, "MATCH": {"ELSE"}, "REQUIRE": {"ELSE"}}
_OPEN, _CLOSE = frozenset("([{"), frozenset(")]}")


def format_statements(text: str) -> str | list[Problem]:
    """Return the formatted text, or the problems because of which it cannot be formatted."""
    lines: list[str] = []
    problems: list[Problem] = []
    for region in split_regions(text):
        statement = find_statement(text, region)
        if statement is None:
            formatted: str | list[Problem] = "\n".join(_comment_texts(region))
        else:
            formatted = _format_statement(text, region, statement)
        if isinstance(formatted, list):
            problems += formatted
        elif region.divider == ";" and formatted:
            # On the line of a comment the semicolon would be part of it.
            lines.append(f"{formatted}{_separator(region)};\n")
        elif region.divider:
            lines += [formatted, "---"] if formatted else ["---"]
        elif formatted:
            lines.append(formatted)
    return problems or ("\n".join(lines) + "\n" if lines else "")


def _separator(region: Region) -> str:
    """Return the text between a statement and its semicolon: a line break if it ends with a comment."""
    texts = [piece for piece in region.pieces if piece.lastgroup != "space"]
    return "\n" if texts and texts[-1].lastgroup == "comment" else ""


def _comment_texts(region: Region) -> Iterator[str]:
    for piece in region.pieces:
        if piece.lastgroup == "comment":
            yield piece[0].rstrip()


@dataclass(frozen=True, slots=True)
class _Comment:
    """A comment. `start` is relative to the query. `is_trailing`: it follows other text on its line."""

    text: str
    start: int
    is_trailing: bool


def _format_statement(text: str, region: Region, statement: Statement) -> str | list[Problem]:
    parsed = parse_statement(statement.text)
    if isinstance(parsed, Refusal):
        return [statement.locate_problem(problem) for problem in parsed.problems]
    statement_start = statement.span.start
    comments = [
        _Comment(piece[0].rstrip(), piece.start() - statement_start, _is_trailing(text, piece.start()))
        for piece in region.pieces
        if piece.lastgroup == "comment"
    ]
    if inner_comment := _inner_comment(parsed, comments):
        return [_comment_problem(statement, inner_comment)]
    comments_above = [comment.text for comment in comments if comment.start < 0]
    formatted = _remove_quotes(
        _insert_comments(parsed, [comment for comment in comments if comment.start >= 0]), parsed
    )
    assert parse_statement(formatted) == parsed, "formatting changed the meaning"
    return "\n".join([*comments_above, formatted])


_QUOTED = re.compile(r"`([^\W\d]\w*)`")


def _remove_quotes(text: str, parsed: ast.Statement) -> str:
    """Remove unnecessary backquotes. The printer quotes every name that may be a keyword somewhere."""
    position = 0
    while match := _QUOTED.search(text, position):
        shorter = f"{text[: match.start()]}{match[1]}{text[match.end() :]}"
        if parse_statement(shorter) == parsed:
            text, position = shorter, match.start()
        else:
            position = match.end()
    return text


def _is_trailing(text: str, start: int) -> bool:
    return bool(text[text.rfind("\n", 0, start) + 1 : start].strip())


def _clauses(statement: ast.Statement) -> list[ast.Clause]:
    return [clause for part in statement.query.parts for clause in part.clauses]


def _inner_comment(statement: ast.Statement, comments: Sequence[_Comment]) -> _Comment | None:
    spans = [clause.span for clause in _clauses(statement)]
    return next((comment for comment in comments if any(span.start < comment.start < span.end for span in spans)), None)


def _comment_problem(statement: Statement, comment: _Comment) -> Problem:
    text_before = statement.text[: comment.start]
    line, column = text_before.count("\n") + 1, comment.start - (text_before.rfind("\n") + 1) + 1
    span = Span(line, column, len(comment.text.splitlines()[0]), comment.start)
    hint = "move it above the clause, or to the end of its last line"
    return statement.locate_problem(Problem("Q010", "a comment within a clause cannot be formatted", "", hint, span))


def _insert_comments(statement: ast.Statement, comments: Sequence[_Comment]) -> str:
    """Return the clauses in lines, each with the comments above and after it."""
    clauses = _clauses(statement)
    pending = list(comments)
    lines: list[str] = []
    index = 0
    for line in print_tree(statement).split("\n"):
        is_clause = index < len(clauses) and line == print_tree(clauses[index])
        start = clauses[index].span.start if is_clause else -1
        while pending and pending[0].start < start:
            comment = pending.pop(0)
            if comment.is_trailing and lines:
                lines[-1] += f"  {comment.text}"
            else:
                lines.append(comment.text)
        lines += wrap_clause(line)
        index += is_clause
    for comment in pending:
        if comment.is_trailing:
            lines[-1] += f"  {comment.text}"
        else:
            lines.append(comment.text)
    return "\n".join(lines)


# Long lines


def wrap_clause(line: str, width: int = WIDTH) -> list[str]:
    """Return the lines of a clause. All but the first are indented."""
    if len(line) <= width:
        return [line]
    first, *further_parts = _split_line(line, _part_positions(line))
    lines = [first, *(f"  {part}" for part in further_parts)]
    return [piece for part in lines for piece in _wrap_at_commas(part, width)]


def _wrap_at_commas(line: str, width: int) -> list[str]:
    """Wrap a line after commas, with as many parts in each line as fit."""
    pad = len(line) - len(line.lstrip())
    lines: list[str] = []
    for piece in _split_line(line.strip(), _comma_positions(line.strip())):
        if lines and len(lines[-1]) + 1 + len(piece) <= width:
            lines[-1] += f" {piece}"
        else:
            lines.append(" " * (pad + 4 if lines else pad) + piece)
    return lines


def _split_line(line: str, positions: Sequence[int]) -> list[str]:
    ends = [*positions, len(line)]
    return [
        line[start:end].strip() for start, end in zip([0, *positions], ends, strict=True) if line[start:end].strip()
    ]


def _part_positions(line: str) -> list[int]:
    keywords = _BEFORE | _BEFORE_IN_CLAUSE.get(line.partition(" ")[0], set())
    return [start for kind, start, _ in _outer_tokens(line) if kind in keywords and start]


def _comma_positions(line: str) -> list[int]:
    return [end for kind, _, end in _outer_tokens(line) if kind in (",", "AND", "OR")]


def _outer_tokens(line: str) -> Iterator[tuple[str, int, int]]:
    """Yield the tokens outside of all brackets: type, start, end."""
    result = tokenize(line)
    depth = 0
    for token in result if isinstance(result, list) else ():
        if token.type in _CLOSE or token.text in _CLOSE:
            depth -= 1
        elif token.type in _OPEN or token.text in _OPEN:
            depth += 1
        elif depth == 0:
            yield token.type, token.start, token.end
