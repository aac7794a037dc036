"""Search the notes that a language model wrote on facts and sentences. Their words are never quoted."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

import numpy as np

from engine.database.projections.columns.version_columns import Mask
from engine.database.projections.vectors.nearest import UnitVectors
from engine.database.read.read_view import ReadView
from engine.memory.context.corpus import Corpus
from engine.memory.context.messages import Sentence
from engine.model.key_scopes import item_scope
from engine.model.state import ItemState
from engine.text.event_text import clean_content
from memql.catalog.kinds import READING_KIND

_NOTES_PER_REQUEST = 8


@dataclass(frozen=True, slots=True)
class NoteMatch:
    """A note on the sentence at the character `start` of a memory, and its cosine with a query."""

    memory: ItemState
    start: int
    cosine: float


def may_have_readings(view: ReadView) -> bool:
    """Return whether a language model has ever left notes or entries in the tenant."""
    return READING_KIND in view.scope.columns.codes and not view.catalog.is_declared(READING_KIND)


def belongs_to(reading: ItemState, memory: ItemState) -> bool:
    """Return whether a reading is that of a memory's present text. A correction that changes a sentence forgets it, but
    one that only adds a sentence doesn't."""
    is_own = (memory.kind, memory.owner, memory.domain) == ("Memory", reading.owner, reading.domain)
    return is_own and reading.properties.get("length") == len(str(memory.properties.get("text")))


def locate_note(view: ReadView, note: ItemState, cosine: float = 1) -> NoteMatch | None:
    """Return the sentence of a note; None if it isn't visible."""
    if "start" not in note.properties:
        return _locate_fact(view, note, cosine)
    roots, start = view.expand([note.root], "out", ["DERIVED_FROM"]).ends, note.properties.get("start")
    versions = view.scope.visible_versions(roots)
    memory = next((each for each in view.items(versions[versions > 0]) if belongs_to(note, each)), None)
    return NoteMatch(memory, start, cosine) if memory and isinstance(start, int) else None


def _locate_fact(view: ReadView, note: ItemState, cosine: float) -> NoteMatch | None:
    for link in view.relations(np.sort(view.expand([note.root], "out", ["DERIVED_FROM"]).rows)):
        if isinstance(start := link.properties.get("start"), int):
            (event,) = view.items([link.target])
            root = view.index.root_by_key(item_scope("Memory", note.owner), event.id)
            versions = view.scope.visible_versions(np.array([root if root < view.scope.count else 0]))
            for memory in view.items(versions[versions > 0]):
                if memory.properties.get("text") == (content := clean_content(event)).text:
                    return NoteMatch(memory, content.move(start, start + 1)[0], cosine)
    return None


def select_notes(view: ReadView, owner: str) -> Mask:
    scope, columns = view.scope.for_owner(owner), view.scope.columns
    code = columns.codes.get(owner, -1)
    return scope.select(scope.visible_of_kinds(READING_KIND), lambda rows: columns.column("owner")[rows] == code)


def search_notes(
    view: ReadView, model: str, queries: UnitVectors, owner: str, limit: int
) -> Iterator[tuple[ItemState, float]]:
    """Return the `limit` notes of an owner nearest to each unit vector with their cosines, the nearest first."""
    scope, mask = view.scope.for_owner(owner), select_notes(view, owner)
    hits = view.stores.vectors.find_similar(model, queries, mask=mask, min_cosine=0, limit=limit, within=scope.rows)
    scored = sorted(((cosine, dense) for each in hits for dense, cosine in zip(*each, strict=True)), reverse=True)
    return ((view.items([dense])[0], float(cosine)) for cosine, dense in scored)


def match_notes(corpus: Corpus) -> Sequence[NoteMatch]:
    """Return the user's notes that are nearest to the request, as far as the context may quote their memories."""
    view, query = corpus.view, corpus.query
    if query.vector is None or not may_have_readings(view):
        return ()
    notes = search_notes(view, query.model, query.vector[None], view.scope.principal.id, _NOTES_PER_REQUEST)
    matches = (locate_note(view, note, cosine) for note, cosine in notes)
    return [each for each in matches if each and len(corpus.select(np.array([each.memory.dense])))]


def add_note_matches(sentences: Sequence[Sentence], cosines: UnitVectors, notes: Sequence[NoteMatch]) -> None:
    """Raise the cosines of sentences with a request to those of their notes."""
    for note in notes:
        for row, each in enumerate(sentences):
            if (
                each.message.item.dense == note.memory.dense
                and each.start <= note.start - each.message.offset < each.end
            ):
                cosines[row] = max(cosines[row], note.cosine)
