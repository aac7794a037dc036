"""Run random queries, valid and broken, in a separate process. None may crash, hang or raise, and a refusal must not
contain text of an engine or of Python.

  python -m tests.soak.fuzz_queries --queries 100000

A query is determined by the seed and its number. Faults are printed with the number; `--first NUMBER --queries 1`
repeats that query.
"""

import argparse
import json
import os
import random
import re
import select
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import orjson

from engine.database.query.queries import QueryRequest, QueryResult, json_rows, open_result
from engine.environment import Environment
from engine.limits import Limits
from engine.model.principal import Principal
from engine.runtime.clock import SystemClock
from engine.runtime.refusals import RefusedError
from engine.tenant.tenant import Tenant
from memql.errors import Problem, Refusal, render_problem
from memql.language_service import complete, diagnose, highlight
from memql.syntax.lexer import RESERVED_KEYWORDS, SOFT_KEYWORDS, tokenize_leniently
from tests.harness.cases import CASE_QUERIES
from tests.harness.hash_embedder import HashEmbedder
from tests.harness.repository import ROOT
from tests.harness.worlds.queries import QuestionGenerator
from tests.harness.worlds.tenants import PRINCIPALS, fill

HANG_SECONDS = 120.0
"""Seconds without output after which a query counts as hung. Its own deadline is two seconds, but the machine may be
busy."""
LIMITS = Limits(read_ms=2_000, query_steps=200_000, query_rows=5_000, query_rows_held=100_000)
INTERNAL_TEXT = re.compile(
    r"Traceback|kuzu|ladybug|lance\b|lancedb|tantivy|sqlite|Exception|object at 0x|numpy|dtype|pyarrow|NoneType|<class|"
    r"\blark\b|Error\b|__\w+__|\bndarray|\bself\b|errno|site-packages",
    re.IGNORECASE,
)
"""Text that only an engine or Python produces."""
QUOTED_TEXT = re.compile(r"`[^`]*`|'[^']*'|\"[^\"]*\"", re.DOTALL)
UNUSUAL_CHARACTERS = (
    "\u0000", "\ud800", "\u200b", "\u202e", "é", "𝔐", "🫖", "\ufeff", "\u2028", "ﬁ", "İ", "ẞ", "\\", "\t", "\x07",
)  # fmt: skip
WORDS = (
    *sorted(RESERVED_KEYWORDS | SOFT_KEYWORDS), *list("()[]{}<>=-+*/%^|&!.,:;$`'\"\\") * 2,
    "->", "<-", "..", "$p", "1", "0.5", "'a'", "n", "m.n", ":Thing",
)  # fmt: skip
NESTABLE = (
    ("(", "1", ")"), ("[", "1", "]"), ("{a: ", "1", "}"), ("NOT ", "true", ""), ("-", "1", ""), ("size([", "1", "])"),
    ("CASE WHEN true THEN ", "1", " END"), ("COUNT { MATCH (n) WHERE n.n = ", "1", " }"), ("[x IN [", "1", "] | x]"),
    ("EXISTS { MATCH (n) WHERE ", "true", " }"), ("coalesce(", "1", ", 2)"), ("reduce(t = ", "0", ", x IN [1] | t)"),
    ("1 + ", "1", ""), ("true AND ", "true", ""), ("n.", "n", ""), ("all(x IN [1] WHERE ", "true", ")"),
)  # fmt: skip
"""Expressions that can contain themselves: the start, the innermost expression, and the end."""


# Queries


class Fuzzer:
    """Generates queries from the seed and a number."""

    def __init__(self, seed: int) -> None:
        self._seed = seed
        self._examples = CASE_QUERIES

    def generate(self, number: int) -> tuple[str, dict[str, Any], random.Random]:
        """Return the query with this number, its parameters, and the random generator for further choices."""
        rng = random.Random(f"{self._seed}:{number}")
        generators = {
            self._valid_query: 30,
            self._example_query: 10,
            self._broken_query: 35,
            self._random_words: 10,
            self._unusual_query: 8,
            self._nested_query: 4,
            self._long_query: 3,
        }
        generator = rng.choices(list(generators), list(generators.values()))[0]
        text, parameters = generator(rng)
        names = set(re.findall(r"\$(\w+)", text))
        return text, {name: parameters.get(name, _random_value(rng)) for name in names if rng.random() < 0.97}, rng

    def _valid_query(self, rng: random.Random) -> tuple[str, dict[str, Any]]:
        question = QuestionGenerator(rng).generate()
        prefix = rng.choice(("", "", "", "", "EXPLAIN ", "PROFILE ", "EXPLAIN BOUND ", "VALID AT $then ", "AS OF $t "))
        return prefix + question.text, dict(question.parameters)

    def _example_query(self, rng: random.Random) -> tuple[str, dict[str, Any]]:
        return rng.choice(self._examples), {}

    def _broken_query(self, rng: random.Random) -> tuple[str, dict[str, Any]]:
        text, parameters = rng.choice((self._valid_query, self._example_query))(rng)
        words = [token.text for token in tokenize_leniently(text)]
        for _ in range(rng.randrange(1, 4)):
            index, other_index = rng.randrange(len(words)), rng.randrange(len(words))
            words[index : index + 1] = rng.choice(
                (
                    [],
                    [words[index]] * 2,
                    [words[other_index]],
                    [_add_typo(words[index], rng)],
                    words[index : index + 2][::-1],
                )
            )
            words = words or [""]
        return " ".join(words), parameters

    def _random_words(self, rng: random.Random) -> tuple[str, dict[str, Any]]:
        return " ".join(rng.choices(WORDS, k=rng.randrange(1, 25))), {}

    def _nested_query(self, rng: random.Random) -> tuple[str, dict[str, Any]]:
        depth = rng.choice((5, 50, 150, 250, 2_000))
        opening, core, closing = rng.choice(NESTABLE)
        return f"MATCH (n) RETURN {opening * depth}{core}{closing * depth} AS x LIMIT 1", {}

    def _long_query(self, rng: random.Random) -> tuple[str, dict[str, Any]]:
        size = rng.choice((100, 5_000, 30_000, 70_000))
        n = size // 100
        text = rng.choice((
            f"RETURN '{'x' * size}' AS x", f"RETURN {'9' * size} AS x", f"RETURN [{', '.join(['1'] * 30 * n)}] AS x",
            f"RETURN 1.{'3' * size} AS x", f"MATCH ({'n' * size}) RETURN 1 AS x", f"RETURN '{'🫖' * (size // 4)}' AS x",
            f"MATCH {', '.join(['()'] * n)} RETURN 1 AS x LIMIT 1", f"RETURN 1 AS x /*{'*' * size}*/",
            f"MATCH {'-->'.join(['()'] * n)} RETURN 1 AS x LIMIT 1", f"RETURN {'a' * size}() AS x",
            f"RETURN {' OR '.join(['false'] * (size // 9))} AS x", f"RETURN 1e{size} AS x",
            " UNION ALL ".join(["RETURN 1 AS x"] * n),
        ))  # fmt: skip
        return text, {}

    def _unusual_query(self, rng: random.Random) -> tuple[str, dict[str, Any]]:
        text, parameters = rng.choice((self._valid_query, self._example_query))(rng)
        for _ in range(rng.randrange(1, 4)):
            position = rng.randrange(len(text) + 1)
            text = text[:position] + rng.choice(UNUSUAL_CHARACTERS) * rng.choice((1, 1, 3)) + text[position:]
        return text, parameters


def _add_typo(word: str, rng: random.Random) -> str:
    position = rng.randrange(len(word) + 1)
    return rng.choice(
        (
            word[:position] + word[position + 1 :],
            word[:position] + rng.choice("aeixz0_'$`") + word[position:],
            word[::-1],
        )
    )


def _random_value(rng: random.Random) -> Any:
    return rng.choice((
        None, True, 0, 1, -1, 2**63 - 1, 2**70, 10**5_000, 2.5, 1e308, float("nan"), "tea", "", "'", "\u0000",
        "x" * 5_000, "2026-03-14", [], ["a", 1], [[[]]], {"a": 1}, {"a": {"b": [None]}}, {1: 2}, b"x", object,
    ))  # fmt: skip


# Checks of a result


def find_faults(result: QueryResult | Refusal, text: str) -> Iterator[str]:
    """Yield what is wrong with a result, whatever the query was."""
    if isinstance(result, QueryResult):
        if leak := INTERNAL_TEXT.search(QUOTED_TEXT.sub("", " ".join(result.notices))):
            yield f"a notice contains {leak[0]}"
        return
    for problem in result.problems:
        yield from _find_problem_faults(problem, text)
    if not result.problems:
        yield "a refusal without a problem"


def _find_problem_faults(problem: Problem, text: str) -> Iterator[str]:
    if not re.fullmatch(r"Q\d\d\d|[A-Z][A-Z_]+", problem.code):
        yield f"invalid code {problem.code}"
    if leak := INTERNAL_TEXT.search(QUOTED_TEXT.sub("", f"{problem.message} {problem.hint}")):
        yield f"a message contains {leak[0]}: {problem}"
    if not problem.message:
        yield "no message"
    needs_place = problem.code[:2] in ("Q0", "Q1", "Q2", "Q3") and not problem.place.startswith("params.")
    if needs_place and not problem.place:
        yield f"no place: {problem}"
    if problem.span is not None:
        lines = text.split("\n")
        is_in_text = 1 <= problem.span.line <= len(lines) and 0 <= problem.span.start <= len(text)
        if not is_in_text or not 1 <= problem.span.column <= len(lines[problem.span.line - 1]) + 1:
            yield f"a place outside of the text: {problem} {problem.span}"
    render_problem(problem, text)


def _run_and_convert(
    tenant: Tenant, text: str, parameters: dict[str, Any], principal: Principal
) -> QueryResult | Refusal:
    """Run a query and convert its result to JSON, which every interface does and which must not fail."""
    try:
        with open_result(tenant, QueryRequest(text, parameters, principal)) as (view, result):
            orjson.dumps(json_rows(view, result.rows))
            return result
    except RefusedError as error:
        return error.refusal


def run_and_check(
    tenant: Tenant, text: str, parameters: dict[str, Any], principal: Principal, rng: random.Random
) -> tuple[str, list[str]]:
    """Run a query. Return the outcome (`rows`, `raised` or the code of a problem), and what is wrong with it."""
    try:
        result = _run_and_convert(tenant, text, parameters, principal)
        faults = list(find_faults(result, text))
        if rng.random() < 0.1:
            catalog = tenant.catalog
            faults += [
                fault
                for diagnostic in diagnose(text, catalog)
                for fault in _find_problem_faults(diagnostic.problem, text)
            ]
            highlight(text)
            complete(text, rng.randrange(len(text) + 1), catalog)
    except Exception as error:  # any exception is a fault
        return "raised", [f"{type(error).__name__}: {error}"[:300]]
    return ("rows" if isinstance(result, QueryResult) else result.problems[0].code), faults


# Processes


def run_worker(first: int, count: int, seed: int) -> None:
    """Run the queries one after another, and print the outcome of each as a line of JSON."""
    fuzzer = Fuzzer(seed)
    with tempfile.TemporaryDirectory() as folder:
        tenant = Tenant.open("t", Path(folder) / "t", Environment(SystemClock(), LIMITS, embedder=HashEmbedder()))
        assert isinstance(tenant, Tenant), tenant
        try:
            fill(tenant, random.Random(seed), 40)
            tenant.wait_for_stores(30)
            for number in range(first, first + count):
                text, parameters, rng = fuzzer.generate(number)
                outcome, faults = run_and_check(tenant, text, parameters, rng.choice(PRINCIPALS), rng)
                print(json.dumps([number, outcome, faults, text[:2_000] if faults else ""]), flush=True)
        finally:
            tenant.close()


def fuzz(queries: int, *, first: int = 0, seed: int = 0, on_fault: Callable[[str], object] = print) -> Counter[str]:
    """Run this number of queries in worker processes, and count the outcomes. If a worker dies or hangs, this counts as
    a fault, and a new one continues with the next query."""
    outcomes: Counter[str] = Counter()
    number = first
    while number < first + queries:
        remaining = first + queries - number
        # The number for one process is limited: its use of memory over hours is not tested here.
        command = [sys.executable, "-m", "tests.soak.fuzz_queries", "--worker", "--first", str(number),
                   "--seed", str(seed), "--queries", str(min(remaining, 20_000))]  # fmt: skip
        failure = ""
        with subprocess.Popen(command, stdout=subprocess.PIPE, cwd=ROOT) as child:
            assert child.stdout is not None
            buffer = b""
            while True:
                ready, _, _ = select.select([child.stdout], [], [], HANG_SECONDS)
                if not ready:
                    failure = "hung"
                    child.kill()
                    break
                chunk = os.read(child.stdout.fileno(), 1 << 16)
                if not chunk:
                    break
                *lines, buffer = (buffer + chunk).split(b"\n")
                for line in (output for output in lines if output.startswith(b"[")):  # others are logs
                    number, outcome, faults, text = json.loads(line)
                    number += 1
                    outcomes[outcome] += 1
                    for fault in faults:
                        outcomes["faults"] += 1
                        on_fault(f"{number - 1}: {fault}\n  {text!r}")
        if not failure and child.returncode:
            failure = f"died ({child.returncode})"
        if failure:
            outcomes["faults"] += 1
            on_fault(f"{number}: {failure}\n  {Fuzzer(seed).generate(number)[0][:2_000]!r}")
            number += 1
    return outcomes


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--queries", type=int, default=1_000)
    parser.add_argument("--first", type=int, default=0)
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--worker", action="store_true", help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if arguments.worker:
        run_worker(arguments.first, arguments.queries, arguments.seed)
        return 0
    outcomes = fuzz(arguments.queries, first=arguments.first, seed=arguments.seed)
    print(f"{arguments.queries:,} queries: {dict(outcomes.most_common())}")
    return 1 if outcomes["faults"] else 0


if __name__ == "__main__":
    sys.exit(main())
