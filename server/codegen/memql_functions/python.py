"""Functions in Python: an asynchronous module, and its synchronous variant.

A row is a frozen dataclass. Dates and times have Python's types; a duration is ISO 8601 text, because it can have
months. An optional parameter is a keyword with a default.
"""

import json
from collections.abc import Iterator, Mapping, Sequence
from itertools import chain

from memql.types.expression_types import ANY, Type
from server.codegen.memql_functions.model import Field, Function, ModuleModel, Record
from server.codegen.naming import number_duplicates, python_name
from server.codegen.python_source import Imports, docstring_lines, format_module, string_literal, to_sync

TEMPLATES = (
    "__init__.py", "client_version.py", "errors.py", "forks.py", "protocol.py", "transport.py", "runtime.py",
    "executors.py", "http_executor.py",
)  # fmt: skip
_TYPES = {
    "string": "str", "integer": "int", "float": "float", "boolean": "bool", "date": "date", "datetime": "datetime",
    "time": "time", "localtime": "time", "localdatetime": "datetime", "duration": "Duration", "null": "None",
    "map": "dict[str, Json]", "path": "Path",
}  # fmt: skip
_PARSERS = {
    "float": "to_float", "date": "to_date", "datetime": "to_datetime", "time": "to_time", "localtime": "to_time",
    "localdatetime": "to_datetime", "path": "Path.parse",
}  # fmt: skip
_IMPORTS: Imports = {
    "collections.abc": ("AsyncIterator", "Callable", "Iterator", "Mapping", "Sequence"),
    "dataclasses": ("dataclass",),
    "datetime": ("date", "datetime", "time", "timedelta"),
    "typing": ("Any", "Literal"),
    ".runtime": (
        "Change", "Duration", "Json", "Node", "Path", "Relation", "list_of", "nullable", "optional_row",
        "parse_by_kind", "single_row", "to_date", "to_datetime", "to_float", "to_time",
    ),
}  # fmt: skip
_EXECUTORS = ("Executor", "LiveExecutor", "WritingExecutor", "parse_changes")
_RESERVED_FIELDS = frozenset("bool date datetime dict float int list parse str time tuple".split())
"""Names that the annotations of other fields need."""
_RESERVED_PARAMETERS = frozenset("Any Mapping Sequence executor idempotency_key row rows".split())
_RESERVED_FUNCTIONS = frozenset(
    (*"bool dict float int list object str tuple".split(), *chain(*_IMPORTS.values()), *_EXECUTORS,
     *map(to_sync, _EXECUTORS))
)  # fmt: skip
"""Names that the functions of a module use themselves."""


def generate_modules(name: str, docstring: str, model: ModuleModel) -> Mapping[str, str]:
    """Return the modules of a statement file, by file name."""
    functions = [line for function in model.functions for line in ("", "", *_function(function, model))]
    definitions: list[str] = []
    for record in model.records:
        definitions += ["", "", *_record(record, model)]
    for parser, records in _union_parsers(model).items():
        definitions += ["", "", *_union_parser(parser, records)]
    for function in model.functions:
        definitions += ["", "", f"{function.constant} = {string_literal(function.text)}"]
    shared_names = [*(function.constant for function in model.functions), *(record.name for record in model.records)]
    sync_imports = {**_IMPORTS, ".executors_sync": [to_sync(each) for each in _EXECUTORS], f".{name}": shared_names}
    return {
        f"{name}.py": format_module(docstring, {**_IMPORTS, ".executors": _EXECUTORS}, definitions + functions),
        f"{name}_sync.py": format_module(docstring, sync_imports, [to_sync("\n".join(functions))]),
    }


# Records


def _record(record: Record, model: ModuleModel) -> Iterator[str]:
    yield "@dataclass(frozen=True, slots=True)"
    yield f"class {record.name}:"
    if record.doc:
        yield from docstring_lines(_sentence(record.doc), "    ")
        yield ""
    names = number_duplicates([python_name(each.name, _RESERVED_FIELDS) for each in record.fields])
    types = [result_type(each.type, model) for each in record.fields]
    fields = [*_graph_fields(record), *zip(names, types, strict=True)]
    yield from (f"    {name}: {type_}" for name, type_ in fields)
    yield ""
    argument = "row" if record.source == "row" else "value"
    yield "    @classmethod"
    yield f"    def parse(cls, {argument}: Any) -> {record.name}:"
    yield "        return cls("
    for name, _ in _graph_fields(record):
        yield '            tuple(value.get("labels", ())),' if name == "labels" else f'            value["{name}"],'
    for index, each in enumerate(record.fields):
        value = f"row[{index}]" if record.source == "row" else _map_value(each)
        parser = _parser(each.type, model)
        yield f"            {f'{parser}({value})' if parser else value},"
    yield "        )"


def _sentence(text: str) -> str:
    return text if text.endswith(".") else f"{text[0].upper()}{text[1:]}."


def _graph_fields(record: Record) -> list[tuple[str, str]]:
    """Return the fields that every node or relation has, with their types."""
    fields = [("id", "str"), ("kind", f'Literal["{record.kind}"]')]
    if record.source == "node":
        return [*fields, ("labels", "tuple[str, ...]")]
    if record.source == "relation":
        return [*fields, ("source", "str"), ("target", "str"), ("weight", "float")]
    return []


def _map_value(field: Field) -> str:
    """Return the access to a value of a map, which omits some values that are null."""
    key = json.dumps(field.key, ensure_ascii=False)
    return f"value.get({key})" if field.type.nullable or field.type.name == "any" else f"value[{key}]"


def _union_parsers(model: ModuleModel) -> dict[str, list[Record]]:
    """Return the records of each union of kinds, by the name of the function that parses it."""
    parsers: dict[str, list[Record]] = {}
    for record in model.records:
        for field in record.fields:
            type_: Type | None = field.type
            while type_ is not None:
                if len(records := model.graph_records(type_)) > 1:
                    parsers[_union_parser_name(records)] = records
                type_ = type_.member
    return dict(sorted(parsers.items()))


def _union_parser_name(records: Sequence[Record]) -> str:
    return f"parse_{'_or_'.join(record.name.lower() for record in records)}"


def _union_parser(name: str, records: Sequence[Record]) -> Iterator[str]:
    union = " | ".join(record.name for record in records)
    yield f"def {name}(value: Any) -> {union}:"
    yield f"    parsers: Mapping[str, Callable[[Any], {union}]] = {{"
    yield from (f'        "{record.kind}": {record.name}.parse,' for record in records)
    yield "    }"
    yield "    return parse_by_kind(value, parsers)"


# Types


def result_type(type_: Type, model: ModuleModel) -> str:
    if type_.name == "any":
        return "Json"
    if type_.name == "list":
        name = f"list[{result_type(type_.member or ANY, model)}]"
    elif type_.fields is not None:
        name = model.map_records[type_.fields].name
    elif type_.name in ("node", "relation"):
        name = " | ".join(record.name for record in model.graph_records(type_)) or type_.name.capitalize()
    else:
        name = _TYPES[type_.name]
    return f"{name} | None" if type_.nullable and name != "None" else name


def _parser(type_: Type, model: ModuleModel) -> str:
    """Return the function that converts JSON to this type; empty if no conversion is necessary."""
    if type_.name == "list":
        member = _parser(type_.member or ANY, model)
        parser = f"list_of({member})" if member else ""
    elif type_.fields is not None:
        parser = f"{model.map_records[type_.fields].name}.parse"
    elif type_.name in ("node", "relation"):
        match model.graph_records(type_):
            case []:
                parser = f"{type_.name.capitalize()}.parse"
            case [record]:
                parser = f"{record.name}.parse"
            case records:
                parser = _union_parser_name(records)
    else:
        parser = _PARSERS.get(type_.name, "")
    return f"nullable({parser})" if parser and type_.nullable else parser


def parameter_type(type_: Type) -> str:
    if type_.name == "any":
        return "object"
    if type_.name == "list":
        name = f"Sequence[{parameter_type(type_.member or ANY)}]"
    else:
        name = {"duration": "Duration | timedelta", "map": "Mapping[str, object]"}.get(type_.name) or _TYPES[type_.name]
    return f"{name} | None" if type_.nullable else name


# Functions


def _function(function: Function, model: ModuleModel) -> Iterator[str]:
    """Yield the asynchronous function."""
    is_live = function.mode == "live"
    reserved = _RESERVED_FUNCTIONS.union(record.name for record in model.records)
    yield f"{'def' if is_live else 'async def'} {python_name(function.name, reserved, 'query')}("
    yield f"    executor: {'LiveExecutor' if is_live else 'WritingExecutor' if function.is_write else 'Executor'},"
    yield "    /,"
    if function.parameters or function.is_write:
        yield "    *,"
    names = number_duplicates([python_name(each.name, _RESERVED_PARAMETERS) for each in function.parameters])
    for name, each in sorted(zip(names, function.parameters, strict=True), key=lambda pair: pair[1].optional):
        yield f"    {name}: {parameter_type(each.type)}{' = None' if each.optional else ''},"
    if function.is_write:
        yield "    idempotency_key: str | None = None,"
    yield f") -> {_return_type(function)}:"
    yield from docstring_lines(function.doc, "    ")
    values = ", ".join(
        f"{json.dumps(each.name, ensure_ascii=False)}: {name}"
        for name, each in zip(names, function.parameters, strict=True)
    )
    arguments = f"{function.constant}, {{{values}}}"
    yield from (f"    {line}" for line in _function_body(function, arguments))


def _return_type(function: Function) -> str:
    if not function.row_type:
        return "None"
    if function.mode == "live":
        return f"AsyncIterator[Change[{function.row_type}]]"
    if function.mode == "one":
        return function.row_type if function.cardinality == "one" else f"{function.row_type} | None"
    return f"list[{function.row_type}]"


def _function_body(function: Function, arguments: str) -> Iterator[str]:
    method = f"write({arguments}, idempotency_key)" if function.is_write else f"rows({arguments})"
    call, parse = f"await executor.{method}", f"{function.row_type}.parse"
    if not function.row_type:
        yield call
    elif function.mode == "live":
        yield f"return parse_changes(executor.live({arguments}), {parse})"
    elif function.mode == "one" and function.cardinality == "one":
        yield f"return {parse}(single_row({call}))"
    elif function.mode == "one":
        yield f"row = optional_row({call})"
        yield f"return None if row is None else {parse}(row)"
    else:
        yield f"return [{parse}(row) for row in {call}]"
