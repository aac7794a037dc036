"""Tests of the bootstrap script `./run` without a network: its messages, and when it considers the installation
complete."""

import fcntl
import os
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any
from zipfile import ZipFile

import pytest

from tests.harness.repository import ROOT
from tests.harness.waiting import MAX_SECONDS
from training.check import TRAININGS

# Tools of every Unix that the script uses. Python is not among them.
TOOLS = "awk cat chmod cksum cmp cp cut date dirname du find grep head mkdir mv rm sed sh sort tail tee touch".split()
LOCKS = ("requirements.lock", "requirements-dev.lock")
MISSING_PACKAGE = "no-such-package==1 \\\n    --hash=sha256:" + "0" * 64 + "\n"


@pytest.fixture
def tools(tmp_path: Path) -> Path:
    """A directory for PATH with these tools, but without Python."""
    folder = tmp_path / "bin"
    folder.mkdir()
    for tool in TOOLS:
        (folder / tool).symlink_to(shutil.which(tool) or tool)
    return folder


@pytest.fixture
def clone(tmp_path: Path) -> Path:
    """The script with two small lock files, in a directory whose name contains a space."""
    folder = tmp_path / "a clone"
    folder.mkdir()
    shutil.copy(ROOT / "run", folder)
    shutil.copytree(ROOT / "scripts", folder / "scripts")
    for lock in LOCKS:
        (folder / lock).write_text(MISSING_PACKAGE)
    return folder


@pytest.fixture
def installed_clone(clone: Path) -> Path:
    """A clone with a complete installation and an embedder. Its `memql` only prints its arguments."""
    scripts = clone / ".venv" / "bin"
    scripts.mkdir(parents=True)
    (scripts / "python").symlink_to(sys.executable)
    (scripts / "memql").write_text('#!/bin/sh\necho started "$@"\n')
    (scripts / "memql").chmod(0o755)
    (clone / ".venv" / "made-by-run").touch()
    (clone / ".venv" / "embedder").write_text(f"{clone / 'a model'}\n")
    (clone / ".venv" / "parser").write_text(f"{clone / 'a parser'}\n")
    (clone / "a model").mkdir()
    (clone / "a model" / "model.safetensors").touch()
    for lock in LOCKS:
        shutil.copy(clone / lock, clone / ".venv" / f"installed-{lock}")
    return clone


def run(clone: Path, tools: Path, *arguments: str, **environ: str) -> subprocess.CompletedProcess[str]:
    """Run the script without this machine's configuration and without a package index."""
    command = [str(clone / "run"), *arguments]
    return subprocess.run(
        command,
        env=create_environment(tools, **environ),
        check=False,
        capture_output=True,
        text=True,
        timeout=MAX_SECONDS,
    )


def create_environment(tools: Path, **environ: str) -> dict[str, str]:
    return {"PATH": str(tools), "HOME": str(tools), "PIP_NO_INDEX": "1", "PIP_CONFIG_FILE": os.devnull, **environ}


def test_help_works_without_python(clone: Path, tools: Path) -> None:
    result = run(clone, tools, "help")
    assert result.returncode == 0
    assert "./run test" in result.stdout
    assert not (clone / ".venv").exists()


def test_trainings_are_listed_only_for_developers() -> None:
    usage = subprocess.check_output([ROOT / "run", "help"], text=True)
    assert "./run train" not in usage
    assert "./run help dev" in usage

    development_usage = subprocess.check_output([ROOT / "run", "help", "dev"], text=True)
    trainings = {each.command.split()[1] for each in TRAININGS.values() if each.command.startswith("train ")}
    assert trainings <= set(development_usage.partition("The names are:")[2].split())


def test_unknown_training_is_refused_with_the_known_ones() -> None:
    result = subprocess.run([ROOT / "run", "train", "vectors"], capture_output=True, text=True, check=False)
    assert result.returncode == 1
    assert "there is no training 'vectors'" in result.stderr
    assert " reader " in result.stderr


def test_missing_python_is_reported_with_instructions(clone: Path, tools: Path) -> None:
    """The message also explains how to use a Python that is not on PATH."""
    result = run(clone, tools, "settings")
    assert result.returncode == 1
    assert "no Python 3.14 is on PATH" in result.stderr
    assert "MEMQL_PYTHON=" in result.stderr


@pytest.mark.parametrize("version", ["3.13", "3.15"])
def test_unsupported_python_versions_are_refused(clone: Path, tools: Path, version: str) -> None:
    """The version counts, not the name of the command. Kùzu will never have a build for 3.15."""
    (tools / "python3").write_text("#!/bin/sh\nexit 1\n")
    (tools / "python3").chmod(0o755)
    assert "no Python 3.14" in run(clone, tools, "settings").stderr
    result = run(clone, tools, "settings", MEMQL_PYTHON=f"/nowhere/python{version}")
    assert f"MEMQL_PYTHON (/nowhere/python{version}) is not a Python" in result.stderr


def create_python(
    file: Path,
    *,
    version: str = "3.14.1",
    implementation: str = "CPython",
    system: str = "Linux",
    machine: str = "x86_64",
    libc: tuple[str, str] = ("glibc", "2.28"),
    macos: str = "",
    is_free_threaded: bool = False,
) -> None:
    """Create a Python that describes itself like this. It has no venv module, so `./run` stops after choosing it."""
    answers = {"python_version": version, "python_implementation": implementation, "system": system}
    answers |= {"machine": machine, "libc_ver": libc, "mac_ver": (macos,)}
    disguise = f"import platform, sysconfig; sysconfig.get_config_vars()['Py_GIL_DISABLED'] = {is_free_threaded}"
    disguise += "".join(f"; platform.{name} = lambda: {answer!r}" for name, answer in answers.items())
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(
        '#!/bin/sh\ncase $2 in *ensurepip*) exit 1 ;; *realpath*) echo "$0" && exit ;; esac\n'
        f'exec "{sys.executable}" -c "{disguise}\n$2"\n'
    )
    file.chmod(0o755)


MAC = {"system": "Darwin", "machine": "arm64", "macos": "15.0", "libc": ("", "")}


@pytest.mark.parametrize(
    ("python", "reason"),
    [
        ({"version": "3.13.9"}, "it is Python 3.13, and MemQL needs 3.14"),
        ({"version": "3.15.0a1"}, "it is Python 3.15"),
        ({"implementation": "PyPy"}, "not PyPy"),
        ({"is_free_threaded": True}, "free-threaded"),
        (MAC | {"machine": "x86_64"}, "a Python for Apple silicon"),
        (MAC | {"macos": "14.7"}, "macOS 15 or later"),
        ({"libc": ("", "")}, "On Alpine"),
        ({"libc": ("glibc", "2.27")}, "glibc 2.28 or later"),
        ({"machine": "riscv64"}, "no Python on Linux (riscv64)"),
        ({"system": "Windows", "machine": "AMD64"}, "WSL"),
    ],
)
def test_python_without_builds_is_refused_before_the_installation(
    clone: Path, tools: Path, python: dict[str, Any], reason: str
) -> None:
    """Whether it is found or named, the message says why, and how to get another."""
    create_python(tools / "python3", **python)
    for environ in ({}, {"MEMQL_PYTHON": "python3"}):
        result = run(clone, tools, "settings", **environ)
        assert result.returncode == 1
        assert reason in result.stderr
        assert "uv python install 3.14" in result.stderr
        assert not (clone / ".venv").exists()


@pytest.mark.parametrize("python", [{"version": "3.14.0"}, {"version": "3.14.2", "machine": "aarch64"}, MAC])
def test_python_with_builds_is_chosen(clone: Path, tools: Path, python: dict[str, Any]) -> None:
    create_python(tools / "python3", **python)
    assert f"{tools / 'python3'} has no venv module" in run(clone, tools, "settings").stderr


@pytest.mark.parametrize(
    "other", ["python", ".local/share/uv/python/cpython-3.14/bin/python3", ".pyenv/versions/3.14.1/bin/python3"]
)
def test_another_python_replaces_one_without_builds(clone: Path, tools: Path, other: str) -> None:
    """It may be on PATH, or among those of uv or pyenv in the home directory."""
    create_python(tools / "python3.14", **MAC, version="3.14.0", is_free_threaded=True)
    create_python(tools / other, **MAC)
    assert f"{tools / other} has no venv module" in run(clone, tools, "settings").stderr


def test_tools_of_the_manual_have_their_own_environment(installed_clone: Path, tools: Path) -> None:
    """A change of their lock file installs them again, and leaves MemQL's installation as it is."""
    environment, lock = installed_clone / ".site" / "venv", installed_clone / "requirements-docs.lock"
    (environment / "bin").mkdir(parents=True)
    (environment / "bin" / "python").write_text('#!/bin/sh\necho python "$@"\n')
    (environment / "bin" / "python").chmod(0o755)
    lock.write_text(MISSING_PACKAGE)
    shutil.copy(lock, environment / f"installed-{lock.name}")
    assert run(installed_clone, tools, "docs", "build").stdout.endswith("docs/site/build.py build\n")

    lock.write_text(MISSING_PACKAGE.replace("==1", "==2"))
    result = run(installed_clone, tools, "docs", "build", MEMQL_PYTHON=sys.executable)
    assert result.returncode == 1
    assert "no-such-package==2 has no build" in result.stderr
    assert run(installed_clone, tools, "settings").stdout == "started settings\n"


def test_missing_venv_module_is_reported_with_its_package(clone: Path, tools: Path) -> None:
    """Debian has this module in a package of its own."""
    python = tools / "python3"
    python.write_text(
        f'#!/bin/sh\ncase $2 in *ensurepip*) exit 1 ;; *realpath*) echo "$0" ;; *) exec {sys.executable} "$@" ;; esac\n'
    )
    python.chmod(0o755)
    result = run(clone, tools, "settings")
    assert result.returncode == 1
    assert f"apt-get install python3.{sys.version_info.minor}-venv" in result.stderr


def test_complete_installation_starts_directly(installed_clone: Path, tools: Path) -> None:
    """There is no Python on PATH, so a new set-up would fail. Without a command, the script starts the server."""
    assert run(installed_clone, tools, "settings", "--port", "1").stdout == "started settings --port 1\n"
    assert run(installed_clone, tools).stdout == "started serve --demo\n"
    assert run(installed_clone, tools, "cluster").stdout == "started cluster start\n"


def replace_memql(installed_clone: Path, *, fails: bool = False, output: str = "$root/a model") -> None:
    """Replace `memql` by a script that writes each embedder command to a file, and prints the same output as the real
    one."""
    (installed_clone / ".venv" / "bin" / "memql").write_text(
        '#!/bin/sh\nroot=$(dirname "$0")/../..\n'
        'case $1 in embedder) echo "$@" >>"$root/embedder-commands"; echo "'
        + output
        + f'"; exit {int(fails)} ;; esac\necho started "$@"\n'
    )
    (installed_clone / ".venv" / "embedder").unlink(missing_ok=True)


def read_embedder_commands(installed_clone: Path) -> list[str]:
    file = installed_clone / "embedder-commands"
    return file.read_text().splitlines() if file.exists() else []


@pytest.mark.parametrize(
    "arguments", [[], ["serve"], ["import", "chat.jsonl"], ["search", "tea"], ["query", "MATCH (n)"]]
)
def test_embedder_is_installed_once(installed_clone: Path, tools: Path, arguments: list[str]) -> None:
    """Every command that needs it installs it first. Later starts only check that the model still exists."""
    replace_memql(installed_clone)
    for _ in range(2):
        result = run(installed_clone, tools, *arguments)
        assert result.stdout == f"started {' '.join(arguments or ['serve', '--demo'])}\n"
        assert result.stderr == ""
    assert read_embedder_commands(installed_clone) == ["embedder install --wanted"]


def test_parser_is_installed_once_unless_rules_are_chosen(installed_clone: Path, tools: Path) -> None:
    note = installed_clone / ".venv" / "parser"
    note.unlink()
    run(installed_clone, tools, MEMQL_FACT_EXTRACTOR="rules")
    run(installed_clone, tools, "settings")
    assert not note.exists()
    assert run(installed_clone, tools).stdout == "started serve --demo\n"
    assert note.read_text() == "started parser install --wanted\n"


def test_embedder_is_not_installed_if_not_needed(installed_clone: Path, tools: Path) -> None:
    """This includes settings that disable it, choose another one, or are in a file."""
    replace_memql(installed_clone)
    for arguments in (
        ["settings"],
        ["verify"],
        ["serve", "--set", "embedder=none"],
        ["serve", "--config", "mine.toml"],
    ):
        assert run(installed_clone, tools, *arguments).stdout == f"started {' '.join(arguments)}\n"
    for embedder in ("none", "openai"):
        assert run(installed_clone, tools, MEMQL_EMBEDDER=embedder).stdout == "started serve --demo\n"
    assert not read_embedder_commands(installed_clone)


def test_failed_embedder_installation_is_reported_at_each_start(installed_clone: Path, tools: Path) -> None:
    """The message is a single line. The installation is only repeated on request."""
    replace_memql(installed_clone, fails=True, output="/nowhere")
    result = run(installed_clone, tools)
    assert result.stdout == "started serve --demo\n"
    consequence = "so searches use words alone. To try again: ./run embedder install\n"
    assert result.stderr == f"run: the embedder could not be installed, {consequence}"
    assert run(installed_clone, tools).stderr == ""  # The server says so itself.
    result = run(installed_clone, tools, "search", "tea")
    assert result.stdout == "started search tea\n"
    assert result.stderr == f"run: no embedder is installed, {consequence}"
    assert read_embedder_commands(installed_clone) == ["embedder install --wanted"]

    note = (installed_clone / ".venv" / "embedder").read_text()
    replace_memql(installed_clone)
    (installed_clone / ".venv" / "embedder").write_text(note)
    run(installed_clone, tools, "embedder", "install")
    result = run(installed_clone, tools)
    assert (result.stdout, result.stderr) == ("started serve --demo\n", "")
    assert read_embedder_commands(installed_clone)[1:] == ["embedder install", "embedder install --wanted"]


def test_disabled_embedder_is_checked_again_at_each_start(installed_clone: Path, tools: Path) -> None:
    """The settings may have changed."""
    replace_memql(installed_clone, output="")
    for _ in range(2):
        result = run(installed_clone, tools)
        assert (result.stdout, result.stderr) == ("started serve --demo\n", "")
    assert len(read_embedder_commands(installed_clone)) == 2


def test_running_the_tests_installs_the_embedder(installed_clone: Path, tools: Path) -> None:
    """If that fails, the tests run without it, and those that need it are skipped with a reason."""
    replace_memql(installed_clone)
    (installed_clone / ".venv" / "bin" / "python").unlink()
    (installed_clone / ".venv" / "bin" / "python").write_text('#!/bin/sh\necho python "$@"\n')
    (installed_clone / ".venv" / "bin" / "python").chmod(0o755)
    command = run(installed_clone, tools, "test", "-x").stdout.splitlines()[-1]
    assert command.startswith("python -m pytest --numprocesses auto ")
    assert command.endswith(" -x")
    assert read_embedder_commands(installed_clone) == ["embedder install --wanted"]


def test_working_directory_stays_that_of_the_caller(installed_clone: Path, tools: Path, tmp_path: Path) -> None:
    """memql.toml is searched for there."""
    (installed_clone / ".venv" / "bin" / "memql").write_text("#!/bin/sh\npwd\n")
    result = subprocess.run(
        ["sh", str(installed_clone / "run"), "settings"],
        env=create_environment(tools),
        cwd=tmp_path,
        check=False,
        capture_output=True,
        text=True,
    )
    assert result.stdout.strip() == str(tmp_path.resolve())


@pytest.mark.parametrize("damage", ["changed lock", "no stamp", "python gone"])
def test_outdated_or_damaged_installation_is_set_up_again(installed_clone: Path, tools: Path, damage: str) -> None:
    """A changed lock file, an interrupted set-up and a removed Python all lead to a search for Python."""
    match damage:
        case "changed lock":
            (installed_clone / "requirements.lock").write_text("another==2\n")
        case "no stamp":
            (installed_clone / ".venv" / "installed-requirements.lock").unlink()
        case "python gone":
            (installed_clone / ".venv" / "bin" / "python").unlink()
    result = run(installed_clone, tools, "settings")
    assert "no Python 3.14 is on PATH" in result.stderr
    assert "started" not in result.stdout


def test_environment_that_run_did_not_create_is_not_changed(installed_clone: Path, tools: Path) -> None:
    (installed_clone / ".venv" / "made-by-run").unlink()
    (installed_clone / "requirements.lock").write_text("another==2\n")
    result = run(installed_clone, tools, "settings", MEMQL_PYTHON=sys.executable)
    assert "exists, but was not created by ./run" in result.stderr
    assert (installed_clone / ".venv" / "bin" / "memql").exists()


def test_failed_set_up_is_explained_and_repeated(clone: Path, tools: Path) -> None:
    """The message explains the cause and names a log with the output of pip. The next start sets up again."""
    # This Python creates the first virtual environment and copies it later, since each takes three seconds.
    python, copy = tools / "python3", clone.parent / "environment"
    python.write_text(f"""#!/bin/sh
        case "$*" in
        *realpath*) echo "$0" && exit ;;
        "-m venv "*) [ -d {copy} ] && exec cp -R {copy}/. "$3" ;;
        esac
        {sys.executable} "$@" || exit
        case "$*" in "-m venv "*) cp -R "$3" {copy} ;; esac
    """)
    python.chmod(0o755)
    wheels = clone.parent / "wheels"  # pip splits PIP_FIND_LINKS at spaces
    wheels.mkdir()
    with ZipFile(wheels / "no_such_package-1-py3-none-any.whl", "w") as wheel:
        wheel.writestr(
            "no_such_package-1.dist-info/METADATA", "Metadata-Version: 2.1\nName: no-such-package\nVersion: 1\n"
        )
    for index, sentence in (
        ({}, "no-such-package==1 has no build for this machine"),
        (
            {"PIP_NO_INDEX": "0", "PIP_INDEX_URL": "http://127.0.0.1:9", "PIP_RETRIES": "1"},
            "the package index can't be reached",
        ),
        ({"PIP_FIND_LINKS": str(wheels)}, "a package differs from the one in the lock file"),
    ):
        result = run(clone, tools, "settings", MEMQL_PYTHON=str(python), **index)
        assert result.returncode == 1
        assert "Installing packages into" in result.stderr
        assert sentence in result.stderr
        assert "Traceback" not in result.stderr
        assert Path(result.stderr.strip().rpartition(": ")[2]).is_file()
        assert not list((clone / ".venv").glob("installed-*"))


def test_concurrent_set_ups_run_one_after_another(installed_clone: Path, tools: Path) -> None:
    """The second one waits, and then finds a complete installation."""
    stamp = installed_clone / ".venv" / "installed-requirements.lock"
    stamp.unlink()
    with (installed_clone / ".set-up.lock").open("w") as first:
        fcntl.flock(first, fcntl.LOCK_EX)
        second = subprocess.Popen(
            [str(installed_clone / "run"), "settings"],
            env=create_environment(tools, MEMQL_PYTHON=sys.executable),
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )
        assert second.stderr
        assert "waiting for it" in second.stderr.readline()
        shutil.copy(installed_clone / "requirements.lock", stamp)
    assert second.communicate(timeout=MAX_SECONDS) == ("started settings\n", "")


@pytest.fixture
def console_clone(installed_clone: Path, tools: Path) -> Path:
    """An installed clone with the sources of a console, and an npm that records its commands. Its build copies the
    source, and fails if that is empty."""
    web = installed_clone / "web"
    web.mkdir()
    shutil.copy(ROOT / "web" / "console.sh", web)
    (web / "package-lock.json").write_text("{}")
    (web / "page").write_text("first")
    (installed_clone / "schema.graphql").touch()
    for name, script in (
        ("node", "exit 0"),
        ("npm", """echo "$1" >>../npm-commands
            case $1 in
            ci) mkdir -p node_modules/vite && touch node_modules/.package-lock.json ;;
            run) mkdir dist.new && cp page dist.new/index.html && [ -s page ] ;;
            esac"""),
    ):  # fmt: skip
        (tools / name).write_text(f"#!/bin/sh\n{script}\n")
        (tools / name).chmod(0o755)
    return installed_clone


def read_npm_commands(clone: Path) -> list[str]:
    file = clone / "npm-commands"
    commands = file.read_text().split() if file.exists() else []
    file.unlink(missing_ok=True)
    return commands


def test_console_is_built_when_its_sources_change(console_clone: Path, tools: Path) -> None:
    """Only the server needs it."""
    web = console_clone / "web"
    run(console_clone, tools, "settings")
    assert read_npm_commands(console_clone) == []
    assert run(console_clone, tools).stdout == "started serve --demo\n"
    assert (read_npm_commands(console_clone), (web / "dist" / "index.html").read_text()) == (["ci", "run"], "first")
    assert run(console_clone, tools).stderr == ""
    (web / "page").write_text("second")
    run(console_clone, tools, "serve")
    assert (read_npm_commands(console_clone), (web / "dist" / "index.html").read_text()) == (["run"], "second")
    (web / "page").write_text("third")
    run(console_clone, tools, MEMQL_CONSOLE="none")
    assert read_npm_commands(console_clone) == []


def test_failed_build_of_the_console_does_not_stop_the_server(console_clone: Path, tools: Path) -> None:
    """The console of the last build stays. A failed build is repeated on request only, or for other sources."""
    web = console_clone / "web"
    run(console_clone, tools)
    (web / "page").write_text("")
    read_npm_commands(console_clone)
    for commands in (["run"], []):
        result = run(console_clone, tools)
        assert result.stdout == "started serve --demo\n"
        assert "run: the web console could not be built" in result.stderr
        assert "To try again: ./run console build" in result.stderr
        assert read_npm_commands(console_clone) == commands
    assert (web / "dist" / "index.html").read_text() == "first"
    assert not (web / "dist.new").exists()
    run(console_clone, tools, "console", "build")
    assert read_npm_commands(console_clone) == ["run"]


def test_node_is_installed_from_the_package_index(console_clone: Path, tools: Path) -> None:
    """If PATH has none that is recent enough. Without an index, the server starts without a console."""
    (tools / "node").write_text("#!/bin/sh\nexit 1\n")
    (console_clone / "requirements-node.lock").write_text(MISSING_PACKAGE)
    # The clone uses this machine's Python, into which Debian's pip installs nothing without this.
    result = run(console_clone, tools, PIP_BREAK_SYSTEM_PACKAGES="1")
    assert result.stdout == "started serve --demo\n"
    assert "Installing Node.js" in result.stderr
    assert "no-such-package" in result.stderr
    assert "The web console needs Node.js 26 or later" in result.stderr
