"""The step of consolidation that has the reader annotate what people say, each message in its surroundings."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from itertools import islice

from engine.database.read.edited_messages import find_replaced_events
from engine.database.read.hidden_sentences import read_memory_versions
from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.batch import Batch, StepContext
from engine.memory.lifecycle.store_reads import read_earlier_events
from engine.model.documents import is_section
from engine.model.messages import is_transcript_only
from engine.model.state import ItemState
from engine.runtime.turns import TURN_CHARACTERS, InTurns
from engine.text.annotation import ANNOTATION_PROPERTY, Annotation, Duration, Surroundings, read_annotation
from engine.text.event_text import read_content, read_memory_text
from engine.text.fact_conversion import create_message
from engine.text.roles import read_message_role
from engine.text.speakers import is_from_person
from engine.text.time_expressions import DAY
from memql.text.cleaning import clean_message

ROLE_PLAY_PAUSE = DAY
"""The pause that ends a role play, unless the conversation began with one. Some applications have one endless
conversation for each user, and few people say that they have stopped playing."""
_EDGE_CHARACTERS = 4_000
"""Characters at each end of a long turn from which the surroundings of other messages are taken."""
_MAX_SEARCHED_EVENTS = 200
"""Events at the start of a stream, and before a message, among which its surroundings are searched."""
_MAX_TURNS_WITHOUT_ANNOTATION = 12
"""Turns before a message, such as "ok" and the replies to it, across which a role play is known to go on."""


@dataclass(frozen=True, slots=True)
class _Conversation:
    """What has been said in a stream so far. `last_time` is that of the last annotated message, and `opener` the
    author of the opening."""

    surroundings: Surroundings
    began_with_role_play: bool = False
    last_time: int = 0
    opener: str = ""

    def surround(self, event: ItemState) -> Surroundings:
        has_lapsed = event.valid_from - self.last_time >= ROLE_PLAY_PAUSE and not self.began_with_role_play
        is_ended = has_lapsed and self.surroundings.role_play is Duration.ROLE_PLAY
        role_play = Duration.ROLE_PLAY_END if is_ended else self.surroundings.role_play
        author = _read_author(event)
        # In a group, the work that one person began with doesn't make another's words material.
        is_others = author and self.opener and author != self.opener and role_play is not Duration.ROLE_PLAY
        opening = "" if is_others else self.surroundings.opening
        return replace(self.surroundings, opening=opening, role_play=role_play, author=author)

    def add(self, event: ItemState, annotation: Annotation | None) -> _Conversation:
        text, is_by_person, before = _read_context(event), is_from_person(event), self.surroundings
        role_play = annotation.role_play if annotation else before.role_play
        is_opening = is_by_person and not before.opening
        return _Conversation(
            Surroundings(text if is_opening else before.opening, text, is_by_person, role_play),
            role_play is Duration.ROLE_PLAY if is_opening else self.began_with_role_play,
            event.valid_from if annotation else self.last_time,
            _read_author(event) if is_opening else self.opener,
        )


def annotate_events(context: StepContext, batch: Batch) -> InTurns[None]:
    """Make the messages that the later steps share. Those of people get the reader's annotation, or their memory's."""
    yield from _read_turns(context, batch)
    batch.messages = {it.id: create_message(it, batch.annotations.get(it.id)) for it in batch.events_with_memories}


def _read_turns(context: StepContext, batch: Batch) -> InTurns[None]:
    reader, turns = context.tenant.reader, list(filter(_is_turn, batch.events))
    streams = {event.stream for event in turns if is_from_person(event)}
    if not streams:
        return
    with context.read_view() as view:
        stored = {each.id: read_stored_annotation(view, each) for each in turns if each.id in batch.remembered}
        firsts = {event.stream: event for event in reversed(turns) if reader and event.stream in streams}
        conversations = {stream: _read_conversation(view, event) for stream, event in firsts.items()}
        # An edit is read where its message was said, although it comes last in the transcript.
        originals = {it.id: find_replaced_events(view, it.root)[-1:] for it in turns if "message_id" in it.properties}
        places = {id_: read_surroundings(view, it) for id_, roots in originals.items() for it in view.items(roots)}
    batch.annotations = {id_: annotation for id_, annotation in stored.items() if annotation}
    pending, characters = {each.event.id for each in batch.pending} | batch.unannotated, 0
    for event in (each for each in turns if each.stream in conversations):
        conversation = conversations[event.stream]
        if reader and event.id in pending and is_from_person(event):
            if characters > TURN_CHARACTERS:
                characters = 0
                yield
            characters += len(text := read_memory_text(event))
            surroundings = places.get(event.id) or conversation.surround(event)
            recent = batch.recent_results if surroundings == Surroundings() else None
            annotation = recent.find_annotation(event.owner, text) if recent else None
            if annotation := annotation or (yield from reader.read_in_turns(text, surroundings)):
                batch.annotations[event.id] = annotation
        conversations[event.stream] = conversation.add(event, batch.annotations.get(event.id))


def _read_author(event: ItemState) -> str:
    return str(event.properties.get("author") or "")


def _read_context(event: ItemState) -> str:
    """Return the text of an event. Of a long one, whose middle the reader doesn't see, return only the ends: cleaning
    a long opening again for each turn would be slow."""
    content = str(event.properties["content"])
    if len(content) <= 2 * _EDGE_CHARACTERS:
        return read_content(event)
    return clean_message(f"{content[:_EDGE_CHARACTERS]}\n{content[-_EDGE_CHARACTERS:]}").text


def _is_turn(event: ItemState) -> bool:
    """Return whether a person or an assistant says something in an event, and it may become a memory."""
    role = read_message_role(event.properties)
    has_text = bool(event.properties.get("content"))
    return role in ("user", "assistant") and has_text and not (is_transcript_only(event) or is_section(event))


def read_stored_annotation(view: ReadView, event: ItemState) -> Annotation | None:
    """Return the annotation that a person's message got, whatever has been corrected in its memory since."""
    versions = read_memory_versions(view, event) if event.kind == "Event" and is_from_person(event) else []
    unchanged = (
        each for each in reversed(versions) if each.properties.get("text") == versions[0].properties.get("text")
    )
    return next((read_annotation(each.properties) for each in unchanged), None)


def lacks_annotation(view: ReadView, event: ItemState) -> bool:
    """Return whether a person's message has an unchanged memory that was never annotated, even before an undo."""
    is_readable = (
        _is_turn(event) and is_from_person(event) and not view.catalog.is_redeclared("Memory", ANNOTATION_PROPERTY)
    )
    versions = read_memory_versions(view, event) if is_readable else []
    if not versions or versions[-1].retired or any(ANNOTATION_PROPERTY in each.properties for each in versions):
        return False
    return versions[-1].valid_to > view.now and versions[-1].properties.get("text") == read_memory_text(event)


def read_surroundings(view: ReadView, event: ItemState) -> Surroundings:
    """Return what the reader sees beside an event, by the annotations that are stored."""
    return _read_conversation(view, event).surround(event)


def _read_conversation(view: ReadView, event: ItemState) -> _Conversation:
    """Return what was said before an event, from the opening and from the turns since the last annotated message."""
    turns: list[tuple[ItemState, Annotation | None]] = []
    for turn in islice(_select_turns(read_earlier_events(view, event, backwards=True)), _MAX_TURNS_WITHOUT_ANNOTATION):
        turns.append((turn, annotation := read_stored_annotation(view, turn)))
        if annotation:
            break
    # If none of these turns tells, a role play with which the conversation began may have ended long ago.
    is_known = any(annotation for _, annotation in turns)
    if opening := next(filter(is_from_person, _select_turns(read_earlier_events(view, event, backwards=False))), None):
        turns.append((opening, read_stored_annotation(view, opening) if is_known else None))
    conversation = _Conversation(Surroundings())
    for turn, annotation in reversed(turns):
        conversation = conversation.add(turn, annotation)
    return conversation


def _select_turns(events: Iterable[ItemState]) -> Iterator[ItemState]:
    return filter(_is_turn, islice(events, _MAX_SEARCHED_EVENTS))
