"""Compile a path pattern to a route: a state machine that a path search follows, one relation at a time.

A step of the route passes one relation and leads to the next state. Conditions on a node or a relation are checked on
the step that passes it. A pattern with other conditions, such as one that compares two relations of a group, has no
route; its paths are found by trying all of them.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace
from typing import Literal

from memql import ir
from memql.ir import GroupStep, Pattern, PatternStep, RelationStep, Variable, visitor
from memql.syntax import ast
from memql.syntax.ast import OPPOSITE_DIRECTIONS, Direction

MAX_STATES = 200
"""Maximum number of states of a route: enough for `{1,100}` twice."""
type StepPart = Literal["near", "relation", "far"]


@dataclass(frozen=True, slots=True)
class VariableUpdate:
    """A step, or the end of a path, sets `variable` to a node or relation, or appends that to the variable's list."""

    variable: Variable
    part: StepPart
    appends: bool


@dataclass(frozen=True, slots=True)
class RouteStep:
    """A transition of the route, which passes one relation.

    `start_nodes`, `relation` and `end_nodes` are the variables that the conditions use for the relation and its ends.
    `pattern_step` is the index of the step in the pattern.
    """

    start_state: int
    end_state: int
    pattern_step: int
    direction: Direction
    kinds: tuple[str, ...] | None
    start_nodes: tuple[Variable, ...]
    relation: Variable
    end_nodes: tuple[Variable, ...]
    conditions: tuple[ir.Expression, ...]
    updates: tuple[VariableUpdate, ...]


@dataclass(frozen=True, slots=True)
class FinalState:
    """A state in which a path may end, with the variables of its last node and the conditions on it."""

    state: int
    nodes: tuple[Variable, ...]
    conditions: tuple[ir.Expression, ...]
    updates: tuple[VariableUpdate, ...]


@dataclass(frozen=True, slots=True)
class Route:
    """The search starts in state 0. `max_length` is the maximum length of a path in relations, None if unlimited.

    `never_repeats`: a shortest path never passes a relation twice, so this need not be checked. `cycles_may_repeat`:
    paths that end where they start are an exception.
    """

    steps: tuple[RouteStep, ...]
    final_states: tuple[FinalState, ...]
    max_length: int | None
    never_repeats: bool
    cycles_may_repeat: bool
    is_reversed: bool


def build_route(
    pattern: Pattern, path: ir.BoundPath, outer_variables: frozenset[Variable], *, is_reversed: bool
) -> Route | None:
    """Return the route of a pattern whose only path is `path`, from its first node or (`is_reversed`) from its last.
    Return None if it has none."""
    steps_by_variable = {step.variable: step for step in pattern.steps}
    pattern_steps: list[PatternStep] = [steps_by_variable[each] for each in path.relations]
    nodes = list(path.nodes)
    if is_reversed:
        pattern_steps, nodes = pattern_steps[::-1], nodes[::-1]
    inner = nodes[1:-1]
    if len(set(inner)) < len(inner) or {nodes[0], nodes[-1]} & set(inner):
        return None
    builder = _RouteBuilder(outer_variables, is_reversed, is_single_step=len(pattern_steps) == 1)
    conditions = list(pattern.conditions)
    if _contains_subquery(conditions):
        return None
    state = 0
    for index, step in enumerate(pattern_steps):
        node = nodes[index]
        # Conditions on the ends alone are checked where the search starts and where it ends.
        node_conditions = builder.take_conditions(conditions, {node}) if index else []
        state = builder.add_node(state, node, node_conditions, records_node=bool(index))
        is_single = isinstance(step, RelationStep) and step.repetition is None
        step_conditions = (
            builder.take_conditions(conditions, {node, step.variable, nodes[index + 1]}, required=step.variable)
            if is_single
            else []
        )
        next_state = builder.add_step(state, index, step, node, nodes[index + 1], step_conditions)
        if next_state is None or builder.state_count > MAX_STATES:
            return None
        state = next_state
    final_conditions = builder.take_conditions(conditions, {nodes[0], nodes[-1]}, required=nodes[-1])
    if any(visitor.free_variables(each) - outer_variables - {nodes[0]} for each in conditions):
        return None
    steps, final_states = builder.eliminate_epsilon_steps(state, final_conditions, nodes[-1])
    return Route(
        tuple(steps),
        tuple(final_states),
        _max_length(pattern_steps),
        *_check_repeats(pattern_steps, pattern, builder),
        is_reversed,
    )


def endpoint_conditions(
    pattern: Pattern, node: Variable, outer_variables: frozenset[Variable]
) -> tuple[ir.Expression, ...]:
    """Return the conditions that the pattern puts on this end of its path alone."""
    return tuple(
        condition for condition in pattern.conditions if visitor.free_variables(condition) - outer_variables <= {node}
    )


def _contains_subquery(conditions: Iterable[ir.Expression]) -> bool:
    """Return whether one of the conditions contains a pattern or a subquery, so that a step cannot check it."""
    parts = (part for condition in conditions for part in visitor.subexpressions(condition))
    return any(isinstance(part, ir.PatternSubquery | ir.Subquery) for part in parts)


@dataclass(slots=True)
class _RouteBuilder:
    """A route under construction. `epsilon_steps` lead from one state to another without passing a relation."""

    outer_variables: frozenset[Variable]
    is_reversed: bool
    is_single_step: bool
    state_count: int = 1
    steps: list[RouteStep] = field(default_factory=list)
    epsilon_steps: list[
        tuple[int, int, tuple[Variable, ...], tuple[ir.Expression, ...], tuple[VariableUpdate, ...]]
    ] = field(default_factory=list)

    def take_conditions(
        self, conditions: list[ir.Expression], variables: set[Variable], required: Variable | None = None
    ) -> list[ir.Expression]:
        """Remove from the list the conditions that read only these variables, and return them. With `required`, only
        those that read that variable."""
        taken_conditions = []
        for condition in list(conditions):
            used = visitor.free_variables(condition) - self.outer_variables
            if used and used <= variables and (required is None or required in used):
                conditions.remove(condition)
                taken_conditions.append(condition)
        return taken_conditions

    def add_state(self) -> int:
        self.state_count += 1
        return self.state_count - 1

    def add_node(self, state: int, node: Variable, conditions: Sequence[ir.Expression], *, records_node: bool) -> int:
        """Bind a node: in the state that is returned, it has this name and meets the conditions."""
        next_state = self.add_state()
        updates = (VariableUpdate(node, "near", False),) if records_node else ()
        self.epsilon_steps.append((state, next_state, (node,), tuple(conditions), updates))
        return next_state

    def add_epsilon_step(self, start_state: int, end_state: int) -> None:
        self.epsilon_steps.append((start_state, end_state, (), (), ()))

    def add_step(
        self,
        state: int,
        pattern_step: int,
        step: PatternStep,
        start_node: Variable,
        end_node: Variable,
        conditions: list[ir.Expression],
    ) -> int | None:
        """Add a step of the pattern. Return the state after it, or None if it does not fit a route."""
        if isinstance(step, GroupStep):
            return self.add_repetition(state, pattern_step, step.repetition, step)
        if step.repetition is not None:
            return None if step.repetition.shortest else self.add_repetition(state, pattern_step, step.repetition, step)
        updates = (VariableUpdate(step.variable, "relation", False),)
        return self.add_relation(state, pattern_step, step, (start_node, end_node), conditions, updates)

    def add_relation(
        self,
        state: int,
        pattern_step: int,
        step: RelationStep,
        ends: tuple[Variable, ...],
        conditions: Sequence[ir.Expression],
        updates: Sequence[VariableUpdate],
    ) -> int:
        """Add the transition that passes one relation of `step`, and return the state after it.

        `ends` are the variables of its two nodes in the order of the search; empty if no condition reads them.
        """
        next_state = self.add_state()
        direction = OPPOSITE_DIRECTIONS[step.direction] if self.is_reversed else step.direction
        relation = step.variable if step.element is None else step.element
        route_step = RouteStep(
            state, next_state, pattern_step, direction, step.kinds, ends[:1], relation, ends[1:], tuple(conditions),
            tuple(updates),
        )  # fmt: skip
        self.steps.append(route_step)
        return next_state

    def add_repetition(
        self, start_state: int, pattern_step: int, repetition: ast.Repetition, step: PatternStep
    ) -> int | None:
        """Add a repeated relation or group. Return the state after it, or None if it does not fit a route."""
        minimum, maximum = repetition.minimum, repetition.maximum
        if self.is_single_step and minimum <= 1 and maximum is not None:
            maximum = None  # The length of the whole path limits the repetitions.
        if minimum > MAX_STATES or (maximum or 0) > MAX_STATES:
            return None
        state: int | None = start_state
        pass_start = start_state
        for _ in range(minimum):
            pass_start = self.add_state()
            assert state is not None
            self.add_epsilon_step(state, pass_start)
            if (state := self.add_pass(pass_start, pattern_step, step)) is None:
                return None
        assert state is not None
        if maximum is None:
            if not minimum:
                pass_start = self.add_state()
                self.add_epsilon_step(state, pass_start)
                if (pass_end := self.add_pass(pass_start, pattern_step, step)) is None:
                    return None
                self.add_epsilon_step(pass_end, pass_start)
                end_state = self.add_state()
                self.add_epsilon_step(pass_start, end_state)
                return end_state
            self.add_epsilon_step(state, pass_start)
            return state
        end_state = self.add_state()
        self.add_epsilon_step(state, end_state)
        for _ in range(maximum - minimum):
            if (state := self.add_pass(state, pattern_step, step)) is None:
                return None
            self.add_epsilon_step(state, end_state)
        return end_state

    def add_pass(self, state: int, pattern_step: int, step: PatternStep) -> int | None:
        """Add one repetition of a chain's relation or of a group."""
        if isinstance(step, RelationStep):
            conditions = [] if step.element_condition is None else [step.element_condition]
            if _contains_subquery(conditions):
                return None
            updates = (VariableUpdate(step.variable, "relation", True),)
            return self.add_relation(state, pattern_step, step, (), conditions, updates)
        return self.add_group_pass(state, pattern_step, step)

    def add_group_pass(self, start_state: int, pattern_step: int, group: GroupStep) -> int | None:
        """Add one repetition of a group."""
        pattern = group.pattern
        nodes = [group.first_node]
        for inner_step in pattern.steps:
            nodes.append(inner_step.right)
        has_single_relations = all(
            isinstance(inner_step, RelationStep) and inner_step.repetition is None for inner_step in pattern.steps
        )
        if not has_single_relations or len(set(nodes)) < len(nodes) or _contains_subquery(pattern.conditions):
            return None
        steps = [inner_step for inner_step in pattern.steps if isinstance(inner_step, RelationStep)]
        if self.is_reversed:
            nodes, steps = nodes[::-1], steps[::-1]
        conditions, lists = list(pattern.conditions), dict(group.lists)
        state = start_state
        for index, step in enumerate(steps):
            start_node, end_node = nodes[index], nodes[index + 1]
            step_conditions = self.take_conditions(conditions, {start_node, step.variable, end_node})
            updates = [VariableUpdate(group.variable, "relation", True)]
            if step.variable in lists:
                updates.append(VariableUpdate(lists[step.variable], "relation", True))
            if start_node in lists and not index:
                updates.append(VariableUpdate(lists[start_node], "near", True))
            if end_node in lists:
                updates.append(VariableUpdate(lists[end_node], "far", True))
            state = self.add_relation(state, pattern_step, step, (start_node, end_node), step_conditions, updates)
        return None if conditions else state

    def eliminate_epsilon_steps(
        self, last_state: int, final_conditions: Sequence[ir.Expression], last_node: Variable
    ) -> tuple[list[RouteStep], list[FinalState]]:
        """Return the steps and final states without epsilon steps: their variables and conditions move to the next
        step.

        Only state 0 and the states that a step leads to remain, with new numbers.
        """
        steps, final_states = [], []
        new_numbers = {
            state: number for number, state in enumerate(sorted({0, *(step.end_state for step in self.steps)}))
        }
        for old_state, start_state in new_numbers.items():
            for reached_state, nodes, conditions, updates in self.epsilon_closure(old_state):
                if reached_state == last_state:
                    final_states.append(
                        FinalState(start_state, (*nodes, last_node), (*conditions, *final_conditions), updates)
                    )
                for step in self.steps:
                    if step.start_state == reached_state:
                        start_nodes = tuple(dict.fromkeys((*nodes, *step.start_nodes)))
                        step_conditions, step_updates = (*conditions, *step.conditions), (*updates, *step.updates)
                        end_state = new_numbers[step.end_state]
                        steps.append(
                            replace(
                                step,
                                start_state=start_state,
                                end_state=end_state,
                                start_nodes=start_nodes,
                                conditions=step_conditions,
                                updates=step_updates,
                            )
                        )
        return steps, final_states

    def epsilon_closure(
        self, state: int
    ) -> Iterable[tuple[int, tuple[Variable, ...], tuple[ir.Expression, ...], tuple[VariableUpdate, ...]]]:
        """Yield every state that epsilon steps reach from this one, with the nodes, conditions and updates along the
        way."""
        yield state, (), (), ()
        for start_state, end_state, nodes, conditions, updates in self.epsilon_steps:
            if start_state == state:
                for reached_state, further_nodes, further_conditions, further_updates in self.epsilon_closure(
                    end_state
                ):
                    yield (
                        reached_state,
                        (*nodes, *further_nodes),
                        (*conditions, *further_conditions),
                        (*updates, *further_updates),
                    )


def _max_length(steps: Sequence[PatternStep]) -> int | None:
    """Return the maximum length of a path in relations, None if unlimited."""
    total = 0
    for step in steps:
        pass_length = len(step.pattern.steps) if isinstance(step, GroupStep) else 1
        if step.repetition is None:
            total += pass_length
        elif step.repetition.maximum is None:
            return None
        else:
            total += pass_length * step.repetition.maximum
    return total


def _check_repeats(steps: Sequence[PatternStep], pattern: Pattern, builder: _RouteBuilder) -> tuple[bool, bool]:
    """Return `never_repeats` and `cycles_may_repeat` of the route.

    The part of a path between two passages of the same relation can be cut out, if both passages belong to the same
    part of the pattern and that part may be repeated less often.
    """
    relation_steps: list[RelationStep] = []
    cycles_may_repeat = False
    for step in steps:
        inner_steps = step.pattern.steps if isinstance(step, GroupStep) else (step,)
        relation_steps += [inner_step for inner_step in inner_steps if isinstance(inner_step, RelationStep)]
        if step.repetition is not None and step.repetition.minimum > 1:
            return False, False
        undirected = any(
            isinstance(inner_step, RelationStep) and inner_step.direction == "any" for inner_step in inner_steps
        )
        if undirected and step.repetition is not None and step.repetition.maximum != 1:
            if len(inner_steps) > 1 or (step.repetition.minimum and len(steps) > 1):
                return False, False
            cycles_may_repeat |= step.repetition.minimum > 0
    kinds = [kind for inner_step in relation_steps for kind in inner_step.kinds or ()]
    kinds_differ = len(set(kinds)) == len(kinds) and all(inner_step.kinds is not None for inner_step in relation_steps)
    if len(relation_steps) > 1 and not kinds_differ:
        return False, False
    if pattern.acyclic_paths and (len(relation_steps) > 1 or builder.state_count > MAX_STATES):
        return False, False
    return True, cycles_may_repeat
