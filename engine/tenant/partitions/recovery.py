"""Check that the journals of a partitioned tenant fit together, also after one of them has lost records."""

from contextlib import suppress
from pathlib import Path

from engine.database.journal.catalog_loader import load_catalog
from engine.database.journal.journal import JOURNAL_READ_ERRORS, read_last_record
from engine.database.journal.salvage import find_last_salvaged
from engine.tenant.partitions.copy_check import find_differing_copies
from engine.tenant.partitions.journals import find_journals, name_journal, parse_journal_name, read_index
from memql.errors import Refusal, conflict


def find_missing_journals(root: Path, tenant: str) -> list[str]:
    """Return the names of the journals that a tenant should have in `root`, and doesn't."""
    journals = find_journals(root, tenant)
    for directory in journals.values():
        with suppress(*JOURNAL_READ_ERRORS), read_index(directory) as index:
            partitions = load_catalog(index).partitions
            names = [name_journal(tenant, each) for each in partitions.partitions] if partitions else []
            return [name for name in names if name not in journals]
    return []


def compare_with_home(root: Path, journal: str) -> str | None:
    """Return how the copies of a partition differ from its home. They can only be compared if it has all records of the
    home, and none is written meanwhile. A home that can't be read is reported by its own check."""
    if (tenant := parse_journal_name(journal)[0]) == journal:
        return None
    with suppress(*JOURNAL_READ_ERRORS), read_index(root / tenant) as home, read_index(root / journal) as partition:
        if load_catalog(partition).partitions != load_catalog(home).partitions:
            return "it belongs to another tenant of this name"
        if (copied := partition.home_position()) > (position := read_last_record(home.db)[0]):
            return f"it has copies up to position {copied:,} of its home, which ends at {position:,}"
        ids = find_differing_copies(root / tenant, root / journal) if copied == position else []
        if ids and read_last_record(home.db)[0] == position:
            return f"{len(ids):,} of its copies differ from its home, such as {ids[0]}"
    return None


def check_recovery(root: Path, journal: str) -> Refusal | None:
    """Return a refusal if a journal wouldn't fit the others of its tenant any more, after its loss was accepted."""
    tenant = parse_journal_name(journal)[0]
    if len(journals := find_journals(root, tenant)) < 2:
        return None
    needed = 1  # The first record says which partition it is.
    for name in journals if journal == tenant else ():
        with suppress(*JOURNAL_READ_ERRORS), read_index(root / name) as index:
            needed = max(needed, index.home_position())
    if (kept := find_last_salvaged(root / journal)) >= needed:
        return None
    message = f"`{journal}` would end at position {kept:,}, but the tenant's other journals need it up to {needed:,}"
    return conflict(
        "COPY_DIFFERS", message, "name", f"restore the whole tenant: memql restore --tenant {tenant} --replace"
    )
