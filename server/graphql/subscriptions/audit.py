"""Messages for new records of the journal that touch something the caller may see."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

import strawberry

from engine.database.read import audit_log
from engine.database.read.read_options import ReadOptions
from engine.model.partitions import SPLIT_COMMAND
from engine.model.record_format import Record
from engine.tenant.tenant import Tenant
from memql.errors import Problem, Reason, Refusal
from server.auth.identity import Scope
from server.graphql.connections.cursors import ChangeCursor, format_cursor
from server.graphql.queries.audit import describe_journal
from server.graphql.subscriptions.messages import RecordAudited
from server.graphql.subscriptions.operation_stream import StreamContext
from server.graphql.types.mutations import public_command_name
from server.graphql.types.scalars import Position, Timestamp


@dataclass(frozen=True, slots=True)
class AuditFeed:
    """Records of these actors and commands; None selects all."""

    actors: Sequence[str] | None
    commands: Sequence[str] | None

    def check_access(self, stream: StreamContext, tenant: Tenant) -> Refusal | None:
        if stream.identity.has_scope(Scope.AUDIT):
            return None
        hint = "ask an administrator for it"
        return Refusal(Reason.FORBIDDEN, (Problem("FORBIDDEN", "this requires the scope `audit`", "", hint),))

    def messages(self, stream: StreamContext, tenant: Tenant, record: Record) -> Sequence[tuple[int, Any]] | Refusal:
        if tenant.catalog.partitions and record.command.startswith(SPLIT_COMMAND):
            return ()
        if self.actors is not None and record.actor not in self.actors:
            return ()
        if self.commands is not None and public_command_name(record.command) not in self.commands:
            return ()
        entry = tenant.read_sync(
            lambda view: audit_log.create_entry(view, record),
            stream.principal,
            ReadOptions(as_of=record.position, valid_at=None),
        )
        if isinstance(entry, Refusal):
            return entry
        visible_ids = {each.id for each in entry.changes}
        has_all = stream.principal.admin and not (stream.caller.is_part and record.is_copy)
        if not (visible_ids or has_all):
            return ()
        message = RecordAudited(
            cursor=format_cursor(ChangeCursor(record.position, 0)),
            position=Position(record.position),
            recorded_at=Timestamp(record.recorded_at),
            actor=record.actor,
            command=public_command_name(record.command),
            ids=[strawberry.ID(id_) for id_ in record.ids if has_all or id_ in visible_ids],
            reason=entry.reason or None,
            **describe_journal(tenant.catalog, entry),
        )
        return ((0, message),)
