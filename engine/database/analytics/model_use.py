"""The feedback on the answers of a period, and the calls and tokens of language models in it."""

from collections.abc import Iterator, Sequence

import numpy as np
import orjson

from engine.database.analytics.activity import DatedItems
from engine.database.analytics.periods import Period
from engine.database.projections.columns.properties import INTEGER, STRING, PropertyColumn
from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.read_view import ReadView
from engine.model.events import StateFolded
from memql.catalog.kinds import FEEDBACK, RUN_KIND

_ANSWERS_PER_CHECK, _RECORDS_PER_CHECK = 1_000, 20_000
"""Read between two checks of the deadline."""
_RUN_STATE = {
    "model_calls": "run_model_calls",
    "input_tokens": "run_input_tokens",
    "output_tokens": "run_output_tokens",
}


def count_feedback(view: ReadView, period: Period, answers: DatedItems) -> dict[str, list[int]]:
    """Return the `helpful_answers` and the `wrong_answers` in each interval, by the time of the answer."""
    (values,) = _read_properties(view, answers.dense_ids, ["feedback"])
    return {
        f"{feedback}_answers": period.count(answers.times[np.array([value == feedback for value in values], np.bool_)])
        for feedback in FEEDBACK
    }


def count_model_use(view: ReadView, period: Period, answers: DatedItems) -> dict[str, list[int]]:
    """Return the `model_calls`, `input_tokens` and `output_tokens` in each interval: those of the answers that name a
    model or tokens, and those of the runs of consolidation that the view shows."""
    rows = list(_read_run_use(view, period))
    columns = _read_properties(view, answers.dense_ids, ["model", "input_tokens", "output_tokens"])
    for time, model, *tokens in zip(answers.times.tolist(), *columns, strict=True):
        counts = [max(count, 0) if isinstance(count, int) else 0 for count in tokens]
        if model or any(counts):
            rows.append((time, [1, *counts]))
    times = np.array([time for time, _ in rows], np.int64)
    weights = np.array([counts for _, counts in rows], np.float64).reshape(-1, len(_RUN_STATE)).T
    return {name: period.count(times, each) for name, each in zip(_RUN_STATE, weights, strict=True)}


def _read_properties(view: ReadView, dense_ids: Numbers, names: Sequence[str]) -> list[list[object]]:
    """Return the texts and integers that these versions have in each property, from its column if that is cheaper."""

    if not len(dense_ids):
        return [[] for _ in names]
    count = view.scope.count
    columns = [
        view.properties.get_column(name, count, len(dense_ids), view.index, view.check_deadline) for name in names
    ]
    if all(column and column.is_complete for column in columns):
        return [_decode(column, dense_ids) for column in columns if column]
    values: list[list[object]] = [[] for _ in names]
    for start in range(0, len(dense_ids), _ANSWERS_PER_CHECK):
        view.check_deadline()
        items = view.items(dense_ids[start : start + _ANSWERS_PER_CHECK].tolist())
        for name, own_values in zip(names, values, strict=True):
            own_values += [item.properties.get(name) for item in items]
    return values


def _decode(column: PropertyColumn, dense_ids: Numbers) -> list[object]:
    pairs = zip(column.type_codes[dense_ids].tolist(), column.numbers[dense_ids].tolist(), strict=True)
    return [column.texts[int(n)] if code == STRING else int(n) if code == INTEGER else None for code, n in pairs]


def _read_run_use(view: ReadView, period: Period) -> Iterator[tuple[int, list[int]]]:
    """Yield the time and the counts of each record that added calls to a run. The state values of a run are sums
    without times, so this reads headers of the journal, but only if a run has called a model."""
    scope = view.scope
    roots = scope.columns.column("root")[np.flatnonzero(scope.of_kinds(scope.current_mask, RUN_KIND))].tolist()
    runs = {root for root in roots if scope.columns.state.get("run_model_calls", {}).get(root)}
    if not runs:
        return
    first = max(view.position_at(period.start - 1) + 1, int(scope.columns.column("born")[min(runs)]))
    last = min(view.position_at(period.end - 1), view.position)
    query = "SELECT at, header FROM records WHERE position BETWEEN ? AND ? AND instr(header, ?) > 0"
    for start in range(first, last + 1, _RECORDS_PER_CHECK):
        view.check_deadline()
        bounds = start, min(start + _RECORDS_PER_CHECK - 1, last)
        for time, header in view.index.db.execute(query, (*bounds, b'"run_model_calls"')).fetchall():
            for added in (event["add"] for event in orjson.loads(header)["events"] if event["t"] == StateFolded.tag):
                sums = (sum(n for root, n in added.get(name, ()) if root in runs) for name in _RUN_STATE.values())
                yield time, list(map(int, sums))
