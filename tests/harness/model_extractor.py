"""A fact extractor whose language model is a local imitation, and events for it to read."""

from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import Any

import pytest

from engine.memory.llm.language_model import LanguageModel
from engine.memory.llm.model_extractor import ModelFactExtractor
from engine.model.state import NEVER, ItemState
from engine.text.fact_extractor import Extraction, FactExtractor
from tests.harness.chat_api import OPTIONS, fact_of_event, serve_model
from tests.harness.embedding_api import Api
from tests.harness.fake_clock import FakeClock

MOMENT = 1_777_885_200_000_000
"""Monday, 4 May 2026, 9:00."""
ExtractorFactory = Callable[..., ModelFactExtractor]


@pytest.fixture
def api() -> Iterator[Api]:
    """A model for which every event tells that Ada lives in its last word."""
    with serve_model(lambda data: [fact_of_event(event) for event in data["events"]]) as running_api:
        yield running_api


@pytest.fixture
def create_extractor(api: Api) -> Iterator[ExtractorFactory]:
    models: list[LanguageModel] = []

    def create(**options: Any) -> ModelFactExtractor:
        clock = FakeClock()
        models.append(LanguageModel(replace(OPTIONS, base_url=api.url, **options), clock, "", clock.wait))
        return ModelFactExtractor(models[-1], clock)

    yield create
    for model in models:
        model.close()


def create_events(*texts: str) -> list[ItemState]:
    return [
        ItemState(
            f"evt_{number}", number, number, 1, "Event", "ada", "user", 0, 1, NEVER, MOMENT, NEVER, MOMENT, NEVER, (),
            {"content": text, "author": "Ada"}, erased=False,
        )
        for number, text in enumerate(texts)
    ]  # fmt: skip


def extract(extractor: FactExtractor, *texts: str, first_new: int = 0) -> Extraction:
    events = create_events(*texts)
    result = extractor.extract(events, {event.id for event in events[first_new:]}, ["Ada"])
    assert isinstance(result, Extraction), result
    return result
