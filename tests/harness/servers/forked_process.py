"""Run `python -m MODULE ARGUMENTS…` in a process that is forked from a fork server, which has imported MemQL already.
Tests of the start itself use `subprocess`.

    python tests/harness/servers/forked_process.py SOCKET MODULE ARGUMENTS…

runs it like any other command: with the files of this process, the signals that it receives, and its exit code.
"""

import atexit
import json
import os
import select
import signal
import socket
import struct
import subprocess
import sys
import tempfile
from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import IO, Any


class ForkedProcess:
    """A forked process. The interface is that of `subprocess.Popen`, as far as tests need it."""

    stdin: IO[Any]
    stdout: IO[Any]
    stderr: IO[Any]

    def __init__(
        self, server: str, arguments: Sequence[str], *, cwd: str | os.PathLike[str] = ".",
        env: Mapping[str, str] = os.environ, text: bool = True, **files: int,
    ) -> None:  # fmt: skip
        """`server` is the socket of the fork server. `files` are `stdin`, `stdout` and `stderr`, as for `Popen`, but
        files by their descriptors; by default, those of this process."""
        self.returncode: int | None = None
        descriptors, opened = [0, 1, 2], []
        for number, name in enumerate(("stdin", "stdout", "stderr")):
            file = files.get(name, number)
            if file == subprocess.PIPE:
                reader, writer = os.pipe()
                file, own_end = (writer, reader) if number else (reader, writer)
                mode = ("r" if number else "w") + ("" if text else "b")
                setattr(self, name, os.fdopen(own_end, mode, encoding="utf-8" if text else None))
                opened.append(file)
            elif file == subprocess.DEVNULL:
                file = os.open(os.devnull, os.O_RDWR)
                opened.append(file)
            descriptors[number] = descriptors[1] if file == subprocess.STDOUT else file
        self._connection = socket.socket(socket.AF_UNIX)
        self._connection.connect(server)
        socket.send_fds(self._connection, [b"."], descriptors)
        request = {"arguments": arguments, "directory": str(Path(cwd).absolute()), "environment": dict(env)}
        self._connection.sendall(json.dumps(request).encode() + b"\n")
        for descriptor in opened:
            os.close(descriptor)
        self.pid = self._receive()

    def _receive(self) -> int:
        number: int = struct.unpack("i", self._connection.recv(4))[0]
        return number

    def poll(self) -> int | None:
        """Return the exit code if the process has ended."""
        with suppress(subprocess.TimeoutExpired):
            self.wait(0)
        return self.returncode

    def wait(self, timeout: float | None = None) -> int:
        """Return the exit code when the process has ended."""
        if self.returncode is None:
            if timeout is not None and not select.select([self._connection], [], [], timeout)[0]:
                raise subprocess.TimeoutExpired("a forked process", timeout)
            self.returncode = self._receive()
            self._connection.close()
        return self.returncode

    def communicate(self, timeout: float | None = None) -> tuple[Any, Any]:
        """Read the files that are pipes to their end, and wait. Return the content of `stdout` and `stderr`."""
        contents = []
        for name in ("stdout", "stderr"):
            if file := getattr(self, name, None):
                with file:
                    contents.append(file.read())
            else:
                contents.append(None)
        self.wait(timeout)
        return contents[0], contents[1]

    def send_signal(self, number: int) -> None:
        if self.poll() is None:
            os.kill(self.pid, number)

    def terminate(self) -> None:
        self.send_signal(signal.SIGTERM)

    def kill(self) -> None:
        self.send_signal(signal.SIGKILL)


class ForkServer:
    """A fork server that imports MemQL from `folder`, and ends with this process."""

    def __init__(
        self, folder: str | os.PathLike[str], python: str = sys.executable, env: Mapping[str, str] = os.environ
    ) -> None:
        self._folder = folder
        self._directory = tempfile.TemporaryDirectory(prefix="fork-")
        self.socket = f"{self._directory.name}/socket"
        with socket.socket(socket.AF_UNIX) as listener:
            listener.bind(self.socket)
            listener.listen(100)
            self._process = subprocess.Popen(
                [python, "-m", "tests.harness.servers.fork_server", str(listener.fileno())],
                cwd=folder, env=env, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, pass_fds=[listener.fileno()],
                start_new_session=True,
            )  # fmt: skip

    def start(self, *arguments: str, **options: Any) -> ForkedProcess:
        """Start `python -m` with these arguments in the folder. The options are those of `ForkedProcess`."""
        return ForkedProcess(self.socket, arguments, **{"cwd": self._folder, **options})

    def close(self) -> None:
        """End the server. Processes that it has forked continue."""
        assert self._process.stdin
        self._process.stdin.close()
        self._process.wait()
        self._directory.cleanup()


@cache
def shared_fork_server() -> ForkServer:
    """Return the fork server of this process of pytest."""
    from tests.harness.repository import ROOT

    server = ForkServer(ROOT)
    atexit.register(server.close)
    return server


def make_memql_command(server: str) -> list[str]:
    """Return a command that works like `memql`. `server` is the socket of a fork server."""
    return [sys.executable, "-IS", __file__, server, "server.cli"]


def _run_command(server: str, arguments: Sequence[str]) -> int:
    command = ForkedProcess(server, arguments)

    def forward(number: int, _frame: object) -> None:
        with suppress(ProcessLookupError):
            os.kill(command.pid, number)

    for forwarded in (signal.SIGINT, signal.SIGTERM):
        signal.signal(forwarded, forward)
    exit_code = command.wait()
    if exit_code < 0:
        signal.signal(-exit_code, signal.SIG_DFL)
        os.kill(os.getpid(), -exit_code)
    return exit_code


if __name__ == "__main__":
    sys.exit(_run_command(sys.argv[1], sys.argv[2:]))
