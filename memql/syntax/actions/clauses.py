"""The actions of clauses and queries."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Literal

from memql.errors import Span
from memql.syntax import ast
from memql.syntax.actions.rule import (
    ACTIONS,
    Action,
    Role,
    RuleResult,
    WhereClause,
    action,
    find_part,
    has_token,
    labels_of,
    register_roles,
    role_value,
    syntax_error,
    where_condition,
)
from memql.syntax.lexer import Token


@action()
def statement(parts: list[RuleResult], span: Span) -> RuleResult:
    query = parts[-1]
    prefix = find_part(parts, Role)
    return ast.Statement(query, *(prefix.value if prefix else ()), span=span)


@action()
def explain(parts: list[RuleResult], span: Span) -> RuleResult:
    stage = parts[0].text.upper() if parts else ""
    if stage not in ("", "AST", "BOUND", "PLAN"):
        hint = "EXPLAIN shows the plan, EXPLAIN AST and EXPLAIN BOUND show the stages before it"
        raise syntax_error("Q001", f"unknown stage `{parts[0].text}`", hint, parts[0].span)
    return Role("prefix", ("explain", stage))


@action()
def explain_live(parts: list[RuleResult], span: Span) -> RuleResult:
    return Role("prefix", ("explain", "LIVE"))


@action()
def live(parts: list[RuleResult], span: Span) -> RuleResult:
    return Role("prefix", ("live", ""))


@action()
def profile(parts: list[RuleResult], span: Span) -> RuleResult:
    return Role("prefix", ("profile", ""))


@action()
def query(parts: list[RuleResult], span: Span) -> RuleResult:
    union_all = tuple(part.value for part in parts if isinstance(part, Role) and part.role == "union")
    query_parts = tuple(part for part in parts if isinstance(part, ast.Part))
    return ast.Query(query_parts, union_all, find_part(parts, ast.ReadTimes), span=span)


@action()
def times(parts: list[RuleResult], span: Span) -> RuleResult:
    """Combine time clauses. Each may occur once, and VALID AT excludes VALID DURING."""
    combined: ast.ReadTimes = parts[0]
    for time in parts[1:]:
        values = {field_name: getattr(time, field_name) for field_name in _TIME_CLAUSES if getattr(time, field_name)}
        field_name = next(iter(values))
        if getattr(combined, field_name):
            raise syntax_error("Q006", f"{_TIME_CLAUSES[field_name]} is given twice", "remove one of them", time.span)
        if field_name in _VALID_TIME_FIELDS and any(
            getattr(combined, other_field) for other_field in _VALID_TIME_FIELDS
        ):
            hint = "VALID AT reads what is true at one moment, VALID DURING what is true at any moment of a period"
            raise syntax_error("Q006", "VALID AT and VALID DURING cannot be combined", hint, time.span)
        combined = replace(combined, **values, until=time.until or combined.until)
    return replace(combined, span=span)


_TIME_CLAUSES = {"as_of": "AS OF", "valid_at": "VALID AT", "during": "VALID DURING", "history": "WITH HISTORY"}
_VALID_TIME_FIELDS = ("valid_at", "during")
ACTIONS["as_of"] = lambda parts, span: ast.ReadTimes(as_of=parts[0], span=span)
ACTIONS["valid_at"] = lambda parts, span: ast.ReadTimes(valid_at=parts[0], span=span)
ACTIONS["during"] = lambda parts, span: ast.ReadTimes(during=parts[0], until=parts[1] if parts[1:] else None, span=span)
ACTIONS["history"] = lambda parts, span: ast.ReadTimes(history=True, span=span)
register_roles("weight", "within", "skip", "limit", "score", "otherwise")
ACTIONS["union_distinct"] = lambda parts, span: Role("union", False)
ACTIONS["union_all"] = lambda parts, span: Role("union", True)
ACTIONS["star"] = lambda parts, span: Role("star", span)


@action()
def part(parts: list[RuleResult], span: Span) -> RuleResult:
    return ast.Part(tuple(parts), span=span)


# Clauses


@action()
def match(parts: list[RuleResult], span: Span) -> RuleResult:
    paths = tuple(part for part in parts if isinstance(part, ast.PathPattern))
    is_optional = has_token(parts, "OPTIONAL")
    message = role_value(parts, "otherwise")
    if is_optional and message is not None:
        raise syntax_error("Q006", "OPTIONAL MATCH never refuses", "leave out OPTIONAL, or the ELSE", message.span)
    return ast.Match(paths, where_condition(parts), is_optional, find_part(parts, ast.ReadTimes), message, span=span)


ACTIONS["where"] = lambda parts, span: WhereClause(parts[0])


@action()
def unwind(parts: list[RuleResult], span: Span) -> RuleResult:
    return ast.Unwind(parts[0], parts[1], span=span)


@action("with")
def with_(parts: list[RuleResult], span: Span) -> RuleResult:
    return ast.With(parts[0], where_condition(parts), span=span)


@action()
def require(parts: list[RuleResult], span: Span) -> RuleResult:
    return ast.Require(parts[0], parts[-1], has_token(parts, "ACROSS_USERS"), span=span)


@action("return")
def return_(parts: list[RuleResult], span: Span) -> RuleResult:
    return ast.Return(parts[0], span=span)


@action()
def projection(parts: list[RuleResult], span: Span) -> RuleResult:
    stars = [part for part in parts if isinstance(part, Role) and part.role == "star"]
    misplaced = stars[0] if stars and not _first_is_star(parts) else stars[1] if len(stars) > 1 else None
    if misplaced:
        raise syntax_error(
            "Q006", "`*` must come first, and only once", "write `*`, then further columns", misplaced.value
        )
    return ast.Projection(
        tuple(part for part in parts if isinstance(part, ast.ProjectionItem)),
        bool(stars),
        has_token(parts, "DISTINCT"),
        role_value(parts, "order") or (),
        role_value(parts, "skip"),
        role_value(parts, "limit"),
        span=span,
    )


def _first_is_star(parts: Sequence[RuleResult]) -> bool:
    first = next(part for part in parts if not isinstance(part, Token))
    return isinstance(first, Role) and first.role == "star"


@action()
def item(parts: list[RuleResult], span: Span) -> RuleResult:
    return ast.ProjectionItem(parts[0], parts[1] if len(parts) > 1 else None, span=span)


ACTIONS["order"] = lambda parts, span: Role("order", tuple(parts))


@action()
def sort(parts: list[RuleResult], span: Span) -> RuleResult:
    nulls: Literal["", "first", "last"] = ""
    if has_token(parts, "NULLS_FIRST"):
        nulls = "first"
    elif has_token(parts, "NULLS_LAST"):
        nulls = "last"
    return ast.Sort(parts[0], has_token(parts, "DESC"), nulls, span=span)


@action()
def search(parts: list[RuleResult], span: Span) -> RuleResult:
    return ast.Search(
        parts[0], labels_of(parts), _signals(parts[1:]), find_part(parts, ast.Fusion), where_condition(parts),
        role_value(parts, "limit"), role_value(parts, "score"), find_part(parts, ast.ReadTimes), span=span,
    )  # fmt: skip


def _signals(parts: Sequence[RuleResult]) -> tuple[ast.SearchSignal, ...]:
    """Return the signals of a search. Further names after ON, and the weight after those, are separate parts that
    follow their signal."""
    signals: list[ast.SearchSignal] = []
    for part in parts:
        match part:
            case ast.SearchSignal():
                signals.append(part)
            case ast.Name():
                signals[-1] = replace(
                    signals[-1], properties=(*signals[-1].properties, part), span=signals[-1].span.through(part.span)
                )
            case Role(role="weight", value=weight):
                signals[-1] = replace(signals[-1], weight=weight, span=signals[-1].span.through(weight.span))
    return tuple(signals)


def _signal_action(method: Literal["meaning", "words", "graph"]) -> Action:
    def create_signal(parts: list[RuleResult], span: Span) -> RuleResult:
        properties = tuple(part for part in parts[1:] if isinstance(part, ast.Name))
        return ast.SearchSignal(
            method, parts[0], role_value(parts, "weight"), properties, role_value(parts, "within"), span=span
        )

    return create_signal


ACTIONS.update(similar=_signal_action("meaning"), matches=_signal_action("words"), near=_signal_action("graph"))


@action()
def fuse(parts: list[RuleResult], span: Span) -> RuleResult:
    return ast.Fusion(parts[0], find_part(parts, ast.MapLiteral), span=span)
