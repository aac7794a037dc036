"""The mutation `callTool`: run a tenant's own mutation for a language model."""

from typing import Any

import strawberry
from strawberry.scalars import JSON

from engine.database.read.read_view import ReadView
from engine.model.calls import MAX_WRITTEN_NODES, WRITTEN_KEY
from engine.model.events import ItemRecorded, ItemRetired
from engine.model.record_format import Record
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
_MAX_EVENTS = 200
"""The events of a record among which written nodes are looked for: a mutation may write thousands."""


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
        output = ToolOutput(call.types, builder.view).format(
            call.field.type, value, notes, is_incomplete=call.is_incomplete
        )
        if written := _list_written_nodes(builder.view, call.record):
            output[WRITTEN_KEY] = written
        return JSON(output)

    try:
        call = await prepare_call(info.context, input_.name, input_.arguments, writes=True)
        return CallToolPayload(output=await call.write(format_output, input_.idempotency_key))
    except (RefusedError, RefusalError) as error:
        refusal = error.refusal
    # A model would repeat a call that seems to have failed.
    if refusal.problems[0].code == RESULT_UNAVAILABLE:
        return CallToolPayload(output=JSON({"result": None, "notes": [_NO_RESULT]}))
    return refusal


def _list_written_nodes(view: ReadView, record: Record | None) -> dict[str, int]:
    """Return the versions of the nodes that the caller may see, by their IDs. They come back with the recorded result,
    and lead from the call to what it changed."""
    events = record.events[:_MAX_EVENTS] if record else ()
    roots = dict.fromkeys(event.root for event in events if isinstance(event, ItemRecorded | ItemRetired))
    nodes = [node for node in view.last_known_items(roots) if view.catalog.is_own_kind(node.kind)]
    return {node.id: node.version for node in nodes[:MAX_WRITTEN_NODES]}


CALL_TOOL = create_mutation("callTool", CallToolInput, CallToolPayload, _call_tool)
