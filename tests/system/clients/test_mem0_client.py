"""The real JavaScript client of mem0, with nothing changed but its host and its key."""

import json
import os
import subprocess

import pytest

from tests.harness.clients.node import find_node
from tests.harness.repository import ROOT
from tests.harness.servers.default_server import memql_db, memql_server
from tests.harness.servers.rest_clients import create_key

pytestmark = pytest.mark.installation

__all__ = ["memql_db", "memql_server"]

PACKAGES = ROOT / "tests" / "harness" / "npm" / "mem0_client"


def test_a_memory_from_addition_to_deletion(memql_db, tmp_path) -> None:
    node = find_node(PACKAGES, "mem0's JavaScript client is not tested")
    command = [node, "client.mjs", memql_db.url, create_key(memql_db, "app", "SERVICE")]
    environment = os.environ | {"MEM0_TELEMETRY": "false", "MEM0_DIR": str(tmp_path)}
    process = subprocess.run(command, cwd=PACKAGES, env=environment, capture_output=True, text=True, check=False)
    assert (process.returncode, process.stderr) == (0, "")
    assert json.loads(process.stdout) == {
        "found": [True, "ann", "chef", {"topicName": "health"}],
        "listed": ["I am allergic to peanuts.", "Likes tea"],
        "updated": ["I am allergic to walnuts.", "Likes coffee"],
        "history": [["ADD", None], ["UPDATE", "I am allergic to peanuts."], ["DELETE", "I am allergic to walnuts."]],
        "left": ["Likes coffee"],
        "withoutUser": "ValidationError",
        "atEnd": [],
    }
