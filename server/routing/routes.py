"""Choose the journal of a partitioned tenant that a request goes to first."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Any, Self

from engine.model.principal import Principal
from engine.tenant.partitions.journals import name_journal
from memql.catalog.partitions import HOME, Partition, PartitionMap
from memql.errors import Refusal, invalid

PARTITION_HEADER = "X-MemQL-Partition"
"""Names the journal that runs a request: `home`, the number of a partition, or `user:` and the ID of a user who lives
there. The caller keeps its rights, and sees what that journal has. A tenant without partitions ignores it."""
EACH = "each"
"""The value of that header with which `memql` returns the rows of every journal. It names none for other fields."""
TYPED_FIELD = "partitions"
"""The key in the metadata of a root field of the typed API, whose value has its kind, its API and its type."""
_USER_PREFIX = "user:"


@dataclass(frozen=True, slots=True)
class Route:
    """A tenant, and the journal of it that runs a request. With `is_fixed`, the request has named that one, and isn't
    sent to another."""

    tenant: str
    partitions: PartitionMap | None = None
    partition: Partition = HOME
    is_fixed: bool = False
    is_each: bool = False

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
        value = str(self.partition) if self.is_fixed else EACH if self.is_each else ""
        return {PARTITION_HEADER: value} if value else {}


@dataclass(frozen=True, slots=True)
class Part:
    """A root field that runs in one journal, and is merged with the others. Its resolver leaves out the copies of the
    home's items, follows the `options` of the field's rule, and puts into `notes` what else that needs, as JSON."""

    options: Mapping[str, Any]
    notes: dict[str, Any] = field(default_factory=dict)


def choose_route(
    tenant: str, partitions: PartitionMap | None, principal: Principal, requested: str | None
) -> Route | Refusal:
    """Return the route that a request names with `PARTITION_HEADER`, or else that to the principal's partition. One
    whose items may be in several begins at home."""
    route = Route(tenant, partitions)
    if partitions is None:
        return route
    if requested is None or requested == EACH:
        route = replace(route, is_each=requested == EACH)
        is_at_home = spans_partitions(partitions, principal)
        return route if is_at_home else replace(route, partition=partitions.partition_of(principal.id))
    if requested.startswith(_USER_PREFIX) and requested != _USER_PREFIX:
        return route.to(partitions.partition_of(requested.removeprefix(_USER_PREFIX)))
    if (partition := next((it for it in partitions.partitions if str(it) == requested), None)) is not None:
        return route.to(partition)
    hint = f"use home, a number from 0 to {partitions.count - 1}, user:ID, or each"
    return invalid("BAD_PARTITION", f"this tenant has no partition `{requested[:80]}`", PARTITION_HEADER, hint)


def spans_partitions(partitions: PartitionMap, principal: Principal) -> bool:
    """Return whether a principal sees the private items of more than one group."""
    return principal.admin or not partitions.are_grouped((principal.id, *principal.owners))
