"""Find where others repeat what a person has told: the assistant in its replies, and tools in their calls."""

from collections.abc import Iterable, Iterator, Mapping, Sequence, Set
from itertools import pairwise

from engine.memory.forgetting.chat import (
    Chat,
    ChatMessage,
    Speaker,
    compare,
    find_replies,
    join_terms,
    list_texts,
    read_terms,
)
from engine.memory.tracking.turns import PhraseModel
from engine.model.state import ItemState
from engine.text.annotated_text import AnnotatedSentence
from engine.text.roles import read_role
from engine.text.speakers import is_by_product, is_from_person

_ALIKE, _ALIKE_WITH_WORD = 0.4, 0.25
"""Cosines from which a sentence repeats another: by its meaning alone, and if it also has one of its words."""
_MARGIN = 0.1
_TELLING_LETTERS = 7
"""A stem of this length is rare enough to give a matter away, as a long number does."""
_MAX_VECTORS = 80
"""Sentences after the matter that are compared by their meaning alone. Each vector takes milliseconds."""
_READ_CHARACTERS = 20_000


def find_echoes(
    told: Mapping[ChatMessage, Sequence[AnnotatedSentence]], chat: Chat, model: PhraseModel
) -> dict[ChatMessage, list[AnnotatedSentence]]:
    """Return the echoes of the `told` sentences in a chat. If a message has nothing else, all of its reply is."""
    secret = [each for sentences in told.values() for each in sentences if read_terms(each.text)]
    echoes: dict[ChatMessage, list[AnnotatedSentence]] = {}
    for message in (each for each in chat if each in told and each.speaker is Speaker.OWNER):
        rest = [each for each in message.statements if each not in secret]
        for reply in find_replies(chat, message):
            echoes[reply] = [each for each in reply.text.sentences if not _answers(each, rest, secret, model)]
    # The assistant's words for the matter may come again in its later replies.
    said = [*secret, *(each[0] for each in echoes.values() if each and read_terms(each[0].text))]
    terms, start = join_terms(said), next((n for n, each in enumerate(chat) if each in told), 0)
    telling = find_telling_terms(secret)
    # Only what was said before a sentence counts, so that it doesn't matter how many messages have arrived since.
    kept: list[AnnotatedSentence] = []
    compared_count = 0
    for index, message in enumerate(chat):
        if message.speaker is Speaker.OWNER:
            kept += (own := [each for each in message.statements if each not in secret])
            terms -= join_terms(own)
        elif index >= start and message not in echoes:
            for sentence in message.statements:
                shared, compared_count = read_terms(sentence.text) & terms, compared_count + 1
                is_compared = shared or compared_count <= _MAX_VECTORS
                if is_compared and (shared & telling or _repeats(sentence, said, len(shared), kept, model)):
                    echoes.setdefault(message, []).append(sentence)
    return {message: sentences for message, sentences in echoes.items() if sentences}


def repeats_from_afar(
    sentence: AnnotatedSentence, told: AnnotatedSentence, own_terms: Set[str], model: PhraseModel, *, is_secret: bool
) -> bool:
    """Return whether a sentence repeats a `told` one from outside its chat. So many replies are compared that neither
    common words nor a like meaning suffice alone. The user has said the `own_terms` in the chat of the reply."""
    terms = read_terms(told.text)
    shared = terms & read_terms(sentence.text)
    if shared <= own_terms:
        return False

    # The rest of a long sentence may outweigh a quotation in its vector.
    if shared == terms and len(terms) > 2:
        return True

    # One word gives a secret away.
    return (is_secret or len(shared) > 1) and compare(model, [sentence.text], [told.text]) >= _ALIKE


def find_telling_terms(sentences: Iterable[AnnotatedSentence]) -> set[str]:
    """Return the terms of which one is enough to give these sentences away."""
    return {
        term for term in join_terms(sentences) if len(term) >= _TELLING_LETTERS or (term.isdigit() and len(term) > 2)
    }


def _answers(
    sentence: AnnotatedSentence,
    rest: Sequence[AnnotatedSentence],
    secret: Sequence[AnnotatedSentence],
    model: PhraseModel,
) -> bool:
    """Return whether a sentence of a reply is about the rest of the message."""
    if not rest or read_terms(sentence.text) & (join_terms(secret) - join_terms(rest)):
        return False
    own, other = (compare(model, [sentence.text], list_texts(each)) for each in (rest, secret))
    return own >= other + _MARGIN and other < _ALIKE_WITH_WORD


def _repeats(
    sentence: AnnotatedSentence, said: Sequence[AnnotatedSentence], shared_count: int,
    kept: Sequence[AnnotatedSentence], model: PhraseModel,
) -> bool:  # fmt: skip
    if shared_count > 1:
        return True
    cosine = compare(model, [sentence.text], list_texts(said))
    if shared_count:
        return cosine >= _ALIKE_WITH_WORD
    return cosine >= _ALIKE and cosine > compare(model, [sentence.text], list_texts(kept)) - _MARGIN


def find_by_products(events: Sequence[ItemState], hidden_ids: Set[str], terms: Set[str]) -> Iterator[str]:
    """Yield the IDs of the events without a memory that an erasure of hidden messages has to reach: calls of tools with
    their results, and discarded answers. They are in a turn with a hidden message, or have one of the telling `terms`.
    All of a turn go together, since a model refuses a transcript with a call but no result."""
    starts = [index for index, event in enumerate(events) if is_from_person(event)]
    for turn in (events[start:end] for start, end in pairwise([0, *starts, len(events)])):
        calls = [call for call, result in pairwise(turn) if _is_result(result) and not is_from_person(call)]
        found = [event for event in turn if is_by_product(event) or event in calls or _is_result(event)]
        texts = (str(it.properties.get(name, ""))[:_READ_CHARACTERS] for it in found for name in ("content", "payload"))
        if any(event.id in hidden_ids for event in turn) or any(terms & read_terms(text) for text in texts):
            yield from (event.id for event in found)


def _is_result(event: ItemState) -> bool:
    return read_role(event.properties.get("role")) == "tool"
