"""The route by which the processes of a server, or the nodes of a cluster, call each other for partitioned tenants.

A call has no user behind it. It is authenticated by a key that is derived from the secret which all of them share.
"""

import asyncio
import hmac

from starlette.requests import ClientDisconnect, Request
from starlette.responses import Response

from engine.runtime.refusals import RefusedError, unwrap
from memql.errors import unavailable
from server.auth.credential_database import CredentialDatabase
from server.graphql.subscriptions.operation_stream import OwnerLostError
from server.http.forwarding import RequestForwarder
from server.http.responses import error_response
from server.routing.peers import Peers

PEERS_PATH = "/partitions/calls"
_KEY_HEADER = "X-MemQL-Peer"


class PeerCalls:
    """Sends the calls of `peers`, and receives those of others."""

    def __init__(self, peers: Peers, forwarder: RequestForwarder, credentials: CredentialDatabase) -> None:
        self._peers, self._forwarder, self._credentials = peers, forwarder, credentials
        self._key = ""
        peers.send, forwarder.peer_key = self._send, self

    async def _load_key(self) -> str:
        self._key = self._key or unwrap(await asyncio.to_thread(self._credentials.derive_key, "partitions")).hex()
        return self._key

    async def create_headers(self) -> dict[str, str]:
        return {_KEY_HEADER: await self._load_key(), "content-type": "application/json"}

    async def _send(self, journal: str, body: bytes, is_repeatable: bool) -> bytes | None:
        try:
            response = await self._forwarder.call_owner(journal, PEERS_PATH, self.create_headers, body, is_repeatable)
        except OwnerLostError:
            message, hint = "the connection to a partition ended", "retry with the same idempotency key"
            raise RefusedError(unavailable("OUTCOME_UNKNOWN", message, hint, is_temporary=True)) from None
        if response and response.status != 200:
            raise TimeoutError  # It has failed.
        return response and response.content

    async def is_peer(self, request: Request) -> bool:
        key = request.headers.get(_KEY_HEADER, "")
        try:
            return bool(key) and hmac.compare_digest(key.encode(), (await self._load_key()).encode())
        except RefusedError:
            return False

    async def respond(self, request: Request) -> Response:
        if not await self.is_peer(request):
            message = "only the processes and nodes of this server use this route"
            return error_response(403, "FORBIDDEN", message, request.state.request_id)

        try:
            body = await request.body()
        except ClientDisconnect:  # The peer has stopped or given up. Nothing was done, and nobody reads the response.
            return Response(status_code=400)
        return Response(await self._peers.respond(body), media_type="application/json")
