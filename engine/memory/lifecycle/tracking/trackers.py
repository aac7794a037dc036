"""The trackers, and which stored items each has to derive again together with new messages.

A tracker is a function of messages. It gets the new ones and the sources of the items that these may change, so an
update costs the same after a year as after a week, and gives what reading everything would.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass

from engine.database.read.tracked_items import read_sentence_links, read_tags
from engine.memory.lifecycle.tracking.derived_item import DerivedItem, describe_amount, describe_goal, describe_thread
from engine.memory.lifecycle.tracking.statements import derive_statements, may_concern_statements, select_statements
from engine.memory.lifecycle.tracking.tasks import derive_tasks
from engine.memory.lifecycle.tracking.update import Update
from engine.memory.reads.amounts import read_amounts
from engine.memory.tracking.amounts.goals import may_concern_goals, track_goals
from engine.memory.tracking.amounts.tracker import may_concern_amounts, track_amounts
from engine.memory.tracking.tasks.tracker import may_concern_tasks
from engine.memory.tracking.threads.thread import TrackedThread
from engine.memory.tracking.threads.tracker import extend_threads, find_related, may_concern_threads
from engine.memory.tracking.turns import PhraseModel, Source, Turn
from engine.model.commands import Command
from engine.model.state import ItemState
from engine.model.tracked_items import Sort, has_expired
from memql.catalog.kinds import FINISHED_STATUSES

_MAX_UNFINISHED = 100
"""The newest unfinished tasks, and goals, that a message can finish."""


@dataclass(frozen=True, slots=True)
class Tracker:
    """`concerns` is a quick test of each message. `select` returns the stored items that the new turns may change.
    `derive` returns what replaces some stored items, and the commands for other items that follow from that."""

    sort: Sort
    concerns: Callable[[Turn, PhraseModel], bool]
    select: Callable[[Update], Sequence[ItemState]]
    derive: Callable[[Update, Sequence[ItemState]], Iterator[DerivedItem | Command]]


def _select_work(update: Update) -> list[ItemState]:
    """A message can still finish or renew a task that has expired."""
    unfinished = [it for it in update.stored if it.properties.get("status") not in FINISHED_STATUSES or has_expired(it)]
    return [*unfinished[-_MAX_UNFINISHED:], *update.select_recent()]


def _derive_goals(update: Update, items: Sequence[ItemState]) -> Iterator[DerivedItem]:
    return map(describe_goal, track_goals(update.read_all(items)))


def _derive_amounts(update: Update, items: Sequence[ItemState]) -> Iterator[DerivedItem]:
    """Older amounts tell the currency or the unit of a bare number."""
    roots = {item.root for item in items}
    earlier = (item for item in update.stored if item.root not in roots and item.valid_from <= update.start)
    return map(describe_amount, track_amounts(update.read_all(items), update.reader.model, read_amounts(earlier)))


def _select_threads(update: Update) -> list[ItemState]:
    """Return the threads with a source in a conversation of the turns, or in one that these may return to."""
    if len(update.turns) >= len(update.stored):  # To read them all costs less than to search.
        return [*update.stored]
    related = [each for turn in update.turns for each in find_related(turn, update.reader)]
    conversations = {turn.conversation for turn in (*update.turns, *related)}
    streams = update.view.scope.columns.column("stream")
    return [
        item
        for item in update.stored
        if not conversations.isdisjoint(streams[[*update.memories.get(item.root, ())]].tolist())
    ]


def _derive_threads(update: Update, items: Sequence[ItemState]) -> Iterator[DerivedItem]:
    """Continue the threads as they were before the window. What had only one conversation then begins anew."""
    links = read_sentence_links(update.view, items)
    known = []
    for item in items:
        earlier = [link for link in links.get(item.root, ()) if link.memory in update.earlier]
        turns = {turn.sequence: turn for turn in update.reader.read_roots(link.memory for link in earlier)}
        sources = [Source(turns[link.memory], link.start, link.end) for link in earlier if link.memory in turns]
        if len({source.turn.conversation for source in sources}) > 1:
            known.append(TrackedThread(str(item.properties.get("title", "")), read_tags(item), sources))
    return map(describe_thread, extend_threads(known, update.turns, update.reader))


STATEMENTS = Tracker("statement", may_concern_statements, select_statements, derive_statements)
TRACKERS = (
    Tracker("task", may_concern_tasks, _select_work, derive_tasks),
    Tracker("goal", may_concern_goals, _select_work, _derive_goals),
    Tracker("amount", may_concern_amounts, Update.select_recent, _derive_amounts),
    Tracker("thread", may_concern_threads, _select_threads, _derive_threads),
    STATEMENTS,
)
