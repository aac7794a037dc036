"""Check who can reach the server, and how: by its settings, and by requests to its public address."""

from collections.abc import Iterator

import httpx

from engine.database.projections.machine import find_index_problem
from engine.tenant.tenant_source import check_tenant_name
from server.auth.local_access import find_key_requirement
from server.auth.public_providers import find_open_sign_ins
from server.auth.startup import startup_problems
from server.backup.schedule import find_backup_problems
from server.config.listener import is_local
from server.config.settings import Settings
from server.config.trace_export import find_propagator_problem, find_tracing_problem
from server.config.trusted_certificates import create_system_tls_context
from server.diagnosis.finding import Finding, describe_problem
from server.installation import find_graph_engine_problem
from server.processes.budgets import find_process_problems
from server.webhooks.destinations import find_destination_problems

_TIMEOUT_SECONDS = 10
_WEBSOCKET_HEADERS = {
    "connection": "upgrade", "upgrade": "websocket", "sec-websocket-version": "13",
    "sec-websocket-key": "bWVtcWwgZG9jdG9yIGtleQ==", "sec-websocket-protocol": "graphql-transport-ws",
}  # fmt: skip


def check_settings(settings: Settings) -> Iterator[Finding]:
    problems = [*startup_problems(settings), *find_process_problems(settings), *find_backup_problems(settings)]
    problems += find_destination_problems(settings.webhook_destinations)
    problems += filter(None, [find_graph_engine_problem(settings.graph_engine), find_tracing_problem()])
    if refusal := check_tenant_name(settings.tenant):
        problems += refusal.problems
    yield from [describe_problem(each, "correct it") for each in problems] or [Finding("ok", "a server can start")]
    if problem := find_index_problem():
        yield Finding("warning", problem.message, problem.hint)
    if problem := find_propagator_problem():
        yield Finding("warning", f"{problem.message} (`{problem.place}`)", problem.hint)


def check_access(settings: Settings) -> Iterator[Finding]:
    if requirement := find_key_requirement(settings):
        yield Finding("ok", f"every request needs a key, since {requirement}")
    else:
        message = "programs on this machine need no key, and may do everything"
        yield Finding("warning", message, "behind a proxy or a tunnel, or with other users here, set auth.local=false")
    for problem in find_open_sign_ins(settings.auth):
        yield Finding("warning", f"{problem.message} (`{problem.place}`)", problem.hint)
    has_proxy = bool(settings.hosts or settings.base_path or settings.auth.plain_http) and not settings.tls.certificate
    if has_proxy and not settings.auth.trusted_proxies:
        message = "behind a proxy, all clients count as one for the limits on failed attempts"
        yield Finding("warning", message, "set `auth.trusted_proxies` to the address of the proxy")


def check_public_address(url: str) -> Iterator[Finding]:
    """Check the address at which clients reach the server, as a stranger would: no key is sent."""
    base = url.rstrip("/").removesuffix("/graphql")
    try:
        with httpx.Client(timeout=_TIMEOUT_SECONDS, verify=create_system_tls_context()) as http:
            yield from _check_responses(http, base)
    except (httpx.HTTPError, httpx.InvalidURL, UnicodeError) as error:  # the last one for a name such as `a..b`
        is_certificate = "CERTIFICATE" in str(error)
        remedy = (
            "renew the certificate, or name its authority in SSL_CERT_FILE"
            if is_certificate
            else "start the server and its proxy, and check the address"
        )
        yield Finding("problem", f"{base} can't be reached: {error}", remedy)


def _check_responses(http: httpx.Client, base: str) -> Iterator[Finding]:
    address, readiness = httpx.URL(base), http.get(f"{base}/readyz")
    if "x-request-id" not in readiness.headers:
        message = f"{base} responds with status {readiness.status_code}, and not from MemQL"
        yield Finding("problem", message, "start the server, and check the address to which the proxy passes requests")
        return
    if readiness.status_code != 200:
        yield Finding("problem", "the server is not ready", "read /readyz with the administrator's key, or the log")
    if address.scheme == "http" and not is_local(address.host):
        yield Finding("problem", "keys and memories travel in the clear", "serve it by https")
    response = http.post(
        f"{base}/graphql",
        json={"query": "{ me { role } }"},
        headers={"origin": f"{address.scheme}://{address.netloc.decode()}"},
    )
    match response.status_code:
        case 401:
            yield Finding("ok", f"{base} refuses requests without a key")
        case 200:
            yield Finding("problem", f"whoever reaches {base} is an administrator", "set auth.local=false")
        case 421:
            yield Finding("problem", "the server refuses this host name", f"add {address.host} to `hosts`")
            return
        case 403:
            remedy = "let the proxy pass on the header Host with its port; in nginx: proxy_set_header Host $http_host"
            yield Finding("problem", "the server would refuse requests of its own console", remedy)
        case status:
            yield Finding("problem", f"/graphql responds with status {status}", "check `base_path` and the proxy")
    with http.stream("GET", f"{base}/graphql", headers=_WEBSOCKET_HEADERS) as handshake:
        if handshake.status_code == 101:
            yield Finding("ok", "WebSockets reach the server")
        else:
            remedy = "let the proxy use HTTP/1.1, and pass on the headers Upgrade and Connection"
            yield Finding("problem", "WebSockets don't reach the server, so subscriptions by them fail", remedy)
