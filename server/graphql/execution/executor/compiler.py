"""Compile a selection to one Python function, from the value of a field to the response for it.

    memories { nodes { id tags } }   becomes, for the value of `memories`:

    def f1(v1):
        if type(v1) is c1:                          # Connection
            v2 = v1.nodes
            if type(v2) is list or type(v2) is tuple:
                v3 = []
                for v4 in v2:
                    if type(v4) is c2: ...          # Memory: its fields, and then v4 = {'id': v5, 'tags': v6}
                    v3.append(v4)
                v2 = v3
            else: raise c3                          # UnexpectedValueError
            v1 = {'nodes': v2}
        ...
        return v1

Text that a client wrote is in this code only as string literals; everything else is bound by name. The function returns
what graphql-core would return without an error, or raises.
"""

import itertools
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple

from graphql import (
    FieldNode,
    GraphQLAbstractType,
    GraphQLError,
    GraphQLField,
    GraphQLObjectType,
    GraphQLOutputType,
    GraphQLSchema,
    OperationDefinitionNode,
    VariableNode,
    is_abstract_type,
    is_leaf_type,
    is_list_type,
    is_non_null_type,
    is_object_type,
)
from graphql.execution.collect_fields import FieldDetails, FragmentDetails, GroupedFieldSet, collect_subfields
from graphql.execution.values import VariableValues, get_argument_values

from server.graphql.execution.executor.leaves import UnexpectedValueError, write_leaf
from server.graphql.execution.executor.shapes import UncompilableError, field_source, is_shared, object_classes
from server.graphql.execution.field_access import FieldReader
from server.graphql.execution.selection import Path

CompiledFunction = Callable[[Any], Any]
type FieldWithVariables = tuple[GraphQLField, FieldNode]
"""A field and its node, whose arguments contain variables: each execution has to validate them."""

MAX_FIELDS = 2_000
"""Fields that are compiled for one operation, counted for each type that has them; one takes some 50 µs. A few lines of
GraphQL can request a million fields, of which graphql-core would visit only those with values."""

_MAX_BLOCK_DEPTH = 10
"""Depth of nested blocks in one function; deeper selections get a function of their own. Python allows 20."""

_INCREMENTAL_DIRECTIVES = frozenset({"defer", "stream"})


@dataclass
class Budget:
    """The number of fields that may still be compiled for an operation."""

    fields: int = MAX_FIELDS


class Operation(NamedTuple):
    """The operation that a selection belongs to."""

    schema: GraphQLSchema
    operation: OperationDefinitionNode
    fragments: dict[str, FragmentDetails]
    variables: VariableValues
    budget: Budget
    supports_casts: bool = True
    """Whether an object may be cast to another type than its class (`strawberry.cast`)."""


class CompiledSelection(NamedTuple):
    run: CompiledFunction
    variable_fields: Sequence[FieldWithVariables]


class PartialSelection(NamedTuple):
    """The fields of one type of which only some can be compiled: these, and the response keys of the others."""

    selection: CompiledSelection
    other_names: Sequence[str]


def compile_selection(
    operation: Operation, type_: GraphQLOutputType, details: Sequence[FieldDetails], path: Path
) -> CompiledSelection:
    """Compile the whole selection of a field for values of this type. Raise `UncompilableError` if any part of it can't
    be compiled."""
    if not _is_immediate(details):
        raise UncompilableError("a part of it is deferred")
    writer = _CodeWriter(operation)
    return writer.build(writer.write_function(type_, details, path, nullable=True))


def compile_parts(
    operation: Operation, type_: GraphQLObjectType, fields: GroupedFieldSet, path: Path
) -> PartialSelection | None:
    """Compile as many fields of an object as possible; return None if none can be compiled."""
    other_names = []
    for name, details in fields.items():
        try:
            compile_fields(operation, type_, {name: details}, path)
        except UncompilableError:
            other_names.append(name)
    if len(other_names) == len(fields):
        return None
    return PartialSelection(
        compile_fields(operation, type_, {key: nodes for key, nodes in fields.items() if key not in other_names}, path),
        other_names,
    )


def compile_fields(
    operation: Operation, type_: GraphQLObjectType, fields: GroupedFieldSet, path: Path
) -> CompiledSelection:
    """Compile these fields of an object type."""
    writer = _CodeWriter(operation)
    return writer.build(writer.write_object_function(type_, fields, path))


class _CodeWriter:
    """The code for one selection, while it is written. A field that several types have gets one function for all of
    them if it has nested fields."""

    def __init__(self, operation: Operation) -> None:
        self._operation = operation
        self._globals: dict[str, object] = {}
        self._names: dict[int, str] = {}
        self._functions: dict[object, str] = {}
        self._shared_caches: dict[object, str] = {}
        self._local_caches: dict[str, None] = {}
        self._readers: dict[object, CompiledFunction | str] = {}
        self._lines: list[str] = []
        self._variable_fields: dict[tuple[int, int], FieldWithVariables] = {}
        self._counter = itertools.count(1)
        self._raise = f"raise {self._bind(UnexpectedValueError)}"

    def build(self, function: str) -> CompiledSelection:
        """Compile the code and return the function with this name."""
        try:
            code = compile("\n".join(self._lines), "<a compiled selection>", "exec", dont_inherit=True)
        except (SyntaxError, RecursionError, MemoryError) as error:  # nested deeper than Python allows
            raise UncompilableError("nested too deeply") from error
        exec(code, self._globals)  # noqa: S102  # client text is in it only as string literals
        run: Any = self._globals[function]
        return CompiledSelection(run, tuple(self._variable_fields.values()))

    def write_function(
        self, type_: GraphQLOutputType, details: Sequence[FieldDetails], path: Path, *, nullable: bool
    ) -> str:
        """Write the function that completes the values of a field, unless there is one already, and return its name."""
        key = (str(type_), nullable, path, *(id(each.node) for each in details))
        if key not in self._functions:
            name, v = f"f{len(self._functions)}", self._new_name("v")
            self._functions[key] = name
            self._define(name, v, lambda: self._write_value(type_, v, details, path, nullable, 1))
        return self._functions[key]

    def write_object_function(self, type_: GraphQLObjectType, fields: GroupedFieldSet, path: Path) -> str:
        """Write the function that returns these fields of an object, and return its name."""
        v = self._new_name("v")
        self._define("f", v, lambda: self._write_object(type_, v, lambda _: fields, path, False, 1))
        return "f"

    def _define(self, name: str, v: str, write: Callable[[], Iterator[str]]) -> None:
        outer_caches, self._local_caches = self._local_caches, {}
        lines = list(write())
        self._lines += [f"def {name}({v}):", *(f"    {cache} = {{}}" for cache in self._local_caches)]
        self._lines += [*_indent(lines), f"    return {v}"]
        self._local_caches = outer_caches

    # Code for values: lines that replace the value in the variable `v` by its value in the response

    def _write_value(
        self, type_: GraphQLOutputType, v: str, details: Sequence[FieldDetails], path: Path, nullable: bool, depth: int
    ) -> Iterator[str]:
        if is_non_null_type(type_):
            type_, nullable = type_.of_type, False
        if is_leaf_type(type_):
            return write_leaf(type_, v, nullable, self._bind)
        if is_list_type(type_):
            return self._write_list(type_.of_type, v, details, path, nullable, depth)
        assert is_abstract_type(type_) or is_object_type(type_)
        return self._write_object(type_, v, lambda each: self._subfields(each, details), path, nullable, depth)

    def _write_list(
        self,
        item_type: GraphQLOutputType,
        v: str,
        details: Sequence[FieldDetails],
        path: Path,
        nullable: bool,
        depth: int,
    ) -> Iterator[str]:
        items, item = self._new_name("v"), self._new_name("v")
        yield f"if type({v}) is list or type({v}) is tuple:"
        yield f"    {items} = []"
        yield f"    for {item} in {v}:"
        yield from _indent(self._write_value(item_type, item, details, path, True, depth + 2), 2)
        yield f"        {items}.append({item})"
        yield f"    {v} = {items}"
        yield self._fallback(v, nullable)

    def _write_object(
        self, type_: GraphQLObjectType | GraphQLAbstractType, v: str,
        fields: Callable[[GraphQLObjectType], GroupedFieldSet], path: Path, nullable: bool, depth: int,
    ) -> Iterator[str]:  # fmt: skip
        """Write the fields of an object for each class that it may have. Classes with equal code share one block."""
        types = object_classes(self._operation.schema, type_)
        # A field that several types have gets a function of its own, as if it were too deep for a block.
        field_depth = depth + 1 if len(types) == 1 else _MAX_BLOCK_DEPTH + 1
        blocks: dict[tuple[str, ...], list[type]] = {}
        start = next(self._counter)
        for of_class, object_type in types.items():
            self._counter = itertools.count(start)  # equal variable names, so that equal blocks can be found
            lines = tuple(self._write_fields(object_type, of_class, v, fields(object_type), path, field_depth))
            blocks.setdefault(lines, []).append(of_class)
        may_be_cast = not is_object_type(type_) or type_.is_type_of is not None
        if may_be_cast and self._operation.supports_casts:
            yield f"if {self._bind(getattr)}({v}, '__as_strawberry_type__', None) is not None: {self._raise}"
        for n, (lines, classes_of_block) in enumerate(blocks.items()):
            type_tests = " or ".join(f"type({v}) is {self._bind(of_class)}" for of_class in classes_of_block[:2])
            test = (
                type_tests if len(classes_of_block) <= 2 else f"type({v}) in {self._bind(frozenset(classes_of_block))}"
            )
            yield f"{'elif' if n else 'if'} {test}:"
            yield from _indent(lines)
        yield self._fallback(v, nullable)

    def _write_fields(
        self, parent_type: GraphQLObjectType, of_class: type, v: str, fields: GroupedFieldSet, path: Path, depth: int
    ) -> Iterator[str]:
        entries = []
        for name, details in fields.items():
            self._operation.budget.fields -= 1
            if self._operation.budget.fields < 0:
                raise UncompilableError("too many fields")
            node = details[0].node
            if node.name.value == "__typename":
                entries.append(f"{_literal(name)}: {_literal(parent_type.name)}")
                continue
            value, field_path = self._new_name("v"), (*path, name)
            field = self._operation.schema.get_field(parent_type, node.name.value)
            if field is None:
                continue
            self._check(field, details)
            source = field_source(field, of_class, node.name.value)
            reader = source if isinstance(source, str) else self._get_reader(source, field_path, node.name.value)
            yield f"{value} = {v}.{reader}" if isinstance(reader, str) else f"{value} = {self._bind(reader)}({v})"
            if node.selection_set and is_shared(field):
                yield from self._write_shared(field.type, value, details, field_path, depth)
            else:
                yield from self._write_nested(field.type, value, details, field_path, depth)
            entries.append(f"{_literal(name)}: {value}")
        yield f"{v} = {{{', '.join(entries)}}}"

    def _get_reader(self, source: FieldReader, path: Path, name: str) -> CompiledFunction | str:
        """Return the same reader for each block that reads the field, so that equal blocks can be found."""
        key = (source, path, name)
        self._readers[key] = self._readers.get(key) or source(path, name)
        return self._readers[key]

    def _write_nested(
        self, type_: GraphQLOutputType, v: str, details: Sequence[FieldDetails], path: Path, depth: int
    ) -> Iterator[str]:
        if details[0].node.selection_set and depth > _MAX_BLOCK_DEPTH:
            yield f"{v} = {self.write_function(type_, details, path, nullable=True)}({v})"
        else:
            yield from self._write_value(type_, v, details, path, True, depth)

    def _write_shared(
        self, type_: GraphQLOutputType, v: str, details: Sequence[FieldDetails], path: Path, depth: int
    ) -> Iterator[str]:
        """Write a value that many objects share, so that its response is built once and cached by the id of the value.
        The cache also holds the value itself: no other one can then get the same id."""
        key = (str(type_), path, *(id(each.node) for each in details))
        cache = self._shared_caches.setdefault(key, f"shown{len(self._shared_caches)}")
        self._local_caches[cache] = None
        original, cache_entry = self._new_name("v"), self._new_name("v")
        yield f"{original} = {v}"
        yield f"{cache_entry} = {cache}.get(id({original}))"
        yield f"if {cache_entry} is None:"
        yield from _indent(self._write_nested(type_, v, details, path, depth + 1))
        yield f"    {cache}[id({original})] = {v}, {original}"
        yield f"else: {v} = {cache_entry}[0]"

    # Checks and names

    def _subfields(self, parent_type: GraphQLObjectType, details: Sequence[FieldDetails]) -> GroupedFieldSet:
        schema, operation, fragments, variables = self._operation[:4]
        try:
            result = collect_subfields(schema, fragments, variables, operation, parent_type, list(details))
        except GraphQLError as error:
            raise UncompilableError("a condition is invalid") from error
        if result.new_defer_usages:
            raise UncompilableError("a part of it is deferred")
        return result.grouped_field_set

    def _check(self, field: GraphQLField, details: Sequence[FieldDetails]) -> None:
        """Raise `UncompilableError` if the field is deferred or its arguments are invalid. Arguments with variables are
        recorded instead, for each execution to validate."""
        if not _is_immediate(details):
            raise UncompilableError("a part of it is deferred")
        node = details[0].node
        if not field.args and not node.arguments:
            return
        if any(_has_variables(argument.value) for argument in node.arguments or ()):
            self._variable_fields[id(field), id(node)] = (field, node)
        elif not has_valid_arguments((field, node), self._operation.variables):
            raise UncompilableError("its arguments are invalid")

    def _fallback(self, v: str, nullable: bool) -> str:
        return f"elif {v} is not None: {self._raise}" if nullable else f"else: {self._raise}"

    def _bind(self, value: object) -> str:
        name = self._names.get(id(value))
        if name is None:
            name = f"c{len(self._globals)}"
            self._names[id(value)], self._globals[name] = name, value
        return name

    def _new_name(self, prefix: str) -> str:
        return f"{prefix}{next(self._counter)}"


def _is_immediate(details: Iterable[FieldDetails]) -> bool:
    """Whether no part of a field is deferred or streamed, or is in a fragment with variables of its own."""
    return not any(
        defer_usage
        or fragment_variables
        or any(each.name.value in _INCREMENTAL_DIRECTIVES for each in node.directives or ())
        for node, defer_usage, fragment_variables in details
    )


def has_valid_arguments(variable_field: FieldWithVariables, variables: VariableValues) -> bool:
    """Whether graphql-core accepts the arguments of a field."""
    field, node = variable_field
    try:
        get_argument_values(field, node, variables)
    except GraphQLError:
        return False
    return True


def _has_variables(value: Any) -> bool:
    if isinstance(value, VariableNode):
        return True
    members = [*getattr(value, "values", ()), *(each.value for each in getattr(value, "fields", ()))]
    return any(_has_variables(each) for each in members)


def _literal(text: str) -> str:
    """Return the Python literal of a text, whatever it contains."""
    return repr(str.__str__(text))


def _indent(lines: Iterable[str], levels: int = 1) -> Iterator[str]:
    return ("    " * levels + line for line in lines)
