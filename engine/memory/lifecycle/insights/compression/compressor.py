"""Plan the changes that keep the insights of a group's episodes up to date."""

from collections.abc import Iterator, MutableMapping

from engine.memory.lifecycle.insights.compression.episode_insights import COMPRESSIONS, Compression, is_up_to_date
from engine.memory.lifecycle.insights.compression.episodes import Episode, find_episodes
from engine.memory.lifecycle.insights.compression.transcript import Transcript
from engine.memory.lifecycle.insights.reconciliation import METHOD, InsightChange, Reconciler, plan_retirement
from engine.model.state import ItemState

_END_REASON = "its messages or their facts have changed"


class Compressor:
    """The episodes of a group and their stored insights, in the view of `reconciler`."""

    def __init__(self, reconciler: Reconciler) -> None:
        self._reconciler, self._view = reconciler, reconciler.view
        self._episodes = {episode.key: episode for episode in find_episodes(self._view, reconciler.key)}
        # Clients may have used these categories and keys, but only the server's insights have streams.
        self._stored = {
            each: [(key, item) for key, item in reconciler.list_stored(each.category) if item.stream]
            for each in COMPRESSIONS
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
            current = {key: item for key, item in stored if is_up_to_date(item, self._episodes.get(key))}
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
            for compression in COMPRESSIONS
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
            and is_up_to_date(item, self._episodes.get(key))
            and self._reconciler.has_derived_text(item)
            and self._reconciler.can_create(compression.category, key, replaced=item)
        ]
        return sorted(quotations, key=lambda each: -each[1].ended_at) if self._view.limits.summaries else []
