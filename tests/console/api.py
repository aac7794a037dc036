"""Prepare the data that a test of the console needs."""

from typing import Any

import httpx

from tests.harness.servers.server_process import ServerProcess
from tests.harness.waiting import MAX_SECONDS


def execute(server: ServerProcess, document: str, *, tenant: str = "demo", **variables: Any) -> dict[str, Any]:
    """Run an operation that must succeed, and return its data."""
    headers = {"x-memql-tenant": tenant}
    body = httpx.post(
        server.url, json={"query": document, "variables": variables}, headers=headers, timeout=MAX_SECONDS
    ).json()
    assert "errors" not in body, body
    data: dict[str, Any] = body["data"]
    return data


def write(server: ServerProcess, mutation: str, **fields: Any) -> dict[str, Any]:
    """Run a mutation, which must succeed, and return its receipt."""
    type_name = f"{mutation[0].upper()}{mutation[1:]}"
    receipt = f"... on {type_name}Payload {{ ids position }} ... on Error {{ message }}"
    document = f"mutation ($input: {type_name}Input!) {{ receipt: {mutation}(input: $input) {{ {receipt} }} }}"
    result: dict[str, Any] = execute(server, document, input=fields)["receipt"]
    assert "ids" in result, result
    return result
