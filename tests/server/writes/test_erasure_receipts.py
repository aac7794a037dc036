"""A signed receipt states no more than the server knows."""

import pytest
from joserfc import jwt
from joserfc.jwk import OKPKey

from engine.database.journal.recovery import EVIDENCE

pytestmark = pytest.mark.filterwarnings("ignore:EdDSA is deprecated")

ERASE = "mutation ($input: EraseInput!) { erase(input: $input) { ... on ErasePayload { proof: signedReceipt } } }"


async def erase(caller, **input_):
    """Return the claims, verified by another library than the one that has signed them."""
    receipt = (await caller.ask(ERASE, input=input_))["erase"]["proof"]
    return jwt.decode(receipt, OKPKey.import_key((await caller.ask("{ receiptKey }"))["receiptKey"]), ["EdDSA"]).claims


async def test_purge_is_stated_only_when_it_is_certain(caller):
    ids = (await caller.do("remember", text="Quibble"))["ids"]

    async def find_purge(**options):
        claims = await erase(caller, selection={"ids": ids}, idempotencyKey="once", **options)
        assert claims["ids"] == ids
        return claims["purged"], claims["unpurged_places"]

    assert await find_purge(waitUntilPurged=False) == (False, None)
    assert await find_purge() == (True, [])
    (caller.tenants.directory("default") / EVIDENCE).mkdir()
    assert await find_purge() == (False, ["evidence"])


async def test_source_that_stays_is_named(caller):
    source, copy = [(await caller.do("remember", text="Quibble"))["ids"][0] for _ in range(2)]
    await caller.do("link", kind="DERIVED_FROM", source={"id": copy}, target={"id": source})
    claims = await erase(caller, selection={"ids": [copy]})
    assert (claims["ids"], claims["complete"], claims["retained_items"]) == ([copy], True, 1)
    assert claims["retained_ids"] == [source]
