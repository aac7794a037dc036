"""The fields of the main schema that give MCP and the clients a tenant's types, and list and run its tools."""

from collections.abc import Mapping
from typing import Annotated, Any, NamedTuple

import strawberry
from graphql import GraphQLError, GraphQLField, GraphQLInputField, GraphQLInputObjectType
from graphql.utilities import coerce_input_value, validate_input_value
from strawberry.scalars import JSON

from engine.memory.reads.type_description import describe_types
from engine.runtime.refusals import RefusedError, unwrap
from memql.catalog.type_summary import MAX_SUMMARY_CHARACTERS
from memql.errors import invalid, not_found
from server.auth.identity import Scope
from server.graphql.app.own_calls import OwnCall, may_call
from server.graphql.app.parameters import build_parameters
from server.graphql.app.tool_formats import ToolOutput, describe_arguments
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.context import Context, ResolverInfo
from server.graphql.policy.cost import Cost
from server.graphql.queries.arguments import AtLeast, WaitForMemories, read_options
from server.graphql.queries.memql import needs_memories
from server.graphql.types.errors import RefusalError
from server.graphql.types.fields import field
from server.routing.routes import TYPED_FIELD
from server.typedefs.definitions import OwnField, TypeDefinitions
from server.typedefs.naming import split_words

NAME_TEXT = "The name of a tool, from `tools`."
ARGUMENTS_TEXT = "A JSON object that fits the tool's `parameters`. Null is the same as no value."
OUTPUT_TEXT = "An object with the field's value as `result`, and with `notes` for the model. A node has its properties."
_MAX_MESSAGE_CHARACTERS = 300


@strawberry.type(description="A field with `@tool` in the tenant's type definitions, as a language model gets it.")
class ToolDefinition:
    name: str = field("The name of the field.")
    description: str = field("Its description, or else the words of its name.")
    parameters: JSON = field("The JSON Schema of its arguments.")
    writes: bool = field("Whether it is a mutation, for `callTool`. The others are for `toolOutput`.")


class _Tool(NamedTuple):
    types: TypeDefinitions
    field: OwnField
    definition: GraphQLField


async def _find_tools(context: Context) -> dict[str, _Tool]:
    """Return the tools that the caller may call. Raise `RefusedError` or `RefusalError`."""
    tenant = unwrap(await context.get_tenant())
    if "tool" not in tenant.catalog.typedefs:  # Building a schema takes long.
        return {}
    schema = unwrap(await context.tenants.find_app_schema(tenant))._schema
    roots = [schema.query_type, schema.mutation_type if context.identity.has_scope(Scope.WRITE) else None]
    tools = []
    for definition in (definition for root in roots if root for definition in root.fields.values()):
        _, api, subject = definition.extensions["strawberry-definition"].metadata[TYPED_FIELD]
        if isinstance(subject, OwnField) and subject.is_tool:
            tools.append(_Tool(api.types, subject, definition))
    tools.sort(key=lambda tool: (tool.field.is_mutation, tool.field.span.start))

    def select(builder: ResponseBuilder) -> dict[str, _Tool]:
        return {tool.field.name: tool for tool in tools if may_call(builder.view, tool.field)}

    return await context.read(select, read_options(context, None, None, None, False))


async def prepare_call(context: Context, name: str, arguments: object, *, writes: bool) -> OwnCall:
    """Return the call of a tool with checked arguments. Raise `RefusedError` or `RefusalError`."""
    tool = (await _find_tools(context)).get(name)
    if tool is None:
        raise RefusedError(not_found("tool", name[:80], "name", "list the tools that you may call now"))
    if tool.field.is_mutation != writes:
        hint = "use the query `toolOutput`" if writes else "use the mutation `callTool`"
        raise RefusedError(invalid("INVALID_VALUE", f"`{name}` {'only reads' if writes else 'writes'}", "name", hint))
    parameters = build_parameters(tool.types, tool.field, _coerce_arguments(tool, arguments))
    return OwnCall(context, tool.types, tool.field, parameters, is_for_model=True)


def _coerce_arguments(tool: _Tool, arguments: object) -> Mapping[str, Any]:
    """Read the arguments as the typed API reads variables."""
    names = [argument.name for argument in tool.field.arguments]
    fields = {name: GraphQLInputField(tool.definition.args[name].type) for name in names}
    type_ = GraphQLInputObjectType(tool.field.name, fields)

    def refuse(error: GraphQLError, path: list[str | int]) -> None:
        place = ".".join(map(str, path))
        message = (place and f"`{place}`: ") + error.message[:_MAX_MESSAGE_CHARACTERS].rstrip(".")
        hint = f"call it again with a JSON object of {', '.join(names) or 'nothing'}"
        raise RefusedError(invalid("INVALID_VALUE", message, "arguments", hint))

    values = {} if arguments is None else arguments
    if isinstance(values, dict):
        values = {name: value for name, value in values.items() if value is not None}
    validate_input_value(values, type_, refuse)
    return dict(coerce_input_value(values, type_))


async def _list_tools(info: ResolverInfo) -> list[ToolDefinition]:
    try:
        tools = await _find_tools(info.context)
    except RefusedError as error:
        raise RefusalError(error.refusal) from error
    return [
        ToolDefinition(
            name=name,
            description=tool.field.description or " ".join(split_words(name)).capitalize(),
            parameters=JSON(describe_arguments(tool.types, tool.field.arguments)),
            writes=tool.field.is_mutation,
        )
        for name, tool in tools.items()
    ]


async def _read_output(
    info: ResolverInfo,
    name: Annotated[str, strawberry.argument(NAME_TEXT)],
    arguments: Annotated[JSON | None, strawberry.argument(ARGUMENTS_TEXT)] = None,
    at_least: AtLeast = None,
    wait_for_memories: WaitForMemories = False,
) -> JSON:
    def format_output(builder: ResponseBuilder, value: Any) -> JSON:
        return JSON(
            ToolOutput(call.types, builder.view).format(call.field.type, value, is_incomplete=call.is_incomplete)
        )

    try:
        call = await prepare_call(info.context, name, arguments, writes=False)
        waits = wait_for_memories and await needs_memories(info.context, call.field.statement)
        return await call.read(format_output, read_options(info.context, None, None, at_least, waits))
    except RefusedError as error:
        raise RefusalError(error.refusal) from error


async def _summarize_types(info: ResolverInfo) -> str:
    options = read_options(info.context, None, None, None, False)
    return await info.context.read(lambda builder: describe_types(builder.view), options)


@strawberry.type
class ToolsQuery:
    type_summary: str = strawberry.field(
        resolver=_summarize_types,
        description="The types whose nodes you may read, for the prompt of a model that writes queries: at most "
        f"{MAX_SUMMARY_CHARACTERS:,} characters, and empty without types. Its wording may change between releases.",
    )
    tools: list[ToolDefinition] = strawberry.field(
        resolver=_list_tools, description="The fields with `@tool` in the type definitions that you may call."
    )
    tool_output: JSON = strawberry.field(
        resolver=_read_output,
        description=f"Runs one of the `tools` that only reads. {OUTPUT_TEXT}",
        directives=[Cost(weight=100)],
    )
