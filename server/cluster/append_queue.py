"""Send the appends of several tenants to etcd in one request.

A request costs etcd and this process much more than its bytes do. An append that arrives while another one is on its
way therefore waits, and goes with all others that have arrived by then. A single one never waits.
"""

import threading
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from server.cluster.etcd import EtcdError, Put, Transaction, TransactionResult

MAX_GROUP_BYTES = 131_072
"""Size of the values in one request. Larger appends would delay the others, and don't belong in the queue."""
_MAX_GROUP_APPENDS = 64
"""etcd refuses more than 128 operations in a request, those of one append included."""


def count_bytes(transaction: Transaction) -> int:
    """Return the size of the values that a transaction writes."""
    return sum(len(operation.value) for operation in transaction.operations if isinstance(operation, Put))


@dataclass(slots=True, eq=False)
class _Append:
    transaction: Transaction
    result: TransactionResult | None = None
    is_finished: bool = False
    """Whether it was sent. Without a result, its outcome is unknown."""
    wakeup: threading.Lock = field(default_factory=threading.Lock)
    """Its thread waits for this lock, until the append is finished or the first in the queue."""


class AppendQueue:
    """The appends that wait. `send` runs transactions in one request, or raises `EtcdError`. Thread-safe.

    There is no thread for it: that of the first append sends a group, and then wakes the first one that is left.
    """

    def __init__(self, send: Callable[[Sequence[Transaction]], Sequence[TransactionResult]]) -> None:
        self._send = send
        self._appends: list[_Append] = []
        self._lock = threading.Lock()

    def append(self, transaction: Transaction) -> TransactionResult:
        """Return the result of a transaction. Raises `EtcdError`."""
        own = _Append(transaction)
        own.wakeup.acquire()
        with self._lock:
            self._appends.append(own)
            is_first = len(self._appends) == 1
        if not is_first:
            own.wakeup.acquire()
        if not own.is_finished:
            self._send_group()
        if own.result is None:
            raise EtcdError("no response to a group of appends")
        return own.result

    def _send_group(self) -> None:
        with self._lock:
            group = _select_group(self._appends)
        try:
            for append, result in zip(group, self._send([each.transaction for each in group]), strict=True):
                append.result = result
        finally:
            with self._lock:
                del self._appends[: len(group)]
                next_sender = self._appends[:1]
            for append in group:
                append.is_finished = True
            for append in (*next_sender, *group[1:]):
                append.wakeup.release()


def _select_group(appends: Sequence[_Append]) -> list[_Append]:
    """Return the first appends, as many as fit in a request. etcd tests all conditions before it writes anything, so
    none may use a key that an earlier one writes."""
    if len(appends) == 1:
        return list(appends)
    group, written_keys, size = list[_Append](), set[bytes](), 0
    for append in appends[:_MAX_GROUP_APPENDS]:
        size += count_bytes(append.transaction)
        is_dependent = any(part.key in written_keys for parts in append.transaction for part in parts)
        if group and (size > MAX_GROUP_BYTES or is_dependent):
            break
        group.append(append)
        written_keys.update(operation.key for operation in append.transaction.operations)
    return group
