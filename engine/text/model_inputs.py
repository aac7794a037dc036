"""Choose the sentences of a message that the embedder and the parser get. The reader has run before them.

Much of what people send an assistant is a paste, the details of some work, or chat. Its words and passages are searched
like any text, but few of its sentences are asked for by themselves, and they give no facts.
"""

import re
from collections.abc import Callable
from functools import partial
from itertools import groupby

from engine.text.analyzer import STOP_WORDS
from engine.text.annotated_text import AnnotatedSentence, AnnotatedText
from engine.text.annotation import LIKELY, SURELY_MATERIAL, Attribution
from engine.text.labels.labels import Act, Ask
from engine.text.machine_text import blank_machine_text, blank_markup
from engine.text.noise_filter import UNINFORMATIVE_WORDS, detect_noise
from engine.text.passages import CHARACTERS_PER_TOKEN, PASSAGE_TOKENS, Span

_REMARK_CHARACTERS = PASSAGE_TOKENS * CHARACTERS_PER_TOKEN
"""The length up to which any sentence of a message may tell of a thing or a project, whatever its labels are."""
_MAX_EMBEDDED_CHARACTERS = 8_000
"""A longer message is a document, which is found by its passages."""
_MAX_EMBEDDED_SENTENCES = 32
_TELLING = tuple(act for act in Act if act is not Act.SMALLTALK)
_CHATTING = Act.SMALLTALK, *Ask
_MAX_TELLING, _MIN_CHATTING = 0.05, 0.1
"""Probabilities at which chats with an assistant lose about one fact in a thousand. The second keeps the sentences that
are unlike all that the classifier knows, such as those of a manual."""
_WORD = re.compile(r"[^\W\d_]+")


def find_embedded_sentences(message: AnnotatedText) -> list[Span]:
    """Return the sentences of a person's message that get vectors of their own: none if it has only one. The others
    have the vector of their passage."""
    if len(message.text) > _MAX_EMBEDDED_CHARACTERS or len(message.sentences) < 2:
        return []
    prose = blank_machine_text(blank_markup(message.text))
    wanted = (each for each in message.sentences if _needs_vector(each))
    spans = [(each.start, each.end) for each in wanted if not detect_noise(prose[each.start : each.end])]
    return spans[:_MAX_EMBEDDED_SENTENCES]


def find_parsed_runs(message: AnnotatedText, has_new_name: Callable[[str], bool] = lambda _: True) -> list[Span]:
    """Return the runs of sentences that may give a fact or a name. Known names are linked without the parser, so a
    detail of work needs a new one.

    >>> find_parsed_runs(AnnotatedText("How does it work? Thanks, Ada! I'm 34.", ""))
    [(18, 38)]
    """
    groups = groupby(message.sentences, partial(_needs_parse, has_new_name=has_new_name))
    runs = (list(group) for is_needed, group in groups if is_needed)
    return [(run[0].start, run[-1].end) for run in runs]


def _needs_vector(sentence: AnnotatedSentence) -> bool:
    if sentence.message.annotation is None:
        return True
    if sentence.annotation[Attribution.MATERIAL] >= SURELY_MATERIAL:
        return False
    return not _is_detail_of_work(sentence) or sentence.is_question or sentence.annotation.find_max(Ask) >= LIKELY


def _needs_parse(sentence: AnnotatedSentence, has_new_name: Callable[[str], bool]) -> bool:
    source = sentence.annotation.source if sentence.message.annotation else None
    if source is Attribution.FICTION:
        return False
    if _is_detail_of_work(sentence):
        return _may_have_name(sentence.text) and has_new_name(sentence.text)
    return _may_have_name(sentence.text) or not (source or _is_chat(sentence))


def _is_detail_of_work(sentence: AnnotatedSentence) -> bool:
    """Return whether a sentence is in a long message, and the reader finds nothing in it about anybody's life."""
    message = sentence.message
    return bool(message.annotation) and len(message.text) > _REMARK_CHARACTERS and not sentence.annotation.may_tell


def _is_chat(sentence: AnnotatedSentence) -> bool:
    """Return whether a sentence only chats or asks."""
    if sentence.message.annotation and not sentence.annotation.may_tell and sentence.annotation.find_max(Ask) >= LIKELY:
        return True
    return sentence.labels.find_max(_TELLING) < _MAX_TELLING and sentence.labels.find_max(_CHATTING) >= _MIN_CHATTING


def _may_have_name(sentence: str) -> bool:
    """Return whether a sentence has a capital, other than "I" and the start of a common first word."""
    first, *others = _WORD.findall(sentence) or [""]
    is_common = first.lower() in STOP_WORDS or first.lower() in UNINFORMATIVE_WORDS
    words = [first[1:] if is_common else first, *others]
    return any(word != word.lower() and word != "I" for word in words)
