"""The field `profile`: the profile of the caller."""

from typing import Any

from engine.memory.context.quoted_profile import add_quotations
from engine.memory.context.text import format_profile
from engine.memory.profiles.own_profile import read_own_profile
from engine.memory.withholding.prompt_view import withhold_fiction, withhold_words
from server.graphql.connections.profiles import build_profile
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.context import ResolverInfo
from server.graphql.execution.selection import requested_fields
from server.graphql.queries.arguments import AsOfArgument, AtLeast, ValidAt, WaitForMemories, read_options
from server.graphql.types.profiles import Profile


async def resolve_own_profile(
    info: ResolverInfo, as_of: AsOfArgument = None, valid_at: ValidAt = None,
    at_least: AtLeast = None, wait_for_memories: WaitForMemories = False,
) -> Any:  # fmt: skip
    """Return the profile of the caller, or None."""
    fields = requested_fields(info._raw_info)

    def read(builder: ResponseBuilder) -> Profile | None:
        builder = info.context.response_builder(withhold_fiction(builder.view))
        profile = read_own_profile(builder.view)
        result = build_profile(builder, add_quotations(builder.view, profile), fields) if profile else None
        if result and (view := withhold_words(builder.view)) is not builder.view:  # The sections are for people.
            shown = read_own_profile(view)
            result.text = format_profile(add_quotations(view, shown)) if shown else ""
        return result

    options = read_options(info.context, as_of, valid_at, at_least, wait_for_memories)
    return await info.context.read(read, options, needs=("texts", "vectors"))
