"""Decide who needs no key: a person at their own machine, and nobody else.

A proxy on this machine makes everybody's requests come from here, and need not leave a trace in them. Access without a
key is therefore off as soon as the settings suggest that others use the server.
"""

from urllib.parse import urlsplit

from starlette.requests import HTTPConnection

from server.auth.origins import is_cross_site, is_forwarded
from server.config.auth_settings import split_list
from server.config.listener import is_host_accepted, is_local, normalize_base_path
from server.config.settings import Settings

HANDSHAKE_VERSION = "handshake_http_version"
"""Key in the state of a WebSocket with the HTTP version of its handshake. uvicorn reports 1.1 for all of them."""


def find_key_requirement(settings: Settings, *, in_process: bool = False) -> str | None:
    """Return why callers from this machine need a key, such as "`hosts` is set"; None if they need none.

    `in_process` is True for a command that opens the data directory itself, which nobody else can reach.
    """
    if not settings.auth.local:
        return "`auth.local` is false"
    if in_process:
        return None
    if not is_local(settings.host):
        return "`host` can be reached from other machines"
    if "local" in settings.auth.model_fields_set:
        return None
    name = _find_network_setting(settings)
    return f"`{name}` is set" if name else None


def _find_network_setting(settings: Settings) -> str | None:
    """Return the name of a setting that is only needed with a network, a proxy or an identity provider."""
    auth, cluster = settings.auth, settings.cluster
    values = {
        "hosts": split_list(settings.hosts),
        "base_path": normalize_base_path(settings.base_path),
        "auth.trusted_proxies": split_list(auth.trusted_proxies),
        "auth.plain_http": auth.plain_http,
        "auth.jwt.keys": auth.jwt.keys,
        "auth.oidc.issuer": auth.oidc.issuer,
        "auth.passwords.registration": auth.passwords.registration != "off",
        "auth.public_url": _names_other_machine(auth.public_url),
        "auth.origins": _names_other_machine(auth.origins),
        "tls.certificate": settings.tls.certificate,
        "cluster.url": _names_other_machine(cluster.url),
        "cluster.etcd": _names_other_machine(cluster.etcd),
    }
    return next((name for name, value in values.items() if value), None)


def _names_other_machine(addresses: str) -> bool:
    """Return whether a list of URLs, or of hosts with ports, has one that is not certain to be this machine."""
    try:
        hosts = [urlsplit(each if "://" in each else f"//{each}").hostname for each in split_list(addresses)]
    except ValueError:
        return True
    return not all(is_local(host or "") for host in hosts)


def find_remote_sign(connection: HTTPConnection) -> str | None:
    """Return why a request may be from somebody else than a person at this machine; None if nothing suggests that."""
    headers, client = connection.headers, connection.client
    if is_forwarded(headers):
        return "a proxy forwarded this request"
    if connection.scope.get("state", {}).get(HANDSHAKE_VERSION, connection.scope.get("http_version")) == "1.0":
        return "this request uses HTTP/1.0, as proxies such as nginx do"
    if client is None or not is_local(client.host):
        return "this request is from another machine"
    if not is_host_accepted(headers.get("host", ""), ()):
        return "this request is for another host name than localhost"
    if is_cross_site(headers):
        return "this request is from a page of another origin"
    return None
