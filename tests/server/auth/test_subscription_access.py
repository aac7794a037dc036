"""Access tests of every root field of Subscription, for every role.

Bob changes private items in one of two tenants, and makes the same visible changes in both. Callers who may not see his
private items must get the same messages from both tenants, and the same messages again when they resume.
"""

from collections.abc import Callable, Sequence
from contextlib import AsyncExitStack
from typing import Any

import pytest

from server.auth.identity import ROLES, Role
from server.graphql.policy.permissions import REQUIRED_SCOPES
from tests.harness.clients.field_queries import REQUEST_LIMITS, root_fields
from tests.harness.clients.field_subscriptions import ARGUMENTS, SELECTIONS, MessageRecorder, wait_until_quiet
from tests.harness.hash_embedder import HashEmbedder
from tests.harness.servers.server_process import connect_websocket
from tests.harness.servers.tenant_pair import Step, compare, create_tenant_pair, derived_from, link
from tests.harness.waiting import until

CALLERS = ("reader", "member", "curator", "admin")

PRIVATE = {"domain": "AGENT", "tags": ["hidden"]}
CHANGES: Sequence[Step] = (
    ("bob", "private-late", "remember",
     {"text": "a late secret of tea", **PRIVATE, "links": [derived_from("%private-recipe")]}),
    ("alice", "cake", "remember", {"text": "Ada likes cake", "links": [{"kind": "ABOUT", "target": {"id": "%ada"}}]}),
    ("bob", "private-recipe", "correctItem", {"id": "%private-recipe", "set": {"importance": 0.2}, "reason": "tired"}),
    ("bob", "office", "correctItem", {"id": "%office", "set": {"importance": 0.3}, "reason": "it closes"}),
    ("bob", "office", "correctItem",
     {"id": "%office", "set": {"text": "the office serves tea at ten"}, "keepDerived": True}),
    ("bob", "private-link", "link", link("%office", "ABOUT", "%private-zanzibar")),
    ("bob", "finding", "rememberInsight",
     {"text": "offices run on tea", "domain": "ORGANIZATION", "reason": "as one sees",
      "links": [derived_from("%private-recipe"), derived_from("%office")]}),
    ("bob", "private-backs", "link", link("%private-late", "SUPPORTS", "%finding")),
    ("bob", "backs", "link", link("%office", "SUPPORTS", "%finding", weight=0.8)),
    ("bob", "backs", "correctRelation", {"id": "%backs", "weight": 0.2, "reason": "less so"}),
    ("bob", "private-backs", "correctRelation", {"id": "%private-backs", "weight": 0.9, "reason": "more so"}),
    ("bob", "private-chore", "rememberTask",
     {"title": "wash the pot in secret", "dueAt": "2021-01-01", "partOf": {"id": "%plan"}}),
    ("bob", "chore", "rememberTask", {"title": "wash the pot", "partOf": {"id": "%plan"}, "domain": "ORGANIZATION"}),
    ("bob", "errand", "rememberTask", {"title": "buy a pot", "dueAt": "2021-01-01", "domain": "ORGANIZATION"}),
    ("bob", "chore", "correctItem", {"id": "%chore", "set": {"status": "done"}}),
    ("bob", "private-goal", "correctItem", {"id": "%private-goal", "set": {"status": "done"}}),
    ("bob", "plan", "correctItem", {"id": "%plan", "set": {"progress": 0.5}}),
    ("bob", "both", "writeBatch",
     {"atomic": True, "writes": [
         {"remember": {"text": "private tea first", **PRIVATE}},
         {"remember": {"text": "the office has cups", "domain": "ORGANIZATION"}}]}),
    ("alice", "tea", "correctItem", {"id": "%tea", "set": {"tags": ["drinks", "green"]}}),
    ("bob", "private-fact-of-all", "rememberFact",
     {"subject": {"id": "%oslo"}, "predicate": "has", "object": "a secret"}),
    ("alice", "fact", "rememberFact", {"subject": {"id": "%ada"}, "predicate": "lives_in", "object": "Bergen"}),
    ("bob", "private-proposal", "rejectProposal", {"id": "%private-proposal", "reason": "too large"}),
    ("alice", "proposal", "acceptProposal", {"id": "%proposal", "reason": "at last"}),
    ("bob", "private-late", "forgetItem", {"id": "%private-late", "reason": "they are near"}),
    ("alice", "cake", "forgetItem", {"id": "%cake", "reason": "eaten"}),
    ("bob", "private-link", "forgetRelation", {"id": "%private-link", "reason": "no trace"}),
    ("bob", "backs", "forgetRelation", {"id": "%backs", "reason": "no more"}),
    ("bob", "private-late", "erase", {"selection": {"ids": ["%private-late"]}}),
    ("alice", "cake", "erase", {"selection": {"ids": ["%cake"]}}),
)  # fmt: skip
"""The changes that are made while the callers are subscribed."""


def _summaries(messages: Sequence[Any]) -> list[Any]:
    """Return the ID, the type and the place of each change. Changes of the item that is erased in the end are left out,
    since a resumed subscription doesn't get all of them."""
    changes = [change for message in messages for change in message["payload"]["data"].values()]
    return [(change["id"], change["action"], change["place"]) for change in changes if "%cake" not in change["id"]]


def test_every_subscription_has_a_test_and_a_required_scope() -> None:
    assert root_fields("Subscription") == REQUIRED_SCOPES["Subscription"].keys()
    assert root_fields("Subscription") - {"clusterChanged"} == ARGUMENTS.keys() == SELECTIONS.keys()


@pytest.mark.slow
async def test_only_administrators_of_the_server_watch_the_cluster(open_server: Callable[..., Any]) -> None:
    """Those of a tenant are refused before they learn that this server is alone."""
    document = "subscription { clusterChanged { __typename ... on Error { message } } }"
    async with open_server(requests=REQUEST_LIMITS) as server, server.listening() as url:
        client, _ = await create_tenant_pair(server)
        tenant_administrator = {"authorization": f"Bearer {client.keys['admin']}"}
        for payload, expected in ((tenant_administrator, "Forbidden"), ({}, "Conflict")):
            async with connect_websocket(url, payload) as socket:
                await socket.subscribe(document)
                assert (await socket.data())["__typename"] == expected


@pytest.mark.timeout(300)
@pytest.mark.slow
async def test_messages_hide_private_items(open_server: Callable[..., Any]) -> None:
    """This is checked over WebSocket and server-sent events, for live messages and for those of resumed
    subscriptions."""
    async with (
        open_server(model=HashEmbedder(), requests=REQUEST_LIMITS) as server,
        server.listening() as url,
        AsyncExitStack() as stack,
    ):
        clients = await create_tenant_pair(server)
        recorders = [MessageRecorder(client, caller, url) for caller in CALLERS for client in clients]
        for recorder in recorders:
            await stack.enter_async_context(recorder.subscribe())
        await until(lambda: all(all(recorder.messages.values()) for recorder in recorders))
        await wait_until_quiet(recorders, 1)
        for step in CHANGES:
            for client in clients:
                await client.apply_step(step)
            for client in clients:
                await client.wait_for_stores()
            await wait_until_quiet(recorders)
        await wait_until_quiet(recorders, 1)
        later_recorders = [
            MessageRecorder(recorder.client, recorder.caller, url, recorder.start_cursors()) for recorder in recorders
        ]
        for recorder in later_recorders:
            await stack.enter_async_context(recorder.subscribe())
        await wait_until_quiet(later_recorders, 1)
        differences: list[str] = []
        active_fields: set[tuple[str, str]] = set()
        for n, caller in enumerate(CALLERS):
            actual, expected = (recorder.normalized_messages() for recorder in recorders[2 * n : 2 * n + 2])
            if caller == "admin":
                fields_with_differences = {
                    name.removeprefix("events of ").split()[0] for name in actual if actual[name] != expected[name]
                }
                assert fields_with_differences == ARGUMENTS.keys()
                continue
            for name in actual:
                differences += compare(f"{caller}: {name}", {"messages": actual[name]}, {"messages": expected[name]})
                field = name.removeprefix("events of ").split()[0]
                is_allowed = REQUIRED_SCOPES["Subscription"][field] in ROLES[Role(caller)]
                assert is_allowed or "FORBIDDEN" in repr(actual[name]), (caller, name)
            replays = [recorder.normalized_messages() for recorder in later_recorders[2 * n : 2 * n + 2]]
            for name in replays[0]:
                differences += compare(f"{caller} resumes: {name}", *({"messages": each[name]} for each in replays))
                if "Changed " in name and "events" not in name:
                    assert _summaries(actual[name][1:]) == _summaries(replays[0][name]), (caller, name)
            for name in actual:
                field = name.removeprefix("events of ").split()[0]
                active_fields |= (
                    {(caller, field)} if len(actual[name]) > 1 and "FORBIDDEN" not in repr(actual[name]) else set()
                )
        assert not differences, "\n".join(differences)
        fields = REQUIRED_SCOPES["Subscription"].items()
        assert active_fields == {
            (caller, field) for caller in CALLERS[:3] for field, scope in fields if scope in ROLES[Role(caller)]
        }
