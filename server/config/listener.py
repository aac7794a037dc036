"""Addresses and host names of the server, and the checks before it accepts connections from other machines."""

import ipaddress
import re
import socket
import ssl
from collections.abc import Collection
from functools import lru_cache
from urllib.parse import urlsplit

from memql.errors import Problem
from server.config.auth_settings import split_list
from server.config.settings import Settings

_HOST = re.compile(r"(\[[0-9A-Fa-f:.]+\]|[A-Za-z0-9.-]+)(?::[0-9]{1,5})?\Z")
_PATH = re.compile(r"(/[A-Za-z0-9._~-]+)*\Z")
_ALL_ADDRESSES = ("0.0.0.0", "::")


@lru_cache(maxsize=64)
def is_local(host: str) -> bool:
    """Return whether an address or name is the loopback of this machine."""
    try:
        return ipaddress.ip_address(host.strip("[]")).is_loopback
    except ValueError:
        return host.lower() == "localhost"


def is_trusted_address(url: str) -> bool:
    """Return whether a URL is https or on this machine, so that nobody can read or alter what is sent to it."""
    try:
        address = urlsplit(url)
    except ValueError:
        return False
    host = address.hostname or ""
    return (address.scheme == "https" and bool(host)) or (address.scheme == "http" and is_local(host))


def is_host_accepted(header: str, names: Collection[str]) -> bool:
    """Return whether a `Host` header is valid: a name of this machine or one of `names`.

    The check stops DNS rebinding: a page of another site can point its own name to this address, but cannot send a
    different header. Clients without the header are not browsers.
    """
    match = _HOST.match(header)
    return not header or (match is not None and (is_local(match[1]) or match[1].lower() in names))


def accepted_hosts(settings: Settings) -> frozenset[str]:
    """Return the accepted host names besides those of this machine."""
    hosts = {each.lower() for each in split_list(settings.hosts)}
    address = settings.host.strip("[]")
    if not is_local(address) and address not in _ALL_ADDRESSES:
        hosts.add(f"[{address}]" if ":" in address else address.lower())
    return frozenset(hosts)


def normalize_base_path(path: str) -> str:
    """Return the setting `base_path` with a slash before it and none after it; empty if there is none."""
    return f"/{path.strip('/')}" if path.strip("/") else ""


def base_path_problems(path: str) -> list[Problem]:
    """Return the problem of a base path that has other characters than a page may contain unquoted."""
    if _PATH.match(normalize_base_path(path)):
        return []
    message = f"`{path}` is not a path of letters, digits, `-`, `_`, `.` and `~`"
    return [Problem("SETTING_INVALID", message, "base_path", "such as /memory/")]


def trusted_proxy_problems(proxies: str) -> list[Problem]:
    """Return a problem for each entry of `auth.trusted_proxies` that is neither an address nor a network."""
    problems = []
    for proxy in split_list(proxies):
        try:
            ipaddress.ip_network(proxy)
        except ValueError:
            message = f"`{proxy}` is neither an IP address nor a network"
            problems.append(Problem("SETTING_INVALID", message, "auth.trusted_proxies", "such as 127.0.0.1,10.0.0.0/8"))
    return problems


def trusted_proxy_networks(proxies: str) -> list[str]:
    """Return the networks of `auth.trusted_proxies`, those of IPv4 also in the form in which a listener of IPv6 sees
    them."""
    networks = [ipaddress.ip_network(proxy) for proxy in split_list(proxies)]
    mapped = [f"::ffff:{each.network_address}/{96 + each.prefixlen}" for each in networks if each.version == 4]
    return [*map(str, networks), *mapped]


def local_url(settings: Settings, host: str, port: int) -> str:
    """Return the URL for clients on this machine, with the host name of the certificate if there is one."""
    if settings.tls.certificate and (hosts := split_list(settings.hosts)):
        return f"https://{hosts[0]}:{port}"
    scheme = "https" if settings.tls.certificate else "http"
    host = {"0.0.0.0": "127.0.0.1", "::": "::1"}.get(host, host)
    return f"{scheme}://{f'[{host}]' if ':' in host else host}:{port}"


def exposure_problems(settings: Settings) -> list[Problem]:
    """Return the problems for which the server must not listen on the configured address."""
    tls = settings.tls
    problems: list[Problem] = []
    if (tls.certificate is None) != (tls.key is None):
        missing = "tls.key" if tls.certificate else "tls.certificate"
        problems.append(Problem("SETTING_INVALID", "a certificate and its key belong together", missing, "give both"))
    elif tls.certificate and tls.key:
        try:
            ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER).load_cert_chain(tls.certificate, tls.key, password="")
        except OSError, ValueError:
            message = f"{tls.certificate} and {tls.key} are not a readable certificate with its key"
            problems.append(Problem("TLS_UNUSABLE", message, "tls", "PEM, the key without a password"))
    if is_local(settings.host):
        return problems
    if tls.certificate is None and not settings.auth.plain_http:
        message = f"`{settings.host}` can be reached from other machines, and keys would travel in the clear"
        hint = "set tls.certificate and tls.key, or auth.plain_http=true where a proxy in front does TLS"
        problems.append(Problem("PLAIN_HTTP", message, "host", hint))
    if not accepted_hosts(settings):
        message = f"`{settings.host}` is not a name, so the accepted host names must be set"
        problems.append(Problem("HOSTS_MISSING", message, "hosts", "such as hosts=memql.example.org"))
    return problems


def open_listener(host: str, port: int) -> socket.socket | Problem:
    """Open a listening socket, or return the problem."""
    family = socket.AF_INET6 if ":" in host else socket.AF_INET
    # The protocol must be explicit: only then does asyncio set TCP_NODELAY, which saves 40 ms per response.
    listener = socket.socket(family, socket.SOCK_STREAM, socket.IPPROTO_TCP)
    listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    try:
        listener.bind((host.strip("[]"), port))
    except OSError:
        listener.close()
        return Problem("PORT_TAKEN", f"port {port} of {host} is not available", "port", "choose another with --port")
    return listener
