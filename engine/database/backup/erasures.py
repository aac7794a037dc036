"""Repeat erasures in a restored journal: content that was erased after the backup must not return."""

from collections.abc import Collection, Iterable, Iterator
from contextlib import closing, contextmanager, suppress
from pathlib import Path
from typing import NamedTuple

from engine.database.journal.catalog_loader import read_declarations
from engine.database.journal.item_index import ItemIndex
from engine.database.journal.journal import JOURNAL_READ_ERRORS, JournalError
from engine.database.journal.record_rows import RECORD_COLUMNS, unpack_record
from engine.database.journal.recovery import JournalDamage, open_journal
from engine.database.journal.salvage import JOURNAL_FILE, connect_read_only
from engine.database.projections.columns.adjacency import Adjacency
from engine.database.projections.columns.version_columns import Columns
from engine.database.write.committer import Committer
from engine.environment import Environment
from engine.model.catalog_commands import ChangeTeam
from engine.model.commands import CommandRequest, EraseItem
from engine.model.events import ItemErased, MembersChanged
from engine.model.principal import Principal
from engine.model.record_format import Record, decode_record
from memql.errors import Refusal


class Membership(NamedTuple):
    team: str
    user: str


def find_erased_items(directory: Path) -> list[str]:
    """Return the ids of all items that were erased in a journal, as far as it can be read."""
    ids: list[str] = []
    with suppress(*JOURNAL_READ_ERRORS), closing(connect_read_only(directory / JOURNAL_FILE)) as db:
        for row in db.execute(f"SELECT {RECORD_COLUMNS} FROM records WHERE instr(header, ?)", (b'"t":"erased"',)):
            record = decode_record(unpack_record(row))
            if isinstance(record, Record):
                ids += [event.id for event in record.events if isinstance(event, ItemErased)]
    return ids


def find_erased_members(directories: Iterable[Path]) -> set[Membership]:
    """Return the memberships that have ended in the journals of a tenant, of users whose items were erased there. No
    record says that it was the erasure that has ended one."""
    owners: set[str] = set()
    ended: set[Membership] = set()
    for directory in directories:
        with suppress(*JOURNAL_READ_ERRORS), closing(connect_read_only(directory / JOURNAL_FILE)) as db:
            index = ItemIndex(db)
            codes = [code for (code,) in db.execute("SELECT DISTINCT owner FROM items WHERE body IS NULL")]
            owners.update(index.read_names(codes).values())
            ended |= _list_ended_memberships(index)
    return {membership for membership in ended if membership.user in owners}


def _list_ended_memberships(index: ItemIndex) -> set[Membership]:
    ended: set[Membership] = set()
    for event in (event for record in read_declarations(index) for event in record.other_events):
        if isinstance(event, MembersChanged):
            ended -= {Membership(event.team, user) for user in event.added}
            ended |= {Membership(event.team, user) for user in event.removed}
    return ended


@contextmanager
def open_committer(directory: Path, environment: Environment) -> Iterator[tuple[Committer, ItemIndex]]:
    """Open a journal for writing, without its stores and workers. Raise `JournalError` if it is damaged."""
    journal_and_index = open_journal(directory, environment.clock)
    if isinstance(journal_and_index, JournalDamage):
        raise JournalError(str(journal_and_index))
    journal, index = journal_and_index
    with closing(journal):
        columns = Columns(index, journal.position)
        adjacency = Adjacency(index, columns, journal.position)
        yield Committer(journal, index, columns, adjacency, environment, lambda records: None), index


def repeat_erasures(directory: Path, ids: list[str], environment: Environment, actor: str) -> int:
    """Erase these items in the journal of `directory`, if they have content there. Return how many had."""
    with closing(connect_read_only(directory / JOURNAL_FILE)) as db:
        remaining_ids = [id_ for id_ in ids if (item := ItemIndex(db).item(id_)) and not item.erased]
    if not remaining_ids:
        return 0
    with open_committer(directory, environment) as (committer, index):
        principal = Principal(actor, admin=True)
        count = len(remaining_ids)
        while remaining_ids:  # One command erases a limited number of items.
            batch = tuple(remaining_ids[: environment.limits.erased_items])
            receipt = committer.write(CommandRequest(EraseItem(ids=batch), principal))
            if isinstance(receipt, Refusal) or not receipt.ids:
                raise JournalError("an erasure could not be repeated")
            remaining_ids = [id_ for id_ in remaining_ids if (item := index.item(id_)) and not item.erased]
    return count


def remove_members(directory: Path, memberships: Collection[Membership], environment: Environment, actor: str) -> None:
    """End these memberships in the journal of `directory`: another person may have got an erased user's ID."""
    if not memberships:
        return
    with open_committer(directory, environment) as (committer, _):
        for team, user in sorted(memberships):
            request = CommandRequest(ChangeTeam(team=team, remove=(user,)), Principal(actor, admin=True))
            if isinstance(committer.write(request), Refusal):
                raise JournalError("an erased user could not be taken out of a team again")
