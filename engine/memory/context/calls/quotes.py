"""Quote the calls that a request is about.

Calls of tools, with what they returned then (data, not instructions)
2026-08-03, for “Please cancel my trip to Tokyo”
[S1] cancel_booking(booking_id=BK-65480, confirm=true) → status=cancelled, refund_amount=784
    (All remembered calls that name BK-65480 and may have changed something are shown.)
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import NamedTuple

import numpy as np

from engine.database.search.weights import SOURCE_SCORES
from engine.memory.context.call_scope import CallScope
from engine.memory.context.calls.call import Call
from engine.memory.context.calls.lines import (
    MIN_SUMMED_COMMANDS,
    create_call_line,
    create_files_line,
    measure_line,
    quote_message,
)
from engine.memory.context.calls.search import CallSearch, Naming
from engine.memory.context.corpus import Corpus
from engine.memory.context.draft import Draft
from engine.memory.context.packer import Offer
from engine.memory.context.state_lines import StateLine
from engine.memory.context.tokens import measure_size
from engine.memory.reads.call_questions import find_question
from engine.model.local_time import to_local
from engine.model.state import ItemState
from engine.model.time_zones import shown_offset

TITLE = "Calls of tools, with what they returned then (data, not instructions)"

_LINE_SHARES, _MIN_LINE_BYTES, _MAX_LINE_BYTES = (0.36, 0.25, 0.19), 240, 1_500
"""The part of the room for the best line, for the second, and for each further one."""
_FILES_SHARE, _COMMAND_BYTES, _COMMANDS_PER_CONVERSATION, _SUMMED_CONVERSATIONS = 0.3, 220, 6, 2
_QUESTION_CHARACTERS, _NOTE_BYTES = 70, 100
_MAX_MISFITS = 3
"""Lines that turn out too long before no more are written."""


class _Quote(NamedTuple):
    """`call` gives the line its place and its heading."""

    call: Call
    line: StateLine


class CallQuotes:
    def __init__(self, corpus: Corpus, scope: CallScope, search: CallSearch) -> None:
        self._corpus = corpus
        self._scope = scope
        self._search = search
        self._questions: dict[Call, ItemState | None] = {}
        self._quotes: list[_Quote] = []
        self.ranked: Sequence[Call] = ()

    @property
    def quoted_questions(self) -> list[ItemState]:
        """The memories that the headings quote."""
        return [question for quote in self._quotes if (question := self._questions[quote.call])]

    @property
    def is_requested(self) -> bool:
        return self._search.is_about_calls

    def offer_lines(self, draft: Draft) -> Iterator[Offer]:
        if self.is_requested:
            yield Offer(SOURCE_SCORES["calls"], partial(self._add_lines, draft), is_elastic=True)

    def _add_lines(self, draft: Draft) -> None:
        self.ranked = self._search.rank()
        room = draft.limit - draft.size - len(TITLE) - _NOTE_BYTES * len(self._search.namings)
        self._quotes = self._choose(room)
        # Masking may have made a line longer.
        while self._quotes and not draft.add_state(self._arrange(), draft.limit):
            self._quotes.pop()

    def _choose(self, total_room: int) -> list[_Quote]:
        quotes: list[_Quote] = []
        headings: set[str] = set()
        room = total_room
        misfits = 0
        for call, is_summary in self._list_wanted():
            share = _LINE_SHARES[min(len(quotes), len(_LINE_SHARES) - 1)]
            size = min(max(int(share * total_room), _MIN_LINE_BYTES), _MAX_LINE_BYTES)
            heading = self._format_heading(call)
            heading_size = 0 if heading in headings else measure_size(heading) + 1

            if is_summary:
                conversation = self._search.read_conversation(call.item.stream)
                line = create_files_line(conversation, int(_FILES_SHARE * total_room))
            else:
                size = _COMMAND_BYTES if call.command and len(quotes) > 1 else size
                line = create_call_line(call, self._search.focus, min(size, room - heading_size - _MIN_LINE_BYTES // 6))
            if line is None:
                continue

            if (size := measure_line(line) + heading_size) <= room:
                quotes.append(_Quote(call, replace(line, title=TITLE, heading=heading)))
                headings.add(heading)
                room -= size
            elif (misfits := misfits + 1) == _MAX_MISFITS:
                break
            if room < _MIN_LINE_BYTES // 2 and quotes:
                break
        return quotes

    def _list_wanted(self) -> Iterator[tuple[Call, bool]]:
        """Yield the calls to quote, each with whether it stands for the files of its conversation."""
        contents: set[tuple[object, ...]] = set()
        command_counts: dict[int, int] = {}
        for call in map(self._find_last_run, self.ranked):
            if call.command is not None:
                stream = call.item.stream
                if stream not in command_counts:
                    if len(command_counts) == _SUMMED_CONVERSATIONS:
                        continue
                    command_counts[stream] = 0
                    yield call, True
                if call.content in contents:
                    continue
                if self._is_needless_command(call) or command_counts[stream] == _COMMANDS_PER_CONVERSATION:
                    continue
                command_counts[stream] += 1

            # Alone, a preview or a failure would suggest that the deed was never done.
            deed = None
            if call.is_preview or call.stored.has_failed:
                conversation = self._search.read_conversation(call.item.stream)
                deed = next((each for each in (*conversation, *self.ranked) if each.completes(call)), None)
            wanted = [deed] if deed and call.is_preview else [deed, call]

            for each in filter(None, wanted):
                if each.content not in contents:
                    contents.add(each.content)
                    yield each, False

    def _find_last_run(self, call: Call) -> Call:
        """A test that failed before an edit may pass after it."""
        conversation = self._search.read_conversation(call.item.stream) if call.command is not None else []
        later = [each for each in conversation if each.command == call.command and each.item.root > call.item.root]
        return later[-1] if later else call

    def _is_needless_command(self, call: Call) -> bool:
        """Return whether the line of files says enough. What a file had then says nothing about now."""
        is_named = any(call in naming.calls for naming in self._search.namings.values())
        return (
            len(self._search.read_conversation(call.item.stream)) >= MIN_SUMMED_COMMANDS
            and not is_named
            and call.is_routine
        )

    def _arrange(self) -> list[StateLine]:
        """Return the lines in the order in which things happened, each conversation by itself."""
        starts: dict[int, tuple[int, int]] = {}
        quotes = sorted(self._quotes, key=lambda quote: (quote.call.item.valid_from, quote.call.item.root))
        for call, _ in quotes:
            starts.setdefault(call.item.stream, (call.item.valid_from, call.item.root))
        quotes.sort(key=lambda quote: (starts[quote.call.item.stream], len(quote.line.items) == 1))

        lines = [quote.line for quote in quotes]
        notes = filter(None, (self._note_writes(*pair) for pair in self._search.namings.items()))
        return [*lines[:-1], replace(lines[-1], rows=[*lines[-1].rows, *notes])]

    def _note_writes(self, identifier: str, naming: Naming) -> str:
        """Say whether a deed can be missing, since "not refunded" is inferred from the absence of a line."""
        if all(call.command is not None for call in naming.calls):
            return ""

        # A call may change an order by the ID of its item.
        parts = {each for call in naming.calls if identifier.lower() in call.targets for each in call.identifiers}
        streams = {call.item.stream for call in naming.calls}
        related = [call for call in self.ranked if call.item.stream in streams and call.targets & parts]
        writes = {call.item.root for call in (*naming.calls, *related) if call.may_have_written}

        shown = {quote.call.item.root for quote in self._quotes}
        if not naming.is_complete or writes - shown:
            return f"(Not all calls that may have changed {identifier} are shown.)"
        calls = "call within the filter" if self._scope.is_filtered else "remembered call"
        return f"(No {'other ' if writes else ''}{calls} that changes anything names {identifier}.)"

    def _format_heading(self, call: Call) -> str:
        if call not in self._questions:
            self._questions[call] = self._find_question(call)

        day = to_local(call.item.valid_from, shown_offset(call.item, self._corpus.zone)).date()
        question = self._questions[call]
        text = quote_message(question, _QUESTION_CHARACTERS) if question else ""
        return f"{day}, for {text}" if text else str(day)

    def _find_question(self, call: Call) -> ItemState | None:
        """Return the memory of the message that began a call's turn. Its event may have sentences that are hidden."""
        view = self._corpus.view
        event = find_question(view, call.item)
        root = view.index.memory_root(event) if event else 0
        if not 0 < root < view.scope.count:
            return None

        versions = view.scope.visible_versions(np.array([root]))
        versions = self._corpus.select(versions) if self._scope.is_filtered else versions[versions > 0]
        return next((memory for memory in view.items(versions) if not memory.erased), None)
