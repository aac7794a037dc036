"""Decide MemQL statements: their steps are decided one after the other, and recorded together or not at all."""

from collections.abc import Callable, Mapping

from engine.database.write.decide import items
from engine.database.write.decide.bulk_rows import decide_bulk_rows
from engine.database.write.decide.decision import Decision, DecisionView, with_step_number
from engine.database.write.decide.staged_view import StagedView
from engine.database.write.decide.statement_conflicts import has_conflict
from engine.model.commands import (
    Command,
    Curate,
    MeetEntity,
    NameEntity,
    RetireItem,
    RetireRelation,
    ReviseItem,
    SupersedeItem,
)
from engine.model.events import StatementExecuted
from engine.model.principal import Principal
from engine.model.reference_resolution import ReferenceContext, resolve_reference
from engine.model.state import ItemState
from engine.model.write_budget import WriteBudget
from engine.runtime.refusals import RefusedError
from memql.errors import conflict, over_limit
from memql.types.values import Value

DecideStep = Callable[[DecisionView, Command, Principal], Decision]

_RETIREMENTS = (SupersedeItem, RetireItem)


def decide_statement(
    view: DecisionView, command: Curate, principal: Principal, decide: DecideStep, budget: WriteBudget | None
) -> Decision:
    """Decide a statement. `decide` decides one step. The place of a problem starts with the number of its step."""
    if len(command.steps) > view.limits.curated_steps:
        raise RefusedError(over_limit("curated_steps", view.limits.curated_steps, len(command.steps), ""))
    for id_ in command.read:
        if _has_changed(view, id_, command.read_at):
            message = f"`{id_}` was changed while the statement ran; nothing was written"
            raise RefusedError(conflict("CHANGED", message, "", "run the statement again"))
    if command.reads and has_conflict(view, command.reads, command.read_at, principal):
        message = "another writer has changed what the statement has read; nothing was written"
        raise RefusedError(conflict("CHANGED", message, "", "run the statement again"))

    text = principal.operation or command.statement
    statement_event = StatementExecuted(command.read_at, text, command.now, command.seed)
    bulk_events = decide_bulk_rows(view, command.bulk) if command.bulk else []
    bulk_ids = tuple(command.bulk.ids) if command.bulk else ()
    if bulk_events and not command.steps:
        return Decision((statement_event, *bulk_events), bulk_ids)

    staged_view = StagedView(view, bulk_events)
    byte_size = 0
    # Items are retired last, so that the other steps can still link them.
    for number, step in sorted(enumerate(command.steps), key=lambda entry: isinstance(entry[1], _RETIREMENTS)):
        staged_view.reserved_id = command.new_ids[number] if number < len(command.new_ids) else ""
        try:
            if isinstance(step, MeetEntity):
                decision = _meet_entity(staged_view, step, principal)
            elif isinstance(step, RetireRelation) and _was_replaced(view, staged_view, step.id):
                decision = Decision((), (step.id,))
            else:
                decision = decide(staged_view, step, principal)
            if budget:
                byte_size += budget.measure_events(decision.events)
                budget.check(byte_size)
        except RefusedError as error:
            raise RefusedError(with_step_number(error.refusal, len(bulk_ids) + number)) from error
        staged_view.add_decision(number, decision)
    ids = bulk_ids + tuple(staged_view.ids[number] for number in range(len(command.steps)))
    return Decision((statement_event, *staged_view.events) if staged_view.events else (), ids)


def _was_replaced(view: DecisionView, staged_view: StagedView, id_: str) -> bool:
    """Return whether an earlier step has retired a fact's relation to an entity, as a correction of the fact does."""
    before, after = view.relation(id_), staged_view.relation(id_)
    return bool(before and after and before.kind in ("SUBJECT", "OBJECT") and after.retired and not before.retired)


def _has_changed(view: DecisionView, id_: str, since: int) -> bool:
    """Return whether the item or relation was revised or retired after the position `since`."""
    state = view.relation(id_) if id_.startswith("rel_") else view.item(id_)
    return state is None or state.born > since or (state.retired and state.died > since)


def _meet_entity(view: StagedView, step: MeetEntity, principal: Principal) -> Decision:
    """Find the entity and update it, or create it. An entity of another owner is only changed if the reference has its
    owner or domain."""
    entity, reference = step.entity, step.reference
    owner = entity.owner or principal.id
    context = ReferenceContext("", ("Entity",), owner, entity.domain, is_exact=True)
    item = resolve_reference(view, reference, principal, context)
    if item is None:
        return items.create_item(view, entity, principal)
    change = ReviseItem(id=item.id, set=_changed_properties(item, entity), labels=_merge_labels(item, entity))
    if not change.set and change.labels is None:
        return Decision((), (item.id,))
    if item.owner != owner and reference.owner is None and reference.domain is None:
        message = (
            f"`{reference.text}` is an entity of the organization, so its properties are not changed by name alone"
        )
        hint = f"omit them, or add the domain `organization` to change it, or the owner `{owner}` to create another one"
        raise RefusedError(conflict("OTHER_OWNER", message, "", hint))
    return items.revise_item(view, change.model_copy(update={"reason": entity.reason}), principal)


def _changed_properties(item: ItemState, entity: NameEntity) -> Mapping[str, Value]:
    """Return the properties in `entity` that differ from those of the item."""
    values: dict[str, Value] = dict(entity.properties)
    for name in ("category", "external_key", "metadata"):
        if (value := getattr(entity, name)) is not None:
            values[name] = value
    if entity.aliases is not None:
        values["aliases"] = list(entity.aliases)
    return {name: value for name, value in values.items() if item.properties.get(name) != value}


def _merge_labels(item: ItemState, entity: NameEntity) -> tuple[str, ...] | None:
    """Return the item's labels with the new ones added, or None if there are no new ones."""
    return tuple(dict.fromkeys((*item.labels, *entity.labels))) if set(entity.labels) - set(item.labels) else None
