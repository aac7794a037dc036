"""Random graphs of plain nodes, and random queries on them."""

from datetime import UTC, date, datetime

from engine.model.commands import AcceptGrant, CreateGrant, EraseItem, Remember
from engine.model.principal import Principal
from tests.harness.worlds.consolidation import ADA, ADMIN, BO
from tests.harness.worlds.queries import Question

SHARER = Principal("usr_cy")
"""Her only memory is shared with Bo by a grant."""
VALUES = {
    "i": (None, 0, 1, 2, -3, 7, 7),
    "big": (None, 1, 2**52 + 1, 2**53 - 1, 2**53, -(2**53)),
    "huge": (None, 5, 2**53, 2**53 + 1, 2**53 + 2, 2**62 + 1, 2**63 - 1, -(2**63)),
    "f": (None, 0.0, -0.0, 0.5, 2.0, -2.5, 2.0**53),
    "s": (None, "", "a", "b", "é", "2"),
    "t": (None, "b", "c", "a"),
    "yes": (None, True, False),
    "at": (0, 1_700_000_000_123, -86_400_001),
    "mixed": (None, 1, 1.0, 2**53 + 1, "a", True, ["a"], date(2026, 3, 14), datetime(2026, 3, 14, tzinfo=UTC)),
    "weight": (None, 1, 0.25),
}
NUMBERS = ("i", "i", "i", "big", "huge", "f", "id", "weight")
LABELS = ("A", "A", "B", "A:B", "A:" + ":".join(f"L{number}{'o' * 50}ng" for number in range(9)))
PATTERNS = (
    "(a:A)-[r:R]->(b)",
    "(a:A|Memory)-[r]-(b:!Grant)",
    "(a:B)<-[r:R|S]-(b:A)",
    "(a:A)-[:R]-(:A)-[r:R]-(b)",
    "(a:A)-[:S]->()-[r:R]->(b:!B)",
    "(a:A)-[r:R]->(b), (a)-[:R|S]-(b)",
    "(a:A)-[r:R]->(b)-[:R]->()-[:R]-(a)",
    "(a:A)-[:S*0..2]-()-[r:R]->(b)",
    "(a:A) OPTIONAL MATCH (a)-[r:R]->(b:B)",
    "(:A)-[r:R]->() MATCH (a)-[r]-(b)",
)


def create_properties(rng):
    return {name: rng.choice(values) for name, values in VALUES.items()}


def grow_graph(harbour, rng, first_id, count):
    """Add nodes of several owners with their relations, then change, delete and erase some."""
    for number in range(first_id, first_id + count):
        access = rng.choice([*["domain: 'organization'"] * 5, f"owner: '{ADA.id}'", f"owner: '{BO.id}'"])
        text = f"CREATE (n:{rng.choice(LABELS)} {{id: $id, {access}}}) SET n += $values"
        harbour.run(text, ADMIN, id=number, values=create_properties(rng))

    ids = range(first_id + count)
    for kind in "RRS":
        rows = [[rng.choice(ids), rng.choice(ids), create_properties(rng)] for _ in range(count)]
        match = "UNWIND $rows AS row MATCH (a:A|B {id: row[0]}), (b:A|B {id: row[1]})"
        harbour.run(f"{match} CREATE (a)-[r:{kind}]->(b) SET r = row[2]", ADMIN, rows=rows)

    changes = (
        "SET n.i = 9, n:B",
        "SET n:B REMOVE n:A",
        "MATCH (n)-[r]->() SET r.i = 4",
        "MATCH (n)-[r:S]->() DELETE r",
    )
    for change in (*changes, "DETACH DELETE n"):
        harbour.run(f"MATCH (n:A {{id: $id}}) {change}", ADMIN, id=rng.choice(ids))
    for (id_,) in harbour.rows("MATCH (n:A {id: $id}) RETURN id(n)", ADMIN, id=rng.choice(ids)):
        harbour.write(EraseItem(id=id_), ADMIN)


def share_memory(harbour):
    id_ = harbour.write(Remember(text="The ferry leaves at noon."), SHARER)
    harbour.run("MATCH (m:Memory), (n:B) CREATE (m)-[:R {i: 1}]->(n)", SHARER)
    harbour.write(AcceptGrant(id=harbour.write(CreateGrant(recipient=BO.id, item_ids=(id_,)), SHARER)), BO)


class OwnGraphQuestions:
    def __init__(self, rng):
        self._rng = rng

    def generate(self):
        return Question(
            self._choose(self._match, self._match, self._match, self._collect, self._paths, self._look_up), {}, False
        )

    def _choose(self, *options):
        option = self._rng.choice(options)
        return option() if callable(option) else option

    def _property(self, *names):
        return f"{self._choose('a', 'b', 'r')}.{self._choose(*names or VALUES)}"

    def _number(self):
        if self._rng.random() < 0.6:
            return self._property(*NUMBERS)
        return self._choose(
            "3",
            "9007199254740993",
            "0.5",
            lambda: f"({self._number()} {self._choose(*'+-*')} {self._number()})",
            lambda: f"({self._number()} {self._choose(*'/%')} {self._choose('3', '-2', self._number)})",
            lambda: f"{self._choose('toInteger', 'toFloat', 'abs')}({self._number()})",
            lambda: f"coalesce({self._number()}, {self._number()})",
            lambda: f"CASE WHEN {self._condition()} THEN {self._number()} {self._choose('', 'ELSE 1')} END",
            "COUNT { (b)-[:R]-(:A) }",
            "datetime({epochMillis: a.at}).month",
        )

    def _condition(self):
        operator = self._choose("=", "<>", "<", ">=")
        return self._choose(
            lambda: f"{self._number()} {operator} {self._number()}",
            lambda: f"{self._number()} {operator} {self._number()}",
            lambda: f"{self._property('s', 't')} {operator} {self._choose(self._property('s', 't'), repr('b'))}",
            lambda: f"{self._property()} {operator} {self._property()}",
            lambda: f"{self._property()} IS {self._choose('', 'NOT')} NULL",
            lambda: f"NOT ({self._condition()})",
            lambda: f"({self._condition()} {self._choose('AND', 'OR')} {self._condition()})",
            lambda: self._choose("a = b", "b IN [a, null]", "b:B", "b:A&!B", "a.yes", "EXISTS { (b)-[:S]->(a) }"),
        )

    def _value(self):
        return self._choose(self._number, self._condition, self._property, "b", "datetime({epochSeconds: a.at / 1000})")

    def _match(self):
        key = self._property("i", "huge", "s", "yes", "id")
        ending = self._choose(
            lambda: f"RETURN {self._value()} AS x, {self._value()} AS y",
            lambda: f"RETURN a, r, {self._number()} AS x",
            lambda: f"WITH * WHERE {self._condition()} RETURN a, r, b",
            lambda: f"RETURN DISTINCT {self._value()} AS x, {key} AS y",
            lambda: f"RETURN {self._value()} AS x, count(DISTINCT {self._value()}) AS n",
            lambda: f"RETURN {key} AS x, {self._choose('min', 'max')}({self._property()}) AS y",
            lambda: f"RETURN {key} AS x, {self._choose('sum', 'avg')}({self._property('i', 'big', 'f')}) AS y",
            lambda: f"RETURN {key} AS x, collect({self._value()}) AS bag",
            lambda: f"RETURN {self._choose('', 'a.i AS x,', 'a,')} count({self._choose(*'*br')}) AS n",
            lambda: f"RETURN {self._property()} AS x, a.s AS y ORDER BY x {self._choose('', 'DESC')}, id(a) LIMIT 4",
        )
        return f"MATCH {self._choose(*PATTERNS)} {ending}"

    def _collect(self):
        ending = self._choose(
            "UNWIND nodes AS c MATCH (c)-[:S]-(d) RETURN DISTINCT a, c, d.i",
            "OPTIONAL MATCH (a)-[:S]-(c) RETURN a, c IN nodes, size(nodes), c.i IN numbers",
            "RETURN a, size([c IN nodes WHERE (c)-[:S]->()]), nodes AS bag",
            "MATCH (c:A) WHERE c.id IN numbers RETURN a, c",
            "OPTIONAL CALL (nodes) { UNWIND nodes AS c WITH c WHERE c.i > 1 RETURN c.i AS i, collect(c) AS others } "
            "UNWIND others AS d RETURN d, count(*)",
        )
        return f"MATCH {self._choose(*PATTERNS)} WITH a, collect(b) AS nodes, collect(b.i) AS numbers {ending}"

    def _paths(self):
        hops = f"{self._choose(':R', ':R|S', '')}*{self._choose(*'01')}..3 {self._choose('', '', '{yes: true}')}"
        chain = self._choose("-[{}]->", "<-[{}]-", "-[{}]-").format(hops)
        start = f"(a:A {{id: {self._rng.randrange(12)}}})"
        return self._choose(
            f"MATCH {start}, (b:A) MATCH p = allShortestPaths((a){chain}(b)) RETURN p",
            f"MATCH p = shortestPath({start}{chain}(b:A {{yes: true}})) RETURN a, b, length(p)",
            f"MATCH (a:B){chain}(b) RETURN a, count(DISTINCT b)",
            f"MATCH p = {start}{chain}(b) RETURN length(p), count(*), count(DISTINCT p)",
        )

    def _look_up(self):
        condition = self._choose(
            "a.id IN [1, 2.0, '3', null, 5, 5]",
            "a.id = 1 OR a.id = 4 OR (a.id IN [6, 7] AND a.i > 0)",
            "a.id = c.i OR a.huge = c.huge",
            "(a.id = c.id AND b.i = 7) OR (b.id = c.id AND a.i = c.i)",
        )
        return f"MATCH (c:B) WITH c MATCH (a:A)-[r:R]-(b:A) WHERE {condition} RETURN a, r, c"
