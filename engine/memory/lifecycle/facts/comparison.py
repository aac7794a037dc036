"""Compare what was derived from a message with what it gives now, and plan the difference.

A sentence no longer gives a fact if it is ignored or fiction, if the reader finds that it isn't meant, or if a language
model reads it otherwise. Tracked items follow the message's memory: see `lifecycle/tracking/reconciliation.py`.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from engine.database.journal.provenance import VersionChange, read_creations
from engine.database.projections.columns.adjacency import Direction
from engine.database.read.read_view import ReadView
from engine.database.read.tracked_items import read_tags
from engine.memory.lifecycle.annotation_step import lacks_annotation, read_stored_annotation
from engine.memory.lifecycle.batch import Batch
from engine.memory.lifecycle.entities.aliases import plan_unnaming
from engine.memory.lifecycle.facts.meant_facts import find_annotations, is_meant, is_pinned_claim
from engine.memory.lifecycle.facts.noted_facts import find_read_memory
from engine.memory.lifecycle.ignored_sentences import find_ignored, locate_spans
from engine.memory.lifecycle.proposals.verdicts import find_memory
from engine.memory.lifecycle.proposals.work_proposals import WORK_CATEGORY
from engine.memory.lifecycle.runs import read_run
from engine.memory.lifecycle.tracking.earlier_readings import select_annotation
from engine.memory.llm.grounding import find_stems
from engine.memory.profiles.sections import read_model_labels
from engine.memory.reads.overrides import find_overrides, is_derived, is_untouched, still_tells_erased_fact
from engine.model.commands import (
    IGNORED_REASON,
    MODEL_READING_REASON,
    REREAD_REASON,
    REREAD_STATEMENT,
    SETTINGS_STATEMENT,
    Command,
    Curate,
    RetireItem,
    RetireRelation,
    ReviseItem,
    Undo,
)
from engine.model.events import REPLACED_BY_STATEMENT
from engine.model.item_names import normalize_name
from engine.model.principal import CONSOLIDATION_ID
from engine.model.state import NEVER, ItemState, RelationState
from engine.text.annotation import ANNOTATION_PROPERTY, Annotation, Attribution, SentenceAnnotation, format_annotation
from engine.text.fact_extractor import ExtractedFact
from engine.text.label_matching import overlaps
from engine.text.labels.labels import TASKS, Act
from engine.text.passages import Span
from engine.text.speakers import find_speaker, list_user_names
from memql.catalog.kinds import MODEL_LABELS, PINNED, POSSIBLY_OUTDATED_BY

_LOCAL_METHODS = ("rules ", "parser ")


@dataclass(frozen=True, slots=True)
class Comparison:
    """Compares the items of a view with the settings of that view, and with what a batch has read."""

    view: ReadView
    batch: Batch

    def plan_changes(self, event: ItemState) -> Iterator[Command]:
        """Yield the commands for one message. One record changes its memory and facts, so `undo` brings both back."""
        view, batch, steps = self.view, self.batch, list[ReviseItem | RetireItem | RetireRelation]()
        is_contested = False
        for link in {each.source: each for each in _read_links(view, event, "in", "DERIVED_FROM")}.values():
            (item,) = view.last_known_items([link.source])
            if item.kind != "Fact" and link not in batch.replaced_links:
                continue
            is_contested |= bool(verdict := self._judge(item, link))
            if verdict and (reason := self.find_withdrawal(item)):
                steps += (*plan_unnaming(view, item, reason), RetireItem(id=item.id, echoes=False, reason=reason))
            elif link in batch.replaced_links:  # The other verdicts can be computed again, so their links stay.
                steps.append(RetireRelation(id=link.id, reason=MODEL_READING_REASON))
            elif batch.applies_labels and (pin := find_new_pin(view, item)) is not None:
                steps.append(ReviseItem(id=item.id, set={PINNED: pin or None}, reason="the pinned labels have changed"))
        memory = find_memory(view, event)
        if memory and event.id in batch.annotations.keys() & batch.unannotated and lacks_annotation(view, event):
            annotation, is_news = select_annotation(view, memory, batch.annotations[event.id])
            if is_news or is_contested:  # A new version takes space, and comes last in lists.
                steps += _plan_annotation(memory, annotation, REREAD_REASON)
        if steps:
            read = tuple(str(each.id) for each in steps if not isinstance(each, RetireRelation))
            statement = SETTINGS_STATEMENT if batch.applies_labels else REREAD_STATEMENT
            yield Curate(statement=statement, read_at=view.position, read=read, steps=tuple(steps))
        yield from self._plan_reversals(event, memory)

    def find_withdrawal(self, item: ItemState) -> str | None:
        """Return why no source gives a fact or a proposal any more; None if it stays."""
        links = _read_links(self.view, item, "out", "DERIVED_FROM")
        verdicts = {link.row: self._judge(item, link) for link in links}
        gone = {each.root for each in self.view.last_known_items(it.target for it in links) if each.retired}
        # The other sources only explain the words of those that assert it.
        asserting = [each for each in links if "asserted_at" in each.properties] or links
        is_told = item.kind == "Fact" and any(not verdicts[it.row] and it.target not in gone for it in asserting)
        return None if is_told or not is_untouched(self.view, item) else next(filter(None, verdicts.values()), None)

    def _judge(self, item: ItemState, link: RelationState) -> str | None:
        """Return why the source at the end of a link no longer gives an item; None if it does."""
        view, batch, (event,) = self.view, self.batch, self.view.items([link.target])
        if link in batch.replaced_links:
            return MODEL_READING_REASON
        if self._cites_ignored(event, link):
            return IGNORED_REASON
        if not (batch.unannotated and (span := _read_span(link))) or MODEL_LABELS in item.properties:
            return None
        annotation = batch.annotations.get(event.id) or read_stored_annotation(view, event)
        names = list_user_names(view.index.item(str(item.properties.get("subject"))))
        if is_meant(event, annotation, span, names, str(item.properties.get("predicate"))):
            return None
        method = read_run(view, item).get("method")
        return REREAD_REASON if method is None or str(method).startswith(_LOCAL_METHODS) else None

    def _cites_ignored(self, event: ItemState, link: RelationState) -> bool:
        spans = event.kind == "Event" and find_ignored(self.view, [event], self.batch.annotations).get(event.id)
        start, end = _read_span(link) or (None, None)
        return bool(spans and overlaps(start, end, locate_spans(event, spans)))

    def _plan_reversals(self, event: ItemState, memory: ItemState | None) -> Iterator[Command]:
        """Take back the doubts and endings of facts that rules have drawn from a message. If a model has seen a fact
        beside the message, only its verdict changes that fact."""
        view, batch = self.view, self.batch
        shown = batch.findings.shown_facts if event.id in batch.model_annotations else set()
        unjudged = view.roots_of(shown.difference(each.old for each in batch.findings.fact_verdicts)).values()
        for link, _ in _read_derived_links(view, event, "in", POSSIBLY_OUTDATED_BY):
            if self._cites_ignored(event, link):
                yield RetireRelation(id=link.id, reason=IGNORED_REASON)
            elif link.source in unjudged and _find_read_sentences(batch, event, link):
                yield RetireRelation(id=link.id, reason=MODEL_READING_REASON)
        for link, change in _read_derived_links(view, memory, "out", "SUPERSEDES") if memory else ():
            if event.stream in batch.fiction and view.items([link.target])[0].kind == "Fact":
                yield Undo(position=change.position, reason=IGNORED_REASON)
            elif link.target in unjudged and change.reason == REPLACED_BY_STATEMENT:
                yield Undo(position=change.position, reason=MODEL_READING_REASON)


def find_replaced_links(view: ReadView, batch: Batch) -> Iterator[RelationState]:
    """Yield the links by which facts and proposed tasks cite sentences in which the model doesn't find them."""
    for event in (each for each in batch.events if each.id in batch.model_annotations):
        if still_tells_erased_fact(view, event):  # The model's facts are left out, so they replace nothing.
            continue
        for link in _read_links(view, event, "in", "DERIVED_FROM"):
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
            if is_replaced and is_untouched(view, item):
                yield link


def _find_read_sentences(batch: Batch, event: ItemState, link: RelationState) -> Sequence[SentenceAnnotation]:
    """Return the sentences that a link cites, if the model has annotated all of them."""
    sentences = find_annotations(event, batch.model_annotations.get(event.id), _read_span(link) or (0, 0))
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


def plan_annotations(view: ReadView, batch: Batch) -> Iterator[Curate]:
    """Yield the commands that store a language model's annotations in the memories."""
    for event in (each for each in batch.events if each.id in batch.model_annotations):
        if (memory := find_read_memory(view, event)) and not view.catalog.is_redeclared("Memory", ANNOTATION_PROPERTY):
            for step in _plan_annotation(memory, batch.model_annotations[event.id], MODEL_READING_REASON):
                yield Curate(statement=REREAD_STATEMENT, read_at=view.position, read=(memory.id,), steps=(step,))


def _plan_annotation(memory: ItemState, annotation: Annotation, reason: str) -> Iterator[ReviseItem]:
    value = format_annotation(annotation, str(memory.properties["text"]))
    if value != memory.properties.get(ANNOTATION_PROPERTY):
        yield ReviseItem(id=memory.id, set={ANNOTATION_PROPERTY: value}, reason=reason)


def find_new_pin(view: ReadView, item: ItemState) -> bool | None:
    """Return whether a fact or a statement becomes pinned or unpinned; None if it stays as it is."""
    pin = item.properties.get(PINNED)
    if pin is False or item.valid_to <= view.now or view.catalog.is_redeclared(item.kind, PINNED):
        return None
    has_pinned_tag = any(tag in view.catalog.settings.pinned_labels for tag in read_tags(item))
    is_pinned = _is_pinned_fact(view, item) if item.kind == "Fact" else has_pinned_tag
    return (
        is_pinned
        if is_pinned != bool(pin) and PINNED not in find_overrides(view, item) and is_derived(view, item)
        else None
    )


def _is_pinned_fact(view: ReadView, fact: ItemState) -> bool:
    names = list_user_names(view.item(str(fact.properties.get("subject"))))
    for link in _read_links(view, fact, "out", "DERIVED_FROM"):
        (event,), span = view.items([link.target]), _read_span(link)
        if span and (find_speaker(event) in names or Act.HEALTH in read_model_labels(fact.properties)):
            return is_pinned_claim(fact.properties, event, read_stored_annotation(view, event), span, view.catalog)
    return False


def _read_links(view: ReadView, item: ItemState, direction: Direction, kind: str) -> list[RelationState]:
    return view.relations(view.expand([item.root], direction, [kind]).rows)


def _read_derived_links(
    view: ReadView, item: ItemState, direction: Direction, kind: str
) -> list[tuple[RelationState, VersionChange]]:
    changes = read_creations(view.index.db, links := _read_links(view, item, direction, kind))
    return [(link, changes[link.row]) for link in links if changes[link.row].actor == CONSOLIDATION_ID]


def _read_span(link: RelationState) -> Span | None:
    start, end = link.properties.get("start"), link.properties.get("end")
    return (start, end) if isinstance(start, int) and isinstance(end, int) else None
