"""Sum what a user has spent on an occasion, such as a move. A language model tags its amounts, whatever their kinds."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence

import numpy as np

from engine.database.read.tracked_items import read_tags
from engine.memory.context.messages import find_terms
from engine.memory.context.noted_items import is_unreadable
from engine.memory.context.request import Request
from engine.memory.context.state.own_items import OwnItems
from engine.memory.context.state_lines import StateLine
from engine.memory.reads.amounts import read_amounts
from engine.memory.tracking.amounts.kinds import OCCASION_MARK
from engine.memory.tracking.amounts.sum_text import Days, write_sum
from engine.memory.tracking.quantities import MAX_SENTENCE_LENGTH
from engine.model.state import ItemState
from engine.text.english.amounts import SPENDING, SUMMING
from engine.text.labels.labels import Ask
from engine.text.languages.cues import has_cue
from engine.text.languages.detection import find_language

_MAX_OCCASIONS = 3
_MIN_TERM_LENGTH = 5
"""The function words of other languages aren't known, but are mostly shorter."""
_MIN_SCORE, _MARGIN, _WORD_BONUS = 0.2, 0.15, 0.3
"""The score is the best cosine of an occasion's amounts, with the bonus if the request has one of their words."""


def find_occasion_lines(own: OwnItems, request: Request, amounts: Sequence[ItemState]) -> Iterator[StateLine]:
    """Yield the sums of the occasions whose costs the request may ask for, the likeliest first."""
    groups: defaultdict[tuple[str, str], list[ItemState]] = defaultdict(list)
    for item in amounts:
        for tag in (each for each in read_tags(item) if each.startswith(OCCASION_MARK) and read_amounts([item])):
            groups[tag.removeprefix(OCCASION_MARK), str(item.properties.get("unit"))].append(item)
    if not (groups and _may_ask_for_costs(own, request, groups)):
        return
    scores = {key: _score(own, request, key[0], items) for key, items in groups.items()}
    floor = max(-1 if is_unreadable(own.corpus, request) else _MIN_SCORE, max(scores.values()) - _MARGIN)
    for name, unit in sorted((key for key in groups if scores[key] >= floor), key=lambda key: -scores[key])[
        :_MAX_OCCASIONS
    ]:
        items = groups[name, unit]
        summed = sorted(read_amounts(items), key=lambda each: each.day)
        other_units = [other for each, other in groups if each == name and other != unit]
        first, *details = write_sum(
            name, unit, summed, Days(summed[0].day, summed[-1].day), (), (), other_units
        ).splitlines()
        first += " (only those that pass the filter)" if "amount" in own.filtered_sorts else ""
        condition = own.write_condition("amount", "a", items, lists_items=True)
        query = f"MATCH (a:Insight) WHERE {condition} RETURN count(a) AS count, sum(a.value) AS total"
        yield StateLine([first, *details[:1]], items[::-1], query)


def _may_ask_for_costs(own: OwnItems, request: Request, groups: Mapping[tuple[str, str], Sequence[ItemState]]) -> bool:
    text = request.text[-MAX_SENTENCE_LENGTH:].lower()
    if Ask.AMOUNT in request.labels or SUMMING.search(text) or SPENDING.search(text):
        return True
    if not (is_unreadable(own.corpus, request) and (language := find_language(text))):
        return False
    titles = find_terms(" ".join(str(it.properties.get("title") or "") for each in groups.values() for it in each))
    return has_cue(language, "paid", text) or any(len(term) >= _MIN_TERM_LENGTH for term in request.terms & titles)


def _score(own: OwnItems, request: Request, name: str, items: Sequence[ItemState]) -> float:
    corpus, titles = own.corpus, (" ".join([each.purpose, *each.kinds]) for each in read_amounts(items))
    score = _WORD_BONUS * sum(not request.terms.isdisjoint(find_terms(each)) for each in (name, " ".join(titles)))
    if corpus.query.vector is not None:
        versions = np.array([each.dense for each in items], np.int64)
        cosines = corpus.read_vectors_at(versions, np.zeros_like(versions)) @ corpus.query.vector
        score += float(corpus.calibration.convert_matches(cosines).max())
    return score
