"""Name the tenants of earlier releases in which nobody has decided whether the calls of tools are read."""

from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from engine.database.journal.catalog_loader import load_catalog
from engine.database.journal.journal import JOURNAL_READ_ERRORS
from engine.tenant.partitions.journals import read_index
from server.config.settings import Settings
from server.diagnosis.finding import Finding
from server.diagnosis.partitions import list_journals
from server.installation import program_name

_MAX_NAMED_TENANTS = 5


def check_calls(settings: Settings) -> Iterator[Finding]:
    # All journals of a tenant have its settings, and a node of a cluster may have only some of them.
    names = [name for name, journals in list_journals(settings).items() if _is_undecided(next(iter(journals.values())))]
    if not names:
        return

    named = ", ".join(f"`{name}`" for name in names[:_MAX_NAMED_TENANTS])
    if len(names) > _MAX_NAMED_TENANTS:
        named += f" and {len(names) - _MAX_NAMED_TENANTS:,} more"
    message = f"in {named}, calls of tools aren't read: it is off in tenants from before 0.8.0 until you decide"
    command = f"{program_name()} calls set --tenant {names[0]}"
    yield Finding("warning", message, f"`{command} --read` lets contexts quote their results; `--no-read` keeps it off")


def _is_undecided(directory: Path) -> bool:
    """The check of the tenants reports a journal that can't be read."""
    with suppress(*JOURNAL_READ_ERRORS), read_index(directory) as index:
        settings = load_catalog(index).settings
        return settings.read_calls is None and not settings.reads_calls
    return False
