"""The parser that the settings choose, and the commands that install and try it."""

import json
import os
import shutil
import subprocess
import sys
import threading
from hashlib import sha256
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from typer.testing import CliRunner

from engine.clock import SystemClock
from engine.text.parsing.model_install import FILES, find_model
from server.cli.main import app
from server.config.fact_extractor_choice import choose_fact_extractor, create_parser
from server.config.settings import Settings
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
    """If that fails and there is no conda, the message has both causes."""
    with ThreadingHTTPServer(("127.0.0.1", 0), Hub) as hub:
        hub.has_model = has_model
        threading.Thread(target=hub.serve_forever, daemon=True).start()
        environ = {name: value for name, value in os.environ.items() if name.startswith("PYTHON")} | {
            "HF_ENDPOINT": f"http://127.0.0.1:{hub.server_port}", "HF_HUB_DISABLE_TELEMETRY": "1",
            "HOME": str(tmp_path), "PATH": "", "MEMQL_PARSER_DIRECTORY": str(tmp_path / "model"),
        }  # fmt: skip
        command = [sys.executable, "-m", "server.cli", "parser", "install"]
        result = subprocess.run(command, cwd=ROOT, env=environ, capture_output=True, text=True, check=False)
        hub.shutdown()
    assert (result.returncode == 0, find_model(tmp_path / "model") is not None) == (has_model, has_model), result.stderr
    if not has_model:
        assert all(words in result.stderr for words in ("PARSER_UNREACHABLE", "lacks spacy/", "micromamba", "--from"))
