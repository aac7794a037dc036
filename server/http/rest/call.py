"""One request of the REST API, and the Python client with which its route acts for the caller."""

from collections.abc import Callable
from functools import cache
from typing import Any

import httpx
import orjson
from pydantic_core import PydanticCustomError
from starlette.requests import Request
from starlette.types import ASGIApp, Receive

from memql.client import AsyncDatabase, AsyncUser
from memql.client.connection import AsyncConnection
from memql.client.core.errors import Problem
from memql.client.core.protocol import JSON_TYPES, Document
from memql.client.shared_state import SharedState
from server.auth.end_users import PRINCIPAL_HEADER, check_name, read_principal
from server.auth.identity import Identity, Role
from server.http.inner_requests import send_for_caller
from server.http.rest.errors import RestError, refuse


class _State(SharedState):
    def __init__(self) -> None:
        super().__init__()
        self.notices: dict[str, None] = {}
        self.waits_for_memories = True

    def warn_once(self, message: str) -> None:
        self.notices[message] = None


class _Connection(AsyncConnection):
    """Passes operations to this server's GraphQL endpoint. Nothing is repeated: that is left to the caller."""

    def __init__(self, call: Call, state: _State) -> None:
        super().__init__("http://localhost", http=_get_unused_http())
        self._call, self.state, self._own_state = call, state, state

    async def read(self, document: Document, variables: dict[str, Any]) -> Any:
        if self._own_state.waits_for_memories:
            self.state.note_events(self.principal, self.position)  # An earlier request may have added messages.
        self._own_state.waits_for_memories = False
        return await super().read(document, variables)

    async def _execute[T](self, document: Document, variables: dict[str, Any], parse: Callable[[Any], T]) -> T:
        call, headers = self._call, {"accept": JSON_TYPES, **self._identity_headers}
        content = document.encode(variables, self.position)
        response = await send_for_caller(call.graphql, call.request.scope, content, headers, call.receive)
        call.headers |= {name: value for name, value in response.headers.items() if name.startswith("ratelimit")}
        return parse(self._read_body(orjson.loads(response.body), response.status, response.headers.get("retry-after")))


@cache
def _get_unused_http() -> httpx.AsyncClient:
    """Return a client without a network. One for each request would load certificates each time."""
    return httpx.AsyncClient(transport=httpx.AsyncBaseTransport(), trust_env=False)


class Call:
    """`identity` is the caller's, already reduced to the user in `PRINCIPAL_HEADER` if there is one. `receive` tells
    when the caller disconnects."""

    def __init__(
        self, graphql: ASGIApp, request: Request, receive: Receive, identity: Identity, *, deletes: bool
    ) -> None:
        self.graphql, self.request, self.receive, self.identity = graphql, request, receive, identity
        self.headers: dict[str, str] = {}
        """Those that the response gets."""
        self._deletes = deletes
        self._state = _State()
        self.connection: AsyncConnection = _Connection(self, self._state)
        self.database = AsyncDatabase(self.connection)
        """It has all rights of the credentials."""

    def user(self, user_id: str | None, place: str, name: str | None = None, time_zone: str | None = None) -> AsyncUser:
        """Return the memory of the user whom the request's field `place` names. Without one, it is the user of the
        header, or of a user's own credentials."""
        return self.database.user(self.resolve_user(user_id, place), name, time_zone=time_zone)

    def connect(self, user_id: str | None, place: str, time_zone: str | None = None) -> AsyncConnection:
        """Return the connection of the same user as `user`, for operations that the client has no method for."""
        connection = self.connection.acting_for(self.resolve_user(user_id, place))
        connection.unsent_time_zone = time_zone
        return connection

    def resolve_user(self, user_id: str | None, place: str) -> str:
        named = read_principal(self.request.headers)
        if named is not None:
            try:
                check_name(named)
            except ValueError as error:
                code = error.type if isinstance(error, PydanticCustomError) else "INVALID_VALUE"
                raise refuse(code, PRINCIPAL_HEADER, str(error)) from None
            if user_id not in (None, named):  # The header is the application's, and the field may be a model's.
                raise refuse("WRONG_PRINCIPAL", place, f"this is not the user of {PRINCIPAL_HEADER}", status=403)
        own = self.identity.principal.id if self.identity.role is Role.USER else None
        if user := user_id or named or own:
            return user
        hint = f"pass `{place}` or the header {PRINCIPAL_HEADER}, or use a key of the role `user`"
        raise refuse("USER_REQUIRED", place, "the request names no user", hint)

    def set_waiting(self, waits_for_memories: bool) -> None:
        """Say whether the first read waits until the user's messages are memories, as it does by default."""
        self._state.waits_for_memories = waits_for_memories

    def report(self, problem: Problem) -> None:
        """Give a notice about a part of the request that is ignored or in doubt. Refuse the request if it deletes."""
        if self._deletes:
            raise RestError(400, [problem])
        self._state.warn_once(str(problem))

    def list_notices(self, *others: str) -> list[str]:
        """Return what the client would have logged, and the `others`."""
        return list(dict.fromkeys([*self._state.notices, *others]))
