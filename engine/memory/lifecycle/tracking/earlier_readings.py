"""Take what was tracked from a message as its reading, if other steps than today's have made its memory.

The trackers derive open items again from their sources. Read in another way, an old message might give other items or
none, and what people have corrected, finished or forgotten would be lost with them.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from datetime import datetime, tzinfo
from typing import Any

import numpy as np

from engine.database.read.edited_messages import sort_memories
from engine.database.read.read_view import ReadView
from engine.database.search.weights import SELECTION_WEIGHTS
from engine.memory.context.messages import MessageReader
from engine.memory.lifecycle.tracking.derived_item import read_origin
from engine.memory.reads.amounts import read_amounts, read_target
from engine.memory.reads.overrides import find_overrides
from engine.memory.tracking.readings import AmountEntry, DoubtEntry, PlanEntry, Reading, TargetEntry
from engine.model.state import ItemState, RelationState
from engine.model.tracked_items import has_ended_silently, read_sort
from engine.text.annotation import LIKELY, Annotation, SentenceAnnotation
from engine.text.annotation.spans import CHORES, FIGURES
from engine.text.labels.labels import Act
from engine.text.speakers import is_from_person
from memql.catalog.kinds import FINISHED_STATUSES, POSSIBLY_OUTDATED_BY


@dataclass(frozen=True, slots=True)
class ItemLink:
    """The relation from the last version of a task, goal or amount to some characters of a memory."""

    item: ItemState
    relation: RelationState
    start: int
    end: int

    @property
    def is_origin(self) -> bool:
        return self.relation.properties.get("essential") is True

    def is_supported(self, annotation: Annotation | None) -> bool:
        """Return whether the words may give a new item, as far as the reader has said."""
        sentences = annotation.sentences if annotation and self.is_origin else ()
        cited = [each for each in sentences if each.start < self.end and self.start < each.end]
        return not cited or any(each.is_about_writer for each in cited)


def list_item_links(view: ReadView, memory: ItemState) -> list[ItemLink]:
    """Return the links to a memory, also from items that were forgotten or erased."""
    roots, kinds = np.array([memory.root]), ("DERIVED_FROM", POSSIBLY_OUTDATED_BY)
    rows = np.concatenate([view.adjacency.find_current(roots, "in", kind, view.position) for kind in kinds])
    relations = view.relations(rows.tolist()) if len(rows) else []
    items = {item.root: item for item in view.last_known_items({each.source for each in relations})}
    links = []
    for relation in relations:
        item, start, end = items.get(relation.source), *map(relation.properties.get, ("start", "end"))
        if item and item.erased and item.kind != "Fact":
            links.append(ItemLink(item, relation, 0, 0))
        elif item and read_sort(item) in ("task", "goal", "amount") and isinstance(start, int) and isinstance(end, int):
            links.append(ItemLink(item, relation, start, end))
    return links


def select_annotation(view: ReadView, memory: ItemState, annotation: Annotation) -> tuple[Annotation, bool]:
    """Return the annotation to store for an older message, and whether anything follows from it. Without spans, what
    was tracked from the message is recalled."""
    links, (message,) = list_item_links(view, memory), MessageReader(view).analyze([(memory, 0)])
    if any(each.relation.kind != POSSIBLY_OUTDATED_BY for each in links):
        annotation = replace(annotation, sentences=[replace(each, spans=None) for each in annotation.sentences])
    pairs = ((each.annotation, annotation.find(message.offset + each.start)) for each in message.sentences)
    is_news = any(new and _reads_otherwise(estimate, new) for estimate, new in pairs)
    return annotation, bool(annotation.role_play or is_news or not all(it.is_supported(annotation) for it in links))


def _reads_otherwise(estimate: SentenceAnnotation, new: SentenceAnnotation) -> bool:
    """A line of the profile that the new annotation would only add doesn't count."""
    minimum, pair = SELECTION_WEIGHTS["standing health"], (estimate, new)
    traits = {(it.is_asserted, it.is_lasting_instruction, it.is_personal and it[Act.HEALTH] >= minimum) for it in pair}
    told, tells = (it.is_personal and it.find_max((Act.ABOUT, Act.TASTE)) >= LIKELY for it in pair)
    return len(traits) > 1 or told > tells or any(span.kind in (*CHORES, *FIGURES) for span in new.spans or ())


def recall_reading(view: ReadView, memory: ItemState, annotation: Annotation | None, zone: tzinfo | None) -> Reading:
    """Return the entries that give the linked items again. `zone` is that in which the message was said."""
    texts = {each.born: each.properties.get("text") for each in view.history(memory.id)} if memory.version > 1 else {}
    corrected_at = max((born for born, text in texts.items() if text != memory.properties.get("text")), default=None)
    first_valid = 0 if corrected_at is None else min(born for born in texts if born > corrected_at)
    usable = [it for it in list_item_links(view, memory) if not it.item.erased and it.relation.born >= first_valid]
    # An item that returned after an undo has the key of the one before it.
    usable.sort(key=lambda each: (not each.item.retired, each.item.root))
    distinct = {(read_sort(it.item), read_origin(it.item), it.relation.kind): it for it in usable}.values()
    supported = sorted((each for each in distinct if each.is_supported(annotation)), key=lambda each: each.start)
    amounts = [it for each in supported if each.item.kind == "Insight" for it in _recall_amount(view, each)]
    plans = [it for each in supported if each.item.kind != "Insight" for it in _recall_plan(view, each, zone)]
    kinds = {each.item.kind == "Insight" for each in usable}
    return Reading(amounts=tuple(amounts) if True in kinds else None, plans=tuple(plans) if False in kinds else None)


def _is_last_source(view: ReadView, link: ItemLink) -> bool:
    """Return whether no later message of the person has changed the item, not even one that is forgotten by now."""
    rows = view.adjacency.find_current(np.array([link.item.root]), "out", "DERIVED_FROM", view.position)
    roots = sort_memories(view, view.adjacency.column("target")[rows]).tolist()
    later = roots[roots.index(link.relation.target) + 1 :]
    return not any(map(is_from_person, view.last_known_items(later)))


def _read_state(view: ReadView, link: ItemLink) -> ItemState:
    """Return the item as these words have left it. Only its first and its present state are known."""
    return link.item if _is_last_source(view, link) else view.items([link.item.root])[0]


def _recall_amount(view: ReadView, link: ItemLink) -> Iterator[AmountEntry]:
    first = view.items([link.item.root])[0]
    start = read_origin(link.item).start if link.is_origin else link.start
    for old, new in zip(read_amounts([first]), read_amounts([_read_state(view, link)]), strict=False):
        if new.value > 0:
            yield AmountEntry(
                start=start, end=link.end, value=new.value, unit=new.unit, purpose=new.purpose, kinds=(*new.kinds,),
                day=new.day if link.is_origin else None, is_another=not link.item.retired,
                is_correction=not link.is_origin, old_value=None if link.is_origin else old.value,
            )  # fmt: skip


def _recall_plan(view: ReadView, link: ItemLink, zone: tzinfo | None) -> Iterator[PlanEntry]:
    item, origin, is_doubt = link.item, read_origin(link.item), link.relation.kind == POSSIBLY_OUTDATED_BY
    state = item if is_doubt else _read_state(view, link)
    due_at, target = state.properties.get("due_at"), read_target(state)
    due = due_at.astimezone(zone) if isinstance(due_at, datetime) else None
    status = item.properties.get("status") if not link.is_origin and _is_ending(view, link) else "open"
    category = "appointment" if item.properties.get("category") == "appointment" else "todo"
    fields: dict[str, Any] = {
        "start": origin.start if link.is_origin else link.start, "end": link.end, "status": status,
        "sort": "goal" if item.kind == "Goal" else category, "title": str(state.properties.get("title")),
        "day": due and due.date(), "clock": due and due.time(), "changes": None if link.is_origin else origin.place,
        "target": target and TargetEntry.model_validate(target, from_attributes=True),
    }  # fmt: skip
    yield (DoubtEntry if is_doubt else PlanEntry)(**fields)


def _is_ending(view: ReadView, link: ItemLink) -> bool:
    """Return whether the words have finished the item. If a person has, the trackers keep that by themselves."""
    is_finished = link.item.properties.get("status") in FINISHED_STATUSES and link.relation.kind == "DERIVED_FROM"
    is_finished &= not has_ended_silently(link.item)
    return is_finished and _is_last_source(view, link) and "status" not in find_overrides(view, link.item)
