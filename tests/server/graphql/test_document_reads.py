"""A document's parts, links, versions and answers, as far as the caller may see them."""

from typing import Any

import pytest

from tests.harness.clients.answers import ANN, BOB, answer, list_answers
from tests.server.conftest import Caller

VERSIONS = """versions(%s) { totalCount pageInfo { hasNextPage endCursor } nodes {
    version addedSections removedSections movedSections hasMoreEdits edits { before { text } after { text } } } }"""


async def put(caller: Caller, *paragraphs: str, **fields: Any) -> str:
    receipt = await caller.do("putDocument", key="returns", title="Returns", text="\n\n".join(paragraphs), **fields)
    return str(receipt["ids"][0])


async def read(caller: Caller, id_: str, fields: str) -> Any:
    nodes = (await caller.ask(f'{{ documents(id: "{id_}") {{ nodes {{ {fields} }} }} }}'))["documents"]["nodes"]
    return nodes[0] if nodes else None


def list_edits(version: dict[str, Any]) -> list[tuple[str | None, ...]]:
    return [tuple(edit[side] and edit[side]["text"] for side in ("before", "after")) for edit in version["edits"]]


async def test_a_version_pairs_each_section_with_its_old_wording(caller: Caller) -> None:
    await put(caller, "Return it within 30 days.", "We pay postage.", "Keep the box.", "No cash.")
    id_ = await put(caller, "Sales are final.", "Return it within 14 days.", "Keep the box.", "We pay postage.")

    page = (await read(caller, id_, VERSIONS % "first: 1"))["versions"]
    (latest,) = page["nodes"]
    assert [latest[name] for name in ("version", "addedSections", "removedSections", "movedSections")] == [2, 2, 2, 1]
    assert list_edits(latest) == [
        (None, "Sales are final."),
        ("Return it within 30 days.", "Return it within 14 days."),
        ("No cash.", None),
    ]

    rest = (await read(caller, id_, VERSIONS % f'after: "{page["pageInfo"]["endCursor"]}"'))["versions"]
    assert [each["version"] for each in rest["nodes"]] == [1]
    assert not rest["pageInfo"]["hasNextPage"]


@pytest.mark.parametrize("arguments", ["first: 51", "first: -1", 'after: "nothing"'])
async def test_a_wrong_page_of_versions_is_refused(caller: Caller, arguments: str) -> None:
    await put(caller, "Keep the box.")
    (error,) = await caller.errors(f"{{ documents {{ nodes {{ versions({arguments}) {{ totalCount }} }} }} }}")
    assert arguments.partition(":")[0] in error["message"]


async def test_a_long_document_has_parts_and_a_limited_list_of_edits(caller: Caller) -> None:
    id_ = await put(caller, *(f"Rule {number}." for number in range(201)))
    document = await read(caller, id_, "sections { id } " + VERSIONS % "first: 1")
    (version,) = document["versions"]["nodes"]
    assert (len(version["edits"]), version["hasMoreEdits"]) == (50, True)

    for arguments in ("number: 2", "number: 9", f'containing: "{document["sections"][-1]["id"]}"'):
        part = (await read(caller, id_, f"part({arguments}) {{ number partCount sections {{ text }} }}"))["part"]
        assert part == {"number": 2, "partCount": 2, "sections": [{"text": "Rule 200."}]}


async def test_a_user_gets_no_other_users_answers_or_documents(caller: Caller) -> None:
    ann, bob = caller.acting_as(ANN), caller.acting_as(BOB)
    shared = await put(caller, "Within 30 days.", domain="ORGANIZATION")
    (section,) = (await read(caller, shared, "sections { id }"))["sections"]
    await answer(ann, "In 30 days [1].", section["id"])
    await put(caller, "Within 14 days.", domain="ORGANIZATION")

    assert len(await list_answers(ann, f'document: "{shared}", outdated: true')) == 1
    assert await list_answers(bob, f'document: "{shared}"') == []
    assert await list_answers(ann, 'document: "unknown"') == []
    assert await read(bob, await put(ann, "My own rules."), "title") is None
