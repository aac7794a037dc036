"""Find the conditions of a mutation that count private nodes without saying whose.

A statement sees only its caller's private nodes. So `NOT EXISTS { (:Booking {room: $room}) }` reads like a rule for all
users, and lets each of them book the room. Such a condition must name the owner, start from a private node that the
statement has matched, or be checked ACROSS USERS.
"""

from collections.abc import Iterable, Iterator, Sequence, Set
from dataclasses import fields, is_dataclass
from itertools import chain

from engine.database.query.private_reads import find_origins
from memql import ir
from memql.catalog.catalog import Catalog
from memql.ir import updates
from memql.ir.visitor import children, conjuncts, pattern_variables, walk_ir
from memql.ir.write_steps import WriteClause
from server.typedefs.computed import CALLER
from server.typedefs.definitions import NodeType, OwnField, TypeDefinitions
from server.typedefs.statement_review import Finding
from server.typedefs.value_shapes import ValueShapes

_OWN_HINT = "for the caller's own, write `{owner: $caller}` in its pattern"
_EVERYBODY_HINT = "for everybody's, write `REQUIRE … ACROSS USERS ELSE …` in a mutation with `writeAs: STAFF`"


class ConditionReview:
    """The review of one mutation."""

    def __init__(self, types: TypeDefinitions, catalog: Catalog, field: OwnField, query: ir.Query) -> None:
        self._types = types
        self._field = field
        self._query = query
        self._shapes = ValueShapes(types, catalog, field, query)
        self._origins = find_origins(query)
        self._clauses = _list_deciding_clauses(query)

        parts = list(walk_ir(query))
        self._labelled = {
            part.operand.variable
            for part in parts
            if isinstance(part, ir.LabelTest) and isinstance(part.operand, ir.Local)
        }
        self._owned = {self._origins.get(node, node) for node in self._find_owned(parts)}

    def list_findings(self) -> Iterator[Finding]:
        counted = (node for part in self._clauses for node in self._check_clauses(part, is_counted=False))
        for name in dict.fromkeys(name for node in counted for name in self._name_types(node)):
            message = f"it decides by the absence or the number of {name}, but sees only those that its caller may read"
            yield Finding("error", message, f"{_OWN_HINT}; {_EVERYBODY_HINT}")

        for requirement in list_wide_requirements(self._query):
            if self._field.writes_as_staff:
                yield Finding("warning", self._describe_disclosure(requirement), "a pass tells the opposite")
            else:
                yield Finding("error", "it checks a condition ACROSS USERS", "that needs `@access(writeAs: STAFF)`")

    # Where nodes are counted

    def _check_clauses(self, clauses: Sequence[ir.Clause], *, is_counted: bool) -> Iterator[ir.Variable]:
        """Yield the nodes whose number decides. If `is_counted`, that of the rows of these clauses does."""
        # The values of a subquery get other names outside of it, so they count as read.
        is_nested = not any(clauses is part for part in self._clauses)
        patterns: list[ir.Pattern] = []
        for clause in clauses:
            match clause:
                case ir.Require(is_across_users=True):
                    pass
                case ir.Require():
                    yield from self._check_condition(clause.condition, is_counted=is_counted)
                case ir.Match(pattern):
                    is_tested = clause.optional and (is_nested or self._is_read(pattern_variables(pattern), clause))
                    yield from self._check_pattern(pattern, is_counted=is_counted or is_tested)
                    patterns.append(pattern)
                case ir.Search(is_bound=False):
                    patterns.append(ir.Pattern((clause.variable,), (), (), clause.conditions, frozenset()))
                    yield from self._check_pattern(patterns[-1], is_counted=is_counted)
                case ir.Apply():
                    for part in clause.parts:
                        yield from self._check_clauses(part.clauses, is_counted=is_counted or clause.optional)
                        patterns += (each.pattern for each in part.clauses if isinstance(each, ir.Match))
                case ir.Project():
                    totals = {variable for variable, _ in clause.aggregates}
                    has_total = bool(totals) and (is_nested or self._is_read(totals))
                    if has_total or (clause.order and (clause.limit or clause.skip)):
                        keys = {value.variable for _, value in clause.keys if isinstance(value, ir.Local)}
                        yield from (node for pattern in patterns for node in self._find_unowned(pattern, keys))
                        patterns = []
                    yield from self._check_values((clause.items, clause.keys, clause.aggregates, clause.order))
                    yield from self._check_condition(clause.where, is_counted=is_counted)
                case _:
                    yield from self._check_values(clause)
                    merges = (part for part in walk_ir(clause) if isinstance(part, updates.Merge))
                    yield from (node for merge in merges for node in self._check_merge(merge.path))

    def _check_pattern(self, pattern: ir.Pattern, *, is_counted: bool) -> Iterator[ir.Variable]:
        if is_counted:
            yield from self._find_unowned(pattern)
        for condition in pattern.conditions:
            yield from self._check_condition(condition, is_counted=is_counted)

    def _check_condition(self, condition: ir.Expression | None, *, is_counted: bool) -> Iterator[ir.Variable]:
        """A condition that needs a node is like a MATCH: nodes that it misses can't make it true."""
        match condition:
            case ir.BooleanOperation("AND" | "OR", operands):
                for operand in operands:
                    yield from self._check_condition(operand, is_counted=is_counted)
            case ir.PatternSubquery("exists") | ir.Subquery("exists"):
                yield from self._check_subquery(condition, is_counted=is_counted)
            case _:
                yield from self._check_values(condition)

    def _check_values(self, part: object) -> Iterator[ir.Variable]:
        """Yield the nodes of all subqueries in a part of a clause."""
        if isinstance(part, ir.PatternSubquery | ir.Subquery):
            yield from self._check_subquery(part, is_counted=True)
        elif isinstance(part, tuple):
            yield from (node for member in part for node in self._check_values(member))
        elif isinstance(part, ir.TypedExpression):
            yield from self._check_values(tuple(children(part)))
        elif is_dataclass(part):
            yield from self._check_values(tuple(getattr(part, field.name) for field in fields(part)))

    def _check_subquery(self, subquery: ir.PatternSubquery | ir.Subquery, *, is_counted: bool) -> Iterator[ir.Variable]:
        if isinstance(subquery, ir.PatternSubquery):
            yield from self._check_pattern(subquery.pattern, is_counted=is_counted)
        else:
            for part in subquery.parts:
                yield from self._check_clauses(part.clauses, is_counted=is_counted)

    def _check_merge(self, path: updates.PathTemplate) -> Iterator[ir.Variable]:
        """MERGE creates what it doesn't find. A key says for whom it is unique."""
        if any(not node.kind and self._is_private(node.variable) for node in path.nodes):
            return

        for node in (node for node in path.nodes if node.kind):
            names = {name for name, _ in node.properties.entries} if isinstance(node.properties, ir.MapLiteral) else ()
            keys = {key.property for type_ in self._list_private_types(node.variable) for key in type_.keys}
            if self._is_private(node.variable) and not keys.union(["owner"]).intersection(names):
                yield node.variable

    def _is_read(self, variables: Set[ir.Variable], apart_from: ir.Clause | None = None) -> bool:
        """Return whether a decision may read one of the variables. To change, delete or pass it on decides nothing."""
        clauses = (clause for clauses in self._clauses for clause in clauses if clause is not apart_from)
        parts = [part for clause in clauses for part in walk_ir(clause)]
        unread: list[ir.Expression] = []
        for part in parts:
            match part:
                case ir.Project():
                    unread += (value for _, value in (*part.items, *part.keys))
                case updates.SetProperties() | updates.SetLabels():
                    unread.append(part.target)
                case ir.Unwind() | updates.Foreach():
                    unread.append(part.source)
                case updates.Delete():
                    unread += part.targets

        unread_ids = set(map(id, unread))
        uses = (part for part in parts if isinstance(part, ir.Local) and id(part) not in unread_ids)
        return any(self._origins.get(use.variable, use.variable) in variables for use in uses)

    # Whose nodes these are

    def _find_unowned(self, pattern: ir.Pattern, keys: Set[ir.Variable] = frozenset()) -> list[ir.Variable]:
        """Return the new nodes of a pattern that may be anybody's. The rows are grouped by the `keys`."""
        known = self._owned | {self._origins.get(key, key) for key in keys}
        owned = {node for node in pattern.nodes if node in pattern.prior_variables or node in known}

        # A shared node leads to the private nodes of all users, so only a private one passes its owner on.
        steps = [step for step in pattern.steps if not step.repetition or self._stays_private(step)]
        links = [link for step in steps for link in ((step.left, step.right), (step.right, step.left))]
        while reached := {far for near, far in links if near in owned and self._is_private(near)} - owned:
            owned |= reached

        groups = (step.pattern for step in pattern.steps if isinstance(step, ir.GroupStep) and step not in steps)
        nodes = (*pattern.nodes, *(node for group in groups for node in group.nodes))
        return [node for node in nodes if node not in owned and self._name_types(node)]

    def _stays_private(self, step: ir.PatternStep) -> bool:
        """Return whether the types let a chain have only private nodes."""
        kind_lists = [part.kinds for part in walk_ir(step) if isinstance(part, ir.RelationStep)]
        if None in kind_lists:
            return False

        kinds = {kind for kind_list in kind_lists for kind in kind_list or ()}
        relations = (relation for relation in self._types.list_relations() if relation[1].relation_type in kinds)
        return all(source.is_private and target.is_private for source, _, target in relations)

    def _find_owned(self, parts: Iterable[object]) -> Iterator[ir.Variable]:
        """Yield the nodes whose owner a condition names."""
        conditions: list[ir.Expression] = []
        for part in parts:
            if isinstance(part, ir.Pattern | ir.Search):
                conditions += part.conditions
            elif isinstance(part, ir.Project) and part.where:
                conditions.append(part.where)

        for conjunct in chain.from_iterable(map(conjuncts, conditions)):
            match conjunct:
                case ir.Comparison("=", left, right):
                    yield from self._read_ownership(left, right)
                    yield from self._read_ownership(right, left)
                case ir.Call("IN", (left, right)):
                    yield from self._read_ownership(left, right)

    def _read_ownership(self, side: ir.Expression, other_side: ir.Expression) -> Iterator[ir.Variable]:
        match side:
            case ir.Property(ir.Local(node), name) | ir.Index(ir.Local(node), ir.Constant(str(name))):
                fields = (field for type_ in self._list_private_types(node) for field in type_.properties)
                has_user_id = any(field.property == name and (field.is_user or field.is_caller) for field in fields)
                is_caller = isinstance(other_side, ir.Parameter) and other_side.name == CALLER
                if name == "owner" or (has_user_id and is_caller):
                    yield node

    def _list_private_types(self, node: ir.Variable) -> list[NodeType]:
        """Return the types of a node of which some caller doesn't read all."""
        types = (shape for shape in self._shapes.find(ir.local(node)) if isinstance(shape, NodeType))
        return [type_ for type_ in types if not self._is_read_by_callers(type_)]

    def _is_private(self, node: ir.Variable) -> bool:
        return bool(self._list_private_types(node))

    def _is_read_by_callers(self, type_: NodeType) -> bool:
        field = self._field
        if type_.domain == "organization":
            return True
        if not field.callers or "user" in field.callers:
            return False
        if "team" in field.callers:
            return field.team == type_.team or (field.team == type_.access.team and "team" in type_.access.read)
        return "staff" in type_.access.read

    def _name_types(self, node: ir.Variable) -> list[str]:
        """Return the private types that a node may have, for a message."""
        if node in self._labelled or node.type.kinds or None not in self._shapes.find(ir.local(node)):
            return [f"`{type_.name}` nodes" for type_ in self._list_private_types(node)]

        may_be_private = not all(map(self._is_read_by_callers, self._types.nodes.values()))
        return ["nodes without a label"] if may_be_private else []

    def _describe_disclosure(self, requirement: ir.Require) -> str:
        parts = list(walk_ir(requirement.condition))
        patterns = (part for part in parts if isinstance(part, ir.Pattern))
        nodes = {node for pattern in patterns for node in pattern.nodes if node not in pattern.prior_variables}
        names = sorted({name for node in nodes for name in self._name_types(node)}) or ["nodes"]

        properties = set()
        for part in parts:
            match part:
                case ir.Property(ir.Local(node), name) | ir.Index(ir.Local(node), ir.Constant(str(name))):
                    if node in nodes:
                        properties.add(f"`{name}`")
        detail = f", by their {' and '.join(sorted(properties))}" if properties else ""
        return (
            f"the refusal in line {requirement.span.line} of its statement tells the caller that its condition fails "
            f"for the {' and '.join(names)} of all users{detail}"
        )


def list_wide_requirements(query: ir.Query) -> list[ir.Require]:
    """Return the conditions that are checked ACROSS USERS, in the order of the text."""
    requirements = (part for part in walk_ir(query) if isinstance(part, ir.Require) and part.is_across_users)
    return sorted(requirements, key=lambda requirement: requirement.span.start)


def _list_deciding_clauses(query: ir.Query) -> list[Sequence[ir.Clause]]:
    """Return the clauses of each part up to its last write or condition. The others only compute the result."""

    def decides(clause: ir.Clause) -> bool:
        return any(isinstance(part, ir.Require | updates.UpdatePart | WriteClause) for part in walk_ir(clause))

    return [
        part.clauses[: max((number for number, clause in enumerate(part.clauses, 1) if decides(clause)), default=0)]
        for part in query.parts
    ]
