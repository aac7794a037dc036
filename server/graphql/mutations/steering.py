"""The mutations `pinItem` and `undoChange`. Each reads first, and then writes an ordinary command."""

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import get_args

import strawberry

from engine.database.read.lookup import find_last_items
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.memory.context.pinned_lines import is_chosen_for, list_pinned_items, list_shared_pins
from engine.memory.lifecycle.turn_changes import Action, list_changes
from engine.memory.reads.always_items import is_shared
from engine.memory.withholding.prompt_view import withhold_fiction, withhold_words
from engine.model.commands import Command, Remember, ReviseItem
from engine.model.permissions import is_permitted_without_rule
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError
from memql.catalog.kinds import PINNABLE_KINDS, PINNED
from memql.errors import Problem, Reason, Refusal, conflict, forbidden, invalid, not_found
from server.graphql.connections.listing import vector_stores
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.context import Context, ResolverInfo
from server.graphql.execution.selection import nested_fields, requested_fields
from server.graphql.mutations.field import create_mutation
from server.graphql.queries.arguments import read_options
from server.graphql.types.errors import RefusalError
from server.graphql.types.fields import field, optional_field
from server.graphql.types.nodes import Item
from server.graphql.types.scalars import Position


@strawberry.input(description="The item to pin or unpin.")
class PinItemInput:
    id: strawberry.ID = field("ID of a memory, fact or insight.")
    pinned: bool = strawberry.field(
        description="Whether it is in every prompt of its owner, or of all who read it for a team or the organization.",
        default=True,
    )
    reason: str | None = optional_field("Why, for the audit log.")


@strawberry.type(description="Confirms that an item is pinned or unpinned.")
class PinItemPayload:
    position: Position = field("Journal position from which reads have the change.")
    item: Item | None = field("The item after the change.")


@strawberry.input(description="The change to take back.")
class UndoChangeInput:
    id: strawberry.ID = field("ID of a change, as `turnChanges` returns it.")


@strawberry.type(description="Confirms that a change no longer holds.")
class UndoChangePayload:
    position: Position = field("Journal position from which reads are without the change.")
    undone: bool = field("False if nothing was written, because it was undone or overwritten before.")


async def _pin_item(info: ResolverInfo, input_: PinItemInput) -> PinItemPayload | Refusal:
    context, command = info.context, ReviseItem(id=input_.id, set={PINNED: input_.pinned}, reason=input_.reason)
    refusal = await _check(context, partial(_check_item, input_=input_)) or await _take_over_pin(context, input_)
    receipt = refusal or await context.write(command, None)
    if isinstance(receipt, Refusal):
        return receipt
    fields = nested_fields(requested_fields(info._raw_info), "item")
    items = await context.read(
        lambda builder: builder.items([*find_last_items(builder.view, receipt.ids).values()], fields),
        ReadOptions(as_of=receipt.position, valid_at=None),
        needs=vector_stores(fields),
    )
    return PinItemPayload(position=Position(receipt.position), item=next(iter(items), None))


async def _take_over_pin(context: Context, input_: PinItemInput) -> Refusal | None:
    """Remove the server's pin from a shared item. It reaches no reader, and setting it again would change nothing."""

    def has_servers_pin(builder: ResponseBuilder) -> bool:
        item = find_last_items(builder.view, [input_.id]).get(input_.id)
        if item is None or not (is_shared(item.owner, item.domain) and item.properties.get(PINNED) is True):
            return False
        return not is_chosen_for(builder.view, item, {})

    if not (input_.pinned and await context.read(has_servers_pin, read_options(context, None, None, None, False))):
        return None
    receipt = await context.write(ReviseItem(id=input_.id, set={PINNED: None}, reason=input_.reason), None)
    return receipt if isinstance(receipt, Refusal) else None


async def check_pinned_note(context: Context, note: Remember) -> Refusal | None:
    """Return why the caller can't store this pinned memory, or None."""

    def is_replaced(item: ItemState) -> bool:
        return note.external_key is not None and item.properties.get("external_key") == note.external_key

    owner = note.owner or context.principal.id
    check = partial(_check_room, owner=owner, domain=note.domain, is_same=is_replaced, place="pinned")
    return await _check(context, check)


async def _check(context: Context, check: Callable[[ReadView], None]) -> Refusal | None:
    options = read_options(context, None, None, None, False)
    try:
        await context.read(lambda builder: check(builder.view), options, needs=("texts", "vectors"))
    except RefusalError as error:
        return error.refusal
    return None


def _check_item(view: ReadView, input_: PinItemInput) -> None:
    item = find_last_items(view, [input_.id]).get(input_.id)
    if item is None:
        raise RefusedError(not_found("item", input_.id[:80], "id"))
    if item.kind not in PINNABLE_KINDS:
        message = f"`{item.id}` is of the kind {item.kind}, which can't be pinned"
        raise RefusedError(invalid("INVALID_VALUE", message, "id", "name a memory, a fact or a statement"))
    if input_.pinned:
        if item.retired or item.valid_to <= view.now:
            message = f"`{item.id}` was forgotten or is no longer true"
            raise RefusedError(conflict("RETIRED", message, "id", "pin the item that replaced it"))
        _check_room(view, item.owner, item.domain, lambda other: other.id == item.id, "id")
        if not find_last_items(withhold_words(view), [item.id]):
            message = f"`{item.id}` has a label that this tenant withholds from all prompts"
            raise RefusedError(forbidden("FORBIDDEN", message, "id", "ask an administrator about `withheldLabels`"))


def _check_room(view: ReadView, owner: str, domain: str, is_same: Callable[[ItemState], bool], place: str) -> None:
    """Refuse a pin that wouldn't be in its readers' prompts. Concurrent pins may pass together; contexts cut them."""
    principal = view.scope.principal
    prompt_view = withhold_words(withhold_fiction(view))
    if is_shared(owner, domain) and is_permitted_without_rule(principal, owner, domain):
        # The organization's items have several owners, and a team's have one.
        pinned = [each for each in list_shared_pins(prompt_view) if each.domain == domain]
        pinned = [each for each in pinned if domain == "organization" or each.owner == owner]
    elif owner == principal.id:
        pinned = list_pinned_items(prompt_view)
    else:
        message = "only your own items can be pinned to your prompts"
        raise RefusedError(forbidden("NOT_YOURS", message, place, "act as its owner, or remember a pinned copy"))

    limit = view.limits.pinned_lines
    if len(pinned) >= limit and not any(map(is_same, pinned)):
        message = f"{len(pinned):,} items are pinned already, and `pinned_lines` allows {limit:,}"
        problem = Problem("LIMIT_EXCEEDED", message, place, "unpin one first, or raise `limits.pinned_lines`")
        raise RefusedError(Refusal(Reason.LIMIT, (problem,)))


async def _undo_change(info: ResolverInfo, input_: UndoChangeInput) -> UndoChangePayload | Refusal:
    context = info.context
    options = replace(read_options(context, None, None, None, True), valid_at=None)
    try:
        command, position = await context.read(
            lambda it: (_plan_undo(it.view, input_.id), it.view.position), options, needs=("texts", "vectors")
        )
    except RefusalError as error:
        return error.refusal
    if command is None:
        return UndoChangePayload(position=Position(position), undone=False)
    receipt = await context.write(command, None)
    if isinstance(receipt, Refusal):
        return replace(receipt, problems=tuple(replace(problem, place="id") for problem in receipt.problems))
    context.show_position(receipt.position)
    return UndoChangePayload(position=Position(receipt.position), undone=True)


def _plan_undo(view: ReadView, id_: str) -> Command | None:
    """Return the command that takes a change back; None if the change no longer holds."""
    match id_.split("."):
        case [event, action, item] if action in get_args(Action):
            if sum(not view.is_granted(each) for each in find_last_items(view, [event, item]).values()) == 2:
                return next((change.undo for change in list_changes(view, [event]) if change.id == id_), None)
            hint = "it may be another user's, or its words were erased, which can't be undone"
            raise RefusedError(not_found("change", id_[:100], "id", hint))
    raise RefusedError(not_found("change", id_[:100], "id", "pass the ID of a change, not that of its item"))


STEERING_MUTATIONS = [
    create_mutation("pinItem", PinItemInput, PinItemPayload, _pin_item),
    create_mutation("undoChange", UndoChangeInput, UndoChangePayload, _undo_change),
]
