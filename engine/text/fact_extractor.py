"""The interface of what finds facts in events: rules, the parser or a language model."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Protocol

from engine.model.commands import EndedFact
from engine.model.state import ItemState
from engine.text.annotated_text import AnnotatedText
from memql.catalog.predicates import PREDICATES, Exclusivity, Predicate
from memql.errors import Problem, Refusal

CONTEXT_EVENTS = 8
"""Events before the first new one of a stream that an extractor receives with it."""

Messages = Mapping[str, AnnotatedText]
"""The texts of events with what is known of them, by the ids of the events."""
NO_MESSAGES: Messages = {}


@dataclass(frozen=True, slots=True)
class EntityDescription:
    """An entity as a text names it, such as "Porto", "Ada's sister" or "billing service". `relation` says whose
    relative or friend a person is: "Ada's big sister"."""

    name: str
    category: str | None = None
    relation: str | None = None
    is_certain: bool = field(default=False, compare=False)
    """Whether its category replaces one that was guessed from the name."""


@dataclass(frozen=True, slots=True)
class ExtractedFact:
    """A fact, and the sentence that tells it: the characters from `start` to `end` of the event `event`, by its id.

    `subject` is the name of an entity. `object` is a name too if `names_entity`, otherwise a text. Times are in
    microseconds since 1970; None means that the text doesn't say. `ends` are facts about the subject that were true
    until this one; see `EndedFact`.

    The subject and `object_entity` are created if they don't exist; an object that only `names_entity` is not. A
    predicate that the catalog lacks needs a `category`. `asserted_at` is the time about which the sentence speaks, if
    not its own: "I moved to Rome in 2019" doesn't say where somebody lives today.
    """

    event: str
    start: int
    end: int
    subject: str
    predicate: str
    object: str = ""
    names_entity: bool = False
    qualifier: str | None = None
    negated: bool = False
    text: str | None = None
    confidence: float = 1.0
    valid_from: int | None = None
    valid_to: int | None = None
    happened_from: int | None = None
    happened_to: int | None = None
    ends: tuple[EndedFact, ...] = ()
    category: str | None = None
    tense: str | None = None
    asserted_at: int | None = None
    exclusivity: Exclusivity | None = None
    subject_entity: EntityDescription | None = None
    object_entity: EntityDescription | None = None
    is_pinned: bool = False
    is_unpinned: bool = False
    """Whether a person has unpinned its sentence, which overrides `is_pinned`."""


@dataclass(frozen=True, slots=True)
class ModelUsage:
    """What calls of a language model have cost."""

    calls: int = 0
    input_tokens: int = 0
    output_tokens: int = 0

    def __add__(self, other: ModelUsage) -> ModelUsage:
        return ModelUsage(
            self.calls + other.calls,
            self.input_tokens + other.input_tokens,
            self.output_tokens + other.output_tokens,
        )


@dataclass(frozen=True, slots=True)
class Extraction:
    """The facts of some events. `rejections` says which other results of a model are invalid: nothing is written from
    them, and the same events would hardly lead to better ones."""

    facts: tuple[ExtractedFact, ...] = ()
    usage: ModelUsage = field(default_factory=ModelUsage)
    rejections: tuple[Problem, ...] = ()


class FactExtractor(Protocol):
    """Finds the facts that a part of a stream tells."""

    is_slow: bool
    """Whether it may take seconds or be unavailable. Facts are then found after the memories."""

    @property
    def method(self) -> str:
        """The method and its version, such as `rules 1`. It is recorded with the run of consolidation."""
        ...

    def extract(
        self,
        events: Sequence[ItemState],
        new_events: Collection[str],
        names: Collection[str],
        predicates: Mapping[str, Predicate] = PREDICATES,
        messages: Messages = NO_MESSAGES,
    ) -> Extraction | Refusal:
        """Return the facts in the events with the ids `new_events`. The others are the ones before them, in the order
        of the stream, and tell what "she" or "there" means. `names` are the entities that the new events name,
        and `predicates` those of the tenant. An event that `messages` lacks is analysed without the reader.

        A refusal means that the extractor is not available now; the events are then tried again.
        """
        ...

    def limit_calls(self, max_calls: int) -> FactExtractor:
        """Return this extractor for a run that may call a model at most this often. Further calls are refused."""
        ...
