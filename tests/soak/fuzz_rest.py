"""Send requests that Schemathesis generates from both OpenAPI descriptions, valid and invalid ones. No response may be
an internal error, or differ from its description.

    python -m tests.soak.fuzz_rest --examples 500    # for a user who has memories
    python -m tests.soak.fuzz_rest --minutes 20      # in the states with which an application begins

This module is also the hooks of Schemathesis.
"""

import argparse
import itertools
import os
import subprocess
import sys
import tempfile
from functools import partial
from pathlib import Path

import httpx
import schemathesis

from server.http.rest.mem0.memories import format_id
from server.http.rest.paths import DESCRIPTION, MEM0_DESCRIPTION
from tests.harness.little_data.reads import STATEMENTS
from tests.harness.little_data.rest_reads import list_read_routes
from tests.harness.little_data.states import USER, LittleTenant, State
from tests.harness.little_data.texts import choose_text
from tests.harness.repository import ROOT
from tests.harness.servers.serve_command import run_server
from tests.harness.ssl_contexts import share_default_context
from tests.soak.fuzz_states import CALLERS, IDS, Round, count_outcome, next_headers, run_rounds

share_default_context(httpx)  # Schemathesis imports this module in a process of its own, where no conftest.py has.

DESCRIPTIONS = (DESCRIPTION, MEM0_DESCRIPTION)
CHECKS = "not_a_server_error,status_code_conformance,content_type_conformance,response_schema_conformance"
CASE_NUMBERS, ADDITIVES = itertools.count(), itertools.count(100)
RANDOM_KEY_EVERY, VALID_BODY_EVERY = 20, 4
UNCHANGED_EVERY = 7
"""It has no divisor in common with the numbers of callers and kinds of text, which also take turns."""
KEPT_FIELDS = {
    "messages",
    "question",
    "text",
    "query",
    "key",
    "metadata",
    "filters",
    "where",
    "memories",
    "given_items",
}


def add_memory() -> str:
    """Return the ID that mem0's routes have for a new memory."""
    body = {"user_id": "ann", "messages": "Tea", "infer": False}
    return httpx.post(f"{os.environ['FUZZED_URL']}/memories", json=body, timeout=60).json()["results"][0]["id"]


def post_for_ann(route: str, **fields):
    return httpx.post(f"{os.environ['FUZZED_URL']}/api/{route}", json={"user": "ann", **fields}, timeout=60).json()


def create_valid_fields(path: str) -> dict[str, object]:
    """Return fields that a route of ours accepts. Random ones hardly ever name an item, or are a query."""
    if path in ("/api/changes", "/api/undo"):
        ids = post_for_ann("messages", messages=f"I am allergic to E{next(ADDITIVES)}.")["ids"]
        changes = post_for_ann("changes", ids=ids)["changes"]
        return {"ids": ids} if path == "/api/changes" else {"id": changes[0]["id"] if changes else ids[0]}
    item_id = add_memory().partition(".")[0]
    return {
        "messages": {"messages": "I like tea."}, "context": {"question": "Tea?"}, "search": {"text": "tea"},
        "answers": {"text": "Tea [1]", "given_items": [{"id": item_id, "version": 1, "label": "1"}]},
        "memories": {"text": "Likes tea"}, "forget": {"id": item_id}, "erase": {}, "query": {"query": "RETURN 1 AS n"},
        "documents": {"key": "notes", "text": "Tea is hot."}, "pin": {"id": item_id}, "unpin": {"id": item_id},
        "update": {"id": item_id, "text": "Green tea"}, "recap": {"conversation": "default"},
        "lessons": {"tool": "bash", "arguments": {"command": "brew tea"}, "result": "bash: brew: command not found"},
    }[path.removeprefix("/api/")]  # fmt: skip


def adapt_to_round(case, number: int) -> None:
    """Give a case the key of a caller, and most cases the user, an ID of the tenant and a sentence of the corpus. Half
    of those keep their random options."""
    case.headers = next_headers()
    if number % UNCHANGED_EVERY == 0:
        return

    if "memory_id" in (case.path_parameters or {}):
        case.path_parameters["memory_id"] = format_id(IDS[number % len(IDS)], USER)
        return

    is_ours = case.path.startswith("/api/")
    fields = case.body if isinstance(case.body, dict) else case.query
    if not isinstance(fields, dict) or "ping" in case.path or "batch" in case.path:
        return

    text = choose_text(number, "")
    values = {"question": text, "text": text, "messages": text, "query": text, "id": IDS[number % len(IDS)]}
    if case.path == "/api/query":
        values["query"] = STATEMENTS[number // UNCHANGED_EVERY % len(STATEMENTS)]
        fields["parameters"] = {"text": text}
    if number // len(CALLERS) % 2:
        for name in fields.keys() - {*values, "parameters", "ids", "key", "given_items"}:
            del fields[name]

    fields.update({name: value for name, value in values.items() if name in fields})
    fields["user" if is_ours else "user_id"] = USER


@schemathesis.hook
def after_call(context, case, response) -> None:
    count_outcome(str(response.status_code))


@schemathesis.hook
def before_call(context, case, kwargs) -> None:
    """Send few cases with their random key, and give half of them a user who has memories, and few options. Otherwise
    most are refused before they reach a handler."""
    number = next(CASE_NUMBERS)
    if CALLERS:
        adapt_to_round(case, number)
        return

    if number % RANDOM_KEY_EVERY != 1:
        case.headers = {}
    if number % 2:
        return
    field = "user" if case.path.startswith("/api/") else "user_id"
    if "memory_id" in (case.path_parameters or {}):
        case.path_parameters["memory_id"], case.query = add_memory(), {}
    elif case.path.startswith("/api/") and case.method != "GET" and number % VALID_BODY_EVERY == 0:
        case.body, case.media_type = {"user": "ann", **create_valid_fields(case.path)}, "application/json"
    elif isinstance(case.body, dict):
        kept = {name: value for name, value in case.body.items() if name in KEPT_FIELDS}
        case.body = kept if "batch" in case.path else {**kept, field: "ann"}
    elif "ping" not in case.path and "entities" not in case.path:
        case.query = {field: "ann"}


def fuzz(folder: Path, description: str, examples: int, seed: int = 1) -> tuple[subprocess.CompletedProcess[str], str]:
    """Run this number of `examples` for each operation. Return the process of Schemathesis, and the server's log."""
    with run_server(folder / "data") as graphql_url:
        url = graphql_url.removesuffix("/graphql")
        messages = ["I am allergic to peanuts.", "I have to call the dentist on Friday."]
        httpx.post(f"{url}/memories", json={"user_id": "ann", "messages": messages}, timeout=60).raise_for_status()
        command = [
            sys.executable, "-m", "schemathesis.cli", "run", url + description, "--checks", CHECKS, "--seed", str(seed),
            "--max-examples", str(examples), "--continue-on-failure", "--phases", "fuzzing", "--mode", "all",
            "--no-color", "--suppress-health-check", "all", "--generation-database", "none", "--request-timeout", "60",
        ]  # fmt: skip
        hooks = {"SCHEMATHESIS_HOOKS": "tests.soak.fuzz_rest", "FUZZED_URL": url, "PYTHONPATH": str(ROOT)}
        process = subprocess.run(
            command, cwd=folder, env=os.environ | hooks, capture_output=True, text=True, check=False
        )
    return process, (folder / "serve.log").read_text()


def _list_arguments(description: str, tenant: LittleTenant, folder: Path, *, writes: bool) -> list[str]:
    names = [] if writes else [f"{route.method} {route.path}" for route in list_read_routes()]
    selection = [f"--include-name={name}" for name in names if ("/api/" in name) == (description == DESCRIPTION)]
    return [tenant.url + description, "--checks", CHECKS, "--mode", "all", *selection]


def list_rounds() -> list[Round]:
    """Return the reads of both descriptions in each state, and then all their routes, beginning with one record."""
    rounds = []
    for description in DESCRIPTIONS:
        rounds += [Round(description, state, partial(_list_arguments, description, writes=False)) for state in State]
        with_writes = partial(_list_arguments, description, writes=True)
        rounds.append(Round(f"{description} with writes", State.ONLY_RECORD, with_writes, writes=True))
    return rounds


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--examples", type=int, default=200, help="for each operation")
    parser.add_argument("--minutes", type=float, help="for all states together")
    parser.add_argument("--seed", type=int, default=1)
    arguments = parser.parse_args()

    if arguments.minutes:
        has_passed = run_rounds(list_rounds(), "tests.soak.fuzz_rest", arguments.minutes, arguments.seed)
        sys.exit(0 if has_passed else 1)

    status = 0
    for description in DESCRIPTIONS:
        with tempfile.TemporaryDirectory() as folder:
            process, log = fuzz(Path(folder), description, arguments.examples, arguments.seed)
        print(process.stdout, process.stderr, *(line for line in log.splitlines() if '"error"' in line), sep="\n")
        status |= process.returncode
    sys.exit(status)


if __name__ == "__main__":
    main()
