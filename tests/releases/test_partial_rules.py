"""A series goes on although its words give no rule any more. The sentences are model-written."""

import subprocess
from datetime import timedelta
from pathlib import Path

import pytest

from tests.harness.servers.default_server import open_with_defaults
from tests.harness.servers.opened_directory import forked_program
from tests.harness.waiting import wait_until
from tests.releases.sample_chats import derive_again, say

EXPORT = Path(__file__).with_name("partial-rules.jsonl")
"""From 0.5.0. Ann has a reminder for "every day at 7pm unless it rains", and has reported it done on 1 June 2026."""


@pytest.mark.slow
def test_stored_rule_stays_until_its_words_are_corrected(tmp_path):
    subprocess.run([*forked_program(), "import", EXPORT, "--data", tmp_path], check=True)
    with open_with_defaults(tmp_path) as db:
        ann = db.user("ann")
        (task,) = ann.tasks()
        derive_again(db)
        assert [(each.id, each.due_at) for each in ann.tasks()] == [(task.id, task.due_at)]
        say(ann, 2, "I watered the ferns.")
        assert [(each.recurrence, each.due_at) for each in ann.tasks()] == [("FREQ=DAILY", task.due_at + timedelta(1))]
        ann.update(ann.memories()[0].id, "Remind me to water the ferns every few days.")
        wait_until(lambda: not any(each.recurrence for each in ann.tasks(status=None)))
