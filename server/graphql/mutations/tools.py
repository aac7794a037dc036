"""The mutation `callTool`: run a tenant's own mutation for a language model."""

from typing import Any

import strawberry
from strawberry.scalars import JSON

from engine.runtime.refusals import RefusedError
from memql.errors import Refusal
from server.graphql.app.own_calls import RESULT_UNAVAILABLE
from server.graphql.app.tool_formats import ToolOutput
from server.graphql.app.tools import ARGUMENTS_TEXT, NAME_TEXT, OUTPUT_TEXT, prepare_call
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.context import ResolverInfo
from server.graphql.mutations.field import create_mutation
from server.graphql.types.errors import RefusalError
from server.graphql.types.fields import field, optional_field

_NO_RESULT = "This was done, but there is no result to show."
_NOTHING_WRITTEN = "Nothing was changed: the arguments match nothing, or all was already so."


@strawberry.input(description="A language model's call of a tool.")
class CallToolInput:
    name: str = field(NAME_TEXT)
    arguments: JSON | None = optional_field(ARGUMENTS_TEXT)
    idempotency_key: str | None = optional_field("Your key for this request: repeating it writes nothing more.")


@strawberry.type(description="What a tool has returned.")
class CallToolPayload:
    output: JSON = field(OUTPUT_TEXT)


async def _call_tool(info: ResolverInfo, input_: CallToolInput) -> CallToolPayload | Refusal:
    def format_output(builder: ResponseBuilder, value: Any) -> JSON:
        notes = [] if call.has_written else [_NOTHING_WRITTEN]
        if call.has_written and value is None:
            notes = [_NO_RESULT]
        return JSON(ToolOutput(call.types, builder.view).format(call.field.type, value, notes))

    try:
        call = await prepare_call(info.context, input_.name, input_.arguments, writes=True)
        return CallToolPayload(output=await call.write(format_output, input_.idempotency_key))
    except (RefusedError, RefusalError) as error:
        refusal = error.refusal
    # A model would repeat a call that seems to have failed.
    if refusal.problems[0].code == RESULT_UNAVAILABLE:
        return CallToolPayload(output=JSON({"result": None, "notes": [_NO_RESULT]}))
    return refusal


CALL_TOOL = create_mutation("callTool", CallToolInput, CallToolPayload, _call_tool)
