"""Decide that an item supersedes another one. An entity that supersedes another one is the same thing under another
name: what refers to the old entity then refers to the new one, which gets its names as aliases."""

import re
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace

from engine.database.write.decide import facts, items
from engine.database.write.decide.cycles import check_cycle
from engine.database.write.decide.decision import Decision, DecisionView, neighbours
from engine.database.write.decide.staged_view import StagedView
from engine.model.commands import Link, RememberFact, ReviseItem, SupersedeItem
from engine.model.events import ItemRetired, RelationRecorded, RelationRetired
from engine.model.item_names import normalize_name
from engine.model.partitions import is_shared
from engine.model.principal import Principal
from engine.model.state import ItemState, RelationState
from engine.runtime.refusals import RefusedError
from memql.catalog.kinds import POSSIBLY_OUTDATED_BY
from memql.errors import over_limit
from memql.types.values import FOREVER, instant

_OWN_RELATIONS = frozenset({"DERIVED_FROM", "SUPERSEDES", "ANSWERED_FROM"})
"""Relations that say where an entity comes from, and which answers were given it. They stay with it."""
_FACT_FIELDS = frozenset(
    {"predicate", "object", "qualifier", "negated", "confidence", "happened_from", "happened_to", "metadata"}
)
"""What a fact keeps when its subject gets another name."""
_FACT_PROPERTIES = ("category", "tense", "exclusivity", "ends")


def supersede_item(view: DecisionView, command: SupersedeItem, principal: Principal) -> Decision:
    if command.is_duplicate and items.find_changed_item(view, command, principal).kind != "Entity":
        return facts.merge_facts(view, command, principal)
    decision = items.supersede_item(view, command, principal)
    supersession = next(
        event for event in decision.events if isinstance(event, RelationRecorded) and event.kind == "SUPERSEDES"
    )
    old, new = view.item_by_root(supersession.target), view.item_by_root(supersession.source)
    if old.kind != "Entity" or new.kind != "Entity":
        return decision
    staged_view = StagedView(view, decision.events)
    _add_aliases(staged_view, old, new, principal)
    relations = _list_moving_relations(view, old)
    if len(relations) > view.limits.merged_relations:
        raise RefusedError(over_limit("merged_relations", view.limits.merged_relations, len(relations), "id"))
    _move_relations(staged_view, relations, old, new, principal, is_duplicate=command.is_duplicate)
    return Decision(tuple(staged_view.events), decision.ids)


def _list_moving_relations(view: DecisionView, old: ItemState) -> list[RelationState]:
    return [relation for relation in view.relations_at(old.root) if relation.kind not in _OWN_RELATIONS]


def move_private_relations(view: StagedView, old: ItemState, new: ItemState, principal: Principal) -> None:
    """Add the changes of a partition's own items for a merge of two entities at home. What can't be moved stays with
    the old entity, since the copy of a record can't be refused."""
    for relation in _list_moving_relations(view, old):
        if not all(is_shared(view.item_by_root(end)) for end in (relation.source, relation.target)):
            with suppress(RefusedError):
                moved = StagedView(view)
                _move_relations(moved, [relation], old, new, principal, is_duplicate=False)
                view.add_events(moved.events)


def _move_relations(
    view: StagedView, relations: Sequence[RelationState], old: ItemState, new: ItemState, principal: Principal, *,
    is_duplicate: bool,
) -> None:  # fmt: skip
    for relation in relations:
        other = view.item_by_root(relation.source if relation.target == old.root else relation.target)
        is_seen_by_others = other.owner != new.owner or other.domain == old.domain == "organization"
        if new.domain != "organization" and is_seen_by_others and relation.source == other.root:
            continue  # Whoever reads that item can't see the new entity.
        if relation.kind == "SUBJECT" and relation.target == old.root:
            if not (other.retired or other.erased):  # A forgotten fact would be recorded anew.
                _move_fact(view, other, None if is_duplicate else old, new, principal)
        else:
            _move_relation(view, relation, old.root, new.root)


def _add_aliases(view: StagedView, old: ItemState, new: ItemState, principal: Principal) -> None:
    aliases = new.properties.get("aliases")
    names = [str(new.properties.get("name")), *(aliases if isinstance(aliases, list) else ())]
    old_aliases = old.properties.get("aliases")
    existing_names = {normalize_name(str(name)) for name in names}
    for name in (old.properties.get("name"), *(old_aliases if isinstance(old_aliases, list) else ())):
        if isinstance(name, str) and normalize_name(name) not in existing_names:
            existing_names.add(normalize_name(name))
            names.append(name)
    change = ReviseItem(id=new.id, set={"aliases": names[1:]})
    view.add_events(items.revise_item(view, change, principal).events)


def _move_relation(view: StagedView, relation: RelationState, old: int, new: int) -> None:
    """Replace a relation at the old entity by one at the new entity, unless there is one already."""
    source, target = (new if end == old else end for end in (relation.source, relation.target))
    view.add_events([RelationRetired(relation.id, relation.root, relation.row)])
    if source == target or target in neighbours(view, relation.kind, source):
        return
    if (kind := view.catalog.relation(relation.kind)) and kind.acyclic:
        check_cycle(view, kind.name, view.item_by_root(source), view.item_by_root(target), "by")
    view.copy_relation(replace(relation, source=source, target=target))


def _move_fact(
    view: StagedView, fact: ItemState, old: ItemState | None, subject: ItemState, principal: Principal
) -> None:
    """Record the same fact about another subject, from the same sources. What is known about that may exclude it. Its
    text gets the name of the subject for that of `old`."""
    view.add_events([ItemRetired(fact.id, fact.root, fact.dense)])
    object_entity = next(iter(neighbours(view, "OBJECT", fact.root)), None)
    sources = [
        Link(kind=relation.kind, target=view.item_by_root(relation.target).id, properties=relation.properties)
        for relation in view.relations_at(fact.root)
        if relation.kind in ("DERIVED_FROM", POSSIBLY_OUTDATED_BY)
        and relation.source == fact.root
        and not (relation.kind == POSSIBLY_OUTDATED_BY and view.item_by_root(relation.target).retired)
    ]
    text = str(fact.properties.get("text"))
    # A private fact takes no words from an entity of somebody else.
    if old and (fact.domain == "organization" or fact.owner == subject.owner):
        old_name = re.compile(rf"(?<!\w){re.escape(str(old.properties.get('name')))}(?!\w)")
        text = old_name.sub(lambda _: str(subject.properties.get("name")), text)
    command = RememberFact.model_validate(
        {name: value for name, value in fact.properties.items() if name in _FACT_FIELDS}
        | {
            "text": text,
            "properties": {name: fact.properties[name] for name in _FACT_PROPERTIES if name in fact.properties},
            "subject": subject.id,
            "object_entity": None if object_entity is None else view.item_by_root(object_entity).id,
            "owner": fact.owner,
            "domain": fact.domain,
            "labels": fact.labels,
            "links": tuple(sources),
            "valid_from": instant(fact.valid_from),
            "valid_to": None if fact.valid_to == FOREVER else instant(fact.valid_to),
        }
    )
    # The fact may belong to somebody whom the principal can't see.
    view.add_events(facts.remember_fact(view, command, replace(principal, admin=True)).events)
