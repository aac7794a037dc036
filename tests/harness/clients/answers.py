"""GraphQL requests that record memories and the answers that rely on them."""

import asyncio
from typing import Any

from engine.model.principal import Principal
from tests.harness.waiting import MAX_SECONDS
from tests.server.conftest import Caller

USAGE = "query ($id: ID!) { item(id: $id) { usage { citeCount helpfulCount wrongCount activation } } }"
DAY = 86_400_000_000
ANN, BOB = Principal("ann", is_end_user=True), Principal("bob", is_end_user=True)


async def remember(caller: Caller, *texts: str, **fields: Any) -> list[str]:
    return [(await caller.do("remember", text=text, **fields))["ids"][0] for text in texts]


def given(*ids: str) -> list[dict[str, str]]:
    return [{"id": id_, "label": str(number)} for number, id_ in enumerate(ids, 1)]


async def answer(caller: Caller, content: str, *ids: str, **fields: Any) -> str:
    return (await caller.do("recordAnswer", content=content, givenItems=given(*ids), **fields))["ids"][0]


async def list_answers(caller: Caller, arguments: str = "first: 50") -> list[str]:
    return [
        node["id"]
        for node in (await caller.ask(f"{{ answers({arguments}) {{ nodes {{ id }} }} }}"))["answers"]["nodes"]
    ]


async def rows(caller: Caller, query: str) -> list[Any]:
    document = "query ($q: String!) { memql(query: $q) { ... on MemqlResult { rows } ... on MemqlError { message } } }"
    result = (await caller.ask(document, q=query))["memql"]
    assert "rows" in result, result
    return result["rows"]


async def wait_for_usage(caller: Caller, id_: str, **expected: int) -> dict[str, Any]:
    async with asyncio.timeout(MAX_SECONDS):
        while True:
            usage = (await caller.ask(USAGE, id=id_))["item"]["usage"]
            if expected.items() <= usage.items():
                return usage
            await asyncio.sleep(0.01)
