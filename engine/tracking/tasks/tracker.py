"""Follow a person's to-dos and appointments through their messages.

A message changes the tasks only by becoming a source or a doubt of one, and is read only with the few messages before it
in its conversation. So the sources and doubts of the tasks alone give the same tasks again.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import Literal
from weakref import WeakKeyDictionary

from engine.text.annotated_text import AnnotatedSentence
from engine.text.english import tasks as english
from engine.text.labels.labels import MIN_PROBABILITY, Act
from engine.tracking.tasks.clauses import find_terms, lower
from engine.tracking.tasks.matching import Certainty, is_repetition, match_report
from engine.tracking.tasks.plans import PLAUSIBLE, Plan, read_plans
from engine.tracking.tasks.reports import Outcome, Report, read_reports
from engine.tracking.tasks.task import TrackedTask
from engine.tracking.turns import PhraseModel, Source, Turn

_MAX_CHARACTERS = 4_000
"""A longer message is a document."""
_MAX_STEPS_BACK = 4
"""Messages of either side between a task and an "it" that means it."""
_MIN_MARGIN = 0.1
"""By how much the best match of a report must lead."""
_mentions: WeakKeyDictionary[Turn, Sequence[Plan | Report]] = WeakKeyDictionary()


def may_concern_tasks(turn: Turn, model: PhraseModel) -> bool:
    """Return whether a message may add or change a task, by its stored labels and its words. `track_tasks` ignores the
    others."""
    return any(_select_sentences(turn))


def track_tasks(turns: Sequence[Turn], model: PhraseModel) -> list[TrackedTask]:
    """Return the tasks of one person's turns, which are in the order of time, in the order in which they were added."""
    tasks = _TaskList(model)
    for turn in turns:
        if turn not in _mentions:
            _mentions[turn] = list(_read_mentions(turn))
        for mention in _mentions[turn]:
            if isinstance(mention, Plan):
                tasks.add(turn, mention)
            else:
                tasks.update(turn, mention)
    return [
        TrackedTask(
            each.plan.title, each.plan.category, each.status, each.due_at, tuple(each.sources), tuple(each.doubts)
        )
        for each in tasks.entries
    ]


def _select_sentences(turn: Turn) -> Iterator[AnnotatedSentence]:
    if not turn.is_by_person or len(turn.text.text) > _MAX_CHARACTERS:
        return
    is_listed = False
    for sentence in turn.text.sentences:
        labels, text = sentence.labels, lower(sentence.text)
        is_plausible = (
            is_listed or labels.find_max((Act.TO_DO, Act.APPOINTMENT)) >= PLAUSIBLE or labels[Act.DONE] >= PLAUSIBLE / 2
        )
        if (is_plausible or english.CUE.search(text)) and sentence.is_sincere:
            yield sentence
        is_listed = is_listed or english.LIST_HEAD.search(text[-60:]) is not None


def _read_mentions(turn: Turn) -> Iterator[Plan | Report]:
    for sentence in _select_sentences(turn):
        plans = read_plans(turn, sentence)
        to_dos = [each for each in plans if each.category == "todo"]
        reports = [
            report
            for report in read_reports(turn, sentence)
            if not any(each.start <= report.start and report.end <= each.end for each in to_dos)
        ]
        is_finished = any(each.outcome is Outcome.FINISHED for each in reports)
        for report in reports:  # "No need to call her any more, it's done."
            is_reason = is_finished and report.outcome is Outcome.ABANDONED and len(reports) <= 3
            is_reason = is_reason and any(each.outcome is Outcome.FINISHED and not each.terms for each in reports)
            yield replace(report, outcome=Outcome.FINISHED) if is_reason else report
        yield from plans


@dataclass(eq=False, slots=True)
class _Entry:
    plan: Plan
    due_at: datetime | None
    sources: list[Source]
    doubts: list[Source] = field(default_factory=list)
    status: Literal["open", "done", "abandoned"] = "open"

    def is_past(self, turn: Turn) -> bool:
        """Return whether it is an appointment whose day is over."""
        return self.plan.category == "appointment" and self.due_at is not None and self.due_at.date() < turn.time.date()

    def cite(self, source: Source) -> None:
        last = self.sources[-1]
        if last.turn is not source.turn or last.end <= source.start:
            self.sources.append(source)


@dataclass(slots=True)
class _TaskList:
    model: PhraseModel
    entries: list[_Entry] = field(default_factory=list)

    def add(self, turn: Turn, plan: Plan) -> None:
        source, due_at = Source(turn, plan.start, plan.end), plan.due.resolve(turn.time)
        for entry in reversed(self.entries):
            last = entry.sources[-1]
            is_in_same_words = last.turn is turn and last.start < plan.end and plan.start < last.end
            if is_in_same_words and (entry.sources[0].turn is turn and entry.sources[0].start == plan.start):
                return
            if entry.status != "open" or entry.is_past(turn):
                continue
            if is_in_same_words and entry.sources[0].turn is not turn and plan.category == "appointment":
                return  # The words have moved it.
            if entry.plan.category != plan.category or not is_repetition(entry.plan, plan, self.model):
                continue
            is_other_day = due_at and entry.due_at and due_at.date() != entry.due_at.date()
            if plan.category == "appointment" and is_other_day:
                entry.doubts.append(source)
                continue
            entry.due_at = plan.due.resolve(turn.time, entry.due_at)
            entry.cite(source)
            return
        self.entries.append(_Entry(plan, due_at, [source]))

    def update(self, turn: Turn, report: Report) -> None:
        source = Source(turn, report.start, report.end)
        candidates = [each for each in self.entries if each.status == "open" and _can_change(each, turn, report)]
        if not candidates:
            return
        if set(report.terms) <= report.verbs:
            matches = self._match_reference(candidates, turn, report)
        else:
            matches = self._match(candidates, report)
        if len(matches) == 1 and matches[0][1] is Certainty.CERTAIN:
            entry = matches[0][0]
            entry.cite(source)
            if report.outcome is Outcome.MOVED:
                entry.due_at = report.due.resolve(turn.time, entry.due_at)
            elif report.outcome is Outcome.ABANDONED and entry.plan.verb not in report.verbs:
                entry.status = "abandoned"
            else:
                entry.status = "done"
            return
        for entry, _ in matches:
            if all(each.turn is not turn for each in (*entry.doubts[-1:], entry.sources[-1])):
                entry.doubts.append(source)

    def _match(self, candidates: Sequence[_Entry], report: Report) -> list[tuple[_Entry, Certainty]]:
        """Return the task that a report is about, or those between which it doesn't decide."""
        matches = [(each, *match_report(each.plan, report, self.model)) for each in candidates]
        best, best_score = max((certainty, score) for _, certainty, score in matches)
        return [
            (each, best)
            for each, certainty, score in matches
            if best and certainty is best and score > best_score - _MIN_MARGIN
        ]

    def _match_reference(
        self, candidates: Sequence[_Entry], turn: Turn, report: Report
    ) -> list[tuple[_Entry, Certainty]]:
        """Return the tasks that "it" may mean: those of the nearest words before it that name any matter."""
        for earlier, words in _read_backwards(turn, report.start):
            cited = [each for each in self.entries if any(source.turn.id == earlier.id for source in each.sources)]
            if earlier is not turn and cited:
                cited = [each for each in cited if each in candidates]
                fitting = [each for each in cited if each.plan.verb in report.verbs]
                is_told = bool(fitting) or report.outcome is not Outcome.HAPPENED
                return [(each, Certainty.CERTAIN) for each in fitting or cited if is_told]
            if earlier is turn and any(
                each.sources[-1].turn is turn
                and each.sources[-1].end >= report.start - len(words) - 6
                and len(each.sources) > 1
                for each in cited
            ):
                return []
            if terms := find_terms(words):
                matches = self._match(candidates, replace(report, terms=terms, text=words))
                if matches or earlier.is_by_person and earlier is not turn:
                    return [each for each in matches if each[1] is Certainty.CERTAIN]
        return []


def _can_change(entry: _Entry, turn: Turn, report: Report) -> bool:
    if entry.sources[0].turn is turn and report.outcome is Outcome.HAPPENED:
        return False
    if entry.plan.category == "todo" or entry.due_at is None:
        return True
    days_left = (entry.due_at.date() - turn.time.date()).days
    if report.outcome in (Outcome.FINISHED, Outcome.HAPPENED):
        return -3 <= days_left <= 0 and (report.outcome is Outcome.FINISHED or report.probability >= PLAUSIBLE)
    return days_left >= -1


def _read_backwards(turn: Turn, start: int) -> Iterator[tuple[Turn, str]]:
    """Iterate over the clauses before a character, then over the last messages of the person, and the questions of the
    assistant."""
    for clause in reversed(english.SEPARATOR.split(lower(turn.text.sincere_words[:start]))[-4:]):
        yield turn, clause
    earlier = turn.previous
    for _ in range(_MAX_STEPS_BACK):
        if earlier is None:
            return
        if len(earlier.text.text) <= _MAX_CHARACTERS and (sentences := earlier.text.sentences):
            is_asked = english.ASKS_IF_DONE.search(lower(sentences[-1].text))
            yield earlier, sentences[-1].sincere_words if earlier.is_by_person or is_asked else ""
        earlier = earlier.previous
