"""An imitated coding agent, which runs the hooks that `memql hook --print-settings` gives it."""

import json
import os
import subprocess

from tests.harness.repository import ROOT
from tests.harness.servers.opened_directory import forked_program
from tests.harness.waiting import MAX_SECONDS

ENVIRONMENT = {"PYTHONPATH": str(ROOT), "MEMQL_EMBEDDER": "none"}


def stop_reading_calls(db):
    """Make the tenant like one of an earlier release, for which the hook writes its own accounts of commands."""
    db.graphql("mutation { configureTenant(input: {readCalls: false}) { __typename } }")


class Agent:
    """Sends the events of one session in one folder."""

    def __init__(self, name, folder, *options, timeout=MAX_SECONDS):
        command = [*forked_program(), "hook", "--print-settings", name, f"--timeout={timeout}", *options]
        self.hooks = json.loads(subprocess.run(command, capture_output=True, check=True).stdout)["hooks"]
        self.fields = {"session_id": "s1", "cwd": str(folder)}
        if name == "cursor":
            self.fields = {"conversation_id": "g1", "workspace_roots": [str(folder)]}

    def send(self, event, **fields):
        (entry,) = self.hooks[event]
        command = entry["hooks"][0]["command"] if "hooks" in entry else entry["command"]
        text = json.dumps({"hook_event_name": event, **self.fields, **fields})
        environment = {name: value for name, value in os.environ.items() if name != "CLAUDE_PROJECT_DIR"} | ENVIRONMENT
        process = subprocess.run(
            command, shell=True, input=text, capture_output=True, text=True, env=environment, check=True
        )
        return json.loads(process.stdout or "null")
