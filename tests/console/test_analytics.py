"""The page Analytics."""

from playwright.sync_api import Page, expect

import memql
from tests.harness.accessibility import find_violations
from tests.harness.servers.server_process import ServerProcess


def test_user_sees_own_figures_and_administrator_the_performance(page: Page, example_server: ServerProcess) -> None:
    with memql.connect(example_server.url, tenant="demo") as db:
        counted = db.user("counted", name="<b>Kim</b>")
        counted.add("The kiosk sells postcards.", conversation="kiosk")
        counted.search("zeppelin", where={"author": "nobody"})
    page.goto("/analytics?tenant=demo&as=counted&days=7")
    expect(page.get_by_role("figure", name="Searches")).to_contain_text("1 found nothing")
    expect(page.get_by_role("row", name="counted").get_by_role("cell").first).to_have_text("1")
    expect(page.get_by_text("<b>Kim</b>").first).to_be_visible()
    expect(page.get_by_role("tab")).to_have_count(0)
    assert find_violations(page) == []
    page.goto("/analytics?tenant=demo&show=performance")
    expect(page.get_by_role("figure", name="Median latency")).to_contain_text(" ms")
