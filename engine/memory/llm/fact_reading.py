"""Read events for facts, call by call, and decide what follows a failure.

If a call fails because of its texts, they are read in halves, so that one event never costs the facts of others. Only
what fails alone is skipped.
"""

import math
from collections import deque
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace

from engine.memory.llm.background import Background
from engine.memory.llm.evidence import Evidence
from engine.memory.llm.excerpts import Excerpt, find_context, split_excerpt
from engine.memory.llm.fact_prompt import create_prompt
from engine.memory.llm.fact_reply import FactsReply
from engine.memory.llm.findings import Findings, ModelExtraction, ModelFact
from engine.memory.llm.language_model import Prompt
from engine.memory.llm.reply_reader import ReplyReader
from engine.memory.llm.usage import UsageBudget
from engine.model.state import ItemState
from engine.openai_api.failure import Failure
from engine.text.fact_extractor import Extraction, ModelUsage
from memql.catalog.predicates import Predicate
from memql.errors import Problem, Refusal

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
