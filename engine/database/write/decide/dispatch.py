"""Decide what a command does: return the events to record, or a refusal. All functions are pure; the `DecisionView`
passed to them is their only access to the tenant's data. They raise `RefusedError`; `decide` returns its refusal."""

from contextlib import suppress
from dataclasses import replace

from engine.database.write.decide import (
    answers,
    claims,
    declarations,
    dependents,
    documents,
    entity_merge,
    fact_corrections,
    facts,
    grants,
    items,
    proposals,
    relations,
    statements,
    streams,
    tasks,
)
from engine.database.write.decide.access import check_access
from engine.database.write.decide.decision import Decision, DecisionView
from engine.database.write.decide.external_keys import check_restored_keys
from engine.database.write.decide.fact_validity import reopen_unlinked_facts
from engine.database.write.decide.placement import check_placement
from engine.database.write.decide.sentence_removals import check_sentence, remove_statements, went_with_statement
from engine.database.write.decide.staged_view import StagedView
from engine.model.catalog_commands import (
    ConfigureTenant,
    DeclareIndex,
    DeclareLabel,
    DeclarePredicate,
    DeclareProperty,
    DeclareRelationKind,
    DeclareTypes,
    DropIndex,
    MigrateJournal,
    SetCatalog,
)
from engine.model.commands import (
    REREAD_STATEMENT,
    SETTINGS_STATEMENT,
    UNDO_CHANGE_STATEMENT,
    AcceptGrant,
    AcceptProposal,
    BlockSharer,
    Command,
    CommandRequest,
    CreateGrant,
    Curate,
    FoldState,
    NewItem,
    OpenStream,
    Propose,
    RateAnswer,
    RecordAnswer,
    RecordEvents,
    RecordUse,
    RejectProposal,
    Relate,
    RememberFact,
    RetireItem,
    RetireRelation,
    ReviseItem,
    ReviseRelation,
    RevokeGrant,
    SupersedeItem,
    UnblockSharer,
)
from engine.model.document_commands import PutDocument, RemoveDocument
from engine.model.events import DependentsFollowed, ItemRecorded, ItemRetired
from engine.model.principal import CONSOLIDATION_ID, Principal
from engine.model.record_format import SkippedEvent
from engine.runtime.refusals import RefusedError
from memql.catalog.partitions import HOME
from memql.errors import Refusal


def decide(view: DecisionView, request: CommandRequest) -> Decision | Refusal:
    """Decide a request on the state in `view`. Writes nothing; the committer records the events."""
    command, principal = request.command, request.principal
    sources: list[int] = []

    def decide_step(step_view: DecisionView, step: Command, step_principal: Principal) -> Decision:
        step_decision = _decide_command(step_view, step, step_principal, decide_step)
        if source := dependents.find_changed_source(step, step_decision):
            sources.append(source)
        return step_decision

    try:
        if isinstance(command, Curate):
            decision = statements.decide_statement(view, command, principal, decide_step, request.budget)
        else:
            decision = decide_step(view, command, principal)
        if _is_plain_load(view, command) and not request.removals:
            check_access(view, decision.events, principal)
            return decision
        is_undoing = isinstance(command, Curate) and command.statement == UNDO_CHANGE_STATEMENT
        # Consolidation revises its insights all the time, which says nothing about what people concluded from them.
        is_rereading = isinstance(command, Curate) and command.statement in (REREAD_STATEMENT, SETTINGS_STATEMENT)
        if (sources or request.removals) and (principal.id != CONSOLIDATION_ID or is_rereading):
            removed, memories, kept = remove_statements(view, decision.events, request.removals, principal)
            events = (*decision.events, *removed)
            changes = dependents.follow_sources(
                view, events, [*sources, *memories], principal, kept, withdraws=is_rereading or is_undoing
            )
            decision = replace(decision, events=(*events, *changes))
            if principal.admin and view.catalog.partitions and view.catalog.partition == HOME:
                changed = (event.root for event in changes if isinstance(event, ItemRecorded | ItemRetired))
                followed = DependentsFollowed(tuple(dict.fromkeys([*sources, *memories, *changed])))
                decision = replace(decision, events=(*decision.events, followed))
        if is_undoing:
            decision = replace(decision, events=(*decision.events, *reopen_unlinked_facts(view, decision.events)))
        check_restored_keys(view, decision.events, "valid_to")
        claims.check_claims(view, decision.events, principal)
        answers.complete_answers(view, decision.events, principal)
        decision = grants.mark_grants(view, decision, principal)
        grants.check_grants(view, decision.events, principal)
        grants.check_responses(view, decision.events)
        check_access(view, decision.events, principal)
        tasks.check_work(view, decision.events, principal, decision.ids if isinstance(command, Curate) else ())
    except RefusedError as error:
        return error.refusal
    return streams.index_fiction(decision)


def find_skipped_events(view: DecisionView, request: CommandRequest) -> tuple[SkippedEvent, ...]:
    """Return the events that a repeated request skips. Its record has only the others, so it is decided again."""
    if not isinstance(request.command, RecordEvents) or request.command.on_error == "fail":
        return ()
    decision = decide(view, request)
    return () if isinstance(decision, Refusal) else decision.skipped_events


def _is_plain_load(view: DecisionView, command: Command) -> bool:
    """Return whether a command only creates rows in bulk, none of a kind with rules."""
    if not isinstance(command, Curate) or not command.bulk or command.steps:
        return False
    return view.catalog.relations.keys().isdisjoint(command.bulk.relation_kinds)


def _decide_command(
    view: DecisionView, command: Command, principal: Principal, decide_step: statements.DecideStep
) -> Decision:
    if principal.id == CONSOLIDATION_ID and isinstance(command, NewItem):
        dependents.check_sources(view, command)
    match command:
        case RecordEvents():
            return streams.record_events(view, command, principal)
        case OpenStream():
            return streams.open_stream(view, command, principal)
        case PutDocument():
            return documents.put_document(view, command, principal, decide_step)
        case RemoveDocument():
            return documents.remove_document(view, command, principal, decide_step)
        case RememberFact():
            return facts.remember_fact(view, command, principal)
        case Propose():
            return proposals.propose(view, command, principal)
        case AcceptProposal():
            return proposals.accept_proposal(view, command, principal, decide_step)
        case RejectProposal():
            return proposals.reject_proposal(view, command, principal)
        case NewItem():
            return items.create_item(view, command, principal)
        case ReviseItem():
            decision = items.revise_item(view, command, principal)
            proposals.check_revision(view, command, decision, principal)
            facts.check_revision(view, decision)
            decision = fact_corrections.complete_correction(view, command, decision, principal)
            # With a new text, the facts of the old one have to follow it instead.
            return decision if "text" in command.set else dependents.unpin_derived(view, command, decision, principal)
        case RetireItem(sentence=str()):
            return check_sentence(view, command, principal)
        case RetireItem() if went_with_statement(view, command, principal):
            return Decision((), (str(command.id),))
        case RetireItem():
            return items.retire_item(view, command, principal)
        case SupersedeItem():
            return entity_merge.supersede_item(view, command, principal)
        case Relate():
            return relations.create_relation(view, command, principal)
        case ReviseRelation():
            return relations.revise_relation(view, command, principal)
        case RetireRelation():
            return relations.retire_relation(view, command, principal)
        case DeclareRelationKind():
            return declarations.declare_relation_kind(view, command)
        case DeclareProperty():
            return declarations.declare_property(view, command)
        case DeclareLabel():
            return declarations.declare_label(view, command)
        case DeclarePredicate():
            return declarations.declare_predicate(view, command)
        case DeclareIndex():
            return declarations.declare_index(view, command, principal)
        case DropIndex():
            return declarations.drop_index(view, command, principal)
        case MigrateJournal():
            return declarations.store_settings(view)
        case ConfigureTenant():
            return declarations.configure_tenant(view, command, principal)
        case DeclareTypes():
            return declarations.declare_types(view, command, principal)
        case SetCatalog():
            return declarations.set_catalog(view, command)
        case RecordAnswer():
            return answers.record_answer(view, command, principal)
        case RateAnswer():
            return answers.rate_answer(view, command, principal)
        case CreateGrant():
            return grants.create_grant(view, command, principal)
        case RevokeGrant():
            return grants.revoke_grant(view, command, principal)
        case AcceptGrant():
            return grants.accept_grant(view, command, principal)
        case BlockSharer():
            return grants.block_sharer(view, command, principal)
        case UnblockSharer():
            return grants.unblock_sharer(view, command, principal)
        case RecordUse():
            return _record_use(view, command, principal)
        case FoldState():
            return declarations.fold_state(view, command, principal)
    raise AssertionError(f"{type(command).__name__} has no decision")


def _record_use(view: DecisionView, command: RecordUse, principal: Principal) -> Decision:
    staged_view = StagedView(view)
    if command.items:
        staged_view.add_events(declarations.fold_state(view, command, principal).events)
    for change in command.relations:
        with suppress(RefusedError):  # An end of it was forgotten or erased since it was cited.
            if isinstance(change, Relate):
                events = relations.create_relation(staged_view, change, principal).events
            else:
                events = relations.revise_relation(staged_view, change, principal).events
            if not check_placement(staged_view, change, events):  # A partition doesn't link two copies.
                staged_view.add_events(events)
    return Decision(tuple(staged_view.events))
