"""A memory for the agents and chat engines of LlamaIndex that lasts across sessions.

>>> memory = MemQLMemory.from_user(db.user("ann", name="Ann"), "c1")
>>> await agent.run("What should I cook?", memory=memory)
"""

from __future__ import annotations

import asyncio
import copy
from collections.abc import Mapping, Sequence
from typing import Any, Self, Unpack

from llama_index.core.bridge.pydantic import BaseModel, Field, PrivateAttr
from llama_index.core.llms import ChatMessage, MessageRole, TextBlock
from llama_index.core.memory import Memory
from llama_index.core.memory.memory import DEFAULT_TOKEN_LIMIT
from llama_index.core.tools import FunctionTool, ToolMetadata

from memql.client import User
from memql.client.tool_definitions import Tool, ToolOptions
from memql.client.variables import without_none

from .prompts import ContextOptions, Recall, recall_context, split_at_question


class MemQLMemory(Memory):
    """LlamaIndex's `Memory`, which also records each message in MemQL, and puts the context for the user's last message
    before that message. It is no memory block, because those get only what overflows the history."""

    user: User = Field(exclude=True)
    metadata: Mapping[str, Any] | None = None
    options: Any = Field(default_factory=dict)
    """`ContextOptions`, which pydantic can't validate on Python 3.11."""
    _recall: Recall = PrivateAttr(default_factory=Recall)
    _question: str | None = PrivateAttr(default=None)
    """The message of `_recall`, until anything else is said: the steps of a tool loop get the same context."""

    @classmethod
    def from_user(
        cls,
        user: User,
        session_id: str,
        *,
        metadata: Mapping[str, Any] | None = None,
        token_limit: int = DEFAULT_TOKEN_LIMIT,
        **options: Unpack[ContextOptions],
    ) -> Self:
        """Return the memory for one conversation, whose messages are recorded with `metadata`. `token_limit` is that of
        `Memory`; `options` are those of `User.context`."""
        return cls(user=user, session_id=session_id, metadata=metadata, token_limit=token_limit, options=options)

    async def aget(self, input: str | ChatMessage | None = None, **block_kwargs: Any) -> list[ChatMessage]:  # noqa: A002
        history = await super().aget(input, **block_kwargs)
        spoken = [(message.role.value, _read_spoken(message)) for message in history]
        turns, question = split_at_question(spoken)
        asked = input if input is None or isinstance(input, str) else input.content
        # Chat engines with a retriever put the question into the memory only together with its answer.
        is_answered = bool(history) and history[-1].role in (MessageRole.ASSISTANT, MessageRole.MODEL)
        is_in_history = not asked or (asked == question and not is_answered)
        if asked and not is_in_history:
            turns, question = split_at_question([*spoken, ("user", asked)])
        if question != self._question or not is_in_history:
            self._recall = await asyncio.to_thread(
                recall_context, self.user, question, self.options, turns, self.session_id
            )
            self._question = question
        if not self._recall.text:
            return history
        return (_insert_context if is_in_history else _append_context)(history, self._recall.text)

    async def aput(self, message: ChatMessage) -> None:
        await self._record([message])
        await super().aput(message)

    async def aput_messages(self, messages: list[ChatMessage]) -> None:
        await self._record(messages)
        await super().aput_messages(messages)

    async def _record(self, messages: Sequence[ChatMessage]) -> None:
        spoken = [
            {"role": message.role.value, "content": text}
            | without_none(consolidate=message.additional_kwargs.get("consolidate"))
            for message in messages
            if (text := _read_spoken(message))
        ]
        await asyncio.to_thread(self.user.conversation(self.session_id).append, spoken, metadata=self.metadata)
        self._question = None if spoken else self._question
        if spoken and spoken[-1]["role"] != MessageRole.USER.value:
            recall, self._recall = self._recall, Recall()
            await asyncio.to_thread(recall.record_answer, spoken[-1]["content"], self.session_id, self.metadata)


def create_tools(user: User, **options: Unpack[ToolOptions]) -> list[FunctionTool]:
    """Return the tools of `User.tools`, with its `options`."""
    tools = user.tools(**options)

    def create(tool: Tool) -> FunctionTool:
        class Arguments(BaseModel):
            """LlamaIndex takes a schema only from a model of pydantic. The tool checks its arguments itself."""

            @classmethod
            def model_json_schema(cls, *_: Any, **__: Any) -> dict[str, Any]:
                return copy.deepcopy(tool.parameters)

        def call(**arguments: Any) -> str:
            return tools.call(tool.name, arguments)

        return FunctionTool(call, ToolMetadata(tool.description, tool.name, Arguments))

    return list(map(create, tools))


class _InsertedBlock(TextBlock):
    """Text that nobody has said. It is not recorded if a program puts its message back into a memory."""


def _insert_context(history: Sequence[ChatMessage], context: str) -> list[ChatMessage]:
    """Return the history with the context at the start of the user's last message.

    Agents add their system message later, out of a memory's reach. The chat templates of many open models refuse a
    second one, and `ReActAgent` drops one that comes first.
    """
    block = _InsertedBlock(text=f"{context}\n")
    for index, message in reversed(list(enumerate(history))):
        if message.role == MessageRole.USER:
            extended = message.model_copy(update={"blocks": [block, *message.blocks]})
            return [*history[:index], extended, *history[index + 1 :]]
    return _append_context(history, context)


def _append_context(history: Sequence[ChatMessage], context: str) -> list[ChatMessage]:
    """Return the history with the context in a message of its own, and a reply: some templates require alternating
    roles."""
    message = ChatMessage(role=MessageRole.USER, blocks=[_InsertedBlock(text=f"{context}\n")])
    return [*history, message, ChatMessage(role=MessageRole.ASSISTANT, blocks=[_InsertedBlock(text="OK.")])]


def _read_spoken(message: ChatMessage) -> str:
    blocks = [block for block in message.blocks if not isinstance(block, _InsertedBlock)]
    text = message.model_copy(update={"blocks": blocks}).content or ""
    if message.role == MessageRole.USER:
        return text
    if message.role not in (MessageRole.ASSISTANT, MessageRole.MODEL):
        return ""
    # `ReActAgent` puts its thoughts, its tool calls and their results into the message with its answer.
    return text.rpartition("\nAnswer:")[2].strip() if text.startswith("Thought:") else text
