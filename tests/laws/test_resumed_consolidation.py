"""Consolidation that is interrupted after any record ends with the same contents as one that is not.

A crash leaves the first records of the journal. Copying them reaches moments that `tests.soak.kill_consolidation` only
hits by chance. With MEMQL_EXAMPLES, the journal is cut at that many places.
"""

import os
from contextlib import closing

import pytest

from engine.database.journal.recovery import open_journal
from engine.database.journal.replication import follow_log
from engine.model.record_format import decode_record
from engine.runtime.clock import SystemClock
from tests.harness.hash_embedder import HashEmbedder
from tests.soak.kill_consolidation import consolidate_conversation, list_commands, open_tenant, read_contents

EVENT_COUNT, BATCH = 60, 128


def record_conversation(directory):
    """Record all events, so that they make one batch. Return the last position."""
    tenant = open_tenant(directory, BATCH, None, consolidate=False)
    with closing(tenant):
        for number, (command, principal) in enumerate(list_commands(EVENT_COUNT)):
            tenant.write_sync(command, principal, f"conversation {number}")
        return tenant.position


def copy_journal(source, target, position):
    target.mkdir()
    with closing(open_journal(target, SystemClock(), source.uid)[0]) as journal:
        follow_log(journal, source.read_records(0, position))


@pytest.mark.slow
@pytest.mark.timeout(1200)
def test_contents_do_not_depend_on_the_interruption(tmp_path):
    whole = tmp_path / "whole"
    recorded = record_conversation(whole)
    consolidate_conversation(whole, EVENT_COUNT, BATCH, HashEmbedder())
    expected = read_contents(whole)
    with closing(open_journal(whole, SystemClock())[0]) as journal:
        records = map(decode_record, journal.read_records(recorded, journal.position))
        before_progress = next(record.position - 1 for record in records if record.command == "FoldState")
        step = max(1, (before_progress - recorded) // int(os.environ.get("MEMQL_EXAMPLES", "5")))
        differences = {}
        for position in range(before_progress, recorded, -step):
            directory = tmp_path / str(position)
            copy_journal(journal, directory, position)
            consolidate_conversation(directory, EVENT_COUNT, BATCH, HashEmbedder())
            contents = read_contents(directory)
            differences[position] = [name for name in expected if contents[name] != expected[name]]
    assert len(differences) >= 5
    assert {position: names for position, names in differences.items() if names} == {}
