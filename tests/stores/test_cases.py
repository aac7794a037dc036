"""The cases are prose files. Each case is a query, followed by its plan, its rows or its errors.

pytest tests/stores/test_cases.py --rewrite     write the current results to the files, to review them as a diff
"""

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from engine.database.query.queries import QueryResult, run
from engine.model.principal import Principal
from memql.catalog.statistics import UNKNOWN, Statistics
from memql.compiler import compile_query
from memql.errors import Refusal, render_problem
from memql.explain.plan_tree import explain_query, plan_text
from memql.optimizer.rules import OPTIMIZER_RULES
from memql.planner.lowering import lower
from memql.syntax.parser import parse_statement
from memql.syntax.printer import print_tree
from tests.harness.cases import CASES
from tests.harness.worlds.tavern import ADA, ADMIN, BO, Tavern

CASE = re.compile(r"^## (?P<title>.+?)\n(?P<body>.*?)(?=^## |\Z)", re.MULTILINE | re.DOTALL)
BLOCK = re.compile(r"^```(?P<output>[a-z_ ]+)\n(?P<text>.*?)^```\n", re.MULTILINE | re.DOTALL)
PRINCIPALS = {"ada": ADA, "bo": BO, "all": ADMIN}


@pytest.fixture(scope="module")
def tavern(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Tavern]:
    instance = Tavern(tmp_path_factory.mktemp("cases") / "tavern")
    yield instance
    instance.tenant.close()


def load_cases() -> list[Any]:
    parameters = []
    for path in sorted(CASES.glob("*.md")):
        parameters += [pytest.param(path, case["title"], id=f"{path.stem}: {case['title']}")
                  for case in CASE.finditer(path.read_text("utf-8"))]  # fmt: skip
    return parameters


@pytest.mark.parametrize(("path", "title"), load_cases())
def test_case(path: Path, title: str, tavern: Tavern, request: pytest.FixtureRequest) -> None:
    """Each block after the query is the output of one stage."""
    document = path.read_text("utf-8")
    body = next(case["body"] for case in CASE.finditer(document) if case["title"] == title)
    query, *expected = [(block["output"], block["text"]) for block in BLOCK.finditer(body)]
    assert query[0].split()[0] == "memql", "a case begins with its query"
    principal = PRINCIPALS[(query[0].split()[1:] or ["all"])[0]]
    new_body = body
    for output, text in expected:
        result = run_stage(tavern, output, query[1].rstrip("\n"), principal)
        if request.config.getoption("--rewrite"):
            new_body = new_body.replace(f"```{output}\n{text}```\n", f"```{output}\n{result}\n```\n")
        else:
            assert result == text.rstrip("\n"), f"{path.name}: {title}"
    if new_body != body:
        path.write_text(document.replace(body, new_body), "utf-8")


LARGE_STATISTICS = Statistics(
    item_counts=(("Entity", 1024), ("Event", 131072), ("Memory", 65536), ("Task", 32)),
    relation_counts=(
        ("MENTIONS", "Memory", "out", 131072), ("MENTIONS", "Entity", "in", 131072),
        ("DERIVED_FROM", "Memory", "out", 65536), ("DERIVED_FROM", "Event", "in", 65536),
        ("ABOUT", "Memory", "out", 64), ("ABOUT", "Task", "in", 64),
        ("SIMILAR_TO", "Memory", "out", 524288), ("SIMILAR_TO", "Memory", "in", 524288),
    ),
    max_degrees=(("MENTIONS", "out", 16), ("MENTIONS", "in", 8192)),
)  # fmt: skip
"""The statistics for the blocks `after … with statistics`."""


def run_stage(tavern: Tavern, output: str, query: str, principal: Principal) -> str:
    """Return the output of a stage for a query: `ast`, `bound`, `plan`, `rows`, `after` an optimizer rule, and so
    on."""
    catalog = tavern.tenant.catalog
    match output.split():
        case ["ast"]:
            statement = parse_statement(query)
            return render_problems(statement, query) if isinstance(statement, Refusal) else print_tree(statement)
        case ["bound"]:
            compiled = compile_query(query, catalog)
            return (
                render_problems(compiled, query) if isinstance(compiled, Refusal) else explain_query(compiled, "BOUND")
            )
        case ["live"]:
            compiled = compile_query(query, catalog)
            if isinstance(compiled, Refusal):
                return render_problems(compiled, query)
            return explain_query(compiled, "LIVE").partition("updated by:\n")[2]
        case ["plan"]:
            compiled = compile_query(query, catalog)
            return render_problems(compiled, query) if isinstance(compiled, Refusal) else plan_text(compiled.plan)
        case ["plain"]:
            compiled = compile_query(query, catalog, ())
            return render_problems(compiled, query) if isinstance(compiled, Refusal) else plan_text(compiled.plan)
        case ["after", rule_name, *condition]:
            statistics = LARGE_STATISTICS if condition == ["with", "statistics"] else UNKNOWN
            compiled = compile_query(query, catalog, ())
            assert not isinstance(compiled, Refusal)
            plan = lower(compiled.query)
            for rule in OPTIMIZER_RULES:
                plan = rule(plan, statistics)
                if rule.__name__ == rule_name:
                    return plan_text(plan)
        case ["preview"]:
            query = f"EXPLAIN {query}"
    result = run(tavern.tenant, query, tavern.parameters, principal)
    if isinstance(result, Refusal):
        return render_problems(result, query)
    if output == "preview":
        return result.plan_text.partition("\n\n")[2]
    return render_table(tavern, result) if output in ("rows", "error") else "\n".join(result.notices)


def render_problems(refusal: Refusal, query: str) -> str:
    return "\n".join(render_problem(problem, query) for problem in refusal.problems)


def render_table(tavern: Tavern, rows: QueryResult) -> str:
    """Format the rows as a table with the names of the columns."""
    cells = [[tavern.format_value(value) for value in row] for row in rows.rows]
    names = [column.name for column in rows.columns]
    widths = [max(len(line[index]) for line in [names, *cells]) for index in range(len(names))]
    lines = [
        " | ".join(cell.ljust(width) for cell, width in zip(line, widths, strict=True)) for line in [names, *cells]
    ]
    return "\n".join(line.rstrip() for line in lines)
