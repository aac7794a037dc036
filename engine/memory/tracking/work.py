"""Tell whether a sentence belongs to work that its writer gives the assistant.

The details of an invitation or a cover letter read like appointments and goals. Only the request before them shows that
they are for a text.
"""

from collections.abc import Iterator
from datetime import timedelta

from engine.memory.tracking.plain_forms import split_at_separators
from engine.memory.tracking.turns import Turn
from engine.text.annotated_text import AnnotatedSentence
from engine.text.annotation import LIKELY, Attribution, SentenceAnnotation
from engine.text.english import plain_forms as english
from engine.text.english.tasks import SPEAKER
from engine.text.folding import fold
from engine.text.labels.classifier import load_word_classifier
from engine.text.labels.labels import TASKS, Act, Ask

_REACH, _PAUSE = 12, timedelta(hours=1)
"""The messages of either side, and the pause, after which work is over. Some conversations never end."""
_SURE, _SURELY_OWN = 0.9, 0.85


def is_work(sentence: SentenceAnnotation) -> bool:
    """Return whether the reader has found a request for a text, or a text to work on."""
    asks_for_text = sentence.spans is not None and sentence[Ask.DRAFT] >= max(LIKELY, sentence.find_max(TASKS))
    return asks_for_text or sentence.source is Attribution.MATERIAL


def belongs_to_work(turn: Turn, sentence: AnnotatedSentence) -> bool:
    """Return whether a sentence is said during work, and is neither a plain request to track something nor an aside."""
    if asks_to_track(turn, sentence):
        return False
    # The reader takes "Write a reminder to the team" for a chore. The linear classifier goes by its verb.
    is_order = sentence.labels[Ask.DRAFT] >= _SURE and not english.DUTY.search(fold(sentence.text))
    if is_order or _list_work(turn):
        return True
    earlier = [it for each in _iterate_recent(turn) if each.is_by_person for it in _list_work(each)]
    return bool(earlier) and not _is_aside(turn, sentence, has_material=not all(each.is_asserted for each in earlier))


def asks_to_track(turn: Turn, sentence: AnnotatedSentence) -> bool:
    """Return whether the writer plainly asks for a reminder, or for an entry in a list."""
    return bool(english.TRACKING_REQUEST.search(fold(sentence.sincere_words))) or _follows_request(turn, sentence)


def _follows_request(turn: Turn, sentence: AnnotatedSentence) -> bool:
    """Return whether another sentence asks for it, as the heading of a list or a bare "Remind me." does."""
    others = (each for each in turn.text.sentences[: sentence.number + 2] if turn.annotate(each).is_asserted)
    return not _list_work(turn) and any(english.TRACKING_REQUEST.search(fold(each.sincere_words)) for each in others)


def _list_work(turn: Turn) -> list[SentenceAnnotation]:
    annotation = turn.annotation or turn.text.annotation
    return list(filter(is_work, annotation.sentences)) if annotation else []


def _iterate_recent(turn: Turn) -> Iterator[Turn]:
    author = turn.text.author
    for _ in range(_REACH):
        if turn.previous is None or turn.time - turn.previous.time > _PAUSE:
            return
        turn = turn.previous
        if turn.text.author == author:  # In a group, one person's work isn't another's.
            yield turn


def _is_aside(turn: Turn, sentence: AnnotatedSentence, *, has_material: bool) -> bool:
    """Return whether the writer turns from the work to their own life: "thanks, I have to post it by five"."""
    annotation, text, before = turn.annotate(sentence), fold(sentence.sincere_words), turn.previous
    # A reply that is missing may have been a bare "What about?", which gets no memory.
    is_asked_for = not before or before.is_by_person or turn.question is not None
    if is_asked_for or annotation[Attribution.SELF] < _SURELY_OWN:
        return False
    if annotation[Act.TO_DO] >= _SURE:
        return bool(english.DUTY.search(text) or SPEAKER.search(text))
    # While the assistant writes a new text, any date may be meant for that.
    if not has_material or annotation[Act.APPOINTMENT] < _SURE:
        return False
    opening = fold(turn.text.sentences[0].text)
    start, end = next(split_at_separators(opening), (0, 0))
    return load_word_classifier().classify(opening[start:end])[Act.SMALLTALK] >= LIKELY
