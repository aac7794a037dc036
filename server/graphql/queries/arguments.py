"""Arguments that many fields of Query share: ID, read time, positions to wait for, and paging."""

from typing import Annotated

import strawberry

from engine.database.read.read_options import ReadOptions
from memql.errors import Refusal
from server.graphql.connections import pages
from server.graphql.connections.cursors import PageCursor
from server.graphql.connections.pages import Paging
from server.graphql.context import Context
from server.graphql.types.errors import RefusalError
from server.graphql.types.order_inputs import ItemOrder
from server.graphql.types.scalars import Position, Timestamp


@strawberry.input(
    description="A point in the tenant's recorded history, given as a time or as a journal position. Set exactly one "
    "field.",
    one_of=True,
)
class AsOf:
    time: Timestamp | None = strawberry.field(
        default=strawberry.UNSET, description="Reads what had been recorded by this time."
    )
    position: Position | None = strawberry.field(
        default=strawberry.UNSET,
        description="Reads what had been recorded by this position, as returned by an earlier response.",
    )


AS_OF = "Reads the data as it was recorded at this point. Default: the current data."
VALID_AT = "Returns what was true in the world at this time. Default: now."
AT_LEAST = (
    "Waits until this journal position is readable, up to `limits.wait_ms`. Default: your own last write, so that you "
    "always read it; 0 doesn't wait."
)
WAIT_FOR_MEMORIES = (
    "Waits until the events up to `atLeast` (default: all events recorded so far) have been consolidated into "
    "memories, and includes those memories. It doesn't wait for other owners whose memories you can't read."
)

Id = Annotated[strawberry.ID, strawberry.argument(name="id", description="ID of the item or relation.")]
AsOfArgument = Annotated[AsOf | None, strawberry.argument(description=AS_OF)]
ValidAt = Annotated[Timestamp | None, strawberry.argument(description=VALID_AT)]
AtLeast = Annotated[Position | None, strawberry.argument(description=AT_LEAST)]
OrderBy = Annotated[
    list[ItemOrder] | None,
    strawberry.argument(
        description="Sort keys, the most important first; at most `requests.orders`. Default: the order in which the "
        "items were recorded."
    ),
]
WaitForMemories = Annotated[bool, strawberry.argument(description=WAIT_FOR_MEMORIES)]


def read_options(
    context: Context,
    as_of: AsOf | None,
    valid_at: Timestamp | None,
    at_least: Position | None,
    wait_for_memories: bool,
    after: PageCursor | None = None,
) -> ReadOptions:
    """Build the read options from the arguments of a field. A page that starts at the cursor `after` is read at the
    position of that cursor, unless `as_of` is given. Reads of the current data include the writes of the caller."""
    time = position = None
    if as_of is not None:
        time = None if as_of.time is strawberry.UNSET else as_of.time
        position = None if as_of.position is strawberry.UNSET else as_of.position
    elif after is not None:
        position = Position(after.position)
    session_position = context.session_position
    if at_least and context.route.partitions:
        # It may be that of another journal, whose acknowledged writes this one has. A session's is never too high.
        session_position, at_least = max(session_position, at_least), None
    reads_current_data = at_least is None and as_of is None and after is None
    return ReadOptions(
        position, time, "now" if valid_at is None else valid_at,
        at_least=at_least or 0, session_position=session_position if reads_current_data else None,
        wait_for_memories=wait_for_memories,
    )  # fmt: skip


def parse_paging(first: int | None, last: int | None, after: str | None, before: str | None) -> Paging:
    """Parse the paging arguments. Raise `RefusalError` if a cursor is invalid."""
    paging = pages.parse_paging(first, last, after, before)
    if isinstance(paging, Refusal):
        raise RefusalError(paging)
    return paging
