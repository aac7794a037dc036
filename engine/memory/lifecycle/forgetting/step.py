"""Honour the pleas of a batch, and continue those that came shortly before it.

The assistant's reply to a plea, and a matter that is told after it, arrive in later batches. The proposal of the plea
says what was hidden for it, so nothing else has to survive a restart.
"""

from collections.abc import Callable, Iterator, Sequence
from functools import partial
from itertools import dropwhile, takewhile

import numpy as np
import structlog

from engine.database.read.read_view import ReadView
from engine.memory.forgetting.chat_reader import CHAT_EVENTS
from engine.memory.forgetting.matter import is_possible, may_hide
from engine.memory.forgetting.pleas import MAX_MESSAGE_CHARACTERS, find_plea, has_plain_form, is_conceivable
from engine.memory.lifecycle.annotation_step import read_surroundings
from engine.memory.lifecycle.batch import WORKER, Batch, StepContext, is_temporary
from engine.memory.lifecycle.forgetting.off_record import plan_staying_off_record
from engine.memory.lifecycle.forgetting.plea_planner import PleaPlanner, annotate_request
from engine.memory.lifecycle.forgetting.repeats import list_changed_memories, plan_repeats
from engine.memory.lifecycle.proposals.proposal_writer import find_proposal, write_proposal
from engine.memory.lifecycle.store_reads import read_when_ready
from engine.memory.llm.model_extractor import ModelFactExtractor
from engine.memory.tracking.turns import PhraseModel
from engine.model.commands import Command, FoldState, Propose
from engine.model.documents import is_section
from engine.model.messages import is_transcript_only
from engine.model.pleas import OFF_RECORD_STATE, PLEAS_ID, create_plea_key
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError, describe_for_log
from engine.runtime.turns import InTurns
from engine.text.annotated_text import AnnotatedText
from engine.text.annotation import Surroundings
from engine.text.assertions import is_plain_message
from engine.text.event_text import read_content
from engine.text.labels.labels import Act
from engine.text.speakers import Authorship, is_from_person, judge_authorship
from memql.compiler import Store

log = structlog.get_logger(__name__)

_ATTEMPTS = 3


def honour_pleas(context: StepContext, model: PhraseModel, batch: Batch) -> InTurns[None]:
    """Hide what the owners of a batch have asked to forget. The memories of the batch are written."""
    # An event that an undo has restored was read before.
    events = [each for each in batch.events if each.version == 1 and each.domain != "organization"]
    position = context.state.memory_position
    if context.tenant.limits.pleas_to_forget:
        with context.read_view() as view:
            pleas = {each.id: each for each in _find_recent_pleas(view, events)}
            answered = list(_find_answered(view, events))
        pleas |= {event.id: event for event in (*answered, *events) if _has_plea(context, batch, event, model)}
        for plea in (each for each in pleas.values() if each.stream not in batch.fiction):
            planner = PleaPlanner(plea, events, model)
            yield from _carry_out(context, plea, planner.plan, ("vectors", "texts"))
            yield from _carry_out(context, plea, planner.plan_guesses)
    spoken = [each for each in events if not (is_section(each) or is_transcript_only(each))]
    for stream in dict.fromkeys(each.stream for each in spoken):
        yield from _keep_hidden(context, [each for each in spoken if each.stream == stream], model)
    if context.state.memory_position > position:
        context.state.forget_last_memories(events)


def honour_model_requests(context: StepContext, model: PhraseModel, batch: Batch) -> InTurns[None]:
    """Do the same for the forget requests that only a language model has understood."""
    events, extractor = {event.id: event for event in batch.events}, context.extractor
    only_proposes = isinstance(extractor, ModelFactExtractor) and extractor.model.options.verdicts == "propose"
    for request in batch.findings.forget_requests if context.tenant.limits.pleas_to_forget else ():
        if (plea := events[request.source.id]).domain == "organization":
            continue
        with context.read_view() as view:  # The reply may have come since.
            last = view.items([int(view.state_values(plea.stream).get("consolidated", plea.dense))])
        planner = PleaPlanner(plea, [plea, *last], model, request, only_proposes=only_proposes)
        yield from _carry_out(context, plea, planner.plan, ("vectors", "texts"))
        yield from _carry_out(context, plea, planner.plan_guesses)


def _keep_hidden(context: StepContext, events: Sequence[ItemState], model: PhraseModel) -> InTurns[None]:
    """Hide what the new events of one conversation have of hidden sentences, and all if it is off the record."""
    with context.read_view() as view:
        is_off_record = OFF_RECORD_STATE in view.state_values(events[0].stream)
        changed = list_changed_memories(view, events[0].stream)
    if is_off_record:
        yield from _carry_out(context, events[0], partial(plan_staying_off_record, events=events, model=model))
    for event in events if changed else ():
        yield from _carry_out(context, event, partial(plan_repeats, event=event, changed=changed, model=model))


def _carry_out(
    context: StepContext, event: ItemState, plan: Callable[[ReadView], Sequence[Command]], stores: Sequence[Store] = ()
) -> InTurns[None]:
    for _ in range(_ATTEMPTS):
        commands = yield from read_when_ready(context.tenant, stores, plan)
        if all(_write(context, event, command) for command in commands):
            return
    log.error("plea not honoured", id=event.id)


def _has_plea(context: StepContext, batch: Batch, event: ItemState, model: PhraseModel) -> bool:
    if not _may_ask(event):
        return False
    text = _read_text(event)
    if (annotation := batch.annotations.get(event.id)) is None:
        with context.read_view() as view:
            annotation = annotate_request(view, event, text)
    if (plea := find_plea(text, model, annotation)) is None:
        return False
    with context.read_view() as view:
        return is_possible(plea, _read_replies(view, event))


def _may_ask(event: ItemState) -> bool:
    return not is_section(event) and judge_authorship(event) is not Authorship.OTHER


def _read_text(event: ItemState) -> AnnotatedText:
    return AnnotatedText(read_content(event), str(event.properties.get("author") or ""))


def _read_replies(view: ReadView, event: ItemState) -> list[str]:
    """Return what others than its writer have said just after an event. A later reply has the event read again."""
    versions = view.scope.visible_in_stream(event.stream, "Event")
    following = view.items(versions[versions > event.dense][:CHAT_EVENTS].tolist())
    return [
        read_content(each)
        for each in takewhile(lambda it: not is_from_person(it), dropwhile(is_from_person, following))
    ]


def find_possible_pleas(view: ReadView, events: Sequence[ItemState], model: PhraseModel) -> Iterator[ItemState]:
    """Yield those of some events without memories, and of the messages that they answer, that may hide words."""
    if not view.limits.pleas_to_forget:
        return
    for event in filter(_may_ask, (*_find_answered(view, events), *events)):
        text = _read_text(event)
        if not _may_have_plea(view, text, model):
            continue

        annotation = view.reader.read(text.text, read_surroundings(view, event)) if view.reader else None
        if (plea := find_plea(text, model, annotation)) and may_hide(plea, _read_replies(view, event)):
            yield event


def _may_have_plea(view: ReadView, text: AnnotatedText, model: PhraseModel) -> bool:
    """Return whether a message has to be read. Of a long one, the few sentences whose words allow a plea are first read
    alone, which costs far less."""
    if view.reader is None or model.is_multilingual:
        return True

    sentences = text.sentences if len(text.text) <= MAX_MESSAGE_CHARACTERS else ()
    for sentence in (each for each in sentences if is_conceivable(each) or has_plain_form(each)):
        if is_plain_message(text) or Act.FORGET in sentence.labels:
            return True
        alone = view.reader.read(sentence.text, Surroundings())
        if alone is None or any(each[Act.FORGET] > 0 for each in alone.sentences):
            return True
    return False


def _find_answered(view: ReadView, events: Sequence[ItemState]) -> Iterator[ItemState]:
    """Yield the earlier events that these begin with a reply to. That may show one to be a plea."""
    for stream, first in {event.stream: event for event in reversed(events)}.items():
        if not is_from_person(first):
            versions = view.scope.visible_in_stream(stream, "Event")
            yield from view.items(versions[versions < first.dense][-1:].tolist())


def _find_recent_pleas(view: ReadView, events: Sequence[ItemState]) -> Iterator[ItemState]:
    """Yield the events shortly before these, in their conversations, for which something was hidden."""
    columns = view.scope.columns
    for stream, first in {event.stream: event for event in reversed(events)}.items():
        versions = columns.by_stream.find([stream], view.scope.count)
        kinds, died = columns.column("kind")[versions], columns.column("died")[versions]
        recent = np.sort(versions[(kinds == columns.codes["Event"]) & (versions < first.dense)])[-CHAT_EVENTS:].tolist()
        has_ended = (kinds == columns.codes.get("Memory", -1)) & (died <= view.position)
        if recent and (died[has_ended] >= columns.column("born")[recent[0]]).any():  # Rarely, and cheap to tell.
            earlier = (each for each in view.items(recent) if not each.retired)
            yield from (each for each in earlier if find_proposal(view, each.owner, create_plea_key(each.id)))


def _write(context: StepContext, plea: ItemState, command: Command) -> bool:
    """Write a command, and return False if it has to be planned again."""
    if isinstance(command, Propose):
        write_proposal(context, command)
        return True
    # Whatever was found, this principal can change nothing of anybody else, or of the organization.
    principal = Principal(PLEAS_ID, frozenset([plea.owner]), is_end_user=True, receives_grants=False)
    result = context.tenant.write_sync(command, WORKER if isinstance(command, FoldState) else principal)
    if isinstance(result, Receipt):
        context.state.memory_position = max(context.state.memory_position, result.position)
        return True
    if is_temporary(result):
        raise RefusedError(result)
    log.warning("plea refused", id=plea.id, problem=describe_for_log(result))
    return False
