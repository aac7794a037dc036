"""Keep the insights of a group's episodes up to date: the `conversation` summary of each, and its `procedure`.

Each is first made of quotations. A language model's text replaces that as another item, so that an erasure of any
message which the model has read reaches all that it wrote.
"""

from collections.abc import Callable, Iterator, Mapping, MutableMapping, Sequence
from dataclasses import dataclass, replace
from itertools import groupby, zip_longest

from engine.database.write.decide.dependents import SUMMARY_METHOD
from engine.memory.context.messages import Message
from engine.memory.context.text import create_entry
from engine.memory.lifecycle.insights.compression.chosen_sentences import choose_sentences
from engine.memory.lifecycle.insights.compression.episodes import Episode, find_episodes
from engine.memory.lifecycle.insights.compression.log_lines import Salience, choose_log_lines
from engine.memory.lifecycle.insights.compression.transcript import Transcript
from engine.memory.lifecycle.insights.reconciliation import (
    METHOD,
    Category,
    DerivedInsight,
    InsightChange,
    Reconciler,
    plan_retirement,
)
from engine.memory.llm.insight_writer import InsightWriter
from engine.memory.llm.usage import UsageBudget
from engine.model.documents import read_metadata
from engine.model.state import ItemState
from memql.errors import Refusal

_MAX_PROCEDURE_CHARACTERS = 1_200
_QUOTED_CONFIDENCE, _WRITTEN_CONFIDENCE = 1.0, 0.7
_Lines = Sequence[tuple[Message, str]]
_END_REASON = "its messages or their facts have changed"


def _quote_sentences(transcript: Transcript) -> _Lines:
    if not transcript.is_conversation:
        return []

    sentences = choose_sentences(transcript)
    chosen = {message: list(own) for message, own in groupby(sentences, key=lambda sentence: sentence.message)}
    lines = []
    for message, following in zip_longest(transcript.messages, transcript.messages[1:]):
        if own := chosen.get(message):
            lines.append((message, create_entry(own, "", (), is_shared=False).body))
            if own[-1].is_question and following and following not in chosen:
                lines.append((message, "…"))  # The next line would pass for the answer.
    return lines


def _quote_logs(transcript: Transcript) -> _Lines:
    if not transcript.logs:
        return []

    messages = list(transcript.logs)
    lines = choose_log_lines(list(transcript.logs.values()), _MAX_PROCEDURE_CHARACTERS, Salience.SUCCESS)
    outdated = [" ".join(each.text.split()) for each in transcript.outdated]
    lines = [line for line in lines if not any(text in line.text for text in outdated)]
    # Any log has a last line. If that is all, nothing was tried.
    return [(messages[line.log], f"> {line.text}") for line in lines] if len(lines) > 1 else []


@dataclass(frozen=True, slots=True)
class Compression:
    """A category of insights about episodes. `heading` begins their texts."""

    category: Category
    heading: str
    quote_lines: Callable[[Transcript], _Lines]
    write_text: Callable[[InsightWriter, Sequence[tuple[str, str]], UsageBudget], tuple[str, set[int]] | Refusal | None]

    def quote(self, episode: Episode, transcript: Transcript) -> DerivedInsight | None:
        """Return the insight that quotes the episode; None if that has nothing for this category."""
        if not (lines := self.quote_lines(transcript)):
            return None
        text = "\n".join(line for _, line in lines)
        return self._describe(episode, transcript.days, text, [message for message, _ in lines])

    def write(
        self, episode: Episode, days: str, texts: Mapping[Message, str], writer: InsightWriter, budget: UsageBudget
    ) -> DerivedInsight | Refusal | None:
        """Return the insight that a model writes from these texts, or what `InsightWriter` returns instead."""
        result = self.write_text(writer, [(message.speaker or "user", text) for message, text in texts.items()], budget)
        if not isinstance(result, tuple):
            return result
        cited = [message for index, message in enumerate(texts) if index in result[1]]
        insight = self._describe(episode, days, result[0], cited)
        metadata = {**insight.properties["metadata"], "model": writer.model.name}
        return replace(
            insight,
            confidence=_WRITTEN_CONFIDENCE,
            sources=[message.item.id for message in texts],
            properties={**insight.properties, "method": SUMMARY_METHOD, "metadata": metadata},
        )

    def _describe(self, episode: Episode, days: str, text: str, cited: Sequence[Message]) -> DerivedInsight:
        evidence = {message.item.id: 1.0 for message in cited}
        properties = {"memory_count": len(episode.memories), "metadata": {"messages_digest": episode.digest}}
        return DerivedInsight(
            episode.key, f"{self.heading} of {days}:\n{text}", _QUOTED_CONFIDENCE, list(evidence), evidence,
            properties=properties, valid_from=episode.ended_at,
        )  # fmt: skip


_COMPRESSIONS = (
    Compression("conversation", "Conversation", _quote_sentences, InsightWriter.write_conversation_summary),
    Compression("procedure", "Steps", _quote_logs, InsightWriter.write_procedure),
)


def _is_up_to_date(insight: ItemState, episode: Episode | None) -> bool:
    return episode is not None and read_metadata(insight).get("messages_digest") == episode.digest


class Compressor:
    """The episodes of a group and their stored insights, in the view of `reconciler`."""

    def __init__(self, reconciler: Reconciler) -> None:
        self._reconciler, self._view = reconciler, reconciler.view
        self._episodes = {episode.key: episode for episode in find_episodes(self._view, reconciler.key)}
        # Clients may have used these categories and keys, but only the server's insights have streams.
        self._stored = {
            each: [(key, item) for key, item in reconciler.list_stored(each.category) if item.stream]
            for each in _COMPRESSIONS
        }
        self._quiet_since = self._view.now - self._view.limits.summary_quiet_ms * 1000

    @property
    def seconds_until_quiet(self) -> float | None:
        """The time until the next episode has gone quiet; None if all are."""
        waits = (episode.ended_at - self._quiet_since for episode in self._episodes.values())
        return min((wait / 1e6 for wait in waits if wait > 0), default=None)

    def plan_retirements(self) -> Iterator[InsightChange]:
        """Yield the ends of outdated insights, and of those beside which an undo has restored another. Those that a
        person has corrected stay."""
        for compression, stored in self._stored.items():
            current = {key: item for key, item in stored if _is_up_to_date(item, self._episodes.get(key))}
            for key, item in stored:
                if item is not current.get(key) and self._reconciler.has_derived_text(item):
                    yield plan_retirement(compression.category, item, _END_REASON)

    def find_missing(self, fruitless: MutableMapping[str, bool]) -> list[tuple[Compression, Episode]]:
        """Return the quiet episodes without an insight. `fruitless` is that of `plan_quotation`."""
        keys = {compression: dict(stored) for compression, stored in self._stored.items()}
        return [
            (compression, episode)
            for key, episode in self._episodes.items()
            if episode.ended_at <= self._quiet_since and self._view.limits.summaries
            for compression in _COMPRESSIONS
            if key not in keys[compression]
            and compression.category + episode.digest not in fruitless
            and self._reconciler.can_create(compression.category, key)
        ]

    def plan_quotation(
        self, compression: Compression, episode: Episode, fruitless: MutableMapping[str, bool]
    ) -> InsightChange | None:
        """Return the creation of the insight that quotes an episode. If there is none, note that in `fruitless`, so
        that the next update doesn't read the messages again."""
        if insight := compression.quote(episode, Transcript(self._view, episode)):
            return self._reconciler.plan_creation(compression.category, insight)
        fruitless[compression.category + episode.digest] = True
        return None

    def find_quotations(self) -> list[tuple[Compression, Episode, ItemState]]:
        """Return the insights that a model's text may replace, the newest episodes first."""
        quotations = [
            (compression, self._episodes[key], item)
            for compression, stored in self._stored.items()
            for key, item in stored
            if item.properties.get("method") == METHOD
            and _is_up_to_date(item, self._episodes.get(key))
            and self._reconciler.has_derived_text(item)
            and self._reconciler.can_create(compression.category, key, replaced=item)
        ]
        return sorted(quotations, key=lambda each: -each[1].ended_at) if self._view.limits.summaries else []
