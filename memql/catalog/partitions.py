"""How the users of a tenant are divided among partitions.

A partitioned tenant has one journal for each partition, and one more, its home. A user's private items are in one
partition. The organization's items and the catalog are written at home, and copied into every partition.
"""

import hashlib
import json
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Literal

from memql.errors import Refusal, invalid

MAX_PARTITIONS = 256
MAX_GROUP_BYTES = 1_000_000
"""Size of the list of users and their groups. Every process has it, and a cluster keeps it in one key of etcd."""

HOME: Literal["home"] = "home"
Partition = int | Literal["home"]
"""One journal of a partitioned tenant: a partition by its number, counted from 0, or the home."""


@dataclass(frozen=True, slots=True)
class PartitionMap:
    """Which user lives in which of `count` partitions. The users of one group live in the same one, and may share.

    `groups` has the group of some users. Of the others, those whose IDs are equal up to the first `separator` are one
    group. `id` tells this division from all others, such as that of a deleted tenant with the same name.
    """

    id: str
    count: int
    separator: str = ""
    groups: Mapping[str, str] = field(default_factory=dict, hash=False)

    def group_of(self, user: str) -> str:
        """Return the name of a user's group. A user without one is a group of their own."""
        if group := self.groups.get(user):
            return group
        return (self.separator and user.partition(self.separator)[0]) or user

    def partition_of(self, user: str) -> int:
        """Return the partition with a user's private items. Stored data depends on this hash."""
        digest = hashlib.sha256(self.group_of(user).encode(errors="surrogatepass")).digest()
        return int.from_bytes(digest[:8], "big") % self.count

    def are_grouped(self, users: Iterable[str]) -> bool:
        """Return whether these users stay together, however many partitions the tenant gets."""
        return len(set(map(self.group_of, users))) <= 1

    @property
    def checksum(self) -> str:
        """A short name of this division, for cursors."""
        return hashlib.sha256(self.id.encode()).hexdigest()[:8]

    @property
    def partitions(self) -> list[Partition]:
        """All journals of the tenant, the home first."""
        return [HOME, *range(self.count)]


def create_partition_map(
    id_: str, count: int, separator: str = "", groups: Iterable[tuple[str, Iterable[str]]] = ()
) -> PartitionMap | Refusal:
    """Return the map with these groups, each given by its name and its users; or why there can't be one."""
    if not 1 <= count <= MAX_PARTITIONS:
        hint = "choose as many as the cores that will serve it"
        return invalid("INVALID_VALUE", f"a tenant has 1 to {MAX_PARTITIONS} partitions", "partitions", hint)
    if len(separator) > 1 or not separator.isprintable() or separator.isspace():
        return invalid("INVALID_VALUE", "a separator is one printable character", "group_separator", "such as /")
    by_user: dict[str, str] = {}
    for index, (name, users) in enumerate(groups):
        if not name or not name.isprintable():
            return invalid("INVALID_VALUE", "a group needs a printable name", f"groups[{index}].name")
        for user in users:
            if by_user.setdefault(user, name) != name:
                message = f"`{user[:80]}` is in the groups `{by_user[user][:80]}` and `{name[:80]}`"
                return invalid("INVALID_VALUE", message, f"groups[{index}].users", "make them one group")
    if len(json.dumps(by_user)) > MAX_GROUP_BYTES:
        message = f"the list of groups is longer than {MAX_GROUP_BYTES:,} bytes"
        return invalid("LIMIT_EXCEEDED", message, "groups", "group the users by a separator in their IDs")
    return PartitionMap(id_, count, separator, by_user)


def describe_partition(partition: Partition) -> str:
    return "the home" if partition == HOME else f"partition {partition}"
