"""Fixtures for embedders that call the API of `embedding_api.py`, with a clock that the test controls."""

from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import Any

import pytest

from engine.embedding.openai_compatible import EmbeddingApiOptions, RemoteEmbedder
from tests.harness.embedding_api import WIDTH, Api, serve_api
from tests.harness.fake_clock import FakeClock

OPTIONS = EmbeddingApiOptions(
    base_url="", model="m", dimensions=WIDTH, ask_dimensions=False, text_characters=1_000, batch_texts=10,
    batch_characters=5_000, timeout_seconds=20, attempts=3, wait_seconds=20, breaker_failures=100, rest_seconds=30,
    price=0, spend=0,
)  # fmt: skip
KEY = "sk-very-secret"

EmbedderFactory = Callable[..., RemoteEmbedder]


@pytest.fixture
def api() -> Iterator[Api]:
    with serve_api() as running_api:
        yield running_api


@pytest.fixture
def clock() -> FakeClock:
    return FakeClock()


@pytest.fixture
def create_embedder(api: Api, clock: FakeClock) -> Iterator[EmbedderFactory]:
    """Creates embedders for the API, with the given options changed."""
    embedders: list[RemoteEmbedder] = []

    def create(key: str = KEY, **options: Any) -> RemoteEmbedder:
        remote = RemoteEmbedder(replace(OPTIONS, base_url=api.url, **options), clock, key, clock.wait)
        embedders.append(remote)
        return remote

    yield create
    for remote in embedders:
        remote.close()
