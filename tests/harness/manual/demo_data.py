"""The demo data on which the manual's examples run, and a server for it in the process of the test."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing
from itertools import chain
from pathlib import Path

import httpx
import pytest

from engine.environment import Environment
from engine.limits import Limits
from engine.runtime.clock import SystemClock
from engine.tenant.registry import TenantRegistry
from engine.tenant.tenant import Tenant
from server.cli.connection import Client
from server.cli.demo import TENANT, _example_files, _read_lines
from server.config.fact_extractor_choice import choose_fact_extractor, create_parser
from server.config.settings import Settings
from server.http.app import make_app
from server.importers.recorder import LineRecorder, wait_for_memories
from tests.harness.hash_embedder import HashEmbedder
from tests.harness.repository import ROOT
from tests.harness.shared_data import copy_shared_data
from tests.harness.waiting import MAX_SECONDS

PARSER = create_parser(Settings(fact_extractor="auto"))
"""As by default; None if its model is not installed. All tests share it, so that the model is loaded once."""


@asynccontextmanager
async def serve_in_process(data: Path) -> AsyncIterator[Client]:
    """Run the application on this data directory, and yield a client that calls it without a network."""
    # A reader takes seconds between a write and the search for it. A test doesn't, and on a busy machine the memories
    # can take longer than the second for which a search waits by default.
    limits = Limits(recent_memory_wait_ms=60_000)
    settings = Settings(data=data, limits=limits)
    environment = Environment(
        SystemClock(), settings.limits, embedder=HashEmbedder(), consolidate=True,
        extractor=choose_fact_extractor(settings, SystemClock(), PARSER), parser=PARSER,
    )  # fmt: skip
    tenants = TenantRegistry(data, environment)
    app = make_app(settings, tenants, SystemClock())
    async with app.router.lifespan_context(app):
        transport = httpx.ASGITransport(app)
        headers = {"x-memql-tenant": TENANT}
        async with httpx.AsyncClient(transport=transport, base_url="http://localhost", headers=headers) as http:
            yield Client(http, is_in_process=True)


@pytest.fixture(scope="module")
def demonstration(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A data directory with the demo data, recorded and consolidated."""
    return copy_shared_data(tmp_path_factory, "manual", _record_demo_data)


def _record_demo_data(data: Path) -> None:
    (data / "tenants" / TENANT).mkdir(parents=True)

    async def record() -> None:
        async with serve_in_process(data) as client:
            lines = chain.from_iterable(map(_read_lines, _example_files(ROOT / "examples" / "cliff-lift")))
            count = await LineRecorder(client, lambda bad: pytest.fail(str(bad.problem))).record_lines(
                lines, lambda count: None
            )
            assert await wait_for_memories(client, count.position) is None

    asyncio.run(record())
    # Plans name the graph store only if it has caught up, as it has soon after a server's first pattern.
    tenant = Tenant.open(TENANT, data / "tenants" / TENANT, Environment(SystemClock(), Limits()))
    assert isinstance(tenant, Tenant)
    with closing(tenant):
        assert tenant.wait_for_stores(MAX_SECONDS)
