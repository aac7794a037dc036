"""`putDocuments` writes many documents in one commit, each by itself; `documents` lists many of them in pages."""

from typing import Any

import pytest

from engine.database.read import documents as document_reads
from tests.harness.clients.answers import ANN, BOB
from tests.server.conftest import Caller

PUT = """mutation ($documents: [PutDocumentInput!]!) { putDocuments(input: {documents: $documents}) {
    ... on Error { problems { code place } }
    ... on PutDocumentsPayload { position results {
        ... on DocumentReceipt { position repeated addedSections keptSections removedSections }
        ... on Error { problems { code } } } } } }"""
LIST = """query ($after: String) { documents(first: 2, after: $after) {
    nodes { key version brokenLinks { target } } pageInfo { hasNextPage endCursor } } }"""


async def put(caller: Caller, *documents: dict[str, Any]) -> Any:
    return (await caller.ask(PUT, None, documents=documents))["putDocuments"]


async def list_documents(caller: Caller) -> list[tuple[str, int, int]]:
    """Return the key, the version and the number of broken links of each document."""
    nodes: list[Any] = []
    after = None
    while True:
        page = (await caller.ask(LIST, None, after=after))["documents"]
        nodes += page["nodes"]
        after = page["pageInfo"]["endCursor"]
        if not page["pageInfo"]["hasNextPage"]:
            return [(node["key"], node["version"], len(node["brokenLinks"])) for node in nodes]


async def test_refused_documents_take_no_other_along(caller: Caller) -> None:
    payload = await put(
        caller,
        {"key": "a", "text": "Kettles boil."},
        {"key": "empty", "sections": []},
        {"key": "unreadable", "file": {"name": "x.md", "base64": "!"}},
        {"key": "trial", "text": "Not yet.", "dryRun": True},
        {"key": "b", "text": "Teapots pour.\n\nCups hold.", "background": True},
    )

    first, empty, unreadable, trial, last = payload["results"]
    assert [each["problems"][0]["code"] for each in (empty, unreadable)] == ["EMPTY", "INVALID_VALUE"]
    assert [each["addedSections"] for each in (first, trial, last)] == [1, 1, 2]
    assert payload["position"] == last["position"] == first["position"] + 1
    assert await list_documents(caller) == [("a", 1, 0), ("b", 1, 0)]


async def test_versions_of_one_document_are_written_in_their_order(caller: Caller) -> None:
    payload = await put(caller, *({"key": "a", "text": f"It stays.\n\nIt has {n} days."} for n in (30, 14, 7)))

    counts = [(each["addedSections"], each["keptSections"], each["removedSections"]) for each in payload["results"]]
    assert counts == [(2, 0, 0), (1, 1, 1), (1, 1, 1)]
    assert await list_documents(caller) == [("a", 3, 0)]


async def test_repeated_key_writes_nothing(caller: Caller) -> None:
    document = {"key": "a", "text": "Kettles boil.", "idempotencyKey": "once"}
    await put(caller, document)
    await put(caller, {"key": "a", "text": "Kettles whistle."})

    (result,) = (await put(caller, {**document, "background": True}))["results"]
    assert result["repeated"]
    assert await list_documents(caller) == [("a", 2, 0)]


async def test_number_of_documents_is_limited(caller: Caller) -> None:
    assert await put(caller) == {"position": 0, "results": []}

    payload = await put(caller, *({"key": str(n), "text": "x"} for n in range(1_001)))
    assert payload["problems"] == [{"code": "LIMIT_EXCEEDED", "place": "documents"}]


async def test_cached_list_follows_writes_and_readers(caller: Caller, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(document_reads, "_STREAMS_PER_READ", 1)
    ann = caller.acting_as(ANN)
    bob = caller.acting_as(BOB)
    await put(ann, *({"key": key, "text": "See [[d]]."} for key in "cab"))
    await put(bob, *({"key": key, "text": "See [[a]]."} for key in "dex"))
    assert await list_documents(ann) == [("a", 1, 1), ("b", 1, 1), ("c", 1, 1)]
    assert await list_documents(bob) == [("d", 1, 1), ("e", 1, 1), ("x", 1, 1)]

    await put(ann, {"key": "d", "text": "Here."})
    await ann.do("removeDocument", key="b")
    assert await list_documents(ann) == [("a", 1, 0), ("c", 1, 0), ("d", 1, 0)]
