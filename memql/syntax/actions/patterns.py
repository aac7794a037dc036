"""The actions of patterns: nodes, relations, groups, path selectors and labels."""

import re
from dataclasses import replace
from typing import Literal

from memql.errors import Span
from memql.syntax import ast
from memql.syntax.actions.expressions import create_call, parse_integer
from memql.syntax.actions.rule import (
    ACTIONS,
    Action,
    Role,
    RuleResult,
    action,
    find_part,
    has_token,
    labels_of,
    properties_of,
    role_value,
    syntax_error,
    where_condition,
)
from memql.syntax.lexer import Token


@action()
def path(parts: list[RuleResult], span: Span) -> RuleResult:
    return replace(parts[-1], variable=parts[0], span=span) if len(parts) > 1 else parts[0]


_SHORTEST: dict[str, Literal["one", "all"]] = {"shortestpath": "one", "allshortestpaths": "all"}


@action()
def shortest(parts: list[RuleResult], span: Span) -> RuleResult:
    """`shortestPath((a)-[*]-(b))` as a pattern."""
    function_name, path_pattern = parts
    selection = _SHORTEST.get(function_name.name.lower())
    if selection is None:
        raise syntax_error(
            "Q006",
            f"`{function_name.name[:60]}` is not a pattern",
            "a pattern starts with a node: (a)",
            function_name.span,
        )
    relation = path_pattern.relations[0] if len(path_pattern.relations) == 1 else None
    hops = relation.repetition or ast.Repetition(1, 1) if isinstance(relation, ast.RelationPattern) else None
    if not isinstance(relation, ast.RelationPattern) or hops is None or hops.minimum > 1:
        hint = f"{function_name.name}((a)-[:KIND*..5]->(b))"
        message = f"`{function_name.name}` takes two nodes and a relation between them, with a minimum length of 0 or 1"
        raise syntax_error("Q006", message, hint, span)
    return replace(
        path_pattern, relations=(replace(relation, repetition=replace(hops, shortest=selection)),), span=span
    )


@action()
def call(parts: list[RuleResult], span: Span) -> RuleResult:
    """A call. `shortestPath((a)-[*]-(b))` is parsed as one, but is a path."""
    name, arguments = parts
    single_argument = arguments.value[0] if arguments.role == "plain" and len(arguments.value) == 1 else None
    if (
        name.name.lower() not in _SHORTEST
        or not isinstance(single_argument, ast.PatternSubquery)
        or not single_argument.bare
    ):
        return create_call(name.name, arguments, span)
    return ast.PathValue(shortest([name, single_argument.paths[0]], span), span=span)


@action()
def chain(parts: list[RuleResult], span: Span) -> RuleResult:
    """Nodes with a relation or group between them. A node next to a group may be omitted."""
    nodes: list[ast.NodePattern] = []
    steps: list[ast.RelationPattern | ast.GroupPattern] = []
    for part in parts:
        if not isinstance(part, ast.NodePattern):
            if len(nodes) == len(steps):
                nodes.append(ast.NodePattern(span=part.span))
            steps.append(part)
        elif len(nodes) > len(steps):
            raise syntax_error(
                "Q006", "a relation is missing between these nodes", "connect them: (a)-->(b)", part.span
            )
        else:
            nodes.append(part)
    if len(nodes) == len(steps):
        nodes.append(ast.NodePattern(span=steps[-1].span))
    return ast.PathPattern(tuple(nodes), tuple(steps), span=span)


@action()
def group(parts: list[RuleResult], span: Span) -> RuleResult:
    path_pattern, hops = parts[0], find_part(parts, ast.Repetition)
    if hops is None:
        raise syntax_error("Q006", "a group needs a quantifier", "write {1,3}, + or * after it", span)
    if not path_pattern.relations:
        raise syntax_error("Q006", "a single node cannot be repeated", "repeat a relation: ((a)-->(b)){1,3}", span)
    if hops.maximum is not None and hops.maximum < 1:
        raise syntax_error("Q006", "the maximum of a quantifier must be at least 1", "such as {0,3}", hops.span)
    return ast.GroupPattern(path_pattern, replace(hops, star=False), where_condition(parts), span=span)


@action()
def selected(parts: list[RuleResult], span: Span) -> RuleResult:
    return replace(parts[1], selector=parts[0], span=span)


def _selector_action(method: Literal["all", "any", "shortest", "lengths"]) -> Action:
    def create_selector(parts: list[RuleResult], span: Span) -> RuleResult:
        number = find_part(parts, Token)
        count = 1 if number is None else parse_integer(number)
        if not 0 < count <= MAX_PATHS:
            message = f"a path selector takes from 1 to {MAX_PATHS:,} paths"
            raise syntax_error("Q006", message, "leave it out to get all paths", span)
        return ast.Selector(method, count, role_value(parts, "mode") == "acyclic", span=span)

    return create_selector


MAX_PATHS = 1_000
"""Maximum number of paths for each pair of nodes that a selector may request."""
ACTIONS["any_paths"] = _selector_action("any")
ACTIONS["any_shortest"] = _selector_action("shortest")
ACTIONS["all_shortest"] = _selector_action("lengths")
ACTIONS["shortest_paths"] = _selector_action("shortest")
ACTIONS["shortest_lengths"] = _selector_action("lengths")
ACTIONS["all_paths"] = _selector_action("all")
ACTIONS["trail"] = lambda parts, span: Role("mode", "trail")
ACTIONS["acyclic"] = lambda parts, span: Role("mode", "acyclic")


@action()
def pattern(parts: list[RuleResult], span: Span) -> RuleResult:
    return ast.PatternSubquery("exists", (chain(parts, span),), bare=True, span=span)


@action()
def node(parts: list[RuleResult], span: Span) -> RuleResult:
    return ast.NodePattern(
        find_part(parts, ast.Name), labels_of(parts), properties_of(parts), where_condition(parts), span=span
    )


@action()
def details(parts: list[RuleResult], span: Span) -> RuleResult:
    return ast.RelationPattern(
        "any", find_part(parts, ast.Name), labels_of(parts), find_part(parts, ast.Repetition),
        properties_of(parts), where_condition(parts), span=span,
    )  # fmt: skip


def _create_relation(direction: ast.Direction, parts: list[RuleResult], span: Span) -> ast.RelationPattern:
    described_relation = find_part(parts, ast.RelationPattern) or ast.RelationPattern("any")
    quantifier = find_part(parts, ast.Repetition)
    if quantifier and described_relation.repetition:
        raise syntax_error("Q006", "the length of the path is given twice", "remove one of them", quantifier.span)
    hops = replace(quantifier, star=False) if quantifier else described_relation.repetition
    return replace(described_relation, direction=direction, repetition=hops, span=span)


ACTIONS["relation_out"] = lambda parts, span: _create_relation("out", parts, span)
ACTIONS["relation_in"] = lambda parts, span: _create_relation("in", parts, span)
ACTIONS["relation_any"] = lambda parts, span: _create_relation("any", parts, span)


ACTIONS["hops_free"] = lambda parts, span: ast.Repetition(1, None, span=span)
ACTIONS["hops_zero"] = lambda parts, span: ast.Repetition(0, None, span=span)
ACTIONS["hops_exactly"] = lambda parts, span: ast.Repetition(
    parse_integer(parts[0]), parse_integer(parts[0]), span=span
)
ACTIONS["hops_between"] = lambda parts, span: ast.Repetition(
    parse_integer(parts[0]), parse_integer(parts[1]), span=span
)
ACTIONS["hops_from"] = lambda parts, span: ast.Repetition(parse_integer(parts[0]), None, span=span)


@action()
def hops_to(parts: list[RuleResult], span: Span) -> RuleResult:
    """A maximum without a minimum: `*..3` starts at 1, `{,3}` at 0."""
    braced = parts[0].end < span.end
    return ast.Repetition(0 if braced else 1, parse_integer(parts[0]), span=span)


@action()
def labels(parts: list[RuleResult], span: Span) -> RuleResult:
    return parts[0] if len(parts) == 1 else ast.LabelOperation("&", tuple(parts), span=span)


ACTIONS["label"] = lambda parts, span: ast.Label(parts[0].name, span=span)
ACTIONS["label_any"] = lambda parts, span: ast.AnyLabel(span=span)
ACTIONS["label_not"] = lambda parts, span: ast.LabelNegation(parts[0], span=span)
ACTIONS["label_or"] = lambda parts, span: ast.LabelOperation("|", tuple(parts), span=span)
ACTIONS["label_and"] = lambda parts, span: ast.LabelOperation("&", tuple(parts), span=span)


@action()
def subpattern(parts: list[RuleResult], span: Span) -> RuleResult:
    paths = tuple(part for part in parts if isinstance(part, ast.PathPattern))
    return ast.PatternSubquery(
        "exists", paths, where_condition(parts), times=find_part(parts, ast.ReadTimes), span=span
    )


@action()
def nested(parts: list[RuleResult], span: Span) -> RuleResult:
    """The query of a subquery in braces."""
    alls = tuple(part.value for part in parts if isinstance(part, Role))
    return ast.Query(tuple(part for part in parts if isinstance(part, ast.Part)), alls, span=span)


def _create_subquery(
    operation: Literal["exists", "count"], content: ast.PatternSubquery | ast.Query, span: Span
) -> RuleResult:
    """Return an EXISTS or COUNT. A query that is a single MATCH becomes a pattern."""
    if isinstance(content, ast.PatternSubquery):
        return replace(content, operation=operation, span=span)
    match content.parts:
        case [ast.Part(clauses=[ast.Match(optional=False, message=None) as clause])]:
            return ast.PatternSubquery(operation, clause.paths, clause.where, times=clause.times, span=span)
    return ast.Subquery(operation, content, span=span)


ACTIONS["exists"] = lambda parts, span: _create_subquery("exists", parts[0], span)
ACTIONS["count"] = lambda parts, span: _create_subquery("count", parts[0], span)
ACTIONS["collect"] = lambda parts, span: ast.Subquery("collect", parts[0], span=span)
ACTIONS["imports"] = lambda parts, span: Role("imports", tuple(parts))


@action()
def apply(parts: list[RuleResult], span: Span) -> RuleResult:
    imports = role_value(parts, "imports")
    imports_all = bool(imports) and isinstance(imports[0], Role)  # The star.
    query, suffix = parts[-2:] if isinstance(parts[-1], ast.Transactions) else (parts[-1], None)
    is_optional = has_token(parts, "OPTIONAL")
    return ast.Apply(query, () if imports_all else imports, imports_all, is_optional, suffix, span=span)


_TRANSACTION_WORDS = re.compile(r"(?:(?:# )?CONCURRENT )?TRANSACTIONS( OF # ROWS?)?(?: ERROR FAIL)?(?: FINISH)?")


@action()
def transactions(parts: list[RuleResult], span: Span) -> RuleResult:
    """These words are no keywords, so the grammar takes any. IN and ON are not among the parts."""
    words = _TRANSACTION_WORDS.fullmatch(
        " ".join(each.text.upper() if isinstance(each, Token) else "#" for each in parts)
    )
    if not words:
        hint = "write IN TRANSACTIONS, or IN TRANSACTIONS OF 500 ROWS; they stop at the first batch that fails"
        raise syntax_error("Q501", "these options of a subquery are not supported", hint, span)
    numbers = [each for each in parts if not isinstance(each, Token)]
    return ast.Transactions(numbers[-1] if words[1] else None, span=span)
