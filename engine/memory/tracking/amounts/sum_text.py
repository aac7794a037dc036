"""Write a sum for a prompt: what it covers and leaves out, its goal, and its parts by kind and by week."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import date, timedelta
from math import fsum

from engine.memory.tracking.amounts.amount import Period, StoredAmount, StoredGoal, Target, has_doubtful_kinds
from engine.memory.tracking.quantities import READINGS, UNKNOWN_CURRENCY, format_amount, format_number, is_currency
from engine.text.english.times import MONTHS

MAX_LISTED = 8
"""So many amounts are listed one by one, and so many parts are named."""
MAX_DOUBTFUL = 60
"""So many are listed if their kinds are in doubt: the reader may know what "laksa" is."""
_ROW_LENGTH = 12
_FEW_MISSED = 3
"""With more amounts that may belong to a sum, it isn't compared with a goal or split into weeks."""
MAX_PERIODS = 5
"""Of more weeks or months, only the latest are shown."""
_DAY = timedelta(days=1)


@dataclass(frozen=True, slots=True)
class Days:
    """The days from `first` to `last`, both included."""

    first: date
    last: date

    def __len__(self) -> int:
        return (self.last - self.first).days + 1

    def select(self, amounts: Sequence[StoredAmount]) -> list[StoredAmount]:
        return [each for each in amounts if self.first <= each.day <= self.last]

    def write(self, *, is_short: bool = True) -> str:
        """Return "2-8 Jun", or in full "2 to 8 June 2025"."""
        first, last = (
            [str(day.day), MONTHS[day.month - 1].title()[: 3 if is_short else None], str(day.year)]
            for day in (self.first, self.last)
        )
        differing = 3 if first[2] != last[2] else 2 if first[1] != last[1] else int(first != last)
        ends = " ".join(first[:differing]), " ".join(last[: 2 if is_short and differing < 3 else 3])
        return ("-" if is_short else " to ").join(filter(None, ends))


def write_sum(
    name: str,
    unit: str,
    amounts: Sequence[StoredAmount],
    days: Days,
    goals: Sequence[StoredGoal],
    missed: Sequence[StoredAmount],
    other_units: Sequence[str],
    *,
    has_sure_kinds: bool = False,
) -> str:
    """Return the lines for amounts of one unit, which are in order of their days. The sum leaves out the `missed`
    amounts, which may belong to it, and those in `other_units`."""
    name = name or ("all spending" if is_currency(unit) else unit)
    gaps = [f"{_count(len(missed), 'amount')} of uncertain kind"] * bool(missed)
    gaps += [f"amounts in {', '.join(other_units)}".replace(UNKNOWN_CURRENCY, "no currency")] * bool(other_units)
    headline = f"{name}: {_write_total(unit, amounts, days)}" + f"; not counted: {' and '.join(gaps)}" * bool(gaps)
    caveat = "; what is not counted may change that" * bool(gaps and amounts)
    is_open = len(missed) > _FEW_MISSED
    targets, compared = [goal.target for goal in goals], [] if is_open else amounts
    lines = [headline, *(_write_goal(each, unit, compared, days) + caveat * (not is_open) for each in targets)]
    is_listed = len(amounts) <= (
        MAX_DOUBTFUL if is_open or (has_doubtful_kinds(amounts) and not has_sure_kinds) else MAX_LISTED
    )
    if is_listed:
        lines += _write_each(amounts)
    elif unit not in READINGS:
        lines.append(_write_parts(name, unit, amounts))
    if len(amounts) > 1 and unit not in READINGS and not is_open:
        lines += _write_periods(unit, amounts, days, targets)
    return "\n".join(filter(None, lines))


def write_rest(name: str, unit: str, amounts: Sequence[StoredAmount], days: Days) -> str:
    """Return the lines for the amounts that may belong to a sum. Their own total would only mislead."""
    named_unit = f" in {unit}" * (unit != UNKNOWN_CURRENCY)
    headline = f"{_count(len(amounts), 'amount')}{named_unit} that may be {name} too, {days.write(is_short=False)}"
    rows = _write_each(amounts) if len(amounts) <= MAX_DOUBTFUL else [_write_parts(name, unit, amounts)]
    return "\n".join(filter(None, [headline, *rows]))


def _add(amounts: Sequence[StoredAmount]) -> float:
    return round(fsum(each.value for each in amounts), 4)


def _count(number: int, noun: str) -> str:
    return f"{number} {noun}{'s' * (number != 1)}"


def _write_total(unit: str, amounts: Sequence[StoredAmount], days: Days) -> str:
    period = days.write(is_short=False)
    if not amounts:
        return f"no amount was found in what the user said, {period}"
    if unit in READINGS:
        first, latest = (
            f"{format_amount(each.value, unit)} ({Days(each.day, each.day).write()})"
            for each in (amounts[0], amounts[-1])
        )
        lowest, highest = (format_number(choose(each.value for each in amounts), unit) for choose in (min, max))
        course = f", first {first}, range {lowest} to {highest}" * (len(amounts) > 1)
        return f"latest {latest}{course}, in {_count(len(amounts), 'reading')} that the user mentioned, {period}"
    total = format_amount(_add(amounts), unit) + " (no currency named)" * (unit == UNKNOWN_CURRENCY)
    text = f"{total} in {_count(len(amounts), 'amount')} that the user mentioned, {period}"
    if not is_currency(unit) and (count := len({each.day for each in amounts})) > 1:
        text += f"; mean {format_number(_add(amounts) / count, unit)} a day on the {count} days with an amount"
    return text


def _write_each(amounts: Sequence[StoredAmount]) -> Iterator[str]:
    """Iterate over rows that list the amounts. Each tells its share, since a context may have room for only some."""
    for first in range(0, len(amounts), _ROW_LENGTH):
        row = amounts[first : first + _ROW_LENGTH]
        share = f" ({first + 1} to {first + len(row)} of {len(amounts)})" * (len(row) < len(amounts))
        yield f"each{share}: " + "; ".join(map(_write_amount, row))


def _write_amount(amount: StoredAmount) -> str:
    purpose = amount.purpose if is_currency(amount.unit) else ""
    parts = Days(amount.day, amount.day).write(), purpose, format_number(amount.value, amount.unit)
    return " ".join(filter(None, parts))


def _write_parts(name: str, unit: str, amounts: Sequence[StoredAmount]) -> str:
    """Return the sums by the narrowest kind, or by purpose if all have one kind; nothing if there is only one part."""
    is_by_kind = len({tuple(each.kinds[:1]) for each in amounts}) > 1 or not is_currency(unit)
    groups = defaultdict(list)
    for each in amounts:
        if is_by_kind:
            kind = next(iter(each.kinds), "no known kind")
            groups["other" if kind == name and is_currency(unit) else kind].append(each)
        else:
            groups[name if name in each.purpose else each.purpose or "unnamed"].append(each)
    parts = sorted(groups.items(), key=lambda part: -_add(part[1]))
    if len(parts) > MAX_LISTED:
        parts[MAX_LISTED - 1 :] = [("the rest", [each for _, group in parts[MAX_LISTED - 1 :] for each in group])]
    written = (f"{part} {format_number(_add(group), unit)} ({len(group)})" for part, group in parts)
    return f"parts: {', '.join(written)}" if len(parts) > 1 else ""


def _split(days: Days, period: Period, start: date | None = None) -> list[tuple[Days, bool]]:
    """Return the latest periods within some days, each with whether it is whole. Weeks begin on the weekday of `start`,
    or else on Monday."""
    periods: list[tuple[Days, bool]] = []
    last = days.last
    while len(periods) < MAX_PERIODS:
        if period == "week":
            first = last - (last.weekday() - (start.weekday() if start else 0)) % 7 * _DAY
            is_complete = last - first == 6 * _DAY
        else:
            first = last.replace(day=1, month=1 if period == "year" else last.month)
            following = last + _DAY
            is_complete = following.day == 1 and (period == "month" or following.month == 1)
        periods.append((Days(max(first, days.first), last), is_complete and first >= days.first))
        if first <= days.first:
            break
        last = first - _DAY
    return periods[::-1]


def _compare(target: Target, value: float, *, is_whole: bool) -> str:
    """Return how a value stands to a target. In a part of a period, only passing the target is final."""
    if target.is_maximum:
        return "over" if value > target.value else "met" if is_whole else "under so far"
    return "met" if value >= target.value else "not met" if is_whole else "not reached so far"


def _write_goal(target: Target, unit: str, amounts: Sequence[StoredAmount], days: Days) -> str:
    """Return the target, with the comparison unless that is in the lines of the periods."""
    bound = "at most " if target.is_maximum else "" if unit in READINGS else "at least "
    text = f"current goal: {bound}{format_amount(target.value, unit)}" + f" a {target.period}" * bool(target.period)
    if unit in READINGS or not amounts:
        return text
    if target.period == "day":
        totals = [_add(Days(day, day).select(amounts)) for day in {each.day for each in amounts}]
        met = sum(_compare(target, total, is_whole=True) == "met" for total in totals)
        verdict = _compare(target, _add(amounts) / len(totals), is_whole=True)
        return f"{text}; met on {met} of {_count(len(totals), 'day')} with an amount; by the mean: {verdict}"
    periods = _split(days, target.period) if target.period else [(days, False)]
    is_week = target.period == "week" and len(days) == 7
    if len(periods) > 1 and not is_week:
        return text
    is_whole = is_week or periods[0][1]
    gap = format_number(abs(target.value - _add(amounts)), unit)
    part = f", in a part of the {target.period}" if target.period and not is_whole else ""
    return f"{text}; {_compare(target, _add(amounts), is_whole=is_whole)} (difference {gap}{part})"


def _write_periods(unit: str, amounts: Sequence[StoredAmount], days: Days, targets: Sequence[Target]) -> Iterator[str]:
    """Iterate over a line for each way to divide the days that has several parts."""
    divisions: dict[str, tuple[Period, date | None]] = {}
    if any(target.period == "year" for target in targets):
        divisions["years"] = "year", None
    if len(days) > 31 or any(target.period == "month" for target in targets):
        divisions["months"] = "month", None
    if len(days) > 7 and (len(amounts) > MAX_LISTED or any(target.period == "week" for target in targets)):
        divisions["weeks from Monday"] = "week", None
        if days.first.weekday() and len(days) <= 7 * MAX_PERIODS:
            divisions["7-day blocks"] = "week", days.first
    for name, (period, start) in divisions.items():
        periods = _split(days, period, start)
        target = next((each for each in targets if each.period == period), None)
        parts, verdicts = [], []
        for part, is_whole in periods:
            selected = part.select(amounts)
            verdict = _compare(target, _add(selected), is_whole=is_whole) if target and selected else ""
            verdicts += [verdict] * (is_whole and bool(verdict))
            total = format_number(_add(selected), unit) if selected else "none"
            parts.append(f"{part.write()}{' (part)' * (not is_whole)} {total} {verdict}".strip())
        tally = f"; current goal met in {verdicts.count('met')} of {len(verdicts)} whole" if verdicts else ""
        if len(periods) > 1:
            yield f"{'latest ' * (periods[0][0].first > days.first)}{name}: {', '.join(parts)}{tally}"
