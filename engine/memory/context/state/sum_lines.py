"""The sums of a user's amounts that a request asks for: by their kinds, or for an occasion such as a move."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

import numpy as np

from engine.database.read.tracked_items import read_tags
from engine.memory.context.messages import find_terms
from engine.memory.context.model_notes import may_have_readings
from engine.memory.context.noted_items import is_unreadable
from engine.memory.context.request import Request
from engine.memory.context.state.own_items import OwnItems, quote_strings
from engine.memory.context.state_lines import StateLine
from engine.memory.reads.amounts import read_amounts, read_target
from engine.memory.tracking.amounts.amount import StoredGoal
from engine.memory.tracking.amounts.kinds import OCCASION_MARK
from engine.memory.tracking.amounts.sum_text import Days, write_sum
from engine.memory.tracking.amounts.sums import Sum, summarize_amounts
from engine.memory.tracking.quantities import MAX_SENTENCE_LENGTH
from engine.model.key_scopes import item_scope
from engine.model.state import ItemState
from engine.model.tracked_items import read_first_memory
from engine.text.english.amounts import SPENDING, SUMMING
from engine.text.labels.labels import Ask
from engine.text.languages.cues import has_cue
from engine.text.languages.detection import find_language
from memql.catalog.kinds import READING_KIND
from memql.syntax.quoting import quote_string

_MAX_OCCASIONS = 3
_MIN_TERM_LENGTH = 5
"""The function words of other languages aren't known, but are mostly shorter."""
_MIN_SCORE, _MARGIN, _WORD_BONUS = 0.2, 0.15, 0.3
"""The score is the best cosine of an occasion's amounts, with the bonus if the request has one of their words."""


def find_sum_lines(own: OwnItems, request: Request) -> Iterator[StateLine]:
    """Yield a line for each sum, the best first."""
    if not (amounts := own.read("amount")):
        return
    lines, occasions = list(_sum_by_kinds(own, request, amounts)), list(_sum_by_occasions(own, request, amounts))
    # The words of a request may name only a part of an occasion, which would pass for its total.
    if lines and occasions and all(item in occasions[0].items for item in lines[0].items):
        spans = request.question.time_spans
        is_within = all(span.start <= item.valid_from < span.end for span in spans for item in occasions[0].items)
        lines = [] if is_within and lines[0].items else lines[:1]
    if lines and occasions and len(lines[0].items) >= len(amounts):  # The weeks of all spending would leave no room.
        lines[0] = replace(lines[0], rows=lines[0].rows[:2])
    yield from (*lines[:1], *occasions[:1], *lines[1:], *occasions[1:])


def _sum_by_kinds(own: OwnItems, request: Request, amounts: list[ItemState]) -> Iterator[StateLine]:
    open_goals = [
        goal for goal in (*own.read("goal"), *own.read_written("Goal")) if goal.properties.get("status") != "abandoned"
    ]
    goals = [
        StoredGoal(goal.id, str(goal.properties.get("title")), target)
        for goal in open_goals
        if (target := read_target(goal))
    ]
    items = {item.id: item for item in (*amounts, *open_goals)}
    today, stored = own.to_day(own.now), read_amounts(amounts)
    for total in summarize_amounts(
        request.text, request.labels, today, stored, goals, is_from_model=_is_read(own, amounts[0])
    ):
        first, *details = total.text.splitlines()
        first += " (only those that pass the filter)" if "amount" in own.filtered_sorts else ""
        summed = [items[each.id] for each in total.amounts]
        # The newest come first, since an answer can be recorded with only so many.
        given = [*(items[goal.id] for goal in total.goals), *reversed(summed)]
        if given:
            yield StateLine([first, *details], given, _write_query(own, total, summed))


def _is_read(own: OwnItems, amount: ItemState) -> bool:
    key = read_first_memory(amount) if may_have_readings(own.view) else None
    return bool(key and own.view.index.root_by_key(item_scope(READING_KIND, own.owner), key))


def _write_query(own: OwnItems, total: Sum, summed: list[ItemState]) -> str:
    conditions = [own.write_condition("amount", "a", summed)]
    conditions.append(f"a.day >= date('{total.first_day}') AND a.day <= date('{total.last_day}')")
    subjects = [f"any(tag IN a.tags WHERE tag IN {quote_strings(total.kinds)})"] if total.kinds else []
    subjects += [f"a.title IN {quote_strings(total.purposes)}"] if total.purposes else []
    conditions += [f"({' OR '.join(subjects)})"] if subjects else []
    return (
        f"MATCH (a:Insight {{category: 'amount', unit: {quote_string(total.unit)}}}) "
        f"WHERE {' AND '.join(conditions)} RETURN count(a) AS count, sum(a.value) AS total"
    )


def _sum_by_occasions(own: OwnItems, request: Request, amounts: Sequence[ItemState]) -> Iterator[StateLine]:
    """Yield the sums of the occasions whose costs the request may ask for, the likeliest first. A language model
    tags the amounts of an occasion, whatever their kinds."""
    groups: defaultdict[tuple[str, str], list[ItemState]] = defaultdict(list)
    for item in amounts:
        for tag in (each for each in read_tags(item) if each.startswith(OCCASION_MARK) and read_amounts([item])):
            groups[tag.removeprefix(OCCASION_MARK), str(item.properties.get("unit"))].append(item)
    if not (groups and _may_ask_for_costs(own, request, groups)):
        return
    scores = {key: _score_occasion(own, request, key[0], items) for key, items in groups.items()}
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


def _score_occasion(own: OwnItems, request: Request, name: str, items: Sequence[ItemState]) -> float:
    corpus, titles = own.corpus, (" ".join([each.purpose, *each.kinds]) for each in read_amounts(items))
    score = _WORD_BONUS * sum(not request.terms.isdisjoint(find_terms(each)) for each in (name, " ".join(titles)))
    if corpus.query.vector is not None:
        versions = np.array([each.dense for each in items], np.int64)
        cosines = corpus.read_vectors_at(versions, np.zeros_like(versions)) @ corpus.query.vector
        score += float(corpus.calibration.convert_matches(cosines).max())
    return score
