"""Middleware that gives a LangChain agent a memory across threads. `memql.adapters.langgraph` has the store.

>>> memory = MemQLMiddleware(lambda runtime: db.user(runtime.context["user_id"]))
>>> agent = create_agent(model, middleware=[memory])
>>> agent.invoke({"messages": "I live in Porto."}, {"configurable": {"thread_id": "c1"}}, context={"user_id": "ann"})
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import Any, Unpack

from langchain.agents.middleware import AgentMiddleware, AgentState, ModelRequest, ModelResponse
from langchain_core.messages import AIMessage, AnyMessage, HumanMessage, SystemMessage
from langchain_core.tools import BaseTool
from langgraph.config import get_config
from langgraph.runtime import Runtime, get_runtime

from memql.client.tool_definitions import ToolOptions, select_tools
from memql.client.user_sync import DEFAULT_CONVERSATION
from memql.client.variables import without_none

from .prompts import (
    ContextOptions,
    Placement,
    Recall,
    TurnRecalls,
    UserSelector,
    check_placement,
    insert_part,
    select_user,
)


class MemQLMiddleware(AgentMiddleware[AgentState[Any], Any]):
    """Adds the context for the user's last message to each call of the model, and records the turn after the run.

    `user` may be a function of the `Runtime`. The conversation is the `thread_id`. Messages are recorded with
    `metadata`. The `placement` of the context is the "user"'s last message or the "system"'s; `options` are those of
    `User.context`.
    """

    def __init__(
        self,
        user: UserSelector[Runtime[Any]],
        *,
        metadata: Mapping[str, Any] | None = None,
        placement: Placement = "user",
        **options: Unpack[ContextOptions],
    ) -> None:
        self._user, self._metadata, self._placement = user, metadata, check_placement(placement)
        self._recalls = TurnRecalls(options)

    def wrap_model_call(
        self, request: ModelRequest[Any], handler: Callable[[ModelRequest[Any]], ModelResponse]
    ) -> ModelResponse:
        recall = self._recall(request)
        response = handler(_add_context(request, recall.text, self._placement))
        self._record_answer(recall, response)
        return response

    async def awrap_model_call(
        self, request: ModelRequest[Any], handler: Callable[[ModelRequest[Any]], Awaitable[ModelResponse]]
    ) -> ModelResponse:
        recall = await asyncio.to_thread(self._recall, request)
        response = await handler(_add_context(request, recall.text, self._placement))
        await asyncio.to_thread(self._record_answer, recall, response)
        return response

    def after_agent(self, state: AgentState[Any], runtime: Runtime[Any]) -> None:
        messages = [
            {"role": message.type, "content": str(message.text), "id": message.id, "name": message.name}
            | without_none(consolidate=message.additional_kwargs.get("consolidate"))
            for message in _find_last_turn(state["messages"])
            if message.text and (_is_from_user(message) or isinstance(message, AIMessage))
        ]
        select_user(self._user, runtime).add(messages, conversation=_read_thread(), metadata=self._metadata)

    async def aafter_agent(self, state: AgentState[Any], runtime: Runtime[Any]) -> None:
        await asyncio.to_thread(self.after_agent, state, runtime)

    def _recall(self, request: ModelRequest[Any]) -> Recall:
        last_turn = _find_last_turn(request.messages)
        question = "\n".join(message.text for message in last_turn if _is_from_user(message))
        earlier = request.messages[: -len(last_turn)]
        turns = [str(each.text) for each in earlier if _is_from_user(each) or isinstance(each, AIMessage)]
        user, is_later_step = select_user(self._user, request.runtime), not all(map(_is_from_user, last_turn))
        return self._recalls.read(user, question, turns, is_later_step=is_later_step, conversation=_read_thread())

    def _record_answer(self, recall: Recall, response: ModelResponse) -> None:
        for message in response.result:
            if isinstance(message, AIMessage) and not message.tool_calls:
                recall.record_answer(str(message.text), _read_thread(), self._metadata)


def create_tools(user: UserSelector[Runtime[Any]], **options: Unpack[ToolOptions]) -> list[BaseTool]:
    """Return the tools of `User.tools`, with its `options`. `user` may be a function of the `Runtime`."""

    def call(name: str, arguments: Mapping[str, Any]) -> str:
        owner = select_user(user, get_runtime()) if callable(user) else user  # Outside a graph there is no runtime.
        return owner.tools(**options).call(name, arguments)

    return [
        _MemoryTool(name=tool.name, description=tool.description, args_schema=tool.parameters, call=call)
        for tool in select_tools(options)
    ]


class _MemoryTool(BaseTool):
    call: Callable[[str, Mapping[str, Any]], str]

    def _run(self, /, **arguments: Any) -> str:
        return self.call(self.name, arguments)


def _read_thread() -> str:
    return str(get_config().get("configurable", {}).get("thread_id", DEFAULT_CONVERSATION))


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
