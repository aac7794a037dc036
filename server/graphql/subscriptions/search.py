"""Subscriptions to a search: first the results by words alone, then the final ranking by all signals. If the search
waits for memories, messages before them say how many events are still to be consolidated."""

import asyncio
from collections.abc import AsyncGenerator
from dataclasses import dataclass, replace
from typing import Any

from strawberry import Info

from engine.runtime.refusals import RefusedError, unwrap
from memql.errors import Refusal
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.execution.selection import nested_fields, requested_fields, selects_fields_of
from server.graphql.queries.operations import Consolidation, read_consolidation
from server.graphql.queries.search.hits import SearchConnection, prepare_read, search_page
from server.graphql.queries.search.inputs import SearchInput
from server.graphql.subscriptions.messages import SearchResults
from server.graphql.subscriptions.operation_stream import StreamContext
from server.graphql.types.errors import RefusalError, error_of

_PROGRESS_SECONDS = 0.5
"""Time between two messages about the progress of consolidation."""


@dataclass(frozen=True, slots=True)
class SearchSubscription:
    """A search that sends its results in two steps. It has no live messages."""

    info: Info[StreamContext, Any]
    input: SearchInput
    first: int

    async def initial_messages(self, stream: StreamContext, after: str | None) -> AsyncGenerator[Any]:
        """Yield the progress of consolidation if the search waits for it, then the results by words, unless there is no
        text to embed, and then those that `search` returns."""
        fields, input_ = nested_fields(requested_fields(self.info._raw_info), "results"), self.input
        tenant = await stream.get_tenant()
        if isinstance(tenant, Refusal):
            yield error_of(tenant)
            return

        def search_words(builder: ResponseBuilder) -> SearchConnection:
            builder.view = replace(builder.view, embedder=None)
            return search_page(builder, stream, input_, self.first, None, fields)

        def search_all(builder: ResponseBuilder) -> SearchConnection:
            return search_page(builder, stream, input_, self.first, None, fields)

        try:
            options, notices = await prepare_read(stream, input_)
            waiting = asyncio.ensure_future(stream.wait_for_memories(options))
            shows_progress, progress = selects_fields_of(self.info._raw_info, Consolidation), None
            try:
                while not (await asyncio.wait([waiting], timeout=_PROGRESS_SECONDS))[0]:
                    previous, progress = progress, await read_consolidation(stream) if shows_progress else None
                    if progress and progress != previous:
                        yield progress
            finally:
                waiting.cancel()
            options = unwrap(waiting.result())
            if tenant.embedder is not None and input_.embedding is None:
                results = await stream.read(search_words, options, needs=("texts",))
                results.notices += notices
                yield SearchResults(results=results, complete=False)
                # The final ranking must not be older than the first one.
                options = replace(options, at_least=max(options.at_least, results.position))
            results = await stream.read(search_all, options, needs=("texts", "vectors"))
            results.notices += notices
            if input_.as_of is None:
                await stream.count_search(is_empty=not results.total_count)
            yield SearchResults(results=results, complete=True)
        except (RefusalError, RefusedError) as error:
            yield error_of(error.refusal)

    def live_messages(self, stream: StreamContext) -> AsyncGenerator[Any]:
        raise AssertionError("a search has no live messages")
