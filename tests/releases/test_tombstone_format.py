"""Later releases understand the tombstones that erasures have left, in each format."""

import subprocess
from pathlib import Path

import pytest

import memql
from tests.harness.servers.opened_directory import forked_program

EXPORT = Path(__file__).with_name("tombstones-1.jsonl")
"""Ann has said the same in two conversations. The message was erased in one, and the other was erased whole."""


@pytest.mark.slow
def test_version_1_is_read(tmp_path):
    subprocess.run([*forked_program(), "import", EXPORT, "--data", tmp_path], check=True)
    with memql.open(tmp_path, program=forked_program()) as db:
        for key in ("message", "whole"):
            added = db.user("ann").add(["I owe 8k on a credit card.", "I play the oboe."], conversation=key)
            assert (added.known_count, len(added.ids)) == (1, 1)


@pytest.mark.slow
def test_version_2_is_read(tmp_path):
    """Ann has erased a kept-out conversation, one of fiction, and a withheld message with an echo."""
    export = EXPORT.with_name("tombstones-2.jsonl")
    subprocess.run([*forked_program(), "import", export, "--data", tmp_path], check=True)
    with memql.open(tmp_path, program=forked_program()) as db:
        ann = db.user("ann")
        for key in ("incognito", "quest"):
            ann.add("I work at Globex.", conversation=key)
        assert not ann.facts()
        assert "depot" in str(ann.memories())
        assert "depot" not in ann.context("Has the parcel left the depot?").text
