"""The oracle: a reference implementation of bound queries, as simple as possible. Rows are dictionaries, the graph is
two lists, and a pattern is matched by trying every choice of relations for its steps.

It shares with the engine the binder and the evaluation of an expression on one row, which the scenarios of openCypher
verify. It uses no plans, optimizer rules, batches, columns or stores.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from itertools import pairwise
from typing import Any

from engine.database.read.read_view import ReadView
from engine.model.principal import Principal
from engine.model.state import ItemState, RelationState
from memql import ir
from memql.catalog.kinds import RELATIONS
from memql.errors import REQUIREMENT_FAILED
from memql.functions import AGGREGATES, UndefinedResultError
from memql.interpreter import Evaluator, evaluation_error
from memql.ir import Expression, GroupStep, Pattern, PatternStep, RelationStep, Selection, Variable, visitor
from memql.types.comparison import group_key, sort_key
from memql.types.expression_types import ANY
from memql.types.graph_values import Change, Datum, Node, Path, Relation
from memql.types.plain_nodes import PLAIN_KIND
from memql.types.values import instant, to_microseconds
from tests.harness.oracle.valid_time import existence_start

Row = dict[Variable, Datum]
type Chain = tuple[Relation, ...]

LASTING_KINDS = frozenset(relation.name for relation in RELATIONS if relation.lasting)
"""Relation kinds whose other end stays visible after it was retired or became invalid."""


@dataclass(frozen=True)
class History:
    """All versions of the items and relations of a tenant, in the order in which they were recorded."""

    items: Sequence[ItemState]
    relations: Sequence[RelationState]

    @staticmethod
    def load(view: ReadView) -> History:
        """Load all versions from the item index, without visibility masks and without other stores. Relations that were
        erased are left out: no read returns them, whatever its time."""
        items = view.index.items(range(1, view.scope.columns.count))
        erased_rows = {row for (row,) in view.index.db.execute("SELECT row FROM relations WHERE length(body) = 0")}
        relations = view.index.relations(sorted(set(range(1, view.adjacency.count)) - erased_rows))
        return History([items[dense] for dense in sorted(items)], [relations[row] for row in sorted(relations)])


@dataclass(frozen=True)
class OracleView:
    """What a principal sees at a position. With `valid_at` None, versions are visible whatever their validity
    period."""

    history: History
    principal: Principal
    position: int
    valid_at: int | None

    @cached_property
    def latest_nodes(self) -> dict[int, Node]:
        """Return the latest version of each item that the principal may see, including retired items, by root."""
        newest: dict[int, ItemState] = {}
        for item in self.history.items:
            if item.born <= self.position:
                newest[item.root] = item
        return {
            root: Node(item.id, item.kind, item.labels, item.properties, item)
            for root, item in newest.items()
            if self.principal.can_see(item.owner, item.domain)
        }

    @cached_property
    def current_nodes(self) -> dict[int, Node]:
        """Return the nodes that a default read finds, by root."""
        return {root: node for root, node in self.latest_nodes.items() if self._is_current(node.state)}

    @cached_property
    def relations(self) -> list[Relation]:
        """Return the current relations between current nodes, and the lasting ones between any of `latest_nodes`."""
        plain_roots = {item.root for item in self.history.items if item.kind == PLAIN_KIND}
        return [
            Relation(
                relation.id,
                relation.kind,
                relation.weight,
                relation.properties,
                relation,
                is_plain=not plain_roots.isdisjoint((relation.source, relation.target)),
            )
            for relation in self.history.relations
            if relation.born <= self.position
            and self._is_current(relation)
            and {relation.source, relation.target}
            <= (self.latest_nodes if relation.kind in LASTING_KINDS else self.current_nodes).keys()
        ]

    def _is_current(self, version: ItemState | RelationState) -> bool:
        """Return whether the version was the current one at the position, and valid at `valid_at`."""
        is_valid = self.valid_at is None or existence_start(version) <= self.valid_at < version.valid_to
        return is_valid and version.died > self.position


@dataclass
class Oracle:
    """Runs bound queries on one view. `now` is the time of the statement in microseconds."""

    view: OracleView
    now: int
    parameters: Mapping[str, Any] = field(default_factory=dict)
    query_oracle: Oracle | None = None
    """For a MATCH with its own read time: the oracle of the query, which evaluates the expressions."""
    _evaluators: dict[int, tuple[Expression, Callable[[Row], Datum]]] = field(default_factory=dict)

    def run_query(self, query: ir.Query) -> list[tuple[Datum, ...]]:
        rows = self._run_union(query.parts, query.union_all, [{}])
        columns = query.parts[0].columns
        return [tuple(row[column] for column in columns) for row in rows]

    # Clauses: each turns rows into rows

    def _run_union(self, parts: Sequence[ir.Part], union_all: Sequence[bool], input_rows: list[Row]) -> list[Row]:
        """Return the rows of all parts of a query, with the columns of the first part."""
        columns = parts[0].columns
        result = _select_columns(self._run_clauses(parts[0].clauses, input_rows), columns)
        for part, keeps_duplicates in zip(parts[1:], union_all, strict=True):
            for row in self._run_clauses(part.clauses, input_rows):
                result.append(
                    {column: row[part_column] for column, part_column in zip(columns, part.columns, strict=True)}
                )
            result = result if keeps_duplicates else _distinct_rows(result, columns)
        return result

    def _run_clauses(self, clauses: Iterable[ir.Clause], rows: list[Row]) -> list[Row]:
        (outer_row,) = rows
        for clause in clauses:
            match clause:
                case ir.Match(pattern=pattern, optional=optional):
                    rows = [result for row in rows for result in self._run_match(row, pattern, optional)]
                case ir.Unwind(source=source, variable=variable):
                    rows = [{**row, variable: member} for row in rows for member in self._evaluate_list(source, row)]
                case ir.Project():
                    rows = self._project(clause, rows, outer_row)
                case ir.Require():
                    if not (rows and all(self.is_true(clause.condition, row) for row in rows)):
                        raise evaluation_error(UndefinedResultError(REQUIREMENT_FAILED, "refused"), clause.span)
                case ir.Apply():
                    rows = [result for row in rows for result in self._apply_subquery(row, clause)]
                case _:
                    raise NotImplementedError(type(clause).__name__)
        return rows

    def _apply_subquery(self, row: Row, clause: ir.Apply) -> list[Row]:
        inner_columns = clause.parts[0].columns
        results = self._run_union(clause.parts, clause.union_all, [row])
        if clause.optional and not results:
            results = [dict.fromkeys(inner_columns)]
        columns = list(zip(clause.columns, inner_columns, strict=True))
        return [{**row, **{column: result[inner_column] for column, inner_column in columns}} for result in results]

    def _run_match(self, row: Row, pattern: Pattern, optional: bool) -> list[Row]:
        matches = list(self.find_matches(row, pattern))
        if matches or not optional:
            return matches
        new_variables = {
            *pattern.nodes,
            *(step.variable for step in pattern.steps),
            *(path.variable for path in pattern.paths),
        }
        new_variables |= {
            list_variable for step in pattern.steps if isinstance(step, GroupStep) for _, list_variable in step.lists
        }
        return [{**row, **dict.fromkeys(new_variables - row.keys())}]

    def _evaluate_list(self, source: Expression, row: Row) -> list[Datum]:
        value = self.evaluate(source, row)
        if value is not None and not isinstance(value, list):
            raise evaluation_error(UndefinedResultError("Q213", "UNWIND takes a list"), source.span)
        return value or []

    def _project(self, clause: ir.Project, rows: list[Row], outer_row: Row) -> list[Row]:
        if clause.is_grouped:
            rows = [{**outer_row, **group} for group in self._group_rows(clause, rows)]
        columns = [*outer_row, *(variable for variable, _ in clause.items)]
        rows = [
            {**row, **{variable: self.evaluate(expression, row) for variable, expression in clause.items}}
            for row in rows
        ]
        if clause.distinct:
            rows = _distinct_rows(_select_columns(rows, columns), columns)
        for sort in reversed(clause.order):
            rows.sort(key=lambda row: sort_key(self.evaluate(sort.expression, row)), reverse=sort.descending)
        skip = 0 if clause.skip is None else self._evaluate_count(clause.skip)
        rows = rows[skip:] if clause.limit is None else rows[skip : skip + self._evaluate_count(clause.limit)]
        if clause.where is not None:
            rows = [row for row in rows if self.is_true(clause.where, row)]
        return _select_columns(rows, columns)

    def _evaluate_count(self, expression: Expression) -> int:
        value = self.evaluate(expression, {})
        if isinstance(value, bool) or not isinstance(value, int) or value < 0:
            raise evaluation_error(
                UndefinedResultError("Q213", "SKIP and LIMIT take an integer that is not negative"), expression.span
            )
        return value

    def _group_rows(self, clause: ir.Project, rows: list[Row]) -> list[Row]:
        """Return one row per group with its keys and aggregates. Without keys, all rows are one group."""
        groups: dict[object, tuple[Row, list[Row]]] = {} if clause.keys else {(): ({}, [])}
        for row in rows:
            keys = {variable: self.evaluate(key, row) for variable, key in clause.keys}
            groups.setdefault(tuple(map(group_key, keys.values())), (keys, []))[1].append(row)
        return [
            {**keys, **{variable: self._aggregate(call, members) for variable, call in clause.aggregates}}
            for keys, members in groups.values()
        ]

    def _aggregate(self, call: ir.AggregateCall, rows: list[Row]) -> Datum:
        if call.operand is None:
            return len(rows)
        values = [value for row in rows if (value := self.evaluate(call.operand, row)) is not None]
        if call.distinct:
            values = list({group_key(value): value for value in reversed(values)}.values())[::-1]
        second_argument = () if call.second is None else (self.evaluate(call.second, rows[0]) if rows else 0,)
        try:
            return AGGREGATES[call.function.lower()].compute(values, *second_argument)
        except UndefinedResultError as error:
            raise evaluation_error(error, call.span) from None

    # Patterns: all matches

    def find_matches(self, row: Row, pattern: Pattern) -> Iterator[Row]:
        """Yield the row with each choice of nodes, relations and paths that matches the pattern and that its selector
        takes."""
        if pattern.time is not None:
            clause_oracle = replace(self, view=self._view_at(pattern.time), query_oracle=self.query_oracle or self)
            yield from clause_oracle.find_matches(row, replace(pattern, time=None))
            return
        if pattern.selection is not None:
            without_selector = replace(pattern, selection=None, conditions=pattern.selection.conditions)
            selected_rows = _select_paths(pattern.selection, list(self.find_matches(row, without_selector)))
            yield from (
                candidate
                for candidate in selected_rows
                if all(self.is_true(condition, candidate) for condition in pattern.conditions)
            )
            return
        connected = {end for step in pattern.steps for end in (step.left, step.right)}
        isolated = [node for node in pattern.nodes if node not in connected]
        if any(node in row and row[node] is None for node in isolated):
            return
        for connected_row, used_relations in self._choose_relations(row, list(pattern.steps), ()):
            if not self._is_visible(row, connected_row, pattern, used_relations):
                continue
            for full_row in self._choose_nodes(connected_row, [node for node in isolated if node not in row]):
                result = {**full_row, **{path.variable: self._build_path(path, full_row) for path in pattern.paths}}
                has_cycle = any(_has_repeated_node(self._build_path(path, full_row)) for path in pattern.acyclic_paths)
                if not has_cycle and all(self.is_true(condition, result) for condition in pattern.conditions):
                    yield result

    def _view_at(self, time: ir.ReadTime) -> OracleView:
        """Return the view at the read time of a clause. A time that the clause does not specify is that of the
        query."""
        if time.during is not None or time.history:
            raise NotImplementedError("VALID DURING, WITH HISTORY")
        query_view = (self.query_oracle or self).view
        valid_at = query_view.valid_at if time.valid_at is None else to_microseconds(self.evaluate(time.valid_at, {}))
        if time.as_of is None:
            return replace(query_view, valid_at=valid_at)
        position, as_of = 0, to_microseconds(self.evaluate(time.as_of, {}))
        assert as_of is not None
        versions: list[ItemState | RelationState] = [*query_view.history.items, *query_view.history.relations]
        for version in versions:
            position = max(position, version.born if version.recorded_at <= as_of else 0)
            position = max(position, version.died if version.retired and version.retired_at <= as_of else 0)
        return replace(query_view, position=position, valid_at=valid_at)

    def _choose_nodes(self, row: Row, nodes: list[Variable]) -> Iterator[Row]:
        """Yield the row with each choice of a current node for each of these variables."""
        if not nodes:
            yield row
            return
        for node in self.view.current_nodes.values():
            yield from self._choose_nodes({**row, nodes[0]: node}, nodes[1:])

    def _is_visible(self, input_row: Row, row: Row, pattern: Pattern, used_relations: Chain) -> bool:
        """Return whether each node of a match is visible: it is current, was bound before, or a lasting relation of the
        match leads to it."""
        matched_roots = {node.state.root for variable in pattern.nodes if isinstance(node := row.get(variable), Node)}
        matched_roots |= {end for relation in used_relations for end in (relation.state.source, relation.state.target)}
        bound_roots = {
            node.state.root for variable in pattern.prior_variables if isinstance(node := input_row.get(variable), Node)
        }
        return matched_roots <= self._visible_roots(bound_roots, used_relations)

    def _choose_relations(
        self, row: Row, steps: list[PatternStep], used_relations: tuple[Relation, ...]
    ) -> Iterator[tuple[Row, Chain]]:
        """Yield the row with each choice of relations for these steps, and all relations used so far. None is used
        twice."""
        if not steps:
            yield row, used_relations
            return
        step = steps[0]
        for left in self._start_nodes(row, step):
            for chain, right, lists in self._match_step(row, step, left, used_relations):
                value: Datum = list(chain) if step.repetition is not None else chain[0]
                bindings = ((step.left, left), (step.right, right), (step.variable, value))
                fits = all(variable not in row or row[variable] == binding for variable, binding in bindings)
                if fits and (step.left != step.right or left == right):
                    # A variable that is already bound keeps its version, which may be of another time.
                    yield from self._choose_relations(
                        {**dict(bindings), **row, **lists}, steps[1:], (*used_relations, *chain)
                    )

    def _match_step(
        self, row: Row, step: PatternStep, left: Node, used_relations: Chain
    ) -> Iterator[tuple[Chain, Node, Row]]:
        """Yield each match of a step from `left`: its relations, the node to which they lead, and the lists of a
        group."""
        if isinstance(step, RelationStep):
            yield from ((chain, right, {}) for chain, right in self._find_chains(row, step, left, used_relations))
            return
        empty_lists: Row = {list_variable: [] for _, list_variable in step.lists}
        frontier: list[tuple[Chain, Node, Row]] = [((), left, empty_lists)]
        count = 0
        while frontier and (step.repetition.maximum is None or count <= step.repetition.maximum):
            yield from frontier if count >= step.repetition.minimum else []
            frontier = [
                (
                    (*chain, *new_relations),
                    inner_row[step.last_node],
                    {
                        list_variable: [*lists[list_variable], inner_row[variable]]
                        for variable, list_variable in step.lists
                    },
                )
                for chain, node, lists in frontier
                for inner_row, new_relations in self._match_group_once(row, step, node, (*used_relations, *chain))
            ]
            count += 1

    def _match_group_once(
        self, row: Row, group: GroupStep, node: Node, used_relations: Chain
    ) -> Iterator[tuple[Row, Chain]]:
        """Yield each match of one repetition of a group from `node`: its row, and the relations that it uses."""
        for inner_row, all_relations in self._choose_relations(
            {**row, group.first_node: node}, list(group.pattern.steps), used_relations
        ):
            if all(self.is_true(condition, inner_row) for condition in group.pattern.conditions):
                yield inner_row, all_relations[len(used_relations) :]

    def _start_nodes(self, row: Row, step: PatternStep) -> list[Node]:
        """Return the nodes from which the step can start."""
        if step.left not in row:
            return list(self.view.latest_nodes.values())
        node = row[step.left]
        # A chain without relations ends at the version of this view, if the item existed then.
        known_node = self.view.latest_nodes.get(node.state.root) if isinstance(node, Node) else None
        return [known_node] if known_node is not None else []

    def _find_chains(self, row: Row, step: RelationStep, left: Node, used_relations: Chain) -> list[tuple[Chain, Node]]:
        """Return each chain of relations that matches the step, and the node to which it leads."""
        if step.repetition is None:
            return [((relation,), right) for relation, right in self._follow_relations(row, step, left, used_relations)]
        frontier: list[tuple[Chain, Node]] = [((), left)]
        chains: list[tuple[Chain, Node]] = []
        length = 0
        while frontier and (step.repetition.maximum is None or length <= step.repetition.maximum):
            chains += frontier if length >= step.repetition.minimum else []
            frontier = [
                ((*chain, relation), right)
                for chain, node in frontier
                for relation, right in self._follow_relations(row, step, node, (*used_relations, *chain))
            ]
            length += 1
        if not step.repetition.shortest:
            return chains
        return self._shortest_chains(left, chains, step.repetition.shortest)

    def _shortest_chains(self, left: Node, candidates: list[tuple[Chain, Node]], mode: str) -> list[tuple[Chain, Node]]:
        """Return the shortest chains to each end node: one of them, or all.

        An end node that the chain itself does not make visible is a separate end, since another relation of the pattern
        may make it visible.
        """
        chains_by_end: dict[tuple[Node, bool], list[tuple[Chain, Node]]] = {}
        for chain, right in candidates:
            visible_roots = self._visible_roots({left.state.root}, chain)
            relation_ends = [{relation.state.source, relation.state.target} for relation in chain]
            if all(previous & following <= visible_roots for previous, following in pairwise(relation_ends)):
                chains_by_end.setdefault((right, right.state.root in visible_roots), []).append((chain, right))
        shortest = [[each for each in chains if len(each[0]) == len(chains[0][0])] for chains in chains_by_end.values()]
        return [each for chains in shortest for each in (chains if mode == "all" else chains[:1])]

    def _visible_roots(self, roots: set[int], used_relations: Chain) -> set[int]:
        """Return the roots that are current or in `roots`, and those to which lasting relations lead from them."""
        visible_roots, previous_count = self.view.current_nodes.keys() | roots, -1
        while len(visible_roots) > previous_count:
            previous_count = len(visible_roots)
            visible_roots |= {
                relation.state.target
                for relation in used_relations
                if relation.kind in LASTING_KINDS and relation.state.source in visible_roots
            }
        return visible_roots

    def _follow_relations(
        self, row: Row, step: RelationStep, node: Node, used_relations: Chain
    ) -> Iterator[tuple[Relation, Node]]:
        """Yield each relation that the step can follow from `node`, and the node to which it leads."""
        for relation in self.view.relations:
            if relation in used_relations or (step.kinds is not None and relation.kind not in step.kinds):
                continue
            if (
                step.element is not None
                and step.element_condition is not None
                and not self.is_true(step.element_condition, {**row, step.element: relation})
            ):
                continue
            source, target = relation.state.source, relation.state.target
            ends_by_direction = {
                "out": {(source, target)},
                "in": {(target, source)},
                "any": {(source, target), (target, source)},
            }
            for start, end in ends_by_direction[step.direction]:
                if start == node.state.root:
                    yield relation, self.view.latest_nodes[end]

    def _build_path(self, path: ir.BoundPath, row: Row) -> Path | None:
        node, relations = row[path.nodes[0]], []
        nodes = [node]
        for variable in path.relations:
            step_value = row[variable]
            for relation in step_value if isinstance(step_value, list) else [step_value]:
                source, target = (
                    self.view.latest_nodes[root] for root in (relation.state.source, relation.state.target)
                )
                node = target if source == node else source
                relations.append(relation)
                nodes.append(node)
        return Path(tuple(nodes), tuple(relations))

    # Expressions

    def is_true(self, condition: Expression, row: Row) -> bool:
        """Return whether the condition is true. Null is not true; a value of another type is an error."""
        value = self.evaluate(condition, row)
        if value is not None and not isinstance(value, bool):
            raise evaluation_error(UndefinedResultError("Q213", "WHERE takes true or false"), condition.span)
        return value is True

    def evaluate(self, expression: Expression, row: Row) -> Datum:
        if self.query_oracle is not None:
            return self.query_oracle.evaluate(expression, row)
        if id(expression) not in self._evaluators:
            self._evaluators[id(expression)] = (expression, self._compile(expression))
        return self._evaluators[id(expression)][1](row)

    def _compile(self, expression: Expression) -> Callable[[Row], Datum]:
        """Compile an expression. For each row its subqueries run first, and variables with their results take their
        places."""
        subqueries: list[tuple[Variable, ir.PatternSubquery | ir.Subquery]] = []

        def replace_subquery(part: Any) -> Expression | None:
            if not isinstance(part, ir.PatternSubquery | ir.Subquery):
                return None
            variable = Variable(-1_000 - len(subqueries), "answer", ANY)
            subqueries.append((variable, part))
            return ir.local(variable, part.span)

        without_subqueries = visitor.rewrite_expression(expression, replace_subquery)
        variables = sorted(visitor.free_variables(without_subqueries), key=lambda variable: variable.number)
        compute = Evaluator(self, self.parameters).compile(
            without_subqueries, {variable: slot for slot, variable in enumerate(variables)}
        )

        def run(row: Row) -> Datum:
            full_row = {**row, **{variable: self._run_subquery(part, row) for variable, part in subqueries}}
            return compute(tuple(full_row[variable] for variable in variables))

        return run

    def _run_subquery(self, subquery: ir.PatternSubquery | ir.Subquery, row: Row) -> Datum:
        if isinstance(subquery, ir.PatternSubquery):
            rows = list(self.find_matches(row, subquery.pattern))
        else:
            imports = {variable: self.evaluate(expression, row) for variable, expression in subquery.imports}
            rows = self._run_union(subquery.parts, subquery.union_all, [{**row, **imports}])
        match subquery.operation:
            case "exists":
                return bool(rows)
            case "count":
                return len(rows)
        assert isinstance(subquery, ir.Subquery)
        return [row[subquery.parts[0].columns[0]] for row in rows]

    # The protocol `GraphAccess`, for functions

    @property
    def query_time(self) -> Any:
        return instant(self.now)

    def random_number(self) -> float | None:
        return None

    def endpoints(self, relation: Relation) -> tuple[Node | None, Node | None]:
        return self.view.latest_nodes.get(relation.state.source), self.view.latest_nodes.get(relation.state.target)

    def stream(self, node: Node) -> Node | None:
        return self.view.latest_nodes.get(node.state.stream)

    def sources(self, node: Node) -> Sequence[Node]:
        """Return the events that can be reached from a node through relations of the kind DERIVED_FROM."""
        visited, frontier = {node.state.root}, [node.state.root]
        while frontier:
            current = frontier.pop()
            for relation in self.view.relations:
                if relation.kind == "DERIVED_FROM" and relation.state.source == current:
                    end = relation.state.target
                    frontier += [end] if end not in visited else []
                    visited.add(end)
        return [
            self.view.latest_nodes[root] for root in sorted(visited) if self.view.latest_nodes[root].kind == "Event"
        ]

    def history(self, version: Node | Relation) -> Sequence[Node | Relation]:
        raise NotImplementedError

    def change(self, version: Node | Relation, *, retirement: bool) -> Change | None:
        raise NotImplementedError

    def similarity(self, left: Node, right: Node) -> float | None:
        raise NotImplementedError

    def state_value(self, node: Node, name: str) -> int | float | None:
        raise NotImplementedError


def _select_columns(rows: Iterable[Row], columns: Sequence[Variable]) -> list[Row]:
    return [{column: row[column] for column in columns} for row in rows]


def _distinct_rows(rows: Iterable[Row], columns: Sequence[Variable]) -> list[Row]:
    rows_by_key: dict[object, Row] = {}
    for row in rows:
        rows_by_key.setdefault(tuple(group_key(row[column]) for column in columns), row)
    return list(rows_by_key.values())


def _select_paths(selection: Selection, rows: list[Row]) -> list[Row]:
    """Return the rows whose paths the selector takes. It selects for each pair of end nodes separately, the shortest
    paths first."""
    first, last = selection.path.nodes[0], selection.path.nodes[-1]
    selected_rows: list[Row] = []
    for ends in {(row[first].id, row[last].id) for row in rows}:
        candidates = [row for row in rows if (row[first].id, row[last].id) == ends]
        candidates.sort(key=lambda row: _path_length(selection.path, row))
        lengths = sorted({_path_length(selection.path, row) for row in candidates})[: selection.selector.count]
        if selection.selector.method == "lengths":
            selected_rows += [row for row in candidates if _path_length(selection.path, row) in lengths]
        else:
            selected_rows += candidates[: selection.selector.count]
    return selected_rows


def _path_length(path: ir.BoundPath, row: Row) -> int:
    return sum(len(row[variable]) if isinstance(row[variable], list) else 1 for variable in path.relations)


def _has_repeated_node(path: Path | None) -> bool:
    return path is not None and len(set(path.nodes)) < len(path.nodes)
