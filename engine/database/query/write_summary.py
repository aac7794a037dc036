"""Summarize what a statement did or would do: counts per action, and a readable line for each change."""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import islice, zip_longest
from typing import Any

from engine.database.read.read_view import ReadView
from engine.model.events import Event, ItemRecorded, ItemRetired, RelationRecorded, RelationRetired
from engine.model.state import ItemState
from memql.catalog.captions import find_caption
from memql.catalog.catalog import Catalog
from memql.functions.function import describe_value
from memql.ir.write_steps import SUMMARY_COLUMNS
from memql.types.plain_nodes import PLAIN_KIND

MAX_PREVIEWED_CHANGES = 10
"""Changes that a preview shows: enough to see whether the statement selects the right items."""
_MAX_TEXT_LENGTH = 60
"""Characters of a text in a preview."""


@dataclass(frozen=True, slots=True)
class Change:
    """One change. `action` is a column of the summary. `id` is None for items and relations that are not created
    yet."""

    action: str
    kind: str
    id: str | None
    summary: str


def count_actions(events: Iterable[Event]) -> tuple[int, ...]:
    """Return how many items and relations were created, changed and retired, in the order of the summary's columns."""
    counts = Counter(map(_action_of, events))
    return tuple(counts[action] for action in SUMMARY_COLUMNS)


def _action_of(event: Event) -> str:
    if type(event) is RelationRecorded:
        return "linked" if event.version == 1 else "corrected"
    if type(event) is ItemRecorded:
        return "superseded" if event.by else "remembered" if event.version == 1 else "corrected"
    match event:
        case ItemRetired(by=by):
            return "superseded" if by else "forgotten"
        case RelationRetired():
            return "forgotten"
    return ""


def preview_changes(view: ReadView, events: Sequence[Event]) -> tuple[Change, ...]:
    """Return the first changes, taken in turn from each action, so that every action is represented."""
    by_action: dict[str, list[Event]] = {}
    for event in events:
        if action := _action_of(event):
            by_action.setdefault(action, []).append(event)
    in_turn = (event for turn in zip_longest(*by_action.values()) for event in turn if event)
    selected_events = islice(in_turn, MAX_PREVIEWED_CHANGES)
    order = {id(event): position for position, event in enumerate(events)}
    return describe_changes(view, sorted(selected_events, key=lambda event: order[id(event)]), events)


def describe_changes(view: ReadView, events: Sequence[Event], all_events: Sequence[Event] = ()) -> tuple[Change, ...]:
    """Return a description of each event. `all_events` are those of the whole record, by default `events`."""
    items = _ItemNames(view, all_events or events)
    return tuple(map(items.describe_change, events))


def format_preview(counts: Sequence[int], first_changes: Sequence[Change]) -> str:
    """Return a preview as text."""
    parts = [f"{count:,} {name}" for name, count in zip(SUMMARY_COLUMNS, counts, strict=True) if count]
    lines = [f"would be {', '.join(parts)}" if parts else "nothing would change"]
    lines += [f"  {change.action}: {change.summary}" for change in first_changes]
    remaining_count = sum(counts) - len(first_changes)
    return "\n".join([*lines, *([f"  … and {remaining_count:,} more"] if remaining_count > 0 else [])])


class _ItemNames:
    """Describes items by their roots: those that the events create, and existing ones."""

    def __init__(self, view: ReadView, events: Sequence[Event]) -> None:
        self._catalog: Catalog = view.catalog
        self._new_versions = {event.root: event for event in reversed(events) if isinstance(event, ItemRecorded)}
        self._created_roots = {event.root for event in events if isinstance(event, ItemRecorded) and event.version == 1}
        retired_relations = (view.index.relation(event.id) for event in events if isinstance(event, RelationRetired))
        self._retired_relations = {relation.id: relation for relation in retired_relations if relation}
        roots = {root for event in events for root in _roots(event)}
        roots |= {root for relation in self._retired_relations.values() for root in (relation.source, relation.target)}
        self._existing_items = {state.root: state for state in view.last_known_items(sorted(roots))}

    def describe_change(self, event: Event) -> Change:
        action = _action_of(event)
        match event:
            case ItemRecorded(version=1):
                return Change(action, event.kind, None, self._describe(event.root))
            case ItemRecorded():
                id_ = None if event.root in self._created_roots else event.id
                previous = self._existing_items.get(event.root)
                detail = f"by {self._describe(event.by)}" if event.by else _describe_difference(previous, event)
                return Change(action, event.kind, id_, f"{self._describe(event.root)} {detail}".rstrip())
            case ItemRetired():
                replacement = f" by {self._describe(event.by)}" if event.by else ""
                item = self._new_versions.get(event.root) or self._existing_items.get(event.root)
                return Change(action, item.kind if item else "", event.id, f"{self._describe(event.root)}{replacement}")
            case RelationRecorded():
                ends = f"{self._describe(event.source)}-[:{event.kind}]->{self._describe(event.target)}"
                weight = f" {event.weight:g}" if event.weight != 1 or event.version > 1 else ""
                return Change(action, event.kind, event.id if event.version > 1 else None, ends + weight)
            case RelationRetired():
                if (relation := self._retired_relations.get(event.id)) is None:
                    return Change(action, "", None, "a relation created by this statement")
                ends = f"{self._describe(relation.source)}-[:{relation.kind}]->{self._describe(relation.target)}"
                return Change(action, relation.kind, event.id, ends)
        raise AssertionError(f"{type(event).__name__} is no change of a statement")

    def _describe(self, root: int) -> str:
        """Return the item as text, such as `(Memory "its text")`."""
        item = self._existing_items.get(root) or self._new_versions.get(root)
        if item is None:
            return "()"
        name, text = item.kind, self._catalog.text_of(item.kind, item.properties)
        if item.kind == PLAIN_KIND:
            name = ":".join(item.labels) or name
        if self._catalog.is_own_kind(item.kind):
            text = find_caption(self._catalog, item.kind, item.labels, item.properties).text
        text = f"{text[:_MAX_TEXT_LENGTH]}…" if len(text) > _MAX_TEXT_LENGTH else text
        return f'({name} "{" ".join(text.split())}")' if text else f"({name} {item.id})"


def _roots(event: Event) -> Iterator[int]:
    match event:
        case ItemRecorded() | ItemRetired():
            yield event.root
            yield from (event.by,) if event.by else ()
        case RelationRecorded():
            yield from (event.source, event.target)


def _describe_difference(before: ItemState | None, after: ItemRecorded) -> str:
    """Return each changed property with its old and its new value."""
    old_values: Mapping[str, Any] = before.properties if before else {}
    names = [name for name in {**old_values, **after.properties} if old_values.get(name) != after.properties.get(name)]
    parts = [
        f"{name}: {_value_text(old_values.get(name))} → {_value_text(after.properties.get(name))}" for name in names
    ]
    if before and before.labels != after.labels:
        parts.append(f"labels: {', '.join(before.labels) or 'none'} → {', '.join(after.labels) or 'none'}")
    if before and (before.valid_from, before.valid_to) != (after.valid_from, after.valid_to):
        parts.append("new valid time")
    return ", ".join(parts)


def _value_text(value: Any) -> str:
    text = f'"{value}"' if isinstance(value, str) else describe_value(value)
    return f"{text[:_MAX_TEXT_LENGTH]}…" if len(text) > _MAX_TEXT_LENGTH else text
