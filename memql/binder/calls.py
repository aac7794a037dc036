"""Bind calls: of functions, of aggregates, and of the scores of a SEARCH."""

from memql import ir
from memql.binder.expressions import BINDERS, bind_expression, bind_predicate, is_bare_pattern, new_call
from memql.binder.scope import BindingContext, VariableScope
from memql.binder.type_checker import check_operand
from memql.errors import Span, suggest_name
from memql.functions import AGGREGATES, FUNCTIONS, SCORES, Aggregate, find_aggregate, find_function
from memql.functions.alternatives import ALTERNATIVES
from memql.ir import Expression, visitor
from memql.syntax import ast
from memql.types.expression_types import ANY, FLOAT, INTEGER, MAP, list_of

SCORE_PARTS = dict.fromkeys(("total", "meaning", "words", "graph", "relevance"), FLOAT.as_non_null()) | {
    "parts": list_of(MAP).as_non_null(),
    "rank": INTEGER.as_non_null(),
    "way": MAP,
}
_PATTERN_FUNCTION_HINTS = {
    name.lower(): f"it is a pattern: MATCH p = {name}((a)-[*]-(b))" for name in ("shortestPath", "allShortestPaths")
}


def _bind_call(context: BindingContext, scope: VariableScope, syntax: ast.Call) -> Expression:
    name = syntax.name.lower()
    if name in SCORES:
        return _bind_score(context, scope, syntax, SCORES[name], syntax.span)
    if name in ("size", "count") and len(syntax.arguments) == 1 and is_bare_pattern(syntax.arguments[0]):
        pattern = syntax.arguments[0].span
        hint = f"write COUNT {{ {context.text[pattern.start : pattern.end]} }}"
        context.add_problem("Q006", f"`{syntax.name}` cannot count the matches of a pattern", syntax.span, hint)
        return ir.Constant(None, type=INTEGER, span=syntax.span)
    if (aggregate_function := find_aggregate(name)) is not None:
        return _bind_aggregate(context, scope, syntax, aggregate_function)
    if name == "exists" and len(syntax.arguments) == 1 and is_bare_pattern(syntax.arguments[0]):
        return bind_predicate(context, scope, syntax.arguments[0])
    arguments = tuple(bind_expression(context, scope, each) for each in syntax.arguments)
    function = find_function(name)
    if function is None:
        span = Span(syntax.span.line, syntax.span.column, len(syntax.name), syntax.span.start)
        context.add_problem("Q106", f"unknown function `{syntax.name}`", span, _alternative(syntax.name))
        return ir.Constant(None, type=ANY, span=syntax.span)
    if syntax.distinct:
        context.add_problem("Q301", f"`{function.name}` takes no DISTINCT", syntax.span, "only aggregates do")
    return new_call(context, function, arguments, syntax.span)


def _alternative(name: str) -> str:
    """Return the hint for an unknown function. Those of APOC often exist without their prefix."""
    lower_name = name.lower().removeprefix("apoc.")
    last_part = lower_name.rpartition(".")[2]
    if hint := _PATTERN_FUNCTION_HINTS.get(lower_name):
        return hint
    if alternative := ALTERNATIVES.get(lower_name) or ALTERNATIVES.get(last_part):
        return f"instead: {alternative}"
    if last_part != lower_name and (function := find_function(last_part)):
        return f"did you mean `{function.name}`?"
    names = [each.name for each in FUNCTIONS.values()] + [each.name for each in AGGREGATES.values()] + [*SCORES]
    return suggest_name(lower_name if lower_name != name.lower() else name, names)


def _bind_score(context: BindingContext, scope: VariableScope, syntax: ast.Call, part: str, span: Span) -> Expression:
    """Bind the score of a variable bound by SEARCH: the total, or that of one signal."""
    argument = syntax.arguments[0] if len(syntax.arguments) == 1 else None
    if not isinstance(argument, ast.Name):
        context.add_problem("Q206", f"`{syntax.name}` needs the variable of a SEARCH", span, f"{syntax.name}(m)")
        return ir.Constant(None, type=FLOAT, span=span)
    variable = context.resolve_variable(argument, scope)
    score = scope.scores.get(variable)
    if part not in SCORE_PARTS:
        hint = suggest_name(part, SCORE_PARTS) or f"one of {', '.join(SCORE_PARTS)}"
        context.add_problem("Q102", f"a score has no part `{part}`", span, hint)
        return ir.Constant(None, type=FLOAT, span=span)
    if score is None:
        if variable.number >= 0:
            hint = f"SEARCH {argument.name}:Memory SIMILAR TO … before it"
            context.add_problem("Q306", f"`{argument.name}` has no score: no SEARCH bound it", argument.span, hint)
        return ir.Constant(None, type=FLOAT, span=span)
    return ir.Property(ir.local(score, span), part, type=SCORE_PARTS[part], span=span)


def _bind_aggregate(context: BindingContext, scope: VariableScope, syntax: ast.Call, function: Aggregate) -> Expression:
    if not context.aggregates_allowed:
        message = f"`{function.name}` is an aggregate, which is not allowed here"
        context.add_problem("Q301", message, syntax.span, "compute it in a WITH first, then use its alias")
    expected = 2 if function.second_type else 1
    if len(syntax.arguments) != expected:
        message = f"`{function.name}` takes {expected} argument{'s' * (expected > 1)}, not {len(syntax.arguments)}"
        context.add_problem("Q206", message, syntax.span, function.signature())
        return ir.Constant(None, type=ANY, span=syntax.span)
    with context.allow_aggregates(False):
        operand, *further_operands = (bind_expression(context, scope, argument) for argument in syntax.arguments)
    check_operand(context, function.name, operand, function.parameter_type)
    for call in visitor.subexpressions(operand):
        if isinstance(call, ir.Call) and (called := FUNCTIONS.get(call.function.lower())) and called.is_random:
            message = f"`{function.name}` cannot aggregate the result of `{called.name}`, which differs in each call"
            hint = f"compute it for each row first: WITH {called.name}() AS x, then {function.name}(x)"
            context.add_problem("Q206", message, call.span, hint)
    for further_operand in further_operands:
        check_operand(context, function.name, further_operand, function.second_type)
    value_type, second = function.infer_type(operand.type), further_operands[0] if further_operands else None
    return ir.AggregateCall(function.name, operand, syntax.distinct, second, type=value_type, span=syntax.span)


def _bind_count_all(context: BindingContext, scope: VariableScope, syntax: ast.CountAll) -> Expression:
    if not context.aggregates_allowed:
        message = "`count(*)` is an aggregate, which is not allowed here"
        context.add_problem("Q301", message, syntax.span, "compute it first, WITH count(*) AS n, then use n")
    return ir.AggregateCall("count", None, False, type=INTEGER.as_non_null(), span=syntax.span)


def _bind_property(context: BindingContext, scope: VariableScope, syntax: ast.Property) -> Expression:
    """Bind a property. `score(m).rank` is a part of a score."""
    operand = syntax.operand
    if isinstance(operand, ast.Call) and operand.name.lower() == "score":
        return _bind_score(context, scope, operand, syntax.name, syntax.span)
    return BIND_PROPERTY(context, scope, syntax)


BIND_PROPERTY = BINDERS[ast.Property]
BINDERS[ast.Property] = _bind_property
BINDERS[ast.Call] = _bind_call
BINDERS[ast.CountAll] = _bind_count_all
