"""Start the processes of a server, restart those that end, and decide which of them has which tenant.

This process holds the lock of the data directory. The others inherit it, so no other server can use the directory
before all of them have ended. Each is a fork of this process, which has imported everything but used nothing: a restart
takes a moment, and they share the memory of the code.
"""

import gc
import importlib
import os
import selectors
import signal
import socket
import sys
import threading
import warnings
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, NoReturn

import structlog

from engine.runtime.clock import ClusterClock
from engine.tenant.partitions.journals import parse_journal_name
from memql.catalog.partitions import HOME
from server.config.settings import Settings
from server.processes.budgets import divide_budgets
from server.processes.server_process import ProcessSockets, ServerProcess
from server.processes.tied_process import tie_to_parent

_STABLE_SECONDS = 60.0
"""Time after which a process counts as sound again: if it ends, it is restarted without a pause."""
_MAX_PAUSE_SECONDS = 30.0

log = structlog.get_logger("memql")


@dataclass(slots=True)
class _Slot:
    """The process with one number. Its successors after a restart have the same tenants."""

    number: int
    pid: int = 0
    """0 while it does not run."""
    started_at: float = 0.0
    """When it was started, or has to be."""
    failures: int = 0
    """How often it has ended in a short time."""
    tenant_count: int = 0


class _SupervisorConnection:
    """The connection of a process to the supervisor. Thread-safe."""

    def __init__(self, connection: socket.socket) -> None:
        self._connection = connection
        self._lock = threading.Lock()

    def find_process(self, tenant: str) -> int:
        """Return the number of the process with a tenant."""
        with self._lock:
            self._connection.send(tenant.encode())
            return int(self._connection.recv(16))


class Supervisor:
    """Supervises `settings.processes` processes, each of which calls `serve`."""

    def __init__(self, settings: Settings, clock: ClusterClock, serve: Callable[[ServerProcess], None]) -> None:
        self._settings = settings
        self._clock = clock
        self._serve = serve
        self._sockets = [ProcessSockets.create() for _ in range(settings.processes)]
        self._slots = [_Slot(number) for number in range(settings.processes)]
        self._owners: dict[str, _Slot] = {}
        """The process of each tenant that was used. It never changes, so that the processes can remember it."""
        self._selector = selectors.DefaultSelector()
        self._stop_signals: list[int] = []

    def run(self) -> None:
        """Run until this process is told to stop. Return when all others have ended."""
        _import_libraries()
        gc.collect()
        gc.freeze()
        # Python writes the number of each signal to this socket, which ends the wait for requests.
        signals, signals_end = socket.socketpair()
        signals_end.setblocking(False)
        signal.set_wakeup_fd(signals_end.fileno())
        handlers = {
            int(number): signal.signal(number, lambda number, frame: None)
            for number in (signal.SIGCHLD, signal.SIGINT, signal.SIGTERM)
        }
        self._selector.register(signals, selectors.EVENT_READ)
        while not self._stop_signals or any(slot.pid for slot in self._slots):
            self._start_due_processes(handlers)
            for key, _ in self._selector.select(self._seconds_until_restart()):
                if key.data:
                    self._assign_tenant(key.data)
                else:
                    self._handle_signals(signals.recv(64))
        signal.set_wakeup_fd(-1)
        for number, handler in handlers.items():
            signal.signal(number, handler)
        signal.raise_signal(self._stop_signals[0])

    def _assign_tenant(self, connection: socket.socket) -> None:
        """Tell a process the number of the one with a tenant."""
        with suppress(ConnectionError):
            if name := connection.recv(100).decode():
                connection.send(str(self._find_slot(name).number).encode())
                return
        self._selector.unregister(connection)  # The process has ended.
        connection.close()

    def _find_slot(self, name: str) -> _Slot:
        """Return the process with a journal. A tenant goes to the one with the fewest. Its partitions go to the
        following ones in turn, so that they are spread evenly in whichever order they are used."""
        if name not in self._owners:
            tenant, partition = parse_journal_name(name)
            if partition == HOME:
                self._owners[name] = min(self._slots, key=lambda slot: slot.tenant_count)
            else:
                self._owners[name] = self._slots[(self._find_slot(tenant).number + 1 + partition) % len(self._slots)]
            self._owners[name].tenant_count += 1
        return self._owners[name]

    def _handle_signals(self, numbers: bytes) -> None:
        for number in numbers:
            if number != signal.SIGCHLD:
                # A terminal sends SIGINT to all processes, and a second one would end them at once.
                self._signal_processes(number if self._stop_signals else signal.SIGTERM)
                self._stop_signals.append(number)
        for slot in self._slots:
            if slot.pid and (status := os.waitpid(slot.pid, os.WNOHANG))[0]:
                self._schedule_restart(slot, os.waitstatus_to_exitcode(status[1]))

    def _signal_processes(self, number: int) -> None:
        for slot in self._slots:
            if slot.pid:
                os.kill(slot.pid, number)

    # Starting

    def _schedule_restart(self, slot: _Slot, exit_code: int) -> None:
        now = self._clock.monotonic()
        slot.failures = slot.failures + 1 if now < slot.started_at + _STABLE_SECONDS else 1
        pause = min(2.0 ** (slot.failures - 2), _MAX_PAUSE_SECONDS) if slot.failures > 1 else 0
        slot.pid, slot.started_at = 0, now + pause
        if not self._stop_signals:
            log.error("a process has ended", process=slot.number, exit_code=exit_code, restart_in_seconds=pause)

    def _seconds_until_restart(self) -> float | None:
        times = [slot.started_at for slot in self._slots if not slot.pid and not self._stop_signals]
        return max(min(times) - self._clock.monotonic(), 0) if times else None

    def _start_due_processes(self, handlers: Mapping[int, Any]) -> None:
        """Start the processes that have to run by now. `handlers` are the handlers of signals that they use."""
        now = self._clock.monotonic()
        for slot in self._slots:
            if not slot.pid and not self._stop_signals and slot.started_at <= now:
                own_end, process_end = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
                supervisor_pid = os.getpid()
                with warnings.catch_warnings(action="ignore"):  # Libraries have threads that are prepared for a fork.
                    slot.pid = os.fork()
                if not slot.pid:
                    own_end.close()
                    self._run_process(slot, process_end, supervisor_pid, handlers)
                process_end.close()
                slot.started_at = now
                self._selector.register(own_end, selectors.EVENT_READ, own_end)

    def _run_process(
        self, slot: _Slot, connection: socket.socket, supervisor_pid: int, handlers: Mapping[int, Any]
    ) -> NoReturn:
        """Serve in this process, which was just started."""
        exit_code = 1
        try:
            self._selector.close()
            signal.set_wakeup_fd(-1)
            for number, handler in handlers.items():
                signal.signal(number, handler)
            # If the supervisor is killed, the whole server ends, as it would with a single process.
            if tie_to_parent(supervisor_pid):
                settings = divide_budgets(self._settings)
                find_process = _SupervisorConnection(connection).find_process
                process = ServerProcess(slot.number, self._sockets, find_process, settings, self._clock)
                process.is_restarted = slot.failures > 0
                self._serve(process)
            exit_code = 0
        except KeyboardInterrupt:
            exit_code = 0
        except BaseException as error:
            log.critical("a process could not serve", process=slot.number, exc_info=error)
        finally:
            sys.stdout.flush()
            sys.stderr.flush()
            os._exit(exit_code)


def _import_libraries() -> None:
    """Import what each process would otherwise import at the first use. LanceDB is missing because it starts a thread,
    and the graph engines because a process can only use one of them."""
    importlib.import_module("aiohttp")
    importlib.import_module("engine.database.projections.vectors.projection")
    importlib.import_module("lance_namespace")
    importlib.import_module("pyarrow.dataset")
    importlib.import_module("uvicorn.lifespan.on")
