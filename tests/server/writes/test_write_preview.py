"""The field `writePreview`."""

from engine.model.principal import Principal
from tests.server.conftest import Caller

PREVIEW = """
    query ($write: WriteInput!) {
        writePreview(write: $write) {
            counts { action kind count }
            effects { action kind summary node { id } }
        }
    }
"""


async def test_merge_is_previewed(caller: Caller) -> None:
    """The preview has the changes that the mutation makes, and makes none itself."""
    old, new = [(await caller.do("rememberEntity", name=name))["ids"][0] for name in ("Mel", "Melanie")]
    link = {"kind": "MENTIONS", "target": {"id": old}}
    for text in ("Mel sings.", "Mel dances."):
        await caller.do("remember", text=text, links=[link])
    merge = {"id": old, "by": {"id": new}}
    preview = (await caller.ask(PREVIEW, None, write={"supersedeItem": merge}))["writePreview"]
    counts = {(each["action"], each["kind"]): each["count"] for each in preview["counts"]}
    assert counts == {
        ("SUPERSEDED", "Entity"): 1, ("CORRECTED", "Entity"): 1, ("LINKED", "SUPERSEDES"): 1,
        ("FORGOTTEN", "MENTIONS"): 2, ("LINKED", "MENTIONS"): 2,
    }  # fmt: skip
    superseded = next(effect for effect in preview["effects"] if effect["action"] == "SUPERSEDED")
    assert superseded["node"] == {"id": old}
    assert {"id": new} in [effect["node"] for effect in preview["effects"]]
    assert (await caller.ask('{ entity(key: "Mel") { name } }'))["entity"] == {"name": "Mel"}
    position = (await caller.do("supersedeItem", **merge))["position"]
    query = "query ($asOf: AsOf) { audit(first: 1, asOf: $asOf) { nodes { changes { action } } } }"
    (record,) = (await caller.ask(query, None, asOf={"position": position}))["audit"]["nodes"]
    assert len(record["changes"]) == sum(counts.values())


async def test_proposal_is_previewed(caller: Caller) -> None:
    """Also a proposal of a batch, whose command has the name of its mutation."""
    task = {"command": "rememberTask", "input": {"title": "Call Ben", "dueAt": "2030-01-01T00:00:00Z"}}
    selection = "... on WriteBatchPayload { results { ... on WritePayload { ids } } }"
    document = f"mutation ($i: WriteBatchInput!) {{ writeBatch(input: $i) {{ {selection} }} }}"
    batch = {"writes": [{"propose": {"text": "Call Ben", **task}}]}
    (result,) = (await caller.ask(document, None, i=batch))["writeBatch"]["results"]
    preview = (await caller.ask(PREVIEW, None, write={"acceptProposal": {"id": result["ids"][0]}}))["writePreview"]
    created, decided = preview["effects"]
    assert created == {"action": "REMEMBERED", "kind": "Task", "summary": '(Task "Call Ben")', "node": None}
    assert (decided["action"], decided["node"]["id"]) == ("CORRECTED", result["ids"][0])


async def test_refusals_name_their_place(caller: Caller) -> None:
    (item,) = (await caller.do("remember", text="tea"))["ids"]
    for write, code, place in (
        ({"forgetItem": {"id": "mem_nobody"}}, "NOT_FOUND", "write.forgetItem.id"),
        ({"correctItem": {"id": item, "ifVersion": 7}}, "VERSION_CHANGED", "write.correctItem.ifVersion"),
        ({"link": {"source": {"id": "@0"}, "kind": "ABOUT", "target": {"id": item}}}, "INVALID_VALUE",
         "write.link.source.id"),
    ):  # fmt: skip
        (error,) = await caller.errors(PREVIEW, None, write=write)
        (problem,) = error["extensions"]["problems"]
        assert (problem["code"], problem["place"]) == (code, place)


async def test_preview_shows_visible_changes_only(caller: Caller) -> None:
    """A merge of shared entities also moves the mentions of others, which a member doesn't see."""
    old, new = [
        (await caller.do("rememberEntity", name=name, domain="ORGANIZATION"))["ids"][0] for name in ("P2", "Pump Two")
    ]
    await caller.do("remember", text="secret", links=[{"kind": "MENTIONS", "target": {"id": old}}])
    merge = {"supersedeItem": {"id": old, "by": {"id": new}}}
    kinds = []
    async with caller.acting_as(Principal("usr_ben")).http as http:
        ben = Caller(http, caller.tenants)
        for each in (caller, ben):
            preview = (await each.ask(PREVIEW, None, write=merge))["writePreview"]
            kinds.append({count["kind"] for count in preview["counts"]})
    assert kinds == [{"Entity", "SUPERSEDES", "MENTIONS"}, {"Entity", "SUPERSEDES"}]


async def test_previews_refuse_a_negative_number_of_effects(caller: Caller) -> None:
    (entity,) = (await caller.do("rememberEntity", name="Mel"))["ids"]
    for field in (
        f'writePreview(write: {{forgetItem: {{id: "{entity}"}}}}',
        f'erasurePreview(selection: {{ids: ["{entity}"]}}',
        'undoPreview(position: "1"',
    ):
        (error,) = await caller.errors(f"{{ {field}, first: -1) {{ __typename }} }}")
        assert error["extensions"]["code"] == "LIMIT_EXCEEDED", field
