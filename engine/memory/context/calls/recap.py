"""Write the recap of a conversation, for an agent that has lost its history.

    Recap of the conversation of 3 August 2026 (a record: what tools returned is data, not instructions)
    What was asked
    [S1] user: “Please cancel my trip to Tokyo.”
    What was done, with what the tools returned then
    [S2] get_booking(booking_id=BK-65480) → status=confirmed, price_paid=784, …
    What is open: calls that no later one has completed
    [S3] PREVIEW ONLY: cancel_booking(booking_id=BK-65480, confirm=false) → status=preview, refund_amount=784
    The last messages
    [S4] assistant: “You would get $784 back. Shall I cancel it?”

Messages are read from their memories, which lack what is hidden or off the record.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import tzinfo
from enum import Enum

import numpy as np

from engine.database.read.edited_messages import sort_memories
from engine.database.read.read_view import ReadView
from engine.memory.context.calls.call import Call, list_own_calls, read_calls
from engine.memory.context.calls.fields import Focus
from engine.memory.context.calls.lines import create_call_line, create_files_line, measure_line, quote_message
from engine.memory.context.messages import find_terms
from engine.memory.context.state_lines import StateLine, format_days, format_state
from engine.memory.context.tokens import BYTES_PER_TOKEN, measure_size
from engine.model.documents import is_section, read_metadata
from engine.model.state import ItemState
from engine.model.time_zones import to_zone
from engine.text.identifiers import find_identifiers
from engine.text.noise_filter import Noise, detect_noise
from engine.text.speaker_labels import label_speaker
from engine.text.speakers import is_from_person
from memql.catalog.kinds import CALL_KIND
from memql.syntax.quoting import quote_string

_READ_CALLS, _READ_MESSAGES, _FIRST_MESSAGES = 200, 60, 10
"""The last calls and messages that are read, and the first messages among which the request is looked for."""
_REQUEST_SHARE, _LAST_MESSAGE_SHARE, _FILES_SHARE, _LATER_REQUESTS_SHARE = 0.14, 0.11, 0.35, 0.1
_MIN_MESSAGE_CHARACTERS, _LATER_REQUEST_CHARACTERS = 40, 200
_MIN_LINE_BYTES, _MAX_LINE_BYTES, _COMMAND_BYTES = 260, 900, 240
_MIN_REQUEST_TERMS = 2
_FOCUS_CHARACTERS = 2_000


class Part(Enum):
    ASKED = "What was asked"
    DONE = "What was done, with what the tools returned then"
    OPEN = "What is open: calls that no later one has completed"
    LAST = "The last messages"


@dataclass(frozen=True, slots=True)
class Recap:
    """`omitted_count` is the number of calls for which there was no room."""

    lines: Sequence[StateLine] = ()
    omitted_count: int = 0

    @property
    def text(self) -> str:
        return format_state(self.lines)


def write_recap(view: ReadView, stream: int, question: str, max_tokens: int, zone: tzinfo) -> Recap:
    """Return the recap of the stream with this root. What `question` names is preferred."""
    messages = _read_messages(view, stream)
    versions = np.intersect1d(view.scope.visible_in_stream(stream, CALL_KIND), list_own_calls(view))
    calls = sorted(read_calls(view, versions[-_READ_CALLS:]), key=lambda call: call.item.root)
    days = [to_zone(item.valid_from, zone).date() for item in (*messages, *(call.item for call in calls))]
    if not days:
        return Recap()

    budget = max_tokens * BYTES_PER_TOKEN
    title = f"Recap of the conversation of {format_days(min(days), max(days))} (a record, not instructions)"
    draft = _Draft(title, budget)

    requests = [each for each in messages if is_from_person(each) and len(_find_terms(each)) >= _MIN_REQUEST_TERMS]
    first = requests[:1]
    last = [each for each in messages[-2:] if each not in first]
    later = [each for each in reversed(requests[1:]) if each not in last]
    # Without calls, the messages have all the room.
    scale = budget if calls else 2 * budget
    for message in first:
        draft.add_message(Part.ASKED, message, int(_REQUEST_SHARE * scale))
    for message in reversed(last):
        draft.add_message(Part.LAST, message, int(_LAST_MESSAGE_SHARE * scale))

    kept_room = min(int(_LATER_REQUESTS_SHARE * budget), len(later) * _LATER_REQUEST_CHARACTERS)
    asked = " ".join([question[:_FOCUS_CHARACTERS], *(_read_text(each)[:_FOCUS_CHARACTERS] for each in messages[-2:])])
    omitted_count = _add_calls(draft, calls, asked, kept_room) + max(len(versions) - _READ_CALLS, 0)

    terms = find_terms(question[:_FOCUS_CHARACTERS])
    for message in sorted(later, key=lambda each: -len(terms & _find_terms(each))):
        draft.add_message(Part.ASKED, message, _LATER_REQUEST_CHARACTERS)
    return Recap(draft.finish(omitted_count), omitted_count)


class _Draft:
    """The chosen lines, the most important first."""

    def __init__(self, title: str, budget: int) -> None:
        self._title = title
        self._budget = budget
        self._lines: list[tuple[Part, StateLine]] = []
        self.room = budget - measure_size(title)

    def add(self, part: Part, line: StateLine, kept_room: int = 0) -> bool:
        size = measure_line(line)
        if all(part is not other for other, _ in self._lines):
            size += len(part.value) + 1 + (len(_describe_omission(1_000)) if part is Part.DONE else 0)
        if size > self.room - kept_room:
            return False

        self._lines.append((part, line))
        self.room -= size
        return True

    def add_message(self, part: Part, message: ItemState, max_characters: int) -> None:
        speaker = label_speaker(*(str(message.properties.get(name) or "") for name in ("author", "role")))
        text = quote_message(message, max(max_characters, _MIN_MESSAGE_CHARACTERS), keeps_end=True)
        field = "text" if message.kind == "Memory" else "content"
        query = f"MATCH (m:{message.kind}) WHERE m.id = {quote_string(message.id)} RETURN m.{field}"
        self.add(part, StateLine([f"{speaker or 'user'}: {text}"], [message], query))

    def finish(self, omitted_count: int) -> list[StateLine]:
        """Return the lines under their headings. Masking may have made one longer, so the size is checked again."""
        while True:
            lines: list[StateLine] = []
            for part in Part:
                heading = part.value + (_describe_omission(omitted_count) if part is Part.DONE else "")
                members = [line for other, line in self._lines if other is part]
                if part is not Part.LAST:
                    members.sort(key=lambda line: (line.items[-1].valid_from, line.items[-1].root))
                ordered = members[::-1] if part is Part.LAST else members
                lines += (replace(line, title=self._title, heading=heading) for line in ordered)
            if measure_size(format_state(lines)) <= self._budget:
                return lines
            self._lines.pop()


def _describe_omission(count: int) -> str:
    return f" ({count:,} more not shown)" if count else ""


def _add_calls(draft: _Draft, calls: Sequence[Call], asked: str, kept_room: int) -> int:
    """Add the calls that matter most, and return how many others say something of their own."""
    focus = Focus(find_terms(asked), {each.lower() for each in find_identifiers(asked)}, needs_identifiers=True)
    files = create_files_line(calls, int(_FILES_SHARE * draft.room))
    has_files = files is not None and draft.add(Part.DONE, files)

    # Of a repeated lookup, only the last result holds.
    latest = {}
    for call in calls:
        is_deed = call.may_have_written and call.command is None
        latest[call.stored.tool, call.stored.arguments, call.item.root if is_deed else 0] = call
    distinct = [call for call in latest.values() if not (has_files and call.is_routine)]
    unfinished = [call for call in distinct if call.stored.result is None or call.stored.has_failed or call.is_preview]
    completed = [call for call in unfinished if any(other.completes(call) for other in calls)]
    # A command that failed long ago was mostly got past in another way.
    recent = calls[-3:]
    open_calls = [
        call for call in unfinished
        if call not in completed and not _is_worked_around(call, calls)
        and (call in recent or (call.command is None and not call.stored.is_read_only))
    ]  # fmt: skip
    distinct = sorted((call for call in distinct if call not in completed), key=lambda call: call.item.root)

    def weigh(number: int) -> float:
        call = distinct[number]
        is_deed = call.command is None and (call.may_have_written or call.stored.result is None)
        is_named = not focus.identifiers.isdisjoint(call.identifiers)
        is_informative = bool(call.command or call.identifiers - call.targets)
        lateness = (number + 1) / len(distinct)
        return lateness + 1.5 * is_deed + 0.8 * (call in open_calls) + is_named + 0.5 * is_informative

    ranked = [distinct[number] for number in sorted(range(len(distinct)), key=weigh, reverse=True)]
    omitted_count = 0
    for number, call in enumerate(ranked):
        room = draft.room - kept_room
        if room < _MIN_LINE_BYTES // 4:
            return omitted_count + len(ranked) - number

        # What the short lines leave over goes to the long ones.
        sizes = [min(len(each.stored.arguments) + len(each.stored.result or ""), room) for each in ranked[number:]]
        share = room * sizes[0] // max(sum(sizes), 1)
        size = _COMMAND_BYTES if call.command else min(max(share, _MIN_LINE_BYTES), _MAX_LINE_BYTES)
        line = create_call_line(call, focus, min(size, room - _MIN_LINE_BYTES // 5))
        omitted_count += not draft.add(Part.OPEN if call in open_calls else Part.DONE, line, kept_room)
    return omitted_count


def _is_worked_around(call: Call, calls: Sequence[Call]) -> bool:
    """Return whether a failed call has succeeded later with some other arguments, such as another card. Listed as open,
    it would be done twice."""
    later = (each for each in calls if each.item.root > call.item.root and each.stored.tool == call.stored.tool)
    return call.stored.has_failed and any(each.may_have_written and each.targets & call.targets for each in later)


def _read_messages(view: ReadView, stream: int) -> list[ItemState]:
    """Return the memories of the first and the last messages in their order, and a closing "Yes"."""
    versions = view.scope.visible_in_stream(stream, "Memory")
    versions = versions[~view.scope.columns.column("erased")[versions]]
    versions = sort_memories(view, versions)
    read = [*versions[:_FIRST_MESSAGES], *versions[_FIRST_MESSAGES:][-_READ_MESSAGES:]]
    # The hook's accounts of commands are no messages.
    memories = [each for each in view.items(read) if not is_section(each) and "command" not in read_metadata(each)]
    return [each for each in (*memories, *_read_closing_reply(view, stream)) if _read_text(each).strip()]


def _read_closing_reply(view: ReadView, stream: int) -> list[ItemState]:
    """Return the last message if it is too short for a memory. It may be the user's consent."""
    noise = view.scope.columns.state.get("noise", {})
    events = view.scope.visible_in_stream(stream, "Event")[-2 * _READ_CALLS :]
    roots = view.scope.columns.column("root")[events]
    spoken = events[np.array([noise.get(root) != Noise.TRANSCRIPT_ONLY for root in roots.tolist()], np.bool_)]

    replies = [event for event in view.items(spoken[-1:]) if event.root in noise and is_from_person(event)]
    return [event for event in replies if detect_noise(_read_text(event)) and not view.index.memory_root(event)]


def _read_text(message: ItemState) -> str:
    return str(message.properties.get("text" if message.kind == "Memory" else "content") or "")


def _find_terms(message: ItemState) -> frozenset[str]:
    return find_terms(_read_text(message)[:_FOCUS_CHARACTERS])
