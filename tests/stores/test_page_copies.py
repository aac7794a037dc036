"""No SQLite file keeps a copy of an erased row, as balancing leaves them when the rows of many users alternate."""

import random
from contextlib import closing

import pytest

from engine.database.projections.analysis_file import AnalysisKind
from engine.limits import Limits
from engine.model.commands import AddItem, Curate, EraseItem
from engine.model.principal import Principal
from engine.runtime.refusals import unwrap
from tests.harness.ledger import Ledger, SteppingClock
from tests.harness.waiting import wait_until
from tests.harness.worlds.statements import open_tenant

pytestmark = pytest.mark.slow

ADMIN = Principal("a", admin=True)
USERS = range(40)


def mark(user):
    return f"mark{user:03}x "


def generate_writes(count):
    """Yield commands that give some users memories of very different sizes."""
    chance = random.Random(2)
    for _ in range(count):
        users = chance.sample(USERS, chance.choice([1, 1, 1, 4, 12]))
        texts = {user: mark(user) * chance.choice([1, 3, 10, chance.randrange(1, 150)]) for user in users}
        steps = tuple(AddItem(kind="Memory", owner=f"u{user}", properties={"text": texts[user]}) for user in users)
        yield Curate(statement="x", read_at=0, read=(), steps=steps)


def find_files(directory, user):
    return [path.name for path in directory.glob("*.db*") if mark(user).encode() in path.read_bytes()]


def test_analyses_are_purged_in_the_background_and_the_others_stay(tmp_path):
    with closing(open_tenant(tmp_path, small_tenant_items=0, purge_delay_ms=0)) as tenant:
        stored = {}
        for command in generate_writes(300):
            texts = [step.properties["text"].encode() for step in command.steps]
            analyses = dict(enumerate(texts, tenant.columns.count))
            unwrap(tenant.write_sync(command, ADMIN))
            tenant.analysis_file.write(AnalysisKind.MESSAGE, 1, analyses)
            stored |= analyses

        for user in USERS[:30]:
            unwrap(tenant.write_sync(EraseItem(owner=f"u{user}"), ADMIN))
            wait_until(lambda user=user: not find_files(tmp_path, user))
            stored = {dense: text for dense, text in stored.items() if mark(user).encode() not in text}
            assert tenant.analysis_file.read(AnalysisKind.MESSAGE, 1, list(stored)) == stored
        assert not any(find_files(tmp_path, user) for user in USERS[:30])


def test_journal_is_purged_also_of_what_an_earlier_process_erased(tmp_path):
    """A copy in the journal is rare. With SQLite 3.40, these records leave one of the last erased user."""
    erased = USERS[:35]
    with closing(Ledger(tmp_path, SteppingClock(), Limits())) as ledger:
        for command in (*generate_writes(800), *(EraseItem(owner=f"u{user}") for user in erased)):
            ledger.write(command, ADMIN)
        records = ledger.journal.read_records(0, 1_000)

    with closing(open_tenant(tmp_path)) as tenant:
        assert tenant.wait_until_purged()
        assert [user for user in USERS if not find_files(tmp_path, user)] == list(erased)
        assert tenant.journal.db.execute("PRAGMA integrity_check").fetchall() == [("ok",)]
        assert tenant.journal.read_records(0, 1_000) == records
