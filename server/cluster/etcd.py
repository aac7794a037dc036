"""What the cluster needs of etcd: transactions on its keys, and leases.

`EtcdClient` implements it with gRPC; the simulation has a twin in memory. The same tests run on both.

Requests and responses are named tuples, because these are created much faster than frozen data classes.
"""

from dataclasses import dataclass
from typing import Literal, NamedTuple, Protocol

from memql.errors import unavailable

ETCD_UNAVAILABLE = unavailable("ETCD_UNAVAILABLE", "etcd does not respond", "retry in a moment", is_temporary=True)


class EtcdError(Exception):
    """etcd did not respond in time, or not at all. What was requested may have been done, or may be done later."""


class EtcdDeniedError(EtcdError):
    """The user of this node lacks the permission for a request. Repeating it is of no use."""


class EtcdFullError(EtcdError):
    """etcd has reached its quota, and refuses writes until an operator disarms its alarm. The write that raised the
    alarm was done all the same."""


class KeyValue(NamedTuple):
    """A key with its value, the revisions at which it was created and last changed, and its lease (0: none)."""

    key: bytes
    value: bytes
    created: int
    changed: int
    lease: int


class Condition(NamedTuple):
    """The key was created, or last changed, at this revision; 0 if there must be no such key."""

    key: bytes
    revision: int
    event: Literal["created", "changed"] = "created"


class Get(NamedTuple):
    """Read a key or, with `end`, all keys from `key` up to but not including `end`: the first `limit` ones (0: all) in
    ascending order, or the last ones in descending order. With `keys_only`, the values are empty.

    In descending order, etcd reads all values of the range whatever the limit is, so don't do that often."""

    key: bytes
    end: bytes = b""
    limit: int = 0
    descending: bool = False
    keys_only: bool = False


class Put(NamedTuple):
    """Write a key. With a lease, the key is deleted when that expires."""

    key: bytes
    value: bytes
    lease: int = 0


class Delete(NamedTuple):
    """Delete a key or, with `end`, all keys from `key` up to but not including `end`."""

    key: bytes
    end: bytes = b""


Operation = Get | Put | Delete


class Transaction(NamedTuple):
    """The operations run if all conditions hold, otherwise the alternatives."""

    conditions: tuple[Condition, ...]
    operations: tuple[Operation, ...]
    alternatives: tuple[Operation, ...] = ()


class TransactionResult(NamedTuple):
    """The revision of etcd after a transaction, and the keys that each of its operations has read."""

    succeeded: bool
    revision: int
    responses: tuple[tuple[KeyValue, ...], ...]


@dataclass(frozen=True, slots=True)
class DatabaseUsage:
    """The space in use of etcd's database, its limit (0: etcd doesn't report it), and the latest revision. Both
    sizes are 0 if the user may not read them. `has_alarm` is True while etcd refuses writes because it is full."""

    used_bytes: int
    quota_bytes: int
    revision: int
    has_alarm: bool = False


class Etcd(Protocol):
    """A connection to etcd. Every method may raise `EtcdError`."""

    def transact(
        self,
        conditions: tuple[Condition, ...],
        operations: tuple[Operation, ...],
        alternatives: tuple[Operation, ...] = (),
    ) -> TransactionResult:
        """Run the operations if all conditions hold, otherwise the alternatives, as one step. Reads return the latest
        state."""
        ...

    def append(self, transaction: Transaction) -> TransactionResult:
        """Run a transaction that adds to a log, like `transact`. Its conditions must prevent a second execution, since
        it may be sent several times. It may share its revision with those of other logs."""
        ...

    def grant_lease(self, seconds: int) -> int:
        """Return the id of a new lease."""
        ...

    def renew_lease(self, lease: int) -> int:
        """Start the time of a lease again, and return it in seconds; 0 if the lease has expired."""
        ...

    def revoke_lease(self, lease: int) -> None:
        """End a lease, which deletes its keys."""
        ...

    def read_usage(self) -> DatabaseUsage:
        """Return the usage of a member's database, some moments ago."""
        ...

    def compact(self, revision: int) -> None:
        """Delete all values that were replaced or deleted up to a revision, soon. Does nothing if that was done."""
        ...


def prefix_end(prefix: bytes) -> bytes:
    """Return the end of the range with all keys that start with `prefix`."""
    return prefix[:-1] + bytes([prefix[-1] + 1])
