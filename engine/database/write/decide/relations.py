"""Decide commands on relations between existing items: create, revise and retire."""

from contextlib import suppress

from engine.database.write.decide.cycles import check_cycle
from engine.database.write.decide.decision import Decision, DecisionView, require_item
from engine.database.write.decide.items import check_current, check_reason, find_editable_item, find_relation_kind
from engine.database.write.decide.validation import Validator
from engine.model.commands import Relate, RetireRelation, ReviseRelation
from engine.model.events import RelationRecorded, RelationRetired
from engine.model.principal import Principal
from engine.model.reference_resolution import ReferenceContext, resolve_reference
from engine.model.references import ItemReference
from engine.model.state import ItemState, RelationState
from engine.runtime.refusals import RefusedError
from memql.errors import conflict, not_found
from memql.types.plain_nodes import PLAIN_KIND
from memql.types.values import is_identical


def create_relation(view: DecisionView, command: Relate, principal: Principal) -> Decision:
    validator = Validator(view.catalog, view.limits)
    source, target = (_find_end(view, each, principal) for each in (command.source, command.target))
    is_plain = any(end and end.kind == PLAIN_KIND for end in (source, target))
    if is_plain and view.catalog.relation(command.kind) is None:
        validator.check_plain_permission(principal)
    is_plain = is_plain and view.limits.allows_plain_nodes(is_admin=principal.admin)
    kind = find_relation_kind(validator, command.kind, "kind", is_plain=is_plain)
    validator.check_weight(command.weight, "weight")
    valid_from, valid_to = validator.resolve_valid_time(command.valid_from, command.valid_to, "", view.recorded_at)
    declared_properties = kind.properties if kind else {}
    properties = validator.check_properties(
        command.kind, declared_properties, command.properties, "properties.", is_plain=is_plain
    )
    if is_plain:
        validator.check_size(properties, "properties")
    validator.check_reason(command.reason)
    validator.raise_problems()
    assert kind, "an unknown kind is reported as a problem"
    is_timed = command.valid_from is not None
    source = find_editable_item(view, command.source, principal, ReferenceContext("source"), is_timed=is_timed)
    target = target or require_item(view, command.target, principal, ReferenceContext("target"))
    if not kind.lasting:
        check_current(view, target, "target", is_timed=is_timed)
    if kind.acyclic:
        check_cycle(view, kind.name, source, target)
    row = view.next_row
    relation = RelationRecorded(
        view.generate_id("rel"), row, row, 1, 0, kind.name, source.root, target.root, command.weight,
        valid_from, valid_to,
        read_version=target.version if kind.name == "DERIVED_FROM" else 0,
        properties={k: v for k, v in properties.items() if v is not None}, reason=command.reason or "",
    )  # fmt: skip
    return Decision((relation,), (relation.id,))


def _find_end(view: DecisionView, reference: ItemReference, principal: Principal) -> ItemState | None:
    """Return an end if it is found. Mistakes in the relation itself are reported before those in its ends."""
    with suppress(RefusedError):
        return resolve_reference(view, reference, principal, ReferenceContext(""))
    return None


def find_visible_relation(view: DecisionView, id_: str, principal: Principal, place: str) -> RelationState:
    """Return the relation with that id, if the principal sees both of its ends."""
    relation = view.relation(id_)
    ends = map(view.item_by_root, (relation.source, relation.target) if relation else ())
    if relation is None or not all(principal.can_read(end) for end in ends):
        raise RefusedError(not_found("relation", id_, place))
    return relation


def _find_editable_relation(
    view: DecisionView, id_: str, principal: Principal, if_version: int | None
) -> RelationState:
    relation = find_visible_relation(view, id_, principal, "id")
    if relation.retired:
        raise RefusedError(conflict("RETIRED", f"`{id_}` was retired", "id", "create a new relation"))
    if if_version is not None and if_version != relation.version:
        message = f"`{id_}` is at version {relation.version}, not {if_version}"
        raise RefusedError(conflict("VERSION_CHANGED", message, "if_version", "read it again, then retry"))
    return relation


def revise_relation(view: DecisionView, command: ReviseRelation, principal: Principal) -> Decision:
    old = _find_editable_relation(view, command.id, principal, command.if_version)
    validator = Validator(view.catalog, view.limits)
    weight = old.weight if command.weight is None else command.weight
    validator.check_weight(weight, "weight")
    span = validator.resolve_valid_time(command.valid_from, command.valid_to, "", old.valid_from, old.valid_to)
    is_plain = view.limits.allows_plain_nodes(is_admin=principal.admin)
    is_plain = is_plain and any(view.item_by_root(root).kind == PLAIN_KIND for root in (old.source, old.target))
    kind = view.catalog.relation(old.kind, is_plain=is_plain)
    changes = validator.check_properties(
        old.kind, kind.properties if kind else {}, command.set, "set.", is_plain=is_plain
    )
    if is_plain and command.weight is not None and "weight" in old.properties:
        changes.setdefault("weight", weight)  # Queries read the property.
    properties = {k: v for k, v in {**old.properties, **changes}.items() if v is not None}
    if is_plain:
        validator.check_size(properties, "set")
    validator.check_reason(command.reason)
    validator.raise_problems()
    if (weight, span) == (old.weight, (old.valid_from, old.valid_to)) and is_identical(properties, old.properties):
        return Decision((), (old.id,))
    version = RelationRecorded(
        old.id, old.root, view.next_row, old.version + 1, old.row, old.kind, old.source, old.target, weight, *span,
        read_version=old.read_version, properties=properties, reason=command.reason or "",
    )  # fmt: skip
    return Decision((version,), (old.id,))


def retire_relation(view: DecisionView, command: RetireRelation, principal: Principal) -> Decision:
    old = _find_editable_relation(view, command.id, principal, command.if_version)
    check_reason(view, command.reason)
    return Decision((RelationRetired(old.id, old.root, old.row, command.reason or ""),), (old.id,))
