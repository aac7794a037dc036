"""What surrounds a node of the simulated cluster: its clock, and its connections to etcd and the archive."""

from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext
from functools import partial
from random import Random
from typing import Any

from engine.database.backup.storage import StorageError
from memql.errors import unavailable
from server.cluster.etcd import Condition, DatabaseUsage, EtcdError, Operation, Transaction, TransactionResult
from tests.cluster.etcd_twin import EtcdTwin
from tests.cluster.simulator.scheduler import Process, Reply, Scheduler

_ETCD_TIMEOUT_SECONDS = 1.5


class SimulatedClock:
    """The clock of one node. Its date can jump, and it runs a little too fast or too slow."""

    def __init__(self, scheduler: Scheduler, random: Random) -> None:
        self.scheduler = scheduler
        self._random = random
        self._speed = random.uniform(0.96, 1.04)
        self.offset = 0

    def now(self) -> int:
        return 1_700_000_000_000_000 + int(self.scheduler.time * 1e6) + self.offset

    def monotonic(self) -> float:
        return self.scheduler.time * self._speed

    boottime = monotonic

    def sleep(self, seconds: float) -> None:
        self.scheduler.sleep(seconds)

    def entropy(self, count: int) -> bytes:
        return self._random.randbytes(count)


class Network:
    """The connection of one node to etcd. Requests and responses are delayed, lost and repeated."""

    def __init__(self, scheduler: Scheduler, twin: EtcdTwin, random: Random) -> None:
        self._scheduler = scheduler
        self._twin = twin
        self._random = random
        self._draw = random.random
        self.lost_share = 0.02
        """Share of the requests, and of the responses, that are lost."""
        self.slow_share = 0.03
        """Share of the messages that take up to a second and a half."""
        self.response_seconds = 0.0
        """Time by which all responses are late."""
        self.stalled_share = 0.0
        """Share of the requests to the archive that are sent only after some seconds."""

    def transact(
        self,
        conditions: tuple[Condition, ...],
        operations: tuple[Operation, ...],
        alternatives: tuple[Operation, ...] = (),
    ) -> TransactionResult:
        result: TransactionResult = self._call(partial(self._twin.transact, conditions, operations, alternatives))
        return result

    def append(self, transaction: Transaction) -> TransactionResult:
        return self.transact(*transaction)

    def grant_lease(self, seconds: int) -> int:
        return int(self._call(partial(self._twin.grant_lease, seconds)))

    def renew_lease(self, lease: int) -> int:
        return int(self._call(partial(self._twin.renew_lease, lease)))

    def revoke_lease(self, lease: int) -> None:
        self._call(partial(self._twin.revoke_lease, lease))

    def call_storage[T](self, request: Callable[[], T]) -> T:
        """Send a request to the archive."""
        if self._draw() < self.stalled_share:
            self._scheduler.sleep(self._random.uniform(0.5, 4))
        try:
            result: T = self._call(request, is_repeatable=False)
        except EtcdError:
            raise StorageError(unavailable("ARCHIVE", "the archive does not respond", "")) from None
        return result

    def read_usage(self) -> DatabaseUsage:
        usage: DatabaseUsage = self._call(self._twin.read_usage)
        return usage

    def compact(self, revision: int) -> None:
        self._call(partial(self._twin.compact, revision))

    def _call(self, request: Callable[[], Any], *, is_repeatable: bool = True) -> Any:
        reply = Reply(self._scheduler)
        arrival = partial(self._respond, request, reply, self._scheduler.current_process)
        self._send(arrival)
        # A copy may arrive late, when nobody waits for a response any more.
        if is_repeatable and self._draw() < 0.03:
            self._scheduler.call_after(self._random.uniform(0, 4), arrival)
        if not reply.wait(_ETCD_TIMEOUT_SECONDS):
            raise EtcdError("no response")
        value = reply.value
        if isinstance(value, EtcdError):
            raise value
        return value

    def _respond(self, request: Callable[[], Any], reply: Reply, process: Process) -> None:
        try:
            result = request()
        except EtcdError as error:
            result = error
        self._send(partial(reply.receive, result), process, self.response_seconds)

    def _send(self, arrival: Callable[[], object], process: Process | None = None, delay: float = 0) -> None:
        draw = self._draw
        if draw() >= self.lost_share:
            longest_delay = 1.5 if draw() < self.slow_share else 0.005
            self._scheduler.call_after(delay + 0.0005 + longest_delay * draw(), arrival, process)


class StorageTwin:
    """The files of the archive in memory. It is a `BackupStorage`."""

    def __init__(self, on_create: Callable[[], None]) -> None:
        self._on_create = on_create
        self.files: dict[str, bytes] = {}
        self.writes: dict[str, bytes] = {}
        """Everything that was ever written."""

    def list_files(self, folder: str) -> list[str]:
        return sorted(name for name in self.files if name.startswith(f"{folder}/"))

    def read(self, name: str) -> bytes | None:
        return self.files.get(name)

    def create(self, name: str, data: bytes) -> bool:
        self.files[name] = self.writes[name] = data
        self._on_create()
        return True

    def delete(self, name: str) -> None:
        self.files.pop(name, None)

    def lock(self) -> AbstractContextManager[None]:
        return nullcontext()


class StorageConnection:
    """The connection of one node to the archive. It is a `BackupStorage`."""

    def __init__(self, network: Network, storage: StorageTwin) -> None:
        self._network = network
        self._storage = storage

    def list_files(self, folder: str) -> list[str]:
        return self._network.call_storage(partial(self._storage.list_files, folder))

    def read(self, name: str) -> bytes | None:
        return self._network.call_storage(partial(self._storage.read, name))

    def create(self, name: str, data: bytes) -> bool:
        return self._network.call_storage(partial(self._storage.create, name, data))

    def delete(self, name: str) -> None:
        self._network.call_storage(partial(self._storage.delete, name))

    def lock(self) -> AbstractContextManager[None]:
        return nullcontext()
