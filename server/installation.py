"""How MemQL is installed here, so that its messages name commands that exist on this machine."""

import importlib.util
import shlex
import shutil
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path

import memql
from memql.errors import Problem

EXTRAS: Mapping[str, Mapping[str, str]] = {
    "cluster": {"grpc": "grpcio", "google.protobuf": "protobuf"},
    # Without docutils, which came later, only reStructuredText is refused.
    "documents": {
        "bs4": "beautifulsoup4",
        "pptx": "python-pptx",
        **{name: name for name in ("defusedxml", "lxml", "mammoth", "markdownify", "openpyxl", "pypdfium2")},
    },
    "ladybug": {"ladybug": "ladybug==0.24.1"},
    "mcp": {"mcp": "mcp"},
    "ocr": {"rapidocr": "rapidocr", "PIL": "pillow"},
    "otel": {
        "opentelemetry.sdk": "opentelemetry-sdk",
        "opentelemetry.exporter.otlp.proto.http": "opentelemetry-exporter-otlp-proto-http",
    },
}
"""The optional parts of the package: the modules that each needs, and the packages that have them."""

PROGRAM = (sys.executable, "-P", str(Path(memql.__file__).with_name("__main__.py")))
"""The command that starts another process of this installation, whatever its directory and PYTHONPATH are."""

_SOURCES = Path(__file__).parents[1]


def is_clone() -> bool:
    """Return whether the code runs in a clone of the repository, which has `./run`, and not from a package."""
    return (_SOURCES / "run").is_file() and (_SOURCES / "pyproject.toml").is_file()


def program_name() -> str:
    """Return how to start this installation's `memql` from the current directory, quoted for a shell."""
    script = Path(sys.executable).with_name("memql")
    on_path = shutil.which("memql")
    # pipx and uv put a link to the script on PATH. Any other `memql` there may be another version.
    if on_path and Path(on_path).resolve() == script.resolve():
        return "memql"
    if is_clone():
        return "./run" if Path.cwd() == _SOURCES else shlex.quote(str(_SOURCES / "run"))
    return shlex.join([str(script)] if script.is_file() else [sys.executable, "-m", "memql"])


def find_missing_extra(extra: str, feature: str) -> Problem | None:
    """Return a problem if the packages of an extra are not installed. `feature` says what needs them."""
    packages = [package for module, package in EXTRAS[extra].items() if not _has_module(module)]
    if not packages:
        return None
    return Problem("PACKAGE_MISSING", f"{feature} needs the extra `{extra}`", "", _advise_installation(packages))


def _advise_installation(packages: Sequence[str]) -> str:
    # Not `pip install 'memql[mcp]'`: MemQL isn't on PyPI, where anybody could take that name.
    if _has_module("pip"):
        command = [sys.executable, "-m", "pip", "install", *packages]
    else:  # environments that uv creates have no pip
        command = ["uv", "pip", "install", "--python", sys.executable, *packages]
    return f"run `{shlex.join(command)}`"


def find_graph_engine_problem(engine: str) -> Problem | None:
    """Return a problem if the graph engine of the settings is not installed, or can't run on this machine."""
    from engine.database.projections.machine import (
        find_page_size_problem,  # It imports NumPy, which most commands don't need.
    )

    if engine in EXTRAS:
        return find_missing_extra(engine, f"`graph_engine = {engine}`")
    if _has_module(engine):
        return find_page_size_problem(engine)

    # Not the advice to install Kùzu, which may have no build for this machine.
    if _has_module("ladybug"):
        hint = "remove this setting, so that Ladybug is used; the graph is then rebuilt from the journal"
        return Problem("PACKAGE_MISSING", "the graph engine Kùzu is not installed", "graph_engine", hint)
    hint = _advise_installation(list(EXTRAS["ladybug"].values()))
    return Problem("PACKAGE_MISSING", "neither of the graph engines Kùzu and Ladybug is installed", "", hint)


def _has_module(name: str) -> bool:
    try:
        return importlib.util.find_spec(name) is not None
    except ModuleNotFoundError:  # the package that would contain it
        return False
