"""A new Debian machine for one test: a minimal installation from `debootstrap`, which `systemd-nspawn` boots.

Its network is loopback alone, so its servers can use any port, and nobody else reaches them. TEST_DEBIAN selects the
release.
"""

import os
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

import pytest
from platformdirs import user_cache_path

from tests.harness.waiting import MAX_SECONDS, wait_until

SUITE = os.environ.get("TEST_DEBIAN", "trixie")
USER = "grace"
HOME = f"/home/{USER}"
CLONE = f"{HOME}/memql"
"""The directory in which commands run."""
HOST_NAME = "memql.example.org"
"""It leads to loopback on the machine."""
DOWNLOAD_VARIABLES = ("HF_HUB_", "HF_ENDPOINT", "PIP_INDEX_URL", "PIP_DEFAULT_TIMEOUT", "HTTP_PROXY", "HTTPS_PROXY")
"""Prefixes of the variables that commands with a network get from the tests."""
CERTIFICATES = "/etc/ssl/certs/ca-certificates.crt"
LOCAL_CERTIFICATES = "/usr/local/share/ca-certificates"
_BUS_SOCKET = "run/dbus/system_bus_socket"

_SHELL = """set -eo pipefail
[ ! -e ~/.definitions ] || . ~/.definitions
{commands}
{{ declare -f; for each in $(compgen -v | grep '^[a-z]'); do declare -p "$each"; done; }} >~/.definitions
"""
"""Each call has a shell of its own, since some have another network. It passes its functions and variables on."""


class DebianMachine:
    """A running machine with one user, who may use `sudo`."""

    def __init__(self, root: Path, container_pid: int, init_pid: int) -> None:
        """`container_pid` is the process of systemd-nspawn, which is outside of the machine."""
        self._root = root
        self._container_pid = container_pid
        self._init_pid = init_pid

    def path(self, path: str) -> Path:
        """Return where the tests find a file of the machine."""
        return self._root / path.removeprefix("/")

    def run(self, commands: str, *, has_network: bool = False, answers: Mapping[str, str] | None = None) -> str:
        """Run commands in the user's bash, and return their output. All must succeed.

        With `has_network` they use the network of the tests instead of the machine's; services that they start don't.
        With `answers` they have a terminal, and each of these prompts is answered.
        """
        self.path(f"{HOME}/.commands").write_text(_SHELL.format(commands=commands))
        variables = {"PATH": "/usr/local/bin:/usr/bin:/bin", "LANG": "C.UTF-8", "HF_HUB_DISABLE_TELEMETRY": "1"}
        namespaces = ["--mount", "--uts", "--ipc", "--pid", "--root"]
        if has_network:
            variables |= {key: value for key, value in os.environ.items() if key.upper().startswith(DOWNLOAD_VARIABLES)}
            variables |= dict.fromkeys(("SSL_CERT_FILE", "PIP_CERT", "NODE_EXTRA_CA_CERTS"), CERTIFICATES)
            namespaces.append(f"--net=/proc/{self._container_pid}/ns/net")
        else:
            namespaces.append("--net")
        self.path("/etc/sudoers.d/variables").write_text(f'Defaults env_keep += "{" ".join(variables)}"\n')
        shell = f"cd {CLONE} && bash {HOME}/.commands"
        command = [
            shutil.which("nsenter"), f"--target={self._init_pid}", *namespaces, "/usr/sbin/runuser", "-u", USER, "--",
            *(["script", "--quiet", "--return", "/dev/null", "-c"] if answers else ["sh", "-c"]), shell,
        ]  # fmt: skip
        stdin, output = subprocess.PIPE if answers else subprocess.DEVNULL, b""
        with subprocess.Popen(
            command, env=variables, stdin=stdin, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, bufsize=0
        ) as process:
            try:
                while chunk := process.stdout.read(2**16):
                    output += chunk
                    for prompt, answer in (answers or {}).items():
                        if output.endswith(prompt.encode()):
                            process.stdin.write(f"{answer}\n".encode())
            except BaseException:
                process.kill()
                raise
        text = output.decode(errors="replace")
        assert process.returncode == 0, f"{commands}\n{text}\n{self.read_journal()}"
        return text

    def read_journal(self) -> str:
        """Return the last lines of the logs of all services."""
        command = ["nsenter", f"--target={self._init_pid}", "--all", "journalctl", "--no-pager", "--lines=40"]
        return subprocess.run(command, capture_output=True, text=True, timeout=MAX_SECONDS, check=False).stdout

    @contextmanager
    def enter_network(self) -> Iterator[None]:
        """Give the machine's network to this thread, and to the threads and processes that it starts."""
        with Path("/proc/thread-self/ns/net").open() as own, Path(f"/proc/{self._init_pid}/ns/net").open() as other:
            os.setns(other, os.CLONE_NEWNET)
            try:
                yield
            finally:
                os.setns(own, os.CLONE_NEWNET)


def _install_base() -> Path:
    """Return the minimal installation. It takes a minute, so later runs use it again."""
    base = user_cache_path("memql-test-servers") / f"debian-{SUITE}"
    if not base.exists():
        base.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=base.parent) as folder:
            root = Path(folder, "root")
            options = ["--variant=minbase", "--include=systemd-sysv,dbus,sudo,ca-certificates"]
            # In a mount namespace, an interrupted installation leaves nothing mounted.
            subprocess.run(["unshare", "--mount", "debootstrap", *options, SUITE, root], check=True)
            root.rename(base)
    return base


def _configure(root: Path) -> None:
    """Add the user, and trust the certificates that this machine trusts, such as that of a proxy."""
    subprocess.run(["chroot", root, "useradd", "--create-home", "--shell=/bin/bash", USER], check=True)
    (root / "etc/sudoers.d/user").write_text(f"{USER} ALL=(ALL) NOPASSWD: ALL\nDefaults !fqdn\n")
    (root / "etc/dpkg/dpkg.cfg.d/no-sync").write_text("force-unsafe-io\n")
    (root / "etc/hosts").write_text(f"127.0.0.1 localhost {HOST_NAME}\n")
    (root / "etc/hostname").write_text("localhost\n")
    if certificates := list(Path(LOCAL_CERTIFICATES).glob("*.crt")):
        for file in certificates:
            shutil.copy(file, f"{root}{LOCAL_CERTIFICATES}")
        subprocess.run(["chroot", root, "update-ca-certificates"], capture_output=True, check=True)


@contextmanager
def _create_control_groups(name: str) -> Iterator[list[Path]]:
    """Create control groups below those of this process: of version 2, and on older hosts also of systemd's own
    hierarchy. systemd-nspawn would ask the host's systemd for them, which may not run."""
    own = dict(line.split(":", 2)[1:] for line in Path("/proc/self/cgroup").read_text().splitlines())
    hierarchies = {"": "unified", "name=systemd": "systemd"} if "name=systemd" in own else {"": ""}
    groups = [Path(f"/sys/fs/cgroup/{folder}{own[hierarchy]}", name) for hierarchy, folder in hierarchies.items()]
    try:
        for group in groups:
            group.mkdir()
        yield groups
    finally:
        for group in groups:
            for folder, _, _ in os.walk(group, topdown=False):
                Path(folder).rmdir()


def _start_container(root: Path, groups: list[Path], log: Path) -> subprocess.Popen[bytes]:
    join_groups = "".join(f"echo $$ >{group}/cgroup.procs && " for group in groups)
    command = [
        "sh", "-c", f'{join_groups} exec "$@"', "sh",
        "systemd-nspawn", f"--directory={root}", f"--machine=memql-{os.getpid()}", "--boot", "--register=no",
        "--keep-unit", "--private-network", "--resolv-conf=copy-host", "--link-journal=no", "--console=passive",
    ]  # fmt: skip
    variables = os.environ | {"SYSTEMD_NSPAWN_UNIFIED_HIERARCHY": "1", "SYSTEMD_NSPAWN_LOCK": "0"}
    with log.open("w") as file:
        return subprocess.Popen(command, env=variables, stdin=subprocess.DEVNULL, stdout=file, stderr=file)


def _find_init(container: subprocess.Popen[bytes], log: Path) -> int | None:
    """Return the process of the machine's systemd, once that accepts commands."""
    assert container.poll() is None, log.read_text()
    children = subprocess.run(["pgrep", "-P", str(container.pid), "-x", "systemd"], capture_output=True, check=False)
    pids = map(int, children.stdout.split())
    return next((pid for pid in pids if Path("/proc", str(pid), "root", _BUS_SOCKET).exists()), None)


@contextmanager
def boot_debian() -> Iterator[DebianMachine]:
    """Run a machine, and delete it afterwards. The test is skipped if its user may not create one."""
    if subprocess.run(["unshare", "--mount", "--net", "true"], capture_output=True, check=False).returncode:
        pytest.skip("only root can start a container, and not within an unprivileged one")
    # On the disk: `sudo` doesn't work on the file system in memory.
    with (
        tempfile.TemporaryDirectory(prefix="memql-debian-", dir="/var/tmp") as folder,
        _create_control_groups(Path(folder).name) as groups,
    ):
        root, log = Path(folder, "root"), Path(folder, "console.log")
        subprocess.run(["cp", "--archive", _install_base(), root], check=True)
        _configure(root)
        container = _start_container(root, groups, log)
        try:
            wait_until(lambda: _find_init(container, log))
            yield DebianMachine(root, container.pid, _find_init(container, log))
        finally:
            # A shutdown would wait for each service, and write gigabytes to the disk only to have them deleted.
            if container.poll() is None and (init_pid := _find_init(container, log)):
                os.kill(init_pid, signal.SIGKILL)
            else:
                container.terminate()
            container.wait(2 * MAX_SECONDS)
