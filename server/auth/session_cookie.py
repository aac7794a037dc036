"""The cookies of a session and of a single sign-on that has begun: their names and attributes.

Browsers send the cookies of a host to all of its ports, so the name contains the port. Where the connection is
encrypted, a prefix of the name makes browsers refuse a cookie that another host, or a page without TLS, tries to set.
"""

from starlette.requests import HTTPConnection


def read_session_token(connection: HTTPConnection) -> str | None:
    """Return the token of the session that the browser sends; None if there is none."""
    names = [_cookie_name(connection, is_encrypted=True)]
    if not _is_encrypted(connection):
        names.append(_cookie_name(connection, is_encrypted=False))
    return next(filter(None, map(connection.cookies.get, names)), None)


def format_session_cookie(connection: HTTPConnection, token: str, seconds: int, *, uses_tls: bool = False) -> str:
    """Return the value of the header Set-Cookie that stores this token for so many seconds, or deletes it with 0.
    `uses_tls` is True if the browser is known to, even if its request doesn't show that."""
    is_encrypted = uses_tls or _is_encrypted(connection)
    name = _cookie_name(connection, is_encrypted=is_encrypted)
    return _format_cookie(connection, f"{name}={token}", seconds, "Strict", is_encrypted=is_encrypted)


def read_flow_cookie(connection: HTTPConnection, *, uses_tls: bool) -> str:
    """Return the value that `format_flow_cookie` has stored; empty if there is none."""
    return connection.cookies.get(f"{_cookie_name(connection, is_encrypted=uses_tls)}-oidc", "")


def format_flow_cookie(connection: HTTPConnection, value: str, seconds: int, *, uses_tls: bool) -> str:
    """Return the header Set-Cookie of a single sign-on. It is `Lax`, since the browser returns from another site."""
    name = f"{_cookie_name(connection, is_encrypted=uses_tls)}-oidc"
    return _format_cookie(connection, f"{name}={value}", seconds, "Lax", is_encrypted=uses_tls)


def _format_cookie(connection: HTTPConnection, pair: str, seconds: int, same_site: str, *, is_encrypted: bool) -> str:
    path = f"{connection.scope.get('root_path', '')}/"
    attributes = [pair, f"Max-Age={seconds}", f"Path={path}", "HttpOnly", f"SameSite={same_site}"]
    return "; ".join([*attributes, "Secure"] if is_encrypted else attributes)


def _cookie_name(connection: HTTPConnection, *, is_encrypted: bool) -> str:
    prefix = ""
    if is_encrypted:
        prefix = "__Secure-" if connection.scope.get("root_path") else "__Host-"  # the latter requires the path /
    port = connection.url.port
    return f"{prefix}memql-{port}" if port else f"{prefix}memql"


def _is_encrypted(connection: HTTPConnection) -> bool:
    """Return whether the browser uses TLS, which may end at a proxy. A wrong header only affects its sender."""
    headers = connection.headers
    return (
        connection.url.scheme in ("https", "wss")
        or headers.get("x-forwarded-proto", "").startswith("https")
        or headers.get("origin", "").startswith("https:")
    )
