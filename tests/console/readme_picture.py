"""Take the README's picture: the query that the home page of the demo offers, with its result.

    .venv/bin/python -m tests.console.readme_picture

It needs Chromium, and the console and the models that `./run` installs.
"""

import tempfile
from datetime import UTC, datetime
from pathlib import Path

from playwright.sync_api import expect

import memql
from server.cli import demo_shop
from tests.console.conftest import launch_chromium
from tests.harness.repository import ROOT
from tests.harness.servers.server_process import ServerProcess

PICTURE = ROOT / "docs" / "console.png"
SETTLE_MS = 2_000
"""For the layout of the picture and the counts of the schema."""


def load_shop(url: str) -> None:
    with memql.connect(url) as db:
        db.graphql('mutation { createTenant(input: {name: "demo-shop"}) { __typename } }')
    with memql.connect(url, tenant=demo_shop.TENANT) as db:
        demo_shop.load_shop(db, ROOT / "examples" / "shop", datetime.now(UTC))
        assert demo_shop.find_outdated_answer(db)


def take_picture(url: str) -> None:
    with launch_chromium() as browser:
        page = browser.new_page(viewport={"width": 1400, "height": 800}, locale="en-GB", timezone_id="UTC")
        page.goto(url.removesuffix("graphql"))
        page.get_by_role("link", name="Follow complaints").click()
        expect(page.get_by_text("13 nodes")).to_be_visible()
        page.wait_for_timeout(SETTLE_MS)
        page.screenshot(path=PICTURE)


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        server = ServerProcess(Path(folder) / "data", embedder="minilm", fact_extractor="parser")
        server.start()
        try:
            load_shop(server.url)
            take_picture(server.url)
        finally:
            server.stop()


if __name__ == "__main__":
    main()
