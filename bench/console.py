"""Measure the web console in Chromium: the size of its code, how soon pages appear, and how smoothly they scroll.

    python -m bench.console [--data DIRECTORY]

One tenant has 10,000 memories, 2,000 events and 80,000 relations; another has 3,000 users with thirty messages each.
Times until something appears are the shortest of several attempts. Those of frames are the CPU time of the page's main
thread from one frame to the next, as Chromium's trace has it, so other programs on the machine don't affect them.
Graphics are drawn by software. The exit code is 1 if a limit is exceeded. `--data` keeps the tenants for the next time.
"""

import argparse
import gzip
import json
import sys
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass, replace
from itertools import pairwise
from pathlib import Path
from typing import Any
from urllib.parse import quote, urlsplit

import httpx
import numpy as np
from playwright.sync_api import Browser, Page, Request, sync_playwright

from bench import users
from bench.harness.measure import print_line, temporary_directory
from bench.harness.sample_databases import create_tenant, generate_content
from tests.harness.servers.server_process import ServerProcess

CHROMIUM = "/usr/bin/chromium"
MEMORIES, LINKS, TOPICS, EVENTS = 10_000, 8, 50, 2_000
USER_COUNT, USERS_TENANT = 3_000, "users"
ATTEMPTS = 3
QUERY = "MATCH (m:Memory) RETURN m, m.text AS text, m.importance AS importance LIMIT 10000"
ROUTES = {
    "home": "/", "ask": "/ask?q=word7", "query": f"/query?q={quote(QUERY)}",
    "query in GraphQL": "/query?language=graphql", "items": "/items", "item": "/item/{item}", "graph": "/graph",
    "live": "/live", "changes": "/changes", "review": "/review", "audit": "/audit", "operate": "/operate",
    "answers": "/answers", "sharing": "/sharing", "analytics": "/analytics", "users": "/users",
}  # fmt: skip
GRAPH = "/graph?show=items&size=5000"
TRACE_CATEGORIES = ["toplevel", "devtools.timeline.frame", "disabled-by-default-devtools.timeline.frame"]


@dataclass(frozen=True, slots=True)
class Report:
    """Prints measurements, and counts those above their limits."""

    exceeded: list[str]

    def print(self, name: str, measured: float, limit: float, unit: str) -> None:
        is_ok = measured <= limit
        print_line(f"  {name:46} {measured:7.1f} {unit:3} at most {limit:5.0f}  {'ok' if is_ok else 'OVER'}")
        if not is_ok:
            self.exceeded.append(name)


def create_data(directory: Path) -> None:
    """Create the tenant `bench`. Its memories are similar to earlier ones of the same topic."""
    content = generate_content(MEMORIES)
    rng = np.random.default_rng(7)
    # Memories that are written together can't refer to each other.
    ages = rng.integers(4, 40, (MEMORIES, LINKS)) * TOPICS
    ages[:, 0] += rng.integers(0, TOPICS, MEMORIES)  # The first relation leads to any topic.
    targets = [sorted({int(n - age) for age in ages[n] if age <= n}) for n in range(MEMORIES)]
    weights = [list(map(float, rng.random(len(each)))) for each in targets]
    (directory / "tenants").mkdir(parents=True)
    create_tenant(directory / "tenants" / "bench", replace(content, targets=targets, weights=weights))


def record_events(server: ServerProcess) -> None:
    """Record conversations over a hundred days, and wait until they are memories."""
    mutation = "mutation ($input: RecordEventsInput!) { recordEvents(input: $input) { __typename } }"
    with httpx.Client(headers={"x-memql-tenant": "bench"}, timeout=120) as http:
        for start in range(0, EVENTS, 100):
            day = np.datetime64("2026-01-01T09:00:00") + np.timedelta64(5 * start // 100, "D")
            events = [
                {
                    "content": f"Message {n} is about topic {n % TOPICS}.",
                    "author": f"Person {n % 7}",
                    "occurredAt": f"{day}Z",
                }
                for n in range(start, start + 100)
            ]
            variables = {"input": {"stream": {"key": f"conversation {start}"}, "events": events}}
            http.post(server.url, json={"query": mutation, "variables": variables}).raise_for_status()
        http.post(server.url, json={"query": "{ position(waitForMemories: true) }"}).raise_for_status()


@contextmanager
def start_server(directory: Path) -> Iterator[ServerProcess]:
    is_new = not directory.exists()
    if is_new:
        create_data(directory)
    if not (users_path := directory / "tenants" / USERS_TENANT).exists():
        users.create_tenant(users_path, USER_COUNT)
    server = ServerProcess(directory)
    server.start()
    try:
        if is_new:
            record_events(server)
        yield server
    finally:
        server.stop()


class Console:
    """The console of a server in a browser."""

    def __init__(self, browser: Browser, server: ServerProcess) -> None:
        self._browser = browser
        self._origin = server.url.removesuffix("/graphql")

    def open(self, address: str, on_request: Any = None, tenant: str = "bench") -> Page:
        """Open an address in a new browser profile."""
        page = self._browser.new_context(viewport={"width": 1280, "height": 800}).new_page()
        if on_request:
            page.on("request", on_request)
        page.goto(f"{self._origin}{address}{'&' if '?' in address else '?'}tenant={tenant}")
        return page

    def measure_code(self, address: str, sample: str) -> dict[str, float]:
        """Return the scripts that an address loads, with their sizes in kB, compressed."""
        scripts: dict[str, float] = {}

        def add(request: Request) -> None:
            if request.resource_type == "script":
                scripts[urlsplit(request.url).path] = 0

        with closing(self.open(address.format(item=sample), add)) as page:
            page.get_by_role("heading", level=1).wait_for()
            page.wait_for_timeout(500)
        for path in scripts:
            scripts[path] = len(gzip.compress(httpx.get(self._origin + path).content)) / 1000
        return scripts

    def measure_start(self, address: str, text: str) -> float:
        """Return the seconds from the start of the navigation until a text appears."""
        with closing(self.open(address)) as page:
            page.get_by_text(text).first.wait_for()
            return float(page.evaluate("performance.now()")) / 1000

    def measure_users(self) -> dict[str, float]:
        """Go from Home to the list of users, search it, and open a user. Return the milliseconds of each step."""
        with closing(self.open("/", tenant=USERS_TENANT)) as page:
            page.get_by_text("Latest memories").wait_for()
            menu_entry = page.get_by_role("navigation").get_by_role("link", name="Users")
            search, user = page.get_by_label("Find by name or ID"), page.get_by_role("link", name="usr_1234")
            return {
                "their list": measure_step(page, menu_entry.click, f"of {USER_COUNT:,} users"),
                "a search": measure_step(page, lambda: search.fill("usr_1234"), "1 user"),
                "one user": measure_step(page, user.click, "Conversations"),
            }

    def measure_scrolling(self, address: str, text: str) -> float:
        """Scroll down and up, and return the longest frame in milliseconds."""
        with closing(self.open(address)) as page:
            page.get_by_text(text).first.wait_for()
            page.mouse.move(700, 650)
            self._browser.start_tracing(page=page, categories=TRACE_CATEGORIES)
            for distance in [300, 1_500] * 20 + [-700] * 20:
                page.mouse.wheel(0, distance)
                page.wait_for_timeout(16)
            return max(frame_times(json.loads(self._browser.stop_tracing())["traceEvents"]))

    def measure_picture(self) -> tuple[float, float]:
        """Return the seconds from the server's answer to the complete picture of the graph, and how many MB of memory
        the page and the drawing of graphics then use."""
        with closing(self.open(GRAPH)) as page:
            page.get_by_role("application").wait_for()
            seconds = float(page.evaluate(FINISH_PICTURE))
            processes = self._browser.new_browser_cdp_session().send("SystemInfo.getProcessInfo")["processInfo"]
            sizes = {kind: [0.0] for kind in ("renderer", "GPU")}
            for process in processes:
                resident = int(Path(f"/proc/{process['id']}/statm").read_text().split()[1]) * 4096 / 1e6
                sizes.setdefault(process["type"], []).append(resident)
            return seconds, max(sizes["renderer"]) + max(sizes["GPU"])


FINISH_PICTURE = """() => {
    const answers = performance.getEntriesByType("resource").filter(({ name }) => name.endsWith("/graphql"));
    const graph = answers.reduce((one, other) => (other.decodedBodySize > one.decodedBodySize ? other : one));
    for (const canvas of document.querySelectorAll("canvas")) {
        const gl = canvas.getContext("webgl2");
        // Reading a pixel waits until everything is drawn.
        gl?.readPixels(0, 0, 1, 1, gl.RGBA, gl.UNSIGNED_BYTE, new Uint8Array(4));
    }
    return (performance.now() - graph.responseEnd) / 1000;
}"""
"""Return the seconds from the end of the longest answer until now, when the picture is complete."""


WATCH_STEP = """(text) => {
    let start;
    for (const type of ["click", "input"])
        addEventListener(type, (event) => (start ??= event.timeStamp), { capture: true, once: true });
    window.step = new Promise((resolve) => {
        const check = () => {
            // A timer that is set in a frame runs after the frame is painted.
            if (document.querySelector("main").textContent.includes(text))
                setTimeout(() => resolve(performance.now() - start));
            else requestAnimationFrame(check);
        };
        check();
    });
}"""
"""Set `window.step` to a promise of the milliseconds from the next click or input until a text is painted."""


def measure_step(page: Page, act: Callable[[], None], text: str) -> float:
    """Return the milliseconds from an action until a text appears, without the time that Playwright takes."""
    page.evaluate(WATCH_STEP, text)
    act()
    page.get_by_text(text).first.wait_for()
    return float(page.evaluate("window.step"))


def frame_times(events: list[dict[str, Any]]) -> list[float]:
    """Return the CPU time of the busiest page's main thread from each frame to the next, in milliseconds."""
    threads = {
        (event["pid"], event["tid"])
        for event in events
        if event["name"] == "thread_name" and event["args"]["name"] == "CrRendererMain"
    }
    starts: dict[tuple[int, int], list[float]] = {thread: [] for thread in threads}
    for event in sorted(events, key=lambda event: event["ts"]):
        if event["name"] == "BeginMainThreadFrame" and (event["pid"], event["tid"]) in threads:
            starts[event["pid"], event["tid"]].append(event["tts"] / 1000)
    busiest = max(starts.values(), key=len)
    return [after - before for before, after in pairwise(busiest)]


def measure(console: Console, sample: str, report: Report) -> None:
    print_line("JavaScript, compressed")
    scripts = {name: console.measure_code(address, sample) for name, address in ROUTES.items()}
    report.print("home", sum(scripts["home"].values()), 200, "kB")
    for name in list(ROUTES)[1:]:
        earlier_scripts = scripts["home" if name != "query in GraphQL" else "query"]
        added = sum(size for path, size in scripts[name].items() if path not in earlier_scripts)
        report.print(f"{name}, in addition", added, 150, "kB")
    print_line("until it appears")
    report.print("home", min(console.measure_start("/", "Latest memories") for _ in range(ATTEMPTS)), 2, "s")
    pictures = [console.measure_picture() for _ in range(ATTEMPTS)]
    report.print("graph of 5,000 items, after the server's answer", min(seconds for seconds, _ in pictures), 4, "s")
    print_line(f"  {'memory of its page and its graphics':46} {min(memory for _, memory in pictures):7.0f} MB")
    visits = [console.measure_users() for _ in range(ATTEMPTS)]
    for step in visits[0]:
        report.print(f"{USER_COUNT:,} users: {step}", min(visit[step] for visit in visits), 300, "ms")
    print_line("longest frame while scrolling")
    for name, address, text in (
        ("home", ROUTES["home"], "Latest memories"), ("ask", ROUTES["ask"], "20 of"),
        ("query with 10,000 rows", ROUTES["query"], "10,000 rows"),
    ):  # fmt: skip
        report.print(name, console.measure_scrolling(address, text), 100, "ms")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--data", type=Path, help="directory in which the tenants are kept")
    options = parser.parse_args()
    report = Report([])
    with (
        temporary_directory() as temporary,
        start_server(options.data or temporary / "data") as server,
        sync_playwright() as playwright,
        closing(playwright.chromium.launch(executable_path=CHROMIUM)) as browser,
    ):
        sample = httpx.post(
            server.url, json={"query": "{ memories(first: 1) { nodes { id } } }"}, headers={"x-memql-tenant": "bench"}
        ).json()["data"]["memories"]["nodes"][0]["id"]
        measure(Console(browser, server), sample, report)
    return 1 if report.exceeded else 0


if __name__ == "__main__":
    sys.exit(main())
