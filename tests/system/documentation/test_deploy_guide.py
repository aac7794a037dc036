"""An operator follows the guides to deployment, sign-in and monitoring on a new Debian machine, with real systemd.

The commands are read from the pages. The test adds what these leave to the reader: a clone, passwords, a provider of
single sign-on, and a collector of traces. It needs root, and downloads packages and models. The clone gets this
checkout's web console if that is built; with MEMQL_FRESH=1, the build of the wheel builds it.
"""

import json
import os
import re
import shlex
import shutil
import time
import tomllib
from collections.abc import Iterator
from contextlib import contextmanager

import pytest
from playwright.sync_api import Page, expect

from tests.console.conftest import launch_chromium
from tests.harness.clients.node import find_node
from tests.harness.console_pages import PASSWORD, choose_password, press, sign_in
from tests.harness.manual.pages import find_examples, read_examples
from tests.harness.repository import ROOT, copy_sources
from tests.harness.servers import openid_provider
from tests.harness.servers.debian_machine import CLONE, HOST_NAME, USER, DebianMachine, boot_debian
from tests.harness.servers.openid_provider import OpenIdProvider
from tests.harness.servers.trace_collector import Collector, run_collector
from tests.harness.waiting import MAX_SECONDS, wait_until

PAGES = ("guides/deploy.md", "guides/sign-in.md", "guides/monitoring.md")
OTHER_WAYS = {"In a container", "With Compose", "With Helm"}
"""The sections that need Docker or Kubernetes. `test_deployment` checks what it can of them."""
TESTED_ELSEWHERE = {"Behind a proxy", "Traces"}
"""`test_proxies` and `test_guide_examples` run the examples of these sections."""
SETTINGS_FILE = "/etc/memql/memql.toml"
WAIT_UNTIL_READY = "curl -fsS --retry 8 --retry-connrefused http://127.0.0.1:8484/readyz"
SEARCH = """{ search(input: {text: "favourite hot beverage, such as matcha"}) {
  edges { node { ... on Memory { text } } }
} }"""
"""No word of it is in the event of the guide, so it needs the embedder."""


class Operator:
    """Takes the examples of the guides one by one, so that none is left out."""

    def __init__(self, machine: DebianMachine) -> None:
        self.machine = machine
        self.unread = [each for page in PAGES for each in find_examples((ROOT / "docs" / page).read_text("utf-8"))]

    def read(self, section: str) -> str:
        """Return the next example of a section."""
        example = next(example for example in self.unread if example.section == section)
        self.unread.remove(example)
        return example.text

    def follow(self, section: str, **options: object) -> str:
        return self.machine.run(self.read(section), **options)

    def send(self, query: str, key: str = "$key", header: str = "accept: application/json") -> str:
        """Send a query through nginx, by default with the agent's key, and return the response."""
        headers = f"-H \"authorization: Bearer {key}\" -H 'content-type: application/json' -H '{header}'"
        body = shlex.quote(json.dumps({"query": query}))
        return self.machine.run(f"curl -sS https://$name/graphql {headers} -d {body}")

    def wait_for(self, text: str, read_output) -> None:
        deadline = time.monotonic() + 2 * MAX_SECONDS
        while text not in (output := read_output()):
            assert time.monotonic() < deadline, f"{output}\n{self.machine.read_journal()}"
            time.sleep(1)

    def assert_agent_finds_its_event(self) -> None:
        self.wait_for("green tea", lambda: self.send(SEARCH))


@pytest.fixture
def operator() -> Iterator[Operator]:
    find_node(openid_provider.PACKAGES, "single sign-on is not tested")  # while there is a network
    with boot_debian() as machine:
        copy_sources(machine.path(CLONE))
        if (console := ROOT / "web" / "dist").is_dir() and not os.environ.get("MEMQL_FRESH"):
            shutil.copytree(console, machine.path(f"{CLONE}/web/dist"))
        machine.run(f"sudo chown -R {USER}: .")
        shutil.copy(shutil.which("micromamba"), machine.path("/usr/local/bin"))
        yield Operator(machine)


@contextmanager
def open_browser() -> Iterator[Page]:
    # curl and `memql doctor` check the certificate. Chromium has a store of its own.
    with launch_chromium(f"--host-resolver-rules=MAP {HOST_NAME} 127.0.0.1") as browser:
        yield browser.new_context(base_url=f"https://{HOST_NAME}", ignore_https_errors=True).new_page()


def sign_out(page: Page, principal: str, role: str) -> None:
    """Check whose session it is, and end it."""
    press(page, "Account")
    expect(page.get_by_role("dialog")).to_contain_text(principal + role)
    press(page, "Sign out")


def install(operator: Operator) -> str:
    """Do the steps 1 to 5, and return the link of the invitation."""
    operator.follow("On one Debian machine")
    operator.follow("Step 1: Install", has_network=True)
    operator.follow("Step 1: Install", has_network=True)
    operator.follow("Step 2: Settings and models", has_network=True)
    operator.follow("Step 2: Settings and models")
    assert '{"status":"ready",' in operator.follow("Step 3: Start it with systemd")
    operator.follow("Step 4: nginx with TLS")
    operator.follow("Step 4: nginx with TLS")
    (link,) = re.findall(rf"^https://{HOST_NAME}/\S+", operator.follow("Step 4: nginx with TLS"), re.MULTILINE)
    assert '{"recordEvents":{"position":1}}' in operator.follow("Step 5: A key for an agent")
    operator.assert_agent_finds_its_event()
    assert "UNAUTHENTICATED" in operator.send(SEARCH, key="")
    return link


def check_passwords(operator: Operator, page: Page, link: str) -> None:
    machine = operator.machine
    needed, actual = map(tomllib.loads, (operator.read("Let people sign in"), machine.path(SETTINGS_FILE).read_text()))
    assert needed.items() <= actual.items()
    page.goto(link)
    choose_password(page, PASSWORD)
    sign_out(page, USER, "admin")

    # The prompts end with a space. What is typed before it is discarded.
    operator.follow("Accounts with a password", answers={"Password: ": PASSWORD, "confirmation: ": PASSWORD})
    sign_in(page, "ada", PASSWORD)
    sign_out(page, "ada", "admin")
    assert re.search(r"bob@example.org .* disabled", machine.run("memql accounts list"))

    machine.path(f"{CLONE}/login.json").write_text(json.dumps({"name": "ada", "password": PASSWORD}))
    (token,) = re.findall(r'"accessToken":"(ma_[^"]+)"', operator.follow("From a program"))
    assert '"ADMIN"' in operator.send("{ me { role } }", key=token)


def check_single_sign_on(operator: Operator, page: Page, provider: OpenIdProvider) -> None:
    settings = operator.read("Single sign-on").replace("https://login.example.org/realms/acme", provider.issuer)
    with operator.machine.path(SETTINGS_FILE).open("a") as file:
        file.write(settings.replace('"memql"', f'"{provider.client_id}"'))
    operator.machine.path("/etc/memql/oidc.secret").write_text(provider.client_secret)
    operator.machine.run(f"sudo systemctl restart memql; {WAIT_UNTIL_READY}")
    page.goto("/")
    press(page, "Continue with Acme")
    page.get_by_label("Login").fill("lin")
    press(page, "Continue")
    sign_out(page, "lin", "member")


def check_traces(operator: Operator, collector: Collector) -> None:
    operator.follow("Traces")
    trace_id = "4bf9" * 8
    operator.send("query Me { me { role } }", header=f"traceparent: 00-{trace_id}-{'a1' * 8}-01")
    wait_until(lambda: "POST /graphql > query Me" in collector.find_paths(trace_id))


def check_monitoring(operator: Operator) -> None:
    operator.follow("Let Prometheus read the metrics", has_network=True)
    operator.follow("Let Prometheus read the metrics")
    query = "promtool query instant http://127.0.0.1:9090 'memql_backup_age_seconds and on (job) up == 1' || true"
    operator.wait_for('job="memql"', lambda: operator.machine.run(query))


def check_restore(operator: Operator, page: Page) -> None:
    """The only backup is the one that the server has made by itself."""
    assert re.search(r"^default +\d+", operator.machine.run("memql restore --rehearse"), re.MULTILINE)
    operator.follow("Restore")
    operator.assert_agent_finds_its_event()
    page.goto("/")
    sign_in(page, "ada", PASSWORD)
    sign_out(page, "ada", "admin")


def check_upgrade(operator: Operator) -> None:
    """The guide describes it in words."""
    installation = read_examples("guides/deploy.md")[2].splitlines()[-3:]
    operator.machine.run("memql backup; sudo systemctl stop memql; rm -r dist")
    operator.machine.run("\n".join(installation), has_network=True)
    operator.machine.run(f"sudo systemctl start memql; {WAIT_UNTIL_READY}")
    operator.assert_agent_finds_its_event()


def check_unit(operator: Operator) -> None:
    """The restrictions of the unit apply, and systemd starts the server again after a crash."""
    process = "/proc/$(systemctl show --value -p MainPID memql)"
    status, mounts = (operator.machine.run(f"sudo cat {process}/{name}") for name in ("status", "mounts"))
    assert re.search(r"^NoNewPrivs:\s+1$", status, re.MULTILINE)
    assert re.search(r"^\S+ / \S+ ro,", mounts, re.MULTILINE)
    operator.machine.run(f"sudo systemctl kill --signal=KILL memql; sleep 1; {WAIT_UNTIL_READY}")
    operator.assert_agent_finds_its_event()


@pytest.mark.timeout(1200)
@pytest.mark.installation
@pytest.mark.needs_program("debootstrap", "apt-get install debootstrap")
@pytest.mark.needs_program("micromamba", "see https://mamba.readthedocs.io")
@pytest.mark.needs_program("systemd-nspawn", "apt-get install systemd-container")
def test_guides_lead_to_a_server_in_production(operator: Operator) -> None:
    link = install(operator)
    provider = OpenIdProvider(f"https://{HOST_NAME}/session/oidc/callback", people={"lin": {"groups": ["staff"]}})
    with operator.machine.enter_network(), provider, run_collector(4318) as collector, open_browser() as page:
        check_passwords(operator, page, link)
        operator.follow("Step 6: Backups")
        check_single_sign_on(operator, page, provider)
        findings = operator.follow("Step 7: Check it")
        assert {line.split()[0] for line in findings.splitlines()} == {"ok"}, findings
        check_traces(operator, collector)
        check_monitoring(operator)
        check_restore(operator, page)
        check_upgrade(operator)
        check_unit(operator)
    assert {example.section for example in operator.unread} == OTHER_WAYS | TESTED_ELSEWHERE
