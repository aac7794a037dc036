"""A batch of events that become memories, and what the steps of consolidation share."""

from collections import Counter
from collections.abc import Mapping, Sequence, Set
from contextlib import AbstractContextManager
from dataclasses import dataclass, field

from engine.database.read.read_options import ANY_TIME
from engine.database.read.read_view import ReadView
from engine.database.tenant_interface import TenantInterface
from engine.database.write.decide.dependents import WITHDRAWN_CODE
from engine.embedding.contract import Embedder
from engine.embedding.recent_results import RecentResults
from engine.memory.lifecycle.state import ConsolidationState
from engine.memory.llm.findings import Findings
from engine.model.commands import Command, Embedding, FoldState, Propose, Remember, RememberFact, StateInput
from engine.model.principal import CONSOLIDATION_ID, Principal
from engine.model.references import ItemReference
from engine.model.state import ItemState, RelationState
from engine.runtime.refusals import unwrap
from engine.text.annotated_text import AnnotatedText
from engine.text.annotation import Annotation
from engine.text.entity_patterns import EntityMention
from engine.text.fact_extractor import ExtractedFact, FactExtractor, ModelUsage
from engine.text.gazetteer import EntityRef
from engine.text.names.features import Dictionary
from engine.text.noise_filter import Noise
from engine.text.passages import Span
from memql.errors import Reason, Refusal
from memql.text.cleaning import CleanText

WORKER = Principal(CONSOLIDATION_ID, admin=True)
"""The principal of everything that consolidation writes."""
GONE_SOURCE_CODES = ("ERASED", WITHDRAWN_CODE)
"""Refusals of what was derived from an event that was erased, forgotten or corrected meanwhile. They are no errors."""


@dataclass(frozen=True, slots=True)
class SimilarMemory:
    """An earlier memory that is similar: by its id, or by its key if it is made in the same batch."""

    weight: float
    id: str | None = None
    key: str | None = None

    @property
    def reference(self) -> ItemReference:
        return ItemReference(id=self.id) if self.id else ItemReference(key=self.key, kind="Memory")


@dataclass(frozen=True, slots=True)
class PendingEvent:
    """An event that gets a memory. `without_links`: its links were refused before, so its memory gets none."""

    event: ItemState
    embedding: Embedding | None = None
    similar: Sequence[SimilarMemory] = ()
    without_links: bool = False


@dataclass(frozen=True, slots=True)
class EventPlan:
    """The commands for one event. `memory` is None if it has one already. `names` are the author and the mentioned
    entities, by their names as written."""

    event: ItemState
    entities: tuple[Command, ...]
    memory: Remember | None
    names: Mapping[str, EntityRef]
    facts: tuple[RememberFact, ...] = ()
    proposals: tuple[Propose, ...] = ()
    """Those of a language model's doubtful facts. They aren't among the `commands`."""

    @property
    def commands(self) -> tuple[Command, ...]:
        """The commands in the order of writing. The memory is last: if it exists, everything else does."""
        return (*self.entities, *self.facts, *((self.memory,) if self.memory else ()))


@dataclass(frozen=True, slots=True)
class RecordedFact:
    """What a fact says that was derived from an event before."""

    predicate: str
    qualifier: str
    is_negated: bool
    object_words: frozenset[str]


@dataclass(slots=True)
class Batch:
    """The next unprocessed events, in the order of their recording. The steps add the rest."""

    events: Sequence[ItemState]
    pending: Sequence[PendingEvent] = ()
    """The events that get a memory."""
    remembered: Set[str] = frozenset()
    """The ids of events that have one already."""
    committed_ids: Set[str] = frozenset()
    """The ids of events whose memory, entities and facts an interrupted batch has already committed."""
    flags: dict[str, Noise] = field(default_factory=dict)
    """Why an event gets no memory, by its id."""
    texts: Sequence[CleanText] = ()
    """The texts of the events, held so that each is cleaned only once."""
    recent_results: RecentResults | None = None
    annotations: dict[str, Annotation] = field(default_factory=dict)
    """Those of people's messages that the reader has read, by the ids of the events."""
    unannotated: Set[str] = frozenset()
    """The ids of the events that became memories without the reader, and are read now."""
    applies_labels: bool = False
    """Whether the settings have changed since the events were consolidated."""
    ignored: Mapping[str, Sequence[Span]] = field(default_factory=dict)
    """The characters of the clean texts from which nothing is derived, by the ids of the events that have any."""
    fiction: Set[int] = frozenset()
    """The roots of the streams that are marked as fiction."""
    messages: dict[str, AnnotatedText] = field(default_factory=dict)
    """Those of the events that have or get a memory, each with the annotation by which something is derived from it."""
    mentions: Mapping[str, Sequence[EntityMention]] = field(default_factory=dict)
    """This and the next two are by the ids of events."""
    facts: Mapping[str, Sequence[ExtractedFact]] = field(default_factory=dict)
    recorded_facts: Mapping[str, Sequence[RecordedFact]] = field(default_factory=dict)
    findings: Findings = field(default_factory=Findings)
    """What a language model has found beside the facts."""
    sent_texts: dict[str, str] = field(default_factory=dict)
    """What it got of each event that it has read, with spaces for the rest."""
    model_annotations: dict[str, Annotation] = field(default_factory=dict)
    """Those that take the place of `annotations` once the facts are written."""
    replaced_links: Sequence[RelationState] = ()
    """The sources that earlier facts and proposals lose by them."""
    own_names: Mapping[str, Sequence[str]] = field(default_factory=dict)
    """The names under which each owner has spoken, the latest first."""
    plans: Sequence[EventPlan] = ()
    fact_counts: Counter[str] = field(default_factory=Counter)
    """The number of facts that were derived from an event, by its id."""
    rejections: Counter[str] = field(default_factory=Counter)
    """The number of facts that were left out, by their reason in `REJECTION_REASONS`."""
    claim_count: int = 0
    usage: ModelUsage = field(default_factory=ModelUsage)
    tracking_progress: tuple[StateInput, ...] = ()

    @property
    def events_with_memories(self) -> list[ItemState]:
        """The events that get a memory or have one."""
        pending = {each.event.id for each in self.pending}
        return [event for event in self.events if event.id in pending or event.id in self.remembered]


@dataclass(frozen=True, slots=True)
class StepContext:
    """What a step reads from and writes to, besides its batch."""

    tenant: TenantInterface
    embedder: Embedder | None
    extractor: FactExtractor
    state: ConsolidationState

    @property
    def dictionary(self) -> Dictionary | None:
        return self.tenant.parser.is_common_word if self.tenant.parser else None

    def read_view(self) -> AbstractContextManager[ReadView]:
        """Return the view from which the steps derive: of all owners and all valid times."""
        return self.tenant.read_view(WORKER, ANY_TIME)


def is_temporary(refusal: Refusal) -> bool:
    """Return whether a later attempt may succeed: a store or the embedder is unavailable, or a queue is full."""
    is_embedder_problem = refusal.problems[0].code.startswith("EMBEDDER_") and refusal.reason is not Reason.INVALID
    return refusal.is_temporary or refusal.reason is Reason.UNAVAILABLE or is_embedder_problem


def write_state(tenant: TenantInterface, updates: Sequence[StateInput]) -> None:
    """Record state values, in as many commands as the limit needs."""
    size = tenant.limits.state_per_command
    for start in range(0, len(updates), size):
        unwrap(tenant.write_sync(FoldState(items=tuple(updates[start : start + size])), WORKER))
