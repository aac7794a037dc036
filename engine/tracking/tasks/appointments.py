"""Find the appointments that a sentence names: a day that is still to come, and the name of what takes place on it."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from engine.text.annotated_text import AnnotatedSentence
from engine.text.english import tasks as english
from engine.text.labels.labels import MIN_PROBABILITY, Act, Ask
from engine.tracking.tasks.clauses import Clause, is_statement, shorten
from engine.tracking.tasks.matters import lower, read_matter
from engine.tracking.tasks.mentions import LIKELY, PLAUSIBLE, Plan

_MAX_DISTANCE = 3
"""Clauses between a date and the name that it belongs to."""
_MAX_CLAUSE_WORDS = 10
"""Of a title that is a clause: "the landlord wants us at his office"."""


def find_appointments(
    sentence: AnnotatedSentence, clauses: Sequence[Clause], before: Sequence[Clause]
) -> Iterator[Plan]:
    """Iterate over the appointments in some clauses of a sentence. `before` are those of the sentence before it."""
    probability = sentence.labels[Act.APPOINTMENT]
    if probability < (PLAUSIBLE if is_statement(sentence) else LIKELY):
        return
    if sentence.labels.find_max((Ask.DRAFT, Ask.ADVICE, Ask.GENERAL)) > probability:
        return
    for index, clause in enumerate(clauses[:-1] if sentence.is_question else clauses):
        due, end = clause.find_due(), clause.end
        if not due.day or due.is_vague or not _is_certain(clause):
            continue
        if probability < MIN_PROBABILITY and not (due.clock or english.BOOKING.search(clause.text)):
            continue
        for following in clauses[index + 1 : index + 2]:
            if not due.clock and (later := following.find_due()).clock and not later.day:
                due, end = replace(due, clock=later.clock), following.end
        earlier = [*before, *clauses[:index]][-_MAX_DISTANCE:]
        if named := _find_name(
            clause, earlier, may_be_clause=probability >= LIKELY or english.BOOKING.search(clause.text) is not None
        ):
            start, title = named
            yield Plan("appointment", start, end, title[0].upper() + title[1:], "", read_matter(title), due)


def _is_certain(clause: Clause) -> bool:
    """Return whether a clause says that something will take place."""
    obstacles = (
        english.DOUBT,
        english.NEGATION,
        english.ABANDONMENT,
        english.QUESTION,
        english.REQUEST,
        english.GENERALITY,
        english.DUE,
    )
    if clause.is_hypothetical or any(each.search(clause.text) for each in obstacles):
        return False
    return not english.SIMPLE_PAST.search(clause.text) or any(
        each.search(clause.text) for each in (english.BOOKING, english.MOVE)
    )


def _find_name(clause: Clause, earlier: Sequence[Clause], *, may_be_clause: bool) -> tuple[int, str] | None:
    """Return the start and the words of a name: before the date, after it, or else in an earlier clause."""
    spans = clause.find_due().spans
    before, after = clause.cut(0, spans[0][0]), clause.cut(spans[-1][1]).skip(english.COPULA)
    if name := _read_name(before):
        is_clause = english.FINITE.search(lower(name)) or english.PAST.match(lower(name))
        is_clear = may_be_clause and len(name.split()) <= _MAX_CLAUSE_WORDS
        return (clause.start, name) if (is_clear or not is_clause) and _can_stand_alone(before, name) else None
    candidates = [after] if english.SUBJECT_OR_DETERMINER.match(after.text) or after.is_name else []
    for each in reversed(earlier):
        is_introduced = english.INTRODUCTION.search(each.text[: each.skip(english.APPOINTMENT_HEAD).start - each.start])
        is_label = each.is_name and each is earlier[-1] and not english.AND.search(each.link) and clause.link.strip()
        if (
            (is_introduced or is_label)
            and _is_certain(replace(each, text=english.PAST.sub("", each.text)))
            and not each.find_due()
        ):
            candidates.append(each)
    for each in candidates:
        if (name := _read_name(each)) and not english.FINITE.search(lower(name)) and _can_stand_alone(each, name):
            return min(each.start, clause.start), name
    return None


def _read_name(part: Clause) -> str:
    """Return the words without "I have a" and "is booked for"; nothing if they name no matter."""
    words = " " + part.skip(english.APPOINTMENT_HEAD).quote()
    name = shorten(words[: tail.start()] if (tail := english.APPOINTMENT_TAIL.search(lower(words))) else words)
    return name if read_matter(english.NO_NAME.sub("", lower(name))) else ""


def _can_stand_alone(part: Clause, name: str) -> bool:
    """Return whether a name is neither an order ("write to the bank"), a lone verb ("we leave") nor a fragment."""
    head = part.text[: part.skip(english.APPOINTMENT_HEAD).start - part.start]
    if english.FRAGMENT.match(lower(name)) or (part.is_chore and english.ORDER.match(lower(name))):
        return False
    return not english.BARE_SUBJECT.search(head) or len(read_matter(name).terms) > 1
