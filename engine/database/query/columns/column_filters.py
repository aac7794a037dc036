"""Evaluate conditions from columns in memory, without reading items: kind, owner, domain, author, times, and properties
with a column.

Each row is either decided exactly as the reference evaluator would, including null, or left undecided. Only undecided
rows are read. So a condition that uses columns only in part still saves reading the rows that this part excludes.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.columns.properties import (
    FLOAT,
    INTEGER,
    LARGE_INTEGER,
    NOT_STORED,
    STRING,
    PropertyColumn,
    as_exact_float,
    metadata_column_name,
)
from engine.database.projections.columns.version_columns import Columns, Mask, Numbers
from engine.database.projections.columns.visibility import Scope
from engine.database.query.columns.substrings import find_substring
from engine.database.query.lazy_values import LazyGraph
from engine.model.references import DOMAINS
from memql import ir
from memql.ir import Expression, Variable, visitor
from memql.types.comparison import Truth
from memql.types.expression_types import ANY
from memql.types.graph_values import NODE_PROPERTIES, Datum
from memql.types.values import FOREVER, micros

COLUMN_PROPERTIES = frozenset({"kind", "owner", "domain", "author", "valid_from", "valid_to", "recorded_at"})
"""Properties that are columns of every item."""
_TIMES = ("valid_from", "valid_to", "recorded_at")
_KINDS_WITH_AUTHOR = ("Event", "Memory")
"""Kinds whose author is a column. In other kinds, `author` is an ordinary property."""
MIRRORED_OPERATORS = {"=": "=", "<>": "<>", "<": ">", "<=": ">=", ">": "<", ">=": "<="}
COMPARISONS: dict[str, Callable[[Any, Any], Any]] = {
    "=": np.equal,
    "<>": np.not_equal,
    "<": np.less,
    "<=": np.less_equal,
    ">": np.greater,
    ">=": np.greater_equal,
}


@dataclass(frozen=True, slots=True)
class RowDecisions:
    """Where a condition is true, where it is false, and where the item must be read to decide it. Elsewhere it is
    null."""

    is_true: Mask
    is_false: Mask
    is_undecided: Mask


type ColumnarCondition = Callable[[Numbers], RowDecisions]
"""Evaluates a condition for these dense ids."""


@dataclass(frozen=True, slots=True)
class ColumnSources:
    """What conditions and values are computed from. `get_column` returns the column of a property, given the number of
    requested rows. `get_predicate` compiles a condition with a single variable to a function of its value, evaluated by
    the reference evaluator. Below `min_rows`, reading the items is cheaper than any column but those of ids and
    weights."""

    graph: LazyGraph
    get_column: Callable[[str, int], PropertyColumn | None]
    constant: Callable[[Expression], Datum]
    get_predicate: Callable[[Expression, Variable], Callable[[Datum], Truth]]
    min_rows: int


def compile_condition(expression: Expression, sources: ColumnSources) -> ColumnarCondition | None:
    """Compile a condition to be evaluated from columns; None if no part of it can be."""
    if isinstance(expression, ir.BooleanOperation) and expression.operator != "XOR":
        parts = [compile_condition(operand, sources) for operand in expression.operands]
        if all(part is None for part in parts):
            return None
        return _combine_conditions(expression.operator, [part or all_undecided for part in parts])

    scope = sources.graph.view.scope
    condition = (
        _item_column_condition(expression, scope.columns, sources.constant)
        or _id_condition(expression, sources)
        or property_condition(expression, sources)
    )
    if condition and any(_property_name(part) == "owner" for part in visitor.subexpressions(expression)):
        return _skip_hidden_owners(condition, scope)
    return condition


def _skip_hidden_owners(condition: ColumnarCondition, scope: Scope) -> ColumnarCondition:
    """The column has owners that the principal may not know. Their items are read, and lack them."""

    def decide(dense_ids: Numbers) -> RowDecisions:
        rows = condition(dense_ids)
        is_hidden = scope.have_hidden_owners(dense_ids)
        return RowDecisions(rows.is_true & ~is_hidden, rows.is_false & ~is_hidden, rows.is_undecided | is_hidden)

    return decide


def _item_column_condition(
    expression: Expression, columns: Columns, constant: Callable[[Expression], Datum]
) -> ColumnarCondition | None:
    """Compile a condition on the columns of every item."""
    match expression:
        case ir.Comparison(operator=operator, left=left, right=right):
            if name := _property_name(left):
                return _column_comparison(columns, name, operator, right, constant)
            if name := _property_name(right):
                return _column_comparison(columns, name, MIRRORED_OPERATORS[operator], left, constant)
        case ir.Call(function="IN", arguments=(operand, ir.ListLiteral() as member_list)):
            return _column_membership(columns, _property_name(operand), member_list.members, constant)
        case ir.Call(function="IS NULL" | "IS NOT NULL" as function, arguments=(operand,)):
            return _null_test(columns, _property_name(operand), function == "IS NULL")
    return None


def _id_condition(expression: Expression, sources: ColumnSources) -> ColumnarCondition | None:
    """Compile a comparison with an id: the id is looked up once, instead of reading the id of each item."""
    match expression:
        case ir.Comparison(operator="=" | "<>" as operator, left=left, right=right):
            for id_side, value_side in ((left, right), (right, left)):
                if _is_id(id_side) and not visitor.free_variables(value_side):
                    value = sources.constant(value_side)
                    return _identity_condition(sources, value, operator == "=") if isinstance(value, str) else None
    return None


def _identity_condition(sources: ColumnSources, id_: str, is_equality: bool) -> ColumnarCondition:
    columns, root = sources.graph.view.scope.columns, sources.graph.view.root_of(id_)

    def decide(dense_ids: Numbers) -> RowDecisions:
        is_present = dense_ids > 0
        is_equal = (columns.column("root")[dense_ids] == root) & is_present
        is_different = ~is_equal & is_present
        is_true, is_false = (is_equal, is_different) if is_equality else (is_different, is_equal)
        return RowDecisions(is_true, is_false, ~is_present)

    return decide


def _is_id(expression: Expression) -> bool:
    match expression:
        case ir.Property(operand=ir.Local(), name="id"):
            return True
        case ir.Call(function="id" | "elementId", arguments=(ir.Local(),)):
            return True
    return False


def _property_name(expression: Expression) -> str:
    """Return the name of the property if this is a property of a variable, else an empty string."""
    match expression:
        case ir.Property(operand=ir.Local(), name=name):
            return name
    return ""


def all_undecided(dense_ids: Numbers) -> RowDecisions:
    none, every = np.zeros(len(dense_ids), np.bool_), np.ones(len(dense_ids), np.bool_)
    return RowDecisions(none, none, every)


def _all_false(dense_ids: Numbers) -> RowDecisions:
    """Nothing is a member of an empty list, not even null."""
    none, every = np.zeros(len(dense_ids), np.bool_), np.ones(len(dense_ids), np.bool_)
    return RowDecisions(none, every, none)


def _combine_conditions(operator: str, parts: Sequence[ColumnarCondition]) -> ColumnarCondition:
    def decide(dense_ids: Numbers) -> RowDecisions:
        decisions = [part(dense_ids) for part in parts]
        if operator == "NOT":
            return RowDecisions(decisions[0].is_false, decisions[0].is_true, decisions[0].is_undecided)
        trues, falses = [one.is_true for one in decisions], [one.is_false for one in decisions]
        and_masks, or_masks = (trues, falses) if operator == "AND" else (falses, trues)
        all_, any_ = np.logical_and.reduce(and_masks), np.logical_or.reduce(or_masks)
        is_undecided = np.logical_or.reduce([one.is_undecided for one in decisions]) & ~any_
        return RowDecisions(all_, any_, is_undecided) if operator == "AND" else RowDecisions(any_, all_, is_undecided)

    return decide


# Properties with a column in memory


def property_condition(expression: Expression, sources: ColumnSources) -> ColumnarCondition | None:
    """Compile a condition on a single property. Numbers are compared as an array; other values are evaluated once
    each."""
    expression = visitor.rewrite_expression(expression, _to_metadata_column)
    name = _only_property(expression)
    if not name:
        return None
    compare_numbers = _number_comparison(expression, sources.constant)
    variable = Variable(0, name, ANY)
    value_condition = visitor.rewrite_expression(
        expression, lambda part: ir.Local(variable, type=part.type) if _property_name(part) else None
    )
    text_results = _TextResults(_text_test(expression, sources.constant))

    def decide(dense_ids: Numbers) -> RowDecisions:
        column = sources.get_column(name, len(dense_ids))
        if column is None:
            return all_undecided(dense_ids)
        type_codes, values = column.type_codes.take(dense_ids), column.numbers.take(dense_ids)
        if compare_numbers is not None and (type_codes == FLOAT).all():
            matches = compare_numbers(values)
            return RowDecisions(matches, ~matches, np.zeros(len(dense_ids), np.bool_))
        is_undecided: Mask = (type_codes == NOT_STORED) | (dense_ids == 0)
        is_true, is_false = np.zeros(len(dense_ids), np.bool_), np.zeros(len(dense_ids), np.bool_)
        remaining_mask: Mask = ~is_undecided
        if compare_numbers is not None:
            numeric: Mask = remaining_mask & ((type_codes == FLOAT) | (type_codes == INTEGER))
            matches = compare_numbers(values)
            is_true, is_false, remaining_mask = numeric & matches, numeric & ~matches, remaining_mask & ~numeric
        # Large integers are mostly keys, each of which would be evaluated. A kernel compares them at once.
        is_undecided |= type_codes == LARGE_INTEGER
        rows = np.flatnonzero(remaining_mask & ~is_undecided)
        if len(rows):
            predicate = sources.get_predicate(value_condition, variable)
            results = evaluate_column(column, dense_ids[rows], predicate, text_results)
            is_true[rows], is_false[rows] = results == 1, results == 0
        return RowDecisions(is_true, is_false, is_undecided)

    return decide


def _to_metadata_column(expression: Expression) -> Expression | None:
    """Return `item.metadata.key` as a property with a column of its own. Longer paths stay: they can be an error."""
    match expression:
        case ir.Property(operand=ir.Property(operand=ir.Local() as item, name="metadata"), name=key):
            return replace(expression, operand=item, name=metadata_column_name([key]))
    return None


def evaluate_column(
    column: PropertyColumn,
    dense_ids: Numbers,
    predicate: Callable[[Datum], Truth],
    text_results: _TextResults | None = None,
) -> NDArray[np.int8]:
    """Return the `TRUTH_CODES` of a predicate for these versions. None of their values may be `NOT_STORED`."""
    text_results = text_results or _TextResults(None)
    results = np.empty(len(dense_ids), np.int8)
    type_codes = column.type_codes[dense_ids]
    for type_code in np.flatnonzero(np.bincount(type_codes)).tolist():
        rows = slice(None) if (type_codes == type_code).all() else np.flatnonzero(type_codes == type_code)
        versions = dense_ids[rows]
        numbers = column.numbers[versions]
        if type_code == STRING:
            results[rows] = text_results.evaluate(column, numbers.astype(np.int64), predicate)
            continue
        _, first, value_indexes = np.unique(numbers, return_index=True, return_inverse=True)
        values = column.values(versions[first])
        results[rows] = np.array([TRUTH_CODES[predicate(value)] for value in values], np.int8)[value_indexes]
    return results


type TextTest = Callable[[Sequence[str]], Sequence[bool] | NDArray[np.bool_]]
"""Returns for each text whether it meets a condition."""


class _TextResults:
    """The results of a condition for the texts of a column: each text is evaluated once per query. `test_texts` is a
    faster equivalent of the reference evaluator for some conditions, or None."""

    def __init__(self, test_texts: TextTest | None) -> None:
        self._test_texts = test_texts
        self._results: NDArray[np.int8] = np.empty(0, np.int8)

    def evaluate(
        self, column: PropertyColumn, indexes: Numbers, predicate: Callable[[Datum], Truth]
    ) -> NDArray[np.int8]:
        texts = column.texts
        if len(self._results) < len(texts):
            larger_results = np.full(len(texts), _NOT_EVALUATED, np.int8)
            larger_results[: len(self._results)] = self._results
            self._results = larger_results
        missing_indexes = indexes[self._results[indexes] == _NOT_EVALUATED]
        if len(missing_indexes):
            # If most texts are needed, evaluate all of them: that is cheaper than selecting some.
            if len(missing_indexes) * 2 > len(texts) and (self._results == _NOT_EVALUATED).all():
                new_indexes: Numbers = np.arange(len(texts))
            else:
                new_indexes = missing_indexes if len(texts) > len(missing_indexes) else np.unique(missing_indexes)
            new_texts = column.texts_at(new_indexes)
            new_results = (
                self._test_texts(new_texts)
                if self._test_texts
                else [TRUTH_CODES[predicate(text)] for text in new_texts]
            )
            self._results[new_indexes] = new_results
        results: NDArray[np.int8] = self._results[indexes]
        return results


_NOT_EVALUATED = -2


def _text_test(expression: Expression, constant: Callable[[Expression], Datum]) -> TextTest | None:
    """Return a function that tests many texts at once, if the condition is STARTS WITH, ENDS WITH or CONTAINS."""
    match expression:
        case ir.Call(function=function, arguments=(ir.Property(), ir.Constant() | ir.Parameter() as operand)):
            pattern = constant(operand)
            if isinstance(pattern, str):
                tests: dict[str, TextTest] = {
                    "STARTS WITH": lambda texts: [text.startswith(pattern) for text in texts],
                    "ENDS WITH": lambda texts: [text.endswith(pattern) for text in texts],
                    "CONTAINS": lambda texts: find_substring(texts, pattern),
                }
                return tests.get(function)
    return None


TRUTH_CODES: dict[Truth, int] = {True: 1, False: 0, None: -1}


def _only_property(expression: Expression) -> str:
    """Return the property if it is the only one that the condition reads of its variable, and not a fixed property of
    nodes; else an empty string."""
    local_count, names = 0, []
    for part in visitor.subexpressions(expression):
        match part:
            case ir.Property(operand=ir.Local(), name=name):
                names.append(name)
            case ir.Local():
                local_count += 1
    is_only_property = len(set(names)) == 1 and local_count == len(names) and names[0] not in NODE_PROPERTIES
    return names[0] if is_only_property else ""


def _number_comparison(
    expression: Expression, constant: Callable[[Expression], Datum]
) -> Callable[[NDArray[np.float64]], Mask] | None:
    """Return the comparison with a number, if float arithmetic decides it as exactly as Python's numbers do."""
    match expression:
        case ir.Comparison(operator=operator, left=ir.Property(), right=ir.Constant() | ir.Parameter() as operand):
            pass
        case ir.Comparison(operator=operator, left=ir.Constant() | ir.Parameter() as operand, right=ir.Property()):
            operator = MIRRORED_OPERATORS[operator]
        case _:
            return None
    if (number := as_exact_float(constant(operand))) is None:
        return None
    return lambda numbers: np.asarray(COMPARISONS[operator](numbers, number), np.bool_)


# Columns of every item


def _column_comparison(
    columns: Columns, name: str, operator: str, operand: Expression, constant: Callable[[Expression], Datum]
) -> ColumnarCondition | None:
    if not isinstance(operand, ir.Constant | ir.Parameter):
        return None
    value = constant(operand)
    if name in _TIMES:
        if not isinstance(value, datetime):
            return None
        return _time_condition(columns, name, lambda times: COMPARISONS[operator](times, micros(value)))
    if operator not in ("=", "<>") or not isinstance(value, str):
        return None
    return _name_condition(columns, name, [value], is_negated=operator == "<>")


def _column_membership(
    columns: Columns, name: str, members: Sequence[Expression], constant: Callable[[Expression], Datum]
) -> ColumnarCondition | None:
    if not all(isinstance(member, ir.Constant | ir.Parameter) for member in members):
        return None
    values = [constant(member) for member in members]
    if not values:
        return _all_false
    if name in _TIMES:
        if not all(isinstance(value, datetime) for value in values):
            return None
        return _time_condition(columns, name, lambda times: np.isin(times, [micros(value) for value in values]))
    if not all(isinstance(value, str) for value in values):
        return None
    return _name_condition(columns, name, values, is_negated=False)


def _null_test(columns: Columns, name: str, tests_null: bool) -> ColumnarCondition | None:
    if name not in ("valid_to", "author"):
        return None

    def decide(dense_ids: Numbers) -> RowDecisions:
        values = columns.column(name)[dense_ids]
        null = values >= FOREVER if name == "valid_to" else values == 0
        is_undecided = _undecided_rows(columns, name, dense_ids)
        return RowDecisions((null == tests_null) & ~is_undecided, (null != tests_null) & ~is_undecided, is_undecided)

    return decide


def _name_condition(
    columns: Columns, name: str, values: Sequence[str], *, is_negated: bool
) -> ColumnarCondition | None:
    if name == "domain":
        codes = [DOMAINS.index(value) for value in values if value in DOMAINS]
    elif name in ("kind", "owner", "author"):
        codes = columns.find_codes(values)
    else:
        return None

    def decide(dense_ids: Numbers) -> RowDecisions:
        values = columns.column(name)[dense_ids]
        matches, is_undecided = np.isin(values, codes), _undecided_rows(columns, name, dense_ids)
        is_present = values != 0 if name == "author" else np.ones(len(dense_ids), np.bool_)
        is_decided = is_present & ~is_undecided
        return RowDecisions(is_decided & (matches != is_negated), is_decided & (matches == is_negated), is_undecided)

    return decide


def _time_condition(columns: Columns, name: str, test: Callable[[NDArray[np.int64]], Any]) -> ColumnarCondition:
    def decide(dense_ids: Numbers) -> RowDecisions:
        values = columns.column(name)[dense_ids]
        is_undecided = dense_ids == 0
        is_decided = (values < FOREVER) & ~is_undecided
        matches: Mask = np.asarray(test(values), np.bool_)
        return RowDecisions(is_decided & matches, is_decided & ~matches, is_undecided)

    return decide


def _undecided_rows(columns: Columns, name: str, dense_ids: Numbers) -> Mask:
    """Return where the column has no value for the item: where there is no item, and for the author of other kinds."""
    is_undecided: Mask = ~columns.are_of_kinds(dense_ids, _KINDS_WITH_AUTHOR) if name == "author" else dense_ids == 0
    return is_undecided
