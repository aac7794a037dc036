"""Export a journal, and import the lines into a new one."""

import tempfile
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

import orjson

from engine.database.export.journal_export import Line, export_everything, read_part
from engine.database.export.journal_import import import_journal
from engine.database.journal.item_index import ItemIndex
from engine.database.journal.journal import Journal
from engine.database.journal.recovery import JournalDamage, open_journal, verify_journal
from tests.harness.ledger import SteppingClock


def export(journal: Journal, index: ItemIndex, *, vectors: bool) -> list[bytes]:
    selection, position, lines = export_everything(index, journal.position, vectors=vectors), 0, list[Line]()
    while not lines or lines[-1] != {"end": True}:
        part = read_part(selection, index, position)
        position, lines = part.position, lines + part.lines
    return [orjson.dumps(line) for line in lines]


@contextmanager
def open_copy(lines: list[bytes]) -> Iterator[tuple[Journal, ItemIndex]]:
    """Import these lines, and provide the journal, which is intact."""
    with tempfile.TemporaryDirectory() as folder:
        numbered_lines = [(number, orjson.loads(line)) for number, line in enumerate(lines, 1)]
        import_journal(numbered_lines, Path(folder), SteppingClock(), lambda position, end: None)
        verification = verify_journal(Path(folder))
        assert (verification.is_intact, verification.is_index_valid) == (True, True), verification
        journal_and_index = open_journal(Path(folder), SteppingClock())
        assert not isinstance(journal_and_index, JournalDamage)
        with closing(journal_and_index[0]):
            yield journal_and_index
