"""Read to-dos, appointments and what is done in other languages than English: a whole sentence at a time, by its
labels and a few cues. Its words are the title."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import datetime, time

from engine.memory.tracking.tasks.due import Due
from engine.memory.tracking.tasks.matters import Matter
from engine.memory.tracking.tasks.mentions import CONCEIVABLE, LIKELY, PLAUSIBLE, Outcome, Plan, Report
from engine.memory.tracking.turns import PhraseModel, Turn
from engine.text.analyzer import separate_words
from engine.text.annotated_text import AnnotatedSentence
from engine.text.folding import fold
from engine.text.labels.labels import Act, Ask
from engine.text.languages.cues import UNSPACED_LANGUAGES, find_topic_words, has_cue, read_cue
from engine.text.time_expressions import find_local_times, to_datetime
from engine.text.time_expressions.other_languages import translate_times

_MAX_TITLE_CHARACTERS = 200
"""A longer sentence is about more than a task."""
_DATED = 0.2
"""The probability from which a sentence that names a coming day is an appointment."""
_UNCUED = 0.3
"""The probability from which a statement without a word of obligation is a to-do."""
_NO_CHORES = Ask.DRAFT, Ask.TASKS, Act.INSTRUCTION
_STEM_LETTERS = 5
_FIRST_MORNING_HOUR, _HOURS, _MINUTES = 7, 24, 60


def find_local_mentions(turn: Turn, language: str, model: PhraseModel) -> Iterator[Plan | Report]:
    for sentence in _join_dates(turn.text.sentences, language, model):
        is_own = sentence.is_prose and sentence.is_sincere and not sentence.has_pasted_words
        is_short = len(sentence.text) <= _MAX_TITLE_CHARACTERS
        if is_own and is_short and not turn.is_to_person and (mention := _read(sentence, language, turn.time)):
            yield mention


def _join_dates(
    sentences: Sequence[AnnotatedSentence], language: str, model: PhraseModel
) -> Iterator[AnnotatedSentence]:
    """Yield the sentences, and as one those that were cut at the point of "12. Januar" or "8.1. um 9"."""
    remaining = list(reversed(sentences))
    while remaining:
        sentence = remaining.pop()
        if remaining and sentence.text[-2:-1].isdigit():
            text, cut = sentence.message.excerpt(sentence.start, remaining[-1].end), len(sentence.text)
            goes_on = remaining[-1].text[0].islower()
            if any(each.start < cut < each.end + goes_on for each in translate_times(text, language)):
                sentence = replace(sentence, end=remaining.pop().end, text=text)
                sentence.labels = model.classify(text)
        yield sentence


def _read(sentence: AnnotatedSentence, language: str, said_at: datetime) -> Plan | Report | None:
    text, labels, span = sentence.text, sentence.labels, (sentence.start, sentence.end)
    if not (matter := _read_matter(text, language)) or labels.find_max(_NO_CHORES) >= LIKELY:
        return None
    due, title = _find_due(text, language, said_at), text.rstrip(".!。！ ")
    has_obligation = has_cue(language, "obligation", text) and not has_cue(language, "idiom", text)
    rival = labels.find_max((Act.ABOUT, Act.EVENT, Act.DONE, Act.GOAL))
    if not has_obligation and due.day and labels[Act.APPOINTMENT] >= max(_DATED, labels[Act.TO_DO], rival):
        return Plan("appointment", *span, title, "", matter, due)
    is_request = sentence.is_question or labels.find_max(Ask) >= LIKELY
    minimum = (PLAUSIBLE if is_request else CONCEIVABLE) if has_obligation else LIKELY if is_request else _UNCUED
    is_reminder = has_cue(language, "reminder", text) and not sentence.is_question
    if is_reminder or labels[Act.TO_DO] >= max(minimum, 0 if has_obligation else rival):
        return Plan("todo", *span, title, "", matter, due, is_reminder)
    is_done = labels[Act.DONE] >= (0 if has_cue(language, "finished", text) else CONCEIVABLE)
    is_ahead = has_obligation or (due.day is not None and due.day > said_at.date())
    is_denied = has_cue(language, "negation", text) and labels[Act.DONE] < LIKELY
    if is_done and not (is_ahead or is_denied or sentence.is_question):
        outcome = Outcome.FINISHED if labels[Act.DONE] >= PLAUSIBLE else Outcome.HAPPENED
        return Report(outcome, *span, [matter], False, frozenset(), labels[Act.DONE], Due(), False, is_local=True)
    return None


def _read_matter(text: str, language: str) -> Matter:
    """Return the words of a sentence without its cues and times. Their beginnings stand in for stems."""
    for each in reversed(translate_times(text, language)):
        text = f"{text[: each.start]} {text[each.end :]}"
    words = " ".join(find_topic_words(language, text, "obligation", "reminder", "clock"))
    shortest = 2 if language in UNSPACED_LANGUAGES else 3
    terms = frozenset(word[:_STEM_LETTERS] for word in separate_words(words).split() if len(word) >= shortest)
    return Matter(words, terms, terms, ())


def _find_due(text: str, language: str, said_at: datetime) -> Due:
    """Return the last day that a sentence names, unless it is past, with its hour. Of a period it is the end."""
    times = find_local_times(text, language, said_at, selector="future")
    days = (to_datetime(each.time_span.end - 1).astimezone(said_at.tzinfo).date() for each in reversed(times))
    if not (day := next((each for each in days if each >= said_at.date()), None)):
        return Due()
    if match := read_cue(language, "clock").search(fold(text)):
        hour, minute, *_ = (*(int(each) for each in match.groups() if each), 0)
        if hour < _HOURS and minute < _MINUTES:
            return Due(day, time(hour + 12 * (0 < hour < _FIRST_MORNING_HOUR), minute))
    return Due(day)
