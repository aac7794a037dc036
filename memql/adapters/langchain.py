"""Middleware that gives a LangChain agent a memory across threads. `memql.adapters.langgraph` has the store.

>>> memory = MemQLMiddleware(lambda runtime: db.user(runtime.context["user_id"]))
>>> agent = create_agent(model, middleware=[memory])
>>> agent.invoke({"messages": "I live in Porto."}, {"configurable": {"thread_id": "c1"}}, context={"user_id": "ann"})
"""

import asyncio
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import replace
from datetime import UTC, datetime
from typing import Annotated, Any, NotRequired, TypedDict, Unpack

from langchain.agents.middleware import AgentMiddleware, AgentState, ModelRequest, ModelResponse
from langchain.agents.middleware.types import ExtendedModelResponse, PrivateStateAttr
from langchain_core.callbacks import BaseCallbackHandler
from langchain_core.messages import AIMessage, AnyMessage, HumanMessage, SystemMessage, ToolMessage
from langchain_core.tools import BaseTool, InjectedToolArg
from langchain_core.tracers.context import register_configure_hook
from langgraph.config import get_config
from langgraph.prebuilt import ToolRuntime
from langgraph.runtime import Runtime, get_runtime
from langgraph.types import Command

from memql.client import Database, User
from memql.client.messages import hash_values, read_messages
from memql.client.tool_calls import create_call_key
from memql.client.tool_definitions import ToolOptions
from memql.client.user_sync import DEFAULT_CONVERSATION
from memql.client.variables import without_none

from .calls import check_calls, describe_call, describe_result, records_calls
from .prompts import (
    ContextOptions,
    PendingValues,
    Placement,
    Recall,
    TurnRecalls,
    UserSelector,
    check_placement,
    insert_part,
    limit_to_listed,
    list_tools,
    select_user,
)
from .turns import record_turn


class _Turn(TypedDict):
    """What has reached the model in a run. A summary may replace these messages before the run ends."""

    messages: dict[str, dict[str, Any]]
    times: dict[str, str]
    last_id: str | None
    previous_question: str | None


class _State(AgentState[Any]):
    memql_turn: NotRequired[Annotated[_Turn | None, PrivateStateAttr]]


class _ModelCall(BaseCallbackHandler):
    """Tells a model's reply from one of inner middleware, such as a refusal or the text of an error."""

    run_inline = True
    has_started = has_failed = False

    def on_chat_model_start(self, *_: Any, **__: Any) -> None:
        self.has_started, self.has_failed = True, False

    def on_llm_error(self, *_: Any, **__: Any) -> None:
        self.has_failed = True


_MODEL_CALL: ContextVar[_ModelCall | None] = ContextVar("memql_model_call", default=None)
register_configure_hook(_MODEL_CALL, inheritable=True)


class MemQLMiddleware(AgentMiddleware[AgentState[Any], Any]):
    """Adds the context for the user's last message to each call of the model, and records the turn after the run.

    `user` may be a function of the `Runtime`. The conversation is the `thread_id`. Messages are recorded with
    `metadata`. The `placement` of the context is the "user"'s last message or the "system"'s; `options` are those of
    `User.context`. The `calls` of tools are recorded too; by default, only if the tenant reads them.
    """

    state_schema = _State

    def __init__(
        self,
        user: UserSelector[Runtime[Any]],
        *,
        metadata: Mapping[str, Any] | None = None,
        placement: Placement = "user",
        calls: bool | None = None,
        **options: Unpack[ContextOptions],
    ) -> None:
        self._calls = check_calls(calls)
        self._user, self._metadata, self._placement = user, metadata, check_placement(placement)
        self._recalls = TurnRecalls(options)
        self._failed_turns = PendingValues[_Turn]()

    def wrap_model_call(
        self, request: ModelRequest[Any], handler: Callable[[ModelRequest[Any]], ModelResponse]
    ) -> ModelResponse | ExtendedModelResponse:
        recall, turn = self._begin_call(request)
        with self._watch_call(request, turn) as call:
            response = handler(_add_context(request, recall.text, self._placement))
        return self._finish_call(call, recall, turn, response)

    async def awrap_model_call(
        self, request: ModelRequest[Any], handler: Callable[[ModelRequest[Any]], Awaitable[ModelResponse]]
    ) -> ModelResponse | ExtendedModelResponse:
        recall, turn = await asyncio.to_thread(self._begin_call, request)
        with self._watch_call(request, turn) as call:
            response = await handler(_add_context(request, recall.text, self._placement))
        return await asyncio.to_thread(self._finish_call, call, recall, turn, response)

    def after_agent(self, state: AgentState[Any], runtime: Runtime[Any]) -> dict[str, Any]:
        user = select_user(self._user, runtime)
        # After a call that has failed, the last message is the text of its error.
        failed = self._failed_turns.take(user, _identify_call(state["messages"][:-1]))
        turn = failed or _extend_turn(state, has_calls=self._records_calls(user, state))
        accepted = failed or _read_turn(state)
        messages = []
        for message in read_messages(list(turn["messages"].values())):
            is_blocked = not accepted or (message.role == "user" and message.id not in accepted["messages"])
            consolidate = False if is_blocked else message.consolidate
            messages.append(replace(message, other_time=turn["times"][str(message.id)], consolidate=consolidate))
        record_turn(user, _read_thread(), messages, self._metadata, previous_question=turn["previous_question"])
        return {"memql_turn": None}

    async def aafter_agent(self, state: AgentState[Any], runtime: Runtime[Any]) -> dict[str, Any]:
        return await asyncio.to_thread(self.after_agent, state, runtime)

    def _begin_call(self, request: ModelRequest[Any]) -> tuple[Recall, _Turn]:
        has_calls = self._records_calls(select_user(self._user, request.runtime), request.state)
        return self._recall(request), _extend_turn(request.state, has_calls=has_calls)

    def _records_calls(self, user: User, state: AgentState[Any]) -> bool:
        has_calls = any(isinstance(each, AIMessage) and each.tool_calls for each in state["messages"])
        return has_calls and records_calls(user, self._calls)

    def _recall(self, request: ModelRequest[Any]) -> Recall:
        last_turn = _find_last_turn(request.messages)
        question = "\n".join(message.text for message in last_turn if _is_from_user(message))
        if not question and (turn := _read_turn(request.state)):
            question = "\n".join(each["content"] for each in turn["messages"].values() if each["role"] == "human")
        earlier = request.messages[: -len(last_turn)]
        turns = [str(each.text) for each in earlier if _is_from_user(each) or isinstance(each, AIMessage)]
        user, is_later_step = select_user(self._user, request.runtime), not all(map(_is_from_user, last_turn))
        return self._recalls.read(user, question, turns, is_later_step=is_later_step, conversation=_read_thread())

    @contextmanager
    def _watch_call(self, request: ModelRequest[Any], turn: _Turn) -> Iterator[_ModelCall]:
        """Keep the turn of a call that fails: an exception can't change the state, but may become a reply."""
        user, key = select_user(self._user, request.runtime), _identify_call(request.state["messages"])
        self._failed_turns.take(user, key)
        token = _MODEL_CALL.set(call := _ModelCall())
        try:
            yield call
        finally:
            _MODEL_CALL.reset(token)
            if call.has_failed:
                self._failed_turns.put(user, key, turn)

    def _finish_call(
        self, call: _ModelCall, recall: Recall, turn: _Turn, response: ModelResponse
    ) -> ModelResponse | ExtendedModelResponse:
        # A provider's reply has metadata, also if it comes from a cache, or a thread that the callback doesn't reach.
        if call.has_failed or not (call.has_started or any(message.response_metadata for message in response.result)):
            return response
        for message in response.result:
            if isinstance(message, AIMessage) and not message.tool_calls:
                recall.record_answer(str(message.text), _read_thread(), self._metadata)
        return ExtendedModelResponse(response, Command(update={"memql_turn": turn}))


def create_tools(user: UserSelector[Runtime[Any]] | Database, **options: Unpack[ToolOptions]) -> list[BaseTool]:
    """Return the `tools` of a user or a database, with their `options`. `user` may be a function of the `Runtime`."""

    def call(name: str, arguments: Mapping[str, Any], memql_runtime: ToolRuntime[Any, Any] | None) -> str:
        owner = select_user(user, get_runtime()) if callable(user) else user  # Outside a graph there is no runtime.
        key = _create_key(memql_runtime, name, arguments) if memql_runtime else None
        return owner.tools(**limit_to_listed(user, options)).call(name, arguments, idempotency_key=key)

    return [
        _MemoryTool(name=tool.name, description=tool.description, args_schema=tool.parameters, func=call)
        for tool in list_tools(user, options)
    ]


class _MemoryTool(BaseTool):
    func: Callable[..., str]
    """A `ToolNode` passes the runtime to a tool if the attribute of this name has a parameter for it."""

    def _run(self, /, memql_runtime: Annotated[Any, InjectedToolArg] = None, **arguments: Any) -> str:
        return self.func(self.name, arguments, memql_runtime)


def _create_key(runtime: ToolRuntime[Any, Any], name: str, arguments: Mapping[str, Any]) -> str | None:
    """Return the idempotency key of a call. The IDs of the messages that the model has answered tell turn and step."""
    messages = runtime.state.get("messages", ()) if isinstance(runtime.state, Mapping) else ()
    replies = [index for index, message in enumerate(messages) if isinstance(message, AIMessage)]
    ids = [getattr(message, "id", None) for message in messages[: max(replies, default=0)]]
    if not ids or None in ids:
        return None
    thread = runtime.config.get("configurable", {}).get("thread_id")
    return create_call_key((thread, ids), runtime.tool_call_id, name, arguments)


def _read_thread() -> str:
    return str(get_config().get("configurable", {}).get("thread_id", DEFAULT_CONVERSATION))


def _identify_call(messages: Sequence[AnyMessage]) -> str:
    return hash_values(_read_thread(), [message.id for message in messages[-1:]])


def _read_turn(state: Mapping[str, Any]) -> _Turn | None:
    return state.get("memql_turn")


def _extend_turn(state: AgentState[Any], *, has_calls: bool) -> _Turn:
    """Return the turn of a state, with the present version of each of its messages: middleware may redact them."""
    history = state["messages"]
    ids = [message.id for message in history]
    if (turn := _read_turn(state)) is None:
        start = len(history) - len(_find_last_turn(history))
        question = next((str(each.text) for each in reversed(history[:start]) if _is_from_user(each)), None)
        turn = _Turn(messages={}, times={}, last_id=None, previous_question=question)
    elif turn["last_id"] in ids:  # What is unknown before that one is a summary, or belongs to earlier turns.
        start = ids.index(turn["last_id"])
    else:
        start = max((index for index, each in enumerate(history) if isinstance(each, AIMessage)), default=0)

    messages: dict[str, dict[str, Any]] = {}
    for index, message in enumerate(history):
        # To save tokens, middleware may put a placeholder in place of a result that the model has read.
        is_new = index >= start and not (isinstance(message, ToolMessage) and message.id in turn["messages"])
        if is_new or (message.id in turn["messages"] and not isinstance(message, ToolMessage)):
            consolidate = without_none(consolidate=message.additional_kwargs.get("consolidate"))
            messages |= {str(each["id"]): each | consolidate for each in _describe(message, has_calls=has_calls)}

    times = dict.fromkeys(messages, datetime.now(UTC).isoformat()) | turn["times"]
    return {**turn, "messages": turn["messages"] | messages, "times": times, "last_id": ids[-1] if ids else None}


def _describe(message: AnyMessage, *, has_calls: bool) -> Iterator[dict[str, Any]]:
    """Yield the words of a message, each of its calls, or its result."""
    if message.text and (_is_from_user(message) or isinstance(message, AIMessage)):
        yield {"role": message.type, "content": str(message.text), "id": message.id, "name": message.name}

    if has_calls and isinstance(message, AIMessage):
        for number, call in enumerate(message.tool_calls):
            yield describe_call(call["id"], call["name"], call["args"]) | {"id": f"{message.id}/{number}"}
    elif has_calls and isinstance(message, ToolMessage):
        is_error = message.status == "error"
        result = describe_result(message.tool_call_id, message.name or "", message.content, is_error=is_error)
        yield result | {"id": message.id}


def _add_context(request: ModelRequest[Any], context: str, placement: Placement) -> ModelRequest[Any]:
    """Change only the request, so that the context is in no state and no checkpoint."""
    if not context:
        return request
    messages = list(request.messages)
    indexes = [index for index, message in enumerate(messages) if isinstance(message, HumanMessage)]
    if placement == "user" and indexes:
        messages[indexes[-1]] = _prepend_context(messages[indexes[-1]], context)
        return request.override(messages=messages)
    system = request.system_message or SystemMessage("")
    if isinstance(system.content, str):
        content: object = f"{system.content}\n\n{context}".lstrip()
    else:  # Blocks may have marks for a provider's cache.
        content = [*system.content, {"type": "text", "text": context}]
    return request.override(system_message=system.model_copy(update={"content": content}))


def _prepend_context(message: AnyMessage, context: str) -> AnyMessage:
    if isinstance(message.content, str):
        return message.model_copy(update={"content": f"{context}\n\n{message.content}"})
    is_cached = any(
        isinstance(each, dict) and each.keys() & {"cache_control", "cachePoint"} for each in message.content
    )
    block: str | dict[Any, Any] = {"type": "text", "text": f"{context}\n\n"}
    return message.model_copy(update={"content": insert_part(message.content, block, is_cached=is_cached)})


def _find_last_turn(messages: Sequence[AnyMessage]) -> Sequence[AnyMessage]:
    """Return the user's last messages and what follows them. Earlier ones can't be recognized as recorded: if an
    application passes the history itself, they get new IDs in each run."""
    start = max((index for index, message in enumerate(messages) if _is_from_user(message)), default=0)
    while start and _is_from_user(messages[start - 1]):
        start -= 1
    return messages[start:]


def _is_from_user(message: AnyMessage) -> bool:
    # `SummarizationMiddleware` writes its summaries in the name of the user.
    return isinstance(message, HumanMessage) and message.additional_kwargs.get("lc_source") != "summarization"
