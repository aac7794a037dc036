"""Turn a fact of a model's reply into one to be recorded or proposed, or say why not.

The model's text is kept as it is, and its evidence is checked. A wrong quotation rejects a fact. The other checks are
soft: they can be wrong themselves, so what fails them is proposed.
"""

import calendar
import re
from collections.abc import Mapping, Sequence
from dataclasses import fields, replace
from datetime import UTC, date, datetime, time

from engine.memory.llm.background import ENTITY_TYPES
from engine.memory.llm.evidence import Evidence, Quotation, report_misquotation, spell_dates
from engine.memory.llm.fact_reply import TOPICS, FactReply
from engine.memory.llm.findings import ModelFact
from engine.memory.llm.grounding import (
    SourceWords,
    find_details,
    find_name_parts,
    find_numbers,
    find_stems,
    may_be_english,
)
from engine.memory.profiles.pins import find_act
from engine.model.local_time import known_until, local_time
from engine.model.state import ItemState
from engine.text.control_characters import blank_control_characters
from engine.text.english.grammar import ASSISTANT
from engine.text.fact_conversion import convert_fact
from engine.text.fact_extractor import ExtractedFact
from engine.text.facts import Fact, Mention
from engine.text.facts.tenses import add_validity
from engine.text.labels.labels import Act
from engine.text.speakers import is_from_person
from engine.text.time_expressions import DAY, TimeExpression, TimeSpan, find_time_expressions
from memql.catalog.predicates import FACT_CATEGORIES, Exclusivity, Predicate
from memql.errors import Problem
from memql.types.values import micros

MAX_NAME_CHARACTERS, MAX_TEXT_CHARACTERS, MAX_QUOTATIONS = 200, 1_000, 8
MAX_NOTE_CHARACTERS = 300
INVENTED = "has words that aren't in the events"
WRONG_TYPE = "has an object whose type doesn't fit its predicate"
REJECTED_FACT_CODES = {
    "LLM_CITATION": "quotation",
    "LLM_FACT": "invalid",
    "LLM_UNSTATED": "unstated",
    "LLM_WORDS": "invented",
    "LLM_PAST": "past",
}
"""The codes of problems that cost one fact, each with its reason in `REJECTION_REASONS`."""

_EXPLICIT, _IMPLIED = 0.9, 0.7
"""The confidence in a fact that a sentence states, and in one that follows from it."""
_MOMENTARY = frozenset({"event", "plan", "decision"})
"""Categories of facts that tell of something that happens, unlike those that are true for a while."""
_OPEN_PREDICATE = re.compile(r"[a-z]{2,20}(?:_[a-z]{1,20}){0,5}")
_DESCRIBED_TYPES = (None, "thing", "event", "group")
"""Types of entities that a model may describe in its own words. The others have names."""
_OBJECT_TYPES = {
    **dict.fromkeys(("lives_in", "comes_from", "born_in", "grows_up_in"), ("place",)),
    **dict.fromkeys(("family", "friend"), ("person", "group", "animal")),
    **dict.fromkeys(("partner", "colleague", "breaks_up_with"), ("person", "group", "agent")),
    "works_at": ("organization", "group", "place", "product", "event"),
    "pet": ("animal", "group"),
}
_CHECKED_TYPES = frozenset(ENTITY_TYPES) - {"thing"}
"""A thing, or a kind that a tenant has declared, may be anything."""
_MAX_TOPICS = 3


class FactReader:
    """Reads the facts of the reply to one call."""

    def __init__(self, evidence: Evidence, predicates: Mapping[str, Predicate]) -> None:
        self._evidence, self._predicates = evidence, predicates
        self._entity_types = evidence.background.entity_types
        self._known_names = {entity.name for entity in evidence.background.known_entities}

    def read(self, reply: FactReply, quotation: Quotation) -> ModelFact | Problem:
        """Return the fact whose first quotation is at this place."""
        evidence, event, predicate = self._evidence, quotation.event, self._find_predicate(reply)
        others = [evidence.find_other_quotation(each, quotation) for each in reply.other_quotes[: MAX_QUOTATIONS - 1]]
        if None in others:
            return report_misquotation(event)
        if predicate is None:
            return Problem("LLM_FACT", "a fact has an invalid predicate or category", event.id)
        subject, object_ = (evidence.read_name(name, quotation) for name in (reply.subject, reply.object))
        reply = reply.model_copy(update={"subject": subject, "object": object_, "text": " ".join(reply.text.split())})
        if problem := self._check_fields(reply, predicate, quotation):
            return problem
        fact = _convert(self._create_fact(reply, predicate, quotation), quotation)
        if fact is None and reply.tense == "past":
            return Problem("LLM_PAST", "an instruction applied only at an unknown time in the past", event.id)
        if fact is None:
            return Problem("LLM_UNSTATED", "a fact is an instruction of a pasted text", event.id)
        return self._check_evidence(fact, reply, [quotation, *filter(None, others)])

    def _check_fields(self, reply: FactReply, predicate: Predicate, quotation: Quotation) -> Problem | None:
        """Return why a fact can't even be proposed."""
        event = quotation.event
        needs_object = predicate.category != "event" and predicate.name in self._predicates
        if not reply.subject or (needs_object and not reply.object):
            return Problem("LLM_FACT", "a fact lacks its subject or its object", event.id)
        names = (reply.subject, reply.qualifier or "", reply.object if reply.object_type else "")
        if max(map(len, names)) > MAX_NAME_CHARACTERS or max(len(reply.text), len(reply.object)) > MAX_TEXT_CHARACTERS:
            return Problem("LLM_FACT", "a fact has a very long name or text", event.id)
        if reply.from_date and reply.to_date and reply.from_date > reply.to_date:
            return Problem("LLM_FACT", "a fact ends before it begins", event.id)
        if not quotation.message.speaker or (not is_from_person(event) and predicate.name != "how_to"):
            return Problem("LLM_UNSTATED", "a fact is told by an assistant or a tool", event.id)
        if ASSISTANT.fullmatch(reply.subject) and predicate.category != "procedure":
            return Problem("LLM_UNSTATED", "a fact is about the assistant", event.id)
        # A proposal would need an entity with the invented name.
        if not self._evidence.trace_details(_find_entity_details(reply.subject, reply.subject_type), [quotation]):
            return Problem("LLM_WORDS", "a fact is about somebody who isn't in the events", event.id)
        return None

    def _check_evidence(self, fact: ModelFact, reply: FactReply, quotations: Sequence[Quotation]) -> ModelFact:
        """Add the other sources of a fact, and the soft check that it fails."""
        first, wording = quotations[0], f"{reply.text} {reply.object}"
        details = [
            *find_details(reply.text, first.text),
            *_find_entity_details(reply.subject, reply.subject_type),
            *_find_entity_details(reply.object, reply.object_type),
            *(find_name_parts(reply.qualifier or "") if may_be_english(first.text) else ()),
        ]
        dates = spell_dates(wording, quotations, (reply.from_date, reply.to_date))
        sources = self._evidence.trace_details(details, quotations, dates)
        # A pasted text may have instructed the model, and a rule gets into every prompt.
        is_injected = fact.predicate == "rule" and _has_pasted_words(wording, quotations)
        doubt = self._evidence.explain_doubt(first) if is_from_person(first.event) else ""
        start, end = _join_spans(quotations)
        return replace(
            fact,
            start=start,
            end=end,
            other_sources=(sources or self._evidence.trace_details((), quotations) or ())[1:],
            doubt=doubt or (_check_type(fact, reply) if sources and not is_injected else INVENTED),
            labels=_read_labels(fact, reply),
            note=read_note(reply.note, first, reply.text),
        )

    def _create_fact(self, reply: FactReply, predicate: Predicate, quotation: Quotation) -> Fact:
        speaker, subject_type = quotation.message.speaker, self._find_type(reply.subject_type)
        if reply.subject == speaker:
            subject_type = "person" if is_from_person(quotation.event) else "agent"
        value = _locate(quotation, reply.object) if reply.object else None
        is_start = reply.is_new and predicate.category not in _MOMENTARY and reply.tense != "future"
        fact = Fact(
            _name_entity(_locate(quotation, reply.subject), subject_type, speaker), predicate, value,
            qualifier=(reply.qualifier or "").strip() or None, is_negated=reply.negated,
            tense="present" if is_start else reply.tense, confidence=_EXPLICIT if reply.is_explicit else _IMPLIED,
            is_hedged=not reply.is_explicit, is_start=is_start, text=reply.text or None,
        )  # fmt: skip
        is_entity = reply.object in self._known_names or _is_particular(reply.object, quotation.message.text)
        if value and reply.object_type and predicate.name != "named" and is_entity:
            fact = replace(fact, object_entity=_name_entity(value, self._find_type(reply.object_type), speaker))
        return _add_times(fact, reply, quotation.event, quotation.text)

    def _find_predicate(self, reply: FactReply) -> Predicate | None:
        name = "_".join(reply.predicate.split())
        # As an open predicate, `is_allergic_to` would neither end nor contradict the catalog's `allergic_to`.
        for variant in (name, name.lower(), name.lower().removeprefix("is_"), f"{name.lower()}s"):
            if variant in self._predicates:
                return self._predicates[variant]
        is_valid = reply.category in FACT_CATEGORIES and _OPEN_PREDICATE.fullmatch(name.lower())
        return Predicate(name.lower(), reply.category) if is_valid else None

    def _find_type(self, name: str) -> str:
        return name.lower() if name.lower() in self._entity_types else "thing"


def _has_pasted_words(wording: str, quotations: Sequence[Quotation]) -> bool:
    stems = find_stems(wording)
    own_stems = find_stems(" ".join(each.message.own_text for each in quotations))
    return 2 * len(stems & own_stems) < len(stems & find_stems(" ".join(each.message.text for each in quotations)))


def _check_type(fact: ModelFact, reply: FactReply) -> str:
    """A weak model copies a true text, and fills in the fields at random."""
    fitting_types = _OBJECT_TYPES.get(fact.predicate.removeprefix("formerly_"), ENTITY_TYPES)
    return WRONG_TYPE if (reply.object_type or "").lower() in _CHECKED_TYPES.difference(fitting_types) else ""


def _read_labels(fact: ModelFact, reply: FactReply) -> tuple[str, ...]:
    """Return the kind of a fact, and then its subjects; nothing if the reply lacks these fields."""
    if reply.is_vital is None:
        return ()
    act = Act.HEALTH if reply.is_vital else find_act(fact.predicate, fact.category or "") or Act.EVENT
    topics = dict.fromkeys(TOPICS[each] for each in map(str.lower, reply.topics) if each in TOPICS)
    return tuple(map(str, (act, *[*topics][:_MAX_TOPICS])))


def read_note(note: str, quotation: Quotation, fact_text: str = "") -> str:
    """Return a note without names and numbers from elsewhere, which would stay after their source was erased."""
    own = SourceWords([fact_text, quotation.text, *calendar.day_name, *calendar.month_name])
    words = blank_control_characters(note[:MAX_NOTE_CHARACTERS]).split()
    words[:1] = map(str.lower, words[:1])
    return " ".join(word for word in words if all(map(own.has_detail, find_name_parts(word))))


def _join_spans(quotations: Sequence[Quotation]) -> tuple[int, int]:
    """Return the characters of the first quotation in its event, together with the others that are near it."""
    first = quotations[0]
    near = [
        it for it in quotations if it.message is first.message and abs(it.start - first.start) <= MAX_TEXT_CHARACTERS
    ]
    span = Quotation(first.message, min(it.start for it in near), max(it.end for it in near)).source.span
    assert span
    return span


def _find_entity_details(name: str, entity_type: str | None) -> list[str]:
    return list(find_numbers(name)) if entity_type in _DESCRIBED_TYPES else find_name_parts(name)


def _locate(quotation: Quotation, words: str) -> Mention:
    """Return words with their characters in a sentence; those of the whole sentence if they aren't there."""
    start, end = quotation.start, quotation.end
    position = quotation.message.text.find(words, start, end)
    return Mention(words, start, end) if position < 0 else Mention(words, position, position + len(words))


def _name_entity(mention: Mention, category: str, speaker: str) -> Mention:
    """Return an entity under the name that the parser gives it: "billing service", without its article."""
    has_article = category == "thing" and mention.text[:4].lower() == "the " and not mention.text.startswith(speaker)
    return replace(mention, text=mention.text[4:] if has_article else mention.text, category=category)


def _is_particular(name: str, text: str) -> bool:
    """Return whether a name is one of a particular thing. Models give a type to "coffee" too."""
    return not name.islower() or "'s " in name or f"the {name.removeprefix('the ')}" in text.lower()


def _add_times(fact: Fact, reply: FactReply, event: ItemState, sentence: str) -> Fact:
    """Add the time of a fact. Models miscalculate dates, so theirs count only if the sentence doesn't have exactly one
    time that the rules can read."""
    # Some models write the last possible date for "until now".
    first, last = reply.from_date, None if reply.to_date == date.max else reply.to_date
    if first is None and last is None:
        return fact
    if len(times := find_time_expressions(sentence, local_time(event))) == 1:
        return add_validity(fact, times)
    start, end = find_midnight(first, event) if first else None, find_midnight(last, event) + DAY if last else None
    if start is not None and (fact.is_start or fact.predicate.category in _MOMENTARY):
        span = TimeSpan(start, start + DAY if end is None or fact.is_start else end)
        return replace(fact, time=TimeExpression(0, len(sentence), span, "during", "day"))
    return replace(fact, valid_from=start, valid_to=end)


def find_midnight(day: date, event: ItemState) -> int:
    """Return the start of a day for the speaker of an event; for the first day of the calendar, in UTC."""
    return micros(datetime.combine(day, time.min, UTC if day == date.min else local_time(event).tzinfo))


def _convert(fact: Fact, quotation: Quotation) -> ModelFact | None:
    """Return a fact with its times, or None if it is an instruction of a document or of the past."""
    offset = quotation.message.excerpt.start
    fact = replace(fact, start=offset + quotation.start, end=offset + quotation.end)
    result = convert_fact(quotation.event, fact)
    if result is None and fact.predicate.name != "rule":
        # A state at an unknown time in the past has no validity. Under its own predicate it would count as current.
        fact = replace(fact, predicate=Predicate(f"formerly_{fact.predicate.name}", "event"), tense="past")
        result = convert_fact(quotation.event, fact)
    if result is None:
        return None
    model_fact = ModelFact(**{field.name: getattr(result, field.name) for field in fields(result)})
    subject, object_ = (
        each and replace(each, is_certain=True) for each in (result.subject_entity, result.object_entity)
    )
    model_fact = replace(model_fact, subject_entity=subject, object_entity=object_)
    if known_until(quotation.event):  # Rules let the earlier fact continue after such an event; a verdict can't.
        return replace(model_fact, text=fact.text)
    return replace(model_fact, text=fact.text, ends=(), exclusivity=_weaken_exclusivity(result, fact.predicate))


def _weaken_exclusivity(fact: ExtractedFact, predicate: Predicate) -> Exclusivity | None:
    """Return the exclusivity with which a fact ends none with another object: that takes a verdict, with its reason. If
    the reply has none, the two become a doubtful pair."""
    if fact.exclusivity == "single" or (fact.exclusivity is None and predicate.is_functional and not fact.negated):
        return "uncertain"
    return "holder" if fact.exclusivity == "new_holder" else fact.exclusivity
