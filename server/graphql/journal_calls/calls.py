"""Call the journals in which the caller of a request may see something."""

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Mapping
from contextlib import nullcontext
from dataclasses import dataclass
from typing import Any

from engine.model.principal import Principal
from engine.tenant.tenant import Tenant
from memql.catalog.partitions import HOME, Partition, PartitionMap
from server.graphql.context import Context

_CONCURRENT_PARTS = 16


@dataclass(frozen=True, slots=True)
class JournalCalls:
    """Those of a request to a partitioned tenant."""

    context: Context

    @property
    def partitions(self) -> PartitionMap:
        assert self.context.route.partitions
        return self.context.route.partitions

    @property
    def journals(self) -> list[Partition]:
        """Those in which the caller may see something, the home first."""
        principal = self.context.principal
        if principal.admin:
            return self.partitions.partitions
        return [HOME, *sorted(set(map(self.partitions.partition_of, (principal.id, *principal.owners))))]

    async def call(self, partition: Partition, handler: str, argument: Any, *, is_repeatable: bool = True) -> Any:
        """Call a handler of `Peers` in one journal. A part has a deadline of its own."""
        context = self.context
        with context.deadline.paused() if context.deadline else nullcontext():
            return await context.tenants.peers.call(
                context.tenant_name, self.partitions, partition, handler, argument, is_repeatable=is_repeatable
            )


def encode_principal(principal: Principal) -> dict[str, Any]:
    optional = {
        "isStaff": principal.is_staff and not principal.admin,
        "isService": principal.is_service,
        "teams": sorted(principal.claimed_teams),
    }
    return {
        "id": principal.id,
        "owners": sorted(principal.owners),
        "isAdmin": principal.admin,
        "hasEraseScope": principal.has_erase_scope,
        "isEndUser": principal.is_end_user,
        "receivesGrants": principal.receives_grants,
        "readsForModel": principal.reads_for_model,
        **{name: value for name, value in optional.items() if value},
    }


def decode_principal(data: Mapping[str, Any]) -> Principal:
    return Principal(
        id=data["id"],
        owners=frozenset(data["owners"]),
        admin=data["isAdmin"],
        has_erase_scope=data["hasEraseScope"],
        is_end_user=data["isEndUser"],
        receives_grants=data["receivesGrants"],
        reads_for_model=data["readsForModel"],
        # These only add rights, and are sent only if they are set.
        is_staff=data.get("isStaff", data["isAdmin"]),
        is_service=data.get("isService", False),
        claimed_teams=frozenset(data.get("teams", ())),
    )


async def list_relation_names(calls: JournalCalls) -> list[str]:
    """Return the relation kinds that the caller's filter may name. Each journal has its own plain relations."""
    principal = encode_principal(calls.context.principal)
    lists = await gather(lambda each: calls.call(each, "list_relation_names", principal), calls.journals)
    return sorted({name for each in lists for name in each})


async def list_relation_names_here(tenant: Tenant, principal: Mapping[str, Any]) -> list[str]:
    return (await asyncio.to_thread(tenant.catalog_for, decode_principal(principal))).relation_names


async def gather[T](work: Callable[[Any], Awaitable[T]], journals: Iterable[Partition]) -> list[T]:
    """Return the results for some journals. A failure is raised when all have ended, so that no write outlives it."""
    slots = asyncio.Semaphore(_CONCURRENT_PARTS)

    async def run(partition: Partition) -> T:
        async with slots:
            return await work(partition)

    results: list[Any] = await asyncio.gather(*map(run, journals), return_exceptions=True)
    if failure := next((each for each in results if isinstance(each, BaseException)), None):
        raise failure
    return results
