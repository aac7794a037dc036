"""Install MiniLM in a directory of this machine: atomically, and only as it was published.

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
import logging
import os
import shutil
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import IO, Any, TypeAlias

from engine.durable_files import sync_directory, sync_handle
from engine.embedding.minilm import FILES, VOCABULARY, WEIGHTS, MiniLM, check_digest, check_files
from memql.errors import Refusal, unavailable

REPOSITORY = "sentence-transformers/all-MiniLM-L6-v2"
REVISION = "1110a243fdf4706b3f48f1d95db1a4f5529b4d41"
"""The commit that has the published files, whatever its publisher changes later."""

ProgressCallback: TypeAlias = Callable[[str, int, int], None]
"""Called with the current step, and the number of bytes done and in total; both are 0 if unknown."""

CHUNK = 1 << 20

WORK, LOCK = ".installing", ".install.lock"
MANUAL_HINT = "or provide the model's folder: `memql embedder install --from PATH`"


def check_installation(directory: Path) -> Refusal | None:
    """Return None if the model is installed with every byte as published, or what is wrong."""
    return check_files(directory) or next(filter(None, (check_digest(directory / name, name) for name in FILES)), None)


def install(directory: Path, on_progress: ProgressCallback, source: Path | None = None) -> Refusal | None:
    """Install the model from Hugging Face or from the folder `source`, unless it is installed. Waits for other
    installations."""
    try:
        with _installation_lock(directory, on_progress):
            if not check_installation(directory):
                return None
            work = directory / WORK
            shutil.rmtree(work, ignore_errors=True)
            work.mkdir()
            try:
                return _install_from(source, directory, work, on_progress)
            finally:
                shutil.rmtree(work, ignore_errors=True)
    except OSError as error:
        return _write_refusal(directory, error)


def _install_from(source: Path | None, directory: Path, work: Path, on_progress: ProgressCallback) -> Refusal | None:
    source = source or _find_cached_model()
    refusal = _copy_folder(source, work, on_progress) if source else _download(work, on_progress)
    if refusal:
        return refusal
    on_progress("testing the model", 0, 0)
    if refusal := MiniLM(work).warm():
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


def _find_cached_model() -> Path | None:
    """Return a folder with the published files in the cache of the hub, which `HF_HOME` or `HF_HUB_CACHE` names."""
    from huggingface_hub import constants

    cached_repository = Path(constants.HF_HUB_CACHE, f"models--{REPOSITORY.replace('/', '--')}")
    return next((folder for folder in _model_folders(cached_repository) if not check_installation(folder)), None)


def _download(work: Path, on_progress: ProgressCallback) -> Refusal | None:
    """Download the files of the model, and verify them. The client of the hub knows its mirrors, the proxy and the
    certificates of this machine."""
    import huggingface_hub
    from huggingface_hub.utils.tqdm import tqdm

    logging.getLogger("huggingface_hub").setLevel(logging.ERROR)  # It would print every attempt.

    class ProgressReporter(tqdm):
        """Reports the progress of a file instead of printing it."""

        def display(self, msg: str | None = None, pos: int | None = None) -> bool:
            on_progress("downloading", int(self.n), int(self.total or 0))
            return True

        def close(self) -> None:
            self.disable = True

    # Without a token: the model is public, and nobody needs to know who downloads it.
    download = partial(
        huggingface_hub.hf_hub_download, REPOSITORY, local_dir=work, token=False, tqdm_class=ProgressReporter
    )
    for name, published in FILES.items():
        on_progress("downloading", 0, published.size)
        try:
            file = _download_revision(partial(download, name))
        except Exception as error:  # the client passes on errors of the packages that it uses
            if isinstance(error, OSError) and error.errno in {errno.ENOSPC, errno.EDQUOT}:
                raise
            what = f"{huggingface_hub.constants.ENDPOINT} can't be reached, or lacks {REPOSITORY}"
            what += f" ({type(error.__cause__ or error).__name__})"
            if huggingface_hub.constants.HF_HUB_OFFLINE:
                what = f"HF_HUB_OFFLINE is set, and {huggingface_hub.constants.HF_HUB_CACHE} lacks {REPOSITORY}"
                return unavailable("EMBEDDER_UNREACHABLE", what, f"unset it, {MANUAL_HINT}")
            return unavailable("EMBEDDER_UNREACHABLE", what, f"check the network and try again, {MANUAL_HINT}")
        if check_digest(Path(file), name):
            what = f"{huggingface_hub.constants.ENDPOINT} has another {name} than the published one; it is not used"
            return unavailable("EMBEDDER_STRANGE", what, f"use another hub, {MANUAL_HINT}")
    return None


def _download_revision(download: Callable[..., Any]) -> str:
    """Return the path of a file of `REVISION`, or of the main branch if the hub is a mirror that has only that."""
    from huggingface_hub.errors import HfHubHTTPError

    try:
        return str(download(revision=REVISION))
    except OSError as error:
        if not any(isinstance(each, HfHubHTTPError) for each in (error, error.__cause__)):
            raise
    return str(download())


def _copy_folder(source: Path, work: Path, on_progress: ProgressCallback) -> Refusal | None:
    """Copy the files of the model from a folder, and verify them."""
    if not source.exists():
        return _wrong_source(source, "does not exist")
    folder = next((folder for folder in _model_folders(source) if not check_files(folder)), None)
    if folder is None:
        return _wrong_source(source, "holds no MiniLM")
    for name in FILES:
        with (folder / name).open("rb") as file:
            if refusal := _copy_file(file, name, work, on_progress, source):
                return refusal
    return None


def _model_folders(source: Path) -> Iterator[Path]:
    """Iterate over possible folders of the model: the folder itself, or a snapshot of a model hub."""
    for pattern in ("", "snapshots/*", "*/snapshots/*"):
        yield from sorted(source.glob(pattern)) if pattern else [source]


def _copy_file(file: IO[bytes], name: str, work: Path, on_progress: ProgressCallback, source: Path) -> Refusal | None:
    published, digest, size = FILES[name], hashlib.sha256(), 0
    with (work / name).open("wb") as target:
        # Reading one byte more than published is enough to detect a wrong file.
        while size <= published.size and (chunk := file.read(CHUNK)):
            size += len(chunk)
            digest.update(chunk)
            target.write(chunk)
            on_progress(f"copying {name}", size, published.size)
        target.flush()
        sync_handle(target.fileno())
    is_published = size == published.size and digest.hexdigest() == published.sha256
    return None if is_published else _wrong_source(source, f"has another {name} than the published one")


def _wrong_source(source: Path, problem: str) -> Refusal:
    hint = "use the folder of sentence-transformers' all-MiniLM-L6-v2"
    return unavailable("EMBEDDER_STRANGE", f"{source} {problem}", hint)


def _write_refusal(directory: Path, error: OSError) -> Refusal:
    if error.errno in {errno.ENOSPC, errno.EDQUOT}:
        return _disk_full_refusal(directory)
    reason = os.strerror(error.errno).lower() if error.errno else "the disk failed"
    what = f"{error.filename or directory} can't be used: {reason}"
    hint = "check that you may write there; `embedding.minilm_directory` names the folder"
    return unavailable("EMBEDDER_NOT_WRITTEN", what, hint)


def _disk_full_refusal(directory: Path) -> Refusal:
    return unavailable("EMBEDDER_DISK_FULL", f"the disk of {directory} is full", "the installation needs 100 MB")
