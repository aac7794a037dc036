"""Estimate what it would cost to fill types from the texts that haven't been read for them. No model is called."""

import math
from collections import defaultdict
from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
import orjson

from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.claims.texts import TextSelector
from engine.memory.lifecycle.reading_progress import split_segments
from engine.memory.llm.claims.extractor import ClaimExtractor
from engine.memory.llm.model_extractor import ModelFactExtractor
from engine.model.state import ItemState
from memql.catalog.extraction_rules import ExtractionRules, find_audience, select_types

_SAMPLED_EVENTS = 1_024
_CHARACTERS_PER_TOKEN = 4


class ClaimEstimate(NamedTuple):
    """The messages and sections that are unread, and the cost of reading them."""

    text_count: int = 0
    calls: int = 0
    input_tokens: int = 0

    def describe(self) -> str:
        texts = "1 earlier text" if self.text_count == 1 else f"{self.text_count:,} earlier messages and sections"
        cost = f"{self.calls:,} {'call' if self.calls == 1 else 'calls'} and {self.input_tokens:,} input tokens"
        return f"to fill the types from {texts} too, run `memql consolidate --types`: about {cost}"


def estimate_claims(view: ReadView, rules: ExtractionRules, extractor: ModelFactExtractor) -> ClaimEstimate:
    """Measure a sample of the batches of a backfill. The view has all owners and times."""
    columns = view.scope.columns
    events = columns.remove_copies(np.flatnonzero(view.scope.visible_of_kinds("Event")))
    size = view.limits.consolidation_events
    step = size * max(math.ceil(len(events) / _SAMPLED_EVENTS), 1)
    batches = [events[start : start + size].tolist() for start in range(0, len(events), step)]

    totals = np.zeros(len(ClaimEstimate._fields))
    for segment in (segment for batch in batches for segment in split_segments(columns, batch)):
        by_audience = defaultdict(list)
        for event in view.items(segment):
            by_audience[find_audience(event.owner, event.domain)].append(event)
        for audience, own in by_audience.items():
            totals += np.array(_measure(view, rules, extractor, audience, own))

    count, calls, tokens = (totals * len(events) / max(sum(map(len, batches)), 1)).tolist()
    return ClaimEstimate(round(count), round(calls), int(float(f"{tokens:.2g}")))


def _measure(
    view: ReadView, rules: ExtractionRules, extractor: ModelFactExtractor, audience: str, events: Sequence[ItemState]
) -> ClaimEstimate:
    if not (types := select_types(rules, audience)):
        return ClaimEstimate()
    selector = TextSelector(view, types, audience)
    unread = selector.select_unread(events)
    texts = selector.read_texts([event for event in events if event.id in unread])

    prompts = list(ClaimExtractor(extractor, types, audience, texts).list_prompts())
    characters = sum(len(each.instructions) + len(each.data) + len(orjson.dumps(each.schema)) for each in prompts)
    return ClaimEstimate(len(unread), len(prompts), characters // _CHARACTERS_PER_TOKEN)
