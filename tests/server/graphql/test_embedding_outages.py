"""While an embedding API limits its rate or stays silent, the server is ready, and reads use words."""

import threading

import pytest

from engine.runtime.clock import SystemClock
from server.config.embedder_choice import create_embedder, end_requests
from server.config.settings import Settings
from tests.harness.embedding_api import WIDTH, status_response, valid_response
from tests.harness.remote_embedder import api
from tests.server.conftest import needs_owner

__all__ = ["api"]

pytestmark = pytest.mark.slow

CONTEXT = """query ($text: String!) {
    context: promptContext(input: {text: $text, waitForMemories: true}, profile: true) { text notices }
}"""


@pytest.fixture
def embedder(api):
    settings = Settings(embedder="openai", embedding={"base_url": api.url, "dimensions": WIDTH, "read_seconds": 2})
    embedder = create_embedder(settings, SystemClock(), {})
    yield embedder
    end_requests(embedder)


@pytest.fixture
def may_respond(api):
    """While it is cleared, the API accepts requests and stays silent."""
    event = threading.Event()
    event.set()
    api.default = lambda handler: event.wait() and valid_response(handler)
    yield event
    event.set()


async def read_context(caller, text):
    """Read it as the clients do."""
    request = {"query": CONTEXT, "variables": {"text": text}, "extensions": {"waitFor": "own"}}
    body = (await caller.http.post("/graphql", json=request)).json()
    assert "errors" not in body, body
    return body["data"]["context"]["text"], " ".join(body["data"]["context"]["notices"])


@needs_owner
async def test_rate_limit_is_reported_and_leaves_the_server_ready(open_server, api, embedder):
    api.default = status_response(429, retry_after="30")
    async with open_server(embedder) as caller:
        await caller.refused("remember", text="tea")
        response = await caller.http.get("/readyz")
    assert response.status_code == 200
    assert "is used too often" in response.json()["embedder"]["problem"]


@needs_owner
async def test_silent_api_leaves_a_chat_its_pinned_lines_and_matching_words(open_server, embedder, may_respond):
    async with open_server(embedder, consolidate=True, limits={"recent_memory_wait_ms": 1_000}) as caller:
        await caller.do("remember", text="Allergic to peanuts", pinned=True)
        await caller.do("remember", text="The oven is broken")
        may_respond.clear()
        await caller.do("recordEvents", stream={"key": "chat"}, events=[{"content": "My bike is green."}])
        text, notices = await read_context(caller, "Is the oven broken?")
        assert all(words in text for words in ("Allergic to peanuts", "The oven is broken"))
        assert all(words in notices for words in ("`embedding.read_seconds` (2)", "no memories yet"))

        may_respond.set()
        await caller.ask("{ memories(waitForMemories: true) { totalCount } }")
        text, notices = await read_context(caller, "Is my bike green?")
        assert "My bike is green" in text
        assert "embedding API" not in notices
