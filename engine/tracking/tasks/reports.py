"""Find the words of a sentence that may say what became of a task."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import islice

from engine.text.annotated_text import AnnotatedSentence
from engine.text.english import tasks as english
from engine.text.folding import fold
from engine.text.labels.labels import Act
from engine.tracking.tasks.clauses import CLAUSE_REACH, Clause
from engine.tracking.tasks.dates import Due
from engine.tracking.tasks.matters import Matter, read_matter, stem_all
from engine.tracking.tasks.mentions import CONCEIVABLE, Outcome, Report

_MAX_ANTECEDENTS = 4


def find_reports(sentence: AnnotatedSentence, clauses: Sequence[Clause], before: Sequence[Clause]) -> Iterator[Report]:
    """Iterate over the reports in the clauses of a sentence. `before` are those of the sentences before it."""
    reports = [_read_clause(sentence, clauses, index, before) for index in range(len(clauses))]
    completed = [
        each for index, report in enumerate(reports) if (each := report or _share_report(clauses, reports, index))
    ]
    for report in completed:
        alike = (each for each in completed if each.outcome is report.outcome)
        yield replace(
            report, all_terms=frozenset(term for each in alike for matter in each.matters for term in matter.terms)
        )


def _read_clause(
    sentence: AnnotatedSentence, clauses: Sequence[Clause], index: int, before: Sequence[Clause]
) -> Report | None:
    clause, text, due = clauses[index], clauses[index].text, Due()
    outcome = _find_outcome(clause, is_question=sentence.is_question and index == len(clauses) - 1)
    if outcome is Outcome.HAPPENED and not (english.PAST.search(text) or english.RESULT.search(text)):
        # A state may tell of a deed too: "the van is spotless".
        is_state = english.FINITE.search(text) and sentence.labels[Act.DONE] >= CONCEIVABLE and _read_matter(clause)
        outcome = outcome if is_state else None
    if outcome is None or english.CONDITION.search(clauses[0].link):
        return None
    named, end = clause, clause.end
    if outcome is Outcome.MOVED:
        due = replace(clause, text=english.FORMER_DATE.sub(lambda former: " " * len(former[0]), text)).find_due()
        named = clause.cut(0, due.spans[0][0]) if due.spans and due.spans[0][0] else clause
        named = named.skip(english.NEW_DEADLINE)
        for following in clauses[index + 1 : index + 2]:  # "They moved it, 12th at 9", "…, same time"
            longer = clause.join(following).find_due()
            if longer != clause.find_due() and due.day in (None, longer.day) and not _read_matter(following):
                due, end = longer, following.end
        if not due:
            if english.UNFINISHED.search(text) or not english.PAST.search(text):
                return None
            outcome, end = Outcome.HAPPENED, clause.end
    verbs = stem_all([*english.PAST.findall(text), *(english.SEND for _ in english.DISPATCH.finditer(text))])
    matters = (
        [matter]
        if (matter := _read_matter(named, verbs)) and not english.ON_PRONOUN.match(named.skip(english.OPENING).text)
        else []
    )
    is_reference = not matters
    if is_reference:
        earlier = [*before, *clauses[:index]][-CLAUSE_REACH:]
        matters = list(islice(filter(None, map(_read_antecedent, reversed(earlier))), _MAX_ANTECEDENTS))
    is_uncertain = _is_uncertain(outcome, clause, clauses[index + 1 : index + 2])
    return Report(
        outcome, clause.start, end, matters, is_reference, verbs, sentence.labels[Act.DONE], due, is_uncertain
    )


def _is_uncertain(outcome: Outcome, clause: Clause, following: Sequence[Clause]) -> bool:
    """Return whether something may only be put off, was done by somebody else, or was tried in vain."""
    if outcome in (Outcome.ABANDONED, Outcome.MOVED):
        return outcome is Outcome.ABANDONED and english.POSTPONEMENT.search(clause.text) is not None
    subject = match["subject"] if (match := english.OTHER_SUBJECT.match(clause.text)) else ""
    if not english.SPEAKER.search(subject) and (read_matter(subject) or english.THIRD_PERSON.search(subject)):
        return True
    return outcome is Outcome.HAPPENED and any(english.FAILURE.match(each.text) for each in following)


def _read_matter(clause: Clause, verbs: frozenset[str] = frozenset()) -> Matter:
    words = fold(clause.quote(clause.find_due().spans))
    return replace(read_matter(english.REPORTING_WORDS.sub(" the ", words), verbs), text=clause.quote())


def _read_antecedent(clause: Clause) -> Matter:
    return _read_matter(clause, stem_all(english.PAST.findall(clause.text)))


def _find_outcome(clause: Clause, *, is_question: bool) -> Outcome | None:
    text = clause.text
    if clause.is_hypothetical:
        return None
    if (match := english.REMOVAL.search(text)) and not english.NEGATION.search(text, 0, match.start()):
        return Outcome.FINISHED if english.COMPLETION.search(text) else Outcome.ABANDONED
    if is_question or english.QUESTION.match(text) or english.DOUBT.search(text):
        return None
    if match := english.ABANDONMENT.search(text):
        is_open = any(
            each.search(text, 0, match.start()) for each in (english.NEGATION, english.OBLIGATION, english.PROMISE)
        )
        return None if is_open or english.REMINDER.search(text) else Outcome.ABANDONED
    if english.NEGATION.search(text):
        return None
    if english.NEW_DEADLINE.match(text) or (english.MOVE.search(text) and not english.COMPLETION.search(text)):
        return Outcome.MOVED
    if english.UNFINISHED.search(text):
        return None
    if english.COMPLETION.search(text):
        return Outcome.FINISHED
    return Outcome.HAPPENED


def _share_report(clauses: Sequence[Clause], reports: Sequence[Report | None], index: int) -> Report | None:
    """Return the report of a further name: "bought the crate and the lead", "jabs and insurance done"."""
    for step in (-1, 1):
        other, links = index, ""
        while 0 <= other + step < len(clauses) and reports[other] is None and clauses[other].is_name:
            links += clauses[max(other, other + step)].link
            other += step
        shared, clause = reports[other], clauses[index]
        if shared and english.JOINT.fullmatch(links) and english.AND.search(links) and (matter := _read_matter(clause)):
            is_verb_last = any(map(english.PAST.fullmatch, clauses[other].text.split()[1:][-2:]))
            if is_verb_last == (step == 1) and not clause.is_chore:
                start, end = min(clause.start, shared.start), max(clause.end, shared.end)
                return replace(shared, start=start, end=end, matters=[matter], is_reference=False)
    return None
