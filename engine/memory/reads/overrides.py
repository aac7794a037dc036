"""What people have decided about derived items: pinned, corrected, finished, forgotten or erased them.

Every derivation asks this module, so that all agree on what must stay. The answers follow from the journal: who wrote
or ended a version, and why. "A person" is anybody but the server, so a program or a retention rule too. A message that
is kept out of memory needs no check here, since nothing is derived from an event without a memory.
"""

from collections.abc import Collection, Mapping, Sequence
from itertools import pairwise

import numpy as np

from engine.database.journal.provenance import VersionChange, read_creations, read_endings
from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.read.edited_messages import find_replaced_events
from engine.database.read.hidden_sentences import find_hidden_sentences, read_memory_versions
from engine.database.read.read_view import ReadView
from engine.memory.reads.profile_items import read_pin
from engine.model.commands import IGNORED_REASON, MODEL_READING_REASON, REREAD_REASON, EraseItem, Undo
from engine.model.events import FOLLOWED_SOURCE
from engine.model.principal import CONSOLIDATION_ID
from engine.model.state import ItemState, RelationState
from engine.text.corrections import has_similar_phrase, join_words
from engine.text.fact_extractor import ExtractedFact
from engine.text.label_matching import overlaps
from engine.text.passages import Span
from memql.catalog.kinds import PINNED
from memql.types.values import Value

INHERITED = "memql_inherited"
"""The key of the metadata that names the properties which a tracked item has from its predecessor. Consolidation writes
them with the first version, so the history doesn't tell them from derived ones."""
_WITHDRAWALS = IGNORED_REASON, MODEL_READING_REASON, REREAD_REASON


# Pinned, corrected and finished


def find_overrides(view: ReadView, item: ItemState) -> set[str]:
    """Return the properties that a person has set, in this item or its predecessor. No derivation changes them. A value
    that is set back to the derived one follows the messages again, but a pin stays a choice."""
    versions = view.history(item.id) if item.version > 1 else [item]
    creations = read_creations(view.index.db, versions[1:]) if item.version > 1 else {}
    derived, chosen = dict(versions[0].properties), set[str]()
    for before, after in pairwise(versions):
        names, change = _compare(before.properties, after.properties), creations[after.dense]
        if change.actor == CONSOLIDATION_ID:
            derived |= {name: after.properties.get(name) for name in names}
        elif PINNED in names:
            chosen = set() if change.command == Undo.__name__ else after.properties.keys() & {PINNED}
    metadata = versions[0].properties.get("metadata")
    inherited = metadata.get(INHERITED) if isinstance(metadata, dict) else None
    return _compare(derived, item.properties).union(chosen, map(str, inherited) if isinstance(inherited, list) else ())


def has_overridden_end(view: ReadView, item: ItemState) -> bool:
    """Return whether a person was the last to set or remove the end of an item's validity."""
    changes = [after for before, after in pairwise(view.history(item.id)) if before.valid_to != after.valid_to]
    return not all(map(_is_automatic, read_creations(view.index.db, changes[-1:]).values()))


def is_derived(view: ReadView, item: ItemState) -> bool:
    """Return whether consolidation has created an item."""
    return read_creations(view.index.db, view.items([item.root]))[item.root].actor == CONSOLIDATION_ID


def is_untouched(view: ReadView, item: ItemState) -> bool:
    """Return whether no person has written a current item, given it a source, or derived anything from it."""
    if item.retired or item.erased:
        return False
    links = view.relations(view.expand([item.root], "any", ["DERIVED_FROM"]).rows)
    changes = (read_creations(view.index.db, states).values() for states in (view.history(item.id), links))
    return all(_is_automatic(change) for own in changes for change in own)


def is_unpinned(view: ReadView, event: ItemState, span: Span) -> bool:
    """Return whether a person has unpinned the memory of an event, or what was derived from these characters."""
    roots = [each.root for each in (event, *read_memory_versions(view, event)[:1])]
    links = view.relations(view.expand(roots, "in", ["DERIVED_FROM"]).rows)
    citing = (it.source for it in links if overlaps(it.properties.get("start"), it.properties.get("end"), [span]))
    return any(read_pin(view, each) is False for each in view.last_known_items(citing))


def _compare(one: Mapping[str, Value], other: Mapping[str, Value]) -> set[str]:
    return {name for name in one.keys() | other.keys() if one.get(name) != other.get(name)}


def _is_automatic(change: VersionChange) -> bool:
    """Return whether a version only follows from another change, as when an erased move lets a home continue."""
    return change.actor == CONSOLIDATION_ID or change.reason == FOLLOWED_SOURCE or change.command == EraseItem.__name__


# Forgotten


def is_forgotten(view: ReadView, item: ItemState) -> bool:
    """Return whether a person has ended an item itself. One that only followed its source may be derived again."""
    ending = read_endings(view.index.db, [item]).get(item.dense)
    return ending is not None and ending.actor != CONSOLIDATION_ID and ending.reason != FOLLOWED_SOURCE


def list_forgotten_facts(view: ReadView, events: Sequence[int]) -> list[ItemState]:
    return [fact for fact in _list_facts(view, events) if is_forgotten(view, fact)]


def _list_facts(view: ReadView, events: Sequence[int]) -> list[ItemState]:
    items = view.last_known_items(_find_derivations(view, np.array(events, np.int64))[0])
    return [item for item in items if item.kind == "Fact"]


def tell_recorded_facts(view: ReadView, roots: Numbers) -> Mask:
    """Return which of the roots are facts, also retired ones. One that consolidation has withdrawn counts as never
    derived, so that it can return."""
    columns = view.scope.columns
    is_fact: Mask = columns.column("kind")[roots] == columns.codes.get("Fact", -1)
    facts = view.last_known_items(np.unique(roots[is_fact & (columns.column("died")[roots] <= view.position)]))
    if retired := [fact for fact in facts if fact.retired]:
        endings = read_endings(view.index.db, retired)
        is_fact &= ~np.isin(roots, [fact.root for fact in retired if endings[fact.dense].reason in _WITHDRAWALS])
    return is_fact


def has_recorded_link(view: ReadView, links: Sequence[RelationState]) -> bool:
    """Return whether one of these relations is current or was removed for good, and so must not be written again."""
    endings = read_endings(view.index.db, links) if links else {}
    return any(not link.retired or endings[link.row].reason != IGNORED_REASON for link in links)


# Erased


def find_erasures(view: ReadView, sources: Collection[int], kind: str) -> dict[int, int]:
    """Return the sources of which somebody has erased an item of a kind, each with the position at which the last such
    item was created. Its words are gone, so such a source may give again only what existed beside it."""
    columns = view.scope.columns
    if not columns.erased_dense_ids:
        return {}
    is_erased, born = columns.column("erased"), columns.column("born")
    items, _ = _find_derivations(view, np.fromiter(sources, np.int64))
    items = items[is_erased[items] & (columns.column("kind")[items] == columns.codes.get(kind, -1))]
    items = items if kind == "Fact" else items[columns.column("stream")[items] > 0]  # The others aren't tracked.
    items = items[is_erased[columns.newest_versions(items, view.position)]]
    derived, origins = _find_derivations(view, items)
    erased_with_source = derived[is_erased[origins]]
    erased_alone = np.setdiff1d(items, erased_with_source)
    chosen = np.isin(derived, erased_alone)
    pairs = zip(origins[chosen].tolist(), born[derived[chosen]].tolist(), strict=True)
    return {source: position for source, position in sorted(pairs) if source in sources}


def drop_removed_facts(view: ReadView, event: ItemState, facts: Sequence[ExtractedFact]) -> Sequence[ExtractedFact]:
    """Return an event's facts without those that a person has forgotten or may have erased, also before an edit."""
    roots = [event.root, *find_replaced_events(view, event.root)]
    if len(roots) > 1 and (forgotten := list_forgotten_facts(view, roots[1:])):
        facts = [fact for fact in facts if not _is_among(view, fact, forgotten)]
    for root, position in find_erasures(view, roots, "Fact").items():
        spared = [each for each in _list_facts(view, [root]) if each.died > position]
        content, words = str(event.properties.get("content")), _read_erased_words(view, view.items([root])[0])
        facts = [
            fact
            for fact in facts
            if _is_among(view, fact, spared) or not has_similar_phrase(words, content[fact.start : fact.end])
        ]
    return facts


def _read_erased_words(view: ReadView, event: ItemState) -> str:
    """Return the words of an event that may have told an erased fact: all, unless its sentence went with it."""
    if still_tells_erased_fact(view, event):
        return str(event.properties.get("content"))
    return " ".join(find_hidden_sentences(event, read_memory_versions(view, event)))


def still_tells_erased_fact(view: ReadView, event: ItemState) -> bool:
    """Return whether the memory of an event has kept the sentence of an erased fact, as that of a document does."""
    memories = [each.dense for each in read_memory_versions(view, event) if each.born <= view.position]
    return bool(tell_erased_facts(view, np.array(memories[-1:] or [event.dense])).all())


def _is_among(view: ReadView, fact: ExtractedFact, items: Sequence[ItemState]) -> bool:
    return any(
        (each.get("predicate"), bool(each.get("negated"))) == (fact.predicate, fact.negated)
        and join_words(str(each.get("object"))) == join_words(fact.object)
        for each in (first.properties for first in view.items(item.root for item in items))
    )


def tell_erased_facts(view: ReadView, dense_ids: Numbers) -> Mask:
    """Return which of these versions may still tell an erased fact: its events, and what is derived from these without
    being a fact. A memory that has lost the sentence doesn't. An erasure counts at every position, and whoever could
    see the fact."""
    columns, result = view.scope.columns, np.zeros(len(dense_ids), np.bool_)
    if not columns.erased_dense_ids:
        return result
    kinds, born, roots = columns.column("kind"), columns.column("born"), columns.column("root")[dense_ids]
    fact_code, event_code = (columns.codes.get(kind, -1) for kind in ("Fact", "Event"))
    derived, origins = _find_derivations(view, roots)
    others, events = _find_derivations(view, origins[kinds[origins] == event_code])
    is_erased = columns.column("erased")[others] & (kinds[others] == fact_code)
    ends = columns.column("died")[columns.newest_versions(others[is_erased], columns.position)]
    for event in np.unique(events[is_erased]).tolist():
        quoting, end = derived[origins == event], ends[events[is_erased] == event].max()
        indexes, versions = columns.versions(quoting, columns.position)
        shortened_indexes = indexes[born[versions] == end]
        is_shortened = np.isin(roots, quoting[shortened_indexes]) & (born[dense_ids] >= end)
        result |= np.isin(roots, [event, *quoting]) & ~is_shortened
    result &= kinds[roots] != fact_code
    return result


def _find_derivations(view: ReadView, roots: Numbers) -> tuple[Numbers, Numbers]:
    """Return both ends of the DERIVED_FROM relations at these roots, also of retired ones."""
    column, rows = view.adjacency.column, view.adjacency.rows_at(roots)
    rows = rows[column("kind")[rows] == view.scope.columns.codes.get("DERIVED_FROM", -1)]
    rows = rows[np.maximum(column("source")[rows], column("target")[rows]) < view.scope.count]
    return column("source")[rows], column("target")[rows]
