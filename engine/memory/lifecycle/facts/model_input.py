"""Prepare the events of a conversation for a language model: which it reads, and what it sees of each.

It is paid to read no message that surely tells nothing, and only the ends of a paste.
"""

from collections.abc import Iterator, Sequence, Set
from dataclasses import dataclass
from itertools import groupby

from engine.database.read.hidden_sentences import blank_sentences, find_lost_sentences, read_memory_versions
from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.batch import Batch
from engine.memory.lifecycle.facts.fact_background import read_background, read_instructions
from engine.memory.lifecycle.ignored_sentences import blank_ignored, find_ignored
from engine.memory.lifecycle.proposals.verdicts import find_memory
from engine.memory.llm.model_extractor import ModelFactExtractor
from engine.model.state import ItemState
from engine.model.tracked_items import read_sort
from engine.text.annotated_text import AnnotatedSentence, AnnotatedText
from engine.text.annotation import SURELY_MATERIAL, Annotation, Attribution, Duration, estimate_annotation
from engine.text.event_text import read_content
from engine.text.fact_extractor import FactExtractor
from engine.text.labels.labels import Act, Ask
from engine.text.passages import Span
from engine.text.speakers import is_from_person
from memql.catalog.predicates import PREDICATES

CONTEXT_CHARACTERS, PASTE_CHARACTERS, REPLY_CHARACTERS = 300, 600, 2_000
"""What is sent of a message that only explains another, of a paste, and of an assistant's reply that is read."""
_MIN_OMITTED = 100
_MIN_PERSONAL_BY_WORDS = 0.4
_MIN_REMARK_WORDS = 5
_REQUESTS = (*Ask, Act.SMALLTALK, Act.INSTRUCTION, Act.ANNOUNCEMENT, Act.CORRECTION)


@dataclass(frozen=True, slots=True)
class Segment:
    """Events of a stream that are read together, after a few earlier ones, and the ids of those to find facts in."""

    events: Sequence[ItemState]
    new_ids: Set[str]
    extractor: FactExtractor


def prepare_segments(
    view: ReadView, batch: Batch, segment: Segment, extractor: ModelFactExtractor, parsed_ids: Set[str]
) -> Iterator[Segment]:
    """Yield a segment for each owner and domain, so that nobody's texts steer what a model finds for another.
    `parsed_ids` are the events in which the parser finds a fact."""
    events = list(_remove_hidden(view, batch, segment))
    new = [event for event in events if event.id in segment.new_ids]
    reads_all = reads_every_message(view, extractor)
    if not reads_all:
        new = [it for it in new if it.id in parsed_ids or _needs_reading(view, batch, it)]
    for scope in dict.fromkeys((event.owner, event.domain) for event in new):
        own = [event for event in events if (event.owner, event.domain) == scope]
        new_ids = {event.id for event in new if (event.owner, event.domain) == scope}
        own = own if reads_all else [_shorten(batch, event, is_read=event.id in new_ids) for event in own]
        background = read_background(view, [event for event in own if event.id in new_ids])
        yield Segment(own, new_ids, extractor.with_background(background))


def reads_every_message(view: ReadView, extractor: ModelFactExtractor) -> bool:
    """Return whether all messages of a tenant are sent whole: the local reader doesn't know what it has declared."""
    return extractor.reads_all(read_instructions(view)) or view.catalog.predicates.keys() != PREDICATES.keys()


def _remove_hidden(view: ReadView, batch: Batch, segment: Segment) -> Iterator[ItemState]:
    """Yield the events without ignored and hidden sentences. A message whose memory was forgotten is left out, and a
    corrected one is no context for others."""
    ignored = find_ignored(view, segment.events, batch.annotations)
    for event in segment.events:
        sent = blank_ignored(event, ignored[event.id]) if event.id in ignored else event
        memory = find_memory(view, event)
        if memory is None or not (memory.retired or view.find_last_revision(memory).version > 1):
            yield sent
        elif event.id in segment.new_ids and not memory.retired:
            yield blank_sentences(sent, find_lost_sentences(read_memory_versions(view, event)))


def _needs_reading(view: ReadView, batch: Batch, event: ItemState) -> bool:
    """Whatever was tracked from a message is checked by the model, however sure the reader is."""
    if may_matter(read_content(event), batch.annotations.get(event.id)):
        return True
    memory = find_memory(view, event)
    derived = view.last_known_items(view.expand([memory.root], "in", ["DERIVED_FROM"]).ends) if memory else ()
    return any(read_sort(item) not in (None, "thread") for item in derived)


def _shorten(batch: Batch, event: ItemState, *, is_read: bool) -> ItemState:
    text = read_content(event)
    if is_read and is_from_person(event):
        spans = list(find_long_pastes(text, batch.annotations.get(event.id)))
    else:
        spans = find_middle(0, len(text), REPLY_CHARACTERS if is_read else CONTEXT_CHARACTERS)
    return blank_ignored(event, spans) if spans else event


def may_matter(text: str, annotation: Annotation | None) -> bool:
    """Return False if the local reader is sure that a message has only requests, small talk, material or fiction."""
    if annotation is None or any(each.is_from_model for each in annotation.sentences):  # Another model may find more.
        return True
    sentences = AnnotatedText(text, "", annotation=annotation).sentences
    may_be_misread = len(text) <= PASTE_CHARACTERS and annotation.role_play is not Duration.ROLE_PLAY
    # What asks for nothing may tell of a thing or a project.
    is_remark = len(text.split()) >= _MIN_REMARK_WORDS and not any(map(_is_work, sentences))
    return (
        is_remark
        or any(each.may_tell for each in annotation.sentences)
        or (may_be_misread and any(map(_sounds_personal, sentences)))
    )


def _is_work(sentence: AnnotatedSentence) -> bool:
    read = sentence.annotation
    return sentence.is_question or not read.is_asserted or read.find_max(_REQUESTS) > 0


def _sounds_personal(sentence: AnnotatedSentence) -> bool:
    """The reader sometimes takes a remark for a line of a story or of a paste, so its words must agree."""
    if sentence.annotation.is_asserted or sentence.annotation[Attribution.MATERIAL] >= SURELY_MATERIAL:
        return False
    return estimate_annotation(sentence.text, (0, 0), sentence.labels)[Attribution.SELF] >= _MIN_PERSONAL_BY_WORDS


def find_long_pastes(text: str, annotation: Annotation | None) -> Iterator[Span]:
    """Yield the characters of a person's message that aren't sent: the middles of material, fiction, code and logs."""
    sentences = AnnotatedText(text, "", annotation=annotation).sentences if len(text) > PASTE_CHARACTERS else ()
    for is_paste, group in groupby(sentences, key=_is_pasted):
        run = list(group)
        yield from find_middle(run[0].start, run[-1].end, PASTE_CHARACTERS) if is_paste else ()


def _is_pasted(sentence: AnnotatedSentence) -> bool:
    if sentence.message.annotation:
        return not sentence.annotation.is_asserted
    return not (sentence.is_prose and sentence.is_in_own_words)


def find_middle(start: int, end: int, kept_characters: int) -> list[Span]:
    """Return what is left out of some characters so that only their ends remain; nothing if that saves little."""
    is_long = end - start >= kept_characters + _MIN_OMITTED
    return [(start + kept_characters // 2, end - kept_characters // 2)] if is_long else []
