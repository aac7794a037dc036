"""Backups in a real S3 server: also if responses get lost, and with the mistakes of a first setup."""

import http.client
import json
import os
import threading
from datetime import UTC, datetime, timedelta
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from typer.testing import CliRunner

from engine.database.backup.storage import StorageError, open_storage
from engine.database.backup.store_errors import describe_failure
from engine.model.commands import Remember
from server.cli.main import app
from tests.harness.backups import back_up, restore
from tests.harness.servers.s3_server import BUCKET, requires_s3, run_s3_server, use_endpoint


@pytest.fixture(scope="module")
def s3_url(tmp_path_factory):
    with run_s3_server(tmp_path_factory.mktemp("s3")) as url:
        yield url


@pytest.fixture
def lossy_relay(s3_url):
    """A relay that reports the first write of each file as failed, although the server has stored it."""
    stored_paths = set()

    class Handler(BaseHTTPRequestHandler):
        def relay(self) -> None:
            connection = http.client.HTTPConnection(s3_url.removeprefix("http://"))
            body = self.rfile.read(int(self.headers.get("content-length", 0)))
            connection.request(self.command, self.path, body, dict(self.headers))
            response = connection.getresponse()
            content = response.read()
            connection.close()
            is_lost = self.command == "PUT" and self.path not in stored_paths
            if is_lost:
                stored_paths.add(self.path)
            self.send_response_only(500 if is_lost else response.status)
            for name, value in response.getheaders():
                if name.lower() != "transfer-encoding":
                    self.send_header(name, value)
            self.end_headers()
            self.wfile.write(content)

        do_GET = do_PUT = do_POST = do_DELETE = relay  # noqa: N815

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}", stored_paths
        server.shutdown()


@requires_s3
def test_backup_succeeds_if_each_write_is_repeated(lossy_relay, monkeypatch, open_ledger, tmp_path) -> None:
    """The repetition finds its own file. That of another backup is still noticed."""
    url, stored_paths = lossy_relay
    use_endpoint(monkeypatch, url)
    monkeypatch.setenv("AWS_TIMEOUT", "60s")  # for a server that has just started
    storage, ledger = open_storage(f"s3://{BUCKET}/repeated"), open_ledger()
    for text in ("tea", "coffee with milk"):
        ledger.write(Remember(text=text))
        back_up(ledger.directory, storage)
    assert len(stored_paths) == 4, "twice a file of records and a manifest"
    assert restore(storage, tmp_path / "restored").position == 2
    (manifest,) = (name for name in storage.list_files("tenants/t") if name.endswith(".manifest"))
    assert not storage.create(manifest, b"of another backup")


@requires_s3
@pytest.mark.parametrize(
    ("bucket", "variables", "text"),
    [
        (BUCKET, {"AWS_ALLOW_HTTP": "false"}, "set AWS_ALLOW_HTTP=true"),
        ("missing", {}, "the bucket does not exist (404 NoSuchBucket)"),
        (BUCKET, {"AWS_SECRET_ACCESS_KEY": "wrong"}, "the credentials are not valid (403 SignatureDoesNotMatch)"),
        (BUCKET, {"AWS_ACCESS_KEY_ID": "wrong"}, "the credentials are not valid (403 InvalidAccessKeyId)"),
    ],
)
def test_failures_name_their_cause(s3_url, monkeypatch, bucket, variables, text) -> None:
    """In particular, a missing bucket does not pass for a missing file."""
    use_endpoint(monkeypatch, s3_url)
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    storage = open_storage(f"s3://{bucket}/mistakes")
    for request in (storage.list_files, storage.read, storage.delete):
        with pytest.raises(StorageError) as failure:
            request("server")
        (problem,) = failure.value.refusal.problems
        assert problem.code == "BACKUP_UNUSABLE"
        assert text in f"{problem.message}: {problem.hint}"


@pytest.mark.parametrize(
    ("name", "value"), [("AWS_ENDPOINT", "127.0.0.1:1"), ("AWS_ENDPOINT_URL", ""), ("AWS_ACCESS_KEY_ID", "key\n")]
)
def test_invalid_variable_is_named(monkeypatch, name, value) -> None:
    use_endpoint(monkeypatch, "http://127.0.0.1:1")
    monkeypatch.setenv(name, value)
    with pytest.raises(StorageError) as failure:
        open_storage("s3://bucket/folder")
    assert failure.value.refusal.problems[0].place == name


def test_url_of_azure_begins_with_the_container(monkeypatch) -> None:
    """Without an account, nothing is requested."""
    monkeypatch.delenv("AZURE_STORAGE_ACCOUNT_NAME", raising=False)
    with pytest.raises(StorageError, match="az://container/folder, and name the account in AZURE_STORAGE_ACCOUNT_NAME"):
        open_storage("az://backups/memql")


def test_text_of_an_unknown_error_is_not_shown() -> None:
    error = OSError("GET https://store.example/a?sig=secret - status code: 418 Teapot: <Error><Code>Brewing</Code>")
    assert describe_failure(error)[0] == "it does not respond, or refuses the request (418 Brewing)"


def test_node_with_an_invalid_archive_says_why_it_does_not_start(monkeypatch, tmp_path) -> None:
    use_endpoint(monkeypatch, "127.0.0.1:1")
    settings = ["--set", "cluster.etcd=127.0.0.1:1", "--set", "cluster.archive=s3://bucket/folder"]
    result = CliRunner().invoke(app, ["serve", "--port", "0", "--data", str(tmp_path), *settings])
    assert result.exit_code == 1
    assert "BACKUP_LOCATION at AWS_ENDPOINT" in result.output


@pytest.fixture
def keys(s3_url, monkeypatch, tmp_path):
    """The keys, which no variable has. A request for the role of this machine would go to the test's own server."""
    use_endpoint(monkeypatch, s3_url)
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("AWS_METADATA_ENDPOINT", s3_url)
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    (tmp_path / ".aws").mkdir()
    return os.environ.pop("AWS_ACCESS_KEY_ID"), os.environ.pop("AWS_SECRET_ACCESS_KEY")


@requires_s3
def test_credentials_come_from_the_default_profile(keys, tmp_path) -> None:
    (tmp_path / ".aws/credentials").write_text(
        "[default]\naws_access_key_id={}\naws_secret_access_key={}".format(*keys)
    )
    assert open_storage(f"s3://{BUCKET}/profile").list_files("tenants") == []


@requires_s3
def test_temporary_credentials_of_a_profile_are_renewed(keys, tmp_path, monkeypatch) -> None:
    """They expire so soon that each request needs new ones."""
    output, expiry = tmp_path / "output", (datetime.now(UTC) + timedelta(minutes=5)).isoformat()
    output.write_text(
        json.dumps({"Version": 1, "AccessKeyId": keys[0], "SecretAccessKey": keys[1], "Expiration": expiry})
    )
    (tmp_path / ".aws/config").write_text(f"[profile work]\nregion=us-east-1\ncredential_process=cat {output}")
    monkeypatch.setenv("AWS_PROFILE", "work")
    monkeypatch.delenv("AWS_REGION")
    storage = open_storage(f"s3://{BUCKET}/profile")
    assert storage.list_files("tenants") == []
    output.unlink()
    with pytest.raises(StorageError, match="AWS profile gives no valid credentials"):
        storage.list_files("tenants")


@requires_s3
def test_missing_credentials_are_named(keys, monkeypatch) -> None:
    with pytest.raises(StorageError, match="there are no credentials"):
        open_storage(f"s3://{BUCKET}/profile").list_files("tenants")
    monkeypatch.setenv("AWS_PROFILE", "missing")
    with pytest.raises(StorageError, match="ProfileNotFound"):
        open_storage(f"s3://{BUCKET}/profile")
