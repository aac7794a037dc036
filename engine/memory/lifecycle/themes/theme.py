"""Derive the themes of a group of memories: communities with enough in common, described by their own words.

The functions are pure: the same memories and former communities give the same themes.
"""

import math
from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Literal

import numpy as np

from engine.memory.lifecycle.themes.communities import find_communities, rank_nodes
from engine.memory.lifecycle.themes.memory_graph import MemoryGraph, Numbers, Vectors, build_graph
from engine.memory.lifecycle.themes.theme_text import (
    Quote,
    Vocabulary,
    find_quotes,
    informative_words,
    remove_code,
    select_quotes,
    select_tags,
)
from engine.memory.lifecycle.themes.theme_title import format_title, select_title_phrases
from engine.text.analyzer import separate_words
from engine.text.labels.classifier import load_word_classifier
from engine.text.labels.labels import LASTING, TASKS, Act, Ask
from engine.text.speaker_labels import label_speaker
from memql.types.values import instant

_MIN_WORDS = 2
"""Informative words of a memory that can belong to a theme. Shorter ones are replies."""
_MIN_TAGS, _TAGS_WEIGHT = 2, 1.2
"""Keywords that a theme has at least, and the least total weight of the best three. Communities with less in common are
people who agree with each other."""
_KNOWN_THEME_SHARE = 0.5
"""Share of that weight which a community needs that has a theme already, so that themes don't come and go."""
_TITLE_MEMORIES = 50
"""Memories of a theme, the most central ones, in which the phrases of its title are counted: all would double the time
of an update."""
_TREND_MONTHS = 3
"""Months that are compared with as many before them."""
_TREND_RATIO = 1.5
_TELLING = (*LASTING, *TASKS, Act.AMOUNT, Act.EVENT, Ask.ADVICE, Ask.DRAFT)
"""The labels of messages that say something about their author, or about what they are working on."""
_IDLE, _MIN_IDLE_SHARE = (Act.SMALLTALK, Ask.GENERAL), 0.4

Trend = Literal["rising", "steady", "falling"]


@dataclass(frozen=True, slots=True)
class GroupMemory:
    """A memory of a group. `time` is when it was said, in microseconds; `day` the day of which it tells, counted from
    1970; `community` its former one (0: none). `is_by_person` is false for what an assistant or a tool wrote."""

    root: int
    id: str
    text: str
    author: str
    time: int
    day: int
    entities: Sequence[int]
    community: int
    is_by_person: bool = True


@dataclass(frozen=True)
class MemoryGroup:
    """The memories of one owner and domain, in the order of recording, with their unit vectors (zeros: none).

    `participants` are names that most of them mention, such as those of the speakers. `known_themes` are the
    communities that have a theme.
    """

    memories: Sequence[GroupMemory]
    vectors: Vectors
    participants: Sequence[str] = ()
    known_themes: Collection[int] = ()

    @cached_property
    def prose(self) -> list[str]:
        """The text of each memory without code, whose words say little about its subject."""
        return [remove_code(memory.text) for memory in self.memories]

    @cached_property
    def words(self) -> list[list[str]]:
        """The informative words of each memory, without the names of authors and participants."""
        names = {word for name in self.participants for word in separate_words(name).split()}
        names.update(word for memory in self.memories for word in separate_words(memory.author).split())
        return [[word for word in informative_words(text) if word not in names] for text in self.prose]


@dataclass(frozen=True, slots=True)
class Theme:
    """What several memories have in common. `community` is its number, which stays the same as memories are added.

    `text` quotes the memories `sources`; `title` and `tags` are words of these quotes. `evidence` has the most central
    memories with their weights, from 0 to 1. `confidence` is the share of its memories' connections that stay within
    the theme.
    """

    community: int
    title: str
    text: str
    tags: Sequence[str]
    sources: Sequence[str]
    evidence: Mapping[str, float]
    memory_count: int
    monthly_counts: Mapping[str, int]
    trend: Trend
    confidence: float


@dataclass(frozen=True, slots=True)
class GroupAnalysis:
    """The themes of a group, and the community (0: none) and rank of each of its memories, by their ids."""

    themes: Sequence[Theme]
    communities: Mapping[str, int]
    ranks: Mapping[str, float]


def analyze_group(
    group: MemoryGroup, min_memories: int, max_evidence: int, reserved: Collection[int] = ()
) -> GroupAnalysis:
    """Return the themes of the group that have at least `min_memories`. New communities don't get the numbers in
    `reserved`."""
    has_content = np.array([len(each) >= _MIN_WORDS for each in group.words], np.bool_)
    words = [each if is_included else [] for each, is_included in zip(group.words, has_content, strict=True)]
    entities = [
        memory.entities if is_included else () for memory, is_included in zip(group.memories, has_content, strict=True)
    ]
    graph = build_graph(np.where(has_content[:, None], group.vectors, 0), words, entities)
    roots, former = (
        np.array([getattr(memory, name) for memory in group.memories], np.int64) for name in ("root", "community")
    )
    communities = find_communities(graph, roots, former, reserved)
    describer = _ThemeDescriber(group, graph, communities, Vocabulary(words), max_evidence)
    numbers, sizes = np.unique(communities, return_counts=True)
    themes = [
        theme
        for number, size in zip(numbers.tolist(), sizes.tolist(), strict=True)
        if number and size >= min_memories and (theme := describer.describe(number))
    ]
    ids, ranks = [memory.id for memory in group.memories], rank_nodes(graph).round(3).tolist()
    return GroupAnalysis(themes, dict(zip(ids, communities.tolist(), strict=True)), dict(zip(ids, ranks, strict=True)))


class _ThemeDescriber:
    """Describes the communities of one group."""

    def __init__(
        self, group: MemoryGroup, graph: MemoryGraph, communities: Numbers, vocabulary: Vocabulary, max_evidence: int
    ) -> None:
        self._group = group
        self._communities = communities
        self._vocabulary = vocabulary
        self._max_evidence = max_evidence
        is_inside = communities[graph.sources] == communities[graph.targets]
        self._inner_weights = graph.sum_by_node(graph.weights * is_inside)
        self._weights = graph.sum_by_node(graph.weights)
        self._group_months = count_months(memory.time for memory in group.memories)

    def describe(self, community: int) -> Theme | None:
        """Return the theme of the community, or None if its memories have too little in common."""
        members = np.flatnonzero(self._communities == community)
        centrality = self._inner_weights[members] / self._inner_weights[members].max()
        memories = {member: self._group.memories[member] for member in members.tolist()}
        if _is_small_talk(list(memories.values())):
            return None
        keywords = self._vocabulary.weigh_keywords(list(memories))
        texts = {member: self._group.prose[member] for member in memories}
        by_people = {member for member, memory in memories.items() if memory.is_by_person}
        candidates = [quote for member in texts for quote in find_quotes(member, texts[member], member in by_people)]
        order = np.lexsort((members, -centrality))
        central_texts = {member: texts[member] for member in members[order[:_TITLE_MEMORIES]].tolist()}
        phrases = select_title_phrases(central_texts, by_people, candidates, keywords)
        quotes = select_quotes(candidates, dict(zip(memories, centrality.tolist(), strict=True)), keywords, phrases)
        tags = select_tags(keywords, quotes)
        min_weight = _TAGS_WEIGHT * (_KNOWN_THEME_SHARE if community in self._group.known_themes else 1)
        if len(tags) < _MIN_TAGS or sum(sorted(keywords.values())[-3:]) < min_weight:
            return None
        evidence = order[: self._max_evidence].tolist()
        months = count_months(memory.time for memory in memories.values())
        return Theme(
            community,
            format_title(phrases or tags),
            "\n".join(self._format_quote(quote) for quote in quotes),
            tags,
            list(dict.fromkeys(memories[quote.memory].id for quote in quotes)),
            {self._group.memories[int(members[index])].id: round(float(centrality[index]), 2) for index in evidence},
            len(memories),
            months,
            self._find_trend(months),
            round(float(self._inner_weights[members].sum() / self._weights[members].sum()), 2),
        )

    def _format_quote(self, quote: Quote) -> str:
        memory = self._group.memories[quote.memory]
        author = memory.author and label_speaker(memory.author, "user" if memory.is_by_person else "")
        return f"{author}: “{quote.sentence}”" if author else f"“{quote.sentence}”"

    def _find_trend(self, months: Mapping[str, int]) -> Trend:
        """Compare the last months of the group with those before them. The present doesn't count, so that a theme
        changes only with its memories."""
        last = max(self._group_months)
        end = int(last[:4]) * 12 + int(last[5:])
        recent, earlier = 0, 0
        for month, count in months.items():
            age = end - int(month[:4]) * 12 - int(month[5:])
            recent += count if age < _TREND_MONTHS else 0
            earlier += count if _TREND_MONTHS <= age < 2 * _TREND_MONTHS else 0
        has_earlier = any(end - int(month[:4]) * 12 - int(month[5:]) >= _TREND_MONTHS for month in self._group_months)
        is_chance = abs(recent - earlier) <= math.sqrt(recent + earlier)  # as large as counts of chance events vary
        if not has_earlier or is_chance or earlier / _TREND_RATIO < recent < earlier * _TREND_RATIO:
            return "steady"
        return "rising" if recent > earlier else "falling"


def _is_small_talk(memories: Sequence[GroupMemory]) -> bool:
    """Return whether an assistant takes part, and its user mostly reacts or asks for general knowledge. What matters in
    such a chat is in its threads."""
    by_people = [memory.text for memory in memories if memory.is_by_person]
    if not by_people or len(by_people) == len(memories):
        return False
    sample = by_people[-_TITLE_MEMORIES:]
    return sum(map(_is_idle, sample)) >= _MIN_IDLE_SHARE * len(sample)


def _is_idle(text: str) -> bool:
    labels = load_word_classifier().classify(text)
    return (text.endswith("?") or bool(labels.select(_IDLE))) and not labels.select(_TELLING)


def count_months(times: Iterable[int]) -> dict[str, int]:
    """Return the number of these times in each month that has any, in order."""
    return dict(sorted(Counter(instant(time).strftime("%Y-%m") for time in times).items()))
