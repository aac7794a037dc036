"""Prepare the events of a conversation for a language model: which it reads, and what it sees of each."""

from collections.abc import Iterator, Sequence, Set
from dataclasses import dataclass

from engine.database.read.hidden_sentences import blank_sentences, find_lost_sentences, read_memory_versions
from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.batch import Batch
from engine.memory.lifecycle.facts.fact_background import read_background, read_instructions
from engine.memory.lifecycle.ignored_sentences import blank_ignored, find_ignored
from engine.memory.lifecycle.proposals.verdicts import find_memory
from engine.memory.llm.model_extractor import ModelFactExtractor
from engine.memory.llm.screening import CONTEXT_CHARACTERS, REPLY_CHARACTERS, find_long_pastes, find_middle, may_matter
from engine.model.state import ItemState
from engine.model.tracked_items import read_sort
from engine.text.event_text import read_content
from engine.text.fact_extractor import FactExtractor
from engine.text.speakers import is_from_person
from memql.catalog.predicates import PREDICATES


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
