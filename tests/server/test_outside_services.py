"""What MemQL assumes of buckets, certificate authorities, etcd, the operating system and httpx."""

import os
import signal
import ssl
import subprocess
import sys
import threading
import time
import tomllib
import zoneinfo
from contextlib import AsyncExitStack, contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pkgutil import get_data
from types import SimpleNamespace

import certifi
import pytest
from packaging.requirements import Requirement

import memql
from engine.database.backup import storage
from engine.database.backup.manifest import write_document
from engine.model.time_zones import offset_in, read_zone
from engine.runtime.clock import SystemClock
from memql.client import ClientError, Retries
from server.cli.connection import _create_http_client
from server.cluster import status
from server.importers.times import parse_zone
from server.installation import PROGRAM
from server.webhooks.sender import WebhookRequest, WebhookSender
from tests.harness.clients.backup_commands import run
from tests.harness.repository import ROOT
from tests.harness.servers.certificates import Authority
from tests.harness.servers.s3_server import use_endpoint
from tests.harness.waiting import MAX_SECONDS, wait_until

LISTING = (
    b"<ListBucketResult><Contents><Key>f/00000001.manifest</Key><Size>1</Size>"
    b"<LastModified>2026-01-01T00:00:00Z</LastModified></Contents></ListBucketResult>"
)


@contextmanager
def serve(body=b"", certificate=None, delay=0):
    """Yield the URL of a server that accepts every request, and the methods that it has got."""
    methods = []

    class Handler(BaseHTTPRequestHandler):
        def respond(self):
            self.rfile.read(int(self.headers.get("content-length", 0)))
            methods.append(self.command)
            time.sleep(delay)
            self.send_response_only(200)
            for header in {"content-length": len(body), "content-type": "application/json", "etag": "1"}.items():
                self.send_header(*header)
            self.end_headers()
            self.wfile.write(body)

        do_GET = do_PUT = do_POST = do_DELETE = respond  # noqa: N815

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*certificate)
            server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        try:
            yield f"{'https' if certificate else 'http'}://127.0.0.1:{server.server_port}", methods
        finally:
            server.shutdown()


def test_files_of_a_bucket_are_deleted_one_by_one(monkeypatch):
    with serve() as (url, methods):
        use_endpoint(monkeypatch, url)
        storage.open_storage("s3://bucket").delete("f/1")
    assert methods == ["DELETE"]


def test_manifest_takes_one_listing(monkeypatch):
    with serve(LISTING) as (url, methods):
        use_endpoint(monkeypatch, url)
        write_document(storage.open_storage("s3://bucket"), "f", 1, {})
    assert methods == ["PUT", "GET"]


def test_large_upload_has_its_own_timeout_unless_a_variable_sets_one(monkeypatch):
    monkeypatch.setattr(storage, "_UPLOAD_TIMEOUT", "20ms", raising=False)
    with serve(delay=0.5) as (url, _):
        use_endpoint(monkeypatch, url)
        monkeypatch.setenv("AWS_TIMEOUT", "30s")
        assert storage.open_storage("s3://bucket").create("f/1", bytes(10**6))
        monkeypatch.delenv("AWS_TIMEOUT")
        with pytest.raises(storage.StorageError, match=r"took too long.*AWS_TIMEOUT"):
            storage.open_storage("s3://bucket").create("f/1", bytes(10**6))


@pytest.mark.parametrize("place", ["gs://bucket/folder", "az://container/folder"])
def test_other_buckets_accept_the_timeout(monkeypatch, place):
    """Nothing is sent."""
    monkeypatch.setenv("AZURE_STORAGE_ACCOUNT_NAME", "account")
    assert str(storage.open_storage(place)) == place


@pytest.mark.parametrize("place", ["system", "certifi"])
@pytest.mark.slow
async def test_client_commands_and_webhooks_trust_the_same_authorities(tmp_path, monkeypatch, place):
    authority = Authority(tmp_path)
    for name in ("SSL_CERT_FILE", "SSL_CERT_DIR"):
        monkeypatch.delenv(name, raising=False)
    with serve(b'{"data": {"position": 1}}', authority.issue("server")) as (url, methods):
        with memql.connect(url, retries=Retries(0)) as db, pytest.raises(ClientError):
            db.graphql("{ position }")
        if place == "certifi":
            monkeypatch.setattr(certifi, "where", lambda: str(authority.file))
        else:  # A test must not change the real store.
            monkeypatch.setattr(
                ssl.SSLContext, "set_default_verify_paths", lambda self: self.load_verify_locations(authority.file)
            )
        with memql.connect(url, retries=Retries(0)) as db:
            db.graphql("{ position }")
        async with AsyncExitStack() as stack:
            await (await _create_http_client(stack, url, {})).execute("{ position }")
            sender = WebhookSender(SystemClock())
            stack.push_async_callback(sender.close)
            await sender.send(WebhookRequest("1", url, b"{}", b"key"))
    assert methods == ["POST"] * 3


def test_releases_of_etcd_that_lose_commits_are_named():
    versions = [None, "3.3.27", "3.4.16", "3.4.16", "3.4.22", "3.5.5", "3.5.6", "3.5.11", "3.6.0-rc.1"]
    problems = status.find_version_problems([status.EtcdMember("a", each) for each in versions])
    assert [each.message.split()[1] for each in problems] == ["3.3.27", "3.4.16", "3.5.5"]


@pytest.mark.slow
def test_continuous_backup_ends_with_its_parent_on_other_systems(tmp_path):
    """The parent ends after the first round. The pipe stays open for as long as the backup runs."""
    assert run("query", "REMEMBER (:Memory {text: 'tea'})", "--data", tmp_path / "data").exit_code == 0
    tie = "import ctypes, runpy, sys; sys.platform = 'darwin'; runpy.run_path(sys.argv.pop(1), run_name='__main__')"
    script = 'python=$1 tie=$2; shift 2; "$python" -c "$tie" server/processes/tied_process.py $$ "$@" & read line'
    backup = [*PROGRAM, "backup", "--data", tmp_path / "data", "--every", "0.2", tmp_path / "backup"]
    command, pipe = ["sh", "-c", script, "sh", sys.executable, tie, *backup], subprocess.PIPE
    with subprocess.Popen(command, cwd=ROOT, stdin=pipe, stdout=pipe, start_new_session=True) as parent:
        try:
            wait_until((tmp_path / "backup" / "tenants").exists)
            parent.communicate(b"\n", timeout=MAX_SECONDS)
        finally:
            with suppress(ProcessLookupError):
                os.killpg(parent.pid, signal.SIGKILL)


@pytest.mark.parametrize("folder", [".", "clients/python"])
def test_httpx_1_is_excluded(folder):
    project = tomllib.loads((ROOT / folder / "pyproject.toml").read_text())["project"]
    (httpx,) = (each for each in map(Requirement, project["dependencies"]) if each.name == "httpx")
    assert list(httpx.specifier.filter(["0.28.1", "1.0.dev6", "1.0"], prereleases=True)) == ["0.28.1"]


def test_zones_have_the_rules_of_the_package_and_not_of_the_machine(tmp_path):
    (tmp_path / "Asia").mkdir()
    (tmp_path / "Asia" / "Tokyo").write_bytes(get_data("tzdata", "zoneinfo/UTC"))
    entity = SimpleNamespace(properties={"metadata": {"time_zone": "Asia/Tokyo"}}, retired=False)
    zoneinfo.reset_tzpath([str(tmp_path)])
    zoneinfo.ZoneInfo.clear_cache()
    try:
        assert [offset_in(zone, 0) for zone in (read_zone(entity), parse_zone("Asia/Tokyo"))] == [9 * 3600] * 2
    finally:
        zoneinfo.reset_tzpath()
        zoneinfo.ZoneInfo.clear_cache()
