"""The state of binding one query: the catalog, the variables in scope, and the problems found so far."""

from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from itertools import count

from memql.catalog.catalog import Catalog
from memql.errors import Problem, Span, is_typo, suggest_name
from memql.ir import QueryParameter, ReadTime, Variable
from memql.syntax import ast
from memql.types.expression_types import ANY, Type
from memql.types.graph_values import NODE_PROPERTIES, RELATION_PROPERTIES
from memql.types.plain_nodes import PlainNames

MAX_PROBLEMS = 20
"""Maximum number of problems, and of warnings, that are reported for one query."""


@dataclass(frozen=True, slots=True)
class VariableScope:
    """The variables in scope by name. `scores`: for each variable that SEARCH bound, the one that holds its score.
    `dropped_names`: names that an earlier WITH did not pass on.

    In a subquery, `outer` has the variables of the enclosing query, which no WITH drops. `unlisted_names` are those of
    them that a WITH has left out: `*` doesn't include them, and a new variable may take their name.
    """

    variables: Mapping[str, Variable] = field(default_factory=dict)
    scores: Mapping[Variable, Variable] = field(default_factory=dict)
    dropped_names: frozenset[str] = frozenset()
    outer: Mapping[str, Variable] = field(default_factory=dict)
    unlisted_names: frozenset[str] = frozenset()

    @property
    def listed_variables(self) -> dict[str, Variable]:
        """The variables that `*` stands for."""
        return {name: each for name, each in self.variables.items() if name not in self.unlisted_names}

    @property
    def outer_scores(self) -> dict[Variable, Variable]:
        return {each: self.scores[each] for each in self.outer.values() if each in self.scores}

    @property
    def constants(self) -> set[Variable]:
        """The variables that have the same value in all rows of a subquery."""
        return {*self.outer.values(), *self.outer_scores.values()}

    def enter_subquery(self) -> VariableScope:
        """Return the scope at the start of a subquery that imports all of these variables."""
        return replace(self, outer=self.variables)

    def after_projection(self, columns: Iterable[Variable], scores: Mapping[Variable, Variable]) -> VariableScope:
        """Return the scope after a WITH: its columns, and the variables of the enclosing query."""
        variables = {column.name: column for column in columns}
        return VariableScope(
            variables={**self.outer, **variables},
            scores={**self.outer_scores, **scores},
            dropped_names=self.dropped_names.union(self.variables),
            outer=self.outer,
            unlisted_names=frozenset(self.outer.keys() - variables.keys()),
        )

    def with_variables(self, *variables: Variable) -> VariableScope:
        added = {each.name: each for each in variables}
        return replace(self, variables={**self.variables, **added}, unlisted_names=self.unlisted_names - added.keys())

    def without_names(self, names: Iterable[str]) -> VariableScope:
        remaining = {name: each for name, each in self.variables.items() if name not in set(names)}
        return replace(self, variables=remaining)

    def with_score(self, variable: Variable, score: Variable) -> VariableScope:
        return replace(self, scores={**self.scores, variable: score})


class BindingContext:
    """The state of binding one query. `text` is the text of the query, which names columns without an alias."""

    def __init__(self, catalog: Catalog, text: str) -> None:
        self.catalog = catalog
        self.plain_names = catalog.plain_names or PlainNames()
        """The names of plain nodes: those in use, and those that the statement writes."""
        self.has_updates = False
        """Whether the statement has updating clauses, which may set properties of any name."""
        self.has_requirements = False
        """Whether a REQUIRE has been bound."""
        self.text = text
        self.time: ReadTime | None = None
        """The time at which the current clause reads: its own, or that of the query."""
        self.query_time: ReadTime | None = None
        """The time of the query."""
        self.times: list[ReadTime] = []
        """All times that the query and its clauses name."""
        self.problems: list[Problem] = []
        self.warnings: list[Problem] = []
        self.parameters: dict[str, Type] = {}
        self.optional_parameters: set[str] = set()
        self.aggregates_allowed = False
        """Whether an aggregate is allowed at the current place."""
        self.unsupported_clauses: list[ast.UnsupportedClause] = []
        """Clauses of Cypher that MemQL does not support. They are refused only if the query has no other problem."""
        self._variable_numbers = count()
        self._unknown_variables: set[str] = set()

    def create_variable(self, name: str, value_type: Type) -> Variable:
        """Create a variable with a new number."""
        return Variable(next(self._variable_numbers), name, value_type)

    def declare_variable(self, scope: VariableScope, name: ast.Name, value_type: Type) -> Variable:
        """Create a variable for `name`, and report a problem if the name is already bound in `scope`."""
        if name.name in scope.unlisted_names:
            self.warn_of_shadowing(name)
        elif name.name in scope.variables:
            self.add_problem("Q107", f"`{name.name}` is already bound", name.span, "use another name")
        return self.create_variable(name.name, value_type)

    def warn_of_shadowing(self, name: ast.Name) -> None:
        """Warn that a subquery declares a name of the enclosing query. Unlike Neo4j, accept it for stored queries."""
        message = f"this `{name.name}` is a new variable, which hides that of the enclosing query"
        self.add_warning("Q917", message, name.span, "use another name")

    def hide_outer_variable(self, scope: VariableScope, name: ast.Name) -> VariableScope:
        """Return the scope in which `name` can be declared, if it only names an unlisted outer variable."""
        if name.name not in scope.unlisted_names:
            return scope
        self.warn_of_shadowing(name)
        return replace(scope.without_names([name.name]), unlisted_names=scope.unlisted_names - {name.name})

    def add_problem(self, code: str, message: str, span: Span, hint: str = "") -> None:
        """Record an error at `span`, unless it is already recorded or the limit is reached."""
        location = f"line {span.line}, column {span.column}"
        problem = Problem(code, message, location, hint, span)
        if len(self.problems) < MAX_PROBLEMS and problem not in self.problems:
            self.problems.append(problem)

    def add_warning(self, code: str, message: str, span: Span, hint: str = "") -> None:
        """Record a warning at `span`, unless it is already recorded or the limit is reached."""
        warning = Problem(code, message, f"line {span.line}, column {span.column}", hint, span)
        if len(self.warnings) < MAX_PROBLEMS and warning not in self.warnings:
            self.warnings.append(warning)

    def may_be_plain(self, value_type: Type) -> bool:
        """Return whether a node or relation of this type may be a plain node, or a relation of one."""
        if value_type.name == "relation" and value_type.kinds is not None:
            return not value_type.kinds.isdisjoint(self.plain_names.relation_types)
        return value_type.name in ("node", "relation") and value_type.kinds is None and self.plain_names.has_nodes

    def plain_properties(self, value_type: Type) -> frozenset[str]:
        """Return the undeclared properties that nodes or relations of this type are known to have."""
        if not self.may_be_plain(value_type):
            return frozenset()
        return self.plain_names.node_properties if value_type.name == "node" else self.plain_names.relation_properties

    def add_unknown_name(
        self, code: str, description: str, name: str, span: Span, known_names: Collection[str], hint: str = "",
        *, allows_plain: bool = False,
    ) -> None:  # fmt: skip
        """Report a name that is not in the catalog. It is a warning if the catalog is open, or if a plain node could
        get the name. For those who have no plain nodes, a typing error in a known name stays an error."""
        suggestion = suggest_name(name, known_names) or hint
        is_first_use = allows_plain and not self.plain_names.has_nodes and self.catalog.plain_names is not None
        if is_first_use and not self.catalog.open and not is_typo(name, known_names):
            self.plain_names = replace(self.plain_names, has_nodes=True)
        if self.catalog.open or (allows_plain and self.plain_names.has_nodes):
            self.add_warning(f"Q9{code[2:]}", f"unknown {description}", span, suggestion)
        else:
            self.add_problem(code, f"unknown {description}", span, suggestion)

    def resolve_variable(self, name: ast.Name, scope: VariableScope) -> Variable:
        """Return the variable called `name`. Report a problem the first time that an unknown name is used."""
        if variable := scope.variables.get(name.name):
            return variable
        if name.name not in self._unknown_variables:
            self._unknown_variables.add(name.name)
            hint = self._suggest_source(name.name, scope) or (
                suggest_name(name.name, scope.variables) or suggest_name(name.name, ("null", "true", "false"))
            )
            if not hint and scope.variables:
                candidates = ", ".join(sorted(scope.variables)[:8])
                hint = f"variables in scope: {candidates}; a string needs quotes: '{name.name}'"
            elif not hint:
                hint = "a string needs quotes, a parameter begins with $"
            self.add_problem("Q104", f"unknown variable `{name.name}`", name.span, hint)
        return Variable(-1, name.name, ANY)

    def _suggest_source(self, name: str, scope: VariableScope) -> str:
        """Return a hint if `name` was in scope before a WITH, or is a property of something in scope; else an empty
        string."""
        if name in scope.dropped_names:
            return f"WITH passes on only its columns: add `{name}` to them"
        for variable in scope.variables.values():
            declarations = self.catalog.relations if variable.type.name == "relation" else self.catalog.kinds
            built_in = RELATION_PROPERTIES if variable.type.name == "relation" else NODE_PROPERTIES
            if variable.type.name in ("node", "relation") and (
                name in built_in or any(name in declarations[kind].properties for kind in variable.type.kinds or ())
            ):
                return f"did you mean `{variable.name}.{name}`?"
        return ""

    def declare_parameter(self, name: str, value_type: Type) -> None:
        """Declare that the query takes the parameter `name` of this type. A known type is only replaced if it is
        `any`."""
        known_type = self.parameters.get(name)
        if known_type is None or known_type.name == "any":
            self.parameters[name] = value_type

    def query_parameters(self) -> tuple[QueryParameter, ...]:
        """Return the parameters of the query in the order of their first use."""
        return tuple(
            QueryParameter(name, value_type, name in self.optional_parameters)
            for name, value_type in self.parameters.items()
        )

    @property
    def reads_past(self) -> bool:
        """Whether the current clause reads AS OF a time. Values that are not versioned are not available then."""
        return self.time is not None and self.time.as_of is not None

    @contextmanager
    def at_time(self, time: ReadTime | None) -> Iterator[None]:
        """Bind the body of the `with` statement as read at `time`."""
        previous, self.time = self.time, time
        try:
            yield
        finally:
            self.time = previous

    @contextmanager
    def allow_aggregates(self, allowed: bool) -> Iterator[None]:
        """Allow or forbid aggregates in the body of the `with` statement."""
        previous, self.aggregates_allowed = self.aggregates_allowed, allowed
        try:
            yield
        finally:
            self.aggregates_allowed = previous
