"""Write the notes of a language model, and find through them the facts that a new message may end indirectly.

"I locked in 4.1 for five years" shares no word with "my mortgage has a variable rate", but their notes are alike. The
new note is then SIMILAR_TO the old fact until `arbitration` has asked about the two. That casts no doubt on the fact.
"""

from collections.abc import Iterator, Sequence
from functools import partial
from itertools import islice

import numpy as np

from engine.context.model_notes import locate_note, may_have_readings, search_notes
from engine.lifecycle.batch import WORKER, Batch, StepContext
from engine.lifecycle.proposals.proposal_writer import write_once
from engine.lifecycle.proposals.verdicts import find_memory, is_open
from engine.lifecycle.store_reads import read_when_ready
from engine.model.commands import AddItem, Curate, Link, Relate, Values
from engine.model.key_scopes import item_scope
from engine.model.state import NEVER, ItemState
from engine.projections.vectors.nearest import UnitVectors
from engine.read.read_options import ReadOptions
from engine.read.read_view import ReadView
from engine.refusals import unwrap
from engine.text.event_text import read_content
from engine.turns import finish
from memql.catalog.catalog import READING_KIND
from memql.types.values import instant

_NEAREST_NOTES, _MAX_PAIRS = 15, 3
"""Notes that are compared with a text, and the facts that one new note sends to arbitration."""
_MIN_SIMILARITY = 0.5
"""Of two notes, from 0 for unrelated texts to 1 for similar memories."""


def write_notes(context: StepContext, batch: Batch) -> None:
    """Record the notes of a batch, and link each to the earlier facts that it may end."""
    events, keys = {event.id: event for event in batch.events}, []
    for note in batch.findings.notes:
        with context.tenant.read_view(WORKER, ReadOptions(valid_at=None)) as view:
            memory, position = find_read_memory(view, events[note.event]), view.position
        if memory:
            keys.append((memory.owner, key := f"{memory.id}/{note.start}"))
            write_once(context, plan_reading(position, memory, key, {"text": note.text, "start": note.start}))
    if keys and context.embedder:
        for link in finish(read_when_ready(context.tenant, ["vectors"], partial(_plan_links, keys))):
            write_once(context, link)


def find_read_memory(view: ReadView, event: ItemState) -> ItemState | None:
    """Return the memory of an event if a reading can belong to it: it is lasting, and has the text that was read."""
    memory = None if view.catalog.is_declared(READING_KIND) else find_memory(view, event)
    is_lasting = memory and is_open(view, memory) and memory.valid_to == NEVER
    return memory if memory and is_lasting and memory.properties.get("text") == read_content(event) else None


def plan_reading(position: int, memory: ItemState, key: str, properties: Values) -> Curate:
    """Return the command that records a reading, unless its memory has changed after a position."""
    valid_from = instant(memory.valid_from)
    link = Link(kind="DERIVED_FROM", target=memory.id, valid_from=valid_from, properties={"essential": True})
    step = AddItem(
        kind=READING_KIND, owner=memory.owner, external_key=key, valid_from=valid_from, links=(link,),
        properties={**properties, "length": len(str(memory.properties["text"]))},
        domain=memory.domain,  # type: ignore[arg-type]
    )  # fmt: skip
    return Curate(statement="recordReading", read_at=position, read=(memory.id,), steps=(step,))


def find_noted_facts(view: ReadView, message: ItemState, vectors: UnitVectors, min_cosine: float = 0) -> Iterator[int]:
    """Yield the roots of the facts of the earlier messages whose notes are nearest to the vectors, the nearest first.
    They have the owner and domain of `message`."""
    if not (view.embedder and may_have_readings(view)):
        return
    columns = view.scope.columns
    for match in search_notes(view, view.embedder.model, vectors, message.owner, _NEAREST_NOTES):
        memory = match.memory
        is_earlier = (memory.valid_from, memory.root) < (message.valid_from, message.root)
        if is_earlier and memory.domain == message.domain and match.cosine >= min_cosine:
            events = view.expand([memory.root], "out", ["DERIVED_FROM"]).ends
            derived = view.expand(events, "in", ["DERIVED_FROM"]).ends
            yield from derived[columns.column("kind")[derived] == columns.codes.get("Fact", -1)].tolist()


def _plan_links(keys: Sequence[tuple[str, str]], view: ReadView) -> list[Relate]:
    embedder, links = view.embedder, list[Relate]()
    assert embedder
    scale = unwrap(embedder.calibrate())
    min_cosine = scale.unrelated + _MIN_SIMILARITY * (scale.similar - scale.unrelated)
    roots = [view.index.root_by_key(item_scope(READING_KIND, owner), key) for owner, key in keys]
    for note in view.last_known_items(root for root in roots if 0 < root < view.scope.count):
        relations = view.relations(view.adjacency.rows_at(np.array([note.root])))
        if any(each.kind == "SIMILAR_TO" for each in relations) or not (sentence := locate_note(view, note)):
            continue  # It was compared when its message was first read.
        vectors = view.stores.vectors.unit_vectors(embedder.model, embedder.width, np.array([note.dense]))
        facts = view.last_known_items(dict.fromkeys(find_noted_facts(view, sentence.memory, vectors, min_cosine)))
        states = (each for each in facts if is_open(view, each) and each.properties.get("category") != "event")
        links += [Relate(source=note.id, kind="SIMILAR_TO", target=each.id) for each in islice(states, _MAX_PAIRS)]
    return links
