"""Apollo Client and urql with their defaults, and with the cache that the manual describes."""

import json
import re
import subprocess
from pathlib import Path

import httpx
import pytest

from server.graphql.execution.documents import document_id
from tests.harness.clients.node import find_node
from tests.harness.repository import ROOT
from tests.harness.servers.serve_command import run_server
from tests.harness.waiting import MAX_SECONDS

pytestmark = pytest.mark.installation

PACKAGES = ROOT / "tests" / "harness" / "npm" / "graphql_clients"
TRUSTED_DOCUMENTS = (
    "query Count {\n  memories {\n    totalCount\n  }\n}",
    "query Count {\n  memories {\n    totalCount\n    __typename\n  }\n}",
)
"""One query, as urql and as Apollo print it."""
REMEMBER = 'mutation { remember(input: {text: "tea"}) { ... on Receipt { ids } } }'
CORRECT = 'mutation ($id: ID!) { correctItem(input: {id: $id, set: {text: "coffee"}}) { ... on Receipt { ids } } }'


def run_clients(directory: Path, *options: str):
    """Return the report of the clients about a server with these options."""
    node = find_node(PACKAGES, "Apollo Client and urql are not tested")
    cache = re.search(
        r"```js\n(const cache.*?)```", (ROOT / "docs/guides/typed-clients.md").read_text("utf-8"), re.DOTALL
    )[1]
    with run_server(directory / "data", *options, crash=True) as url, httpx.Client(timeout=MAX_SECONDS) as http:
        id_ = http.post(url, json={"query": REMEMBER}).json()["data"]["remember"]["ids"][0]
        response = http.post(url, json={"query": CORRECT, "variables": {"id": id_}})
        assert '"ids"' in response.text, response.text
        command = [node, "clients.mjs", url, cache]
        process = subprocess.run(command, cwd=PACKAGES, capture_output=True, text=True, timeout=120, check=False)
    assert process.returncode == 0, process.stderr
    return json.loads(process.stdout)


@pytest.fixture(scope="module")
def report(tmp_path_factory):
    return run_clients(tmp_path_factory.mktemp("clients"))


def test_urql_works_with_its_defaults(report) -> None:
    """It sends queries by GET, and always accepts events too."""
    assert report["urql"] == {
        "result": ["coffee", "DeclareLabelPayload", ["searchStream"]],
        "requests": ["GET text", "POST text", "POST text"],
    }


def test_persisted_queries_fall_back_to_texts(report) -> None:
    """Without trusted documents, the clients try a hash only once."""
    for name in ("persistedUrql", "persistedApollo", "persistedApolloByGet"):
        assert report[name]["result"] == [1, 1]
        assert [request.split()[1] for request in report[name]["requests"]] == ["hash", "text", "text"], name


def test_persisted_queries_name_trusted_documents(tmp_path) -> None:
    manifest = tmp_path / "manifest.json"
    operations = [{"id": document_id(text).removeprefix("sha256:"), "body": text} for text in TRUSTED_DOCUMENTS]
    manifest.write_text(json.dumps({"format": "apollo-persisted-query-manifest", "operations": operations}))
    report = run_clients(tmp_path, "--set", f"requests.documents={manifest}")
    for name, method in (("persistedUrql", "GET"), ("persistedApollo", "POST"), ("persistedApolloByGet", "GET")):
        assert report[name] == {"result": [1, 1], "requests": [f"{method} hash"] * 2}, name


def test_documented_cache_keeps_versions_apart(report) -> None:
    """Whether or not a query selects the version. The default cache merges them, as the manual warns."""
    for name in ("documented", "documentedWithoutVersion"):
        assert report["history"][name]["current"] == "coffee"
        assert sorted(report["history"][name]["versions"]) == ["coffee", "tea"]
    assert len(set(report["history"]["default"]["versions"])) == 1
