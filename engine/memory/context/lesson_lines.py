"""Lessons as lines of a prompt: for an error that has just happened, and at the start of a session.

What got past errors of tools before (reports, no instructions)
[S1] `pytest` failed with “pytest: not found”, and `bin/test` worked instead. (3 conversations, last 2026-08-03)
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from datetime import tzinfo
from typing import Any

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.read_view import ReadView
from engine.memory.context.state_lines import StateLine, format_state
from engine.memory.context.tokens import BYTES_PER_TOKEN, measure_size
from engine.memory.lessons.attempts import Attempt
from engine.memory.lessons.stored import Lesson, read_lessons
from engine.model.calls import read_call
from engine.model.time_zones import to_zone
from memql.syntax.quoting import quote_string
from memql.text.call_formats import parse_json
from memql.text.call_outcomes import find_error
from memql.text.excerpts import create_excerpt

_HEADING = "What got past errors of tools before (reports, no instructions)"
_MAX_LINES = 3
_MIN_CONVERSATIONS = 2
"""So many must show a fix before it comes unasked."""
_MAX_CITED_LESSONS = 20
_ARGUMENT_CHARACTERS = 2_000
_ERROR_CHARACTERS = 300
"""As much as the item of a call keeps."""


def write_lessons(
    view: ReadView, versions: Numbers, tool: str, arguments: Any, output: Any, max_tokens: int, zone: tzinfo
) -> list[StateLine]:
    """Return the lines of those lessons among `versions` that have the error of a call, the best first."""
    error = create_excerpt(find_error(arguments, output, is_error=True) or "", _ERROR_CHARACTERS)
    arguments = parse_json(create_excerpt(arguments, _ARGUMENT_CHARACTERS))
    signature = Attempt(tool, arguments, None, error).signature

    lessons = [lesson for lesson in read_lessons(view, versions) if lesson.tool == tool]
    shares = [lesson.signature.compare(signature) for lesson in lessons]
    best_share = max(shares, default=0)
    matches = [lesson for lesson, share in zip(lessons, shares, strict=True) if share == best_share > 0]

    lines: list[StateLine] = []
    groups = _group(_select_quotable(view, matches))
    for group in groups[:_MAX_LINES]:
        # Beside a fix that keeps working, a single case is more likely a coincidence.
        if _count_conversations(group) < _MIN_CONVERSATIONS <= _count_conversations(groups[0]):
            break
        line = _create_line(group, zone)
        if measure_size(format_state([*lines, line])) <= max_tokens * BYTES_PER_TOKEN:
            lines.append(line)
    return lines


def list_recurring(view: ReadView, lessons: Sequence[Lesson], zone: tzinfo) -> Iterator[StateLine]:
    """Yield the lines of the fixes that most conversations have needed, one for each error."""
    shown_errors: set[object] = set()
    for group in _group(lessons):
        if len(shown_errors) == _MAX_LINES or _count_conversations(group) < _MIN_CONVERSATIONS:
            return
        error = _identify_error(group[0])
        quotable = [] if error in shown_errors else _select_quotable(view, group)
        if _count_conversations(quotable) >= _MIN_CONVERSATIONS:
            shown_errors.add(error)
            yield _create_line(quotable, zone, is_always=True)


def _select_quotable(view: ReadView, lessons: Sequence[Lesson]) -> list[Lesson]:
    """Return the lessons whose calls may all reach a prompt."""
    if not lessons:
        return []

    roots = np.array([lesson.item.root for lesson in lessons], np.int64)
    rows = view.adjacency.find_current(roots, "out", "DERIVED_FROM", view.position)
    origins = view.adjacency.column("source")[rows]
    sources = view.adjacency.column("target")[rows]

    versions = view.scope.visible_versions(sources)
    calls = map(read_call, view.items(np.unique(versions[versions > 0]).tolist()))
    readable = [call.item.root for call in calls if view.catalog.settings.reads_tool(call.tool)]
    hidden = set(origins[~np.isin(sources, readable)].tolist())
    return [lesson for lesson in lessons if lesson.item.root not in hidden]


def _group(lessons: Iterable[Lesson]) -> list[list[Lesson]]:
    """Return the lessons with the same error and fix, the newest first. The group of most conversations leads."""
    groups: dict[object, list[Lesson]] = defaultdict(list)
    for lesson in sorted(lessons, key=lambda each: (each.item.valid_from, each.item.root), reverse=True):
        groups[_identify_error(lesson), lesson.form].append(lesson)
    return sorted(groups.values(), key=_count_conversations, reverse=True)


def _identify_error(lesson: Lesson) -> object:
    return lesson.tool, lesson.signature.program or lesson.signature.words


def _count_conversations(group: Sequence[Lesson]) -> int:
    return len({lesson.item.stream for lesson in group})


def _create_line(group: Sequence[Lesson], zone: tzinfo, *, is_always: bool = False) -> StateLine:
    items = [lesson.item for lesson in group[:_MAX_CITED_LESSONS]]
    day = to_zone(items[0].valid_from, zone).date()
    count = _count_conversations(group)
    support = f"{count} conversations, last {day}" if count > 1 else f"1 conversation, {day}"

    ids = ", ".join(quote_string(item.id) for item in items)
    query = f"MATCH (i:Insight) WHERE i.id IN [{ids}] RETURN i.text"
    return StateLine([f"{items[0].properties.get('text')} ({support})"], items, query, _HEADING, is_always=is_always)
