"""A client in Python: pydantic models for inputs and results, and a class with an asynchronous method for each
operation. The synchronous class is derived from it.

Names follow Python's conventions. A field has an alias if its GraphQL name does not follow from its Python name.
"""

import json
from collections.abc import Collection, Iterator, Mapping, Sequence

from pydantic import BaseModel

from memql.client.core.values import to_graphql_name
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
from server.codegen.naming import number_duplicates, python_name, snake_case
from server.codegen.python_source import (
    LINE_LENGTH,
    Imports,
    bracketed,
    docstring_lines,
    format_exports,
    format_module,
    string_literal,
    to_sync_module,
)

TEMPLATES = ("__init__.py", "client_version.py", "errors.py", "forks.py", "protocol.py", "transport.py", "values.py")
_SCALARS = {
    "ID": "str", "String": "str", "Int": "int", "Float": "float", "Boolean": "bool", "DateTime": "datetime",
    "Date": "Date", "Time": "Time", "Position": "int", "BigInt": "int", "LocalDateTime": "str", "LocalTime": "str",
    "Duration": "str",
}  # fmt: skip
"""Python types of scalars. Any other scalar is JSON."""
RESERVED_TYPES = frozenset(
    """Annotated Any AsyncGenerator BaseModel Client Date Document Enum False Final Generator Input Json Literal Mapping
    None OneOf Result Resumption Sequence StrEnum SyncClient SyncTransport Tag Time Transport True TypeAlias UNSET
    Unknown Unset""".split()
)
_RESERVED_INPUT_FIELDS = frozenset(dir(BaseModel)) | frozenset(
    "alias bool datetime float int model_computed_fields model_config model_fields object str".split()
)
_RESERVED_RESULT_FIELDS = _RESERVED_INPUT_FIELDS | {"enum_or_unknown", "list"}
"""Names of pydantic, and names that annotations in a class need."""
_RESERVED_PARAMETERS = frozenset("documents parse_as self to_json variables".split())
_RESERVED_METHODS = frozenset("aclose acting_for close documents position".split())
_RESERVED_MEMBERS = frozenset(dir(str)) | {"name", "value", "mro"}
_IMPORTS: Imports = {
    "collections.abc": ("AsyncGenerator", "Mapping", "Sequence"),
    "datetime": ("datetime",),
    "enum": ("StrEnum",),
    "pydantic": ("Tag",),
    "typing": ("Annotated", "Literal", "TypeAlias"),
    ".values": (
        "Date", "Input", "Json", "OneOf", "Result", "Time", "UNSET", "Unknown", "Unset", "alias", "enum_or_unknown",
        "parse_as", "select_by_typename", "to_json",
    ),
}  # fmt: skip
_EXPORTS: Imports = {
    ".client": ("Client",),
    ".client_sync": ("SyncClient",),
    ".errors": (
        "AuthenticationError", "ClientError", "ConflictError", "ConnectError", "DisconnectedError", "ForbiddenError",
        "InvalidInputError", "InvalidResponseError", "LimitExceededError", "NotFoundError", "OperationError", "Problem",
        "RequirementError", "ResponseTimeoutError", "SchemaMismatchError", "ServerBusyError", "ServerTooOldError",
        "UnavailableError",
    ),
    ".protocol": ("Retries",),
    ".values": ("UNSET",),
}  # fmt: skip
"""Names that can be imported from the package itself."""


def generate_modules(model: ClientModel, is_trusted: bool) -> Mapping[str, str]:
    """Return the modules of a client by file name. A trusted client has no texts of documents."""
    inputs: list[str] = []
    for enum in model.enums:
        inputs += ["", "", *_enum(enum)]
    for declaration in model.inputs:
        inputs += ["", "", *_input(declaration)]
    results: list[str] = []
    names = _result_field_names(model)
    for result in model.results:
        results += ["", "", *(_record(result, names) if isinstance(result, Record) else _union(result))]
    constants = number_duplicates([python_name(snake_case(method.name).upper(), ()) for method in model.methods])
    documents: list[str] = []
    for method, constant in zip(model.methods, constants, strict=True):
        documents += ["", *_document(method, constant, is_trusted)]
    enum_names, input_names = [each.name for each in model.enums], [each.name for each in model.inputs]
    client_imports: Imports = {
        **_IMPORTS, ".": ("documents",), ".inputs": [*enum_names, *input_names],
        ".results": [method.result.name for method in model.methods], ".transport": ("Transport",),
    }  # fmt: skip
    client = format_module("Asynchronous client.", client_imports, [*_client(model, constants)])
    return {
        "__init__.py": format_exports("A typed client of a MemQL server.", _EXPORTS),
        "inputs.py": format_module("Inputs, and the enums of inputs and results.", _IMPORTS, inputs),
        "results.py": format_module(
            "Results of the operations, and their shared fragments.", {**_IMPORTS, ".inputs": enum_names}, results
        ),
        "documents.py": format_module("The operations.", {".protocol": ("Document", "Resumption")}, documents),
        "client.py": client,
        "client_sync.py": to_sync_module(client),
    }


# Inputs


def _enum(enum: Enum) -> Iterator[str]:
    yield f"class {enum.name}(StrEnum):"
    yield from _class_docstring(enum.doc, enum.values)
    names = number_duplicates([python_name(value, _RESERVED_MEMBERS) for value, _ in enum.values])
    for (value, doc), name in zip(enum.values, names, strict=True):
        yield f'    {name} = "{value}"'
        yield from docstring_lines(doc, "    ")


def _input(declaration: Input) -> Iterator[str]:
    yield f"class {declaration.name}({'OneOf' if declaration.is_one_of else 'Input'}):"
    yield from _class_docstring(declaration.doc, declaration.fields)
    names = _python_names([field.key for field in declaration.fields], _RESERVED_INPUT_FIELDS)
    for field, name in zip(declaration.fields, names, strict=True):
        # The field of a OneOf can be omitted, but not null.
        type_ = field.type.inner if declaration.is_one_of and isinstance(field.type, NullableType) else field.type
        annotation = input_type(type_) + " | Unset" * field.is_optional
        yield f"    {name}: {_with_alias(annotation, field.key, name)}{' = UNSET' * field.is_optional}"
        yield from docstring_lines(_field_doc(field), "    ")


def input_type(type_: ValueType) -> str:
    match type_:
        case NullableType(ScalarType(name)) if name not in _SCALARS:
            return "object"
        case NullableType(inner):
            return f"{input_type(inner)} | None"
        case ListType(item):
            return f"Sequence[{input_type(item)}]"
        case ScalarType(name):
            return _SCALARS.get(name, "object")
        case EnumType(name) | ObjectType(name):
            return name
    raise AssertionError(type_)


# Results


def _result_field_names(model: ClientModel) -> dict[str, str]:
    """Return the Python names of all fields. A field has the same name in all records, because they can inherit from
    each other. Keys that follow GraphQL's convention come first, so that they keep their names."""
    keys = {field.key for record in model.results if isinstance(record, Record) for field in record.fields}
    order = sorted(keys - {"__typename"}, key=lambda key: (to_graphql_name(snake_case(key)) != key, key))
    names = _python_names(["__typename", *order], _RESERVED_RESULT_FIELDS)
    return dict(zip(["__typename", *order], names, strict=True))


def _record(record: Record, names: Mapping[str, str]) -> Iterator[str]:
    yield f"class {record.name}({', '.join(base.name for base in record.bases) or 'Result'}):"
    yield from _class_docstring(record.doc, record.own_fields)
    for field in record.own_fields:
        name = names[field.key]
        if isinstance(field.type, TypenameType) and field.type.names and name == "typename" and not field.is_optional:
            yield from bracketed(f"{name}: Literal", [json.dumps(each) for each in field.type.names], "[]", "    ")
            continue
        is_null_added = field.is_optional and not isinstance(field.type, NullableType)
        annotation = result_type(field.type) + " | None" * is_null_added
        yield f"    {name}: {_with_alias(annotation, field.key, name)}{' = None' * field.is_optional}"
        yield from docstring_lines(_field_doc(field), "    ")
    if not record.own_fields and not record.doc:
        yield "    pass"


def _union(union: Union) -> Iterator[str]:
    yield f"{union.name}: TypeAlias = Annotated["
    records = [*(record for _, record in union.members), union.other]
    members = [f'Annotated[{record.name}, Tag("{record.name}")]' for record in records]
    line = f"    {' | '.join(members)},"
    yield from [line] if len(line) <= LINE_LENGTH else ["    " + "\n    | ".join(members) + ","]
    tags = [f'"{type_name}": "{record.name}"' for types, record in union.members for type_name in types]
    line = f'    select_by_typename({{{", ".join(tags)}}}, "{union.other.name}"),'
    if len(line) <= LINE_LENGTH:
        yield line
    else:
        yield "    select_by_typename("
        yield "        {"
        yield from (f"            {tag}," for tag in tags)
        yield "        },"
        yield f'        "{union.other.name}",'
        yield "    ),"
    yield "]"
    yield from docstring_lines(union.doc)


def result_type(type_: ValueType) -> str:
    match type_:
        case NullableType(ScalarType(name)) if name not in _SCALARS:
            return "Json"
        case NullableType(inner):
            return f"{result_type(inner)} | None"
        case ListType(item):
            return f"list[{result_type(item)}]"
        case ScalarType(name):
            return _SCALARS.get(name, "Json")
        case EnumType(name):
            return f"Annotated[{name} | Unknown, enum_or_unknown({name})]"
        case ObjectType(name):
            return name
        case TypenameType(names):
            return f"Literal[{', '.join(map(json.dumps, names))}]" if names else "str"
    raise AssertionError(type_)


# Methods


def _document(method: Method, constant: str, is_trusted: bool) -> Iterator[str]:
    yield f"{constant} = Document("
    yield f'    "{method.name}",'
    yield "    None," if is_trusted else f"    {string_literal(method.text)},"
    yield f'    "{document_id(method.text)}",'
    if method.key_paths:
        paths = [f"({', '.join(map(json.dumps, path))},)" for path in method.key_paths]
        yield f"    key_paths=({', '.join(paths)},),"
    if not method.is_repeatable:
        yield "    is_repeatable=False,"
    if resumption := method.resumption:
        end_type = f', "{resumption.end_type}"' if resumption.end_type else ""
        yield f'    resumption=Resumption("{resumption.variable}", "{resumption.field}"{end_type}),'
    if method.message_types:
        yield f"    message_types=({', '.join(map(json.dumps, method.message_types))},),"
    yield ")"


def _client(model: ClientModel, constants: Sequence[str]) -> Iterator[str]:
    yield from ["", "", "class Client(Transport):", '    """A method for each operation."""']
    if model.endpoint:
        yield from ["", f'    _endpoint = "{model.endpoint}"']
    names = [python_name(snake_case(method.name), _RESERVED_METHODS, "operation") for method in model.methods]
    for method, name, constant in zip(model.methods, number_duplicates(names), constants, strict=True):
        yield ""
        yield from (f"    {line}".rstrip() for line in _method(method, name, constant))


def _method(method: Method, name: str, constant: str) -> Iterator[str]:
    """Yield the asynchronous method."""
    arguments = _python_names([variable.key for variable in method.variables], _RESERVED_PARAMETERS)
    variables = list(zip(arguments, method.variables, strict=True))
    parameters = ["self", *["*"][: len(variables)]]
    parameters += [
        f"{argument}: {input_type(variable.type)}{' | Unset = UNSET' * variable.is_optional}"
        for argument, variable in variables
    ]
    result = method.result.name
    return_type = f"AsyncGenerator[{result}, None]" if method.is_subscription else result
    definition = f"{'def' if method.is_subscription else 'async def'} {name}("
    if len(line := f"{definition}{', '.join(parameters)}) -> {return_type}:") <= LINE_LENGTH - 4:
        yield line
    else:
        yield from [definition, *(f"    {parameter}," for parameter in parameters), f") -> {return_type}:"]
    variable_docs = [f"`{argument}`: {variable.doc}" for argument, variable in variables if variable.doc]
    separator = [""] if method.doc and variable_docs else []
    yield from docstring_lines("\n".join([*filter(None, [method.doc]), *separator, *variable_docs]), "    ")
    items = [f'"{variable.key}": {argument}' for argument, variable in variables]
    yield from bracketed("variables: dict[str, object] = ", items, "{}", "    ")
    call = "self._subscribe" if method.is_subscription else "await self._execute"
    yield f"    return {call}(documents.{constant}, to_json(variables), parse_as({result}))"


# Names and documentation


def _python_names(keys: Sequence[str], reserved: Collection[str]) -> list[str]:
    return number_duplicates(
        ["typename" if key == "__typename" else python_name(snake_case(key), reserved) for key in keys]
    )


def _with_alias(annotation: str, key: str, name: str) -> str:
    return annotation if to_graphql_name(name) == key else f'Annotated[{annotation}, alias("{key}")]'


def _field_doc(field: Field) -> str:
    deprecation = f"Deprecated: {field.deprecation}" if field.deprecation else ""
    return "\n".join(filter(None, (field.doc, deprecation)))


def _class_docstring(doc: str, members: Sequence[object]) -> Iterator[str]:
    """Yield a docstring, followed by an empty line if the class has members."""
    yield from docstring_lines(doc, "    ")
    if doc and members:
        yield ""
