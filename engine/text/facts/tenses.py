"""Tell when a fact is true, by the tense of its verb and the times in its clause."""

from collections.abc import Sequence
from dataclasses import replace

from engine.text.facts.clauses import Tense, VerbGroup, Word
from engine.text.facts.fact import Fact
from engine.text.time_expressions import DAY, TimeExpression
from memql.catalog.predicates import Predicate

STATE_CATEGORIES = ("attribute", "relationship", "preference")
"""Categories of facts that are true for a long time."""
MIN_LASTING = 28 * DAY
"""A state that holds for a shorter time is a passing one."""


def fact_tense(group: VerbGroup, predicate: Predicate) -> Tense | None:
    """Return the tense of a fact, or None if the verb tells no fact in this tense."""
    is_progressive = group.tense == "present" and not (group.is_perfect or group.is_simple)
    match predicate.category:
        case "event" if group.tense == "present":
            if group.is_simple:
                return None  # "I move" is a habit.
            return "future" if is_progressive else "past"
        case "plan" if group.tense == "past":
            return None
        case "preference" if group.tense == "past" and not group.is_ended:
            return None  # "I loved the concert" is about the concert.
        case "decision":
            return None if is_progressive and group.verb != "go" else "past"  # "We'll go with Redis" has been decided.
    return group.tense


def read_perfect(group: VerbGroup, words: Sequence[Word], times: Sequence[TimeExpression]) -> VerbGroup:
    """Return a verb group in the past tense if it has a perfect that tells of the past: "I've lived in Spain", unlike
    "I've lived here since May" and "I've been working"."""
    is_progressive = words[group.end - 1].lower.endswith("ing")
    is_always = any(word.lower in ("always", "long") for word in words[: group.end])
    lasts = group.is_negated or is_progressive or is_always or any(time.relation == "from" for time in times)
    return replace(group, tense="past") if group.is_perfect and not lasts else group


def is_passing(fact: Fact, times: Sequence[TimeExpression]) -> bool:
    """Return whether something is only true for some days: "I'm working at the harbour today"."""
    if fact.tense != "present" or fact.is_start or fact.predicate.category not in STATE_CATEGORIES:
        return False
    return any(time.relation == "during" and time.time_span.end - time.time_span.start < MIN_LASTING for time in times)


def start_tense(group: VerbGroup) -> Tense | None:
    """Return the tense of a state if the verb says that it has begun, otherwise None."""
    has_begun = group.tense == "past" or (group.tense == "present" and group.is_perfect)
    return "present" if has_begun and not (group.is_negated or group.is_ended) else None


def add_validity(fact: Fact, times: Sequence[TimeExpression]) -> Fact:
    """Add the time that is nearest to the object, and from when to when the fact is valid as far as this tells."""
    position = (fact.object or fact.subject).end
    time = min(times, key=lambda time: abs(time.start - position), default=None)
    if time is None:
        return fact
    start, end = time.time_span.start, time.time_span.end
    match time.relation:
        case "from" | "after":
            return replace(fact, time=time, valid_from=start)
        case "until" | "before" | "by":
            return replace(fact, time=time, valid_to=end)
    if fact.predicate.category == "event" or fact.tense == "past":
        return replace(fact, time=time, valid_from=start, valid_to=end)
    return replace(fact, time=time, valid_from=start if fact.tense == "future" else None)
