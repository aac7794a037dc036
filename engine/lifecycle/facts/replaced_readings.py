"""Let a language model's reading of a message replace the earlier one, with all that was derived from that.

What a person has changed or linked to stays. Each step writes only what differs, so it can be repeated after a crash.
"""

from collections.abc import Iterator, Sequence

from engine.journal.provenance import VersionChange, read_creations
from engine.lifecycle.batch import WORKER, Batch, StepContext
from engine.lifecycle.entities.owner_entities import plan_unnaming
from engine.lifecycle.facts.meant_facts import find_annotations
from engine.lifecycle.facts.noted_facts import find_read_memory
from engine.lifecycle.proposals.proposal_writer import write_once
from engine.lifecycle.proposals.task_proposals import WORK_CATEGORY
from engine.lifecycle.proposals.verdicts import find_memory
from engine.llm.grounding import find_stems
from engine.model.commands import (
    CONSOLIDATION_ID,
    MODEL_READING_REASON,
    REREAD_STATEMENT,
    Command,
    Curate,
    RetireItem,
    RetireRelation,
    ReviseItem,
    Undo,
)
from engine.model.events import FOLLOWED_SOURCE, REPLACED_BY_STATEMENT
from engine.model.item_names import normalize_name
from engine.model.state import NEVER, ItemState, RelationState
from engine.read.profile_items import read_pin
from engine.read.read_options import ReadOptions
from engine.read.read_view import ReadView
from engine.text.annotation import ANNOTATION_PROPERTY, Attribution, SentenceAnnotation, format_annotation
from engine.text.fact_extractor import ExtractedFact
from engine.text.label_matching import overlaps
from engine.text.labels.labels import TASKS, Act
from engine.text.speakers import list_user_names
from memql.catalog.catalog import MODEL_LABELS, POSSIBLY_OUTDATED_BY

_ANY_TIME = ReadOptions(valid_at=None)


def find_replaced_links(view: ReadView, batch: Batch) -> Iterator[RelationState]:
    """Yield the links by which facts and proposed tasks cite sentences in which the model doesn't find them."""
    for event in (each for each in batch.events if each.id in batch.model_annotations):
        for link in view.relations(view.expand([event.root], "in", ["DERIVED_FROM"]).rows):
            if not (sentences := _find_read_sentences(batch, event, link)):
                continue
            (item,) = view.last_known_items([link.source])
            if item.kind == "Fact" and "asserted_at" in link.properties:
                is_replaced = not any(_confirms(view, new, item) for new in batch.facts.get(event.id, ()))
            else:
                is_proposed = item.kind == "Proposal" and item.properties.get("category") == WORK_CATEGORY
                is_planned = any(
                    each.find_max((*TASKS, Act.GOAL)) == 1 and each[Attribution.SELF] for each in sentences
                )
                is_replaced = is_proposed and not is_planned
            if is_replaced and _is_untouched(view, item):
                yield link


def _find_read_sentences(batch: Batch, event: ItemState, link: RelationState) -> Sequence[SentenceAnnotation]:
    """Return the sentences that a link cites, if the model has annotated all of them."""
    start, end = link.properties.get("start"), link.properties.get("end")
    if not (isinstance(start, int) and isinstance(end, int)):
        return ()
    sentences = find_annotations(event, batch.model_annotations[event.id], (start, end))
    return sentences if all(each.is_from_model for each in sentences) else ()


def _confirms(view: ReadView, new: ExtractedFact, old: ItemState) -> bool:
    """Return whether a fact keeps its ID. The parser's makes way for a fuller text, unless it has ended."""
    values = old.properties
    if (values.get("predicate"), bool(values.get("negated"))) != (new.predicate, new.negated):
        return False
    names = map(normalize_name, list_user_names(view.index.item(str(values.get("subject")))))
    shorter, longer = sorted((find_stems(str(each or "")) for each in (values.get("object"), new.object)), key=len)
    is_settled = old.valid_to != NEVER or MODEL_LABELS in values or new.predicate == "named"
    says_as_much = is_settled or find_stems(new.text or "") <= find_stems(str(values.get("text")))
    return normalize_name(new.subject) in names and shorter <= longer and says_as_much


def _is_untouched(view: ReadView, item: ItemState) -> bool:
    """Return whether only consolidation has written an item, and nobody else has derived anything from it."""
    if item.retired or item.erased:
        return False
    links = view.relations(view.expand([item.root], "any", ["DERIVED_FROM"]).rows)
    changes = (*read_creations(view.index.db, view.history(item.id)).values(), *_read_creations(view, links))
    return all(each.actor == CONSOLIDATION_ID or each.reason == FOLLOWED_SOURCE for each in changes)


def _read_creations(view: ReadView, links: Sequence[RelationState]) -> list[VersionChange]:
    changes = read_creations(view.index.db, links) if links else {}
    return [changes[link.row] for link in links]


def withdraw_replaced(context: StepContext, batch: Batch) -> None:
    """Withdraw the replaced items, and the endings and doubts that rules have drawn from the messages."""
    for link in batch.replaced_links:
        with context.tenant.read_view(WORKER, _ANY_TIME) as view:  # Withdrawing one fact may reopen the next.
            command = _plan_withdrawal(view, link)
        if command:
            write_once(context, command)
    for event in (each for each in batch.events if each.id in batch.model_annotations):
        with context.tenant.read_view(WORKER, _ANY_TIME) as view:
            reversals = list(_plan_reversals(view, batch, event))
        for reversal in reversals:
            write_once(context, reversal)


def _plan_withdrawal(view: ReadView, link: RelationState) -> Curate | None:
    (item,) = view.last_known_items([link.source])
    if not _is_untouched(view, item):
        return None
    others = (it for it in view.relations(view.expand([item.root], "out", ["DERIVED_FROM"]).rows) if it.id != link.id)
    sources = view.last_known_items(each.target for each in others if "asserted_at" in each.properties)
    steps: list[Command] = [RetireRelation(id=link.id, reason=MODEL_READING_REASON)]
    if all(each.retired for each in sources):
        steps = [
            *plan_unnaming(view, item, MODEL_READING_REASON),
            RetireItem(id=item.id, echoes=False, reason=MODEL_READING_REASON),
        ]
    return Curate(statement=REREAD_STATEMENT, read_at=view.position, read=(item.id,), steps=tuple(steps))


def _plan_reversals(view: ReadView, batch: Batch, event: ItemState) -> Iterator[Command]:
    """The model has seen these facts beside the message, so only its verdict changes them."""
    unjudged_ids = batch.findings.shown_facts.difference(each.old for each in batch.findings.fact_verdicts)
    unjudged = set(view.roots_of(unjudged_ids).values())
    doubts = view.relations(view.expand([event.root], "in", [POSSIBLY_OUTDATED_BY]).rows)
    for link, change in zip(doubts, _read_creations(view, doubts), strict=True):
        if link.source in unjudged and change.actor == CONSOLIDATION_ID and _find_read_sentences(batch, event, link):
            yield RetireRelation(id=link.id, reason=MODEL_READING_REASON)
    memory = find_memory(view, event)
    endings = view.relations(view.expand([memory.root], "out", ["SUPERSEDES"]).rows) if memory else []
    for link, change in zip(endings, _read_creations(view, endings), strict=True):
        if link.target in unjudged and (change.actor, change.reason) == (CONSOLIDATION_ID, REPLACED_BY_STATEMENT):
            yield Undo(position=change.position, reason=MODEL_READING_REASON)


def plan_annotations(view: ReadView, batch: Batch) -> Iterator[Curate]:
    """Yield the commands that store the model's annotations in the memories, which the trackers then follow."""
    for event in (each for each in batch.events if each.id in batch.model_annotations):
        memory = find_read_memory(view, event)
        if memory and not view.catalog.is_redeclared("Memory", ANNOTATION_PROPERTY):
            value = format_annotation(batch.model_annotations[event.id], str(memory.properties["text"]))
            if value != memory.properties.get(ANNOTATION_PROPERTY):
                step = ReviseItem(id=memory.id, set={ANNOTATION_PROPERTY: value}, reason=MODEL_READING_REASON)
                yield Curate(statement=REREAD_STATEMENT, read_at=view.position, read=(memory.id,), steps=(step,))


def is_unpinned(view: ReadView, event: ItemState, fact: ExtractedFact) -> bool:
    """Return whether a person has unpinned what an earlier reading made of the sentence of a fact."""
    memory = find_memory(view, event)
    links = view.relations(view.expand([it.root for it in (event, memory) if it], "in", ["DERIVED_FROM"]).rows)
    roots = (
        it.source
        for it in links
        if overlaps(it.properties.get("start"), it.properties.get("end"), [(fact.start, fact.end)])
    )
    return any(read_pin(view, each) is False for each in view.last_known_items(roots))
