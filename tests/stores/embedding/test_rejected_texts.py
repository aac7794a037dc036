"""An embedding API that takes fewer texts than it is sent, or rejects one of them, stops no memory."""

import base64
import time

import numpy as np
import pytest
from structlog.testing import capture_logs

from engine.embedding.openai_compatible import SMALLER_BATCH_SECONDS
from engine.model.commands import Remember
from memql.errors import Reason
from tests.harness.embedding_api import status_response, valid_response, vector, vector_response
from tests.harness.remote_embedder import api, clock, create_embedder
from tests.harness.worlds.consolidation import World
from tests.harness.worlds.memory_vectors import find_vectors, use_embedder, wait_for_vectors

__all__ = ["api", "clock", "create_embedder"]


TEXTS = [f"The {'very ' * number}old mill has wheel number {number}." for number in range(25)]


def reject_if(api, condition, responder):
    api.default = lambda handler: (responder if condition(handler.recorded_request.texts) else valid_response)(handler)


@pytest.mark.parametrize("status", [400, 413, 422, "timeout"])
def test_batch_that_is_too_large_is_sent_in_halves(create_embedder, api, clock, status):
    """The log names the setting. Later batches have the size that worked, for some time."""

    def time_out(handler):
        clock.seconds += 21
        time.sleep(0.2)

    reject_if(api, lambda texts: len(texts) > 10, time_out if status == "timeout" else status_response(status))
    embedder = create_embedder(batch_texts=128, attempts=1)
    with capture_logs() as logs:
        vectors = embedder.embed(TEXTS)
    np.testing.assert_array_equal(vectors * 3, [vector(text) for text in TEXTS])
    assert ["`embedding.batch_texts` to 7" in entry["hint"] for entry in logs] == [True]
    api.requests.clear()
    embedder.embed(TEXTS)
    assert [len(request.texts) for request in api.requests] == [7, 7, 7, 4]
    clock.seconds += SMALLER_BATCH_SECONDS
    embedder.embed(TEXTS[:10])
    assert len(api.requests[-1].texts) == 10


@pytest.mark.parametrize(("status", "code", "count"), [(400, "EMBEDDER_REFUSED", 3), (403, "EMBEDDER_KEY", 2)])
def test_api_that_rejects_everything_is_unavailable(create_embedder, api, status, code, count):
    """No text is blamed, so the events wait until the settings are corrected. A 400 may mean the other encoding."""
    api.default = status_response(status)
    refusal = create_embedder().embed(TEXTS)
    assert (refusal.reason, refusal.problems[0].code, len(api.requests)) == (Reason.UNAVAILABLE, code, count)


@pytest.mark.parametrize("status", [400, 403])
@pytest.mark.slow
def test_rejected_text_alone_has_no_vector(create_embedder, api, tmp_path, status):
    """That holds for older items, for consolidation and for a direct write. Each is stored, and logged."""
    reject_if(api, lambda texts: len(texts) > 4 or any("poison" in text for text in texts), status_response(status))
    world = World(tmp_path, None)
    try:
        older_id = world.write(Remember(text="The older poison is in the cellar."))
        world.write(Remember(text=TEXTS[0]))
        with capture_logs() as logs:
            use_embedder(world, create_embedder(breaker_failures=1))
            wait_for_vectors(world, 1)
            event_ids = world.record(*TEXTS[1:5], "The miller keeps poison for the rats.", *TEXTS[5:9])
            assert len(world.memory_texts()) == 11
            world.write(Remember(text="Buy more poison."))
        assert find_vectors(world).keys() == set(TEXTS[:9])
        assert len(world.memory_texts()) == 12
        skipped = [(entry["event"], entry.get("id")) for entry in logs if entry["event"].endswith("not embedded")]
        assert skipped == [
            ("item not embedded", older_id), ("event not embedded", event_ids[4]), ("text not embedded", None),
        ]  # fmt: skip
    finally:
        world.tenant.close()


@pytest.mark.parametrize("count", [1, 8])
def test_api_that_offers_only_base64_is_asked_for_that(create_embedder, api, count):
    """It also takes only four texts at once."""

    def respond(handler):
        request = handler.recorded_request
        rows = [base64.b64encode(np.array(vector(text), "<f4").tobytes()).decode() for text in request.texts]
        is_valid = request.body["encoding_format"] == "base64" and len(rows) <= 4
        (vector_response(*rows) if is_valid else status_response(400))(handler)

    api.default = respond
    embedder = create_embedder()
    np.testing.assert_array_equal(embedder.embed(TEXTS[:count]) * 3, [vector(text) for text in TEXTS[:count]])

    api.requests.clear()
    embedder.embed(TEXTS[:4])
    assert len(api.requests) == 1
