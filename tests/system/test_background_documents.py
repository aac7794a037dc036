"""A real server finishes a deferred document after a kill, with parallel calls of an embedding API."""

import threading

import memql
from tests.harness.embedding_api import WIDTH, valid_response
from tests.harness.remote_embedder import api
from tests.harness.servers.server_process import ServerProcess
from tests.harness.waiting import MAX_SECONDS, wait_until

__all__ = ["api"]

PUT = """mutation ($sections: [DocumentSectionInput!]) {
    putDocument(input: {key: "parts", title: "Parts", sections: $sections, domain: ORGANIZATION, background: true}) {
        ... on Receipt { position }
    }
}"""
PROGRESS = "{ documentProgress { sections sectionsWithoutVectors unreadSections secondsLeft } }"
SECTIONS = [{"text": f"Valve {number} needs grease."} for number in range(300)]
DONE = {"sections": 300, "sectionsWithoutVectors": 0, "unreadSections": 0, "secondsLeft": 0}


def list_section_requests(api):
    return [request.texts for request in api.requests if request.texts[0].startswith("Parts")]


def test_kill_during_the_embedding_loses_nothing_and_partitions_copy_the_vectors(tmp_path, api):
    may_respond = threading.Event()

    def respond(handler):
        if handler.recorded_request.texts[0].startswith("Parts"):
            may_respond.wait(MAX_SECONDS)
        valid_response(handler)

    api.default = respond
    embedding = {"embedder": "openai", "embedding.base_url": api.url, "embedding.dimensions": WIDTH}
    server = ServerProcess(tmp_path, **embedding)
    server.start()
    db = memql.connect(server.url, tenant="shop")
    try:
        server.execute('mutation { createTenant(input: {name: "shop", partitions: 2}) { __typename } }')
        db.graphql(PUT, {"sections": SECTIONS})
        wait_until(lambda: len(list_section_requests(api)) == 3)  # All are under way at once.

        user = db.user("ann")
        user.add([{"role": "user", "content": "My bike is green."}])
        context = user.context("Does valve 217 need grease?")
        assert "Valve 217" in context.text
        assert "vector" not in context.text
        assert any(notice.startswith("300 items have no vector") for notice in context.notices)
        assert db.graphql(PROGRESS)["documentProgress"]["sectionsWithoutVectors"] == 300

        server.kill()
        db.close()
        api.requests.clear()
        may_respond.set()
        server.restart()
        db = memql.connect(server.url, tenant="shop")
        db.graphql("{ position(waitForMemories: true) }")
        assert db.graphql(PROGRESS)["documentProgress"] == DONE
        assert sum(map(len, list_section_requests(api))) == 300
        assert not any("no vector" in notice for notice in db.user("ann").context("Valve 217?").notices)
    finally:
        may_respond.set()
        db.close()
        server.stop()
