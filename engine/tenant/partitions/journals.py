"""The journals of a partitioned tenant: their names, their first records, and the map that they share.

The home has the tenant's name. A partition is a tenant of its own under that name with a dot and its number, which no
client can name.
"""

import re
import zlib
from collections.abc import Collection, Iterator
from contextlib import closing, contextmanager, suppress
from pathlib import Path

from engine.database.journal.catalog_loader import load_catalog
from engine.database.journal.item_index import ItemIndex
from engine.database.journal.journal import JOURNAL_READ_ERRORS, JournalError
from engine.database.journal.recovery import JournalDamage, open_journal
from engine.database.journal.replication import follow_log
from engine.database.journal.salvage import JOURNAL_FILE, connect_read_only
from engine.model.events import Event, RecordCopied, declare_partition
from engine.model.home_records import COPIER
from engine.model.record_format import GENESIS, Record, encode_record
from engine.runtime.clock import Clock
from engine.runtime.durable_files import create_directory
from memql.catalog.partitions import HOME, Partition, PartitionMap

PARTITION_NAME = re.compile(r"([a-z0-9][a-z0-9_-]{0,62})\.(0|[1-9][0-9]{0,2})\Z")


def name_journal(tenant: str, partition: Partition) -> str:
    return tenant if partition == HOME else f"{tenant}.{partition}"


def parse_journal_name(name: str) -> tuple[str, Partition]:
    """Return the tenant to which a journal belongs, and its partition. A tenant without partitions is its own home."""
    match = PARTITION_NAME.match(name)
    return (match[1], int(match[2])) if match else (name, HOME)


def label_journals(names: Collection[str]) -> dict[str, tuple[str, str | None]]:
    """Return the tenant and the partition of each of all journals; None for that of a tenant without partitions."""
    places = {name: parse_journal_name(name) for name in names}
    partitioned = {tenant for tenant, partition in places.values() if partition != HOME}
    return {name: (tenant, str(it) if tenant in partitioned else None) for name, (tenant, it) in places.items()}


def find_journals(root: Path, tenant: str) -> dict[str, Path]:
    """Return the directories in `root` that have journals of a tenant, by name: the home, then each partition."""
    names = (path.name for path in root.glob(f"{tenant}.*") if PARTITION_NAME.match(path.name))
    ordered = (tenant, *sorted(names, key=lambda name: int(parse_journal_name(name)[1])))
    return {name: root / name for name in ordered if (root / name).exists()}


@contextmanager
def read_index(directory: Path) -> Iterator[ItemIndex]:
    """Provide the index of a journal for reading. Any process may do this. Raises `JOURNAL_READ_ERRORS`."""
    with closing(connect_read_only(directory / JOURNAL_FILE)) as db:
        yield ItemIndex(db)


def create_uid(partitions: PartitionMap, partition: Partition, clock: Clock) -> bytes:
    """Return the uid for a new journal. A cluster takes the shard from its first four bytes, so these are consecutive
    within a tenant: random ones would put some partitions into the same shard, and so on the same node."""
    number = zlib.crc32(partitions.id.encode()) // 2 + partitions.partitions.index(partition)
    return number.to_bytes(4, "big") + clock.entropy(12)


def create_journal(directory: Path, partitions: PartitionMap, partition: Partition, clock: Clock) -> None:
    """Create one journal of a new partitioned tenant. Raise `JournalError` or `OSError` if the disk fails."""
    create_directory(directory)
    opened_journal = open_journal(directory, clock, create_uid(partitions, partition, clock))
    if isinstance(opened_journal, JournalDamage):
        raise JournalError(str(opened_journal))
    events: list[Event] = [declare_partition(partitions, partition)]
    events += () if partition == HOME else [RecordCopied(1)]
    record = Record(1, clock.now(), COPIER.id, "PartitionTenant", tuple(events))
    with closing(opened_journal[0]) as journal:
        follow_log(journal, [encode_record(record, GENESIS, clock.entropy)])


def read_partition_map(root: Path, tenant: str) -> PartitionMap | None:
    """Return the map of a tenant whose journals are in the directory `root`; None if it has no partitions. Any process
    may call this. Each journal has the map, so a damaged one takes no others with it. Raise `JournalError` if none can
    be read."""
    if not ((root / name_journal(tenant, 0)).exists() and (root / tenant).exists()):
        return None
    for directory in (root / tenant, *sorted(root.glob(f"{tenant}.*"))):
        with suppress(*JOURNAL_READ_ERRORS), closing(connect_read_only(directory / JOURNAL_FILE)) as db:
            return load_catalog(ItemIndex(db)).partitions
    raise JournalError(f"no journal of the tenant `{tenant}` can be read")
