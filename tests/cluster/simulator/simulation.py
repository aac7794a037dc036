"""A simulated cluster with faults, and checks of what its clients have seen.

A seed determines everything that happens. Three nodes run the real code on a twin of etcd, while processes are paused
and killed, disks are lost, clocks jump, operators move the tenant, the archive is slow, and messages are
delayed, lost and repeated.
"""

import itertools
import shutil
import sqlite3
import tempfile
from collections import Counter
from collections.abc import Iterator, Mapping
from compression import zstd
from contextlib import closing, nullcontext
from functools import partial
from itertools import chain
from pathlib import Path
from random import Random
from typing import Any, cast
from unittest.mock import patch

from engine.database.backup.manifest import SUFFIX, tenant_folder
from engine.database.journal.journal import read_last_record
from engine.database.journal.salvage import JOURNAL_FILE, check_records
from engine.database.write.committer import OUTCOME_UNKNOWN
from engine.model.commands import EraseItem, Remember
from engine.model.events import ItemErased, ItemRecorded
from engine.model.record_format import GENESIS, Receipt, Record, RecordDamage, StoredRecord
from engine.model.record_packing import unpack_records
from memql.errors import Refusal
from server.cluster.etcd import Delete, Put
from server.cluster.keys import encode_number
from server.cluster.log.archive import ClusterArchive, TailKey
from server.cluster.log.tail import LogTail
from server.cluster.membership import Ownership
from tests.cluster.simulator.checked_etcd import BATCH_HEADER, CheckedEtcd, Violation, read_tail_keys
from tests.cluster.simulator.controls import CONTROLS
from tests.cluster.simulator.scheduler import Process, Scheduler
from tests.cluster.simulator.simulated_machine import StorageTwin
from tests.cluster.simulator.simulated_node import KEYS, LEASE_SECONDS, SimulatedNode

FAULT_SECONDS = 10
"""Time with faults. After it, every client must be able to write."""
RECOVERY_SECONDS = 12


class Client:
    """Writes tasks, one after another, and remembers what it was told."""

    def __init__(self, number: int, nodes: list[SimulatedNode], scheduler: Scheduler, random: Random) -> None:
        self.name = f"c{number}"
        self._nodes = nodes
        self._scheduler = scheduler
        self._random = random
        self._node = nodes[0]
        self.acknowledged: dict[str, tuple[float, int]] = {}
        """Time and position of each acknowledged write, by title."""
        self.erasures: dict[int, str] = {}
        """Titles of the items whose erasure was acknowledged, by its position."""
        self.unknown: set[str] = set()
        self.refused: set[str] = set()
        self.is_finished = False

    def run(self) -> None:
        for number in itertools.count():
            is_last = self._scheduler.time > FAULT_SECONDS
            self._write(f"{self.name}-{number}", has_key=is_last or self._random.random() < 0.5, is_last=is_last)
            if is_last:
                self.is_finished = True
                return
            self._scheduler.sleep(self._random.uniform(0.01, 0.4))

    def _write(self, title: str, *, has_key: bool, is_last: bool) -> None:
        """Write a task. With a key, repeat it until it is acknowledged."""
        is_unknown = False
        if self._random.random() < 0.3:
            self._node = self._random.choice(self._nodes)
        for _ in itertools.count() if is_last else range(20):
            result = self._node.request(Remember(text=title), title if has_key else None)
            if isinstance(result, Receipt):
                self.acknowledged[title] = self._scheduler.time, result.position
                if self._random.random() < 0.05:
                    erasure = self._node.request(EraseItem(id=result.ids[0]), f"erase {title}")
                    self.erasures |= {erasure.position: title} if isinstance(erasure, Receipt) else {}
                return
            assert result is None or isinstance(result, Refusal)
            if result in (None, OUTCOME_UNKNOWN):
                is_unknown = True
                if not has_key:
                    break
            self._node = self._random.choice(self._nodes)
            self._scheduler.sleep(0.1)
        (self.unknown if is_unknown else self.refused).add(title)


class Simulation:
    """One run. It raises `Violation`, or what the code of a node raises."""

    def __init__(self, seed: int, directory: Path) -> None:
        self.random = Random(seed)
        self.scheduler = Scheduler()
        self.storage = StorageTwin(self._check_purged_archive)
        self.twin = CheckedEtcd(lambda: self.scheduler.time, self.storage)
        self.nodes = [
            SimulatedNode(
                f"n{number}", directory / f"n{number}", self.scheduler, self.twin, self.storage,
                Random(self.random.random()),
            )
            for number in range(3)
        ]  # fmt: skip
        self.clients = [Client(number, self.nodes, self.scheduler, Random(self.random.random())) for number in range(3)]
        self.reads: list[tuple[float, int]] = []
        """Start and position of each read."""
        self.replica_reads: list[tuple[float, int]] = []
        """The same for reads of replicas. The start is earlier by the staleness that they accept."""
        self._checked_files: set[tuple[str, int]] = set()
        """Files of the archive, with the number of erasures that were complete when they were checked."""
        process = Process()
        for client in self.clients:
            self.scheduler.spawn(process, client.run)
        for node in self.nodes:
            self.scheduler.spawn(process, partial(self._read_often, node))
        for _ in range(self.random.randint(2, 7)):
            self.scheduler.call_after(self.random.uniform(1, FAULT_SECONDS), self._cause_fault)

    def run(self) -> None:
        try:
            self.scheduler.run(FAULT_SECONDS)
            for node in self.nodes:
                self._restore(node)
            while not all(client.is_finished for client in self.clients):
                if self.scheduler.time > FAULT_SECONDS + RECOVERY_SECONDS:
                    raise Violation("a client can't write after the faults")
                self.scheduler.run(self.scheduler.time + 0.5)
            while self.twin.read_keys(KEYS.purges):
                if self.scheduler.time > FAULT_SECONDS + 2 * RECOVERY_SECONDS:
                    raise Violation("erased content is not removed after the faults")
                self.scheduler.run(self.scheduler.time + 0.5)
        finally:
            for node in self.nodes:
                node.crash()
        self._check()

    def _read_often(self, node: SimulatedNode) -> None:
        while self.scheduler.time < FAULT_SECONDS:
            started_at = self.scheduler.time
            position = node.request(None)
            if isinstance(position, int):
                self.reads.append((started_at, position))
            self._read_replica(node)
            self._check_purged_archive()
            self.scheduler.sleep(0.15)

    def _read_replica(self, node: SimulatedNode) -> None:
        """Read the replica of a node. It must not have what was erased, as soon as the erasure is complete."""
        max_staleness = self.random.choice((0.5, 1, 3))
        position = node.read_replica(max_staleness)
        if position is not None:
            # Clocks may differ in speed by ten per cent.
            self.replica_reads.append((self.scheduler.time - 1.1 * max_staleness, position))
            erasures = [erasure for client in self.clients for erasure in client.erasures]
            if erasures and position < max(erasures) and not self.twin.read_keys(KEYS.purges):
                raise Violation(f"a replica at position {position} has what was erased at {max(erasures)}")

    def _check_purged_archive(self) -> None:
        """Once an erasure is complete, the archive must never have its content, or the key of earlier records."""
        erasures = {position: title for client in self.clients for position, title in client.erasures.items()}
        if not erasures or self.twin.read_keys(KEYS.purges):
            return
        (tenant,) = self.twin.read_keys(KEYS.tenants)
        files = {(name, len(erasures)) for name in self.storage.list_files(tenant_folder(tenant.value.hex()))}
        for name, _ in sorted(files - self._checked_files):
            data = self._read_file(name)
            has_old_key = name.endswith(SUFFIX) and any(start < max(erasures) for _, start, _ in read_tail_keys(data))
            if has_old_key or any(b'"%b"' % title.encode() in data for title in erasures.values()):
                raise Violation(f"{name} has what was erased up to position {max(erasures)}")
        self._checked_files = files

    def _read_file(self, name: str) -> bytes:
        """Return a file of the archive, decompressed."""
        data = self.storage.files[name]
        return zstd.decompress(data) if name.endswith(".records") else data

    def _cause_fault(self) -> None:
        node, random = self.random.choice(self.nodes), self.random
        if owner := next((each for each in self.nodes if each.tenant and each.tenant.log.is_current()), None):
            node = random.choice([node, owner])
        seconds = random.uniform(0, 3 * LEASE_SECONDS)
        match random.randrange(8):
            case 0:
                node.process.paused_until = self.scheduler.time + seconds
            case 1 if not node.process.is_killed:
                node.crash()
                if random.random() < 0.3:
                    shutil.rmtree(node.directory)
                self.scheduler.call_after(seconds / 3, node.start)
            case 2:
                node.clock.offset += random.choice((-5_000_000, 5_000_000))
            case 3:
                self._disturb([node], seconds)
            case 4:
                self._disturb(self.nodes, seconds / 2)
            case 5:
                key = KEYS.drains + node.name.encode()
                self.twin.transact((), (Put(key, b""),))
                self.scheduler.call_after(seconds, partial(self.twin.transact, (), (Delete(key),)))
            case 6:
                pin = Put(KEYS.pins + encode_number(0), random.choice(self.nodes).name.encode())
                self.twin.transact((), (pin,))
            case 7:
                node.network.stalled_share = 0.2
                self.scheduler.call_after(seconds, partial(self._restore, node))

    def _disturb(self, nodes: list[SimulatedNode], seconds: float) -> None:
        """Delay the messages between nodes and etcd, then lose all of them."""
        for node in nodes:
            slow = {"slow_share": 0.7} if len(nodes) > 1 else {"response_seconds": self.random.uniform(0.5, 1.45)}
            for start, changes in (
                (0.0, slow),
                (seconds / 2, {"lost_share": 1.0}),
            ):
                self.scheduler.call_after(start, partial(vars(node.network).update, changes))
            self.scheduler.call_after(seconds / 2 + LEASE_SECONDS, partial(self._restore, node))

    def _restore(self, node: SimulatedNode) -> None:
        """Restore the connections of a node, which are reliable after the faults."""
        is_reliable = self.scheduler.time >= FAULT_SECONDS
        node.network.lost_share, node.network.slow_share = (0, 0) if is_reliable else (0.02, 0.03)
        node.network.response_seconds = node.network.stalled_share = 0

    # Checks

    def _check(self) -> None:
        batches = [(put.key, put.value) for put in self.twin.writes if b"/log/" in put.key]
        if len(batches) > len(dict(batches)):
            raise Violation("a position of the log was written twice")
        records = list(self._read_log(sorted(batches)))
        titles = Counter(
            event.properties["text"] for _, record in records for event in record.events
            if isinstance(event, ItemRecorded)
        )  # fmt: skip
        positions = {
            event.properties["text"]: record.position for _, record in records for event in record.events
            if isinstance(event, ItemRecorded)
        }  # fmt: skip
        if repeated := [title for title, count in titles.items() if count > 1]:
            raise Violation(f"written more than once: {repeated}")
        for client in self.clients:
            for title, (_, position) in client.acknowledged.items():
                if positions.get(title) != position:
                    raise Violation(f"{title} was acknowledged at {position}, but is at {positions.get(title)}")
            if wrong := client.refused & titles.keys():
                raise Violation(f"refused, but written: {wrong}")
        self._check_reads(self.reads)
        self._check_reads(self.replica_reads)
        self._check_erasures([record for _, record in records])
        self._check_archive([stored_record for stored_record, _ in records])
        for node in self.nodes:
            self._check_journal(node, [stored_record for stored_record, _ in records])

    def _read_log(self, batches: list[tuple[bytes, bytes]]) -> Iterator[tuple[StoredRecord, Record]]:
        """Yield all records that were ever in the log, in order."""
        contents = self._decrypt(batches, self.storage.writes)
        epochs = [epoch for epoch, _, _ in contents]
        if epochs != sorted(epochs):
            raise Violation("an earlier owner wrote after a later one")
        stored_records = (record for _, *content in contents for record in unpack_records(*content))
        for entry in check_records(stored_records, 0, GENESIS):
            if isinstance(entry, RecordDamage):
                raise Violation(f"record {entry.position}: {entry.problem}")
            yield entry

    def _decrypt(
        self, batches: list[tuple[bytes, bytes]], files: Mapping[str, bytes]
    ) -> list[tuple[int, bytes, bytes]]:
        """Return epoch, content and previous hash of each batch. The content is empty if no file of the archive has its
        key."""
        parts = sorted({put.key: put.value for put in self.twin.writes if b"/part/" in put.key}.items())
        manifests = [data for name, data in files.items() if name.endswith(SUFFIX)]
        keys = {key for data in manifests for key in read_tail_keys(data)}
        secrets = [TailKey(number, start, bytes.fromhex(secret)) for number, start, secret in keys]
        contents = list[tuple[int, bytes, bytes]]()
        for key, stored_value in batches:
            value = stored_value
            if value[:8] == bytes(8):  # It is stored in parts, with its digest in their keys.
                digest = value[16:48].hex().encode()
                value = b"".join(part for part_key, part in parts if digest in part_key)
            epoch, key_number, previous_hash = BATCH_HEADER.unpack_from(value)
            results = (it.decrypt(value[48:], key + value[:48]) for it in secrets if it.number == key_number)
            contents.append((epoch, next(filter(None, results), b""), previous_hash))
        return contents

    def _check_archive(self, log: list[StoredRecord]) -> None:
        """The archive has the beginning of the log, and etcd the rest."""
        clock, claim = self.nodes[0].clock, self.twin.transact((), (Put(b"checker", b""),))
        ownership = Ownership(b"checker", claim.revision, cast(Any, None))
        (tenant,) = self.twin.read_keys(KEYS.tenants)
        archive = ClusterArchive(self.storage, clock)
        tail = LogTail(self.twin, KEYS, ownership, tenant.value, archive, clock)
        tail.refresh()
        archived_records = archive.read_records(tail.manifest, 0)
        records = [*archived_records, *chain.from_iterable(tail.read_batches(tail.mark.position, tail.mark.hash))]
        if [record.hash for record in records] != [record.hash for record in log]:
            raise Violation(f"archive and etcd have {len(records)} records, the log had {len(log)}")

    def _check_erasures(self, records: list[Record]) -> None:
        """Erased content is in no file of a node or of the archive, and etcd has no readable value with it."""
        events = [event for record in records for event in record.events]
        erased_ids = {event.id for event in events if isinstance(event, ItemErased)}
        titles = [
            event.properties["text"] for event in events if isinstance(event, ItemRecorded) and event.id in erased_ids
        ]
        places = {
            str(path): path.read_bytes() for node in self.nodes for path in node.directory.rglob("*") if path.is_file()
        }
        places |= {name: self._read_file(name) for name in self.storage.files}
        batches = [(put.key, put.value) for put in self.twin.writes if b"/log/" in put.key]
        places["etcd"] = b"".join(content or b"" for _, content, _ in self._decrypt(batches, self.storage.files))
        for place, data in places.items():
            if remaining := [title for title in titles if b'"%b"' % str(title).encode() in data]:
                raise Violation(f"{remaining} are erased, and in {place}")

    def _check_reads(self, reads: list[tuple[float, int]]) -> None:
        """No read may be older than a write that was acknowledged before the read began."""
        acknowledged = sorted(pair for client in self.clients for pair in client.acknowledged.values())
        newest, index = 0, 0
        for started_at, position in sorted(reads):
            while index < len(acknowledged) and acknowledged[index][0] < started_at:
                newest, index = max(newest, acknowledged[index][1]), index + 1
            if position < newest:
                raise Violation(f"a read at {started_at:.3f} shows position {position}, but {newest} was acknowledged")

    def _check_journal(self, node: SimulatedNode, log: list[StoredRecord]) -> None:
        """The journal of each node is the beginning of the log."""
        if (node.directory / JOURNAL_FILE).exists():
            with closing(sqlite3.connect(node.directory / JOURNAL_FILE)) as db:
                position, _, last_hash = read_last_record(db)
            if position > len(log) or (position and log[position - 1].hash != last_hash):
                raise Violation(f"the journal of {node.name} differs from the log at position {position}")

    def __str__(self) -> str:
        acknowledged = sum(len(client.acknowledged) for client in self.clients)
        unknown = sum(len(client.unknown) for client in self.clients)
        writes = f"{acknowledged} acknowledged, {unknown} unknown"
        reads = f"{len(self.reads)} reads, {len(self.replica_reads)} of replicas"
        return f"{self.scheduler.step_count} steps, {writes}, {reads}"


def simulate(seed: int, control: str | None = None) -> Simulation:
    """Run the simulation of a seed. Raises an exception if the cluster breaks a promise; then repeat it with
    `python -m tests.soak.simulate_cluster --first SEED --seeds 1`."""
    memory = Path("/dev/shm")  # A crash of a process loses nothing, so the files need no disk.
    parent = memory if memory.is_dir() else None
    with (
        CONTROLS[control]() if control else nullcontext(),
        patch.object(LogTail, "part_bytes", 1_000),  # Batches of several commands are larger.
        tempfile.TemporaryDirectory(dir=parent, prefix="memql-simulation-") as directory,
    ):
        simulation = Simulation(seed, Path(directory))
        simulation.run()
        return simulation
