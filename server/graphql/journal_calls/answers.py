"""Find the private answers in the partitions that a change of the organization's documents outdates."""

import asyncio
from collections.abc import Mapping, Sequence
from typing import Any

from engine.database.read.answers import find_consequences
from engine.database.read.read_options import ReadOptions
from engine.model.events import ItemRetired
from engine.tenant.tenant import Tenant
from server.graphql.journal_calls.calls import JournalCalls, decode_principal, encode_principal, gather


async def find_outdated(calls: JournalCalls, ids: Sequence[str], position: int | None) -> list[str]:
    """Return the IDs of the answers that the caller may see, and that relied on the items which the home's record at
    `position` has retired. None is for a dry run. Raise `RefusedError`."""
    call = {"principal": encode_principal(calls.context.principal), "ids": ids, "position": position}
    lists = await gather(lambda each: calls.call(each, "find_outdated", call), calls.journals[1:])
    return [id_ for each in lists for id_ in each]


async def find_outdated_here(tenant: Tenant, call: Mapping[str, Any]) -> list[str]:
    principal = decode_principal(call["principal"])

    def find() -> list[str]:
        with tenant.read_view(principal) as view:
            if call["position"]:  # The copy also retires the private items that were derived from these.
                record = tenant.record(view.index.position_of_copy(call["position"]))
                assert record, "a write at home is acknowledged when every partition has it"
                before, events = record.position - 1, [it for it in record.events if isinstance(it, ItemRetired)]
            else:
                items = filter(None, map(view.index.item, call["ids"]))
                before, events = view.position, [ItemRetired(it.id, it.root, it.dense) for it in items]
        with tenant.read_view(principal, ReadOptions(as_of=before, valid_at=None)) as view:
            return [each.id for each in view.last_known_items(find_consequences(view, events))]

    return await asyncio.to_thread(find)
