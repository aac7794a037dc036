"""The field `export`: everything that the caller may see as lines of JSON, part by part."""

from dataclasses import replace
from typing import Annotated, cast

import strawberry
from strawberry.scalars import JSON

from engine.database.export.journal_export import create_export, read_part
from engine.database.read.read_options import ReadOptions
from engine.tenant.tenant import Tenant
from memql.errors import Refusal, conflict
from server.graphql.connections.cursors import ExportCursor, format_cursor, parse_cursor
from server.graphql.context import ResolverInfo
from server.graphql.types.errors import RefusalError
from server.graphql.types.fields import field
from server.graphql.types.mutations import public_command_name
from server.graphql.types.scalars import Position


@strawberry.type(description="A part of an export. The lines of all parts, one after the other, are the file.")
class ExportPart:
    lines: list[JSON] = field(
        "The next lines, each a JSON object. The first line of the export says what it contains, the others are "
        "changes in the order of recording."
    )
    position: Position = field("Position of the last journal record in this part.")
    last_position: Position = field("Position of the last journal record of the export.")
    end_cursor: str | None = field("Cursor for the next part; null if this is the last one.")


History = Annotated[
    bool,
    strawberry.argument(
        description="Whether to include former versions, and what was forgotten. A tenant can only be made from an "
        "export that does, and that an administrator requested."
    ),
]
Vectors = Annotated[
    bool, strawberry.argument(description="Whether to include embeddings. Without them, the next server computes them.")
]
AfterPart = Annotated[
    str | None, strawberry.argument(description="`endCursor` of the part before, with the same arguments.")
]


async def read_export(
    info: ResolverInfo, history: History = True, vectors: Vectors = False, after: AfterPart = None
) -> ExportPart:
    """Return the next part. Raise `RefusalError` if content was erased since the first one."""
    context = info.context
    cursor = None if after is None else parse_cursor(ExportCursor, after)
    if isinstance(cursor, Refusal):
        raise RefusalError(cursor)

    def read(tenant: Tenant) -> ExportPart | Refusal:
        options = ReadOptions(
            as_of=cursor.position if cursor else None, valid_at=None, session_position=context.session_position
        )
        with tenant.read_view(replace(context.principal, receives_grants=False), options) as view:
            if cursor and tenant.journal.has_erasure_since(cursor.position):
                return conflict("ERASED", "content was erased during the export", "after", "start the export again")
            export = create_export(view, history=history, vectors=vectors)
            part = read_part(export, view.index, cursor.after if cursor else 0)
            context.show_position(view.position)
        for line in part.lines:
            if "command" in line:
                line["command"] = public_command_name(line["command"])
        next_cursor = format_cursor(ExportCursor(export.position, part.position))
        return ExportPart(
            lines=cast(list[JSON], part.lines), position=Position(part.position),
            last_position=Position(export.position),
            end_cursor=None if part.position == export.position else next_cursor,
        )  # fmt: skip

    result = await context.run_on_tenant(read)
    if isinstance(result, Refusal):
        raise RefusalError(result)
    return result
