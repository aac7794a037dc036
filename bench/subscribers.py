"""Compare the CPU time of a private write beside the subscriptions of strangers with that of one alone, in one run.

    python -m bench.subscribers [--subscribers 200] [--writes 300] [--rounds 1]

Each subscriber is a user who follows their own notes, and another user creates hers. The server runs in this process
with its workers, and without an embedding model, whose time would hide that of the subscriptions. The time of all its
threads counts, until nothing is left to do. Rounds with and without subscribers alternate, and the medians are shown.
"""

import argparse
import asyncio
import statistics
import time
from contextlib import AsyncExitStack, aclosing
from pathlib import Path

import httpx

from bench.harness.measure import CLOCK, report_ratio, temporary_directory
from bench.typed_api import send
from engine.environment import Environment
from engine.tenant.registry import TenantRegistry
from server.auth.identity import ROLES, Identity, Role, make_principal
from server.config.log_format import configure_logging
from server.config.settings import Settings
from server.graphql.subscriptions.operation_stream import APP_PATH, MAIN_PATH, Caller, Operation, OperationStreams
from server.http.app import make_app
from server.typedefs.prompts import read_prompt_rules

MAX_RATIO = 2.0
TYPES = "type Note @node { text: String! }"
_START = "__typename ... on SubscriptionStarted { cursor }"
SUBSCRIPTIONS = {
    "typed subscriptions": (APP_PATH, f"noteChanged {{ {_START} ... on NoteChanged {{ note {{ text }} }} }}"),
    "plain subscriptions": (MAIN_PATH, f"itemChanged {{ {_START} ... on ItemChanged {{ item {{ id }} }} }}"),
    "live queries": (MAIN_PATH, 'memqlLive(query: "LIVE MATCH (n:Note) RETURN n.text") { __typename }'),
}
_APPLY = "mutation ($text: String) { applyTypedefs(input: {text: $text}) { ... on ApplyTypedefsPayload { position } } }"
_CREATE = "mutation ($text: String!) { createNote(input: {text: $text}) { ... on Receipt { position } } }"
_QUIET_SECONDS, _QUIET_SHARE = 0.02, 0.25
"""The server has nothing left to do once it has used less than this share of a processor for so long."""


async def wait_until_quiet() -> None:
    while True:
        start = time.process_time()
        await asyncio.sleep(_QUIET_SECONDS)
        if time.process_time() - start < _QUIET_SHARE * _QUIET_SECONDS:
            return


async def measure_writes(http: httpx.AsyncClient, writes: int) -> float:
    """Return the CPU time for each write in milliseconds. They come one by one, so that no subscriber reads two at
    once."""
    await wait_until_quiet()
    start = time.process_time()
    for number in range(writes):
        _, data = await send(http, APP_PATH, "writer", _CREATE, text=f"Note {number}")
        assert data["createNote"], "the write was refused"
        await wait_until_quiet()
    return (time.process_time() - start) * 1e3 / writes


async def subscribe(stack: AsyncExitStack, streams: OperationStreams, user: str, path: str, field: str) -> None:
    scopes = ROLES[Role.USER]
    identity = Identity(make_principal(user, frozenset(), scopes, Role.USER), scopes, key=user, role=Role.USER)
    stream = streams.run(Operation(f"subscription {{ {field} }}"), Caller(identity, "default", user, path=path))
    first = await anext(await stack.enter_async_context(aclosing(stream)))
    assert "SubscriptionStarted" in first.text or "LiveSnapshot" in first.text, first.text


async def measure(data: Path, subscribers: int, writes: int, rounds: int) -> None:
    settings = Settings(data=data, console=None, processes=1)
    environment = Environment(CLOCK, settings.limits, consolidate=True, read_prompt_rules=read_prompt_rules)
    app = make_app(settings, TenantRegistry(data, environment), CLOCK)
    client = httpx.AsyncClient(transport=httpx.ASGITransport(app), base_url="http://localhost")
    async with app.router.lifespan_context(app), client as http:
        await send(http, MAIN_PATH, "", _APPLY, text=TYPES)
        users = [f"user{number}" for number in range(subscribers)]
        for user in users:
            await send(http, APP_PATH, user, _CREATE, text=f"A note of {user}")

        for name, (path, field) in SUBSCRIPTIONS.items():
            alone, beside = [], []
            for _ in range(rounds):
                alone.append(await measure_writes(http, writes))
                async with AsyncExitStack() as stack:
                    for user in users:
                        await subscribe(stack, app.state.streams, user, path, field)
                    beside.append(await measure_writes(http, writes))
            medians = statistics.median(beside), statistics.median(alone)
            report_ratio(f"a write beside {subscribers} {name}", *medians, MAX_RATIO, "ms")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--subscribers", type=int, default=200)
    parser.add_argument("--writes", type=int, default=300, help="in each round; all subscribers wake once in 256")
    parser.add_argument("--rounds", type=int, default=1)
    options = parser.parse_args()
    configure_logging("json", "warning")
    with temporary_directory() as data:
        asyncio.run(measure(data, options.subscribers, options.writes, options.rounds))


if __name__ == "__main__":
    main()
