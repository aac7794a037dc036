"""Messages for answers that a record outdates, because it changes an item on which they relied."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any

import strawberry

from engine.database.query.answers.changes import find_changed_queries, list_query_answers
from engine.database.read.answers import find_consequences
from engine.database.read.authors import find_actor
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.model.events import ItemRecorded, ItemRetired, RelationRecorded, RelationRetired
from engine.model.partitions import is_shared
from engine.model.record_format import Record
from engine.tenant.tenant import Tenant
from memql.catalog.kinds import ANSWER_KIND
from memql.errors import Refusal
from server.graphql.connections.cursors import ChangeCursor, format_cursor
from server.graphql.connections.listing import vector_stores
from server.graphql.execution.selection import RequestedField, nested_fields
from server.graphql.subscriptions.items import load_message_items
from server.graphql.subscriptions.messages import AnswerOutdated
from server.graphql.subscriptions.operation_stream import StreamContext
from server.graphql.types.mutations import public_command_name
from server.graphql.types.scalars import Position, Timestamp


@dataclass(frozen=True, slots=True)
class OutdatedAnswerFeed:
    fields: Sequence[RequestedField]

    def check_access(self, stream: StreamContext, tenant: Tenant) -> Refusal | None:
        return None

    def messages(self, stream: StreamContext, tenant: Tenant, record: Record) -> Sequence[tuple[int, Any]] | Refusal:
        changes = [
            event
            for event in record.events
            if isinstance(event, ItemRetired) or (isinstance(event, ItemRecorded) and event.previous)
        ]
        relation_changes = [
            event
            for event in (record.events if tenant.prompt_rules.displays else ())
            if isinstance(event, RelationRetired) or (isinstance(event, RelationRecorded) and event.previous)
        ]
        may_change_rows = _may_change_rows(tenant, record)
        if not (changes or relation_changes or may_change_rows) or ANSWER_KIND not in tenant.columns.codes:
            return ()
        options = ReadOptions(as_of=record.position - 1, valid_at=None)
        consequences = tenant.read_sync(lambda view: find_consequences(view, record.events), stream.principal, options)
        if not (consequences or may_change_rows) or isinstance(consequences, Refusal):
            return consequences if isinstance(consequences, Refusal) else ()
        changes_by_root = {event.root: event for event in changes}

        def read(view: ReadView) -> Sequence[tuple[int, Any]]:
            if may_change_rows:
                for root in find_changed_queries(view, list_query_answers(view), since=record.position - 1):
                    consequences.setdefault(root, [])
            # The same record may forget or erase an answer, and then nobody has to look at it.
            states = [state for state in view.last_known_items(sorted(consequences)) if not state.retired]
            if stream.caller.is_part and record.is_copy:
                states = [state for state in states if not is_shared(state)]
            answers: list[Any] = load_message_items(stream, view, states, nested_fields(self.fields, "answer"))
            messages = []
            for index, (state, answer) in enumerate(zip(states, answers, strict=True)):
                roots = consequences[state.root]
                causes = [changes_by_root[root] for root in roots if root in changes_by_root]
                # A neighbour that has lost its relation is as it was.
                neighbours = view.last_known_items(root for root in roots if root not in changes_by_root)
                actor = find_actor(view, record)
                message = AnswerOutdated(
                    cursor=format_cursor(ChangeCursor(record.position, index)),
                    answer=answer,
                    changed_ids=[strawberry.ID(cause.id) for cause in causes]
                    + [strawberry.ID(it.id) for it in neighbours],
                    position=Position(record.position),
                    recorded_at=Timestamp(record.recorded_at),
                    actor=actor,
                    command=public_command_name(record.command),
                    reason=((causes or relation_changes)[0].reason or None) if roots and actor else None,
                )
                messages.append((index, message))
            return messages

        options = replace(options, as_of=record.position, stores=vector_stores(self.fields))
        return tenant.read_sync(read, stream.principal, options)


def _may_change_rows(tenant: Tenant, record: Record) -> bool:
    """Return whether a record may change a typed node or relation, which the query of an answer could have read."""
    catalog = tenant.catalog
    return bool(catalog.types.nodes) and any(
        isinstance(event, ItemRetired | RelationRetired)
        or (isinstance(event, ItemRecorded) and catalog.is_own_kind(event.kind))
        or (isinstance(event, RelationRecorded) and event.kind in catalog.types.by_relation_type)
        for event in record.events
    )
