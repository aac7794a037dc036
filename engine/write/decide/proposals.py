"""Decide proposals: changes that somebody accepts or rejects."""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace

from engine.model.command_parsing import parse_command
from engine.model.commands import (
    AcceptProposal,
    AddTask,
    Command,
    DeriveInsight,
    Embedding,
    ItemCommand,
    NameEntity,
    NewItem,
    Principal,
    Propose,
    RecordEvents,
    RejectProposal,
    Relate,
    Remember,
    RememberFact,
    RetireItem,
    RetireRelation,
    ReviseItem,
    ReviseRelation,
    SetGoal,
    SupersedeItem,
    Values,
)
from engine.model.events import ItemRecorded
from engine.model.reference_resolution import ReferenceContext, resolve_reference
from engine.model.references import FrozenModel, ItemReference
from engine.model.state import ItemState
from engine.refusals import RefusedError
from engine.write.decide import items, relations
from engine.write.decide.decision import Decision, DecisionView, create_version, find_owner
from engine.write.decide.staged_view import StagedView
from memql.errors import Refusal, conflict, invalid, not_found, suggest_name
from memql.types.values import Value, to_json

DecideCommand = Callable[[DecisionView, Command, Principal], Decision]

PROPOSABLE = {
    command.__name__: command
    for command in (
        RecordEvents, Remember, RememberFact, DeriveInsight, SetGoal, AddTask, NameEntity, ReviseItem, SupersedeItem,
        RetireItem, Relate, ReviseRelation, RetireRelation,
    )
}  # fmt: skip
"""The commands that can be proposed, by name."""


def propose(view: DecisionView, command: Propose, principal: Principal) -> Decision:
    """Record a proposal. Whether its command can be carried out is decided when it is accepted. It changes nothing
    else, so its only relations are those to its sources."""
    for index, link in enumerate(command.links):
        if link.kind != "DERIVED_FROM" or link.new_entity:
            message = "a proposal has no other relations than DERIVED_FROM, to existing items"
            raise RefusedError(invalid("INVALID_VALUE", message, f"links[{index}]", "put other links into `input`"))
    proposed_command = _parse_proposed_command(command.command, command.input)
    if fields := _remove_foreign_owner(view, proposed_command, command.input, principal):
        command = command.model_copy(update={"input": fields})
        proposed_command = _parse_proposed_command(command.command, fields)
    _check_references(view, proposed_command, principal)
    return items.create_item(view, command, principal)


def check_revision(view: DecisionView, command: ReviseItem, decision: Decision, principal: Principal) -> None:
    """Refuse a correction after which a proposal reaches further than the principal does."""
    proposal = decision.events[0] if decision.events else None
    if isinstance(proposal, ItemRecorded) and proposal.kind == "Proposal" and command.set.keys() & {"command", "input"}:
        proposed_command = _read_command(proposal.properties)
        if isinstance(proposed_command, NewItem):
            find_owner(proposed_command.owner, principal, "set.input.owner")
        _check_references(view, proposed_command, principal)


def _remove_foreign_owner(view: DecisionView, command: Command, fields: Values, principal: Principal) -> Values | None:
    """Return the input without the owner of what it creates, if the proposer doesn't act for that owner; else None.
    What is accepted then belongs to the proposer."""

    def is_foreign(owner: str | None) -> bool:
        return owner is not None and not (principal.admin or principal.owns(owner))

    if isinstance(command, NewItem) and is_foreign(command.owner):
        return {name: value for name, value in fields.items() if name != "owner"}
    if isinstance(command, RecordEvents) and is_foreign(command.stream.owner):
        if resolve_reference(view, command.stream, principal, ReferenceContext("input.stream", ("Stream",))):
            return None
        return {**fields, "stream": command.stream.model_dump(exclude={"owner"}, exclude_none=True)}
    return None


def _check_references(view: DecisionView, command: Command, principal: Principal) -> None:
    """Refuse a proposal about items that the proposer can't see: whoever accepts it may see them."""
    if principal.admin:
        return
    if isinstance(command, ReviseRelation | RetireRelation):
        relations.find_visible_relation(view, command.id, principal, "input.id")
    for reference in _find_references(command):
        is_foreign = reference.owner is not None and not principal.owns(reference.owner)
        if (reference.id or is_foreign) and not resolve_reference(
            view, reference, principal, ReferenceContext("input")
        ):
            raise RefusedError(not_found("item", reference.text, "input"))


def _find_references(value: object) -> Iterator[ItemReference]:
    if isinstance(value, ItemReference):
        yield value
    members = dict(value).values() if isinstance(value, FrozenModel) else value if isinstance(value, tuple) else ()
    for member in members:
        yield from _find_references(member)


def _read_command(properties: Mapping[str, Value]) -> Command:
    return _parse_proposed_command(str(properties.get("command")), to_json(properties.get("input")))


def _parse_proposed_command(name: str, fields: object) -> Command:
    if name not in PROPOSABLE:
        hint = suggest_name(name, PROPOSABLE) or f"one of {', '.join(PROPOSABLE)}"
        raise RefusedError(invalid("UNKNOWN_COMMAND", f"`{name[:80]}` can't be proposed", "command", hint))
    command = parse_command(name, fields)
    if isinstance(command, Refusal):
        raise RefusedError(command)
    return command


def accept_proposal(
    view: DecisionView, command: AcceptProposal, principal: Principal, decide: DecideCommand
) -> Decision:
    """Carry out the proposed command with the permissions of the principal. The ids are those of the proposal and of
    what the command returns."""
    proposal = _find_open_proposal(view, command, command.if_version, principal)
    proposed_command = _read_command(proposal.properties)
    text = proposal.properties.get("text")
    if (
        isinstance(proposed_command, NewItem)
        and proposed_command.embedding is None
        and (vector := view.vector(proposal))
    ):
        fields = proposed_command.model_dump()
        if text == view.catalog.text_of(proposed_command.kind_name, fields):
            embedding = Embedding(model=vector.model, vector=vector.data, passages=vector.passages)
            proposed_command = proposed_command.model_copy(update={"embedding": embedding})
    staged_view = StagedView(view)
    actor = _act_for(principal, proposal.owner)
    decision = decide(staged_view, _name_stream_owner(proposed_command, actor.id), actor)
    staged_view.add_events(decision.events)
    _record_decision(staged_view, proposal, "accepted", command.reason, decision.ids)
    return Decision(tuple(staged_view.events), (proposal.id, *decision.ids))


def _act_for(principal: Principal, owner: str) -> Principal:
    """Return the principal in the place of a proposal's owner, if it acts for that owner: new items then belong to the
    owner, and keys name the owner's items. Its rights stay the same."""
    if not (principal.admin or principal.owns(owner)):
        return principal
    return replace(principal, id=owner, owners=principal.owners | {principal.id})


def _name_stream_owner(command: Command, owner: str) -> Command:
    """Give a stream's key its owner. Else it is ambiguous for whoever sees the streams of others with that key."""
    if not isinstance(command, RecordEvents) or command.stream.key is None or command.stream.owner is not None:
        return command
    if command.stream.domain == "organization":  # It may be anybody's.
        return command
    return command.model_copy(update={"stream": command.stream.model_copy(update={"owner": owner})})


def reject_proposal(view: DecisionView, command: RejectProposal, principal: Principal) -> Decision:
    proposal = _find_open_proposal(view, command, command.if_version, principal)
    staged_view = StagedView(view)
    _record_decision(staged_view, proposal, "rejected", command.reason, ())
    return Decision(tuple(staged_view.events), (proposal.id,))


def _find_open_proposal(
    view: DecisionView, command: ItemCommand, if_version: int | None, principal: Principal
) -> ItemState:
    proposal = items.find_changed_item(view, command, principal, if_version)
    if proposal.kind != "Proposal":
        raise RefusedError(invalid("NO_PROPOSAL", f"`{proposal.id}` is not a proposal", "id", "name a proposal"))
    if decision := proposal.properties.get("decision"):
        message = f"`{proposal.id}` has been {decision}"
        raise RefusedError(conflict("DECIDED", message, "id", "a proposal is decided once"))
    return proposal


def _record_decision(
    view: StagedView, proposal: ItemState, decision: str, reason: str | None, ids: tuple[str, ...]
) -> None:
    properties: dict[str, Value] = {**proposal.properties, "decision": decision}
    if ids:
        properties["results"] = list(ids)
    items.check_reason(view, reason)
    version = create_version(view, proposal, view.vector(proposal), properties=properties, reason=reason or "")
    view.add_events([version])
