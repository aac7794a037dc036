"""A capability that gives a Pydantic AI agent a memory across conversations.

>>> agent = Agent(model, deps_type=str, capabilities=[MemQLCapability(lambda ctx: db.user(ctx.deps))])
>>> agent.run_sync("I live in Porto.", deps="ann")
"""

from __future__ import annotations

import asyncio
import copy
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import takewhile
from typing import Any, Self, Unpack

from pydantic_ai import AgentRunResult, RunContext, Tool
from pydantic_ai.capabilities import AbstractCapability
from pydantic_ai.messages import (
    CachePoint,
    ModelMessage,
    ModelRequest,
    ModelResponse,
    SystemPromptPart,
    TextContent,
    UserContent,
    UserPromptPart,
)
from pydantic_ai.models import ModelRequestContext

from memql.client import tool_definitions
from memql.client.tool_definitions import ToolOptions, select_tools
from memql.client.user_sync import DEFAULT_CONVERSATION

from .prompts import (
    ContextOptions,
    Placement,
    Recall,
    UserSelector,
    check_placement,
    insert_part,
    recall_context,
    select_user,
    split_at_question,
)


class MemQLCapability(AbstractCapability[Any]):
    """Adds the context for the prompt to each request of a run, and records its prompt and its answers.

    `user` may be a function of the `RunContext`. The conversation is the run's `conversation_id`. Messages are recorded
    with `metadata`. The `placement` of the context is the "user"'s last message or the "system"'s instructions;
    `options` are those of `User.context`.
    """

    def __init__(
        self,
        user: UserSelector[RunContext[Any]],
        *,
        metadata: Mapping[str, Any] | None = None,
        placement: Placement = "user",
        **options: Unpack[ContextOptions],
    ) -> None:
        self._user, self._metadata, self._options = user, metadata, options
        self._placement = check_placement(placement)
        self._recall: Recall | None = None

    @classmethod
    def get_serialization_name(cls) -> None:
        """Keep it out of agent specifications, which can't hold a connection."""

    async def for_run(self, ctx: RunContext[Any]) -> Self:
        """Return a copy, so that concurrent runs of one agent don't share a context."""
        return copy.copy(self)

    def get_instructions(self) -> Callable[[RunContext[Any]], Any] | None:
        return self._load_context if self._placement == "system" else None

    async def before_model_request(
        self, ctx: RunContext[Any], request_context: ModelRequestContext
    ) -> ModelRequestContext:
        if self._placement == "user":  # A change of the request is not written to the history of the run.
            context = await self._load_context(ctx)
            return _prepend_context(request_context, context) if context else request_context
        settings = request_context.model_settings or {}
        # Instructions with a changing context in them would always miss the provider's prompt cache.
        is_cached = any(value and name.endswith(("cache", "cache_instructions")) for name, value in settings.items())
        if is_cached or not self._recall or not self._recall.text:
            return request_context
        return _merge_context(request_context, self._recall.text)

    async def after_run(self, ctx: RunContext[Any], *, result: AgentRunResult[Any]) -> AgentRunResult[Any]:
        user, messages = select_user(self._user, ctx), list(_read_spoken(result.new_messages()))
        conversation = ctx.conversation_id or DEFAULT_CONVERSATION
        await asyncio.to_thread(user.add, messages, conversation=conversation, metadata=self._metadata)
        if self._recall and messages and messages[-1]["role"] == "assistant":
            await asyncio.to_thread(self._recall.record_answer, messages[-1]["content"], conversation, self._metadata)
        return result

    async def _load_context(self, ctx: RunContext[Any]) -> str:
        if self._recall is None:  # This is called for each request to the model.
            spoken = [(each["role"], each["content"]) for each in _read_spoken(ctx.messages)]
            # Without a prompt, the run continues a history. Instructions are made before the prompt is a message.
            if ctx.prompt is not None and spoken[-1:] != [prompt := ("user", _read_text(ctx.prompt))]:
                spoken.append(prompt)
            turns, question = split_at_question(spoken)
            user = select_user(self._user, ctx)
            conversation = ctx.conversation_id or DEFAULT_CONVERSATION
            self._recall = await asyncio.to_thread(recall_context, user, question, self._options, turns, conversation)
        return self._recall.text


def create_tools(user: UserSelector[RunContext[Any]], **options: Unpack[ToolOptions]) -> list[Tool[Any]]:
    """Return the tools of `User.tools`, with its `options`. `user` may be a function of the `RunContext`."""

    def create(tool: tool_definitions.Tool) -> Tool[Any]:
        async def call(ctx: RunContext[Any], /, **arguments: Any) -> str:
            return await asyncio.to_thread(select_user(user, ctx).tools(**options).call, tool.name, arguments)

        return Tool.from_schema(call, tool.name, tool.description, tool.parameters, takes_ctx=True)

    return list(map(create, select_tools(options)))


def _prepend_context(request: ModelRequestContext, context: str) -> ModelRequestContext:
    """Put the context into the user's last message, or into the first request if the user has said nothing."""
    messages = list(request.messages)
    for index, message in reversed(list(enumerate(messages))):
        if isinstance(message, ModelRequest) and (prompts := _find_prompts(message)):
            last, text = prompts[-1], f"{context}\n\n"
            if isinstance(last.content, str):
                extended = replace(last, content=text + last.content)
            else:
                is_cached = any(isinstance(each, CachePoint) for each in last.content)
                extended = replace(last, content=insert_part(last.content, text, is_cached=is_cached))
            messages[index] = replace(message, parts=[extended if part is last else part for part in message.parts])
            return replace(request, messages=messages)
    if isinstance(first := messages[0], ModelRequest):
        messages[0] = replace(first, parts=[*first.parts, UserPromptPart(context)])
    return replace(request, messages=messages)


def _merge_context(request: ModelRequestContext, context: str) -> ModelRequestContext:
    """Move the context from its own part of the instructions to the end of the agent's instructions or system prompt.

    Each part becomes a system message, and the chat templates of many open models refuse a second one.
    """
    all_parts = request.model_request_parameters.instruction_parts or []
    parts, messages = [part for part in all_parts if part.content != context], list(request.messages)
    if len(parts) == len(all_parts):
        return request
    if parts and parts[-1].on_change == "rewrite":  # Other parts add each of their versions to the history.
        parts[-1] = replace(parts[-1], content=f"{parts[-1].content}\n\n{context}", dynamic=True)
    else:
        match messages:
            case [ModelRequest(parts=[SystemPromptPart() as system, *others]) as first, *_]:
                messages[0] = replace(first, parts=[replace(system, content=f"{system.content}\n\n{context}"), *others])
            case _:
                return request
    parameters = replace(request.model_request_parameters, instruction_parts=parts)
    return replace(request, messages=messages, model_request_parameters=parameters)


def _read_spoken(messages: Sequence[ModelMessage]) -> Iterator[dict[str, Any]]:
    """Yield the texts of the user and the model. Requests also have the instructions, perhaps with the context."""
    for message in messages:
        if isinstance(message, ModelResponse):
            if message.text:
                yield {"role": "assistant", "content": message.text, "time": message.timestamp}
            continue
        for part in _find_prompts(message):
            if text := _read_text(part.content):
                yield {"role": "user", "content": text, "time": part.timestamp}


def _find_prompts(request: ModelRequest) -> list[UserPromptPart]:
    """Return what the user has said. What a tool returns as `content` is sent as a prompt too, after its result."""
    before_results = takewhile(lambda part: part.part_kind != "tool-return", request.parts)
    return [part for part in before_results if isinstance(part, UserPromptPart)]


def _read_text(content: str | Sequence[UserContent]) -> str:
    parts = [content] if isinstance(content, str) else content
    texts = (part.content if isinstance(part, TextContent) else part for part in parts)
    return "\n".join(text for text in texts if isinstance(text, str))
