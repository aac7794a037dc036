"""A cluster whose processes all run on this machine: members of etcd, and nodes. It shows their logs."""

import asyncio
import os
import shutil
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import httpx
import orjson
import typer

from engine.runtime.clock import SystemClock
from memql.errors import Problem
from server.auth.credential_database import SECRET_BYTES, SECRET_FILE, create_private_file
from server.cli.demo import TENANT, DemoError, find_examples, import_examples
from server.cli.options import DataOptions, exit_with_problems
from server.cli.output import abbreviate_home, replace_control_characters
from server.config.listener import open_listener
from server.installation import PROGRAM, program_name
from server.processes import tied_process

ETCD_MISSING = Problem(
    "PROGRAM_MISSING",
    "a cluster needs etcd 3.4.22 or later, and there is no `etcd` on PATH",
    "",
    "install it: apt-get install etcd-server (Debian, Ubuntu), or see https://etcd.io/docs/latest/install/",
)
MEMBERS = 3
HOST = "127.0.0.1"
MEMBER_PORT, PEER_PORT = 10, 20
"""Added to the port of the first node for the ports of etcd."""
RESTART_SECONDS = 15.0
"""Time after which a process that has ended starts again: enough to see what the others do without it."""
START_SECONDS = 180.0
STOP_SECONDS = 30.0
REQUEST = "request"
"""Event of the log lines for requests."""


@dataclass
class LocalProcess:
    """A process of the cluster, which is started again when it ends."""

    name: str
    command: Sequence[str]
    stop_signal: signal.Signals = signal.SIGTERM
    is_started: threading.Event = field(default_factory=threading.Event)
    """Set when it is ready, or has failed to start."""
    has_failed: bool = False
    process: subprocess.Popen[str] | None = None
    """None before the first start."""
    _is_stopping: threading.Event = field(default_factory=threading.Event)
    _thread: threading.Thread | None = None

    def start(self) -> None:
        self._thread = threading.Thread(target=self._run, name=self.name, daemon=True)
        self._thread.start()

    def _run(self) -> None:
        while not self._is_stopping.is_set():
            # In a group of its own, so that Ctrl-C reaches only this program, which stops the others in order.
            tied_command = [sys.executable, "-IS", tied_process.__file__, str(os.getpid()), *self.command]
            process = self.process = subprocess.Popen(
                tied_command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                errors="replace", process_group=0, env=os.environ | {"PYTHONUNBUFFERED": "1"},
            )  # fmt: skip
            watcher = threading.Thread(target=self._watch_output, args=(process,), daemon=True)
            watcher.start()
            assert process.stderr
            for line in process.stderr:
                if text := format_line(line):
                    self._print(text)
            code = process.wait()
            watcher.join()
            if not self.is_started.is_set():
                self.has_failed = not self._is_stopping.is_set()
                self.is_started.set()
                return
            if not self._is_stopping.is_set():
                reason = f"by {signal.Signals(-code).name}" if code < 0 else f"with status {code}"
                self._print(f"ended {reason}; it starts again in {RESTART_SECONDS:.0f} s")
                self._is_stopping.wait(RESTART_SECONDS)

    @property
    def pid(self) -> int:
        return self.process.pid if self.process else 0

    def _watch_output(self, process: subprocess.Popen[str]) -> None:
        assert process.stdout
        for _ in process.stdout:
            self.is_started.set()

    def _print(self, text: str) -> None:
        sys.stdout.write(f"{self.name:7}| {text}\n")
        sys.stdout.flush()

    def stop(self) -> None:
        self._is_stopping.set()
        if self.process:
            self.process.send_signal(self.stop_signal)

    def wait(self) -> None:
        """Wait until the process has ended after `stop`."""
        if self.process:
            with suppress(subprocess.TimeoutExpired):
                self.process.wait(STOP_SECONDS)
            self.process.kill()
        if self._thread:
            self._thread.join()


def format_line(line: str) -> str:
    """Return a log line for people; empty for successful requests, and for those about starts and stops."""
    try:
        content: Any = orjson.loads(line)
    except orjson.JSONDecodeError:
        return replace_control_characters(line.rstrip())
    if content.get("event") == REQUEST and content.get("status", 0) < 400:
        return ""
    if str(content.get("logger", "")).startswith("uvicorn") and content.get("level") == "info":
        return ""
    moment = str(content.pop("timestamp", content.pop("ts", "")))[11:19]
    message = content.pop("event", content.pop("msg", ""))
    hidden = {"level", "logger", "caller"}
    details = " ".join(f"{name}={value}" for name, value in content.items() if name not in hidden)
    return replace_control_characters(f"{moment} {message} {details}".rstrip())


def run_cluster(options: DataOptions, size: int, port: int, *, with_examples: bool) -> None:
    """Run a cluster with `size` nodes until Ctrl-C. Their ports begin with `port`."""
    if shutil.which("etcd") is None:
        exit_with_problems([ETCD_MISSING])
    directory = options.settings.data / "clusters" / str(port)
    ports = [
        *range(port, port + size),
        *(port + offset + n for offset in (MEMBER_PORT, PEER_PORT) for n in range(MEMBERS)),
    ]
    for each in ports:
        listener = open_listener(HOST, each)
        if isinstance(listener, Problem):
            exit_with_problems([listener])
        listener.close()
    # Members that are told to stop would wait for each other. Their files are in order at any time.
    members = [
        LocalProcess(f"etcd-{n + 1}", _member_command(directory, port, n), signal.SIGKILL) for n in range(MEMBERS)
    ]
    nodes = [LocalProcess(f"node-{n + 1}", _node_command(options, directory, port, n)) for n in range(size)]
    secret = SystemClock().entropy(SECRET_BYTES)
    for number, node in enumerate(nodes):
        (directory / node.name).mkdir(parents=True, exist_ok=True)
        if number == 0 and not create_private_file(directory / node.name / SECRET_FILE, secret):
            secret = (directory / node.name / SECRET_FILE).read_bytes()
        create_private_file(directory / node.name / SECRET_FILE, secret)
    typer.echo(f"starting {MEMBERS} members of etcd and {size} nodes …")
    with _interrupt_on_signals(), suppress(KeyboardInterrupt), ExitStack() as stack:
        for group in (members, nodes):
            stack.callback(_stop, group)
            for process in group:
                process.start()
        for node in nodes:
            if not node.is_started.wait(START_SECONDS) or node.has_failed:
                exit_with_problems([f"{node.name} did not start; the lines above say why"])
        for member in members:
            member.is_started.set()  # They print nothing.
        urls = [f"http://{HOST}:{port + number}" for number in range(size)]
        if with_examples and (examples := find_examples()):
            try:
                asyncio.run(import_examples(examples, urls[0], ""))
            except DemoError as problem:
                typer.echo(f"demo: {problem}")
        _print_instructions(directory, nodes, urls, with_examples=with_examples)
        while True:
            time.sleep(1)


def _stop(processes: Sequence[LocalProcess]) -> None:
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # Processes that were not stopped would stay.
    for process in processes:
        process.stop()
    for process in processes:
        process.wait()


@contextmanager
def _interrupt_on_signals() -> Iterator[None]:
    """Raise `KeyboardInterrupt` on SIGTERM too, and on SIGINT even if a shell has started this in the background."""

    def interrupt(number: int, frame: object) -> None:
        raise KeyboardInterrupt

    previous_handlers = [(number, signal.signal(number, interrupt)) for number in (signal.SIGINT, signal.SIGTERM)]
    try:
        yield
    finally:
        for number, handler in previous_handlers:
            signal.signal(number, handler)


def _member_command(directory: Path, port: int, number: int) -> list[str]:
    client_urls, peer_urls = (
        [f"http://{HOST}:{port + offset + each}" for each in range(MEMBERS)] for offset in (MEMBER_PORT, PEER_PORT)
    )
    cluster = ",".join(f"etcd-{each + 1}={url}" for each, url in enumerate(peer_urls))
    return [
        "etcd", "--logger", "zap", "--name", f"etcd-{number + 1}", "--data-dir", str(directory / f"etcd-{number + 1}"),
        "--log-level", "error", "--initial-cluster", cluster,
        "--listen-client-urls", client_urls[number], "--advertise-client-urls", client_urls[number],
        "--listen-peer-urls", peer_urls[number], "--initial-advertise-peer-urls", peer_urls[number],
    ]  # fmt: skip


def _node_command(options: DataOptions, directory: Path, port: int, number: int) -> list[str]:
    settings = {
        "cluster.etcd": ",".join(f"{HOST}:{port + MEMBER_PORT + each}" for each in range(MEMBERS)),
        "cluster.node": f"node-{number + 1}",
        "cluster.archive": str(directory / "archive"),
        "log_format": "json",
    }
    command = [
        *PROGRAM, "serve", "--data", str(directory / f"node-{number + 1}"),
        "--host", HOST, "--port", str(port + number), *(["--config", options.config] if options.config else []),
    ]  # fmt: skip
    for override in (*(options.overrides or ()), *(f"{name}={value}" for name, value in settings.items())):
        command += ["--set", override]
    return command


def _print_instructions(
    directory: Path, nodes: Sequence[LocalProcess], urls: Sequence[str], *, with_examples: bool
) -> None:
    typer.echo(f"\n{len(nodes)} nodes have the same tenants:\n")
    for node, url in zip(nodes, urls, strict=True):
        typer.echo(f"  {node.name}  {url}  process {node.pid}")
    typer.echo(f"\ndata in {abbreviate_home(directory)}")
    if with_examples:
        owner = _find_owner(urls)
        other = (owner + 1) % len(nodes)
        search = f'{program_name()} search "What is on the tank grille every morning?" --tenant {TENANT} --first 1'
        typer.echo(
            f"\nAsk one node, end the one that has the data as in a crash, and ask again:\n\n"
            f"  {search} --url {urls[other]}\n"
            f"  kill -9 {nodes[owner].pid}\n"
            f"  {search} --url {urls[other]}\n"
            f"  {program_name()} cluster status --url {urls[other]}"
        )
    typer.echo("\nCtrl-C stops all.\n")
    sys.stdout.flush()


def _find_owner(urls: Sequence[str]) -> int:
    """Return the index of the node that has the examples."""
    for number, url in enumerate(urls):
        if TENANT in httpx.get(f"{url}/readyz", trust_env=False).json().get("tenants", ()):
            return number
    return 0
