"""Tell the paragraphs that need no parser. Much of what people say to an assistant is chat or a plain request."""

import re

from engine.text.analyzer import STOP_WORDS
from engine.text.labels.classifier import load_word_classifier
from engine.text.labels.labels import Act, Ask
from engine.text.noise_filter import UNINFORMATIVE_WORDS
from engine.text.sentences import split_sentences

_TELLING = tuple(act for act in Act if act is not Act.SMALLTALK)
_CHATTING = Act.SMALLTALK, *Ask
_MAX_TELLING, _MIN_CHATTING = 0.05, 0.1
"""Probabilities at which chats with an assistant lose about one fact in a thousand. The second keeps the sentences that
are unlike all that the classifier knows, such as those of a manual."""
_WORD = re.compile(r"[^\W\d_]+")


def is_small_talk(paragraph: str) -> bool:
    """Return whether a paragraph has no name, and each of its sentences only chats or asks.

    >>> is_small_talk("That's fascinating! How does it work?"), is_small_talk("Thanks, Ada!")
    (True, False)
    """
    sentences = split_sentences(paragraph)
    if any(map(_may_have_name, sentences)):
        return False
    # By their words alone, so that the facts don't depend on the embedder.
    labels = map(load_word_classifier().classify, sentences)
    return all(each.find_max(_TELLING) < _MAX_TELLING and each.find_max(_CHATTING) >= _MIN_CHATTING for each in labels)


def _may_have_name(sentence: str) -> bool:
    """Return whether a sentence has a capital, other than "I" and the start of a common first word."""
    first, *others = _WORD.findall(sentence) or [""]
    is_common = first.lower() in STOP_WORDS or first.lower() in UNINFORMATIVE_WORDS
    words = [first[1:] if is_common else first, *others]
    return any(word != word.lower() and word != "I" for word in words)
