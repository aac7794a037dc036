"""Building the typed API: its size has a limit, tenants don't wait for each other, and released names stay."""

import asyncio
import threading

import pytest

from server.config.request_limits import RequestLimits
from server.graphql.app import schemas
from tests.harness.clients.typed_api import TypedApi, codes
from tests.harness.waiting import MAX_SECONDS

pytestmark = pytest.mark.slow


def define_wide_types(relation_count):
    """Return a type with 200 fields, and ten that have single relations to it."""
    fields = " ".join(f"f{number}: Int" for number in range(200))
    relations = " ".join(f'r{n}: Wide @relationship(type: "R{n}", direction: OUT)' for n in range(relation_count))
    return "\n".join([f"type Wide {{ {fields} }}", *(f"type T{number} {{ {relations} }}" for number in range(10))])


async def test_large_api_is_built_and_a_huge_one_is_refused(caller):
    api = TypedApi(caller.http)
    await api.apply(define_wide_types(18))
    assert await api.ask("{ t9s(orderBy: [{field: R17_F199}]) { nodes { _id } } }") == {"nodes": []}
    for is_dry in (True, False):
        (problem,) = (await api.try_types(define_wide_types(165), dryRun=is_dry))["problems"]
        assert "requests.generated_fields" in problem["message"]


async def test_stored_types_are_served_beyond_the_limit(open_server):
    text = "type Buoy { no: Int }"
    async with open_server() as caller:
        await TypedApi(caller.http).apply(text)
    async with open_server(requests=RequestLimits(generated_fields=10)) as caller:
        api = TypedApi(caller.http)
        assert await api.ask("{ buoys { totalCount } }") == {"totalCount": 0}
        assert not (await api.apply(text))["isChanged"]
        assert codes(await api.try_types(f"{text} type Boat {{ no: Int }}")) == ["LIMIT_EXCEEDED"]


async def test_other_tenant_is_served_during_a_build(caller, monkeypatch):
    await caller.ask('mutation { createTenant(input: {name: "other"}) { __typename } }')
    slow = TypedApi(caller.http)
    other = TypedApi(caller.http, (("x-memql-tenant", "other"),))
    await slow.apply("type Barge { no: Int }")
    await other.apply("type Skiff { no: Int }")

    has_started = threading.Event()
    may_finish = threading.Event()
    build_types = schemas.build_types

    def build_after_pause(types):
        if "Barge" in types.nodes:
            has_started.set()
            may_finish.wait()
        return build_types(types)

    monkeypatch.setattr(schemas, "build_types", build_after_pause)
    caller_count = 40  # More than there are threads.
    schemas.find_types.cache_clear()
    requests = asyncio.gather(*(slow.ask("{ barges { totalCount } }") for _ in range(caller_count)))
    try:
        async with asyncio.timeout(MAX_SECONDS):
            assert await asyncio.to_thread(has_started.wait, MAX_SECONDS)
            assert await other.ask("{ skiffs { totalCount } }") == {"totalCount": 0}
    finally:
        may_finish.set()
        await requests


async def test_label_from_a_token_is_refused(caller):
    for is_dry in (True, False):
        result = await TypedApi(caller.http).try_types('type A @node(labels: ["$jwt.org"]) { a: Int }', dryRun=is_dry)
        assert codes(result) == ["UNSUPPORTED_DIRECTIVE"]


async def test_type_with_a_plural_name_has_one_list(caller):
    api = TypedApi(caller.http)
    await api.apply("type Users { no: Int }")
    mutation = "mutation { createAllUsers(input: [{no: 1}]) { ... on AllUsersPayload { allUsers { no } } } }"
    assert await api.ask(mutation) == {"allUsers": [{"no": 1}]}
    assert await api.ask("{ allUsers { totalCount } }") == {"totalCount": 1}

    query = await api.ask('{ __type(name: "Query") { fields(includeDeprecated: true) { name } } }')
    assert query["fields"] == [{"name": "allUsers"}, {"name": "users"}]
