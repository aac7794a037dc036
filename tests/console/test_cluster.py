"""The page Cluster, in a browser."""

from pathlib import Path

import httpx
from playwright.sync_api import Browser, expect

from tests.console.layout import confirm, find_layout_faults
from tests.harness.accessibility import find_violations
from tests.harness.servers.etcd_process import find_owner, requires_etcd, run_etcd
from tests.harness.servers.server_process import ServerProcess
from tests.harness.waiting import MAX_SECONDS

RECORD = """mutation ($text: String!) {
  recordEvents(input: {stream: {key: "live"}, events: [{content: $text}]}) { ... on RecordEventsPayload { position } }
}"""


def record(server: ServerProcess, text: str) -> None:
    response = httpx.post(server.url, json={"query": RECORD, "variables": {"text": text}}, timeout=MAX_SECONDS)
    assert response.json()["data"]["recordEvents"]["position"]


@requires_etcd
def test_live_page_outlives_a_node_and_a_member_of_etcd(browser: Browser, tmp_path: Path) -> None:
    """The page is open on a node that forwards the subscription. It shows each event once, and no error."""
    with run_etcd(tmp_path, 3) as etcd:
        nodes = etcd.create_nodes(tmp_path, 2, **{"cluster.lease_seconds": 2})
        for node in nodes:
            node.start()
        record(nodes[0], "A gull")
        owner = find_owner(nodes)
        entry = next(node for node in nodes if node is not owner)
        page = browser.new_context(base_url=entry.url.removesuffix("/graphql")).new_page()
        problems: list[str] = []
        page.on("console", lambda message: problems.append(message.text) if message.type == "error" else None)
        page.goto("/live?kind=Event")
        expect(page.get_by_text("Live", exact=True).last).to_be_visible()
        record(entry, "A heron")
        expect(page.get_by_text("A heron")).to_be_visible()
        etcd.kill(0)
        owner.kill()
        record(entry, "A late tern")
        expect(page.get_by_text("A late tern")).to_be_visible()
        for text in ("A heron", "A late tern"):
            expect(page.get_by_text(text)).to_have_count(1)
        assert problems == []
        page.context.close()


@requires_etcd
def test_administrator_drains_a_node(browser: Browser, tmp_path: Path) -> None:
    """The last node keeps its shards, since nobody else could take them."""
    with run_etcd(tmp_path) as etcd:
        (node,) = etcd.create_nodes(tmp_path, 1)
        node.start()
        page = browser.new_context(base_url=node.url.removesuffix("/graphql")).new_page()
        page.goto("/")
        page.get_by_role("link", name="Operate").first.click()
        page.get_by_role("navigation").get_by_role("link", name="Cluster").click()
        row = page.get_by_role("table", name="Nodes").get_by_role("row", name="node-1")
        expect(row).to_contain_text("Serving")
        expect(page.get_by_role("main")).to_contain_text("64 of 64 have an owner")
        expect(page.locator("dl")).to_contain_text("Leadernode-1")
        assert find_violations(page) + find_layout_faults(page) == []
        row.get_by_role("button", name="Drain").click()
        confirm(page, "Drain")
        expect(row).to_contain_text("Giving its shards away")
        row.get_by_role("button", name="Resume").click()
        confirm(page, "Resume")
        expect(row).to_contain_text("Serving")
        page.context.close()
        node.stop()


@requires_etcd
def test_administrator_moves_a_tenant(browser: Browser, tmp_path: Path) -> None:
    with run_etcd(tmp_path) as etcd:
        nodes = etcd.create_nodes(tmp_path, 2)
        for node in nodes:
            node.start()
        record(nodes[0], "A gull")
        page = browser.new_context(base_url=nodes[0].url.removesuffix("/graphql")).new_page()
        page.goto("/cluster")
        row = page.get_by_role("table", name="Tenants").get_by_role("row", name="default")
        expect(row).to_be_visible()
        assert find_violations(page) + find_layout_faults(page) == []
        row.get_by_role("button", name="Move").click()
        page.get_by_role("dialog").get_by_role("button", name="Node").click()
        page.get_by_role("option", name="node-2").click()
        confirm(page, "Move")
        expect(row.get_by_role("cell", name="node-2")).to_have_count(2)
        assert find_owner(nodes) is nodes[1]
        row.get_by_role("button", name="Unpin").click()
        confirm(page, "Unpin")
        expect(row.get_by_role("button", name="Unpin")).to_have_count(0)
        page.context.close()
