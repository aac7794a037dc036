"""Conversion of a syntax tree to text in a canonical form. Parsing the text gives the same tree again."""

import re
from collections.abc import Callable, Sequence
from typing import Any

from memql.syntax import ast
from memql.syntax.quoting import (
    PLAIN_NAME,
    labels_text,
    quantifier_text,
    quote_member,
    quote_name,
    quote_string,
    repetition_text,
    selector_text,
)

_PRECEDENCE_LEVELS = {
    "OR": 1, "XOR": 2, "AND": 3, "NOT": 4, "COMPARE": 5, "PREDICATE": 6, "+": 7, "-": 7, "||": 7, "*": 8, "/": 8,
    "%": 8, "^": 9, "UNARY": 10, "POSTFIX": 11, "ATOM": 12,
}  # fmt: skip
"""The precedence of each operator; a higher one binds more tightly."""
SIGNAL_KEYWORDS = {"meaning": "SIMILAR TO", "words": "MATCHES", "graph": "NEAR"}
"""The keywords of each search signal."""


def print_tree(tree: ast.Statement | ast.Query | ast.Clause | ast.Expression) -> str:
    """Convert a statement, query, clause or expression to text."""
    match tree:
        case ast.Statement():
            prefix = " ".join(filter(None, (tree.prefix.upper(), tree.stage)))
            return f"{prefix}\n{print_tree(tree.query)}" if prefix else print_tree(tree.query)
        case ast.Query():
            return _query(tree)
        case _ if isinstance(tree, ast.Clause):
            return _clause(tree)
    return _expression(tree, 0)


def _query(query: ast.Query) -> str:
    return "\n".join(_lines(query))


def _lines(query: ast.Query) -> list[str]:
    lines = [_times(query.times).lstrip()] if query.times else []
    for index, part in enumerate(query.parts):
        if index:
            lines.append("UNION ALL" if query.union_all[index - 1] else "UNION")
        lines += [_clause(clause) for clause in part.clauses]
    return lines


# Clauses


def _clause(clause: ast.Clause) -> str:
    match clause:
        case ast.Match():
            text = f"{'OPTIONAL ' if clause.optional else ''}MATCH {_paths(clause.paths)}"
            otherwise = "" if clause.message is None else f" ELSE {_expression(clause.message, 0)}"
            return f"{text}{_times(clause.times)}{_where(clause.where)}{otherwise}"
        case ast.Unwind():
            return f"UNWIND {_expression(clause.source, 0)} AS {quote_name(clause.variable.name)}"
        case ast.With():
            return f"WITH {_quote_history(_projection(clause.projection))}{_where(clause.where)}"
        case ast.Require():
            across = " ACROSS USERS" if clause.is_across_users else ""
            return f"REQUIRE {_expression(clause.condition, 0)}{across} ELSE {_expression(clause.message, 0)}"
        case ast.Return():
            return f"RETURN {_projection(clause.projection)}"
        case ast.Search():
            return _search(clause)
        case ast.Apply(query=query, imports=imports):
            names = "*" if clause.imports_all else ", ".join(quote_name(each.name) for each in imports or ())
            import_list = f" ({names})" if imports is not None else ""
            suffix = f" {_cypher_clause(clause.transactions)}" if clause.transactions else ""
            return f"{'OPTIONAL ' if clause.optional else ''}CALL{import_list} {_braces(query)}{suffix}"
        case ast.ProcedureCall():
            return _procedure(clause)
        case ast.CreateIndex():
            return _create_index(clause)
        case ast.DropIndex(name=name, is_constraint=is_constraint, if_exists=if_exists):
            suffix = " IF EXISTS" if if_exists else ""
            if clause.definition:
                return f"DROP{_create_index(clause.definition).removeprefix('CREATE')}{suffix}"
            quoted_name = f"`{name}`" if name.upper() in ("FOR", "ON") else quote_member(name)
            return f"DROP {'CONSTRAINT' if is_constraint else 'INDEX'} {quoted_name}{suffix}"
        case _ if isinstance(clause, ast.VERBS):
            return _verb(clause)
    return _cypher_clause(clause)


def _braces(query: ast.Query) -> str:
    return f"{{ {' '.join(_lines(query))} }}"


def _where(condition: ast.Expression | None) -> str:
    return f" WHERE {_expression(condition, 0)}" if condition is not None else ""


def _quote_history(columns: str) -> str:
    """Put a first column named `history` in backquotes, since WITH HISTORY has another meaning."""
    return re.sub(r"^(history)\b(?!\()", r"`\1`", columns, flags=re.IGNORECASE)


def _times(times: ast.ReadTimes | None) -> str:
    if times is None:
        return ""
    text = f" AS OF {_expression(times.as_of, 0)}" if times.as_of is not None else ""
    text += f" VALID AT {_expression(times.valid_at, 0)}" if times.valid_at is not None else ""
    text += f" VALID DURING {_expression(times.during, 0)}" if times.during is not None else ""
    text += f" TO {_expression(times.until, 0)}" if times.until is not None else ""
    return text + (" WITH HISTORY" if times.history else "")


def _projection(projection: ast.Projection) -> str:
    items = ["*"] if projection.star else []
    for item in projection.items:
        alias = f" AS {quote_name(item.alias.name)}" if item.alias else ""
        items.append(_expression(item.expression, 0) + alias)
    text = f"{'DISTINCT ' if projection.distinct else ''}{', '.join(items)}"
    if projection.order:
        text += f" ORDER BY {', '.join(map(_sort, projection.order))}"
    text += f" SKIP {_expression(projection.skip, 0)}" if projection.skip is not None else ""
    return text + (f" LIMIT {_expression(projection.limit, 0)}" if projection.limit is not None else "")


def _sort(sort: ast.Sort) -> str:
    nulls = f" NULLS {sort.nulls.upper()}" if sort.nulls else ""
    return _expression(sort.expression, 0) + (" DESC" if sort.descending else "") + nulls


def _search(search: ast.Search) -> str:
    signals = ", ".join(map(_signal, search.signals))
    labels = f":{labels_text(search.labels)}" if search.labels is not None else ""
    fusion = _fusion(search.fusion) if search.fusion else ""
    limit = f" LIMIT {_expression(search.limit, 0)}" if search.limit is not None else ""
    score = f" SCORE AS {quote_name(search.score.name)}" if search.score else ""
    body = f"{quote_name(search.variable.name)}{labels} {signals}{fusion}{_times(search.times)}{_where(search.where)}"
    return f"SEARCH {body}{limit}{score}"


def _signal(signal: ast.SearchSignal) -> str:
    properties = f" ON {', '.join(quote_name(each.name) for each in signal.properties)}" if signal.properties else ""
    distance = f" WITHIN {_expression(signal.max_distance, 0)}" if signal.max_distance is not None else ""
    weight = f" WEIGHT {_expression(signal.weight, 0)}" if signal.weight is not None else ""
    return f"{SIGNAL_KEYWORDS[signal.method]} {_expression(signal.query, 0)}{properties}{distance}{weight}"


def _fusion(fusion: ast.Fusion) -> str:
    return f" FUSE {quote_name(fusion.method.name)}" + (f" {_expression(fusion.options, 0)}" if fusion.options else "")


# Clauses that write


def _verb(verb: ast.Verb) -> str:
    match verb:
        case ast.Remember(paths=paths):
            text = f"REMEMBER {_paths(paths)}"
        case ast.Correct(variable=variable, settings=settings):
            changes = f" SET {_settings(settings)}" if settings else ""
            text = f"CORRECT {quote_name(variable.name)}{changes}"
        case ast.Supersede(old=old, new=new):
            text = f"SUPERSEDE {quote_name(old.name)} WITH {quote_name(new.name)}"
        case ast.Link(paths=paths):
            text = f"LINK {_paths(paths)}"
        case ast.Forget(variables=variables):
            text = f"FORGET {', '.join(quote_name(each.name) for each in variables)}"
    return text + _details(verb.details)


def _details(details: ast.Details) -> str:
    text = f" FROM {_expression_list(details.sources)}" if details.sources else ""
    for keyword, value in ((" BECAUSE", details.reason), (" VALID", details.valid_from), (" TO", details.valid_to)):
        text += f"{keyword} {_expression(value, 0)}" if value is not None else ""
    return text


def _cypher_clause(clause: ast.UpdateClause | ast.UnsupportedClause) -> str:
    match clause:
        case ast.Create(paths=paths):
            return f"CREATE {_paths(paths)}"
        case ast.Merge(path=path, actions=actions):
            sets = (f" ON {'MATCH' if each.on_match else 'CREATE'} SET {_settings(each.settings)}" for each in actions)
            return f"MERGE {_path(path)}{''.join(sets)}"
        case ast.Set(settings=settings):
            return f"SET {_settings(settings)}"
        case ast.Remove(settings=settings):
            return f"REMOVE {_settings(settings)}"
        case ast.Delete(targets=targets, detach=detach):
            return f"{'DETACH ' if detach else ''}DELETE {_expression_list(targets)}"
        case ast.Foreach(variable=variable, source=source, clauses=clauses):
            body = " ".join(map(_cypher_clause, clauses))
            return f"FOREACH ({quote_name(variable.name)} IN {_expression(source, 0)} | {body})"
        case ast.Transactions(rows=rows):
            return f"IN TRANSACTIONS OF {_expression(rows, 0)} ROWS" if rows else "IN TRANSACTIONS"
        case ast.LoadCsv(source=source, variable=variable, headers=headers, separator=separator):
            suffix = f" FIELDTERMINATOR {_expression(separator, 0)}" if separator is not None else ""
            first = "WITH HEADERS " if headers else ""
            return f"LOAD CSV {first}FROM {_expression(source, 0)} AS {quote_name(variable.name)}{suffix}"


def _procedure(clause: ast.ProcedureCall) -> str:
    columns = ["*"] if clause.star else []
    for item in clause.columns:
        columns.append(quote_member(item.column.name) + (f" AS {quote_name(item.alias.name)}" if item.alias else ""))
    arguments = f"({_expression_list(clause.arguments)})" if clause.arguments is not None else ""
    yield_text = f" YIELD {', '.join(columns)}{_where(clause.where)}" if columns else ""
    if clause.is_show:
        return f"SHOW {clause.name.removeprefix('db.').upper()}{yield_text}"
    return f"CALL {'.'.join(map(quote_member, clause.name.split('.')))}{arguments}{yield_text}"


def _create_index(clause: ast.CreateIndex) -> str:
    text = "CREATE " + {"unique": "CONSTRAINT", "range": "INDEX", "text": "TEXT INDEX"}[clause.type]
    if clause.name is not None:
        text += f" `{clause.name}`" if clause.name.upper() in ("IF", "FOR") else f" {quote_name(clause.name)}"
    variable = quote_name(clause.variable)
    text += f"{' IF NOT EXISTS' if clause.if_not_exists else ''} FOR ({variable}:{quote_member(clause.label)})"
    keys = ", ".join(f"{variable}.{quote_member(key)}" for key in clause.keys)
    if clause.type != "unique":
        return f"{text} ON ({keys})"
    return f"{text} REQUIRE {keys if len(clause.keys) == 1 else f'({keys})'} IS UNIQUE"


def _settings(settings: Sequence[ast.Setting]) -> str:
    texts = []
    for setting in settings:
        suffix = f":{labels_text(setting.labels)}" if setting.labels is not None else ""
        sign = "+=" if setting.keeps_others else "="
        suffix += f" {sign} {_expression(setting.value, 0)}" if setting.value is not None else ""
        texts.append(_expression(setting.target, 11) + suffix)
    return ", ".join(texts)


def _expression_list(expressions: Sequence[ast.Expression]) -> str:
    return ", ".join(_expression(each, 0) for each in expressions)


# Patterns


def _paths(paths: Sequence[ast.PathPattern]) -> str:
    return ", ".join(map(_path, paths))


def _path(path: ast.PathPattern) -> str:
    text = _path_node(path, 0)
    for index, step in enumerate(path.relations):
        text += _group(step) if isinstance(step, ast.GroupPattern) else _relation(step)
        text += _path_node(path, index + 1)
        if isinstance(step, ast.RelationPattern) and step.repetition and step.repetition.shortest:
            text = f"{'shortestPath' if step.repetition.shortest == 'one' else 'allShortestPaths'}({text})"
    text = f"{selector_text(path.selector)} {text}" if path.selector else text
    return f"{quote_name(path.variable.name)} = {text}" if path.variable else text


def _path_node(path: ast.PathPattern, index: int) -> str:
    """Return a node of a path. An empty node is omitted if it has only groups beside it."""
    steps = path.relations[max(0, index - 1) : index + 1]
    has_only_groups = steps and all(isinstance(step, ast.GroupPattern) for step in steps)
    return "" if has_only_groups and path.nodes[index] == ast.NodePattern() else _node(path.nodes[index])


def _group(group: ast.GroupPattern) -> str:
    return f"({_path(group.path)}{_where(group.where)}){quantifier_text(group.repetition)}"


def _pattern_body(
    pattern: ast.NodePattern | ast.RelationPattern, labels: ast.LabelExpression | None, repetition: str = ""
) -> str:
    text = quote_name(pattern.variable.name) if pattern.variable else ""
    text += f":{labels_text(labels)}" if labels is not None else ""
    text += repetition
    if pattern.properties is not None:
        text += f"{' ' if text else ''}{_expression(pattern.properties, 0)}"
    return text + _where(pattern.where)


def _node(node: ast.NodePattern) -> str:
    return f"({_pattern_body(node, node.labels)})"


def _relation(relation: ast.RelationPattern) -> str:
    repetition = relation.repetition
    star = f"*{repetition_text(repetition)}" if repetition and repetition.star else ""
    content = _pattern_body(relation, relation.kinds, star)
    body = f"[{content}]" if content else ""
    quantifier = quantifier_text(repetition) if repetition and not repetition.star else ""
    left, right = ("<-" if relation.direction == "in" else "-"), ("->" if relation.direction == "out" else "-")
    return f"{left}{body}{right}{quantifier}"


# Expressions


def _expression(expression: ast.Expression, outer_level: int) -> str:
    """Return an expression as an operand, in parentheses if it binds less tightly than the outer operator."""
    level, text = _PRINTERS[type(expression)](expression)
    return f"({text})" if level < outer_level else text


def _literal(literal: ast.Literal) -> tuple[int, str]:
    value = literal.value
    if value is None or isinstance(value, bool):
        return 12, {None: "null", True: "true", False: "false"}[value]
    if isinstance(value, str):
        return 12, quote_string(value)
    number = repr(value)
    return (10 if number.startswith("-") else 12), number


def _parameter(parameter: ast.Parameter) -> tuple[int, str]:
    is_plain = PLAIN_NAME.match(parameter.name) or parameter.name.isdigit()
    type_text = f"::{parameter.type}{'?' if parameter.optional else ''}" if parameter.type else ""
    return 12, f"${parameter.name if is_plain else f'`{parameter.name}`'}{type_text}"


def _slice(node: ast.Slice) -> tuple[int, str]:
    first = _expression(node.first, 0) if node.first is not None else ""
    last = _expression(node.last, 0) if node.last is not None else ""
    return 11, f"{_expression(node.operand, 11)}[{first}..{last}]"


def _call(call: ast.Call) -> tuple[int, str]:
    arguments = ", ".join(_expression(each, 0) for each in call.arguments)
    return 12, f"{'.'.join(map(quote_name, call.name.split('.')))}({'DISTINCT ' if call.distinct else ''}{arguments})"


def _unary(unary: ast.Unary) -> tuple[int, str]:
    match unary.operator:
        case "NOT":
            return 4, f"NOT {_expression(unary.operand, 4)}"
        case "+" | "-":
            # Parentheses separate the operator from the sign of a number.
            is_literal = isinstance(unary.operand, ast.Literal)
            operand = _expression(unary.operand, 11 if is_literal else 10)
            return 10, f"{unary.operator}{f'({operand})' if is_literal and operand[0] != '(' else operand}"
    return 6, f"{_expression(unary.operand, 6)} {unary.operator}"


def _binary(binary: ast.Binary) -> tuple[int, str]:
    level = _PRECEDENCE_LEVELS.get(binary.operator, 6)
    return level, f"{_expression(binary.left, level)} {binary.operator} {_expression(binary.right, level + 1)}"


def _boolean_operation(node: ast.BooleanOperation) -> tuple[int, str]:
    level = _PRECEDENCE_LEVELS[node.operator]
    return level, f" {node.operator} ".join(_expression(each, level + 1) for each in node.operands)


def _comparison(node: ast.Comparison) -> tuple[int, str]:
    first, *rest = [_expression(each, 6) for each in node.operands]
    return 5, first + "".join(f" {operator} {each}" for operator, each in zip(node.operators, rest, strict=True))


def _case(case: ast.Case) -> tuple[int, str]:
    text = "CASE" + (f" {_expression(case.subject, 0)}" if case.subject is not None else "")
    for branch in case.branches:
        when = ", ".join(_expression(each, 0) for each in branch.when)
        text += f" WHEN {when} THEN {_expression(branch.then, 0)}"
    if case.default is not None:
        text += f" ELSE {_expression(case.default, 0)}"
    return 12, f"{text} END"


def _map(entries: Sequence[tuple[str, ast.Expression | None]]) -> str:
    entry_texts = []
    for key, value in entries:
        if value is None:
            entry_texts.append(".*" if key == "*" else f".{quote_member(key)}")
        else:
            entry_texts.append(f"{quote_member(key)}: {_expression(value, 0)}")
    return f"{{{', '.join(entry_texts)}}}"


def _list_comprehension(node: ast.ListComprehension) -> tuple[int, str]:
    element = f" | {_expression(node.element, 0)}" if node.element is not None else ""
    return 12, f"[{quote_name(node.variable.name)} IN {_expression(node.source, 7)}{_where(node.where)}{element}]"


def _quantifier(node: ast.Quantifier) -> tuple[int, str]:
    source = f"{quote_name(node.variable.name)} IN {_expression(node.source, 7)}"
    return 12, f"{node.quantifier}({source}{_where(node.where)})"


def _reduce(reduce: ast.Reduce) -> tuple[int, str]:
    start = f"{quote_name(reduce.total.name)} = {_expression(reduce.start, 6)}"
    source = f"{quote_name(reduce.variable.name)} IN {_expression(reduce.source, 7)}"
    return 12, f"reduce({start}, {source} | {_expression(reduce.step, 0)})"


def _pattern_subquery(node: ast.PatternSubquery) -> tuple[int, str]:
    paths = ", ".join(map(_path, node.paths))
    if node.bare:
        # A pattern without keyword is not an operand: it replaces a condition.
        return 4, paths
    return 12, f"{node.operation.upper()} {{ {paths}{_times(node.times)}{_where(node.where)} }}"


def _pattern_comprehension(node: ast.PatternComprehension) -> tuple[int, str]:
    return 12, f"[{_path(node.path)}{_where(node.where)} | {_expression(node.element, 0)}]"


def _list_literal(node: ast.ListLiteral) -> tuple[int, str]:
    # `[x IN xs]` is a comprehension, so a list with one such test needs parentheses.
    is_single = len(node.members) == 1
    return 12, f"[{', '.join(_expression(member, 7 if is_single else 0) for member in node.members)}]"


_PRINTERS: dict[type, Callable[[Any], tuple[int, str]]] = {
    ast.Literal: _literal,
    ast.TemporalLiteral: lambda node: (12, f"{node.type}'{node.text}'"),
    ast.Parameter: _parameter,
    ast.Name: lambda node: (12, quote_name(node.name)),
    ast.Property: lambda node: (11, f"{_expression(node.operand, 11)}.{quote_member(node.name)}"),
    ast.Index: lambda node: (11, f"{_expression(node.operand, 11)}[{_expression(node.index, 0)}]"),
    ast.Slice: _slice,
    ast.LabelTest: lambda node: (11, f"{_expression(node.operand, 12)}:{labels_text(node.labels, 1)}"),
    ast.Call: _call,
    ast.CountAll: lambda node: (12, "count(*)"),
    ast.Unary: _unary,
    ast.Binary: _binary,
    ast.BooleanOperation: _boolean_operation,
    ast.Comparison: _comparison,
    ast.Case: _case,
    ast.ListLiteral: _list_literal,
    ast.MapLiteral: lambda node: (12, _map(node.entries)),
    ast.MapProjection: lambda node: (12, f"{quote_name(node.operand.name)} {_map(node.entries)}"),
    ast.ListComprehension: _list_comprehension,
    ast.Quantifier: _quantifier,
    ast.Reduce: _reduce,
    ast.PatternSubquery: _pattern_subquery,
    ast.PatternComprehension: _pattern_comprehension,
    ast.PathValue: lambda node: (12, _path(node.path)),
    ast.Subquery: lambda node: (12, f"{node.operation.upper()} {_braces(node.query)}"),
}
