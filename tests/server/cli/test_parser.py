"""The parser that the settings choose, and the commands that install and try it."""

import io
import json
import os
import shutil
import subprocess
import sys
import tarfile
import threading
from hashlib import sha256
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from typer.testing import CliRunner

import memql
from engine.runtime.clock import SystemClock
from engine.text.parsing import model_install
from engine.text.parsing.model_install import FILES, find_model
from server.cli.main import app
from server.config.fact_extractor_choice import choose_fact_extractor, create_parser
from server.config.settings import Settings
from server.diagnosis.models import check_parser
from tests.harness.parser_model import PARSER_MODEL, needs_parser
from tests.harness.repository import ROOT


def run(directory, *words):
    return CliRunner().invoke(app, [*map(str, words), "--set", f"parser_directory={directory}"])


def choose(directory, setting):
    settings = Settings(parser_directory=directory, fact_extractor=setting)
    return choose_fact_extractor(settings, SystemClock(), create_parser(settings)).method.split()[0]


@needs_parser
def test_auto_is_the_parser_if_it_is_installed(tmp_path):
    assert [choose(PARSER_MODEL, setting) for setting in ("auto", "parser", "rules")] == ["parser", "parser", "rules"]
    assert [choose(tmp_path, setting) for setting in ("auto", "parser")] == ["rules", "parser"]
    assert "memql parser install" in run(tmp_path, "parser", "try", "I live in Porto.").stderr


@pytest.mark.parametrize(("name", "problem"), [("nowhere", "does not exist"), ("", "has no model")])
def test_a_folder_without_the_model_is_refused(tmp_path, name, problem):
    result = run(tmp_path / "model", "parser", "install", "--from", tmp_path / name)
    assert result.exit_code == 1
    assert "PARSER_NOT_FOUND" in result.stderr
    assert problem in result.stderr


@pytest.mark.parametrize("command", ["parser", "embedder"])
def test_installing_a_model_leaves_the_data_directory_private(tmp_path, command):
    """Models are in the default data directory, and are installed before the first start of a server."""
    arguments = [command, "install", "--from", str(tmp_path / "nowhere"), "--set", f"data={tmp_path / 'other'}"]
    variables = {name: None for name in os.environ if name.startswith("MEMQL_")} | {"XDG_DATA_HOME": str(tmp_path)}
    CliRunner().invoke(app, arguments, env=variables)
    assert (tmp_path / "memql" / "models").is_dir()
    assert (tmp_path / "memql").stat().st_mode & 0o777 == 0o700


@needs_parser
@pytest.mark.slow
def test_a_damaged_copy_replaces_nothing(tmp_path):
    directory, damaged = tmp_path / "model", tmp_path / "damaged"
    assert run(directory, "parser", "install", "--from", PARSER_MODEL).exit_code == 0
    shutil.copytree(directory, damaged)
    (damaged / "parser" / "model").write_bytes(b"cut off")
    result = run(directory, "parser", "install", "--from", damaged)
    assert (result.exit_code, "PARSER_DAMAGED" in result.stderr) == (1, True)
    facts = json.loads(run(directory, "parser", "try", "I teach chemistry.", "--format", "json").stdout)
    assert [(fact["predicate"], fact["quote"]) for fact in facts] == [("teaches", "I teach chemistry.")]


class Hub(BaseHTTPRequestHandler):
    """Serves the installed model as Hugging Face serves a repository, if the server `has_model`."""

    def do_HEAD(self):
        name = self.path.removeprefix("/spacy/en_core_web_sm/resolve/").partition("/")[2]
        has_file = self.server.has_model and name in FILES
        content = (PARSER_MODEL / name).read_bytes() if has_file else b""
        self.send_response(200 if has_file else 403)
        self.send_header("x-repo-commit", "a" * 40)
        self.send_header("etag", sha256(content).hexdigest())
        self.send_header("content-length", str(len(content)))
        self.end_headers()
        return content

    def do_GET(self):
        self.wfile.write(self.do_HEAD())

    def log_message(self, *arguments):
        pass


@needs_parser
@pytest.mark.slow
@pytest.mark.parametrize("has_model", [True, False])
def test_the_model_is_downloaded_from_the_hub(tmp_path, has_model):
    """It is the last resort. If it fails too, the message has all causes."""
    with ThreadingHTTPServer(("127.0.0.1", 0), Hub) as hub:
        hub.has_model = has_model
        threading.Thread(target=hub.serve_forever, args=[0.01], daemon=True).start()
        environ = {name: value for name, value in os.environ.items() if name.startswith("PYTHON")} | {
            "HF_ENDPOINT": f"http://127.0.0.1:{hub.server_port}", "HF_HUB_DISABLE_TELEMETRY": "1",
            "HOME": str(tmp_path), "PATH": "", "MEMQL_PARSER_DIRECTORY": str(tmp_path / "model"),
        }  # fmt: skip
        program = (
            "import os, runpy; from engine.text.parsing import model_install; "
            "model_install.RELEASE_URL = os.environ['HF_ENDPOINT']; runpy.run_module('server.cli', run_name='__main__')"
        )
        command = [sys.executable, "-c", program, "parser", "install"]
        result = subprocess.run(command, cwd=ROOT, env=environ, capture_output=True, text=True, check=False)
        hub.shutdown()
    assert (result.returncode == 0, find_model(tmp_path / "model") is not None) == (has_model, has_model), result.stderr
    if not has_model:
        assert all(
            words in result.stderr
            for words in ("PARSER_UNREACHABLE", "status 403", "lacks spacy/", "micromamba", "--from")
        )


@pytest.fixture
def older_model(tmp_path):
    folder = shutil.copytree(PARSER_MODEL, tmp_path / "older")
    (folder / "meta.json").write_text(json.dumps(json.loads((folder / "meta.json").read_text()) | {"version": "3.7.1"}))
    return folder


def read_method(directory):
    settings = Settings(parser_directory=directory, fact_extractor="auto")
    return choose_fact_extractor(settings, SystemClock(), create_parser(settings)).method


@needs_parser
@pytest.mark.slow
def test_another_version_is_named(older_model):
    assert read_method(older_model) == f"{read_method(PARSER_MODEL)}, en_core_web_sm 3.7.1"
    (finding,) = check_parser(Settings(parser_directory=older_model, fact_extractor="auto"))
    assert (finding.status, "3.7.1" in finding.message, "consolidate" in finding.remedy) == ("warning", True, True)
    shutil.copy(PARSER_MODEL / "meta.json", older_model)
    (older_model / "ner" / "model").write_bytes(b"other weights")
    assert read_method(older_model).endswith("3.8.0 (modified)")


class Release(Hub):
    """Redirects to the server's `archive`, as GitHub does."""

    def do_GET(self):
        self.send_response(200 if self.path == "/asset" else 302)
        self.send_header("location", "/asset")
        self.end_headers()
        self.wfile.write(self.server.archive if self.path == "/asset" else b"")


@needs_parser
@pytest.mark.slow
@pytest.mark.parametrize("is_genuine", [True, False])
def test_the_release_replaces_another_version_if_its_digest_is_right(older_model, monkeypatch, is_genuine):
    content = io.BytesIO()
    with tarfile.open(fileobj=content, mode="w:gz", compresslevel=0) as archive:
        archive.add(PARSER_MODEL, "en_core_web_sm-3.8.0/en_core_web_sm/en_core_web_sm-3.8.0")
    with ThreadingHTTPServer(("127.0.0.1", 0), Release) as server:
        server.archive = content.getvalue()
        monkeypatch.setenv("PATH", "")
        monkeypatch.setenv("no_proxy", "*")
        monkeypatch.setattr(model_install, "RELEASE_URL", f"http://127.0.0.1:{server.server_port}/release")
        if is_genuine:
            monkeypatch.setattr(model_install, "RELEASE_DIGEST", sha256(server.archive).hexdigest())
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        result = run(older_model, "parser", "install")
        server.shutdown()
    assert result.exit_code == 0, result.stderr
    assert ("en_core_web_sm" not in read_method(older_model)) == is_genuine
    assert [words in result.stderr for words in ("wrong digest", "3.7.1")] == [not is_genuine] * 2


@pytest.mark.slow
def test_searches_announce_a_missing_parser(tmp_path, caplog):
    settings = {"embedder": "none", "fact_extractor": "auto", "parser_directory": str(tmp_path)}
    with memql.open(settings=settings) as db:
        data = db.graphql('{ search(input: {text: "a"}) { notices } promptContext(input: {text: "a"}) { notices } }')
        db.user("ann").search("a")
        db.user("bob").context("a")
    assert caplog.text.count("MemQL: the server has no parser") == 1
    for result in data.values():
        assert any("memql parser install" in each and "memql consolidate" in each for each in result["notices"])
