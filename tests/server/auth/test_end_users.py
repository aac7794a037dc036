"""The header `X-MemQL-Principal`: a service acts as one of its end users, with the rights of that user alone."""

from typing import Any

import pytest

HEADER = "x-memql-principal"
ME_QUERY = "{ me { principal owners role scopes } memories { nodes { text owner } } }"


async def create_service(caller: Any, **key: Any) -> dict[str, str]:
    """Create a memory for each of three users, and a key for a service. Return its header."""
    for owner in ("ann", "bob", "cat"):
        await caller.do("remember", text=f"a secret of {owner}", owner=owner)
    await caller.do("remember", text="known to all", owner="cat", domain="ORGANIZATION")
    document = "mutation ($input: CreateKeyInput!) { createKey(input: $input) { ... on KeyPayload { secret } } }"
    key_input = {"name": "chat", "principal": "helper", "owners": ["ann", "bob"], **key}
    secret = (await caller.ask(document, None, input=key_input))["createKey"]["secret"]
    return {"authorization": f"Bearer {secret}"}


@pytest.mark.parametrize("role", ["READER", "MEMBER", "CURATOR", "ADMIN"])
async def test_service_has_the_rights_of_the_user_alone(caller: Any, role: str) -> None:
    """It sees nothing of its other users, and gains no scope, whatever its own role is."""
    headers = await create_service(caller, role=role) | {HEADER: "ann"}
    response = await caller.http.post("/graphql", json={"query": ME_QUERY}, headers=headers)
    data = response.json()["data"]
    expected_role, scopes = ("READER", ["READ"]) if role == "READER" else ("USER", ["READ", "PROPOSE", "WRITE"])
    assert data["me"] == {"principal": "ann", "owners": [], "role": expected_role, "scopes": scopes}
    assert [node["text"] for node in data["memories"]["nodes"]] == ["a secret of ann", "known to all"]
    document = 'mutation { remember(input: {text: "x", owner: "bob"}) { ... on Error { problems { code } } } }'
    response = await caller.http.post("/graphql", json={"query": document}, headers=headers)
    if role == "READER":
        assert response.json()["errors"][0]["extensions"]["code"] == "FORBIDDEN"
    else:
        assert response.json()["data"]["remember"]["problems"] == [{"code": "NOT_FOUND"}]


@pytest.mark.parametrize("principal", ["cat", "memql:consolidation", ""])
async def test_service_acts_only_for_its_own_users(caller: Any, principal: str) -> None:
    headers = await create_service(caller) | {HEADER: principal}
    response = await caller.http.post("/graphql", json={"query": ME_QUERY}, headers=headers)
    assert response.status_code == 403
    assert response.json()["errors"][0]["extensions"]["code"] == "WRONG_PRINCIPAL"


async def test_service_key_acts_as_any_end_user(caller: Any) -> None:
    """Without the header it sees no user's items. With it, it can change nothing of the organization."""
    key = await create_service(caller, role="SERVICE", owners=[])

    async def ask(query, user=None):
        headers = key | ({HEADER: user} if user else {})
        return (await caller.http.post("/graphql", json={"query": query}, headers=headers)).json()

    assert [node["text"] for node in (await ask(ME_QUERY))["data"]["memories"]["nodes"]] == ["known to all"]
    data = (await ask(ME_QUERY, "cat"))["data"]
    assert data["me"] == {"principal": "cat", "owners": [], "role": "USER", "scopes": ["READ", "PROPOSE", "WRITE"]}
    assert [node["text"] for node in data["memories"]["nodes"]] == ["a secret of cat", "known to all"]
    remember = 'mutation { remember(input: {text: "x", domain: %s}) { __typename ... on Error { message } } }'
    assert (await ask(remember % "USER", "newcomer"))["data"]["remember"]["__typename"] == "RememberPayload"
    assert (await ask(remember % "ORGANIZATION", "cat"))["data"]["remember"]["__typename"] == "Forbidden"
    assert (await ask("{ keys { id } }"))["errors"][0]["extensions"]["code"] == "FORBIDDEN"
    assert (await ask(ME_QUERY, "local"))["errors"][0]["extensions"]["code"] == "WRONG_PRINCIPAL"


async def test_end_user_gains_nothing_by_the_header(caller: Any) -> None:
    key = await create_service(caller, role="USER", principal="ann", owners=[])
    response = await caller.http.post("/graphql", json={"query": ME_QUERY}, headers=key | {HEADER: "ann"})
    assert response.json()["data"]["me"]["role"] == "USER"
    response = await caller.http.post("/graphql", json={"query": ME_QUERY}, headers=key | {HEADER: "bob"})
    assert response.status_code == 403


async def test_name_is_read_as_utf8(caller: Any) -> None:
    """Other bytes are refused, since they would stand for another user."""
    body = {"query": "{ me { principal } }"}
    response = await caller.http.post("/graphql", json=body, headers={HEADER: "Zoë 李".encode()})
    assert response.json()["data"]["me"] == {"principal": "Zoë 李"}
    response = await caller.http.post("/graphql", json=body, headers={HEADER: "Zoë".encode("latin-1")})
    assert response.json()["errors"][0]["extensions"]["code"] == "WRONG_PRINCIPAL"


async def test_name_with_whitespace_at_an_end_is_refused(caller: Any) -> None:
    """A node that forwards the request could drop it, and the owner would act for another user."""
    for principal in ("ann ", " ann", "ann\N{NO-BREAK SPACE}"):
        response = await caller.http.post("/graphql", json={"query": ME_QUERY}, headers={HEADER: principal.encode()})
        assert response.json()["errors"][0]["extensions"]["code"] == "WRONG_PRINCIPAL"


async def test_internal_principals_cannot_be_used(caller: Any) -> None:
    """Not even by an administrator, who can otherwise act for everyone."""
    for principal, status in (("anyone", 200), ("memql:consolidation", 403)):
        response = await caller.http.post(
            "/graphql", json={"query": "{ me { principal } }"}, headers={HEADER: principal}
        )
        assert response.status_code == status


@pytest.mark.parametrize(("headers", "role"), [({}, "USER"), ({"x-memql-end-user": "false"}, "MEMBER")])
async def test_administrator_chooses_the_role_of_a_principal(caller, headers, role):
    """With TEST_FORWARDED, the choice and the ID of the request pass through another node."""
    headers = headers | {"x-memql-principal": "ann", "x-request-id": "job-7"}
    response = await caller.http.post("/graphql", json={"query": "{ position me { role } }"}, headers=headers)
    assert (response.json()["data"]["me"]["role"], response.headers["x-request-id"]) == (role, "job-7")
