"""`memql doctor` reports the backlog of a language model that only the running server's settings name."""

import pytest

import memql
from server.config.settings import Settings
from server.diagnosis.model_backlog import check_model_backlog
from tests.harness.clients.operations import settle
from tests.harness.embedding_api import serve_api, status_response
from tests.harness.servers.opened_directory import SETTINGS, forked_program
from tests.harness.summarized_chat import open_with_model
from tests.harness.waiting import wait_until

pytestmark = pytest.mark.slow


def diagnose(path):
    return " ".join(finding.message for finding in check_model_backlog(Settings(data=path)))


def test_running_server_is_asked_for_its_model(tmp_path):
    with serve_api(status_response(503)) as api, open_with_model(tmp_path, api) as db:
        assert diagnose(tmp_path) == "no message waits for the language model"
        db.user("ann").add("I live in Porto.")
        wait_until(lambda: "events wait for the language model: 1," in diagnose(tmp_path))


def test_nothing_is_said_without_a_model(tmp_path):
    with memql.open(tmp_path, settings=SETTINGS, program=forked_program()) as db:
        db.user("ann").add("I live in Porto.")
        settle(db)
        assert diagnose(tmp_path) == ""
    assert diagnose(tmp_path) == ""
