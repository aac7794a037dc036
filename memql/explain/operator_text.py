"""The operators of a plan as text: the name of each, and what it does."""

from collections.abc import Sequence

from memql import ir
from memql.explain.expression_text import as_text, name_of
from memql.explain.update_text import update_text
from memql.ir import Expression, Variable
from memql.ir.write_steps import WriteStep
from memql.planner import operators
from memql.planner.operators import Operator
from memql.syntax.printer import SIGNAL_KEYWORDS, print_tree
from memql.syntax.quoting import quantifier_text, quote_member, selector_text


def describe_operator(operator: Operator) -> tuple[str, str]:
    """Return the name of an operator and what it does."""
    match operator:
        case operators.Scan():
            name, node = _scan(operator)
            return name, node + _time_suffix(operator)
        case operators.Expand():
            return "Expand", _expand(operator) + _time_suffix(operator)
        case operators.GraphMatch():
            return "GraphMatch", _graph_match(operator)
        case operators.Repeat():
            return "Repeat", _repeat(operator) + _time_suffix(operator)
        case operators.PathSelection(selector=selector, path=path, pattern=pattern):
            return "PathSelection", f"{selector_text(selector)} {path_text(path, pattern)}"
        case operators.PathSearch():
            return "PathSearch", _path_search(operator) + _time_suffix(operator)
        case operators.Detour(step=step):
            return "Detour", f"from {name_of(step.left)} to {name_of(step.right)}, if no shortest path matches"
        case operators.VisibilityCheck(nodes=nodes):
            return "VisibilityCheck", ", ".join(name_of(each) for each in nodes)
        case operators.AcyclicFilter(path=path):
            return "Acyclic", f"through {', '.join(name_of(each) for each in path.nodes)}"
        case operators.PathConstruction(path=path):
            return "Path", f"{name_of(path.variable)}"
        case operators.Filter(conditions=conditions):
            return "Filter", conditions_text(conditions)
        case operators.Require(condition=condition, message=message):
            return "Require", f"{as_text(condition)} ELSE {as_text(message)}"
        case operators.OptionalMatch(variables=variables):
            return "Optional", ", ".join(name_of(each) for each in variables)
        case operators.Apply(variables=variables):
            return "Apply", ", ".join(name_of(each) for each in variables)
        case operators.SubqueryApply(is_across_users=True, variable=variable):
            return "AcrossUsers", name_of(variable)
        case operators.SubqueryApply(operation=operation, variable=variable, column=column):
            return operation.capitalize(), f"{name_of(column)} AS {name_of(variable)}" if column else name_of(variable)
        case operators.SemiJoin(node=node, is_negated=is_negated):
            return "AntiJoin" if is_negated else "SemiJoin", name_of(node)
        case operators.Search():
            return "Search", _search(operator) + _time_suffix(operator)
        case operators.Unwind(list=members, variable=variable):
            return "Unwind", f"{as_text(members)} AS {name_of(variable)}"
        case operators.Project(items=items, keeps_input=keeps):
            return ("Extend" if keeps else "Project"), ", ".join(_item_text(*item) for item in items)
        case operators.Aggregate(keys=keys, aggregates=aggregates):
            by = f"by {', '.join(_item_text(*key) for key in keys)}: " if keys else ""
            return "Aggregate", by + ", ".join(_item_text(*each) for each in aggregates)
        case operators.Distinct(variables=variables):
            return "Distinct", ", ".join(name_of(each) for each in variables)
        case operators.Order(keys=by, first=first):
            sorts = ", ".join(as_text(each.expression) + (" DESC" if each.descending else "") for each in by)
            return ("Top", f"{' + '.join(map(as_text, first))} by {sorts}") if first else ("Sort", f"by {sorts}")
        case operators.Page(skip=skip, limit=limit):
            parts = [f"{word} {as_text(each)}" for word, each in (("skip", skip), ("limit", limit)) if each is not None]
            return "Page", ", ".join(parts)
        case operators.TimeScope(time=time):
            return "TimeScope", time_text(time)
        case operators.Write(steps=steps):
            return "Write", ", ".join(map(_write_step_text, steps))
        case operators.Update(clauses=()):
            return "Summary", "of the changes"
        case operators.Update(clauses=clauses):
            return "Update", " ".join(map(update_text, clauses))
        case operators.ProcedureCall(name=name, outputs=outputs, arguments=arguments):
            call = f"{name}({', '.join(map(as_text, arguments))})"
            return "Call", f"{call} {', '.join(name_of(variable) for _, variable in outputs)}".rstrip()
        case operators.SchemaChange(clause=clause):
            return "Schema", print_tree(clause)
        case operators.Argument(variables=variables):
            return "Row", ", ".join(name_of(each) for each in variables)
    return type(operator).__name__, ""


def _scan(scan: operators.Scan) -> tuple[str, str]:
    node = _node_text(scan.variable, scan.kinds) + (" including retired" if scan.includes_retired else "")
    if scan.ids is not None:
        match scan.ids:
            case ir.ListLiteral(members=(only,)):
                return "Lookup", f"{node} by id {as_text(only)}"
        return "Lookup", f"{node} by id in {as_text(scan.ids)}"
    if lists := " or ".join(f"{name} in {as_text(members)}" for name, members in scan.key_lists):
        return "Lookup", f"{node} by {lists}"
    if values := ", ".join(f"{name} = {as_text(value)}" for name, value in scan.keys or scan.equals):
        return "Lookup" if scan.keys else "Scan", f"{node} by {values}"
    return "Scan", node


def _node_text(variable: Variable, kinds: frozenset[str] | None) -> str:
    return f"({name_of(variable)}{'' if kinds is None else ':' + '|'.join(sorted(kinds))})"


def _relation_text(expand: operators.Expand) -> str:
    step = expand.step
    inside = name_of(step.variable) if step.variable.name else ""
    inside += f":{'|'.join(step.kinds)}" if step.kinds is not None else ""
    if step.repetition is not None:
        maximum = "" if step.repetition.maximum is None else step.repetition.maximum
        inside += f"*{step.repetition.minimum}..{maximum}"
        inside += {"": "", "one": " shortest", "all": " all shortest"}[step.repetition.shortest]
    left, right = ("<-" if expand.direction == "in" else "-"), ("->" if expand.direction == "out" else "-")
    return f"{left}{f'[{inside}]' if inside else ''}{right}"


def _expand(expand: operators.Expand) -> str:
    step = expand.step
    line = f"({name_of(expand.origin)}){_relation_text(expand)}{_node_text(expand.end, expand.kinds)}"
    line += " closing" if expand.end_is_bound else ""
    line += " reading all relations" if expand.reads_all else ""
    line += " distinct ends" if expand.distinct_ends else ""
    line += " acyclic" if step.acyclic and step.repetition is not None else ""
    if step.element_condition is not None:
        line += f" each {as_text(step.element_condition)}"
    distinct = [name_of(each) for each in expand.distinct_from]
    return line + (f" distinct from {', '.join(distinct)}" if distinct else "")


def _path_search(search: operators.PathSearch) -> str:
    """Return the path, the end at which the search starts, and the conditions that it tests on the way."""
    line = f"{selector_text(search.selector)} {path_text(search.path, search.pattern)} from {name_of(search.origin)}"
    line += " closing" if search.end_is_bound else ""
    line += "" if search.route.never_repeats and search.selector.count == 1 else ", path by path"
    conditions = [condition for step in search.route.steps for condition in step.conditions]
    conditions += [condition for state in search.route.final_states for condition in state.conditions]
    return f"{line} testing {conditions_text(tuple(dict.fromkeys(conditions)))}" if conditions else line


def path_text(path: ir.BoundPath, pattern: ir.Pattern) -> str:
    """Return a path as MemQL text, without the conditions on its nodes."""
    step_by_variable = {step.variable: step for step in pattern.steps}
    text = f"({name_of(path.nodes[0])})"
    for variable, node in zip(path.relations, path.nodes[1:], strict=True):
        text += f"{_step_text(step_by_variable[variable])}({name_of(node)})"
    return text


def _step_text(step: ir.PatternStep) -> str:
    if isinstance(step, ir.GroupStep):
        text = f"({name_of(step.first_node)})"
        for inner_step in step.pattern.steps:
            text += f"{_step_text(inner_step)}({name_of(inner_step.right)})"
        condition = f" WHERE {conditions_text(step.pattern.conditions)}" if step.pattern.conditions else ""
        return f"({text}{condition}){quantifier_text(step.repetition)}"
    inside = (name_of(step.variable) if step.variable.name else "") + (f":{'|'.join(step.kinds)}" if step.kinds else "")
    left, right = ("<-" if step.direction == "in" else "-"), ("->" if step.direction == "out" else "-")
    quantifier = quantifier_text(step.repetition) if step.repetition is not None else ""
    return f"{left}{f'[{inside}]' if inside else ''}{right}{quantifier}"


def conditions_text(conditions: Sequence[Expression]) -> str:
    return " AND ".join(as_text(each, 3) for each in conditions)


def _graph_match(match: operators.GraphMatch) -> str:
    """Return the whole pattern with its conditions: the operators below are not shown if the graph store runs it."""
    text, last_node = _node_text(match.scan.variable, match.scan.kinds), match.scan.variable
    for expand in match.expands:
        text += "" if expand.origin == last_node else f", ({name_of(expand.origin)})"
        text, last_node = text + _relation_text(expand) + _node_text(expand.end, expand.kinds), expand.end
    conditions = [each for part in match.parts if isinstance(part, operators.Filter) for each in part.conditions]
    text += f" WHERE {conditions_text(conditions)}" if conditions else ""
    element_conditions = [expand.step.element_condition for expand in match.expands]
    return text + "".join(f" each {as_text(each)}" for each in element_conditions if each is not None)


def _repeat(repeat: operators.Repeat) -> str:
    """Return the ends, the number of repetitions, and the lists that hold the values of all repetitions."""
    repetition = repeat.step.repetition
    count = f"{{{repetition.minimum},{'' if repetition.maximum is None else repetition.maximum}}}"
    line = f"({name_of(repeat.origin)})-{count}-({name_of(repeat.end)})"
    line += " closing" if repeat.end_is_bound else ""
    line += f" from {name_of(repeat.inner_start)} to {name_of(repeat.inner_end)}"
    lists = [name_of(outside) for _, outside in repeat.step.lists]
    line += f" lists {', '.join(lists)}" if lists else ""
    line += " acyclic" if repeat.step.acyclic else ""
    distinct = [name_of(each) for each in repeat.distinct_from]
    return line + (f" distinct from {', '.join(distinct)}" if distinct else "")


def _search(search: operators.Search) -> str:
    limit = as_text(search.limit) if search.limit is not None else "10"
    verb = "rank" if search.ranks_rows else "find"
    fusion = search.fusion
    fused = f" fuse {fusion.method}" if fusion != ir.Fusion() else ""
    fused += f" {as_text(fusion.option)}" if fusion.option is not None else ""
    fused += "".join(f" {name} {as_text(weight)}" for name, weight in fusion.boosts)
    return f"{verb} {name_of(search.variable)} {', '.join(map(_signal_text, search.signals))}{fused} limit {limit}"


def _signal_text(signal: ir.SearchSignal) -> str:
    line = f"{SIGNAL_KEYWORDS[signal.method].lower()} {as_text(signal.query)}"
    line += f" on {', '.join(map(quote_member, signal.properties))}" if signal.properties is not None else ""
    line += f" within {as_text(signal.max_distance)}" if signal.max_distance is not None else ""
    return line + (f" weight {as_text(signal.weight)}" if signal.weight is not None else "")


def time_text(time: ir.ReadTime) -> str:
    """Return a read time as text."""
    until = f" to {as_text(time.until)}" if time.until is not None else ""
    clauses = (("as of", time.as_of), ("valid at", time.valid_at), ("valid during", time.during))
    parts = [
        f"{word} {as_text(each)}{until if word == 'valid during' else ''}" for word, each in clauses if each is not None
    ]
    return ", ".join([*parts, "with history"] if time.history else parts)


def _time_suffix(
    operator: operators.Scan | operators.Expand | operators.Repeat | operators.PathSearch | operators.Search,
) -> str:
    return f" {time_text(operator.time)}" if operator.time is not None else ""


def _write_step_text(step: WriteStep) -> str:
    """Return a write step as text: what it does, to what, and which values it sets."""
    target_text = name_of(step.subject) + "".join(f":{each}" for each in (step.kind, *step.labels) if each)
    subject = f"({target_text})" if step.operation in ("remember", "meet") else name_of(step.subject)
    text = f"{step.operation} {subject}"
    if step.ends:
        source, target = map(name_of, step.ends)
        text = f"link ({source})-[{target_text if step.subject.name else f':{step.kind}'}]->({target})"
    text += f" with {name_of(step.replacement)}" if step.replacement else ""
    if step.values:
        text += f" {{{', '.join(f'{name}: {as_text(value)}' for name, value in step.values)}}}"
    text += f" from {', '.join(map(as_text, step.sources))}" if step.sources else ""
    for word, each in (("because", step.reason), ("valid", step.valid_from), ("to", step.valid_to)):
        text += f" {word} {as_text(each)}" if each is not None else ""
    return text


def _item_text(variable: Variable, expression: Expression) -> str:
    value = as_text(expression)
    return value if value == variable.name else f"{value} AS {name_of(variable)}"
