"""The syntax and the errors of constraints, indexes and procedure calls."""

import pytest

from memql.catalog.catalog import Catalog
from memql.compiler import CompiledQuery, compile_query
from memql.statement_files.formatter import format_statements
from memql.syntax.lexer import SCHEMA_KEYWORDS
from memql.syntax.parser import parse_statement


@pytest.mark.parametrize(
    ("text", "formatted"),
    [
        ("create constraint on (m:A) assert (m.b) is unique", "CREATE CONSTRAINT FOR (m:A) REQUIRE m.b IS UNIQUE"),
        ("create index on :A(b, c)", "CREATE INDEX IF NOT EXISTS FOR (n:A) ON (n.b, n.c)"),
        ("create range index `a b` for (o:Order) on o.end", "CREATE INDEX `a b` FOR (o:Order) ON (o.end)"),
        ("drop index index if exists", "DROP INDEX index IF EXISTS"),
        ("drop constraint on (m:A) assert (m.b) is unique", "DROP CONSTRAINT FOR (m:A) REQUIRE m.b IS UNIQUE"),
        ("drop index on :A(b, c) if exists", "DROP INDEX FOR (n:A) ON (n.b, n.c) IF EXISTS"),
        ("drop index `on`", "DROP INDEX `on`"),
        ("show all constraints where name = 'a'", "SHOW CONSTRAINTS YIELD * WHERE name = 'a'"),
        ("explain show index", "EXPLAIN\nSHOW INDEXES"),
        ("call db.labels yield label as l return l", "CALL db.labels YIELD label AS l\nRETURN l"),
    ],
)
def test_format(text, formatted):
    assert format_statements(text) == f"{formatted}\n"


@pytest.mark.parametrize("word", sorted(map(str.lower, SCHEMA_KEYWORDS)))
def test_keywords_stay_names(word):
    for template in (
        "CREATE # = (:# {#: 1}) RETURN #",
        "UNWIND range(1, 2) AS # RETURN # ORDER BY #",
        "CREATE CONSTRAINT `#` IF NOT EXISTS FOR (#:#) REQUIRE #.# IS UNIQUE",
        "SHOW INDEXES YIELD name AS # RETURN #",
    ):
        text = template.replace("#", word)
        assert isinstance(compile_query(text, Catalog()), CompiledQuery), text
        assert parse_statement(format_statements(text)) == parse_statement(text)


@pytest.mark.parametrize(
    ("text", "explanation"),
    [
        ("CREATE CONSTRAINT FOR (n:A) REQUIRE n.b IS NOT NULL", "only uniqueness"),
        ("CREATE CONSTRAINT FOR (n:A) REQUIRE (n.b, n.c) IS NODE KEY", "only uniqueness"),
        ("CREATE CONSTRAINT FOR (n:A) REQUIRE n.b IS :: STRING", "only uniqueness"),
        ("CREATE CONSTRAINT ON (n:A) ASSERT exists(n.b)", "only uniqueness"),
        ("CREATE CONSTRAINT FOR ()-[r:A]-() REQUIRE r.b IS UNIQUE", "on relations"),
        ("CREATE CONSTRAINT FOR (n:A) REQUIRE m.b IS UNIQUE", "unknown variable `m`"),
        ("CREATE CONSTRAINT", "REQUIRE n.property IS UNIQUE"),
        ("CREATE FULLTEXT INDEX i FOR (n:A) ON EACH [n.b]", "FULLTEXT indexes are not"),
        ("CREATE INDEX FOR (n:A) ON (n.b) OPTIONS {}", "OPTIONS is not"),
        ("DROP INDEX ON :A", "DROP INDEX name"),
        ("SHOW DATABASES", "SHOW DATABASES is not"),
        ("LIVE DROP INDEX i", "cannot write"),
        ("CALL apoc.meta.data() YIELD label RETURN label", "CALL db.schema()"),
        ("CALL 1", "needs a procedure"),
        ("CALL db.lables()", "db.labels"),
        ("CALL db.labels(1)", "too many arguments"),
        ("CALL db.awaitIndexes('a')", "takes an integer"),
        ("CALL db.labels() YIELD lable", "did you mean `label`"),
        ("CALL db.labels() RETURN label", "needs YIELD"),
        ("LIVE CALL db.labels()", "cannot call a procedure"),
        ("CREATE (n) WITH n CALL db.labels() YIELD label RETURN label", "cannot follow a write"),
    ],
)
def test_refusal(text, explanation):
    (problem,) = compile_query(text, Catalog()).problems
    assert explanation in f"{problem.message} {problem.hint}"
