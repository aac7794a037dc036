"""The field `audit`: what was done to a tenant, read from the records of its journal."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from enum import Enum
from typing import Annotated, Any

import strawberry
from strawberry import Private

from engine.database.read import audit_log
from engine.runtime.refusals import RefusedError, unwrap
from memql.catalog.catalog import Catalog
from memql.errors import invalid
from server.graphql.connections import pages
from server.graphql.connections.cursors import format_page_cursors
from server.graphql.connections.pages import PageRows
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.context import ResolverInfo
from server.graphql.execution.field_access import read_as
from server.graphql.execution.selection import Path, RequestedField, nested_fields, requested_fields
from server.graphql.policy.cost import ASSUMED_LIST_SIZE, Cost
from server.graphql.queries.arguments import AsOfArgument, AtLeast, parse_paging, read_options
from server.graphql.types.fields import field, read_loaded_field, resolve_loaded
from server.graphql.types.mutations import journal_command_name, public_command_name
from server.graphql.types.nodes import Node
from server.graphql.types.paging import After, Before, First, Last, PageInfo
from server.graphql.types.scalars import Position, Timestamp, member

PARTITION = "The journal that has the record: `home` or the number of a partition. Null in a tenant without partitions."
HOME_POSITION = (
    "If the record is a partition's copy, the position of its original. Undo that one, in the journal `home`."
)


@strawberry.enum(description="The type of a change: an action on an item or relation, or a change of the tenant.")
class AuditAction(Enum):
    REMEMBERED = member("remembered", "An item was created, or an event was recorded.")
    CORRECTED = member("corrected", "An item or relation was changed: it has a new version.")
    FORGOTTEN = member("forgotten", "An item or relation was retired: reads no longer return it.")
    SUPERSEDED = member("superseded", "An item was replaced by another one; it is true only for the time before.")
    ERASED = member("erased", "The content of an item was removed permanently.")
    LINKED = member("linked", "A relation was created.")
    DECLARED = member(
        "declared", "A name was added to the catalog, or the catalog was opened or closed for undeclared names."
    )
    STATE_UPDATED = member("state_updated", "Derived state values of items were updated, such as access counts.")
    LOSS_ACCEPTED = member("loss_accepted", "An operator accepted the loss of damaged records.")


@strawberry.type(description="One change that a journal record made.")
class AuditChange:
    action: AuditAction = field("The type of the change.")
    id: strawberry.ID | None = field("ID of the changed item or relation; null if the change concerns neither.")
    name: str | None = field("The name that was declared; null for other changes.")
    reason: str | None = field("The caller's reason, or why the change followed from another; null if there was none.")
    loaded_fields: Private[Mapping[Path, Any]]
    node: Node | None = strawberry.field(
        resolver=resolve_loaded,
        description="The version of the item or relation that was created or retired; null for an erasure, and if the "
        "change concerns neither.",
    )
    before: Node | None = strawberry.field(
        resolver=resolve_loaded, description="The version that the created one replaced; null if there was none."
    )


@strawberry.type(description="How many changes of a record have one action and one kind.")
class AuditCount:
    action: AuditAction = field("The type of the changes.")
    kind: str | None = field(
        "Kind of the items or relations; for plain nodes their labels, joined by `:`. Null for erasures, and for "
        "changes of the tenant."
    )
    count: int = field("Number of changes.")


@read_as(read_loaded_field)
def _resolve_changes(
    root: Any,
    info: ResolverInfo,
    first: Annotated[int | None, strawberry.argument(description="Maximum number of changes. Default: all.")] = None,
    offset: Annotated[int, strawberry.argument(description="Number of changes to skip.")] = 0,
    without_relations: Annotated[bool, strawberry.argument(description="Leaves out changes of relations.")] = False,
) -> Any:
    """Return the changes that were loaded with these arguments."""
    return resolve_loaded(root, info)


@strawberry.type(
    description="One record of the journal: the changes that one command made, limited to what you may see."
)
class AuditEntry:
    position: Position = field("Position of the record in the journal.")
    partition: str | None = field(PARTITION)
    home_position: Position | None = field(HOME_POSITION)
    recorded_at: Timestamp = field("When the record was written.")
    actor: str = field("The principal that sent the command.")
    command: str = field(
        "Name of the mutation: `remember`, `recordEvents` and so on. `memqlWrite` also stands for atomic batches, and "
        "for writes that link to entities by name."
    )
    reason: str | None = field("The reason that the caller gave; null if there was none.")
    statement: str | None = field(
        "Text of the MemQL statement; null for other commands, and unless you sent it or administer the tenant."
    )
    operation: str | None = field(
        "For a statement without a text, the name of what ran it, such as `placeOrder` of the typed API; else null."
    )
    loaded_fields: Private[Mapping[Path, Any]]
    changes: list[AuditChange] = strawberry.field(
        resolver=_resolve_changes,
        description="The changes, in the order in which they were made. An import has thousands.",
        directives=[Cost(weight=0, multipliers=["first"], assumed_size=ASSUMED_LIST_SIZE)],
    )
    counts: list[AuditCount] = strawberry.field(
        resolver=resolve_loaded, description="The numbers of all its changes, by action and kind."
    )
    undone_positions: list[Position] = field("Positions of the records that this one undid; empty for other commands.")


@strawberry.type(description="A journal record and its cursor.")
class AuditEdge:
    cursor: str = field("Cursor of this record, for `after` and `before`.")
    node: AuditEntry = field("The record.")


@strawberry.type(description="A page of journal records, newest first.")
class AuditConnection:
    edges: list[AuditEdge] = field("The records of the page with their cursors.")
    nodes: list[AuditEntry] = field("The records of the page.")
    page_info: PageInfo = field("Cursors of the page, and whether there are more pages.")
    total_count: int = field("Number of records on all pages.")
    position: Position = field("Journal position at which the page was read; further pages are read at the same one.")


Target = Annotated[
    strawberry.ID | None,
    strawberry.argument(description="Only changes of this item and its relations, or of this relation."),
]
Actor = Annotated[str | None, strawberry.argument(description="Only commands that this principal sent.")]
CommandName = Annotated[
    str | None, strawberry.argument(name="command", description="Only records of this mutation, such as `remember`.")
]
ExceptActors = Annotated[
    list[str] | None,
    strawberry.argument(description="Without the records of these principals, such as `memql:consolidation`."),
]
ExceptCommands = Annotated[
    list[str] | None,
    strawberry.argument(description="Leaves out the records with these values of `command`, such as `foldState`."),
]
Since = Annotated[Timestamp | None, strawberry.argument(description="Only records written at or after this time.")]
Until = Annotated[Timestamp | None, strawberry.argument(description="Only records written before this time.")]


async def audit(
    info: ResolverInfo, target: Target = None, actor: Actor = None, command: CommandName = None,
    since: Since = None, until: Until = None, except_commands: ExceptCommands = None,
    except_actors: ExceptActors = None,
    first: First = None, after: After = None, last: Last = None, before: Before = None,
    as_of: AsOfArgument = None, at_least: AtLeast = None,
) -> Any:  # fmt: skip
    """Return a page of the journal records that match the arguments."""
    fields, paging = requested_fields(info._raw_info), parse_paging(first, last, after, before)

    def read_page(builder: ResponseBuilder) -> AuditConnection:
        default_size, view = builder.limits.page, builder.view
        unwrap(paging.validate(default_size, view.limits.read_rows, 0))
        command_name = journal_command_name(command) if command else command
        excluded = {journal_command_name(name) for name in except_commands or ()}
        positions = audit_log.find_positions(
            view, target, actor, command_name, since, until, excluded, set(except_actors or ())
        )
        if not (part := builder.part):
            return _build_connection(builder, paging.select(positions[::-1], default_size), len(positions), fields)
        positions = audit_log.remove_copied_records(view, positions)[::-1]
        page = replace(paging, includes_before=part.options["includes_before"]).select(positions, default_size)
        rows = [int(positions[page.start - 1]) if page.start else 0, *page.rows.tolist()]
        part.notes.update(cursors=format_page_cursors(view.position, rows), keys=[()] * len(page.rows))
        return _build_connection(builder, page, len(positions), fields)

    # Valid time doesn't apply to the audit log.
    return await info.context.read(read_page, read_options(info.context, as_of, None, at_least, False, paging.cursor))


def _build_connection(
    builder: ResponseBuilder, page: PageRows, total: int, fields: Sequence[RequestedField]
) -> AuditConnection:
    entries = audit_log.read_entries(builder.view, page.rows.tolist(), without_copies=builder.part is not None)
    entry_fields = [*nested_fields(fields, "edges", "node"), *nested_fields(fields, "nodes")]
    loaders: dict[str, Callable[..., Sequence[Any]]] = {"changes": _build_changes, "counts": _build_counts}
    values = {each.path: loaders[each.name](builder, entries, each) for each in entry_fields if each.name in loaders}
    nodes = [
        AuditEntry(
            position=Position(entry.position), recorded_at=Timestamp(entry.recorded_at),
            actor=entry.actor, command=public_command_name(entry.command), reason=entry.reason or None,
            statement=_statement_text(entry), loaded_fields={path: each[index] for path, each in values.items()},
            operation=entry.statement if entry.statement.isidentifier() else None,
            undone_positions=[Position(position) for position in entry.undone_positions],
            **describe_journal(builder.view.catalog, entry),
        )
        for index, entry in enumerate(entries)
    ]  # fmt: skip
    cursors = pages.format_cursors(builder.view.position, page, 0)
    return AuditConnection(
        edges=[AuditEdge(cursor=cursor, node=entry) for cursor, entry in zip(cursors, nodes, strict=True)],
        nodes=nodes,
        page_info=pages.page_info(cursors, page),
        total_count=total,
        position=Position(builder.view.position),
    )


def describe_journal(catalog: Catalog, entry: audit_log.AuditEntry) -> dict[str, Any]:
    return {"partition": str(catalog.partition) if catalog.partitions else None, "home_position": entry.home_position}


def _statement_text(entry: audit_log.AuditEntry) -> str | None:
    """Return the text of the MemQL statement. A batch is stored as a statement too, but with a name for its text."""
    return None if not entry.statement or entry.statement.isidentifier() else entry.statement


def _build_counts(
    builder: ResponseBuilder, entries: Sequence[audit_log.AuditEntry], _: RequestedField
) -> list[list[AuditCount]]:
    counters = (audit_log.count_changes(builder.view, entry).items() for entry in entries)
    return [
        [AuditCount(action=AuditAction(action), kind=kind or None, count=count) for (action, kind), count in counter]
        for counter in counters
    ]


def _build_changes(
    builder: ResponseBuilder, entries: Sequence[audit_log.AuditEntry], changes_field: RequestedField
) -> list[list[AuditChange]]:
    """Return the requested page of each entry's changes. Their item and relation versions are read in one batch."""
    arguments = changes_field.arguments
    first, offset = arguments.get("first"), arguments.get("offset", 0)
    if min(first or 0, offset) < 0:
        raise RefusedError(invalid("INVALID_VALUE", "`first` and `offset` can't be negative", "changes"))
    has_relations = not arguments.get("without_relations")
    change_pages = [
        [each for each in entry.changes if has_relations or not each.is_of_relation][offset:][:first]
        for entry in entries
    ]
    changes = [change for page in change_pages for change in page]
    nodes_by_path: dict[int, dict[Path, Any]] = {id(change): {} for change in changes}
    for requested_field in changes_field.inner:
        versions = {
            id(change): change.version if requested_field.name == "node" else change.previous for change in changes
        }
        items = _load_items(
            builder, [versions[id(change)] for change in changes if not change.is_of_relation], requested_field
        )
        relations = _load_relations(
            builder, [versions[id(change)] for change in changes if change.is_of_relation], requested_field
        )
        for change in changes:
            nodes: Mapping[int, Node] = relations if change.is_of_relation else items
            nodes_by_path[id(change)][requested_field.path] = nodes.get(versions[id(change)])
    return [
        [
            AuditChange(
                action=AuditAction(change.action), id=strawberry.ID(change.id) if change.id else None,
                name=change.name or None, reason=change.reason or None, loaded_fields=nodes_by_path[id(change)],
            )
            for change in page
        ]
        for page in change_pages
    ]  # fmt: skip


def _load_items(builder: ResponseBuilder, dense_ids: Sequence[int], requested_field: RequestedField) -> dict[int, Node]:
    distinct_ids = sorted({dense for dense in dense_ids if dense})
    return dict(zip(distinct_ids, builder.items(builder.view.items(distinct_ids), requested_field.inner), strict=True))


def _load_relations(builder: ResponseBuilder, rows: Sequence[int], requested_field: RequestedField) -> dict[int, Node]:
    distinct_rows = sorted({row for row in rows if row})
    if not distinct_rows:
        return {}
    relations = builder.relations(builder.view.relations(distinct_rows), requested_field.inner)
    return dict(zip(distinct_rows, relations, strict=True))
