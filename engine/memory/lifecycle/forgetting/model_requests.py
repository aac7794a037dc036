"""Find the sentences that a language model has named for a forget request."""

from collections.abc import Iterator

from engine.database.read.read_view import ReadView
from engine.memory.forgetting.chat import Speaker
from engine.memory.forgetting.chat_reader import ChatReader
from engine.memory.forgetting.matter import Matter
from engine.memory.llm.findings import ForgetRequest, Source
from engine.model.state import ItemState
from engine.text.event_text import clean_content, read_content
from engine.text.labels.labels import Act

CONCEIVABLE = 0.02
"""The probability of the linear label from which a sentence may be a forget request."""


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
