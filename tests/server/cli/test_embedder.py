"""The embedder that the settings choose, its readiness, and the commands that install and test it."""

import io
import json
import logging
import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from typer.testing import CliRunner, Result

from engine.embedding.minilm import MiniLM
from engine.embedding.minilm_models import ENGLISH, WEIGHTS
from engine.embedding.openai_compatible import RemoteEmbedder
from engine.openai_api.client import OPENAI_URL
from engine.runtime.clock import SystemClock
from memql.errors import Refusal
from server.cli.main import app
from server.cli.options import ExitCode
from server.config import log_format
from server.config.embedder_choice import EmbedderStatus, create_embedder, embedder_status, warm_up
from server.config.settings import Settings
from tests.harness.embedding_api import WIDTH, Api, serve_api, status_response
from tests.harness.minilm_model import MODEL, needs_model
from tests.harness.repository import ROOT


@pytest.fixture(autouse=True)
def clear_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    """Remove the variables of MemQL, which the commands would read, from the environment of whoever runs the tests."""
    for name in [name for name in os.environ if name.startswith("MEMQL_")]:
        monkeypatch.delenv(name)


@pytest.fixture
def api() -> Iterator[Api]:
    with serve_api() as running_api:
        yield running_api


def make_settings(embedder: str = "auto", **embedding: Any) -> Settings:
    return Settings.model_validate({"embedder": embedder, "embedding": embedding})


def run(*words: str | Path) -> Result:
    return CliRunner().invoke(app, [str(word) for word in words])


@needs_model
def test_auto_chooses_minilm_if_it_is_installed() -> None:
    """It is ready as soon as the model is loaded."""
    settings = make_settings(minilm_directory=MODEL)
    embedder = create_embedder(settings, SystemClock())
    assert isinstance(embedder, MiniLM)
    assert embedder_status(settings, embedder) == EmbedderStatus(embedder.model, "loading")
    assert warm_up(embedder) is None
    assert embedder_status(settings, embedder) == EmbedderStatus(embedder.model, "ready")


@needs_model
@pytest.mark.parametrize("precision", ["int8", "float32"])
def test_precision_is_the_one_of_the_settings(precision: str) -> None:
    embedder = create_embedder(make_settings(minilm_directory=MODEL, precision=precision), SystemClock())
    assert isinstance(embedder, MiniLM)
    assert embedder.warm() is None
    assert embedder.precision == precision


def test_auto_without_minilm_says_how_to_install_it(tmp_path: Path) -> None:
    """With `embedder = none` there is no problem to report."""
    settings = make_settings(minilm_directory=tmp_path)
    assert create_embedder(settings, SystemClock()) is None
    problem = "no embedder is installed: run `memql embedder install`"
    assert embedder_status(settings, None) == EmbedderStatus(None, "none", problem)
    assert create_embedder(make_settings("none"), SystemClock()) is None
    assert embedder_status(make_settings("none"), None) == EmbedderStatus(None, "none")
    assert warm_up(None) is None


def test_unusable_model_is_an_error(tmp_path: Path) -> None:
    """The server does not continue without an embedder if the configured one is missing or the installed one is
    damaged: texts that are stored without vectors would not be found later."""
    settings = make_settings("minilm", minilm_directory=tmp_path)
    embedder = create_embedder(settings, SystemClock())
    assert embedder
    assert isinstance(warm_up(embedder), Refusal)
    result = embedder_status(settings, embedder)
    assert (result.state, result.problem.partition(" ")[0]) == ("failed", "EMBEDDER_MISSING")
    (tmp_path / WEIGHTS).write_text("half")
    settings = make_settings("auto", minilm_directory=tmp_path)
    embedder = create_embedder(settings, SystemClock())
    assert isinstance(embedder, MiniLM)
    warm_up(embedder)
    assert embedder_status(settings, embedder).problem.startswith("EMBEDDER_DAMAGED")


@pytest.mark.parametrize(
    ("url", "environ", "key"),
    [
        (OPENAI_URL, {"OPENAI_API_KEY": "theirs"}, "theirs"),
        (f"{OPENAI_URL}/", {"OPENAI_API_KEY": "theirs"}, "theirs"),
        (OPENAI_URL, {"OPENAI_API_KEY": "theirs", "MEMQL_EMBEDDING_KEY": "ours"}, "ours"),
        ("http://127.0.0.1:9/v1", {"OPENAI_API_KEY": "theirs"}, ""),
        ("http://127.0.0.1:9/v1", {"MEMQL_EMBEDDING_KEY": "ours"}, "ours"),
    ],
)
def test_openai_key_is_sent_only_to_openai(url: str, environ: dict[str, str], key: str) -> None:
    """`MEMQL_EMBEDDING_KEY` is sent to any configured API, and takes precedence."""
    embedder = create_embedder(make_settings("openai", base_url=url), SystemClock(), environ)
    assert isinstance(embedder, RemoteEmbedder)
    assert embedder._client._key == key
    assert (embedder.width, embedder.model.partition("@")[0]) == (1_536, "openai/text-embedding-3-small")


def test_api_is_not_ready_while_its_circuit_breaker_is_open(api: Api) -> None:
    """Before the first request it counts as ready: the readiness check itself sends none."""
    settings = make_settings("openai", base_url=api.url, dimensions=WIDTH, attempts=1, breaker_failures=1)
    embedder = create_embedder(settings, SystemClock(), {})
    assert isinstance(embedder, RemoteEmbedder)
    assert warm_up(embedder) is None
    assert embedder_status(settings, embedder) == EmbedderStatus(embedder.model, "ready")
    assert not api.requests
    api.script.append(status_response(500))
    embedder.embed(["a"])
    assert embedder_status(settings, embedder).state == "failed"
    embedder.close()


def test_embedded_texts_are_not_logged(api: Api) -> None:
    """Not even with the log level `debug`."""
    stream = io.StringIO()
    log_format.configure_logging("json", "debug", stream)
    embedder = create_embedder(make_settings("openai", base_url=api.url, dimensions=WIDTH), SystemClock(), {})
    assert isinstance(embedder, RemoteEmbedder)
    assert isinstance(embedder.embed(["what Ada said"]), np.ndarray)
    embedder.close()
    logging.getLogger("memql").debug("the end")
    assert "the end" in stream.getvalue()
    assert "Ada" not in stream.getvalue()


# The commands


@needs_model
@pytest.mark.slow
def test_embedder_is_installed_from_a_folder(tmp_path: Path) -> None:
    """Standard output has only the directory, for scripts; messages go to standard error. `status` and `try` then use
    the model."""
    source, target = tmp_path / "source", tmp_path / "models" / "minilm"
    source.mkdir()
    for name in ENGLISH.files:
        (source / name).symlink_to(MODEL / name)
    options = ["--set", f"embedding.minilm_directory={target}"]
    result = run("embedder", "install", "--from", source, *options)
    assert result.exit_code == ExitCode.OK, result.output
    assert result.stdout.splitlines() == [str(target)]
    assert "MiniLM: copying model.safetensors (91 MB)" in result.stderr
    assert "MiniLM is installed in" in result.stderr
    result = run("embedder", "install", *options)
    assert (result.exit_code, result.stderr) == (ExitCode.OK, "MiniLM is installed.\n")

    result = run("embedder", "status", *options, "--format", "json")
    (row,) = json.loads(result.stdout)
    assert row == {
        "embedder": "auto", "state": "ready", "model": "all-minilm-l6-v2@53aa51172d14", "width": 384, "at": str(target),
    }  # fmt: skip

    result = run(
        "embedder", "try", "Ada drinks tea", "tea is what Ada has", "the pump leaks", *options, "--format", "json"
    )
    rows = json.loads(result.stdout)
    assert rows[0]["text"] == "Ada drinks tea"
    assert rows[0]["1"] == 1
    assert rows[0]["2"] > 0.7
    assert rows[0]["3"] < 0.3
    for path in (*target.iterdir(), *source.iterdir()):
        path.unlink()  # pytest would keep them


def test_failed_installation_prints_the_reason_and_the_directory(tmp_path: Path) -> None:
    """The directory is printed in any case, so that a script can watch it for a later installation."""
    options = ["--set", f"embedding.minilm_directory={tmp_path / 'models'}"]
    result = run("embedder", "install", "--from", tmp_path / "away", *options)
    assert result.exit_code == ExitCode.FAILED
    assert result.stdout == f"{tmp_path / 'models'}\n"
    assert "memql: EMBEDDER_STRANGE" in result.stderr


@pytest.mark.parametrize("embedder", ["none", "openai"])
def test_install_wanted_does_nothing_for_another_embedder(tmp_path: Path, embedder: str) -> None:
    arguments = ["embedder", "install", "--wanted", "--set", f"embedder={embedder}"]
    result = run(*arguments, "--set", f"embedding.minilm_directory={tmp_path}")
    assert (result.exit_code, result.output) == (ExitCode.OK, "")
    assert not list(tmp_path.iterdir())


def test_status_and_try_report_a_missing_embedder(tmp_path: Path) -> None:
    """The error says how to install one. For `status`, the setting `embedder = none` is not an error."""
    options = ["--set", f"embedding.minilm_directory={tmp_path}"]
    result = run("embedder", "status", *options)
    assert result.exit_code == ExitCode.FAILED
    assert result.stderr == "memql: no embedder is installed: run `memql embedder install`\n"
    result = run("embedder", "try", "a", "b", *options)
    assert result.exit_code == ExitCode.FAILED
    assert result.stderr == "memql: no embedder is installed: run `memql embedder install`\n"
    assert run("embedder", "status", "--set", "embedder=none").exit_code == ExitCode.OK
    result = run("embedder", "try", "a", "b", "--set", "embedder=none")
    assert result.stderr == "memql: there is no embedder: the setting `embedder` is none\n"


def test_try_calls_the_configured_api(api: Api) -> None:
    """If the API refuses the request, the error has a code of MemQL."""
    options = ["--set", "embedder=openai", "--set", f"embedding.base_url={api.url}"]
    options += ["--set", f"embedding.dimensions={WIDTH}"]
    rows = json.loads(run("embedder", "try", "a", "b", "cc", *options, "--format", "json").stdout)
    assert [row["1"] for row in rows] == [1, 1, 0]
    api.script.append(status_response(401))
    result = run("embedder", "try", "a", *options)
    assert result.exit_code == ExitCode.FAILED
    assert "EMBEDDER_KEY" in result.stderr


@pytest.mark.parametrize(
    "words", [["--help"], ["embedder", "--help"], ["settings"], ["embedder", "install", "--wanted"]]
)
@pytest.mark.slow
def test_commands_do_not_import_an_unused_embedder(words: list[str], tmp_path: Path) -> None:
    """The import takes half a second."""
    code = "import sys; from typer.testing import CliRunner; from server.cli.main import app; "
    code += f"print(CliRunner().invoke(app, {words!r}).exit_code); "
    code += "print(sorted({'onnxruntime', 'tokenizers', 'openai', 'httpx2'} & set(sys.modules)))"
    environ = {"MEMQL_EMBEDDER": "none", "HOME": str(tmp_path), "PATH": ""}
    environ["PYTHONPYCACHEPREFIX"] = sys.pycache_prefix or ""
    process = subprocess.run(
        [sys.executable, "-c", code], cwd=ROOT, env=environ, check=False, capture_output=True, text=True
    )
    assert process.stdout == "0\n[]\n", process.stderr


def test_missing_multilingual_model_says_how_to_install_it(tmp_path: Path) -> None:
    options = ["--set", "embedder=multilingual", "--set", f"embedding.multilingual_directory={tmp_path}"]
    result = run("embedder", "status", *options)
    assert "paraphrase-multilingual" in result.stdout
    assert "embedder install --set embedder=multilingual" in " ".join(result.stderr.split())
    result = run("embedder", "install", "--wanted", "--from", str(tmp_path), *options)
    assert "holds no Multilingual MiniLM" in " ".join(result.stderr.split())


def test_prefix_keeps_its_space() -> None:
    with serve_api() as api:
        options = [f"embedding.base_url={api.url}", f"embedding.dimensions={WIDTH}", "embedding.document_prefix=text: "]
        run("embedder", "try", "tea", *(f"--set={option}" for option in ("embedder=openai", *options)))
    assert api.requests[0].texts == ["text: tea"]
