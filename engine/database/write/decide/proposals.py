"""Decide proposals: changes that somebody accepts or rejects."""

from collections.abc import Iterator, Mapping
from dataclasses import replace

from engine.database.write.decide import items, relations
from engine.database.write.decide.decision import (
    Decision,
    DecisionView,
    create_version,
    find_owner,
    neighbours,
    require_item,
)
from engine.database.write.decide.dependents import VERDICT_CATEGORY, find_memory
from engine.database.write.decide.staged_view import StagedView
from engine.database.write.decide.statements import DecideStep
from engine.model.command_parsing import parse_command
from engine.model.commands import (
    AcceptProposal,
    AddTask,
    Command,
    DeriveInsight,
    Embedding,
    NameEntity,
    NewItem,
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
from engine.model.events import ItemRecorded, ItemRetired, RelationRetired
from engine.model.pleas import PLEAS_ID, is_erasure_proposal
from engine.model.principal import CONSOLIDATION_ID, Principal
from engine.model.reference_resolution import ReferenceContext, resolve_reference
from engine.model.references import FrozenModel, ItemReference
from engine.model.state import ItemState
from engine.model.tracked_items import is_tracked
from engine.runtime.refusals import RefusedError, unwrap
from engine.text.analyzer import STOP_WORDS, separate_words
from memql.catalog.kinds import POSSIBLY_OUTDATED_BY
from memql.errors import conflict, invalid, suggest_name
from memql.types.values import Value, to_json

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
    if principal.id == PLEAS_ID:  # It alone proposes erasures.
        return items.create_item(view, command, principal)
    proposed_command = _parse_proposed_command(command.command, command.input)
    if fields := _remove_foreign_owner(view, proposed_command, command.input, principal):
        command = command.model_copy(update={"input": fields})
        proposed_command = _parse_proposed_command(command.command, fields)
    _check_references(view, proposed_command, principal)
    return items.create_item(view, command, principal)


def check_revision(view: DecisionView, command: ReviseItem, decision: Decision, principal: Principal) -> None:
    """Refuse a correction after which a proposal reaches further than the principal does."""
    proposal = decision.events[0] if decision.events and principal.id != PLEAS_ID else None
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
        if reference.id or is_foreign:
            require_item(view, reference, principal, ReferenceContext("input"))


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
    return unwrap(parse_command(name, fields))


def accept_proposal(view: DecisionView, command: AcceptProposal, principal: Principal, decide: DecideStep) -> Decision:
    """Carry out the proposed command with the permissions of the principal. The ids are those of the proposal and of
    what the command returns."""
    proposal = _find_open_proposal(view, command, principal)
    if is_erasure_proposal(proposal.properties):
        message = f"`{proposal.id}` proposes an erasure, which can't be part of a record with other writes"
        raise RefusedError(invalid("OWN_COMMAND", message, "id", "accept it alone, with the mutation `acceptProposal`"))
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
    if isinstance(proposed_command, SetGoal | AddTask):
        proposed_command = _accept_goal(staged_view, proposal, proposed_command, principal, decide)
    actor = _act_for(principal, proposal.owner)
    decision = decide(staged_view, _name_stream_owner(proposed_command, actor.id), actor)
    staged_view.add_events(decision.events)
    _record_decision(staged_view, proposal, "accepted", command.reason, decision.ids)
    staged_view.add_events(list(_retire_tracked_work(staged_view, proposal)))
    return Decision(tuple(staged_view.events), (proposal.id, *decision.ids))


def _accept_goal(
    view: StagedView, proposal: ItemState, command: SetGoal | AddTask, principal: Principal, decide: DecideStep
) -> Command:
    """Return a step that consolidation has proposed with its goal in place of the goal's proposal, which is accepted
    too if it is open. If the goal was rejected or is gone, the step is part of nothing."""
    goal = view.item(command.part_of.id) if command.part_of and command.part_of.id else None
    versions = view.recorded_versions(proposal.root) if goal else ()
    if goal is None or not versions or view.record(versions[0].born).actor != CONSOLIDATION_ID:
        return command
    if goal.kind == "Proposal" and principal.can_read(goal):
        # Goals can't lead to each other in a circle if each is older than its milestone.
        is_above = isinstance(command, AddTask) or goal.root < proposal.root
        is_open = not (goal.retired or goal.properties.get("decision"))
        if is_open and is_above and goal.properties.get("command") == SetGoal.__name__:
            view.add_events(decide(view, AcceptProposal(id=goal.id), principal).events)
        results = view.item_by_root(goal.root).properties.get("results")
        goal = view.item(str(results[0])) if isinstance(results, list) and results else None
    return command.model_copy(update={"part_of": ItemReference(id=goal.id) if goal and not goal.retired else None})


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
    proposal = _find_open_proposal(view, command, principal)
    staged_view = StagedView(view)
    _record_decision(staged_view, proposal, "rejected", command.reason, ())
    staged_view.add_events([*_dismiss_doubts(view, proposal), *_retire_tracked_work(view, proposal)])
    return Decision(tuple(staged_view.events), (proposal.id,))


def _retire_tracked_work(view: DecisionView, proposal: ItemState) -> Iterator[ItemRetired]:
    """Yield the end of the tracked task or goal that says what a decided proposal does. A person has now made it their
    own, or said that it is none."""
    kind = {AddTask.__name__: "Task", SetGoal.__name__: "Goal"}.get(str(proposal.properties.get("command")))
    events = map(view.item_by_root, neighbours(view, "DERIVED_FROM", proposal.root) if kind else ())
    memories = (find_memory(view, event) for event in events if event.kind == "Event" and event.owner == proposal.owner)
    roots = {root for memory in filter(None, memories) for root in neighbours(view, "DERIVED_FROM", memory.root, "in")}
    words = _read_words(proposal.properties.get("text"))
    for item in map(view.item_by_root, sorted(roots)):
        if item.kind == kind and is_tracked(item) and not item.retired and item.domain == proposal.domain:
            own_words = _read_words(item.properties.get("title"))
            if 2 * len(words & own_words) > min(len(words), len(own_words)):
                yield ItemRetired(item.id, item.root, item.dense, 0, "its proposal was decided")


def _read_words(text: Value) -> set[str]:
    return set(separate_words(str(text)).split()) - STOP_WORDS


def _dismiss_doubts(view: DecisionView, proposal: ItemState) -> Iterator[RelationRetired]:
    """Yield the events after which a fact is no longer possibly outdated, if the verdict that it ends is rejected."""
    if (proposal.properties.get("category"), proposal.properties.get("command")) != (VERDICT_CATEGORY, "SupersedeItem"):
        return
    sources = map(view.item_by_root, neighbours(view, "DERIVED_FROM", proposal.root))
    kinds = {each.root: each.kind for each in sources if (each.owner, each.domain) == (proposal.owner, proposal.domain)}
    for link in (link for root, kind in kinds.items() if kind == "Fact" for link in view.relations_at(root)):
        if link.kind == POSSIBLY_OUTDATED_BY and kinds.get(link.target) == "Event":
            yield RelationRetired(link.id, link.root, link.row)


def _find_open_proposal(
    view: DecisionView, command: AcceptProposal | RejectProposal, principal: Principal
) -> ItemState:
    proposal = items.find_changed_item(view, command, principal, command.if_version)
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
