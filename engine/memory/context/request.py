"""A request for a context, and what its words ask for."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from datetime import UTC, tzinfo
from functools import cached_property

from engine.database.projections.columns.version_columns import Mask
from engine.database.read.read_view import ReadView
from engine.database.search.passages import PassageQuery
from engine.database.search.question_parser import Question
from engine.embedding.recent_results import RecentResults
from engine.memory.context.call_scope import CallScope
from engine.memory.context.messages import find_terms
from engine.model.instruction_scope import RequestedScope
from engine.text.annotation import Annotation, Surroundings
from engine.text.english import cues
from engine.text.labels.classifier import find_classifier, load_word_classifier
from engine.text.labels.features import MAX_CHARACTERS
from engine.text.labels.labels import Ask, Labels
from memql.text.cleaning import clean_message

USUAL_TOKENS = 1_000
"""The budget for which the thresholds were chosen. A caller who gives more wants less certain lines too."""
_EDGE_CHARACTERS = 300
_MAX_FOLLOW_UP_TERMS = 3
"""Words with a meaning up to which a request with "it" or "and" depends on the turns before it."""
_TURNS, _TURN_CHARACTERS = 2, 200


@dataclass(frozen=True)
class Request:
    """`remarks` are lines with which the text ends. Without `min_relevance`, the defaults of a search apply."""

    text: str
    question: Question
    query: PassageQuery
    max_tokens: int
    min_relevance: float | None = None
    remarks: Sequence[str] = ()
    is_overview: bool = False
    """Whether nothing is asked, as at the start of a session. The context then has the latest decisions."""
    now: int | None = None
    """The present time in microseconds, if the caller has named it."""
    zone: tzinfo = UTC
    """Where the user's days begin."""
    scope: RequestedScope = field(default_factory=dict)
    unscoped_mask: Mask | None = None
    """With a `scope`, the items that pass the rest of the filter."""
    wants_nodes: bool = True
    """Whether typed nodes are described. Like the profile, they are outside of any filter."""
    wants_always: bool = True
    """Whether it gets what the application wants in every prompt. A tool's search without the profile doesn't."""
    read_alone: Callable[[str], Annotation | None] = lambda text: None
    """Returns what the reader makes of a text without its conversation."""
    recent_turns: Sequence[str] = ()
    filter_insights: Callable[[], Mask] | None = None
    """Returns the insights that pass the filter, also those that no search finds. None if the request names kinds."""
    calls: CallScope | None = None
    """None if it may quote no call of a tool."""

    @cached_property
    def terms(self) -> frozenset[str]:
        return find_terms(self.question.text)

    @cached_property
    def labels(self) -> Labels:
        """What it asks for, and the subjects on which its answer depends. A long request says that at its end."""
        text, vector = self.text[-MAX_CHARACTERS:], self.query.vector
        if vector is not None and (classifier := find_classifier(self.query.model)):
            return classifier.classify(text, vector)
        return load_word_classifier().classify(text)

    @property
    def excerpt(self) -> str:
        """Its start and its end. Between them is usually what was pasted."""
        text, size = self.text, _EDGE_CHARACTERS
        return text if len(text) <= 2 * size else f"{text[:size]}\n{text[-size:]}"

    @cached_property
    def annotation(self) -> Annotation | None:
        """The reader's labels for the excerpt; None without a reader, or if it isn't English. The reader knows more
        wordings than the classifier of `labels`, but takes 5 to 15 ms."""
        return self.read_alone(self.excerpt) if self.text.strip() else None

    def read_probability(self, *labels: str) -> float:
        """Return the highest probability that the reader gives one of these labels in any sentence."""
        sentences = self.annotation.sentences if self.annotation else ()
        return max((each.find_max(labels) for each in sentences), default=0)

    @property
    def asks_for_reply(self) -> bool:
        return self.question.asks_for_reply or Ask.REPLY in self.labels

    @property
    def asks_about_user(self) -> bool:
        return self.question.is_about_speakers or Ask.PROFILE in self.labels

    @cached_property
    def asks_for_several(self) -> bool:
        kinds = Ask.LIST, Ask.AMOUNT, Ask.TASKS, Ask.PROFILE
        return self.question.asks_for_several or bool(self.labels.select(kinds))


def read_request(view: ReadView, text: str) -> Annotation | None:
    """Return the annotation of a text without its conversation. Consolidation reuses it if the text opens one."""
    recent, owner = RecentResults(view.scope.columns), view.scope.principal.id
    annotation = recent.find_annotation(owner, text)
    if annotation is None and view.reader and (annotation := view.reader.read(text, Surroundings())):
        recent.add(owner, text, annotation)
    return annotation


def complete_request(text: str, recent_turns: Sequence[str]) -> str:
    """Return what to search for: a request such as "and for him?" with the last turns, any other alone."""
    term_count = len(find_terms(text)) if recent_turns else 0
    if not recent_turns or term_count > (_MAX_FOLLOW_UP_TERMS if cues.FOLLOW_UP.search(text.lower()) else 0):
        return text
    return " ".join([text, *(clean_message(turn).text[:_TURN_CHARACTERS] for turn in recent_turns[-_TURNS:])])
