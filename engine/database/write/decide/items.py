"""Decide commands on items: create, revise, retire and supersede."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import cache
from typing import NamedTuple

from engine.database.write.decide.decision import (
    Decision,
    DecisionView,
    create_version,
    find_owner,
    neighbours,
    require_item,
)
from engine.database.write.decide.external_keys import find_key_holder
from engine.database.write.decide.fact_text import adapt_fact_text
from engine.database.write.decide.replacement import replace_item
from engine.database.write.decide.retention_rules import check_rule
from engine.database.write.decide.staged_view import StagedView
from engine.database.write.decide.tasks import inherited_relations
from engine.database.write.decide.validation import Validator
from engine.model.commands import (
    NO_END,
    AddItem,
    AddTask,
    ItemCommand,
    Link,
    NameEntity,
    NewEntity,
    NewItem,
    RetireItem,
    ReviseItem,
    SetGoal,
    SupersedeItem,
    Values,
    replaces_by_key,
)
from engine.model.events import Event, ItemRecorded, ItemRetired, RelationRecorded
from engine.model.label_changes import is_label_change
from engine.model.permissions import find_default_owner, find_types, may_name_owner
from engine.model.principal import CONSOLIDATION_ID, Principal
from engine.model.reference_resolution import ReferenceContext, resolve_reference
from engine.model.references import ItemReference
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError
from memql.catalog.adoption import find_adopted_properties
from memql.catalog.catalog import NAME
from memql.catalog.kinds import (
    ANSWER_KIND,
    CALL_KIND,
    COMMON_PROPERTIES,
    EPISODE_CATEGORIES,
    LESSON_CATEGORY,
    PINNED,
    RULE_KIND,
    RUN_KIND,
    STATUSES,
    TRACKED_CATEGORIES,
    WORK_KINDS,
    Property,
    RelationKind,
)
from memql.errors import conflict, forbidden, invalid, not_found, suggest_name
from memql.types.plain_nodes import PLAIN_KIND
from memql.types.values import FOREVER, Value, check_printable, check_text, is_identical

ENTITY_RELATIONS = ("MENTIONS", "ABOUT")
"""Relations that lead from an item to the entities that it concerns."""
FRACTION_PROPERTIES = ("importance", "confidence", "progress")
"""Properties whose value is a number from 0 to 1."""
_COMMON_FIELDS = frozenset(NewItem.model_fields) | {
    "kind", "part_of", "depends_on", "subject", "object_entity", "on_existing_key",
}  # fmt: skip
_OWN_COMMANDS = {
    "Event": "recordEvents", "Stream": "createStream", "Fact": "rememberFact", "Proposal": "propose",
}  # fmt: skip
"""Mutations that create items of the kinds for which `AddItem` doesn't check enough."""


def create_item(view: DecisionView, command: NewItem, principal: Principal) -> Decision:
    """Create an item with its relations, and the entities that its links name and that do not exist yet."""
    if not any(link.new_entity for link in command.links):
        return _create_item(view, command, principal)
    staged_view = StagedView(view)
    for index, link in enumerate(command.links):
        if link.new_entity and link.target.key is not None:
            staged_view.add_events(_create_missing_entity(staged_view, command, index, principal))
    decision = _create_item(staged_view, command, principal)
    return Decision((*staged_view.events, *decision.events), decision.ids)


def _create_missing_entity(view: DecisionView, command: NewItem, index: int, principal: Principal) -> Sequence[Event]:
    """Return the events that create the entity of a link; none if it exists. An item of the organization is linked to
    entities of the organization."""
    link, place = command.links[index], f"links[{index}]"
    reference, new_entity = link.target, link.new_entity or NewEntity()
    if reference.owner is None and reference.domain is None and command.domain == "organization":
        reference = reference.model_copy(update={"domain": command.domain})
    context = ReferenceContext(f"{place}.target", ("Entity",), command.owner or "", command.domain)
    if resolve_reference(view, reference, principal, context):
        return ()
    entity = NameEntity(
        name=reference.key or "", category=new_entity.category, aliases=new_entity.aliases,
        owner=reference.owner or command.owner, domain=reference.domain or command.domain,
    )  # fmt: skip
    try:
        return _create_item(view, entity, principal).events
    except RefusedError as error:
        problems = (
            replace(each, place=f"{place}.target.key" if each.place == "name" else f"{place}.new_entity.{each.place}")
            for each in error.refusal.problems
        )
        raise RefusedError(replace(error.refusal, problems=tuple(problems))) from None


def _create_item(view: DecisionView, command: NewItem, principal: Principal) -> Decision:
    validator = Validator(view.catalog, view.limits)
    name = command.kind if isinstance(command, AddItem) else command.kind_name
    kind = view.catalog.kinds.get(name)
    if name == RUN_KIND and principal.id != CONSOLIDATION_ID:
        raise RefusedError(forbidden("FORBIDDEN", f"only consolidation records a `{name}`", "kind", "use another kind"))
    if isinstance(command, AddItem) and name in _OWN_COMMANDS:
        raise RefusedError(
            invalid("OWN_COMMAND", f"`{name}` is not added as an item", "kind", f"use `{_OWN_COMMANDS[name]}`")
        )
    if is_plain := name == PLAIN_KIND:
        validator.check_plain_permission(principal)
    elif kind is None and not (view.catalog.open and NAME.match(name)):
        alternative = "for your own data, define a type with `applyTypedefs`, and write its nodes with the typed API"
        hint = suggest_name(name, view.catalog.kinds) or alternative
        raise RefusedError(invalid("UNKNOWN_KIND", f"no kind `{name[:80]}`", "kind", hint))
    owner = _choose_owner(view, command, name, principal)
    declared_properties = _find_declarations(view, name, command.labels)
    own_values = {
        field: list(value) if isinstance(value, tuple) else value
        for field in _property_fields(type(command))
        if (value := getattr(command, field)) is not None
    }
    if duplicates := sorted(own_values.keys() & command.properties.keys()):
        validator.add_problem("GIVEN_TWICE", f"`{duplicates[0]}` is given twice", f"properties.{duplicates[0]}")
    properties = validator.check_properties(name, declared_properties, own_values, "")
    properties |= validator.check_properties(
        name, declared_properties, _writable_values(view, name, command.properties, principal), "properties."
    )
    properties = {key: value for key, value in properties.items() if value is not None}
    text = kind.text if kind else ""
    # Only a new item's key is checked: it can't change, and may be stored from when the limit was higher.
    if isinstance(key := properties.get("external_key"), str):
        validator.check_key(key, "external_key")
    _check_values(validator, name, text, properties)
    if name == RULE_KIND:
        check_rule(validator, properties, owner, principal)
    labels = validator.check_labels(command.labels, "labels", is_plain=is_plain)
    replaced_item = _find_replaced_item(view, command, name, owner, principal)
    default_start = min(replaced_item.valid_from, view.recorded_at) if replaced_item else view.recorded_at
    valid_from, valid_to = validator.resolve_valid_time(command.valid_from, command.valid_to, "", default_start)
    embedded_text = view.catalog.text_of(name, properties) if command.embedding else ""
    vector = validator.check_embedding(command.embedding, embedded_text, "embedding")
    validator.check_reason(command.reason)
    if replaces_by_key(command) and command.external_key is None:
        validator.add_problem("MISSING", "an item is replaced by its external key", "external_key", "give one")
    validator.raise_problems()
    if replaced_item and principal.id == CONSOLIDATION_ID and _is_unused_entity(view, replaced_item):
        valid_from = min(valid_from, replaced_item.valid_from)
    elif replaced_item and (replaced_item.retired or not replaces_by_key(command)):
        message = f"another `{name}` has the external key `{properties['external_key']}`"
        hint = "correct that one, or use another key"
        raise RefusedError(conflict("EXTERNAL_KEY_TAKEN", message, "external_key", hint))
    dense = view.next_dense
    item = ItemRecorded(
        view.generate_id(kind.prefix if kind else "item"), dense, dense, 1, 0, name, owner, command.domain,
        valid_from, valid_to, labels=labels, properties=properties, vector=vector, reason=command.reason or "",
    )  # fmt: skip
    relations, sources = create_relations(view, item, _collect_links(command), principal)
    if replaced_item:
        return replace_item(view, replaced_item, item, relations)
    if name == "Memory" and len(streams := {source.stream for source in sources if source.kind == "Event"}) == 1:
        item.stream = streams.pop()
    elif principal.id == CONSOLIDATION_ID and _belongs_to_stream(name, properties):
        item.stream = next((source.stream for source in sources), 0)
    return Decision((item, *relations), (item.id,))


def _choose_owner(view: DecisionView, command: NewItem, kind: str, principal: Principal) -> str:
    default = find_default_owner(view.catalog, principal, kind, command.labels)
    owner = default if command.owner is None else command.owner
    # An external key would tell of that owner's hidden items.
    has_key = command.external_key is not None or "external_key" in command.properties
    if owner and not has_key and may_name_owner(principal, owner, kind, command.labels):
        return owner
    types = find_types(view.catalog, kind, command.labels)
    if owner == default and not principal.can_see(owner, "user"):
        message = f"you can't create a `{types[0].label}`, which belongs to a team"
        raise RefusedError(forbidden("ACCESS_DENIED", message, "", "ask a member of that team"))
    if types and view.catalog.types.has_rules and not may_name_owner(principal, owner, kind, command.labels):
        hint = "omit `owner`; creating nodes for others needs `@access(read: …)` with STAFF or your team"
        raise RefusedError(
            forbidden("ACCESS_DENIED", f"you can't create a `{types[0].label}` for others", "owner", hint)
        )
    return find_owner(owner, principal, "owner")


def _is_unused_entity(view: DecisionView, item: ItemState) -> bool:
    """Return whether an item is an entity that has ended with its last mention. It continues if it is named again."""
    has_ended = item.kind == "Entity" and item.valid_to != FOREVER and not (item.retired or item.erased)
    is_automatic = has_ended and view.record(item.born).actor == CONSOLIDATION_ID
    return is_automatic and not neighbours(view, "SUPERSEDES", item.root, "in")


def _find_declarations(view: DecisionView, kind: str, labels: Sequence[str]) -> Mapping[str, Property]:
    if kind == PLAIN_KIND:
        return {**find_adopted_properties(view.catalog, labels), **COMMON_PROPERTIES}
    return view.catalog.kinds[kind].properties if kind in view.catalog.kinds else {}


def _belongs_to_stream(kind: str, properties: Mapping[str, Value]) -> bool:
    """Return whether an item of consolidation gets the stream of its first source. That tells it from others without
    reading it."""
    categories = (*EPISODE_CATEGORIES, *TRACKED_CATEGORIES, LESSON_CATEGORY)
    return kind in (*WORK_KINDS, CALL_KIND) or (kind == "Insight" and properties.get("category") in categories)


def _find_replaced_item(
    view: DecisionView, command: NewItem, kind: str, owner: str, principal: Principal
) -> ItemState | None:
    """Return the item that holds the external key of a command, if any. Invalid values are reported by the caller."""
    key = command.external_key or command.properties.get("external_key") if kind == PLAIN_KIND else command.external_key
    if not key or not isinstance(key, str) or check_text(key):
        return None
    start = Validator(view.catalog, view.limits).resolve_time(command.valid_from, view.recorded_at, "valid_from")
    return find_key_holder(view, kind, owner, key, start, principal, replaces=replaces_by_key(command))


def _writable_values(view: DecisionView, kind: str, values: Values, principal: Principal) -> Values:
    """Return the properties to write. Consolidation leaves out those that the tenant uses for something else."""
    if principal.id != CONSOLIDATION_ID:
        return values
    return {name: value for name, value in values.items() if not view.catalog.is_redeclared(kind, name)}


@cache
def _property_fields(command: type[NewItem]) -> Sequence[str]:
    """Return the fields of a command whose values become properties of the item."""
    return [*(field for field in command.model_fields if field not in _COMMON_FIELDS), "external_key", "metadata"]


def _check_values(validator: Validator, kind: str, text: str, properties: Mapping[str, Value]) -> None:
    """Check the rules that every version of an item must satisfy, beside the types of its properties."""
    if kind != PLAIN_KIND:
        _check_known_properties(validator, kind, text, properties)
    validator.check_size(properties, "properties")


def _check_known_properties(validator: Validator, kind: str, text: str, properties: Mapping[str, Value]) -> None:
    """Check the properties whose names have a meaning, such as `importance`."""
    main_text = properties.get(text) if text else None
    if kind == "Memory" and main_text == "" and "payload" in properties:
        pass  # It is read by its key or a filter, and no search finds it.
    elif isinstance(main_text, str) or (
        text and kind in ("Memory", "Fact", "Insight", "Goal", "Task", "Entity", "Proposal", "SavedQuery", RULE_KIND)
    ):
        validator.check_text(main_text if isinstance(main_text, str) else "", text)
    if kind == "Entity" and isinstance(main_text, str) and (mismatch := check_printable(main_text)):
        validator.add_problem("BAD_CHARACTER", mismatch.message, text, "remove it")
    for name in FRACTION_PROPERTIES:
        value = properties.get(name)
        if isinstance(value, int | float):
            validator.check_fraction(value, name)
    for name in (
        "assignee",
        "author",
        "category",
        "qualifier",
        *(("name",) if kind in ("Stream", "SavedQuery", RULE_KIND) else ()),
    ):
        value = properties.get(name)
        if isinstance(value, str):
            validator.check_name(value, name)
    for name in ("tags", "aliases"):
        values = properties.get(name)
        for index, value in enumerate(values if isinstance(values, list) else ()):
            if isinstance(value, str):
                validator.check_name(value, f"{name}[{index}]")
    status = properties.get("status")
    if kind in WORK_KINDS and status not in STATUSES:
        hint = (isinstance(status, str) and suggest_name(status, STATUSES)) or f"one of {', '.join(STATUSES)}"
        validator.add_problem("INVALID_VALUE", "this is not a valid status", "status", hint)


class RequestedLink(NamedTuple):
    """A link of a new item. `place` is the path of its target, `kinds` are those of a target whose kind is not named
    (empty: any)."""

    link: Link
    place: str
    kinds: tuple[str, ...]


def _collect_links(command: NewItem) -> list[RequestedLink]:
    links = [
        RequestedLink(link, f"links[{index}].target", ("Entity",) if link.kind == "MENTIONS" else ())
        for index, link in enumerate(command.links)
    ]
    if isinstance(command, SetGoal | AddTask) and command.part_of is not None:
        links.append(RequestedLink(Link(kind="PART_OF", target=command.part_of), "part_of", WORK_KINDS))
    if isinstance(command, AddTask):
        links += [
            RequestedLink(Link(kind="DEPENDS_ON", target=target), f"depends_on[{index}]", WORK_KINDS)
            for index, target in enumerate(command.depends_on)
        ]
    return links


def create_relations(
    view: DecisionView, item: ItemRecorded, links: Sequence[RequestedLink], principal: Principal
) -> tuple[list[RelationRecorded], list[ItemState]]:
    """Return the relations of a new item, and the items that it is derived from."""
    validator = Validator(view.catalog, view.limits)
    validator.check_limit("relations_per_command", len(links), "links")
    relations: list[RelationRecorded] = []
    sources: list[ItemState] = []
    for link, target_place, kinds in links:
        place = target_place.removesuffix("target")
        if (kind := find_relation_kind(validator, link.kind, f"{place}kind")) is None:
            continue
        target_kinds = () if link.target.id or link.target.kind else kinds
        context = ReferenceContext(target_place, target_kinds, item.owner, item.domain)
        target = require_item(view, link.target, principal, context)
        if not kind.lasting:
            check_current(view, target, target_place, is_timed=link.valid_from is not None)
        if kind.name == "DERIVED_FROM":
            if target.erased:  # An item derived from it could repeat the erased content.
                message = f"`{target.id}` was erased, so nothing new can be derived from it"
                raise RefusedError(conflict("ERASED", message, target_place, "remove this link"))
            sources.append(target)
        row = view.next_row + len(relations)
        valid_from, valid_to = validator.resolve_valid_time(link.valid_from, link.valid_to, place, view.recorded_at)
        validator.check_weight(link.weight, f"{place}weight")
        properties = validator.check_properties(
            kind.name,
            kind.properties,
            _writable_values(view, kind.name, link.properties, principal),
            f"{place}properties.",
        )
        relations.append(
            RelationRecorded(
                view.generate_id("rel"), row, row, 1, 0, kind.name, item.root, target.root, link.weight,
                valid_from, valid_to,
                read_version=target.version if kind.name == "DERIVED_FROM" else 0,
                properties={k: v for k, v in properties.items() if v is not None}, reason=item.reason,
            )
        )  # fmt: skip
    validator.raise_problems()
    return relations, sources


def find_relation_kind(validator: Validator, name: str, place: str, *, is_plain: bool = False) -> RelationKind | None:
    """Return the relation kind with that name. An open catalog accepts any well-formed name."""
    if is_plain:
        validator.check_name(name, place)
    if kind := validator.catalog.relation(name, is_plain=is_plain):
        return kind
    hint = suggest_name(name, validator.catalog.relations) or "declare it with `declareRelationKind`"
    validator.add_problem("UNKNOWN_RELATION", f"no relation kind `{name[:80]}`", place, hint)
    return None


def check_current(view: DecisionView, item: ItemState, place: str, *, is_timed: bool) -> None:
    """Refuse a command on an item that was retired, or superseded by another one. A command that names its valid time
    (`is_timed`) may be about the past, and is accepted for a superseded item."""
    if item.retired:
        hint = "use the item that replaced it, or create a new one"
        raise RefusedError(conflict("RETIRED", f"`{item.id}` was retired", place, hint))
    if not is_timed and item.valid_to <= view.recorded_at:
        successors = neighbours(view, "SUPERSEDES", item.root, "in")
        if successors:
            hint = "use the item that replaced it; to change what was true before, name the valid time"
            raise RefusedError(conflict("RETIRED", f"`{item.id}` was superseded", place, hint))


def find_editable_item(
    view: DecisionView, reference: ItemReference, principal: Principal, context: ReferenceContext,
    if_version: int | None = None, *, is_timed: bool = False,
) -> ItemState:  # fmt: skip
    """Return an item that may be changed: visible to the principal, not erased, not retired or superseded, and at
    `if_version`. See `check_current` for `is_timed`."""
    place = context.place
    item = resolve_reference(view, reference, principal, context)
    if item is None and reference.id and (shared := view.item(reference.id)) and view.is_granted(shared, principal):
        message = f"`{shared.owner}` has shared `{shared.id}` with you for reading"
        raise RefusedError(forbidden("READ_ONLY", message, place, "ask its owner to change it"))
    if item is None or (item.kind == ANSWER_KIND and view.is_withheld(item, principal)):
        raise RefusedError(not_found("item", reference.text, place))
    if item.erased:
        raise RefusedError(conflict("ERASED", f"`{item.id}` was erased", place, "an erased item cannot be changed"))
    check_current(view, item, place, is_timed=is_timed)
    if if_version is not None and if_version != item.version and not _was_only_reread(view, item, if_version):
        message = f"`{item.id}` is at version {item.version}, not {if_version}"
        raise RefusedError(conflict("VERSION_CHANGED", message, "if_version", "read it again, then retry"))
    return item


def _was_only_reread(view: DecisionView, item: ItemState, version: int) -> bool:
    """Return whether a memory has only got another annotation since a version. That is no conflict for its editor."""
    old = [each for each in view.recorded_versions(item.root) if each.version == version and each.kind == "Memory"]
    return any(
        is_label_change(each, item) and each.properties.get(PINNED) == item.properties.get(PINNED) for each in old
    )


def find_changed_item(
    view: DecisionView, command: ItemCommand, principal: Principal, if_version: int | None = None,
    *, is_timed: bool = False,
) -> ItemState:  # fmt: skip
    """Return the item that a command changes."""
    context = ReferenceContext("id" if command.id else "key", is_change=True)
    return find_editable_item(view, command, principal, context, if_version, is_timed=is_timed)


def revise_item(view: DecisionView, command: ReviseItem, principal: Principal) -> Decision:
    is_timed = command.valid_from is not None or command.valid_to is not None
    item = find_changed_item(view, command, principal, command.if_version, is_timed=is_timed)
    if item.kind == "Event":
        raise RefusedError(
            invalid("EVENTS_ARE_FINAL", "events cannot be changed", "id", "correct the memory made from it")
        )
    validator = Validator(view.catalog, view.limits)
    kind = view.catalog.kinds.get(item.kind)
    if is_plain := item.kind == PLAIN_KIND:
        validator.check_plain_permission(principal)
    declared_properties = _find_declarations(view, item.kind, item.labels if command.labels is None else command.labels)
    if "external_key" in command.set:
        message = "`external_key` identifies the item and cannot be changed"
        validator.add_problem("FIXED", message, "set.external_key")
    changes = validator.check_properties(
        item.kind, declared_properties, _writable_values(view, item.kind, command.set, principal), "set."
    )
    if is_plain and command.labels is not None:  # A node that joins a kind brings its values along.
        new_names = declared_properties.keys() - {*_find_declarations(view, item.kind, item.labels), *changes}
        old_values = {name: value for name, value in item.properties.items() if name in new_names}
        changes |= validator.check_properties(item.kind, declared_properties, old_values, "properties.")
    properties = {k: v for k, v in {**item.properties, **changes}.items() if v is not None}
    if item.kind == "Fact" and "text" in properties and "text" not in changes:
        properties["text"] = adapt_fact_text(item.properties, properties)
    labels = (
        item.labels if command.labels is None else validator.check_labels(command.labels, "labels", is_plain=is_plain)
    )
    span = validator.resolve_valid_time(command.valid_from, command.valid_to, "", item.valid_from, item.valid_to)
    if principal.id == CONSOLIDATION_ID and command.valid_to == NO_END:
        span = span[0], FOREVER
    _check_values(validator, item.kind, kind.text if kind else "", properties)
    if item.kind == RULE_KIND:
        check_rule(validator, properties, item.owner, principal)
    text = view.catalog.text_of(item.kind, properties)
    vector = validator.check_embedding(command.embedding, text, "embedding")
    validator.check_reason(command.reason)
    validator.raise_problems()
    if vector is None and text == view.catalog.text_of(item.kind, item.properties):
        vector = view.vector(item)
    is_same = (
        is_identical(properties, item.properties) and labels == item.labels and span == (item.valid_from, item.valid_to)
    )
    if is_same and (command.embedding is None or vector == view.vector(item)):
        return Decision((), (item.id,))
    version = create_version(
        view, item, vector, valid_from=span[0], valid_to=span[1], labels=labels, properties=properties,
        reason=command.reason or "",
    )  # fmt: skip
    return Decision((version,), (item.id,))


def retire_item(view: DecisionView, command: RetireItem, principal: Principal) -> Decision:
    item = find_changed_item(view, command, principal, command.if_version, is_timed=True)
    check_reason(view, command.reason)
    return Decision((ItemRetired(item.id, item.root, item.dense, 0, command.reason or ""),), (item.id,))


def check_reason(view: DecisionView, reason: str | None) -> None:
    if reason is not None:
        validator = Validator(view.catalog, view.limits)
        validator.check_text(reason, "reason")
        validator.raise_problems()


def supersede_item(view: DecisionView, command: SupersedeItem, principal: Principal) -> Decision:
    """End the validity of an item when that of its successor begins, so that it is still found at the times before.

    If the successor has been valid for longer, the item is valid until now. An item that would never have been valid is
    retired, and so are events and streams, which have no end.
    """
    old = find_changed_item(view, command, principal, command.if_version)
    new = find_editable_item(view, command.by, principal, ReferenceContext("by"))
    if old.root == new.root:
        raise RefusedError(invalid("ITSELF", "an item cannot supersede itself", "by", "to change it, correct it"))
    new_relations = [
        ("SUPERSEDES", new.root, old.root),
        *((kind, new.root, entity) for kind, entity in _inherited_entities(view, old, new, principal)),
        *inherited_relations(view, old, new, principal),
    ]
    relations = [
        RelationRecorded(
            view.generate_id("rel"), row, row, 1, 0, kind, source, target, 1.0, view.recorded_at,
            reason=(command.reason or "") if kind == "SUPERSEDES" else "",
        )
        for row, (kind, source, target) in enumerate(new_relations, view.next_row)
    ]  # fmt: skip
    valid_to = min(old.valid_to, new.valid_from if new.valid_from > old.valid_from else view.recorded_at)
    check_reason(view, command.reason)
    if valid_to <= old.valid_from or old.kind in ("Event", "Stream"):
        retirement = ItemRetired(old.id, old.root, old.dense, new.root, command.reason or "")
        return Decision((retirement, *relations), (old.id,))
    version = create_version(view, old, view.vector(old), valid_to=valid_to, reason=command.reason or "", by=new.root)
    return Decision((version, *relations), (old.id,))


def _inherited_entities(
    view: DecisionView, old: ItemState, new: ItemState, principal: Principal
) -> list[tuple[str, int]]:
    """Return the entities that the old item mentions or is about, each with the kind of the relation. The new item
    takes them over if it has none: otherwise nothing would lead from the entities to it."""
    if any(neighbours(view, kind, new.root) for kind in ENTITY_RELATIONS):
        return []
    candidates = [
        (kind, root, view.item_by_root(root)) for kind in ENTITY_RELATIONS for root in neighbours(view, kind, old.root)
    ]
    return [
        (kind, root)
        for kind, root, entity in candidates
        if root != new.root and not entity.retired and entity.valid_to > view.recorded_at and principal.can_read(entity)
    ]
