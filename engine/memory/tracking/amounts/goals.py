"""Follow a person's goals through their messages: a sentence sets one, revises its target, or ends it."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Literal, cast
from weakref import WeakKeyDictionary

from engine.memory.tracking.amounts.amount import Period, Target, TrackedGoal
from engine.memory.tracking.amounts.kinds import (
    EXPENSE_KINDS,
    find_content_words,
    find_fitting_kinds,
    find_kinds,
    find_topic,
    find_unit_kinds,
    keep_distinct,
)
from engine.memory.tracking.quantities import (
    MAX_SENTENCE_LENGTH,
    READINGS,
    UNKNOWN_CURRENCY,
    Quantity,
    find_quantities,
    find_units,
    is_currency,
    may_have_number,
)
from engine.memory.tracking.readings import DoubtEntry, PlanEntry
from engine.memory.tracking.spans import read_spans
from engine.memory.tracking.tasks.due import Due
from engine.memory.tracking.turns import MAX_MESSAGE_LENGTH, PhraseModel, Source, Turn
from engine.memory.tracking.work import asks_to_track, belongs_to_work
from engine.text.annotated_text import AnnotatedSentence
from engine.text.annotation import SpanKind
from engine.text.assertions import is_sure
from engine.text.english import amounts as english
from engine.text.folding import fold
from engine.text.labels.labels import Act
from engine.text.time_expressions import find_time_expressions, to_datetime

_PLAUSIBLE, _LIKELY, _SURE = 0.1, 0.5, 0.8
_MAX_TITLE_WORDS = 16
_NUMBER = re.compile(r"\d[\d.,]*(?:k\b)?")
_MIN_DURATION = timedelta(days=14)
"""What is due sooner is a chore."""

_Aim = tuple[str, datetime | None, Target | None, tuple[int, int]]
"""The title, due time and target of a goal, and the characters that set it."""
_aims: WeakKeyDictionary[Turn, Sequence[_Aim]] = WeakKeyDictionary()


def may_concern_goals(turn: Turn, model: PhraseModel) -> bool:
    """Return whether `track_goals` could make anything of a message."""
    if turn.reading.plans is not None:
        return any(each.sort == "goal" for each in turn.reading.plans)
    return bool(_read_aims(turn)) or any(
        _read_ending(turn, *each) or _read_revision(*each) for each in _iterate_statements(turn)
    )


def track_goals(turns: Sequence[Turn]) -> list[TrackedGoal]:
    """Return the goals of one person's turns, which are in order of time."""
    goals: list[TrackedGoal] = []
    for turn in turns:
        if turn.reading.plans is not None:
            for entry in (each for each in turn.reading.plans if each.sort == "goal"):
                _apply_entry(turn, entry, goals)
            continue
        aims = _read_aims(turn)
        for sentence, text in _iterate_statements(turn):
            own = [aim for aim in aims if sentence.start <= aim[3][0] < sentence.end]
            if not any(target for _, _, target, _ in own) and _revise(turn, sentence, text, goals):
                continue
            if not own:
                _end(turn, sentence, text, goals)
            for title, due_at, target, span in own:
                _set(TrackedGoal(title, "open", due_at, target, [Source(turn, *span)]), goals)
    return goals


def _apply_entry(turn: Turn, entry: PlanEntry, goals: list[TrackedGoal]) -> None:
    """Set the goal of an entry, or change the open one that it names."""
    source, due_at = Source(turn, entry.start, entry.end), Due(entry.day, entry.clock).resolve(turn.time)
    figure = entry.target
    target = Target(figure.value, figure.unit, figure.period, figure.is_maximum, [*figure.kinds]) if figure else None
    if not entry.changes:
        _set(TrackedGoal(entry.title, "open", due_at, target, [source]), goals)
        return
    for number, known in enumerate(goals):
        if known.status == "open" and any(each.place == entry.changes for each in known.sources):
            if isinstance(entry, DoubtEntry):
                goals[number] = replace(known, doubts=[*known.doubts, source])
                return
            goals[number] = replace(
                known, title=entry.title or known.title, status=entry.status, due_at=due_at or known.due_at,
                target=target or known.target, sources=[*known.sources, source],
            )  # fmt: skip
            return


def _iterate_statements(turn: Turn) -> Iterator[tuple[AnnotatedSentence, str]]:
    """Iterate over the sentences that may be about a goal, with their sincere words, folded."""
    for sentence in turn.text.sentences if len(turn.text.text) <= MAX_MESSAGE_LENGTH else ():
        if len(sentence.text) <= MAX_SENTENCE_LENGTH and (
            _is_about_aims(turn, sentence) or may_have_number(sentence.text)
        ):
            yield sentence, fold(sentence.sincere_words)


def _is_about_aims(turn: Turn, sentence: AnnotatedSentence) -> bool:
    return turn.annotate(sentence).find_max((Act.GOAL, Act.CHANGE, Act.DONE)) >= _PLAUSIBLE


# Setting a goal


def _read_aims(turn: Turn) -> Sequence[_Aim]:
    if turn not in _aims:
        own = (each for each in _iterate_statements(turn) if turn.annotate(each[0]).is_about_writer)
        _aims[turn] = [aim for each in own for aim in _read_sentence(turn, *each) if _is_own_aim(turn, each[0])]
    return _aims[turn]


def _is_own_aim(turn: Turn, sentence: AnnotatedSentence) -> bool:
    if belongs_to_work(turn, sentence):
        return False
    return is_sure(sentence, Act.GOAL, turn.annotate(sentence)) or asks_to_track(turn, sentence)


def _read_sentence(turn: Turn, sentence: AnnotatedSentence, text: str) -> Iterator[_Aim]:
    likelihood, start = turn.annotate(sentence)[Act.GOAL] * sentence.is_prose, 0
    marked = [each for each in read_spans(turn, sentence) if each.kind is SpanKind.TARGET]
    for quantity in find_quantities(text) if marked else ():
        is_target = any(max(start, each.start) < quantity.end and quantity.start < each.end for each in marked)
        if is_target and (target := _read_target(sentence, text, quantity, start, is_sure=likelihood >= _SURE)):
            following = english.CLAUSE_BREAK.search(text, quantity.end)
            end = following.start() if following else len(text)
            if (joint := english.JOINT.search(text, quantity.end, end)) and any(
                find_quantities(text[joint.end() : end])
            ):
                end = joint.start()
            title = _write_title(sentence, text, start, quantity.start, end)
            span = sentence.start + start, sentence.start + end
            yield title, None if target.period else _find_due_time(turn, text), target, span
            start = end
    if start or likelihood < _LIKELY or sentence.is_question or english.ABANDONING.search(text):
        return
    due_at = _find_due_time(turn, text)
    cue = english.AIM.search(text) or (due_at and likelihood >= _SURE and english.INTENTION.search(text))
    if not cue or (due_at and due_at - turn.time < _MIN_DURATION):
        return
    if cue[0].startswith("the ") and not english.SPEAKER.search(text):
        return  # "The goal is to cut costs" is that of a project.
    following = english.CLAUSE_BREAK.search(text, min(len(text), cue.end() + 12))
    title = _write_title(sentence, text, 0, cue.end(), following.start() if following else len(text))
    if len(find_topic(fold(title))) > 1 and not english.DEPENDENT.search(fold(title)):
        yield title, due_at, None, (sentence.start, sentence.end)


def _read_target(
    sentence: AnnotatedSentence, text: str, quantity: Quantity, start: int, *, is_sure: bool
) -> Target | None:
    """Return the target that a marked quantity sets. The words before `start` belong to an earlier one. A limit without
    a period needs a sentence that `is_sure` to state a goal."""
    lead, tail = text[: quantity.start], english.CLAUSE_BREAK.split(text[quantity.end :])[0]
    if (joint := english.JOINT.search(tail)) and any(find_quantities(tail[joint.end() :])):
        tail = tail[: joint.start()]
    own = text[start : quantity.start] + " " + tail
    *others, head = english.CLAUSE_BREAK.split(text[start : quantity.start])
    # A month in another clause tells when something else happens, such as the trip that a budget is for.
    elsewhere = english.NAMED_MONTH.sub("", " ".join(others))
    unit, period = quantity.unit, _find_period(tail) or _find_period(head) or _find_period(elsewhere)
    if not unit and (noun := english.COUNTED_NOUN.match(tail)) and period:
        unit = noun[1]
    elif not unit and english.AFTER_PRICE.match(tail) and not quantity.is_spelled:
        unit = UNKNOWN_CURRENCY
    is_maximum = bool(english.MAXIMUM.search(text[start:])) and not english.MINIMUM.search(own)
    if not unit or english.FORMER_VALUE.search(lead):
        return None
    earlier = sentence.message.sentences[max(0, sentence.number - 1) : sentence.number]
    clause = head + " " + tail
    texts = [clause, text[start:], *(fold(each.sincere_words) for each in earlier)]
    named = (_find_aimed_kinds(each, unit) for each in texts)
    kinds = keep_distinct(find_unit_kinds(unit) or next(filter(None, named), []))
    if not is_currency(unit):
        return Target(quantity.value, unit, period, is_maximum, kinds) if period or unit in READINGS else None
    if not is_maximum and english.SAVING.search(own):
        return Target(quantity.value, unit, period, is_maximum=False, kinds=["savings"])
    is_budget = is_maximum or english.SPENDING.search(own) or (period and not set(kinds).isdisjoint(EXPENSE_KINDS))
    if english.MINIMUM.search(own) or not is_budget:
        return None
    is_lasting = period or (kinds and is_sure and english.SPEAKER.search(text))
    is_lasting = is_lasting or (kinds and english.LIMIT.search(own) and english.JOINT.match(text))
    for words in (clause, *texts[1:]):  # "Taxis are ruining me. Cap it at 100."
        kinds = kinds or [word[0] for word in find_content_words(words) if find_topic(word[0])]
    return Target(quantity.value, unit, period, is_maximum=True, kinds=kinds) if is_lasting else None


def _find_aimed_kinds(text: str, unit: str) -> list[str]:
    """Return the kinds of a target. Saving is why there is a budget, not what it is for."""
    return [kind for kind in find_fitting_kinds(english.EXCLUSION.sub("", text), unit) if kind != "savings"]


def _find_period(text: str) -> Period | None:
    match = english.RATE.search(text) or english.THIS_PERIOD.search(text)
    return match and cast(Period, english.PERIOD_NAMES.get(match[match.lastindex or 0], "month"))


def _find_due_time(turn: Turn, text: str) -> datetime | None:
    times = find_time_expressions(english.FUTURE_TENSE + english.WITHIN.sub("in", text), turn.time)
    ends = (to_datetime(each.time_span.end) - timedelta(seconds=1) for each in times if each.relation != "from")
    return next((end for end in ends if end > turn.time), None)


def _write_title(sentence: AnnotatedSentence, text: str, start: int, middle: int, end: int) -> str:
    """Return the speaker's words of the clause that has the character `middle`, without those that announce a goal."""
    start = max([start, *(each.end() for each in english.CLAUSE_BREAK.finditer(text, start, middle))])
    start = max([start, *(each.end() for each in english.TITLE_START.finditer(text, start, middle + 7))])
    if reason := english.TITLE_END.search(text, middle + 7, end):
        end = reason.start()
    words = sentence.message.excerpt(sentence.start + start, sentence.start + end).strip(" .!,:").split()
    title = " ".join(words[:_MAX_TITLE_WORDS])
    return title[:1].upper() + title[1:]


def _set(goal: TrackedGoal, goals: list[TrackedGoal]) -> None:
    """Add a goal, or revise the open one for the same thing."""
    for number, known in enumerate(goals):
        if known.status == "open" and _is_same(goal, known):
            newer = goal if goal.target and goal.target != known.target else known
            due_at, sources = goal.due_at or known.due_at, [*known.sources, *goal.sources]
            goals[number] = replace(known, title=newer.title, target=newer.target, due_at=due_at, sources=sources)
            return
    goals.append(goal)


def _is_same(goal: TrackedGoal, known: TrackedGoal) -> bool:
    if goal.target and known.target:
        new, old = goal.target, known.target
        is_same_unit = new.unit == old.unit or (is_currency(new.unit) and is_currency(old.unit))
        is_unnamed = not (is_currency(new.unit) or (new.kinds and old.kinds)) and new.period == old.period
        is_same_kind = new.kinds[:1] == old.kinds[:1] or is_unnamed
        return is_same_unit and is_same_kind
    topic, known_topic = find_topic(fold(goal.title)), find_topic(fold(known.title))
    return len(topic & known_topic) > min(len(topic), len(known_topic)) / 2


# Revising and ending a goal


def _read_revision(sentence: AnnotatedSentence, text: str) -> Quantity | None:
    """Return the new figure of a sentence such as "make that 80 a week"."""
    if sentence.is_question or not may_have_number(text) or not english.REVISING.search(text):
        return None
    quantities = [each for each in find_quantities(text) if not english.FORMER_VALUE.search(text[: each.start])]
    return quantities[-1] if quantities and not quantities[-1].has_cents else None


def _revise(turn: Turn, sentence: AnnotatedSentence, text: str, goals: list[TrackedGoal]) -> bool:
    """Give a new figure to the goal that the sentence names or directly follows. Return whether there was one."""
    quantity = _read_revision(sentence, text)
    if quantity is None:
        return False
    recent = {each.id for each in turn.iterate_earlier(2)}
    units = [unit for unit in find_units(text) if not is_currency(unit)]
    kinds = {*find_kinds(text), *units, *(kind for unit in units for kind in find_unit_kinds(unit))}
    for number, known in reversed(list(enumerate(goals))):
        target = known.target
        if known.status != "open" or not target or (quantity.unit and quantity.unit != target.unit):
            continue
        is_named = english.GOALS.search(text) and not kinds.isdisjoint(target.kinds or [target.unit])
        if is_named or (not kinds and known.sources[-1].turn.id in recent):
            title = _replace_figure(known.title, target.value, quantity, sentence)
            target = replace(target, value=quantity.value, period=_find_period(text) or target.period)
            goals[number] = replace(known, title=title, target=target, sources=[*known.sources, turn.cite(sentence)])
            return True
    return False


def _replace_figure(title: str, old_value: float, quantity: Quantity, sentence: AnnotatedSentence) -> str:
    """Return a title with the words of a new quantity. A bare number keeps the old one's unit."""
    old = next((each for each in find_quantities(fold(title)) if each.value == old_value), None)
    if old is None:
        return title
    words = sentence.sincere_words[quantity.start : quantity.end]
    words = words if quantity.unit else _NUMBER.sub(lambda _: words, title[old.start : old.end])
    return title[: old.start] + words + title[old.end :]


def _read_ending(turn: Turn, sentence: AnnotatedSentence, text: str) -> Literal["done", "abandoned"] | None:
    """Return the status with which a sentence may end a goal."""
    if sentence.is_question:
        return None
    if english.ABANDONING.search(text):
        return "abandoned"
    return "done" if turn.annotate(sentence)[Act.DONE] >= _LIKELY and english.ACHIEVING.search(text) else None


def _end(turn: Turn, sentence: AnnotatedSentence, text: str, goals: list[TrackedGoal]) -> None:
    """End the goal that the sentence names. If that is uncertain, the sentence is a doubt of each that it may mean."""
    status = _read_ending(turn, sentence, text)
    if status is None:
        return
    named = " ".join(each for each in english.CLAUSE_BREAK.split(text) if english.ABANDONING.search(each))
    named = named if find_topic(english.ABANDONING.sub("", named)) else text
    topic, kinds = find_topic(english.ABANDONING.sub("", named)), set(find_kinds(named))
    matches = {}
    for number, known in enumerate(goals):
        is_recurring = known.target and known.target.period
        if known.status != "open" or (status == "done" and is_recurring):
            continue
        shared = len(topic & find_topic(fold(known.title)))
        is_same_kind = known.target and kinds.intersection(known.target.kinds)
        if shared or (is_same_kind and _is_about_aims(turn, sentence)):
            matches[number] = max(shared, 1) + bool(english.GOALS.search(text))
    best = [number for number, shared in matches.items() if shared == max(matches.values())]
    for number in best:
        known = goals[number]
        title = find_topic(fold(known.title))
        is_named = matches[number] >= min(2, len(title)) or (status == "abandoned" and topic <= title)
        is_partial = status == "done" and english.PROGRESS.search(text)
        if len(best) > 1 or not is_named or is_partial or english.UNDECIDED.search(text):
            goals[number] = replace(known, doubts=[*known.doubts, turn.cite(sentence)])
        else:
            goals[number] = replace(known, status=status, sources=[*known.sources, turn.cite(sentence)])
