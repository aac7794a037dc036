"""What the next owner of a shard needs to know before it gets the shard."""

from dataclasses import dataclass

import orjson

from server.cluster.etcd import KeyValue


@dataclass(frozen=True, slots=True)
class Handover:
    """A shard that gets another owner soon, as etcd has it."""

    successor: str
    """The next owner."""
    tenants: tuple[str, ...]
    """The tenants that it should open before."""
    is_ready: bool = False
    """Whether it has opened them."""
    revision: int = 0
    lease: int = 0
    """The lease of the present owner, to which the key belongs."""

    @classmethod
    def decode(cls, pair: KeyValue) -> Handover:
        successor, tenants, is_ready = orjson.loads(pair.value)
        return cls(successor, tuple(tenants), is_ready, pair.changed, pair.lease)

    def encode(self, *, is_ready: bool = False) -> bytes:
        return orjson.dumps((self.successor, self.tenants, is_ready))
