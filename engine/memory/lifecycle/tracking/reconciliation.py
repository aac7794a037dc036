"""Plan the writes that make stored tracked items equal to the derived ones. What a person has set stays, property by
property, and what a person has forgotten doesn't return."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence, Set
from dataclasses import dataclass

from engine.database.read.read_view import ReadView
from engine.database.read.tracked_items import SentenceLink, read_sentence_links
from engine.memory.lifecycle.insights.groups import GroupKey
from engine.memory.lifecycle.insights.reconciliation import SUCCESSOR_MARK, find_free_key
from engine.memory.lifecycle.tracking.derived_item import DerivedItem, read_origin
from engine.memory.lifecycle.tracking.predecessors import (
    Predecessor,
    find_erased_siblings,
    find_expired_report,
    find_predecessors,
    inherit_values,
    read_earlier_items,
)
from engine.memory.reads.overrides import find_overrides, has_overridden_end, is_forgotten
from engine.memory.tracking.turns import Source
from engine.model.commands import (
    NO_END,
    AddTask,
    Command,
    Curate,
    DeriveInsight,
    Link,
    NewItem,
    Relate,
    RetireItem,
    RetireRelation,
    ReviseItem,
    SetGoal,
)
from engine.model.key_scopes import item_scope
from engine.model.state import ItemState
from engine.model.tracked_items import METHOD
from engine.text.corrections import has_similar_phrase
from memql.catalog.kinds import FINISHED_STATUSES, POSSIBLY_OUTDATED_BY
from memql.types.values import FOREVER, instant

STATEMENT = "updateTrackedItems"
"""The command that the audit log shows."""
_COMMANDS: Mapping[str, type[NewItem]] = {
    "task": AddTask, "goal": SetGoal, "amount": DeriveInsight, "thread": DeriveInsight, "statement": DeriveInsight,
}  # fmt: skip
_VERSION_MARK = "@"
_MAX_SOURCES, _MAX_DOUBTS = 200, 3
"""Links of one item. Beyond them, it has its first source and the newest ones."""


@dataclass(frozen=True, slots=True)
class Reconciler:
    """Plans the changes of one speaker's items in a group. `speaker` is empty for the owner."""

    view: ReadView
    key: GroupKey
    speaker: str

    def plan_changes(self, derived: Sequence[DerivedItem], stored: Sequence[ItemState]) -> Iterator[Command]:
        """Yield the commands after which the `stored` items are the `derived` ones."""
        # An undo can bring an item back beside its successor. The one that was written last stays.
        by_key = {_read_key(item): item for item in sorted(stored, key=lambda item: item.dense)}
        predecessors = self._find_predecessors(derived, by_key.keys())
        claimed = {each.item.root for each in predecessors.values()}
        matches = {key: item for key, item in by_key.items() if item.root not in claimed}
        matches |= {key: each.item for key, each in predecessors.items()}
        links, remaining = read_sentence_links(self.view, stored), {item.root: item for item in stored}
        for item in derived:
            if (match := matches.get(item.key)) is None or match.retired:
                yield from self._plan_creation(item, predecessors.get(item.key))
            elif remaining.pop(match.root, None):
                yield from self._plan_revision(match, item, links.get(match.root, ()))
        for old in remaining.values():
            if not find_overrides(self.view, old):
                yield RetireItem(id=old.id, if_version=old.version, reason="it no longer follows from the messages")

    def _find_predecessors(self, derived: Sequence[DerivedItem], stored_keys: Set[str]) -> dict[str, Predecessor]:
        """Return the predecessors of the items that have no stored key, or whose memory was corrected."""
        by_memory: defaultdict[int, list[DerivedItem]] = defaultdict(list)
        for item in derived:
            by_memory[item.sources[0].turn.sequence].append(item)
        predecessors: dict[str, Predecessor] = {}
        for memory, items in by_memory.items():
            unknown = {item.key for item in items if item.key not in stored_keys or self._find_correction(memory)}
            if unknown:
                predecessors |= {key: old for key, old in find_predecessors(self.view, items).items() if key in unknown}
        return predecessors

    def _find_correction(self, memory: int) -> int | None:
        """Return the version of a memory whose text is no longer its first."""
        if self.view.scope.columns.column("died")[memory] > self.view.position:
            return None
        (first,), (last,) = self.view.items([memory]), self.view.last_known_items([memory])
        return last.version if last.properties.get("text") != first.properties.get("text") else None

    def _was_removed(self, item: DerivedItem, old: Predecessor | None) -> bool:
        """Return whether a person has forgotten or erased the item, also before its message was edited."""
        if old and is_forgotten(self.view, old.item):
            return True
        memory, phrases = item.sources[0].turn.sequence, (item.words, str(item.properties["title"] or ""))
        if not (erasures := find_erased_siblings(self.view, item, _COMMANDS[item.sort].kind_name)):
            return False
        # It isn't the erased item if its predecessor existed beside that, or if it follows a later occurrence.
        earlier = (it.item for it in read_earlier_items(self.view, item) if it.matches(item))
        previous = self.view.items(it.root for it in earlier if read_origin(it).occurrence == item.occurrence - 1)
        known_at = old.item.died if old else min((each.born for each in previous), default=0)
        roots = [root for root, position in erasures.items() if known_at <= position]
        texts = (str(each.properties.get("text")) for each in self.view.last_known_items(roots))
        return memory in roots or any(has_similar_phrase(text, phrase) for text in texts for phrase in phrases)

    def _plan_creation(self, item: DerivedItem, old: Predecessor | None) -> Iterator[Command]:
        if self._was_removed(item, old):
            return
        # In a corrected memory, another item may have begun at the same character before.
        command, version = _COMMANDS[item.sort], self._find_correction(item.sources[0].turn.sequence)
        key = f"{item.key}{_VERSION_MARK}{version}" if version else item.key
        if external_key := find_free_key(self.view, item_scope(command.kind_name, self.key.owner), key):
            values = {**item.properties, "method": METHOD, "speaker": self.speaker or None}
            values = {
                name: it for name, it in values.items() if not self.view.catalog.is_redeclared(command.kind_name, name)
            }
            values |= inherit_values(self.view, old, item) if old else {}
            fields = {name: values.pop(name) for name in command.model_fields.keys() & values.keys()}
            step = command.model_validate(
                {
                    **fields, "owner": self.key.owner, "domain": self.key.domain, "external_key": external_key,
                    "valid_from": item.sources[0].turn.time, "links": tuple(self._create_links(item).values()),
                    "valid_to": None if item.valid_to in (None, FOREVER) else instant(item.valid_to or 0),
                    "properties": {name: value for name, value in values.items() if value is not None},
                },
                strict=False,
            )  # fmt: skip
            yield self._combine(item, [step])

    def _plan_revision(self, old: ItemState, item: DerivedItem, links: Sequence[SentenceLink]) -> Iterator[Command]:
        changes = {
            name: value
            for name, value in item.properties.items()
            if old.properties.get(name) != value and not self.view.catalog.is_redeclared(old.kind, name)
        }
        for name in find_overrides(self.view, old) if changes else ():
            changes.pop(name, None)
        steps, version = list(self._plan_links(old, item, links)), old.version
        if steps and find_expired_report(self.view, old):
            return
        if steps and "summary" in old.properties and "summary" not in find_overrides(self.view, old):
            changes["summary"] = None
        if old.properties.get("status") in FINISHED_STATUSES and changes.get("status") in FINISHED_STATUSES:
            # What is done can't be abandoned in one step, nor the reverse.
            yield ReviseItem(id=old.id, set={"status": "open"}, if_version=version)
            version += 1
        end = None
        if item.valid_to is not None and item.valid_to != old.valid_to and not has_overridden_end(self.view, old):
            end = NO_END if item.valid_to == FOREVER else instant(item.valid_to)
        if changes or end:
            steps.append(ReviseItem(id=old.id, set=changes, valid_to=end, if_version=version))
        if steps:
            yield self._combine(item, steps)

    def _plan_links(self, old: ItemState, item: DerivedItem, links: Sequence[SentenceLink]) -> Iterator[Command]:
        missing = self._create_links(item)
        for link in links:
            if missing.pop((link.relation.kind, link.memory, link.start, link.end), None) is None:
                yield RetireRelation(id=link.relation.id)
        for new in missing.values():
            yield Relate(
                source=old.id, kind=new.kind, target=new.target, valid_from=new.valid_from, properties=new.properties
            )

    def _create_links(self, item: DerivedItem) -> dict[tuple[str, int, int, int], Link]:
        """Return a link for each kind and message, which spans all of its cited words."""
        sources = [item.sources[0], *item.sources[1:][1 - _MAX_SOURCES :]]
        doubts = () if self.view.catalog.is_declared(POSSIBLY_OUTDATED_BY) else item.doubts[-_MAX_DOUBTS:]
        spans: dict[tuple[str, str], Source] = {}
        for kind, cited in (("DERIVED_FROM", sources), (POSSIBLY_OUTDATED_BY, doubts)):
            for source in cited:
                known = spans.get((kind, source.turn.id), source)
                span = min(known.start, source.start), max(known.end, source.end)
                spans[kind, source.turn.id] = Source(source.turn, *span)
        links = {}
        for number, ((kind, _), source) in enumerate(spans.items()):
            # Without its first words there is no item. Without later ones it only changes back.
            properties = {"start": source.start, "end": source.end} | ({} if number else {"essential": True})
            link = Link(kind=kind, target=source.turn.id, valid_from=source.turn.time, properties=properties)
            links[kind, source.turn.sequence, source.start, source.end] = link
        return links

    def _combine(self, item: DerivedItem, steps: Sequence[Command]) -> Curate:
        """Return one command, which is refused if a source has changed since it was read."""
        read = tuple(dict.fromkeys(source.turn.id for source in (*item.sources, *item.doubts)))
        return Curate(statement=STATEMENT, read_at=self.view.position, read=read, steps=tuple(steps))


def _read_key(item: ItemState) -> str:
    return str(item.properties.get("external_key")).partition(SUCCESSOR_MARK)[0].partition(_VERSION_MARK)[0]
