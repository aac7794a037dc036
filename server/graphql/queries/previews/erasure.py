"""The field `erasurePreview`: what an erasure would remove, change and leave, without erasing anything."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from enum import Enum
from typing import Annotated, Any, NamedTuple

import strawberry
from strawberry import UNSET

from engine.database.read.read_options import ANY_TIME
from engine.database.read.read_view import ReadView
from engine.database.write.erasure.plan import ErasurePlan, HomeErasure
from engine.model.command_parsing import parse_command
from engine.model.commands import Command, EraseItem
from engine.model.record_format import Receipt
from engine.model.state import ItemState
from engine.tenant.tenant import Tenant
from memql.catalog.partitions import HOME
from memql.errors import Refusal, over_limit
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.context import Context, ResolverInfo
from server.graphql.execution.selection import RequestedField, nested_fields, requested_fields
from server.graphql.policy.cost import Cost
from server.graphql.types.errors import RefusalError
from server.graphql.types.fields import field
from server.graphql.types.nodes import Node
from server.graphql.types.scalars import Position, member

DEFAULT_EFFECTS = 100
"""Effects that a preview lists by default."""


@strawberry.input(description="What to erase. Set exactly one field.", one_of=True)
class ErasureSelection:
    ids: list[strawberry.ID] | None = strawberry.field(
        default=UNSET,
        description="The items with these IDs. A stream includes its events, and an item with a key the "
        "ended ones that had that key.",
    )
    author: str | None = strawberry.field(
        default=UNSET, description="All events and memories of this author that you may erase."
    )
    owner: strawberry.ID | None = strawberry.field(
        default=UNSET, description="All items that belong to this principal, if you may erase them."
    )
    derived_from_erased: bool | None = strawberry.field(
        default=UNSET,
        description="True selects what was derived from items that are already erased, and is still there because "
        "those who erased them could not erase it.",
    )


KEEP_MENTIONED_ENTITIES = (
    "Keeps selected entities that remaining texts name, without what only the erased items said about them."
)


@strawberry.enum(description="What an erasure does to an item or relation.")
class ErasureOutcome(Enum):
    ERASED = member("erased", "Its content is removed in all versions.")
    REDUCED = member("reduced", "It stays, without what only erased items said about it.")
    RETAINED = member("retained", "It stays as it is, but may repeat what is erased.")


@strawberry.enum(description="Why an item or relation is erased, or stays.")
class ErasureReason(Enum):
    SELECTED = member("selected", "It was selected, or is an earlier life of its `origin`: it had the same key.")
    IN_STREAM = member("in_stream", "It is an event of a selected stream.")
    DERIVED = member("derived", "It was derived from erased items alone.")
    UNNAMED = member("unnamed", "It is an entity that no remaining text names.")
    OTHER_SOURCES = member(
        "other_sources",
        "It was also derived from other items or only changed because of an erased one. Or it is a shared node that "
        "leads to an erased item, stands for the erased user, or has what they wrote.",
    )
    NOT_PERMITTED = member(
        "not_permitted", "It belongs to others, or a rule protects it. An administrator can erase it."
    )
    SOURCE = member(
        "source", "A selected item was derived from it, or has replaced it, or it may repeat a selected item."
    )


@strawberry.type(description="What an erasure does to one item or relation, and why.")
class ErasureEffect:
    node: Node = field("The item or relation, as it is now.")
    outcome: ErasureOutcome = field("What happens to it.")
    reason: ErasureReason = field("Why.")
    origin: strawberry.ID | None = field("The erased item from which this follows; null if the selection leads to it.")
    lost_values: list[str] = field("What a reduced entity, goal, task or node loses: names, aliases and other values.")


@strawberry.type(description="How many items of a kind an erasure affects.")
class ErasureCount:
    outcome: ErasureOutcome = field("What happens to them.")
    kind: str = field("Kind of the items.")
    count: int = field("Number of items.")


@strawberry.type(description="What an erasure would do to the items that you see.")
class ErasurePreview:
    position: Position = field("Journal position at which the preview was computed.")
    counts: list[ErasureCount] = strawberry.field(
        description="Number of affected items by outcome and kind.", directives=[Cost(weight=0, assumed_size=1)]
    )
    effects: list[ErasureEffect] = strawberry.field(
        description="The effects on items, and on relations between items that stay: the selected items first, then "
        "what follows from them. At most `first`. Relations of erased items are erased too, and not listed.",
        directives=[Cost(weight=0, assumed_size=1)],
    )
    retained_ids: list[strawberry.ID] = field(
        "IDs of all items that stay although they may repeat what is erased, also of those beyond `first`."
    )
    is_empty: bool = field("Whether there is nothing to erase.")


class _Effect(NamedTuple):
    outcome: str
    reason: str
    origin: int
    item: ItemState
    lost_values: tuple[str, ...] = ()


def _item_effects(plan: ErasurePlan) -> Iterator[_Effect]:
    for erased in plan.erased:
        yield _Effect("erased", erased.cause, erased.origin, erased.item)
    for entity in plan.reduced:
        yield _Effect("reduced", "other_sources", entity.origin, entity.item, entity.lost_values)
    for retained in plan.retained:
        yield _Effect("retained", retained.cause, retained.origin, retained.item)


def build_preview(
    builder: ResponseBuilder, plan: ErasurePlan, fields: Sequence[RequestedField], first: int
) -> ErasurePreview:
    """Return the preview of a plan, with its first effects."""
    principal, index = builder.view.scope.principal, builder.view.index
    withheld = frozenset(builder.view.scope.shared.withheld.tolist())
    effects = [each for each in _item_effects(plan) if principal.can_read(each.item) and each.item.root not in withheld]
    counts: dict[tuple[str, str], int] = {}
    for effect in effects:
        key = (effect.outcome, effect.item.kind)
        counts[key] = counts.get(key, 0) + 1
    node_fields = nested_fields(fields, "effects", "node")
    listed_effects = effects[:first]
    items = builder.items([effect.item for effect in listed_effects], node_fields)
    relations = [
        relation for relation in index.relations(plan.written_relations).values()
        if len(builder.view.last_known_items([relation.source, relation.target])) == 2
    ][: first - len(listed_effects)]  # fmt: skip
    origins = index.items({effect.origin for effect in listed_effects} | set(plan.written_relations.values()))
    nodes = builder.relations_by_id(relations, node_fields)
    return ErasurePreview(
        position=Position(builder.view.position),
        counts=[
            ErasureCount(outcome=ErasureOutcome(outcome), kind=kind, count=count)
            for (outcome, kind), count in counts.items()
        ],
        effects=[
            ErasureEffect(
                node=item, outcome=ErasureOutcome(effect.outcome), reason=ErasureReason(effect.reason),
                origin=strawberry.ID(origins[effect.origin].id) if effect.origin else None,
                lost_values=list(effect.lost_values),
            )
            for effect, item in zip(listed_effects, items, strict=False)
        ] + [
            ErasureEffect(
                node=nodes[relation.id], outcome=ErasureOutcome.ERASED, reason=ErasureReason.DERIVED,
                origin=strawberry.ID(origins[plan.written_relations[relation.root]].id), lost_values=[],
            )
            for relation in relations if relation.id in nodes
        ],
        retained_ids=[strawberry.ID(effect.item.id) for effect in effects if effect.outcome == "retained"],
        is_empty=not plan.erased,
    )  # fmt: skip


def to_command(selection: ErasureSelection, **fields: Any) -> Command | Refusal:
    """Return the command that erases the selection."""
    names = ("ids", "author", "owner", "derived_from_erased")
    selectors = {name: value for name in names if (value := getattr(selection, name)) is not UNSET}
    return parse_command(EraseItem.__name__, selectors | fields)


def locate_in_selection(refusal: Refusal) -> Refusal:
    """Return the refusal with the IDs at their place in the GraphQL input."""
    problems = (
        replace(problem, place=f"selection.{problem.place}") if problem.place.startswith("ids") else problem
        for problem in refusal.problems
    )
    return replace(refusal, problems=tuple(problems))


async def preview(
    context: Context,
    command: Command | Refusal,
    fields: Sequence[RequestedField],
    first: int,
    receipt: Receipt | None = None,
) -> ErasurePreview | Refusal:
    """Return what the command would erase now. With the `receipt` of its write, that includes all that it has left."""
    if isinstance(command, Refusal):
        return command

    def work(tenant: Tenant) -> ErasurePreview | Refusal:
        if not 0 <= first <= tenant.limits.read_rows:
            return over_limit("read_rows", tenant.limits.read_rows, first, "first")
        assert isinstance(command, EraseItem)
        part = context.merged_part
        if part and part.options.get("erased_ids"):
            own_command = command if part.options["is_selected"] else None
            plan = tenant.preview_erasure(own_command, context.principal, _read_home_erasure(part.options))
        elif receipt:
            plan = tenant.plan_remainder(command, context.principal, receipt)
        else:
            plan = tenant.preview_erasure(command, context.principal, None)

        with tenant.read_view(context.principal, ANY_TIME) as view:
            if part and context.route.partition == HOME:
                part.notes.update(_describe_home_erasure(view, plan))
            return build_preview(context.response_builder(view), plan, fields, first)

    return await context.run_on_tenant(work)


def _describe_home_erasure(view: ReadView, plan: ErasurePlan) -> dict[str, Any]:
    """Return the notes of the home, which the partitions get as their options."""
    return {
        "erased_ids": [each.item.id for each in plan.erased],
        "lost_values": {each.item.id: each.lost_values for each in plan.reduced},
        "erased_relation_ids": [each.id for each in view.index.relations(plan.written_relations).values()],
    }


def _read_home_erasure(options: Mapping[str, Any]) -> HomeErasure:
    """For items that the home has erased already, the options have only their IDs."""
    return HomeErasure(options["erased_ids"], options.get("lost_values", {}), options.get("erased_relation_ids", []))


async def read_preview(
    info: ResolverInfo,
    selection: Annotated[ErasureSelection, strawberry.argument(description="What to erase.")],
    keep_mentioned_entities: Annotated[bool, strawberry.argument(description=KEEP_MENTIONED_ENTITIES)] = False,
    first: Annotated[
        int, strawberry.argument(description="Maximum number of effects to list; at most `limits.read_rows`.")
    ] = DEFAULT_EFFECTS,
) -> Any:
    command = to_command(selection, keep_mentioned_entities=keep_mentioned_entities)
    result = await preview(info.context, command, requested_fields(info._raw_info), first)
    if isinstance(result, Refusal):
        raise RefusalError(locate_in_selection(result))
    return result
