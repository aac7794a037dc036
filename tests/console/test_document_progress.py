"""The console shows how far the work after a large sync is."""

import threading

from playwright.sync_api import Browser, expect

from tests.harness.accessibility import find_violations
from tests.harness.embedding_api import WIDTH, serve_api, valid_response
from tests.harness.servers.server_process import ServerProcess
from tests.harness.waiting import MAX_SECONDS

PUT = """mutation { putDocument(input: {key: "pumps", text: "# Pumps\\n\\nOil it.\\n\\n## Winter\\n\\nDrain it.",
    background: true}) { __typename } }"""


def test_progress_is_shown_until_the_work_is_done(browser: Browser, tmp_path) -> None:
    may_respond = threading.Event()
    with serve_api(lambda handler: may_respond.wait(MAX_SECONDS) and valid_response(handler)) as api:
        embedding = {"embedder": "openai", "embedding.base_url": api.url, "embedding.dimensions": WIDTH}
        server = ServerProcess(tmp_path, **embedding)
        server.start()
        try:
            server.execute(PUT)
            with browser.new_context(base_url=server.url.removesuffix("/graphql")) as context:
                page = context.new_page()
                page.goto("/documents?tenant=default")
                main = page.get_by_role("main")
                expect(main).to_contain_text("Less than a minute is left.")
                expect(main).to_contain_text("Vectors0 of 2 sections")
                assert find_violations(page) == []

                may_respond.set()
                expect(main.get_by_role("progressbar")).to_have_count(0, timeout=MAX_SECONDS * 1000)
        finally:
            may_respond.set()
            server.stop()
