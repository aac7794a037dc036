"""Follow a person's to-dos and appointments through their messages.

A message changes the tasks only by becoming a source or a doubt of one, and is read only with the few messages before
it and the reply to it. So the sources and doubts of the tasks alone give the same tasks again.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from math import inf
from typing import Literal, NamedTuple
from weakref import WeakKeyDictionary

from engine.memory.tracking.readings import DoubtEntry, PlanEntry
from engine.memory.tracking.tasks.detection import detect_mentions
from engine.memory.tracking.tasks.due import Due, find_next, remove_end
from engine.memory.tracking.tasks.echoes import find_echoes
from engine.memory.tracking.tasks.matching import Certainty, is_repetition, match_report
from engine.memory.tracking.tasks.matters import Matter, read_matter, stem
from engine.memory.tracking.tasks.mentions import PLAUSIBLE, Outcome, Plan, Report
from engine.memory.tracking.tasks.other_languages import find_local_mentions
from engine.memory.tracking.turns import PhraseModel, Source, Turn
from engine.model.state import ItemState
from engine.text.english import tasks as english
from engine.text.folding import fold
from engine.text.labels.labels import Act

Status = Literal["open", "done", "abandoned"]


@dataclass(frozen=True, slots=True)
class TrackedTask:
    """`sources` has the words that added it, and then those that repeated, moved, finished or abandoned it, in order.
    No two series begin at the same character of a message. `doubts` are later words that may have ended or moved it.

    `due_at` is in the speaker's time zone: the moment if one was named, otherwise the last second of the period.
    `recurrence` is a rule of RFC 5545. Each `occurrence` of such a series, from 0, begins with the same words."""

    title: str
    category: Literal["todo", "appointment"]
    status: Status
    due_at: datetime | None
    sources: Sequence[Source]
    doubts: Sequence[Source] = ()
    is_reminder: bool = False
    recurrence: str = ""
    occurrence: int = 0


class Ending(NamedTuple):
    """The end of a task of which no turn tells."""

    time: datetime
    status: Status


type Endings = Mapping[tuple[int, int, int], Ending]
"""By the `sequence` of the turn and the character at which a task begins, and its occurrence."""
type FindStored = Callable[[Source], ItemState | None]
"""It returns the first version of the first task that these very words have given."""

_MAX_CHARACTERS = 4_000
"""A longer message is a document."""
_MAX_STEPS_BACK = 4
"""Messages of either side between a task and an "it" that means it."""
_MIN_MARGIN = 0.1
"""By how much the best match of a report must lead."""
_DAYS_TO_REPORT = 3
"""For how long after an appointment "dentist done" means it."""
_mentions: WeakKeyDictionary[Turn, Sequence[Plan | Report]] = WeakKeyDictionary()


def may_concern_tasks(turn: Turn, model: PhraseModel) -> bool:
    """Return whether a message may add or change a task, by its stored labels and its words. `track_tasks` ignores the
    others."""
    return bool(_find_mentions(turn, model)) or any(find_echoes(turn))


def track_tasks(
    turns: Sequence[Turn], model: PhraseModel, endings: Endings | None = None, find_stored: FindStored = lambda _: None
) -> list[TrackedTask]:
    """Return the tasks in the order in which they were added. `turns` are one person's, in the order of time."""
    tasks = _TaskList(model)
    for turn in turns:
        tasks.end_before(turn.time, endings or {})
        for mention in _find_mentions(turn, model):
            if isinstance(mention, Plan):
                tasks.add(turn, _keep_stored_rule(mention, Source(turn, mention.start, mention.end), find_stored))
            elif isinstance(mention, PlanEntry):
                tasks.change(turn, mention)
            elif not (turn.is_undone_plea and mention.outcome is Outcome.ABANDONED):
                tasks.update(turn, mention)
        for echo, reply in () if turn.is_undone_plea else find_echoes(turn):
            tasks.confirm(turn, echo, reply)
    tasks.end_before(datetime.max.replace(tzinfo=UTC), endings or {})
    return [
        TrackedTask(
            each.plan.title, each.plan.category, each.status, each.due_at, (*each.sources,), each.doubts,
            each.plan.is_reminder, each.plan.due.rule, each.occurrence,
        )
        for each in tasks.entries
    ]  # fmt: skip


def _find_mentions(turn: Turn, model: PhraseModel) -> Sequence[Plan | Report | PlanEntry]:
    if turn not in _mentions:
        is_chat = turn.is_by_person and len(turn.text.text) <= _MAX_CHARACTERS
        if is_chat and model.is_multilingual and turn.language:
            _mentions[turn] = list(find_local_mentions(turn, turn.language, model))
        else:
            _mentions[turn] = detect_mentions(turn) if is_chat else ()
    if turn.reading.plans is None:
        return _mentions[turn]
    marked = {each.start: each for each in _mentions[turn] if isinstance(each, Plan)}
    entries = (each for each in turn.reading.plans if each.sort != "goal")
    return [each if each.changes else _create_plan(each, marked.get(each.start)) for each in entries]


def _create_plan(entry: PlanEntry, marked: Plan | None) -> Plan:
    """Return an entry as a plan, so that later messages can be matched with it. An entry can't say that it repeats or
    is a reminder, so the plan that is `marked` at the same words tells that."""
    if marked and marked.due.words:  # The entry would lose what no rule expresses.
        return marked
    verb = stem(fold(entry.title).partition(" ")[0]) if entry.sort == "todo" else ""
    verb = verb if read_matter(entry.title, [verb]) else ""
    category: Literal["todo", "appointment"] = "todo" if entry.sort == "todo" else "appointment"
    due = marked.due if marked and marked.due.rule else Due(entry.day, entry.clock)
    is_reminder = marked is not None and marked.is_reminder
    return Plan(category, entry.start, entry.end, entry.title, verb, read_matter(entry.title, [verb]), due, is_reminder)


def _keep_stored_rule(plan: Plan, source: Source, find_stored: FindStored) -> Plan:
    """Return a plan with the rule of its stored task, if its own repetition isn't understood.

    A stored rule may have been read from only a part of the words. Without it, the open occurrence would be
    withdrawn, and the reminders would stop without a notice."""
    if plan.due.rule or not plan.due.words or (task := find_stored(source)) is None:
        return plan
    rule, due_at, title, category = map(task.properties.get, ("recurrence", "due_at", "title", "category"))
    # A task that has had the words from the start has its rule from a later message.
    if not (isinstance(rule, str) and isinstance(due_at, datetime)) or plan.due.words in str(title):
        return plan
    due_at = due_at.astimezone(source.turn.time.tzinfo)
    due = Due(due_at.date(), due_at.time(), rule=rule)
    return replace(plan, due=due, category="appointment" if category == "appointment" else "todo")


@dataclass(eq=False, slots=True)
class _Entry:
    plan: Plan
    due_at: datetime | None
    sources: list[Source]
    status: Status = "open"
    doubts: tuple[Source, ...] = ()
    """Only the one with the most `evidence`."""
    evidence: float = 0
    occurrence: int = 0
    follows: datetime | None = None
    """When the occurrence before it was finished."""

    def cite(self, source: Source) -> None:
        """Add a source. It tells how things stand, so earlier doubts are settled."""
        self.sources.append(source)
        self.doubts, self.evidence = (), 0

    def doubt(self, source: Source, evidence: float) -> None:
        if evidence >= self.evidence and self.sources[-1].turn is not source.turn:
            self.doubts, self.evidence = (source,), evidence

    def count_days_left(self, turn: Turn) -> int:
        """Return the days until an appointment, and 0 for a to-do, which stays current when it is overdue."""
        is_dated = self.plan.category == "appointment" and not self.plan.due.rule
        return (self.due_at.date() - turn.time.date()).days if is_dated and self.due_at else 0

    def can_change(self, turn: Turn, report: Report) -> bool:
        if self.status != "open":  # "The dentist cancelled. Now it's the 7th."
            return report.outcome is Outcome.MOVED and self.status == "abandoned" and self.sources[-1].turn is turn
        if report.outcome in (Outcome.MOVED, Outcome.ABANDONED):
            return self.count_days_left(turn) >= -1
        if report.outcome is Outcome.HAPPENED and self.sources[0].turn is turn:
            return False
        if self.follows and self.due_at and self.follows.date() == turn.time.date() < self.due_at.date():
            return False  # It is the same report again.
        is_told = self.plan.category == "todo" or report.outcome is Outcome.FINISHED or report.probability >= PLAUSIBLE
        return is_told and -_DAYS_TO_REPORT <= self.count_days_left(turn) <= 0


type _Matches = tuple[Certainty, Mapping[_Entry, float]]
"""The tasks that a report may be about, each with the evidence for it."""


@dataclass(slots=True)
class _TaskList:
    model: PhraseModel
    entries: list[_Entry] = field(default_factory=list)

    def add(self, turn: Turn, plan: Plan) -> None:
        """Add a task, or a source to the open one that the plan repeats."""
        source, due_at = Source(turn, plan.start, plan.end), plan.due.resolve(turn.time)
        if any(each.sources[0].turn is turn and each.sources[0].start == plan.start for each in self.entries):
            return
        for entry in reversed(self.entries):
            if entry.status != "open" or entry.count_days_left(turn) < 0:
                continue
            last = entry.sources[-1]
            if last.turn is turn and turn.reading.plans:
                continue  # A model has told them apart.
            if plan.category == "appointment" and last.turn is turn and last.start < plan.end and plan.start < last.end:
                return  # These words have moved it.
            if entry.plan.category != plan.category or not is_repetition(entry.plan, plan, self.model):
                continue
            if entry.plan.due.rule and plan.due and remove_end(plan.due.rule) != remove_end(entry.plan.due.rule):
                continue
            if plan.category == "appointment" and due_at and entry.due_at and due_at.date() != entry.due_at.date():
                if entry.count_days_left(turn):
                    entry.doubt(source, inf)  # It is moved, or there are two.
                continue
            entry.due_at = due_at if plan.due.clock and not plan.due.day else plan.due.resolve(turn.time, entry.due_at)
            entry.plan = replace(
                entry.plan, due=plan.due or entry.plan.due, is_reminder=entry.plan.is_reminder or plan.is_reminder
            )
            entry.cite(source)
            return
        self.entries.append(_Entry(plan, due_at, [source]))

    def update(self, turn: Turn, report: Report) -> None:
        """Change the task that a report is certainly about, or else note it beside those that it may be about."""
        source = Source(turn, report.start, report.end)
        certainty, entries = self._find_entries(turn, report)
        if certainty is not Certainty.CERTAIN or len(entries) != 1:
            for entry, evidence in entries.items():
                entry.doubt(source, evidence)
            return
        (entry,) = entries
        if entry.sources[-1].turn is not turn or entry.sources[-1].end < source.end:
            entry.cite(source)
        if report.outcome is Outcome.MOVED:
            entry.status, entry.due_at = "open", report.due.resolve(turn.time, entry.due_at)
            entry.plan = replace(entry.plan, due=report.due) if report.due.rule else entry.plan
        else:  # What was to be cancelled is done when it is.
            is_abandoned = report.outcome is Outcome.ABANDONED and entry.plan.verb not in report.verbs
            self._end(entry, "abandoned" if is_abandoned else "done", turn.time)

    def confirm(self, turn: Turn, echo: Report, reply: Source) -> None:
        """End the to-do that the assistant says has ended. It is enough that both may mean it."""
        to_dos = [each for each in self.entries if each.plan.category == "todo"]
        candidates = [each for each in to_dos if each.can_change(turn, echo) or each.sources[-1].turn is turn]
        (matter,) = echo.matters
        certainty, matches = self._match(candidates, echo, matter)
        for entry, evidence in matches.items():
            if entry.sources[-1].turn is turn:
                continue
            own = [each for each in entry.doubts if each.turn is turn]
            source, shared = (
                own[0] if own else Source(turn, echo.start, echo.end),
                entry.plan.matter.terms & matter.terms,
            )
            is_ambiguous = len(matches) > 1 or (
                shared and sum(shared <= each.plan.matter.terms for each in candidates) > 1
            )
            if is_ambiguous or not (certainty is Certainty.CERTAIN or (own and echo.outcome is not Outcome.HAPPENED)):
                entry.doubt(source, evidence)
                continue
            entry.cite(reply)
            entry.cite(source)
            # "Off the list" is said of what is done too.
            is_done = any(turn.annotate(each)[Act.DONE] >= PLAUSIBLE for each in turn.text.sentences)
            self._end(entry, "abandoned" if echo.outcome is Outcome.ABANDONED and not is_done else "done", turn.time)

    def change(self, turn: Turn, change: PlanEntry) -> None:
        """Change the open task that an entry names."""
        for entry in self.entries:
            if entry.status == "open" and any(each.place == change.changes for each in entry.sources):
                if isinstance(change, DoubtEntry):
                    entry.doubt(Source(turn, change.start, change.end), 0)
                    return
                entry.cite(Source(turn, change.start, change.end))
                entry.due_at = Due(change.day, change.clock).resolve(turn.time, entry.due_at)
                self._end(entry, change.status, turn.time)
                return

    def end_before(self, time: datetime, endings: Endings) -> None:
        for entry in self.entries if endings else ():  # The next occurrence is appended, and may have ended too.
            ending = endings.get((entry.sources[0].turn.sequence, entry.sources[0].start, entry.occurrence))
            if ending and ending.time < time and entry.status == "open":
                self._end(entry, ending.status, ending.time)

    def _end(self, entry: _Entry, status: Status, time: datetime) -> None:
        """Give a task a status. If it repeats and is done, add its next occurrence."""
        entry.status, rule, zone = status, entry.plan.due.rule, entry.plan.due.zone
        if status == "done" and rule and entry.due_at and (due_at := find_next(rule, entry.due_at, time, zone)):
            follows = time.astimezone(due_at.tzinfo)
            self.entries.append(
                _Entry(entry.plan, due_at, entry.sources[:1], occurrence=entry.occurrence + 1, follows=follows)
            )

    def _find_entries(self, turn: Turn, report: Report) -> _Matches:
        candidates = [each for each in self.entries if each.can_change(turn, report)]
        ended = [each for each in self.entries if each.status != "open" and each.sources[-1].turn is turn]
        if report.is_reference and ended:
            return Certainty.CERTAIN, {each: 1 for each in ended if each in candidates}
        if report.is_reference and report.outcome is Outcome.ABANDONED and (report.due.day or report.due.clock):
            return Certainty.CERTAIN, {each: 1 for each in candidates if _is_due(each, report.due)}  # "My 5pm reminder"
        for matter in report.matters:
            if (matches := self._match(candidates, report, matter))[0]:
                return matches
        if not report.is_reference or (report.matters and report.outcome is not Outcome.MOVED):
            return Certainty.NONE, {}
        return self._resolve_reference(candidates, turn, report)

    def _match(self, candidates: Sequence[_Entry], report: Report, matter: Matter) -> _Matches:
        """Return the task that a report is about, or those between which it doesn't decide."""
        matches = {each: match_report(each.plan, report, matter, self.model) for each in candidates}
        best, score = max(matches.values(), default=(Certainty.NONE, 0))
        return best, {each: match[1] for each, match in matches.items() if best and match > (best, score - _MIN_MARGIN)}

    def _resolve_reference(self, candidates: Sequence[_Entry], turn: Turn, report: Report) -> _Matches:
        """Return the tasks that "it" may mean: those of the nearest message that names any matter."""
        for earlier in turn.iterate_earlier(_MAX_STEPS_BACK):
            if len(earlier.text.text) > _MAX_CHARACTERS:
                break
            if not (sentences := earlier.text.sentences):
                continue
            if not earlier.is_by_person:
                if not sentences[-1].is_question or report.outcome in (Outcome.MOVED, Outcome.ABANDONED):
                    continue
                question = english.ASKS_IF_DONE.split(fold(sentences[-1].text), 1)[1:]
                return self._match(candidates, report, read_matter("".join(question)))
            if cited := [each for each in candidates if any(source.turn.id == earlier.id for source in each.sources)]:
                fitting = [each for each in cited if each.plan.verb in report.verbs]
                is_sure = not report.is_uncertain and (fitting or report.outcome is not Outcome.HAPPENED)
                return (Certainty.CERTAIN, dict.fromkeys(fitting or cited, 1)) if is_sure else (Certainty.NONE, {})
            if matter := read_matter(sentences[-1].sincere_words):
                return self._match(candidates, report, matter)
        return Certainty.NONE, {}


def _is_due(entry: _Entry, due: Due) -> bool:
    at = entry.due_at
    return at is not None and entry.plan.is_reminder and due.day in (None, at.date()) and due.clock in (None, at.time())
