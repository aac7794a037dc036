"""Decide a command that erases: convert the plan to the events of one record."""

from collections import defaultdict
from collections.abc import Iterator, Sequence, Set

import numpy as np

from engine.database.write.decide.decision import Decision, DecisionView, create_version
from engine.database.write.decide.dependents import follow_sources
from engine.database.write.decide.fact_validity import reopen_facts, shorten_fact
from engine.database.write.decide.items import check_reason
from engine.database.write.decide.sentence_removals import remove_statements
from engine.database.write.erasure.plan import ErasurePlan, ReducedItem
from engine.database.write.erasure.planner import plan_erasure
from engine.database.write.erasure.selection import select_items
from engine.database.write.erasure.stored_items import StoredItems
from engine.model.commands import CommandRequest, EraseItem
from engine.model.documents import read_document_details
from engine.model.events import (
    Event,
    ItemErased,
    ItemRecorded,
    ItemRetired,
    RelationRecorded,
    RelationRetired,
    RelationsErased,
    StateFolded,
    ValuePlace,
    VersionsErased,
)
from engine.model.principal import RETENTION_ID, Principal
from engine.model.retained_items import Retention
from engine.model.state import ItemState
from engine.model.tombstones import (
    CONTENT_STATE,
    EARLIER_LIFE_STATE,
    ECHO_STATE,
    FICTIONAL_STATE,
    IDENTITY_STATE,
    KEPT_OUT_STATE,
    LEFT_STATE,
    STREAM_STATE,
    WITHHELD_STATE,
    digest_id,
    digest_stream,
    leaves_tombstone,
    take_fingerprint,
)
from engine.runtime.refusals import RefusedError
from memql.catalog.kinds import FICTION, STREAM_KINDS
from memql.errors import Problem, Reason, Refusal, conflict, forbidden


def decide_erasure(view: DecisionView, data: StoredItems, command: EraseItem, request: CommandRequest) -> Decision:
    """Decide a command on the committed data. That the items existed remains known, so that provenance can show the
    erasure. Without events, there was nothing left to erase. Raise `RefusedError` if it is refused."""
    principal = request.principal
    check_reason(view, command.reason)
    echoes = {root: Retention("source", origin) for root, origin in request.echoes.items()}
    plan = plan_erasure(data, command, principal, view.limits.erased_items, echoes)
    events = list(create_events(view, data, plan, command.reason or ""))
    removed, memories, kept = remove_statements(view, events, request.removals, principal)
    events += removed
    events += follow_sources(view, events, memories, principal, kept) if memories else ()
    if principal.id == RETENTION_ID:
        _check_ended(data, command, view.recorded_at)
    if not plan.erased:
        _check_selection(data, command, principal, plan)

    events += _create_tombstones(data, command, plan, request)
    retained = {each.item.root: Retention(each.cause, each.origin) for each in plan.retained}
    return Decision(tuple(events), plan.list_ids(principal), retained=retained)


def _check_ended(data: StoredItems, command: EraseItem, now: int) -> None:
    """Refuse the erasure of a retention rule if an item has come back since the rule found it."""
    for item in filter(None, map(data.index.item, command.ids)):
        if not (item.retired or item.erased or (item.kind in STREAM_KINDS and item.valid_to <= now)):
            message = f"`{item.id}` was just brought back"
            raise RefusedError(conflict("NOT_FORGOTTEN", message, "ids", "apply the rule again"))


def _check_selection(data: StoredItems, command: EraseItem, principal: Principal, plan: ErasurePlan) -> None:
    """Refuse an erasure by author or owner that has erased nothing, now or before: success would say that their data is
    gone, although the name may be mistyped or the data out of reach."""
    place, name = ("author", command.author) if command.author else ("owner", command.owner)
    selection = select_items(data, command, principal)
    if not name or len(selection.roots) or len(selection.erased_before):
        return
    if len(selection.not_permitted):
        if command.owner and data.catalog.types.has_rules:  # The result names the protected nodes that remain.
            return
        message = f"you may erase none of the {len(selection.not_permitted):,} items of the {place} `{name[:80]}`"
        raise RefusedError(forbidden("NOT_YOURS", message, place, "ask a curator or an administrator to erase them"))
    if plan.retained:  # The name is right, and the result names the shared nodes that tell of them.
        return
    message = f"nothing was erased: no item that you can see has the {place} `{name[:80]}`"
    hint = "check the spelling and the tenant; if they were erased before, nothing is left to do"
    raise RefusedError(Refusal(Reason.NOT_FOUND, (Problem("NOTHING_SELECTED", message, place, hint),)))


def create_events(view: DecisionView, data: StoredItems, plan: ErasurePlan, reason: str) -> Iterator[Event]:
    """Yield the events that carry out a plan."""
    # Once its key is erased, only this relation lets a repeated request name what is left of an item.
    for row, (earlier, later) in enumerate(plan.unreached_lives.items(), view.next_row):
        yield RelationRecorded(
            view.generate_id("rel"), row, row, 1, 0, "SUPERSEDES", later, earlier, 1.0, view.recorded_at
        )
    for item in (erased_item.item for erased_item in plan.erased):
        if not item.retired:
            yield ItemRetired(item.id, item.root, item.dense, 0, reason)
        yield ItemErased(item.id, item.root, view.content_positions(item.root))
    next_dense = view.next_dense
    for reduced in plan.reduced:
        if reduced.needs_new_version:
            yield _create_version(view, reduced, next_dense, reason)
            next_dense += 1
        yield from _erase_versions(view, data, reduced)
    erased_roots = {erased_item.item.root for erased_item in plan.erased}
    sources, targets = data.current_relations(erased_roots, "SUPERSEDES")
    ended_roots = targets[np.isin(sources, list(erased_roots))].tolist()
    reopened = list(reopen_facts(view, ended_roots, erased_roots, next_dense, reason))
    yield from reopened
    changed_roots = erased_roots | {version.root for version in reopened}
    yield from _shorten_facts(view, data, erased_roots, changed_roots, next_dense + len(reopened), reason)
    for first_version in data.index.relations(plan.written_relations).values():
        relation = data.index.relation(first_version.id)
        if relation and not relation.retired:
            yield RelationRetired(relation.id, relation.root, relation.row, reason)
    roots = np.union1d(plan.relations, np.array(list(plan.written_relations), np.int64))
    if len(roots):
        yield RelationsErased(tuple(roots.tolist()), data.relation_positions(roots))


def _erase_versions(view: DecisionView, data: StoredItems, reduced: ReducedItem) -> Iterator[VersionsErased]:
    """Yield one event for the versions that lose everything, and one for each group that loses the same places."""
    item = reduced.item
    groups: defaultdict[tuple[ValuePlace, ...], list[int]] = defaultdict(list)
    for dense in sorted([*reduced.versions, *reduced.places]):
        groups[reduced.places.get(dense, ())].append(dense)

    # Later records may have added its vectors.
    other_positions = view.content_positions(item.root) if item.kind != "Entity" else ()
    for places, versions in groups.items():
        positions = {*map(data.position_of, versions), *other_positions}
        yield VersionsErased(item.id, item.root, tuple(versions), tuple(sorted(positions)), places)


def _shorten_facts(
    view: DecisionView, data: StoredItems, erased: Set[int], changed: Set[int], next_dense: int, reason: str
) -> Iterator[Event]:
    """Yield the changes of the facts that have only events with an end left, except of those in `changed`."""
    sources, targets = data.current_relations(erased, "DERIVED_FROM")
    derived = np.unique(sources[np.isin(targets, list(erased))])
    for root in sorted(set(derived[data.are_of_kind(derived, "Fact")].tolist()) - changed):
        fact = view.item_by_root(root)
        if not fact.retired and (
            change := shorten_fact(view, fact, lambda relation: relation.target not in erased, next_dense, reason)
        ):
            yield change
            next_dense += isinstance(change, ItemRecorded)


def _create_version(view: DecisionView, reduced: ReducedItem, dense: int, reason: str) -> ItemRecorded:
    """Return the version of an item without what it loses."""
    old = reduced.item
    has_same_text = view.catalog.text_of(old.kind, reduced.properties) == view.catalog.text_of(old.kind, old.properties)
    vector = view.vector(old) if has_same_text else None
    return create_version(
        view, old, vector, dense=dense, labels=reduced.labels, properties=reduced.properties, reason=reason
    )


# Tombstones: see engine/model/tombstones.py


def _create_tombstones(
    data: StoredItems, command: EraseItem, plan: ErasurePlan, request: CommandRequest
) -> Sequence[StateFolded]:
    """Return the event that records the tombstones, if there are any. An owner who is erased begins anew."""
    values: defaultdict[str, dict[int, float]] = defaultdict(dict)
    for name in (STREAM_STATE, KEPT_OUT_STATE, FICTIONAL_STATE) if command.owner else ():
        streams = data.items(root for root, value in data.columns.state.get(name, {}).items() if value)
        for root in (root for root, stream in streams.items() if stream.owner == command.owner):
            values[name][root] = 0.0
    for name, root, value in () if command.owner else _record_marks(data, plan):
        values[name][root] = value
    for root in request.withheld if plan.erased else ():
        values[WITHHELD_STATE][root] = 1.0
    repeated_items = data.items(set(request.echoes.values()))
    for root, origin in request.echoes.items() if plan.erased else ():
        values[ECHO_STATE][root] = digest_id(repeated_items[origin])
    for root in plan.marked if plan.erased else ():
        values[LEFT_STATE][root] = 1.0
    for root, later in _find_successors(data, plan).items():
        values[EARLIER_LIFE_STATE][root] = digest_id(later)
    if not (command.owner or command.allow_resending):
        erased = {each.item.root: each.item for each in plan.erased}
        events = [item for item in erased.values() if item.kind == "Event"]
        streams = data.items({event.stream for event in events})
        for stream, event in ((streams[each.stream], each) for each in events if leaves_tombstone(each)):
            # A long conversation takes several records, of which the first has erased its key.
            digest = data.columns.state.get(STREAM_STATE, {}).get(stream.root) or digest_stream(stream)
            fingerprint = take_fingerprint(digest, event.properties)
            values[IDENTITY_STATE][event.root], values[CONTENT_STATE][event.root] = fingerprint
        for stream in (item for item in erased.values() if item.kind == "Stream"):
            if not (stream.retired or read_document_details(stream)):  # A cleared one could be sent again before.
                values[STREAM_STATE][stream.root] = digest_stream(stream)
    return [StateFolded({name: tuple(pairs.items()) for name, pairs in values.items()}, {})] if values else []


def _find_successors(data: StoredItems, plan: ErasurePlan) -> dict[int, ItemState]:
    """Return the earlier lives that the plan erases, each with the item that the command has named."""
    origins = {each.item.root: each.origin for each in plan.erased if each.cause == "selected" and each.origin}
    named_items = data.items(set(origins.values()))
    return {root: named_items[origin] for root, origin in origins.items()}


def _record_marks(data: StoredItems, plan: ErasurePlan) -> Iterator[tuple[str, int, float]]:
    """Yield the state values for the marks of the erased streams. Of those with one key, only the last counts."""
    streams = sorted((each.item for each in plan.erased if each.item.kind == "Stream"), key=lambda item: item.root)
    latest = {digest_stream(stream): stream for stream in streams}
    for name, mark, value in ((KEPT_OUT_STATE, "consolidate", False), (FICTIONAL_STATE, FICTION, True)):
        yield from ((name, root, 0.0) for root, digest in data.columns.state.get(name, {}).items() if digest in latest)
        yield from ((name, it.root, digest) for digest, it in latest.items() if it.properties.get(mark) is value)
