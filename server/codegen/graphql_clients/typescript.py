"""A client in TypeScript: interfaces for inputs and results, typed documents, and a class with a method for each.

Names are those of GraphQL. Times are the ISO 8601 text of the response: a Date has milliseconds, and they have
microseconds. Datetime inputs can also be a Date. Integers are exact up to 2^53.
"""

import json
from collections.abc import Iterator, Mapping, Sequence

from server.codegen.graphql_clients.model import (
    ClientModel,
    Enum,
    EnumType,
    Field,
    Input,
    ListType,
    Method,
    NullableType,
    ObjectType,
    Record,
    ScalarType,
    TypenameType,
    Union,
    ValueType,
)
from server.codegen.manifest import document_id
from server.codegen.naming import camel_case, pascal_case, unused_name
from server.codegen.typescript_source import comment_lines, format_module, list_type, template_literal

TEMPLATES = ("values.ts", "errors.ts", "protocol.ts", "transport.ts")
_SCALARS = {
    "ID": "string", "String": "string", "Int": "number", "Float": "number", "Boolean": "boolean",
    "DateTime": "DateTime", "Date": "string", "Time": "string", "Position": "number", "BigInt": "string",
    "LocalDateTime": "string", "LocalTime": "string", "Duration": "string",
}  # fmt: skip
"""TypeScript types of scalars. Any other scalar is JSON."""
OTHER = "%other"
"""Stands for values that are newer than the client. No value equals it, so that `switch` needs a default case."""
_ERRORS = (
    "AuthenticationError", "ClientError", "ConflictError", "ConnectError", "DisconnectedError", "ForbiddenError",
    "InvalidInputError", "InvalidResponseError", "LimitExceededError", "NotFoundError", "OperationError", "Problem",
    "RequirementError", "ResponseTimeoutError", "ServerBusyError", "ServerTooOldError", "UnavailableError",
    "formatProblem",
)  # fmt: skip
RESERVED_TYPES = frozenset(_ERRORS) | frozenset(
    """Array AsyncGenerator Boolean Client ClientOptions Date DateTime Duration GraphqlError Json Number Object
    Operation Promise RequestOptions Retries String Symbol Transport TypedDocument Variables""".split()
)
_RESERVED_METHODS = frozenset(
    """actingFor constructor options position query readBody readResponse retries send skipServer subscribe token url
    waitBeforeRetry""".split()
)
_IMPORTS = {"values": ("type DateTime", "type Json")}


def generate_modules(model: ClientModel, is_trusted: bool) -> Mapping[str, str]:
    """Return the modules of a client by file name. A trusted client has no texts of documents."""
    variable_types = _variable_types(model)
    inputs: list[str] = []
    for enum in model.enums:
        inputs += ["", *_enum(enum)]
    for declaration in model.inputs:
        inputs += ["", *_input(declaration)]
    fallback_names = {union.other.name for union in model.results if isinstance(union, Union)}
    results: list[str] = []
    for result in model.results:
        results += [
            "",
            *(_record(result, result.name in fallback_names) if isinstance(result, Record) else _union(result)),
        ]
    documents: list[str] = []
    for method in model.methods:
        if method.variables:
            inputs += ["", f"export interface {variable_types[method.name]} {{", *_fields(method.variables), "}"]
        documents += ["", *_document(method, variable_types[method.name], is_trusted)]
    operation_imports = {
        "inputs": [f"type {variable_types[method.name]}" for method in model.methods if method.variables],
        "protocol": ("type TypedDocument",),
        "results": [f"type {method.result.name}" for method in model.methods],
        "transport": ("Transport", "type RequestOptions"),
    }
    enum_imports = {"inputs": [f"type {enum.name}" for enum in model.enums]}
    return {
        "inputs.ts": format_module("Inputs and variables, and the enums of inputs and results.", _IMPORTS, inputs),
        "results.ts": format_module(
            "Results of the operations, and their shared fragments.", {**enum_imports, **_IMPORTS}, results
        ),
        "documents.ts": format_module(
            "The operations, with the types of their results and variables.", operation_imports, documents
        ),
        "client.ts": format_module(
            "The client.", {"documents": ("* as documents",), **operation_imports}, [*_client(model, variable_types)]
        ),
    }


def _variable_types(model: ClientModel) -> dict[str, str]:
    """Return the names of the types of variables, by operation."""
    used_names = {each.name for each in (*model.inputs, *model.enums, *model.results)}
    return {
        method.name: unused_name(f"{pascal_case(method.name)}Variables", used_names) if method.variables else "object"
        for method in model.methods
    }


# Inputs


def _enum(enum: Enum) -> Iterator[str]:
    yield from comment_lines(enum.doc)
    yield f"export type {enum.name} ="
    for value, doc in enum.values:
        yield from comment_lines(doc, "  ")
        yield f"  | {json.dumps(value)}{';' if value == enum.values[-1][0] else ''}"


def _input(declaration: Input) -> Iterator[str]:
    yield from comment_lines(declaration.doc)
    if not declaration.is_one_of:
        yield f"export interface {declaration.name} {{"
        yield from _fields(declaration.fields)
        yield "}"
        return
    yield f"export type {declaration.name} ="
    for field in declaration.fields:
        type_ = field.type.inner if isinstance(field.type, NullableType) else field.type
        excluded_fields = "".join(
            f"; readonly {other.key}?: never" for other in declaration.fields if other is not field
        )
        yield from comment_lines(field.doc, "  ", field.deprecation)
        end = ";" if field is declaration.fields[-1] else ""
        yield f"  | {{ readonly {field.key}: {input_type(type_)}{excluded_fields} }}{end}"


def _fields(fields: Sequence[Field]) -> Iterator[str]:
    for field in fields:
        yield from comment_lines(field.doc, "  ", field.deprecation)
        undefined = " | undefined" * field.is_optional
        yield f"  readonly {field.key}{'?' * field.is_optional}: {input_type(field.type)}{undefined};"


def input_type(type_: ValueType) -> str:
    match type_:
        case NullableType(ScalarType(name)) if name not in _SCALARS:
            return "unknown"
        case NullableType(inner):
            return f"{input_type(inner)} | null"
        case ListType(item):
            return list_type(input_type(item))
        case ScalarType("DateTime"):
            return "DateTime | Date"
        case ScalarType(name):
            return _SCALARS.get(name, "unknown")
        case EnumType(name) | ObjectType(name):
            return name
    raise AssertionError(type_)


# Results


def _record(record: Record, is_other: bool) -> Iterator[str]:
    yield from comment_lines(record.doc)
    bases = f" extends {', '.join(base.name for base in record.bases)}" if record.bases else ""
    yield f"export interface {record.name}{bases} {{"
    if is_other and all(field.key != "__typename" for field in record.own_fields):
        yield f"  readonly __typename: {json.dumps(OTHER)};"
    for field in record.own_fields:
        yield from comment_lines(field.doc, "  ", field.deprecation)
        type_ = json.dumps(OTHER) if is_other and field.key == "__typename" else result_type(field.type)
        yield f"  readonly {field.key}{'?' * field.is_optional}: {type_};"
    yield "}"


def _union(union: Union) -> Iterator[str]:
    yield from comment_lines(union.doc)
    members = [*(record.name for _, record in union.members), union.other.name]
    yield f"export type {union.name} = {' | '.join(members)};"


def result_type(type_: ValueType) -> str:
    match type_:
        case NullableType(ScalarType(name)) if name not in _SCALARS:
            return "Json"
        case NullableType(inner):
            return f"{result_type(inner)} | null"
        case ListType(item):
            return list_type(result_type(item))
        case ScalarType(name):
            return _SCALARS.get(name, "Json")
        case EnumType(name):
            return f"{name} | {json.dumps(OTHER)}"
        case ObjectType(name):
            return name
        case TypenameType(names):
            return " | ".join(map(json.dumps, names)) or "string"
    raise AssertionError(type_)


# Methods


def _document(method: Method, variables: str, is_trusted: bool) -> Iterator[str]:
    yield from comment_lines(method.doc)
    yield f"export const {_document_name(method)}: TypedDocument<{method.result.name}, {variables}> = {{"
    yield f"  name: {json.dumps(method.name)},"
    yield f"  id: {json.dumps(document_id(method.text))},"
    yield f"  text: {'null' if is_trusted else template_literal(method.text)},"
    if method.key_paths:
        yield f"  keyPaths: {json.dumps(method.key_paths)},"
    yield f"  isRepeatable: {json.dumps(method.is_repeatable)},"
    if resumption := method.resumption:
        end_type = f", endType: {json.dumps(resumption.end_type)}" if resumption.end_type else ""
        variable, field = json.dumps(resumption.variable), json.dumps(resumption.field)
        yield f"  resumption: {{ variable: {variable}, field: {field}{end_type} }},"
    if method.message_types:
        yield f"  messageTypes: {json.dumps(method.message_types)},"
    yield "};"


def _document_name(method: Method) -> str:
    return f"{pascal_case(method.name)}Document"


def _client(model: ClientModel, variable_types: Mapping[str, str]) -> Iterator[str]:
    yield from ["", "/** A method for each operation. */", "export class Client extends Transport {"]
    if model.endpoint:
        yield from [f'  protected static override readonly endpoint: string = "{model.endpoint}";', ""]
    for index, method in enumerate(model.methods):
        yield from [""] if index else []
        yield from _method(method, variable_types[method.name])
    yield "}"
    yield ""
    yield 'export * from "./errors.js";'
    yield 'export type * from "./inputs.js";'
    yield 'export type { TypedDocument } from "./protocol.js";'
    yield 'export type * from "./results.js";'
    yield 'export type { ClientOptions, RequestOptions, Retries } from "./transport.js";'
    yield 'export type { DateTime, Json } from "./values.js";'


def _method(method: Method, variables: str) -> Iterator[str]:
    name = camel_case(method.name)
    name = f"{name}Operation" if name in _RESERVED_METHODS else name
    result = method.result.name
    return_type = f"AsyncGenerator<{result}, void>" if method.is_subscription else f"Promise<{result}>"
    default = " = {}" if all(variable.is_optional for variable in method.variables) else ""
    parameter = f"variables: {variables}{default}, " if method.variables else ""
    argument = "variables" if method.variables else "{}"
    call = "subscribe" if method.is_subscription else "query"
    yield from comment_lines(method.doc, "  ")
    yield f"  {name}({parameter}options: RequestOptions = {{}}): {return_type} {{"
    yield f"    return this.{call}(documents.{_document_name(method)}, {argument}, options);"
    yield "  }"
