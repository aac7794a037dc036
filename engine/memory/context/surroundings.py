"""Find what a sentence needs to be understood, so that a shorter line never turns its meaning round."""

import re
from collections.abc import Iterator
from itertools import islice, takewhile

from engine.memory.context.corpus import Corpus
from engine.memory.context.messages import NEGATIONS, Message, Sentence
from engine.memory.context.table_rows import complete_row
from engine.text.english import cues
from engine.text.labels.labels import Act
from engine.text.measures import count_names
from engine.text.noise_filter import is_yes_or_no

_LIST_ITEM = re.compile(r"[ \t]*(?:[-*+•]\s|\**\d{1,3}[.)]|\|)|[ \t]{2}")
_MAX_BARE_TERMS = 5
_MAX_ANSWER_TERMS = 3
"""Words with a meaning up to which a reply says nothing without its question."""
_MAX_REFERENCES, _MAX_CORRECTION_DISTANCE = 2, 6
"""Sentences before one that its pronouns may lead to, and those after it among which it may be taken back."""
_CLEAR_CORRECTION = 0.7


def find_needed(corpus: Corpus, sentence: Sentence, *, is_pinned: bool = False) -> list[Sentence]:
    """Return a sentence and those without which it isn't shown. A match brings the rest of a short message."""
    message = sentence.message
    needed = [sentence]
    if message.is_short and not is_pinned:
        needed += (each for each in message.sentences if not each.is_small_talk or is_yes_or_no(each.text))
    needed += [*_find_frames(sentence), *_find_corrections(corpus, sentence)]
    if (reply := _find_reply(corpus, sentence)) and is_yes_or_no(reply.text):
        needed.append(reply.sentences[0])
    first = (
        min((each for each in needed if each.message is message), key=lambda each: each.number)
        if message.is_short and not is_pinned
        else sentence
    )
    for _ in range(_MAX_REFERENCES):
        if first.message is not message or not (antecedent := _find_antecedent(corpus, first)):
            break
        needed.append(first := antecedent)
    return list(dict.fromkeys(needed))


def find_continuation(corpus: Corpus, sentence: Sentence) -> list[Sentence]:
    """Return what is added if there is room: the rest of a list or of code, a reply, who "he" is, more about "it"."""
    sentences = sentence.message.sentences
    if sentence.text.rstrip("*").endswith(":") or _is_in_block(sentence):
        before = takewhile(_is_in_block, reversed(sentences[: sentence.number + 1]))
        return [*before, *takewhile(_is_in_block, sentences[sentence.number + 1 :])]
    if (reply := _find_reply(corpus, sentence)) is None:
        following = sentences[sentence.number + 1 :][:1]
        previous = sentences[: sentence.number][-1:] if _has_open_pronoun(sentence) else []
        return [
            *previous,
            *(each for each in following if each.has(cues.REFERENCE) and Act.SMALLTALK not in each.labels),
        ]
    return find_needed(corpus, next((each for each in reply.sentences if not each.is_small_talk), reply.sentences[0]))


def _has_open_pronoun(sentence: Sentence) -> bool:
    """Return whether a sentence says "he" or "she" before it has a name or a word for a person."""
    if (pronoun := cues.LATE_PRONOUN.search(sentence.lower)) is None:
        return False
    before = sentence.text[: pronoun.start()]
    return not count_names(before) and not any(each.search(before.lower()) for each in cues.PEOPLE.values())


def _find_reply(corpus: Corpus, sentence: Sentence) -> Message | None:
    """Return what a person replied, if the sentence is a question."""
    reply = corpus.find_neighbour(sentence.message, is_next=True) if sentence.is_question else None
    return reply if reply and reply.is_by_person and not _has_same_speaker(reply, sentence.message) else None


def _find_antecedent(corpus: Corpus, sentence: Sentence) -> Sentence | None:
    """Return the sentence that "it" refers to, or the question before a short answer."""
    message, refers = sentence.message, sentence.has(cues.REFERENCE)
    before = next((each for each in reversed(message.sentences[: sentence.number]) if not each.is_noise), None)
    is_answer = is_yes_or_no(sentence.text) or (
        len(sentence.terms) <= _MAX_ANSWER_TERMS and not sentence.is_about_speaker
    )
    if before is None and (refers or is_answer) and (previous := corpus.find_neighbour(message, is_next=False)):
        if sentence.retracts_last_turn and not _has_same_speaker(previous, message):
            return None  # "That was a joke" is not about the reply.
        questions = [each for each in previous.sentences[-2:] if each.is_question]
        before = None if previous.is_cut else (questions or previous.sentences)[-1]
    return before if before and (refers or (is_answer and before.is_question)) else None


def _find_frames(sentence: Sentence) -> Iterator[Sentence]:
    """Yield what says whose words these are, or what a list is of: "Imagine …", "He wrote:", "Foods to avoid:"."""
    message = sentence.message
    before = message.sentences[: sentence.number][::-1]
    frames: list[Iterator[Sentence]] = []
    if message.is_by_person:
        frames.append(each for each in before if each.may_open_fiction)
        if not sentence.is_own:
            frames.append(each for each in (*before, *reversed(message.sentences)) if each.is_own)
    if sentence.is_in_quotes:
        frames.append(each for each in before if '"' in each.text or "“" in each.text)
    if message.is_section:
        yield from complete_row(sentence)
    if _is_in_block(sentence):
        line_start = message.text.rfind("\n", 0, sentence.start)
        frames.append(each for each in reversed(before) if each.start > line_start)
        run = list(takewhile(_is_in_block, before))
        frames.append(each for each in run if not _LIST_ITEM.match(each.text) and _LIST_ITEM.match(sentence.text))
        frames.append(iter(before[len(run) :][:1] or run[-1:]))
        frames.append(each for each in run[-1:] if not _LIST_ITEM.match(each.text) and each.is_prose)
    else:
        paragraph_start = message.text.rfind("\n\n", 0, before[0].start) if before else 0
        frames.append(each for each in before if each.start > paragraph_start and each.text.rstrip("*").endswith(":"))
    yield from filter(None, (next(each, None) for each in frames))


def _find_corrections(corpus: Corpus, sentence: Sentence) -> Iterator[Sentence]:
    """Yield what takes back or restricts a sentence, in its message or at the start of the speaker's next one."""
    message = sentence.message
    after = message.sentences[sentence.number + 1 :]
    if after and not after[0].is_question and _restricts(after[0]):
        yield after[0]
    if not message.is_by_person:
        return
    if sentence.retraction:
        yield sentence.retraction
    yield from islice(
        (
            each
            for each in after
            if Act.CHANGE in each.labels
            and (each.terms & sentence.terms or each.labels.shares_subject(sentence.labels))
        ),
        1,
    )
    for correction in (*after[:_MAX_CORRECTION_DISTANCE], *_find_next_turn(corpus, message)):
        if correction.may_correct or correction.retracts_last_turn or Act.CORRECTION in correction.labels:
            yield from _complete_correction(correction)


def find_later_correction(corpus: Corpus, sentence: Sentence) -> list[Sentence]:
    """Return the start of the speaker's next message if it corrects this sentence: "That was about my father". It must
    be clearer than a correction of a match, since every prompt may get it."""
    message = sentence.message
    for first in _find_next_turn(corpus, message) if message.is_by_person and message.item.stream else ():
        correction = _complete_correction(first)
        if first.retracts_last_turn:
            return correction
        terms = {term for each in correction for term in each.terms} - NEGATIONS
        is_about_it = not terms.isdisjoint(sentence.terms) or terms.isdisjoint(message.terms)
        if is_about_it and any(Act.CORRECTION in each.labels for each in correction):
            return correction
    return []


def _find_next_turn(corpus: Corpus, message: Message) -> list[Sentence]:
    """Return the first sentence of the speaker's next message, unless it answers a question: "No, …"."""
    following, is_asked = corpus.find_neighbour(message, is_next=True), False
    if following and not _has_same_speaker(following, message):
        is_asked = any(each.is_question for each in following.sentences[-1:])
        following = corpus.find_neighbour(following, is_next=True)
    first = following.sentences[:1] if following and _has_same_speaker(following, message) else []
    return [
        sentence
        for sentence in first
        if not is_asked or sentence.labels[Act.CORRECTION] >= _CLEAR_CORRECTION or sentence.retracts_last_turn
    ]


def _complete_correction(first: Sentence) -> list[Sentence]:
    """After "No, wait.", the correction itself is still to come."""
    return first.message.sentences[first.number :][: 1 if len(first.terms) > 1 else 2]


def _restricts(sentence: Sentence) -> bool:
    is_dependent = sentence.has(cues.REFERENCE) or len(sentence.terms) <= _MAX_ANSWER_TERMS
    return sentence.has(cues.RESTRICTION) or (
        is_dependent and (sentence.has(cues.NEGATION) or Act.CHANGE in sentence.labels)
    )


def _is_in_block(sentence: Sentence) -> bool:
    """Return whether a sentence is code or in a list. Short lines without punctuation are a list too."""
    text = sentence.message.text
    line_start = text.rfind("\n", 0, sentence.start) + 1
    is_bare = line_start == sentence.start and sentence.text[-1].isalnum() and len(sentence.terms) <= _MAX_BARE_TERMS
    return not sentence.is_prose or (is_bare and "\n" in text) or _LIST_ITEM.match(text, line_start) is not None


def _has_same_speaker(one: Message, other: Message) -> bool:
    return (one.author, one.is_by_person) == (other.author, other.is_by_person)
