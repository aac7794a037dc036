"""Find facts in events with a language model."""

import threading
from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from copy import copy
from dataclasses import replace
from hashlib import sha256

import structlog
from cachetools import TTLCache

from engine.memory.llm.background import Background
from engine.memory.llm.excerpts import Excerpt, group_excerpts
from engine.memory.llm.fact_prompt import PROMPT_VERSION
from engine.memory.llm.fact_reading import STALL_CODES, CallResult, FactReading
from engine.memory.llm.fact_reply import FactsReply
from engine.memory.llm.insight_writer import InsightWriter
from engine.memory.llm.language_model import LanguageModel, Prompt
from engine.memory.llm.reply_facts import REJECTED_FACT_CODES
from engine.memory.llm.usage import RunBudget, UsageBudget
from engine.model.state import ItemState
from engine.openai_api.failure import Failure
from engine.runtime.clock import Clock
from engine.text.fact_conversion import create_event
from engine.text.fact_extractor import NO_MESSAGES, Extraction, FactExtractor, Messages
from memql.catalog.predicates import PREDICATES, Predicate
from memql.errors import Refusal

log = structlog.get_logger(__name__)

_CACHED_RESULTS, _CACHE_SECONDS = 1_000, 600
"""Consolidation tries again within a minute."""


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

    def limit_calls(self, max_calls: int) -> "ModelFactExtractor":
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

    def with_background(self, background: Background) -> "ModelFactExtractor":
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
