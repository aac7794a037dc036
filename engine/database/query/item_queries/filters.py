"""Filters of items and relations: MemQL conditions, streams, mentions and relations, combined by And, Or and Not.

A filter is evaluated to a mask over dense ids, which limits a search or a page. Null works as in MemQL: a missing value
is neither equal nor unequal to anything, so it satisfies neither a condition nor its negation. Conditions on relations
are evaluated for all relations at once and then for all items at their other ends, one level at a time, like EXISTS in
MemQL.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import Literal

import numpy as np

from engine.database.projections.columns.adjacency import Direction, RelationSteps
from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.query.columns.column_filters import TRUTH_CODES
from engine.database.query.item_queries.adopted_nodes import list_stored_kinds, select_kinds
from engine.database.query.item_queries.conditions import ITEM, match_relations
from engine.database.query.item_queries.metadata_values import Operator, evaluate_metadata, lacks_property
from engine.database.query.queries import matching_items
from engine.database.read import lookup
from engine.database.read.read_view import ReadView
from engine.database.read.tracked_items import find_derived
from engine.database.search.duplicates import is_quotation
from engine.model.references import ItemReference
from engine.runtime.refusals import unwrap
from memql.binder.binder import bind_item_condition, bind_relation_condition
from memql.syntax import ast
from memql.types.graph_values import Datum

RELATION = "relation"
"""The variable that conditions use for the relation; for an item it is ITEM."""


@dataclass(frozen=True, slots=True)
class ExpressionFilter:
    """A MemQL condition on an item or a relation. `is_columnar`: it can be evaluated from columns in memory, so it is
    evaluated before conditions that read items."""

    expression: ast.Expression
    is_columnar: bool = False


@dataclass(frozen=True, slots=True)
class StreamFilter:
    """Events of a stream, and memories of such events."""

    stream: ItemReference
    place: str


@dataclass(frozen=True, slots=True)
class DerivedFilter:
    """Goals, tasks and insights that the server has derived. Never null."""


@dataclass(frozen=True, slots=True)
class MentionFilter:
    """Items that mention an entity with one of these names or aliases."""

    names: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class MetadataValueFilter:
    """Items whose metadata has a value at `path` that meets a condition."""

    path: tuple[str, ...]
    operator: Operator
    operand: Datum
    by_element: bool = False


@dataclass(frozen=True, slots=True)
class InheritedFilter:
    """A filter on the property `name`. A memory or fact without that property satisfies it if one of its events does.

    A fact may be told in several projects, so it has no copy of their metadata. It would also keep that copy when one
    of the events is erased. Events can't be corrected, so a corrected memory stands for its event.
    """

    name: str
    item_filter: Filter


@dataclass(frozen=True, slots=True)
class RelationQuantifier:
    """Items of whose relations some, every or none satisfy a filter. Never null.

    Only relations in that direction and of these kinds (None: all) count.
    """

    quantifier: Literal["some", "every", "none"]
    direction: Direction
    kinds: tuple[str, ...] | None
    relation_filter: Filter


@dataclass(frozen=True, slots=True)
class OtherEndFilter:
    """Relations whose item at the other end satisfies a filter. `kinds` are those that can satisfy it; empty if any
    can."""

    item_filter: Filter
    kinds: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class ComputedFilter:
    """A condition on what is computed for each item or relation. `evaluate` returns its values for these versions.
    It is costly, so it is tested after all other conditions."""

    evaluate: Callable[[ReadView, Numbers], Sequence[bool | None]]


@dataclass(frozen=True, slots=True)
class And:
    operands: tuple[Filter, ...]


@dataclass(frozen=True, slots=True)
class Or:
    operands: tuple[Filter, ...]


@dataclass(frozen=True, slots=True)
class Not:
    operand: Filter


Filter = (
    ExpressionFilter | StreamFilter | MentionFilter | MetadataValueFilter | InheritedFilter | RelationQuantifier
    | DerivedFilter | OtherEndFilter | ComputedFilter | And | Or | Not
)  # fmt: skip


def filter_items(
    view: ReadView, kinds: Sequence[str], predicate: Filter, candidates: Mask | None = None, limit: int | None = None
) -> Mask:
    """Return the mask of the visible items of these kinds (all if empty) that satisfy the filter.

    With `candidates`, only those are tested. With `limit`, the evaluation may stop after that many matches.
    """
    if candidates is None:
        candidates = select_kinds(view, view.scope.visible_mask, kinds)
    return _ItemFilterEvaluator(view, list_stored_kinds(view, kinds)).where(predicate, True, candidates, limit)


def filter_steps(view: ReadView, predicate: Filter, steps: RelationSteps) -> Mask:
    """Return which of these steps satisfy the filter: by the relation, or by the item at its other end."""
    return _StepFilterEvaluator(view, steps).where(predicate, True, np.ones(len(steps.rows), np.bool_))


class _FilterEvaluator(ABC):
    """Evaluates filters to masks. Negations are pushed down to single conditions, so that null results can be left out.

    Each part is only evaluated for the rows that the parts before it have left.
    """

    def __init__(self, view: ReadView) -> None:
        self._view = view

    def where(self, predicate: Filter, expected_value: bool, candidates: Mask, limit: int | None = None) -> Mask:
        """Return the candidates for which the filter has the `expected_value`, and so is not null."""
        match predicate:
            case Not(operand=operand):
                return self.where(operand, not expected_value, candidates, limit)
            case And(operands=members) | Or(operands=members):
                parts = _merge_expressions(members, "AND" if isinstance(predicate, And) else "OR")
                parts.sort(key=lambda part: isinstance(part, ComputedFilter))
                if isinstance(predicate, And) == expected_value:  # AND is true, and OR is false, only if all parts are.
                    return self._where_all(parts, expected_value, candidates, limit)
                return self._where_any(parts, expected_value, candidates)
            case ExpressionFilter(expression=condition):
                condition = condition if expected_value else ast.Unary("NOT", condition)
                return self._where_expression(condition, candidates, limit)
        return self._where_other(predicate, expected_value, candidates)

    def _where_all(self, parts: Sequence[Filter], expected_value: bool, candidates: Mask, limit: int | None) -> Mask:
        for index, part in enumerate(parts):
            candidates = self.where(part, expected_value, candidates, limit if index == len(parts) - 1 else None)
        return candidates

    def _where_any(self, parts: Sequence[Filter], expected_value: bool, candidates: Mask) -> Mask:
        matches = np.zeros(len(candidates), np.bool_)
        for part in parts:
            matches |= self.where(part, expected_value, candidates & ~matches)
        return matches

    @abstractmethod
    def _where_expression(self, expression: ast.Expression, candidates: Mask, limit: int | None) -> Mask:
        """Return the candidates for which the MemQL condition is true."""

    @abstractmethod
    def _where_other(self, predicate: Filter, expected_value: bool, candidates: Mask) -> Mask:
        """Return the candidates for which a filter that is no MemQL condition has the `expected_value`."""


class _ItemFilterEvaluator(_FilterEvaluator):
    """Evaluates filters to masks over dense ids. `kinds` are those that the items can have; empty if unknown."""

    def __init__(self, view: ReadView, kinds: Sequence[str]) -> None:
        super().__init__(view)
        self._kinds = kinds

    def _where_expression(self, expression: ast.Expression, candidates: Mask, limit: int | None) -> Mask:
        condition = unwrap(bind_item_condition(expression, ITEM, self._kinds, self._view.catalog))
        return unwrap(matching_items(self._view, self._kinds, condition, candidates=candidates, max_items=limit))

    def _where_other(self, predicate: Filter, expected_value: bool, candidates: Mask) -> Mask:
        match predicate:
            case StreamFilter(stream=reference, place=place):
                scope, stream = self._view.scope, lookup.find_stream(self._view, reference, place)
                streams = scope.columns.column("stream")
                if expected_value:
                    return scope.select(candidates, lambda rows: streams[rows] == stream)
                return scope.select(candidates, lambda rows: (streams[rows] > 0) & (streams[rows] != stream))
            case MetadataValueFilter(path=path, operator=operator, operand=operand):
                dense_ids = np.flatnonzero(candidates)
                results = evaluate_metadata(
                    self._view, dense_ids, path, operator, operand, by_element=predicate.by_element
                )
                return self._to_mask(dense_ids[results == TRUTH_CODES[expected_value]])
            case ComputedFilter(evaluate=evaluate):
                dense_ids = np.flatnonzero(candidates)
                is_match = np.array([each is expected_value for each in evaluate(self._view, dense_ids)], np.bool_)
                return self._to_mask(dense_ids[is_match])
            case DerivedFilter():
                derived = find_derived(self._view, candidates)
                return derived if expected_value else candidates & ~derived
            case InheritedFilter():
                return self._where_inherited(predicate, expected_value, candidates)
            case MentionFilter(names=names):
                matches = self._where_mentions(names)
            case RelationQuantifier():
                matches = self._where_related(predicate, candidates)
            case _:
                raise AssertionError(f"{predicate} is of a relation")
        return candidates & (matches if expected_value else ~matches)

    def _to_mask(self, dense_ids: Numbers) -> Mask:
        mask = np.zeros(self._view.scope.count, np.bool_)
        mask[dense_ids] = True
        return mask

    def _where_inherited(self, predicate: InheritedFilter, expected_value: bool, candidates: Mask) -> Mask:
        """For an heir, the filter is true if it is for one of its events, and else false if it is for one."""
        scope, items = self._view.scope, _ItemFilterEvaluator(self._view, ())
        roots = scope.columns.column("root")[: scope.count]
        heirs = np.flatnonzero(scope.of_kinds(candidates, "Memory", "Fact"))
        heirs = heirs[lacks_property(self._view, heirs, predicate.name)]
        origins, events = self._find_source_events(np.unique(roots[heirs]))
        has_source = self._to_mask(origins)[roots[heirs]]
        heirs = heirs[has_source]
        matches = items.where(predicate.item_filter, expected_value, candidates & ~self._to_mask(heirs))
        if not len(heirs):
            return matches
        events = self._replace_corrected(events, predicate.name)

        def has_event(value: bool) -> Mask:
            is_match = items.where(predicate.item_filter, value, self._to_mask(events))[events]
            has_match: Mask = self._to_mask(origins[is_match])[roots[heirs]]
            return has_match

        return matches | self._to_mask(
            heirs[has_event(True) if expected_value else has_event(False) & ~has_event(True)]
        )

    def _find_source_events(self, roots: Numbers) -> tuple[Numbers, Numbers]:
        """Return pairs of one of these items and the version of an event that it is derived from, and that the
        principal may see. Forgotten and ended events count only for an item without others."""
        scope = self._view.scope
        steps = self._view.expand(roots, "out", ["DERIVED_FROM"])
        is_event = scope.columns.column("kind")[steps.ends] == scope.columns.codes.get("Event", -1)
        origins, ends = steps.origins[is_event], steps.ends[is_event]
        is_current = scope.visible_versions(ends) > 0
        counts = is_current | ~self._to_mask(origins[is_current])[origins]
        return origins[counts], scope.last_known_versions(ends[counts])

    def _replace_corrected(self, events: Numbers, name: str) -> Numbers:
        """Return these versions of events, each replaced by its memory if that was corrected and has the property."""
        scope, column = self._view.scope, self._view.scope.columns.column
        roots, places = np.unique(column("root")[events], return_inverse=True)
        steps = self._view.expand(roots, "in", ["DERIVED_FROM"])
        versions = scope.visible_versions(steps.ends)
        corrected = np.flatnonzero((versions > steps.ends) & is_quotation(self._view, versions))
        corrected = corrected[~lacks_property(self._view, versions[corrected], name)]
        memories = np.zeros_like(roots)
        memories[np.searchsorted(roots, steps.origins[corrected])] = versions[corrected]
        return np.where(memories[places] > 0, memories[places], events)

    def _where_mentions(self, names: Iterable[str]) -> Mask:
        view = self._view
        roots = [state.root for name in names for state in lookup.find_entities(view, name)]
        steps = view.expand(roots, "in", ["MENTIONS"])
        mention_mask = self._to_mask(view.scope.visible_versions(steps.ends))
        mention_mask[0] = False
        return mention_mask

    def _where_related(self, quantifier: RelationQuantifier, candidates: Mask) -> Mask:
        """Evaluate the filter for the relations of all candidates at once."""
        view = self._view
        roots = view.scope.columns.column("root")[: view.scope.count]
        steps = view.expand(np.unique(roots[candidates]), quantifier.direction, quantifier.kinds)
        view.check_deadline()
        is_match = filter_steps(view, quantifier.relation_filter, steps)
        root_mask = np.zeros(view.scope.count, np.bool_)
        root_mask[steps.origins[~is_match if quantifier.quantifier == "every" else is_match]] = True
        has_match = view.scope.select(candidates, lambda rows: root_mask[roots[rows]])
        return has_match if quantifier.quantifier == "some" else ~has_match


class _StepFilterEvaluator(_FilterEvaluator):
    """Evaluates filters to masks over steps from one item to another."""

    def __init__(self, view: ReadView, steps: RelationSteps) -> None:
        super().__init__(view)
        self._steps = steps

    def _where_expression(self, expression: ast.Expression, candidates: Mask, limit: int | None) -> Mask:
        condition = unwrap(bind_relation_condition(expression, RELATION, (), self._view.catalog))
        indexes = np.flatnonzero(candidates)
        rows, at = np.unique(self._steps.rows[indexes], return_inverse=True)
        matches = np.zeros(len(candidates), np.bool_)
        matches[indexes] = unwrap(match_relations(self._view, rows, condition))[at]
        return matches

    def _where_other(self, predicate: Filter, expected_value: bool, candidates: Mask) -> Mask:
        if isinstance(predicate, ComputedFilter):
            results = predicate.evaluate(self._view, self._steps.rows[candidates])
            is_match = candidates.copy()
            is_match[candidates] = [result is expected_value for result in results]
            return is_match
        assert isinstance(predicate, OtherEndFilter), f"{predicate} is of an item"
        # Provenance also leads to retired items, which are then tested in their last version.
        scope, ends = self._view.scope, self._steps.ends
        visible_versions = scope.visible_versions(ends)
        versions = np.where(visible_versions > 0, visible_versions, scope.last_known_versions(ends))
        item_candidates = np.zeros(scope.count, np.bool_)
        item_candidates[versions[candidates]] = True
        items = _ItemFilterEvaluator(self._view, predicate.kinds)
        item_matches = items.where(predicate.item_filter, expected_value, item_candidates)
        matches: Mask = candidates & item_matches[versions]
        return matches


def _as_expression(predicate: Filter) -> ast.Expression | None:
    """Return the filter as one MemQL expression; None if a part of it has no equivalent in MemQL."""
    match predicate:
        case ExpressionFilter(expression=condition):
            return condition
        case Not(operand=operand):
            operand_expression = _as_expression(operand)
            return None if operand_expression is None else ast.Unary("NOT", operand_expression)
        case And(operands=members) | Or(operands=members):
            conditions = [_as_expression(member) for member in members]
            expressible = [condition for condition in conditions if condition is not None]
            if len(expressible) < len(conditions):
                return None
            return combine_conditions(expressible, "AND" if isinstance(predicate, And) else "OR")
    return None


def combine_conditions(conditions: Sequence[ast.Expression], operator: Literal["AND", "OR"]) -> ast.Expression:
    """Combine conditions by AND or OR. Without any, return a literal: true for AND, false for OR."""
    if len(conditions) > 1:
        return ast.BooleanOperation(operator, tuple(conditions))
    return conditions[0] if conditions else ast.Literal(operator == "AND")


def _merge_expressions(members: Iterable[Filter], operator: Literal["AND", "OR"]) -> list[Filter]:
    """Merge all members that MemQL can express into one condition, so that the items are scanned once."""
    expressions: list[tuple[bool, ast.Expression]] = []
    other_members: list[Filter] = []
    for member in members:
        condition = _as_expression(member)
        if condition is None:
            other_members.append(member)
        else:
            expressions.append((_is_columnar(member), condition))
    ordered = [condition for _, condition in sorted(expressions, key=lambda pair: not pair[0])]
    return [*other_members, ExpressionFilter(combine_conditions(ordered, operator))] if ordered else other_members


def _is_columnar(predicate: Filter) -> bool:
    match predicate:
        case ExpressionFilter(is_columnar=is_columnar):
            return is_columnar
        case Not(operand=operand):
            return _is_columnar(operand)
        case And(operands=members) | Or(operands=members):
            return all(map(_is_columnar, members))
    return False
