"""Search the sections of documents for a request within its conversation, unless it needs none of them.

They have a search of their own, so that neither a large handbook nor a long history takes the other's candidates.
"""

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from engine.database.projections.columns.visibility import Mask
from engine.database.read.read_view import ReadView
from engine.database.search.ranking import Fusion, Ranking
from engine.database.search.search import SearchSession
from engine.database.search.signals import SearchSignal
from engine.database.search.weights import SELECTION_WEIGHTS
from engine.memory.context.documents.need import measure_need
from engine.memory.context.documents.turns import Turns

_MIN_TURN_WEIGHT, _MAX_TURN_WEIGHT = 0.05, 0.8


@dataclass(frozen=True, slots=True)
class SectionSearch:
    """`ranking` is None if the request needs no document. `rejected` then has the sections that came nearest."""

    ranking: Ranking | None = None
    rejected: Sequence[int] = ()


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
) -> SectionSearch:
    """Search the mask `sections`. `signals` are those of the request alone. Raise `RefusedError` as a search does."""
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
