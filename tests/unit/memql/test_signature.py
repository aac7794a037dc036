"""The description of a query: its parameters, columns and number of rows, computed from its text and a catalog
alone."""

import pytest

from memql.catalog.catalog import Catalog
from memql.catalog.kinds import Property
from memql.errors import Refusal
from memql.explain.nullability import NULLABLE_FUNCTIONS
from memql.explain.signature import QueryDescription, as_data, describe_query, type_text
from memql.functions import FUNCTIONS, OPERATORS, UndefinedResultError
from memql.types.expression_types import parse_type

CATALOG = Catalog().with_property("ABOUT", Property("since", "date")).with_property("Memory", Property("seen", "date"))


def description_of(query: str) -> QueryDescription:
    description = describe_query(query, CATALOG)
    assert isinstance(description, QueryDescription), description
    return description


def column_types(query: str) -> dict[str, str]:
    return {column.name: type_text(column.type) for column in description_of(query).columns}


def parameter_types(query: str) -> dict[str, str]:
    return {
        parameter.name: f"{type_text(parameter.type)}{' inferred' * parameter.inferred}"
        for parameter in description_of(query).parameters
    }


@pytest.mark.parametrize(
    ("query", "expected"),
    [
        ("MATCH (m:Memory) RETURN m.text AS x", "string?"),
        ("MATCH (m:Memory) WHERE m.text IS NOT NULL RETURN m.text AS x", "string"),
        ("MATCH (m:Memory {text: $t}) RETURN m.text AS x", "string"),
        ("MATCH (m:Memory) WHERE m.confidence > 0.5 OR m.confidence < 0.1 RETURN m.confidence AS x", "float"),
        ("MATCH (m:Memory) WHERE m.confidence > 0.5 OR m.text = 'a' RETURN m.confidence AS x", "float?"),
        ("MATCH (m:Memory) WHERE NOT m.text STARTS WITH 'a' RETURN m.text AS x", "string"),
        ("MATCH (m:Memory) WITH m WHERE m.seen > date() WITH m AS n RETURN n.seen AS x", "date"),
        ("MATCH (m:Memory) RETURN m.tags AS x", "string[]?"),
        ("MATCH (m:Memory) RETURN m.tags[0] AS x", "string?"),
        ("MATCH (m:Memory) RETURN [t IN m.tags WHERE t <> $t | size(t)] AS x", "integer[]?"),
        ("MATCH (m:Memory)-[r:ABOUT]->(e) RETURN r.since AS x", "date?"),
        ("MATCH (m:Memory) OPTIONAL MATCH (m)-[:ABOUT]->(e:Entity) RETURN e AS x", "Entity?"),
        ("MATCH (m:Memory) OPTIONAL MATCH (m)-[:ABOUT]->(e) RETURN e.id AS x", "string?"),
        ("MATCH (m:Memory) OPTIONAL MATCH (m)-[:ABOUT]->(e) WITH e WHERE e.id <> '' RETURN e.id AS x", "string"),
        ("MATCH (m:Memory|Insight) RETURN m AS x", "Insight|Memory"),
        ("MATCH p = (a)-[rs:ABOUT*1..2]->(b) RETURN p AS x", "path"),
        ("MATCH p = (a)-[:ABOUT]->(b) RETURN nodes(p) AS x", "node[]"),
        ("RETURN CASE WHEN true THEN 1 END AS x", "integer?"),
        ("RETURN CASE WHEN true THEN 1 ELSE 2.5 END AS x", "float"),
        ("MATCH (m:Memory) RETURN CASE WHEN m.text IS NULL THEN '' ELSE m.text END AS x", "string"),
        ("MATCH (m:Memory) RETURN coalesce(m.text, '') AS x", "string"),
        ("MATCH (m:Memory) RETURN m.text IS NULL AS x", "boolean"),
        ("MATCH (m:Memory) RETURN m.text = 'tea' AS x", "boolean?"),
        ("MATCH (m:Memory) RETURN {id: m.id, of: m {.text, n: 1}} AS x",
         "{id: string, of: {text: string?, n: integer}}"),
        ("MATCH (m:Memory) WITH m {.text, .id} AS hit RETURN hit.id AS x", "string"),
        ("MATCH (e:Entity) RETURN e {.*} AS x",
         "{aliases: string[]?, category: string?, external_key: string?, metadata: map?, name: string?}"),
        ("MATCH (i:Insight) RETURN provenance(i).sources AS x", "string[]"),
        ("MATCH (m:Memory) RETURN avg(m.confidence) AS x", "float?"),
        ("MATCH (m:Memory) WHERE m.confidence > 0 RETURN avg(m.confidence) AS x", "float?"),
        ("MATCH (m:Memory) WHERE m.confidence > 0 RETURN m.id AS id, avg(m.confidence) AS x", "float"),
        ("MATCH (m:Memory) RETURN collect(m.text) AS x", "string[]"),
        ("MATCH (m:Memory) RETURN COLLECT { MATCH (m)-[:ABOUT]->(e:Entity {name: $n}) RETURN e.name } AS x",
         "string[]"),
        ("MATCH (m:Memory) CALL (m) { MATCH (m)-[:ABOUT]->(e) RETURN max(e.id) AS x } RETURN x", "string?"),
        ("SEARCH m:Memory MATCHES $q SCORE AS s RETURN s AS x", "float"),
        ("MATCH (m:Memory) RETURN m.access_count AS x", "integer?"),
        ("MATCH (m:Memory) RETURN m.valid_to AS x", "datetime?"),
        ("MATCH (m:Memory) RETURN m.valid_from.year AS x", "integer"),
        ("RETURN date() AS x", "date"),
        ("RETURN duration($p::str) AS x", "duration"),
        ("RETURN toInteger('1') AS x", "integer?"),
        ("RETURN reduce(n = 0, x IN [1, 2] | n + x) AS x", "integer"),
        ("UNWIND $xs::int[] AS x RETURN x", "integer"),
        ("MATCH (m:Memory) RETURN m.text AS x UNION MATCH (e:Event) RETURN e.id AS x", "string?"),
        ("MATCH (m:Memory) RETURN m.text AS x UNION RETURN 1 AS x", "any"),
    ],
)  # fmt: skip
def test_column_types(query: str, expected: str) -> None:
    """Property types come from the catalog. A type is nullable exactly if the value can be null."""
    assert column_types(query)["x"] == expected


@pytest.mark.parametrize(
    ("query", "expected"),
    [
        ("MATCH (m:Memory) WHERE m.text = $x RETURN m.id", "string inferred"),
        ("MATCH (m:Memory {confidence: $x}) RETURN m.id", "float inferred"),
        ("MATCH (m:Memory) WHERE m.recorded_at > $x RETURN m.id", "datetime"),
        ("MATCH (m:Memory) WHERE m.id IN $x RETURN m.id", "string[] inferred"),
        ("MATCH (m:Memory) WHERE $x IN m.tags RETURN m.id", "string inferred"),
        ("MATCH (m:Memory) WHERE m.text CONTAINS $x RETURN m.id", "string inferred"),
        ("MATCH (m:Memory) RETURN m.id LIMIT $x", "integer inferred"),
        ("SEARCH m:Memory SIMILAR TO $x RETURN m.id", "string inferred"),
        ("SEARCH m:Memory SIMILAR TO 'a' LIMIT $x RETURN m.id", "integer inferred"),
        ("SEARCH m:Memory SIMILAR TO 'a' WEIGHT $x RETURN m.id", "float inferred"),
        ("UNWIND $x AS name MATCH (e:Entity {name: name}) RETURN e.id", "string[] inferred"),
        ("RETURN toUpper($x) AS up", "string inferred"),
        ("MATCH (m:Memory) WHERE m.text = $x OR m.confidence = $x RETURN m.id", "any"),
        ("RETURN $x AS x", "any"),
        ("RETURN $x::duration AS x", "duration"),
        ("RETURN $x::localdatetime? AS x", "localdatetime?"),
        ("RETURN $x::time[] AS x", "time[]"),
        ("RETURN $x::vector AS x", "float[]"),
        ("RETURN $x::map AS x", "map"),
    ],
)
def test_parameter_types(query: str, expected: str) -> None:
    """The declared type, or else the one that all uses of the parameter have in common."""
    assert parameter_types(query) == {"x": expected}


def test_parameter_is_optional_only_if_declared_so() -> None:
    (text, limit) = description_of("MATCH (m:Memory {text: $t::str}) RETURN m LIMIT coalesce($n::int?, 5)").parameters
    assert (text.optional, limit.optional) == (False, True)


@pytest.mark.parametrize(
    ("query", "rows"),
    [
        ("RETURN 1 AS x", "one"),
        ("MATCH (m:Memory) RETURN count(*) AS n", "one"),
        ("MATCH (m:Memory) RETURN count(*) AS n LIMIT 0", "at most one"),
        ("MATCH (m:Memory) WITH count(*) AS n WHERE n > 3 RETURN n", "at most one"),
        ("MATCH (m:Memory {id: $id}) RETURN m", "at most one"),
        ("MATCH (m:Memory) WHERE $id = m.id AND m.text <> '' RETURN m", "at most one"),
        ("MATCH (a {id: $a}), (b {id: $b}) RETURN a, b", "at most one"),
        ("MATCH (a {id: $a}), (b) WHERE b.id = a.text RETURN b", "at most one"),
        ("MATCH (a {id: $a}) OPTIONAL MATCH (b {id: $b}) RETURN b", "at most one"),
        ("OPTIONAL MATCH (b {id: $b}) RETURN b", "one"),
        ("MATCH (a {id: $a})-[:ABOUT]->(b) RETURN b", "many"),
        ("MATCH (m:Memory) WHERE m.id = m.text RETURN m", "many"),
        ("MATCH (m:Memory) WHERE m.id = $a OR m.id = $b RETURN m", "many"),
        ("MATCH (m:Memory {id: $id}) WITH HISTORY RETURN m", "many"),
        ("MATCH (m:Memory) RETURN m.category AS c, count(*) AS n", "many"),
        ("MATCH (m:Memory) RETURN m LIMIT 1", "at most one"),
        ("SEARCH m:Memory MATCHES $q LIMIT 1 RETURN m", "at most one"),
        ("SEARCH m:Memory MATCHES $q RETURN m", "many"),
        ("UNWIND [1] AS x RETURN x", "many"),
        ("RETURN 1 AS x UNION RETURN 2 AS x", "many"),
    ],
)
def test_number_of_rows(query: str, rows: str) -> None:
    """The strictest limit that is certain."""
    assert description_of(query).rows == rows


def test_names_that_a_query_reads() -> None:
    """These are kinds, labels, relations and properties. None means that it can be any."""
    description = description_of("MATCH (m:Memory)-[:ABOUT]->(e:Entity) WHERE m.confidence > 0 RETURN e.name")
    assert (description.statement_type, description.reads.kinds, description.reads.relations) == (
        "read",
        ("Entity", "Memory"),
        ("ABOUT",),
    )
    assert description.reads.properties == ("Entity.name", "Memory.confidence")
    assert description_of("MATCH (n)-->(m) RETURN 1 AS x").reads.kinds is None
    assert description_of("LIVE MATCH (n:Task) RETURN n.id").statement_type == "live"
    assert description_of("EXPLAIN MATCH (n:Task) FORGET n").statement_type == "read"


def test_description_is_converted_to_json_data() -> None:
    data = as_data(description_of("MATCH (m:Memory {id: $id::str}) RETURN m.tags AS tags"))
    assert data["parameters"] == [{"name": "id", "type": "string", "optional": False, "inferred": False}]
    assert (data["columns"], data["rows"]) == ([{"name": "tags", "type": "string[]?"}], "at most one")


def test_invalid_query_is_refused() -> None:
    refusal = describe_query("MATCH (m:Memory) RETURN m.nmae", CATALOG)
    assert isinstance(refusal, Refusal)
    assert [each.code for each in refusal.problems] == ["Q102"]


SAMPLES: dict[str, list[object]] = {
    "string": ["", "tea", "1", "2026-03-14", "P1D"],
    "integer": [-1, 0, 1, 7],
    "float": [-1.5, 0.0, 2.5, 1e300],
    "boolean": [True, False],
}


def test_nullable_functions_are_listed() -> None:
    """`NULLABLE_FUNCTIONS` contains each function of plain values that returns null for arguments that are not null."""
    nullable = set()
    for function in (*FUNCTIONS.values(), *OPERATORS.values()):
        if function.needs_graph or function.accepts_null or len(function.parameter_types) > 2 or function.is_random:
            continue
        for name, values in SAMPLES.items():
            argument_types = [parse_type(name).as_non_null()] * (
                len(function.parameter_types) - function.optional_count
            )
            for value in values:
                try:
                    result = function.implementation(*[value] * len(argument_types))
                except UndefinedResultError:
                    continue
                result_type = function.infer_type(argument_types)
                if result is None and not result_type.nullable:
                    nullable.add(function.name.lower().replace(" ", "_"))
    assert nullable <= NULLABLE_FUNCTIONS
    assert {"tointeger", "toboolean"} <= nullable
