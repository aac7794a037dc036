"""The REST API has the server's limits, and reaches the node or process that has the tenant."""

from tests.server.conftest import needs_owner

CREATE_KEY = 'mutation { createKey(input: {name: "a", principal: "ann", role: USER}) { ... on KeyPayload { secret } } }'
MEMORY = {"user": "ann", "text": "Likes tea"}


async def test_a_write_is_read_back_and_audited(caller) -> None:
    memory = (await caller.http.post("/api/memories", json=MEMORY)).json()
    (listed,) = (await caller.http.get("/memories", params={"user_id": "ann"})).json()["results"]
    assert (await caller.http.delete(f"/v1/memories/{listed['id']}/")).status_code == 200
    query = "query ($id: ID!) { node(id: $id) { ... on Item { owner provenance { actor } retirement { actor } } } }"
    assert (await caller.ask(query, id=memory["id"]))["node"] == {
        "owner": "ann", "provenance": {"actor": "ann"}, "retirement": {"actor": "ann"},
    }  # fmt: skip


async def test_a_long_body_is_refused(open_server) -> None:
    async with open_server(requests={"body_bytes": 2_000}) as caller:
        response = await caller.http.post("/api/memories", json=MEMORY | {"text": "a" * 2_000})
    assert (response.status_code, "`requests.body_bytes`" in response.json()["detail"]) == (413, True)


@needs_owner
async def test_a_request_counts_once_however_many_operations_it_needs(open_server) -> None:
    async with open_server(auth={"requests_per_minute": 3}) as caller:
        headers = {"authorization": f"Token {(await caller.ask(CREATE_KEY))['createKey']['secret']}"}
        body = {"messages": "Likes tea", "infer": False}
        responses = [await caller.http.post("/memories", json=body, headers=headers) for _ in range(4)]
    assert [response.status_code for response in responses] == [200, 200, 200, 429]
    assert 0 < int(responses[-1].headers["retry-after"]) <= 60


@needs_owner
async def test_routes_and_description_know_the_base_path(open_server) -> None:
    async with open_server() as caller:
        key = (await caller.ask(CREATE_KEY))["createKey"]["secret"]
    async with open_server(base_path="/memory") as caller:
        wrong_key = await caller.http.get("/memory/v1/ping/", headers={"x-api-key": "mk_unknown"})
        assert (wrong_key.status_code, wrong_key.headers["www-authenticate"]) == (401, "Bearer")
        caller.http.headers["x-api-key"] = key
        for prefix in ("/memory", ""):
            assert (await caller.http.post(f"{prefix}/api/memories", json=MEMORY)).status_code == 200
            description = await caller.http.get(f"{prefix}/openapi.json", headers={"x-forwarded-proto": "https"})
            assert description.json()["servers"] == [{"url": f"https://{description.url.netloc.decode()}/memory"}]
