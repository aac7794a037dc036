"""A capability that gives a Pydantic AI agent a memory across conversations.

>>> agent = Agent(model, deps_type=str, capabilities=[MemQLCapability(lambda ctx: db.user(ctx.deps))])
>>> agent.run_sync("I live in Porto.", deps="ann")
"""

from __future__ import annotations

import asyncio
import copy
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any, Self, Unpack

from pydantic_ai import AgentRunResult, RunContext
from pydantic_ai.capabilities import AbstractCapability
from pydantic_ai.messages import (
    ModelMessage,
    ModelRequest,
    ModelResponse,
    SystemPromptPart,
    TextContent,
    UserContent,
    UserPromptPart,
)
from pydantic_ai.models import ModelRequestContext

from memql.client.user_sync import DEFAULT_CONVERSATION

from .prompts import ContextOptions, Recall, UserSelector, recall_context, select_user, split_at_question


class MemQLCapability(AbstractCapability[Any]):
    """Adds the context for the prompt to the instructions of a run, and records its prompt and its answers.

    `user` may be a function of the `RunContext`. The conversation is the run's `conversation_id`. Messages are recorded
    with `metadata`; `options` are those of `User.context`.
    """

    def __init__(
        self,
        user: UserSelector[RunContext[Any]],
        *,
        metadata: Mapping[str, Any] | None = None,
        **options: Unpack[ContextOptions],
    ) -> None:
        self._user, self._metadata, self._options = user, metadata, options
        self._recall: Recall | None = None

    @classmethod
    def get_serialization_name(cls) -> None:
        """Keep it out of agent specifications, which can't hold a connection."""

    async def for_run(self, ctx: RunContext[Any]) -> Self:
        """Return a copy, so that concurrent runs of one agent don't share a context."""
        return copy.copy(self)

    def get_instructions(self) -> Callable[[RunContext[Any]], Any]:
        return self._load_context

    async def before_model_request(
        self, ctx: RunContext[Any], request_context: ModelRequestContext
    ) -> ModelRequestContext:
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
            if ctx.prompt is not None:  # Else the run continues a history.
                spoken.append(("user", _read_text(ctx.prompt)))
            turns, question = split_at_question(spoken)
            user = select_user(self._user, ctx)
            self._recall = await asyncio.to_thread(recall_context, user, question, self._options, turns)
        return self._recall.text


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
    """Yield the texts of the user and the model. Requests also have the instructions, with the context in them."""
    for message in messages:
        if isinstance(message, ModelResponse):
            if message.text:
                yield {"role": "assistant", "content": message.text, "time": message.timestamp}
            continue
        # What a tool returns as `content` is sent as a prompt, after its result.
        has_tool_result = False
        for part in message.parts:
            has_tool_result |= part.part_kind == "tool-return"
            if isinstance(part, UserPromptPart) and not has_tool_result and (text := _read_text(part.content)):
                yield {"role": "user", "content": text, "time": part.timestamp}


def _read_text(content: str | Sequence[UserContent]) -> str:
    parts = [content] if isinstance(content, str) else content
    texts = (part.content if isinstance(part, TextContent) else part for part in parts)
    return "\n".join(text for text in texts if isinstance(text, str))
