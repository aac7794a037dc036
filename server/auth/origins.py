"""Check where a request originates: from a web page in a browser, or from a proxy on behalf of someone else.

All entry points use these checks: HTTP requests, including those that browsers send without a CORS preflight, and
WebSocket handshakes, which never have one.
"""

import re
from collections.abc import Collection
from urllib.parse import urlsplit

from starlette.datastructures import Headers

from memql.errors import Problem

_ORIGIN = re.compile(r"https?://(\[[0-9a-f:]+\]|[a-z0-9.-]+)(:[0-9]{1,5})?\Z")
_FORWARDING_HEADERS = ("forwarded", "via", "x-real-ip")
_PORTS = {"http": 80, "https": 443, "ws": 80, "wss": 443}


def invalid_origins(allowed: Collection[str]) -> list[Problem]:
    """Return a problem for each allowed origin that no browser would send."""
    return [
        Problem("SETTING_INVALID", f"`{origin}` is not an origin", "auth.origins", "such as https://console.example")
        for origin in allowed
        if not _ORIGIN.match(origin)
    ]


def is_origin_allowed(headers: Headers, allowed: Collection[str]) -> bool:
    """Return whether the page that a browser sends this request for is of this server or of an allowed origin. Clients
    without an `Origin` header are not browsers."""
    origin = headers.get("origin")
    return origin is None or is_same_origin(origin, headers.get("host", "")) or origin in allowed


def is_same_origin(origin: str, host: str) -> bool:
    """Return whether a page of that origin was served by the host of this request.

    TLS may end at a proxy, so the scheme only determines the default port.
    """
    try:
        page = urlsplit(origin)
        port = page.port or _PORTS.get(page.scheme)
        target = urlsplit(f"//{host}")
        return bool(page.hostname) and page.hostname == target.hostname and port == (target.port or _PORTS[page.scheme])
    except ValueError, KeyError:
        return False


def is_forwarded(headers: Headers) -> bool:
    """Return whether a proxy forwards this request, so that the actual client is unknown."""
    return any(name in _FORWARDING_HEADERS or name.startswith("x-forwarded") for name in headers)


def is_cross_site(headers: Headers) -> bool:
    """Return whether a browser sends this request for a page of another site.

    Some cross-site requests have no `Origin` header, but say so in `Sec-Fetch-Site`.
    """
    origin = headers.get("origin")
    return is_marked_cross_site(headers) or (origin is not None and not is_same_origin(origin, headers.get("host", "")))


def may_be_forged(headers: Headers) -> bool:
    """Return whether a link, an image or a script of any website can have made a browser send this GET request.

    Such a request has no `Origin` header, which `is_origin_allowed` would check. Current browsers say where it comes
    from; for older ones, only credentials prove that it is no such request. Other programs follow no links.
    """
    if "origin" in headers:
        return False
    if "sec-fetch-site" in headers:
        return headers["sec-fetch-site"] != "same-origin"
    return headers.get("user-agent", "").startswith("Mozilla/") and "authorization" not in headers


def is_marked_cross_site(headers: Headers) -> bool:
    """Return whether the browser says that the page is of another origin. This also works behind a proxy that changes
    the `Host` header."""
    return headers.get("sec-fetch-site", "none") not in ("none", "same-origin")
