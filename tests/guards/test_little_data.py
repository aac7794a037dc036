"""Every read of every interface works in the states with which an application begins.

The reads are found in the schemas, the routes, the list of tools and the table of commands. A new one gets requests by
itself, or fails here until `tests/harness/little_data` has one for it.
"""

from contextlib import ExitStack
from functools import cache

import httpx
import pytest

from tests.harness.example_counts import scale_examples
from tests.harness.little_data.command_reads import list_command_reads
from tests.harness.little_data.graphql_reads import list_main_reads, list_typed_reads
from tests.harness.little_data.mcp_reads import list_mcp_reads
from tests.harness.little_data.reads import Input, Outcome, draw_requests
from tests.harness.little_data.rest_reads import list_rest_reads
from tests.harness.little_data.states import State, find_logged_failures, open_server, open_state, read_log
from tests.harness.waiting import MAX_SECONDS

pytestmark = pytest.mark.slow

INTERFACES = {
    "graphql": list_main_reads,
    "typed": list_typed_reads,
    "rest": list_rest_reads,
    "mcp": list_mcp_reads,
    "commands": list_command_reads,
}
TENANTS = {state.value: (state, None) for state in State} | {"all-erased-in-partitions": (State.ALL_ERASED, 2)}
CASES = [
    (tenant, interface)
    for tenant in TENANTS
    for interface in INTERFACES
    if (tenant, interface) != (State.EMPTY_TENANT, "typed")
]

REQUEST_COUNTS = {Input.NONE: 2, Input.OPTIONS: 13, Input.TEXT: 16}
"""For each read and tenant in the full run. A third still gives each caller and each kind of text a turn."""
REACHED = {Outcome.ANSWERED, Outcome.NOT_FOUND}
MIN_ANSWERED_SHARE = 0.5
MAX_REFUSED_SHARE = 0.1


@pytest.fixture(scope="module")
def server():
    with open_server() as database:
        yield database


@pytest.fixture(scope="module")
def get_tenant(server):
    """Return a function that gives the tenant of a name in `TENANTS`. The interfaces share it, since they only read."""
    with ExitStack() as stack:
        yield cache(lambda name: stack.enter_context(open_state(server, *TENANTS[name])))


def send_requests(tenant, reads):
    """Return the replies to each read, by its name."""
    replies = {}
    with httpx.Client(timeout=MAX_SECONDS, trust_env=False) as http:
        for read in reads:
            draws = draw_requests(read, tenant, http, scale_examples(REQUEST_COUNTS[read.input]))
            replies[read.name] = [read.send(draw) for draw in draws]
    return replies


def describe(replies, *outcomes):
    """Return a line for each reply with one of the `outcomes`."""
    return [
        f"{name} {reply.request}: {reply.text[:300]}"
        for name, read_replies in replies.items()
        for reply in read_replies
        if reply.outcome in outcomes
    ]


@pytest.mark.parametrize(("tenant_name", "interface"), CASES)
def test_every_read_works(server, get_tenant, tenant_name, interface):
    """No request fails inside, and few are refused before they reach their read."""
    log_start = len(read_log(server))
    tenant = get_tenant(tenant_name)
    replies = send_requests(tenant, INTERFACES[interface](tenant))

    failures = describe(replies, Outcome.FAILED) + find_logged_failures(read_log(server)[log_start:])
    assert not failures, "\n".join(failures)

    count = sum(map(len, replies.values()))
    refusals = describe(replies, Outcome.REFUSED)
    assert len(refusals) <= MAX_REFUSED_SHARE * count, "\n".join(refusals)
    assert len(describe(replies, Outcome.ANSWERED)) >= MIN_ANSWERED_SHARE * count

    unreached = {name: each for name, each in replies.items() if REACHED.isdisjoint(reply.outcome for reply in each)}
    has_partitions = TENANTS[tenant_name][1] is not None  # There, some reads always need the name of a partition.
    assert has_partitions or not unreached, "\n".join(describe(unreached, *Outcome))
