"""Send requests that Schemathesis generates from both OpenAPI descriptions, valid and invalid ones. No response may be
an internal error, or differ from its description.

    python -m tests.soak.fuzz_rest --examples 500

This module is also the hooks of Schemathesis.
"""

import argparse
import itertools
import os
import subprocess
import sys
import tempfile
from pathlib import Path

import httpx
import schemathesis

from server.http.rest.paths import DESCRIPTION, MEM0_DESCRIPTION
from tests.harness.repository import ROOT
from tests.harness.servers.serve_command import run_server
from tests.harness.ssl_contexts import share_default_context

share_default_context(httpx)  # Schemathesis imports this module in a process of its own, where no conftest.py has.

DESCRIPTIONS = (DESCRIPTION, MEM0_DESCRIPTION)
CHECKS = "not_a_server_error,status_code_conformance,content_type_conformance,response_schema_conformance"
CASE_NUMBERS, ADDITIVES = itertools.count(), itertools.count(100)
RANDOM_KEY_EVERY, VALID_BODY_EVERY = 20, 4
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
        "update": {"id": item_id, "text": "Green tea"},
    }[path.removeprefix("/api/")]  # fmt: skip


@schemathesis.hook
def before_call(context, case, kwargs) -> None:
    """Send few cases with their random key, and give half of them a user who has memories, and few options. Otherwise
    most are refused before they reach a handler."""
    number = next(CASE_NUMBERS)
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


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--examples", type=int, default=200, help="for each operation")
    parser.add_argument("--seed", type=int, default=1)
    arguments, status = parser.parse_args(), 0
    for description in DESCRIPTIONS:
        with tempfile.TemporaryDirectory() as folder:
            process, log = fuzz(Path(folder), description, arguments.examples, arguments.seed)
        print(process.stdout, process.stderr, *(line for line in log.splitlines() if '"error"' in line), sep="\n")
        status |= process.returncode
    sys.exit(status)


if __name__ == "__main__":
    main()
