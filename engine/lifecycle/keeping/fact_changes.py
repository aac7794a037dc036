"""Plan how the derived facts of some events change under the present settings. What a person has set stays."""

from collections.abc import Iterator, Mapping, Sequence

import numpy as np

from engine.journal.provenance import read_creations
from engine.lifecycle.annotation_step import read_stored_annotation
from engine.lifecycle.entities.owner_entities import plan_unnaming
from engine.lifecycle.facts.meant_facts import is_pinned_claim
from engine.lifecycle.ignored_sentences import find_ignored, locate_spans
from engine.lifecycle.proposals.verdicts import find_memory
from engine.model.commands import (
    CONSOLIDATION_ID,
    IGNORED_REASON,
    SETTINGS_STATEMENT,
    Command,
    Curate,
    RetireItem,
    RetireRelation,
    ReviseItem,
    Undo,
)
from engine.model.events import FOLLOWED_SOURCE
from engine.model.state import ItemState, RelationState
from engine.profiles.sections import read_model_labels
from engine.read.doubts import may_have_doubts
from engine.read.fiction import tell_fiction
from engine.read.read_view import ReadView
from engine.read.set_by_others import find_set_by_others
from engine.read.tracked_items import read_tags
from engine.text.label_matching import overlaps
from engine.text.labels.labels import Act
from engine.text.passages import Span
from engine.text.speakers import find_speaker, list_user_names
from memql.catalog.catalog import PINNED, POSSIBLY_OUTDATED_BY


def list_derived_facts(view: ReadView, events: Sequence[ItemState]) -> list[ItemState]:
    """Return the current versions of the facts that have one of the events as a source."""
    derived = np.unique(view.expand([event.root for event in events], "in", ["DERIVED_FROM"]).ends)
    return [each for each in view.last_known_items(derived) if each.kind == "Fact" and not each.retired]


def plan_fact_change(view: ReadView, fact: ItemState) -> Curate | None:
    """Return the command that withdraws, pins or unpins a fact; None if it stays as it is."""
    steps: list[Command]
    if is_withdrawn(view, fact):
        steps = [
            *plan_unnaming(view, fact, IGNORED_REASON),
            RetireItem(id=fact.id, echoes=False, reason=IGNORED_REASON),
        ]
    elif (is_pinned := find_new_pin(view, fact)) is not None:
        steps = [ReviseItem(id=fact.id, set={PINNED: is_pinned or None}, reason="the pinned labels have changed")]
    else:
        return None
    return Curate(statement=SETTINGS_STATEMENT, read_at=view.position, read=(fact.id,), steps=tuple(steps))


def find_new_pin(view: ReadView, item: ItemState) -> bool | None:
    """Return whether a fact or a statement becomes pinned or unpinned; None if it stays as it is."""
    pin = item.properties.get(PINNED)
    if pin is False or item.valid_to <= view.now or view.catalog.is_redeclared(item.kind, PINNED):
        return None
    is_pinned = _is_pinned_fact(view, item) if item.kind == "Fact" else _is_pinned_statement(view, item)
    if is_pinned == bool(pin) or PINNED in find_set_by_others(view, item):
        return None
    is_derived = read_creations(view.index.db, view.items([item.root]))[item.root].actor == CONSOLIDATION_ID
    return is_pinned if is_derived else None


def _is_pinned_fact(view: ReadView, fact: ItemState) -> bool:
    names = list_user_names(view.item(str(fact.properties.get("subject"))))
    for link in view.relations(view.expand([fact.root], "out", ["DERIVED_FROM"]).rows):
        (event,), start, end = view.items([link.target]), link.properties.get("start"), link.properties.get("end")
        is_own = find_speaker(event) in names or Act.HEALTH in read_model_labels(fact.properties)
        if is_own and isinstance(start, int) and isinstance(end, int):
            annotation = read_stored_annotation(view, event)
            return is_pinned_claim(fact.properties, event, annotation, (start, end), view.catalog)
    return False


def _is_pinned_statement(view: ReadView, statement: ItemState) -> bool:
    return any(tag in view.catalog.settings.pinned_labels for tag in read_tags(statement))


def is_withdrawn(view: ReadView, fact: ItemState) -> bool:
    """Return whether only ignored sentences tell a fact, and only consolidation has written it."""
    links = view.relations(view.expand([fact.root], "out", ["DERIVED_FROM"]).rows)
    sources = {each.root: each for each in view.last_known_items({it.target for it in links}) if not each.retired}
    ignored = find_ignored(view, [each for each in sources.values() if each.kind == "Event"], {})
    if not ignored or not all(_cites(it, sources[it.target], ignored) for it in links if it.target in sources):
        return False
    changes = read_creations(view.index.db, view.history(fact.id)).values()
    return all(each.actor == CONSOLIDATION_ID or each.reason == FOLLOWED_SOURCE for each in changes)


def plan_doubt_endings(
    view: ReadView, events: Sequence[ItemState], ignored: Mapping[str, Sequence[Span]]
) -> Iterator[RetireRelation]:
    """Yield the commands after which no ignored sentence puts a fact in doubt."""
    for event in (each for each in events if each.id in ignored and may_have_doubts(view)):
        for link in view.relations(view.expand([event.root], "in", [POSSIBLY_OUTDATED_BY]).rows):
            if (
                _cites(link, event, ignored)
                and read_creations(view.index.db, [link])[link.row].actor == CONSOLIDATION_ID
            ):
                yield RetireRelation(id=link.id, reason=IGNORED_REASON)


def plan_reopenings(view: ReadView, events: Sequence[ItemState]) -> Iterator[Undo]:
    """Yield the commands after which the facts continue that a message of a fiction has ended without a new fact."""
    versions = np.array([event.dense for event in events], np.int64)
    memories = [
        it.root for event in view.items(versions[tell_fiction(view, versions)]) if (it := find_memory(view, event))
    ]
    steps, columns = view.expand(memories, "out", ["SUPERSEDES"]), view.scope.columns
    links = view.relations(steps.rows[columns.column("kind")[steps.ends] == columns.codes.get("Fact", -1)])
    for change in read_creations(view.index.db, links).values() if links else ():
        if change.actor == CONSOLIDATION_ID:
            yield Undo(position=change.position, reason=IGNORED_REASON)


def _cites(link: RelationState, event: ItemState, ignored: Mapping[str, Sequence[Span]]) -> bool:
    spans = locate_spans(event, ignored.get(event.id, ()))
    return overlaps(link.properties.get("start"), link.properties.get("end"), spans)
