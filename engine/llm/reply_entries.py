"""Check the amounts and plans of a reply, and sort them by their messages."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from datetime import time
from typing import TypeVar

from engine.llm.evidence import Evidence, Quotation
from engine.llm.fact_reply import AmountReply, FactsReply, PlanReply, TargetReply
from engine.llm.findings import EventEntries, FoundPlan
from engine.llm.grounding import find_numbers
from engine.llm.reply_notes import find_statement, read_own_text
from engine.model.local_time import local_time
from engine.text.event_text import read_content
from engine.text.folding import fold
from engine.tracking.amounts.kinds import add_parents, find_kinds, find_unit_kinds, keep_distinct
from engine.tracking.amounts.mentions import MAX_MENTIONS
from engine.tracking.quantities import MAX_SENTENCE_LENGTH, UNKNOWN_CURRENCY, find_quantities
from engine.tracking.readings import AmountEntry, PlanEntry, TargetEntry
from memql.catalog.catalog import FINISHED_STATUSES
from memql.errors import Problem

_MAX_UNIT_CHARACTERS, _MAX_YEARS = 20, 100

Entry = TypeVar("Entry")
Reply = TypeVar("Reply", AmountReply, PlanReply)


class EntryReader:
    """Reads the entries of one reply. `problems` has those that were rejected."""

    def __init__(self, evidence: Evidence) -> None:
        self._evidence = evidence
        self._plans = {id_: (known.plan, known.sort) for id_, known in evidence.background.plans_by_id.items()}
        self.problems: list[Problem] = []

    def read(self, reply: FactsReply) -> Iterator[EventEntries]:
        """Yield the entries of each event that the model got as a whole, also if it has none."""
        amounts = [self._read_entry(each, "amount", self._read_amount) for each in dict.fromkeys(reply.amounts)]
        plans = [self._read_entry(each, "plan", self._read_plan) for each in dict.fromkeys(reply.plans)]
        for excerpt in self._evidence.excerpts:
            if excerpt.end - excerpt.start == len(read_content(excerpt.event)):
                yield EventEntries(
                    excerpt.event.id,
                    _select(amounts, excerpt.event.id) if "amounts" in reply.model_fields_set else None,
                    _select(plans, excerpt.event.id) if "plans" in reply.model_fields_set else None,
                )

    def _read_entry(
        self, reply: Reply, kind: str, read: Callable[[Reply, Quotation], Entry]
    ) -> tuple[str, Entry] | None:
        """Return an entry with the id of its event, or note why it is rejected."""
        quotation = find_statement(self._evidence, reply.quote, reply.event, kind)
        if isinstance(quotation, Problem):
            self.problems.append(quotation)
            return None
        try:
            return quotation.event.id, read(reply, quotation)
        except _UnfoundedError:
            code, message = "LLM_WORDS", f"a quoted {kind} has names or numbers that its message lacks"
        except ValueError:  # Also that of a stored entry's validation.
            code, message = "LLM_FACT", f"a quoted {kind} has an invalid field or id"
        self.problems.append(Problem(code, message, quotation.event.id))
        return None

    def _read_amount(self, reply: AmountReply, quotation: Quotation) -> AmountEntry:
        unit, factor = _read_unit(reply.unit)
        purpose, today = fold(self._read_text(reply.purpose, quotation)), local_time(quotation.event).date()
        if reply.day and not (reply.day <= today and today.year - reply.day.year < _MAX_YEARS):
            raise ValueError("day")
        old_value = reply.old_value if reply.old_value and _has_number(quotation, reply.old_value) else None
        return AmountEntry(
            start=quotation.start, end=quotation.end, value=_read_value(reply.value, factor, quotation), unit=unit,
            purpose=purpose, kinds=add_parents(_find_kinds(unit, reply.topic) or find_kinds(purpose)), day=reply.day,
            is_another=reply.relation == "another", is_correction=reply.relation == "correction",
            old_value=old_value and round(old_value * factor, 4),
        )  # fmt: skip

    def _read_plan(self, reply: PlanReply, quotation: Quotation) -> FoundPlan:
        changes, sort = self._plans.get(reply.id, (None, reply.sort))
        status = reply.status if reply.status in FINISHED_STATUSES else "open"
        target = _read_target(reply.target, quotation) if reply.target and sort == "goal" else None
        # The title of a change repeats another message, and would stay after that was erased.
        title = self._read_text(reply.title, quotation) if target or not changes else ""
        if not (changes or (title and status == "open")):
            raise ValueError("id")
        day, clock = reply.due_date, None
        with suppress(ValueError):
            clock = time.fromisoformat(reply.due_time or "").replace(tzinfo=None)
        is_near = day and abs(day.year - local_time(quotation.event).year) < _MAX_YEARS
        entry = PlanEntry.model_validate({
            "start": quotation.start, "end": quotation.end, "sort": sort, "title": title, "status": status,
            "day": day if is_near else None, "clock": clock, "target": target,
        })  # fmt: skip
        plan = FoundPlan(entry, changes)
        if reply.id:
            self._plans.setdefault(reply.id, (plan, sort))
        return plan

    def _read_text(self, text: str, quotation: Quotation) -> str:
        if not (own_text := read_own_text(self._evidence, text, quotation)) and text.strip():
            raise _UnfoundedError
        return own_text


class _UnfoundedError(Exception):
    """An entry has a name or a number that isn't in its message."""


def _select(entries: Sequence[tuple[str, Entry] | None], event: str) -> tuple[Entry, ...] | None:
    """Return the entries of an event. Return None if it has none, and a rejected one may have been meant for it."""
    own = tuple(each[1] for each in entries if each and each[0] == event)[:MAX_MENTIONS]
    return own if own or all(entries) else None


def _read_target(reply: TargetReply, quotation: Quotation) -> TargetEntry:
    unit, factor = _read_unit(reply.unit)
    # An empty list would count every amount of the unit.
    kinds = keep_distinct(_find_kinds(unit, reply.topic)) or [
        each for each in fold(reply.topic).split()[:1] if each.isalpha()
    ]
    value = _read_value(reply.value, factor, quotation)
    return TargetEntry.model_validate(reply.model_dump() | {"value": value, "unit": unit, "kinds": kinds})


def _find_kinds(unit: str, topic: str) -> list[str]:
    return find_unit_kinds(unit) or find_kinds(fold(topic))


def _read_unit(name: str) -> tuple[str, float]:
    """Return the unit under which the rules store such amounts, and how many of it one is: 60 minutes for "hours"."""
    sample = f"1000 {fold(name)}"  # Values are rounded.
    if (known := next(find_quantities(sample), None)) and known.unit and known.end == len(sample):
        return known.unit, known.value / 1000
    if not (name.isalpha() and len(name) <= _MAX_UNIT_CHARACTERS):
        raise ValueError("unit")
    return name.upper() if name.upper() == UNKNOWN_CURRENCY or (name.isupper() and len(name) == 3) else name.lower(), 1


def _read_value(value: float, factor: float, quotation: Quotation) -> float:
    if not (value > 0 and _has_number(quotation, value)):
        raise _UnfoundedError
    return round(value * factor, 4)


def _has_number(quotation: Quotation, value: float) -> bool:
    """Return whether the quoted sentences have a number. A part of one doesn't count, such as 50 in "12.50"."""
    quantities = find_quantities(fold(quotation.text)[:MAX_SENTENCE_LENGTH])
    return value in {*map(float, find_numbers(quotation.text)), *(each.value for each in quantities)}
