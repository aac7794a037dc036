"""The steps of consolidation that keep one entity for a person with several names.

A short name stands for a participant for certain if the conversation addresses somebody by it, and nobody else can be
meant: "Mel" is Melanie. Otherwise a person has to decide.

The entity linker renames the entity of an owner whose name changes. An owner can still have several: stored data
may have one for each name, and a message may have mentioned the new name before.
"""

from collections.abc import Iterator
from dataclasses import dataclass

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.batch import Batch, StepContext
from engine.memory.lifecycle.proposals.proposal_writer import write_proposal
from engine.memory.profiles.own_profile import choose_own_entities, find_authored_events, find_own_names
from engine.memory.reads.overrides import find_overrides, is_untouched
from engine.model.commands import Link, NameEntity, Propose, ReviseItem, SupersedeItem, Values
from engine.model.key_scopes import item_scope
from engine.model.state import ItemState
from engine.text.gazetteer import BLOCKED, ORGANIZATION, EntityRef, Gazetteer, fold_for_lookup, is_extracted
from engine.text.nicknames import (
    addresses,
    find_first_name,
    has_fewer_middle_names,
    is_other_name,
    short_forms,
    strip_legal_form,
)
from engine.text.speakers import is_from_other, is_from_owner, is_unnamed_speaker

_CATEGORY = "alias"
_MAX_EVIDENCE = 200
"""The last mentions of a name that are read."""
_MAX_NAMESAKES = 200
"""The last entities with the same first word with which a new name is compared."""


@dataclass(frozen=True, slots=True)
class _Alias:
    """An entity that is another one by a short name. `evidence` are the ids of events that say so."""

    entity: ItemState
    person: ItemState
    evidence: tuple[str, ...]
    is_certain: bool
    needs_all_evidence: bool = False
    """Whether each event gave only one of the names. The proposal has both, so it ends or is erased with any."""


def propose_aliases(context: StepContext, batch: Batch) -> None:
    """Propose to merge an entity with the participant for whom its name is short, and do so if that is certain. Each
    pair is proposed once: whoever rejects or undoes it is not asked again."""
    if not batch.plans:
        return
    with context.read_view() as view:
        context.state.update_entities(view)
        aliases = [
            *_find_aliases(view, context.state.gazetteer, batch),
            *_find_first_names(view, context.state.gazetteer, batch),
            *_find_abbreviations(view, context.state.gazetteer, batch),
            *_find_longer_names(view, context.state.gazetteer, batch),
        ]
    for alias in aliases:
        write_proposal(context, _create_proposal(alias), accept=alias.is_certain)


def _create_proposal(alias: _Alias) -> Propose:
    entity, person = alias.entity, alias.person
    properties: Values = {"essential": True} if alias.needs_all_evidence else {}
    return Propose(
        text=f"{entity.properties['name']} is {person.properties['name']}",
        command=SupersedeItem.__name__,
        input={"id": entity.id, "by": person.id, "reason": "a short form of the name"},
        category=_CATEGORY,
        owner=entity.owner,
        domain=entity.domain,  # type: ignore[arg-type]
        external_key=_proposal_key(entity.id, person.id),
        links=tuple(Link(kind="DERIVED_FROM", target=event, properties=properties) for event in alias.evidence),
    )


def _proposal_key(entity: str | None, person: str | None) -> str:
    return f"{entity}/{person}"


def _find_aliases(view: ReadView, gazetteer: Gazetteer, batch: Batch) -> Iterator[_Alias]:
    """Yield the entities whose name is a short form of that of one participant of a conversation."""
    for stream in dict.fromkeys(event.stream for event in batch.events):
        event = next(event for event in batch.events if event.stream == stream)
        names, _ = gazetteer.lexicons(event.owner, event.domain)
        participants = _participants(view, stream)
        people = {name: ref for name in participants if (ref := names.get(name)) and ref is not BLOCKED and ref.id}
        for name, person in people.items():
            for short_name in sorted(short_forms(name)):
                entity = names.get(short_name)
                if entity is None or entity is BLOCKED or entity.id in (None, person.id):
                    continue
                if view.index.root_by_key(item_scope("Proposal", event.owner), _proposal_key(entity.id, person.id)):
                    continue
                if alias := _check_alias(view, entity, person, participants, stream):
                    yield alias


def _find_first_names(view: ReadView, gazetteer: Gazetteer, batch: Batch) -> Iterator[_Alias]:
    """Yield the new people who have the first name of just one known person, if a third one was named with both. The
    name alone isn't enough: a friend called Taylor is not Taylor Swift."""
    for event, new in ((plan.event, each) for plan in batch.plans for each in plan.entities):
        if not isinstance(new, NameEntity) or new.category != "person":
            continue
        names, _ = gazetteer.lexicons(event.owner, event.domain)
        short, longer = names.get(new.name), list(names.get_by_part(new.name))
        if short is None or len(longer) != 1 or find_first_name(longer[0].name) != new.name:
            continue
        entity, person = (view.item(ref.id or "") for ref in (short, longer[0]))
        if not (entity and person and is_extracted(entity)) or entity.properties.get("aliases"):
            continue
        (memories, company), (other_memories, other_company) = (_read_company(view, it) for it in (entity, person))
        authors = _participants(view, event.stream)
        shared = (each.properties for each in view.last_known_items(np.intersect1d(company, other_company)))
        is_linked = any(each.get("category") == "person" and each.get("name") not in authors for each in shared)
        is_other = {new.name, longer[0].name} & set(authors) or np.intersect1d(memories, other_memories).size
        if is_linked and not is_other and longer[0].category == "person":
            yield _Alias(entity, person, (event.id,), is_certain=True)


def _find_abbreviations(view: ReadView, gazetteer: Gazetteer, batch: Batch) -> Iterator[_Alias]:
    """Yield the entities of abbreviations that were used before a text defined them."""
    for event, mention in ((plan.event, each) for plan in batch.plans for each in batch.mentions[plan.event.id]):
        if not mention.abbreviation:
            continue
        names = gazetteer.lexicons(event.owner, event.domain)[event.domain == ORGANIZATION]
        refs = (names.get(name) for name in (mention.abbreviation, mention.name))
        short, full = (view.item(ref.id) if ref and ref.id else None for ref in refs)
        if short and full and short.root != full.root and short.properties["name"] == mention.abbreviation:
            yield _Alias(short, full, (event.id,), is_certain=is_untouched(view, short))


def _find_longer_names(view: ReadView, gazetteer: Gazetteer, batch: Batch) -> Iterator[_Alias]:
    """Yield the pairs of a new entity and just one other, whose names differ only in middle names or a legal form. No
    pair is certain: a son may have his father's name, and a subsidiary that of its parent."""
    for event, new in ((plan.event, each) for plan in batch.plans for each in plan.entities):
        if not isinstance(new, NameEntity) or not (words := new.name.split()):
            continue
        names = gazetteer.lexicons(event.owner, event.domain)[event.domain == ORGANIZATION]
        if (own := names.get(new.name)) is None or own is BLOCKED:
            continue

        others = [*names.get_by_part(words[0])[-_MAX_NAMESAKES:], *names.get_all(strip_legal_form(new.name))]
        pairs = {
            (short.id, long.id)
            for other in others
            for short, long in ((own, other), (other, own))
            if _is_shorter_name(short, long)
        }
        if len(pairs) != 1:
            continue

        short_item, long_item = (view.item(id_ or "") for id_ in pairs.pop())
        if short_item and long_item and is_untouched(view, short_item):
            sources = view.expand([short_item.root, long_item.root], "out", ["DERIVED_FROM"]).ends
            current = (each.id for each in view.last_known_items(sources.tolist()) if not (each.retired or each.erased))
            evidence = tuple(dict.fromkeys([event.id, *current]))
            yield _Alias(short_item, long_item, evidence, is_certain=False, needs_all_evidence=True)


def _is_shorter_name(short: EntityRef, long: EntityRef) -> bool:
    categories = {short.category, long.category} - {None, "thing"}
    if categories == {"person"}:
        return has_fewer_middle_names(short.name, long.name)
    # Without its legal form, a firm is often taken for a person.
    is_firm = long.category == "organization" and short.category != "place"
    return is_firm and long.name != short.name == strip_legal_form(long.name)


def _read_company(view: ReadView, entity: ItemState) -> tuple[Numbers, Numbers]:
    """Return the last memories that mention an entity, and all that these mention."""
    memories = view.expand([entity.root], "in", ["MENTIONS"]).ends[-_MAX_EVIDENCE:]
    return memories, view.expand(memories, "out", ["MENTIONS"]).ends


def _participants(view: ReadView, stream: int) -> list[str]:
    """Return the names of the authors of a stream's events."""
    columns = view.scope.columns
    versions = columns.by_stream.find([stream], view.scope.count)
    is_event = columns.column("kind")[versions] == columns.codes["Event"]
    codes = np.unique(columns.column("author")[versions[is_event]])
    return [columns.names[code] for code in codes.tolist() if code]


def _check_alias(
    view: ReadView, entity_ref: EntityRef, person_ref: EntityRef, participants: list[str], stream: int
) -> _Alias | None:
    entity, person = (view.index.item(ref.id or "") for ref in (entity_ref, person_ref))
    if entity is None or person is None or entity.retired or person.retired or not is_extracted(entity):
        return None
    columns = view.scope.columns
    name = fold_for_lookup(entity_ref.name)
    author_codes = np.unique(columns.column("author")[columns.find_versions("owner", entity.owner)]).tolist()
    if any(fold_for_lookup(columns.names[code]) == name for code in author_codes if code):
        return None  # Somebody writes under this name.
    mentions = view.expand([entity.root], "in", ["MENTIONS"]).ends[-_MAX_EVIDENCE:]
    memories = [memory for memory in view.last_known_items(mentions.tolist()) if memory.stream]
    in_stream = [memory for memory in memories if memory.stream == stream]
    said_by_others = [memory for memory in in_stream if memory.properties.get("author") != person_ref.name]
    if not said_by_others:
        return None
    addressing = [memory for memory in said_by_others if addresses(str(memory.properties.get("text")), entity_ref.name)]
    candidates = [each for each in participants if name in short_forms(each)]
    is_certain = bool(addressing) and len(candidates) == 1 and len(in_stream) == len(memories)
    is_certain = is_certain and not is_other_name(name, person_ref.name)
    evidence = (addressing or said_by_others)[:3]
    events = tuple(key for memory in evidence if isinstance(key := memory.properties.get("external_key"), str))
    return _Alias(entity, person, events, is_certain)


def read_own_names(context: StepContext, batch: Batch) -> None:
    """Find the names of the owners who speak in the batch, or whose group does."""
    owners = {event.owner for event in batch.events_with_memories if is_from_owner(event) or is_from_other(event)}
    if owners:
        with context.read_view() as view:
            batch.own_names = {owner: find_own_names(view, find_authored_events(view, owner)) for owner in owners}


def merge_own_entities(context: StepContext, batch: Batch) -> None:
    """Merge an owner's entities, so that new facts end earlier ones. A merge that was undone is not repeated."""
    for owner, domain in _find_speaking_owners(batch):
        lexicon, _ = context.state.gazetteer.lexicons(owner, domain)
        entities = choose_own_entities(batch.own_names[owner], lexicon.get_all)
        for earlier in entities[1:]:
            proposal = Propose(
                # Without the names, which would stay here after the messages that have them were erased.
                text="Two entities stand for the same user",
                command=SupersedeItem.__name__,
                input={"id": earlier.id, "by": entities[0].id, "reason": "another name of the same user"},
                category="alias",
                owner=owner,
                domain=domain,  # type: ignore[arg-type]
                external_key=f"{earlier.id}/{entities[0].id}",
            )
            write_proposal(context, proposal, accept=True)
            with context.read_view() as view:
                context.state.update_entities(view)


def _find_speaking_owners(batch: Batch) -> list[tuple[str, str]]:
    """Return the owners who speak in the batch, each with the domain."""
    return sorted({(event.owner, event.domain) for event in batch.events_with_memories if is_from_owner(event)})


def plan_unnaming(view: ReadView, fact: ItemState, reason: str) -> Iterator[ReviseItem]:
    """Take back the name that "My name is Kael" has given to a user who had none."""
    user = view.item(str(fact.properties.get("subject"))) if fact.properties.get("predicate") == "named" else None
    if user is None or not isinstance(aliases := user.properties.get("aliases"), list):
        return
    names = [str(each) for each in (user.properties.get("name"), *aliases) if each != fact.properties.get("object")]
    if any(map(is_unnamed_speaker, names)) and not find_overrides(view, user) & {"name", "aliases"}:
        name, *others = sorted(names, key=is_unnamed_speaker)
        yield ReviseItem(id=user.id, set={"name": name, "aliases": [*others] or None}, reason=reason)
