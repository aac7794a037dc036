"""A real Prometheus on this machine, with its files in a directory of the test."""

import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import httpx
import pytest

from tests.harness.servers.free_ports import find_free_ports
from tests.harness.waiting import MAX_SECONDS, wait_until

requires_prometheus = pytest.mark.needs_program("prometheus", "see .ci/install-servers")
requires_promtool = pytest.mark.needs_program("promtool", "see .ci/install-servers")


class Prometheus:
    """A client of its HTTP API."""

    def __init__(self, http: httpx.Client) -> None:
        self._http = http

    def get(self, path: str, **parameters: str) -> Any:
        response = self._http.get(f"/api/v1/{path}", params=parameters)
        assert response.status_code == 200, (parameters, response.text)
        return response.json()["data"]

    def query(self, expression: str) -> list[dict[str, str]]:
        """Return the labels of each series that the expression has now."""
        return [series["metric"] for series in self.get("query", query=expression)["result"]]


@contextmanager
def run_prometheus(configuration: Path) -> Iterator[Prometheus]:
    """Run Prometheus with this file, beside which it stores its data. It is ready when the block starts."""
    (port,), log = find_free_ports(1), configuration.with_name("prometheus.log")
    command = [
        "prometheus", f"--config.file={configuration}", f"--web.listen-address=127.0.0.1:{port}",
        f"--storage.tsdb.path={configuration.with_name('prometheus-data')}",
        "--scrape.discovery-reload-interval=100ms",  # The first scrape would wait for 5 seconds.
    ]  # fmt: skip
    with log.open("w") as log_file, httpx.Client(base_url=f"http://127.0.0.1:{port}", timeout=MAX_SECONDS) as http:
        process = subprocess.Popen(command, stderr=log_file)

        def is_ready() -> bool:
            assert process.poll() is None, log.read_text()
            try:
                return http.get("/-/ready").status_code == 200
            except httpx.TransportError:
                return False

        try:
            wait_until(is_ready)
            yield Prometheus(http)
        finally:
            process.kill()
            process.wait(MAX_SECONDS)
