"""Pair the calls and the results in the new events of one stream."""

import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.calls.turns import Turn, find_turn_before, is_stream_off_record
from engine.model.calls import is_call, read_call
from engine.model.key_scopes import item_scope
from engine.model.state import ItemState
from memql.catalog.kinds import CALL_KIND
from memql.text.call_formats import ToolCall, ToolResult, is_off_record, parse_json, read_calls, read_results

MAX_ID_CHARACTERS = 200
_MAX_OPEN_CALLS = 1_000
"""The last calls of a stream among which a result looks for its own."""
_MARKERS = ("tool", "function", "_call")
"""Each format has one of these words, so other payloads, such as pictures, mostly needn't be parsed."""


@dataclass(frozen=True, slots=True)
class CallMessage:
    """What the payload of an event has."""

    calls: Sequence[ToolCall]
    results: Sequence[ToolResult]
    is_off_record: bool


@dataclass(slots=True)
class PairedCall:
    """A call with its result, if that has come. `sources` are the events of the turn's question, of the call and of the
    result. `stored` is the item that the call got while it had no result."""

    key: str
    call: ToolCall
    event: ItemState
    sources: list[ItemState]
    is_off_record: bool
    result: ToolResult | None = None
    stored: ItemState | None = None


def read_call_message(event: ItemState) -> CallMessage | None:
    """Return the calls and results of an event; None if it has none."""
    payload = event.properties.get("payload")
    if not isinstance(payload, str) or not any(marker in payload for marker in _MARKERS):
        return None
    try:
        message: Any = json.loads(payload)
    except ValueError, RecursionError:
        return None
    if not isinstance(message, dict):
        return None

    calls = read_calls(message)
    results = read_results(message)
    return CallMessage(calls, results, is_off_record(message)) if calls or results else None


def pair_calls(view: ReadView, events: Sequence[ItemState], messages: Mapping[str, CallMessage]) -> list[PairedCall]:
    """Return the calls that consecutive events of a stream make or answer. `messages` are by the IDs of the events.
    What has its item already is left out, so that events can be read again."""
    pairing = _Pairing(view, events[0])
    turn = find_turn_before(view, events[0])
    for event in events:
        next_turn = turn.after(event)
        if message := messages.get(event.id):
            # Anthropic's results may come together with a person's next words.
            pairing.add(event, message, next_turn)
        turn = next_turn
    return [each for each in pairing.calls if each.stored or not pairing.has_item(each)]


class _Pairing:
    def __init__(self, view: ReadView, first_event: ItemState) -> None:
        self._view = view
        self._first_event = first_event
        self._open: list[PairedCall] = []
        self.calls: list[PairedCall] = []

    def add(self, event: ItemState, message: CallMessage, turn: Turn) -> None:
        is_hidden = turn.is_off_record or message.is_off_record or is_stream_off_record(self._view, event)
        sources = [turn.question, event] if turn.question and turn.question is not event else [event]

        for index, call in enumerate(message.calls):
            paired = PairedCall(f"{event.id}/{index}", call, event, [*sources], is_hidden)
            self._open.append(paired)
            self.calls.append(paired)

        for index, result in enumerate(message.results, len(message.calls)):
            if answered := self._take_open_call(result):
                answered.result = result
                answered.is_off_record |= is_hidden
                answered.sources += [] if answered.event is event else [event]
            elif result.tool and not self._has_derived_call(event):
                # An application may record results alone.
                call = ToolCall(result.id, result.tool, {})
                self.calls.append(PairedCall(f"{event.id}/{index}", call, event, [*sources], is_hidden, result))

    def has_item(self, paired: PairedCall) -> bool:
        """Return whether a call has an item that lacks nothing, or one that was forgotten."""
        root = self._view.index.root_by_key(item_scope(CALL_KIND, paired.event.owner), paired.key)
        for item in self._view.last_known_items([root] if 0 < root < self._view.scope.count else []):
            if item.retired or item.erased or paired.result is None or read_call(item).result is not None:
                return True
            paired.stored = item
        return False

    def _take_open_call(self, result: ToolResult) -> PairedCall | None:
        if paired := _find_call(self._open, result):
            self._open.remove(paired)
        elif paired := _find_call(self._earlier_open, result):
            self._earlier_open.remove(paired)
            self.calls.append(paired)
        return paired

    @cached_property
    def _earlier_open(self) -> list[PairedCall]:
        return list(self._read_earlier_open())

    def _read_earlier_open(self) -> Iterator[PairedCall]:
        view = self._view
        versions = view.scope.visible_in_stream(self._first_event.stream, CALL_KIND)[-_MAX_OPEN_CALLS:]
        for stored in map(read_call, filter(is_call, view.items(versions))):
            if stored.result is not None:
                continue
            key = str(stored.item.properties.get("external_key"))
            event = view.item(key.partition("/")[0])
            if event and event.root < self._first_event.root:
                call = ToolCall(stored.call_id, stored.tool, parse_json(stored.arguments), stored.is_read_only)
                yield PairedCall(key, call, event, [], is_off_record=False, stored=stored.item)

    def _has_derived_call(self, event: ItemState) -> bool:
        roots = self._view.expand([event.root], "in", ["DERIVED_FROM"]).ends
        return bool(self._view.scope.columns.are_of_kinds(roots, [CALL_KIND]).any())


def _find_call(calls: Sequence[PairedCall], result: ToolResult) -> PairedCall | None:
    """Return the open call that a result answers. Models repeat their IDs, so the nearest message counts. Without IDs,
    the results of one message come in the order of its calls."""
    if result.id:
        matches = [each for each in calls if each.call.id[:MAX_ID_CHARACTERS] == result.id[:MAX_ID_CHARACTERS]]
    else:
        matches = [each for each in calls if result.tool in ("", each.call.tool)]
    return max(matches, key=lambda each: each.event.root, default=None)
