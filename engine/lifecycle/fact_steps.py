"""The steps that find and write the facts of events whose memories exist already."""

from engine.lifecycle.annotation_step import annotate_events
from engine.lifecycle.batch import WORKER, Batch, StepContext
from engine.lifecycle.doubts.reply_verdicts import write_with_verdicts
from engine.lifecycle.entities.entity_names import find_new_names, parse_events
from engine.lifecycle.entities.owner_entities import read_own_names
from engine.lifecycle.facts.contradiction_proposals import propose_replacements
from engine.lifecycle.facts.fact_finder import find_facts
from engine.lifecycle.facts.model_entries import wait_for_tracking, write_entries
from engine.lifecycle.facts.noted_facts import write_notes
from engine.lifecycle.facts.outdated_facts import link_outdated_facts
from engine.lifecycle.facts.replaced_readings import withdraw_replaced
from engine.lifecycle.forgetting.step import honour_model_requests
from engine.lifecycle.ignored_sentences import ignore_sentences, mark_ignored
from engine.lifecycle.planning.memory_planner import plan_memories
from engine.lifecycle.proposals.work_proposals import propose_work
from engine.lifecycle.runs import count_results
from engine.lifecycle.tracking.turn_reader import TurnReader
from engine.model.commands import FoldState
from engine.refusals import unwrap
from engine.turns import finish


def plan_missing_facts(context: StepContext, batch: Batch) -> None:
    """Plan the facts in events that have a memory."""
    finish(annotate_events(context, batch))
    ignore_sentences(context, batch)
    finish(parse_events(context, batch))
    find_new_names(context, batch)
    read_own_names(context, batch)
    plan_memories(context, batch)
    find_facts(context, batch)


def write_facts(context: StepContext, batch: Batch, *, event_count: int) -> None:
    """Write the planned facts that are missing. `event_count` is added to the events of the run."""
    batch.fact_counts.clear()
    mark_ignored(context, batch)
    withdraw_replaced(context, batch)
    write_with_verdicts(context, batch)
    propose_work(context, batch)
    write_notes(context, batch)
    write_entries(context, batch)
    propose_replacements(context, batch)
    link_outdated_facts(context, batch)
    if batch.findings.forget_requests:
        finish(honour_model_requests(context, TurnReader(context.embedder, context.tenant.reader).model, batch))
    wait_for_tracking(context, batch)
    if counts := count_results(context, batch, event_count=event_count, memory_count=0):
        unwrap(context.tenant.write_sync(FoldState(items=counts), WORKER))
