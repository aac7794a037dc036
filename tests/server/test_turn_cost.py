"""Count what the turns of a chat do, so that their cost can't grow unnoticed. The sentences are model-written."""

import asyncio
from collections import defaultdict

import pytest

import memql
from engine.database.journal.journal import Journal
from engine.database.projections.graph.projection import GraphStore
from engine.database.projections.texts.projection import TextIndex
from engine.embedding.adapted_minilm import AdaptedMiniLM, open_reader
from engine.embedding.minilm import MiniLM
from engine.memory.context.messages import Message
from engine.text.parsing.extractor import ParserFactExtractor
from engine.text.parsing.parser import Parser
from tests.harness.minilm_model import MODEL, needs_model
from tests.harness.parser_model import load_parser, needs_parser
from tests.harness.waiting import MAX_SECONDS
from tests.server.conftest import needs_owner

pytestmark = [needs_model, needs_parser, needs_owner, pytest.mark.slow]

USERS = [f"user{number}" for number in range(4)]
OLD_REPLY = "A gutter is best cleared in autumn, once the leaves are down. Wear gloves, and secure the ladder. " * 6
HISTORY = [
    {"role": "user", "content": "My roof has leaked since March. I also want to learn how gutters are cleared."},
    {"role": "assistant", "content": OLD_REPLY},
]
REQUEST = "Why does bread dough rise more slowly in a cold kitchen?"
REPLY = "Yeast works more slowly at low temperatures, so it takes longer to make enough gas. " * 20
STEPS = {
    "embedded": (MiniLM, "embed", lambda model, texts: texts),
    "read": (AdaptedMiniLM, "encode", lambda model, tokens, segments: [tokens]),
    "parsed": (Parser, "_parse_paragraphs", lambda parser, paragraphs, results: paragraphs),
    "analysed": (Message, "_split", lambda message: [message.text]),
    "journal commits": (Journal, "append", lambda *arguments, **options: [1]),
    "text commits": (TextIndex, "_commit", lambda index: [1]),
    "graph writes": (GraphStore, "settle", lambda store: [1]),
}


def record_steps(monkeypatch):
    """Return what each step is given from now on."""
    calls = defaultdict(list)

    def observe(name, function, describe):
        def observed(*arguments, **options):
            calls[name] += describe(*arguments, **options)
            return function(*arguments, **options)

        return observed

    for name, (owner, method, describe) in STEPS.items():
        monkeypatch.setattr(owner, method, observe(name, getattr(owner, method), describe))
    return calls


@pytest.fixture
async def db(open_server):
    """A server that has users with a history, and nothing of it in memory. No store writes because time has passed."""
    hour = 3_600_000
    limits = {"small_tenant_items": 0, "text_commit_ms": hour, "graph_gather_ms": hour, "graph_delay_ms": hour}
    limits |= {"theme_quiet_ms": hour}
    parser = load_parser()
    options = {
        "extractor": ParserFactExtractor(parser),
        "parser": parser,
        "reader": open_reader(MODEL),
        "limits": limits,
    }
    async with open_server(MiniLM(MODEL), consolidate=True, **options) as caller:
        db = memql.connect_async("http://localhost", http=caller.http)
        for name in USERS:
            await db.user(name).add(HISTORY, conversation="old")
            await db.user(name).memories()
        # A store that is closed while it is behind would write the rest during the test.
        with caller.tenants.use("default") as tenant:
            assert await asyncio.to_thread(tenant.wait_for_stores, MAX_SECONDS)
    async with open_server(MiniLM(MODEL), consolidate=True, **options) as caller:
        db = memql.connect_async("http://localhost", http=caller.http)
        await db.user("other").context("This loads the stores.")
        yield db


async def test_context_runs_the_models_on_the_request_alone(db, monkeypatch):
    calls = record_steps(monkeypatch)
    assert "leaked" in (await db.user(USERS[0]).context("What is wrong with my roof?")).text
    await db.user(USERS[0]).context(REQUEST)
    assert calls.pop("embedded") == ["What is wrong with my roof?", REQUEST]
    assert len(calls.pop("read")) <= 2
    assert calls.keys() <= {"journal commits"}, "they count the use of memories"


async def test_turn_passes_each_message_through_each_model_once(db, monkeypatch):
    calls = record_steps(monkeypatch)
    for name in USERS:
        await db.user(name).context(REQUEST, conversation="new")
        await db.user(name).add(
            [{"role": "user", "content": REQUEST}, {"role": "assistant", "content": REPLY}], conversation="new"
        )
        await db.user(name).memories()
    counts = {name: len(calls[name]) / len(USERS) for name in STEPS}
    assert counts.pop("journal commits") <= 4, "the messages, the start of a run, their memories, and the progress"
    assert counts == {"embedded": 2, "read": 1, "parsed": 0, "analysed": 2, "text commits": 0, "graph writes": 0}
