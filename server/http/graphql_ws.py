"""GraphQL over WebSocket, with the protocol graphql-transport-ws: any number of concurrent operations per connection.

Strawberry's handler implements the protocol. This module adds what a public server needs: authentication and expiry of
credentials, limits, our own error messages, and message texts shared by subscribers with the same result. The older
protocol graphql-ws is not supported.
"""

import asyncio
from collections.abc import AsyncGenerator, Mapping
from contextlib import ExitStack, aclosing, suppress
from datetime import timedelta
from typing import Any, Protocol, cast

import orjson
import structlog
from starlette.websockets import WebSocket, WebSocketDisconnect, WebSocketDisconnected, WebSocketState
from strawberry.asgi import ASGIWebSocketAdapter
from strawberry.http.async_base_view import AsyncBaseHTTPView
from strawberry.http.exceptions import NonJsonMessageReceived, NonTextMessageReceived
from strawberry.subscriptions.protocols.graphql_transport_ws.handlers import BaseGraphQLTransportWSHandler, Operation
from strawberry.subscriptions.protocols.graphql_transport_ws.types import ConnectionInitMessage, Message

from memql.errors import Reason, Refusal
from server.auth.credential_expiry import CredentialMonitor, EndReason
from server.graphql.executable_schema import INTERNAL_ERROR, Schema
from server.graphql.execution.documents import resolve_document_id
from server.graphql.subscriptions.operation_stream import Caller, OperationStreams, OwnerLostError, StreamMessage
from server.graphql.subscriptions.operation_stream import Operation as OperationRequest

AnyView = AsyncBaseHTTPView[Any, Any, Any, Any, Any, None, None]
"""The type that Strawberry's handler expects of an endpoint. Contexts are created per operation instead."""

log = structlog.get_logger(__name__)

DISCONNECTED = (WebSocketDisconnect, WebSocketDisconnected)
"""Exceptions raised when the client has disconnected."""

_DRAIN_SECONDS = 0.5
"""Seconds in which the last messages of a connection must be sent."""
_REASON_BYTES = 123
"""Maximum length of the reason in a close frame."""


class SocketEndpoint(Protocol):
    """The endpoint that accepts connections, as far as they use it."""

    schema: Schema
    credentials: CredentialMonitor

    async def authenticate_socket(
        self, socket: WebSocket, payload: Mapping[str, Any], header_tenant: str | None
    ) -> Caller | Refusal: ...

    def run_operation(self, operation: OperationRequest, caller: Caller) -> AsyncGenerator[StreamMessage]: ...


class Connection(BaseGraphQLTransportWSHandler[None, None]):
    """One WebSocket connection, from acceptance to close. `tenant` is the one named in the HTTP headers."""

    def __init__(
        self, endpoint: SocketEndpoint, socket: WebSocket, streams: OperationStreams, tenant: str | None
    ) -> None:
        limits, view = streams.limits, cast("AnyView", endpoint)
        super().__init__(
            view,
            _Adapter(view, socket, socket),
            None,
            None,
            endpoint.schema,
            timedelta(seconds=limits.connection_init_seconds),
            limits.subscriptions_per_connection,
        )
        self._endpoint = endpoint
        self._socket = socket
        self._streams = streams
        self._header_tenant = tenant
        self._caller: Caller | None = None
        self._credential_watch = ExitStack()
        self._close_tasks: set[asyncio.Task[None]] = set()

    # Life cycle

    async def handle(self) -> None:
        self._streams.connections.add(self)
        try:
            await super().handle()
        finally:
            self._streams.connections.discard(self)
            self._credential_watch.close()

    async def close(self, code: int, reason: str) -> None:
        """Close the connection, unless it is already closed."""
        if self._socket.application_state is WebSocketState.CONNECTED:
            with suppress(*DISCONNECTED):
                await self._socket.close(code, _truncate_reason(reason))

    async def leave(self) -> None:
        if tasks := [operation.task for operation in self.operations.values() if operation.task]:
            await asyncio.wait(tasks, timeout=_DRAIN_SECONDS)
        await self.close(1001, "the server is shutting down: reconnect, and resume from the last cursors")

    async def handle_connection_init(self, message: ConnectionInitMessage) -> None:
        if self.connection_init_received or self.connection_timed_out:
            await self.close(4429, "connection_init was sent twice")
            return
        if self.connection_init_timeout_task:
            self.connection_init_timeout_task.cancel()
        self.connection_init_received = True
        payload: Any = message.get("payload")
        if not isinstance(payload, Mapping | None):
            await self.close(4400, "the payload of connection_init must be a map")
            return
        caller = await self._endpoint.authenticate_socket(self._socket, payload or {}, self._header_tenant)
        if isinstance(caller, Refusal):
            problem = caller.problems[0]
            code = 4403 if caller.reason is Reason.FORBIDDEN or payload else 4401
            await self.close(code, f"{problem.code}: {problem.message}")
            return
        self._caller = caller
        self._credential_watch.enter_context(
            self._endpoint.credentials.watch(caller.identity, self._on_credentials_end)
        )
        await self.send_message({"type": "connection_ack"})
        self.connection_acknowledged = True

    def _on_credentials_end(self, reason: EndReason) -> None:
        """Close the connection because its credentials have become invalid."""
        task = asyncio.get_running_loop().create_task(self.close(4403, f"{reason.code}: {reason.message}"))
        self._close_tasks.add(task)
        task.add_done_callback(self._close_tasks.discard)

    # Messages

    async def handle_message(self, message: Message) -> None:
        data: Any = message
        kind = data.get("type") if isinstance(data, dict) else None
        if not isinstance(kind, str):
            await self.close(4400, 'a message must be a map with a "type"')
        elif kind in ("subscribe", "complete") and not isinstance(data.get("id"), str):
            await self.close(4400, f'a message of type {kind} must have an "id", which is text')
        elif kind == "subscribe" and (problem := _payload_problem(data.get("payload"))):
            await self.close(4400, problem)
        elif kind not in ("connection_init", "ping", "pong", "subscribe", "complete"):
            await self.close(4400, f"unknown message type {kind[:40]}")
        else:
            with suppress(*DISCONNECTED):
                await super().handle_message(message)

    async def handle_invalid_message(self, error_message: str) -> None:
        await self.close(4400, "a message must be JSON, as text")

    async def handle_subscribe(self, message: Any) -> None:
        if self._caller is None:
            await self.close(4401, "authenticate first, with connection_init")
            return
        id_, payload = message["id"], resolve_document_id(message["payload"])
        if isinstance(payload, str):
            await self.close(4400, payload)
            return
        if id_ in self.operations:
            await self.close(4409, "an operation with this id is still running")
            return
        maximum = self._streams.limits.subscriptions_per_connection
        if len(self.operations) >= maximum:
            problem = f"more operations at once than `requests.subscriptions_per_connection` allows ({maximum:,})"
            error = {"message": f"{problem}; open another connection", "extensions": {"code": "LIMIT_EXCEEDED"}}
            await self._send(id_, "error", orjson.dumps([error]).decode())
            return
        request = OperationRequest(
            payload.get("query"), payload.get("variables"), payload.get("operationName"), payload.get("extensions")
        )
        operation: Operation[None, None] = Operation(self, id_, request.document or "", None, request.name)
        operation.task = asyncio.create_task(self._run_operation(operation, request, self._caller))
        operation.task.add_done_callback(self._task_done)
        self.operations[id_] = operation

    async def _run_operation(self, operation: Operation[None, None], request: OperationRequest, caller: Caller) -> None:
        try:
            await self._send_results(operation, request, caller)
        except DISCONNECTED:
            pass  # The client has disconnected.
        except OwnerLostError:
            await self.close(1001, "the tenant is moving to another node: reconnect, and resume from the last cursors")
        except Exception as error:
            log.error("an operation failed", exc_info=error)
            self.operations.pop(operation.id, None)
            error_body = {"message": INTERNAL_ERROR, "extensions": {"code": "INTERNAL", "requestId": caller.request_id}}
            with suppress(*DISCONNECTED):
                await self._send(operation.id, "error", orjson.dumps([error_body]).decode())

    async def _send_results(self, operation: Operation[None, None], request: OperationRequest, caller: Caller) -> None:
        async with aclosing(self._endpoint.run_operation(request, caller)) as messages:
            async for message in messages:
                if message.errors:
                    self.operations.pop(operation.id, None)
                    await self._send(operation.id, "error", message.errors)
                    return
                await self._send(operation.id, "next", message.text)
        # After the last message the id may be used again.
        self.operations.pop(operation.id, None)
        await self.send_message({"type": "complete", "id": operation.id})

    async def send_message(self, message: Message) -> None:
        await self._socket.send_text(orjson.dumps(message).decode())

    async def _send(self, id_: str, kind: str, payload: str) -> None:
        await self._socket.send_text(f'{{"id":{orjson.dumps(id_).decode()},"type":"{kind}","payload":{payload}}}')


class _Adapter(ASGIWebSocketAdapter):
    async def iter_json(self, *, ignore_parsing_errors: bool = False) -> AsyncGenerator[object]:
        """Yield the messages as they arrive, until either side closes the connection."""
        try:
            while self.ws.application_state is WebSocketState.CONNECTED:
                yield orjson.loads(await self.ws.receive_text())
        except DISCONNECTED:
            return
        except orjson.JSONDecodeError:
            raise NonJsonMessageReceived from None
        except KeyError:
            raise NonTextMessageReceived from None


def _payload_problem(payload: Any) -> str | None:
    """Return what is wrong with the payload of a subscribe message, before the document is parsed."""
    if not isinstance(payload, dict):
        return 'a message of type subscribe must have a "payload", which is a map'
    for name, kind, type_text in (
        ("query", str, "text"), ("operationName", str, "text"), ("variables", dict, "a map"),
        ("extensions", dict, "a map"),
    ):  # fmt: skip
        if not isinstance(payload.get(name), kind | None):
            return f'"{name}" must be {type_text}'
    return None


def _truncate_reason(reason: str) -> str:
    return reason.encode()[:_REASON_BYTES].decode(errors="ignore")
