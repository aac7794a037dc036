"""The web console: its page, its files, and the headers that protect them."""

import gzip
import re
from collections.abc import AsyncIterator, Callable
from pathlib import Path
from typing import Any

import httpx
import pytest

from server.config.auth_settings import Auth
from server.config.settings import Settings
from tests.harness.waiting import MAX_SECONDS

PAGE = """<!doctype html><html><head><base href="/" /><meta property="csp-nonce" nonce="__CSP_NONCE__">
<script type="module" src="./assets/index-a1b2.js"></script></head></html>"""
SCRIPT = "console.log('tea')\n" * 100
HTML = {"accept": "text/html,application/xhtml+xml,*/*;q=0.8"}


@pytest.fixture
def built_console(tmp_path: Path) -> Path:
    """A directory with the files of a built console, beside a file that is not part of it."""
    directory = tmp_path / "dist"
    (directory / "assets").mkdir(parents=True)
    (directory / "index.html").write_text(PAGE)
    (directory / "favicon.svg").write_text("<svg/>")
    (directory / "assets" / "index-a1b2.js").write_text(SCRIPT)
    (tmp_path / "secret.txt").write_text("secret")
    return directory


@pytest.fixture
async def http(open_server: Callable[..., Any], built_console: Path) -> AsyncIterator[httpx.AsyncClient]:
    async with open_server(console=built_console) as caller:
        yield caller.http


@pytest.mark.parametrize("path", ["/", "/explore", "/items/mem_01/history?asOf=2"])
async def test_browser_gets_the_page_at_every_path(http: httpx.AsyncClient, path: str) -> None:
    response = await http.get(path, headers=HTML)
    assert (response.status_code, response.headers["content-type"]) == (200, "text/html; charset=utf-8")
    assert '<base href="/">' in response.text


async def test_page_has_a_strict_policy_with_a_new_nonce(http: httpx.AsyncClient) -> None:
    """The policy allows nothing unsafe and no other host, and a cached page can't use an old nonce."""
    nonces = set()
    for _ in range(2):
        response = await http.get("/", headers=HTML)
        policy = response.headers["content-security-policy"]
        match = re.search(r'nonce="([^"]+)"', response.text)
        assert match
        assert f"style-src 'self' 'nonce-{match[1]}'" in policy
        assert "unsafe" not in policy
        assert "http" not in policy
        directives = dict(directive.split(" ", 1) for directive in policy.split("; "))
        assert directives["default-src"] == directives["frame-ancestors"] == "'none'"
        assert directives["script-src"] == directives["connect-src"] == directives["base-uri"] == "'self'"
        assert response.headers["x-content-type-options"] == "nosniff"
        assert response.headers["cache-control"] == "no-cache"
        nonces.add(match[1])
    assert len(nonces) == 2


async def test_other_clients_get_an_error_at_unknown_paths(http: httpx.AsyncClient) -> None:
    """A browser gets one, too, for a missing file: otherwise it would run a page as a script."""
    for method, path, headers in (
        ("GET", "/explore", {"accept": "application/json"}), ("POST", "/explore", HTML),
        ("GET", "/assets/missing.js", HTML),
    ):  # fmt: skip
        response = await http.request(method, path, headers=headers)
        assert (response.status_code, response.json()["errors"][0]["extensions"]["code"]) == (404, "NOT_HERE"), path
    assert (await http.get("/livez", headers=HTML)).json()["status"] == "alive"


async def test_files_are_compressed_and_cached(http: httpx.AsyncClient) -> None:
    """Only a file with a digest in its name is cached without asking again."""
    plain = await http.get("/assets/index-a1b2.js", headers={"accept-encoding": "identity"})
    assert (plain.text, plain.headers["content-type"]) == (SCRIPT, "text/javascript; charset=utf-8")
    assert plain.headers["cache-control"] == "public, max-age=31536000, immutable"
    async with http.stream("GET", "/assets/index-a1b2.js", headers={"accept-encoding": "gzip, br"}) as compressed:
        content = b"".join([part async for part in compressed.aiter_raw()])
    assert gzip.decompress(content).decode() == SCRIPT
    assert compressed.headers["content-encoding"] == "gzip"
    assert compressed.headers["vary"] == "accept-encoding"
    assert compressed.headers["etag"] != plain.headers["etag"]
    unchanged = await http.get("/assets/index-a1b2.js", headers={"if-none-match": compressed.headers["etag"]})
    assert (unchanged.status_code, unchanged.content) == (304, b"")
    icon = await http.get("/favicon.svg")
    assert (icon.headers["content-type"], icon.headers["cache-control"]) == ("image/svg+xml", "no-cache")


async def test_head_request_has_the_same_headers(open_server: Callable[..., Any], built_console: Path) -> None:
    async with (
        open_server(console=built_console) as caller,
        caller.listening() as url,
        httpx.AsyncClient(timeout=MAX_SECONDS) as http,
    ):
        for path in ("/", "/assets/index-a1b2.js"):
            response = await http.get(url.replace("/graphql", path))
            head = await http.head(url.replace("/graphql", path))
            assert (head.status_code, head.content) == (200, b"")
            assert head.headers["content-length"] == response.headers["content-length"]
            assert head.headers["content-type"] == response.headers["content-type"]


@pytest.mark.parametrize("path", ["/../secret.txt", "/assets/../../secret.txt", "/..%2fsecret.txt"])
async def test_no_file_outside_of_the_console_is_served(http: httpx.AsyncClient, path: str) -> None:
    request = http.build_request("GET", "/")
    request.url = request.url.copy_with(raw_path=path.encode())  # otherwise httpx would remove the dots
    response = await http.send(request)
    assert response.status_code == 404
    assert "secret" not in response.text.replace("secret.txt", "")


async def test_base_path_applies_to_everything(open_server: Callable[..., Any], built_console: Path) -> None:
    """Whether the proxy removes it or not."""
    async with open_server(console=built_console, base_path="memory/", auth=Auth(local=True)) as caller:
        await caller.do("remember", text="tea")
        for prefix in ("", "/memory"):
            assert '<base href="/memory/">' in (await caller.http.get(f"{prefix}/explore", headers=HTML)).text
            assert (await caller.http.get(f"{prefix}/assets/index-a1b2.js")).text == SCRIPT
            assert (await caller.http.get(f"{prefix}/session")).json()["caller"]["principal"] == "local"
            response = await caller.http.post(f"{prefix}/graphql", json={"query": "{ position }"})
            assert response.json() == {"data": {"position": 1}}
        assert (await caller.http.get("/memory", headers=HTML)).status_code == 200
        assert (await caller.http.get("/memoryless")).status_code == 404


async def test_server_without_a_console_says_how_to_build_it(open_server: Callable[..., Any], tmp_path: Path) -> None:
    """The page also shows a first request."""
    async with open_server(console=tmp_path / "missing") as caller:
        response = await caller.http.get("/")
        assert "./run console build" in response.text
        assert "http://localhost/graphql -H" in response.text
        assert "__CSP_NONCE__" not in response.text
        assert "unsafe" not in response.headers["content-security-policy"]
        assert (await caller.http.get("/explore", headers=HTML)).status_code == 404


def test_console_is_found_beside_the_sources() -> None:
    assert Settings().console == Path(__file__).parents[3] / "web" / "dist"
