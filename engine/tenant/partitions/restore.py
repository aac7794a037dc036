"""Restore all journals of a tenant together, and bring its partitions up to their home while none of them is open."""

from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

from engine.database.backup.erasures import PastErasures, open_committer, repeat_erasures
from engine.database.backup.manifest import TENANTS_FOLDER, read_document, tenant_folder
from engine.database.backup.tenant_restore import RestoredJournal, RestoreSource, restore_journal
from engine.database.backup.workspace import place_journal
from engine.database.journal.catalog_loader import load_catalog
from engine.database.journal.journal import read_last_record
from engine.database.journal.recovery import ProgressCallback
from engine.database.write.copies.home_reader import read_closed_copies
from engine.environment import Environment
from engine.model.commands import CommandRequest
from engine.model.home_records import COPIER, CopyRecord
from engine.runtime.durable_files import create_directory
from engine.runtime.refusals import RefusedError, unwrap
from engine.tenant.partitions.journals import name_journal, read_index
from memql.catalog.partitions import HOME, Partition, PartitionMap
from memql.errors import unavailable
from memql.types.values import FOREVER

_BLANK_ITEMS = "SELECT items.id FROM items JOIN ids ON ids.id = items.id AND current = dense WHERE body IS NULL"


def restore_tenant(
    source: RestoreSource, draft: Path, environment: Environment, actor: str, progress: ProgressCallback
) -> RestoredJournal:
    """Write all journals of a tenant to an empty directory. A position is that of the home. Raise `RefusedError` if the
    backup of one is damaged or missing."""
    home = restore_journal(source, draft, environment.clock, actor, progress)
    with read_index(draft) as index:
        catalog = load_catalog(index)
    if catalog.partitions is None:
        return home
    hint = "restore a backup that has all of the tenant's journals"
    if catalog.partition != HOME:
        message = f"`{source.tenant}` is only one partition of a tenant"
        raise RefusedError(unavailable("BACKUP_INCOMPLETE", message, "name the folder of its home"))
    last_time = source.last_time if source.last_position == FOREVER else home.recorded_at
    folders, was_ahead = _find_folders(source, catalog.partitions), False
    for number in range(catalog.partitions.count):
        if number not in folders or read_document(source.storage, tenant_folder(folders[number])) is None:
            message = f"{source.storage} has no backup of partition {number} of `{source.tenant}`"
            raise RefusedError(unavailable("BACKUP_INCOMPLETE", message, hint))
        create_directory(directory := place_journal(draft, number))
        part = RestoreSource(source.storage, folders[number], last_time=last_time, last_copy=home.position)
        journal = restore_journal(part, directory, environment.clock, actor, progress)
        with read_index(directory) as index:
            own = load_catalog(index)
        if (own.partitions, own.partition) != (catalog.partitions, number):
            message = f"partition {number} in {source.storage} belongs to another tenant, or to another split of it"
            raise RefusedError(unavailable("BACKUP_INCOMPLETE", message, hint))
        was_ahead |= journal.was_ahead
    update_draft(draft, PastErasures(), environment, actor)
    return replace(home, was_ahead=was_ahead)


def _find_folders(source: RestoreSource, partitions: PartitionMap) -> Mapping[int, str]:
    """Return the folder of each partition. In the archive of a cluster, only the manifests have the names."""
    storage, numbers = source.storage, range(partitions.count)

    def read_name(folder: str) -> str:
        name: str = (read_document(storage, tenant_folder(folder)) or (0, {}))[1].get("tenant", "")
        return name

    if not (tenant := read_name(source.tenant)):
        return {number: name_journal(source.tenant, number) for number in numbers}
    folders = {read_name(folder): folder for folder in storage.list_folders(TENANTS_FOLDER)}
    return {number: folders[name] for number in numbers if (name := name_journal(tenant, number)) in folders}


def list_draft(draft: Path) -> tuple[PartitionMap | None, dict[Partition, Path]]:
    """Return the map of the tenant in a draft, and the directory of each of its journals."""
    with read_index(draft) as index:
        partitions = load_catalog(index).partitions
    return partitions, {each: place_journal(draft, each) for each in (partitions.partitions if partitions else [HOME])}


def update_draft(draft: Path, erasures: PastErasures, environment: Environment, actor: str) -> None:
    """Give the partitions of a draft all records of their home, and erase these items wherever they have content."""
    ids, (_, *partitions) = set(erasures.ids), list_draft(draft)[1].values()
    for directory in partitions:
        copy_home(draft, directory, environment)
        with read_index(directory) as index:  # Its backup may have lost a copy's content before that of the home did.
            ids.update(id_ for (id_,) in index.db.execute(_BLANK_ITEMS))
    erasures = erasures._replace(ids=sorted(ids))
    repeat_erasures(draft, erasures, environment, actor)
    for directory in partitions:
        copy_home(draft, directory, environment)
        repeat_erasures(directory, erasures, environment, actor)


def copy_home(home: Path, partition: Path, environment: Environment) -> None:
    """Add the records of a home that a closed partition lacks. Raise `RefusedError` if they don't fit."""
    with read_index(home) as home_index, read_index(partition) as index:
        if index.home_position() >= read_last_record(home_index.db)[0]:
            return
    with read_index(home) as home_index, open_committer(partition, environment) as (committer, index):
        for copies in read_closed_copies(home_index, index.home_position()):
            requests = [CommandRequest(CopyRecord.from_json(each), COPIER) for each in copies]
            for result in committer.write_batch(requests):
                unwrap(result)
