"""Write a language model's notes, and find through them the facts that a new message may be about."""

from collections.abc import Iterator, Sequence

from engine.database.projections.vectors.nearest import UnitVectors
from engine.database.read.read_view import ReadView
from engine.memory.context.model_notes import may_have_readings, search_notes
from engine.memory.lifecycle.batch import Batch, StepContext
from engine.memory.lifecycle.proposals.proposal_writer import write_once
from engine.memory.lifecycle.proposals.verdicts import find_fact, find_memory, is_open
from engine.memory.llm.findings import FoundPlan, ModelFact, Source
from engine.memory.reads.overrides import find_overrides, is_derived
from engine.model.commands import MODEL_READING_REASON, AddItem, Command, Curate, ReviseItem, Values
from engine.model.key_scopes import item_scope
from engine.model.state import NEVER, ItemState
from engine.text.event_text import read_content
from memql.catalog.kinds import MODEL_LABELS, PINNED, READING_KIND
from memql.types.values import instant

READING_STATEMENT = "recordReading"
_NEAREST_NOTES = 15


def write_notes(context: StepContext, batch: Batch) -> None:
    """Record the notes of a batch. A fact that the model has only confirmed also gets its labels, and its pin."""
    for event in batch.events:
        for new in (each for each in batch.facts.get(event.id, ()) if isinstance(each, ModelFact) and each.labels):
            with context.read_view() as view:
                fact, position = find_fact(view, new, event), view.position
                steps = tuple(_plan_note(view, fact, new)) if fact else ()
            if fact and steps:
                write_once(context, Curate(statement=READING_STATEMENT, read_at=position, read=(fact.id,), steps=steps))


def _plan_note(view: ReadView, fact: ItemState, new: ModelFact) -> Iterator[Command]:
    if find_overrides(view, fact) - {PINNED} or view.catalog.is_declared(READING_KIND):
        return
    if MODEL_LABELS not in fact.properties and is_derived(view, fact):
        pin = {} if find_overrides(view, fact) or new.is_unpinned else {PINNED: new.is_pinned or None}
        yield ReviseItem(id=fact.id, set={MODEL_LABELS: [*new.labels], **pin}, reason=MODEL_READING_REASON)
    if not view.index.root_by_key(item_scope(READING_KIND, fact.owner), fact.id):
        sources = Source(fact.id), Source(new.event, (new.start, new.end)), *new.other_sources
        yield create_reading(fact, {"text": f"{new.text}\n{new.note}".strip()}, [*dict.fromkeys(sources)])


def plan_sentence_notes(view: ReadView, memory: ItemState, plans: Sequence[FoundPlan]) -> Iterator[Curate]:
    """Yield the commands that record the notes on plans, by which a context finds their sentences."""
    for start in {each.entry.start for each in plans if each.note}:
        text = "\n".join(each.note for each in plans if each.entry.start == start)
        properties: Values = {"text": text, "start": start, "length": len(str(memory.properties["text"]))}
        step = create_reading(memory, properties, [Source(memory.id)], key=f"{memory.id}/{start}")
        yield Curate(statement=READING_STATEMENT, read_at=view.position, read=(memory.id,), steps=(step,))


def find_read_memory(view: ReadView, event: ItemState, sent_text: str | None = None) -> ItemState | None:
    """Return the memory of an event if a reading can belong to it: it is lasting, and has the event's text, or
    the words of the `sent_text`, which lacks hidden sentences."""
    memory = None if view.catalog.is_declared(READING_KIND) else find_memory(view, event)
    is_lasting = memory and is_open(view, memory) and memory.valid_to == NEVER
    text = str(memory.properties.get("text")) if memory else ""
    is_read = text == read_content(event) or (sent_text is not None and text.split() == sent_text.split())
    return memory if is_lasting and is_read else None


def create_reading(item: ItemState, properties: Values, sources: Sequence[Source], key: str = "") -> AddItem:
    """Return the command that records the entries of a memory, or a note."""
    valid_from = instant(min(item.valid_from, item.recorded_at))
    return AddItem(
        kind=READING_KIND, owner=item.owner, external_key=key or item.id, valid_from=valid_from, properties=properties,
        links=tuple(each.create_link(valid_from) for each in sources),
        domain=item.domain,  # type: ignore[arg-type]
    )  # fmt: skip


def find_noted_facts(view: ReadView, owner: str, vectors: UnitVectors) -> Iterator[int]:
    """Yield the roots of what an owner's notes that are nearest to the vectors lead to, the nearest first."""
    if not (view.embedder and may_have_readings(view)):
        return
    for note, _ in search_notes(view, view.embedder.model, vectors, owner, _NEAREST_NOTES):
        sources = view.expand([note.root], "out", ["DERIVED_FROM"]).ends
        if "start" in note.properties:  # A note with `start` is stored on a sentence.
            sources = view.expand(view.expand(sources, "out", ["DERIVED_FROM"]).ends, "in", ["DERIVED_FROM"]).ends
        yield from sources.tolist()
