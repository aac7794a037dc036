"""Back up all journals of a tenant, and retire the backups that it had before it was split."""

from collections.abc import Collection, Mapping
from pathlib import Path

import orjson

from engine.database.backup.backup_log import read_backup_log
from engine.database.backup.manifest import SUFFIX, delete_replaced_files, read_manifest, tenant_folder
from engine.database.backup.storage import BackupStorage
from engine.runtime.durable_files import replace_file
from engine.tenant.partitions.journals import parse_journal_name
from memql.catalog.partitions import HOME

_RETIRED_FILE = "retired-backups.json"
"""In the home of a tenant that was split: the time of that, and for each place the journals that it had backups of."""


def order_journals(names: Collection[str]) -> list[list[str]]:
    """Return the partitions, and then the homes. Backed up last, a home has all that its partitions have copied."""
    return [[name for name in names if (parse_journal_name(name)[1] == HOME) is is_home] for is_home in (False, True)]


def note_retired_backups(old_journals: Mapping[str, Path], home: Path, now: int) -> list[str]:
    """Note in a new home which places have backups of the journals that it replaces. Return these places."""
    places: dict[str, list[str]] = {}
    for name, directory in old_journals.items():
        for place, names in _read_retired(directory)[1].items():  # from a split before this one
            places.setdefault(place, []).extend(names)
        for entry in read_backup_log(directory):
            places.setdefault(entry.place, []).append(name)
    if places:
        _write_retired(home, now, places)
    return sorted(places)


def delete_retired_backups(home: Path, storage: BackupStorage) -> None:
    """Delete what a place has of a tenant from before its split: later erasures would miss it."""
    split_at, places = _read_retired(home)
    if (names := places.pop(str(storage), None)) is None:
        return
    for name in names:
        if (manifest := read_manifest(storage, name)) and manifest.as_of <= split_at:
            files = sorted(storage.list_files(tenant_folder(name)), key=lambda file: file.endswith(SUFFIX))
            delete_replaced_files(storage, files, manifest.number + 1, ())  # Without a manifest, none would be found.
    _write_retired(home, split_at, places)


def _read_retired(home: Path) -> tuple[int, dict[str, list[str]]]:
    try:
        split_at, places = orjson.loads((home / _RETIRED_FILE).read_bytes())
    except FileNotFoundError:
        return 0, {}
    return split_at, places


def _write_retired(home: Path, split_at: int, places: Mapping[str, list[str]]) -> None:
    with replace_file(home / _RETIRED_FILE) as file:
        file.write(orjson.dumps([split_at, places]))
