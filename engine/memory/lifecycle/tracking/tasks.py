"""Derive tasks together with what no message tells: expired reports, and what people have done to a series."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import takewhile

from engine.database.read.read_view import ReadView
from engine.database.read.tracked_items import read_sentence_links
from engine.memory.lifecycle.tracking.derived_item import DerivedItem, describe_task, read_origin
from engine.memory.lifecycle.tracking.predecessors import find_erased_siblings, find_expired_report, read_earlier_items
from engine.memory.lifecycle.tracking.task_endings import end_silently
from engine.memory.lifecycle.tracking.update import Update
from engine.memory.reads.overrides import find_overrides
from engine.memory.tracking.tasks.tracker import Ending, track_tasks
from engine.memory.tracking.turns import Source
from engine.model.state import ItemState
from memql.catalog.kinds import FINISHED_STATUSES
from memql.types.values import Value, instant

_SERIES_PROPERTIES = frozenset(("title", "description", "priority", "assignee", "tags", "category", "is_reminder"))
"""What a person sets for the later occurrences too."""


def derive_tasks(update: Update, items: Sequence[ItemState]) -> Iterator[DerivedItem]:
    """A task whose report has expired still ends then, so that the same chore can come up again."""
    view, turns, endings = update.view, update.read_all(items), {}
    for item in (each for each in items if len(update.memories.get(each.root, ())) > 1):
        if report := find_expired_report(view, item):
            first = read_sentence_links(view, [item])[item.root][0]
            endings[first.memory, first.start, read_origin(item).occurrence] = _end(item, report.valid_from)
    series: dict[tuple[int, int], _Series] = {}
    find_stored = partial(_find_first_task, view, items)
    while True:  # Once a series is known to have ended, later words may begin another.
        tasks = list(map(describe_task, track_tasks(turns, update.reader.model, endings, find_stored)))
        firsts = [task for task in tasks if not task.occurrence]
        if not (new := [it for it in firsts if it.properties["recurrence"] and _locate(it) not in series]):
            break
        for task in new:
            series[_locate(task)] = own = _Series(view, task, firsts)
            endings |= {(*_locate(task), number): ending for number, ending in own.endings.items()}
    stored = {read_origin(item).place: item for item in items}
    for task in tasks:
        if _locate(task) in series:
            yield from series[_locate(task)].apply(task)
        else:
            yield end_silently(update, task, stored.get(task.sources[0].place))


class _Series:
    """What people have set for the occurrences of a series, also before its message was edited."""

    def __init__(self, view: ReadView, first: DerivedItem, tasks: Sequence[DerivedItem]) -> None:
        siblings = [each for each in tasks if each.sources[0].turn is first.sources[0].turn]
        histories: defaultdict[int, list[ItemState]] = defaultdict(list)
        for old in sorted(read_earlier_items(view, first), key=lambda each: (each.item.died, each.item.root)):
            if old.is_origin and min(filter(old.matches, siblings), key=old.measure_distance, default=None) is first:
                histories[read_origin(old.item).occurrence] += view.history(old.item.id)
        self.endings: dict[int, Ending] = {}
        self._overrides: dict[int, Mapping[str, Value]] = {}
        self._values, self._is_reopened = dict[str, Value](), False
        for number, versions in histories.items():
            last = versions[-1]
            self._overrides[number] = {name: last.properties.get(name) for name in find_overrides(view, last)}
            if self._overrides[number].get("status") in FINISHED_STATUSES:
                finished = takewhile(lambda it: it.properties.get("status") in FINISHED_STATUSES, reversed(versions))
                self.endings[number] = _end(last, min(each.recorded_at for each in finished))
        for number in set(range(max(histories, default=0))) - histories.keys():
            if find_erased_siblings(view, first, "Task"):  # It was done before the next one came.
                following = histories[min(each for each in histories if each > number)][0]
                self.endings[number] = Ending(instant(following.recorded_at), "done")

    def apply(self, task: DerivedItem) -> Iterator[DerivedItem]:
        """Take the occurrences in order. While a person holds one open, no later one is open."""
        if not (self._is_reopened and task.properties["status"] == "open"):
            yield replace(task, properties={**task.properties, **self._values})
        overrides = self._overrides.get(task.occurrence, {})
        self._values |= {name: overrides[name] for name in overrides.keys() & _SERIES_PROPERTIES}
        self._is_reopened |= overrides.get("status", "done") not in FINISHED_STATUSES


def _find_first_task(view: ReadView, items: Sequence[ItemState], source: Source) -> ItemState | None:
    roots = sorted(item.root for item in items if read_origin(item).place == source.place)
    is_unchanged = len({str(each.properties.get("text")) for each in view.history(source.turn.id)}) == 1
    return view.items(roots[:1])[0] if roots and is_unchanged else None


def _locate(task: DerivedItem) -> tuple[int, int]:
    return task.sources[0].turn.sequence, task.sources[0].start


def _end(task: ItemState, time: int) -> Ending:
    return Ending(instant(time), "done" if task.properties.get("status") == "done" else "abandoned")
