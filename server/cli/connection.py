"""Connect the command line to a server: the one that uses the data directory, one at a URL, or one in this process.

All of them are called by GraphQL over HTTP, so that the commands need not tell them apart. The address of a running
server is read from the lock of the data directory, which only a living process can hold: it is never outdated.
"""

import asyncio
import os
import ssl
import sys
from collections.abc import AsyncIterator, Iterator, Mapping
from contextlib import AsyncExitStack, asynccontextmanager, contextmanager
from typing import Any

import httpx
import orjson

from engine.database.journal.directory_lock import DirectoryInUse, DirectoryLock
from engine.runtime.clock import SystemClock
from memql.directory_users import USERS_FILE, join_users
from memql.errors import Reason, Refusal, invalid, unavailable
from server.cli.consolidation import show_consolidation
from server.cluster.member_file import find_member
from server.config.auth_settings import ADMIN_KEY
from server.config.embedder_choice import create_embedder, start_embedder
from server.config.settings import LoadedSettings, Settings
from server.config.trusted_certificates import create_system_tls_context
from server.graphql_calls import build_mutation, parse_refusal, read_data
from server.installation import find_graph_engine_problem
from server.text_files import describe_read_error, read_text

CONNECT_SECONDS = 5.0
"""Timeout for connecting. A server accepts connections before it is ready to respond."""
RESPONSE_SECONDS = 120.0
"""Timeout for a response: several times what the server's own limits allow for a read."""
LOCK_ATTEMPTS, LOCK_RETRY_SECONDS = 20, 0.05
"""How often and how far apart to read a lock whose holder has not written its process ID yet."""
IN_PROCESS_URL = "http://localhost"
"""Base URL of a server in this process, which has no socket."""

UNCONSOLIDATED_CODES = frozenset({"NOT_CONSOLIDATED", "CONSOLIDATION_WAITS", "CONSOLIDATION_OFF"})
"""Error codes for events that are not consolidated into memories yet. The memories made so far can be read."""


class Client:
    """Sends requests about one tenant to one server. `is_in_process`: it runs in this process and ends with it."""

    def __init__(self, http: httpx.AsyncClient, is_in_process: bool) -> None:
        self._http = http
        self.is_in_process = is_in_process
        self._position = 0
        """The highest journal position that the tenant's responses have shown. Its reads show at least that one."""
        self.last_partition: str | None = None
        """The journal of a partitioned tenant that gave the last response, and to which its positions belong."""

    @property
    def http(self) -> httpx.AsyncClient:
        """The connection with its key and other headers, for commands that use the Python client."""
        return self._http

    @property
    def url(self) -> str:
        return str(self._http.base_url).rstrip("/")

    @property
    def tenant(self) -> str | None:
        """The tenant of the requests; None for the server's default."""
        tenant: str | None = self._http.headers.get("x-memql-tenant")
        return tenant

    def select_tenant(self, tenant: str | None) -> None:
        """Use another tenant for the following requests."""
        self._position = 0
        if tenant is None:
            self._http.headers.pop("x-memql-tenant", None)
        else:
            self._http.headers["x-memql-tenant"] = tenant

    def select_partition(self, partition: int | str | None) -> None:
        """Send the following requests to one journal of a partitioned tenant; with None, let the server choose."""
        self._position = 0
        self._http.headers.pop("x-memql-partition", None)
        if partition is not None:
            self._http.headers.encoding = "utf-8"  # It may have the ID of a user.
            self._http.headers["x-memql-partition"] = str(partition)

    @contextmanager
    def act_for(self, user: str | None) -> Iterator[None]:
        """Send the requests of a block for a user, as `--as` does; with None, for the same caller as before."""
        headers, position = self._http.headers.copy(), self._position
        if user is not None:
            self._position = 0  # The user may be in another partition.
            self._http.headers.encoding = "utf-8"
            self._http.headers["x-memql-principal"] = user
        try:
            yield
        finally:
            if user is not None:
                self._http.headers = headers
                self._position = position

    def address_node(self) -> None:
        """Let the node of the cluster that gets the requests respond itself."""
        self._http.headers["x-memql-node"] = "local"

    def wait_without_limit(self) -> None:
        """Wait for responses however long they take, as maintenance depends on the size of a tenant."""
        self._http.timeout = httpx.Timeout(None, connect=CONNECT_SECONDS)

    def wait_up_to(self, seconds: float) -> None:
        """Give the server more time for each response. One in this process has no limit anyway."""
        if not self.is_in_process:
            self._http.timeout = httpx.Timeout(seconds, connect=CONNECT_SECONDS)

    async def execute(self, document: str, /, **variables: Any) -> dict[str, Any] | Refusal:
        """Run a GraphQL operation and return its data, or a refusal if it has any error."""
        extensions = {"atLeast": self._position}
        body = orjson.dumps({"query": document, "variables": variables, "extensions": extensions})
        response = await self._fetch("POST", "/graphql", content=body, headers={"content-type": "application/json"})
        if isinstance(response, Refusal):
            return response
        self._position = max(self._position, response.get("extensions", {}).get("position", 0))
        self.last_partition = response.get("extensions", {}).get("partition")
        data = read_data(response)
        if isinstance(data, Refusal):
            return await self._check_version(data)
        return self._not_memql() if data is None else data

    async def mutate(self, mutation: str, selection: str, input_: Mapping[str, Any]) -> dict[str, Any] | Refusal:
        """Run a mutation and return the selection of its payload, or the refusal."""
        response = await self.execute(build_mutation(mutation, selection), input=input_)
        return parse_refusal(response["answer"]) or response["answer"] if isinstance(response, dict) else response

    async def execute_with_fallback(
        self, document: str, variables: Mapping[str, Any], fallback_variables: Mapping[str, Any]
    ) -> tuple[dict[str, Any] | Refusal, list[str]]:
        """Run an operation with `variables`, which wait for all memories, and show the progress. If these are not ready
        in time, run it with `fallback_variables`, and return a notice that says so too."""
        response = await show_consolidation(self.execute, self.execute(document, **variables))
        refusal = response if isinstance(response, Refusal) else parse_refusal(response.get("answer", {}))
        if refusal and all(problem.code in UNCONSOLIDATED_CODES for problem in refusal.problems):
            notice = f"{refusal.problems[0].message}: the result covers the memories made so far"
            return await self.execute(document, **fallback_variables), [notice]
        return response, []

    async def health(self) -> dict[str, Any] | Refusal:
        """Return the body of `/readyz`, whether or not the server is ready."""
        return await self._fetch("GET", "/readyz")

    async def _check_version(self, refusal: Refusal) -> Refusal:
        """Return the `refusal` of a request, or one that says that the server is too old if that explains it."""
        from memql.client.core.protocol import INVALID_REQUEST_CODE, VERSION_PATH, find_version_problem

        first_problem = refusal.problems[0]
        if first_problem.code != INVALID_REQUEST_CODE:
            return refusal

        health = await self._fetch("GET", VERSION_PATH)
        problem = find_version_problem(health, self.url, first_problem.message)
        return unavailable(problem.code, problem.message, problem.hint) if problem else refusal

    async def _fetch(self, method: str, path: str, **options: Any) -> dict[str, Any] | Refusal:
        try:
            response = await self._http.request(method, path, **options)
        except httpx.ConnectError:
            return unavailable("UNREACHABLE", f"can't connect to {self.url}", "is the server running? `memql serve`")
        except httpx.TimeoutException:
            return unavailable("NO_ANSWER", f"{self.url} did not respond in time", "retry, or request less at once")
        except httpx.HTTPError, httpx.InvalidURL:
            message = f"{self.url} closed the connection before it responded"
            return unavailable("CUT_OFF", message, "was the server stopped?")
        try:
            body = orjson.loads(response.content)
        except orjson.JSONDecodeError:
            return self._not_memql()
        return body if isinstance(body, dict) else self._not_memql()

    def _not_memql(self) -> Refusal:
        return unavailable("NOT_MEMQL", f"the server at {self.url} is not a MemQL server", "check --url")


# Connecting


@asynccontextmanager
async def connect(
    loaded_settings: LoadedSettings,
    command: str,
    url: str | None = None,
    tenant: str | None = None,
    request_headers: Mapping[str, str] | None = None,
) -> AsyncIterator[Client | Refusal]:
    """Connect to the server for `command`: at `url`, the one that uses the data directory, or else one in this process.

    If neither the argument nor the settings name a tenant, the server uses its own default, which may be another one.
    """
    settings = loaded_settings.settings
    tenant_name = tenant or (settings.tenant if loaded_settings.origins["tenant"] != "default" else None)
    headers = ({"x-memql-tenant": tenant_name} if tenant_name else {}) | dict(request_headers or {})
    async with AsyncExitStack() as stack:
        try:
            # A server that was started for a program must not end with it in the middle of this command.
            if url is None and (settings.data / USERS_FILE).exists():
                stack.enter_context(join_users(settings.data))
            lock = await _lock_directory(settings, command) if url is None else None
        except OSError:
            hint = "check its permissions, or choose another directory with --data"
            yield unavailable("DATA_UNUSABLE", f"{settings.data} can't be used", hint)
            return
        if isinstance(lock, DirectoryLock):
            stack.callback(lock.close)
        key = read_key(settings, is_local=isinstance(lock, DirectoryInUse))
        if isinstance(key, Refusal):
            yield key
            return
        headers |= {"authorization": f"Bearer {key}"} if key else {}
        if isinstance(lock, DirectoryLock) and find_member(settings.data):
            message = f"{settings.data} belongs to a node of a cluster, which is not running"
            yield unavailable("CLUSTER_MEMBER", message, "start it with `memql serve`")
        elif isinstance(lock, DirectoryLock):
            problem = find_graph_engine_problem(settings.graph_engine)
            yield (
                Refusal(Reason.UNAVAILABLE, (problem,))
                if problem
                else await _start_in_process(stack, settings, command, headers)
            )
        elif lock and not lock.url:
            yield _directory_in_use(lock)
        else:
            yield await _create_http_client(stack, lock.url if lock else url or "", headers)


def read_key(settings: Settings, *, is_local: bool) -> str | Refusal:
    """Return the API key to send, or an empty text for none: $MEMQL_KEY, the content of `key_file`, or the
    administrator's key of the data directory. The last one is only for the server that uses this directory
    (`is_local`)."""
    if key := os.environ.get("MEMQL_KEY", "").strip():
        return key
    admin = settings.data / ADMIN_KEY
    file = settings.key_file or (admin if is_local and admin.exists() else None)
    if file is None:
        return ""
    try:
        key = read_text(file).strip()
    except (OSError, UnicodeDecodeError) as error:
        message = f"the API key in {file} can't be read: {describe_read_error(error)}"
        return unavailable("KEY_UNREADABLE", message, "check `key_file` and the permissions of the file")
    if not (key.isascii() and key.isprintable()):
        return unavailable("KEY_UNREADABLE", f"{file} contains more than an API key", "put the key alone into it")
    return key


@asynccontextmanager
async def connect_to_url(url: str, tenant: str | None = None, key: str = "") -> AsyncIterator[Client | Refusal]:
    headers = {"x-memql-tenant": tenant} if tenant else {}
    async with AsyncExitStack() as stack:
        yield await _create_http_client(stack, url, headers | ({"authorization": f"Bearer {key}"} if key else {}))


async def _lock_directory(settings: Settings, command: str) -> DirectoryLock | DirectoryInUse:
    """Lock the data directory, or return who holds the lock. Wait if that process has not written its ID yet."""
    for _ in range(LOCK_ATTEMPTS):
        lock = DirectoryLock.acquire(settings.data, f"memql {command}")
        if isinstance(lock, DirectoryLock) or lock.pid:
            break
        await asyncio.sleep(LOCK_RETRY_SECONDS)
    return lock


async def _create_http_client(stack: AsyncExitStack, url: str, headers: Mapping[str, str]) -> Client | Refusal:
    base = url.rstrip("/").removesuffix("/graphql")
    try:
        parsed = httpx.URL(base)
    except httpx.InvalidURL:
        parsed = httpx.URL()
    if parsed.scheme not in ("http", "https") or not parsed.host:
        return invalid("BAD_URL", f"`{url}` is not the address of a server", "--url", "such as http://127.0.0.1:8484")
    http = httpx.AsyncClient(
        base_url=base,
        headers=httpx.Headers(headers, "utf-8"),
        timeout=httpx.Timeout(RESPONSE_SECONDS, connect=CONNECT_SECONDS),
        # A proxy can't reach this machine's own addresses. Certificates are checked against the system's authorities.
        trust_env=parsed.host not in ("localhost", "127.0.0.1", "::1"),
        # Without TLS, the time to load them is saved.
        verify=create_system_tls_context() if parsed.scheme == "https" else ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT),
    )
    return Client(await stack.enter_async_context(http), is_in_process=False)


async def _start_in_process(
    stack: AsyncExitStack, settings: Settings, command: str, headers: Mapping[str, str]
) -> Client:
    clock = SystemClock()
    # For a command that is sure to need the model, it is loaded beside the imports.
    embedder = (start_embedder if command in ("search", "context") else create_embedder)(settings, clock)
    from server.config import log_format
    from server.http import app

    log_format.configure_logging(settings.log_format, "warning", sys.stderr)
    application = app.make_app_from_settings(settings, clock, embedder, in_process=True)
    await stack.enter_async_context(application.router.lifespan_context(application))
    transport = httpx.ASGITransport(application, raise_app_exceptions=False)
    encoded_headers = httpx.Headers(headers, "utf-8")
    http = httpx.AsyncClient(transport=transport, base_url=IN_PROCESS_URL, headers=encoded_headers, timeout=None)
    return Client(await stack.enter_async_context(http), is_in_process=True)


def _directory_in_use(lock: DirectoryInUse) -> Refusal:
    message = f"{lock.directory} is in use by process {lock.pid} ({lock.command})"
    hint = "wait until it ends; only `memql serve` shares the directory with other commands"
    return unavailable("DATA_LOCKED", message, hint)
