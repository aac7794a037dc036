"""Let what was derived from a forgotten or corrected item alone follow it, in the same record.

An item depends on the targets of its DERIVED_FROM relations, and an event or an answer on its stream. It is forgotten
when none of its sources supports it any more. Facts are derived from events, which can't be corrected; the memory that
quotes an event stands for it, so they also follow that memory, sentence by sentence. An item can't do without a
source whose relation is `essential`.

Entities stay: the name of a forgotten entity is never recognized again.
"""

from collections.abc import Iterator, Sequence, Set
from functools import partial

from engine.database.write.decide.decision import Decision, DecisionView, create_version, neighbours
from engine.database.write.decide.fact_validity import read_sources, reopen_facts, shorten_fact
from engine.database.write.decide.staged_view import StagedView
from engine.model.calls import is_call
from engine.model.claims import is_claim
from engine.model.commands import (
    Command,
    Link,
    NameEntity,
    NewItem,
    RememberFact,
    RetireItem,
    ReviseItem,
    SupersedeItem,
    replaces_by_key,
)
from engine.model.events import (
    FOLLOWED_SOURCE,
    REPLACED_BY_STATEMENT,
    Event,
    ItemRecorded,
    ItemRetired,
    RelationRetired,
)
from engine.model.key_scopes import item_scope
from engine.model.permissions import may_delete
from engine.model.pleas import is_erasure_proposal, read_target_ids
from engine.model.principal import Principal
from engine.model.state import ItemState, RelationState
from engine.model.tracked_items import read_sort
from engine.runtime.refusals import RefusedError
from engine.text.corrections import has_phrase, still_says
from memql.catalog.kinds import PINNED, POSSIBLY_OUTDATED_BY, WORK_KINDS
from memql.errors import Problem, Reason, Refusal, conflict

SUMMARY_METHOD = "model_summary"
_QUOTING_METHODS = ("extractive", SUMMARY_METHOD)
"""The methods of the server's insights, whose texts may repeat any of their sources."""
VERDICT_CATEGORY = "verdict"
"""The category of the proposals that record a language model's verdicts."""
WITHDRAWN_CODE = "SOURCE_WITHDRAWN"


def find_changed_source(command: Command, decision: Decision) -> int | None:
    """Return the root of the item whose dependents may have to follow a decided command."""
    if replaces_by_key(command):
        versions = (event for event in decision.events if isinstance(event, ItemRecorded) and event.version > 1)
        return next((version.root for version in versions), None)
    if not isinstance(command, RetireItem | ReviseItem | SupersedeItem) or not decision.events:
        return None
    if not isinstance(command, SupersedeItem) and command.keep_derived:
        return None
    event = decision.events[0]
    assert isinstance(event, ItemRecorded | ItemRetired), "these commands change their item first"
    return event.root


def follow_sources(
    view: DecisionView,
    events: Sequence[Event],
    sources: Sequence[int],
    principal: Principal,
    kept: Set[int] = frozenset(),
    *,
    withdraws: bool = False,
) -> list[Event]:
    """Return the changes of the items that depend on `sources`, which the events change. `view` is the state before
    them. What the events write themselves stays, and so do the roots in `kept` and what the principal may not
    change. With `withdraws`, the facts that the events retire were never true, so what they have ended continues."""
    cascade = _Cascade(view, events, principal, kept)
    for root in sources:
        cascade.follow(root, withdraws=withdraws)
    cascade.shorten_facts()
    cascade.reopen_facts()
    return cascade.after.events[len(events) :]


def check_sources(view: DecisionView, command: NewItem) -> None:
    """Refuse what consolidation has derived from a sentence that was forgotten or corrected while it worked on it."""
    for link in command.links:
        event = view.item(link.target.id) if link.kind == "DERIVED_FROM" and link.target.id else None
        if event is None or event.kind != "Event" or event.erased or isinstance(command, NameEntity):
            continue
        is_restated = isinstance(command, RememberFact) or link.properties.get("essential") is True
        if event.retired or (is_restated and not _is_told(view, event, _span(link))):
            raise RefusedError(
                conflict(WITHDRAWN_CODE, f"`{event.id}` was forgotten or corrected", "links", "leave it out")
            )


def _is_told(view: DecisionView, event: ItemState, span: tuple[int, int] | None) -> bool:
    """Return whether these characters of an event still count: neither it nor its memory was forgotten, and no
    correction of the memory has changed their sentences."""
    if event.retired:
        return False
    memory = find_memory(view, event)
    if memory is None:
        return True
    text, content = _text(view, memory), _text(view, event)
    return not memory.retired and (text == content or still_says(text, content, span))


class _Cascade:
    """Collects the changes of dependents in `after`."""

    def __init__(self, before: DecisionView, events: Sequence[Event], principal: Principal, kept: Set[int]) -> None:
        self._before, self._principal, self._kept = before, principal, kept
        self.after = StagedView(before, events)
        self._written = {event.root for event in events if isinstance(event, ItemRecorded)}
        self._forgotten: set[int] = set()
        self._forgotten_quotations: set[int] = set()
        """Memories of events. One supersedes a fact that a verdict has ended without a new one."""
        self._checked_facts: set[int] = set()
        """Facts that may have lost a source."""

    def follow(self, root: int, *, withdraws: bool) -> None:
        source = self.after.item_by_root(root)
        if root >= self._before.next_dense or source.kind == "Entity":
            return
        successors = self._find_new_successors(source)
        if successors or source.valid_to < self._before.item_by_root(root).valid_to:
            self._end_facts(source, _text(self.after, successors[0]) if successors else "")
        if successors and source.retired:  # It was replaced, not forgotten.
            return
        if source.retired and source.kind == "Fact" and withdraws:
            self._withdraw(source.root)
        if (source.retired or self._may_have_lost_statement(source)) and find_quoted_event(self.after, source):
            self._forgotten_quotations.add(source.root)
        pending = [source] if source.retired or self._is_reworded(source) else []
        if pending:
            self._end_doubts(source)
        while pending:
            for dependent in self._find_dependents(pending.pop()):
                self._forget(dependent)
                pending.append(self.after.item_by_root(dependent.root))

    def shorten_facts(self) -> None:
        """End the facts that have only events with an end left."""
        for fact in map(self.after.item_by_root, sorted(self._checked_facts - self._forgotten)):
            supports = partial(self._supports, item=fact)
            change = shorten_fact(self.after, fact, supports, self.after.next_dense, FOLLOWED_SOURCE)
            if isinstance(change, ItemRetired):
                self._forget(fact)
            elif change:
                self.after.add_events([change])

    def reopen_facts(self) -> None:
        facts = [root for root in self._forgotten if self.after.item_by_root(root).kind == "Fact"]
        removed = {*facts, *self._forgotten_quotations}
        ended = [old for root in removed for old in neighbours(self.after, "SUPERSEDES", root)]
        ended = [root for root in ended if self._may_follow(self.after.item_by_root(root))]
        self.after.add_events(list(reopen_facts(self.after, ended, removed, self.after.next_dense, FOLLOWED_SOURCE)))

    def _withdraw(self, root: int) -> None:
        """Let what a fact has ended continue, since it was never true. It may have ended one that was withdrawn
        before."""
        pending = [root]
        while pending:
            self._forgotten.add(root := pending.pop())
            earlier = map(self.after.item_by_root, neighbours(self.after, "SUPERSEDES", root))
            pending += (each.root for each in earlier if each.retired and each.root not in self._forgotten)

    def _forget(self, item: ItemState) -> None:
        self._forgotten.add(item.root)
        if find_quoted_event(self.after, item):
            self._forgotten_quotations.add(item.root)
        if len(self._forgotten) > (maximum := self.after.limits.dependent_items):
            message = f"more than {maximum:,} items would be forgotten with it (`limits.dependent_items`)"
            hint = "forget fewer items at once, such as some of the events of a stream, or raise the limit"
            raise RefusedError(Refusal(Reason.LIMIT, (Problem("LIMIT_EXCEEDED", message, "", hint),)))
        self.after.add_events([ItemRetired(item.id, item.root, item.dense, 0, FOLLOWED_SOURCE)])

    def _end_doubts(self, source: ItemState) -> None:
        """Retire the POSSIBLY_OUTDATED_BY links of a corrected fact, and those to a sentence that a memory has lost."""
        is_corrected_fact = source.kind == "Fact" and not source.retired
        end = source if is_corrected_fact else find_quoted_event(self.after, source)
        if end is None or self.after.catalog.is_declared(POSSIBLY_OUTDATED_BY):
            return
        for link in self.after.relations_at(end.root):
            if link.kind == POSSIBLY_OUTDATED_BY and (is_corrected_fact or not _is_told(self.after, end, _span(link))):
                self.after.add_events([RelationRetired(link.id, link.root, link.row, FOLLOWED_SOURCE)])

    def _end_facts(self, memory: ItemState, successor_text: str) -> None:
        """End the facts that only a memory tells when its validity ends, unless its successor tells them too."""
        event = find_quoted_event(self.after, memory)
        for fact in self._read_derived(event) if event else ():
            relations = read_sources(self.after, fact)
            if fact.kind != "Fact" or len(relations) > 1 or (fact.valid_to <= memory.valid_to and not memory.retired):
                continue
            assert event
            if still_says(successor_text, _text(self.after, event), _span(relations[0])):
                continue
            if memory.retired or memory.valid_to <= fact.valid_from:
                self._forget(fact)
            else:
                changes = {"valid_to": memory.valid_to, "reason": FOLLOWED_SOURCE}
                self.after.add_events([create_version(self.after, fact, self.after.vector(fact), **changes)])

    # What depends on an item

    def _find_dependents(self, source: ItemState) -> Iterator[ItemState]:
        """Yield the items that lose their last support with a forgotten or corrected one."""
        if source.kind == "Stream" and source.retired:
            yield from filter(self._may_follow, map(self.after.item_by_root, self.after.stream_items(source.root)))
        for item in self._read_derived(source):
            # Whoever mends the wording of a memory doesn't expect a task to disappear.
            if (source.retired or item.kind not in WORK_KINDS) and not self._is_supported(item, source):
                yield item
        if (event := find_quoted_event(self.after, source)) and not event.retired:
            for item in self._read_derived(event):
                if restates_event(item) and not self._is_supported(item, event):
                    yield item

    def _read_derived(self, source: ItemState) -> Iterator[ItemState]:
        roots = dict.fromkeys(neighbours(self.after, "DERIVED_FROM", source.root, "in"))
        return filter(self._may_follow, map(self.after.item_by_root, roots))

    def _may_follow(self, item: ItemState) -> bool:
        is_current = not (item.retired or item.erased or item.root in self._written or item.root in self._kept)
        return is_current and item.kind != "Entity" and may_delete(self._before.catalog, self._principal, item)

    def _is_supported(self, item: ItemState, changed_source: ItemState) -> bool:
        """Return whether any source still supports the item. One that quotes the changed source needs that one."""
        if self._awaits_decision(item, changed_source):
            return True
        if item.kind == "Fact":
            self._checked_facts.add(item.root)
        relations = read_sources(self.after, item)
        if is_claim(item):  # It may need several sentences of one event.
            return all(self._supports(relation, item) for relation in relations)
        is_essential = any(
            it.target == changed_source.root and it.properties.get("essential") is True for it in relations
        )
        if is_essential or is_quotation(item) or item.properties.get("external_key") == changed_source.id:
            relations = [relation for relation in relations if relation.target == changed_source.root]
        return any(self._supports(relation, item) for relation in relations)

    def _awaits_decision(self, item: ItemState, request: ItemState) -> bool:
        """Return whether an item is the proposal of a user's request to forget, which outlives that message. A guess
        ends with its target, or when the request is hidden, since it has then been understood."""
        targets = filter(None, map(self.after.item, read_target_ids(item)))
        if is_erasure_proposal(item.properties):
            return any(not each.erased for each in targets)
        return request.retired and any(
            not (each.retired or self.after.item_by_root(each.stream or each.root).retired) for each in targets
        )

    def _supports(self, relation: RelationState, item: ItemState) -> bool:
        source, span = self.after.item_by_root(relation.target), _span(relation)
        if source.retired:
            return False
        if source.kind != "Event":
            if not self._is_reworded(source):
                return True
            original, correction = _text(self.after, self._before.item_by_root(source.root)), _text(self.after, source)
        elif not restates_event(item) or _is_told(self.after, source, span):
            return True
        elif (memory := find_memory(self.after, source)) and not memory.retired:
            original, correction = _text(self.after, source), _text(self.after, memory)
        else:
            return False
        return still_says(correction, original, span) or _agrees_with_correction(item, original, correction, span)

    def _may_have_lost_statement(self, memory: ItemState) -> bool:
        """Return whether the record rewords a memory whose statement has replaced a fact."""
        links = self._before.relations_at(memory.root) if self._is_reworded(memory) else ()
        records = (self._before.record(it.born) for it in links if it.kind == "SUPERSEDES" and it.source == memory.root)
        versions = (event for record in records for event in record.item_events)
        return any(each.reason == REPLACED_BY_STATEMENT for each in versions)

    def _is_reworded(self, item: ItemState) -> bool:
        """Return whether the record changes the text of an item that existed before."""
        if item.root not in self._written or item.root >= self._before.next_dense:
            return False
        return _text(self.after, item) != _text(self.after, self._before.item_by_root(item.root))

    def _find_new_successors(self, item: ItemState) -> list[ItemState]:
        earlier = neighbours(self._before, "SUPERSEDES", item.root, "in")
        roots = neighbours(self.after, "SUPERSEDES", item.root, "in")
        return [self.after.item_by_root(root) for root in roots if root not in earlier]


def _agrees_with_correction(item: ItemState, original: str, correction: str, span: tuple[int, int] | None) -> bool:
    """Return whether a fact has the object of the corrected text: it was corrected in the same way before. Without a
    span, nothing else says which sentence it is about."""
    object_text = str(item.properties.get("object", "")) if item.kind == "Fact" else ""
    return has_phrase(correction, object_text) and not (span and has_phrase(original[slice(*span)], object_text))


def is_quotation(item: ItemState) -> bool:
    """Return whether the item is an insight of the server, which repeats the words of all its sources."""
    return item.kind == "Insight" and item.properties.get("method") in _QUOTING_METHODS


def restates_event(item: ItemState) -> bool:
    """Return whether the item restates a sentence of its event, as the event's memory does."""
    is_open_proposal = item.kind == "Proposal" and not item.properties.get("decision")
    is_verdict = item.kind == "Proposal" and item.properties.get("category") == VERDICT_CATEGORY
    is_derived = item.kind == "Fact" or is_claim(item) or is_call(item)
    return is_derived or is_open_proposal or is_verdict or is_quotation(item)


def find_memory(view: DecisionView, event: ItemState) -> ItemState | None:
    root = view.root_by_key(item_scope("Memory", event.owner), event.id)
    return view.item_by_root(root) if root else None


def find_quoted_event(view: DecisionView, memory: ItemState) -> ItemState | None:
    """Return the event that a memory of consolidation quotes: its id is the memory's external key."""
    key = memory.properties.get("external_key")
    event = view.item(key) if memory.kind == "Memory" and isinstance(key, str) else None
    return event if event and event.kind == "Event" and event.owner == memory.owner else None


def _text(view: DecisionView, item: ItemState) -> str:
    return view.catalog.text_of(item.kind, item.properties)


def _span(relation: RelationState | Link) -> tuple[int, int] | None:
    start, end = relation.properties.get("start"), relation.properties.get("end")
    return (start, end) if isinstance(start, int) and isinstance(end, int) else None


def unpin_derived(view: DecisionView, command: ReviseItem, decision: Decision, principal: Principal) -> Decision:
    """Complete a decision that unpins a memory with new versions of its owner's facts and statements from it: a line of
    a context has the ID of the memory."""
    memory = view.item(decision.ids[0]) if command.set.get(PINNED) is False else None
    if memory is None or memory.kind != "Memory":
        return decision
    staged = StagedView(view, decision.events)
    sources = filter(None, (memory, find_quoted_event(view, memory)))
    roots = {root for source in sources for root in neighbours(view, "DERIVED_FROM", source.root, "in")}
    for item in map(view.item_by_root, sorted(roots)):
        is_line = item.kind == "Fact" or read_sort(item) == "statement"
        is_current = not (item.retired or item.erased) and item.valid_to > view.recorded_at
        is_own = item.owner == memory.owner and principal.can_change(item.owner, item.domain)
        may_be_pinned = item.properties.get(PINNED) is not False and not view.catalog.is_redeclared(item.kind, PINNED)
        if is_line and is_current and is_own and may_be_pinned:
            changes = {"properties": {**item.properties, PINNED: False}, "reason": command.reason or ""}
            staged.add_events([create_version(staged, item, view.vector(item), **changes)])
    return Decision(tuple(staged.events), decision.ids)
