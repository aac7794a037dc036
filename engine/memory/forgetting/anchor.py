"""Find the sentences of a person that are about the same as one of theirs."""

from collections.abc import Iterator, Mapping, Sequence

from engine.memory.forgetting.chat import (
    MAX_COMPARED,
    SITTING,
    Chat,
    ChatMessage,
    Speaker,
    compare,
    find_replies,
    list_texts,
    measure_common_secrecy,
    measure_overlap,
    measure_secrecy,
    read_terms,
    select_compared,
)
from engine.memory.forgetting.pleas import Plea, normalize
from engine.memory.forgetting.weights import LOCAL_RELATED_WEIGHTS, RELATED_WEIGHTS, score, to_probability
from engine.memory.tracking.turns import PhraseModel
from engine.text.annotated_text import AnnotatedSentence
from engine.text.english import pleas as words
from engine.text.labels.labels import MIN_PROBABILITY, Act, Ask

Place = tuple[ChatMessage, AnnotatedSentence]

_RELATED, _NEAR = 0.5, 0.3
"""The probabilities from which a sentence is part of the matter, and from which that is proposed."""
_LOCAL_RELATED = 0.4
"""The first of them in other languages than English, whose weights hardly count secrecy."""
_REACH = 6
"""Messages of the person on each side of the anchor that may be about the same."""
_ALIKE, _REPLY_MARGIN = 0.3, 0.1
"""The cosine from which two sentences have something in common, and that by which a reply may fit another better."""
_SAME_PAYMENT = 0.5
_CONNECTIONS = "words", "named by its words", "same subject", "asked for"
_LASTING = Act.HEALTH, Act.ABOUT, Act.TASTE, Act.INSTRUCTION, Act.TO_DO, Act.APPOINTMENT, Act.GOAL


class Anchor:
    """The sentence of a matter, with which the others of its person are compared."""

    def __init__(
        self, message: ChatMessage, sentence: AnnotatedSentence, chat: Chat, topic: str, model: PhraseModel
    ) -> None:
        self.message, self.sentence, self._chat, self._topic, self._model = message, sentence, chat, topic, model
        self._turns = [each for each in chat if each is message or (each.speaker is Speaker.OWNER and each.statements)]
        self._texts = [sentence.text, *list_texts(self._read_reply(message, sentence))]

    def find_related(
        self, named: Sequence[ChatMessage], last: ChatMessage | None, plea: Plea
    ) -> tuple[list[Place], list[Place]]:
        """Return the anchor with those of `list_compared` that are about the same, and those that only may be."""
        weights = LOCAL_RELATED_WEIGHTS if plea.language else RELATED_WEIGHTS
        related, near = [(self.message, self.sentence)], []
        for place in self.list_compared(named, last):
            signals = self.read_signals(*place)
            probability = to_probability(score(signals, weights))
            if probability >= _LOCAL_RELATED if plea.language else probability >= _RELATED and _is_connected(signals):
                related.append(place)
            elif probability >= _NEAR:
                near.append(place)
        # Not all sentences of a paste are compared. It is one matter, unless the plea names a small part of it.
        is_mostly_related = 2 * sum(message is self.message for message, _ in related) > MAX_COMPARED
        if len(self.message.statements) > MAX_COMPARED and (is_mostly_related or not self._topic):
            related += [(self.message, each) for each in self.message.statements]
        return related, near

    def list_compared(self, named: Sequence[ChatMessage], last: ChatMessage | None) -> Iterator[Place]:
        """Yield the person's other sentences in the `named` messages, and around the anchor up to the `last` one."""
        for message in dict.fromkeys([*self._list_neighbours(last), *named]):
            if message.speaker is Speaker.OWNER:
                compared = select_compared(message, self._topic or self.sentence.text)
                yield from ((message, each) for each in compared if each is not self.sentence)

    def _list_neighbours(self, last: ChatMessage | None) -> list[ChatMessage]:
        index = self._turns.index(self.message)
        later = self._chat[self._chat.index(last) + 1 :] if last in self._chat else ()
        near = self._turns[max(0, index - _REACH) : index + _REACH + 1]
        return [each for each in near if each not in later and abs(each.time - self.message.time) <= SITTING]

    def read_signals(self, message: ChatMessage, sentence: AnnotatedSentence) -> dict[str, float]:
        """Return the signals of `RELATED_WEIGHTS`."""
        model, terms, is_own = self._model, read_terms(sentence.text), message is self.message
        turns = abs(self._turns.index(message) - self._turns.index(self.message)) if message in self._turns else _REACH
        between = [normalize(each.text) for each in self._list_between(message, sentence)] if turns < _REACH else []
        reply, labels = () if is_own else self._read_reply(message, sentence), model.classify(sentence.text)
        own_texts = [sentence.text, *list_texts(reply)]
        return {
            "bias": 1,
            "same message": is_own and (not self._topic or abs(sentence.number - self.sentence.number) <= _REACH),
            "next message": turns == 1,
            "meaning": compare(model, [sentence.text], self._texts),
            "meaning of the reply": compare(model, list_texts(reply) or [sentence.text], self._texts),
            "words": measure_overlap(terms, read_terms(" ".join(self._texts))),
            "named": compare(model, [self._topic] if self._topic else [], [sentence.text]),
            "named by its words": measure_overlap(read_terms(self._topic), terms),
            "secret": measure_secrecy(model, [sentence]),
            "same kind of secret": measure_common_secrecy(model, own_texts, self._texts),
            "secret in the same message": is_own * measure_secrecy(model, [sentence]),
            "about the writer": sentence.labels.find_max(Act) * bool(words.SPEAKER.search(normalize(sentence.text))),
            "across the plea": is_own and any(Act.FORGET in model.classify(each) for each in between[:-1][:_REACH]),
            "asked for": turns == 1 and self._is_asked_for(message),
            "other request": 0 if is_own else max(it.labels.find_max(Ask) for it in message.statements[:MAX_COMPARED]),
            "everyday": labels.find_max((Act.AMOUNT, Act.DONE)),
            "same message, if bare": is_own and not self._topic,
            "same subject": turns <= 1 and any(words.SAME_SUBJECT.match(each) for each in between[-1:]),
            "secret in the reply": measure_secrecy(model, reply or [sentence]),
            "before a bare plea": not self._topic and turns <= 2 and not is_own,
            "lasting": labels.find_max(_LASTING),
            "health": labels[Act.HEALTH],
            "request": is_own * max(sentence.is_question, labels.find_max(Ask)),
        }

    def _is_asked_for(self, message: ChatMessage) -> bool:
        """Return whether a message answers a question with which the assistant has replied to the anchor."""
        is_later = self._turns.index(message) > self._turns.index(self.message)
        replies = find_replies(self._chat, self.message) if is_later else ()
        return any(sentence.is_question for each in replies for sentence in each.text.sentences[-1:])

    def _read_reply(self, message: ChatMessage, told: AnnotatedSentence) -> list[AnnotatedSentence]:
        """Return the start of the reply to a message, unless that is about another of its sentences."""
        replies = find_replies(self._chat, message) if message in self._chat else ()
        sentences = [sentence for each in replies for sentence in each.statements][:1]
        # "Understood" says nothing of its message, and two such replies would make their messages look alike.
        sentences = [each for each in sentences if len(read_terms(each.text)) > 1]
        own, best = (compare(self._model, list_texts(sentences), list_texts(it)) for it in ([told], message.statements))
        return sentences if own >= best - _REPLY_MARGIN else []

    def _list_between(self, message: ChatMessage, sentence: AnnotatedSentence) -> Sequence[AnnotatedSentence]:
        """Return the person's sentences after the earlier of this one and the anchor, up to the later."""
        first, last = sorted((self._turns.index(message), self._turns.index(self.message)))
        sentences = [it for each in self._turns[first : last + 1] for it in each.text.sentences]
        start, end = sorted((sentences.index(sentence), sentences.index(self.sentence)))
        return sentences[start + 1 : end + 1]


def _is_connected(signals: Mapping[str, float]) -> bool:
    """Return whether anything ties a sentence to the anchor. That it is near, or looks private too, is not enough."""
    is_alike = max(signals["meaning"], signals["named"], signals["same kind of secret"]) >= _ALIKE
    if signals["everyday"] >= MIN_PROBABILITY:  # Any payment is a little like a debt, or like another payment.
        is_alike = max(signals["meaning"], signals["named"]) >= _SAME_PAYMENT
    is_told_with_it = signals["same message, if bare"] and not signals["across the plea"]
    return bool(is_alike or is_told_with_it or any(signals[name] for name in _CONNECTIONS))
