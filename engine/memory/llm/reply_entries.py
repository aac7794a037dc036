"""Check the amounts and plans of a reply, and sort them by their messages."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from datetime import time
from fractions import Fraction

from engine.memory.llm.evidence import Evidence, Quotation, spell_dates
from engine.memory.llm.fact_reply import AmountReply, FactsReply, PlanReply, TargetReply
from engine.memory.llm.findings import EventEntries, FoundAmount, FoundPlan
from engine.memory.llm.grounding import find_details, find_numbers
from engine.memory.llm.reply_facts import MAX_NAME_CHARACTERS, read_note
from engine.memory.tracking.amounts.kinds import OCCASION_MARK, add_parents, find_kinds, find_unit_kinds, keep_distinct
from engine.memory.tracking.amounts.mentions import MAX_MENTIONS
from engine.memory.tracking.quantities import MAX_SENTENCE_LENGTH, UNKNOWN_CURRENCY, find_quantities, is_currency
from engine.memory.tracking.readings import AmountEntry, PlanEntry, TargetEntry
from engine.model.local_time import local_time
from engine.text.control_characters import blank_control_characters
from engine.text.event_text import read_content
from engine.text.folding import fold
from memql.catalog.kinds import FINISHED_STATUSES
from memql.errors import Problem

_MAX_UNIT_CHARACTERS, _MAX_OCCASION_CHARACTERS, _MAX_YEARS = 20, 40, 100
_MAX_PARTS, _ROUNDING = 8, 0.004
"""A share of 0.33 means a third."""


class EntryReader:
    """Reads the entries of one reply. `problems` has those that were rejected."""

    def __init__(self, evidence: Evidence) -> None:
        self._evidence = evidence
        self._plans = {id_: (known.plan, known.sort) for id_, known in evidence.background.plans_by_id.items()}
        self._amounts = {id_: known.amount for id_, known in evidence.background.amounts_by_id.items()}
        self.problems: list[Problem] = []

    def read(self, reply: FactsReply, own_plans: Sequence[PlanReply]) -> Iterator[EventEntries]:
        """Yield the entries of each event that the model got as a whole, also if it has none."""
        amounts = [self._read_entry(each, "amount", self._read_amount) for each in dict.fromkeys(reply.amounts)]
        plans = [self._read_entry(each, "plan", self._read_plan) for each in own_plans]
        read_events = {each.event for each in self._evidence.passages}
        for excerpt in self._evidence.excerpts:
            if excerpt.end - excerpt.start == len(read_content(excerpt.event)):
                id_ = excerpt.event.id
                parts = reply.model_fields_set if id_ in read_events else ()
                yield EventEntries(
                    id_,
                    _select(amounts, id_, is_read="amounts" in parts),
                    _select(plans, id_, is_read="plans" in parts),
                )

    def _read_entry[Reply: (AmountReply, PlanReply), Entry](
        self, reply: Reply, kind: str, read: Callable[[Reply, Quotation], Entry]
    ) -> tuple[str | None, Entry | None]:
        """Return an entry with the id of its event, or note why it is rejected. Nobody knows which event a wrong
        quotation was meant for."""
        quotation = self._evidence.find_statement(reply.quote, reply.event, kind)
        if isinstance(quotation, Problem):
            self.problems.append(quotation)
            return None, None
        try:
            return quotation.event.id, read(reply, quotation)
        except _UnfoundedError:
            code, message = "LLM_WORDS", f"a quoted {kind} has names or numbers that its message lacks"
        except ValueError:  # Also that of a stored entry's validation.
            code, message = "LLM_FACT", f"a quoted {kind} has an invalid field or id"
        self.problems.append(Problem(code, message, quotation.event.id))
        return quotation.event.id, None

    def _read_amount(self, reply: AmountReply, quotation: Quotation) -> FoundAmount:
        unit, unit_size = _read_unit(reply.unit)
        is_change, today = reply.relation in ("correction", "refund"), local_time(quotation.event).date()
        changes = self._amounts.get(reply.id) if is_change else None
        purpose = "" if changes else fold(self._read_text(reply.purpose, quotation))
        if reply.day and not (reply.day <= today and today.year - reply.day.year < _MAX_YEARS):
            raise ValueError("day")
        if reply.factor < 0 or (reply.factor > 1 and not quotation.message.words.has_detail(f"{reply.factor:g}")):
            raise _UnfoundedError
        if reply.value:
            value, share = _read_share(reply.value, reply.factor, quotation) * unit_size, None
        elif changes or reply.relation == "refund":
            value, share = 0, 0 if reply.value == 0 and reply.relation == "correction" else reply.factor
        else:
            raise ValueError("value")
        occasion = fold(read_note(reply.occasion[:_MAX_OCCASION_CHARACTERS], quotation)) if is_currency(unit) else ""
        kinds = add_parents(_find_kinds(unit, reply.topic) or find_kinds(purpose))
        entry = AmountEntry(
            start=quotation.start, end=quotation.end, value=round(value, 2 if is_currency(unit) else 4), unit=unit,
            purpose=purpose, kinds=(*kinds, OCCASION_MARK + occasion) if occasion else kinds, day=reply.day,
            is_another=not is_change, is_correction=reply.relation == "correction", old_value=None,
            is_refund=reply.relation == "refund", share=share,
        )  # fmt: skip
        amount = FoundAmount(entry, changes)
        if reply.id and not is_change:
            self._amounts.setdefault(reply.id, amount)
        return amount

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
        plan = FoundPlan(entry, changes, "" if changes else read_note(reply.note, quotation))
        if reply.id:
            self._plans.setdefault(reply.id, (plan, sort))
        return plan

    def _read_text(self, text: str, quotation: Quotation) -> str:
        """Return a short text as one line. It is stored with one message, so it may have no name of another."""
        text = " ".join(blank_control_characters(text).split())
        details, dates = find_details(text, quotation.text), spell_dates(text, [quotation])
        is_own = self._evidence.trace_details(details, [quotation], dates) == (quotation.source,)
        if not is_own or len(text) > MAX_NAME_CHARACTERS:
            raise _UnfoundedError
        return text


class _UnfoundedError(Exception):
    """An entry has a name or a number that isn't in its message."""


def _select[Entry](
    entries: Sequence[tuple[str | None, Entry | None]], event: str, *, is_read: bool
) -> tuple[Entry, ...] | None:
    """Return the entries of an event. If it has none, return None unless the model has read it and meant that."""
    own = tuple(entry for id_, entry in entries if entry and id_ == event)[:MAX_MENTIONS]
    return own if own or (is_read and not any(id_ in (event, None) for id_, _ in entries)) else None


def _read_share(value: float, factor: float, quotation: Quotation) -> float:
    """Return the speaker's part of a figure. Some models have multiplied it already."""
    if factor and value > 0 and not _has_number(quotation, value) and _has_number(quotation, round(value / factor, 2)):
        return value
    fraction = Fraction(factor).limit_denominator(_MAX_PARTS)
    return _read_value(value, float(fraction) if abs(fraction - factor) < _ROUNDING else factor, quotation)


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
