"""No error ends a background worker, and the server says so while one has stopped."""

import errno
import io
import threading

import pytest
import structlog

from engine.memory.lifecycle.documents.section_vectors import SectionEmbedder
from engine.memory.lifecycle.workers.worker import ConsolidationWorker
from server.config.log_format import configure_logging
from tests.harness.hash_embedder import HashEmbedder
from tests.harness.waiting import MAX_SECONDS, until
from tests.server.conftest import needs_owner

pytestmark = needs_owner

PUT = """mutation ($sections: [DocumentSectionInput!]) {
    putDocument(input: {key: "valves", sections: $sections, background: true}) { ... on Error { message } } }"""
SECTIONS = [{"text": f"Valve {number} needs grease."} for number in range(3)]
PROGRESS = "{ documentProgress { sectionsWithoutVectors problem } }"


async def count_memories(caller):
    await caller.ask("{ position(waitForMemories: true) }")
    return (await caller.ask("{ memories { totalCount } }"))["memories"]["totalCount"]


class FullDiskLog(io.StringIO):
    is_full = False
    lost_lines = 0

    def write(self, text):
        if self.is_full:
            self.lost_lines += 1
            raise OSError(errno.ENOSPC, "No space left on device")
        return super().write(text)


class FailingEmbedder(HashEmbedder):
    """Raises an error that no worker expects."""

    is_failing = False

    def embed(self, *arguments, **options):
        if self.is_failing:
            raise OSError(errno.ENOSPC, "No space left on device")
        return super().embed(*arguments, **options)


@pytest.fixture
def log():
    configuration, stream = structlog.get_config(), FullDiskLog()
    configure_logging("json", "warning", stream)
    yield stream
    structlog.configure(**configuration)


async def test_workers_go_on_after_their_log_could_not_be_written(open_server, log):
    embedder = FailingEmbedder()
    async with open_server(model=embedder, consolidate=True) as caller:
        await caller.do("remember", text="The tenant exists.")
        embedder.is_failing = log.is_full = True
        await caller.ask(PUT, sections=SECTIONS)
        with caller.tenants.use("default") as tenant:
            tenant.deferred_sections.end_quiet()
            await until(lambda: log.lost_lines)
            embedder.is_failing = log.is_full = False
            await until(lambda: not len(tenant.deferred_sections.list_unembedded()))

        await caller.do("recordEvents", stream={"key": "chat"}, events=[{"content": "My bike is green."}])
        assert await count_memories(caller) == 5
        assert (await caller.ask(PROGRESS))["documentProgress"] == {"sectionsWithoutVectors": 0, "problem": None}


async def test_stopped_worker_is_reported_and_restarted(open_server, monkeypatch):
    async with open_server(consolidate=True) as caller:
        await caller.do("remember", text="The tenant exists.")
        with monkeypatch.context() as patch, caller.tenants.use("default") as tenant:
            patch.setattr(ConsolidationWorker, "_seconds_to_wait", lambda _: 1 / 0)  # It stands for any bug.
            await caller.do("recordEvents", stream={"key": "chat"}, events=[{"content": "My bike is green."}])
            await until(tenant.list_stopped_workers)
            response = await caller.http.get("/readyz")
        assert response.status_code == 503
        assert "`consolidation` stopped" in response.json()["reasons"][0]

        assert await count_memories(caller) == 2
        assert (await caller.http.get("/readyz")).status_code == 200


async def test_progress_counts_missing_vectors_before_the_worker_has_looked_for_them(open_server, monkeypatch):
    async with open_server() as caller:
        await caller.ask(PUT, sections=SECTIONS)

    may_look, find_unembedded = threading.Event(), SectionEmbedder.find_unembedded
    monkeypatch.setattr(
        SectionEmbedder, "find_unembedded", lambda self: may_look.wait(MAX_SECONDS) and find_unembedded(self)
    )
    async with open_server(model=HashEmbedder()) as caller:
        try:
            assert (await caller.ask(PROGRESS))["documentProgress"]["sectionsWithoutVectors"] == len(SECTIONS)
        finally:
            may_look.set()
