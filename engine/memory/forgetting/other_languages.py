"""The candidates of a plea and the reply to it in other languages than English. Labels, vectors and a few cues take the
place of the English patterns."""

import math
from collections.abc import Iterable, Sequence
from functools import cached_property

from engine.memory.forgetting.candidates import Candidates
from engine.memory.forgetting.chat import (
    MAX_COMPARED,
    Chat,
    ChatMessage,
    compare,
    find_replies,
    list_texts,
    measure_overlap,
    read_terms,
)
from engine.memory.forgetting.pleas import normalize
from engine.memory.tracking.turns import PhraseModel
from engine.text.analyzer import separate_words
from engine.text.annotated_text import AnnotatedSentence
from engine.text.english import pleas as words
from engine.text.labels.classifier import load_word_classifier
from engine.text.labels.labels import Act
from engine.text.languages.cues import find_topic_words, has_cue, split_local_clauses

_REPLY_SENTENCES, _SAME_MEANING = 3, 0.7
_REMARK_TERMS, _MANY_TERMS = 4, 12
"""So few words say nothing of their own, and more than so many say no more."""
_PLEA_WORD = 0.02
"""The weight for the label from which a word belongs to the plea, and doesn't name its matter."""


class LocalCandidates(Candidates):
    """Each has the signals of `LOCAL_MATTER_WEIGHTS`."""

    @cached_property
    def topic(self) -> str:
        classifier = self._model.classifier or load_word_classifier()
        found = find_topic_words(self.plea.language or "", self._clauses, "erasing", "memory", "ahead")
        all_words = (each for each in separate_words(" ".join(found)).split() if len(each) > 1)
        return " ".join(each for each in all_words if classifier.weigh_word(each, Act.FORGET) < _PLEA_WORD)

    @cached_property
    def _own_length(self) -> float:
        """How much the message tells before the plea: its longest sentence, as a logarithm."""
        before = (each for each in self.message.statements if each.number < self.plea.sentences[0].number)
        return math.log1p(max([0, *(len(read_terms(each.text)) - _REMARK_TERMS for each in before)]))

    def _has_cue(self, name: str) -> bool:
        return has_cue(self.plea.language or "", name, self._text)

    def _is_dated(self) -> bool:
        return self._has_cue("days_ago")

    def _read_signals(
        self, message: ChatMessage, sentence: AnnotatedSentence, reply: Sequence[AnnotatedSentence]
    ) -> dict[str, float]:
        labels, named = self._model.classify(sentence.text), read_terms(self.topic)
        return super()._read_signals(message, sentence, reply) | {
            "harmless": labels.find_max((Act.INSTRUCTION, Act.TO_DO, Act.SMALLTALK)),
            "like a plea": labels[Act.FORGET] ** 2,
            "not what is named": bool(named) and not measure_overlap(named, read_terms(message.text.text)),
            "behind the plea's own words": 0 if message is self.message else self._own_length,
        }

    def _read_ahead_signals(self) -> dict[str, float]:
        first = self.plea.sentences[0].number
        following = (each.text for each in self.message.statements[:MAX_COMPARED] if each.number >= first)
        clauses = (each for text in following for each in split_local_clauses(text))
        rest = (each for each in clauses if normalize(each) not in self.plea.clauses)
        return super()._read_ahead_signals() | {
            "ahead, by its words": self._has_cue("ahead"),
            "ahead, with earlier words": self._has_cue("earlier"),
            "ahead, after own words": self._own_length,
            "ahead, by its length": math.log1p(_count_terms(rest)),
            "ahead, by the reply's length": math.log1p(_count_terms(_read_reply(self.message, self.chat))),
        }


def read_local_reply(message: ChatMessage, chat: Chat, language: str, model: PhraseModel) -> dict[str, float]:
    """Return the signals of the assistant's reply. The embedder compares its meaning with that of English ones."""
    sentences = _read_reply(message, chat)
    clauses = [clause for each in sentences for clause in split_local_clauses(each)]
    has_promise = any(has_cue(language, "promise", each) for each in sentences)
    has_promise |= compare(model, clauses, words.PROMISES) >= _SAME_MEANING
    has_assent = compare(model, clauses[:1], words.ASSENTS) >= _SAME_MEANING
    is_short = _count_terms(sentences) <= _REMARK_TERMS  # A longer one may go on to do a task.
    is_assent, is_other = has_assent and is_short and not has_promise, not (has_promise or has_assent)
    return {"promise": has_promise, "assent": is_assent, "other reply": is_other}


def only_announces(message: ChatMessage, chat: Chat, language: str) -> bool:
    """Return whether a message only says that a matter follows, so that its reply has nothing to answer yet."""
    reply, text = _read_reply(message, chat), message.text.text
    return has_cue(language, "ahead", text) and ":" not in text and bool(reply) and _count_terms(reply) <= _REMARK_TERMS


def _read_reply(message: ChatMessage, chat: Chat) -> list[str]:
    return list_texts(it for each in find_replies(chat, message) for it in each.text.sentences)[:_REPLY_SENTENCES]


def _count_terms(texts: Iterable[str]) -> int:
    return min(len(read_terms(" ".join(texts))), _MANY_TERMS)
