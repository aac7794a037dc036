"""A read for each field of Query and Subscription, in the main API and in the typed one.

The selections come from the schema, and the arguments from their names. A new field needs an entry in
`_list_arguments` only if it requires an argument of a new name.
"""

import json
from collections.abc import Iterator
from functools import cache, partial
from typing import Any

import graphql
from graphql import GraphQLField, GraphQLNamedType, GraphQLSchema

from tests.harness.little_data.reads import KINDS, TIMES, Draw, Input, Read, Reply
from tests.harness.little_data.states import RECORD_KEY, USER, LittleTenant
from tests.harness.repository import ROOT

MAIN_PATH, TYPED_PATH = "/graphql", "/graphql/app"

_DEPTH = 3
_TEXT_ARGUMENTS = {"input", "question", "search", "text", "query", "arguments"}
_ONE_OF = ("id", "key", "code", "name", "_id")
"""A field that finds one node needs exactly one of these."""


def list_main_reads(tenant: LittleTenant) -> list[Read]:
    return _list_reads(_load_main_schema(), MAIN_PATH)


def list_typed_reads(tenant: LittleTenant) -> list[Read]:
    return _list_reads(_build_schema(read_typed_schema(tenant)), TYPED_PATH)


def read_typed_schema(tenant: LittleTenant) -> str:
    return tenant.database.graphql("{ typedefs { schema } }")["typedefs"]["schema"]


def _load_main_schema() -> GraphQLSchema:
    return _build_schema((ROOT / "schema.graphql").read_text("utf-8"))


@cache
def _build_schema(text: str) -> GraphQLSchema:
    return graphql.build_schema(text, assume_valid=True, no_location=True)


@cache
def _list_reads(schema: GraphQLSchema, path: str) -> list[Read]:
    reads = []
    for operation, root in (("query", schema.query_type), ("subscription", schema.subscription_type)):
        for name, field in root.fields.items():
            document = _write_document(schema, operation, name, field)
            send = partial(_send, path, document, name, field)
            takes_text = not _TEXT_ARGUMENTS.isdisjoint(field.args)
            reads.append(Read(name, send, Input.TEXT if takes_text else Input.OPTIONS if field.args else Input.NONE))
    return reads


# Documents


def _write_document(schema: GraphQLSchema, operation: str, name: str, field: GraphQLField) -> str:
    """Return an operation with a variable for each argument, so that the server validates it only once."""
    variables, arguments = [], []
    for argument_name, argument in field.args.items():
        is_required = graphql.is_required_argument(argument)
        type_ = argument.type if is_required else graphql.get_nullable_type(argument.type)
        variables.append(f"${argument_name}: {type_}")
        arguments.append(f"{argument_name}: ${argument_name}")

    selection = _select(schema, graphql.get_named_type(field.type), _DEPTH)
    return f"{operation} {_enclose(variables)} {{ {name}{_enclose(arguments)} {selection} }}"


def _enclose(parts: list[str]) -> str:
    return f"({', '.join(parts)})" if parts else ""


def _select(schema: GraphQLSchema, type_: GraphQLNamedType, depth: int) -> str:
    """Return a selection of all fields down to a `depth`."""
    if graphql.is_leaf_type(type_):
        return ""
    if not graphql.is_union_type(type_):
        return f"{{ __typename {' '.join(_select_fields(schema, type_, depth))} }}"

    fragments = ["... on Error { problems { code message } }"]
    for member in type_.types:
        if not any(interface.name == "Error" for interface in member.interfaces):
            # Fields of one name may have different types in two members.
            fields = (f"{member.name}_{field}" for field in _select_fields(schema, member, depth, has_aliases=True))
            fragments.append(f"... on {member.name} {{ __typename {' '.join(fields)} }}")
    return f"{{ __typename {' '.join(fragments)} }}"


def _select_fields(schema: GraphQLSchema, type_: Any, depth: int, *, has_aliases: bool = False) -> Iterator[str]:
    for name, field in type_.fields.items():
        field_type = graphql.get_named_type(field.type)
        if depth <= 1 and not graphql.is_leaf_type(field_type):
            continue

        if name == "property":
            continue  # No number is a property of all kinds, and `importance` beside it has the same code.

        alias = f"{name}: " if has_aliases else ""
        if _is_node(field_type):
            # These states have hardly an item, and all its fields would take long to validate. `item` selects them.
            yield f"{alias}{name} {{ id }}"
        else:
            yield f"{alias}{name}{_write_group_keys(field)} {_select(schema, field_type, depth - 1)}"


def _is_node(type_: GraphQLNamedType) -> bool:
    return any(interface.name == "Node" for interface in getattr(type_, "interfaces", ())) and "id" in type_.fields


def _write_group_keys(field: GraphQLField) -> str:
    if "by" not in field.args:
        return ""
    first_key = next(iter(graphql.get_named_type(field.args["by"].type).values))
    return f"(by: [{first_key}])"


# Arguments


def _choose_arguments(draw: Draw, name: str, field: GraphQLField) -> dict[str, Any]:
    values = _list_arguments(draw, name, field)
    required = [each for each, argument in field.args.items() if graphql.is_required_argument(argument)]
    assert set(required) <= set(values), f"`{name}` needs values for {required} in `_list_arguments`"

    identifiers = [each for each in _ONE_OF if each in field.args]
    if not required and len(identifiers) > 1:
        required.append(draw.choose("identifier", identifiers))
    required += [each for each in field.args if each in ("search", "question", "position", "arguments", "params")]

    options = {each: values[each] for each in field.args if each in values and each not in _ONE_OF}
    arguments = draw.choose_options(options) | {each: draw.choose(each, values[each]) for each in required}
    if "params" in arguments and "query" not in arguments:
        del arguments["params"]
    return arguments


def _list_arguments(draw: Draw, name: str, field: GraphQLField) -> dict[str, list[Any]]:
    """Return the possible values of the arguments of a field."""
    text, id_ = draw.text, draw.id
    moments = [{"position": 0}, {"time": TIMES[0]}]
    values: dict[str, list[Any]] = {
        **{each: [id_] for each in ("id", "_id", "entity", "other", "target")},
        **{each: [[id_]] for each in ("ids", "around", "reliedOn")},
        **{each: [text] for each in ("key", "name", "text", "search", "question", "tool", "result")},
        **{each: list(TIMES) for each in ("validAt", "now", "since")},
        **{each: [[{"id": id_}]] for each in ("items", "expected")},
        "asOf": moments,
        "code": [RECORD_KEY, text],
        "conversation": ["c1", text],
        "events": [draw.tenant.event_ids],
        "first": [1, 5],
        "kinds": list(KINDS),
        "maxTokens": [1, 60],
        "offset": [len(text)],
        "params": [{"text": text}],
        "position": [1],
        "query": [draw.statement],
        "recentTurns": [[text], ["", "And when?"]],
        "input": [_choose_search(draw)],
        "rule": [{"template": "inactive", "days": 1}, {"query": "MATCH (m:Memory) RETURN m"}],
        "selection": [{"owner": USER}, {"ids": [id_]}, {"derivedFromErased": True}],
        "write": [{"forgetItem": {"id": id_}}],
        "arguments": [{"text": text}],
    }
    for argument_name, argument in field.args.items():
        type_ = graphql.get_named_type(argument.type)
        if type_.name == "Boolean":
            values[argument_name] = [True, False]
        elif graphql.is_enum_type(type_) and argument_name != "domain":
            values[argument_name] = list(type_.values)
        elif type_.name == "ItemFilter":
            values[argument_name] = [
                {"owner": {"eq": USER}},
                {"validFrom": {"gte": TIMES[0]}},
                {"author": {"eq": text}},
            ]
        elif argument_name == "orderBy":
            keys = graphql.get_named_type(type_.fields["field"].type).values
            values[argument_name] = [[{"field": key}] for key in keys]
        elif argument_name == "from":
            values["from"] = {"AsOf": moments, "DateTime": [TIMES[0]], "ID": [id_]}[type_.name]
        elif argument_name == "to" and type_.name == "ID":
            values["to"] = [draw.tenant.ids[0]]

    if name == "relationChanged":
        values["kinds"] = [["ABOUT"]]
    if name == "memqlLive":
        values["query"] = ["LIVE MATCH (m:Memory) WHERE m.text <> $text RETURN m"]
    if name == "toolOutput":
        values["name"] = ["namedBookings"]
    return values


def _choose_search(draw: Draw) -> dict[str, Any]:
    options = {
        "kinds": KINDS,
        "includeNodes": [True],
        "validAt": TIMES,
        "asOf": [{"position": 0}],
        "minRelevance": [0, 0.5],
        "weights": [{"recency": 1, "importance": 1, "use": 1}, {"vector": 0}, {"text": 0}],
        "fuse": [{"method": "RRF"}, {"method": "LINEAR", "normalize": "MINMAX"}, {"method": "LINEAR"}],
    }
    # The first requests are plain ones, as an application sends them.
    is_plain = draw.number < len(draw.tenant.callers)
    return {"text": draw.text, **({} if is_plain else draw.choose_options(options))}


# Requests


def _send(path: str, document: str, name: str, field: GraphQLField, draw: Draw) -> Reply:
    variables = _choose_arguments(draw, name, field)
    request = {"query": document, "variables": variables}
    if document.startswith("subscription"):
        status, text = _read_first_event(draw, path, request)
    else:
        response = draw.send("POST", path, json=request)
        status, text = response.status_code, response.text

    body = json.loads(text)
    value = (body.get("data") or {}).get(name)
    is_refusal = isinstance(value, dict) and bool(value.get("problems"))
    is_answer = "errors" not in body and (not is_refusal or name == "memqlCheck")
    return Reply(variables, text, is_answer, has_crashed=status == 500)


def _read_first_event(draw: Draw, path: str, request: dict[str, Any]) -> tuple[int, str]:
    """Return the status and the first event of a subscription, which has its start or its first result."""
    headers = draw.headers | {"accept": "text/event-stream"}
    with draw.http.stream("POST", draw.tenant.url + path, json=request, headers=headers) as response:
        lines = (line.removeprefix("data:") for line in response.iter_lines())
        return response.status_code, next(line for line in lines if line.lstrip().startswith("{"))
