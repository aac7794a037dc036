"""The field `recap`: what was asked, what was done and what is open in one conversation."""

from typing import Annotated, Any

import strawberry

from engine.database.read.lookup import find_visible_item
from engine.database.read.time_zones import find_own_zone
from engine.memory.context.calls.recap import Recap, write_recap
from engine.memory.context.context import number_state_lines
from engine.memory.context.tokens import estimate_prompt_tokens
from engine.memory.withholding.prompt_view import UNSCREENED_NOTICE
from engine.model.reference_resolution import ReferenceContext
from engine.runtime.refusals import RefusedError
from memql.errors import invalid, over_limit
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.context import ResolverInfo
from server.graphql.queries.arguments import AtLeast
from server.graphql.queries.search.context_types import ContextItem, PromptContext
from server.graphql.queries.search.hits import prepare_read
from server.graphql.queries.search.inputs import SearchInput
from server.graphql.queries.search.prompt_context import MaxTokens, list_lines
from server.graphql.queries.search.prompt_views import restrict_view
from server.graphql.types.references import ItemReferenceInput, read_reference
from server.graphql.types.scalars import Position

Conversation = Annotated[str, strawberry.argument(description="The key of one of your streams.")]
Question = Annotated[
    str, strawberry.argument(description="What is asked now. The calls and fields that it names are preferred.")
]
WaitForMemories = Annotated[
    bool | None,
    strawberry.argument(
        description="Whether to wait until your messages are consolidated. Default: for a moment, as a search does."
    ),
]


async def read_recap(
    info: ResolverInfo,
    conversation: Conversation,
    question: Question = "",
    max_tokens: MaxTokens = 1_000,
    at_least: AtLeast = None,
    wait_for_memories: WaitForMemories = None,
) -> Any:
    context = info.context
    reference = ItemReferenceInput(key=conversation, owner=context.principal.id)
    search = SearchInput(text=question, conversation=reference, at_least=at_least, wait_for_memories=wait_for_memories)

    def read(builder: ResponseBuilder) -> PromptContext:
        if max_tokens < 1:
            raise RefusedError(invalid("INVALID_VALUE", "`maxTokens` is at least 1", "maxTokens", "1000"))
        if len(question) > (max_characters := builder.view.limits.search_characters):
            raise RefusedError(over_limit("search_characters", max_characters, len(question), "question"))

        view = restrict_view(builder.view, search).screened
        place = ReferenceContext("conversation", ("Stream",))
        stream = find_visible_item(view, read_reference(reference, place.place), place)
        recap = write_recap(view, stream.root, question, max_tokens, find_own_zone(view, None)) if stream else Recap()

        lines = number_state_lines(recap.lines)
        # The first item of each line comes first, since an answer has a limited number of relations.
        labelled = {line.item.id: (line.item, line.label) for line in lines}
        for line, computed in zip(lines, recap.lines, strict=True):
            labelled |= {item.id: (item, line.label) for item in computed.items if item.id not in labelled}
        given = [
            ContextItem(id=strawberry.ID(item.id), version=item.version, label=label)
            for item, label in labelled.values()
        ]

        text = recap.text
        return PromptContext(
            text=text,
            profile=None,
            tokens=estimate_prompt_tokens(text),
            hits=[],
            state_text=text,
            given_items=given[: view.limits.relations_per_command // 2],
            lines=list_lines(lines),
            expected=[],
            omitted=[],
            omitted_count=recap.omitted_count,
            omitted_always=[],
            position=Position(view.position),
            embedder="none",
            notices=[UNSCREENED_NOTICE] if view.has_unscreened else [],
        )

    ticket = context.admit_context(f"{conversation}\n{question}")
    options, notices = await prepare_read(context, search, refers_to_events=True)
    result = await context.read(read, options, needs=("texts", "vectors"), ticket=ticket)
    result.notices += notices
    return result
