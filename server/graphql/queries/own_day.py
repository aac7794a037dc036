"""The fields `timeZone` and `agenda`: where the caller's days begin, and their tasks by that clock."""

from datetime import datetime
from typing import Annotated

import strawberry

from engine.database.read.time_zones import find_own_zone, format_due, read_time_zone
from engine.database.read.tracked_items import list_own_versions, read_sentence_links
from engine.memory.withholding.prompt_view import withhold_words
from engine.model.state import ItemState
from engine.model.tracked_items import is_tracked
from engine.runtime.refusals import unwrap
from engine.text.time_expressions import DAY
from memql.catalog.kinds import FINISHED_STATUSES
from memql.types.values import FOREVER, micros
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.context import ResolverInfo
from server.graphql.queries.arguments import AtLeast, WaitForMemories, parse_paging, read_options
from server.graphql.types.fields import field
from server.graphql.types.paging import First
from server.graphql.types.scalars import Status

_PAST_DAYS = 7


@strawberry.type(description="A to-do or an appointment, as a person or a language model reads it.")
class AgendaEntry:
    id: strawberry.ID = field("ID of the task.")
    title: str = field("What is to be done.")
    status: str = field("Its status, such as `open` or `done`.")
    due: str | None = field(
        "When it is due, such as `Fri 2026-05-08` or `Fri 2026-05-08 15:00`: by the clock of whoever said it, or else "
        "in your time zone. Null if no time was named."
    )
    speaker: str | None = field("Who said it, as in a group chat; null if that is known to be you.")


@strawberry.type(description="Your first tasks.")
class Agenda:
    entries: list[AgendaEntry] = field("The soonest due first, and those without a time last.")
    total_count: int = field("Number of all your tasks with this status.")


StatusArgument = Annotated[
    Status | None,
    strawberry.argument(
        description="Only tasks with this status. Default: all unfinished ones, except derived "
        f"appointments that were due over {_PAST_DAYS} days ago."
    ),
]


async def read_own_time_zone(info: ResolverInfo, at_least: AtLeast = None) -> str | None:
    options, owner = read_options(info.context, None, None, at_least, False), info.context.principal.id
    zone = await info.context.read(lambda builder: read_time_zone(builder.view, owner), options)
    return str(zone) if zone else None


async def read_agenda(
    info: ResolverInfo, status: StatusArgument = None, first: First = None,
    at_least: AtLeast = None, wait_for_memories: WaitForMemories = False,
) -> Agenda:  # fmt: skip
    def read(builder: ResponseBuilder) -> Agenda:
        view = withhold_words(builder.view)
        unwrap(parse_paging(first, None, None, None).validate(builder.limits.page, view.limits.read_rows, 0))
        own = view.items(list_own_versions(view.scope, view.scope.principal.id, "Task").tolist())
        tasks = sorted(
            (task for task in own if _has_status(task, status) and (status or not _is_long_past(task, view.now))),
            key=_rank,
        )
        shown = tasks[: builder.limits.page if first is None else first]
        links, zone = read_sentence_links(view, shown), find_own_zone(view)
        entries = [
            AgendaEntry(
                id=strawberry.ID(task.id), title=str(task.properties.get("title") or ""), status=_read_status(task),
                due=format_due(view, task, links.get(task.root, ()), zone),
                speaker=str(task.properties.get("speaker") or "") or None,
            )
            for task in shown
        ]  # fmt: skip
        return Agenda(entries=entries, total_count=len(tasks))

    return await info.context.read(read, read_options(info.context, None, None, at_least, wait_for_memories))


def _read_status(task: ItemState) -> str:
    return str(task.properties.get("status") or "open")


def _has_status(task: ItemState, status: Status | None) -> bool:
    return _read_status(task) == status.value if status else _read_status(task) not in FINISHED_STATUSES


def _is_long_past(task: ItemState, now: int) -> bool:
    """Return whether a derived appointment is over. Nobody reports most of them as done."""
    is_appointment = is_tracked(task) and task.properties.get("category") == "appointment"
    return is_appointment and "recurrence" not in task.properties and _rank(task)[0] < now - _PAST_DAYS * DAY


def _rank(task: ItemState) -> tuple[int, int, int]:
    due_at = task.properties.get("due_at")
    return micros(due_at) if isinstance(due_at, datetime) else FOREVER, task.valid_from, task.root
