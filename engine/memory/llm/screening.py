"""Choose what a language model is paid to read: no message that surely tells nothing, and only the ends of a paste."""

from collections.abc import Iterator
from itertools import groupby

from engine.text.annotated_text import AnnotatedSentence, AnnotatedText
from engine.text.annotation import SURELY_MATERIAL, Annotation, Attribution, Duration, estimate_annotation
from engine.text.labels.labels import Act, Ask
from engine.text.passages import Span

CONTEXT_CHARACTERS, PASTE_CHARACTERS, REPLY_CHARACTERS = 300, 600, 2_000
"""What is sent of a message that only explains another, of a paste, and of an assistant's reply that is read."""
_MIN_OMITTED = 100
_MIN_PERSONAL_BY_WORDS = 0.4
_MIN_REMARK_WORDS = 5
_REQUESTS = (*Ask, Act.SMALLTALK, Act.INSTRUCTION, Act.ANNOUNCEMENT, Act.CORRECTION)


def may_matter(text: str, annotation: Annotation | None) -> bool:
    """Return False if the local reader is sure that a message has only requests, small talk, material or fiction."""
    if annotation is None or any(each.is_from_model for each in annotation.sentences):  # Another model may find more.
        return True
    sentences = AnnotatedText(text, "", annotation=annotation).sentences
    may_be_misread = len(text) <= PASTE_CHARACTERS and annotation.role_play is not Duration.ROLE_PLAY
    # What asks for nothing may tell of a thing or a project.
    is_remark = len(text.split()) >= _MIN_REMARK_WORDS and not any(map(_is_work, sentences))
    return (
        is_remark
        or any(each.may_tell for each in annotation.sentences)
        or (may_be_misread and any(map(_sounds_personal, sentences)))
    )


def _is_work(sentence: AnnotatedSentence) -> bool:
    read = sentence.annotation
    return sentence.is_question or not read.is_asserted or read.find_max(_REQUESTS) > 0


def _sounds_personal(sentence: AnnotatedSentence) -> bool:
    """The reader sometimes takes a remark for a line of a story or of a paste, so its words must agree."""
    if sentence.annotation.is_asserted or sentence.annotation[Attribution.MATERIAL] >= SURELY_MATERIAL:
        return False
    return estimate_annotation(sentence.text, (0, 0), sentence.labels)[Attribution.SELF] >= _MIN_PERSONAL_BY_WORDS


def find_long_pastes(text: str, annotation: Annotation | None) -> Iterator[Span]:
    """Yield the characters of a person's message that aren't sent: the middles of material, fiction, code and logs."""
    sentences = AnnotatedText(text, "", annotation=annotation).sentences if len(text) > PASTE_CHARACTERS else ()
    for is_paste, group in groupby(sentences, key=_is_pasted):
        run = list(group)
        yield from find_middle(run[0].start, run[-1].end, PASTE_CHARACTERS) if is_paste else ()


def _is_pasted(sentence: AnnotatedSentence) -> bool:
    if sentence.message.annotation:
        return not sentence.annotation.is_asserted
    return not (sentence.is_prose and sentence.is_in_own_words)


def find_middle(start: int, end: int, kept_characters: int) -> list[Span]:
    """Return what is left out of some characters so that only their ends remain; nothing if that saves little."""
    is_long = end - start >= kept_characters + _MIN_OMITTED
    return [(start + kept_characters // 2, end - kept_characters // 2)] if is_long else []
