"""The variables that are visible at a token of an unfinished query, and their types.

This uses the tokens alone and resolves ambiguous ones by guessing. A wrong guess only costs a suggestion.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field

from memql.binder.calls import SCORE_PARTS
from memql.binder.names import can_have_stream, property_type
from memql.binder.scope import BindingContext
from memql.catalog.catalog import Catalog
from memql.catalog.kinds import STATE
from memql.functions import SCORES, find_aggregate, find_function
from memql.language_service.token_context import CLAUSES, MAX_LOOKBACK, WRITE_VERBS, TokenContext
from memql.syntax.ast import NO_LOCATION
from memql.syntax.lexer import Token
from memql.types.expression_types import ANY, FLOAT, PATH, Type, list_of, parse_type

SCORE = Type("score")
"""The type of `score(m)` while its parts can still be accessed."""
_PATTERN_CLAUSES = frozenset({"MATCH", "OPTIONAL", "REMEMBER", "LINK", "CREATE", "MERGE"})
_MAX_OPERAND_DEPTH = 20
"""Levels of an operand that are followed to find its type: `a.b.c`, `f(g(x))`."""


@dataclass(frozen=True, slots=True)
class VisibleVariable:
    """A visible variable. `is_column`: the current projection gives it its name."""

    name: str
    type: Type
    is_column: bool = False


@dataclass(slots=True)
class _Frame:
    """State within one pair of brackets, restored when the bracket closes."""

    mode: str
    shadowed: dict[str, VisibleVariable | None] = field(default_factory=dict)
    outer: _QueryState | None = None
    outer_names: frozenset[str] | None = None
    """For a group of a path, the names that were visible before it. Variables of the group are lists outside of it."""


@dataclass(slots=True)
class _QueryState:
    """State of the query or subquery that is being scanned. `item_start` is the index at which the current item of a
    projection begins, or -1. `outer_variables` are those of the enclosing query, which no WITH drops."""

    variables: dict[str, VisibleVariable]
    outer_variables: dict[str, VisibleVariable] = field(default_factory=dict)
    clause: str = ""
    item_start: int = -1
    columns: dict[str, VisibleVariable] = field(default_factory=dict)


def unquoted_name(token: Token) -> str:
    """Return the name that a token stands for, without backquotes."""
    return token.text[1:-1].replace("``", "`") if token.type == "QUOTED" else token.text


def visible_variables(context: TokenContext, catalog: Catalog, end: int) -> Mapping[str, VisibleVariable]:
    """Return the variables that are visible right before the token at `end`, by name."""
    scanner = _VariableScanner(context, catalog)
    for index in range(min(end, len(context.tokens))):
        scanner.scan(index)
    return scanner.query.variables


class _VariableScanner:
    """Scans tokens in order and keeps track of the visible variables."""

    def __init__(self, context: TokenContext, catalog: Catalog) -> None:
        self.context = context
        self.catalog = catalog
        self.query = _QueryState({})
        self.mode = ""
        self.frames: list[_Frame] = []

    def scan(self, index: int) -> None:
        context, token = self.context, self.context.tokens[index]
        kind, query = token.type, self.query
        if context.begins_clause(index):
            self._begin_clause(index, token)
        elif kind in ("WHERE", "ORDER_BY", "SKIP", "OFFSET", "LIMIT") and self._is_between_items(index):
            self._add_column(index)
            query.variables = {**query.variables, **query.columns}
            query.item_start = -1
        elif kind == "," and query.item_start >= 0 and self._is_between_items(index):
            self._add_column(index)
            query.item_start = index + 1
        if kind == "WHERE":
            self.mode = "expression"
        elif kind in ("CREATE", "MERGE") and query.clause == "FOREACH":
            self.mode = "pattern"
        elif kind in ("(", "[", "{"):
            self._open_bracket(index)
        elif kind in (")", "]", "}") and index in context.partner and self.frames:
            self._close_bracket()
        elif kind == "=" and self.mode == "pattern" and context.is_name(index - 1):
            if context.type(index - 2) in (*CLAUSES, "CREATE", "MERGE", ",", "IDENT"):
                self._add_variable(index - 1, PATH)
        elif kind == "IN" and context.is_name(index - 1) and self.frames:
            self._add_member_variable(index)
        elif context.is_yield_item(index):
            self._add_yielded(index)
        elif context.type(index - 1) == "AS" and context.is_name(index) and query.item_start < 0:
            self._add_alias(index)
        elif query.clause == "SEARCH" and context.type(index - 1) == "SEARCH" and context.is_name(index):
            self._add_variable(
                index, Type("node", nullable=False, kinds=self._named_kinds(index + 1, self.catalog.kinds))
            )

    def _begin_clause(self, index: int, token: Token) -> None:
        query, word = self.query, token.text.upper()
        if query.item_start >= 0:
            self._add_column(index)
            query.item_start = -1
        if query.clause == "WITH":
            columns = {name: VisibleVariable(name, variable.type) for name, variable in query.columns.items()}
            query.variables = query.outer_variables | columns
        query.clause = word if word in WRITE_VERBS else token.type
        self.mode = "pattern" if word in _PATTERN_CLAUSES else "expression"
        if token.type in ("WITH", "RETURN"):
            query.columns, query.item_start = {}, index + 1
        elif token.type == "UNION":
            query.variables = dict(query.outer_variables)

    def _is_between_items(self, index: int) -> bool:
        bracket = self.context.opener[index]
        is_nested = bracket >= 0 and not self.context.is_subquery(bracket)
        return self.query.item_start >= 0 and not is_nested

    def _add_column(self, end: int) -> None:
        """Add the column of the projection item that ends before `end`."""
        query, context, start = self.query, self.context, self.query.item_start
        if context.type(start) == "DISTINCT":
            start += 1
        if start >= end:
            return
        if context.type(end - 2) == "AS" and context.is_name(end - 1):
            name = unquoted_name(context.tokens[end - 1])
            query.columns[name] = VisibleVariable(
                name, expression_type(context, self.catalog, query.variables, start, end - 3), True
            )
        elif end - start == 1 and context.type(start) == "*":
            query.columns |= query.variables
        elif end - start == 1 and context.is_name(start):
            name = unquoted_name(context.tokens[start])
            query.columns[name] = VisibleVariable(
                name, query.variables[name].type if name in query.variables else ANY, True
            )

    def _open_bracket(self, index: int) -> None:
        context, frame = self.context, _Frame(self.mode)
        self.frames.append(frame)
        if context.is_subquery(index):
            frame.outer = self.query
            imports_by_with = context.tokens[index - 1].text.upper() == "CALL"
            self.query = _QueryState(dict(self.query.variables), {} if imports_by_with else dict(self.query.variables))
            self.mode = "pattern"
        elif context.is_relation(index):
            if context.is_name(index + 1):
                kinds = self._named_kinds(index + 2, self.catalog.relations)
                relation = Type("relation", kinds=kinds)
                close = min(context.partner.get(index, len(context.tokens)), index + MAX_LOOKBACK)
                is_chain = any(context.type(position) == "*" for position in range(index, close))
                self._add_variable(index + 1, list_of(relation) if is_chain else relation)
        elif self.mode == "pattern" and context.type(index) == context.type(index + 1) == "(":
            frame.outer_names = frozenset(self.query.variables)
        elif self.mode == "pattern" and context.is_node(index):
            if context.is_name(index + 1):
                self._add_variable(
                    index + 1, Type("node", nullable=False, kinds=self._named_kinds(index + 2, self.catalog.kinds))
                )
        elif context.type(index) in ("[", "{") or context.is_name(index - 1):
            self.mode = "expression"

    def _close_bracket(self) -> None:
        frame = self.frames.pop()
        self.mode = frame.mode
        if frame.outer is not None:
            self.query = frame.outer
        if frame.outer_names is not None:
            group_variables = {
                name: variable for name, variable in self.query.variables.items() if name not in frame.outer_names
            }
            self.query.variables |= {
                name: VisibleVariable(name, list_of(variable.type)) for name, variable in group_variables.items()
            }
        for name, outer_variable in frame.shadowed.items():
            if outer_variable is None:
                self.query.variables.pop(name, None)
            else:
                self.query.variables[name] = outer_variable

    def _add_variable(self, index: int, type_: Type) -> None:
        name = unquoted_name(self.context.tokens[index])
        existing = self.query.variables.get(name)
        is_narrower = (
            type_.kinds is not None
            and existing is not None
            and existing.type.name == type_.name
            and not existing.type.kinds
        )
        if existing is None or is_narrower:
            self.query.variables[name] = VisibleVariable(name, type_)

    def _add_member_variable(self, index: int) -> None:
        """Add the variable of `[x IN list …]` or `any(x IN list WHERE …)`. It is visible until the bracket closes."""
        context = self.context
        if context.type(index - 2) not in ("[", "(", ",") or context.is_relation(index - 2):
            return
        name = unquoted_name(context.tokens[index - 1])
        end, limit = index + 1, min(len(context.tokens), index + MAX_LOOKBACK)
        while end < limit and context.type(end) not in ("WHERE", "|", "BAR", "]", ")", "}"):
            end = context.partner.get(end, end) + 1
        list_type = expression_type(context, self.catalog, self.query.variables, index + 1, end - 1)
        self.frames[-1].shadowed.setdefault(name, self.query.variables.get(name))
        self.query.variables[name] = VisibleVariable(name, list_type.member or ANY)
        total = context.opener[index] + 1
        if context.type(total + 1) == "=" and context.is_name(total):  # reduce(total = 0, x IN list | …)
            total_name = unquoted_name(context.tokens[total])
            self.frames[-1].shadowed.setdefault(total_name, self.query.variables.get(total_name))
            self.query.variables[total_name] = VisibleVariable(total_name, ANY)

    def _add_yielded(self, index: int) -> None:
        """Add the variables of `YIELD *`, `YIELD column` or `YIELD column AS name`."""
        context = self.context
        columns = procedure.columns if (procedure := context.procedure_before(index)) else {}
        name_index = index + 2 if context.type(index + 1) == "AS" else index
        if context.type(index) == "*":
            self.query.variables |= {name: VisibleVariable(name, type_) for name, type_ in columns.items()}
        elif context.is_name(name_index):
            self._add_variable(name_index, columns.get(unquoted_name(context.tokens[index]), ANY))

    def _add_alias(self, index: int) -> None:
        """Add the variable of `UNWIND list AS x` or `SCORE AS s`."""
        context, query = self.context, self.query
        type_ = FLOAT if context.type(index - 2) == "SCORE" else ANY
        if query.clause == "UNWIND":
            candidates = range(index, max(-1, index - MAX_LOOKBACK), -1)
            unwind_index = next((candidate for candidate in candidates if context.type(candidate) == "UNWIND"), index)
            type_ = expression_type(context, self.catalog, query.variables, unwind_index + 1, index - 2).member or ANY
        self._add_variable(index, type_)

    def _named_kinds(self, index: int, catalog_kinds: Mapping[str, object]) -> frozenset[str] | None:
        """Return the kinds of the label expression `:A|B` at `index`, or None if it is missing or more complex."""
        context = self.context
        if context.type(index) != ":":
            return None
        names = []
        while context.type(index) in (":", "|") and context.is_word(index + 1):
            names.append(unquoted_name(context.tokens[index + 1]))
            index += 2
        is_plain = context.type(index) not in (":", "&", "!", "|", "%") and all(name in catalog_kinds for name in names)
        return frozenset(names) if names and is_plain else None


def expression_type(
    context: TokenContext, catalog: Catalog, variables: Mapping[str, VisibleVariable], start: int, end: int
) -> Type:
    """Return the type of the expression from token `start` to `end`: a variable, a property or a call. Anything more
    complex has the type `any`."""
    operand_start, type_ = _operand_ending_at(context, catalog, variables, end)
    return type_ if operand_start == start else ANY


def type_before_dot(
    context: TokenContext, catalog: Catalog, variables: Mapping[str, VisibleVariable], dot: int
) -> Type:
    """Return the type of the operand before a dot."""
    return _operand_ending_at(context, catalog, variables, dot - 1)[1]


def _operand_ending_at(
    context: TokenContext, catalog: Catalog, variables: Mapping[str, VisibleVariable], end: int, depth: int = 0
) -> tuple[int, Type]:
    """Return the start and the type of the operand that ends with the token at `end`."""
    kind = context.type(end)
    if depth > _MAX_OPERAND_DEPTH:
        return end, ANY
    if kind == "COUNT_ALL":
        return end, Type("integer", nullable=False)
    if kind == "PARAMETER" and "::" in context.tokens[end].text:
        return end, parameter_type(context.tokens[end].text)
    if kind in ("STRING", "INT", "FLOAT"):
        return end, Type({"STRING": "string", "INT": "integer", "FLOAT": "float"}[kind], nullable=False)
    if context.is_word(end):
        name = unquoted_name(context.tokens[end])
        if context.type(end - 1) == ".":
            start, type_ = _operand_ending_at(context, catalog, variables, end - 2, depth + 1)
            return start, _property_type(catalog, type_, name)
        return end, variables[name].type if name in variables else ANY
    if kind == ")" and end in context.partner:
        start = context.partner[end]
        if context.is_name(start - 1) and context.type(start - 2) != ".":
            return start - 1, _call_type(context, catalog, variables, start, end, depth)
        inner_start, type_ = _operand_ending_at(context, catalog, variables, end - 1, depth + 1)
        return start, type_ if inner_start == start + 1 else ANY
    if kind == "]" and end in context.partner:
        start, type_ = _operand_ending_at(context, catalog, variables, context.partner[end] - 1, depth + 1)
        indexes = range(context.partner[end] + 1, end)
        is_slice = any(context.type(index) == ".." for index in indexes)
        return start, type_ if is_slice else type_.member or ANY
    return end, ANY


def _call_type(
    context: TokenContext,
    catalog: Catalog,
    variables: Mapping[str, VisibleVariable],
    bracket: int,
    end: int,
    depth: int,
) -> Type:
    name = unquoted_name(context.tokens[bracket - 1]).lower()
    if name in SCORES:
        return SCORE if name == "score" else SCORE_PARTS[SCORES[name]]
    first = _first_argument_end(context, bracket, end)
    argument_start, operand_type = _operand_ending_at(context, catalog, variables, first, depth + 1)
    argument_type = operand_type if argument_start == bracket + 1 else ANY
    if aggregate := find_aggregate(name):
        return aggregate.infer_type(argument_type)
    if (function := find_function(name)) is None:
        return ANY
    return function.infer_type([argument_type, *[ANY] * max(0, len(function.parameter_types) - 1)])


def _first_argument_end(context: TokenContext, bracket: int, end: int) -> int:
    """Return the index of the last token of the first argument."""
    index = bracket + 1
    while index < end and not (context.type(index) == "," and context.opener[index] == bracket):
        index += 1
    return index - 1


def parameter_type(parameter: str) -> Type:
    """Return the type that `$name::type` declares."""
    type_name = parameter.partition("::")[2].strip().removesuffix("?").replace(" ", "")
    long_names = {"str": "string", "int": "integer", "bool": "boolean"}
    scalar = type_name.removesuffix("[]")
    return parse_type(long_names.get(scalar, scalar) + type_name[len(scalar) :])


def _property_type(catalog: Catalog, owner: Type, name: str) -> Type:
    if owner == SCORE:
        return SCORE_PARTS.get(name, ANY)
    if name == "stream" and can_have_stream(BindingContext(catalog, ""), owner):
        return Type("node", kinds=frozenset({"Stream"}))
    if owner.name == "node" and name in STATE and not any(name in kind.properties for kind in catalog.kinds.values()):
        return parse_type(STATE[name])
    return property_type(BindingContext(catalog, ""), owner, name, NO_LOCATION) or ANY
