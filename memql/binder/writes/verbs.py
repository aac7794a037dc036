"""Bind REMEMBER, CORRECT, SUPERSEDE, LINK and FORGET: resolve every name, and refuse what cannot be recorded.

The expressions of a verb read only data from before the statement. An item that a verb creates can be linked, used as a
source and returned, but its properties can only be read in RETURN.
"""

from collections.abc import Iterable, Mapping, Sequence

from memql.binder.names import (
    check_labels,
    check_relation_kinds,
    declared_properties,
    describe_kinds,
    plain_kinds,
    required_labels,
)
from memql.binder.scope import BindingContext, VariableScope
from memql.binder.type_checker import describe_type
from memql.binder.writes.properties import (
    WriteBuilder,
    WriteDetails,
    bind_details,
    bind_properties,
    bind_write_expression,
    check_property,
    check_text,
    check_value_type,
)
from memql.catalog.kinds import Kind, RelationKind
from memql.errors import Span, suggest_name
from memql.ir import Expression, Variable
from memql.ir.write_steps import ALL_PROPERTIES, WriteClause, WriteOperation, WriteStep
from memql.syntax import ast
from memql.types.expression_types import Type

COMMON_PROPERTIES = {"owner": "string", "domain": "string"}
"""Properties that every new item may have in addition to those of its kind."""
KINDS_WITH_TEXT = frozenset({"Memory", "Insight", "Goal", "Task", "Entity", "Proposal"})
"""Kinds whose items must have their text property, by which they are found."""


def bind_verbs(
    context: BindingContext, scope: VariableScope, verbs: Sequence[ast.Verb]
) -> tuple[WriteClause, VariableScope]:
    """Return the steps of these verbs, and the variables in scope after them."""
    builder = WriteBuilder(context, scope)
    for verb in verbs:
        match verb:
            case ast.Remember():
                _bind_remember(builder, verb)
            case ast.Correct():
                _bind_correct(builder, verb)
            case ast.Supersede():
                _bind_supersede(builder, verb)
            case ast.Link():
                _bind_link(builder, verb)
            case ast.Forget():
                _bind_forget(builder, verb)
    return WriteClause(tuple(builder.steps), verbs[0].span), builder.scope


# Patterns


def _bind_remember(builder: WriteBuilder, verb: ast.Remember) -> None:
    details = bind_details(builder, verb.details, "REMEMBER")
    step_count = len(builder.steps)
    entities_only = True
    for path in verb.paths:
        _check_path(builder, path, "REMEMBER")
        nodes = []
        for node in path.nodes:
            variable, step = _bind_node(builder, node, details)
            nodes.append(variable)
            entities_only = entities_only and (step is None or step.operation == "meet")
        _bind_relations(builder, path, nodes, details, "REMEMBER")
    steps = builder.steps[step_count:]
    if not steps and not builder.context.problems:
        hint = "name the kind of the new item: REMEMBER (m:Memory {text: $text})"
        builder.context.add_problem("Q314", "this REMEMBER creates nothing", verb.span, hint)
    if details.sources and entities_only:
        hint = "an entity is found by its name, and has no sources"
        builder.context.add_problem(
            "Q316", "FROM needs a new item that is not an entity", details.sources[0].span, hint
        )
    if details.valid_from is not None and entities_only and all(step.operation == "meet" for step in steps):
        hint = "an entity is found by its name, and has no valid time"
        builder.context.add_problem("Q316", "VALID needs a new item or relation", details.valid_from.span, hint)


def _check_path(builder: WriteBuilder, path: ast.PathPattern, verb: str) -> None:
    if path.variable is not None:
        hint = "name its nodes and relations, and RETURN those"
        builder.context.add_problem("Q316", f"{verb} cannot bind a path", path.variable.span, hint)
    if path.selector is not None:
        builder.context.add_problem("Q006", f"{verb} cannot have a path selector", path.selector.span, "remove it")
    for element in (*path.nodes, *path.relations):
        if not isinstance(element, ast.GroupPattern) and element.where is not None:
            hint = "use MATCH … WHERE before it"
            builder.context.add_problem("Q006", f"a pattern of {verb} cannot have a WHERE", element.where.span, hint)


def _bind_node(
    builder: WriteBuilder, node: ast.NodePattern, details: WriteDetails
) -> tuple[Variable, WriteStep | None]:
    """Return the variable of a node. If it is not bound yet, also add and return the step that creates the item."""
    existing = builder.scope.variables.get(node.variable.name) if node.variable else None
    if existing is not None:
        return _check_bound_node(builder, node, existing), None
    kind, labels = _bind_kind(builder.context, node)
    variable = builder.context.create_variable(
        node.variable.name if node.variable else "", Type("node", False, kinds=frozenset({kind}) if kind else None)
    )
    if not kind:
        return variable, None  # Its properties are unknown without a kind.
    declaration = builder.context.catalog.kinds.get(kind)
    property_types = {**_declared_types(declaration), **COMMON_PROPERTIES}
    values = bind_properties(builder, node.properties, property_types, f"`{kind}`")
    if kind in KINDS_WITH_TEXT and declaration and not any(name == ALL_PROPERTIES for name, _ in values):
        check_text(builder.context, kind, declaration.text, dict(values), node.span)
    operation: WriteOperation = "meet" if kind == "Entity" else "remember"
    step_details = WriteDetails(details.reason) if operation == "meet" else details
    step = WriteStep(
        operation, variable, kind, labels, values=values, sources=step_details.sources, reason=step_details.reason,
        valid_from=step_details.valid_from, valid_to=step_details.valid_to, span=node.span,
    )  # fmt: skip
    _add_step(builder, step, node.variable)
    return variable, step


def _declared_types(declaration: Kind | RelationKind | None) -> dict[str, str]:
    """Return the types of the declared properties by name."""
    return {name: definition.type for name, definition in declaration.properties.items()} if declaration else {}


def _check_bound_node(builder: WriteBuilder, node: ast.NodePattern, variable: Variable) -> Variable:
    assert node.variable is not None
    if variable.type.name not in ("node", "any", "null"):
        message = f"`{variable.name}` is {describe_type(variable.type)}, and cannot be a node"
        builder.context.add_problem("Q108", message, node.variable.span, "use another name")
    elif node.labels is not None or node.properties is not None:
        hint = (
            f"write ({variable.name}) to refer to it, CORRECT {variable.name} SET … to change it, or use another name"
        )
        builder.context.add_problem("Q107", f"`{variable.name}` is already bound", node.variable.span, hint)
    return variable


def _add_step(builder: WriteBuilder, step: WriteStep, name: ast.Name | None) -> None:
    builder.steps.append(step)
    builder.new_variables.add(step.subject)
    if name is not None:
        builder.scope = builder.scope.with_variables(step.subject)


def _bind_kind(context: BindingContext, node: ast.NodePattern) -> tuple[str, tuple[str, ...]]:
    """Return the kind of a new item, and its labels. The kind is empty if a problem was reported."""
    names = required_labels(node.labels) if node.labels is not None else []
    if names is None:
        context.add_problem(
            "Q314", "a new item has one kind, and optional labels", node.span, "such as (m:Memory:Label)"
        )
        return "", ()
    if node.labels is not None:
        check_labels(context, node.labels, allows_plain=False)
    kinds = [name for name in names if name in context.catalog.kinds]
    if not kinds and names and context.catalog.open:
        kinds = names[:1]
    if len(kinds) != 1:
        if kinds or not names:
            message = f"`{kinds[0]}` and `{kinds[1]}` are two kinds" if kinds else "a new item needs a kind"
            hint = "name one, as in (m:Memory {text: $text}); for a bound item write its name alone"
            context.add_problem("Q314", message, node.span, hint)
        elif not context.problems:
            context.add_problem("Q314", "a new item needs a kind", node.span, f"(m:Memory:{names[0]})")
        return "", ()
    if kinds[0] in ("Event", "Stream"):
        hint = "use the mutation recordEvents, or `memql import`"
        context.add_problem("Q314", f"REMEMBER cannot create an item of kind `{kinds[0]}`", node.span, hint)
    return kinds[0], tuple(dict.fromkeys(name for name in names if name != kinds[0]))


def _bind_relations(
    builder: WriteBuilder, path: ast.PathPattern, nodes: Sequence[Variable], details: WriteDetails, verb: str
) -> None:
    for index, relation in enumerate(path.relations):
        if isinstance(relation, ast.GroupPattern):
            hint = "write each relation separately"
            builder.context.add_problem("Q311", f"{verb} creates single relations, not chains", relation.span, hint)
            continue
        kind = check_one_relation(builder.context, relation, verb) or ""
        if relation.kinds is not None:
            check_relation_kinds(builder.context, relation.kinds, allows_plain=builder.context.plain_names.has_nodes)
        property_types = {**_declared_types(builder.context.catalog.relation(kind)), "weight": "float"}
        values = bind_properties(builder, relation.properties, property_types, f"`{kind}`")
        relation_type = Type("relation", False, kinds=frozenset({kind}) if kind else None)
        if relation.variable is not None:
            variable = builder.context.declare_variable(builder.scope, relation.variable, relation_type)
        else:
            variable = builder.context.create_variable("", relation_type)
        left, right = nodes[index], nodes[index + 1]
        ends = (right, left) if relation.direction == "in" else (left, right)
        step = WriteStep(
            "link", variable, kind, ends=ends, values=values, reason=details.reason, valid_from=details.valid_from,
            valid_to=details.valid_to, span=relation.span,
        )  # fmt: skip
        _add_step(builder, step, relation.variable)


def check_one_relation(
    context: BindingContext, relation: ast.RelationPattern, verb: str, *, directed: bool = True
) -> str | None:
    """Return the kind of a relation to be created. Report a problem unless it is a single relation with one kind and a
    direction."""
    kinds = plain_kinds(relation.kinds) if relation.kinds is not None else ()
    if relation.repetition is not None:
        hint = "write each relation separately"
        context.add_problem("Q311", f"{verb} creates single relations, not chains", relation.span, hint)
    if kinds is None or len(kinds) != 1:
        message = f"a relation of {verb} needs exactly one kind"
        context.add_problem("Q311", message, relation.span, "name it: -[:ABOUT]->")
        return None
    if directed and relation.direction == "any":
        context.add_problem("Q311", f"a relation of {verb} needs a direction", relation.span, "write -> or <-")
    return kinds[0]


def _bind_link(builder: WriteBuilder, verb: ast.Link) -> None:
    details = bind_details(builder, verb.details, "LINK")
    for path in verb.paths:
        _check_path(builder, path, "LINK")
        nodes = [_bind_endpoint(builder, node) for node in path.nodes]
        if not path.relations:
            builder.context.add_problem("Q316", "LINK needs two items", path.span, "LINK (a)-[:SUPPORTS]->(b)")
        _bind_relations(builder, path, nodes, details, "LINK")


def _bind_endpoint(builder: WriteBuilder, node: ast.NodePattern) -> Variable:
    """Return the variable of an item that LINK connects. It must be bound."""
    existing = builder.scope.variables.get(node.variable.name) if node.variable else None
    if existing is not None:
        return _check_bound_node(builder, node, existing)
    if node.variable is not None:
        hint = suggest_name(node.variable.name, builder.scope.variables) or "MATCH it first, or REMEMBER it"
        builder.context.add_problem("Q104", f"unknown variable `{node.variable.name}`", node.variable.span, hint)
    else:
        builder.context.add_problem("Q316", "LINK needs named items", node.span, "MATCH it first: MATCH (b:Memory …)")
    return Variable(-1, "", Type("any"))


# Verbs on existing items and relations


def _bind_subject(builder: WriteBuilder, name: ast.Name, verb: str, expected: str = "node|relation") -> Variable:
    variable = builder.context.resolve_variable(name, builder.scope)
    if variable.type.name not in (*expected.split("|"), "any", "null"):
        description = "a node or a relation" if "relation" in expected else "a node"
        message = f"{verb} takes {description}, and `{name.name}` is {describe_type(variable.type)}"
        builder.context.add_problem("Q108", message, name.span, "use the variable of a MATCH")
    return variable


def _bind_correct(builder: WriteBuilder, verb: ast.Correct) -> None:
    details = bind_details(builder, verb.details, "CORRECT")
    subject = _bind_subject(builder, verb.variable, "CORRECT")
    if subject.type.kinds == frozenset({"Event"}):
        hint = "correct the memory that was derived from it"
        builder.context.add_problem("Q313", "events cannot be changed", verb.variable.span, hint)
    property_types, owner = _changeable_properties(builder.context, subject)
    values: list[tuple[str, Expression]] = []
    for setting in verb.settings:
        target = setting.target.operand if isinstance(setting.target, ast.Property) else setting.target
        if not isinstance(target, ast.Name) or target.name != verb.variable.name:
            hint = f"write {verb.variable.name}.property = value, and another CORRECT for other items"
            builder.context.add_problem("Q316", f"this CORRECT changes only `{verb.variable.name}`", setting.span, hint)
        elif setting.labels is not None:
            hint = f"{target.name}.labels = {target.name}.labels + ['Label']"
            builder.context.add_problem("Q316", "a label is not a property", setting.labels.span, hint)
        elif isinstance(setting.target, ast.Property):
            value = bind_write_expression(builder, setting.value)
            assert value is not None, "the grammar has a value there"
            values.append(
                (
                    setting.target.name,
                    check_property(
                        builder.context, setting.target.name, setting.target.span, value, property_types, owner
                    ),
                )
            )
        elif not setting.keeps_others:
            hint = f"use {target.name} += {{…}}, which changes only the properties in the map"
            builder.context.add_problem("Q316", "an item cannot be replaced by a map", setting.span, hint)
        else:
            values += _bind_map_setting(builder, setting, property_types, owner)
    builder.steps.append(_create_step("correct", subject, details, verb.span, values=tuple(values)))


def _bind_map_setting(
    builder: WriteBuilder, setting: ast.Setting, property_types: Mapping[str, str], owner: str
) -> Iterable[tuple[str, Expression]]:
    if isinstance(setting.value, ast.MapLiteral):
        return bind_properties(builder, setting.value, property_types, owner)
    value = bind_write_expression(builder, setting.value)
    assert value is not None, "the grammar has a value there"
    return ((ALL_PROPERTIES, check_value_type(builder.context, value, "map", "the added value")),)


def _changeable_properties(context: BindingContext, subject: Variable) -> tuple[Mapping[str, str], str]:
    """Return the properties that may be changed with their types, and the kinds that have them, for messages."""
    subject_type = subject.type
    common = {"weight": "float"} if subject_type.name == "relation" else {"labels": "string[]"}
    types: dict[str, str] = {}
    for properties in declared_properties(context.catalog, subject_type):
        for name, declaration in properties.items():
            types[name] = declaration.type if types.get(name, declaration.type) == declaration.type else "any"
    if context.may_be_plain(subject_type):
        types |= dict.fromkeys(context.plain_properties(subject_type), "any")
    types.pop("external_key", None)
    return {**types, **common}, describe_kinds(subject_type)


def _bind_supersede(builder: WriteBuilder, verb: ast.Supersede) -> None:
    details = bind_details(builder, verb.details, "SUPERSEDE", allows_valid_time=False)
    old, new = (_bind_subject(builder, name, "SUPERSEDE", "node") for name in (verb.old, verb.new))
    if old == new:
        builder.context.add_problem(
            "Q316", "an item cannot supersede itself", verb.new.span, "use CORRECT to change it"
        )
    builder.steps.append(_create_step("supersede", old, details, verb.span, replacement=new))


def _bind_forget(builder: WriteBuilder, verb: ast.Forget) -> None:
    details = bind_details(builder, verb.details, "FORGET", allows_valid_time=False)
    for name in verb.variables:
        builder.steps.append(_create_step("forget", _bind_subject(builder, name, "FORGET"), details, verb.span))


def _create_step(
    operation: WriteOperation,
    subject: Variable,
    details: WriteDetails,
    span: Span,
    *,
    values: tuple[tuple[str, Expression], ...] = (),
    replacement: Variable | None = None,
) -> WriteStep:
    return WriteStep(
        operation,
        subject,
        values=values,
        replacement=replacement,
        reason=details.reason,
        valid_from=details.valid_from,
        valid_to=details.valid_to,
        span=span,
    )
