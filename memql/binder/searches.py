"""Bind SEARCH: its signals, the searched kinds, the filter of the candidates, and the variables for the scores."""

import math
from dataclasses import replace

from memql import ir
from memql.binder.constants import bind_constant
from memql.binder.expressions import bind_condition, bind_expression
from memql.binder.names import check_labels, check_not_past, describe_kinds, matching_kinds
from memql.binder.outer_variables import resolve_searched_name
from memql.binder.read_times import bind_times, clause_time
from memql.binder.scope import BindingContext, VariableScope
from memql.binder.type_checker import check_operand, describe_type
from memql.catalog.kinds import SEARCHABLE_TYPES, Kind
from memql.errors import suggest_name
from memql.ir import Expression, Variable, visitor
from memql.syntax import ast
from memql.syntax.printer import SIGNAL_KEYWORDS
from memql.types.expression_types import BOOLEAN, FLOAT, MAP, Type
from memql.types.graph_values import NODE_PROPERTIES

_QUERY_TYPES = {"meaning": "string|list|node", "words": "string", "graph": "node|list"}
"""The types that each signal accepts as its query."""
_FUSION_OPTIONS = {"zsum": "", "rrf": "k", "linear": "normalize"}
"""The fusion methods, and the option of each."""
_BOOSTS = ("importance", "recency", "use", "hop")
"""Options of every method: the weights of boosts that don't depend on the query."""
ZERO_WEIGHT_HINT = "a signal of weight 0 only reports its scores and finds no items; use WHERE to exclude items"
NORMALIZATIONS = ("minmax", "zscore", "none")
"""The values of `normalize`: how FUSE linear brings scores to one scale."""


def bind_search(context: BindingContext, scope: VariableScope, clause: ast.Search) -> tuple[ir.Search, VariableScope]:
    with context.at_time(bind_times(context, clause.times)):
        return _bind_search(context, scope, clause)


def _bind_search(context: BindingContext, scope: VariableScope, clause: ast.Search) -> tuple[ir.Search, VariableScope]:
    if clause.labels is not None:
        check_labels(context, clause.labels)
    scope = resolve_searched_name(context, scope, clause)
    existing = scope.variables.get(clause.variable.name)
    if existing is not None and existing.type.name not in ("node", "any"):
        message = f"`{existing.name}` is {describe_type(existing.type)}, and cannot be searched"
        context.add_problem("Q108", message, clause.variable.span, "SEARCH ranks nodes")
    if existing is not None and clause.times is not None:
        hint = f"name the time where `{existing.name}` is bound, or use another variable"
        context.add_problem(
            "Q317", f"`{existing.name}` is already bound, and its time cannot change", clause.times.span, hint
        )
    value_type = Type(
        "node", nullable=False, kinds=matching_kinds(context, clause.labels), is_historical=context.reads_past
    )
    value_type = replace(value_type, may_be_plain=context.may_be_plain(value_type))
    variable = existing or context.create_variable(clause.variable.name, value_type)
    signals = tuple(_bind_signal(context, scope, signal, variable) for signal in clause.signals)
    inner_scope = scope.with_variables(variable)
    conditions: list[Expression] = []
    if clause.labels is not None:
        operand = ir.local(variable, clause.labels.span)
        conditions.append(ir.LabelTest(operand, clause.labels, type=BOOLEAN, span=clause.labels.span))
    if clause.where is not None:
        conditions += visitor.conjuncts(bind_condition(context, inner_scope, clause.where))
    limit = bind_constant(context, "LIMIT", clause.limit) if clause.limit is not None else None
    if limit is not None:
        check_operand(context, "LIMIT", limit, "integer")
    score = context.create_variable(f"score({variable.name})", MAP.as_non_null())
    total = (
        context.declare_variable(inner_scope, clause.score, FLOAT.as_non_null()) if clause.score is not None else None
    )
    new_scope = inner_scope.with_score(variable, score)
    new_scope = new_scope.with_variables(total) if total else new_scope
    fusion = _bind_fusion(context, clause.fusion, variable) if clause.fusion is not None else ir.Fusion()
    search = ir.Search(
        variable, existing is not None, signals, fusion, tuple(conditions), limit, score, total, clause_time(context)
    )
    return search, new_scope


# Signals


def _bind_signal(
    context: BindingContext, scope: VariableScope, signal: ast.SearchSignal, variable: Variable
) -> ir.SearchSignal:
    clause_name = SIGNAL_KEYWORDS[signal.method]
    query = bind_expression(context, scope, signal.query)
    check_operand(context, clause_name, query, _QUERY_TYPES[signal.method])
    if signal.method == "meaning":
        _check_vector(context, query)
    if variable in visitor.free_variables(query):
        context.add_problem(
            "Q308",
            f"{clause_name} cannot depend on `{variable.name}`, which it ranks",
            signal.query.span,
            "use a string, a parameter, or a variable bound before",
        )
    weight = bind_constant(context, "WEIGHT", signal.weight) if signal.weight is not None else None
    if weight is not None:
        _check_weight(context, weight, "WEIGHT", ZERO_WEIGHT_HINT)
    max_distance = bind_constant(context, "WITHIN", signal.max_distance) if signal.max_distance is not None else None
    if max_distance is not None:
        check_operand(context, "WITHIN", max_distance, "integer")
        if isinstance(max_distance, ir.Constant) and isinstance(max_distance.value, int) and max_distance.value < 1:
            context.add_problem("Q201", "WITHIN takes a number of relations, at least 1", max_distance.span)
    return ir.SearchSignal(signal.method, query, weight, _bind_properties(context, signal, variable), max_distance)


def _check_weight(context: BindingContext, weight: Expression, name: str, hint: str) -> None:
    check_operand(context, name, weight, "number")
    value = weight.value if isinstance(weight, ir.Constant) else None
    negative = isinstance(weight, ir.Call) and weight.function == "negative"
    finite = not isinstance(value, float) or math.isfinite(value)
    if negative or not finite or (isinstance(value, int | float) and value < 0):
        context.add_problem("Q201", f"{name} takes a finite number that is not negative", weight.span, hint)


def _check_vector(context: BindingContext, query: Expression) -> None:
    """Check a vector that is written as a list. Its length is checked later, against the tenant's embedding model."""
    if query.type.name != "list":
        return
    member = query.type.member
    if isinstance(query, ir.ListLiteral) and not query.members:
        context.add_problem(
            "Q201", "a vector cannot be empty", query.span, "SIMILAR TO takes a string, a vector or a node"
        )
    elif member is not None and member.name not in ("any", "integer", "float", "null"):
        message = f"SIMILAR TO takes a vector, which is a list of numbers, not a list of {member.name}s"
        context.add_problem(
            "Q201", message, query.span, "for several texts use several signals: SIMILAR TO …, SIMILAR TO …"
        )


def _bind_properties(context: BindingContext, signal: ast.SearchSignal, variable: Variable) -> tuple[str, ...] | None:
    """Return the properties named after ON, or None for the text of each kind."""
    if not signal.properties:
        return None
    kind_names = variable.type.kinds
    kinds = [kind for kind in context.catalog.kinds.values() if kind_names is None or kind.name in kind_names]
    text_properties = {kind.text_property for kind in kinds if kind.text_property in kind.properties}
    searchable = sorted(
        {name for kind in kinds for name in _word_properties(kind)}
        | text_properties
        | context.plain_properties(variable.type)
    )
    if signal.method == "meaning":
        for name in signal.properties:
            if name.name not in text_properties:
                hint = f"leave ON out, or search it for words: MATCHES … ON {name.name}"
                embedded = " or ".join(f"`{name}`" for name in sorted(text_properties))
                message = f"`{name.name}` has no embedding, only the text of an item has: {embedded}"
                context.add_problem("Q209", message, name.span, hint)
        return None
    declared = {name for kind in kinds for name in kind.properties} | NODE_PROPERTIES
    for name in signal.properties:
        if name.name in searchable:
            continue
        if name.name in declared:
            candidates = f"searchable properties: {', '.join(searchable[:12])}"
            context.add_problem("Q209", f"`{name.name}` cannot be searched for words", name.span, candidates)
        else:
            owner = describe_kinds(Type("node", kinds=kind_names))
            hint = suggest_name(name.name, searchable) or f"searchable properties: {', '.join(searchable[:12])}"
            context.add_unknown_name(
                "Q102",
                f"property `{name.name}` on {owner}",
                name.name,
                name.span,
                searchable,
                hint,
                allows_plain=kind_names is None,
            )
    return tuple(dict.fromkeys(name.name for name in signal.properties))


def _word_properties(kind: Kind) -> list[str]:
    """Return the names of the properties that contain words."""
    return [declaration.name for declaration in kind.properties.values() if declaration.type in SEARCHABLE_TYPES]


# Fusion


def _bind_fusion(context: BindingContext, fuse: ast.Fusion, variable: Variable) -> ir.Fusion:
    method = fuse.method.name.lower()
    if method not in _FUSION_OPTIONS:
        hint = suggest_name(fuse.method.name, _FUSION_OPTIONS) or f"one of {', '.join(_FUSION_OPTIONS)}"
        context.add_problem("Q109", f"unknown fusion method `{fuse.method.name}`", fuse.method.span, hint)
        return ir.Fusion()
    option: Expression | None = None
    boosts: dict[str, Expression] = {}
    for name, syntax in fuse.options.entries if fuse.options else ():
        value = bind_constant(context, f"the option `{name}`", syntax)
        if name in _BOOSTS:
            _check_weight(context, value, f"`{name}`", "0 turns it off")
            if name == "use":
                check_not_past(context, variable.type, name, syntax.span)
            boosts[name] = value
            continue
        if name != _FUSION_OPTIONS[method]:
            names = [*filter(None, [_FUSION_OPTIONS[method]]), *_BOOSTS]
            hint = suggest_name(name, names) or f"its options are {', '.join(f'`{each}`' for each in names)}"
            context.add_problem("Q109", f"FUSE {method} has no option `{name}`", syntax.span, hint)
            continue
        option = value
        (_check_k if name == "k" else _check_normalize)(context, value)
    return ir.Fusion(method, option, tuple(boosts.items()))  # type: ignore[arg-type]


def _check_k(context: BindingContext, k: Expression) -> None:
    check_operand(context, "k", k, "number")
    value = k.value if isinstance(k, ir.Constant) else 1
    negative = isinstance(k, ir.Call) and k.function == "negative"
    if negative or (isinstance(value, int | float) and not 0 < value < math.inf):
        context.add_problem("Q201", "`k` must be greater than 0", k.span, "the usual value is 60")


def _check_normalize(context: BindingContext, normalize: Expression) -> None:
    check_operand(context, "normalize", normalize, "string")
    value = normalize.value if isinstance(normalize, ir.Constant) else None
    if isinstance(value, str) and value not in NORMALIZATIONS:
        hint = suggest_name(value, NORMALIZATIONS) or f"one of {', '.join(map(repr, NORMALIZATIONS))}"
        context.add_problem("Q109", f"unknown normalization `{value}`", normalize.span, hint)
