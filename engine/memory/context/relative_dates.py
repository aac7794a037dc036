"""Give the dates of "yesterday" and "two weeks ago" in the best matches, since models often miscount days."""

from collections.abc import Iterator, Sequence
from datetime import tzinfo

from engine.memory.context.candidates import Candidate
from engine.memory.context.messages import Sentence
from engine.memory.context.request import Request
from engine.memory.context.text import Note
from engine.model.local_time import to_local
from engine.model.time_zones import shown_offset
from engine.text.labels.labels import Ask
from engine.text.time_expressions import find_time_expressions, mentions_time

_TOKENS_PER_SENTENCE = 330
_PRECISIONS = ("part of day", "day", "weekend", "week")
"""Months and years are easy to count."""


def select_dated(request: Request, candidates: Sequence[Candidate]) -> dict[Sentence, Sentence]:
    """If a request may ask for a time, a duration or an order, return its best matches, each with the sentence that
    tells its time: itself, or one next to it. A paste has none, since it was written on another day."""
    question = request.question
    if not (question.asks_when or question.asks_for_several or request.labels.select((Ask.AMOUNT, Ask.LIST))):
        return {}
    best = [each.sentence for each in candidates if each.is_relevant and each.is_close]
    dated = {}
    for match in best[: request.max_tokens // _TOKENS_PER_SENTENCE]:
        around = (match, *match.message.sentences[max(0, match.number - 1) : match.number + 2])
        times = (each for each in around if _is_spoken(each) and mentions_time(each.text))
        if sentence := next(times, None):
            dated[match] = sentence
    return dated


def _is_spoken(sentence: Sentence) -> bool:
    message = sentence.message
    return not (message.is_note or message.is_section) and sentence.is_own and sentence.is_meant


def note_dates(sentence: Sentence, zone: tzinfo) -> Iterator[Note]:
    """Yield a note for each time that a sentence gives relative to its own day."""
    item = sentence.message.item
    offset = shown_offset(item, zone)
    said = to_local(item.valid_from, offset)
    absolute = find_time_expressions(sentence.text, None, [said.year])
    # A bare "on Friday" may be any Friday of a story. Read as the future, only what is surely past stays past.
    for each in find_time_expressions(sentence.text, said, selector="future"):
        first, last = (to_local(time, offset).date() for time in (each.time_span.start, each.time_span.end - 1))
        is_relative = not any(other.start < each.end and each.start < other.end for other in absolute)
        if is_relative and each.relation == "during" and each.precision in _PRECISIONS and last < said.date():
            words = sentence.text[each.start : each.end]
            days = first + (last - first) / 2 if first == last or words.endswith(" ago") else f"{first} to {last}"
            yield Note(item, f"“{words}”: about {days}", [sentence])
