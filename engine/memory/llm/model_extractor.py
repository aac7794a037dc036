"""Find facts in events with a language model, call by call, and decide what follows a failure.

If a call fails because of its texts, they are read in halves, so that one event never costs the facts of others. Only
what fails alone is skipped.
"""

import math
import threading
from collections import defaultdict, deque
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from copy import copy
from dataclasses import dataclass, field, replace
from hashlib import sha256

import structlog
from cachetools import TTLCache

from engine.memory.llm.background import Background
from engine.memory.llm.evidence import Evidence
from engine.memory.llm.excerpts import Excerpt, find_context, group_excerpts, split_excerpt
from engine.memory.llm.fact_prompt import PROMPT_VERSION, create_prompt
from engine.memory.llm.fact_reply import FactsReply
from engine.memory.llm.findings import Findings, ModelExtraction, ModelFact
from engine.memory.llm.insight_writer import InsightWriter
from engine.memory.llm.language_model import LanguageModel, Prompt
from engine.memory.llm.reply_facts import REJECTED_FACT_CODES
from engine.memory.llm.reply_reader import ReplyReader
from engine.memory.llm.usage import RunBudget, UsageBudget
from engine.model.state import ItemState
from engine.openai_api.failure import Failure
from engine.runtime.clock import Clock
from engine.text.fact_conversion import create_event
from engine.text.fact_extractor import NO_MESSAGES, Extraction, FactExtractor, Messages, ModelUsage
from memql.catalog.predicates import PREDICATES, Predicate
from memql.errors import Problem, Refusal

log = structlog.get_logger(__name__)

_CACHED_RESULTS, _CACHE_SECONDS = 1_000, 600
"""Consolidation tries again within a minute."""
MIN_SPLIT_CHARACTERS = 1_000
"""A text up to this length is not divided after a failure: its length is not the cause."""
_LENGTH_CODES = frozenset({"LLM_CUT", "LLM_LATE", "LLM_REFUSED"})
"""Failures that a shorter text may avoid."""
_REJECTION_CODES = frozenset({"LLM_FLAGGED", "LLM_REFUSED"})
"""Failures that any text of a prompt may cause, also one that is only its context."""
STALL_CODES = frozenset({"LLM_LATE", "LLM_ANSWER"})
"""Failures without a reply. A probe is so short that an overloaded model may answer it, and no real text."""


@dataclass(frozen=True, slots=True)
class CallResult:
    """What a prompt led to, and what all attempts have cost."""

    reply: FactsReply | Failure
    usage: ModelUsage
    stalled_at: int | None = None
    """If there was no reply to a text that can't be divided: the model's `reply_count` when that first happened."""
    has_later_replies: bool = False
    """Whether the model has replied to other texts between then and the last attempt."""

    @property
    def is_final(self) -> bool:
        """Whether another attempt would hardly lead to another result."""
        return isinstance(self.reply, FactsReply) or (self.reply.is_text_fault and self.stalled_at is None)


class ModelFactExtractor:
    """Implements `FactExtractor` with a language model. Safe to use from any thread.

    If consolidation can't continue, it reads the same events again later. The results are therefore cached for some
    minutes, with what they have cost, so that no call is repeated.
    """

    is_slow = True

    def __init__(
        self, model: LanguageModel, clock: Clock, instructions: str = "", fallback: FactExtractor | None = None
    ) -> None:
        """`fallback` reads the events on which the model fails."""
        self.fallback = fallback
        self.method = f"{model.name}, prompt {PROMPT_VERSION}"
        self.model = model
        self.insight_writer = InsightWriter(model, clock)
        self._background = Background([instructions] if instructions.strip() else ())
        self._budget: UsageBudget = model.daily_budget
        self._lock = threading.Lock()
        self._results: TTLCache[bytes, CallResult] = TTLCache(_CACHED_RESULTS, _CACHE_SECONDS, clock.monotonic)

    def close(self) -> None:
        """Abandon all calls, so that a server that stops doesn't wait for them, and refuse further ones."""
        self.model.close()

    def limit_calls(self, max_calls: int) -> ModelFactExtractor:
        """Return this extractor, with the same model and cache, for a run that may call it at most this often."""
        limited_extractor = copy(self)
        limited_extractor._budget = RunBudget(max_calls, self._budget)
        return limited_extractor

    def create_budget(self) -> UsageBudget:
        """Return the budget of one segment. It counts in that of the run and of the day."""
        return self.model.create_budget(self._budget)

    def reads_all(self, background: Background) -> bool:
        """Return whether every message is sent whole. Only the model can tell what instructions or kinds ask for."""
        has_instructions = self._background.instructions or background.instructions
        return self.model.options.read_all or bool(has_instructions or background.kinds)

    def with_background(self, background: Background) -> ModelFactExtractor:
        """Return this extractor, with the same model, cache and limits, for events of which more is known. The
        instructions of `background` follow those that it has."""
        informed_extractor = copy(self)
        instructions = (*self._background.instructions, *background.instructions)
        informed_extractor._background = replace(background, instructions=instructions)
        return informed_extractor

    def extract(
        self,
        events: Sequence[ItemState],
        new_events: Collection[str],
        names: Collection[str],
        predicates: Mapping[str, Predicate] = PREDICATES,
        messages: Messages = NO_MESSAGES,
    ) -> Extraction | Refusal:
        """Return the facts in the new events, as `FactExtractor` describes. Long texts take several calls. `names`
        aren't sent: a fact names things as the events do."""
        extraction, failed_events = self._read(events, new_events, predicates)
        if isinstance(extraction, Refusal):
            return extraction
        for problem in dict.fromkeys(extraction.rejections):
            title = "part of a reply rejected" if problem.code in REJECTED_FACT_CODES else "event skipped for facts"
            log.warning(title, id=problem.place, problem=str(problem))
        failed_events -= {fact.event for fact in extraction.facts}
        if not (self.fallback and failed_events):
            return extraction
        substitute = self.fallback.extract(events, failed_events, names, predicates, messages)
        if isinstance(substitute, Refusal):
            return substitute
        return replace(extraction, facts=extraction.facts + substitute.facts)

    def extract_text(self, text: str, author: str, moment: int) -> Extraction | Refusal:
        """Return what the model alone finds in a text that isn't recorded, as if `author` said it at `moment`."""
        event = create_event(text, author, moment)
        return self._read([event], {event.id}, PREDICATES)[0]

    def _read(
        self, events: Sequence[ItemState], new_events: Collection[str], predicates: Mapping[str, Predicate]
    ) -> tuple[Extraction | Refusal, set[str]]:
        """Return what the model finds, and the ids of the events on which it has failed."""
        options = self.model.options
        reading = FactReading(
            self._complete,
            defaultdict(self.create_budget),
            events,
            self._background,
            predicates,
            options.context_characters,
        )
        groups = group_excerpts([event for event in events if event.id in new_events], options.request_characters)
        return reading.read(groups), reading.failed_events

    def _complete(self, prompt: Prompt[FactsReply], first: Excerpt, budget: UsageBudget) -> CallResult:
        """Return the result of a prompt about excerpts from `first` on, from the cache if there is one."""
        key = sha256(f"{first.event.id}\n{prompt.instructions}\n{prompt.data}".encode()).digest()
        with self._lock:
            result = self._results.get(key)
        if result is None or not result.is_final:
            earlier_usage = budget.usage
            reply = self.model.complete(prompt, budget)
            usage = budget.usage_since(earlier_usage)
            stalled_at, reply_count = result.stalled_at if result else None, self.model.reply_count
            result = CallResult(reply, result.usage + usage if result else usage)
            if isinstance(reply, Failure) and reply.problem.code in STALL_CODES and not prompt.can_be_split:
                stalled_at = reply_count if stalled_at is None else stalled_at
                result = replace(result, stalled_at=stalled_at, has_later_replies=reply_count > stalled_at)
        with self._lock:
            self._results[key] = result
        return result


@dataclass(slots=True)
class FactReading:
    """The calls of one extraction, and their results. A segment is named by its first and its last event."""

    complete: Callable[[Prompt[FactsReply], Excerpt, UsageBudget], CallResult]
    segment_budgets: Mapping[tuple[str, str], UsageBudget]
    events: Sequence[ItemState]
    background: Background
    predicates: Mapping[str, Predicate]
    context_characters: int
    failed_events: set[str] = field(default_factory=set)
    """The ids of events that were skipped, or have no fact or verdict from a reply that is silent on them or faulty."""
    _findings: Findings = field(default_factory=Findings)
    _facts: list[ModelFact] = field(default_factory=list)
    _rejections: list[Problem] = field(default_factory=list)
    _usage: dict[tuple[str, int, str], ModelUsage] = field(default_factory=dict)
    _has_reply: bool = False

    def read(self, groups: Iterable[Sequence[Excerpt]]) -> Extraction | Refusal:
        """Return the facts in all groups, or a refusal if the events have to wait for the model."""
        queue = deque(groups)
        stalled: list[tuple[Sequence[Excerpt], Failure]] = []
        slow_characters = math.inf
        while queue:
            group = queue.popleft()
            # After a timeout, groups that are nearly as long would only take the time of another one.
            is_slow = _count_characters(group) >= slow_characters and _can_split(group)
            failure = None if is_slow else self._read_group(group)
            if failure and not failure.is_text_fault:
                return failure.refusal
            if failure and failure.problem.code == "LLM_LATE" and _can_split(group):
                slow_characters = max(_count_characters(group) * 3 / 4, MIN_SPLIT_CHARACTERS)
            if is_slow or (failure and _should_split(group, failure)):
                queue.extendleft(reversed(_split_group(group)))
            elif failure and failure.problem.code in STALL_CODES:
                stalled.append((group, failure))
            elif failure:
                self._skip(group, failure)
        if refusal := self._retry_stalled(stalled):
            return refusal
        usage = sum(self._usage.values(), ModelUsage())
        return ModelExtraction(tuple(self._facts), usage, tuple(self._rejections), self._findings)

    def _retry_stalled(self, stalled: Sequence[tuple[Sequence[Excerpt], Failure]]) -> Refusal | None:
        """Read the groups again that got no reply. They are skipped only if the model replies to other events."""
        failures = []
        for group, _ in stalled:
            if failure := self._read_group(group):
                if not failure.is_text_fault:
                    return failure.refusal
                failures.append((group, failure))
        if failures and not self._has_reply:
            return stalled[0][1].refusal
        for group, failure in failures:
            self._skip(group, failure)
        return None

    def _read_group(self, group: Sequence[Excerpt]) -> Failure | None:
        """Add the facts in a group of excerpts, or return why that failed."""
        earlier = find_context(self.events, group, self.context_characters)
        background = self.background.with_results(self._facts, self._findings)
        reply = self._call(group, earlier, background)
        is_rejected = isinstance(reply, Failure) and reply.is_text_fault and reply.problem.code in _REJECTION_CODES
        if is_rejected and (earlier or background.has_texts):
            # A flagged message is in the context of those after it, and may be where a known fact comes from.
            earlier, background = (
                [],
                Background(background.instructions, background.kinds, tracks_plans=background.tracks_plans),
            )
            reply = self._call(group, earlier, background)
        if isinstance(reply, Failure):
            return reply
        self._has_reply = True
        reader = ReplyReader(Evidence(group, earlier, background), self.predicates)
        reader.read(reply)
        self._facts += reader.facts
        self._findings.extend(reader.findings)
        self._rejections += reader.problems
        findings = reader.findings
        read_events = {each.event for each in findings.passages} - findings.incomplete_events
        read_events |= {each.sources[0].id for each in findings.fact_verdicts if not each.doubt}
        self.failed_events |= {each.event.id for each in group} - read_events
        return None

    def _call(
        self, group: Sequence[Excerpt], earlier: Sequence[Excerpt], background: Background
    ) -> FactsReply | Failure:
        first = group[0]
        prompt = replace(create_prompt(self.predicates, group, earlier, background), can_be_split=_can_split(group))
        result = self.complete(prompt, first, self.segment_budgets[first.event.id, group[-1].event.id])
        self._usage[first.event.id, first.start, prompt.data] = result.usage  # It includes earlier attempts.
        self._has_reply |= result.has_later_replies
        return result.reply

    def _skip(self, group: Sequence[Excerpt], failure: Failure) -> None:
        (excerpt,) = group
        self.failed_events.add(excerpt.event.id)
        problem = replace(failure.problem, place=excerpt.event.id)
        if not any((each.code, each.place) == (problem.code, problem.place) for each in self._rejections):
            self._rejections.append(problem)


def _count_characters(group: Sequence[Excerpt]) -> int:
    return sum(len(excerpt.sent_text) for excerpt in group)


def _can_split(group: Sequence[Excerpt]) -> bool:
    return len(group) > 1 or _count_characters(group) > MIN_SPLIT_CHARACTERS


def _should_split(group: Sequence[Excerpt], failure: Failure) -> bool:
    return len(group) > 1 or (_can_split(group) and failure.problem.code in _LENGTH_CODES)


def _split_group(group: Sequence[Excerpt]) -> list[Sequence[Excerpt]]:
    if len(group) == 1:
        return [[part] for part in split_excerpt(group[0])]
    return [group[: len(group) // 2], group[len(group) // 2 :]]
