"""Estimate what it costs to fill types from the texts that haven't been read for them. No model is called."""

import math
from collections import defaultdict
from collections.abc import Iterable, Sequence
from itertools import chain
from typing import NamedTuple

import numpy as np
import orjson

from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.claims.texts import TextSelector
from engine.memory.lifecycle.insights.groups import find_groups_of
from engine.memory.lifecycle.insights.reconciliation import ActorLookup, Reconciler
from engine.memory.lifecycle.insights.summaries import find_missing_summaries
from engine.memory.lifecycle.insights.theme_insights import find_untitled_themes
from engine.memory.lifecycle.reading_progress import group_documents, split_segments
from engine.memory.llm.claims.extractor import ClaimExtractor, measure_call
from engine.memory.llm.claims.passages import Passage
from engine.memory.llm.claims.prompt import ClaimsReply, create_prompt
from engine.memory.llm.language_model import Prompt
from engine.memory.llm.model_extractor import ModelFactExtractor
from engine.model.state import ItemState
from memql.catalog.extraction_rules import ORGANIZATION, ExtractionRules, find_audience, select_types

_SAMPLED_EVENTS = 1_024
_CHARACTERS_PER_TOKEN = 4
_MEGABYTE = 1_000_000
_CHARACTERS_PER_INSIGHT, _TOKENS_PER_INSIGHT = 5_000, 230
"""Text of documents for which a theme gets a title or an entity a summary, and the input of that call. Both were
counted in thirty notes of 500 words."""


class ClaimEstimate(NamedTuple):
    """The messages and sections that are unread, and the cost of reading them. The `insight_calls` for titles and
    summaries follow by themselves."""

    text_count: int = 0
    calls: int = 0
    input_tokens: int = 0
    insight_calls: int = 0

    def describe(self) -> str:
        texts = "1 earlier text" if self.text_count == 1 else f"{self.text_count:,} earlier messages and sections"
        cost = _describe_cost(self.calls, self.input_tokens)
        if self.insight_calls:
            insights = _describe_cost(self.insight_calls, self.insight_calls * _TOKENS_PER_INSIGHT)
            cost += f", and {insights} for the documents' titles of themes and summaries"
        return f"to fill the types from {texts} too, run `memql consolidate --types`: about {cost}"


def add_estimates(estimates: Iterable[Sequence[int]]) -> ClaimEstimate:
    return ClaimEstimate(*map(sum, zip(*estimates, strict=True)))


def describe_sync_cost(rules: ExtractionRules, extractor: ModelFactExtractor) -> list[str]:
    """Return what further documents of the organization will cost; nothing if they fill no type."""
    if not (types := select_types(rules, ORGANIZATION)):
        return []
    calls = math.ceil(_MEGABYTE / measure_call(extractor))
    insight_calls = _MEGABYTE // _CHARACTERS_PER_INSIGHT

    characters = _MEGABYTE + calls * _count_characters(create_prompt(types, ORGANIZATION, Passage((), ()), ()))
    cost = _describe_cost(
        calls + insight_calls, characters // _CHARACTERS_PER_TOKEN + insight_calls * _TOKENS_PER_INSIGHT
    )
    return [f"a sync takes about {cost} for each MB of text; {insight_calls} of the calls are for titles and summaries"]


def _describe_cost(calls: int, tokens: int) -> str:
    return f"{calls:,} {'call' if calls == 1 else 'calls'} and {int(float(f'{tokens:.2g}')):,} input tokens"


def estimate_claims(
    view: ReadView, rules: ExtractionRules, extractor: ModelFactExtractor, actor_of: ActorLookup
) -> ClaimEstimate:
    """Measure a sample of the batches of a backfill in one journal. The view has all owners and times."""
    columns = view.scope.columns
    events = columns.remove_copies(np.flatnonzero(view.scope.visible_of_kinds("Event")))
    size = view.limits.consolidation_events
    step = size * max(math.ceil(len(events) / _SAMPLED_EVENTS), 1)
    batches = [events[start : start + size].tolist() for start in range(0, len(events), step)]

    totals = np.zeros(len(ClaimEstimate._fields))
    for group in (group for batch in batches for group in group_documents(columns, split_segments(columns, batch))):
        by_audience = defaultdict(list)
        for event in view.items(chain(*group)):
            by_audience[find_audience(event.owner, event.domain)].append(event)
        for audience, own in by_audience.items():
            totals += np.array(_measure(view, rules, extractor, audience, own))

    estimate = ClaimEstimate(
        *(round(total * len(events) / max(sum(map(len, batches)), 1)) for total in totals.tolist())
    )
    sections = events[columns.are_put_sections(events)]
    return estimate._replace(insight_calls=_count_missing_insights(view, sections.tolist(), actor_of))


def _measure(
    view: ReadView, rules: ExtractionRules, extractor: ModelFactExtractor, audience: str, events: Sequence[ItemState]
) -> ClaimEstimate:
    if not (types := select_types(rules, audience)):
        return ClaimEstimate()
    selector = TextSelector(view, types, audience)
    unread = selector.select_unread(events)
    texts = selector.read_texts([event for event in events if event.id in unread])

    prompts = list(ClaimExtractor(extractor, types, audience, texts).list_prompts())
    return ClaimEstimate(len(unread), len(prompts), sum(map(_count_characters, prompts)) // _CHARACTERS_PER_TOKEN)


def _count_characters(prompt: Prompt[ClaimsReply]) -> int:
    return len(prompt.instructions) + len(prompt.data) + len(orjson.dumps(prompt.schema))


def _count_missing_insights(view: ReadView, sections: Sequence[int], actor_of: ActorLookup) -> int:
    reconcilers = (Reconciler(view, key, actor_of) for key in find_groups_of(view, sections))
    return sum(len([*find_untitled_themes(each), *find_missing_summaries(each)]) for each in reconcilers)
