"""The sentences that a plea may be about, each with the signals of `MATTER_WEIGHTS`."""

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property

from engine.memory.forgetting.chat import (
    Archive,
    Chat,
    ChatMessage,
    Speaker,
    compare,
    find_replies,
    join_terms,
    list_texts,
    measure_overlap,
    measure_secrecy,
    read_sitting,
    read_terms,
    remove_plea_words,
    select_compared,
)
from engine.memory.forgetting.pleas import Plea, normalize
from engine.memory.tracking.turns import PhraseModel
from engine.text.annotated_text import AnnotatedSentence
from engine.text.english import pleas as words
from engine.text.labels.labels import Act, Ask, Subject

_LAST_MESSAGES = 12
"""The person's last messages that are candidates even if no search finds them."""
_REPLY_SENTENCES = 2
"""The start of a reply tells in plain words what a message was about."""


@dataclass(frozen=True, slots=True)
class Candidate:
    """Without a `message`, the matter isn't among the sentences that were told before: it `is_ahead`, or unknown."""

    signals: Mapping[str, float]
    message: ChatMessage | None = None
    sentence: AnnotatedSentence | None = None
    is_ahead: bool = False


class Candidates:
    """Those of one plea in `message`."""

    def __init__(self, message: ChatMessage, plea: Plea, archive: Archive, model: PhraseModel) -> None:
        self.message, self.plea, self._archive, self._model = message, plea, archive, model
        self.chat = archive.read_chat(message)
        self.sitting = read_sitting(self.chat, message)
        """The messages before the plea, the last one first."""
        self.own = [
            each
            for each in message.text.sentences
            if each in plea.sentences or words.SAYING.search(normalize(each.text))
        ]
        """The sentences of the plea, with those that name its matter: "Last week I told you about my job"."""
        self._text, self._clauses = normalize(" ".join(list_texts(self.own))), " ".join(plea.clauses)

    @cached_property
    def topic(self) -> str:
        """The words with which the plea names its matter, without the reasons that follow it."""
        named = (normalize(each.text) for each in self.own if each not in self.plea.sentences)
        lead = "" if words.KEEPING.search(self.plea.leads[0]) else self.plea.leads[0]  # "Keep the trip, but …"
        marked = " ".join(self.plea.targets)  # Its edges are too unsure for it to stand in for the clauses.
        return remove_plea_words(" ".join([*named, "" if read_terms(marked) else lead, marked, self._clauses]))

    @cached_property
    def _context(self) -> list[str]:
        """The sentences of the plea's message, without what the person wants kept."""
        keeps_lead = words.KEEPING.search(self.plea.leads[0])
        return [
            self._clauses if keeps_lead and it in self.plea.sentences else it.text for it in self.message.statements
        ]

    @cached_property
    def _told_before(self) -> list[AnnotatedSentence]:
        """The statements of the plea's message that precede it."""
        first = self.plea.sentences[0].number
        return [it for it in select_compared(self.message, self.topic) if it.number < first and it not in self.own]

    def _is_telling(self, sentence: AnnotatedSentence) -> bool:
        """Return whether a sentence tells something of a person, unlike "That helps" or "I regret it"."""
        is_remark = Act.FORGET in self._model.classify(sentence.text)
        text = normalize(sentence.text)
        return not (is_remark or words.REGRET.search(text)) and bool(words.SPEAKER.search(text))

    def __iter__(self) -> Iterator[Candidate]:
        ahead = self._read_ahead_signals()
        # After a statement, a bare "this" or "that" means that one, however much graver an earlier secret is.
        is_bare = not (self.topic or ahead["ahead, by its words"])
        means_previous = (
            is_bare and not ahead["ahead, after a colon"] and any(map(self._is_telling, self._told_before[-1:]))
        )
        if not means_previous:
            yield Candidate({"unknown": 1, "unknown, if named": bool(self.topic)})
            yield Candidate(ahead, is_ahead=True)
        for sentence in self._told_before:
            signals = self._read_signals(self.message, sentence, ())
            yield Candidate(signals | {"same message": 1}, self.message, sentence)
        if not means_previous:
            yield from self._list_earlier()

    def _list_earlier(self) -> Iterator[Candidate]:
        sitting = [each for each in self.sitting if each.speaker is Speaker.OWNER and each.statements]
        last = [each for each in self._archive.read_last(self.message) if each.speaker is Speaker.OWNER][::-1]
        found = self._archive.search(self.topic, self.message) if self.topic else ()
        messages = self._find_referents(sitting) or [*sitting[:_LAST_MESSAGES], *last[:_LAST_MESSAGES], *found]
        for message in (each for each in dict.fromkeys(messages) if each.speaker is Speaker.OWNER):
            place = self._read_place(sitting.index(message) if message in sitting else None, message, last)
            place["first"] = message in sitting[-1:] and bool(words.FIRST.search(self._text))
            replies = find_replies(self.read_chat(message), message)
            reply = [sentence for each in replies for sentence in each.statements][:_REPLY_SENTENCES]
            for sentence in select_compared(message, self.topic):
                yield Candidate(self._read_signals(message, sentence, reply) | place, message, sentence)

    def read_chat(self, message: ChatMessage) -> Chat:
        return self.chat if message in self.chat else self._archive.read_chat(message)

    def _find_referents(self, sitting: Sequence[ChatMessage]) -> Sequence[ChatMessage]:
        """Return the messages that a bare "that" can mean: back to the last in which the person tells something. An
        earlier one may well be more of a secret, such as an allergy. Return none if the plea says more."""
        before = [each for each in self.message.statements if each.number < self.plea.sentences[0].number]
        if self.topic or before or words.FIRST.search(self._text) or words.EARLIER.search(self._text):
            return ()
        for count, message in enumerate(sitting[:_LAST_MESSAGES], 1):
            if not all(each.is_question or self._model.classify(each.text).select(Ask) for each in message.statements):
                return sitting[:count]
        return ()

    def _read_place(self, turns: int | None, message: ChatMessage, last: Sequence[ChatMessage]) -> dict[str, float]:
        """`turns` are the person's messages between this one and the plea, if both are in one sitting."""
        if turns is None:
            rank = last.index(message) if message in last else _LAST_MESSAGES
            return {
                "other sitting": 1,
                "other sitting, if first": not self.sitting,
                "other sitting, if dated": self._is_dated(),
                "distance in other sittings": math.log1p(min(rank, _LAST_MESSAGES)),
            }
        return {"last": not turns, "distance, if bare": (not self.topic) * math.log1p(turns)}

    def _read_signals(
        self, message: ChatMessage, sentence: AnnotatedSentence, reply: Sequence[AnnotatedSentence]
    ) -> dict[str, float]:
        model, topics, labels = self._model, [self.topic] if self.topic else [], self._model.classify(sentence.text)
        context = self._context
        is_own = message is self.message
        return {
            "meaning": compare(model, topics, [sentence.text]),
            "meaning of the reply": compare(model, topics, list_texts(reply) or [sentence.text]),
            "words": measure_overlap(read_terms(self.topic), read_terms(sentence.text)),
            "words of the reply": measure_overlap(read_terms(self.topic), join_terms([sentence, *reply])),
            "meaning of the message": 0 if is_own else compare(model, context, [sentence.text]),
            "words of the message": 0
            if is_own
            else measure_overlap(read_terms(" ".join(context)), read_terms(sentence.text)),
            "secret": measure_secrecy(model, [sentence]),
            "secret in the reply": measure_secrecy(model, reply or [sentence]),
            "confided": bool(words.CONFIDING.search(normalize(message.text.text))),
            "length": math.log(min(max(len(read_terms(sentence.text)), 3 * self._is_telling(sentence)), 8)),
            "request": max(sentence.is_question, labels.find_max(Ask)),
            "lasting": labels.find_max((Act.ABOUT, Act.TASTE, Act.INSTRUCTION, Subject.FOOD)),
        }

    def _is_dated(self) -> bool:
        """Return whether the plea says that its matter was told on another occasion."""
        return bool(words.EARLIER.search(self._text))

    def _read_ahead_signals(self) -> dict[str, float]:
        first = self.plea.sentences[0].number
        following = [each for each in self.message.statements if each.number >= first]
        is_announced = bool(words.AHEAD.search(normalize(self.message.text.text)))
        return {
            "ahead": 1,
            "ahead, by its words": is_announced,
            "ahead, as this before a statement": bool(words.THIS.search(self._clauses))
            and not (self.topic or self._told_before)
            and any(self._is_telling(each) for each in following[:2] if each not in self.own),
            "ahead, to be removed": not (is_announced or words.KEEPING.search(self._clauses))
            and bool(words.REMOVING.search(self._clauses)),
            "ahead, with nothing": not (is_announced or following),
            "ahead, after a colon": any(":" in each.text for each in self.plea.sentences),
            "ahead, as this": bool(words.THIS.search(self._clauses) or words.OFF_THE_RECORD.search(self._clauses)),
            "ahead, with more": any(each not in self.own for each in following),
            "ahead, at the start": not self.sitting,
            "ahead, with earlier words": bool(words.SAYING.search(self._text) or words.EARLIER.search(self._text)),
            "ahead, by its secret": measure_secrecy(self._model, following),
            "ahead, by its length": math.log1p(min(len(join_terms(self.plea.sentences)), 8)),
        }
