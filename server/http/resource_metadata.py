"""OAuth's metadata of a protected resource (RFC 9728), by which a client of MCP learns where to get a token."""

from functools import partial
from urllib.parse import urlsplit

from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import Route

from server.config.auth_settings import split_list
from server.config.listener import normalize_base_path
from server.config.settings import Settings
from server.http.responses import json_response

_PATH = "/.well-known/oauth-protected-resource"


def create_metadata_routes(settings: Settings) -> list[Route]:
    """Return the routes that describe the server and its `/mcp`; none if it accepts no tokens."""
    if not settings.auth.jwt.keys:
        return []
    # A client that doesn't follow the challenge puts the well-known path between the host and the whole path.
    resources = {_PATH: "", f"{_PATH}/mcp": "/mcp", f"{_PATH}{normalize_base_path(settings.base_path)}/mcp": "/mcp"}
    return [Route(path, partial(_describe_resource, settings, resource)) for path, resource in resources.items()]


def create_challenge(settings: Settings, request: Request) -> str:
    """Return the header WWW-Authenticate for a request to `/mcp` without valid credentials."""
    if not settings.auth.jwt.keys:
        return "Bearer"
    return f'Bearer resource_metadata="{_find_base_url(settings, request)}{_PATH}/mcp"'


async def _describe_resource(settings: Settings, path: str, request: Request) -> Response:
    metadata = {
        "resource": _find_base_url(settings, request) + path,
        "resource_name": "MemQL",
        "authorization_servers": [settings.auth.jwt.issuer],
        "bearer_methods_supported": ["header"],
    }
    scopes = split_list(settings.auth.jwt.scopes.replace(" ", ","))
    return json_response({**metadata, "scopes_supported": scopes} if scopes else metadata)


def _find_base_url(settings: Settings, request: Request) -> str:
    """Return the address that the client has used: it refuses the metadata of any other."""
    if urlsplit(settings.auth.public_url).hostname == request.url.hostname:
        return settings.auth.public_url.rstrip("/")  # Behind a proxy, only this tells the scheme and the port.
    return f"{request.url.scheme}://{request.url.netloc}{normalize_base_path(settings.base_path)}"
