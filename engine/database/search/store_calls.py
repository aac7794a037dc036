"""What the signals of a search ask of the stores, as EXPLAIN and PROFILE show it."""

from engine.database.projections.columns.visibility import Mask
from engine.database.projections.texts.word_query import WordQuery
from engine.database.projections.vectors.snapshot import INITIAL_PROBES
from engine.database.read.read_view import ReadView
from memql.explain.store_calls import StoreCall

NEAR_CALL = StoreCall("adjacency", "NEAR follows relations from bound items")
PROPERTY_WORDS_CALL = StoreCall("columns", "the words of other properties than the text are indexed in memory")

_PRODUCT_CALL = StoreCall("columns", "all qualifying vectors in memory are compared, which is faster than LanceDB")
_SEARCH_REASON = "LanceDB finds the nearest of many vectors; those that don't qualify are left out afterwards"
_SEARCH_QUERY = f'search($vector).distance_type("l2").nprobes({INITIAL_PROBES}).limit($candidates)'


def describe_word_search(query: WordQuery | None, mask: Mask) -> StoreCall:
    """Return the call that finds words among the versions of the mask. `query` is None if the text isn't known yet."""
    if query is None:
        return StoreCall("texts", "Tantivy finds the words, which are known when the query runs", "words:$words")
    if subquery := query.describe(mask):
        return StoreCall("texts", "Tantivy finds the words, weighted by the texts that the caller can see", subquery)
    return StoreCall("texts", "Tantivy has none of the words in a text that the caller can see")


def describe_vector_search(view: ReadView, model: str, width: int, mask: Mask) -> list[StoreCall]:
    """Return the calls that find the nearest vectors among the versions of the mask."""
    calls = []
    for plan in view.stores.vectors.plan_search(model, width, mask):
        if plan.parts:
            calls.append(StoreCall("vectors", _SEARCH_REASON, _SEARCH_QUERY))
        if len(plan.exact_offsets):
            calls.append(_PRODUCT_CALL)
    return calls
