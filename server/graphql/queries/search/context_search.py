"""The two searches of a context: one for the sections of documents, and one for all other items."""

from collections.abc import Collection, Sequence
from dataclasses import replace
from datetime import datetime
from functools import reduce
from typing import NamedTuple

import numpy as np

from engine.database.projections.columns.version_columns import Mask
from engine.database.read.lookup import find_visible_item
from engine.database.read.read_view import ReadView
from engine.database.search.ranking import Ranking
from engine.database.search.search import SearchSession
from engine.memory.context.call_scope import CallScope
from engine.memory.context.documents.insights import select_document_insights
from engine.memory.context.documents.search import SectionSearch, search_sections, split_sections
from engine.memory.context.documents.turns import Turns, embed_turns, read_turns
from engine.model.reference_resolution import ReferenceContext
from memql.catalog.kinds import CALL_KIND
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.queries.search.calls import find_call_scope, remove_calls
from server.graphql.queries.search.hits import prepare_search, read_signals
from server.graphql.queries.search.inputs import SearchInput
from server.graphql.types.references import read_reference


class ContextSearch(NamedTuple):
    """`mask` has all items that were searched, and `ranking` the candidates that are no sections."""

    session: SearchSession
    mask: Mask
    ranking: Ranking
    sections: SectionSearch
    calls: CallScope | None

    @property
    def all_hits(self) -> Ranking:
        always = self.sections.always
        rankings = self.sections.ranking, always.ranking if always else None
        return reduce(Ranking.join, filter(None, rankings), self.ranking)


def search_for_context(
    builder: ResponseBuilder,
    input_: SearchInput,
    request: str,
    recent_turns: Sequence[str],
    now: datetime | None,
    excluded: Collection[int],
    *,
    wants_always: bool,
) -> ContextSearch:
    """Search all but the `excluded` versions. The text of `input_` may be the `request` completed by its turns. No
    candidate is left out for its relevance, since a sentence may be relevant although its message isn't."""
    view = builder.view
    session, mask = prepare_search(builder, input_, now, rescores_sentences=False)
    if excluded:
        mask = mask & ~np.isin(np.arange(len(mask)), list(excluded))

    calls = find_call_scope(builder, replace(input_, text=request))
    if CALL_KIND in (input_.kinds or ()):
        mask = remove_calls(view, mask)

    others, sections = split_sections(view, mask)
    signals, fusion = read_signals(builder, input_)
    ranking = session.search(signals, others, fusion=replace(fusion, hop=0))
    if sections is None:
        return ContextSearch(session, mask, ranking, SectionSearch(), calls)

    if not input_.kinds:
        ranking = ranking.select(~np.isin(ranking.dense_ids, select_document_insights(view, ranking.dense_ids)))

    signals, _ = read_signals(builder, replace(input_, text=request))
    turns = _find_turns(view, session, input_, request, recent_turns)
    is_gated = input_.min_relevance is None
    found = search_sections(
        view, session, signals, fusion, sections, turns, is_gated=is_gated, wants_always=wants_always
    )
    return ContextSearch(session, mask, ranking, found, calls)


def _find_turns(
    view: ReadView, session: SearchSession, input_: SearchInput, request: str, recent_turns: Sequence[str]
) -> Turns:
    if recent_turns or not input_.conversation:
        return embed_turns(session.query_vectors, recent_turns)

    reference = read_reference(input_.conversation, "conversation")
    stream = find_visible_item(view, reference, ReferenceContext("conversation", ("Stream",)))
    return read_turns(view, session.query_vectors, stream.root, request) if stream else Turns()
