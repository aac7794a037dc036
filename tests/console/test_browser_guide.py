"""The guide to calling the typed API from a browser: its page runs in Chromium, on another origin than the server.

A fence with a file name creates that file, and the indented commands must succeed. The test changes only the ports.
"""

import shlex
import threading
import tomllib
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import NamedTuple

import pytest
from markdown_it import MarkdownIt
from playwright.sync_api import Browser, Page, expect

from tests.harness.repository import ROOT
from tests.harness.servers.forked_process import shared_fork_server
from tests.harness.servers.server_process import ServerProcess

BLOCKS = MarkdownIt().parse((ROOT / "docs" / "guides/browser.md").read_text("utf-8"))
FILES = {block.info.partition(" file=")[2]: block.content for block in BLOCKS if " file=" in block.info}
PREPARATION, WRITES = (block.content for block in BLOCKS if block.type == "code_block")
PASSWORD = "seven lanterns by the weir"


class Application(NamedTuple):
    server: ServerProcess
    folder: Path
    page_port: int

    def run(self, commands: str) -> None:
        """Run them in processes of their own, since Playwright has this thread's event loop."""
        for line in commands.splitlines():
            words = [str(self.folder / word) if word in FILES else word for word in shlex.split(line)[1:]]
            if words[:2] == ["accounts", "create"]:
                words += ("--password-file", str(self.folder / "password"))
            assert shared_fork_server().start("server.cli", *words, "--url", self.server.url).wait() == 0, line


@contextmanager
def serve_folder(folder: Path) -> Iterator[int]:
    """Yield the port of a server for these files."""
    with ThreadingHTTPServer(("127.0.0.1", 0), partial(SimpleHTTPRequestHandler, directory=folder)) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server.server_port
        finally:
            server.shutdown()


@pytest.fixture(scope="module")
def application(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Application]:
    folder = tmp_path_factory.mktemp("browser")
    (folder / "site").mkdir()
    (folder / "password").write_text(PASSWORD)

    with serve_folder(folder / "site") as port:
        origins = tomllib.loads(FILES["memql.toml"])["auth"]["origins"].replace("5173", str(port))
        server = ServerProcess(folder / "data", **{"auth.origins": origins})
        for name, text in FILES.items():
            (folder / name).write_text(text.replace("8484", str(server.port)), "utf-8")

        server.start()
        try:
            application = Application(server, folder, port)
            application.run(PREPARATION)
            yield application
        finally:
            server.stop()


@pytest.fixture
def tab(browser: Browser) -> Iterator[Page]:
    with browser.new_context() as context:
        yield context.new_page()


def sign_in(tab: Page, password: str = PASSWORD) -> None:
    tab.get_by_placeholder("Name").fill("ann")
    tab.get_by_placeholder("Password").fill(password)
    tab.get_by_role("button", name="Sign in").click()


def test_user_signs_in_adds_a_note_and_follows_only_her_own(application: Application, tab: Page) -> None:
    notes = tab.get_by_role("listitem")
    tab.goto(f"http://localhost:{application.page_port}")
    sign_in(tab, "not her password")
    expect(tab.get_by_role("status")).to_contain_text("password")

    sign_in(tab)
    tab.get_by_placeholder("Note").fill("Buy <b>tea</b>")
    tab.get_by_role("button", name="Add").click()
    expect(notes).to_have_text(["Buy <b>tea</b>"])

    # Bob writes first, so his note would be there by the time that Ann's is.
    application.run(WRITES)
    expect(notes).to_have_text(["Buy <b>tea</b>", "Call the plumber"])
    application.run("""memql query "MATCH (n:Note) WHERE n.text STARTS WITH 'Buy' DELETE n" --as ann""")
    expect(notes).to_have_text(["Call the plumber"])

    # A new password ends her token, as its expiry would.
    application.run(f"memql accounts password ann --password-file {application.folder / 'password'}")
    expect(tab.get_by_role("button", name="Sign in")).to_be_visible()

    tab.reload()
    sign_in(tab)
    expect(notes).to_have_text(["Call the plumber"])


def test_page_of_another_origin_is_refused(application: Application, tab: Page) -> None:
    tab.goto(f"http://127.0.0.1:{application.page_port}")
    sign_in(tab)
    expect(tab.get_by_role("status")).to_contain_text("Failed to fetch")
