"""Run `memql serve` in a process of its own, on a data directory of the test."""

import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from tests.harness.servers.forked_process import shared_fork_server
from tests.harness.waiting import MAX_SECONDS


@contextmanager
def run_server(data: Path, *options: str, port: int = 0, crash: bool = False) -> Iterator[str]:
    """Run the server while the block runs, and yield the URL of its GraphQL endpoint. At the end it is terminated, or
    killed if `crash`."""
    environment = {key: value for key, value in os.environ.items() if not key.startswith("MEMQL_")}
    log = data.parent / "serve.log"
    with log.open("w") as log_file:
        server = shared_fork_server().start(
            "server.cli", "serve", "--port", str(port), "--data", str(data), *options,
            stdout=subprocess.PIPE, stderr=log_file.fileno(), env=environment | {"MEMQL_EMBEDDER": "none"},
        )  # fmt: skip
    try:
        first_line = server.stdout.readline()
        assert " serves " in first_line, log.read_text()
        yield first_line.split(" serves ")[1].strip()
    finally:
        server.kill() if crash else server.terminate()
        server.wait(MAX_SECONDS)
        server.stdout.close()
