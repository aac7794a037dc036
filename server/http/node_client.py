"""HTTP requests to the other nodes of a cluster, and to the other processes of a server.

They use aiohttp: a request costs httpx three times as much, and ten times as much while many are on their way.
"""

import ssl
from collections.abc import AsyncGenerator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

import aiohttp
from yarl import URL

from server.http.graphql_sse import EVENT_STREAM

_CONNECT_SECONDS = 1
_IDLE_SECONDS = 3
"""Time for which a connection is kept. A request could meet its end at the server, after `requests.idle_seconds`: 5 or
more."""


class NodeResponse(NamedTuple):
    """A response with its content or, if it is an event stream, with `chunks`. These end when the connection does,
    for whatever reason; closing them ends it."""

    status: int
    headers: Mapping[str, str]
    content: bytes = b""
    chunks: AsyncGenerator[bytes] | None = None


class NodeClient:
    """Connections that are kept for further requests, until `close` is called. Certificates are verified by the
    authority in this file, or by those of the system."""

    def __init__(self, certificate_authority: Path | None) -> None:
        self._context = ssl.create_default_context(cafile=certificate_authority)
        self._session: aiohttp.ClientSession | None = None

    async def send(
        self, url: str, method: str, headers: Mapping[str, str], query: bytes, content: bytes
    ) -> NodeResponse:
        """Send a request with these headers only, as UTF-8, and wait for the response without a limit. Raises
        `ConnectionRefusedError` if it was not sent, and `ConnectionResetError` if it may have been."""
        self._session = self._session or self._create_session()
        address = URL(f"{url}?{query.decode('latin-1')}" if query else url, encoded=True)
        try:
            response = await self._session.request(
                method, address, headers=headers, data=content or None, allow_redirects=False
            )
            if response.headers.get("content-type", "").startswith(EVENT_STREAM):
                return NodeResponse(response.status, response.headers, chunks=_read_chunks(response))
            return NodeResponse(response.status, response.headers, await response.read())
        except (aiohttp.ClientConnectorError, aiohttp.ConnectionTimeoutError) as error:
            raise ConnectionRefusedError(str(error)) from None
        except (aiohttp.ClientError, OSError) as error:
            raise ConnectionResetError(str(error)) from None

    def _create_session(self) -> aiohttp.ClientSession:
        """Return a session, which needs a running event loop. It keeps no cookies, which would be sent for other
        callers, and no addresses, since a node may have another one after a restart."""
        connector = aiohttp.TCPConnector(
            ssl=self._context, limit=0, keepalive_timeout=_IDLE_SECONDS, use_dns_cache=False
        )
        return aiohttp.ClientSession(
            connector=connector,
            timeout=aiohttp.ClientTimeout(connect=_CONNECT_SECONDS),
            cookie_jar=aiohttp.DummyCookieJar(),
            skip_auto_headers=("accept", "accept-encoding", "content-type", "user-agent"),
        )

    async def close(self) -> None:
        if self._session:
            await self._session.close()


async def _read_chunks(response: aiohttp.ClientResponse) -> AsyncGenerator[bytes]:
    async with response:
        with suppress(aiohttp.ClientError, OSError):
            async for chunk in response.content.iter_any():
                yield chunk
