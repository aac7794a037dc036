"""Make one export of a partitioned tenant from those of its journals. It is that of a tenant without partitions."""

from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path

from engine.database.export.journal_export import Line, export_everything, read_part
from engine.database.export.journal_import import import_journal
from engine.database.journal.journal import read_last_record
from engine.environment import Environment
from engine.tenant.partitions.journals import read_index
from engine.tenant.partitions.restore import copy_home
from engine.tenant.partitions.split.join import join_journals


def join_exports(
    exports: Sequence[Iterable[Line]], folder: Path, environment: Environment, *, vectors: bool
) -> Iterator[Line]:
    """Yield the lines of the whole tenant. `exports` are the complete ones of its journals. The home's is the first of
    them, and was made last. `folder` gets temporary files. Raises `InvalidLineError` and `RefusedError`."""
    directories = [folder / str(number) for number in range(len(exports))]
    for lines, directory in zip(exports, directories, strict=True):
        directory.mkdir()
        import_journal(enumerate(lines, 1), directory, environment.clock, lambda position, end: None, is_part=True)
    for directory in directories[1:]:
        copy_home(directories[0], directory, environment)
    join_journals(directories, folder / "joined", environment.clock)
    with read_index(folder / "joined") as index:
        export, after = export_everything(index, read_last_record(index.db)[0], vectors=vectors), None
        while after != export.position:
            part = read_part(export, index, after or 0)
            yield from part.lines
            after = part.position
