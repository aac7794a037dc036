"""The field `lessons`: what got past the error of a tool before."""

from collections.abc import Sequence
from typing import Annotated, Any

import strawberry
from strawberry.scalars import JSON

from engine.database.projections.columns.version_columns import Mask
from engine.database.read.read_view import ReadView
from engine.database.search.search import SearchSession
from engine.memory.context.lesson_lines import write_lessons
from engine.memory.context.state_lines import StateLine, format_state
from engine.memory.context.tokens import estimate_prompt_tokens
from engine.memory.lessons.stored import list_candidates
from engine.memory.withholding.prompt_view import UNSCREENED_NOTICE
from engine.runtime.refusals import RefusedError
from memql.errors import invalid
from memql.text.call_formats import parse_json
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.connections.where import apply_filter
from server.graphql.context import ResolverInfo
from server.graphql.queries.arguments import AT_LEAST
from server.graphql.queries.search.context_types import ContextItem, ContextLine, ContextLineReason, PromptContext
from server.graphql.queries.search.hits import prepare_read
from server.graphql.queries.search.inputs import SearchInput
from server.graphql.queries.search.prompt_views import restrict_view
from server.graphql.types.filter_inputs import ItemFilter
from server.graphql.types.scalars import Position

Tool = Annotated[str, strawberry.argument(description="The name of the tool whose call has failed.")]
Result = Annotated[str, strawberry.argument(description="What the call returned: a text, or JSON. It isn't recorded.")]
Arguments = Annotated[JSON | None, strawberry.argument(description="The arguments of the call.")]
Where = Annotated[
    ItemFilter | None,
    strawberry.argument(description="A filter. Lessons have the metadata of their calls."),
]
MaxTokens = Annotated[int, strawberry.argument(description="Maximum number of tokens of the text, as estimated.")]
AtLeast = Annotated[Position | None, strawberry.argument(description=AT_LEAST)]
WaitForMemories = Annotated[bool | None, strawberry.argument(description="As in the input of a search.")]


async def read_lessons(
    info: ResolverInfo,
    tool: Tool,
    result: Result,
    arguments: Arguments = None,
    max_tokens: MaxTokens = 300,
    where: Where = None,
    at_least: AtLeast = None,
    wait_for_memories: WaitForMemories = None,
) -> Any:
    context = info.context
    search = SearchInput(text="", where=where, at_least=at_least, wait_for_memories=wait_for_memories)
    call_arguments = parse_json(arguments)

    def read(builder: ResponseBuilder) -> PromptContext:
        if max_tokens < 1:
            raise RefusedError(invalid("INVALID_VALUE", "`maxTokens` is at least 1", "maxTokens", "300"))

        view = restrict_view(builder.view, search).screened
        mask = filter_insights(context.response_builder(view), where)
        versions = list_candidates(view, view.scope.principal.id)
        versions = versions[mask[versions]]

        zone = SearchSession(view).zone
        lines = write_lessons(view, versions, tool, call_arguments, parse_json(result), max_tokens, zone)
        return _build_context(view, lines)

    options, notices = await prepare_read(context, search)
    response = await context.read(read, options)
    response.notices += notices
    return response


def filter_insights(builder: ResponseBuilder, where: ItemFilter | None) -> Mask:
    return apply_filter(builder, ["Insight"], where, builder.view.scope.visible_of_kinds("Insight"))


def _build_context(view: ReadView, lines: Sequence[StateLine]) -> PromptContext:
    text = format_state(lines)
    labelled = {f"S{number}": line for number, line in enumerate(lines, 1)}
    return PromptContext(
        text=text,
        profile=None,
        state_text=text,
        tokens=estimate_prompt_tokens(text),
        hits=[],
        given_items=[
            ContextItem(id=strawberry.ID(item.id), version=item.version, label=label)
            for label, line in labelled.items()
            for item in line.items
        ],
        lines=[_build_line(label, line) for label, line in labelled.items()],
        expected=[],
        omitted=[],
        omitted_count=0,
        omitted_always=[],
        position=Position(view.position),
        embedder="none",
        notices=[UNSCREENED_NOTICE] if view.has_unscreened else [],
    )


def _build_line(label: str, line: StateLine) -> ContextLine:
    ids = [strawberry.ID(item.id) for item in line.items]
    return ContextLine(
        label=label,
        id=ids[0],
        item_ids=ids,
        query=line.query,
        text=line.text,
        heading=line.heading,
        reason=ContextLineReason.MATCH,
        origin=None,
        signals=[],
        sentence_labels=[],
    )
