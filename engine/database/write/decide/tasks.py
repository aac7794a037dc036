"""Rules for goals and tasks: how their status may change, and that none is done before what it depends on.

They are checked on the result of a whole record, whatever command writes it. A statement can therefore finish a task
together with those that it depends on. Records from before these rules stay as they are: only changes are checked.
"""

from collections.abc import Iterator, Sequence
from typing import Literal

from engine.database.write.decide.cycles import check_cycle
from engine.database.write.decide.decision import DecisionView, neighbours, with_step_number
from engine.database.write.decide.staged_view import StagedView
from engine.model.events import Event, ItemRecorded, RelationRecorded
from engine.model.principal import Principal
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError
from memql.catalog.kinds import FINISHED_STATUSES, STATUSES, WORK_KINDS
from memql.errors import conflict

_IMPOSSIBLE_CHANGES = frozenset(
    {("blocked", "done"), ("done", "blocked"), ("done", "abandoned"), ("abandoned", "done")}
)
"""Changes of the status that skip a step. The inverse of each possible change is possible, so that it can be undone."""
_MAX_LISTED = 10
"""Goals and tasks that an error lists."""


def check_work(view: DecisionView, events: Sequence[Event], principal: Principal, step_ids: Sequence[str] = ()) -> None:
    """Refuse events after which an item or relation would break a rule. `view` is the state before them. The refusal of
    a statement has the number of the step, given the id that each has written."""
    items = {event.root: event for event in events if isinstance(event, ItemRecorded) and event.kind in WORK_KINDS}
    dependencies = [event for event in events if isinstance(event, RelationRecorded) and event.kind == "DEPENDS_ON"]
    if not items and not dependencies:
        return
    checks = _Checks(view, StagedView(view, events), principal)
    changes: list[ItemRecorded | RelationRecorded] = [*items.values(), *dependencies]
    for event in changes:
        try:
            if isinstance(event, ItemRecorded):
                checks.check_status(event.root)
            else:
                checks.check_dependency(event)
        except RefusedError as error:
            if event.id in step_ids:
                raise RefusedError(with_step_number(error.refusal, step_ids.index(event.id))) from error
            raise


class _Checks:
    """Compares the states before and after a record."""

    def __init__(self, before: DecisionView, after: DecisionView, principal: Principal) -> None:
        self._before, self._after, self._principal = before, after, principal

    def check_status(self, root: int) -> None:
        """Refuse a status that can't follow the previous one, or that contradicts that of a related item."""
        item = self._after.item_by_root(root)
        previous = self._before.item(item.id)
        old_status = previous.properties.get("status") if previous and not previous.retired else None
        status = item.properties.get("status")
        if item.retired or status == old_status:
            return
        if (old_status, status) in _IMPOSSIBLE_CHANGES:
            possible = [
                each for each in STATUSES if each != old_status and (old_status, each) not in _IMPOSSIBLE_CHANGES
            ]
            message = f"`{item.id}` is {old_status}, and cannot become {status}"
            hint = f"first set its status to {' or '.join(f'`{each}`' for each in possible)}"
            raise RefusedError(conflict("IMPOSSIBLE_STATUS", message, "status", hint))
        if status == "done":
            self._check_dependencies(item, "status")
        elif status not in FINISHED_STATUSES:
            dependents = [each for each in self._related(item, "in") if each.properties.get("status") == "done"]
            if dependents:
                message = f"`{item.id}` cannot become {status}: {self._list(dependents)} depend on it and are done"
                raise RefusedError(conflict("DEPENDENTS_DONE", message, "status", "reopen those first"))

    def check_dependency(self, event: RelationRecorded) -> None:
        """Refuse a new dependency of a finished item on an unfinished one."""
        old, new = self._before.relation(event.id), self._after.relation(event.id)
        if (new is None or new.retired) or (old and not old.retired and old.valid_to > self._after.recorded_at):
            return
        source, target = self._after.item_by_root(event.source), self._after.item_by_root(event.target)
        if source.properties.get("status") == "done" and source.kind in WORK_KINDS and self._is_open(target):
            self._check_dependencies(source, "target")

    def _check_dependencies(self, item: ItemState, place: str) -> None:
        if open_items := [each for each in self._related(item, "out") if self._is_open(each)]:
            message = f"`{item.id}` depends on what is not done: {self._list(open_items)}"
            hint = "finish or abandon that first, or forget the relation DEPENDS_ON"
            raise RefusedError(conflict("BLOCKED", message, place, hint))

    def _related(self, item: ItemState, direction: Literal["out", "in"]) -> Iterator[ItemState]:
        """Yield the goals and tasks that the item depends on (`out`), or that depend on it (`in`)."""
        now = self._after.recorded_at
        roots = {
            relation.target if direction == "out" else relation.source
            for relation in self._after.relations_at(item.root)
            if relation.kind == "DEPENDS_ON" and relation.valid_to > now
        }
        for root in sorted(roots - {item.root}):
            related_item = self._after.item_by_root(root)
            has_ended = related_item.retired or related_item.valid_to <= now
            if related_item.kind in WORK_KINDS and not has_ended and not related_item.erased:
                yield related_item

    def _is_open(self, item: ItemState) -> bool:
        return item.kind in WORK_KINDS and item.properties.get("status") not in FINISHED_STATUSES

    def _list(self, items: Sequence[ItemState]) -> str:
        """Return the ids of the items that the principal may see, and the number of the others."""
        visible_items = [each for each in items if self._principal.can_read(each)][:_MAX_LISTED]
        parts = [f"`{each.id}` ({each.properties.get('status')})" for each in visible_items]
        if remaining_count := len(items) - len(visible_items):
            parts.append(f"{remaining_count} more" if parts else f"{remaining_count} that you may not see")
        return ", ".join(parts)


def inherited_relations(
    view: DecisionView, old: ItemState, new: ItemState, principal: Principal
) -> Iterator[tuple[str, int, int]]:
    """Yield the relations that a goal or task takes over from the one that it replaces: kind, source and target.

    They are those from what depends on the old one or is part of it. If the new one is part of nothing, it also becomes
    part of what the old one was part of.
    """
    if old.kind not in WORK_KINDS or new.kind not in WORK_KINDS:
        return
    inherited = [
        (kind, root, new.root) for kind in ("DEPENDS_ON", "PART_OF") for root in neighbours(view, kind, old.root, "in")
    ]
    if not neighbours(view, "PART_OF", new.root):
        inherited += [("PART_OF", new.root, root) for root in neighbours(view, "PART_OF", old.root)]
    for kind, source, target in inherited:
        other = view.item_by_root(target if source == new.root else source)
        is_current = not other.retired and other.valid_to > view.recorded_at
        is_known = target in neighbours(view, kind, source)
        if other.root != new.root and is_current and not is_known and principal.can_read(other):
            check_cycle(view, kind, view.item_by_root(source), view.item_by_root(target), "by")
            yield kind, source, target
