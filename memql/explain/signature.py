"""Describe a query without running it: its parameters, its columns, how many rows it returns and what it reads."""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from typing import Any, Literal

from memql import ir
from memql.catalog.catalog import Catalog
from memql.compiler import CompiledQuery, compile_query
from memql.errors import Problem, Refusal
from memql.explain.nullability import TypeInference, infer_projection, resolve_function
from memql.invalidation.footprint import compute_footprint
from memql.ir import Expression, Variable, visitor
from memql.ir.updates import Merge, UpdateClause
from memql.types.expression_types import ANY, Type, common_type, list_of, parse_type

type Cardinality = Literal["one", "at most one", "many"]


@dataclass(frozen=True, slots=True)
class Parameter:
    """A parameter of a query. `optional`: it may be omitted. `inferred`: its type isn't declared, but follows from its
    use."""

    name: str
    type: Type
    optional: bool = False
    inferred: bool = False


@dataclass(frozen=True, slots=True)
class Column:
    name: str
    type: Type


@dataclass(frozen=True, slots=True)
class ReadNames:
    """Names of what a query reads; None means any. `properties` look like `Memory.text`, `Memory.*` or `*.text`."""

    kinds: tuple[str, ...] | None
    labels: tuple[str, ...]
    relations: tuple[str, ...] | None
    properties: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class QueryDescription:
    """What a query takes, returns and reads. `rows`: how many rows it returns, whatever the data."""

    parameters: tuple[Parameter, ...]
    columns: tuple[Column, ...]
    rows: Cardinality
    statement_type: Literal["read", "write", "live"]
    reads: ReadNames
    warnings: tuple[Problem, ...]


def describe_query(text: str, catalog: Catalog) -> QueryDescription | Refusal:
    """Describe a query for a tenant with that catalog, or return its problems."""
    compiled = compile_query(text, catalog)
    return compiled if isinstance(compiled, Refusal) else describe_compiled(compiled, catalog)


def describe_compiled(compiled: CompiledQuery, catalog: Catalog) -> QueryDescription:
    """Describe a compiled query."""
    query = compiled.query
    parameters = tuple(_parameters(query))
    inference = TypeInference(catalog, {variable.name: variable.type for variable in parameters})
    types, rows = _describe_union(inference, query.parts)
    columns = tuple(Column(variable.name, type_) for variable, type_ in zip(query.parts[0].columns, types, strict=True))
    return QueryDescription(parameters, columns, rows, _statement_type(compiled), _read_names(query), query.warnings)


def _statement_type(compiled: CompiledQuery) -> Literal["read", "write", "live"]:
    """Return how to run the statement. EXPLAIN only reads, whatever it explains."""
    if compiled.statement.prefix == "explain":
        return "read"
    return "write" if compiled.writes else "live" if compiled.statement.is_live else "read"


# Columns and number of rows


def _describe_union(outer: TypeInference, parts: tuple[ir.Part, ...]) -> tuple[list[Type], Cardinality]:
    """Return the types of the columns, common to all parts of a union, and the number of rows."""
    described = [_describe_part(outer.copy(), part) for part in parts]
    types = [common_type(alternatives) for alternatives in zip(*(types for types, _ in described), strict=True)]
    return types, described[0][1] if len(parts) == 1 else "many"


def _describe_part(inference: TypeInference, part: ir.Part) -> tuple[list[Type], Cardinality]:
    rows: Cardinality = "one"
    for clause in part.clauses:
        rows = _describe_clause(inference, clause, rows)
    return [inference.types.get(column, column.type) for column in part.columns], rows


def _describe_clause(inference: TypeInference, clause: ir.Clause, rows: Cardinality) -> Cardinality:
    """Return the number of rows after the clause. What the clause implies for the types of its variables is added to
    `inference`."""
    match clause:
        case ir.Match(pattern=pattern, optional=optional):
            matches = _match_cardinality(pattern)
            if optional:
                return _multiply(rows, "many" if matches == "many" else "one")
            inference.assume(pattern.conditions)
            inference.non_null |= {ir.local(node) for node in pattern.nodes}
            return _multiply(rows, matches)
        case ir.Unwind(source=source, variable=variable):
            inference.types[variable] = inference.infer_type(source).member or ANY
            return "many"
        case ir.Require(condition=condition):
            inference.assume([condition])
            return "one" if rows == "at most one" else rows
        case ir.ProcedureCall():
            return "many"
        case ir.Search(variable=variable, conditions=conditions, limit=limit):
            inference.assume(conditions)
            inference.non_null.add(ir.local(variable))
            return "at most one" if rows != "many" and _is_at_most_one(limit) else "many"
        case ir.Project():
            infer_projection(inference, clause)
            return _project_cardinality(clause, rows)
        case ir.Apply(parts=parts, columns=columns, optional=optional):
            types, inner = _describe_union(inference, parts)
            types = [each.as_nullable() for each in types] if optional else types
            inference.types.update(zip(columns, types, strict=True))
            return _multiply(rows, "one" if optional and inner == "at most one" else inner)
        case _ if isinstance(clause, UpdateClause):
            # It may remove a property that a condition has tested.
            inference.non_null = {each for each in inference.non_null if isinstance(each, ir.Local)}
            return "many" if isinstance(clause, Merge) else rows
    return rows


def _multiply(one: Cardinality, other: Cardinality) -> Cardinality:
    """Return the number of rows if there are `other` rows for each of `one` rows."""
    return "many" if "many" in (one, other) else "one" if one == other == "one" else "at most one"


def _match_cardinality(pattern: ir.Pattern) -> Cardinality:
    """Return how often a pattern can match: at most once if every new node has a given id."""
    if pattern.steps or (pattern.time is not None and pattern.time.history):
        return "many"
    identified = {node for condition in pattern.conditions for node in _identified_nodes(condition)}
    return "at most one" if {*pattern.nodes} - pattern.prior_variables <= identified else "many"


def _identified_nodes(condition: Expression) -> Iterator[Variable]:
    """Iterate over the nodes whose id the condition fixes."""
    match condition:
        case ir.Comparison(operator="=", left=left, right=right):
            for side, value in ((left, right), (right, left)):
                node = _node_of_id(side)
                if node is not None and node not in visitor.free_variables(value):
                    yield node


def _node_of_id(expression: Expression) -> Variable | None:
    """Return the node if the expression is its id."""
    match expression:
        case ir.Property(operand=ir.Local(variable=variable), name="id") if variable.type.name == "node":
            return variable
        case ir.Call(function="id" | "elementId", arguments=(ir.Local(variable=variable),)):
            return variable if variable.type.name == "node" else None
    return None


def _project_cardinality(clause: ir.Project, rows: Cardinality) -> Cardinality:
    if clause.is_grouped and not clause.keys:
        rows = "one"
    if clause.limit is not None and _is_at_most_one(clause.limit) and rows == "many":
        rows = "at most one"
    keeps_one = clause.limit is None or (isinstance(clause.limit, ir.Constant) and clause.limit.value != 0)
    if rows == "one" and (clause.skip is not None or clause.where is not None or not keeps_one):
        rows = "at most one"
    return rows


def _is_at_most_one(limit: Expression | None) -> bool:
    return isinstance(limit, ir.Constant) and limit.value in (0, 1)


# Parameters

_JSON_TYPES = frozenset({"string", "integer", "float", "boolean", "map"})
"""Types whose values JSON can represent. Only these are inferred for a parameter without a declared type."""
_TEXTUAL = frozenset({"STARTS WITH", "ENDS WITH", "CONTAINS", "=~"})


def _parameters(query: ir.Query) -> Iterator[Parameter]:
    uses: dict[str, list[Type]] = {}
    parameter_by_member: dict[Variable, str] = {}
    nodes = list(visitor.walk_ir(query))
    for node in nodes:
        if isinstance(node, ir.Unwind) and isinstance(node.source, ir.Parameter):
            parameter_by_member[node.variable] = node.source.name

    def add_use(operand: Expression | None, type_: Type) -> None:
        if type_.name not in _JSON_TYPES and not (
            type_.name == "list" and type_.member and type_.member.name in _JSON_TYPES
        ):
            return
        if isinstance(operand, ir.Parameter):
            uses.setdefault(operand.name, []).append(type_.as_non_null())
        elif isinstance(operand, ir.Local) and operand.variable in parameter_by_member:
            uses.setdefault(parameter_by_member[operand.variable], []).append(
                list_of(type_.as_non_null()).as_non_null()
            )

    for node in nodes:
        _visit_uses(node, add_use)
    for declaration in query.parameters:
        type_ = declaration.type
        is_untyped = type_.name == "any" or (type_.name == "list" and (type_.member or ANY).name == "any")
        inferred = _common_use(uses.get(declaration.name, ()), type_) if is_untyped else None
        type_ = _without_nulls(inferred or type_)
        yield Parameter(
            declaration.name,
            type_.as_nullable() if declaration.optional else type_,
            declaration.optional,
            inferred is not None,
        )


def _visit_uses(node: Any, add_use: Callable[[Expression | None, Type], None]) -> None:
    """Call `add_use` for each operand of an expression or clause, with the type that it must have."""
    match node:
        case ir.Comparison(left=left, right=right):
            add_use(left, right.type)
            add_use(right, left.type)
        case ir.Call(function="IN", arguments=(left, right)):
            add_use(left, right.type.member or ANY)
            add_use(right, list_of(left.type.as_non_null()))
        case ir.Call(function=function, arguments=arguments) if function in _TEXTUAL:
            for argument in arguments:
                add_use(argument, parse_type("string"))
        case ir.Call(arguments=arguments):
            function_ = resolve_function(node)
            for place, argument in enumerate(arguments if function_ else ()):
                type_name = function_.expected_type(place) if function_ else ""
                add_use(argument, parse_type("float" if type_name == "number" else type_name))
        case ir.Project(skip=skip, limit=limit):
            add_use(skip, parse_type("integer"))
            add_use(limit, parse_type("integer"))
        case ir.Search(limit=limit):
            add_use(limit, parse_type("integer"))
        case ir.SearchSignal(query=to, weight=weight, max_distance=max_distance):
            add_use(to, parse_type("string"))
            add_use(weight, parse_type("float"))
            add_use(max_distance, parse_type("integer"))
        case ir.Fusion(boosts=boosts):
            for _, weight in boosts:
                add_use(weight, parse_type("float"))
        case ir.Index(operand=of, index=at):
            add_use(at, parse_type("integer" if of.type.name == "list" else "any"))
        case ir.ReadTime(as_of=as_of, valid_at=valid_at):
            for moment in (as_of, valid_at):
                add_use(moment, parse_type("string"))


def _common_use(uses: Iterable[Type], declared_type: Type) -> Type | None:
    """Return the type that all uses agree on, or None."""
    types = set(uses)
    if len({each.name for each in types}) == 1:
        agreed = common_type(types)
        return agreed if agreed.name != "list" or (agreed.member or ANY).name != "any" else None
    names = {each.name for each in types}
    return parse_type("float") if names == {"integer", "float"} and declared_type.name == "any" else None


def _without_nulls(type_: Type) -> Type:
    """Return the type of an argument: not null, and for a list without nulls among its members, unless declared so."""
    if type_.name == "list" and type_.member is not None:
        type_ = Type("list", type_.nullable, _without_nulls(type_.member))
    return type_ if type_.name == "any" else type_.as_non_null()


# Names that the query reads


def _read_names(query: ir.Query) -> ReadNames:
    query_footprint = compute_footprint(query)
    kinds = _merge_names(
        item_read.kinds if item_read.kinds is not None else item_read.labels for item_read in query_footprint.item_reads
    )
    labels = {label for item_read in query_footprint.item_reads for label in item_read.labels or ()} - {*(kinds or ())}
    relations = _merge_names(relation_read.kinds for relation_read in query_footprint.relation_reads)
    properties = {
        f"{kind}.{name}"
        for properties_read in (*query_footprint.item_properties, *query_footprint.relation_properties)
        for kind in properties_read.kinds or ("*",)
        for name in (properties_read.names if properties_read.names is not None else ("*",))
    }
    return ReadNames(kinds, tuple(sorted(labels)), relations, tuple(sorted(properties)))


def _merge_names(name_sets: Iterable[frozenset[str] | None]) -> tuple[str, ...] | None:
    merged: set[str] = set()
    for names in name_sets:
        if names is None:
            return None
        merged |= names
    return tuple(sorted(merged))


# Output


def type_text(type_: Type) -> str:
    """Return a type as text: `string?` may be null, `{text: string?}` is a map with that entry."""
    suffix = "?" if type_.nullable and type_.name not in ("any", "null") else ""
    if type_.name == "list":
        return f"{type_text(type_.member or ANY)}[]{suffix}"
    if type_.name == "map" and type_.fields is not None:
        return f"{{{', '.join(f'{name}: {type_text(field_type)}' for name, field_type in type_.fields)}}}{suffix}"
    if type_.name in ("node", "relation") and type_.kinds:
        return f"{'|'.join(sorted(type_.kinds))}{suffix}"
    return f"{type_.name}{suffix}"


def as_data(description: QueryDescription) -> dict[str, Any]:
    """Return the description as data for JSON."""
    return {
        "parameters": [
            {"name": item.name, "type": type_text(item.type), "optional": item.optional, "inferred": item.inferred}
            for item in description.parameters
        ],
        "columns": [{"name": item.name, "type": type_text(item.type)} for item in description.columns],
        "rows": description.rows,
        "does": description.statement_type,
        "reads": {
            "kinds": description.reads.kinds,
            "labels": description.reads.labels,
            "relations": description.reads.relations,
            "properties": description.reads.properties,
        },
        "warnings": [str(item) for item in description.warnings],
    }
