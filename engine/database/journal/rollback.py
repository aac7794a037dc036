"""Keep a journal as an earlier release wrote it, before it is migrated, so that an operator can go back.

An erasure must leave no copy of the content, so the first one after the migration deletes these files.
"""

import shutil
from pathlib import Path

import structlog

from engine.database.journal.commit_witness import read_witness
from engine.database.journal.journal import Journal
from engine.database.journal.salvage import JOURNAL_FILE, WITNESS_FILE
from engine.runtime.durable_files import create_directory, sync_directory, sync_file

log = structlog.get_logger(__name__)

ROLLBACK = "rollback"


def keep_rollback_copy(directory: Path) -> None:
    """Copy the files of a tenant's journal to a folder that is a tenant's directory by itself."""
    draft, copy = directory / f"{ROLLBACK}.new", directory / ROLLBACK
    for folder in (draft, copy):
        shutil.rmtree(folder, ignore_errors=True)
    create_directory(draft)
    for name in (JOURNAL_FILE, f"{JOURNAL_FILE}-wal", WITNESS_FILE):
        if (directory / name).exists():
            shutil.copy2(directory / name, draft / name)
            sync_file(draft / name)
    sync_directory(draft)
    draft.rename(copy)
    sync_directory(directory)
    hint = "to go back to the earlier release, put this folder in the place of the one that contains it"
    log.warning("the journal is migrated; its earlier files are kept", directory=str(copy), hint=hint)


def discard_erased_rollback_copy(directory: Path, journal: Journal) -> None:
    """Delete the copy if content was erased since it was made."""
    copy = directory / ROLLBACK
    if copy.exists():
        witness = read_witness(copy / WITNESS_FILE).state
        if witness is None or journal.has_erasure_since(witness.position):
            shutil.rmtree(copy)
            sync_directory(directory)
            log.warning(
                "the files from before the migration are deleted, since they had erased content", directory=str(copy)
            )
