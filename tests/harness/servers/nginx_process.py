"""A real nginx on this machine, with its files in a directory of the test."""

import socket
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.harness.waiting import MAX_SECONDS, wait_until

requires_nginx = pytest.mark.needs_program("nginx", "apt-get install nginx-light")


@contextmanager
def run_nginx(directory: Path, http_block: str, port: int) -> Iterator[None]:
    """Run nginx with this content of its `http` block. It listens on `port` when the block starts."""
    paths = "".join(f"{kind}_temp_path {kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    configuration, log = directory / "nginx.conf", directory / "nginx.log"
    configuration.write_text(
        f"daemon off; master_process off; pid nginx.pid; error_log {log}; events {{}}\n"
        f"http {{ access_log off; {paths}\n{http_block}\n}}\n"
    )
    process = subprocess.Popen(["nginx", "-p", str(directory), "-c", str(configuration), "-e", str(log)])

    def is_listening() -> bool:
        assert process.poll() is None, log.read_text()
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    try:
        wait_until(is_listening)
        yield
    finally:
        process.kill()
        process.wait(MAX_SECONDS)
