"""The console in a real browser, against a server with the example data."""

import shutil
import subprocess
from collections.abc import Generator, Iterator
from contextlib import ExitStack, contextmanager
from functools import cache
from pathlib import Path

import pytest
from playwright.sync_api import Browser, Page, expect, sync_playwright

from tests.harness.repository import ROOT
from tests.harness.rule_extractor import commands_use_rules
from tests.harness.servers.forked_process import shared_fork_server
from tests.harness.servers.server_process import ServerProcess
from tests.harness.shared_data import copy_shared_data
from tests.harness.waiting import MAX_SECONDS

__all__ = ["commands_use_rules"]

CHROMIUM = shutil.which("chromium-headless-shell") or "/usr/bin/chromium"
"""Debian's builds: Playwright's own browsers are not on the package index. The first is the kind that Playwright uses
by default, and opens a page in half the time."""

DISABLED_FEATURES = (
    # Chromium would load the pages of its address bar for each tab, which takes a second and is never shown.
    "WebUIOmniboxPopup", "WebUIOmniboxAimPopup",
    # The option replaces Playwright's, which has these: they send requests to other hosts, or delay a page's events.
    "AimEnabled", "HttpsFirstBalancedModeAutoEnable", "HttpsUpgrades", "LensOverlay", "MediaRouter",
    "NetworkTimeServiceQuerying", "OptimizationHints", "PreconnectToSearch", "PaintHolding",
    "AvoidUnnecessaryBeforeUnloadCheckSync", "AvoidCorsURLLoaderRestartOnRedirect", "DestroyProfileOnBrowserClose",
    "SuppressFullscreenFromUnfocusedView", "ThirdPartyStoragePartitioning",
)  # fmt: skip

EXAMPLES = ROOT / "examples" / "cliff-lift"

TIMEOUT_MS = MAX_SECONDS * 1_000
"""Longest time for an expectation, as for an action by default. Shared machines can be slow, and a page that has lost
its server tries to connect every ten seconds."""


@pytest.fixture(scope="session")
def example_server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ServerProcess]:
    """A server with the example data in the tenant `demo`. Tests that write use items of their own. The names of
    their tenants sort after `demo`, since an address without a tenant opens the first one with data."""
    # Only what a test does may end a query.
    limits = {"limits.query_steps": 2**60}
    server = ServerProcess(copy_shared_data(tmp_path_factory, "console", _import_examples), **limits)
    server.start()
    try:
        yield server
    finally:
        server.stop()


def _import_examples(data: Path) -> None:
    server = ServerProcess(data)
    server.start()
    try:
        entities, *streams = sorted(EXAMPLES.glob("*.jsonl"), key=lambda path: path.name != "entities.jsonl")
        _run_memql("tenants", "create", "demo", "--url", server.url)
        _run_memql("import", entities, *streams, "--wait", "--tenant", "demo", "--url", server.url)
    finally:
        server.stop()


def _run_memql(*words: object) -> None:
    assert shared_fork_server().start("server.cli", *map(str, words), stdout=subprocess.DEVNULL).wait() == 0


_browser_stack = ExitStack()


@cache
def _open_browser() -> Browser:
    return _browser_stack.enter_context(launch_chromium())


@pytest.fixture(scope="module")
def browser() -> Browser:
    """Chromium, which takes a second to start, and therefore serves the next modules of this folder too."""
    return _open_browser()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_teardown(nextitem: pytest.Item | None) -> Generator[None]:
    """Close Chromium before a test of another folder: while Playwright runs, no asynchronous test can."""
    try:
        return (yield)
    finally:
        if nextitem is None or nextitem.path.parent != Path(__file__).parent:
            _open_browser.cache_clear()
            _browser_stack.close()


@contextmanager
def launch_chromium(*options: str) -> Iterator[Browser]:
    if not Path(CHROMIUM).exists():
        pytest.skip("needs Chromium: apt-get install chromium-headless-shell")
    expect.set_options(timeout=TIMEOUT_MS)
    with sync_playwright() as playwright:
        arguments = [f"--disable-features={','.join(DISABLED_FEATURES)}", *options]
        browser = playwright.chromium.launch(executable_path=CHROMIUM, args=arguments)
        yield browser
        browser.close()


@pytest.fixture
def page(browser: Browser, example_server: ServerProcess) -> Iterator[Page]:
    """A browser tab on the tenant `demo`: `page.goto("/ask")`. At the end, the page must have reported no error and
    sent no request to another host."""
    origin = example_server.url.removesuffix("/graphql")
    context = browser.new_context(base_url=origin, viewport={"width": 1280, "height": 800})
    page = context.new_page()
    problems: list[str] = []
    page.on("console", lambda message: problems.append(message.text) if message.type == "error" else None)
    page.on("pageerror", lambda error: problems.append(str(error)))
    page.on("request", lambda request: None if _is_own(request.url, origin) else problems.append(request.url))
    yield page
    context.close()
    assert problems == []


def _is_own(url: str, origin: str) -> bool:
    return url.startswith((origin, "data:", "blob:", origin.replace("http", "ws")))
