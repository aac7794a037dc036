# Generated from table_writer.py by tests/client/test_sync_modules.py. Do not edit.
"""The asynchronous sync of a table: compare it with what is stored, check the difference, and write that."""

from collections.abc import Sequence
from dataclasses import replace

from .connection_sync import Connection
from .core.errors import ClientError
from .table_batches_sync import TableBatches
from .table_reader_sync import TableReader
from .tables.link_difference import LinkDifference
from .tables.node_difference import NodeDifference
from .tables.progress import ProgressCallback
from .tables.results import TableChange
from .tables.rows import Rows
from .tables.steps import Step


class TableWriter:
    """One sync of checked rows."""

    def __init__(self, connection: Connection, rows: Rows, reader: TableReader, on_progress: ProgressCallback) -> None:
        self._link = rows.names.link
        self._reader = reader
        self._batches = TableBatches(connection, rows, reader.owners, on_progress)

    def run(self, *, delete: bool, force: bool, preview: bool) -> TableChange:
        difference: NodeDifference | LinkDifference
        if self._link:
            difference = self._reader.compare_links(self._link, deletes=delete)
        else:
            difference = self._reader.compare_nodes(deletes=delete)
        if not force:
            difference.check_deletions()

        change = difference.summarize()
        steps = difference.list_steps()
        if not any(step.changes for step in steps):
            return change

        self._batches.check([*steps, *difference.list_trial_steps()])
        if preview:
            answers = self._reader.list_relying_answers(_list_changed_ids(steps))
            return replace(change, outdated_answers=tuple(answers))

        # Only the server can tell whether an answer still holds, since it may have to repeat the answer's query.
        earlier_answers = set(self._reader.list_outdated_answers())
        try:
            if change.restored:
                assert isinstance(difference, NodeDifference)
                self._batches.write(difference.list_restoring_steps())
                # These nodes have come back with their former values and relations.
                steps = (self._reader.compare_nodes(deletes=False)).list_steps()
            self._batches.write(steps)
            answers = self._reader.list_outdated_answers()
        except ClientError as error:
            if count := self._batches.written_count:
                error.add_note(f"{count:,} changes were written before; another sync writes the rest")
            raise
        return replace(change, outdated_answers=tuple(id_ for id_ in answers if id_ not in earlier_answers))


def _list_changed_ids(steps: Sequence[Step]) -> list[str]:
    """Return the IDs of the stored nodes that these steps change, or whose relations they change."""
    nodes = (node for step in steps for change in step.changes for node in change.nodes)
    return list(dict.fromkeys(node.id for node in nodes if node.id))
