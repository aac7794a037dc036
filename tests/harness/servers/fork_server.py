"""Import MemQL once, and fork a process for each request.

    python -m tests.harness.servers.fork_server LISTENER

A forked process runs a module as `python -m` does, with the arguments, environment, directory and files of the request.
It needs no time for the imports, which take two seconds. LISTENER is the file descriptor of a socket for requests; the
server ends when its standard input is closed. With TEST_PRELOAD=1, it also loads the models. If a forked command starts
a server of its own, as `memql attach` does, that is forked too.
"""

import gc
import importlib
import json
import os
import runpy
import select
import signal
import socket
import struct
import sys
import time
import warnings
from collections.abc import Mapping
from contextlib import suppress
from functools import partial
from typing import Any

from engine.database.projections.vectors.table import import_libraries
from memql.client import local_server
from server.config.request_limits import RequestLimits
from server.graphql.schema import make_schema
from tests.harness.servers import deadlines
from tests.harness.servers.forked_process import make_memql_command

PRELOADED = (
    "pyarrow.dataset", "server.cli.main", "server.cli.demo", "server.http.serving", "uvicorn.lifespan.on",
)  # fmt: skip
"""What most commands import. The graph engines are missing, because a process can only use one of them, and ONNX
Runtime, because it starts a thread."""


def serve(listener: socket.socket) -> Mapping[str, Any] | None:
    """Fork a process for each request. Return the request in that process, and None in the server when it ends."""
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)  # Nobody waits for the supervisors.
    while True:
        readable, _, _ = select.select([listener.fileno(), 0], [], [])
        if 0 in readable:
            return None
        connection, _ = listener.accept()
        if os.fork() == 0:
            listener.close()
            return _supervise(connection)
        connection.close()


def _supervise(connection: socket.socket) -> Mapping[str, Any]:
    """Fork the process, and send its ID and, when it has ended, its exit code to the client. Return the request in that
    process."""
    signal.signal(signal.SIGCHLD, signal.SIG_DFL)
    _, files, _, _ = socket.recv_fds(connection, 1, 3)
    with connection.makefile("r", encoding="utf-8") as lines:
        request: Mapping[str, Any] = json.loads(lines.readline())
    process = os.fork()
    for number, file in enumerate(files):
        if process == 0:
            os.dup2(file, number)
        os.close(file)
    if process:
        connection.sendall(struct.pack("i", process))
        _, status = os.waitpid(process, 0)
        with suppress(BrokenPipeError):  # The client has ended.
            connection.sendall(struct.pack("i", os.waitstatus_to_exitcode(status)))
        os._exit(0)
    connection.close()
    return request


def run(request: Mapping[str, Any]) -> None:
    """Run the module of the request as the main program."""
    os.setsid()
    os.chdir(request["directory"])
    os.environ.clear()
    os.environ.update(request["environment"])
    time.tzset()
    sys.stdin = os.fdopen(0, encoding="utf-8", closefd=False)
    is_unbuffered = os.isatty(1) or "PYTHONUNBUFFERED" in os.environ
    sys.stdout = os.fdopen(1, "w", 1 if is_unbuffered else -1, encoding="utf-8", closefd=False)
    sys.stderr = os.fdopen(2, "w", 1, encoding="utf-8", errors="backslashreplace", closefd=False)
    module, *arguments = request["arguments"]
    sys.argv = [module, *arguments]
    runpy.run_module(module, run_name="__main__", alter_sys=True)


if __name__ == "__main__":
    gc.disable()
    for module_name in PRELOADED:
        importlib.import_module(module_name)
    import_libraries()
    if os.environ.get(deadlines.VARIABLE):
        deadlines.lengthen_deadlines()
    # LanceDB starts its thread again in each forked process, and warns that it may not have been idle.
    warnings.filterwarnings("ignore", "lancedb fork support", RuntimeWarning)
    make_schema(RequestLimits())  # creates the types that all schemas share
    if os.environ.get("TEST_PRELOAD"):
        importlib.import_module("tests.harness.servers.preloading").preload()
    requests = socket.socket(fileno=int(sys.argv[1]))
    local_server.find_program = partial(make_memql_command, requests.getsockname())
    gc.collect()
    gc.freeze()
    gc.enable()
    if process_request := serve(requests):
        run(process_request)
