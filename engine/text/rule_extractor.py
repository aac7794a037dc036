"""Find facts in events by rules, without a model. It finds facts in English texts only, and rather misses one than
invents one.

The result for an event depends on it and on the few events before it, however many are read at once.
"""

import re
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace

from engine.model.commands import EndedFact
from engine.model.local_time import known_from, local_time
from engine.model.state import ItemState
from engine.text.control_characters import blank_control_characters
from engine.text.fact_extractor import CONTEXT_EVENTS, ExtractedFact, Extraction
from engine.text.facts import Fact, Speech, extract_facts, extract_procedures, find_antecedents
from engine.text.roles import read_role
from engine.text.time_expressions import DAY
from memql.catalog.predicates import PREDICATES, Predicate
from memql.types.values import instant

_PRONOUN = re.compile(r"\b(?:he|she)\b", re.IGNORECASE)
_MOMENTARY = ("event", "plan", "decision")
"""Categories of facts that tell of something that happens, unlike those that are true for a while."""


class RuleFactExtractor:
    """Implements `FactExtractor`. It is always available."""

    method = "rules 6"
    is_slow = False

    def extract(
        self,
        events: Sequence[ItemState],
        new_events: Collection[str],
        names: Collection[str],
        predicates: Mapping[str, Predicate] = PREDICATES,
    ) -> Extraction:
        """Return the facts in the new events. The rules know only built-in predicates."""
        facts: list[ExtractedFact] = []
        for number, event in enumerate(events):
            if event.id in new_events:
                facts += _read_event(event, events[max(0, number - CONTEXT_EVENTS) : number], names)
        return Extraction(tuple(facts))

    def limit_calls(self, max_calls: int) -> "RuleFactExtractor":
        """Return this extractor, which calls no model."""
        return self


def _read_event(event: ItemState, context: Sequence[ItemState], names: Collection[str]) -> list[ExtractedFact]:
    speech = _create_speech(event, context, names)
    if read_role(event.properties.get("role")) != "user":
        # An assistant knows how things are done, but has no life, and invents or repeats those of others.
        told_facts = extract_procedures(speech)
    else:
        if context and _PRONOUN.search(speech.text):
            speech = replace(speech, antecedents=find_antecedents(_create_speech(context[-1], context[:-1], names)))
        told_facts = extract_facts(speech)
    facts = (_convert(event, fact) for fact in told_facts)
    return [fact for fact in facts if fact]


def _create_speech(event: ItemState, context: Sequence[ItemState], names: Collection[str]) -> Speech:
    """Return what the author says. The addressee is only known if no third person took part in the conversation."""
    author = _text(event, "author")
    participants = {_text(other, "author") for other in context} - {author, ""}
    addressee = participants.pop() if len(participants) == 1 else None
    return Speech(blank_control_characters(_text(event, "content")), author, local_time(event), addressee, names)


def _text(event: ItemState, name: str) -> str:
    value = event.properties.get(name)
    return value if isinstance(value, str) else ""


def _convert(event: ItemState, fact: Fact) -> ExtractedFact | None:
    """Return the fact with its times, or None if it was true in the past and the text doesn't say when."""
    valid_from, valid_to, happened_from, happened_to = fact.valid_from, fact.valid_to, None, None
    if fact.is_start:
        valid_from, valid_to = _find_change(event, fact), None
    elif fact.predicate.category in _MOMENTARY:
        if fact.time and fact.time.relation == "during":
            happened_from, happened_to = fact.time.time_span.start, fact.time.time_span.end
        # What will happen is known as soon as it is announced.
        has_happened = happened_from is not None and happened_from < event.valid_from
        valid_from, valid_to = happened_from if has_happened else None, None
    elif fact.tense == "past" and (valid_from is None or valid_to is None):
        return None
    if valid_to is not None and (event.valid_from if valid_from is None else valid_from) >= valid_to:
        return None
    object_text = fact.object.text if fact.object else ""
    return ExtractedFact(
        event=event.id, start=fact.start, end=fact.end,
        subject=fact.subject.text, predicate=fact.predicate.name, object=object_text,
        names_entity=object_text[:1].isupper(), qualifier=fact.qualifier, negated=fact.is_negated,
        confidence=fact.confidence, valid_from=valid_from, valid_to=valid_to,
        happened_from=happened_from, happened_to=happened_to, ends=_find_ended_facts(event, fact),
    )  # fmt: skip


def _find_change(event: ItemState, fact: Fact) -> int | None:
    """Return when a change had certainly happened: at the end of "last month", since the text doesn't say which of the
    two states was true during it. Return None if it names no time."""
    if fact.time is None or fact.time.relation != "during":
        return None
    return min(fact.time.time_span.end, event.valid_from)


def _find_ended_facts(event: ItemState, fact: Fact) -> tuple[EndedFact, ...]:
    """Return what an event ends. "I left Acme at five" ends nothing but a working day."""
    if fact.time and fact.time.time_span.end - fact.time.time_span.start < DAY:
        return ()
    change = _find_change(event, fact)
    at = instant(known_from(event) if change is None or change == event.valid_from else change)
    ended_facts = (ended.partition(" ") for ended in fact.ends)
    return tuple(EndedFact(predicate=name, object=ending or None, at=at) for name, _, ending in ended_facts)
