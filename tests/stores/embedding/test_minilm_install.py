"""Installation of MiniLM: from a model hub or a folder, only with the published files, and atomically."""

import errno
import os
import shutil
import subprocess
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest

from engine.embedding.minilm import MiniLM, check_installation
from engine.embedding.minilm_install import LOCK, WORK, install
from engine.embedding.minilm_models import ENGLISH, MULTILINGUAL, VOCABULARY, WEIGHTS
from memql.errors import Refusal
from tests.harness.minilm_model import MODEL, MULTILINGUAL_MODEL, needs_model, needs_multilingual_model
from tests.harness.repository import ROOT
from tests.harness.waiting import MAX_SECONDS


def ignore_progress(step: str, bytes_done: int, total: int) -> None:
    """Ignore the reported progress."""


def error_code(result: object) -> str:
    assert isinstance(result, Refusal), result
    return result.problems[0].code


def file_names(folder: Path) -> set[str]:
    return {path.name for path in folder.iterdir()} - {LOCK}


@pytest.fixture(autouse=True)
def delete_files(tmp_path: Path) -> Iterator[None]:
    """Delete the files of the test: pytest would keep 90 MB per test, for three runs."""
    yield
    shutil.rmtree(tmp_path, ignore_errors=True)


@pytest.fixture
def target(tmp_path: Path) -> Path:
    return tmp_path / "models" / "minilm"


@contextmanager
def serve_hub(model_file: Path) -> Iterator[str]:
    """Serve the files beside `model_file` like a model hub, and that file as the weights. It has the weights only in
    the main branch, as a mirror may, and the other files only at the fixed revision."""

    class Hub(BaseHTTPRequestHandler):
        def do_HEAD(self) -> None:
            name = self.path.rpartition("/")[2]
            file = model_file if name == WEIGHTS else model_file.parent / name
            revision = "main" if name == WEIGHTS else ENGLISH.revision
            is_expected = self.path == f"/{ENGLISH.repository}/resolve/{revision}/{name}" and file.exists()
            self.send_response(200 if is_expected else 404)
            self.send_header("Content-Length", str(file.stat().st_size if is_expected else 0))
            self.send_header("ETag", f'"{40 * "a"}"')
            self.send_header("X-Repo-Commit", 40 * "0")
            self.end_headers()
            if is_expected and self.command == "GET":
                self.wfile.write(file.read_bytes())

        do_GET = do_HEAD  # noqa: N815, the name that http.server requires

        def log_message(self, *arguments: object) -> None:
            """Print nothing."""

    with ThreadingHTTPServer(("127.0.0.1", 0), Hub) as server:
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


def run_installation(target: Path, hub: str, **variables: str) -> subprocess.CompletedProcess[str]:
    """Run `memql embedder install` with another model hub, which its client reads from the environment."""
    command = [
        sys.executable,
        "-m",
        "server.cli",
        "embedder",
        "install",
        "--set",
        f"embedding.minilm_directory={target}",
    ]
    environment = {**os.environ, "HF_ENDPOINT": hub, "HF_HUB_CACHE": str(target.parent / "cache"), **variables}
    return subprocess.run(
        command, check=False, env=environment, cwd=ROOT, capture_output=True, text=True, timeout=MAX_SECONDS
    )


@needs_model
@pytest.mark.parametrize("folder", ["", "snapshots/0a1b"])
@pytest.mark.slow
def test_model_is_installed_from_a_folder(tmp_path: Path, target: Path, folder: str) -> None:
    """Progress is reported in bytes, the installed model works, and a second installation does nothing."""
    model_folder = tmp_path / "source" / folder
    model_folder.mkdir(parents=True)
    for name in ENGLISH.files:
        (model_folder / name).symlink_to(MODEL / name)
    source = Path(os.path.relpath(tmp_path / "source"))  # like `--from models` in a shell
    steps: list[tuple[str, int, int]] = []
    assert install(target, lambda *step: steps.append(step), source) is None
    assert file_names(target) == set(ENGLISH.files)
    assert (f"copying {WEIGHTS}", ENGLISH.files[WEIGHTS].size, ENGLISH.files[WEIGHTS].size) in steps
    assert check_installation(target) is None
    assert MiniLM(target).warm() is None

    steps.clear()
    assert install(target, lambda *step: steps.append(step), source) is None
    assert not steps, "the model is already installed"


@needs_model
@pytest.mark.slow
def test_model_is_downloaded_from_a_model_hub(target: Path) -> None:
    with serve_hub(MODEL / WEIGHTS) as hub:
        result = run_installation(target, hub, HF_HUB_ETAG_TIMEOUT=str(10**9))  # as people write "no limit"
    assert (result.returncode, result.stdout) == (0, f"{target}\n"), result.stderr
    assert result.stderr.splitlines()[0] == "MiniLM: downloading (91 MB)"
    assert check_installation(target) is None
    assert file_names(target) == set(ENGLISH.files)


@pytest.mark.slow
def test_failed_download_is_reported_with_an_alternative(target: Path, tmp_path: Path) -> None:
    """If the hub has another file than the published one, no such model, or can't be reached."""
    (tmp_path / "weights").write_text("another model")
    with serve_hub(tmp_path / "weights") as hub:
        other_file = run_installation(target, hub).stderr
    with serve_hub(tmp_path / "missing") as hub:
        no_model = run_installation(target, hub).stderr
    offline = run_installation(target, "http://127.0.0.1:9", HF_HUB_OFFLINE="1").stderr
    assert "EMBEDDER_STRANGE" in other_file
    assert "has another model.safetensors than the published one" in other_file
    for text in (no_model, offline):
        assert "EMBEDDER_UNREACHABLE" in text
        assert "lacks sentence-transformers/all-MiniLM-L6-v2" in text
        assert "memql embedder install --from PATH" in text
    assert "HF_HUB_OFFLINE is set" in offline
    assert not file_names(target)


@needs_model
@pytest.mark.slow
def test_model_is_copied_from_the_cache_of_the_hub_when_offline(target: Path) -> None:
    """Of several snapshots, the one with the published files is used."""
    snapshots = target.parent / "cache" / "models--sentence-transformers--all-MiniLM-L6-v2" / "snapshots"
    for folder in ("0a", "1b"):
        (snapshots / folder).mkdir(parents=True)
        (snapshots / folder / WEIGHTS).symlink_to(MODEL / WEIGHTS)
    (snapshots / "0a" / VOCABULARY).write_bytes(b" " * ENGLISH.files[VOCABULARY].size)
    (snapshots / "1b" / VOCABULARY).symlink_to(MODEL / VOCABULARY)
    result = run_installation(target, "http://127.0.0.1:9", HF_HUB_OFFLINE="1")
    assert result.returncode == 0, result.stderr
    assert check_installation(target) is None


def test_source_without_the_model_is_refused(target: Path, tmp_path: Path) -> None:
    """The message tells a missing path and a folder without a model apart."""
    (tmp_path / "empty").mkdir()
    messages = [str(install(target, ignore_progress, tmp_path / name)) for name in ("missing", "empty")]
    assert all(text.startswith("EMBEDDER_STRANGE") for text in messages)
    assert "missing does not exist" in messages[0]
    assert "empty holds no MiniLM" in messages[1]
    assert not file_names(target)


@needs_model
@pytest.mark.slow
def test_wrong_weights_are_refused(target: Path, tmp_path: Path) -> None:
    """They differ from the published ones in one byte."""
    weights = bytearray((MODEL / WEIGHTS).read_bytes())
    weights[-1] ^= 1
    (tmp_path / WEIGHTS).write_bytes(weights)
    (tmp_path / VOCABULARY).symlink_to(MODEL / VOCABULARY)
    refusal = install(target, ignore_progress, tmp_path)
    assert error_code(refusal) == "EMBEDDER_STRANGE"
    assert f"has another {WEIGHTS}" in str(refusal)
    assert not file_names(target)


@needs_model
@pytest.mark.parametrize("last_step", ["copying model.safetensors", "copying tokenizer.json", "testing the model"])
@pytest.mark.slow
def test_interrupted_installation_leaves_no_model(target: Path, last_step: str) -> None:
    """At whichever step it ends, the next installation starts again."""

    def interrupt(step: str, bytes_done: int, total: int) -> None:
        if step == last_step:
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        install(target, interrupt, MODEL)
    assert not file_names(target)
    assert error_code(check_installation(target)) == "EMBEDDER_MISSING"
    (target / WORK).mkdir()
    (target / WORK / WEIGHTS).write_text("a file of a killed installation")
    assert install(target, ignore_progress, MODEL) is None
    assert file_names(target) == set(ENGLISH.files)


@needs_model
@pytest.mark.slow
def test_damaged_installation_is_repaired(target: Path) -> None:
    """Other files are kept, since the directory may belong to the user."""
    target.mkdir(parents=True)
    (target / "mine.txt").write_text("a file of the user")
    (target / WEIGHTS).write_text("half")
    assert install(target, ignore_progress, MODEL) is None
    assert file_names(target) == {*ENGLISH.files, "mine.txt"}
    assert check_installation(target) is None


@needs_model
def test_full_disk_is_reported(target: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The incomplete files are deleted."""

    def fail(handle: int) -> None:
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    monkeypatch.setattr(os, "fsync", fail)
    refusal = install(target, ignore_progress, MODEL)
    assert error_code(refusal) == "EMBEDDER_DISK_FULL"
    assert not file_names(target)


def test_unusable_directory_is_reported(tmp_path: Path) -> None:
    """With the setting that selects another one."""
    (tmp_path / "file").write_text("")
    refusal = install(tmp_path / "file" / "models", ignore_progress, MODEL)
    assert error_code(refusal) == "EMBEDDER_NOT_WRITTEN"
    assert "embedding.minilm_directory" in str(refusal)


@needs_model
@pytest.mark.slow
def test_second_installation_waits_for_the_first(target: Path) -> None:
    """Then the model is installed, and the second installation has nothing to do."""
    has_started, second_waits, steps = threading.Event(), threading.Event(), []

    def block(step: str, bytes_done: int, total: int) -> None:
        has_started.set()
        second_waits.wait(MAX_SECONDS)

    def report(step: str, bytes_done: int, total: int) -> None:
        steps.append(step)
        second_waits.set()

    results: list[Refusal | None] = []
    thread = threading.Thread(target=lambda: results.append(install(target, block, MODEL)))
    thread.start()
    assert has_started.wait(MAX_SECONDS)
    results.append(install(target, report, MODEL))
    thread.join()
    assert results == [None, None]
    assert steps == ["waiting for another installation"]


@needs_multilingual_model
@pytest.mark.slow
def test_multilingual_model_is_installed_from_a_folder(target: Path) -> None:
    assert install(target, ignore_progress, MULTILINGUAL_MODEL, MULTILINGUAL) is None
    assert check_installation(target, MULTILINGUAL) is None


@needs_model
def test_one_model_is_not_taken_for_the_other_and_does_not_replace_it(target: Path) -> None:
    assert "holds no Multilingual MiniLM" in str(install(target, ignore_progress, MODEL, MULTILINGUAL))
    for name in ENGLISH.files:
        (target / name).symlink_to(MODEL / name)
    refusal = install(target, ignore_progress, MODEL, MULTILINGUAL)
    assert error_code(refusal) == "EMBEDDER_NOT_WRITTEN"
    assert "embedding.multilingual_directory" in str(refusal)
