"""Users who call mutations at once, by the typed API or as tools, get what some order of single calls would give them.

The reference is a model of the bookings in Python. All calls of a round read before the first one commits.
"""

import asyncio
import json
import random
import threading
from collections import Counter
from itertools import permutations
from typing import NamedTuple

import pytest

from tests.harness.clients.typed_api import TypedApi
from tests.harness.example_counts import list_seeds
from tests.harness.waiting import MAX_SECONDS

USERS = ("ida", "jon", "kim")
CALLERS = 4
ROUNDS = 8
ACCESS = {
    "private": "@node @access(read: STAFF, create: STAFF, update: STAFF, delete: STAFF)",
    "hidden from the staff": "@node",
    "shared with authors": "@node(domain: ORGANIZATION) @access(create: USER, delete: OWNER)",
}
CREATE = "CREATE (:Booking {room: $room, day: $day})-[:IN]->(r)"
STATEMENTS = {
    "book": f"REQUIRE NOT EXISTS {{ (:Booking {{room: $room, day: $day}}) }} ACROSS USERS ELSE 'no' {CREATE}",
    "join": f"REQUIRE COUNT {{ (:Booking)-[:IN]->(r) }} < 2 ACROSS USERS ELSE 'no' {CREATE}",
    "squeeze": f"{CREATE} REQUIRE COUNT {{ (b:Booking) WHERE b.day = $day }} <= 2 ACROSS USERS ELSE 'no'",
    "visit": f"REQUIRE NOT EXISTS {{ (:Booking {{day: $day, owner: $caller}}) }} ELSE 'no' {CREATE}",
    "cancel": "MATCH (b:Booking {owner: $caller})-[:IN]->(r) ELSE 'no' DETACH DELETE b",
}
_TOOL = """mutation ($input: CallToolInput!) {
    callTool(input: $input) { ... on CallToolPayload { output } ... on Error { message } } }"""


class Call(NamedTuple):
    name: str
    user: str
    room: int
    day: int
    is_tool: bool


def define_types(access):
    fields = (
        f"{name}(room: Int!, day: Int!): Int @tool @access(call: USER, writeAs: STAFF) "
        f'@cypher(statement: "MATCH (r:Room {{number: $room}}) {statement} RETURN DISTINCT 1")'
        for name, statement in STATEMENTS.items()
    )
    return f"""
        type Room @node(domain: ORGANIZATION) {{ number: Int! @unique }}
        type Booking {access} {{ room: Int!  day: Int!  place: Room @relationship(type: "IN", direction: OUT) }}
        type Mutation {{ {" ".join(fields)} }}"""


def apply_to_model(bookings, call):
    """Return the bookings after a call, or None if it is refused. Each is its user, room and day."""
    if call.name == "cancel":
        others = [booking for booking in bookings if booking[:2] != (call.user, call.room)]
        return others if len(others) < len(bookings) else None

    is_allowed = {
        "book": all((room, day) != (call.room, call.day) for _, room, day in bookings),
        "join": sum(room == call.room for _, room, _ in bookings) < 2,
        "squeeze": sum(day == call.day for _, _, day in bookings) < 2,
        "visit": all((user, day) != (call.user, call.day) for user, _, day in bookings),
    }[call.name]
    return [*bookings, (call.user, call.room, call.day)] if is_allowed else None


def is_serial_order(bookings, outcomes, final_bookings):
    for call, has_passed in outcomes:
        after = apply_to_model(bookings, call)
        if has_passed != (after is not None):
            return False
        bookings = after if has_passed else bookings
    return Counter(bookings) == Counter(final_bookings)


async def send(api, call):
    """Return whether a call has passed."""
    user = api.acting_for(call.user, is_end_user=True)
    if call.is_tool:
        arguments = {"room": call.room, "day": call.day}
        body = await user.ask(_TOOL, "/graphql", input={"name": call.name, "arguments": arguments})
        message = body.get("message")
    else:
        body = await user.post(f"mutation {{ {call.name}(room: {call.room}, day: {call.day}) }}")
        message = body["errors"][0]["message"] if "errors" in body else None
    assert message in (None, "no"), json.dumps(body)
    return message is None


async def send_at_once(api, tenant, calls, monkeypatch):
    write = tenant.write_sync
    has_read = threading.Semaphore(0)
    may_commit = threading.Event()

    def write_late(*arguments):
        has_read.release()
        assert may_commit.wait(MAX_SECONDS)
        return write(*arguments)

    with monkeypatch.context() as patch:
        patch.setattr(tenant, "write_sync", write_late)
        tasks = [asyncio.create_task(send(api, call)) for call in calls]
        for task in tasks:  # A refused call never comes to its commit.
            task.add_done_callback(lambda _: has_read.release())
        for _ in calls:
            assert await asyncio.to_thread(has_read.acquire, timeout=MAX_SECONDS)
        may_commit.set()
        return await asyncio.gather(*tasks)


@pytest.mark.slow
@pytest.mark.parametrize("access", ACCESS)
@pytest.mark.parametrize("seed", list_seeds(6))
async def test_concurrent_calls_equal_serial_ones(caller, monkeypatch, seed, access):
    chance = random.Random(f"{seed} {access}")
    api = TypedApi(caller.http)
    await api.apply(define_types(ACCESS[access]))
    await api.run("UNWIND [0, 1] AS number CREATE (:Room {number: number})")

    bookings = []
    with caller.tenants.use("default") as tenant:
        for _ in range(ROUNDS):
            names = chance.choices(list(STATEMENTS), (2, 1, 1, 1, 3), k=CALLERS)
            calls = [
                Call(name, chance.choice(USERS), chance.randrange(2), chance.randrange(2), chance.random() < 0.5)
                for name in names
            ]
            outcomes = list(zip(calls, await send_at_once(api, tenant, calls, monkeypatch), strict=True))

            stored = list(map(tuple, await api.run("MATCH (b:Booking) RETURN b.owner, b.room, b.day")))
            assert any(is_serial_order(bookings, order, stored) for order in permutations(outcomes)), (
                bookings,
                outcomes,
            )
            bookings = stored
