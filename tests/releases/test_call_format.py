"""Calls between nodes as they were first sent. The files are never written anew: a difference means that this release
can't run beside that one."""

import json
import lzma
import re

import pytest

from server.cluster.versions import CLUSTER_VERSIONS
from server.routing.peers import CALL_VERSION
from tests.releases.peer_calls import BACKGROUND_HANDLERS, record, send_request, serve_tenant
from tests.releases.release_files import FOLDER

pytestmark = pytest.mark.slow


@pytest.fixture(params=sorted({formats.calls for formats in CLUSTER_VERSIONS.values()}))
def version(request):
    return request.param


@pytest.fixture
def exchanges(version):
    return json.loads(lzma.decompress((FOLDER / f"calls-{version}.json.xz").read_bytes()))


def list_names(data, path=""):
    """Return the paths of all keys in JSON data, with the names of types. Values such as times differ in each run."""
    if isinstance(data, list):
        return {name for member in data for name in list_names(member, path)}
    if not isinstance(data, dict):
        return set()
    path += f"({data['type']})" if "fields" in data else ""
    return {name for key, value in data.items() for name in (f"{path}.{key}", *list_names(value, f"{path}.{key}"))}


async def test_calls_of_the_release_get_responses_that_it_reads(exchanges, data, shared_schema):
    async with serve_tenant(data, shared_schema) as (caller, peers):
        for exchange in exchanges:
            await send_request(caller, *exchange["request"])  # The home's own writes are no calls.
            for call, recorded in exchange["calls"]:
                if "applyTypedefs" not in str(call):  # A partition that has the types finds nothing to check.
                    response = json.loads(await peers.respond(json.dumps(call).encode()))
                    assert list_names(recorded) - list_names(response) == set(), call


async def test_release_gets_calls_that_it_reads_and_its_responses_are_merged(exchanges, version, data, shared_schema):
    pending = []

    async def send(journal, body, is_repeatable):
        call = json.loads(body)
        if call["handler"] in BACKGROUND_HANDLERS:
            return None
        addresses = [(recorded["journal"], recorded["handler"], recorded["version"]) for recorded, _ in pending]
        recorded, response = pending.pop(addresses.index((journal, call["handler"], call["version"])))
        assert list_names(call) == list_names(recorded)
        # A later release has further fields, of further types.
        return json.dumps(response).replace('"fields": {"', '"fields": {"later": {"type": "Later", "fields": {}}, "')

    async with serve_tenant(data, shared_schema) as (caller, peers):
        peers.send = send
        peers.find_version = lambda: version
        for exchange in exchanges:
            pending[:] = exchange["calls"]
            assert await send_request(caller, *exchange["request"]) == exchange["answer"]


async def test_calls_have_the_names_of_the_schema(data):
    text = json.dumps(await record(data))
    assert '"hasNextPage": false, "hasPreviousPage"' in text
    assert re.findall(r"server\.graphql|has_next_page|loaded_fields|is_end_user", text) == []


async def test_call_of_an_unknown_format_is_refused(exchanges, data, shared_schema):
    call = exchanges[0]["calls"][0][0]
    without_version = {"journal": call["journal"], "map": call["map"], "name": "open", "argument": None}
    async with serve_tenant(data, shared_schema) as (_, peers):
        for unknown in (without_version, call | {"version": CALL_VERSION + 1}, call | {"handler": "later"}):
            response = json.loads(await peers.respond(json.dumps(unknown).encode()))
            assert response["problems"][0]["code"] == "CLUSTER_VERSION"
