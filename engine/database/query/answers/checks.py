"""Check that a model's query reads only what the model was told of, and find what that is."""

from collections import defaultdict
from collections.abc import Iterator
from typing import NoReturn

from engine.database.query.private_reads import find_origins
from engine.runtime.refusals import RefusedError
from memql import ir
from memql.binder.names import required_labels
from memql.catalog.type_summary import TypeSummary
from memql.compiler import CompiledQuery
from memql.errors import invalid
from memql.ir.visitor import conjuncts, walk_ir
from memql.syntax import ast
from memql.syntax.traversal import walk_syntax

_UNSUPPORTED = (ir.Search, ir.ProcedureCall, ir.ReadTime, ir.Parameter, ir.BoundPath, ir.GroupStep)
_WHOLE_NODE_FUNCTIONS = frozenset({"properties", "keys", "provenance", "sentences", "sentence_labels"})
PROPERTIES_HINT = "name each property that you need, as in `n.name`"


def refuse_query(message: str, hint: str) -> NoReturn:
    raise RefusedError(invalid("INVALID_VALUE", message, "query", hint))


def check_form(compiled: CompiledQuery) -> None:
    """Raise `RefusedError` unless the query only matches the present graph, so that it can be repeated in any view."""
    if compiled.writes:
        refuse_query("this query may only read", "use MATCH and RETURN")
    is_special = compiled.statement.prefix or compiled.required_stores
    if is_special or any(isinstance(part, _UNSUPPORTED) for part in walk_ir(compiled.query)):
        message = (
            "this query can't have a prefix, SEARCH, procedures, parameters, named or grouped paths, or a read time"
        )
        refuse_query(message, "use MATCH, WHERE, WITH and RETURN")


class QueryReads:
    """The labels, types of relations and properties that a query of a `user` reads. Raises `RefusedError`."""

    def __init__(self, compiled: CompiledQuery, types: TypeSummary, user: str) -> None:
        self._parts = list(walk_ir(compiled.query))
        self._origins = find_origins(compiled.query)
        self._types = types
        self._user = user
        self._names: defaultdict[ir.Variable, set[str]] = defaultdict(set)
        """The labels or types that each variable of a pattern may have."""
        self.labels: set[str] = set()
        self.relation_types: set[str] = set()

        known_names = {element.name for element in types.elements}
        for node in walk_syntax(compiled.statement):
            if isinstance(node, ast.Label) and node.name not in known_names:
                refuse_query(f"`{node.name[:80]}` is not among the types", "use their labels and relations")
        for pattern in (part for part in self._parts if isinstance(part, ir.Pattern)):
            self._add_pattern(pattern)
        self.properties = set(self._check_properties())

    def _add_pattern(self, pattern: ir.Pattern) -> None:
        candidates = dict.fromkeys(pattern.nodes, self._types.labels)
        for test in (test for condition in pattern.conditions for test in conjuncts(condition)):
            if isinstance(test, ir.LabelTest) and isinstance(test.operand, ir.Local):
                labels = required_labels(test.labels)
                if labels and test.operand.variable in candidates:
                    candidates[test.operand.variable] = set(labels)

        for step in (step for step in pattern.steps if isinstance(step, ir.RelationStep)):
            self._add_step(step, candidates)
        for node in candidates.keys() - pattern.prior_variables:
            self._names[node] = candidates[node]
            self.labels |= candidates[node]

    def _add_step(self, step: ir.RelationStep, candidates: dict[ir.Variable, set[str]]) -> None:
        """Narrow the labels of its ends. A relation in the wrong direction would give a count of 0, and no error."""
        relations = [relation for relation in self._types.relations if relation.name in (step.kinds or ())]
        if not relations:
            refuse_query("each relation needs one of the types of relations", "write it as in `-[:TYPE]->`")
        self._names[step.variable] = {relation.name for relation in relations}
        self.relation_types |= self._names[step.variable]

        ends = {(relation.source, relation.target) for relation in relations if step.direction != "in"}
        ends |= {(relation.target, relation.source) for relation in relations if step.direction != "out"}
        if step.repetition:
            self.labels.update(*ends)
            return
        ends = {
            (left, right) for left, right in ends if left in candidates[step.left] and right in candidates[step.right]
        }
        if not ends:
            patterns = ", ".join(relation.pattern for relation in relations)
            refuse_query("a relation has other ends or another direction in the types", f"they have {patterns}")
        candidates[step.left] = {left for left, _ in ends}
        candidates[step.right] = {right for _, right in ends}

    def _check_properties(self) -> Iterator[str]:
        # The node of the user is found by its key, also if the keys of others are withheld.
        user_keys = {node.user_property for node in self._types.nodes}
        comparisons = (part for part in self._parts if isinstance(part, ir.Comparison) and part.operator in ("=", "<>"))
        compared_with_user = {
            id(part.left)
            for part in comparisons
            if isinstance(part.right, ir.Constant) and part.right.value == self._user
        }
        for part in self._parts:
            match part:
                case ir.Property(name=name) | ir.Index(index=ir.Constant(value=str(name))):
                    if not (name in user_keys and id(part) in compared_with_user):
                        self._check_property(part.operand, name)
                    yield name
                case ir.Index() if part.operand.type.name != "list" and part.index.type.name != "integer":
                    refuse_query("the name of a property can't be computed", PROPERTIES_HINT)
                case ir.MapProjection(all_properties=True):
                    refuse_query("`.*` is not available here", PROPERTIES_HINT)
                case ir.Call() if part.function.lower() in _WHOLE_NODE_FUNCTIONS:
                    refuse_query(f"`{part.function}` is not available here", PROPERTIES_HINT)

    def _check_property(self, operand: ir.Expression, name: str) -> None:
        variable = self._origins.get(operand.variable, operand.variable) if isinstance(operand, ir.Local) else None
        names = (variable and self._names[variable]) or self.labels | self.relation_types
        elements = [element for element in self._types.elements if element.name in names]
        offered = sorted({entry.name for element in elements for entry in element.properties})

        is_unknown = operand.type.name in ("node", "relation") and name not in offered
        if is_unknown or any(name in element.withheld for element in elements):
            message = f"the property `{name[:80]}` is not available for {' or '.join(sorted(names))}"
            refuse_query(message, f"give each node a label, and use {', '.join(offered) or 'no property'}")
