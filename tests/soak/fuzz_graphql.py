"""Test cases that schemathesis generates from the schema: every field, with any arguments that its types accept.

    python -m tests.soak.fuzz_graphql --cases 10000    # the main API, on a tenant with items of every kind
    python -m tests.soak.fuzz_graphql --minutes 20     # both APIs, in the states with which an application begins

For schemathesis it is the module of hooks, with strategies for our scalars and the check of each response.
"""

import argparse
import json
import os
import re
import subprocess
import sys
import tempfile
import zlib
from functools import partial
from pathlib import Path
from typing import Any

import graphql
import httpx
import schemathesis
from hypothesis import strategies as st
from schemathesis.graphql import nodes

from tests.harness.little_data.graphql_reads import MAIN_PATH, TYPED_PATH, read_typed_schema
from tests.harness.little_data.reads import STATEMENTS, TIMES
from tests.harness.little_data.states import RECORD_KEY, LittleTenant, State
from tests.harness.little_data.texts import choose_text
from tests.harness.repository import ROOT
from tests.harness.servers.internal_details import find_internals
from tests.harness.servers.serve_command import run_server
from tests.soak.fuzz_states import CALLERS, IDS, Round, count_outcome, next_headers, run_rounds

SEED = 20_261_129
SETTINGS = {"limits.wait_ms": 100}
SERVER_OPTIONS = ("--set", "limits.wait_ms=1")
"""Requests with a random `atLeast` position would otherwise wait for it in vain."""

_ERROR_CODE = re.compile(r'"extensions":\{"code":"(\w+)"')
_RANDOM_TEXTS_EVERY = 4
_TEXTS = st.text(max_size=12) | st.sampled_from(
    ("tea", "a" * 500, "' OR 1=1", "MATCH (n) RETURN n", "$x", "\u202e", ".")
)
_NUMBERS = st.integers(-(2**70), 2**70)


def _object_node(values: dict[str, str]) -> graphql.ObjectValueNode:
    fields = [
        graphql.ObjectFieldNode(name=graphql.NameNode(value=name), value=nodes.String(text))
        for name, text in values.items()
    ]
    return graphql.ObjectValueNode(fields=tuple(fields))


_POSITIONS = (st.integers(0, 60) | _NUMBERS).map(nodes.Int) | _TEXTS.map(nodes.String)
_TIMES = st.datetimes().map(lambda time: time.isoformat()) | st.sampled_from(
    ("2026-03-14T09:26:53Z", "2026-02-30", "now", "0001-01-01T00:00:00+14:00", "")
)
if CALLERS:
    # Only valid values reach a read, and the first and last days of the calendar are the likeliest to break it.
    _POSITIONS = st.integers(0, 3).map(nodes.Int)
    _TIMES = st.datetimes().map(lambda time: f"{time.isoformat()}Z") | st.sampled_from(
        (*TIMES, "0001-01-01T00:00:00Z", "9999-12-31T23:59:59Z")
    )

schemathesis.graphql.scalar("Position", _POSITIONS)
schemathesis.graphql.scalar("DateTime", _TIMES.map(nodes.String))
schemathesis.graphql.scalar(
    "JSON",
    _TEXTS.map(nodes.String) | _NUMBERS.map(nodes.Int) | st.booleans().map(nodes.Boolean) | st.just(nodes.Null)
    | st.floats(allow_nan=False, allow_infinity=False).map(nodes.Float)
    | st.dictionaries(st.from_regex(r"[a-z]\w{0,6}", fullmatch=True), _TEXTS, max_size=3).map(_object_node),
)  # fmt: skip

_TYPED_SCALARS = {
    "BigInt": _NUMBERS.map(str) | st.sampled_from(("0", str(2**63 - 1), str(-(2**63)))),
    "Date": st.dates().map(str),
    "LocalDateTime": st.datetimes().map(lambda time: time.isoformat()),
    "LocalTime": st.times().map(str),
    "Time": st.times().map(lambda time: f"{time}+02:00"),
    "Duration": st.sampled_from(("PT0S", "P1Y2M", "-P3DT4H", "PT0.000001S")) | _NUMBERS.map(lambda days: f"P{days}D"),
}
for _name, _values in _TYPED_SCALARS.items():
    schemathesis.graphql.scalar(_name, _values.map(nodes.String))
if IDS:
    schemathesis.graphql.scalar("ID", (st.sampled_from(IDS) | _TEXTS).map(nodes.String))


class _ArgumentSimplifier(graphql.Visitor):
    """Removes the arguments that restrict a result, and limits the page size."""

    def enter_argument(self, node: graphql.ArgumentNode, *_: object) -> Any:
        if node.name.value in ("after", "asOf", "validAt", "atLeast", "where", "kinds", "stream"):
            return graphql.REMOVE
        if node.name.value in ("first", "last"):
            return graphql.ArgumentNode(name=node.name, value=nodes.Int(5))
        return None


class _TextReplacer(graphql.Visitor):
    """Puts sentences of the corpus and statements in the place of random texts, which hardly ever name a time."""

    def __init__(self, number: int) -> None:
        super().__init__()
        text = choose_text(number, "")
        statement = STATEMENTS[number % len(STATEMENTS)].replace("$text", json.dumps(text, ensure_ascii=False))
        self._texts = dict.fromkeys(("text", "question", "search", "content"), text)
        self._texts |= {"query": statement, "code": RECORD_KEY, "now": TIMES[number % len(TIMES)]}

    def enter_argument(self, node: graphql.ArgumentNode | graphql.ObjectFieldNode, *_: object) -> Any:
        if node.name.value in self._texts and isinstance(node.value, graphql.StringValueNode):
            return type(node)(name=node.name, value=nodes.String(self._texts[node.name.value]))
        return None

    enter_object_field = enter_argument


class _RefusalRemover(graphql.Visitor):
    """Removes nulls, and the arguments whose random values are nearly always refused."""

    def enter_argument(self, node: graphql.ArgumentNode | graphql.ObjectFieldNode, *_: object) -> Any:
        is_refused = node.name.value in ("after", "before", "last", "minRelevance", "idempotencyKey", "ifVersion")
        return graphql.REMOVE if is_refused or isinstance(node.value, graphql.NullValueNode) else None

    enter_object_field = enter_argument


@schemathesis.hook
def before_call(context: schemathesis.HookContext, case: schemathesis.Case[Any], kwargs: dict[str, Any]) -> None:
    if CALLERS:
        case.headers = next_headers()


@schemathesis.hook
def map_body(context: schemathesis.HookContext, body: graphql.DocumentNode) -> graphql.DocumentNode:
    """Simplify the arguments of half of the cases, so that they return data: random arguments are usually refused."""
    number, is_kept = divmod(zlib.crc32(graphql.print_ast(body).encode()), 2)
    if CALLERS and number % _RANDOM_TEXTS_EVERY:
        body = graphql.visit(graphql.visit(body, _RefusalRemover()), _TextReplacer(number))
    if is_kept:
        return body
    simplified: graphql.DocumentNode = graphql.visit(body, _ArgumentSimplifier())
    return simplified


@schemathesis.check
def reveals_no_internals(
    ctx: schemathesis.CheckContext, response: schemathesis.Response, case: schemathesis.Case[Any]
) -> None:
    """Check that a response is not an internal error and reveals no implementation details."""
    content = response.content.decode()
    error_code = _ERROR_CODE.search(content)
    count_outcome(error_code[1] if error_code else "answered")
    assert response.status_code < 500, content
    assert '"INTERNAL"' not in content, content
    assert not (revealed := find_internals(content, str(case.body))), f"{revealed} in {content}"


def fuzz(url: str, cases: int, seed: int = SEED) -> subprocess.CompletedProcess[str]:
    """Run about this number of cases, distributed evenly over the fields of Query and Mutation."""
    ids = create_data(url)
    root_types = httpx.post(url, json={"query": ROOT_FIELDS}).json()["data"]["__schema"].values()
    cases_per_field = max(1, round(cases / sum(len(kind["fields"]) for kind in root_types)))
    command = [
        sys.executable, "-m", "schemathesis.cli", "run", url, "--checks", "reveals_no_internals", "--seed", str(seed),
        "--max-examples", str(cases_per_field), "--continue-on-failure", "--phases", "fuzzing", "--no-color",
        "--suppress-health-check", "all", "--generation-database", "none", "--request-timeout", "60",
    ]  # fmt: skip
    hooks = {"SCHEMATHESIS_HOOKS": "tests.soak.fuzz_graphql", "FUZZED_IDS": " ".join(ids), "PYTHONPATH": str(ROOT)}
    # It writes files of its own to the working directory.
    with tempfile.TemporaryDirectory() as folder:
        return subprocess.run(command, check=False, cwd=folder, env=os.environ | hooks, capture_output=True, text=True)


CREATE_ITEMS = """
    mutation {
        a: recordEvents(input: {stream: {key: "s"}, events: [{content: "Ada has tea."}, {content: "Bob"}]}) { ...R }
        b: remember(input: {text: "tea"}) { ...R }
        c: rememberGoal(input: {title: "tea"}) { ...R }
        d: rememberEntity(input: {name: "Ada"}) { ...R }
        e: rememberInsight(input: {text: "all drink tea"}) { ...R }
    }
    fragment R on Receipt { ids }
"""
CREATE_RELATION = """
    mutation ($a: ID!, $b: ID!) {
        a: link(input: {source: {id: $a}, target: {id: $b}, kind: "ABOUT"}) { ... on Receipt { ids } }
    }
"""
ROOT_FIELDS = "{ __schema { queryType { fields { name } } mutationType { fields(includeDeprecated: true) { name } } } }"


def create_data(url: str) -> list[str]:
    """Create items of every kind and a relation, so that the cases can find something. Return their IDs."""
    response = httpx.post(url, json={"query": CREATE_ITEMS}, timeout=60).json()
    ids: list[str] = [id_ for each in response["data"].values() for id_ in each["ids"]]
    body = {"query": CREATE_RELATION, "variables": {"a": ids[-1], "b": ids[-2]}}
    relation_ids: list[str] = httpx.post(url, json=body, timeout=60).json()["data"]["a"]["ids"]
    return ids + relation_ids


def count_cases(output: str) -> int:
    """Return the number of cases that a run generated, according to its output."""
    match = re.search(r"(\d+) generated", output.replace(",", ""))
    return int(match[1]) if match else 0


def _list_arguments(path: str, tenant: LittleTenant, folder: Path, *, writes: bool) -> list[str]:
    """Return the arguments of Schemathesis for one API. Only administrators may ask the server for its schema."""
    schema = ROOT / "schema.graphql"
    if path == TYPED_PATH:
        schema = folder / "typed.graphql"
        schema.write_text(read_typed_schema(tenant), "utf-8")

    selection = [] if writes else ["--include-name-regex", "^Query[.]"]
    return [
        str(schema),
        "--url",
        tenant.url + path,
        "--checks",
        "reveals_no_internals",
        "--mode",
        "positive",
        *selection,
    ]


def list_rounds() -> list[Round]:
    """Return the reads of both APIs in each state, and then all their fields, beginning with one record."""
    rounds = []
    for path in (MAIN_PATH, TYPED_PATH):
        states = [state for state in State if path == MAIN_PATH or state is not State.EMPTY_TENANT]
        rounds += [Round(path, state, partial(_list_arguments, path, writes=False)) for state in states]
        with_writes = partial(_list_arguments, path, writes=True)
        rounds.append(Round(f"{path} with writes", State.ONLY_RECORD, with_writes, writes=True))
    return rounds


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    length = parser.add_mutually_exclusive_group(required=True)
    length.add_argument("--cases", type=int, help="for all fields together")
    length.add_argument("--minutes", type=float, help="for all states together")
    parser.add_argument("--seed", type=int, default=SEED)
    arguments = parser.parse_args()

    if arguments.minutes:
        has_passed = run_rounds(list_rounds(), "tests.soak.fuzz_graphql", arguments.minutes, arguments.seed, SETTINGS)
        sys.exit(0 if has_passed else 1)

    with tempfile.TemporaryDirectory() as folder, run_server(Path(folder) / "data", *SERVER_OPTIONS) as address:
        run = fuzz(address, arguments.cases, arguments.seed)
    sys.stdout.write(run.stdout + run.stderr)
    sys.exit(run.returncode)


if __name__ == "__main__":
    main()
