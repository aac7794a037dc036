"""Read an episode as contexts read messages, and shorten it for a language model."""

from collections.abc import Mapping
from functools import cached_property

import numpy as np

from engine.database.read.lineage import find_source_spans
from engine.database.read.read_view import ReadView
from engine.database.search.passages import NO_PASSAGE_QUERY
from engine.memory.context.changes import locate_passage
from engine.memory.context.corpus import Corpus
from engine.memory.context.messages import Message, Sentence, read_message_role
from engine.memory.lifecycle.insights.compression.episodes import Episode
from engine.memory.lifecycle.insights.compression.log_lines import MIN_LOG_LINES, is_long_log, shorten_log
from engine.model.documents import is_section
from engine.model.local_time import to_local, utc_offset
from engine.model.state import ItemState
from engine.text.roles import read_role
from memql.text.cleaning import clean_message

_MIN_TOOL_RESULTS = 3
"""Results of tools that are a trace, however short they are."""
_MIN_CHARACTERS = 600
"""Length of a conversation below which it is its own summary."""


class Transcript:
    """The messages of an episode, in the order in which they were said."""

    def __init__(self, view: ReadView, episode: Episode) -> None:
        self._view = view
        self._episode = episode

    @cached_property
    def corpus(self) -> Corpus:
        keep = np.zeros(self._view.scope.count, np.bool_)
        keep[self._episode.memories] = True
        return Corpus(self._view, keep, NO_PASSAGE_QUERY)

    @cached_property
    def messages(self) -> list[Message]:
        """They are read late: each start looks at all episodes without a summary, and most are too short for one."""
        return sorted(self.corpus.messages.read(self._episode.memories), key=lambda message: message.order)

    @property
    def is_conversation(self) -> bool:
        """Whether enough was said for a summary."""
        min_messages = self._view.limits.summary_messages
        if len(self._episode.memories) < min_messages:
            return False

        sizes = [len(message.text) for message in self.messages if not (message in self.logs or message.is_section)]
        return len(sizes) >= min_messages and sum(sizes) >= _MIN_CHARACTERS

    @cached_property
    def outdated(self) -> set[Sentence]:
        """The sentences that told facts which no longer hold, or may not."""
        view = self._view
        return {
            sentence
            for message in self.messages
            if (rows := self._episode.outdated.get(message.item.dense))
            for passage in filter(None, find_source_spans(view, view.relations(rows)))
            for sentence in locate_passage(message, *passage)
        }

    @cached_property
    def logs(self) -> Mapping[Message, str]:
        """The whole texts of long logs and of the results of tools; none if they are too little to compress."""
        items = filter(self._is_log, self._view.items(self._episode.memories))
        texts = {item.dense: clean_message(str(item.properties["text"])).text for item in items}
        line_count = sum(len(text.splitlines()) for text in texts.values())
        if len(texts) < _MIN_TOOL_RESULTS and line_count < MIN_LOG_LINES:
            return {}
        return {message: texts[message.item.dense] for message in self.messages if message.item.dense in texts}

    def _is_log(self, item: ItemState) -> bool:
        if is_section(item):
            return False
        return is_long_log(str(item.properties["text"])) or read_role(read_message_role(self._view, item)) == "tool"

    @property
    def days(self) -> str:
        """The speakers' day, or the first and the last."""
        items = self.messages[0].item, self.messages[-1].item
        return " to ".join(dict.fromkeys(str(to_local(item.valid_from, utc_offset(item)).date()) for item in items))

    def shorten(self, max_characters: int) -> dict[Message, str]:
        """Return the texts without outdated sentences. If they are too long, the longest are cut to equal lengths."""
        texts = {message: self.logs.get(message) or self._join_current(message) for message in self.messages}
        for number, message in enumerate(sorted(texts, key=lambda each: len(texts[each]))):
            text, share = texts[message], max_characters // (len(texts) - number)
            if len(text) > share:
                texts[message] = shorten_log(text, share) if message in self.logs else _cut_middle(text, share)
            max_characters -= len(texts[message])
        return {message: text for message, text in texts.items() if text.strip("… ")}

    def _join_current(self, message: Message) -> str:
        return " ".join("…" if each in self.outdated else each.text for each in message.sentences)


def _cut_middle(text: str, max_characters: int) -> str:
    third = max(max_characters - 1, 0) // 3
    return f"{text[: 2 * third]}…{text[len(text) - third :]}"
