"""The actions of verbs: MemQL's own, and those of Cypher."""

from memql.errors import Span
from memql.syntax import ast
from memql.syntax.actions.rule import (
    ACTIONS,
    Role,
    RuleResult,
    action,
    has_token,
    register_roles,
    syntax_error,
)

register_roles("because")
ACTIONS["from"] = lambda parts, span: Role("from", (tuple(parts), span))
ACTIONS["valid"] = lambda parts, span: Role("valid", (parts[0], parts[1] if len(parts) > 1 else None))
_DETAIL_KEYWORDS = {"from": "FROM", "because": "BECAUSE", "valid": "VALID"}


def _details(parts: list[RuleResult], span: Span, verb: str, *, sources: bool = False) -> ast.Details:
    """Return the details after a verb, each at most once and in any order."""
    details: dict[str, RuleResult] = {}
    for part in parts:
        if isinstance(part, Role) and part.role in _DETAIL_KEYWORDS:
            if part.role in details:
                raise syntax_error("Q006", f"{_DETAIL_KEYWORDS[part.role]} is given twice", "remove one of them", span)
            details[part.role] = part.value
    source_expressions, source_span = details.get("from", ((), span))
    if source_expressions and not sources:
        hint = "only REMEMBER has sources, for the items that it creates"
        raise syntax_error("Q006", f"{verb} cannot have a FROM", hint, source_span)
    valid_from, valid_to = details.get("valid", (None, None))
    return ast.Details(source_expressions, details.get("because"), valid_from, valid_to, span=span)


def _paths(parts: list[RuleResult]) -> tuple[ast.PathPattern, ...]:
    return tuple(part for part in parts if isinstance(part, ast.PathPattern))


def _settings(parts: list[RuleResult]) -> tuple[ast.Setting, ...]:
    return tuple(part for part in parts if isinstance(part, ast.Setting))


@action()
def remember(parts: list[RuleResult], span: Span) -> RuleResult:
    return ast.Remember(_paths(parts), _details(parts, span, "REMEMBER", sources=True), span=span)


@action()
def correct(parts: list[RuleResult], span: Span) -> RuleResult:
    details = _details(parts, span, "CORRECT")
    if not _settings(parts) and details.valid_from is None:
        raise syntax_error("Q006", "CORRECT changes nothing", "such as CORRECT m SET m.text = $text", span)
    return ast.Correct(parts[0], _settings(parts), details, span=span)


@action()
def supersede(parts: list[RuleResult], span: Span) -> RuleResult:
    return ast.Supersede(parts[0], parts[1], _details(parts, span, "SUPERSEDE"), span=span)


@action()
def link(parts: list[RuleResult], span: Span) -> RuleResult:
    return ast.Link(_paths(parts), _details(parts, span, "LINK"), span=span)


@action()
def forget(parts: list[RuleResult], span: Span) -> RuleResult:
    variables = tuple(part for part in parts if isinstance(part, ast.Name))
    return ast.Forget(variables, _details(parts, span, "FORGET"), span=span)


ACTIONS["set_value"] = lambda parts, span: ast.Setting(parts[0], parts[1], span=span)
ACTIONS["set_more"] = lambda parts, span: ast.Setting(parts[0], parts[1], True, span=span)
ACTIONS["set_labels"] = lambda parts, span: ast.Setting(parts[0], labels=parts[1], span=span)
ACTIONS["target"] = lambda parts, span: parts[0]


# Verbs of Cypher


@action("create")
def create(parts: list[RuleResult], span: Span) -> RuleResult:
    return ast.Create(_paths(parts), span=span)


@action()
def merge(parts: list[RuleResult], span: Span) -> RuleResult:
    actions = tuple(part for part in parts if isinstance(part, ast.MergeAction))
    return ast.Merge(parts[0], actions, span=span)


ACTIONS["on_match"] = lambda parts, span: ast.MergeAction(True, parts[0].settings, span=span)
ACTIONS["on_create"] = lambda parts, span: ast.MergeAction(False, parts[0].settings, span=span)
ACTIONS["set"] = lambda parts, span: ast.Set(_settings(parts), span=span)
ACTIONS["remove"] = lambda parts, span: ast.Remove(_settings(parts), span=span)


@action()
def removed(parts: list[RuleResult], span: Span) -> RuleResult:
    if isinstance(parts[0], ast.Name):
        raise syntax_error("Q006", "REMOVE takes a property or a label", f"REMOVE {parts[0].name[:60]}.property", span)
    return ast.Setting(parts[0], span=span)


@action()
def delete(parts: list[RuleResult], span: Span) -> RuleResult:
    detach = has_token(parts, "DETACH")
    return ast.Delete(tuple(parts[1:] if detach else parts), detach, span=span)


@action()
def foreach(parts: list[RuleResult], span: Span) -> RuleResult:
    return ast.Foreach(parts[0], parts[1], tuple(parts[2:]), span=span)


@action()
def load_csv(parts: list[RuleResult], span: Span) -> RuleResult:
    headers = len(parts) > 2 and isinstance(parts[0], ast.Name) and parts[0].name.upper() == "HEADERS"
    source, alias, *separator = parts[1:] if headers else parts
    return ast.LoadCsv(source, alias, headers, separator[0] if separator else None, span=span)
