"""Have the reader annotate a message that became a memory without it, and withdraw the facts that it doesn't support.

One record changes the memory and its facts, so `undo` brings both back. Tasks, goals and amounts follow the memory.
"""

from collections.abc import Iterator
from dataclasses import replace

import numpy as np

from engine.context.messages import Message, MessageReader
from engine.journal.provenance import read_creations
from engine.lifecycle.annotation_step import read_stored_annotation, read_surroundings
from engine.lifecycle.facts.meant_facts import is_meant
from engine.lifecycle.tracking.earlier_readings import list_item_links
from engine.model.commands import CONSOLIDATION_ID, REREAD_STATEMENT, Curate, RetireItem, ReviseItem
from engine.model.events import FOLLOWED_SOURCE
from engine.model.label_changes import omit_label_changes
from engine.model.state import ItemState
from engine.read.read_view import ReadView
from engine.search.weights import SELECTION_WEIGHTS
from engine.text.annotation import ANNOTATION_PROPERTY, Annotation, Reader, SentenceAnnotation, format_annotation
from engine.text.annotation.annotation import LIKELY
from engine.text.annotation.spans import CHORES, FIGURES, SpanKind
from engine.text.event_text import read_memory_text
from engine.text.labels.labels import TASKS, Act
from engine.text.speakers import list_user_names
from memql.catalog.catalog import RUN_KIND

_REASON = "its message was read again with its conversation"
_TRACKED_KINDS = frozenset((*CHORES, *FIGURES)) - {SpanKind.FINISH}
_LOCAL_METHODS = ("rules ", "parser ")


def plan_rereading(view: ReadView, reader: Reader, memory: ItemState) -> Curate | None:
    """Return the command for the unchanged memory of a person's message. Return None if its annotation would change
    nothing, as for most messages: a new version costs as much space as the first."""
    event = view.index.item(str(memory.properties.get("external_key")))
    if event is None or event.kind != "Event" or (text := read_memory_text(event)) != memory.properties.get("text"):
        return None
    surroundings = read_surroundings(view, event)
    if (annotation := reader.read(text, surroundings)) is None:
        return None
    facts = list(_find_unmeant_facts(view, event, annotation))
    (message,) = MessageReader(view).analyze([(memory, 0)])
    is_role_play = annotation.role_play or surroundings.role_play
    if links := list_item_links(view, memory):  # What was tracked stays as it is, unless it isn't the writer's own.
        annotation = replace(annotation, sentences=[replace(each, spans=None) for each in annotation.sentences])
    changes_items = not all(each.is_supported(annotation) for each in links)
    changes_items |= any(map(_may_be_tracked, annotation.sentences))
    if not (facts or is_role_play or changes_items or _reads_otherwise(message, annotation)):
        return None
    steps = [
        ReviseItem(id=memory.id, set={ANNOTATION_PROPERTY: format_annotation(annotation, text)}, reason=_REASON),
        *(RetireItem(id=fact.id, echoes=False, reason=_REASON) for fact, is_unsupported in facts if is_unsupported),
    ]
    read = (memory.id, *(fact.id for fact, _ in facts))
    return Curate(statement=REREAD_STATEMENT, read_at=view.position, read=read, steps=tuple(steps))


def _may_be_tracked(sentence: SentenceAnnotation) -> bool:
    """Something that was done doesn't count: it is seldom a task, and the plain forms find most such reports."""
    is_labelled = sentence.find_max((*TASKS, Act.AMOUNT, Act.GOAL, Act.CHANGE)) >= LIKELY
    return is_labelled and any(each.kind in _TRACKED_KINDS for each in sentence.spans or ())


def _reads_otherwise(message: Message, annotation: Annotation) -> bool:
    """Return whether something else follows from an annotation than from the estimates for the single sentences.
    A line of the profile that it would only add isn't worth a new version."""
    pairs = ((each.annotation, annotation.find(message.offset + each.start)) for each in message.sentences)
    return any(
        new and (_summarize(new) != _summarize(estimate) or _tells_something(estimate) > _tells_something(new))
        for estimate, new in pairs
    )


def _summarize(sentence: SentenceAnnotation) -> tuple[bool, ...]:
    is_health = sentence[Act.HEALTH] >= SELECTION_WEIGHTS["standing health"]
    return sentence.is_asserted, sentence.is_lasting_instruction, sentence.is_personal and is_health


def _tells_something(sentence: SentenceAnnotation) -> bool:
    return sentence.is_personal and sentence.find_max((Act.ABOUT, Act.TASTE)) >= LIKELY


def _find_unmeant_facts(view: ReadView, event: ItemState, annotation: Annotation) -> Iterator[tuple[ItemState, bool]]:
    """Yield the facts that an event doesn't support, each with whether no other source does either."""
    roots = view.expand([event.root], "in", ["DERIVED_FROM"]).ends
    for fact in view.last_known_items(np.unique(roots).tolist()):
        if fact.kind == "Fact" and not fact.retired and _is_from_parser(view, fact):
            verdicts = dict(_judge_sources(view, fact, event, annotation))
            if not verdicts.get(event.root, True):
                yield fact, not any(verdicts.values())


def _judge_sources(
    view: ReadView, fact: ItemState, event: ItemState, annotation: Annotation
) -> Iterator[tuple[int, bool]]:
    """Yield the root of each source of a fact, and whether any of its sentences means the fact."""
    links = view.relations(view.expand([fact.root], "out", ["DERIVED_FROM"]).rows.tolist())
    predicate = str(fact.properties.get("predicate"))
    subjects = view.last_known_items(view.expand([fact.root], "out", ["SUBJECT"]).ends.tolist())
    names = [name for each in subjects for name in list_user_names(each)]
    for source in view.last_known_items({each.target for each in links}):
        known = annotation if source.root == event.root else read_stored_annotation(view, source)
        spans = [
            (each.properties.get("start"), each.properties.get("end")) for each in links if each.target == source.root
        ]
        yield (
            source.root,
            any(
                not (isinstance(start, int) and isinstance(end, int))
                or is_meant(source, known, (start, end), names, predicate)
                for start, end in spans
            ),
        )


def _is_from_parser(view: ReadView, fact: ItemState) -> bool:
    """Return whether the parser or the rules have found a fact, and only consolidation has changed it since."""
    changes = read_creations(view.index.db, omit_label_changes(view.history(fact.id))).values()
    if not all(each.actor == CONSOLIDATION_ID or each.reason == FOLLOWED_SOURCE for each in changes):
        return False
    runs = np.flatnonzero(view.scope.visible_of_kinds(RUN_KIND)[: fact.root])[-1:]
    return all(str(run.properties.get("method")).startswith(_LOCAL_METHODS) for run in view.items(runs.tolist()))
