"""Find the appointments that a sentence names: a day that is still to come, and the name of what takes place on it."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from engine.text.annotated_text import AnnotatedSentence
from engine.text.english import tasks as english
from engine.text.folding import fold
from engine.text.labels.labels import MIN_PROBABILITY, Act, Ask
from engine.tracking.tasks.clauses import Clause, is_statement, shorten
from engine.tracking.tasks.dates import Due
from engine.tracking.tasks.matters import HEDGES, read_matter
from engine.tracking.tasks.mentions import CONCEIVABLE, LIKELY, PLAUSIBLE, Plan

_SURE = 0.75
_MAX_DISTANCE = 4
"""Clauses between a date and the name that it belongs to."""
_MAX_CLAUSE_WORDS = 10
"""Of a title that is a clause: "the landlord wants us at his office"."""


def find_appointments(
    sentence: AnnotatedSentence, clauses: Sequence[Clause], before: Sequence[Clause]
) -> Iterator[Plan]:
    """Iterate over the appointments in some clauses of a sentence. `before` are those of the sentences before it."""
    probability = sentence.labels[Act.APPOINTMENT]
    if probability < (CONCEIVABLE if is_statement(sentence) else LIKELY):
        return
    if sentence.labels.find_max((Ask.DRAFT, Ask.ADVICE, Ask.GENERAL)) > max(probability, LIKELY):
        return
    for index, clause in enumerate(clauses[:-1] if sentence.is_question else clauses):
        due, end = clause.find_due(), clause.end
        if not due.day or due.is_vague or not _is_certain(_cut_run_on(clause, due)):
            continue
        for following in clauses[index + 1 : index + 2]:
            if not due.clock and (later := following.find_due()).clock and not later.day:
                due, end = replace(due, clock=later.clock), following.end
        is_exact = bool(due.clock and english.DATE.search(clause.text))
        is_booked = english.BOOKING.search(clause.text) is not None
        if is_booked and not due.clock and due.day == clause.turn.time.date():
            continue  # That is the day of the booking.
        if probability < (
            CONCEIVABLE if is_exact else PLAUSIBLE if due.clock or is_booked else _find_threshold(clause)
        ):
            continue
        earlier = [*before, *clauses[:index]][-_MAX_DISTANCE:]
        named = _find_name(clause, earlier, may_be_clause=probability >= LIKELY or is_booked or is_exact)
        if named := named or (_find_last_thing(earlier) if is_exact else None):
            start, title = _explain_name(*named, clause, earlier)
            matter = read_matter(title, HEDGES) or read_matter(title)
            yield Plan("appointment", start, end, title[0].upper() + title[1:], "", matter, due)


def _explain_name(start: int, name: str, clause: Clause, earlier: Sequence[Clause]) -> tuple[int, str]:
    """Return the start and the words of a title, for which a name such as "review" is too little."""
    spans = clause.find_due().spans
    before, after = clause.cut(0, spans[0][0]), clause.cut(spans[-1][1])
    if " " not in name and english.COMPLEMENT.match(after.text):
        return start, shorten(f"{name} {after.quote()}")
    topics = (each.skip(english.OPENING) for each in (*earlier, before))
    if not english.SEQUEL.fullmatch(fold(name)) or not (
        topic := next((each for each in topics if each.names_thing), None)
    ):
        return start, name
    words = shorten(topic.quote())
    if fold(name) not in fold(words):
        return topic.start, f"{name} ({words})"
    return (topic.start, words) if _read_name(topic) != name else (start, name)


def _find_threshold(clause: Clause) -> float:
    """Return the probability that a day without an hour needs. A bare weekday is mostly one of a trip or a habit."""
    return (
        _SURE if english.BARE_WEEKDAY.search(clause.text) and not english.DATE.search(clause.text) else MIN_PROBABILITY
    )


def _cut_run_on(clause: Clause, due: Due) -> Clause:
    """Leave out the statement that follows a date without a comma."""
    following = english.SPEAKER.search(clause.text, due.spans[-1][1]) if due.spans[0][0] else None
    return clause.cut(0, following.start()) if following else clause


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
        is_clause = english.FINITE.search(fold(name)) or english.PAST.match(fold(name))
        is_clear = may_be_clause and len(name.split()) <= _MAX_CLAUSE_WORDS
        if (is_clear or not is_clause) and _can_stand_alone(before, name):
            return clause.start, name
        return _find_last_thing([before]) if may_be_clause else None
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
        if (name := _read_name(each)) and not english.FINITE.search(fold(name)) and _can_stand_alone(each, name):
            return min(each.start, clause.start), name
    return None


def _find_last_thing(clauses: Sequence[Clause]) -> tuple[int, str] | None:
    """Return the start of the last clause that brings up a thing, and its name: "she talked me into a quiz"."""
    for each in reversed(clauses):
        is_candidate = english.NOUN_PHRASE.match(each.text) and not each.find_due()
        if is_candidate and (name := _read_name(each.skip(english.NOUN_PHRASE))):
            return each.start, name
    return None


def _read_name(part: Clause) -> str:
    """Return the words without "I have a" and "is booked for"; nothing if they name no matter."""
    words = " " + part.skip(english.APPOINTMENT_HEAD).quote()
    name = shorten(words[: tail.start()] if (tail := english.APPOINTMENT_TAIL.search(fold(words))) else words)
    return name if read_matter(english.NO_NAME.sub("", fold(name))) else ""


def _can_stand_alone(part: Clause, name: str) -> bool:
    """Return whether a name is neither an order ("write to the bank"), a lone verb ("we leave") nor a fragment."""
    head = part.text[: part.skip(english.APPOINTMENT_HEAD).start - part.start]
    if english.FRAGMENT.match(fold(name)) or (part.is_chore and english.ORDER.match(fold(name))):
        return False
    return not english.BARE_SUBJECT.search(head) or len(read_matter(name).terms) > 1
