"""What a language model finds in events, after its reply was checked: passages, facts, verdicts and entries."""

from dataclasses import dataclass, field
from typing import Literal

from engine.memory.tracking.readings import AmountEntry, Place, PlanEntry
from engine.model.commands import Link, Time
from engine.text.annotation import Attribution
from engine.text.fact_extractor import ExtractedFact, Extraction

VerdictKind = Literal["same_as", "replaces", "ends"]


@dataclass(frozen=True, slots=True)
class Source:
    """An item from which a model's text has words. `span` are the quoted characters of an event, as recorded."""

    id: str
    span: tuple[int, int] | None = None

    def create_link(self, valid_from: Time | None = None) -> Link:
        """Return the link by which an item is forgotten and erased with this source, even if it has others."""
        span = {"start": self.span[0], "end": self.span[1]} if self.span else {}
        return Link(kind="DERIVED_FROM", target=self.id, valid_from=valid_from, properties=span | {"essential": True})


@dataclass(frozen=True, slots=True)
class ModelFact(ExtractedFact):
    """A fact that may need `other_sources` beside its sentence. With a `doubt`, it has failed a soft check.
    `labels` are its kind and subjects, and the `note` says when it matters."""

    other_sources: tuple[Source, ...] = ()
    doubt: str = ""
    labels: tuple[str, ...] = ()
    note: str = ""


@dataclass(frozen=True, slots=True)
class FactVerdict:
    """The fact `new` repeats or replaces `old`, or `old` ends. A recorded fact is given by its id. The first of the
    `sources` is the quotation. With a `doubt`, it has failed a soft check."""

    kind: VerdictKind
    old: str | ModelFact
    new: str | ModelFact | None
    reason: str
    sources: tuple[Source, ...]
    doubt: str = ""


@dataclass(frozen=True, slots=True)
class EntityVerdict:
    """The entity `new` is `old` under another name. Each is given by its id, or by its name if it wasn't known."""

    old: str
    new: str
    reason: str
    sources: tuple[Source, ...]
    doubt: str = ""


@dataclass(frozen=True, slots=True)
class Work:
    """A new goal or task, or new values for the one in `changes`. That and `goal` are ids of items or of their
    proposals, or were found before. `due_at` is in ISO 8601."""

    is_goal: bool
    title: str
    sources: tuple[Source, ...]
    sentence: str
    assignee: str | None = None
    due_at: str | None = None
    status: str | None = None
    goal: str | Work | None = None
    changes: str | Work | None = None


@dataclass(frozen=True, slots=True)
class Passage:
    """Characters of an event's clean text that the model has read. `source` is None for the speaker's own words."""

    event: str
    start: int
    end: int
    source: Attribution | None


@dataclass(frozen=True, slots=True)
class ForgetRequest:
    """The sentence that asks to forget other `sentences`, and those that tell some `facts` and tracked items."""

    source: Source
    sentences: tuple[Source, ...]
    facts: tuple[str, ...]
    places: tuple[Place, ...]


@dataclass(frozen=True, slots=True, eq=False)
class FoundAmount:
    """An entry with the amount that it corrects or refunds, which is tracked already or was found before."""

    entry: AmountEntry
    changes: Place | FoundAmount | None


@dataclass(frozen=True, slots=True, eq=False)
class FoundPlan:
    """An entry with the plan that it `changes`, which is tracked already or was found before."""

    entry: PlanEntry
    changes: Place | FoundPlan | None
    note: str = ""


@dataclass(frozen=True, slots=True)
class EventEntries:
    """The amounts and plans of an event. A part is None if the reply lacks it, or if all of it may be rejected."""

    event: str
    amounts: tuple[FoundAmount, ...] | None
    plans: tuple[FoundPlan, ...] | None


@dataclass(slots=True)
class Findings:
    """Everything but the facts that passed all checks."""

    doubtful_facts: list[ModelFact] = field(default_factory=list)
    fact_verdicts: list[FactVerdict] = field(default_factory=list)
    entity_verdicts: list[EntityVerdict] = field(default_factory=list)
    work: list[Work] = field(default_factory=list)
    passages: list[Passage] = field(default_factory=list)
    forget_requests: list[ForgetRequest] = field(default_factory=list)
    entries: list[EventEntries] = field(default_factory=list)
    incomplete_events: set[str] = field(default_factory=set)
    """The ids of the events of which a fact failed a check."""
    shown_facts: set[str] = field(default_factory=set)
    """The ids of the known facts that the model had before it."""

    def extend(self, other: Findings) -> None:
        self.doubtful_facts += other.doubtful_facts
        self.fact_verdicts += other.fact_verdicts
        self.entity_verdicts += other.entity_verdicts
        self.work += other.work
        self.passages += other.passages
        self.forget_requests += other.forget_requests
        self.incomplete_events |= other.incomplete_events
        self.shown_facts |= other.shown_facts
        self.entries += other.entries


@dataclass(frozen=True, slots=True)
class ModelExtraction(Extraction):
    """The doubtful facts of `findings` count among the `rejections` too."""

    findings: Findings = field(default_factory=Findings)
