"""Find the sentences in which others repeat what a person has told, above all the assistant in its replies."""

from collections.abc import Iterable, Mapping, Sequence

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
from engine.text.annotated_text import AnnotatedSentence

_ALIKE, _ALIKE_WITH_WORD = 0.4, 0.25
"""Cosines from which a sentence repeats another: by its meaning alone, and if it also has one of its words."""
_MARGIN = 0.1
_TELLING_LETTERS = 7
"""A stem of this length is rare enough to give a matter away, as a long number does."""
_MAX_VECTORS = 80
"""Sentences after the matter that are compared by their meaning alone. Each vector takes milliseconds."""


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
