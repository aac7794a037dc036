"""Statement files: parsing, checks, formatting, and generation of functions. The expected code is stored next to the
queries.

  pytest tests/unit/server/test_memql_functions.py --rewrite

writes the current code to the files, for review as a diff.
"""

import ast
import json
import re
from collections.abc import Mapping
from pathlib import Path

import pytest

from memql.catalog.catalog import Catalog
from memql.catalog.catalog_json import catalog_from_json
from memql.catalog.kinds import Kind, Property, RelationKind
from memql.errors import Problem, Refusal, render_problem
from memql.statement_files.formatter import format_statements, wrap_clause
from memql.statement_files.statements import check_statements, split_statements
from memql.syntax.parser import parse_statement
from server.codegen.generator import Language, generate_functions
from server.codegen.memql_functions.model import column_names
from server.codegen.naming import camel_case, pascal_case
from tests.harness.cases import CASE_QUERIES

FOLDER = Path(__file__).parent / "memql_functions"
NOTES = {"notes.memql": (FOLDER / "notes.memql").read_text("utf-8")}


def generate_files(text: str, language: Language = "python", catalog: Catalog | None = None) -> Mapping[str, str]:
    result = generate_functions({"queries.memql": text}, catalog or Catalog(), language)
    assert not result.problems, result.problems
    return result.files


def find_problems(text: str) -> list[Problem]:
    return generate_functions({"queries.memql": text}, Catalog(), "python").problems["queries.memql"]


# Generated code


@pytest.mark.parametrize(
    ("language", "file"), [("python", "notes.py"), ("python", "notes_sync.py"), ("ts", "notes.ts")]
)
def test_generated_code_is_the_expected_one(language: Language, file: str, request: pytest.FixtureRequest) -> None:
    text = generate_functions(NOTES, Catalog(), language).files[file]
    golden = FOLDER / f"{file}.txt"
    if request.config.getoption("--rewrite"):
        golden.write_text(text, "utf-8")
    assert text == golden.read_text("utf-8")


def test_generation_is_deterministic() -> None:
    """It does not depend on earlier runs, nor on the order of the kinds in the catalog."""
    catalog = Catalog()
    reordered = Catalog(kinds=dict(sorted(catalog.kinds.items(), reverse=True)), relations=catalog.relations)
    assert generate_functions(NOTES, catalog, "python") == generate_functions(NOTES, reordered, "python")


def test_generated_python_files_compile() -> None:
    """The synchronous file has the same functions as the asynchronous one."""
    files = generate_functions(NOTES, Catalog(), "python").files
    asynchronous = {"executors.py", "http_executor.py", "transport.py", "notes.py"}
    synchronous = {name.replace(".py", "_sync.py") for name in asynchronous}
    shared = {"__init__.py", "client_version.py", "errors.py", "forks.py", "protocol.py", "py.typed", "runtime.py"}
    assert set(files) == asynchronous | synchronous | shared
    trees = {name: ast.parse(text) for name, text in files.items() if name.endswith(".py")}
    function_names = [
        [function.name for function in trees[name].body if isinstance(function, ast.FunctionDef | ast.AsyncFunctionDef)]
        for name in ("notes.py", "notes_sync.py")
    ]
    assert function_names[0] == function_names[1] == ["recall", "memory", "count_memories", "open_tasks"]
    for name in synchronous:
        assert not re.search(r"\basync|\bawait|\bAsync", files[name]), name


def test_reserved_words_are_escaped() -> None:
    """This applies to the names of functions, parameters and columns, but not to the keys of parameters. No public name
    ends in an underscore."""
    text = "// class :many\nMATCH (m:Memory) WHERE m.text = $from RETURN m.id AS import, m.text AS date"
    python = generate_files(text)["queries.py"]
    assert "async def class_query(" in python
    assert "start: str," in python
    assert '{"from": start}' in python
    assert "import_value: str" in python
    assert "date_value: str" in python
    typescript = generate_files(text, "ts")["queries.ts"]
    assert "function classQuery(" in typescript
    assert "readonly from: string" in typescript


@pytest.mark.parametrize("name", ["list", "datetime", "Executor", "ListRow", "single_row"])
def test_functions_do_not_replace_names_that_the_module_uses(name: str) -> None:
    """A function called `list` would make `list[Row]` an invalid type for all functions of the module."""
    text = f"// {name} :many\nMATCH (m:Memory) RETURN m.text\n---\n// {name}s :one\nRETURN 1 AS one"
    files = generate_files(f"// list :one\nRETURN 1 AS one\n---\n{text}" if name == "ListRow" else text)
    assert f"async def {name}_query(" in files["queries.py"]
    assert "function singleRowQuery(" in generate_files("// single_row :one\nRETURN 1 AS one", "ts")["queries.ts"]


def test_parameters_may_have_any_name() -> None:
    python = generate_files('// odd :one\nRETURN $`the "id"`::str AS id')["queries.py"]
    assert "    the_id: str,\n" in python
    assert r'{"the \"id\"": the_id}' in python
    ast.parse(python)


def test_query_constants_have_the_text_of_the_query() -> None:
    """This includes quotes, backslashes and line breaks."""
    query = 'RETURN "a\\"b" AS x, \'\\\\n"""\' AS y,\n  "\\u00e9 ${x}" AS z, "q"'
    text = f"// odd :one\n{query}"
    tree = ast.parse(generate_files(text)["queries.py"])
    (constant,) = (each for each in tree.body if isinstance(each, ast.Assign))
    assert ast.literal_eval(constant.value) == query
    (line,) = (
        each
        for each in generate_files(text, "ts")["queries.ts"].splitlines()
        if each.startswith("export const ODD_QUERY")
    )
    assert json.loads(line.partition(" = ")[2].removesuffix(";")) == query


def test_identifiers_are_derived_from_any_column_name() -> None:
    assert [pascal_case(each) for each in ("due_tasks", "dueTasks", "DERIVED_FROM", "a1")] == [
        "DueTasks", "DueTasks", "DerivedFrom", "A1"
    ]  # fmt: skip
    assert camel_case("due_tasks") == "dueTasks"
    assert column_names(["m.text", "e.name", "n"]) == ["text", "name", "n"]
    assert column_names(["m.text", "e.text", "text"]) == ["m_text", "e_text", "text"]
    assert column_names(["count(*)", "1 + 1", "m.a + 1"]) == ["count", "column_1_1", "m_a_1"]
    assert column_names(["a b", "a-b"]) == ["a_b", "a_b_2"]


def test_declared_kinds_become_types() -> None:
    """This includes kinds of items and of relations. A variable with several kinds has a union type."""
    recipe = Kind("Recipe", "rec", None, "title", {"title": Property("title", "string"), "on": Property("on", "date")})
    catalog = Catalog().with_kind(recipe).with_relation(
        RelationKind("NEEDS", "needs", properties={"grams": Property("grams", "float")})
    )  # fmt: skip
    text = "// needs :many\nMATCH (r:Recipe)-[n:NEEDS]->(e:Entity|Recipe) RETURN r, n, e"
    python = generate_files(text, catalog=catalog)["queries.py"]
    assert "class Recipe:" in python
    assert "    on: date | None" in python
    assert "class Needs:" in python
    assert "    e: Entity | Recipe" in python
    assert "grams?: number | null;" in generate_files(text, "ts", catalog)["queries.ts"]


# Problems


@pytest.mark.parametrize(
    ("text", "code", "place"),
    [
        ("RETURN 1 AS x", "Q008", (1, 1)),
        ("// a :some\nRETURN 1 AS x", "Q009", (1, 1)),
        ("// a :one\nRETURN 1 AS x\n---\n  // a :one\nRETURN 2 AS x", "Q009", (4, 3)),
        ("// a_b :one\nRETURN 1 AS x\n---\n// aB :one\nRETURN 2 AS x", "Q009", (4, 1)),
        ("// a :one\n\nMATCH (m:Memory) RETURN m", "Q330", (3, 1)),
        ("// a :many\nEXPLAIN MATCH (m:Memory) RETURN m", "Q009", (2, 1)),
        ("// a :live\nAS OF $t MATCH (m:Memory) RETURN m", "Q521", (2, 7)),
        ("// a :many\nMATCH (m:Memory)\nRETURN m.nmae", "Q102", (3, 10)),
        ("// a :one\nRETURN 1 AS x;  // b :many\n  MATCH (m:Memory) RETURN m.nmae", "Q102", (3, 29)),
    ],
)
def test_problem_has_its_location_in_the_file(text: str, code: str, place: tuple[int, int]) -> None:
    """Lines and columns count from the start of the file, not of the statement, because users see the file."""
    (problem,) = find_problems(text)
    assert problem.code == code
    assert problem.span is not None
    assert (problem.span.line, problem.span.column) == place
    assert problem.place == f"line {place[0]}, column {place[1]}"
    assert f"--> queries.memql:{place[0]}:{place[1]}" in render_problem(problem, text, "queries.memql")


def test_problem_of_a_live_query_has_its_original_location() -> None:
    """LIVE is inserted before the query, which must not shift the location."""
    (problem,) = find_problems("// a :live\nMATCH (m:Memory) RETURN m.nmae")
    assert problem.span is not None
    assert (problem.span.column, problem.span.start) == (27, 37)


def test_no_file_is_generated_if_one_source_is_invalid() -> None:
    result = generate_functions({**NOTES, "queries.memql": "// a :one\nRETURN"}, Catalog(), "python")
    assert result.files == {}
    assert list(result.problems) == ["queries.memql"]


def test_conflicting_file_name_is_refused() -> None:
    """A source with the name of a generated file, or of another source, would overwrite it."""
    for name in ("runtime.memql", "other/notes.memql", "notes_sync.memql"):
        result = generate_functions({**NOTES, name: "// a :one\nRETURN 1 AS x"}, Catalog(), "python")
        assert [each.code for each in result.problems[name]] == ["Q009"]


def test_removed_property_is_reported_where_a_query_uses_it() -> None:
    catalog = Catalog().with_property("Memory", Property("mood", "string"))
    text = "// moody :many\nMATCH (m:Memory)\nWHERE m.mood = $mood\nRETURN m.text"
    assert check_statements(split_statements(text), catalog, needs_heading=True)[1] == []
    (problem,) = check_statements(split_statements(text), Catalog(), needs_heading=True)[1]
    assert (problem.code, problem.place) == ("Q102", "line 3, column 9")
    changed_catalog = Catalog().with_property("Memory", Property("mood", "datetime"))
    assert "mood: datetime" in generate_files(text, catalog=changed_catalog)["queries.py"]


# Statements


def test_file_is_split_into_statements() -> None:
    """Separators inside strings, names and comments are ignored. A comment above a statement belongs to it."""
    text = (
        "// about the file\n---\n// a :one — says\n// more; and --- more\nRETURN ';' AS `---;` // end; of line\n"
        "/* not\n---\n; this */\n;\n\nRETURN 2 AS x ; RETURN 3 AS x\n---\n---\n"
    )
    result = split_statements(text)
    assert [each.text for each in result] == ["RETURN ';' AS `---;`", "RETURN 2 AS x", "RETURN 3 AS x"]
    assert (result[0].name, result[0].mode, result[0].doc) == ("a", "one", "says\nmore; and --- more")
    assert all(text[each.span.start : each.span.end] == each.text for each in result)
    assert split_statements("") == split_statements("// nothing\n---\n") == []


@pytest.mark.parametrize(
    "heading", ["// a :one — says", "//a :one says", "// a :one: says", "// a  :one - says", "//   a :one – says"]
)
def test_heading_allows_any_dash(heading: str) -> None:
    (statement,) = split_statements(f"{heading}\nRETURN 1 AS x")
    assert (statement.name, statement.mode, statement.doc) == ("a", "one", "says")


# Formatting


def test_file_is_formatted() -> None:
    """Each clause starts a line. Comments keep their places above a clause, after it and between statements."""
    text = (
        "// file\n---\n//   a :one\nmatch (m:`Memory`)   where m.id=$id // that one\n"
        "// and then\nreturn m.text as `text`, collect( m.id ) AS ids limit 1 // last\n;\nRETURN 1 AS x\n// end\n"
    )
    assert format_statements(text) == (
        "// file\n---\n//   a :one\nMATCH (m:Memory) WHERE m.id = $id  // that one\n"
        "// and then\nRETURN m.text AS text, collect(m.id) AS ids LIMIT 1  // last\n;\n\nRETURN 1 AS x\n// end\n"
    )


def test_comment_inside_a_clause_is_a_problem() -> None:
    """The file remains unchanged, and the problem has the location of the comment."""
    problems = format_statements("RETURN 1 AS x;\nMATCH (m:Memory) // those\n  WHERE m.id = $id\nRETURN m")
    assert isinstance(problems, list)
    assert [(each.code, each.place) for each in problems] == [("Q010", "line 2, column 18")]


def test_long_clauses_are_wrapped() -> None:
    """First before their parts, then after commas."""
    line = (
        "SEARCH m:Memory SIMILAR TO $question WEIGHT 0.6, MATCHES $question WEIGHT 0.4 FUSE rrf {k: 60} "
        "WHERE m.confidence > 0.3 LIMIT 50 SCORE AS s"
    )
    assert wrap_clause(line) == [
        "SEARCH m:Memory",
        "  SIMILAR TO $question WEIGHT 0.6,",
        "  MATCHES $question WEIGHT 0.4",
        "  FUSE rrf {k: 60}",
        "  WHERE m.confidence > 0.3",
        "  LIMIT 50",
        "  SCORE AS s",
    ]
    assert wrap_clause("RETURN 1 AS x") == ["RETURN 1 AS x"]


@pytest.mark.parametrize("query", CASE_QUERIES)
@pytest.mark.slow
def test_formatting_preserves_the_tree_and_is_stable(query: str) -> None:
    """Formatting a second time changes nothing."""
    if isinstance(parse_statement(query), Refusal):
        return
    formatted_text = format_statements(query)
    if isinstance(formatted_text, list):
        assert {each.code for each in formatted_text} == {"Q010"}
        return
    reparsed_trees = [parse_statement(each.text) for each in split_statements(formatted_text)]
    assert reparsed_trees == [parse_statement(each.text) for each in split_statements(query)]
    assert format_statements(formatted_text) == formatted_text


def test_file_with_a_syntax_error_is_not_formatted() -> None:
    """The problem has its location in the file."""
    problems = format_statements("RETURN 1 AS x\n---\nMATCH (\n")
    assert isinstance(problems, list)
    assert problems[0].span is not None
    assert problems[0].span.line >= 3


# Catalog files


def catalog_to_json(catalog: Catalog) -> dict[str, object]:
    """Return a catalog in the form of the GraphQL field `catalog`."""
    return {
        "version": catalog.version,
        "open": catalog.open,
        "kinds": [
            {
                "name": kind.name, "prefix": kind.prefix, "layer": kind.layer, "text": kind.text,
                "description": kind.description, "properties": _properties_to_json(kind.properties),
            }
            for kind in catalog.kinds.values()
        ],
        "labels": sorted(catalog.labels),
        "relations": [
            {
                "name": kind.name, "description": kind.description, "acyclic": kind.acyclic, "lasting": kind.lasting,
                "properties": _properties_to_json(kind.properties),
            }
            for kind in catalog.relations.values()
        ],
        "predicates": [
            {
                "name": each.name, "category": each.category, "functional": each.is_functional, "inverse": each.inverse,
                "description": each.description,
            }
            for each in catalog.predicates.values()
        ],
    }  # fmt: skip


def _properties_to_json(properties: Mapping[str, Property]) -> list[dict[str, str]]:
    return [{"name": each.name, "type": each.type, "description": each.description} for each in properties.values()]


def test_catalog_survives_a_round_trip_through_json() -> None:
    """Data that is not a catalog is refused."""
    catalog = (
        Catalog().with_property("ABOUT", Property("since", "date", "since when")).with_label("Secret").with_open(True)
    )
    assert catalog_from_json(json.loads(json.dumps(catalog_to_json(catalog)))) == catalog
    incomplete = {"version": 0, "open": False, "labels": [], "kinds": [{}], "relations": []}
    invalid: tuple[object, ...] = (None, [], {}, {"kinds": 1}, incomplete)
    for data in invalid:
        assert isinstance(catalog_from_json(data), Refusal)
