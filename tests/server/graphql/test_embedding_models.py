"""Links and searches with other embedding models, and in other languages. The sentences are model-written."""

import json
from dataclasses import astuple
from functools import cache

import numpy as np
import pytest

from engine.embedding.calibration import measure_calibration
from engine.embedding.calibration_texts import CALIBRATION_TEXTS
from engine.embedding.minilm import MiniLM
from engine.embedding.minilm_models import ENGLISH, MULTILINGUAL
from engine.runtime.clock import SystemClock
from server.config.embedder_choice import create_embedder, end_requests
from server.config.settings import Settings
from tests.harness.embedding_api import serve_api
from tests.harness.minilm_model import MODEL, MULTILINGUAL_MODEL, needs_model, needs_multilingual_model

SEARCH = """
    query ($text: String!) {
        search(input: {text: $text, waitForMemories: true}) {
            notices edges { relevance node { ... on Memory { text } } }
        }
    }
"""
LINKS = '{ memories { nodes { text relations(kinds: ["SIMILAR_TO"], direction: OUT) { totalCount } } } }'
KOREAN = [
    "어제 동생이랑 차 안에서 한 시간 동안 끝말잇기를 하면서 놀았는데 내가 세 번이나 졌다.",
    "김치찌개 끓이기",
    "내일은 비가 온다.",
    "회의는 세 시에 시작한다.",
    "말하기 연습",
]


@cache
def load_model(is_multilingual=False):
    return MiniLM(MULTILINGUAL_MODEL, 1, MULTILINGUAL) if is_multilingual else MiniLM(MODEL, 1)


async def record(caller, *texts):
    await caller.do("recordEvents", stream={"key": "notes"}, events=[{"content": text} for text in texts])
    await caller.ask("{ memories(waitForMemories: true) { totalCount } }")


async def search(caller, text):
    """Return the relevance of each hit by its text, best first, and the notices."""
    result = (await caller.ask(SEARCH, None, text=text))["search"]
    return {edge["node"]["text"]: edge["relevance"] for edge in result["edges"]}, result["notices"]


@pytest.mark.parametrize(
    "published", [pytest.param(ENGLISH, marks=needs_model), pytest.param(MULTILINGUAL, marks=needs_multilingual_model)]
)
@pytest.mark.parametrize(("precision", "tolerance"), [("float32", 0.002), ("int8", 0.03)])
@pytest.mark.slow
def test_calibration_of_a_local_model_is_the_measured_one(published, precision, tolerance):
    """It was measured in floats, and holds in 8 bits too."""
    model = MiniLM(MULTILINGUAL_MODEL if published is MULTILINGUAL else MODEL, 1, published, precision)
    measured = measure_calibration(model.embed, model.embed_queries)
    assert astuple(measured) == pytest.approx(astuple(model.calibrate()), abs=tolerance)


def test_model_that_ranks_answers_poorly_does_not_hide_them():
    """Each question is near to its answers by a random amount, which is often less than that of other texts."""
    random, rows = np.random.default_rng(1), np.eye(len(CALIBRATION_TEXTS), 400, dtype=np.float32)
    queries = rows * random.uniform(0, 0.2, (len(rows), 1)) + random.uniform(0, 0.2, rows.shape)
    calibration = measure_calibration(lambda _: np.tile(rows, (4, 1)), lambda _: queries)
    assert calibration.convert_matches(np.diagonal(queries)).min() == pytest.approx(0.3, abs=0.01)


@pytest.fixture
def narrow_embedder():
    """An API whose model gives all texts high cosines, as e5 does: MiniLM, with a direction that all vectors share.
    Its vectors are wrong unless queries and documents have their prefixes."""

    def respond(handler):
        prefixes, _, texts = zip(*(text.partition(": ") for text in handler.recorded_request.texts), strict=True)
        vectors = load_model().embed(texts) if {*prefixes} <= {"query", "passage"} else np.ones((len(texts), 384))
        data = [{"embedding": [1.7, *row]} for row in vectors.tolist()]
        handler.send(200, json.dumps({"data": data}).encode())

    with serve_api(respond) as api:
        options = {"base_url": api.url, "dimensions": 385, "query_prefix": "query: ", "document_prefix": "passage: "}
        embedder = create_embedder(Settings(embedder="openai", embedding=options), SystemClock(), {})
        yield embedder, api
        end_requests(embedder)


@needs_model
@pytest.mark.slow
async def test_model_with_high_cosines_links_and_finds_as_the_reference_does(open_server, narrow_embedder):
    embedder, api = narrow_embedder
    texts = ["The ferry leaves at noon.", "Our oven is broken.", "Taxes are due in May.", "Our oven doesn't work."]
    async with open_server(embedder, consolidate=True) as caller:
        await record(caller, *texts)
        memories = (await caller.ask(LINKS))["memories"]["nodes"]
        assert [memory["text"] for memory in memories if memory["relations"]["totalCount"]] == [texts[3]]
        hits, _ = await search(caller, "When is the boat?")
        assert api.requests[-1].texts == ["query: When is the boat?"]
        assert (await search(caller, "Who painted these sunflowers?"))[0] == {}
    query, answer = load_model().embed(["When is the boat?", texts[0]])
    assert hits[texts[0]] == pytest.approx(query @ answer, abs=0.02)
    assert max(hits[text] for text in texts[1:] if text in hits) < 0.3


@needs_model
async def test_english_model_leaves_other_scripts_to_words(open_server):
    async with open_server(load_model(), consolidate=True) as caller:
        await record(caller, *KOREAN, "The café closes at six.")
        for text in ("끝말잇기", "What is 끝말잇기?"):
            hits, notices = await search(caller, text)
            assert next(iter(hits)) == KOREAN[0]
            assert "multilingual" in notices[0]
        assert (await search(caller, "우주선"))[0] == {}
        hits, notices = await search(caller, "café opening hours")
        assert (next(iter(hits)), notices) == ("The café closes at six.", [])


@needs_multilingual_model
@pytest.mark.slow
async def test_multilingual_model_finds_by_meaning_across_languages(open_server):
    async with open_server(load_model(is_multilingual=True), consolidate=True) as caller:
        await record(caller, *KOREAN)
        for question, answer in (
            ("내일 날씨는 어때?", 2),
            ("Wann beginnt die Besprechung?", 3),
            ("Будет ли дождь?", 2),
        ):
            hits, notices = await search(caller, question)
            assert (next(iter(hits)), notices) == (KOREAN[answer], [])
