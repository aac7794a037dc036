"""The checks of the scanner graphql-cop, reimplemented here since its package is not published.

The docstring of each test begins with the name of the check. The server has default settings, and the caller may only
read.
"""

from collections.abc import AsyncIterator
from typing import Any

import httpx
import pytest

from tests.harness.clients.identities import READER, client_as


@pytest.fixture
async def client(caller: Any) -> AsyncIterator[httpx.AsyncClient]:
    await caller.do("remember", text="x", domain="ORGANIZATION")
    async with client_as(caller, READER) as client:
        yield client


async def post_query(client: httpx.AsyncClient, query: str) -> Any:
    return (await client.post("/graphql", json={"query": query})).json()


async def test_alias_overloading_is_refused(client: httpx.AsyncClient) -> None:
    """Alias Overloading: the limit is a hundred aliases."""
    assert "data" not in await post_query(client, "{" + " ".join(f"alias{n}: __typename" for n in range(101)) + "}")


async def test_batch_queries_are_refused(client: httpx.AsyncClient) -> None:
    """Array-based Query Batching."""
    response = await client.post("/graphql", json=[{"query": "{ __typename }"}] * 10)
    assert response.status_code == 400
    assert "data" not in response.text


async def test_circular_fragments_are_refused(client: httpx.AsyncClient) -> None:
    """Circular Fragment: fragments that contain themselves are invalid on any type."""
    for type_name, field in (("__Schema", "__schema"), ("MemoryConnection", "memories")):
        fragments = f"fragment A on {type_name} {{ __typename ...B }} fragment B on {type_name} {{ ...A }}"
        assert "data" not in await post_query(client, f"{{ {field} {{ ...A }} }} {fragments}")


async def test_circular_introspection_is_refused(client: httpx.AsyncClient, caller: Any) -> None:
    """Introspection-based Circular Query: deeply nested queries of the schema are refused, even for administrators."""
    selection = "name"
    for _ in range(4):
        selection = f"fields {{ type {{ {selection} }} }}"
    query = f"{{ __schema {{ types {{ {selection} }} }} }}"
    assert "data" not in await post_query(client, query)
    assert "data" not in await post_query(caller.http, query)


async def test_directive_overloading_is_refused(client: httpx.AsyncClient) -> None:
    """Directive Overloading: the response has one error, not one for each directive."""
    body = await post_query(client, "{ __typename " + "@aa" * 10 + " }")
    assert [error["message"] for error in body["errors"]] == ["Unknown directive '@aa'."]
    (error,) = (await post_query(client, "{ __typename " + "@aa" * 60 + " }"))["errors"]
    assert "`requests.directives`" in error["message"]


async def test_field_duplication_is_refused(client: httpx.AsyncClient) -> None:
    """Field Duplication: the same field five hundred times."""
    assert "data" not in await post_query(client, "{" + "__typename " * 500 + "}")


async def test_introspection_is_refused(client: httpx.AsyncClient) -> None:
    """Introspection."""
    assert "data" not in await post_query(client, "{ __schema { types { name fields { name } } } }")


async def test_field_suggestions_are_hidden(client: httpx.AsyncClient) -> None:
    """Field Suggestions: errors don't contain similar names from the schema."""
    for query in ("{ __schem { directive } }", "{ memorie { id } }", "{ node(i: 1) { id } }"):
        assert "Did you mean" not in (await client.post("/graphql", json={"query": query})).text


@pytest.mark.slow
async def test_queries_over_get_are_refused_for_other_sites(client: httpx.AsyncClient) -> None:
    """GET Method Query Support: the scanner reports it as a risk of CSRF, but no other site can cause such a query."""
    headers = {"sec-fetch-site": "cross-site"}
    assert "data" not in (await client.get("/graphql", params={"query": "{ __typename }"}, headers=headers)).json()


async def test_mutations_over_get_are_refused(client: httpx.AsyncClient) -> None:
    """Mutation is allowed over GET (possible CSRF)."""
    assert "data" not in (await client.get("/graphql", params={"query": "mutation { __typename }"})).json()


async def test_queries_that_need_no_preflight_are_refused(client: httpx.AsyncClient) -> None:
    """POST based url-encoded query (possible CSRF): queries in the URL, in a form, and as plain text."""
    query = "{ __typename }"
    for response in (
        await client.post("/graphql", params={"query": query}),
        await client.post("/graphql", data={"query": query}),
        await client.post("/graphql", content='{"query": "{ __typename }"}', headers={"content-type": "text/plain"}),
    ):
        assert response.status_code == 415
        assert "data" not in response.json()


async def test_no_graphql_ide_is_served(caller: Any) -> None:
    """GraphQL IDE."""
    for path in ("/graphiql", "/playground", "/console", "/graphql"):
        response = await caller.http.get(path, headers={"accept": "text/html"})
        assert response.status_code in (404, 405)
        assert "graphiql" not in response.text.lower()


async def test_responses_have_no_trace(client: httpx.AsyncClient) -> None:
    """Trace Mode: a successful response has only `data`."""
    assert (await post_query(client, "{ __typename }")).keys() == {"data"}


async def test_errors_show_no_exception(client: httpx.AsyncClient) -> None:
    """Unhandled Errors Detection: errors have a code and a request ID, and no details of an exception."""
    for query in ("qwerty cop { abc }", "{ abc }", "query ($x: Y) { abc }"):
        for error in (await post_query(client, query))["errors"]:
            assert error["extensions"].keys() == {"code", "requestId"}
