"""Limits on documents, variables and callers: their errors, whom they apply to, and their overhead."""

import json
import time
from collections.abc import Callable
from typing import Any

import httpx
import pytest

from engine.model.principal import Principal
from server.auth.identity import LOCAL, Identity, Scope
from server.config.request_limits import RequestLimits
from server.graphql.policy import cost_rates as rates
from server.graphql.policy.cost_rates import RateLimiter
from server.graphql.schema import make_schema
from tests.harness.clients.identities import ADMIN, READER, client_as
from tests.harness.machine_speed import limit_time, scale_to_machine


async def post_query(client: httpx.AsyncClient, query: str, **variables: Any) -> Any:
    """Run an operation and return the body of the response."""
    return (await client.post("/graphql", json={"query": query, "variables": variables})).json()


DEEP_QUERY = '{ node(id: "x") { ... on Memory { history { history { history { id } } } } } }'


@pytest.mark.parametrize(
    ("name", "maximum", "query"),
    [
        ("depth", 4, DEEP_QUERY),
        ("depth", 3, "{ ...A } fragment A on Query { memories { nodes { history { id } } } }"),
        ("aliases", 2, "{ a: position b: position c: position }"),
        ("aliases", 2, "{ ...A ...A } fragment A on Query { a: position b: position }"),
        ("directives", 2, "{ position @skip(if: false) @include(if: true) catalog @skip(if: false) { version } }"),
        ("directives", 1, "query @skip(if: false) { position @skip(if: false) }"),
        ("directives", 1, "{ ...A ...A } fragment A on Query { position @skip(if: false) }"),
        ("root_fields", 2, "{ position a: position b: position }"),
        ("root_fields", 2, "{ position ...A ... { ...A } } fragment A on Query { a: position }"),
        ("selections", 3, '{ node(id: "x") { id id id id } }'),
        ("tokens", 5, "{ a: position b: position }"),
        ("document_characters", 100, f"{{ position # {'x' * 100}\n }}"),
        ("document_characters", 100, f'{{ memory(id: "{"x" * 100}") {{ id }} }}'),
    ],
)
@pytest.mark.slow
async def test_document_beyond_a_limit_is_refused(name: str, maximum: int, query: str) -> None:
    """The error names the limit. With a higher limit the document is accepted."""
    result = await make_schema(RequestLimits(**{name: maximum})).execute(query)
    (error,) = result.errors or [None]  # type: ignore[list-item]
    assert error.extensions == {"code": "LIMIT_EXCEEDED"}
    assert f"`requests.{name}` ({maximum:,})" in error.message
    errors = (await make_schema(RequestLimits(**{name: maximum + 100})).execute(query)).errors or ()
    assert not [error for error in errors if (error.extensions or {}).get("code") == "LIMIT_EXCEEDED"]


@pytest.mark.parametrize(
    "query",
    [
        "{" + "position " * 3_900 + "}",
        "{" + "nodes(ids: []) { id } " * 400 + "}",
        '{ node(id: "x") {' + "... on Memory { relations(first: 1) { totalCount } } " * 190 + "} }",
        "{ a" * 1_900 + "}" * 1_900,
        "{ position(x: " + "[" * 1_900 + "]" * 1_900 + ") }",
        "{ ...A } fragment A on Query { ...B } fragment B on Query { ...A }",
        "{ ...F0 } " + "".join(f"fragment F{n} on Query {{ ...F{n + 1} ...F{n + 1} }} " for n in range(300)),
        "query(" + "$a: Int " * 900 + ") { position }",
        "{ position " + "@include(if: true) " * 600 + "}",
        "{ __schema { types { fields { type { fields { type { fields { type { fields { name } } } } } } } } }",
        "{ memories(first: " + "9" * 5_000 + ") { nodes { id } } }",
        '{ items(where: {text: {eq: 1' + "0" * 5_000 + "}}) { position } }",
        'mutation { remember(input: {text: "x", metadata: {n: 1' + "0" * 5_000 + "}}) { __typename } }",
        "{ position # " + "x" * 99_000 + "\n}",
        "#\n" * 45_000 + "{ position }",
    ],
)  # fmt: skip
@pytest.mark.slow
async def test_expensive_document_is_handled_quickly(caller: Any, query: str) -> None:
    """Documents that are designed to overload the server are refused or executed within a short time, and never cause
    an internal error."""
    await caller.do("remember", text="x")
    with limit_time(1.5, time.process_time):
        response = await caller.http.post("/graphql", json={"query": query})
    assert response.status_code == 200
    codes = [error["extensions"]["code"] for error in response.json().get("errors", ())]
    assert "INTERNAL" not in codes
    assert len(response.content) < 200_000


@pytest.mark.parametrize(
    ("variables", "name"),
    [
        ({"p": [[[[[[0]]]]]]}, "variable_depth"),
        ({"p": {"a": {"a": {"a": {"a": {}}}}}}, "variable_depth"),
        ({"p": [0] * 100}, "variable_values"),
        ({"p": {str(n): n for n in range(100)}}, "variable_values"),
        ({"p": [[0] * 9] * 12}, "variable_values"),
    ],
)
async def test_variables_beyond_a_limit_are_refused(variables: dict[str, Any], name: str) -> None:
    """Both their depth and their number are limited, even for variables that the document doesn't use."""
    schema = make_schema(RequestLimits(variable_depth=4, variable_values=100))
    result = await schema.execute("{ __typename }", variable_values=variables)
    (error,) = result.errors or [None]  # type: ignore[list-item]
    assert error.extensions == {"code": "LIMIT_EXCEEDED"}
    assert f"`requests.{name}`" in error.message
    assert not (await schema.execute("{ __typename }", variable_values={"p": [[0]]})).errors


async def test_batch_of_operations_is_refused(caller: Any) -> None:
    response = await caller.http.post("/graphql", json=[{"query": "{ position }"}] * 2)
    assert response.status_code == 400
    (error,) = response.json()["errors"]
    assert error["extensions"]["code"] == "BATCHING_OFF"


# Permissions


@pytest.mark.slow
async def test_introspection_depends_on_setting_and_role(caller: Any) -> None:
    """By default only administrators may query the schema. The local user always may, and `__typename` is available to
    everyone."""
    await caller.do("remember", text="x")
    for setting, reader, admin in (
        ("administrators", False, True), ("everyone", True, True), ("nobody", False, False),
    ):  # fmt: skip
        limits = RequestLimits(introspection=setting)
        for identity, is_allowed in ((READER, reader), (ADMIN, admin), (LOCAL, True)):
            client = client_as(caller, identity, limits)
            for query in (
                "{ __schema { types { name } } }",
                '{ ...A } fragment A on Query { t: __type(name: "Memory") { name } }',
            ):
                response = await post_query(client, query)
                assert ("data" in response) is is_allowed, (setting, identity.key)
                if not is_allowed:
                    assert response["errors"][0]["extensions"]["code"] == "INTROSPECTION_FORBIDDEN"
            assert (await post_query(client, "{ __typename memories { __typename } }"))["data"]["__typename"] == "Query"


@pytest.mark.parametrize(
    ("query", "variables"),
    [
        ("{ memorie { id } }", {}),
        ("{ memories(frst: 1) { position } }", {}),
        ("{ node(id: 1) { ... on Memori { id } } }", {}),
        ('{ items(where: {txt: {eq: "x"}}) { position } }', {}),
        ("query ($w: ItemFilter) { items(where: $w) { position } }", {"w": {"txt": 1}}),
        ("mutation ($i: RememberInput!) { remember(input: $i) { __typename } }", {"i": {"text": "x", "domain": "USR"}}),
        ("mutation ($i: RememberInput!) { remember(input: $i) { __typename } }", {"i": {"text": "x", "impotance": 1}}),
        ('mutation { remember(input: {text: "x", domain: USR}) { __typename } }', {}),
    ],
)
async def test_names_are_suggested_only_to_callers_with_introspection(
    caller: Any, query: str, variables: dict[str, Any]
) -> None:
    """Each document is sent twice, since all callers share the cache of documents."""
    await caller.do("remember", text="x")
    reader, admin = client_as(caller, READER), client_as(caller, ADMIN)
    for _ in range(2):
        assert "Did you mean" in json.dumps(await post_query(admin, query, **variables))
        response = await post_query(reader, query, **variables)
        assert response["errors"]
        assert "Did you mean" not in json.dumps(response)


async def test_names_that_exist_are_listed_only_to_callers_with_introspection(caller: Any) -> None:
    query, variables = "query ($w: ItemFilter) { items(where: $w) { position } }", {"w": {"text": "tea"}}
    for identity, is_allowed in ((READER, False), (ADMIN, True)):
        response = await post_query(client_as(caller, identity), query, **variables)
        assert ("`StringFilter` has eq," in response["errors"][0]["message"]) is is_allowed


# Rate limit


async def test_exceeding_the_rate_limit_returns_429(caller: Any) -> None:
    """The response says when to retry. The cost of operations counts, separately for each principal."""
    await caller.do("remember", text="x")
    limits = RequestLimits(cost_per_minute=100)
    ada, bob = (client_as(caller, Identity(Principal(name), frozenset(Scope), key=name), limits) for name in ("a", "b"))
    # Both use the same endpoint, since each endpoint counts for itself.
    bob._transport = ada._transport
    query = {"query": "{ memories(first: 38) { nodes { id } } }"}
    first = await ada.post("/graphql", json=query)
    assert first.headers["ratelimit"] == '"cost";r=56;t=60'
    assert first.headers["ratelimit-policy"] == '"cost";q=100;w=60'
    assert (await ada.post("/graphql", json=query)).status_code == 200
    refusal = await ada.post("/graphql", json=query)
    assert refusal.status_code == 429
    assert 1 <= int(refusal.headers["retry-after"]) <= 60
    (error,) = refusal.json()["errors"]
    assert error["extensions"]["code"] == "RATE_LIMITED"
    assert 0 < error["extensions"]["retryAfterMs"] <= 60_001
    assert "`requests.cost_per_minute` (100)" in error["message"]
    assert "data" not in refusal.json()
    assert (await ada.post("/graphql", json={"query": "{ position }"})).status_code == 200


async def test_tenant_and_process_have_rate_limits(open_server: Any) -> None:
    limits = RequestLimits(tenant_cost_per_minute=100, process_cost_per_minute=150, limit_local=True)
    async with open_server(requests=limits) as caller:
        caller.tenants.create("other")
        query = "{ memories(first: 38) { nodes { id } } }"
        responses = [await caller.post(query, tenant) for tenant in ("default",) * 3 + ("other",) * 2]
    assert [each.status_code for each in responses] == [200, 200, 429, 200, 429]
    assert "`requests.tenant_cost_per_minute` (100)" in responses[2].text
    assert "`requests.process_cost_per_minute` (150)" in responses[4].text


async def test_each_principal_has_its_own_rate_limit() -> None:
    """The local user has none, unless `limit_local` is set."""
    limiter = RateLimiter(100)
    assert limiter.spend("ada", 100) == 0
    assert limiter.spend("ada", 1) > 0
    assert limiter.spend("bob", 100) == 0
    schema = make_schema(RequestLimits(cost_per_minute=1))
    for _ in range(5):
        assert not (await schema.execute("{ __typename }")).errors
    schema = make_schema(RequestLimits(cost_per_minute=2, limit_local=True))
    assert not (await schema.execute("{ __typename }")).errors
    assert (await schema.execute("{ __typename }")).errors


async def test_invalid_document_counts_towards_the_rate_limit(caller: Any) -> None:
    """Otherwise invalid documents would be the cheapest way to keep a server busy."""
    await caller.do("remember", text="x")
    client = client_as(caller, READER, RequestLimits(cost_per_minute=1_000))
    codes = []
    for n in range(4):
        (error,) = (await post_query(client, f"{{ {'x' * 5_000} {n} }}"))["errors"]
        codes.append(error["extensions"]["code"])
    assert codes == ["GRAPHQL_SYNTAX", "GRAPHQL_SYNTAX", "RATE_LIMITED", "RATE_LIMITED"]


def test_rate_limit_has_a_moving_window(monkeypatch: pytest.MonkeyPatch) -> None:
    """Costs expire after a minute, and the returned delay is at most a second longer than necessary."""
    now = [1_000.0]
    monkeypatch.setattr("limits.storage.memory.time.time", lambda: now[0])
    limiter = RateLimiter(10_000)
    assert limiter.spend("ada", 6_000) == 0
    now[0] += 30.5
    assert limiter.spend("ada", 4_000) == 0
    delay = limiter.spend("ada", 5_000)
    assert delay == 30_000
    assert limiter.spend("ada", 20_000) == 60_000
    now[0] += delay / 1_000
    assert limiter.spend("ada", 5_000) == 0
    assert limiter.spend("ada", 2_000) > 0


def test_rate_limiter_takes_microseconds() -> None:
    """The limiter takes a portion out of the window at a time, and charges small requests to it."""
    limiter = RateLimiter(RequestLimits().cost_per_minute)
    with limit_time(20_000 * 20e-6):
        for _ in range(20_000):
            limiter.spend("ada", 22)


def test_number_of_open_portions_is_limited(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(rates, "MAX_TRACKED_PRINCIPALS", 100)
    limiter = RateLimiter(1_000_000)
    for n in range(500):
        assert limiter.spend(str(n), 1) == 0
    assert len(limiter._open_portions) == 100


async def test_limits_have_little_overhead(caller: Any) -> None:
    """The smallest operation takes a tenth of a millisecond with all limits enabled. The bound is higher, for machines
    under load."""
    schema = make_schema(RequestLimits(limit_local=True))
    best_time = 1.0
    for _ in range(30):
        start = time.process_time()
        for _ in range(20):
            await schema.execute("{ __typename }")
        best_time = min(best_time, (time.process_time() - start) / 20)
    assert best_time < scale_to_machine(0.5e-3)


async def test_operation_above_the_cost_limit_is_refused(open_server: Callable[..., Any]) -> None:
    """The error has the cost, the limit and the most expensive field. A response has its cost if the request asks for
    it."""
    async with open_server(requests={"cost": 1_000}) as caller:
        await caller.do("remember", text="x")
        query = "query ($n: Int!) { position memories(first: 2) { nodes { relations(first: $n) { nodes { id } } } } }"
        assert "extensions" not in (await caller.post(query, None, n=5)).json()
        body = {"query": query, "variables": {"n": 5}, "extensions": {"cost": True}}
        response = (await caller.http.post("/graphql", json=body)).json()
        assert response["extensions"] == {"cost": {"requested": 2 + 2 * (1 + 2 + 5), "limit": 1_000}}
        refusal = (await caller.post(query, None, n=900)).json()
        (error,) = refusal["errors"]
        assert "data" not in refusal
        assert error["extensions"] | {"requestId": ""} == {
            "code": "COST_EXCEEDED", "cost": 1_808, "limit": 1_000, "mostExpensiveField": "memories.nodes.relations",
            "requestId": "",
        }  # fmt: skip
        assert "1,804" in error["message"], "the cost of the most expensive field"
