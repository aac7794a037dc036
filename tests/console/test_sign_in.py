"""People sign in from a browser: to a server with two processes, below a path, behind nginx with TLS."""

import re
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

import pytest
from playwright.sync_api import Browser, Page, expect
from typer.testing import CliRunner

from server.cli.main import app
from tests.console.layout import find_layout_faults
from tests.harness.accessibility import find_violations
from tests.harness.console_pages import NEW_PASSWORD, PASSWORD, choose_password, press, sign_in
from tests.harness.servers.certificates import Authority
from tests.harness.servers.free_ports import find_free_ports
from tests.harness.servers.nginx_process import requires_nginx, run_nginx
from tests.harness.servers.openid_provider import OpenIdProvider
from tests.harness.servers.server_process import ServerProcess

pytestmark = requires_nginx

NGINX = """server {{
    listen 127.0.0.1:{port} ssl; ssl_certificate {certificate}; ssl_certificate_key {key};
    location /memory/ {{
        proxy_pass http://127.0.0.1:{server_port}/; proxy_http_version 1.1; proxy_set_header Host $http_host;
        proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection $http_connection;
    }}
}}"""
"""It removes the path, and doesn't say that the browser uses TLS."""


@dataclass
class Site:
    url: str
    data: Path

    def run_accounts(self, *words: str, stdin: str | None = None) -> str:
        """Run `memql accounts`, which must succeed, and return its standard output."""
        arguments = ["accounts", *words, "--data", str(self.data)]
        with ThreadPoolExecutor(1) as thread:  # Playwright has the event loop of this one.
            result = thread.submit(CliRunner().invoke, app, arguments, input=stdin).result()
        assert result.exit_code == 0, result.output
        return result.stdout


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    directory, (port,) = tmp_path_factory.mktemp("sign-in"), find_free_ports(1)
    url, (certificate, key) = f"https://127.0.0.1:{port}/memory/", Authority(directory).issue("nginx")
    with OpenIdProvider(f"{url}session/oidc/callback", people={"grace": {"role": "curator"}}) as provider:
        settings = provider.write_settings(directory) | {
            "auth.public_url": url, "auth.oidc.label": "Example ID", "auth.jwt.default_tenant": "default",
            "auth.passwords.registration": "approval", "base_path": "/memory/", "processes": 2,
            "auth.jwt.role_names": "curator=curator",
        }  # fmt: skip
        server = ServerProcess(directory / "data", **settings)
        server.start()
        try:
            configuration = NGINX.format(port=port, certificate=certificate, key=key, server_port=server.port)
            with run_nginx(directory, configuration, port):
                yield Site(url, server.data)
        finally:
            server.stop()


@pytest.fixture
def page(browser: Browser, site: Site) -> Iterator[Page]:
    context = browser.new_context(base_url=site.url, ignore_https_errors=True)
    page, problems = context.new_page(), list[str]()
    page.on("pageerror", lambda error: problems.append(str(error)))
    yield page
    context.close()
    assert problems == []


def test_person_is_invited_and_changes_the_password(page: Page, site: Site) -> None:
    site.run_accounts("create", "root", "--role", "admin", "--password-file", "-", stdin=f"{PASSWORD}\n")
    page.goto("operate?tab=accounts")
    sign_in(page, "root", "not the password")
    expect(page.get_by_role("alert")).to_contain_text("The name or the password is wrong")
    assert find_violations(page) + find_layout_faults(page) == []
    sign_in(page, "root", PASSWORD)
    press(page, "Invite a person")
    page.get_by_role("dialog").get_by_label("Name").fill("ada")
    press(page, "Invite")
    link = page.get_by_role("dialog").locator("pre").inner_text()
    assert link.startswith(f"{site.url}#invitation=")
    assert find_layout_faults(page) == []
    press(page, "Close")
    expect(page.get_by_role("row", name="ada")).to_contain_text("Invited")

    page.goto(link)
    expect(page.get_by_label("Name")).to_have_value("ada")
    choose_password(page, PASSWORD)
    press(page, "Account")
    expect(page.get_by_role("dialog")).to_contain_text("adauser")
    press(page, "Change password")
    page.get_by_label("Current password").fill(PASSWORD)
    assert find_layout_faults(page) == []
    choose_password(page, NEW_PASSWORD)
    # Until the form for signing in appears, the page behind the dialog has statuses of its own.
    expect(page.get_by_role("status").filter(has_text="Your password was changed")).to_be_visible()
    sign_in(page, "ada", NEW_PASSWORD)
    expect(page.get_by_role("button", name="Account", exact=True)).to_be_visible()
    page.goto(link)
    expect(page.get_by_role("alert")).to_contain_text("This link has expired, or was used")


def test_person_registers_and_is_approved(page: Page, site: Site) -> None:
    page.goto("")
    press(page, "Create an account")
    page.get_by_label("Name").fill("bob")
    page.get_by_label("New password").fill(PASSWORD)
    page.get_by_label("Repeat it").fill(NEW_PASSWORD)
    press(page, "Create the account")
    expect(page.get_by_text("The two passwords differ.")).to_be_visible()
    page.get_by_label("New password").fill(NEW_PASSWORD)
    press(page, "Create the account")
    expect(page.get_by_role("status")).to_contain_text("once an administrator has enabled")
    site.run_accounts("enable", "bob")
    sign_in(page, "bob", NEW_PASSWORD)
    expect(page.get_by_role("button", name="Account", exact=True)).to_be_visible()


def test_person_signs_in_at_the_provider(page: Page, site: Site) -> None:
    """They return to the page that they had opened, also after cancelling once."""
    page.goto("items?tenant=default")
    press(page, "Continue with Example ID")
    press(page, "Cancel")
    expect(page.get_by_role("alert")).to_contain_text("The sign-in was cancelled")
    press(page, "Continue with Example ID")
    page.get_by_label("Login").fill("grace")
    press(page, "Continue")
    press(page, "Account")
    expect(page.get_by_role("dialog")).to_contain_text("gracecurator")
    expect(page.get_by_role("button", name="Change password")).to_have_count(0)
    expect(page).to_have_url(re.compile(re.escape(f"{site.url}items?tenant=default") + "[^#]*$"))
    (cookie,) = page.context.cookies(site.url)
    assert cookie["name"].startswith("__Secure-memql")
    assert (cookie["path"], cookie["httpOnly"], cookie["sameSite"]) == ("/memory/", True, "Strict")
    press(page, "Sign out")
    press(page, "Use an API key")
    expect(page.get_by_label("API key")).to_be_visible()
