"""The parser: an automaton that runs the LALR tables and builds the syntax tree.

A keyword that the grammar does not accept is treated as a name, and a pair of keywords as two words. So the grammar
needs no rules for keywords as names.
"""

from typing import Any, NamedTuple

from memql.errors import Problem, Reason, Refusal, Span
from memql.limits import QUERY_BYTES, QUERY_DEPTH
from memql.syntax import ast
from memql.syntax.actions import ACTIONS, InvalidSyntaxError
from memql.syntax.lexer import KEYWORD_PAIRS, Token, split_pair, tokenize
from memql.syntax.parser_tables import ParserTables, StateRow, load_tables
from memql.syntax.syntax_errors import explain_syntax_error, resolve_terminal


class _StackEntry(NamedTuple):
    """An entry of the parser's stack: a value, its first and last token, and the depth of its tree."""

    value: Any
    first: Token
    last: Token
    depth: int


def parse_statement(text: str, *, any_length: bool = False) -> ast.Statement | Refusal:
    """Parse a statement; return a refusal if it is invalid. `any_length` lifts `query_bytes`, for a user's own file."""
    result: ast.Statement | Refusal = _parse(text, "statement", any_length)
    return result


def parse_expression(text: str, *, any_length: bool = False) -> ast.Expression | Refusal:
    """Parse a single expression; return a refusal if it is invalid."""
    result: ast.Expression | Refusal = _parse(text, "expr", any_length)
    return result


def _parse(text: str, start: str, any_length: bool) -> Any:
    maximum = QUERY_BYTES.maximum
    if not any_length and (len(text) > maximum or len(text.encode(errors="replace")) > maximum):
        message = f"a query may have at most {QUERY_BYTES.maximum:,} bytes (`{QUERY_BYTES.name}`)"
        return _refusal(
            Problem("Q402", message, hint="pass long strings and lists as parameters", span=ast.NO_LOCATION)
        )
    tokens = tokenize(text)
    if isinstance(tokens, Problem):
        return _refusal(tokens)
    result = _run_automaton(load_tables(), tokens, start)
    return _refusal(result) if isinstance(result, Problem) else result


def _refusal(problem: Problem) -> Refusal:
    assert problem.span is not None
    place = f"line {problem.span.line}, column {problem.span.column}"
    reason = Reason.LIMIT if problem.code.startswith("Q4") else Reason.INVALID
    return Refusal(reason, (Problem(problem.code, problem.message, place, problem.hint, problem.span),))


def _run_automaton(table: ParserTables, tokens: list[Token], start: str) -> Any:
    rows, rules, end = table.rows, table.rules, len(table.rows)
    states = [table.starts[start]]
    stack: list[_StackEntry] = []
    index = 0
    while True:
        token = tokens[index]
        row = rows[states[-1]]
        move = row.get(token.type)
        if move is None:
            move = _reinterpret_token(row, tokens, index)
            if move is None:
                return explain_syntax_error(table, tokens, start, index, states)
            token = tokens[index]
        if move >= end:
            return stack[-1].value
        if move >= 0:
            states.append(move)
            stack.append(_StackEntry(token, token, token, 0))
            index += 1
            continue
        rule = rules[-move - 1]
        parts = stack[-rule.size :]
        del stack[-rule.size :], states[-rule.size :]
        try:
            entry = _reduce(rule, parts)
        except InvalidSyntaxError as error:
            return error.problem
        if entry.depth > QUERY_DEPTH.maximum:
            message = f"expressions are nested deeper than {QUERY_DEPTH.maximum} levels (`{QUERY_DEPTH.name}`)"
            return Problem("Q401", message, hint="name parts of it with WITH", span=entry.first.span)
        stack.append(entry)
        states.append(rows[states[-1]][rule.origin])


def _reinterpret_token(row: StateRow, tokens: list[Token], index: int) -> int | None:
    """Return the action for a token that the grammar accepts only as a name or as two words.

    The result is None if there is no such action.
    """
    token = tokens[index]
    if token.type in KEYWORD_PAIRS.values():
        parts = split_pair(token)
        if resolve_terminal(row, parts[0]):
            tokens[index : index + 1] = parts
            token = parts[0]
    if token_type := resolve_terminal(row, token):
        token.type = token_type
        return row[token_type]
    return None


def _reduce(rule: Any, parts: list[_StackEntry]) -> _StackEntry:
    """Reduce the top of the stack by a rule."""
    values: list[Any] = []
    depth = 0
    for part in parts:
        if part.depth > depth:
            depth = part.depth
    for index in rule.arguments:
        value = parts[index].value
        if rule.flattens and type(value) is _ListItems:
            values += value
        else:
            values.append(value)
    first, last = parts[0].first, parts[-1].last
    if rule.is_repetition:
        return _StackEntry(_ListItems(values), first, last, depth)
    if not rule.action:
        return _StackEntry(values[0], first, last, depth)
    span = Span(first.line, first.column, last.start + len(last.text) - first.start, first.start)
    node = ACTIONS[rule.action](values, span)
    if isinstance(node, ast.SyntaxNode) and not (values and node is values[0]):
        depth += 1
    return _StackEntry(node, first, last, depth)


class _ListItems(list[Any]):
    """The members that a repetition rule has collected."""
