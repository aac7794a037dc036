"""Find and install the parser's model, spaCy's `en_core_web_sm`.

Its makers don't publish it on PyPI, where anybody could take its name. The tested version comes from the installed
package, its makers' release or conda-forge, and is checked by digests. Hugging Face has an older one, and is the last
resort. All files are tested before they are moved into place, `meta.json` last, so an interrupted installation counts
as none.
"""

import fcntl
import io
import shutil
import subprocess
import tarfile
from collections.abc import Callable
from functools import partial
from hashlib import sha256
from importlib.util import find_spec
from pathlib import Path

from engine.runtime.durable_files import sync_directory, sync_file
from engine.runtime.model_hub import configure_hub_client
from engine.text.parsing.model_files import FILES, PACKAGE, TESTED_VERSION, has_model, identify_version
from engine.text.parsing.parser import Parser
from memql.errors import Refusal, unavailable

type Download = Callable[[str, int], bytes | str]
"""Returns the content at a URL, of at most so many bytes, or why that has failed."""

_RELEASE = f"{PACKAGE}-{TESTED_VERSION}"
RELEASE_URL = f"https://github.com/explosion/spacy-models/releases/download/{_RELEASE}/{_RELEASE}.tar.gz"
RELEASE_DIGEST = "14a2f31bc476af87019819ea8c9948fabdfd473a442edd6b1cba62bf0c2c0f55"
"""SHA-256, as published in the folder `meta` of that repository. conda-forge builds its package from the same file."""
_MAX_RELEASE_BYTES = 32 << 20
REPOSITORY = f"spacy/{PACKAGE}"
CONDA_PACKAGE = f"spacy-model-{PACKAGE}={TESTED_VERSION}"
CONDA_PROGRAMS = ("micromamba", "mamba", "conda")
CONDA_SECONDS = 600
_WORK, _LOCK = ".installing", ".install.lock"
_MANUAL_HINT = "or provide the model's folder: `memql parser install --from PATH`"


def find_model(directory: Path) -> Path | None:
    """Return the folder of the model: `directory` if it is installed there, or else that of the Python package."""
    return directory if has_model(directory) else _find_package()


def install(
    directory: Path, on_step: Callable[[str], None], download: Download, source: Path | None = None
) -> Refusal | None:
    """Install the model in `directory`, from the folder `source` or else from the first place that has it. It replaces
    one that is there, and waits for other installations."""
    work = directory / _WORK
    try:
        directory.mkdir(parents=True, exist_ok=True)
        with (directory / _LOCK).open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            shutil.rmtree(work, ignore_errors=True)
            try:
                folder = _check_source(source) if source else _fetch(directory, on_step, download)
                return folder if isinstance(folder, Refusal) else _install_folder(folder, directory, on_step)
            finally:
                shutil.rmtree(work, ignore_errors=True)
    except OSError as error:
        message = f"{error.filename or directory} can't be used: {(error.strerror or 'the disk failed').lower()}"
        return unavailable("PARSER_NOT_WRITTEN", message, "it needs 30 MB in the folder that `parser_directory` names")


def _search_folder(folder: Path) -> Path | None:
    """Return the folder of the model in a package, an unpacked download or an environment of conda."""
    patterns = (f"{PACKAGE}-*", f"{PACKAGE}/{PACKAGE}-*", f"*/{PACKAGE}/{PACKAGE}-*", f"lib/*/*/{PACKAGE}/{PACKAGE}-*")
    candidates = [folder, *(path for pattern in patterns for path in sorted(folder.glob(pattern)))]
    return next(filter(has_model, candidates), None)


def _find_package() -> Path | None:
    package = find_spec(PACKAGE)  # Importing it would import spaCy.
    return _search_folder(Path(package.origin).parent) if package and package.origin else None


def _check_source(source: Path) -> Path | Refusal:
    problem = "has no model" if source.exists() else "does not exist"
    hint = f"use the folder of spaCy's {PACKAGE}, which has `config.cfg`"
    return _search_folder(source) or unavailable("PARSER_NOT_FOUND", f"{source} {problem}", hint)


def _fetch(directory: Path, on_step: Callable[[str], None], download: Download) -> Path | Refusal:
    """Return a folder with the tested model, or else with another version, or why no place has one."""
    package, work, problems = _find_package(), directory / _WORK, []
    if package and identify_version(package) == TESTED_VERSION:
        return package
    sources = ("GitHub", partial(_download_release, download)), ("conda-forge", _download_from_conda)
    # Both have the same files. conda uses the mirror of a network that may not allow GitHub.
    for name, fetch in sources[::-1] if any(map(shutil.which, CONDA_PROGRAMS)) else sources:
        result = fetch(work / name, on_step)
        if isinstance(result, Path) and identify_version(result) == TESTED_VERSION:
            return result
        problems.append(result if isinstance(result, str) else f"the files from {name} have wrong digests")
        on_step(problems[-1])
    if (installed := find_model(directory)) and Parser(installed).load() is None:
        return installed
    result = _download_from_hub(work / "hub", on_step)
    if isinstance(result, Path):
        return result
    hint = f"check the network and try again, {_MANUAL_HINT}"
    return unavailable("PARSER_UNREACHABLE", "; ".join([*problems, result]), hint)


def _download_release(download: Download, folder: Path, on_step: Callable[[str], None]) -> Path | str:
    on_step(f"downloading {RELEASE_URL} (13 MB)")
    content = download(RELEASE_URL, _MAX_RELEASE_BYTES)
    if isinstance(content, str):
        return f"the release on GitHub can't be downloaded ({content})"
    if sha256(content).hexdigest() != RELEASE_DIGEST:
        return "the download from GitHub has a wrong digest"
    with tarfile.open(fileobj=io.BytesIO(content)) as archive:
        for member in archive:
            name = member.name.partition(f"/{_RELEASE}/")[2]
            if name in FILES and (file := archive.extractfile(member)):
                (folder / name).parent.mkdir(parents=True, exist_ok=True)
                (folder / name).write_bytes(file.read())
    return folder


def _download_from_hub(folder: Path, on_step: Callable[[str], None]) -> Path | str:
    import huggingface_hub
    from huggingface_hub.utils.tqdm import disable_progress_bars

    configure_hub_client()
    disable_progress_bars()
    endpoint = huggingface_hub.constants.ENDPOINT
    on_step(f"downloading from {endpoint} (13 MB)")
    try:
        for name in FILES:
            # Without a token: the model is public, and nobody needs to know who downloads it.
            huggingface_hub.hf_hub_download(REPOSITORY, name, local_dir=folder, token=False)
    except Exception as error:  # The client passes on the errors of the packages that it uses.
        return f"{endpoint} can't be reached, or lacks {REPOSITORY} ({type(error.__cause__ or error).__name__})"
    return folder if has_model(folder) else f"{endpoint} has another model as {REPOSITORY}"


def _download_from_conda(prefix: Path, on_step: Callable[[str], None]) -> Path | str:
    program = next(filter(None, map(shutil.which, CONDA_PROGRAMS)), None)
    if program is None:
        return f"PATH has none of {', '.join(CONDA_PROGRAMS)} to get it from conda-forge"
    on_step(f"downloading from conda-forge with {Path(program).name} (13 MB)")
    options = ["--yes", "--quiet", "--no-deps", "--override-channels", "--channel", "conda-forge"]
    command = [program, "create", "--prefix", str(prefix.absolute()), *options, CONDA_PACKAGE]
    try:
        result = subprocess.run(
            command, stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace", timeout=CONDA_SECONDS,
            check=False,
        )  # fmt: skip
    except subprocess.TimeoutExpired:
        return f"{Path(program).name} did not finish in {CONDA_SECONDS} seconds"
    last_line = result.stderr.strip().rpartition("\n")[2].strip()[:200]
    folder = None if result.returncode else _search_folder(prefix)
    return folder or f"{Path(program).name} could not install {CONDA_PACKAGE} ({last_line or 'no files'})"


def _install_folder(source: Path, directory: Path, on_step: Callable[[str], None]) -> Refusal | None:
    copy = directory / _WORK / "model"
    for name in FILES:
        (copy / name).parent.mkdir(parents=True, exist_ok=True)
        (copy / name).write_bytes((source / name).read_bytes())
        sync_file(copy / name)
    on_step("testing the model")
    parsed = Parser(copy).parse(["The model works."])
    if isinstance(parsed, Refusal):
        message = parsed.problems[0].message.replace(str(copy), str(source))
        return unavailable("PARSER_DAMAGED", message, f"use a complete copy of {PACKAGE} for spaCy 3.8")
    (directory / FILES[-1]).unlink(missing_ok=True)
    for name in FILES:
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (copy / name).replace(directory / name)
        sync_directory((directory / name).parent)
    return None
