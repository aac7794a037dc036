"""Forgetting over GraphQL: how often searches found an item, and the mutation `applyRetentionRules`."""

from collections.abc import Callable
from typing import Any

from tests.harness.clients.operations import ADD_RETENTION_RULE, APPLY_RETENTION_RULES

SEARCH = '{ search(input: {text: "tea"}) { nodes { id } } }'
USAGE = "{ memories { nodes { text usage { searchCount lastFoundAt } } } }"


async def test_unused_memories_are_forgotten(open_server: Callable[..., Any]) -> None:
    async with open_server(consolidate=True, limits={"usage_gather_ms": 0}) as caller:
        for text in ("Ada drinks tea", "um"):
            await caller.do("remember", text=text)
        assert len((await caller.ask(SEARCH))["search"]["nodes"]) == 1
        while not (nodes := (await caller.ask(USAGE))["memories"]["nodes"])[0]["usage"]["searchCount"]:
            pass  # the count is recorded in the background
        assert nodes[0]["usage"]["lastFoundAt"] is not None
        assert nodes[1]["usage"] == {"searchCount": 0, "lastFoundAt": None}
        rule = {"name": "unused", "query": "MATCH (m:Memory) WHERE m.access_count = 0 RETURN m"}
        added = await caller.ask(ADD_RETENTION_RULE, input={"kind": "RetentionRule", "properties": rule})
        assert added["answer"]["item"] == rule | {"allOwners": False}
        preview = (await caller.ask(APPLY_RETENTION_RULES, input={"dryRun": True}))["answer"]["results"][0]
        assert (preview["itemCount"], len(preview["items"])) == (1, 1)
        answer = (await caller.ask(APPLY_RETENTION_RULES, input={}))["answer"]
        assert answer == {"isDone": True, "results": [{"name": "unused", "itemCount": 1, "items": [], "problem": None}]}
        assert [node["text"] for node in (await caller.ask(USAGE))["memories"]["nodes"]] == ["Ada drinks tea"]
