"""Requests that cost much more to answer than to send: a short run of `tests.soak.attacks`."""

import socket
from collections.abc import Iterator
from pathlib import Path

import httpx
import pytest

from tests.harness.servers.server_process import ServerProcess, execute
from tests.harness.waiting import MAX_SECONDS
from tests.soak import attacks

LIMITS = {
    "cartesian product": "`query_steps`",
    "doubled text": "longer than 1,000,000 characters",
    "doubled list": "longer than 1,000,000 characters or list members",
    "nested lists": "`value_length`",
    "nested maps": "`value_length`",
    "12 hops": "Q404",
    "12 relations": "`query_steps`",
    "MemQL brackets": "deeper than 200",
    "expression (a+)+$": "answered",
    "JSON brackets": "1,024 nested lists",
    "GraphQL brackets": "`requests.document_characters`",
    "20,000 aliases": "`requests.document_characters`",
    "large body": "`requests.body_bytes`",
    "inflating body": "UNSUPPORTED_ENCODING",
    "slow bodies": "`requests.request_seconds`",
    "idle connections": "`requests.request_seconds`",
}
"""What the response to each attack names."""
MEMORY_BYTES = 1_500_000_000


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ServerProcess]:
    # Other limits must end the queries, also if the machine is busy.
    settings = {"requests.request_seconds": 3}
    process = ServerProcess(tmp_path_factory.mktemp("data"), **settings)
    process.start()
    yield process
    process.stop()


async def test_attacks_are_refused_by_a_limit_while_others_are_served(server: ServerProcess) -> None:
    """The requests of another client succeed, and the server's memory stays bounded."""
    await attacks.record_data(server, 300)
    for name, limit in LIMITS.items():
        result = await attacks.attack(server, name, connections=200)
        assert limit in result.response, result
        assert result.memory_bytes < MEMORY_BYTES, result


async def test_waiting_connections_make_room_for_new_ones(tmp_path: Path) -> None:
    """With more idle connections than the server accepts, a new client is still served."""
    process = ServerProcess(tmp_path, **{"requests.http_connections": 20})
    process.start()
    try:
        idle_connections = [socket.create_connection(("127.0.0.1", process.port)) for _ in range(50)]
        async with httpx.AsyncClient(timeout=MAX_SECONDS) as http:
            assert await execute(http, process.url, "{ __typename }") == {"__typename": "Query"}
        assert idle_connections[0].recv(1) == b"", "the oldest connection was closed"
        for connection in idle_connections:
            connection.close()
    finally:
        process.stop()
