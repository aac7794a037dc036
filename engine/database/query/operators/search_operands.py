"""Prepare the operands of SEARCH signals: texts, vectors and nodes, constant or per row."""

import math
from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.query.batch import Batch
from engine.database.query.errors import limit_error, query_error
from engine.database.query.execution import QueryExecution
from engine.database.search.graph_proximity import DEFAULT_MAX_DISTANCE
from engine.database.search.ranking import Fusion
from engine.database.search.search import SearchSession, SearchSignal
from engine.database.search.signals import Vector
from engine.runtime.refusals import RefusedError
from memql import ir
from memql.binder.searches import NORMALIZATIONS, ZERO_WEIGHT_HINT
from memql.functions.function import describe_value
from memql.ir import Expression, visitor
from memql.types.graph_values import Datum, Node


class SignalOperands:
    """The signals of one SEARCH, with their operands evaluated. Constant operands are evaluated once, at creation."""

    def __init__(self, execution: QueryExecution, signals: Sequence[ir.SearchSignal], searches: SearchSession) -> None:
        self._execution = execution
        self._searches = searches
        self._signals = signals
        self._weights = [_weight(execution, signal.weight, "WEIGHT", ZERO_WEIGHT_HINT) for signal in signals]
        self._max_hops = [_max_hops(execution, signal.max_distance) for signal in signals]
        self._constant_signals: dict[int, SearchSignal] = {
            index: self._make_signal(index, execution.constant(signal.query))
            for index, signal in enumerate(signals)
            if not visitor.free_variables(signal.query)
        }
        self._row_operands = {
            index: execution.prepare(signal.query)
            for index, signal in enumerate(signals)
            if index not in self._constant_signals
        }

    @property
    def shared_signals(self) -> Sequence[SearchSignal] | None:
        """The signals shared by all rows; None if any operand depends on the row."""
        return tuple(self._constant_signals.values()) if not self._row_operands else None

    def signals(self, batch: Batch) -> list[Sequence[SearchSignal]]:
        """Return the signals of each row."""
        columns = [
            [self._constant_signals[index]] * batch.size
            if index in self._constant_signals
            else [self._make_signal(index, value) for value in self._row_operands[index].iterate_values(batch)]
            for index in range(len(self._signals))
        ]
        return list(zip(*columns, strict=True))

    def _make_signal(self, index: int, value: Datum) -> SearchSignal:
        signal = self._signals[index]
        match signal.method:
            case "meaning":
                target: str | Vector | Numbers | None = self._semantic_target(signal.query, value)
            case "words":
                if not isinstance(value, str | None):
                    raise _operand_error(signal.query, "MATCHES takes a text", value)
                target = value
            case "graph":
                target = _roots(signal.query, value)
        if value is None:
            self._execution.add_notice("a signal of the SEARCH has a null operand, and finds nothing")
        return SearchSignal(signal.method, target, self._weights[index], signal.properties, self._max_hops[index])

    def _semantic_target(self, expression: Expression, value: Datum) -> str | Vector | None:
        """Return a text or a vector to compare embeddings with. A node has its own vector; without one its text is
        used."""
        match value:
            case str():
                return value if value.strip() else None
            case Node():
                vector = self._searches.query_vectors.vector_of_version(value.state.dense)
                text = self._execution.view.catalog.text_of(value.kind, value.properties)
                return vector if vector is not None else text if text.strip() else None
            case list() if set(map(type, value)) <= {int, float}:
                vector = np.array(value, np.float64).astype(np.float32)
                if mismatch := self._searches.query_vectors.find_mismatch(vector):
                    hint = "embed it with the same model, or give the text itself"
                    raise query_error("Q213", mismatch, expression.span, hint)
                return vector
            case None:
                return None
        raise _operand_error(expression, "SIMILAR TO takes a text, a node or a vector as a list of numbers", value)


def _roots(expression: Expression, value: Datum) -> Numbers | None:
    """Return the identities of a node or a list of nodes, ignoring nulls; None if there are none."""
    nodes = value if isinstance(value, list) else [value]
    if not all(isinstance(node, Node) or node is None for node in nodes):
        raise _operand_error(expression, "NEAR takes a node, or a list of them", value)
    roots = sorted({node.state.root for node in nodes if node is not None})
    return np.array(roots, np.int64) if roots else None


def resolve_fusion(execution: QueryExecution, fusion: ir.Fusion) -> Fusion:
    """Return the fusion method of the SEARCH with its options validated."""
    weights: dict[str, Any] = {
        name: _weight(execution, weight, f"`{name}`", "0 turns it off") for name, weight in fusion.boosts
    }
    return replace(_resolve_method(execution, fusion), **weights)


def _resolve_method(execution: QueryExecution, fusion: ir.Fusion) -> Fusion:
    if fusion.option is None:
        return Fusion(fusion.method)
    value = execution.constant(fusion.option)
    if fusion.method == "linear":
        if value not in NORMALIZATIONS:
            raise _operand_error(fusion.option, f"`normalize` is one of {', '.join(NORMALIZATIONS)}", value)
        return Fusion(fusion.method, normalize=value)
    if not _is_number(value) or not 0 < value < math.inf:
        raise _operand_error(fusion.option, "`k` takes a number above 0", value, "60 is the usual one")
    return Fusion(fusion.method, k=float(value))


def _weight(execution: QueryExecution, expression: Expression | None, name: str, hint: str) -> float:
    if expression is None:
        return 1.0
    value = execution.constant(expression)
    if not _is_number(value) or not 0 <= value < math.inf:
        raise _operand_error(expression, f"{name} takes a finite number that is not negative", value, hint)
    return float(value)


def _max_hops(execution: QueryExecution, expression: Expression | None) -> int:
    if expression is None:
        return DEFAULT_MAX_DISTANCE
    hops = execution.constant_count(expression, "WITHIN")
    if hops < 1:
        raise query_error("Q213", "WITHIN takes a number of hops, from 1 on", expression.span)
    maximum = execution.view.limits.near_hops
    if hops > maximum:
        raise limit_error("near_hops", f"NEAR reaches at most {maximum} hops", "ask for fewer")
    return hops


def _is_number(value: Datum) -> bool:
    return isinstance(value, int | float) and not isinstance(value, bool)


def _operand_error(expression: Expression, rule: str, value: Datum, hint: str = "") -> RefusedError:
    return query_error("Q213", f"{rule}, not {describe_value(value)}", expression.span, hint)
