"""`memql serve` for other machines: a real process with TLS, called over the network interface of this machine."""

import os
import signal
import ssl
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import httpx
import pytest

from server.config.auth_settings import ADMIN_KEY
from tests.harness.servers.certificates import certificate
from tests.harness.waiting import MAX_SECONDS

__all__ = ["certificate"]


@pytest.fixture
def remote_server(tmp_path: Path, certificate: tuple[Path, Path]) -> Iterator[tuple[str, list[str]]]:
    """Run the server. Yield its URL and the first lines that it printed."""
    data = tmp_path / "data"
    arguments = ["serve", "--data", data, "--host", "0.0.0.0", "--port", "0", "--set", "hosts=localhost"]
    arguments += ["--set", f"tls.certificate={certificate[0]}", "--set", f"tls.key={certificate[1]}"]
    process = subprocess.Popen(
        [sys.executable, "-P", "-m", "server.cli", *map(str, arguments)],
        stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True,
    )  # fmt: skip
    assert process.stdout
    try:
        output_lines = [process.stdout.readline() for _ in range(3)]
        yield output_lines[0].split()[-1], output_lines
    finally:
        process.send_signal(signal.SIGINT)
        process.wait(MAX_SECONDS)
        process.stdout.close()


def test_remote_server_requires_tls_and_a_key(
    remote_server: tuple[str, list[str]], certificate: tuple[Path, Path], tmp_path: Path
) -> None:
    """The server prints where the administrator's key is. With that key it accepts requests, also those of the other
    commands."""
    url, output_lines = remote_server
    data = tmp_path / "data"
    assert url.startswith("https://localhost:")
    assert str(data / ADMIN_KEY) in output_lines[2]
    tls_context = ssl.create_default_context(cafile=certificate[0])
    key = (data / ADMIN_KEY).read_text("ascii").strip()
    with httpx.Client(verify=tls_context, trust_env=False, timeout=MAX_SECONDS) as http:
        assert http.post(url, json={"query": "{ me { role } }"}).status_code == 401
        response = http.post(url, json={"query": "{ me { role } }"}, headers={"authorization": f"Bearer {key}"})
        assert response.json() == {"data": {"me": {"role": "ADMIN"}}}
        with pytest.raises(httpx.HTTPError):
            http.post(url.replace("https", "http"), json={"query": "{ position }"})
    environ = os.environ | {"SSL_CERT_FILE": str(certificate[0])}
    result = subprocess.run(
        [sys.executable, "-P", "-m", "server.cli", "keys", "list", "--data", str(data)],
        env=environ, capture_output=True, text=True, timeout=MAX_SECONDS, check=False,
    )  # fmt: skip
    assert (result.returncode, "admin.key" in result.stdout) == (0, True), result.stderr
