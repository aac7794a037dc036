"""The lists of a user's open to-dos, appointments and goals."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime
from functools import cached_property

from engine.database.read.time_zones import format_due
from engine.database.read.tracked_items import SentenceLink, list_own_versions, read_sentence_links, select_sources
from engine.memory.context.calls.call import Call, read_last_calls
from engine.memory.context.messages import find_terms
from engine.memory.context.state.own_items import OwnItems
from engine.memory.context.state_lines import StateLine, format_days
from engine.model.state import ItemState
from engine.text.time_expressions import DAY
from memql.catalog.kinds import CALL_KIND, FINISHED_STATUSES
from memql.types.values import EARLIEST, FOREVER, iso, micros

_MAX_QUOTED_CHARACTERS = 160
_STALE_DAYS = 7
"""A reminder that was due longer ago comes last. Few people say that they have taken the bread out."""
_UNFINISHED = "NOT w.status IN ['done', 'abandoned']"


@dataclass(frozen=True, slots=True)
class WorkList:
    """A list whose `lines` are sorted by urgency, so that its beginning is a shorter list. What may already be done
    comes last."""

    title: str
    lines: Sequence[StateLine]
    is_filtered: bool

    def take(self, count: int) -> list[StateLine]:
        """Return the first lines, under a heading that says how complete they are."""
        total = len(self.lines)
        share = f"only {count} of the {total}" if count < total else str(total)
        heading = f"{self.title} ({share} recognized{', and passing the filter' * self.is_filtered})"
        return [StateLine(line.rows, line.items, line.query, heading) for line in self.lines[:count]]


class WorkLists:
    """Reads the tasks or the goals of one context."""

    def __init__(self, own: OwnItems, kind: str) -> None:
        self._own, self._kind, self._sort = own, kind, kind.lower()
        tracked, written = own.read(self._sort), own.read_written(kind)
        self._links = read_sentence_links(own.view, tracked)
        self.finished = list(filter(_is_finished, tracked))
        # A proposal that somebody accepted has the same title as the tracked task of its sentence.
        titles = {_read_terms(item) for item in written if not _is_finished(item)}
        finished_at = {_read_terms(item): item.valid_from for item in written if _is_finished(item)}
        distinct = [
            item
            for item in tracked
            if _read_terms(item) not in titles and item.valid_from > finished_at.get(_read_terms(item), -FOREVER)
        ]
        self._has_omissions = len(distinct) < len(tracked)
        unfinished = (item for item in (*written, *distinct) if not _is_finished(item))
        self._items = sorted(unfinished, key=self._rank)

    def list_to_dos(self) -> WorkList:
        items = [item for item in self._items if item.properties.get("category") != "appointment"]
        condition = " AND coalesce(w.category, '') <> 'appointment'"
        return self._create_list("To-dos that the user hasn't said are done", items, condition)

    def list_appointments(self) -> WorkList:
        """Those of today count too, whatever their hour."""
        first = max(self._own.now - DAY, EARLIEST)
        items = [item for item in self._items if item.properties.get("category") == "appointment"]
        coming = [item for item in items if _read_due(item) >= first or "recurrence" in item.properties]
        is_coming = f"w.due_at IS NULL OR w.due_at >= datetime('{iso(first)}') OR w.recurrence IS NOT NULL"
        return self._create_list("Coming appointments", coming, f" AND w.category = 'appointment' AND ({is_coming})")

    def list_goals(self) -> WorkList:
        return self._create_list("Goals that the user hasn't given up or reached", self._items, "")

    def _rank(self, item: ItemState) -> tuple[bool, int, int]:
        has_doubt = any(each.is_doubt for each in self._links.get(item.root, ()))
        is_stale = bool(item.properties.get("is_reminder")) and _read_due(item) < self._own.now - _STALE_DAYS * DAY
        return has_doubt or is_stale, _read_due(item), -self._find_last_mention(item)

    def _create_list(self, title: str, items: Sequence[ItemState], condition: str) -> WorkList:
        own = self._own
        selection = own.write_condition(self._sort, "w", items, lists_items=self._has_omissions)
        query = f"MATCH (w:{self._kind}) WHERE {selection} AND {_UNFINISHED}{condition} RETURN w.title, w.due_at"
        lines = [
            StateLine([self._describe(item), *self._quote_doubt(item), *self._note_deed(item)], [item], query)
            for item in items
        ]
        if items:
            days = [own.to_day(time) for item in items for time in (item.valid_from, self._find_last_mention(item))]
            title = f"{title}, from messages of {format_days(min(days), max(days))}"
        return WorkList(title, lines, self._sort in own.filtered_sorts)

    def _describe(self, item: ItemState) -> str:
        details = [] if item.properties.get("status") == "open" else [str(item.properties.get("status"))]
        if due := format_due(self._own.view, item, self._links.get(item.root, ()), self._own.zone):
            details.append(f"{'on' if item.properties.get('category') == 'appointment' else 'due'} {due}")
        else:
            details.append(f"{'said' if item.stream else 'added'} {self._own.to_day(self._find_last_mention(item))}")
        if isinstance(rule := item.properties.get("recurrence"), str):
            details.append(f"repeats: {rule}")
        if assignee := item.properties.get("assignee"):
            details.append(f"for {assignee}")
        return f"{item.properties.get('title')} ({', '.join(details)})"

    def _quote_doubt(self, item: ItemState) -> Iterator[str]:
        for link in [each for each in self._links.get(item.root, ()) if each.is_doubt][-1:]:
            if sentences := self._own.read_sentences(link):
                text = " ".join(each.text for each in sentences)[:_MAX_QUOTED_CHARACTERS]
                yield f"(perhaps done or changed: on {self._own.to_day(self._read_time(link))} the user said “{text}”)"

    def _note_deed(self, item: ItemState) -> Iterator[str]:
        """The tool may have done the task, or only have stored it."""
        if any(call.may_have_written for call in self._read_calls(item)):
            yield "(perhaps done: the agent has acted on that message with a tool)"

    def _read_calls(self, item: ItemState) -> list[Call]:
        """Return the last calls that were made for the messages of a task; none for a reminder."""
        if self._kind != "Task" or item.properties.get("is_reminder") or not self._has_calls:
            return []

        sources = select_sources(self._links.get(item.root, ()))
        return read_last_calls(self._own.view, [link.memory for link in sources])

    @cached_property
    def _has_calls(self) -> bool:
        return len(list_own_versions(self._own.view.scope, self._own.owner, CALL_KIND)) > 0

    def _find_last_mention(self, item: ItemState) -> int:
        return max(map(self._read_time, select_sources(self._links.get(item.root, ()))), default=item.valid_from)

    def _read_time(self, link: SentenceLink) -> int:
        return int(self._own.view.scope.columns.column("valid_from")[link.memory])


def _is_finished(item: ItemState) -> bool:
    return item.properties.get("status") in FINISHED_STATUSES


def _read_due(item: ItemState) -> int:
    due_at = item.properties.get("due_at")
    return micros(due_at) if isinstance(due_at, datetime) else FOREVER


def _read_terms(item: ItemState) -> frozenset[str]:
    return find_terms(str(item.properties.get("title")))
