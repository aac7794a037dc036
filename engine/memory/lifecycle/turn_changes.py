"""What some messages have changed, each change with the command that takes it back.

The changes are read from the relations to the messages, since a record of consolidation may serve several of them. So
only what still holds is found: a change that was undone is gone.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import Literal, NamedTuple, get_args

import numpy as np

from engine.database.projections.columns.adjacency import Direction
from engine.database.read.lookup import find_last_items
from engine.database.read.read_view import ReadView
from engine.database.read.tracked_items import SentenceLink, read_sentence_links, read_tags, select_sources
from engine.memory.context.messages import find_terms
from engine.memory.lifecycle.forgetting.commands import find_proposals
from engine.memory.reads.overrides import find_overrides
from engine.memory.withholding.prompt_view import withhold_words
from engine.model.commands import UNDO_CHANGE_STATEMENT, Command, Curate, RetireItem, RetireRelation, ReviseItem, Undo
from engine.model.key_scopes import item_scope
from engine.model.pleas import read_erased_ids
from engine.model.state import ItemState
from engine.model.tracked_items import read_first_memory, read_sort
from engine.text.labels.labels import Act
from engine.text.sentences import find_sentences
from engine.text.speakers import is_from_person
from memql.catalog.kinds import FINISHED_STATUSES, PINNED, POSSIBLY_OUTDATED_BY
from memql.text.cleaning import clean_message
from memql.types.values import FOREVER

Action = Literal["added", "pinned", "changed", "ended", "finished", "forgotten"]

TEXT_CHARACTERS = 200
_TAGS = {"procedure": Act.INSTRUCTION, "decision": Act.DECISION, "preference": Act.TASTE}
"""The tags of the statements that say what facts of these categories do."""
_REASON = "a change by a message was undone"


@dataclass(frozen=True, slots=True)
class TurnChange:
    """What `event` did to `item`, which is the last known version."""

    action: Action
    event: ItemState
    item: ItemState
    text: str
    undo: Command

    @property
    def id(self) -> str:
        return f"{self.event.id}.{self.action}.{self.item.id}"


def list_changes(view: ReadView, event_ids: Sequence[str]) -> list[TurnChange]:
    """Return the changes of these events in the order of the events. Unknown ones, and those that the principal reads
    only by a grant, have none. The view must have the versions of all valid times."""
    changes: dict[tuple[Action, int], TurnChange] = {}
    for event in sorted(find_last_items(view, event_ids).values(), key=lambda item: item.root):
        view.check_deadline()
        if event.kind == "Event" and not view.is_granted(event):
            for change in _Message(view, event).find_changes():
                changes.setdefault((change.action, change.item.root), change)
    if pinned := {root for action, root in changes if action == "pinned"}:  # A withheld item is in no prompt.
        for root in pinned - {item.root for item in withhold_words(view).last_known_items(pinned)}:
            del changes["pinned", root]
    return sorted(changes.values(), key=lambda change: (change.event.root, get_args(Action).index(change.action)))


class _Ending(NamedTuple):
    fact: ItemState
    undo: RetireRelation


@dataclass(frozen=True, slots=True)
class _Message:
    view: ReadView
    event: ItemState

    def find_changes(self) -> Iterator[TurnChange]:
        facts = (each for each in self._read_related(self.event, "in", "DERIVED_FROM") if each.kind == "Fact")
        added, endings = [*filter(self._has_created, facts)], list[_Ending]()
        if (memory := self._find_memory(self.event.id)) and not memory.retired:
            related = self._read_related(memory, "in", "DERIVED_FROM", POSSIBLY_OUTDATED_BY)
            tracked = [item for item in related if read_sort(item) not in (None, "thread")]
            links = read_sentence_links(self.view, tracked)
            for item in tracked:
                if read_first_memory(item) == memory.id:
                    added.append(item)
                else:
                    yield from self._describe_tracked(item, memory, links.get(item.root, ()))
            endings = self._find_endings(memory)
        # What the memory as a whole has ended goes with the item that takes its place.
        replaced: defaultdict[str | None, list[_Ending]] = defaultdict(list)
        for ending in endings:
            replaced[_find_replacement(ending.fact, added)].append(ending)
        for item in added:
            yield from self._describe_addition(item, replaced[item.id])
        yield from (self._describe("ended", each.fact, each.undo) for each in replaced[None])
        yield from self._describe_forgetting()

    def _describe_addition(self, item: ItemState, replaced: Sequence[_Ending]) -> Iterator[TurnChange]:
        undo = RetireItem(id=item.id, reason=_REASON), *(each.undo for each in replaced)
        yield self._describe("added", item, *undo)
        yield from (self._describe("ended", each.fact, *undo) for each in (*self._find_endings(item), *replaced))
        is_pinned = item.properties.get(PINNED) is True and item.valid_to > self.view.now
        if is_pinned and PINNED not in find_overrides(self.view, item):
            yield self._describe("pinned", item, ReviseItem(id=item.id, set={PINNED: False}, reason=_REASON))

    def _find_endings(self, successor: ItemState) -> list[_Ending]:
        items = {item.root: item for item in self._read_related(successor, "out", "SUPERSEDES")}
        return [
            _Ending(old, RetireRelation(id=link.id, reason=_REASON))
            for link in self.view.relations(self.view.expand([successor.root], "out", ["SUPERSEDES"]).rows)
            if (old := items.get(link.target)) and old.kind == "Fact" and old.valid_to != FOREVER
        ]

    def _describe_tracked(
        self, item: ItemState, memory: ItemState, links: Sequence[SentenceLink]
    ) -> Iterator[TurnChange]:
        """Yield what a memory did to a tracked item that another message has added."""
        sources, is_statement = [link.memory for link in select_sources(links)], read_sort(item) == "statement"
        if memory.root in sources[1:] and not is_statement:
            yield from self._describe_revision(item, memory, sources[sources.index(memory.root) + 1 :])
        for link in links if is_statement and item.valid_to != FOREVER else ():
            if link.is_doubt and link.memory == memory.root:
                yield self._describe("ended", item, _plan_removal(memory, link.start))

    def _describe_revision(self, item: ItemState, memory: ItemState, later: Sequence[int]) -> Iterator[TurnChange]:
        """Yield what changed in the record that made a memory a source. `later` has the sources after that one: if a
        record has added several, the change counts for the last words of a person."""
        position = self._find_linking(item, memory.root)
        if any(
            is_from_person(it) and self._find_linking(item, it.root) == position
            for it in self.view.last_known_items(later)
        ):
            return
        history = self.view.history(item.id)
        states = [{**history[0].properties, "status": "open"}, *(version.properties for version in history)]
        for version, (old, new) in zip(history, pairwise(states), strict=True):
            names = (name for name in sorted({*old, *new}) if name != "status" or name in new)
            values = {it: old.get(it) for it in names if old.get(it) != new.get(it) == item.properties.get(it)}
            if values and version.born == position:
                is_finished = "status" in values and new["status"] in FINISHED_STATUSES
                undo = ReviseItem(id=item.id, set=values, reason=_REASON)
                yield self._describe("finished" if is_finished else "changed", item, undo)

    def _describe_forgetting(self) -> Iterator[TurnChange]:
        """Yield the memories that have lost a person's words by a request to forget. Its own counts if no other has."""
        for proposal in (each for each in find_proposals(self.view, self.event) if not each.retired):
            positions = [version.born for version in self.view.history(proposal.id)]
            memories = {
                id_: it for id_ in read_erased_ids(proposal) if (it := self._find_memory(id_)) and is_from_person(it)
            }
            for memory in [it for id_, it in memories.items() if id_ != self.event.id] or memories.values():
                old = next((_read_text(it) for it in self.view.history(memory.id) if it.died in positions), "")
                rest = "" if memory.retired else _read_text(memory)
                if lost := [old[start:end] for start, end in find_sentences(old) if old[start:end] not in rest]:
                    undo = Undo(position=positions[0], reason=_REASON)
                    yield TurnChange("forgotten", self.event, memory, _shorten(" ".join(lost)), undo)

    def _describe(self, action: Action, item: ItemState, *steps: Command) -> TurnChange:
        undo = Curate(statement=UNDO_CHANGE_STATEMENT, read_at=self.view.position, read=(item.id,), steps=steps)
        return TurnChange(action, self.event, item, _shorten(_read_text(item)), undo)

    def _has_created(self, fact: ItemState) -> bool:
        """Return whether the event told a fact first. Its other sources repeat it, or only explain its words."""
        links = self.view.relations(self.view.expand([fact.root], "out", ["DERIVED_FROM"]).rows)
        assertions = [link for link in links if "asserted_at" in link.properties] or links
        return assertions[0].target == self.event.root

    def _find_linking(self, item: ItemState, memory: int) -> int:
        """Return the position at which a memory first became a source. A correction of its text renews the link."""
        column, rows = self.view.adjacency.column, self.view.adjacency.rows_at(np.array([item.root]))
        rows = rows[
            (column("target")[rows] == memory) & (column("kind")[rows] == self.view.scope.columns.codes["DERIVED_FROM"])
        ]
        return int(column("born")[rows].min(initial=self.view.position))

    def _read_related(self, item: ItemState, direction: Direction, *kinds: str) -> list[ItemState]:
        ends = self.view.last_known_items(np.unique(self.view.expand([item.root], direction, kinds).ends))
        return [end for end in ends if end.owner == item.owner and not (end.retired or end.erased)]

    def _find_memory(self, event_id: str) -> ItemState | None:
        root = self.view.index.root_by_key(item_scope("Memory", self.event.owner), event_id)
        return next(iter(self.view.last_known_items([root] if root < self.view.scope.count else [])), None)


def _find_replacement(old: ItemState, added: Sequence[ItemState]) -> str | None:
    """Return the ID of the new fact or statement of an ended fact's category that shares most words with it."""
    category, terms = str(old.properties.get("category")), find_terms(_read_text(old))
    alike = [it for it in added if it.properties.get("category") == category or _TAGS.get(category) in read_tags(it)]
    return max(alike, key=lambda item: len(terms & find_terms(_read_text(item)))).id if alike else None


def _plan_removal(memory: ItemState, character: int) -> RetireItem:
    """Return the command that takes the sentence with this character out of a memory."""
    text = _read_text(memory)
    sentence = next((text[start:end] for start, end in find_sentences(text) if character < end), text)
    return RetireItem(id=memory.id, if_version=memory.version, sentence=sentence)


def _read_text(item: ItemState) -> str:
    return str(item.properties.get("text") or item.properties.get("title") or "")


def _shorten(text: str) -> str:
    text = " ".join(clean_message(text).text.split())
    return text if len(text) <= TEXT_CHARACTERS else f"{text[: TEXT_CHARACTERS - 1]}…"
