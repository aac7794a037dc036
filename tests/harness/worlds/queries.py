"""Random queries on the tenants of `worlds`. They are generated from typed templates, so that most of them are valid.

An expression of a type is one of the templates of that type. In a template `@int` stands for any expression of type
int, and so on; `@+int` may use the variable `v`, which the template itself binds.
"""

import random
import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date, datetime
from typing import Any

from tests.harness.worlds.tenants import KINDS, LABELS, RELATIONS

Scope = dict[str, str]
"""The visible variables, each with its type."""

_PLACEHOLDER = re.compile(r"@(\+?)(\w+)")

TEMPLATES: dict[str, list[str]] = {
    kind: [template.strip() for template in " ".join(templates.split()).split(";")]
    for kind, templates in {
        "int": """
            @int % 7 + @int % 5 ; @int % 3 - 1 ; @int % 9 * 2 ; -(@int % 4) ; size(@str) ; size(@ints) ; size(@any_list)
            ; toInteger(@float) ; abs(@int % 9) ; CASE WHEN @bool THEN @int ELSE @int END ; coalesce(@int, @int) ; CASE
            @int WHEN 1, 2 THEN 0 WHEN @int THEN @int END ; COUNT { @pattern } ; COUNT { @matched } ; @date.year ;
            @datetime.month ; reduce(t = 0, v IN @ints | t + v % 3) ; toInteger(@str) ; head(@ints) ; @ints[@int % 3] ;
            last(@ints) ; length(@path) ; size(COLLECT { @collected }) ; sign(@float) ; CASE WHEN @bool THEN @int END ;
            size([@bare | 1]) ; toIntegerOrNull(@map.a) % 5
        """,
        "float": """
            @float + @float ; @float * 0.5 ; @int / 2.0 ; sqrt(abs(@float)) ; toFloat(@int) ; round(@float) ;
            @rel.weight ; 0.0 / 0.0 ; 1.0 / 0.0 ; floor(@float) ; @float ^ 2 ; coalesce(@float, 0.5) ; @float % 2 ;
            toFloat(@str) ; CASE WHEN @bool THEN @float ELSE @float END
        """,
        "str": """
            @str + @str ; toUpper(@str) ; toLower(@str) ; trim(@str) ; left(@str, 2) ; substring(@str, 1) ;
            reverse(@str) ; replace(@str, 'a', @str) ; toString(@int) ; toString(@bool) ; toString(@date) ; split(@str,
            ' ')[0] ; @node.kind ; kind(@node) ; type(@rel) ; @node.id ; @strs[0] ; coalesce(@str, 'none') ;
            toString(@float) ; CASE WHEN @bool THEN @str ELSE @str END ; @node.domain ; head(labels(@node)) ; @str ||
            @str ; @map['b']
        """,
        "bool": """
            @int < @int ; @int >= @int ; @int = @int ; @int <> @float ; @float <= @float ; @str = @str ; @str < @str ;
            @str STARTS WITH @str ; @str ENDS WITH @str ; @str CONTAINS @str ; @any = @any ; @any IS NULL ; @any IS NOT
            NULL ; NOT @bool ; @bool AND @bool ; @bool OR @bool ; @bool XOR @bool ; @bool = @bool ; @int IN @ints ; @str
            IN @strs ; @any IN @any_list ; @node = @node ; @node <> @node ; @node:Thing ; @node:Red|Other ; @node:!Blue
            ; EXISTS { @pattern } ; EXISTS { @matched } ; @predicate ; NOT @predicate ; any(v IN @ints WHERE @+bool) ;
            all(v IN @ints WHERE @+bool) ; none(v IN @ints WHERE @+bool) ; single(v IN @ints WHERE @+bool) ; @date <
            @date ; @datetime >= @datetime ; @any < @any ; 0 < @int <= 5 ; @any_list = @any_list ; @map = @map ; @str =~
            't.*' ; @node.id IN @strs ; @node.id = @str ; isEmpty(@str) ; @strs = @strs ; @rel = @rel ; startNode(@rel)
            = @node ; @int IN COLLECT { @collected } ; @node.n = @int ; @node.s = @str ; @node.b ; @node.x > @float ;
            @node.n > @int ; @node.t < @datetime ; @node.s IS NULL ; any(v IN @nodes WHERE v.n > 0) ; toBoolean(@str) ;
            @node.v = @any ; @node.d = @date
        """,
        "ints": """
            [v IN @ints WHERE @+bool] ; [v IN @ints | @+int] ; [v IN @ints WHERE @+bool | @+int] ; @ints + @ints ;
            range(0, @int % 4) ; [@int, @int] ; @ints[0..@int] ; tail(@ints) ; reverse(@ints) ; @ints + @int
        """,
        "strs": """
            [@str, @str] ; labels(@node) ; split(@str, 'e') ; [v IN @ints | toString(v)] ; @strs[1..] ; @strs + @str
        """,
        "any_list": """
            [@any, @any] ; @ints ; @strs ; [@any, @any_list] ; nodes(@path) ; relationships(@path) ; [null, @int]
        """,
        "nodes": """
            nodes(@path) ; [@node] ; [@node, @node]
        """,
        "map": """
            {a: @int, b: @str} ; {a: @any} ; @subject {.n, .s} ; @subject {.*, extra: @int} ; {a: @map} ;
            properties(@node)
        """,
        "date": """
            date('2026-03-14') ; @date + duration('P1D') ; date(@datetime) ; date({year: 2026, month: 1 + abs(@int %
            12)})
        """,
        "datetime": """
            datetime('2026-03-14T09:26:53Z') ; @datetime + duration({hours: @int % 9}) ; @node.valid_from
        """,
        "any": """
            @int ; @float ; @str ; @bool ; @date ; @any_list ; @map ; @node ; @rel ; @any_list[0] ; @map[@str] ; CASE
            WHEN @bool THEN @int ELSE @str END ; coalesce(@any, @any) ; @node[@str] ; @datetime ; @node.v ; @map.a
        """,
        "aggregate": """
            count(*) ; count(@any) ; count(DISTINCT @any) ; min(@any) ; max(@int) ; sum(@int % 9) ; avg(@float) ;
            sum(@float % 2) ; size(collect(@any)) ; size(collect(DISTINCT @any)) ; count(*) + 1 ; percentileDisc(@int %
            5, 0.5) ; percentileCont(@float, 0.9) ; stDevP(@int % 9) ; count(DISTINCT @node) ; min(@str)
        """,
    }.items()
}
LITERALS: dict[str, tuple[str, ...]] = {
    "int": ("0", "1", "-1", "2", "3", "7", "2147483648", "9007199254740993", "9223372036854775807", "null", "0x1F"),
    "float": ("0.0", "-0.0", "0.5", "1.0", "-2.5", "1e300", "null"),
    "str": ("''", "'tea'", "'Tea'", "'ä'", "'it\\'s'", '"日本"', "'a b'", "'1'", "'🫖'", "'s'", "'n'", "'\\n'", "null"),
    "bool": ("true", "false", "null"),
    "ints": ("[]", "[1]", "[1, 2, 3]", "[3, null, 1]", "null"),
    "strs": ("[]", "['tea']", "['a', null, '']", "null"),
    "any_list": ("[]", "[1, 'a', null]", "[[1], {a: 1}]", "null"),
    "map": ("{}", "{a: 1}", "{a: null, b: 'x'}", "null"),
    "date": ("date'2026-03-14'", "date('1969-12-31')", "null"),
    "datetime": ("datetime'2026-03-14T09:26:53Z'", "null"),
    "any": ("null", "1", "1.0", "'tea'", "[1]", "{a: 1}", "true"),
    "node": ("null",), "rel": ("null",), "path": ("null",), "nodes": ("[]",),
}  # fmt: skip
NODE_PROPERTIES = {
    "int": ("n", "version"), "float": ("x", "importance"), "str": ("s", "id", "kind", "domain", "text"),
    "bool": ("b",),
    "date": ("d",), "datetime": ("t", "valid_to", "recorded_at"), "ints": ("ns",), "strs": ("ss",), "map": ("m",
    ), "any": ("v", "s", "n"),
}  # fmt: skip
RELATION_PROPERTIES = {"int": ("n",), "float": ("weight",), "str": ("s", "kind", "id"), "date": ("d",)}
PARAMETER_VALUES: dict[str, tuple[Any, ...]] = {
    "int": (0, 1, -1, 2**63 - 1, None), "float": (0.5, 1.0, None), "str": ("tea", "", "日本", None),
    "bool": (True, None),
    "ints": ([], [1, 2], None), "date": (date(2026, 3, 14), None), "any": (1, "tea", None, [1], {"a": 1}),
}  # fmt: skip


@dataclass
class Question:
    """The text and parameters of a query.

    `is_ordered`: ORDER BY names all columns, so the order of the rows is defined. Columns named `bag…` contain lists
    whose order is undefined.
    """

    text: str
    parameters: Mapping[str, Any]
    is_ordered: bool


@dataclass
class QuestionGenerator:
    """Generates one question. `depth` is the maximum depth of its expressions."""

    rng: random.Random
    recording_times: Sequence[datetime] = ()
    """Times at which something was recorded. If there are any, a MATCH may read as of one of them."""
    depth: int = 2
    parameters: dict[str, Any] = field(default_factory=dict)
    _name_count: int = 0

    def generate(self) -> Question:
        if self.rng.random() < 0.1:
            return self._union()
        text, is_ordered = self._single_query()
        return Question(text, self.parameters, is_ordered)

    def _union(self) -> Question:
        kinds = [self.rng.choice(("int", "str", "any", "node")) for _ in range(self.rng.randrange(1, 3))]
        parts = []
        for _ in range(self.rng.randrange(2, 4)):
            clauses, scope = self._clauses({})
            columns = [f"{self.expression(kind, scope)} AS c{index}" for index, kind in enumerate(kinds)]
            parts.append(" ".join((*clauses, f"RETURN {', '.join(columns)}")))
        return Question(self.rng.choice((" UNION ", " UNION ALL ")).join(parts), self.parameters, False)

    def _single_query(self) -> tuple[str, bool]:
        clauses, scope = self._clauses({})
        text, is_ordered = self._return(scope)
        return " ".join((*clauses, text)), is_ordered

    # Clauses

    def _clauses(self, scope: Scope, max_clauses: int = 3) -> tuple[list[str], Scope]:
        clauses: list[str] = []
        for _ in range(self.rng.randrange(1, max_clauses + 1)):
            text, scope = self._clause(scope)
            clauses.append(text)
        return clauses, scope

    def _clause(self, scope: Scope) -> tuple[str, Scope]:
        roll = self.rng.random()
        if roll < 0.6 or not scope:
            optional = "OPTIONAL " if self.rng.random() < 0.25 else ""
            text, scope = (self._path_search if self.rng.random() < 0.12 else self._match)(scope)
            return optional + text, scope
        if roll < 0.75:
            kind, list_type = self.rng.choice(
                (("int", "ints"), ("str", "strs"), ("any", "any_list"), ("node", "nodes"))
            )
            name = self._new_name(scope)
            return f"UNWIND {self.expression(list_type, scope)} AS {name}", {**scope, name: kind}
        if roll < 0.89:
            return self._with(scope)
        if roll < 0.92:
            return self._require(scope), scope
        return self._call(scope)

    def _require(self, scope: Scope) -> str:
        """Return a REQUIRE, mostly with a condition that few rows fail."""
        condition = self.expression("bool", scope)
        form = self.rng.choice(("{}", "coalesce({}, true)", "({}) IS NOT NULL"))
        return f"REQUIRE {form.format(condition)} ELSE 'no'"

    def _match(self, scope: Scope) -> tuple[str, Scope]:
        paths, new_scope = [], dict(scope)
        for _ in range(self.rng.choice((1, 1, 1, 2))):
            text, new_scope = self._pattern(new_scope, scope)
            paths.append(text)
        return f"MATCH {', '.join(paths)}{self._read_time()}{self._where(new_scope)}", new_scope

    def _read_time(self) -> str:
        if not self.recording_times or self.rng.random() < 0.9:
            return ""
        name = f"t{len(self.parameters)}"
        self.parameters[name] = self.rng.choice(self.recording_times)
        return f" {self.rng.choice(('AS OF', 'AS OF', 'VALID AT'))} ${name}"

    def _path_search(self, scope: Scope) -> tuple[str, Scope]:
        """Return a MATCH of all shortest paths or of a repeated group, and the scope after it. There the variables of
        the group are lists."""
        new_scope, (first, last) = dict(scope), [self._new_name(scope) for _ in range(2)]
        labels = [self.rng.choice(("", ":Thing", ":Red", ":!Other")) for _ in range(2)]
        arrow = self.rng.choice(("->", "->", "-"))
        if self.rng.random() < 0.5:
            path = self._new_name(scope)
            text = f"MATCH {path} = ALL SHORTEST ({first}{labels[0]})-[:LINKS|ABOUT]{arrow}{{1,3}}({last}{labels[1]})"
            return text, {**new_scope, path: "path", first: "node", last: "node"}
        left, right, relation = (self._new_name(scope) for _ in range(3))
        quantifier = self.rng.choice(("{1,2}", "{2}", "{0,2}", "{1}"))
        kinds = self.rng.choice(("", ":LINKS", ":LINKS|DERIVED_FROM"))
        where = self._where({left: "node", right: "node", relation: "rel"}, 0.3)
        group = f"(({left})-[{relation}{kinds}]{arrow}({right}){where}){quantifier}"
        new_scope |= {first: "node", last: "node", left: "nodes", right: "nodes", relation: "rels"}
        return f"MATCH ({first}{labels[0]}){group}({last}{labels[1]})", new_scope

    def _where(self, scope: Scope, probability: float = 0.35) -> str:
        return f" WHERE {self.expression('bool', scope)}" if self.rng.random() < probability else ""

    def _with(self, scope: Scope) -> tuple[str, Scope]:
        items, new_scope = [], {}
        is_grouped = self.rng.random() < 0.3
        for name in self.rng.sample(sorted(scope), self.rng.randrange(0, min(3, len(scope)) + 1)):
            items.append(name)
            new_scope[name] = scope[name]
        for _ in range(1 if not items or is_grouped else self.rng.randrange(2)):
            kind = self.rng.choice(("int", "str", "any", "bool", "ints", "node"))
            name = self._new_name({**scope, **new_scope})
            value = self.expression("aggregate", scope) if is_grouped else self.expression(kind, scope)
            items.append(f"{value} AS {name}")
            new_scope[name] = "any" if is_grouped else kind
        distinct = "DISTINCT " if self.rng.random() < 0.2 else ""
        paging = self._paging(list(new_scope)) if self.rng.random() < 0.3 else ""
        return f"WITH {distinct}{', '.join(items)}{paging}{self._where(new_scope, 0.3)}", new_scope

    def _paging(self, columns: list[str]) -> str:
        """Return an ORDER BY with all columns, so that only equal rows can change places, and sometimes SKIP and
        LIMIT."""
        order = [f"{name}{self.rng.choice(('', '', ' DESC'))}" for name in self.rng.sample(columns, len(columns))]
        skip = f" SKIP {self.rng.randrange(3)}" if self.rng.random() < 0.3 else ""
        limit = f" LIMIT {self.rng.randrange(5)}" if self.rng.random() < 0.6 else ""
        return f" ORDER BY {', '.join(order)}{skip}{limit}"

    def _call(self, scope: Scope) -> tuple[str, Scope]:
        """Return a subquery that runs for each row, and the scope after it."""
        imports = self.rng.sample(sorted(scope), self.rng.randrange(0, min(2, len(scope)) + 1))
        outer_scope = {name: scope[name] for name in imports}
        match, inner_scope = self._match(outer_scope)
        if inner_scope and self.rng.random() < 0.4:  # The imported variables outlast a WITH.
            projection, inner_scope = self._with(inner_scope)
            match, inner_scope = f"{match} {projection}", {**outer_scope, **inner_scope}
        if self.rng.random() < 0.1:
            match = f"{match} {self._require(inner_scope)}"
        kind, name = self.rng.choice(("int", "str", "node", "any")), self._new_name({**scope, **inner_scope})
        value = self.expression("aggregate" if (is_aggregate := self.rng.random() < 0.3) else kind, inner_scope)
        return f"CALL ({', '.join(imports)}) {{ {match} RETURN {value} AS {name} }}", {
            **scope,
            name: "any" if is_aggregate else kind,
        }

    def _return(self, scope: Scope) -> tuple[str, bool]:
        items, columns = [], []
        is_grouped = self.rng.random() < 0.3
        for index in range(self.rng.randrange(1, 4)):
            kind = self.rng.choice(("int", "float", "str", "bool", "any", "node", "map", "ints", "date", "path", "rel"))
            items.append(f"{self.expression(kind, scope)} AS c{index}")
            columns.append(f"c{index}")
        if is_grouped:
            items[-1] = f"{self.expression('aggregate', scope)} AS {columns[-1]}"
        distinct = "DISTINCT " if self.rng.random() < 0.15 else ""
        is_ordered = self.rng.random() < 0.3
        if not is_ordered and not distinct and self.rng.random() < 0.15:
            items.append(
                f"COLLECT {{ {self._collected_query(scope)} }} AS bag"
                if not is_grouped
                else f"collect({self.expression('any', scope)}) AS bag"
            )
        return f"RETURN {distinct}{', '.join(items)}{self._paging(columns) if is_ordered else ''}", is_ordered

    # Patterns

    def _pattern(
        self, scope: Scope, outer_scope: Scope, max_relations: int = 2, *, with_names: bool = True
    ) -> tuple[str, Scope]:
        """Return a path and the scope after it. The variables of `outer_scope` were bound before the clause."""
        new_scope = dict(scope)
        text = self._node(new_scope)
        for _ in range(self.rng.randrange(max_relations + 1)):
            text += self._relation(new_scope, with_names) + self._node(new_scope)
        mode = self.rng.choice(("ACYCLIC ", "TRAIL ")) if with_names and self.rng.random() < 0.08 else ""
        if with_names and self.rng.random() < 0.2:
            name = self._new_name(new_scope)
            new_scope[name] = "path"
            return f"{name} = {mode}{text}", new_scope
        text = mode + text
        return text, new_scope

    def _node(self, scope: Scope) -> str:
        bound_nodes = [name for name, kind in scope.items() if kind == "node"]
        if bound_nodes and self.rng.random() < 0.35:
            return f"({self.rng.choice(bound_nodes)})"
        previous_scope, name = dict(scope), ""
        if self.rng.random() < 0.8:
            name = self._new_name(scope)
            scope[name] = "node"
        labels = self.rng.choice(
            ("", "", "", *(f":{each}" for each in (*KINDS, "Thing", *LABELS)), ":Thing|Memory", ":!Other", ":Thing&Red")
        )
        properties = ""
        if self.rng.random() < 0.15:
            kind, key = self.rng.choice((("int", "n"), ("str", "s"), ("bool", "b")))
            properties = f" {{{key}: {self._leaf(kind, previous_scope)}}}"
        return f"({name}{labels}{properties})"

    def _relation(self, scope: Scope, with_names: bool) -> str:
        kinds = self.rng.choice(("", "", "", "", *(f":{each}" for each in RELATIONS), ":LINKS|DERIVED_FROM"))
        length = self.rng.choice(("*1..2", "*0..1", "*2", "*..2", "*0..2")) if self.rng.random() < 0.15 else ""
        name = ""
        if with_names and self.rng.random() < 0.4:
            name = self._new_name(scope)
            scope[name] = "rels" if length else "rel"
        quantifier = ""
        if length and self.rng.random() < 0.5:
            length, quantifier = "", self.rng.choice(("{1,2}", "{2}", "{0,1}", "{,2}"))
        details = f"[{name}{kinds}{length}]" if name or kinds or length else ""
        return self.rng.choice((f"-{details}->", f"-{details}->", f"<-{details}-", f"-{details}-")) + quantifier

    def _new_name(self, scope: Scope) -> str:
        self._name_count += 1
        return (
            self.rng.choice(("a", "b", "c", "m", "score", "order")) + str(self._name_count)
            if self.rng.random() < 0.95
            else f"`v {self._name_count}`"
        )

    # Expressions

    def expression(self, kind: str, scope: Scope, depth: int | None = None) -> str:
        depth = self.depth if depth is None else depth
        if kind not in TEMPLATES or (kind in LITERALS and (depth <= 0 or self.rng.random() < 0.25)):
            return self._leaf(kind, scope)
        template = self.rng.choice(TEMPLATES[kind])
        text = _PLACEHOLDER.sub(
            lambda placeholder: self._fill_placeholder(
                placeholder[2], {**scope, "v": "int"} if placeholder[1] else scope, depth - 1
            ),
            template,
        )
        return f"({text})"

    def _fill_placeholder(self, kind: str, scope: Scope, depth: int) -> str:
        generators: dict[str, Callable[[Scope], str]] = {
            "pattern": lambda scope: self._pattern(scope, scope)[0] + self._where(scope, 0.2),
            "matched": lambda scope: self._match(scope)[0], "collected": self._collected_query,
            "subject": self._subject, "predicate": self._predicate, "bare": self._predicate,
        }  # fmt: skip
        if kind in generators:
            previous_depth, self.depth = self.depth, min(self.depth, 1)
            try:
                return generators[kind](scope)
            finally:
                self.depth = previous_depth
        return self.expression(kind, scope, depth)

    def _collected_query(self, scope: Scope) -> str:
        match, inner_scope = self._match(scope)
        return f"{match} RETURN {self.expression(self.rng.choice(('int', 'any')), inner_scope, 1)} AS of"

    def _subject(self, scope: Scope) -> str:
        """Return the name of a node or a map. If there is none, return that of any variable, or an unknown name."""
        return self.rng.choice(
            [name for name, type_name in scope.items() if type_name in ("node", "map")] or list(scope) or ["nobody"]
        )

    def _predicate(self, scope: Scope) -> str:
        """Return a pattern whose nodes are bound or have no name."""
        bound_nodes = [name for name, kind in scope.items() if kind == "node"]
        ends = [
            f"({self.rng.choice(bound_nodes)})" if bound_nodes and self.rng.random() < 0.7 else "()" for _ in range(2)
        ]
        return f"{ends[0]}{self._relation({}, False)}{ends[1]}"

    def _leaf(self, kind: str, scope: Scope) -> str:
        variables = [name for name, type_name in scope.items() if type_name == kind]
        if kind == "any":
            variables = list(scope)
        if kind == "any_list":
            variables += [name for name, type_name in scope.items() if type_name in ("rels", "nodes", "ints", "strs")]
        nodes = [
            f"{name}.{key}"
            for name, type_name in scope.items()
            if type_name == "node"
            for key in NODE_PROPERTIES.get(kind, ())
        ]
        relations = [
            f"{name}.{key}"
            for name, type_name in scope.items()
            if type_name == "rel"
            for key in RELATION_PROPERTIES.get(kind, ())
        ]
        candidates = variables * 2 + nodes + relations
        if candidates and self.rng.random() < 0.75:
            return self.rng.choice(candidates)
        if kind in PARAMETER_VALUES and self.rng.random() < 0.15:
            name = f"p{len(self.parameters)}"
            self.parameters[name] = self.rng.choice(PARAMETER_VALUES[kind])
            return f"${name}"
        return self.rng.choice(LITERALS[kind])
