"""The metrics for Prometheus."""

import re
from pathlib import Path
from typing import Any

import pytest
from prometheus_client.parser import text_string_to_metric_families

from server.auth.startup import startup_problems
from server.config.auth_settings import Auth
from server.config.settings import Settings
from tests.harness.partitions import CREATE
from tests.harness.repository import ROOT
from tests.server.conftest import needs_owner

DOCUMENTED = re.compile(r"^\| `(memql_\w+)` \|", re.MULTILINE)


async def read_metrics(caller: Any) -> dict[str, dict[tuple[str, ...], float]]:
    """Return the values of all metrics by name and labels."""
    response = await caller.http.get("/metrics")
    assert response.status_code == 200
    values: dict[str, dict[tuple[str, ...], float]] = {}
    for family in text_string_to_metric_families(response.text):
        for sample in family.samples:
            values.setdefault(sample.name, {})[tuple(sample.labels.values())] = sample.value
    return values


@needs_owner
async def test_metrics_count_requests_and_show_tenants(caller: Any) -> None:
    await caller.do("remember", text="tea")
    await caller.ask('{ search(input: {text: "tea", atLeast: 1}) { position } }')
    metrics = await read_metrics(caller)
    assert metrics["memql_requests_total"]["graphql", "200"] == 2
    assert metrics["memql_request_seconds_bucket"]["graphql", "+Inf"] == 2
    assert metrics["memql_journal_position"]["default",] == 1
    assert metrics["memql_worker_lag_records"]["default", "texts"] == 0
    assert metrics["process_resident_memory_bytes"][()] > 10_000_000


@needs_owner
async def test_every_metric_is_documented(caller: Any) -> None:
    """Those of a cluster only exist there."""
    await caller.ask(CREATE, None, input={"name": "shop", "partitions": 2})
    await caller.http.post("/graphql", json={"query": "{ position }"}, headers={"x-memql-tenant": "shop"})
    names = {name for name in await read_metrics(caller) if name.startswith("memql_")}
    page = (ROOT / "docs/guides/monitoring.md").read_text("utf-8")
    suffixes = re.compile("_(bucket|count|sum|created)$")
    documented = {name for name in DOCUMENTED.findall(page) if not name.startswith("memql_cluster_")}
    documented.remove("memql_webhook_failures")  # It has samples only with a webhook, whose tests read it.
    assert {suffixes.sub("", name) for name in names} == documented


@pytest.mark.parametrize("role", ["READER", "ADMIN"])
async def test_key_of_one_tenant_reads_no_metrics(caller: Any, role: str) -> None:
    """They have the names of all tenants."""
    document = "mutation ($input: CreateKeyInput!) { k: createKey(input: $input) { ... on KeyPayload { secret } } }"
    data = await caller.ask(document, None, input={"name": "bot", "principal": "bot", "role": role})
    response = await caller.http.get("/metrics", headers={"authorization": f"Bearer {data['k']['secret']}"})
    assert (response.status_code, response.json()["errors"][0]["extensions"]["code"]) == (403, "FORBIDDEN")


async def test_token_reads_metrics_and_nothing_else(open_server: Any, tmp_path: Path) -> None:
    file, token, new_token = tmp_path / "token", "a" * 32, "b" * 32
    file.write_text(f"{token}\n")
    async with open_server(auth=Auth(local=False, metrics_token_file=file)) as caller:

        async def get(path: str, secret: str) -> Any:
            return await caller.http.get(path, headers={"authorization": f"Bearer {secret}".strip().encode()})

        assert "memql_open_tenants" in (await get("/metrics", token)).text
        assert (await get("/graphql?query={position}", token)).status_code == 401
        assert (await get("/readyz", token)).json().keys() == {"status", "version"}
        assert (await caller.http.get("/metrics")).status_code == 401
        for wrong_token in (token[:-1], f"{token}a", "ä" * 32, ""):
            assert (await get("/metrics", wrong_token)).status_code == 401
        file.write_text(new_token)
        assert [(await get("/metrics", each)).status_code for each in (token, new_token)] == [401, 200]
        file.write_text("")
        assert [(await get("/metrics", each)).status_code for each in ("", new_token)] == [401, 401]


@pytest.mark.parametrize("content", [None, "", "a" * 31, f"{'a' * 32}\n{'b' * 32}", "ä" * 32])
def test_server_does_not_start_with_an_unusable_token(tmp_path: Path, content: str | None) -> None:
    file = tmp_path / "token"
    if content is not None:
        file.write_text(content, "utf-8")
    (problem,) = startup_problems(Settings(auth=Auth(metrics_token_file=file)))
    assert problem.place == "auth.metrics_token_file"
