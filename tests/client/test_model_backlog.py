"""Where a real server shows what its language model has yet to read. The model is a local imitation."""

import httpx
import pytest

import memql
from server.config.settings import Settings
from server.diagnosis.model_backlog import check_model_backlog
from tests.harness.embedding_api import serve_api, status_response
from tests.harness.servers.opened_directory import SETTINGS, forked_program
from tests.harness.summarized_chat import open_with_model, respond
from tests.harness.waiting import MAX_SECONDS, wait_until

pytestmark = pytest.mark.slow


def read_backlog(db):
    query = "{ operations { modelBacklog { waitingEvents problem unreadMessages estimatedCalls notice } } }"
    return db.graphql(query)["operations"]["modelBacklog"]


def diagnose(path):
    (finding,) = check_model_backlog(Settings(data=path, language_model="openai"))
    return f"{finding.status}: {finding.message}"


def test_outage_is_shown_and_the_server_stays_ready(tmp_path):
    with serve_api(status_response(503)) as api, open_with_model(tmp_path, api) as db:
        db.user("ann").add("I live in Porto.")
        wait_until(lambda: read_backlog(db)["problem"])
        headers = {"authorization": f"Bearer {(tmp_path / 'admin.key').read_text().strip()}"}
        with httpx.Client(base_url=db.url, headers=headers, trust_env=False, timeout=MAX_SECONDS) as http:
            report, metrics = http.get("/readyz").json(), http.get("/metrics").text
        facts = report["tenants"]["default"]["facts"]
        assert (report["status"], facts["waiting_events"], facts["lag"] > 0) == ("ready", 1, True)
        assert "503" in facts["problem"]
        assert 'memql_model_waiting_events{tenant="default"} 1' in metrics
        assert 'memql_model_failing{tenant="default"} 1' in metrics
        assert "wait for the language model: 1," in diagnose(tmp_path)
        assert ["language model" in str(db.user(it).context("Home?").notices) for it in ("ann", "bo")] == [True, False]
        api.default = respond
        wait_until(lambda: not any(read_backlog(db).values()))


def test_turning_a_model_on_says_what_is_unread(tmp_path, caplog):
    with memql.open(tmp_path, settings=SETTINGS, program=forked_program()) as db:
        for text in ("I live in Porto.", "I have a cat."):
            db.user("ann").add(text, conversation=text)
        db.user("ann").memories()
        assert read_backlog(db) is None
    notice = "has not read 2 older messages; `memql consolidate` would take about 2 calls and "
    assert notice in diagnose(tmp_path)
    with serve_api(respond) as api, open_with_model(tmp_path, api) as db:
        assert caplog.text.count(notice) == 1
        db.graphql("mutation { consolidate(input: {}) { __typename } }")
        assert not any(read_backlog(db).values())
        assert diagnose(tmp_path).startswith("ok")
