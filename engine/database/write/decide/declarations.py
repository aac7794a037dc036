"""Decide changes to the catalog, and batches of state values."""

import math
from collections.abc import Sequence
from dataclasses import replace
from itertools import count

from engine.database.write.decide.decision import Decision, DecisionView
from engine.database.write.decide.validation import Validator
from engine.model.catalog_commands import (
    ConfigureTenant,
    DeclareIndex,
    DeclareLabel,
    DeclarePredicate,
    DeclareProperty,
    DeclareRelationKind,
    DeclareTypes,
    DropIndex,
    PropertyInput,
    SetCatalog,
)
from engine.model.commands import FoldState
from engine.model.events import (
    CatalogSet,
    IndexDeclared,
    IndexDropped,
    LabelDeclared,
    PredicateDeclared,
    PropertyDeclared,
    RelationKindDeclared,
    StateFolded,
    TenantConfigured,
    TypesDeclared,
    apply_declaration,
)
from engine.model.principal import Principal
from engine.runtime.refusals import RefusedError
from engine.text.labels.labels import CONTENT_LABELS, LABELS, PINNABLE_LABELS
from memql.catalog.catalog import PROPERTY_NAME, RELATION_NAME
from memql.catalog.indexes import IndexDefinition
from memql.catalog.kinds import (
    ADDED_KINDS,
    ADDED_PROPERTIES,
    ADDED_STATE,
    RESERVED,
    STATE,
    Kind,
    RelationKind,
)
from memql.catalog.partitions import HOME
from memql.catalog.predicates import FACT_CATEGORIES, PREDICATES
from memql.catalog.tenant_settings import MAX_DAYS, MAX_TOOL_CHARACTERS, MAX_UNREAD_TOOLS, TenantSettings
from memql.errors import conflict, forbidden, invalid, not_found, suggest_name
from memql.types.plain_nodes import rename_hint
from memql.types.values import PROPERTY_TYPES


def declare_relation_kind(view: DecisionView, command: DeclareRelationKind) -> Decision:
    validator = Validator(view.catalog, view.limits)
    if not RELATION_NAME.match(command.name):
        validator.add_problem(
            "BAD_NAME", "a relation kind is capital letters, digits and _", "name", "such as `WORKS_AT`"
        )
    _check_properties(validator, command.properties)
    validator.check_limit("kinds", len(view.catalog.relations) + 1, "name")
    validator.raise_problems()
    if _is_taken(view.catalog.relations.get(command.name)):
        raise RefusedError(
            conflict("KIND_EXISTS", f"the relation kind `{command.name}` exists already", "name", "use it")
        )
    properties = tuple((entry.name, entry.type, entry.description) for entry in command.properties)
    return Decision((RelationKindDeclared(command.name, command.acyclic, properties, command.description),))


def _is_taken(kind: RelationKind | None) -> bool:
    """Return whether there is a relation kind whose name no declaration may use."""
    return kind is not None and (kind.is_declared or kind.name not in ADDED_KINDS)


def check_built_in(view: DecisionView, *names: str) -> None:
    """Refuse a command that needs these of `ADDED_KINDS`, if the tenant has declared its own under one of the names."""
    for name in filter(view.catalog.is_declared, names):
        message = f"this tenant has declared a `{name}` of its own, in place of the built-in one"
        raise RefusedError(conflict("KIND_REDECLARED", message, "", "use a tenant without that declaration"))


def _check_properties(validator: Validator, properties: Sequence[PropertyInput]) -> None:
    validator.check_limit("properties_per_kind", len(properties), "properties")
    names: set[str] = set()
    for index, entry in enumerate(properties):
        _check_property(validator, entry.name, entry.type, entry.description, f"properties[{index}].")
        if entry.name in names:
            validator.add_problem("GIVEN_TWICE", f"`{entry.name}` is given twice", f"properties[{index}].name")
        names.add(entry.name)


def _check_property(validator: Validator, name: str, type_name: str, description: str, place: str) -> None:
    if not PROPERTY_NAME.match(name):
        validator.add_problem(
            "BAD_NAME", "a property's name is letters, digits and _", f"{place}name", "such as `due_at`"
        )
    elif name in RESERVED or (name in STATE and name not in ADDED_STATE):
        validator.add_problem(
            "RESERVED_NAME", f"every item has `{name}` already", f"{place}name", "choose another name"
        )
    if type_name not in PROPERTY_TYPES:
        validator.add_problem(
            "UNKNOWN_TYPE",
            f"no type `{type_name[:80]}`",
            f"{place}type",
            suggest_name(type_name, PROPERTY_TYPES) or ", ".join(PROPERTY_TYPES),
        )
    if description:
        validator.check_text(description, f"{place}description")


def declare_property(view: DecisionView, command: DeclareProperty) -> Decision:
    validator = Validator(view.catalog, view.limits)
    _check_property(validator, command.name, command.type, command.description, "")
    kinds: dict[str, Kind | RelationKind] = {**view.catalog.relations, **view.catalog.kinds}
    if command.kind not in kinds:
        hint = suggest_name(command.kind, kinds)
        validator.add_problem("UNKNOWN_KIND", f"no kind or relation kind `{command.kind[:80]}`", "kind", hint)
    validator.raise_problems()
    declared_properties = kinds[command.kind].properties
    if existing_property := declared_properties.get(command.name):
        if existing_property.type == command.type:
            return Decision(())
        if ADDED_PROPERTIES.get((command.kind, command.name)) != existing_property.type:
            message = f"`{command.kind}.{command.name}` is declared as {existing_property.type}"
            raise RefusedError(
                conflict("PROPERTY_EXISTS", message, "type", "a property's type cannot change; use another name")
            )
    validator.check_limit("properties_per_kind", len(declared_properties) + 1, "name")
    validator.raise_problems()
    return Decision((PropertyDeclared(command.kind, command.name, command.type, command.description),))


def declare_label(view: DecisionView, command: DeclareLabel) -> Decision:
    validator = Validator(view.catalog, view.limits)
    validator.check_name(command.label, "label")
    validator.check_limit("kinds", len(view.catalog.labels) + 1, "label")
    validator.raise_problems()
    return Decision(() if command.label in view.catalog.labels else (LabelDeclared(command.label),))


def declare_predicate(view: DecisionView, command: DeclarePredicate) -> Decision:
    validator = Validator(view.catalog, view.limits)
    for place, name in (("name", command.name), ("inverse", command.inverse)):
        if name is not None and not PROPERTY_NAME.match(name):
            validator.add_problem("BAD_NAME", "a predicate is letters, digits and _", place, "such as `works_at`")
    if command.category not in FACT_CATEGORIES:
        hint = suggest_name(command.category, FACT_CATEGORIES) or f"one of {', '.join(FACT_CATEGORIES)}"
        validator.add_problem("INVALID_VALUE", "this is not a category of facts", "category", hint)
    if command.description:
        validator.check_text(command.description, "description")
    validator.check_limit("kinds", len(view.catalog.predicates) - len(PREDICATES) + 1, "name")
    validator.raise_problems()
    event = PredicateDeclared(
        command.name, command.category, command.functional, command.inverse or "", command.description
    )
    is_known = apply_declaration(view.catalog, event).predicates == view.catalog.predicates
    return Decision(() if is_known else (event,))


def configure_tenant(view: DecisionView, command: ConfigureTenant, principal: Principal) -> Decision:
    if not principal.admin:
        raise RefusedError(forbidden("FORBIDDEN", "only administrators change the settings of a tenant", "", "ask one"))

    def choose_days(days: int | None, old_days: int, place: str) -> int:
        if days is not None and not 0 <= days <= MAX_DAYS:
            raise RefusedError(invalid("INVALID_VALUE", f"1 to {MAX_DAYS:,} days are expected", place, "0 unsets it"))
        return old_days if days is None else days

    old = view.catalog.settings
    half_life = choose_days(
        command.activation_half_life_days, old.activation_half_life_days, "activation_half_life_days"
    )
    ttl = choose_days(command.default_ttl_days, old.default_ttl_days, "default_ttl_days")
    ttl_since = (old.ttl_since or view.recorded_at) if ttl else 0
    new = replace(
        choose_labels(old, command), activation_half_life_days=half_life, default_ttl_days=ttl, ttl_since=ttl_since
    )
    if (new.ignored_labels, new.pinned_labels) != (old.ignored_labels, old.pinned_labels):
        new = replace(new, labels_since=view.recorded_at)
    if command.read_calls is not None:
        new = replace(new, read_calls=command.read_calls)
    if command.unread_tools is not None:
        new = replace(new, unread_tools=_check_tools(command.unread_tools))
    return Decision(() if new == old else (TenantConfigured.from_settings(new),))


def store_settings(view: DecisionView) -> Decision:
    """Record the present settings. A partition gets them from its home."""
    is_home = view.catalog.partition == HOME
    return Decision((TenantConfigured.from_settings(view.catalog.settings),) if is_home else ())


def _check_tools(names: Sequence[str]) -> tuple[str, ...]:
    """Return the names of tools, sorted. Raise `RefusedError` if they are too many, or if one can't be a name."""
    if len(names) > MAX_UNREAD_TOOLS:
        message = f"at most {MAX_UNREAD_TOOLS} tools can be left out"
        raise RefusedError(invalid("INVALID_VALUE", message, "unread_tools", "turn `readCalls` off instead"))

    for index, name in enumerate(names):
        if not 0 < len(name) <= MAX_TOOL_CHARACTERS or not name.isprintable() or name != name.strip():
            message = f"the name of a tool has 1 to {MAX_TOOL_CHARACTERS} printable characters, without spaces around"
            raise RefusedError(invalid("INVALID_VALUE", message, f"unread_tools[{index}]", "write it as its calls do"))
    return tuple(sorted(set(names)))


def choose_labels(old: TenantSettings, command: ConfigureTenant) -> TenantSettings:
    """Return the settings with the command's labels, sorted. Raise `RefusedError` for one that a setting can't have."""

    def choose(place: str, choices: Sequence[str]) -> tuple[str, ...]:
        labels = getattr(old if getattr(command, place) is None else command, place)
        for index, label in enumerate(labels):
            if label not in choices:
                hint = f"choose from {', '.join(choices)}"
                if label in LABELS:
                    message = f"sentences can't be {place.removesuffix('_labels')} by the label `{label}`"
                else:
                    message, hint = f"sentences have no label `{label[:80]}`", suggest_name(label, choices) or hint
                raise RefusedError(invalid("INVALID_VALUE", message, f"{place}[{index}]", hint))
        return tuple(sorted(set(labels)))

    return replace(
        old,
        ignored_labels=choose("ignored_labels", CONTENT_LABELS),
        pinned_labels=choose("pinned_labels", PINNABLE_LABELS),
        withheld_labels=choose("withheld_labels", CONTENT_LABELS),
    )


def declare_types(view: DecisionView, command: DeclareTypes, principal: Principal) -> Decision:
    """`write/type_checks.py` checks the data."""
    if not principal.admin:
        raise RefusedError(forbidden("FORBIDDEN", "only administrators change the types of a tenant", "", "ask one"))
    is_same = (command.text, command.constraints) == (view.catalog.typedefs, view.catalog.types)
    return Decision(() if is_same else (TypesDeclared(command.text, command.constraints),))


def set_catalog(view: DecisionView, command: SetCatalog) -> Decision:
    return Decision(() if command.open == view.catalog.open else (CatalogSet(command.open),))


def fold_state(view: DecisionView, command: FoldState, principal: Principal) -> Decision:
    validator = Validator(view.catalog, view.limits)
    if not command.items:
        raise RefusedError(invalid("EMPTY", "there are no items here", "items", "send at least one"))
    validator.check_limit("state_per_command", len(command.items), "items")
    changes: dict[str, dict[str, dict[int, float]]] = {"set": {}, "add": {}}
    for index, entry in enumerate(command.items):
        item = view.item(entry.id)
        if item is None or not principal.can_read(item):
            raise RefusedError(not_found("item", entry.id, f"items[{index}].id"))
        for operation, values in (("set", entry.set), ("add", entry.add)):
            for name, value in values.items():
                place = f"items[{index}].{operation}.{name}"
                if name not in STATE:
                    validator.add_problem("UNKNOWN_STATE", f"no state `{name[:80]}`", place, suggest_name(name, STATE))
                elif isinstance(value, bool) or not isinstance(value, int | float) or not math.isfinite(value):
                    validator.add_problem("INVALID_TYPE", "a finite number is expected", place)
                else:
                    pairs = changes[operation].setdefault(name, {})
                    pairs[item.root] = pairs.get(item.root, 0.0) + float(value) if operation == "add" else float(value)
    validator.raise_problems()
    values_to_set, values_to_add = (
        {name: tuple(pairs.items()) for name, pairs in changes[operation].items()} for operation in ("set", "add")
    )
    return Decision((StateFolded(values_to_set, values_to_add),))


# Indexes and constraints. `write/uniqueness.py` checks the data.


def declare_index(view: DecisionView, command: DeclareIndex, principal: Principal) -> Decision:
    _check_index_permission(principal)
    for index in view.catalog.indexes:
        is_equivalent = _is_equivalent(index, command)
        if is_equivalent or index.name == command.name:
            # An index of the same name must not pass for the constraint that was asked for.
            if command.if_not_exists and index.is_constraint == (command.type == "unique"):
                return Decision(())
            hint = "add IF NOT EXISTS" if is_equivalent else "choose another name, or drop it first"
            raise RefusedError(conflict("INDEX_EXISTS", f"{index} exists already", "name", hint))
    _check_index(view, command)
    name = command.name or _generate_index_name(view, command)
    return Decision((IndexDeclared(name, command.type, command.label, command.keys),))


def drop_index(view: DecisionView, command: DropIndex, principal: Principal) -> Decision:
    _check_index_permission(principal)
    indexes = [each for each in view.catalog.indexes if each.is_constraint == command.is_constraint]
    definition = command.definition
    for index in indexes:
        if _is_equivalent(index, definition) if definition else index.name == command.name:
            return Decision((IndexDropped(index.name),))
    if command.if_exists:
        return Decision(())
    noun, plural = ("constraint", "CONSTRAINTS") if command.is_constraint else ("index", "INDEXES")
    hint = suggest_name(command.name, [each.name for each in indexes]) or f"SHOW {plural} lists the names"
    subject = "with this definition" if definition else f"`{command.name[:80]}`"
    raise RefusedError(invalid("UNKNOWN_INDEX", f"there is no {noun} {subject}", "name", hint))


def _is_equivalent(index: IndexDefinition, command: DeclareIndex) -> bool:
    return (index.type, index.label, set(index.keys)) == (command.type, command.label, set(command.keys))


def _check_index_permission(principal: Principal) -> None:
    # Unlike other declarations, these arrive as statements, for which the scope `write` is enough.
    if not principal.admin:
        message = "only administrators can create and drop constraints and indexes"
        raise RefusedError(forbidden("FORBIDDEN", message, "", "leave the statement out: MERGE needs neither"))


def _check_index(view: DecisionView, command: DeclareIndex) -> None:
    validator = Validator(view.catalog, view.limits)
    for name in (command.name, command.label, *command.keys):
        validator.check_name(name, "name")
    validator.check_limit("kinds", len(view.catalog.indexes) + 1, "name")
    validator.check_limit("properties_per_kind", len(command.keys), "keys")
    if len(set(command.keys)) < len(command.keys):
        validator.add_problem("GIVEN_TWICE", "a property is given twice", "keys")
    kind = view.catalog.kinds.get(command.label)
    if command.type == "unique" and kind and not kind.is_declared:
        # Consolidation writes such items, and would stop at the first duplicate.
        message = f"the built-in kind `{kind.name}` cannot have a constraint"
        validator.add_problem("RESERVED_NAME", message, "label", rename_hint(kind.name))
    validator.raise_problems()


def _generate_index_name(view: DecisionView, command: DeclareIndex) -> str:
    """Return a free name such as `Movie_title_unique`."""
    stem = "_".join((command.label, *command.keys, command.type))[: view.limits.name_characters // 2]
    used_names = {each.name for each in view.catalog.indexes}
    names = (stem if number == 1 else f"{stem}_{number}" for number in count(1))
    return next(name for name in names if name not in used_names)
