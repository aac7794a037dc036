"""Direct access to a data directory, for the commands that read or serve the files of tenants."""

import os
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from server.cli.options import exit_with_problems
from server.cli.output import create_progress_bar

if TYPE_CHECKING:
    from engine.database.journal.recovery import ProgressCallback
    from server.config.settings import Settings

TenantFilter = Annotated[str | None, typer.Option("--tenant", metavar="NAME", help="Only this tenant. Default: all.")]


@contextmanager
def lock_directory(settings: Settings, command: str, url: str = "") -> Iterator[None]:
    """Lock the data directory for one command. If it is in use, exit and name the process that has it. `url` is the
    address at which the command serves it."""
    from engine.database.journal.directory_lock import DirectoryInUse, DirectoryLock

    try:
        lock = DirectoryLock.acquire(settings.data, f"memql {command}", url)
    except OSError as error:
        exit_with_problems(
            [f"{settings.data} can't be used: {os.strerror(error.errno or 0).lower()}; choose another with --data"]
        )
    if isinstance(lock, DirectoryInUse):
        exit_with_problems([str(lock)])
    with closing(lock):
        yield


def create_data_directory_above(settings: Settings, model_directory: Path) -> None:
    """Create the data directory that a model is installed in, if any. As a mere parent of the model it would be
    readable by everybody, and so would its later tenants."""
    from engine.runtime.durable_files import create_data_directory
    from server.config.settings import default_data_directory

    for data in (settings.data, default_data_directory()):
        if model_directory.absolute().is_relative_to(data.absolute()):
            with suppress(OSError):  # The installation fails for the same reason, and reports it.
                create_data_directory(data)


def find_tenants(settings: Settings, tenant_name: str | None = None) -> dict[str, Path]:
    """Return the directories of all tenants by name, or of one tenant. Exit if there is none."""
    from engine.tenant.partitions.journals import parse_journal_name
    from engine.tenant.tenant_source import is_journal_name

    folder = settings.data / "tenants"
    paths = sorted(folder.iterdir()) if folder.is_dir() else []
    names = (parse_journal_name(path.name)[0] for path in paths if is_journal_name(path.name))
    directories = {name: folder / name for name in names}  # A node of a cluster may have only partitions of one.
    if not directories:
        exit_with_problems([f"there are no tenants in {settings.data}; choose another directory with --data"])
    if tenant_name is None:
        return directories
    if tenant_name not in directories:
        from memql.errors import suggest_name

        hint = suggest_name(tenant_name, directories) or f"those in {settings.data}: {', '.join(directories)}"
        exit_with_problems([f"there is no tenant `{tenant_name}` ({hint})"])
    return {tenant_name: directories[tenant_name]}


@contextmanager
def show_progress(label: str) -> Iterator[ProgressCallback]:
    """Show a progress bar on a terminal; print nothing elsewhere."""
    from rich.progress import MofNCompleteColumn

    with create_progress_bar(MofNCompleteColumn()) as bar:
        task = bar.add_task(label, total=None)
        yield lambda current, total: bar.update(task, completed=current, total=total)
