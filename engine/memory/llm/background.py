"""What a language model is told beside the events, and the short ids by which its reply refers to it."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date

from engine.memory.llm.findings import Findings, FoundAmount, FoundPlan, ModelFact, Work
from engine.memory.tracking.readings import Place

ENTITY_TYPES = ("person", "animal", "group", "agent", "place", "organization", "work", "product", "event", "thing")
MAX_KNOWN_FACTS, MAX_KNOWN_ENTITIES, MAX_KNOWN_WORK = 60, 40, 20


@dataclass(frozen=True, slots=True)
class KnownFact:
    """A fact that new events may repeat or change: by its id, or as an earlier call about them has found it."""

    fact: str | ModelFact
    text: str
    predicate: str
    qualifier: str | None


@dataclass(frozen=True, slots=True)
class KnownEntity:
    id: str
    name: str
    category: str | None
    aliases: Sequence[str] = ()


@dataclass(frozen=True, slots=True)
class KnownWork:
    """A goal or task: by its id or that of its proposal, or as an earlier call has found it."""

    work: str | Work
    is_goal: bool
    title: str
    assignee: str | None
    due_at: str | None


@dataclass(frozen=True, slots=True)
class KnownPlan:
    """A to-do, appointment or goal that is tracked, or that an earlier call has found."""

    plan: Place | FoundPlan
    sort: str
    title: str
    day: date | None


@dataclass(frozen=True, slots=True)
class KnownAmount:
    """A recent amount that is tracked, or that an earlier call has found."""

    amount: Place | FoundAmount
    text: str


@dataclass(frozen=True, slots=True)
class Background:
    """`instructions` are those of administrators, and `kinds` the descriptions of the tenant's declared kinds, by their
    names. Everything that is known has the owner and domain of the events."""

    instructions: Sequence[str] = ()
    kinds: Mapping[str, str] = field(default_factory=dict)
    known_facts: Sequence[KnownFact] = ()
    known_entities: Sequence[KnownEntity] = ()
    known_work: Sequence[KnownWork] = ()
    known_plans: Sequence[KnownPlan] = ()
    known_amounts: Sequence[KnownAmount] = ()
    tracks_plans: bool = True
    """Whether the speaker's own plans become tracked items. Otherwise they are proposed, like those of others."""

    @property
    def entity_types(self) -> Mapping[str, str]:
        """The types that an entity may have, with their descriptions."""
        return dict.fromkeys(ENTITY_TYPES, "") | {name.lower(): text for name, text in self.kinds.items()}

    @property
    def has_texts(self) -> bool:
        return any((self.known_facts, self.known_entities, self.known_work, self.known_plans, self.known_amounts))

    @property
    def facts_by_id(self) -> Mapping[str, KnownFact]:
        return {f"k{number}": fact for number, fact in enumerate(self.known_facts, 1)}

    @property
    def entities_by_id(self) -> Mapping[str, KnownEntity]:
        return {f"e{number}": entity for number, entity in enumerate(self.known_entities, 1)}

    @property
    def work_by_id(self) -> Mapping[str, KnownWork]:
        return {f"w{number}": work for number, work in enumerate(self.known_work, 1)}

    @property
    def plans_by_id(self) -> Mapping[str, KnownPlan]:
        return {f"p{number}": plan for number, plan in enumerate(self.known_plans, 1)}

    @property
    def amounts_by_id(self) -> Mapping[str, KnownAmount]:
        return {f"a{number}": amount for number, amount in enumerate(self.known_amounts, 1)}

    def with_results(self, facts: Sequence[ModelFact], findings: Findings) -> Background:
        """Return this background with the last results of earlier calls, which aren't recorded yet."""
        new_facts = [KnownFact(each, each.text or each.object, each.predicate, each.qualifier) for each in facts]
        new_work = [
            KnownWork(each, each.is_goal, each.title, each.assignee, each.due_at)
            for each in findings.work
            if not each.changes
        ]
        plans = (plan for each in findings.entries for plan in each.plans or () if not plan.changes)
        new_plans = [KnownPlan(each, each.entry.sort, each.entry.title, each.entry.day) for each in plans]
        amounts = (amount for each in findings.entries for amount in each.amounts or () if not amount.changes)
        new_amounts = [KnownAmount(it, f"{it.entry.value} {it.entry.unit} {it.entry.purpose}") for it in amounts]
        return replace(
            self,
            known_amounts=(*self.known_amounts, *new_amounts[-MAX_KNOWN_WORK:]),
            known_facts=(*self.known_facts, *new_facts[-MAX_KNOWN_FACTS:]),
            known_work=(*self.known_work, *new_work[-MAX_KNOWN_WORK:]),
            known_plans=(*self.known_plans, *new_plans[-MAX_KNOWN_WORK:]),
        )
