"""Divide the conversations of one owner and domain into episodes: the messages that are summarized together."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from hashlib import sha256

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.insights.groups import GroupKey, group_versions
from engine.memory.reads.doubts import read_doubts
from engine.memory.reads.overrides import tell_erased_facts
from memql.types.values import FOREVER

MAX_MESSAGES = 60
_PAUSE = 6 * 3_600_000_000
"""Microseconds without a message after which the next one begins an episode, if the last is long enough."""


@dataclass(frozen=True, slots=True)
class Episode:
    """`key` is the id of its first memory, even if that is forgotten. `memories` are the versions that may be quoted,
    and `ended_at` is when the last was said. `outdated` has, by these versions, the rows of the DERIVED_FROM relations
    of their facts that were replaced, corrected or forgotten, or are possibly outdated."""

    key: str
    memories: list[int]
    ended_at: int
    outdated: Mapping[int, Sequence[int]]

    @property
    def digest(self) -> str:
        """A value that changes with what may be quoted. It is made of numbers, so it holds nothing to erase."""
        return sha256(repr((self.memories, self.outdated)).encode()).hexdigest()[:16]

    def is_current(self, view: ReadView) -> bool:
        """Return whether all of its memories may still be quoted in a later view."""
        is_visible = view.scope.columns.remove_erased(view.scope.visible_mask)[self.memories]
        return bool(is_visible.all() and not tell_erased_facts(view, np.array(self.memories)).any())


def find_episodes(view: ReadView, key: GroupKey) -> list[Episode]:
    """Return the episodes of a group, the newest first."""
    column, scope = view.scope.columns.column, view.scope.for_owner(key.owner)
    versions = group_versions(view, key, "Memory")
    # A summary would outlast a memory that has an end.
    versions = versions[(column("stream")[versions] > 0) & (column("valid_to")[versions] == FOREVER)]
    versions = versions[~tell_erased_facts(view, versions)]
    current = dict(zip(column("root")[versions].tolist(), versions.tolist(), strict=True))
    if not current:
        return []
    # Forgotten memories count too, so that forgetting one doesn't move the bounds of all later episodes.
    roots = np.unique(column("root")[np.flatnonzero(scope.of_kinds(scope.accessible_mask, "Memory"))])
    roots = roots[np.isin(column("stream")[roots], column("stream")[versions])]
    parts, outdated = list(_divide(view, roots)), _find_outdated(view, np.array(list(current)))
    episodes = [
        Episode(
            first.id,
            memories,
            int(column("valid_from")[memories].max()),
            {current[root]: outdated[root] for root in part if root in outdated},
        )
        for first, part in zip(view.items(part[0] for part in parts), parts, strict=True)
        if (memories := [current[root] for root in part if root in current])
    ]
    return sorted(episodes, key=lambda episode: -episode.ended_at)


def _divide(view: ReadView, roots: Numbers) -> Iterator[list[int]]:
    column, min_messages = view.scope.columns.column, view.limits.summary_messages
    parts: defaultdict[int, list[int]] = defaultdict(list)
    last_times: dict[int, int] = {}
    for root, stream, time in np.stack([roots, column("stream")[roots], column("valid_from")[roots]], 1).tolist():
        count, pause = len(parts[stream]), time - last_times.get(stream, time)
        if count >= MAX_MESSAGES or (count >= min_messages and pause >= _PAUSE):
            yield parts.pop(stream)
        parts[stream].append(root)
        last_times[stream] = time
    yield from parts.values()


def _find_outdated(view: ReadView, memories: Numbers) -> Mapping[int, Sequence[int]]:
    """Return `Episode.outdated` by the roots of these memories."""
    columns = view.scope.columns
    events = view.expand(memories, "out", ["DERIVED_FROM"])
    derived = view.expand(np.unique(events.ends), "in", ["DERIVED_FROM"], include_retired_sources=True)
    facts = np.unique(derived.ends[columns.column("kind")[derived.ends] == columns.codes.get("Fact", -1)])
    versions = view.scope.visible_versions(facts)
    is_revised = (versions > 0) & (versions != facts)
    revisions = zip(view.items(facts[is_revised]), view.items(versions[is_revised]), strict=True)
    corrected = [old.root for old, new in revisions if old.properties.get("text") != new.properties.get("text")]
    is_outdated = np.isin(derived.ends, [*facts[versions == 0], *corrected, *read_doubts(view, facts.tolist())])
    rows: defaultdict[int, list[int]] = defaultdict(list)
    for event, row in zip(derived.origins[is_outdated].tolist(), derived.rows[is_outdated].tolist(), strict=True):
        rows[event].append(row)
    pairs = zip(events.origins.tolist(), events.ends.tolist(), strict=True)
    return {memory: sorted(rows[event]) for memory, event in pairs if event in rows}
