"""The fields `pinnedItems` and `turnChanges`: what every prompt of the caller gets, and what some messages changed."""

from dataclasses import replace
from enum import Enum
from typing import Annotated

import strawberry

from engine.memory.context.pinned_lines import list_pinned_fiction, list_pinned_items, list_shared_pins
from engine.memory.lifecycle.turn_changes import TEXT_CHARACTERS, list_changes
from engine.memory.withholding.prompt_view import withhold_fiction, withhold_words
from engine.model.permissions import is_permitted_without_rule
from engine.runtime.refusals import RefusedError, unwrap
from memql.errors import invalid, over_limit
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.context import ResolverInfo
from server.graphql.execution.selection import nested_fields, requested_fields
from server.graphql.queries.arguments import AsOfArgument, AtLeast, ValidAt, WaitForMemories, parse_paging, read_options
from server.graphql.types.fields import field
from server.graphql.types.nodes import Item
from server.graphql.types.paging import First


@strawberry.type(description="What every context of yours has, whatever the request.")
class PinnedItems:
    nodes: list[Item] = field("The facts, statements and memories.")
    limit: int = field("How many of them a context has at most: `limits.pinned_lines`.")


@strawberry.enum(description="What a message did to an item, and what `undoChange` does about it.")
class TurnAction(Enum):
    ADDED = strawberry.enum_value(
        "added", description="It told a new fact, statement, task, goal or amount. Undoing forgets that."
    )
    PINNED = strawberry.enum_value("pinned", description="What it added is in every prompt. Undoing unpins that.")
    CHANGED = strawberry.enum_value(
        "changed", description="It changed a task, goal or amount. Undoing restores the earlier values."
    )
    FINISHED = strawberry.enum_value(
        "finished", description="It told that a task or goal is done or abandoned. Undoing reopens that."
    )
    ENDED = strawberry.enum_value(
        "ended", description="A fact or statement is no longer true. Undoing forgets what has replaced it."
    )
    FORGOTTEN = strawberry.enum_value(
        "forgotten", description="It asked to forget words of a memory. Undoing takes back the whole request."
    )


@strawberry.type(description="One thing that a message has changed.")
class TurnChange:
    id: strawberry.ID = field("ID of the change, for `undoChange`.")
    action: TurnAction = field("What happened to the item.")
    text: str = field(f"The item's text, or the forgotten words, in at most {TEXT_CHARACTERS} characters.")
    item: Item = field("The latest version of the item.")
    event_id: strawberry.ID = field("ID of the message.")


@strawberry.type(description="The first changes of some messages.")
class TurnChanges:
    nodes: list[TurnChange] = field("The changes, in the order of their messages.")
    total_count: int = field("Number of all changes of these messages.")


Events = Annotated[
    list[strawberry.ID],
    strawberry.argument(
        description="IDs of the messages, as `recordEvents` returns them; at most `limits.events_per_command`. Those "
        "that you may not see have no changes."
    ),
]


async def read_pinned_items(
    info: ResolverInfo, as_of: AsOfArgument = None, valid_at: ValidAt = None,
    at_least: AtLeast = None, wait_for_memories: WaitForMemories = False,
) -> PinnedItems:  # fmt: skip
    fields = nested_fields(requested_fields(info._raw_info), "nodes")

    def read(builder: ResponseBuilder) -> PinnedItems:
        view = withhold_words(withhold_fiction(builder.view))
        items = [*list_pinned_items(view), *list_pinned_fiction(withhold_words(builder.view))]
        principal = view.scope.principal
        shared = list_shared_pins(view)
        items += (each for each in shared if is_permitted_without_rule(principal, each.owner, each.domain))
        return PinnedItems(nodes=builder.items(items, fields), limit=view.limits.pinned_lines)

    options = read_options(info.context, as_of, valid_at, at_least, wait_for_memories)
    return await info.context.read(read, options, needs=("texts", "vectors"))


async def read_turn_changes(
    info: ResolverInfo, events: Events, first: First = None,
    at_least: AtLeast = None, wait_for_memories: WaitForMemories = True,
) -> TurnChanges:  # fmt: skip
    fields = nested_fields(requested_fields(info._raw_info), "nodes", "item")

    def read(builder: ResponseBuilder) -> TurnChanges:
        limits = builder.view.limits
        unwrap(parse_paging(first, None, None, None).validate(builder.limits.page, limits.read_rows, 0))
        if len(events) > limits.events_per_command:
            raise RefusedError(over_limit("events_per_command", limits.events_per_command, len(events), "events"))
        for id_ in (each for each in events if not each.startswith("evt_")):
            hint = "pass the IDs that you got when you added the messages"
            raise RefusedError(invalid("INVALID_VALUE", f"`{id_[:80]}` is not the ID of a message", "events", hint))
        changes = list_changes(builder.view, events)
        shown = changes[: builder.limits.page if first is None else first]
        nodes = [
            TurnChange(
                id=strawberry.ID(change.id), action=TurnAction(change.action), text=change.text, item=item,
                event_id=strawberry.ID(change.event.id),
            )
            for change, item in zip(shown, builder.items([each.item for each in shown], fields), strict=True)
        ]  # fmt: skip
        return TurnChanges(nodes=nodes, total_count=len(changes))

    options = replace(read_options(info.context, None, None, at_least, wait_for_memories), valid_at=None)
    return await info.context.read(read, options, needs=("texts", "vectors"))
