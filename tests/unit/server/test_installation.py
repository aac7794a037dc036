"""Messages name commands that exist in this installation."""

import re
import shlex
import sys
import tomllib
from importlib.metadata import packages_distributions
from itertools import chain

import pytest
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name
from typer.testing import CliRunner

from server import installation
from server.cli.main import app
from server.installation import EXTRAS, find_missing_extra, program_name
from tests.harness.repository import ROOT

LAYERS = ("memql", "engine", "server")


@pytest.fixture
def script(tmp_path, monkeypatch):
    """The `memql` of a package in a virtual environment that is not on PATH."""
    script = tmp_path / "my venv" / "bin" / "memql"
    script.parent.mkdir(parents=True)
    script.touch(0o755)
    (tmp_path / "bin").mkdir()
    monkeypatch.setattr(sys, "executable", str(script.with_name("python")))
    monkeypatch.setattr(installation, "_SOURCES", tmp_path / "my venv" / "lib")
    monkeypatch.setenv("PATH", str(tmp_path / "bin"))
    return script


def test_script_is_named_by_its_path_unless_it_is_on_path(script, tmp_path):
    assert shlex.split(program_name()) == [str(script)]
    (tmp_path / "bin" / "memql").symlink_to(script)
    assert program_name() == "memql"


def test_another_installation_on_path_is_not_named(script, tmp_path):
    (tmp_path / "bin" / "memql").touch(0o755)
    assert shlex.split(program_name()) == [str(script)]


def test_package_without_a_script_is_started_as_a_module(script):
    script.unlink()
    assert shlex.split(program_name()) == [sys.executable, "-m", "memql"]


def test_clone_is_started_by_run(monkeypatch, tmp_path):
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.chdir(ROOT)
    assert program_name() == "./run"
    monkeypatch.chdir(tmp_path)
    assert shlex.split(program_name()) == [str(ROOT / "run")]


@pytest.mark.parametrize(
    ("module", "command"),
    [
        ("mcp", "mcp"),
        ("ladybug", "serve --set graph_engine=ladybug"),
        ("ladybug", "search tea --set graph_engine=ladybug"),
        ("grpc", "serve --port 0 --set cluster.etcd=127.0.0.1:9"),
    ],
)
def test_missing_extra_is_one_line(module, command, monkeypatch, tmp_path):
    monkeypatch.setitem(sys.modules, module, None)
    result = CliRunner().invoke(app, [*command.split(), "--data", str(tmp_path)])
    assert result.exit_code == 1
    (line,) = result.stderr.splitlines()
    assert line.startswith("memql: PACKAGE_MISSING")
    assert f"-m pip install {module}" in line


@pytest.mark.parametrize("command", ["serve", "search tea", "doctor"])
def test_setting_for_missing_kuzu_is_refused(command, monkeypatch, tmp_path):
    monkeypatch.setitem(sys.modules, "kuzu", None)
    result = CliRunner().invoke(app, [*command.split(), "--set", "graph_engine=kuzu", "--data", str(tmp_path)])
    output = " ".join(result.output.split())
    assert result.exit_code == 1
    assert "Kùzu is not installed" in output
    assert "remove this setting" in output.lower()


def test_missing_engines_are_named(monkeypatch, tmp_path):
    for module in ("kuzu", "ladybug"):
        monkeypatch.setitem(sys.modules, module, None)
    result = CliRunner().invoke(app, ["serve", "--data", str(tmp_path)])
    assert re.search("neither of the graph engines.*pip install ladybug==", result.stderr)


@pytest.mark.parametrize("system", ["linux", "darwin", "win32"])
def test_installation_has_one_engine_that_has_a_build(system):
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
    machine = {"sys_platform": system}
    requirements = map(Requirement, project["dependencies"])
    installed = {each.name: each for each in requirements if not each.marker or each.marker.evaluate(machine)}

    engine = "kuzu" if system == "linux" else "ladybug"
    assert installed.keys() & {"kuzu", "ladybug"} == {engine}
    assert f"\n{engine}{installed[engine].specifier} " in (ROOT / "requirements.lock").read_text("utf-8")


def test_environment_without_pip_gets_a_command_of_uv(monkeypatch):
    for module in ("pip", "mcp"):
        monkeypatch.setitem(sys.modules, module, None)
    assert "uv pip install --python" in find_missing_extra("mcp", "MCP").hint


def test_ladybug_is_pinned_and_in_the_lock_file_of_the_image():
    """A machine with large memory pages is told to use it."""
    (requirement,) = EXTRAS["ladybug"].values()
    assert "==" in requirement
    assert f"\n{requirement} " in (ROOT / "requirements.lock").read_text("utf-8")


def test_extras_are_those_of_the_package():
    extras = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]["optional-dependencies"]
    assert EXTRAS.keys() == extras.keys()
    for extra, packages in EXTRAS.items():
        assert set(packages.values()) <= {requirement.partition(">")[0] for requirement in extras[extra]}


@pytest.mark.slow
def test_every_imported_package_is_a_dependency():
    """One that only another dependency brings along may be gone with the next release of that."""
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
    requirements = chain(project["dependencies"], *project["optional-dependencies"].values())
    declared = {canonicalize_name(Requirement(each).name) for each in requirements}
    # Only pytest itself imports the plugin.
    paths = (path for layer in LAYERS for path in (ROOT / layer).rglob("*.py") if path.name != "pytest_plugin.py")
    sources = "\n".join(path.read_text("utf-8") for path in paths)
    imported = set(re.findall(r"^ *(?:from (?=\S+ import )|import (?=[\w.]+(?: as \w+)?$))(\w+)", sources, re.M))
    distributions = packages_distributions()
    modules = imported & distributions.keys() - set(LAYERS)
    assert {"graphql", "tokenizers"} <= modules
    assert not [module for module in modules if not declared & set(map(canonicalize_name, distributions[module]))]
