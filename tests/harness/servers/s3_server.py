"""A real S3 server on this machine: SeaweedFS, without telemetry."""

import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import httpx
import orjson
import pytest

from tests.harness.servers.free_ports import find_free_ports
from tests.harness.waiting import MAX_SECONDS, wait_until

requires_s3 = pytest.mark.needs_program("weed", "see .ci/install-servers")
BUCKET = "backups"
_PARTS = ("master", "volume", "filer", "s3")
_ACCESS_KEY, _SECRET_KEY = "test-access-key", "test-secret-key"


def use_endpoint(monkeypatch: pytest.MonkeyPatch, endpoint: str) -> None:
    """Replace the variables of S3 clients. With an endpoint and keys, they ask no other address for credentials."""
    for name in list(os.environ):
        if name.startswith("AWS_") or name.lower().endswith("_proxy"):
            monkeypatch.delenv(name)
    variables = {"ENDPOINT": endpoint, "ACCESS_KEY_ID": _ACCESS_KEY, "SECRET_ACCESS_KEY": _SECRET_KEY}
    for name, value in (variables | {"REGION": "us-east-1", "ALLOW_HTTP": "true"}).items():
        monkeypatch.setenv(f"AWS_{name}", value)


@contextmanager
def run_s3_server(directory: Path) -> Iterator[str]:
    """Run the server while the block runs, and yield its URL. It has the bucket `BUCKET`. In its first 15 seconds,
    writes may have to wait."""
    port_names = [f"{part}.port{kind}" for part in _PARTS for kind in ("", ".grpc")]
    ports = dict(zip(port_names, find_free_ports(len(port_names)), strict=True))
    credentials = [{"accessKey": _ACCESS_KEY, "secretKey": _SECRET_KEY}]
    identities = [{"name": "memql", "credentials": credentials, "actions": ["Read", "Write", "List"]}]
    (directory / "s3.json").write_bytes(orjson.dumps({"identities": identities}))
    options = ports | {
        "dir": ".", "ip": "127.0.0.1", "ip.bind": "127.0.0.1", "master.telemetry": "false", "s3": "true",
        "s3.config": "s3.json", "s3.port.iceberg": 0, "master.volumeSizeLimitMB": 64, "volume.max": 32,
        "volume.minFreeSpace": "10MiB", "filer.localSocket": "filer.sock", "s3.localSocket": "s3.sock",
    }  # fmt: skip
    log = directory / "weed.log"
    with log.open("wb") as output:
        command = ["weed", "-logtostderr", "server", *(f"-{name}={value}" for name, value in options.items())]
        process = subprocess.Popen(command, cwd=directory, stdout=output, stderr=output)
    url = f"http://127.0.0.1:{ports['s3.port']}"

    def create_bucket(http: httpx.Client) -> bool:
        assert process.poll() is None, log.read_text()
        with suppress(httpx.TransportError):
            http.get(f"{url}/status")
            return http.post(f"http://127.0.0.1:{ports['filer.port']}/buckets/{BUCKET}/").is_success
        return False

    try:
        with httpx.Client(trust_env=False, timeout=MAX_SECONDS) as http:
            wait_until(lambda: create_bucket(http))
        yield url
    finally:
        process.kill()  # An orderly end takes half a minute.
        process.wait(MAX_SECONDS)
        for part in _PARTS:
            # It has no option for the place of these.
            Path("/tmp", f"seaweedfs-{part}-grpc-{ports[f'{part}.port.grpc']}.sock").unlink(missing_ok=True)
