"""Enforce the tenant's type definitions on the events of a whole record, so that they hold for every command, and check
the existing data when the definitions change.

Like a unique key, the limit of one relation counts only what the writer sees: a refusal must not tell of a hidden node.
A mutation that writes as the staff is the exception: it must not give one seat to two customers.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence, Set
from itertools import islice

import numpy as np

from engine.database.projections.columns.adjacency import Adjacency
from engine.database.write.caller_checks import CallerChecker, is_exempt
from engine.database.write.decide.decision import Decision, DecisionView, with_step_number
from engine.database.write.decide.placement import find_partition_problems
from engine.database.write.decide.staged_view import StagedView
from engine.database.write.decide.validation import MAX_PROBLEMS
from engine.database.write.exposure_checks import DATA_MISMATCH, check_exposure, is_of_team
from engine.database.write.uniqueness import DuplicateFinder, GroupKeys
from engine.model.commands import CommandRequest, Curate
from engine.model.events import ItemRecorded, RelationRecorded, TypesDeclared
from engine.model.principal import Principal
from engine.model.state import NEVER, ItemState, RelationState
from memql.catalog.captions import find_caption
from memql.catalog.catalog import Catalog
from memql.catalog.type_constraints import PropertyConstraint, RelationConstraint, TypeConstraints
from memql.errors import Problem, Reason, Refusal
from memql.functions.function import describe_value
from memql.types.graph_values import Node, Relation, entity_property
from memql.types.plain_nodes import PLAIN_KIND

TYPE_VIOLATION = "TYPE_VIOLATION"
_ROWS_PER_READ = 2_000
_EXAMPLES_PER_FIELD = 3
_ADMINISTRATOR = Principal("", admin=True)

type _End = tuple[str, str, int]
"""The type of a relation, `source` or `target`, and the root of that node."""


def check_types(
    view: DecisionView, keys: GroupKeys, adjacency: Adjacency, request: CommandRequest, decision: Decision
) -> Refusal | None:
    """Return a refusal if the types would not hold after the decision. `view` is the state before it."""
    match decision.events:
        case (TypesDeclared(constraints=types), *_):
            if types == view.catalog.types:
                return None
            if view.catalog.partitions and (problems := tuple(find_partition_problems(types))):
                return Refusal(Reason.INVALID, problems[:MAX_PROBLEMS])
            refusal = _check_existing_data(view, keys, adjacency, types)
            return refusal or check_exposure(view, keys, request.command, types)
    types = view.catalog.types
    events = [
        event
        for event in (decision.events if types.nodes else ())
        if (isinstance(event, ItemRecorded) and view.catalog.is_own_kind(event.kind))
        or (isinstance(event, RelationRecorded) and event.kind in types.by_relation_type)
    ]
    if not events:
        return None
    result = StagedView(view, decision.events)
    if refusal := _check_callers(view, result, keys, request, decision, events):
        return refusal

    relations = [event for event in events if isinstance(event, RelationRecorded)]
    reader = _ADMINISTRATOR if request.principal.writes_as_staff else request.principal
    checker = _TypeChecker(result, types, reader, _find_lone_ends(view, adjacency, relations))
    for event in events:
        if problems := tuple(islice(checker.check_event(view, event), MAX_PROBLEMS)):
            return _locate(Refusal(Reason.INVALID, problems), request, decision, event.id)
    return None


def _check_callers(
    before: DecisionView,
    after: DecisionView,
    keys: GroupKeys,
    request: CommandRequest,
    decision: Decision,
    events: Sequence[ItemRecorded | RelationRecorded],
) -> Refusal | None:
    if is_exempt(request.principal):
        return None
    user_properties = keys.find_user_properties(before.catalog)
    if not (user_properties or before.catalog.types.has_caller_rules):
        return None

    checker = CallerChecker(before, after, request.principal, user_properties)
    for event in events:
        if problem := next(checker.check_event(event), None):
            return _locate(Refusal(Reason.FORBIDDEN, (problem,)), request, decision, event.id)
    return None


def _locate(refusal: Refusal, request: CommandRequest, decision: Decision, id_: str) -> Refusal:
    """Return the refusal with the number of the step that has written an item or a relation."""
    is_step = isinstance(request.command, Curate) and id_ in decision.ids
    return with_step_number(refusal, decision.ids.index(id_)) if is_step else refusal


def _find_lone_ends(view: DecisionView, adjacency: Adjacency, relations: Sequence[RelationRecorded]) -> set[_End]:
    """Return ends of these relations that have no other of the type. Asking for each would triple a load's time."""
    lone_ends: set[_End] = set()
    if view.next_row != adjacency.count:  # The lists lack the relations of earlier records in the transaction.
        return lone_ends

    for kind in {relation.kind for relation in relations}:
        for end in filter(None, {constraint.single_end for constraint in view.catalog.types.by_relation_type[kind]}):
            counts = Counter(getattr(relation, end) for relation in relations if relation.kind == kind)
            roots = np.fromiter(counts, np.int64)
            rows = adjacency.find_current(roots, "out" if end == "source" else "in", kind, adjacency.position)
            counts.update(adjacency.column(end)[rows].tolist())
            lone_ends.update((kind, end, root) for root, count in counts.items() if count == 1)
    return lone_ends


def find_typed_labels(catalog: Catalog, types: TypeConstraints, item: ItemState) -> list[str]:
    """Return the labels of an item that have a type."""
    labels = (item.kind, *item.labels) if catalog.is_own_kind(item.kind) else ()
    return [label for label in labels if label in types.by_label]


class _TypeChecker:
    """Finds the violations in a view. The place of each is the field of the definitions that it violates."""

    def __init__(
        self, view: DecisionView, types: TypeConstraints, principal: Principal, lone_ends: Set[_End] = frozenset()
    ) -> None:
        self._view = view
        self._types = types
        self._principal = principal
        self._lone_ends = lone_ends

    def check_event(self, before: DecisionView, event: ItemRecorded | RelationRecorded) -> Iterator[Problem]:
        if isinstance(event, RelationRecorded):
            relation = self._view.relation(event.id)
            yield from self._check_relations([relation] if relation else [])
            return
        item = self._view.item_by_root(event.root)
        if not self._exists(item):
            return
        yield from self.check_node(item)
        # Other labels, or its return after a deletion, change what its relations connect.
        old = before.item(event.id) if event.previous else None
        yield from self._check_team(item, self._find_labels(old) if old else [])
        if old and not (self._exists(old) and self._find_labels(old) == self._find_labels(item)):
            yield from self._check_relations(self._view.relations_at(item.root))

    def _check_team(self, item: ItemState, old_labels: Sequence[str]) -> Iterator[Problem]:
        for label in self._find_labels(item):
            type_ = self._types.by_label[label]
            if type_.team and label not in old_labels and not is_of_team(item, type_.team):
                message = f"every `{label}` belongs to the team `{type_.team}`"
                yield Problem(TYPE_VIOLATION, message, label, "create a new node, without `owner` and `domain`")

    def check_node(self, item: ItemState) -> Iterator[Problem]:
        node = Node(item.id, item.kind, item.labels, item.properties, item)
        for label in self._find_labels(item):
            yield from _check_properties(node, self._types.by_label[label].properties)

    def _check_relations(self, relations: Iterable[RelationState]) -> Iterator[Problem]:
        for relation in relations:
            if relation.kind in self._types.by_relation_type:
                yield from self.check_relation(relation, *map(self._view.item_by_root, _list_ends(relation)))

    def check_relation(self, relation: RelationState, source: ItemState, target: ItemState) -> Iterator[Problem]:
        if not (self._exists(relation) and self._is_seen(source) and self._is_seen(target)):
            return
        catalog, allowed = self._view.catalog, self._types.by_relation_type[relation.kind]
        sources, targets = self._find_labels(source), self._find_labels(target)
        matches = [each for each in allowed if each.source in sources and each.target in targets]
        is_built_in = relation.kind in catalog.relations and not catalog.is_declared(relation.kind)
        has_own_ends = catalog.is_own_kind(source.kind) and catalog.is_own_kind(target.kind)
        if not matches and (sources or targets) and (has_own_ends or not is_built_in):
            actual = f"{_format_labels(source)}-[:{relation.kind}]->{_format_labels(target)}"
            hint = f"they have {' and '.join(dict.fromkeys(map(str, allowed)))}"
            yield Problem(TYPE_VIOLATION, f"the types don't allow {actual}", allowed[0].field, hint)
        is_plain = PLAIN_KIND in (source.kind, target.kind)
        value = Relation(relation.id, relation.kind, relation.weight, relation.properties, relation, is_plain=is_plain)
        yield from _check_properties(value, dict.fromkeys(each for match in matches for each in match.properties))
        for match in matches:
            if match.single_end and self._has_several(match, getattr(relation, match.single_end)):
                message = f"`{match.field}` is a single node, but there are several relations {match}"
                yield Problem(TYPE_VIOLATION, message, match.field, "delete the other one, or make the field a list")

    def _has_several(self, constraint: RelationConstraint, root: int) -> bool:
        if (constraint.type, constraint.single_end, root) in self._lone_ends:
            return False
        is_source = constraint.single_end == "source"
        if len(self._view.current_neighbours(constraint.type, root, "out" if is_source else "in")) < 2:
            return False
        ends = (
            _list_ends(each)[:: 1 if is_source else -1]
            for each in self._view.relations_at(root)
            if each.kind == constraint.type and self._exists(each)
        )
        others = (self._view.item_by_root(far) for near, far in ends if near == root)
        label = constraint.target if is_source else constraint.source
        return sum(self._is_seen(other) and label in self._find_labels(other) for other in others) > 1

    def _find_labels(self, item: ItemState) -> list[str]:
        return find_typed_labels(self._view.catalog, self._types, item)

    def _exists(self, state: ItemState | RelationState) -> bool:
        return not state.retired and state.valid_to > self._view.recorded_at

    def _is_seen(self, item: ItemState) -> bool:
        return self._exists(item) and self._principal.can_read(item)


def _check_properties(entity: Node | Relation, constraints: Iterable[PropertyConstraint]) -> Iterator[Problem]:
    for each in constraints:
        if not each.value.accepts(value := entity_property(entity, each.name)):
            actual = "missing" if value is None else describe_value(value)
            hint = f"use one of {', '.join(each.value.choices)}" if each.value.choices else "give a value of that type"
            if value is None:
                hint += "; Cypher must also set fields with `@timestamp`, and `@default` doesn't replace a null of SET"
            message = f"`{each.field}` is `{each.value.text}`, but the property `{each.name}` is {actual}"
            yield Problem(TYPE_VIOLATION, message, each.field, hint)
        elif not each.range.accepts(value):
            message = f"`{each.field}` is {each.range}, but the property `{each.name}` is {describe_value(value)}"
            yield Problem(TYPE_VIOLATION, message, each.field, "give a number in that range")


def _list_ends(relation: RelationState) -> tuple[int, int]:
    return relation.source, relation.target


def _format_labels(item: ItemState) -> str:
    return f"({''.join(f':{label}' for label in (item.kind, *item.labels) if label != PLAIN_KIND)})"


# Existing data


def _check_existing_data(
    view: DecisionView, keys: GroupKeys, adjacency: Adjacency, types: TypeConstraints
) -> Refusal | None:
    """Return a refusal with examples of the data that doesn't fit each field. It is for an administrator, who sees all.
    The view must have no uncommitted records."""
    counts: Counter[str] = Counter()
    examples: list[tuple[str, Problem]] = []
    for subject, problem in _find_violations(view, keys, adjacency, types):
        counts[problem.place] += 1
        if counts[problem.place] <= _EXAMPLES_PER_FIELD and len(examples) < MAX_PROBLEMS:
            examples.append((subject, problem))
    problems = tuple(
        Problem(
            DATA_MISMATCH, f"{subject}: {problem.message}", problem.place,
            f"change the data or the field; {counts[problem.place]:,} of this kind in all",
        )
        for subject, problem in sorted(examples, key=lambda example: example[1].place)
    )  # fmt: skip
    return Refusal(Reason.CONFLICT, problems) if problems else None


def _find_violations(
    view: DecisionView, keys: GroupKeys, adjacency: Adjacency, types: TypeConstraints
) -> Iterator[tuple[str, Problem]]:
    """Yield each violation with a description of its node or relation."""
    checker = _TypeChecker(view, types, _ADMINISTRATOR)
    finders = {label: list[DuplicateFinder]() for label in types.by_label}
    for key in types.unique_keys:
        finders[key.label].append(DuplicateFinder(view, key))
    for item in keys.scan_labels(view.catalog, types.by_label.keys(), view.next_dense):
        if item.valid_to <= view.recorded_at:
            continue
        problems = list(checker.check_node(item))
        for label in find_typed_labels(view.catalog, types, item):
            problems += filter(None, (finder.add(item) for finder in finders[label]))
        yield from ((_describe_item(view.catalog, item), problem) for problem in problems)
    for relations in _scan_relations(keys, adjacency, list(types.by_relation_type)):
        ends = keys.read_current({root for each in relations for root in _list_ends(each)})
        for relation in relations:
            source, target = ends[relation.source], ends[relation.target]
            for problem in checker.check_relation(relation, source, target):
                yield f"from {_describe_item(view.catalog, source)} to {_describe_item(view.catalog, target)}", problem


def _scan_relations(keys: GroupKeys, adjacency: Adjacency, kinds: Sequence[str]) -> Iterator[list[RelationState]]:
    is_current = (adjacency.column("died") == NEVER) & ~adjacency.column("erased")
    rows = np.flatnonzero(is_current & np.isin(adjacency.column("kind"), keys.columns.find_codes(kinds)))
    for start in range(0, len(rows), _ROWS_PER_READ):
        yield list(keys.index.relations(rows[start : start + _ROWS_PER_READ].tolist()).values())


def _describe_item(catalog: Catalog, item: ItemState) -> str:
    caption = find_caption(catalog, item.kind, item.labels, item.properties).text
    return f"`{item.id}` ({caption[:40]!r})" if caption else f"`{item.id}`"
