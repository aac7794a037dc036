"""Read events for facts, call by call, and decide what follows a failure.

If a call fails because of its texts, they are read in halves, so that one event never costs the facts of others. Only
what fails alone is skipped. Every fact quotes the sentence that tells it. A fact whose sentence isn't in its event is
rejected, as is everything else that the prompt doesn't allow: nothing is written from it.
"""

import math
from collections import deque
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import UTC, date, datetime, time

from engine.llm.excerpts import Excerpt, find_earlier_excerpts, find_sentence, split_excerpt
from engine.llm.fact_prompt import FactReply, FactsReply, create_prompt
from engine.llm.language_model import Prompt
from engine.llm.usage import UsageBudget
from engine.model.local_time import local_time
from engine.model.state import ItemState
from engine.openai_api.failure import Failure
from engine.text.fact_extractor import ExtractedFact, Extraction, ModelUsage
from memql.catalog.predicates import Predicate
from memql.errors import Problem, Refusal
from memql.types.values import micros

MAX_NAME_CHARACTERS = 200
MIN_SPLIT_CHARACTERS = 1_000
"""A text up to this length is not divided after a failure: its length is not the cause."""
_LENGTH_CODES = frozenset({"LLM_CUT", "LLM_LATE", "LLM_REFUSED"})
"""Failures that a shorter text may avoid."""
_REJECTION_CODES = frozenset({"LLM_FLAGGED", "LLM_REFUSED"})
"""Failures that any text of a prompt may cause, also one that is only its context."""
STALL_CODES = frozenset({"LLM_LATE", "LLM_ANSWER"})
"""Failures without a reply. A probe is so short that an overloaded model may answer it, and no real text."""
_EXPLICIT, _IMPLIED = 0.9, 0.7
"""The confidence in a fact that a sentence states, and in one that follows from it."""
_MOMENTARY = frozenset({"event", "plan", "decision"})
"""Categories of facts that tell of something that happens, unlike those that are true for a while."""
_DAY = 86_400_000_000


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
    names: Collection[str]
    predicates: Mapping[str, Predicate]
    context_characters: int
    _facts: list[ExtractedFact] = field(default_factory=list)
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
        return Extraction(tuple(self._facts), sum(self._usage.values(), ModelUsage()), tuple(self._rejections))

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
        earlier = find_earlier_excerpts(self.events, group[0], self.context_characters)
        reply = self._call(group, earlier, self.names)
        if isinstance(reply, Failure) and reply.is_text_fault and reply.problem.code in _REJECTION_CODES:
            # A flagged message is in the context of those after it, and may be where a name comes from.
            own_text = " ".join(f"{each.event.properties.get('author')} {each.text}" for each in group).casefold()
            own_names = [name for name in self.names if name.casefold() in own_text]
            if earlier or len(own_names) < len(self.names):
                reply = self._call(group, (), own_names)
        if isinstance(reply, Failure):
            return reply
        self._has_reply = True
        outcomes = [_read_fact(fact, group, self.predicates) for fact in reply.facts]
        self._facts += [outcome for outcome in outcomes if isinstance(outcome, ExtractedFact)]
        self._rejections += [outcome for outcome in outcomes if isinstance(outcome, Problem)]
        return None

    def _call(
        self, group: Sequence[Excerpt], earlier: Sequence[Excerpt], names: Collection[str]
    ) -> FactsReply | Failure:
        first = group[0]
        prompt = replace(create_prompt(self.predicates, group, earlier, names), can_be_split=_can_split(group))
        result = self.complete(prompt, first, self.segment_budgets[first.event.id, group[-1].event.id])
        self._usage[first.event.id, first.start, prompt.data] = result.usage  # It includes earlier attempts.
        self._has_reply |= result.has_later_replies
        return result.reply

    def _skip(self, group: Sequence[Excerpt], failure: Failure) -> None:
        (excerpt,) = group
        problem = replace(failure.problem, place=excerpt.event.id)
        if not any((each.code, each.place) == (problem.code, problem.place) for each in self._rejections):
            self._rejections.append(problem)


def _count_characters(group: Sequence[Excerpt]) -> int:
    return sum(excerpt.end - excerpt.start for excerpt in group)


def _can_split(group: Sequence[Excerpt]) -> bool:
    return len(group) > 1 or _count_characters(group) > MIN_SPLIT_CHARACTERS


def _should_split(group: Sequence[Excerpt], failure: Failure) -> bool:
    return len(group) > 1 or (_can_split(group) and failure.problem.code in _LENGTH_CODES)


def _split_group(group: Sequence[Excerpt]) -> list[Sequence[Excerpt]]:
    if len(group) == 1:
        return [[part] for part in split_excerpt(group[0])]
    return [group[: len(group) // 2], group[len(group) // 2 :]]


def _read_fact(
    fact: FactReply, excerpts: Sequence[Excerpt], predicates: Mapping[str, Predicate]
) -> ExtractedFact | Problem:
    """Return a fact of a reply about these excerpts, or why it is invalid."""
    excerpt = excerpts[fact.event - 1] if 0 < fact.event <= len(excerpts) else None
    sentence = find_sentence(excerpt.text, fact.quote) if excerpt else None
    if excerpt is None or sentence is None:
        hint = "if this happens often, choose another `llm.model`"
        place = excerpt.event.id if excerpt else ""
        return Problem("LLM_CITATION", "a fact quotes a sentence that isn't in its event", place, hint)
    event, predicate = excerpt.event, predicates.get(fact.predicate)
    if predicate is None:
        return Problem("LLM_FACT", "a fact has a predicate that the catalog doesn't have", event.id)
    if not _is_name(fact.subject) or (fact.object_is_name and not _is_name(fact.object)):
        return Problem("LLM_FACT", "a fact is about something without a name, or with a very long one", event.id)
    result = ExtractedFact(
        event=event.id, start=excerpt.start + sentence[0], end=excerpt.start + sentence[1],
        subject=fact.subject.strip(), predicate=fact.predicate, object=fact.object.strip(),
        names_entity=fact.object_is_name, qualifier=fact.qualifier or None, negated=fact.negated,
        text=fact.text.strip() or None, confidence=_EXPLICIT if fact.is_explicit else _IMPLIED,
    )  # fmt: skip
    start = _midnight(fact.from_date, event) if fact.from_date else None
    # Some models write the last possible date for "until now".
    end = _midnight(fact.to_date, event) + _DAY if fact.to_date and fact.to_date != date.max else None
    if predicate.category in _MOMENTARY:
        if start is not None and end is None:
            end = start + _DAY
        # What will happen is known as soon as it is announced.
        valid_from = start if start is not None and start < event.valid_from else None
        result = replace(result, valid_from=valid_from, happened_from=start, happened_to=end)
    else:
        result = replace(result, valid_from=start, valid_to=end)
        start = event.valid_from if start is None else start
    if start is not None and end is not None and start >= end:
        return Problem("LLM_FACT", "a fact ends before it begins", event.id)
    return result


def _is_name(text: str) -> bool:
    return 0 < len(text.strip()) <= MAX_NAME_CHARACTERS


def _midnight(day: date, event: ItemState) -> int:
    """Return the start of a day for the speaker of an event; for the first day of the calendar, in UTC."""
    return micros(datetime.combine(day, time.min, UTC if day == date.min else local_time(event).tzinfo))
