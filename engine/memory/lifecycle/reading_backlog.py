"""Count the events that a language model has yet to read, and estimate what a backfill would cost."""

import math
from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np
import orjson

from engine.database.journal.item_index import ItemIndex
from engine.database.projections.columns.version_columns import Numbers
from engine.database.projections.columns.visibility import Scope
from engine.database.read.tracked_items import list_own_versions
from engine.memory.lifecycle.facts.fact_background import INSTRUCTIONS, MAX_INSTRUCTION_CHARACTERS
from engine.memory.lifecycle.facts.model_input import CONTEXT_CHARACTERS, REPLY_CHARACTERS, find_long_pastes, may_matter
from engine.memory.lifecycle.reading_progress import (
    find_unread_ranges,
    find_waiting_ranges,
    list_events,
    split_segments,
)
from engine.memory.llm.background import MAX_KNOWN_FACTS, Background
from engine.memory.llm.fact_prompt import create_prompt
from engine.memory.llm.model_extractor import ModelFactExtractor
from engine.model.documents import is_section
from engine.model.state import ItemState
from engine.text.annotation import read_annotation
from engine.text.event_text import read_content
from engine.text.fact_extractor import ModelUsage
from engine.text.roles import read_role
from engine.text.speakers import find_speaker, is_from_person
from memql.catalog.catalog import Catalog
from memql.catalog.predicates import PREDICATES

_SAMPLED_EVENTS = 1_024
_CHARACTERS_PER_TOKEN = 4
"""Usual for English and JSON. Budgets assume fewer, to be safe."""
_TOKENS_PER_ENTRY = 30
"""A known fact in a prompt, or the number, time and speaker of an event."""


@dataclass(frozen=True, slots=True)
class WaitingEvents:
    """The events that the worker has yet to read, and the age of the oldest. It has read all up to `position`."""

    count: int
    seconds: float
    position: int


@dataclass(frozen=True, slots=True)
class UnreadEstimate:
    """The messages that no model has read, and the cost of a backfill, which reads all others again too."""

    count: int = 0
    calls: int = 0
    input_tokens: int = 0

    def describe(self) -> str:
        messages = "1 older message" if self.count == 1 else f"{self.count:,} older messages"
        cost = f"{self.calls:,} {'call' if self.calls == 1 else 'calls'} and {self.input_tokens:,} input tokens"
        return f"the language model has not read {messages}; `memql consolidate` would take about {cost}"


def count_waiting(scope: Scope, now: int) -> WaitingEvents:
    events, column = list_events(scope, find_waiting_ranges(scope.columns)), scope.columns.column
    if not len(events):
        return WaitingEvents(0, 0.0, scope.position)
    seconds = max(now - int(column("recorded_at")[events[0]]), 0) / 1e6
    return WaitingEvents(len(events), round(seconds, 1), int(column("born")[events[0]]) - 1)


def list_unread(scope: Scope) -> Numbers:
    return list_events(scope, find_unread_ranges(scope.columns))


class BackfillEstimator:
    """Measures a sample of a backfill's batches. It needs no open tenant, and calls no model."""

    def __init__(self, scope: Scope, index: ItemIndex, catalog: Catalog, extractor: ModelFactExtractor) -> None:
        self._scope, self._index, self._catalog, self._options = scope, index, catalog, extractor.model.options
        memories = self._read(list_own_versions(scope, INSTRUCTIONS.owner, "Memory").tolist())
        text = "\n".join(str(each.properties["text"]) for each in memories)[:MAX_INSTRUCTION_CHARACTERS]
        kinds = {name: kind.description for name, kind in catalog.kinds.items() if kind.is_declared}
        background = Background([text] if text else (), kinds)
        self._reads_all = extractor.reads_all(background) or catalog.predicates.keys() != PREDICATES.keys()
        empty = create_prompt(catalog.predicates, (), (), background)
        self._fixed_characters = len(empty.instructions) + len(orjson.dumps(empty.schema))

    def estimate(self, unread: Numbers, batch_size: int) -> UnreadEstimate:
        """Return the estimate for a tenant with these unread events. Sections of documents are no messages."""
        sample = self._read(unread[:: len(unread) // _SAMPLED_EVENTS + 1].tolist())
        if not (message_count := sum(not is_section(event) for event in sample)):
            return UnreadEstimate()
        events = np.flatnonzero(self._scope.visible_of_kinds("Event"))
        step = batch_size * math.ceil(len(events) / _SAMPLED_EVENTS)
        batches = [events[start : start + batch_size].tolist() for start in range(0, len(events), step)]
        segments = (segment for batch in batches for segment in split_segments(self._scope.columns, batch))
        usage = sum((self._estimate_segment(self._read(segment)) for segment in segments), ModelUsage())
        factor = len(events) / sum(map(len, batches))
        count = round(len(unread) * message_count / len(sample))
        return UnreadEstimate(count, round(usage.calls * factor), int(float(f"{usage.input_tokens * factor:.2g}")))

    def _estimate_segment(self, segment: Sequence[ItemState]) -> ModelUsage:
        lengths = list(map(self._count_read_characters, segment))
        if not (calls := math.ceil(sum(lengths) / self._options.request_characters)):
            return ModelUsage()
        others = (read_content(event) for event, length in zip(segment, lengths, strict=True) if not length)
        context = min(sum(min(len(text), CONTEXT_CHARACTERS) for text in others), self._options.context_characters)
        facts = list_own_versions(self._scope, segment[0].owner, "Fact")
        entries = len(segment) + calls * min(int((facts < segment[-1].dense).sum()), MAX_KNOWN_FACTS)
        characters = calls * (self._fixed_characters + context) + sum(lengths)
        return ModelUsage(calls, characters // _CHARACTERS_PER_TOKEN + entries * _TOKENS_PER_ENTRY)

    def _count_read_characters(self, event: ItemState) -> int:
        """Return how much of an event the model is asked to read."""
        if not (find_speaker(event) and read_role(event.properties.get("role")) in ("user", "assistant")):
            return 0
        root = self._index.memory_root(event)
        if not (version := int(self._scope.visible_versions(np.array([root]))[0])):
            return 0
        text, annotation = read_content(event), read_annotation(self._read([version])[0].properties)
        if self._reads_all:
            return len(text)
        if not is_from_person(event):
            return min(len(text), REPLY_CHARACTERS)
        if not may_matter(text, annotation):
            return 0
        return len(text) - sum(end - start for start, end in find_long_pastes(text, annotation))

    def _read(self, dense_ids: Sequence[int]) -> list[ItemState]:
        items = self._index.items(dense_ids) if dense_ids else {}
        return [items[dense] for dense in dense_ids]
