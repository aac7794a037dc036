"""The step of consolidation that derives lessons from new calls, and ends those that no longer hold."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import groupby

import numpy as np
import structlog

from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.read_view import ReadView
from engine.memory.lessons.attempts import Attempt, Fix, read_attempt
from engine.memory.lessons.fixes import MAX_DISTANCE, describe_fix, find_fix, list_outcomes, uses_fix
from engine.memory.lessons.stored import KEY_PREFIX, LESSON_DOMAIN, Lesson, list_candidates, read_lessons
from engine.memory.lifecycle.batch import GONE_SOURCE_CODES, WORKER, StepContext, is_temporary
from engine.model.calls import is_call, read_call
from engine.model.commands import Command, Curate, DeriveInsight, Link, RetireItem
from engine.model.instruction_scope import read_scope
from engine.model.key_scopes import item_scope
from engine.model.messages import inherit_metadata
from engine.model.record_format import Receipt
from engine.model.state import ItemState
from engine.model.tracked_items import METHOD
from engine.runtime.priorities import current_turn
from engine.runtime.refusals import RefusedError, describe_for_log
from engine.runtime.turns import InTurns
from engine.text.time_expressions import DAY
from memql.catalog.kinds import CALL_KIND, LESSON_CATEGORY
from memql.errors import Reason
from memql.types.values import FOREVER, instant

log = structlog.get_logger(__name__)

_LIFETIME = 90 * DAY
"""A lesson ends with the first call that is so much later. While an agent rests, its tools hardly change."""
_MAX_FAILED_USES = 2
"""A lesson ends when its fix has failed so often in a row."""
_SEARCHED_CALLS = 200
"""The last calls of an owner among which the uses of a fix are counted."""
_CALLS_PER_TURN = 64


def record_lessons(context: StepContext, events: Sequence[ItemState]) -> InTurns[None]:
    """Derive and end lessons for the calls that these events make or answer. Reading them again changes nothing."""
    catalog = context.tenant.catalog
    roots = [event.root for event in events if "payload" in event.properties]
    if not roots or not catalog.settings.reads_calls or catalog.is_own_kind(CALL_KIND):
        return

    with context.read_view() as view:
        columns = view.scope.columns
        derived = np.unique(view.expand(roots, "in", ["DERIVED_FROM"]).ends)
        calls = derived[columns.are_of_kinds(derived, [CALL_KIND])]
        streams = columns.column("stream")[calls]

    for stream in np.unique(streams[streams > 0]).tolist():
        own = calls[streams == stream]
        for start in range(0, len(own), _CALLS_PER_TURN):
            if start:
                yield
            current_turn().give_way()
            _update_lessons(context, stream, own[start : start + _CALLS_PER_TURN])


def _update_lessons(context: StepContext, stream: int, roots: Numbers) -> None:
    with context.read_view() as view:
        calls = _read_surroundings(view, stream, roots)
        commands = list(_plan_lessons(view, calls, set(roots.tolist())))
    _write(context, commands)

    # The same calls may show a fix, and then that it has stopped working.
    if calls:
        with context.read_view() as view:
            commands = list(_plan_endings(view, calls, set(roots.tolist())))
        _write(context, commands)


def _read_surroundings(view: ReadView, stream: int, roots: Numbers) -> dict[Attempt, ItemState]:
    """Return these calls of a stream in their order, with the earlier ones that a fix may involve."""
    versions = view.scope.visible_in_stream(stream, CALL_KIND)
    all_roots = view.scope.columns.column("root")[versions]
    order = np.argsort(all_roots)
    first, last = np.searchsorted(all_roots[order], [roots[0], roots[-1]]).tolist()
    return _read_attempts(view, versions[order][max(first - 2 * MAX_DISTANCE, 0) : last + 1])


def _read_attempts(view: ReadView, versions: Numbers) -> dict[Attempt, ItemState]:
    return {read_attempt(read_call(item)): item for item in view.items(versions.tolist()) if is_call(item)}


def _plan_lessons(view: ReadView, calls: dict[Attempt, ItemState], new_roots: set[int]) -> Iterator[Command]:
    attempts = list(calls)
    for index, failure in enumerate(attempts):
        if failure.error is None:
            continue
        item = calls[failure]
        if not any(calls[each].root in new_roots for each in attempts[index : index + 1 + MAX_DISTANCE]):
            continue
        if view.index.root_by_key(item_scope("Insight", item.owner), KEY_PREFIX + item.id):
            continue
        if fix := find_fix(attempts, index):
            yield _plan_lesson(view, failure, fix, [item, *(calls[each] for each in fix.attempts)])


def _plan_lesson(view: ReadView, failure: Attempt, fix: Fix, sources: Sequence[ItemState]) -> Command:
    valid_from = instant(max(source.valid_from for source in sources))
    end = min(source.valid_to for source in sources)
    links = (
        Link(kind="DERIVED_FROM", target=source.id, valid_from=valid_from, properties={"essential": True})
        for source in sources
    )
    lesson = DeriveInsight(
        text=describe_fix(failure, fix),
        category=LESSON_CATEGORY,
        tags=(failure.tool,),
        owner=sources[0].owner,
        domain=LESSON_DOMAIN,
        valid_from=valid_from,
        valid_to=None if end == FOREVER else instant(end),
        external_key=KEY_PREFIX + sources[0].id,
        metadata=inherit_metadata(sources[-1].properties.get("metadata"), view.limits.inherited_metadata_bytes) or None,
        properties={"method": METHOD, "title": failure.general_error, "summary": fix.form},
        links=tuple(links),
    )
    # This is refused if somebody has forgotten or erased one of the calls meanwhile.
    ids = tuple(source.id for source in sources)
    return Curate(statement="deriveLesson", read_at=view.position, read=ids, steps=(lesson,))


def _plan_endings(view: ReadView, calls: dict[Attempt, ItemState], new_roots: set[int]) -> Iterator[Command]:
    last_call = list(calls.values())[-1]
    versions = list_candidates(view, last_call.owner)
    is_old = view.scope.columns.column("valid_from")[versions] < min(last_call.valid_from, view.now) - _LIFETIME
    for lesson in read_lessons(view, versions[is_old]):
        yield RetireItem(id=lesson.item.id, reason="it is too old")

    if not any(attempt.error is not None and item.root in new_roots for attempt, item in calls.items()):
        return

    groups: dict[object, list[Lesson]] = defaultdict(list)
    for lesson in sorted(read_lessons(view, versions[~is_old]), key=lambda each: each.item.valid_from):
        groups[lesson.tool, lesson.signature, lesson.form, repr(read_scope(lesson.item))].append(lesson)

    # The newest of equal lessons has the last success that counts.
    doubted = [group for group in groups.values() if not all(_list_uses(group[-1], calls))]
    recent_calls = _read_recent_calls(view, last_call.owner) if doubted else {}
    for group in doubted:
        if _list_uses(group[-1], recent_calls)[-_MAX_FAILED_USES:] == [False] * _MAX_FAILED_USES:
            yield from (RetireItem(id=lesson.item.id, reason="its fix has stopped working") for lesson in group)


def _read_recent_calls(view: ReadView, owner: str) -> dict[Attempt, ItemState]:
    scope = view.scope.for_owner(owner)
    column = scope.columns.column
    versions = scope.list_versions(scope.visible_of_kinds(CALL_KIND))
    versions = versions[column("owner")[versions] == scope.columns.codes.get(owner, -1)][-_SEARCHED_CALLS:]
    return _read_attempts(view, versions[np.argsort(column("root")[versions])])


def _list_uses(lesson: Lesson, calls: dict[Attempt, ItemState]) -> list[bool]:
    """Return whether the fix of a lesson has worked, for each later use in its project."""
    item = lesson.item
    scope = read_scope(item)
    if not any(uses_fix(attempt, lesson.tool, lesson.form) for attempt in calls):
        return []

    later = [
        attempt for attempt, call in calls.items() if call.valid_from >= item.valid_from and read_scope(call) == scope
    ]
    runs = (list(run) for _, run in groupby(later, lambda attempt: calls[attempt].stream))
    return [outcome for run in runs for outcome in list_outcomes(run, lesson.tool, lesson.signature, lesson.form)]


def _write(context: StepContext, commands: Sequence[Command]) -> None:
    results = context.tenant.write_batch([(command, None) for command in commands], WORKER) if commands else ()
    for result in results:
        if isinstance(result, Receipt):
            context.state.memory_position = max(context.state.memory_position, result.position)
        elif is_temporary(result):
            raise RefusedError(result)
        elif result.reason is not Reason.CONFLICT and result.problems[0].code not in GONE_SOURCE_CODES:
            log.warning("lesson not recorded", problem=describe_for_log(result))
