"""Search the sections of documents for a request within its conversation, unless it needs none of them.

They have a search of their own, so that neither a large handbook nor a long history takes the other's candidates.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import partial

import numpy as np

from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.read.read_view import ReadView
from engine.database.search.ranking import Fusion, Ranking
from engine.database.search.search import SearchSession
from engine.database.search.signals import SearchSignal
from engine.database.search.weights import SELECTION_WEIGHTS
from engine.memory.context.documents.need import measure_need
from engine.memory.context.documents.turns import Turns
from engine.memory.reads.always_items import find_always_documents
from engine.memory.reads.overrides import tell_erased_facts
from engine.model.state import ItemState

_MIN_TURN_WEIGHT, _MAX_TURN_WEIGHT = 0.05, 0.8


@dataclass(frozen=True, slots=True)
class AlwaysSections:
    """The streams of the documents that are put with `always`, each with the versions of its sections that may be
    quoted, and how well these match."""

    documents: Sequence[tuple[ItemState, Numbers]]
    ranking: Ranking | None = None

    @property
    def versions(self) -> Numbers:
        return np.concatenate([versions for _, versions in self.documents])


@dataclass(frozen=True, slots=True)
class SectionSearch:
    """`ranking` is None if the request needs no document. `rejected` then has the sections that came nearest."""

    ranking: Ranking | None = None
    rejected: Sequence[int] = ()
    always: AlwaysSections | None = None
    """These are in neither of the other two."""


def split_sections(view: ReadView, keep: Mask) -> tuple[Mask, Mask | None]:
    """Return the mask of the items that are no sections, and that of the sections; None if there are none."""
    versions = view.scope.list_versions(keep)
    versions = versions[view.stores.texts.traits.are_sections(versions)]
    if not len(versions):
        return keep, None

    others = keep.copy()
    others[versions] = False
    sections = np.zeros(len(keep), np.bool_)
    sections[versions] = True
    return others, view.scope.remove_erased(sections)


def search_sections(
    view: ReadView,
    session: SearchSession,
    signals: Sequence[SearchSignal],
    fusion: Fusion,
    sections: Mask,
    turns: Turns,
    *,
    is_gated: bool = True,
    wants_always: bool = True,
) -> SectionSearch:
    """Search the mask `sections`. `signals` are those of the request alone. Unless it `wants_always`, the documents
    with that flag are like any others. Raise `RefusedError` as a search does."""
    search = partial(_search, view, session, signals, fusion, turns=turns)
    documents = _list_always_sections(view, sections) if wants_always else []
    if not documents:
        return search(sections, is_gated=is_gated)

    always = np.zeros(len(sections), np.bool_)
    always[AlwaysSections(documents).versions] = True
    others = view.scope.select(sections, lambda rows: ~always[rows])

    found = search(others, is_gated=is_gated) if len(view.scope.list_versions(others)) else SectionSearch()
    return replace(found, always=AlwaysSections(documents, search(always, is_gated=False).ranking))


def _list_always_sections(view: ReadView, sections: Mask) -> list[tuple[ItemState, Numbers]]:
    documents = []
    for stream in find_always_documents(view):
        versions = view.scope.visible_in_stream(stream.root, "Memory")
        versions = versions[sections[versions] & ~tell_erased_facts(view, versions)]
        if len(versions):
            documents.append((stream, versions))
    return documents


def _search(
    view: ReadView,
    session: SearchSession,
    signals: Sequence[SearchSignal],
    fusion: Fusion,
    sections: Mask,
    *,
    turns: Turns,
    is_gated: bool,
) -> SectionSearch:
    session.prepare([signals], fusion)
    question = session.find_question(signals, fusion)
    text = question.text if question else next((each.query for each in signals if isinstance(each.query, str)), "")
    if not text.strip():
        return SectionSearch(session.search(signals, sections, fusion=fusion))

    need = measure_need(view, session.query_vectors, text, sections, turns)
    has_near = any(signal.method == "graph" for signal in signals)  # It says what the caller wants, whatever the text.
    if need and is_gated and not (need.is_likely or has_near):
        return SectionSearch(rejected=need.nearest.tolist())

    weight = SELECTION_WEIGHTS["turns"] + SELECTION_WEIGHTS["same topic"] * (need.continuity if need else 0)
    background = turns.to_background(text, min(max(weight, _MIN_TURN_WEIGHT), _MAX_TURN_WEIGHT))
    return SectionSearch(session.search(signals, sections, fusion=fusion, background=background))
