"""Repeat erasures in a restored journal: content that was erased after the backup must not return."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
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
from engine.model.commands import CommandRequest, EraseItem, SentenceRemoval
from engine.model.events import SAME_STATEMENT, ItemErased, ItemRecorded, ItemRetired, MembersChanged
from engine.model.partitions import is_shared
from engine.model.principal import Principal
from engine.model.record_format import Record, decode_record
from engine.text.corrections import find_removed_sentences, locate_sentences
from memql.errors import Refusal


class Membership(NamedTuple):
    team: str
    user: str


class PastErasures(NamedTuple):
    """The ids of erased items, and the sentences that their erasures have hidden, such as echoes."""

    ids: Sequence[str] = ()
    removals: Sequence[SentenceRemoval] = ()


def find_erasures(directories: Iterable[Path]) -> PastErasures:
    """Return what was erased in the journals of a tenant, as far as they can be read."""
    ids: list[str] = []
    sentences: defaultdict[str, list[str]] = defaultdict(list)
    query = f"SELECT {RECORD_COLUMNS} FROM records WHERE instr(header, ?)"
    for directory in directories:
        with suppress(*JOURNAL_READ_ERRORS), closing(connect_read_only(directory / JOURNAL_FILE)) as db:
            for row in db.execute(query, (b'"t":"erased"',)):
                record = decode_record(unpack_record(row))
                if isinstance(record, Record):
                    ids += [event.id for event in record.events if isinstance(event, ItemErased)]
                    with suppress(*JOURNAL_READ_ERRORS):  # A damaged index must not cost the later erasures.
                        for memory, own in _list_hidden_sentences(ItemIndex(db), record):
                            sentences[memory] += own
    return PastErasures(ids, [SentenceRemoval(memory, own, "", None) for memory, own in sentences.items()])


def _list_hidden_sentences(index: ItemIndex, record: Record) -> Iterator[tuple[str, list[str]]]:
    """Yield the IDs of the memories that have lost sentences by an erasure, each with these."""
    for event in record.events:
        if isinstance(event, ItemRecorded) and event.reason == SAME_STATEMENT:
            previous = event.previous
            rest = str(event.properties.get("text", ""))
        elif isinstance(event, ItemRetired) and event.reason == SAME_STATEMENT:
            previous = event.dense
            rest = ""
        else:
            continue
        text = str(index.items([previous])[previous].properties.get("text", ""))
        yield event.id, find_removed_sentences(text, rest)


def _is_needed(index: ItemIndex, removal: SentenceRemoval) -> bool:
    """Return whether a journal has a memory with these sentences, which is no copy of one of its home."""
    memory = index.item(removal.memory)
    if memory is None or (is_shared(memory) and index.home_position()):
        return False
    return bool(locate_sentences(str(memory.properties.get("text", "")), removal.sentences))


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


def repeat_erasures(directory: Path, erasures: PastErasures, environment: Environment, actor: str) -> int:
    """Erase these items in the journal of `directory`, if they have content there. Return how many had."""
    with closing(connect_read_only(directory / JOURNAL_FILE)) as db:
        remaining_ids = [id_ for id_ in erasures.ids if (item := ItemIndex(db).item(id_)) and not item.erased]
    if not remaining_ids:
        return 0
    with open_committer(directory, environment) as (committer, index):
        principal = Principal(actor, admin=True)
        count = len(remaining_ids)
        while remaining_ids:  # One command erases a limited number of items.
            batch = tuple(remaining_ids[: environment.limits.erased_items])
            removals = [removal for removal in erasures.removals if _is_needed(index, removal)]
            receipt = committer.write(CommandRequest(EraseItem(ids=batch), principal, removals=removals))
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
