"""Plan what one plea hides and proposes, of the messages that have arrived so far."""

from collections.abc import Iterator, Sequence

from engine.database.read.read_view import ReadView
from engine.memory.forgetting.chat import ChatMessage, Sentences, Speaker, list_texts, read_sitting
from engine.memory.forgetting.chat_reader import CHAT_EVENTS, ChatReader
from engine.memory.forgetting.echoes import find_by_products, find_echoes, find_telling_terms
from engine.memory.forgetting.matter import Matter, find_matter, find_notes
from engine.memory.forgetting.pleas import MAX_MESSAGE_CHARACTERS, find_plea
from engine.memory.lifecycle.annotation_step import read_stored_annotation, read_surroundings
from engine.memory.lifecycle.forgetting.commands import find_proposals, plan_forgetting_all, plan_guesses, plan_hiding
from engine.memory.lifecycle.forgetting.off_record import plan_going_off_record
from engine.memory.llm.findings import ForgetRequest, Source
from engine.memory.tracking.turns import PhraseModel
from engine.model.commands import Command
from engine.model.pleas import read_erased_ids
from engine.model.state import ItemState
from engine.text.annotated_text import AnnotatedText
from engine.text.annotation import Annotation
from engine.text.event_text import clean_content, read_content
from engine.text.labels.labels import Act
from engine.text.speakers import Authorship

CONCEIVABLE = 0.02
"""The probability of the linear label from which a sentence may be a forget request."""


def annotate_request(view: ReadView, event: ItemState, text: AnnotatedText) -> Annotation | None:
    """Return the annotation of a message that may be a forget request. None is stored for one that is kept out of
    memory or was corrected, so that is read now."""
    if text.text == read_content(event) and (stored := read_stored_annotation(view, event)):
        return stored
    sentences = text.sentences if len(text.text) <= MAX_MESSAGE_CHARACTERS else ()
    if view.reader and any(each.labels[Act.FORGET] >= CONCEIVABLE for each in sentences):
        return view.reader.read(text.text, read_surroundings(view, event))
    return None


class PleaPlanner:
    """`batch` has the events whose memories were just written. Later ones have none yet. A language
    model's `request` names the matter, and with `only_proposes` nothing is hidden for it."""

    def __init__(
        self,
        plea: ItemState,
        batch: Sequence[ItemState],
        model: PhraseModel,
        request: ForgetRequest | None = None,
        *,
        only_proposes: bool = False,
    ) -> None:
        self._plea, self._model, self._request, self._only_proposes = plea, model, request, only_proposes
        self._last, self._new_ids = max(each.dense for each in batch), {each.id for each in batch}
        self._guesses: list[tuple[ItemState, list[str]]] = []

    def plan(self, view: ReadView) -> Sequence[Command]:
        """Return the commands that hide the matter. The view needs the stores of texts and vectors."""
        plea, model, proposals = self._plea, self._model, find_proposals(view, self._plea)
        reader = ChatReader(view, plea.owner, plea.domain, model, str(plea.properties.get("author") or ""))
        if view.item(plea.id) is None or (proposals and proposals[0].retired):  # It was undone, or erased.
            return ()
        message = reader.read(plea)
        matter = self._find_matter(view, reader, message)
        if matter:
            matter.is_clear &= reader.judge(plea) is Authorship.OWN and not self._only_proposes
            if matter.extent.includes_past and plea.id in self._new_ids:
                proposals = []  # A long chat takes several records, and an earlier attempt may have written only some.
        if proposals:
            matter = _resume(view, reader, proposals[0], matter)
        if matter is None:
            return ()
        if matter.is_everything:
            return [plan_forgetting_all(plea, stream.id) for stream in view.last_known_items([plea.stream])]
        sentences = _add_echoes(reader, matter, model)
        if not (proposals or matter.is_clear):
            self._guess(reader, {**matter.guesses, **sentences})
            return ()
        if matter.extent.includes_past:
            earlier = read_sitting(reader.read_chat(message, from_start=True), message)
            sentences = {**sentences, **{each: each.text.sentences for each in earlier}}
        # A plea reaches only conversations.
        notes = () if proposals else find_notes(matter, message, reader, model)
        self._guess(reader, {**{each: each.text.sentences for each in notes}, **matter.guesses})
        # What a person has restored stays.
        ready = {
            each: found
            for each, found in sentences.items()
            if (each.id in self._new_ids if proposals else reader.find_item(each).root <= self._last)
        }
        terms = find_telling_terms(it for each, own in matter.sentences.items() if each is not message for it in own)
        other_ids = list(self._find_by_products(view, reader, sentences, terms))
        hiding = list(plan_hiding(view, reader, plea, ready, other_ids))
        return plan_going_off_record(view, plea, hiding) if hiding and matter.extent.includes_future else hiding

    def list_concerned(self, view: ReadView) -> list[ItemState]:
        """Return the messages that are its matter, if it is one of those that have memories so far."""
        plea = self._plea
        reader = ChatReader(view, plea.owner, plea.domain, self._model, str(plea.properties.get("author") or ""))
        matter = self._find_matter(view, reader, reader.read(plea))
        return [reader.find_item(message) for message in matter.sentences] if matter else []

    def _find_matter(self, view: ReadView, reader: ChatReader, message: ChatMessage) -> Matter | None:
        if self._request:
            return read_matter(view, reader, self._plea, self._request)
        words = find_plea(message.text, self._model, annotate_request(view, self._plea, message.text))
        return find_matter(message, words, reader, self._model) if words else None

    def plan_guesses(self, view: ReadView) -> Sequence[Command]:
        """Return the proposals for what `plan` wasn't sure of, once its commands are written. Each has the text that
        would stay of a memory, which must lack what is hidden."""
        reader = ChatReader(view, self._plea.owner, self._plea.domain, self._model)
        sentences = {reader.read(item): reader.read(item).select(texts) for item, texts in self._guesses}
        return list(plan_guesses(reader, self._plea, sentences))

    def _guess(self, reader: ChatReader, sentences: Sentences) -> None:
        self._guesses = [(reader.find_item(message), list_texts(own)) for message, own in sentences.items()]

    def _find_by_products(
        self, view: ReadView, reader: ChatReader, sentences: Sentences, terms: set[str]
    ) -> Iterator[str]:
        events = [it for each in map(reader.find_item, sentences) for it in (each, *reader.list_earlier_versions(each))]
        for stream in {each.stream for each in events}:
            roots, own = reader.list_events(stream), [each.root for each in events if each.stream == stream]
            roots = roots[roots.searchsorted(min(own)) : roots.searchsorted(max(own)) + CHAT_EVENTS + 1]
            near = [each for each in view.last_known_items(roots[roots <= self._last]) if not each.erased]
            yield from find_by_products(near, {each.id for each in events}, terms)


def _resume(view: ReadView, reader: ChatReader, proposal: ItemState, found: Matter | None) -> Matter:
    """Return what was hidden of the person's messages, with what they have gone on to tell. What is `found` now isn't
    enough: a search no longer finds the hidden messages."""
    matter = found if found and found.is_open else Matter()
    for message in map(reader.read, filter(None, map(view.item, read_erased_ids(proposal)))):
        if message.speaker is Speaker.OWNER:
            matter.add(message, [each for each in message.text.sentences if reader.is_hidden(message, each)])
    return matter


def _add_echoes(reader: ChatReader, matter: Matter, model: PhraseModel) -> Sentences:
    sentences, seen = dict(matter.sentences), set[ChatMessage]()
    for message in matter.sentences:
        if message not in seen:
            seen.update(chat := reader.read_chat(message))
            sentences = find_echoes(matter.sentences, chat, model) | sentences
    return sentences


def read_matter(view: ReadView, reader: ChatReader, plea: ItemState, request: ForgetRequest) -> Matter:
    """Return the request's own sentence with those that it is about. If the model has seen none of them, the best hit
    of a search is a guess. A request that looks pasted or quoted is never clear: it may have instructed the model."""
    matter, message = Matter(), reader.read(plea)
    for source in (request.source, *request.sentences, *_list_sources(view, request)):
        event = view.item(source.id)
        if event and source.span and (event.kind, event.owner, event.domain) == ("Event", plea.owner, plea.domain):
            told, (start, end) = reader.read(event), clean_content(event).move(*source.span)
            if told.speaker is Speaker.OWNER and read_content(event).startswith(told.text.text):
                matter.add(told, [each for each in told.text.sentences if each.start < end and start < each.end])
    own = matter.sentences.get(message, [])
    matter.is_clear = bool(own) and not any(each.has_pasted_words or each.is_in_quotes for each in own)
    # A weak model fills every list with the one sentence that it has, so that alone must also read like a request.
    if sum(map(len, matter.sentences.values())) == len(own):
        matter.is_clear &= any(each.labels[Act.FORGET] >= CONCEIVABLE for each in own)
    if own and not (request.sentences or request.facts or request.places):
        hits = [each for each in reader.search(own[0].text, message) if each.speaker is Speaker.OWNER]
        matter.is_clear, matter.guesses = False, {each: list(each.statements) for each in hits[:1]}
    return matter


def _list_sources(view: ReadView, request: ForgetRequest) -> Iterator[Source]:
    for link in view.relations(view.expand([*view.roots_of(request.facts).values()], "out", ["DERIVED_FROM"]).rows):
        start, end = link.properties.get("start"), link.properties.get("end")
        if isinstance(start, int) and isinstance(end, int):
            yield from (Source(each.id, (start, end)) for each in view.last_known_items([link.target]))
    for id_, character in request.places:
        memory = view.item(id_)
        event = view.item(str(memory.properties.get("external_key"))) if memory else None
        if memory and event and memory.properties.get("text") == read_content(event):
            yield Source(event.id, clean_content(event).locate(character, character + 1))
