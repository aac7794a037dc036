"""The field `writePreview`: what a write would change, without changing anything."""

from collections import Counter
from collections.abc import Sequence
from typing import Annotated, Any

import strawberry

from engine.database.query.write_summary import Change, describe_changes
from engine.database.read.answers import find_changed_items, find_consequences
from engine.database.read.read_options import ANY_TIME
from engine.database.read.read_view import ReadView
from engine.model.events import Event, ItemRecorded, ItemRetired, RelationRecorded, RelationRetired
from engine.model.partitions import is_shared
from engine.tenant.tenant import Tenant
from memql.errors import Refusal, over_limit
from server.graphql.connections.answers import list_answers
from server.graphql.context import ResolverInfo
from server.graphql.execution.selection import nested_fields, requested_fields
from server.graphql.policy.cost import Cost
from server.graphql.queries.previews.erasure import DEFAULT_EFFECTS
from server.graphql.types.answers import AnswerList
from server.graphql.types.errors import RefusalError
from server.graphql.types.fields import field
from server.graphql.types.nodes import Node
from server.graphql.types.scalars import ChangeAction, Position
from server.graphql.types.write_inputs import WRITE_INPUT, build_command, prefix_places, to_request


@strawberry.type(description="What a write does to one item or relation.")
class WriteEffect:
    action: ChangeAction = field("What happens to it.")
    kind: str = field("Kind of the item or relation.")
    node: Node | None = field("The item or relation, as it is now; null if the write creates it.")
    summary: str = field("Description of the change, for people.")


@strawberry.type(description="How many items or relations of a kind a write changes in the same way.")
class WriteCount:
    action: ChangeAction = field("What happens to them.")
    kind: str = field("Their kind.")
    count: int = field("Number of items or relations.")


@strawberry.type(description="What a write would change among the items and relations that you see.")
class WritePreview:
    position: Position = field("Journal position at which the preview was computed.")
    counts: list[WriteCount] = strawberry.field(
        description="Number of changes by action and kind; empty if nothing would change.",
        directives=[Cost(weight=0, assumed_size=1)],
    )
    effects: list[WriteEffect] = strawberry.field(
        description="The changes, at most `first`.", directives=[Cost(weight=0, assumed_size=1)]
    )
    outdated_answers: AnswerList = field(
        "The answers that relied on an item which it would correct, supersede or forget; at most `first`."
    )


async def read_write_preview(
    info: ResolverInfo,
    write: Annotated[WRITE_INPUT, strawberry.argument(description="The write. Set exactly one field.")],
    first: Annotated[
        int, strawberry.argument(description="Maximum number of changes to list; at most `limits.read_rows`.")
    ] = DEFAULT_EFFECTS,
) -> Any:
    context, own_fields = info.context, requested_fields(info._raw_info)
    fields, answer_fields = nested_fields(own_fields, "effects", "node"), nested_fields(own_fields, "outdatedAnswers")
    request = to_request(write, "write")
    command = build_command(request)
    if isinstance(command, Refusal):
        raise RefusalError(command)

    part = context.merged_part

    def preview_copy(tenant: Tenant, ids: Sequence[str]) -> WritePreview:
        """Return only the private answers of a partition that relied on the items which the home would change."""
        with tenant.read_view(context.principal, ANY_TIME) as view:
            ends = [ItemRetired(it.id, it.root, it.dense) for it in map(view.index.item, ids) if it]
            roots = [it.root for it in view.last_known_items(find_consequences(view, ends)) if not is_shared(it)]
            answers = list_answers(context.response_builder(view), [roots], first, answer_fields)[0]
            return WritePreview(position=Position(view.position), counts=[], effects=[], outdated_answers=answers)

    def preview(tenant: Tenant) -> WritePreview | Refusal:
        if part and (changed_ids := part.options.get("changed_ids")):
            return preview_copy(tenant, changed_ids)
        if not 0 <= first <= tenant.limits.read_rows:
            return over_limit("read_rows", tenant.limits.read_rows, first, "first")
        decision = tenant.preview(command, context.principal)
        if isinstance(decision, Refusal):
            return prefix_places(decision, request.place)
        with tenant.read_view(context.principal, ANY_TIME) as view:
            events = _visible_events(view, decision.events)
            changes = describe_changes(view, events)
            consequences = find_consequences(view, events) if answer_fields else {}
            if part:
                part.notes["changed_ids"] = [each.id for each in find_changed_items(view, events) if is_shared(each)]
            builder = context.response_builder(view)
            nodes = builder.nodes([change.id or "" for change in changes[:first]], fields, includes_ended=True)
            return WritePreview(
                position=Position(view.position),
                counts=_count_changes(changes),
                effects=[
                    WriteEffect(action=ChangeAction(change.action), kind=change.kind, node=node, summary=change.summary)
                    for change, node in zip(changes, nodes, strict=False)
                ],
                outdated_answers=list_answers(builder, [consequences], first, answer_fields)[0],
            )

    result = await context.run_on_tenant(preview)
    if isinstance(result, Refusal):
        raise RefusalError(result)
    return result


def _count_changes(changes: Sequence[Change]) -> list[WriteCount]:
    counts = Counter((change.action, change.kind) for change in changes)
    return [WriteCount(action=ChangeAction(action), kind=kind, count=count) for (action, kind), count in counts.items()]


def _visible_events(view: ReadView, events: Sequence[Event]) -> list[Event]:
    """Return the changes of items and relations that the principal sees. A merge also changes those of others."""
    principal = view.scope.principal
    created_roots = {
        event.root
        for event in events
        if isinstance(event, ItemRecorded) and event.version == 1 and principal.can_read(event)
    }
    ends = {id(event): _item_roots(view, event) for event in events}
    roots = {root for event_roots in ends.values() for root in event_roots}
    visible_roots = created_roots | {item.root for item in view.last_known_items(sorted(roots - created_roots))}
    return [event for event in events if ends[id(event)] and visible_roots.issuperset(ends[id(event)])]


def _item_roots(view: ReadView, event: Event) -> tuple[int, ...]:
    """Return the roots of the items that a change shows: the item itself, or both ends of a relation."""
    match event:
        case ItemRecorded() | ItemRetired():
            return (event.root,)
        case RelationRecorded():
            return (event.source, event.target)
        case RelationRetired():
            relation = view.index.relation(event.id)
            return (relation.source, relation.target) if relation else ()
    return ()
