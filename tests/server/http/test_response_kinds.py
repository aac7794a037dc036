"""Which requests may use GET, and which get events."""

import pytest

from server.config.auth_settings import Auth
from server.config.request_limits import RequestLimits
from tests.harness.clients.identities import READER, client_as

BROWSER = {"user-agent": "Mozilla/5.0"}
BOTH_TYPES = {"accept": "application/json, text/event-stream"}
MIXED = """query Read { position } mutation Write { remember(input: {text: "tea"}) { __typename } }
subscription Watch { memoryChanged { __typename } }"""


def code_of(response) -> str:
    return response.json()["errors"][0]["extensions"]["code"]


@pytest.mark.parametrize(
    ("headers", "status"),
    [
        ({}, 200),
        (BOTH_TYPES, 200),
        (BROWSER | {"sec-fetch-site": "same-origin"}, 200),
        (BROWSER | {"sec-fetch-site": "none"}, 405),  # a link in another program
        (BROWSER, 405),  # an old browser, which doesn't say who asks
        (BROWSER | {"sec-fetch-site": "cross-site"}, 401),
        (BROWSER | {"sec-fetch-site": "same-site"}, 401),
        (BROWSER | {"origin": "https://other.example"}, 403),
        ({"accept": "text/event-stream"}, 405),
    ],
)
async def test_no_other_site_can_cause_a_query_without_a_key(caller, headers, status) -> None:
    response = await caller.http.get("/graphql", params={"query": "{ position }"}, headers=headers)
    assert (response.status_code, "data" in response.json()) == (status, status == 200)
    if status == 200:
        assert response.headers["cache-control"] == "no-store"


async def test_pages_with_a_key_may_use_get(open_server) -> None:
    """An image of another site may not, even if a proxy adds the key to the request."""
    page = "https://app.example"
    async with open_server(auth=Auth(origins=page, local=True)) as caller:
        await caller.do("remember", text="tea")
        document = 'mutation { createKey(input: {name: "a", principal: "ada"}) { ... on KeyPayload { secret } } }'
        headers = BROWSER | {"authorization": f"Bearer {(await caller.ask(document))['createKey']['secret']}"}
        for more_headers, status in (
            ({}, 200), ({"origin": page, "sec-fetch-site": "cross-site"}, 200), ({"sec-fetch-site": "cross-site"}, 405),
        ):  # fmt: skip
            response = await caller.http.get(
                "/graphql", params={"query": "{ position }"}, headers=headers | more_headers
            )
            assert response.status_code == status, more_headers


async def test_get_runs_only_the_query_of_a_document(caller) -> None:
    for name in ("Write", "Watch"):
        response = await caller.http.get("/graphql", params={"query": MIXED, "operationName": name}, headers=BOTH_TYPES)
        assert (response.status_code, code_of(response)) == (405, "GET_NOT_ALLOWED")
    for parameters in ({"query": MIXED}, {"query": MIXED.replace("Write", "Read"), "operationName": "Read"}):
        assert code_of(await caller.http.get("/graphql", params=parameters)) == "GRAPHQL_INVALID"
    response = await caller.http.get("/graphql", params={"query": MIXED, "operationName": "Read", "variables": ""})
    assert response.json() == {"data": {"position": 0}}


@pytest.mark.parametrize(
    ("body", "media_type"),
    [
        ({"query": "query ($t: String!) { search(input: {text: $t}) { position } }",
          "variables": {"t": "my gym subscription"}}, "application/json"),
        ({"query": "# no subscription\n{ subscription: position }"}, "application/json"),
        ({"query": MIXED, "operationName": "Read"}, "application/json"),
        ({"query": 'subscription { searchStream(input: {text: "tea"}) { __typename } }'}, "text/event-stream"),
    ],
)  # fmt: skip
async def test_only_subscriptions_get_events_if_both_types_are_accepted(caller, body, media_type) -> None:
    await caller.do("remember", text="tea")
    response = await caller.http.post("/graphql", json=body, headers=BOTH_TYPES)
    assert response.headers["content-type"].startswith(media_type)
    assert "errors" not in response.text


async def test_looking_for_a_subscription_counts_towards_the_rate_limit(caller) -> None:
    """Parsing takes time, whatever it is done for."""
    client = client_as(caller, READER, RequestLimits(cost_per_minute=100))
    responses = [
        await client.post("/graphql", json={"query": f"{{ position }} # subscription {n:800}"}, headers=BOTH_TYPES)
        for n in range(2)
    ]
    assert [response.status_code for response in responses] == [200, 429]


@pytest.mark.parametrize(
    ("body", "code"),
    [
        ({"query": "query Read {"}, "GRAPHQL_SYNTAX"),
        ({"query": f"query Read {{ {'position ' * 5_000} }}"}, "LIMIT_EXCEEDED"),
        ({"documentId": "sha256:" + "0" * 64}, "DOCUMENT_UNKNOWN"),
    ],
)
async def test_name_of_the_operation_does_not_hide_an_error(caller, body, code) -> None:
    """Most clients always send it."""
    assert code_of(await caller.http.post("/graphql", json=body | {"operationName": "Read"})) == code
