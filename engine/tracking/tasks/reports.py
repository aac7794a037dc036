"""Find the words of a message that may say what became of a task, without knowing the tasks."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from enum import Enum, auto

from engine.text.annotated_text import AnnotatedSentence
from engine.text.english import tasks as english
from engine.text.labels.labels import Act
from engine.tracking.tasks.clauses import Clause, find_terms, lower, split_clauses, split_words, stem
from engine.tracking.tasks.dates import Due, find_due
from engine.tracking.turns import Turn


class Outcome(Enum):
    FINISHED = auto()
    """It is said in words that fit any task: "sorted"."""
    HAPPENED = auto()
    """Something was done or has come about, which may or may not be the task."""
    ABANDONED = auto()
    MOVED = auto()


@dataclass(frozen=True, slots=True)
class Report:
    """A clause about some matter, which `terms` name; without them it is the one that was just talked about. `verbs` are
    the stems of its verbs in the past, and `probability` is that of the label `done`."""

    outcome: Outcome
    start: int
    end: int
    text: str
    terms: tuple[str, ...]
    verbs: frozenset[str]
    probability: float
    due: Due
    is_by_other: bool


def read_reports(turn: Turn, sentence: AnnotatedSentence) -> list[Report]:
    clauses = list(split_clauses(sentence))
    reports = [_read_clause(turn, sentence, clauses, index) for index in range(len(clauses))]
    return list(_share_outcomes(turn, clauses, reports))


def _read_clause(turn: Turn, sentence: AnnotatedSentence, clauses: Sequence[Clause], index: int) -> Report | None:
    clause = clauses[index]
    outcome = _find_outcome(clause, is_question=sentence.is_question and index == len(clauses) - 1)
    if outcome is None:
        return None
    words, due, end = turn.text.excerpt(clause.start, clause.end), Due(), clause.end
    named = lower(words)
    if outcome is Outcome.MOVED:
        due = find_due(clause.text, turn.time)
        named = " ".join(clause.text[: due.spans[0][0]].split()) if due.spans else named
        if following := clauses[index + 1 : index + 2]:  # "They moved it, 12th at 9", "…, same time"
            longer = find_due(clause.text + following[0].link + following[0].text, turn.time)
            if not due.day or longer.day == due.day:
                due, end = longer, following[0].end
        if not due:
            outcome, end = Outcome.HAPPENED, clause.end
            if not english.PAST.search(clause.text):
                return None
    verbs = frozenset(map(stem, english.PAST.findall(clause.text)))
    for pattern in (english.LIST, english.REPORTING_WORDS):
        named = pattern.sub(" ", named)
    other = english.OTHER_SUBJECT.match(clause.text)
    is_by_other = bool(other and (find_terms(other["subject"]) or english.THIRD_PERSON.search(other["subject"])))
    probability = sentence.labels[Act.DONE]
    return Report(outcome, clause.start, end, words, find_terms(named), verbs, probability, due, is_by_other)


def _find_outcome(clause: Clause, *, is_question: bool) -> Outcome | None:
    text = clause.text
    if english.SUBORDINATION.search(clause.link) or english.CONDITION.search(text) or english.DOUBT.search(text):
        return None
    if english.REMOVAL.search(text) and not english.NEGATED_REMOVAL.search(text):
        return Outcome.FINISHED if english.TICK.search(text) else Outcome.ABANDONED
    if is_question or english.QUESTION.match(text):
        return None
    if match := english.ABANDONMENT.search(text):
        before = text[: match.start()]
        return None if english.NEGATION.search(before) or english.UNFINISHED.search(before) else Outcome.ABANDONED
    if english.NEGATION.search(text):
        return None
    if english.MOVE.search(text) and not english.COMPLETION.search(text):
        return Outcome.MOVED
    if english.UNFINISHED.search(text):
        return None
    if english.COMPLETION.search(text):
        return Outcome.FINISHED
    return Outcome.HAPPENED if english.PAST.search(text) or english.RESULT.search(text) else None


def _share_outcomes(turn: Turn, clauses: Sequence[Clause], reports: Sequence[Report | None]) -> Iterator[Report]:
    """Iterate over the reports, with one for each further name in "bought the crate and the lead" and in "jabs and
    insurance done"."""
    for index, (clause, report) in enumerate(zip(clauses, reports, strict=True)):
        if report:
            yield report
            continue
        for step in (-1, 1):
            other, links = index, ""
            while 0 <= other + step < len(clauses) and reports[other] is None and clauses[other].is_name:
                links += clauses[max(other, other + step)].link
                other += step
            shared = reports[other]
            if not shared or not english.JOINT.fullmatch(links) or not english.AND.search(links):
                continue
            is_verb_last = english.PAST.fullmatch(split_words(clauses[other].text)[-1]) is not None
            if is_verb_last == (step == 1) and (terms := find_terms(clause.text)):
                words = turn.text.excerpt(clause.start, clause.end)
                yield replace(
                    shared,
                    start=min(clause.start, shared.start),
                    end=max(clause.end, shared.end),
                    text=words,
                    terms=terms,
                )
                break
