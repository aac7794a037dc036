"""Find the pairs of entities that are named together: in one sentence, or in a short message.

Nothing is stored. The MENTIONS relations give the pairs that share a memory, for all of a tenant at once. Reading texts
takes far longer, so it only confirms the pairs that a picture may show.
"""

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from engine.database.graph_view.layout import Weights
from engine.database.graph_view.named_sentences import NamedSentence, read_named_sentences
from engine.database.projections.columns.end_index import find_sorted
from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.read.read_view import ReadView
from engine.model.state import ItemState

_MAX_OCCURRENCES = 1_000_000
"""Pairs of mentions that are counted. The memories with most names are left out first."""
_MEMORIES_PER_PAIR = 20
"""The newest memories of a pair, which are read to confirm it."""
_MAX_SENTENCE_SEARCH = 4_000_000
"""Characters in which the sentences of one pair are searched."""
_MIN_WEIGHT = 0.05


@dataclass(frozen=True, slots=True)
class Pairs:
    """Pairs of entities without a direction. `ends` has their roots, the lower one first, in the shape (pairs, 2)."""

    ends: Numbers
    weights: Weights

    def take(self, selection: Numbers | Mask) -> Pairs:
        return Pairs(self.ends[selection], self.weights[selection])


NO_PAIRS = Pairs(np.empty((0, 2), np.int64), np.empty(0))


def unite_pairs(parts: Sequence[Pairs]) -> Pairs:
    """Return each pair once, with the first weight that it has."""
    pairs = Pairs(np.concatenate([each.ends for each in parts]), np.concatenate([each.weights for each in parts]))
    keys = pairs.ends[:, 0] * (pairs.ends.max(initial=0) + 1) + pairs.ends[:, 1]
    return pairs.take(np.unique(keys, return_index=True)[1])


class CoMentions:
    """The co-mentions among some visible entities, in the visible memories of `owner` or of all owners.

    A sentence with n names adds 1 / (n - 1) to each of its pairs (Newman, 2001), so that a list counts little. The
    weight of a pair is that sum over the geometric mean of the numbers of memories that name its ends, so that a hub
    counts little too.
    """

    def __init__(
        self, view: ReadView, entities: Numbers, owner: str | None, min_weight: float, max_characters: int
    ) -> None:
        self._view, self._min_weight, self._max_characters = view, min_weight, max_characters
        self._memories, self._entities = _find_mentions(view, entities, owner)
        self.memory_counts: Numbers = np.bincount(self._entities, minlength=view.scope.count)
        """By root, the number of memories that name an entity."""

    def estimate(self) -> Pairs:
        """Return all pairs that share a memory, as if each memory were one sentence."""
        memories, keys = self._find_occurrences(None, None)
        pairs, indexes = np.unique(keys, return_inverse=True)
        shares = 1 / (np.bincount(self._memories)[memories] - 1)
        return self._weigh(pairs, np.bincount(indexes, shares, len(pairs)).astype(np.float64))

    def confirm(self, entities: Numbers, partners: Numbers | None = None) -> Pairs:
        """Return the pairs of one of `entities` and one of `partners`, by default of any entity, that a sentence names.
        If their memories have more than `max_characters`, each pair gets its turn before any gets another, and the
        weights are extrapolated."""
        memories, keys = self._find_occurrences(entities, partners)
        order = np.lexsort((-memories, keys))
        memories, keys = memories[order], keys[order]
        pairs, indexes, counts = np.unique(keys, return_inverse=True, return_counts=True)
        turns = rank_in_groups(keys)
        order = np.lexsort((-memories, -counts[indexes], turns))
        has_turn = turns[order] < _MEMORIES_PER_PAIR
        queue = memories[order[has_turn]]
        queue = queue[np.sort(np.unique(queue, return_index=True)[1])]
        read = list(read_named_sentences(self._view, queue, self._max_characters))

        sentences = [sentence.entities for _, own in read for sentence in own]
        sizes = np.array([len(each) for each in sentences], np.int64)
        numbers = np.repeat(np.arange(len(sizes)), sizes)
        roots = np.array([root for each in sentences for root in sorted(each)], np.int64)
        left, right = find_sorted(numbers, numbers)
        named = self._to_keys(roots[left], roots[right])
        is_wanted = (left < right) & np.isin(named, pairs)
        wanted_numbers = numbers[left[is_wanted]]
        shares = 1 / (sizes[wanted_numbers] - 1)
        sums = np.bincount(np.searchsorted(pairs, named[is_wanted]), shares, len(pairs))
        read_counts = np.bincount(indexes[np.isin(memories, queue[: len(read)])], minlength=len(pairs))
        weighed = self._weigh(pairs, sums * counts / np.maximum(read_counts, 1))
        return weighed.take((sums > 0) & (weighed.weights >= self._min_weight))

    def _find_occurrences(self, entities: Numbers | None, partners: Numbers | None) -> tuple[Numbers, Numbers]:
        """Return the memory and the key of the pair, for each time that one of `entities` shares a memory with one of
        `partners`. None stands for all entities."""
        is_near, is_far = (
            np.ones(len(self._entities), np.bool_) if roots is None else np.isin(self._entities, roots)
            for roots in (entities, partners)
        )
        count = self._view.scope.count
        sizes = np.bincount(self._memories[is_near], minlength=count)
        sizes *= np.bincount(self._memories[is_far], minlength=count)
        memories = np.flatnonzero(sizes)
        memories = memories[np.lexsort((-memories, sizes[memories]))]
        is_counted = np.isin(self._memories, memories[np.cumsum(sizes[memories]) <= _MAX_OCCURRENCES])
        near, far = np.flatnonzero(is_near & is_counted), np.flatnonzero(is_far & is_counted)
        left, right = find_sorted(self._memories[far], self._memories[near])
        near, far = near[left], far[right]
        # Two mentions that are both near and far were joined in both orders.
        is_first = (near < far) | ~(is_near[far] & is_far[near])
        near, far = near[is_first], far[is_first]
        return self._memories[near], self._to_keys(self._entities[near], self._entities[far])

    def _to_keys(self, first: Numbers, second: Numbers) -> Numbers:
        keys: Numbers = np.minimum(first, second) * self._view.scope.count + np.maximum(first, second)
        return keys

    def _weigh(self, keys: Numbers, sums: Weights) -> Pairs:
        ends = np.stack(np.divmod(keys, self._view.scope.count), axis=1)
        weights = sums / np.sqrt(self.memory_counts[ends].prod(axis=1))
        # The root spreads the many small weights over the range of those of relations.
        return Pairs(ends, np.clip(np.sqrt(weights), _MIN_WEIGHT, 1))


def find_shared_sentences(
    view: ReadView, ends: tuple[Numbers, Numbers], owner: str | None, limit: int
) -> tuple[list[tuple[ItemState, NamedSentence]], bool]:
    """Return up to `limit` sentences that name an entity of each end, with their memories, and whether there may be
    more. Those of the latest memories come first."""
    memories = np.intersect1d(_find_mentions(view, ends[0], owner)[0], _find_mentions(view, ends[1], owner)[0])
    groups = [set(end.tolist()) for end in ends]
    memories = memories[np.argsort(-view.scope.columns.column("valid_from")[memories], kind="stable")]
    sentences: list[tuple[ItemState, NamedSentence]] = []
    unread_count = len(memories)
    for memory, own in read_named_sentences(view, memories, _MAX_SENTENCE_SEARCH):
        sentences += ((memory, sentence) for sentence in own if all(sentence.entities & group for group in groups))
        unread_count -= 1
        if len(sentences) > limit:
            break
    return sentences[:limit], len(sentences) > limit or unread_count > 0


def rank_in_groups(groups: Numbers) -> Numbers:
    """Return for each of these sorted numbers how many equal ones are before it."""
    return np.arange(len(groups)) - np.searchsorted(groups, groups)


def _find_mentions(view: ReadView, entities: Numbers, owner: str | None) -> tuple[Numbers, Numbers]:
    """Return the roots of the memory and of the entity for each mention of these entities, sorted by memory. All
    sections of a document count as mentions of its subject."""
    scope, column = view.scope, view.scope.columns.column
    steps, about = (view.expand(entities, "in", [kind]) for kind in ("MENTIONS", "ABOUT"))
    about = about.take(np.argsort(about.ends))
    streams = np.unique(about.ends[scope.columns.are_of_kinds(about.ends, ["Stream"])])
    sections = scope.columns.by_stream.find(streams.tolist(), scope.count)
    sections = sections[scope.visible_mask[sections]]
    left, right = find_sorted(about.ends, column("stream")[sections])
    section_roots = column("root")[sections[left]]
    memories = np.concatenate([steps.ends, section_roots])
    named = np.concatenate([steps.origins, about.origins[right]])
    is_kept = scope.columns.are_of_kinds(memories, ["Memory"])
    if owner is not None:
        is_kept &= scope.read_column("owner", memories) == scope.columns.codes.get(owner, -1)
    memories, named = np.divmod(np.unique(memories[is_kept] * scope.count + named[is_kept]), scope.count)
    return memories, named
