"""Open questions: what somebody asked at the end of a conversation, without an answer.

A question is only open if somebody else took part in the conversation, if nobody said anything after it, if nothing
that was said later takes up its subject, and if a day has passed since. An offer to help needs no answer, and neither
does a question about a time that has passed.
"""

from collections.abc import Iterator

import numpy as np

from engine.memory.lifecycle.insights.group_data import GroupData
from engine.memory.lifecycle.insights.groups import group_versions
from engine.memory.lifecycle.insights.reconciliation import DerivedInsight
from engine.memory.lifecycle.insights.replaced_facts import quote_event
from engine.memory.lifecycle.themes.theme_text import informative_words
from engine.model.local_time import local_time
from engine.model.state import ItemState
from engine.text.english.questions import OFFER
from engine.text.event_text import read_content
from engine.text.measures import question_share
from engine.text.sentences import split_sentences
from engine.text.time_expressions import DAY, find_time_expressions

_MAX_AGE = 90 * DAY
"""Age after which nobody waits for an answer any more."""
_MAX_STREAMS = 200
"""Streams whose last event is read, the newest ones."""
_MIN_SUBJECT_WORDS = 2
"""Informative words that a question needs, and that a later text shares if it takes up the subject."""
_MAX_LATER_TEXTS = 20
_MAX_QUOTE = 240
"""Characters of a question that are quoted."""
_CONFIDENCE = 0.8


def find_open_questions(group: GroupData) -> Iterator[DerivedInsight]:
    """Yield the open questions of a group. Each is named after its event."""
    view, columns = group.view, group.view.scope.columns
    versions = group_versions(view, group.key, "Event")
    if not len(versions):
        return
    streams, authors = columns.column("stream")[versions], columns.column("author")[versions]
    _, last_indexes = np.unique(streams[::-1], return_index=True)
    times = columns.column("valid_from")
    present = int(times[versions].max())
    last_events = np.sort(versions[::-1][last_indexes])[-_MAX_STREAMS:]
    ages = present - times[last_events]
    for event in view.items(last_events[(ages >= DAY) & (ages <= _MAX_AGE)].tolist()):
        sentence = _find_question(event, present)
        # Some applications only record what their users say, and not the answers.
        is_conversation = len(np.unique(authors[streams == event.stream])) > 1
        if sentence and is_conversation and not _is_taken_up(group, event, sentence):
            quote = quote_event(view, event, sentence)
            yield DerivedInsight(
                event.id,
                f"Nobody has answered {quote.author or 'this question'} since {quote.day}: “{sentence}”",
                _CONFIDENCE,
                sources=[event.id],
                evidence={quote.memory: 1.0} if quote.memory else {},
            )


def _find_question(event: ItemState, present: int) -> str | None:
    """Return the question with which an event ends, with as many sentences before it as it needs to be understood."""
    content = read_content(event)
    if question_share(content) < 1:
        return None
    sentences = split_sentences(content)
    if OFFER.search(sentences[-1]):
        return None
    text = ""
    while sentences and len(informative_words(text)) < _MIN_SUBJECT_WORDS:
        text = f"{sentences.pop()} {text}".strip()
    times = find_time_expressions(text, local_time(event))
    is_complete = len(informative_words(text)) >= _MIN_SUBJECT_WORDS and len(text) <= _MAX_QUOTE
    return text if is_complete and all(time.time_span.end > present for time in times) else None


def _is_taken_up(group: GroupData, event: ItemState, question: str) -> bool:
    """Return whether a later memory of the group is about the same subject."""
    view, words = group.view, set(informative_words(question))
    mask = np.zeros(view.scope.count, np.bool_)
    memories = group_versions(view, group.key, "Memory")
    mask[memories] = view.scope.columns.column("valid_from")[memories] > event.valid_from
    query = view.stores.texts.query(" ".join(sorted(words)), {group.key.owner})
    hits, _ = query.search(mask=mask, limit=_MAX_LATER_TEXTS)
    return any(
        len(words.intersection(informative_words(str(memory.properties.get("text"))))) >= _MIN_SUBJECT_WORDS
        for memory in view.items(hits.tolist())
    )
