"""Run openCypher's conformance suite (TCK), and print how many scenarios pass, fail and are skipped, by reason.

    python -m tests.soak.opencypher PATH [--verbose] [--pattern-store graph]

PATH is the folder `tck/features` of the repository opencypher/openCypher, or a folder or file in it. Each example of an
outline counts as a scenario. The exit status is 1 if one fails.

Columns, rows, side effects and the rows of control queries must be the expected ones. An expected error must occur in
the expected phase; its type is not compared, because MemQL has error codes of its own.
"""

import argparse
import re
import sys
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple

from gherkin import Compiler, Parser

from tests.harness.store_calls import graph_statements
from tests.soak import tck_values
from tests.soak.tck_adapter import MemQL, RefusedQueryError
from tests.soak.tck_values import comparison_key, parse_value

PROCEDURE_CALL = re.compile(r"\bCALL\s+\w")
PHASES = {"compile time": ("compile",), "runtime": ("run",), "any time": ("compile", "run")}


class Verdict(NamedTuple):
    outcome: str
    reason: str
    detail: str = ""


@dataclass
class Scenario:
    name: str
    is_ignored: bool
    setup: list[str] = field(default_factory=list)
    parameters: list[list[str]] = field(default_factory=list)
    query: str = ""
    expectation: str = ""
    """The step that follows the query, such as `the result should be, in any order:`."""
    table: list[list[str]] = field(default_factory=list)
    """The names of the expected columns, then the rows."""
    side_effects: dict[str, int] = field(default_factory=dict)
    controls: list[Scenario] = field(default_factory=list)
    """Queries that check the graph afterwards."""


# Reading the suite


def read_scenarios(file: Path) -> Iterator[Scenario]:
    """Yield the scenarios of a feature file, with outlines expanded. Raise ValueError for an unknown step."""
    document = Parser().parse(file.read_text("utf-8"))
    for pickle in Compiler().compile({**document, "uri": str(file)}):
        name = f"{file.name}:{pickle['location']['line']} {pickle['name']}"
        scenario = Scenario(name, is_ignored=any(tag["name"] == "@ignore" for tag in pickle["tags"]))
        for step in pickle["steps"]:
            text, argument = step["text"], step.get("argument", {})
            statement = argument.get("docString", {}).get("content", "")
            table = [[cell["value"] for cell in row["cells"]] for row in argument.get("dataTable", {}).get("rows", ())]
            if text == "having executed:":
                scenario.setup.append(statement)
            elif graph := re.fullmatch(r"the (\S+) graph", text):
                scenario.setup.append(read_named_graph(file, graph[1]))
            elif text == "parameters are:":
                scenario.parameters = table
            elif text == "executing query:":
                scenario.query = statement
            elif text.startswith("the result should be") or " should be raised at " in text:
                last = [scenario, *scenario.controls][-1]
                last.expectation, last.table = text, table
            elif text == "executing control query:":
                scenario.controls.append(Scenario(name, False, query=statement))
            elif text in ("the side effects should be:", "no side effects"):
                scenario.side_effects |= {effect: int(count) for effect, count in table if int(count)}
            elif text not in ("an empty graph", "any graph") and not text.startswith("there exists a procedure"):
                raise ValueError(f"{name}: unknown step `{text}`")
        yield scenario


def read_named_graph(feature: Path, name: str) -> str:
    """Return the statement that creates a graph of the folder `graphs`, which is beside `features`."""
    for folder in feature.resolve().parents:
        if (file := folder / "graphs" / name / f"{name}.cypher").exists():
            return file.read_text("utf-8")
    raise ValueError(f"{feature} needs graphs/{name}/{name}.cypher; keep the folder `graphs` beside `features`")


# Running a scenario


def run_scenario(scenario: Scenario, memql: MemQL) -> Verdict:
    if scenario.is_ignored:
        return Verdict("skipped", "the suite marks it with @ignore")
    if PROCEDURE_CALL.search(scenario.query):
        return Verdict("skipped", "the query calls a procedure of the suite")
    memql.reset()
    try:
        for statement in scenario.setup:
            memql.run(statement, {})
    except RefusedQueryError as error:
        return Verdict("failed", "the setup is refused", str(error))
    before, verdict, after = read_graph(memql), run_query(scenario, memql), read_graph(memql)
    if verdict.outcome == "failed":
        return verdict
    added, removed = (
        {sign + name: len(new[name] - old[name]) for name in new}
        for sign, old, new in (("+", before, after), ("-", after, before))
    )
    if (side_effects := dict(+Counter(added | removed))) != scenario.side_effects:
        return Verdict("failed", "other side effects", f"expected {scenario.side_effects}, got {side_effects}")
    for control in scenario.controls:
        if (result := run_query(control, memql)).outcome == "failed":
            return result._replace(reason="a control query fails")
    return verdict


def read_graph(memql: MemQL) -> dict[str, set]:
    """Return the sets whose changes the suite counts as side effects."""
    _, nodes = memql.run("MATCH (n) RETURN id(n), properties(n), labels(n)", {})
    _, relations = memql.run("MATCH ()-[r]->() RETURN id(r), properties(r)", {})
    return {
        "nodes": {row[0] for row in nodes},
        "relationships": {row[0] for row in relations},
        "labels": {label for row in nodes for label in row[2]},
        "properties": {
            (row[0], name, comparison_key(each)) for row in nodes + relations for name, each in row[1].items()
        },
    }


def run_query(scenario: Scenario, memql: MemQL) -> Verdict:
    try:
        columns, rows = memql.run(scenario.query, {name: parse_value(text) for name, text in scenario.parameters})
    except RefusedQueryError as error:
        return check_error(scenario, error)
    return check_rows(scenario, columns, rows)


def check_error(scenario: Scenario, error: RefusedQueryError) -> Verdict:
    expected_error = re.search(r" should be raised at ([a-z ]+):", scenario.expectation)
    if error.unsupported:  # Even if an error is expected: this one says nothing about the mistake in the query.
        return Verdict("failed", "the query is refused as unsupported", str(error))
    if not expected_error:
        return Verdict("failed", "a valid query is refused", str(error))
    if error.phase not in PHASES[expected_error[1]]:
        return Verdict("failed", "the error occurs in another phase", f"{scenario.expectation}; got {error}")
    return Verdict("passed", "an error in the expected phase")


def check_rows(scenario: Scenario, columns: list[str], rows: list[list]) -> Verdict:
    if not scenario.expectation.startswith("the result should be"):
        return Verdict("failed", "an invalid query is accepted", scenario.expectation)
    expected_columns, *cells = scenario.table or [columns]
    if columns != expected_columns:
        return Verdict("failed", "other columns", f"expected {expected_columns}, got {columns}")
    expected_rows = [[parse_value(cell) for cell in row] for row in cells]
    ignores_list_order = "ignoring element order for lists" in scenario.expectation
    collect = list if ", in order" in scenario.expectation else Counter
    actual, expected = (
        collect(tuple(comparison_key(value, ignores_list_order=ignores_list_order) for value in row) for row in table)
        for table in (rows, expected_rows)
    )
    if actual != expected:
        return Verdict("failed", "other rows", f"expected {expected_rows}, got {rows}")
    return Verdict("passed", "the expected rows")


def main(arguments: list[str] | None = None) -> int:
    parser = argparse.ArgumentParser(description="Run openCypher's conformance suite.")
    parser.add_argument("path", type=Path, help="the folder tck/features of the suite, or a folder or file in it")
    parser.add_argument("--verbose", action="store_true", help="also list the skipped scenarios")
    parser.add_argument(
        "--pattern-store", choices=("auto", "graph", "cache"), default="auto", help="what matches patterns"
    )
    parser.add_argument("--max-failures", type=int, default=0, help="the exit code is 1 if more scenarios fail")
    options = parser.parse_args(arguments)
    files = [options.path] if options.path.is_file() else sorted(options.path.rglob("*.feature"))
    if not files:
        parser.error(f"{options.path} has no .feature files; give the folder tck/features of the suite")
    counts = {outcome: Counter() for outcome in ("passed", "failed", "skipped")}
    with MemQL(tck_values, options.pattern_store) as memql, graph_statements() as statements:
        for scenario in (each for file in files for each in read_scenarios(file)):
            outcome, reason, detail = run_scenario(scenario, memql)
            counts[outcome][reason] += 1
            if outcome == "failed" or (outcome == "skipped" and options.verbose):
                print(": ".join(filter(None, (outcome, scenario.name, reason, detail))), flush=True)
    for outcome, reasons in counts.items():
        print(f"{reasons.total():,} {outcome}")
        for reason, count in reasons.most_common():
            print(f"{count:8,}  {reason}")
    if options.pattern_store == "graph":
        print(f"{len(statements):,} statements went to the graph store")
    return 1 if counts["failed"].total() > options.max_failures else 0


if __name__ == "__main__":
    sys.exit(main())
