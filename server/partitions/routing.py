"""Choose the journal of a partitioned tenant that a request goes to first."""

from dataclasses import dataclass, replace
from typing import Self

from engine.model.commands import Principal
from engine.tenant.partition_journals import name_journal
from memql.catalog.partitions import HOME, Partition, PartitionMap
from memql.errors import Refusal, invalid

PARTITION_HEADER = "X-MemQL-Partition"
"""Names the journal that runs a request: `home`, the number of a partition, or `user:` and the ID of a user who lives
there. The caller keeps its rights, and sees what that journal has. A tenant without partitions ignores it."""
_USER_PREFIX = "user:"


@dataclass(frozen=True, slots=True)
class Route:
    """A tenant, and the journal of it that runs a request. With `is_fixed`, the request has named that one, and isn't
    sent to another."""

    tenant: str
    partitions: PartitionMap | None = None
    partition: Partition = HOME
    is_fixed: bool = False

    @property
    def journal(self) -> str:
        return name_journal(self.tenant, self.partition)

    def fits(self, partitions: PartitionMap | None) -> bool:
        """Return whether it was chosen by the map that the journal has. Otherwise that may lack the caller's items."""
        return (self.partitions and self.partitions.id) == (partitions and partitions.id)

    def to(self, partition: Partition) -> Self:
        return replace(self, partition=partition, is_fixed=True)

    @property
    def headers(self) -> dict[str, str]:
        """Those with which another node finds the same route, given the caller and the tenant."""
        return {PARTITION_HEADER: str(self.partition)} if self.is_fixed else {}


def choose_route(
    tenant: str, partitions: PartitionMap | None, principal: Principal, requested: str | None
) -> Route | Refusal:
    """Return the route that a request names with `PARTITION_HEADER`, or else that to the principal's partition. One
    whose items may be in several begins at home."""
    route = Route(tenant, partitions)
    if partitions is None:
        return route
    if requested is None:
        is_at_home = spans_partitions(partitions, principal)
        return route if is_at_home else replace(route, partition=partitions.partition_of(principal.id))
    if requested.startswith(_USER_PREFIX) and requested != _USER_PREFIX:
        return route.to(partitions.partition_of(requested.removeprefix(_USER_PREFIX)))
    if (partition := next((it for it in partitions.partitions if str(it) == requested), None)) is not None:
        return route.to(partition)
    hint = f"use home, a number from 0 to {partitions.count - 1}, or user:ID"
    return invalid("BAD_PARTITION", f"this tenant has no partition `{requested[:80]}`", PARTITION_HEADER, hint)


def spans_partitions(partitions: PartitionMap, principal: Principal) -> bool:
    """Return whether a principal sees the private items of more than one group."""
    return principal.admin or not partitions.are_grouped((principal.id, *principal.owners))
