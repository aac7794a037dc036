"""Find the shortest paths that meet the WHERE of their MATCH, where the shortest of all don't.

Longer paths are tried length by length. A search backwards from the end tells from which nodes the end can be reached
in exactly so many relations, so that few paths are begun in vain.
"""

import math
from collections import defaultdict
from collections.abc import Callable, Iterator
from itertools import islice

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.query.batch import Batch, Column, Values, concat_batches, relations_per_row
from engine.database.query.errors import add_hint
from engine.database.query.execution import QueryExecution
from engine.database.query.operators.expand import RowExtension, join_input_rows, roots_of
from engine.database.query.operators.neighbours import follow_relations
from engine.database.query.paths.path_selection import SubplanRunner
from engine.database.query.paths.visibility_check import filter_visible_matches
from engine.runtime.refusals import RefusedError
from memql.ir import Variable
from memql.planner import operators
from memql.syntax.ast import OPPOSITE_DIRECTIONS
from memql.types.graph_values import Datum, Path

type _Chain = tuple[int, ...]
type _Level = dict[int, set[int]]
"""Nodes from which walks lead to the end. Each walk is given by the bits of the `some` conditions that it meets."""
type _PlanRunner = Callable[[operators.Operator, Batch], Iterator[Batch]]
_PATHS_PER_TEST = 64
_LIMIT_HINT = "WHERE makes the search try longer paths: limit their length, as in *..6, or filter after WITH"


def find_detours(
    execution: QueryExecution,
    operator: operators.Detour,
    batches: Iterator[Batch],
    test_paths: SubplanRunner,
    run_plan: _PlanRunner,
) -> Iterator[Batch]:
    variable = operator.step.variable
    if operator.takes_all:  # The paths between two nodes may be in several batches.
        parts = list(batches)
        execution.hold_rows(sum(part.size for part in parts))
        batches = iter([concat_batches(parts)] if parts else [])
    for batch in batches:
        _, matches = test_paths(batch)
        extensions: list[RowExtension] = [(matches, {})]
        for row in _find_unmatched_pairs(operator, batch, matches):
            try:
                chains = _PairSearch(execution, operator, batch.take(np.array([row])), run_plan).find_chains()
            except RefusedError as error:
                raise RefusedError(add_hint(error.refusal, _LIMIT_HINT)) from None
            extensions.append((np.full(len(chains), row), {variable: _to_column(execution, operator, chains)}))
        yield join_input_rows(batch, extensions)


def _find_unmatched_pairs(operator: operators.Detour, batch: Batch, matches: Numbers) -> list[int]:
    """Return one row for each pair of ends of which no path matches, as often as the pair was asked for."""
    rows: list[int] = np.setdiff1d(np.arange(batch.size), matches).tolist()
    if not operator.takes_all:
        return rows
    columns = dict(batch.columns)
    chains = columns.pop(operator.step.variable).keys()
    pairs = list(zip(*(column.keys() for column in columns.values()), strict=True))
    matched_pairs, first_chains = {pairs[row] for row in matches.tolist()}, dict[object, object]()
    rows = [row for row in rows if pairs[row] not in matched_pairs]
    return [row for row in rows if first_chains.setdefault(pairs[row], chains[row]) == chains[row]]


def _to_column(execution: QueryExecution, operator: operators.Detour, chains: list[_Chain]) -> Column:
    return execution.relation_chains(list(chains), operator.pattern.time)


class _PairSearch:
    """The search between the ends of one row, which has a shortest chain that doesn't match."""

    def __init__(self, execution: QueryExecution, operator: operators.Detour, row: Batch, run: _PlanRunner) -> None:
        self._execution, self._operator, self._row, self._run = execution, operator, row, run
        step, self._view = operator.step, execution.view_at(operator.pattern.time)
        self._start, self._end = (int(roots_of(execution, row.columns[end])[0]) for end in (step.left, step.right))
        other_steps = (each.variable for each in operator.pattern.steps if each.variable != step.variable)
        self._used = [number for each in other_steps for number in relations_per_row(row.columns[each])[0]]
        self._incoming: dict[int, list[tuple[int, int]]] = {}
        """For each node whose relations were read: the node before it, and the bits of the relation."""
        self._outgoing: defaultdict[int, list[tuple[int, int, int]]] = defaultdict(list)
        """The same relations for the node before: their number, the node after it, and the bits."""
        self._levels: list[_Level] = [{self._end: {0}}]
        self._reached: _Level = {self._end: {0}}
        self._is_complete = False

    def find_chains(self) -> list[_Chain]:
        """Return one or all of the shortest chains that match."""
        length, maximum = self._find_length_range()
        while length <= maximum:
            while len(self._levels) <= length and self._levels[-1]:
                self._add_level()
            if not self._levels[-1]:
                break
            if chains := self._select(self._list_chains(length, self._levels.__getitem__)):
                return chains
            # Walks in a cycle never end, but paths do, since they use no relation twice.
            if self._is_complete and next(self._list_chains(length + 1, lambda _: self._reached), None) is None:
                break
            length += 1
        return []

    def _find_length_range(self) -> tuple[int, float]:
        step = self._operator.step
        assert step.repetition is not None
        minimum = len(relations_per_row(self._row.columns[step.variable])[0])
        maximum = math.inf if step.repetition.maximum is None else step.repetition.maximum
        for operator, expression in self._operator.lengths:
            (value,) = self._execution.prepare(expression).datums(self._row)
            values = value if operator == "IN" and isinstance(value, list) else [value]
            numbers = [each for each in values if type(each) in (int, float) and not math.isnan(each)]
            if not numbers or (operator[0] != "<" and min(numbers) == math.inf):
                return 1, 0
            if operator[0] != "<" and (lowest := min(numbers)) >= minimum:
                minimum = math.floor(lowest) + 1 if operator == ">" else math.ceil(lowest)
            if operator[0] != ">" and (highest := max(numbers)) <= maximum:
                maximum = math.nextafter(highest, -math.inf) if operator == "<" else highest
        return minimum, maximum

    def _add_level(self) -> None:
        self._read_relations([node for node in self._levels[-1] if node not in self._incoming])
        level: _Level = defaultdict(set)
        for node, walks in self._levels[-1].items():
            self._execution.count(1 + len(self._incoming[node]) * len(walks))
            for previous, bits in self._incoming[node]:
                level[previous].update([walk | bits for walk in walks])
        self._is_complete = all(walks <= self._reached.get(node, set()) for node, walks in level.items())
        for node, walks in level.items():
            self._reached.setdefault(node, set()).update(walks)
        self._levels.append(level)

    def _read_relations(self, nodes: list[int]) -> None:
        """Note the relations that lead to these nodes, and that a path may use."""
        if not nodes:
            return
        step, roots = self._operator.step, np.array(nodes, np.int64)
        direction = OPPOSITE_DIRECTIONS[step.direction]
        steps = follow_relations(self._execution, self._view, roots, direction, step.kinds, True)
        steps = steps.select(~np.isin(steps.rows, self._used))
        origins = roots[steps.indexes]
        self._incoming |= {node: [] for node in nodes}
        tests = self._test_relations(steps.ends, steps.rows, origins)
        relations = zip(steps.ends.tolist(), steps.rows.tolist(), origins.tolist(), tests, strict=True)
        for previous, relation, node, (is_allowed, *results) in relations:
            if is_allowed:
                bits = sum(1 << index for index, result in enumerate(results) if result)
                self._incoming[node].append((previous, bits))
                self._outgoing[previous].append((relation, node, bits))

    def _test_relations(self, before: Numbers, relations: Numbers, after: Numbers) -> list[Datum]:
        """Return the results of the operator's `tests` for each relation, as a path of its own."""
        execution, operator, time = self._execution, self._operator, self._operator.pattern.time
        if operator.tests is None or not len(relations):
            return [[True]] * len(relations)
        assert operator.step.element is not None
        columns: dict[Variable, Column] = {
            operator.step.element: execution.relations(relations, time),
            operator.step.variable: _to_column(execution, operator, [(each,) for each in relations.tolist()]),
        }
        if operator.path is not None:
            ends = (execution.nodes(self._view.scope.last_known_versions(each), time) for each in (before, after))
            parts = (column.datums(execution.graph) for column in (columns[operator.step.element], *ends))
            paths = [Path(tuple(nodes), (relation,)) for relation, *nodes in zip(*parts, strict=True)]
            columns[operator.path.variable] = Values(paths)
        results = self._run(operator.tests, self._repeat_row(len(relations)).with_columns(columns))
        return [each for batch in results for each in batch.columns[operators.TEST_RESULTS].datums(execution.graph)]

    def _list_chains(self, length: int, find_level: Callable[[int], _Level]) -> Iterator[_Chain]:
        """Yield the chains of this length from the start whose nodes are in the levels for the relations left."""
        stack: list[tuple[int, int, _Chain]] = [(self._start, (1 << self._operator.some_count) - 1, ())]
        while stack:
            node, missing, chain = stack.pop()
            if not any(not missing & ~walk for walk in find_level(length - len(chain)).get(node, ())):
                continue
            self._execution.count(1 + len(self._outgoing[node]))
            self._execution.hold_paths(len(stack) * len(chain))
            if len(chain) == length:
                self._execution.count(length)
                yield chain
                continue
            for relation, following, bits in self._outgoing[node]:
                if relation not in chain:
                    stack.append((following, missing & ~bits, (*chain, relation)))

    def _select(self, candidates: Iterator[_Chain]) -> list[_Chain]:
        """Return the first of the chains that matches, or all that do."""
        execution, operator, pattern = self._execution, self._operator, self._operator.pattern
        ends = {end for step in pattern.steps for end in (step.left, step.right)}
        check = operators.VisibilityCheck(
            operators.Unit(), tuple(ends - pattern.prior_variables), tuple(step.variable for step in pattern.steps),
            tuple(ends & pattern.prior_variables), pattern.time,
        )  # fmt: skip
        variable, matches = operator.step.variable, list[_Chain]()
        while (operator.takes_all or not matches) and (chains := list(islice(candidates, _PATHS_PER_TEST))):
            rows = self._repeat_row(len(chains)).with_columns({variable: _to_column(execution, operator, chains)})
            (rows,) = filter_visible_matches(execution, check, iter((rows,)))
            for batch in self._run(operator.inner, rows):
                matches += relations_per_row(batch.columns[variable])
            execution.hold_paths(len(matches) * len(chains[0]))
        return matches if operator.takes_all else matches[:1]

    def _repeat_row(self, count: int) -> Batch:
        return self._row.take(np.zeros(count, np.int64))
