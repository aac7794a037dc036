"""GraphQL requests that share items and read what is shared."""

from typing import Any

from tests.harness.clients.answers import rows
from tests.server.conftest import Caller

AUTOMATIC = {"grant_acceptance": "automatic"}
"""Limits for the tests of what grants show, in which nobody has to accept them."""
GRANTS = """query ($received: Boolean) { grants(received: $received) { nodes {
    name owner recipient sharedBy sharedStream { name }
    sharedItems(first: 1) { totalCount nodes { properties } } } } }"""


async def share(caller: Caller, **fields: Any) -> str:
    return (await caller.do("createGrant", **{"recipient": "bob", **fields}))["ids"][0]


async def texts(caller: Caller, kinds: str = "Memory", time: str = "") -> list[str]:
    query = f"MATCH (m:{kinds}) {time} RETURN m.{'content' if kinds == 'Event' else 'text'} AS text ORDER BY text"
    return [text for (text,) in await rows(caller, query)]


async def find_code(caller: Caller, mutation: str, **fields: Any) -> str:
    return (await caller.refused(mutation, **fields))["problems"][0]["code"]
