"""A capability that gives a Pydantic AI agent a memory across conversations.

>>> agent = Agent(model, deps_type=str, capabilities=[MemQLCapability(lambda ctx: db.user(ctx.deps))])
>>> agent.run_sync("I live in Porto.", deps="ann")
"""

import asyncio
import copy
from collections.abc import Awaitable, Callable, Container, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from itertools import takewhile
from typing import Any, Self, Unpack

import pydantic_ai
from pydantic_ai import AgentRunResult, RunContext, Tool
from pydantic_ai.capabilities import AbstractCapability
from pydantic_ai.messages import (
    BaseToolCallPart,
    BaseToolReturnPart,
    CachePoint,
    ModelMessage,
    ModelRequest,
    ModelResponse,
    RetryPromptPart,
    SystemPromptPart,
    TextContent,
    UserContent,
    UserPromptPart,
)
from pydantic_ai.models import ModelRequestContext

from memql.client import Database, tool_definitions
from memql.client.messages import read_messages
from memql.client.tool_calls import create_call_key
from memql.client.tool_definitions import ToolOptions
from memql.client.user_sync import DEFAULT_CONVERSATION

from .calls import check_calls, describe_call, describe_result, is_call_message, records_calls
from .private_names import check_private_names
from .prompts import (
    ContextOptions,
    Placement,
    Recall,
    UserSelector,
    call_tool,
    check_placement,
    insert_part,
    list_tools,
    recall_context,
    select_user,
    split_at_question,
)
from .turns import record_turn

_LOST_MESSAGE = "a web chat's message that follows a tool's result is not recorded"
check_private_names(pydantic_ai, "messages.py", "'__pydantic_ai__'", consequence=_LOST_MESSAGE)
check_private_names(pydantic_ai, "ui/*.py", "'ui_message_id'", consequence=_LOST_MESSAGE)

_Prompt = str | Sequence[UserContent] | None


class MemQLCapability(AbstractCapability[Any]):
    """Adds the context for the prompt to each request of a run, and records its prompt and its answers.

    `user` may be a function of the `RunContext`. The conversation is the run's `conversation_id`. Messages are recorded
    with `metadata`. The `placement` of the context is the "user"'s last message or the "system"'s instructions;
    `options` are those of `User.context`. The `calls` of tools are recorded too; by default, only if the tenant reads
    them.
    """

    def __init__(
        self,
        user: UserSelector[RunContext[Any]],
        *,
        metadata: Mapping[str, Any] | None = None,
        placement: Placement = "user",
        calls: bool | None = None,
        **options: Unpack[ContextOptions],
    ) -> None:
        self._calls = check_calls(calls)
        self._user, self._metadata, self._options = user, metadata, options
        self._placement = check_placement(placement)
        self._recall: Recall | None = None
        self._turn = _Turn()

    @classmethod
    def get_serialization_name(cls) -> None:
        """Keep it out of agent specifications, which can't hold a connection."""

    async def for_run(self, ctx: RunContext[Any]) -> Self:
        """Return a copy, so that concurrent runs of one agent don't share a context."""
        capability = copy.copy(self)
        capability._turn = _Turn()
        return capability

    def get_instructions(self) -> Callable[[RunContext[Any]], Any] | None:
        return self._load_context if self._placement == "system" else None

    async def wrap_model_request(
        self,
        ctx: RunContext[Any],
        *,
        request_context: ModelRequestContext,
        handler: Callable[[ModelRequestContext], Awaitable[ModelResponse]],
    ) -> ModelResponse:
        self._turn.output_tools.update(tool.name for tool in request_context.model_request_parameters.output_tools)
        self._turn.collect(ctx, request_context.messages)
        return await handler(request_context)

    async def before_model_request(
        self, ctx: RunContext[Any], request_context: ModelRequestContext
    ) -> ModelRequestContext:
        self._turn.apply_redactions(ctx)
        if self._placement == "user":  # A change of the request is not written to the history of the run.
            context = await self._load_context(ctx)
            return _prepend_context(request_context, context, ctx.prompt) if context else request_context
        settings = request_context.model_settings or {}
        # Instructions with a changing context in them would always miss the provider's prompt cache.
        is_cached = any(value and name.endswith(("cache", "cache_instructions")) for name, value in settings.items())
        if is_cached or not self._recall or not self._recall.text:
            return request_context
        return _merge_context(request_context, self._recall.text)

    async def after_model_request(
        self, ctx: RunContext[Any], *, request_context: ModelRequestContext, response: ModelResponse
    ) -> ModelResponse:
        self._turn.has_reached_model = True
        return response

    async def after_run(self, ctx: RunContext[Any], *, result: AgentRunResult[Any]) -> AgentRunResult[Any]:
        user, turn = select_user(self._user, ctx), self._turn
        turn.collect(ctx, result.all_messages())
        # A realtime session has many turns, and no requests.
        steps = list(_read_steps(result.new_messages(), None, turn.output_tools)) if ctx.realtime else turn.messages
        messages = read_messages(steps)
        spoken = [message for message in messages if not is_call_message(message)]
        if spoken != messages and not await asyncio.to_thread(records_calls, user, self._calls):
            messages = spoken

        is_blocked = not (ctx.realtime or turn.has_reached_model)
        if is_blocked and result.output is None:  # The run has only compacted a history.
            return result
        conversation = ctx.conversation_id or DEFAULT_CONVERSATION
        await asyncio.to_thread(
            record_turn,
            user,
            conversation,
            [replace(message, consolidate=False) for message in messages] if is_blocked else messages,
            self._metadata,
            previous_question=turn.previous_question,
            is_resumed=turn.is_resumed,
        )
        if self._recall and not is_blocked and spoken and spoken[-1].role == "assistant":
            await asyncio.to_thread(self._recall.record_answer, spoken[-1].text, conversation, self._metadata)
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


class _Turn:
    """What is said and done in a run. It is collected at each step, since the history may be shortened meanwhile."""

    def __init__(self) -> None:
        self.previous_question: str | None = None
        self.is_resumed = self.has_reached_model = False
        self.output_tools: set[str] = set()
        """The tools by which the model gives a structured answer. They do nothing."""
        self._has_begun = False
        self._messages: dict[tuple[datetime, str], dict[str, Any]] = {}
        self._last_prompts: list[dict[str, Any]] = []
        self._last_results: dict[str, dict[str, Any]] = {}

    @property
    def messages(self) -> list[dict[str, Any]]:
        return list(self._messages.values())

    def collect(self, ctx: RunContext[Any], history: Sequence[ModelMessage]) -> None:
        """Add what is new in a history that no processor has changed since the last step."""
        responses = [index for index, message in enumerate(history) if isinstance(message, ModelResponse)]
        if self._has_begun:
            steps = list(_read_steps(history[max(responses, default=0) :], None, self.output_tools))
        else:
            start = _find_turn_start(history, ctx.prompt)
            steps = list(_read_steps(history[start:], ctx.prompt, self.output_tools))
            earlier = (each["content"] for each in _read_spoken(history[:start]) if each["role"] == "user")
            self.previous_question = [None, *earlier][-1]
            self.is_resumed = any(index > start and history[index].run_id != ctx.run_id for index in responses)
            self._has_begun = True

        # On a coarse clock, several messages have the same time.
        stored = [self._messages.setdefault((each["time"], repr(each)), each) for each in steps]
        count = len(list(_read_steps(history[-1:], ctx.prompt, self.output_tools)))
        last = stored[-count:] if count else []
        self._last_prompts = [each for each in last if each["role"] == "user"]
        self._last_results = {each["tool_call_id"]: each for each in last if each["role"] == "tool"}

    def apply_redactions(self, ctx: RunContext[Any]) -> None:
        """Take the words of the last request as the processors of the history have left them."""
        processed = list(_read_spoken(ctx.messages[-1:], ctx.prompt))
        for message, version in zip(reversed(self._last_prompts), reversed(processed), strict=False):
            message["content"] = version["content"]

        for version in _read_steps(ctx.messages[-1:], ctx.prompt, self.output_tools):
            if result := self._last_results.get(version.get("tool_call_id", "")):
                result["content"] = version["content"]


def create_tools(user: UserSelector[RunContext[Any]] | Database, **options: Unpack[ToolOptions]) -> list[Tool[Any]]:
    """Return the `tools` of a user or a database, with `options`. `user` may be a function of the `RunContext`."""

    def create(tool: tool_definitions.Tool) -> Tool[Any]:
        async def call(ctx: RunContext[Any], /, **arguments: Any) -> str:
            place = (ctx.conversation_id, ctx.run_id, ctx.run_step)
            key = create_call_key(place, ctx.tool_call_id, tool.name, arguments) if ctx.run_id else None
            return await call_tool(user, ctx, options, tool.name, arguments, key)

        return Tool.from_schema(call, tool.name, tool.description, tool.parameters, takes_ctx=True)

    return list(map(create, list_tools(user, options)))


def _prepend_context(request: ModelRequestContext, context: str, prompt: _Prompt) -> ModelRequestContext:
    """Put the context into the user's last message, or into the first request if the user has said nothing."""
    messages = list(request.messages)
    for index, message in reversed(list(enumerate(messages))):
        if isinstance(message, ModelRequest) and (prompts := _find_prompts(message, prompt)):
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


def _find_turn_start(history: Sequence[ModelMessage], prompt: _Prompt) -> int:
    """Return the index of the request with the prompt. A web chat has none, and passes its last messages as history."""
    requests = {n for n, each in enumerate(history) if isinstance(each, ModelRequest) and _find_prompts(each, prompt)}
    start = max(requests, default=max(len(history) - 1, 0))
    while prompt is None and start - 1 in requests:
        start -= 1
    return start


def _read_spoken(messages: Sequence[ModelMessage], prompt: _Prompt = None) -> Iterator[dict[str, Any]]:
    """Yield the texts of the user and the model. Requests also have the instructions, perhaps with the context."""
    for message in messages:
        if isinstance(message, ModelResponse):
            if message.text:
                yield {"role": "assistant", "content": message.text, "time": message.timestamp}
            continue
        for part in _find_prompts(message, prompt):
            if text := _read_text(part.content):
                yield {"role": "user", "content": text, "time": part.timestamp}


def _read_steps(
    messages: Sequence[ModelMessage], prompt: _Prompt, output_tools: Container[str]
) -> Iterator[dict[str, Any]]:
    """Yield what `_read_spoken` does, and the calls of tools with their results."""
    for message in messages:
        calls = list(_read_calls(message, output_tools))
        spoken = list(_read_spoken([message], prompt))
        # A prompt that comes with results follows them, and so does the answer after a tool that the provider has run.
        follows_results = any(each["role"] == "tool" for each in calls)
        yield from [*calls, *spoken] if follows_results else [*spoken, *calls]


def _read_calls(message: ModelMessage, output_tools: Container[str]) -> Iterator[dict[str, Any]]:
    for part in message.parts:
        if getattr(part, "tool_name", None) in output_tools:
            continue
        if isinstance(part, BaseToolCallPart):
            yield describe_call(part.tool_call_id, part.tool_name, part.args) | {"time": message.timestamp}
        elif isinstance(part, BaseToolReturnPart):
            output = part.model_response_str(wrap_if_error=False)
            result = describe_result(part.tool_call_id, part.tool_name, output, is_error=part.outcome != "success")
            yield result | {"time": part.timestamp}
        elif isinstance(part, RetryPromptPart) and part.tool_name:
            output = part.content if isinstance(part.content, str) else part.model_response()
            yield describe_result(part.tool_call_id, part.tool_name, output, is_error=True) | {"time": part.timestamp}


def _find_prompts(request: ModelRequest, prompt: _Prompt) -> list[UserPromptPart]:
    """Return what the user has said. What a tool returns as `content` is sent as a prompt too, after its result. But
    so is the run's `prompt`, if it comes with the results of deferred tools, and a web chat's message after these."""
    before_results = len(list(takewhile(lambda part: part.part_kind != "tool-return", request.parts)))
    is_from_web = "ui_message_id" in ((request.metadata or {}).get("__pydantic_ai__") or {})
    return [
        part
        for index, part in enumerate(request.parts)
        if isinstance(part, UserPromptPart) and (index < before_results or is_from_web or part.content == prompt)
    ]


def _read_text(content: str | Sequence[UserContent]) -> str:
    parts = [content] if isinstance(content, str) else content
    texts = (part.content if isinstance(part, TextContent) else part for part in parts)
    return "\n".join(text for text in texts if isinstance(text, str))
