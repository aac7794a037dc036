"""Resolve the read times of a query (AS OF, VALID AT, VALID DURING), and create the read view of each.

A time in the future means the present. Before the first record the tenant is empty.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace

import numpy as np

from engine.database.query.errors import query_error
from engine.database.read.read_view import ReadView
from engine.model.local_time import MAX_CLOCK_SKEW
from memql.ir import Expression, ReadTime
from memql.types.graph_values import Datum
from memql.types.values import iso, to_microseconds

ConstantEvaluator = Callable[[Expression], Datum]
"""Evaluates an expression that does not depend on a row."""


@dataclass(frozen=True, slots=True)
class ResolvedReadTime:
    """A read time in microseconds.

    `valid` is a half-open interval: items must be valid at some moment in it. None applies no restriction.
    """

    as_of: int | None
    valid: tuple[int, int] | None
    history: bool


def resolve_read_time(time: ReadTime, constant: ConstantEvaluator) -> ResolvedReadTime:
    """Evaluate the expressions of a read time. Raises `RefusedError` for a value that is not a time, and for an
    interval that ends before it begins."""
    as_of = None if time.as_of is None else time_argument("AS OF", time.as_of, constant(time.as_of))
    valid = None
    if time.valid_at is not None:
        begin = time_argument("VALID AT", time.valid_at, constant(time.valid_at))
        valid = begin, begin + 1
    elif time.during is not None:
        valid = _valid_interval(time.during, time.until, constant)
    return ResolvedReadTime(as_of, valid, time.history)


def view_at(view: ReadView, read_time: ResolvedReadTime) -> ReadView:
    """Return the view at that read time. With history and no valid time, items of any valid time are included."""
    scope = view.scope
    if read_time.as_of is not None:
        scope = replace(scope, position=min(view.position_at(read_time.as_of), view.latest_position))
    if read_time.valid is not None:
        scope = replace(scope, valid_at=read_time.valid[0], valid_until=read_time.valid[1])
    elif read_time.history:
        scope = replace(scope, valid_at=None, valid_until=None)
    return replace(view, scope=replace(scope, history=read_time.history))


def list_time_notices(view: ReadView) -> list[str]:
    """Return why a search may find nothing at its times."""
    notices = early_read_notice(view) if view.is_as_of else None, future_events_notice(view)
    return [notice for notice in notices if notice]


def view_of_all_times(view: ReadView) -> ReadView:
    """Return the view with every version that any read time shows."""
    return replace(view, scope=replace(view.scope, valid_at=None, valid_until=None, history=True))


def early_read_notice(view: ReadView) -> str | None:
    """Return a notice for a view AS OF a time when nothing was recorded yet, or None. Data that is imported later is
    often about that time, which VALID AT finds."""
    columns = view.scope.columns
    if view.scope.accessible_mask.any():
        return None
    recorded = np.flatnonzero(replace(view.scope, position=columns.position).accessible_mask)
    if not len(recorded):
        return None
    first = iso(int(columns.column("recorded_at")[recorded[0]]))
    return (
        f"AS OF reads what had been recorded by then, and nothing was before {first}; "
        "VALID AT reads what was true at a time"
    )


def future_events_notice(view: ReadView) -> str | None:
    """Return a notice for a search that leaves out events because they were recorded with a time in the future, or
    None."""
    scope = view.scope
    if scope.valid_at is None or scope.columns.last_begin <= scope.valid_at:
        return None
    upcoming = np.flatnonzero(scope.upcoming_mask)
    times, recorded_at, kinds = (scope.columns.column(name)[upcoming] for name in ("valid_from", "recorded_at", "kind"))
    is_future = (kinds == scope.columns.codes.get("Event", -1)) & (times > recorded_at + MAX_CLOCK_SKEW)
    times = times[is_future]
    if not len(times):
        return None
    events = "1 event has" if len(times) == 1 else f"{len(times):,} events have"
    return (
        f"{events} a time in the future, up to {iso(int(times.max()))}; "
        "what they say is only found from then on, or at a later valid time"
    )


def time_argument(clause: str, expression: Expression, value: Datum) -> int:
    """Return the value of a clause's expression in microseconds. Raise `RefusedError` if it is no time."""
    microseconds = to_microseconds(value)
    if microseconds is None:
        raise query_error("Q213", f"{clause} takes a date or a time", expression.span, "such as 2026-03-14T09:00:00Z")
    return microseconds


def _valid_interval(during: Expression, until: Expression | None, constant: ConstantEvaluator) -> tuple[int, int]:
    if until is not None:
        ends: Sequence[Datum] = (constant(during), constant(until))
    else:
        ends = _interval_ends(during, constant(during))
    begin, end = (time_argument("VALID DURING", during, end) for end in ends)
    if end <= begin:
        hint = "the end is exclusive, and must be after the beginning"
        raise query_error("Q213", "VALID DURING ends before it begins", during.span, hint)
    return begin, end


def _interval_ends(during: Expression, value: Datum) -> Sequence[Datum]:
    match value:
        case [_, _]:
            return value  # type: ignore[no-any-return]
        case {"from": begin, "to": end, **rest} if not rest:
            return begin, end
    hint = "VALID DURING a TO b, [a, b] or {from: a, to: b}"
    raise query_error("Q213", "VALID DURING takes two times, a beginning and an exclusive end", during.span, hint)
