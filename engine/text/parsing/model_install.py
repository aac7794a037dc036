"""Find and install the parser's model, spaCy's `en_core_web_sm`.

Its makers don't publish it on PyPI, where anybody could take its name. It comes from the package of that name if it is
installed, from its makers' repository on Hugging Face, or from conda-forge. All files are tested before they are moved
into place, `meta.json` last, so an interrupted installation counts as none.
"""

import fcntl
import json
import logging
import shutil
import subprocess
from collections.abc import Callable
from importlib.util import find_spec
from pathlib import Path

from engine.durable_files import sync_directory, sync_handle
from engine.text.parsing.parser import Parser
from memql.errors import Refusal, unavailable

PACKAGE = "en_core_web_sm"
REPOSITORY = f"spacy/{PACKAGE}"
CONDA_PACKAGE = f"spacy-model-{PACKAGE}=3.8"
CONDA_PROGRAMS = ("micromamba", "mamba", "conda")
CONDA_SECONDS = 600
FILES = (
    "attribute_ruler/patterns", "lemmatizer/lookups/lookups.bin", "ner/cfg", "ner/model", "ner/moves", "parser/cfg",
    "parser/model", "parser/moves", "tagger/cfg", "tagger/model", "tok2vec/cfg", "tok2vec/model", "vocab/key2row",
    "vocab/lookups.bin", "vocab/strings.json", "vocab/vectors", "vocab/vectors.cfg", "tokenizer", "config.cfg",
    "meta.json",
)  # fmt: skip
"""The files that the parser needs, in the order in which they are installed."""
_WORK, _LOCK = ".installing", ".install.lock"
_MANUAL_HINT = "or provide the model's folder: `memql parser install --from PATH`"


def find_model(directory: Path) -> Path | None:
    """Return the folder of the model: `directory` if it is installed there, or else that of the Python package."""
    return directory if _has_model(directory) else _find_package()


def install(directory: Path, on_step: Callable[[str], None], source: Path | None = None) -> Refusal | None:
    """Install the model in `directory`, from the folder `source` or else from the first place that has it. It replaces
    one that is there, and waits for other installations."""
    work = directory / _WORK
    try:
        directory.mkdir(parents=True, exist_ok=True)
        with (directory / _LOCK).open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            shutil.rmtree(work, ignore_errors=True)
            try:
                folder = _check_source(source) if source else _fetch(work, on_step)
                return folder if isinstance(folder, Refusal) else _install_folder(folder, directory, on_step)
            finally:
                shutil.rmtree(work, ignore_errors=True)
    except OSError as error:
        message = f"{error.filename or directory} can't be used: {(error.strerror or 'the disk failed').lower()}"
        return unavailable("PARSER_NOT_WRITTEN", message, "it needs 30 MB in the folder that `parser_directory` names")


def _has_model(folder: Path) -> bool:
    try:
        description = json.loads((folder / "meta.json").read_bytes())
        name = f"{description['lang']}_{description['name']}"
    except (OSError, ValueError, LookupError, TypeError):
        return False
    return name == PACKAGE and all((folder / file).is_file() for file in FILES)


def _search_folder(folder: Path) -> Path | None:
    """Return the folder of the model in a package, an unpacked download or an environment of conda."""
    patterns = (f"{PACKAGE}-*", f"{PACKAGE}/{PACKAGE}-*", f"*/{PACKAGE}/{PACKAGE}-*", f"lib/*/*/{PACKAGE}/{PACKAGE}-*")
    candidates = [folder, *(path for pattern in patterns for path in sorted(folder.glob(pattern)))]
    return next(filter(_has_model, candidates), None)


def _find_package() -> Path | None:
    package = find_spec(PACKAGE)  # Importing it would import spaCy.
    return _search_folder(Path(package.origin).parent) if package and package.origin else None


def _check_source(source: Path) -> Path | Refusal:
    problem = "has no model" if source.exists() else "does not exist"
    hint = f"use the folder of spaCy's {PACKAGE}, which has `config.cfg`"
    return _search_folder(source) or unavailable("PARSER_NOT_FOUND", f"{source} {problem}", hint)


def _fetch(work: Path, on_step: Callable[[str], None]) -> Path | Refusal:
    """Return a folder with the model, or why none of its places has it."""
    if folder := _find_package():
        return folder
    problems = []
    for download in (_download_from_hub, _download_from_conda):
        result = download(work / download.__name__, on_step)
        if isinstance(result, Path):
            return result
        problems.append(result)
    return unavailable("PARSER_UNREACHABLE", "; ".join(problems), f"check the network and try again, {_MANUAL_HINT}")


def _download_from_hub(folder: Path, on_step: Callable[[str], None]) -> Path | str:
    import huggingface_hub
    from huggingface_hub.utils.tqdm import disable_progress_bars

    logging.getLogger("huggingface_hub").setLevel(logging.ERROR)  # It would print every attempt.
    disable_progress_bars()
    endpoint = huggingface_hub.constants.ENDPOINT
    on_step(f"downloading from {endpoint} (13 MB)")
    try:
        for name in FILES:
            # Without a token: the model is public, and nobody needs to know who downloads it.
            huggingface_hub.hf_hub_download(REPOSITORY, name, local_dir=folder, token=False)
    except Exception as error:  # The client passes on the errors of the packages that it uses.
        return f"{endpoint} can't be reached, or lacks {REPOSITORY} ({type(error.__cause__ or error).__name__})"
    return folder if _has_model(folder) else f"{endpoint} has another model as {REPOSITORY}"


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
        with (source / name).open("rb") as original, (copy / name).open("wb") as file:
            shutil.copyfileobj(original, file)
            file.flush()
            sync_handle(file.fileno())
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
