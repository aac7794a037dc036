"""Install a MiniLM model in a directory of this machine: atomically, and only as it was published.

By default the model is copied from the cache of Hugging Face on this machine, or else downloaded from its publisher's
repository there. Alternatively the user provides a folder with the model as sentence-transformers stores it. In each
case every file must have its published digest.

All files are written below `.installing` and moved into place after verification, the weights last. So an installation
that is interrupted at any point leaves at most one of two correct files, which counts as not installed. Nothing else in
the directory is changed, since it may be a folder of models that belongs to the user.
"""

import errno
import fcntl
import hashlib
import os
import shutil
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import Any

from engine.embedding.minilm import MiniLM, check_digest, check_files, check_installation
from engine.embedding.minilm_models import ENGLISH, MODELS, VOCABULARY, WEIGHTS, PublishedFile, PublishedModel
from engine.runtime.durable_files import sync_directory, sync_handle
from engine.runtime.model_hub import configure_hub_client
from memql.errors import Refusal, unavailable

ProgressCallback = Callable[[str, int, int], None]
"""Called with the current step, and the number of bytes done and in total; both are 0 if unknown."""

CHUNK = 1 << 20

WORK, LOCK = ".installing", ".install.lock"


def install(
    directory: Path, on_progress: ProgressCallback, source: Path | None = None, model: PublishedModel = ENGLISH
) -> Refusal | None:
    """Install the model from Hugging Face or from the folder `source`, unless it is installed. Waits for other
    installations."""
    try:
        with _installation_lock(directory, on_progress):
            if not check_installation(directory, model):
                return None
            # The files of all models have the same names.
            if other := next((each for each in MODELS if each is not model and not check_files(directory, each)), None):
                hint = f"each model needs a folder of its own: change `{model.directory_setting}`"
                return unavailable("EMBEDDER_NOT_WRITTEN", f"{directory} holds {other.name}", hint)
            work = directory / WORK
            shutil.rmtree(work, ignore_errors=True)
            work.mkdir()
            try:
                return _install_from(model, source, directory, work, on_progress)
            finally:
                shutil.rmtree(work, ignore_errors=True)
    except OSError as error:
        return _write_refusal(model, directory, error)


def _install_from(
    model: PublishedModel, source: Path | None, directory: Path, work: Path, on_progress: ProgressCallback
) -> Refusal | None:
    source = source or _find_cached_model(model)
    refusal = _copy_folder(model, source, work, on_progress) if source else _download(model, work, on_progress)
    if refusal:
        return refusal
    on_progress("testing the model", 0, 0)
    if refusal := MiniLM(work, published=model).warm():
        return refusal
    for name in (VOCABULARY, WEIGHTS):
        (work / name).replace(directory / name)
    sync_directory(directory)
    return None


@contextmanager
def _installation_lock(directory: Path, on_progress: ProgressCallback) -> Iterator[None]:
    directory.mkdir(parents=True, exist_ok=True)
    with (directory / LOCK).open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            on_progress("waiting for another installation", 0, 0)
            fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def _find_cached_model(model: PublishedModel) -> Path | None:
    """Return a folder with the published files in the cache of the hub, which `HF_HOME` or `HF_HUB_CACHE` names."""
    from huggingface_hub import constants

    cached_repository = Path(constants.HF_HUB_CACHE, f"models--{model.repository.replace('/', '--')}")
    return next((folder for folder in _model_folders(cached_repository) if not check_installation(folder, model)), None)


def _download(model: PublishedModel, work: Path, on_progress: ProgressCallback) -> Refusal | None:
    """Download the files of the model, and verify them. The client of the hub knows its mirrors, the proxy and the
    certificates of this machine."""
    import huggingface_hub
    from huggingface_hub.utils.tqdm import tqdm

    configure_hub_client()

    class ProgressReporter(tqdm):
        """Reports the progress of a file instead of printing it."""

        def display(self, msg: str | None = None, pos: int | None = None) -> bool:
            on_progress("downloading", int(self.n), int(self.total or 0))
            return True

        def close(self) -> None:
            self.disable = True

    # Without a token: the model is public, and nobody needs to know who downloads it.
    download = partial(
        huggingface_hub.hf_hub_download, model.repository, local_dir=work, token=False, tqdm_class=ProgressReporter
    )
    manual_hint = f"or provide the model's folder: `memql {model.install_command} --from PATH`"
    for name, published in model.files.items():
        on_progress("downloading", 0, published.size)
        try:
            file = _download_revision(partial(download, name), model.revision)
        except Exception as error:  # the client passes on errors of the packages that it uses
            if isinstance(error, OSError) and error.errno in {errno.ENOSPC, errno.EDQUOT}:
                raise
            what = f"{huggingface_hub.constants.ENDPOINT} can't be reached, or lacks {model.repository}"
            what += f" ({type(error.__cause__ or error).__name__})"
            if huggingface_hub.constants.HF_HUB_OFFLINE:
                what = f"HF_HUB_OFFLINE is set, and {huggingface_hub.constants.HF_HUB_CACHE} lacks {model.repository}"
                return unavailable("EMBEDDER_UNREACHABLE", what, f"unset it, {manual_hint}")
            return unavailable("EMBEDDER_UNREACHABLE", what, f"check the network and try again, {manual_hint}")
        if check_digest(Path(file), name, model):
            what = f"{huggingface_hub.constants.ENDPOINT} has another {name} than the published one; it is not used"
            return unavailable("EMBEDDER_STRANGE", what, f"use another hub, {manual_hint}")
    return None


def _download_revision(download: Callable[..., Any], revision: str) -> str:
    """Return the path of a file of that revision, or of the main branch if the hub is a mirror that has only that."""
    from huggingface_hub.errors import HfHubHTTPError

    try:
        return str(download(revision=revision))
    except OSError as error:
        if not any(isinstance(each, HfHubHTTPError) for each in (error, error.__cause__)):
            raise
    return str(download())


def _copy_folder(model: PublishedModel, source: Path, work: Path, on_progress: ProgressCallback) -> Refusal | None:
    """Copy the files of the model from a folder, and verify them."""
    if not source.exists():
        return _wrong_source(model, source, "does not exist")
    folder = next((folder for folder in _model_folders(source) if not check_files(folder, model)), None)
    if folder is None:
        return _wrong_source(model, source, f"holds no {model.title}")
    for name, published in model.files.items():
        if not _copy_file(folder / name, work / name, published, on_progress):
            return _wrong_source(model, source, f"has another {name} than the published one")
    return None


def _model_folders(source: Path) -> Iterator[Path]:
    """Iterate over possible folders of the model: the folder itself, or a snapshot of a model hub."""
    for pattern in ("", "snapshots/*", "*/snapshots/*"):
        yield from sorted(source.glob(pattern)) if pattern else [source]


def _copy_file(source: Path, copy: Path, published: PublishedFile, on_progress: ProgressCallback) -> bool:
    """Copy a file, and return whether it is the published one."""
    digest, size = hashlib.sha256(), 0
    with source.open("rb") as file, copy.open("wb") as target:
        # Reading one byte more than published is enough to detect a wrong file.
        while size <= published.size and (chunk := file.read(CHUNK)):
            size += len(chunk)
            digest.update(chunk)
            target.write(chunk)
            on_progress(f"copying {copy.name}", size, published.size)
        target.flush()
        sync_handle(target.fileno())
    return size == published.size and digest.hexdigest() == published.sha256


def _wrong_source(model: PublishedModel, source: Path, problem: str) -> Refusal:
    hint = f"use the folder of sentence-transformers' {model.name}"
    return unavailable("EMBEDDER_STRANGE", f"{source} {problem}", hint)


def _write_refusal(model: PublishedModel, directory: Path, error: OSError) -> Refusal:
    if error.errno in {errno.ENOSPC, errno.EDQUOT}:
        hint = f"the installation needs {model.megabytes} MB"
        return unavailable("EMBEDDER_DISK_FULL", f"the disk of {directory} is full", hint)
    reason = os.strerror(error.errno).lower() if error.errno else "the disk failed"
    what = f"{error.filename or directory} can't be used: {reason}"
    hint = f"check that you may write there; `{model.directory_setting}` names the folder"
    return unavailable("EMBEDDER_NOT_WRITTEN", what, hint)
