"""Resolve names of the catalog: labels, kinds of relations, and properties with their types."""

from collections.abc import Collection, Iterable, Mapping

from memql.binder.scope import BindingContext
from memql.binder.type_checker import describe_type
from memql.catalog.catalog import Catalog
from memql.catalog.kinds import ADDED_STATE, ANSWER_KIND, CALL_KIND, STATE, Property
from memql.errors import Span, suggest_name
from memql.syntax import ast
from memql.syntax.traversal import walk_syntax
from memql.types.expression_types import ANY, DATETIME, FLOAT, INTEGER, STRING, Type, list_of, parse_type
from memql.types.graph_values import NODE_PROPERTIES, RELATION_PROPERTIES
from memql.types.plain_nodes import PlainNames
from memql.types.temporal import COMPONENTS, STRING_COMPONENTS, canonical_component

_RESERVED_TYPES = {
    "id": STRING.as_non_null(), "kind": STRING.as_non_null(), "labels": list_of(STRING).as_non_null(),
    "version": INTEGER.as_non_null(), "owner": STRING.as_non_null(), "domain": STRING.as_non_null(),
    "weight": FLOAT.as_non_null(), "recorded_at": DATETIME.as_non_null(), "valid_from": DATETIME.as_non_null(),
    "valid_to": DATETIME, "retired_at": DATETIME,
}  # fmt: skip


# Labels and kinds


def check_labels(context: BindingContext, labels: ast.LabelExpression, *, allows_plain: bool = True) -> None:
    """Report each name that is neither a kind nor a label."""
    plain_labels = context.plain_names.labels if allows_plain else ()
    known_names = (*context.catalog.kinds, *sorted(context.catalog.labels.union(plain_labels)))
    for label in _labels_in(labels):
        if label.name not in known_names:
            hint = _list_types(context) or _list_names(known_names, "applyTypedefs, declareLabel")
            hint += "" if allows_plain else "; CREATE takes any label"
            context.add_unknown_name(
                "Q101", f"label `{label.name}`", label.name, label.span, known_names, hint, allows_plain=allows_plain
            )


def check_relation_kinds(context: BindingContext, kinds: ast.LabelExpression, *, allows_plain: bool = True) -> None:
    """Report each name that is not a kind of relation."""
    known_names = dict.fromkeys((*context.catalog.relations, *sorted(context.plain_names.relation_types)))
    for label in _labels_in(kinds):
        if label.name not in known_names:
            hint = _list_names(known_names, "declareRelationKind")
            context.add_unknown_name(
                "Q103",
                f"relation kind `{label.name}`",
                label.name,
                label.span,
                known_names,
                hint,
                allows_plain=allows_plain,
            )


_MAX_LISTED_NAMES = 24
"""Names that a hint lists at most: a few more than there are built-in relation kinds."""


def _list_types(context: BindingContext) -> str:
    """Return the hint for an unknown label in a tenant with types."""
    labels = [node.label for node in context.catalog.types.nodes]
    names = ", ".join(labels[:_MAX_LISTED_NAMES])
    return names and f"the types include {names}; CALL db.schema() lists all labels"


def _list_names(names: Collection[str], mutations: str) -> str:
    """Return the hint for a name that resembles no known one. `mutations` declare new names."""
    if 0 < len(names) <= _MAX_LISTED_NAMES:
        return f"one of {', '.join(names)}; others can be declared: {mutations}"
    return f"declare it: {mutations}" + ("; `memql catalog` lists the known names" if names else "")


def list_properties(names: Collection[str]) -> str:
    """Return the hint for a property that resembles no known one."""
    if 0 < len(names) <= _MAX_LISTED_NAMES:
        return f"known properties: {', '.join(sorted(names))}"
    return "`memql catalog` lists the known properties" if names else ""


def _labels_in(labels: ast.LabelExpression) -> Iterable[ast.Label]:
    match labels:
        case ast.Label():
            yield labels
        case ast.LabelNegation(operand=negated):
            yield from _labels_in(negated)
        case ast.LabelOperation(operands=operands):
            for operand in operands:
                yield from _labels_in(operand)


def matching_kinds(context: BindingContext, labels: ast.LabelExpression | None) -> frozenset[str] | None:
    """Return the kinds of the items that match the labels; None for any kind."""
    catalog, plain_names = context.catalog, context.plain_names
    return _matching_names(
        labels, catalog.kinds, catalog.labels | plain_names.labels, catalog.open or plain_names.has_nodes
    )


def matching_relation_kinds(context: BindingContext, labels: ast.LabelExpression | None) -> frozenset[str] | None:
    """Return the kinds of relations that match; None for any kind, or if they cannot be listed."""
    return _matching_names(
        labels, context.catalog.relations, frozenset(), context.catalog.open or context.plain_names.has_nodes
    )


def _matching_names(
    labels: ast.LabelExpression | None, kinds: Collection[str], extra_labels: frozenset[str], is_open: bool
) -> frozenset[str] | None:
    match labels:
        case ast.Label(name=name):
            return frozenset({name}) if name in kinds and name not in extra_labels else None
        case ast.LabelNegation(operand=negated):
            excluded = _matching_names(negated, kinds, extra_labels, is_open)
            return None if excluded is None or is_open else frozenset(kinds) - excluded
        case ast.LabelOperation(operator="&", operands=operands):
            common: frozenset[str] | None = None
            for operand in operands:
                matching = _matching_names(operand, kinds, extra_labels, is_open)
                common = matching if common is None else common if matching is None else common & matching
            return common
        case ast.LabelOperation(operands=operands):
            combined: frozenset[str] = frozenset()
            for operand in operands:
                matching = _matching_names(operand, kinds, extra_labels, is_open)
                if matching is None:
                    return None
                combined |= matching
            return combined
    return None


def plain_kinds(labels: ast.LabelExpression) -> tuple[str, ...] | None:
    """Return the names of `A|B`, or None for other label expressions."""
    match labels:
        case ast.Label(name=name):
            return (name,)
        case ast.LabelOperation(operator="|", operands=operands):
            kinds: list[str] = []
            for operand in operands:
                if (names := plain_kinds(operand)) is None:
                    return None
                kinds += names
            return tuple(dict.fromkeys(kinds))
    return None


def required_labels(labels: ast.LabelExpression) -> list[str] | None:
    """Return the names of `A:B`, or None for other label expressions."""
    match labels:
        case ast.Label(name=name):
            return [name]
        case ast.LabelOperation(operator="&", operands=operands):
            names_by_operand = [required_labels(operand) for operand in operands]
            return None if None in names_by_operand else [name for names in names_by_operand for name in names or ()]
    return None


def find_written_names(catalog: Catalog, clauses: tuple[ast.UpdateClause, ...]) -> PlainNames:
    """Return the labels, relation types and properties that these clauses name."""
    labels: set[str] = set()
    relation_types: set[str] = set()
    properties: frozenset[str] = frozenset()
    for node in walk_syntax(clauses):
        if isinstance(node, ast.NodePattern | ast.Setting) and node.labels:
            labels.update(label.name for label in _labels_in(node.labels))
        elif isinstance(node, ast.RelationPattern) and node.kinds:
            relation_types.update(label.name for label in _labels_in(node.kinds))
        elif isinstance(node, ast.MapLiteral):
            properties |= {name for name, _ in node.entries}
        elif isinstance(node, ast.Setting) and isinstance(node.target, ast.Property):
            properties |= {node.target.name}
    return PlainNames(
        True, frozenset(labels.difference(catalog.kinds)), frozenset(relation_types), properties, properties
    )


# Properties


def is_plain_property(context: BindingContext, value_type: Type, name: str) -> bool:
    """Return whether a node or relation of this type may have the property without a declaration."""
    return name in context.plain_properties(value_type) or (context.has_updates and context.may_be_plain(value_type))


def property_type(context: BindingContext, value_type: Type, name: str, span: Span) -> Type | None:
    """Return the type of a property of a value of type `value_type`. Return None if it is a state value."""
    match value_type.name:
        case "node":
            if name in NODE_PROPERTIES:
                return _RESERVED_TYPES[name]
            declarations = _declarations(context, value_type, name)
            may_be_stored = (context.catalog.open and name in ADDED_STATE) or is_plain_property(
                context, value_type, name
            )
            is_own_property = may_be_stored and _reads_past(context, value_type)
            if not declarations and name in STATE and not is_own_property:
                check_not_past(context, value_type, name, span)
                return None
            return _declared_type(context, value_type, name, span, declarations)
        case "relation":
            if name in RELATION_PROPERTIES:
                return _RESERVED_TYPES[name]
            return _declared_type(context, value_type, name, span, _declarations(context, value_type, name))
        case _ if value_type.name in COMPONENTS:
            parts = COMPONENTS[value_type.name]
            if canonical_component(name) not in parts:
                hint = suggest_name(name, parts) or f"one of {', '.join(parts[:6])} …"
                context.add_problem("Q102", f"a {value_type.name} has no part `{name}`", span, hint)
            return (STRING if canonical_component(name) in STRING_COMPONENTS else INTEGER).as_non_null()
        case "any" | "map" | "null":
            return ANY
    hint = "only nodes, relations, maps, dates and times have properties"
    if (
        value_type.name == "list"
        and value_type.member is not None
        and value_type.member.name in ("node", "relation", "list")
    ):
        hint = f"outside of a group its variables are lists, like that of a chain: [x IN … | x.{name}]"
    context.add_problem("Q204", f"{describe_type(value_type)} has no properties", span, hint)
    return ANY


def can_have_stream(context: BindingContext, value_type: Type) -> bool:
    """Return whether `x.stream` is the stream of an event, memory, summary, call or answer, and no property."""
    # In an open catalog, stored insights may have a property of this name.
    kinds = {"Event", "Memory", ANSWER_KIND, CALL_KIND, *(() if context.catalog.open else ("Insight",))}
    is_in_stream = value_type.name == "node" and (value_type.kinds is None or kinds & value_type.kinds)
    is_property = _declarations(context, value_type, "stream") or is_plain_property(context, value_type, "stream")
    return bool(is_in_stream) and not is_property


def _reads_past(context: BindingContext, value_type: Type) -> bool:
    return value_type.is_historical or (context.query_time is not None and context.query_time.as_of is not None)


def check_not_past(context: BindingContext, value_type: Type, name: str, span: Span) -> None:
    if _reads_past(context, value_type):
        hint = "state values are not versioned: leave out AS OF, or this property"
        context.add_problem("Q307", f"`{name}` cannot be read AS OF an earlier time", span, hint)


def declared_properties(catalog: Catalog, value_type: Type) -> list[Mapping[str, Property]]:
    """Return the declared properties of each kind that a node or relation of this type can have."""
    kinds = catalog.relations if value_type.name == "relation" else catalog.kinds
    return [kind.properties for kind in kinds.values() if value_type.kinds is None or kind.name in value_type.kinds]


def _declarations(context: BindingContext, value_type: Type, name: str) -> list[Property]:
    """Return the declarations of the property by the kinds that the value can have."""
    return [properties[name] for properties in declared_properties(context.catalog, value_type) if name in properties]


def describe_kinds(value_type: Type) -> str:
    """Describe the kinds that a node or relation can have for an error message: "`Memory` or `Event`", "any node"."""
    if not value_type.kinds:
        return f"any {value_type.name}"
    return " or ".join(f"`{kind}`" for kind in sorted(value_type.kinds)[:4])


def _declared_type(
    context: BindingContext, value_type: Type, name: str, span: Span, declarations: list[Property]
) -> Type:
    if is_plain_property(context, value_type, name):
        return ANY
    if not declarations:
        declared_names = context.plain_properties(value_type).union(*declared_properties(context.catalog, value_type))
        built_in_names = {*NODE_PROPERTIES, *STATE} if value_type.name == "node" else RELATION_PROPERTIES
        description = f"property `{name}` on {describe_kinds(value_type)}"
        known_names = sorted(declared_names | built_in_names)
        hint, allows_plain = (
            list_properties(declared_names),
            value_type.kinds is None or context.may_be_plain(value_type),
        )
        context.add_unknown_name("Q102", description, name, span, known_names, hint, allows_plain=allows_plain)
        return ANY
    types = {declaration.type for declaration in declarations}
    return parse_type(types.pop()) if len(types) == 1 and not context.catalog.open else ANY
