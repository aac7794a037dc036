"""Run the application on a socket until the process is told to stop. Only this and the protocols import uvicorn, which
commands without a server do not need."""

import asyncio
import gc
import socket
import threading
from collections.abc import Callable
from contextlib import ExitStack, suppress
from functools import partial
from types import FrameType
from typing import TYPE_CHECKING

import structlog
import uvicorn

from engine.runtime.clock import SystemClock
from engine.tenant.closed_tenants import ClosedTenantVisitor
from server import __version__
from server.backup.schedule import BackupSchedule
from server.config.embedder_choice import create_embedder, install_missing_model, warm_up
from server.config.listener import trusted_proxy_networks
from server.config.settings import LoadedSettings, Settings
from server.config.trace_export import (
    create_tracer_provider,
    find_exporter,
    find_propagator_problem,
    find_tracing_problem,
    remove_missing_propagators,
)
from server.graphql.executable_schema import Schema
from server.graphql.subscriptions.operation_stream import OperationStreams
from server.http.app import make_app_from_settings
from server.http.http_protocol import ConnectionLimiter, HttpProtocol, WebSocketProtocol
from server.processes.server_process import ServerProcess

if TYPE_CHECKING:
    from engine.embedding.contract import Embedder
    from server.cluster.node import ClusterNode

SHUTDOWN_SECONDS = 10
"""Time for running requests to finish at shutdown."""
DRAIN_SECONDS = 3
"""Time, before that, for subscribers to receive their queued messages and the cursor to resume from."""

RunningCheck = Callable[[], bool]
"""Returns False once the server has been told to stop."""


class Server(uvicorn.Server):
    """A uvicorn server that can share its connections with other processes, or its tenants with other nodes."""

    def __init__(
        self,
        config: uvicorn.Config,
        streams: OperationStreams,
        on_started: Callable[[RunningCheck], None],
        peers: ClusterNode | ServerProcess | None,
        background: ExitStack | None = None,
    ) -> None:
        """`background` is closed at the end of the shutdown: after SIGTERM, uvicorn then ends the process."""
        super().__init__(config)
        self._streams = streams
        self._peers = peers
        self._on_started = on_started
        self._background = background or ExitStack()
        self._wake: Callable[[], object] = lambda: None

    async def startup(self, sockets: list[socket.socket] | None = None) -> None:
        await super().startup(sockets)
        if isinstance(self._peers, ServerProcess):
            self.servers.append(await self._peers.listen(self._create_protocol))
        self._on_started(lambda: not self.should_exit)

    async def main_loop(self) -> None:
        """Renew the header `Date` once a second until a signal comes. uvicorn's own loop polls ten times as often,
        which is most of the processor time of an idle server."""
        is_signalled = asyncio.Event()
        self._wake = partial(asyncio.get_running_loop().call_soon_threadsafe, is_signalled.set)
        while not await self.on_tick(0):
            with suppress(TimeoutError):
                await asyncio.wait_for(is_signalled.wait(), 1)
        self._wake = lambda: None

    def handle_exit(self, sig: int, frame: FrameType | None) -> None:
        super().handle_exit(sig, frame)
        self._wake()

    async def shutdown(self, sockets: list[socket.socket] | None = None) -> None:
        if isinstance(self._peers, ServerProcess):
            self._peers.stop_listening()
        elif self._peers:
            await asyncio.to_thread(self._peers.hand_over)
        # uvicorn would close WebSockets before their subscribers receive the last messages.
        await self._streams.close(DRAIN_SECONDS)
        await super().shutdown(sockets)
        await asyncio.to_thread(self._background.close)

    def _create_protocol(self) -> HttpProtocol:
        """Create the protocol of a connection that another process has accepted."""
        return self.config.http_protocol_class(  # type: ignore[call-arg, return-value]
            config=self.config, server_state=self.server_state, app_state=self.lifespan.state
        )


def _load_embedder(settings: Settings, embedder: Embedder | None) -> None:
    if refusal := install_missing_model(settings) or warm_up(embedder):
        structlog.get_logger(__name__).error("the embedding model can't be loaded", problem=str(refusal))


def serve(
    loaded_settings: LoadedSettings,
    schema: Schema,
    listener: socket.socket,
    on_started: Callable[[RunningCheck], None],
    peers: ClusterNode | ServerProcess | None = None,
    embedder: Embedder | None = None,
) -> None:
    """Serve until told to stop; then finish running requests and close every tenant. `peers` is this server as a node
    of a cluster, or this process if the server has several. `embedder` is that of the settings, if it exists."""
    # The modules stay in memory, so the search for cycles need not visit their objects.
    gc.freeze()
    # Collections are rare, but soon reach old objects: a message that has left a cache is a cycle with its sentences.
    gc.set_threshold(200_000, 1, 1)
    process, node = (peers, None) if isinstance(peers, ServerProcess) else (None, peers)
    settings, clock = process.settings if process else loaded_settings.settings, SystemClock()
    if problem := find_propagator_problem():
        structlog.get_logger(__name__).warning("a propagator is missing", problem=str(problem))
    remove_missing_propagators()
    embedder = embedder or create_embedder(settings, clock)
    app = make_app_from_settings(settings, clock, embedder, schema=schema, peers=peers)
    background = ExitStack()
    if problem := find_tracing_problem():
        structlog.get_logger(__name__).warning("no traces are sent", problem=str(problem))
    elif find_exporter():
        provider = create_tracer_provider()
        background.callback(provider.shutdown)
        app.state.tracer = provider.get_tracer("memql", __version__)
    if settings.backup.target and (process is None or process.number == 0):
        background.callback(BackupSchedule(settings, clock).close)
    if process:
        process.state = app.state
    elif node:
        node.start(app.state.tenants.registry)
        background.callback(node.close)
    app.state.tenants.settings = loaded_settings

    def on_listening(is_running: RunningCheck) -> None:
        # Load the model while the first requests are served: only a search has to wait for it.
        threading.Thread(target=_load_embedder, args=(settings, embedder), name="embedder", daemon=True).start()
        registry, retention_seconds = app.state.tenants.registry, settings.limits.retention_interval_ms / 1000
        app.state.closed_tenants = ClosedTenantVisitor(
            registry, retention_seconds, node.deadlines.list_names if node else tuple, finishes_purges=node is None
        )
        on_started(is_running)

    proxies = trusted_proxy_networks(settings.auth.trusted_proxies)
    config = uvicorn.Config(
        app,
        http=ConnectionLimiter(settings.requests, process).create_protocol,  # type: ignore[arg-type]
        log_config=None,
        access_log=False,
        server_header=False,
        ws=WebSocketProtocol,
        ws_max_size=settings.requests.frame_bytes,
        ws_ping_interval=settings.requests.keepalive_seconds,
        ws_ping_timeout=settings.requests.keepalive_seconds,
        timeout_keep_alive=settings.requests.idle_seconds,
        # Any client can send forwarding headers, so those of other peers are ignored.
        proxy_headers=bool(proxies),
        forwarded_allow_ips=proxies,
        ssl_certfile=settings.tls.certificate,
        ssl_keyfile=settings.tls.key,
        lifespan="on",
        timeout_graceful_shutdown=SHUTDOWN_SECONDS,
    )
    try:
        Server(config, app.state.streams, on_listening, peers, background).run(sockets=[listener])
    finally:
        background.close()
