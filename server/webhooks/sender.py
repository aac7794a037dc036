"""Send the requests of webhooks, signed as the specification Standard Webhooks says."""

import base64
import hmac
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from engine.runtime.clock import Clock
from engine.runtime.retry_after import parse_retry_after
from server import __version__

if TYPE_CHECKING:
    from aiohttp import ClientSession

RESPONSE_SECONDS = 15
"""Time for a request, from the connection to the headers of the response."""
MAX_RETRY_AFTER_SECONDS = 3_600
"""Longest pause that a receiver can ask for."""


@dataclass(frozen=True, slots=True)
class WebhookRequest:
    id: str
    url: str = field(repr=False)
    body: bytes = field(repr=False)
    key: bytes = field(repr=False)


class DeliveryError(Exception):
    """The receiver has not accepted a request. The message has neither the URL nor anything from the response but its
    status: it is logged, and shown to the tenant. `retry_after` has the seconds that the receiver asks to wait."""

    def __init__(self, message: str, retry_after: float = 0.0) -> None:
        super().__init__(message)
        self.retry_after = retry_after


def format_secret(key: bytes) -> str:
    """Return a key in the form that the libraries of receivers take."""
    return f"whsec_{base64.b64encode(key).decode()}"


class WebhookSender:
    """The connections to the receivers."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._session: ClientSession | None = None

    async def send(self, request: WebhookRequest) -> None:
        """Make one attempt. Raises `DeliveryError`."""
        import aiohttp

        from server.config.trusted_certificates import create_system_tls_context

        # Cookies would pass from one tenant to another. Each webhook has one request at a time, which limits the
        # connections; with a common limit, slow receivers would hold up the others.
        self._session = self._session or aiohttp.ClientSession(
            connector=aiohttp.TCPConnector(limit=0, ssl=create_system_tls_context()),
            cookie_jar=aiohttp.DummyCookieJar(),
            timeout=aiohttp.ClientTimeout(RESPONSE_SECONDS),
            auto_decompress=False,
        )
        try:
            async with self._session.post(
                request.url, data=request.body, headers=self._create_headers(request), allow_redirects=False
            ) as response:
                status, retry_after = response.status, response.headers.get("retry-after", "")
        except TimeoutError:
            raise DeliveryError(f"the receiver did not respond within {RESPONSE_SECONDS} seconds") from None
        except aiohttp.ClientSSLError:
            raise DeliveryError("TLS failed: check the receiver's certificate, or set SSL_CERT_FILE") from None
        except aiohttp.ClientError, OSError:
            raise DeliveryError("the connection to the receiver failed") from None
        if not 200 <= status < 300:
            note = "; redirects are not followed" if 300 <= status < 400 else ""
            seconds = parse_retry_after(retry_after, self._clock, MAX_RETRY_AFTER_SECONDS)
            raise DeliveryError(f"the receiver responded with status {status}{note}", seconds)

    def _create_headers(self, request: WebhookRequest) -> dict[str, str]:
        timestamp = str(self._clock.now() // 1_000_000)
        signature = hmac.digest(request.key, f"{request.id}.{timestamp}.".encode() + request.body, "sha256")
        return {
            "content-type": "application/json",
            "user-agent": f"MemQL/{__version__}",
            "webhook-id": request.id,
            "webhook-timestamp": timestamp,
            "webhook-signature": f"v1,{base64.b64encode(signature).decode()}",
        }

    async def close(self) -> None:
        if self._session:
            await self._session.close()
