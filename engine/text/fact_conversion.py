"""Turn events into speech to be read, and the facts that were read into those to be recorded: with the times at which
they are valid, and what they end. This is the same for rules, the parser and a language model."""

from collections.abc import Collection, Sequence

from engine.model.commands import EndedFact
from engine.model.local_time import known_from, local_time
from engine.model.state import NEVER, ItemState
from engine.text.annotated_text import AnnotatedText
from engine.text.annotation import Annotation
from engine.text.announcements import can_instruct, is_announced
from engine.text.control_characters import blank_control_characters
from engine.text.english.predicates import EXCLUDED_STATES, SINGLE
from engine.text.event_text import clean_content, read_prose
from engine.text.fact_extractor import EntityDescription, ExtractedFact
from engine.text.facts import Fact, Mention, Speech
from engine.text.facts.changes import find_exclusivity, tells_of_change
from engine.text.speakers import find_author_name, find_speaker
from engine.text.time_expressions import DAY
from memql.types.values import instant

_MOMENTARY = ("event", "plan", "decision")
"""Categories of facts that tell of something that happens, unlike those that are true for a while."""
_RECENT = 90 * DAY
"""Who tells of a change that is older than this doesn't say that nothing has changed since."""


def create_event(text: str, author: str, moment: int) -> ItemState:
    """Return an event that isn't recorded, as if `author` said a text at `moment`."""
    return ItemState(
        "text", 1, 1, 1, "Event", author, "user", 0, 1, NEVER, moment, NEVER, moment, NEVER, (),
        {"content": text, "author": author}, erased=False,
    )  # fmt: skip


def create_message(event: ItemState, annotation: Annotation | None = None) -> AnnotatedText:
    """Return the clean text of an event, to be analysed."""
    text = blank_control_characters(read_prose(event))
    return AnnotatedText(text, find_speaker(event) or "", annotation=annotation)


def create_speech(
    event: ItemState, context: Sequence[ItemState], names: Collection[str], message: AnnotatedText | None = None
) -> Speech | None:
    """Return what the speaker says, or None if nobody speaks. The addressee is only known if no third person took part
    in the conversation. `message` is that of the event, if the caller has one."""
    speaker = find_speaker(event)
    if speaker is None:
        return None
    participants = {find_author_name(other) for other in context} - {speaker, None}
    addressee = participants.pop() if len(participants) == 1 else None
    return Speech(message or create_message(event), speaker, local_time(event), addressee, names)


def convert_fact(event: ItemState, fact: Fact) -> ExtractedFact | None:
    """Return the fact with its times, or None if it was true in the past and the text doesn't say when, or if it is a
    command of a document."""
    content = clean_content(event)
    if fact.predicate.name == "rule" and not can_instruct(content.text, fact.start):
        return None
    is_address = fact.predicate.name == "named" and "call me" in content.text[fact.start : fact.end].lower()
    if is_address and is_announced(content.text, fact.start):
        return None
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
    change = _find_change(event, fact)
    is_history = bool(fact.is_start or fact.ends) and change is not None and event.valid_from - change > _RECENT
    object_text = fact.object.text if fact.object else ""
    object_entity = _describe(fact.object_entity) if fact.object_entity else None
    start, end = content.locate(fact.start, fact.end)
    return ExtractedFact(
        event=event.id, start=start, end=end,
        subject=fact.subject.text, predicate=fact.predicate.name, object=object_text,
        names_entity=fact.text is None and object_text[:1].isupper(), qualifier=fact.qualifier, negated=fact.is_negated,
        text=fact.text, confidence=fact.confidence, valid_from=valid_from, valid_to=valid_to,
        happened_from=happened_from, happened_to=happened_to, ends=_find_ended_facts(event, fact),
        category=fact.predicate.category, tense=fact.tense, asserted_at=change if is_history else None,
        exclusivity=find_exclusivity(fact, content.text[fact.start : fact.end]),
        subject_entity=_describe(fact.subject), object_entity=object_entity,
    )  # fmt: skip


def _describe(mention: Mention) -> EntityDescription:
    return EntityDescription(mention.text, mention.category, mention.relation)


def _find_change(event: ItemState, fact: Fact) -> int | None:
    """Return when a change had certainly happened: at the end of "last month", since the text doesn't say which of the
    two states was true during it. Return None if it names no time."""
    if fact.time is None or fact.time.relation != "during":
        return None
    return min(fact.time.time_span.end, event.valid_from)


def _find_excluded_states(event: ItemState, fact: Fact) -> Sequence[str]:
    if fact.is_negated or fact.tense != "present":
        return ()
    name = fact.predicate.name
    state = f"{name} {fact.object.text.lower().rpartition(' ')[2]}" if name == "is" and fact.object else name
    excluded = EXCLUDED_STATES.get(state, ())
    # Who has been divorced for years may have a partner again.
    is_alone = state == SINGLE or tells_of_change(clean_content(event).text[fact.start : fact.end])
    return [each for each in excluded if each != "partner" or is_alone]


def _find_ended_facts(event: ItemState, fact: Fact) -> tuple[EndedFact, ...]:
    """Return what an event ends. "I left Acme at five" ends nothing but a working day."""
    if fact.is_hedged or (fact.time and fact.time.time_span.end - fact.time.time_span.start < DAY):
        return ()
    change = _find_change(event, fact)
    at = instant(known_from(event) if change is None or change == event.valid_from else change)
    ended_facts = (ended.partition(" ") for ended in dict.fromkeys((*fact.ends, *_find_excluded_states(event, fact))))
    return tuple(EndedFact(predicate=name, object=ending or None, at=at) for name, _, ending in ended_facts)
