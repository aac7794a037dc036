"""A memory for the agents and chat engines of LlamaIndex that lasts across sessions.

>>> memory = MemQLMemory.from_user(db.user("ann", name="Ann"), "c1")
>>> await agent.run("What should I cook?", memory=memory)
"""

import ast
import asyncio
import copy
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import UTC, datetime
from itertools import pairwise, takewhile
from typing import Any, Self, Unpack

from llama_index.core.base.llms.types import ToolCallBlock
from llama_index.core.bridge.pydantic import BaseModel, Field, PrivateAttr
from llama_index.core.llms import ChatMessage, MessageRole, TextBlock
from llama_index.core.memory import Memory
from llama_index.core.memory.memory import DEFAULT_TOKEN_LIMIT
from llama_index.core.tools import FunctionTool, ToolMetadata

from memql.client import Database, User
from memql.client.messages import Message, read_messages, to_payload
from memql.client.tool_definitions import Tool, ToolOptions
from memql.client.variables import without_none
from memql.text.call_formats import parse_json, read_calls

from .calls import EarlierCalls, check_calls, describe_call, describe_result, is_call_message, records_calls
from .prompts import ContextOptions, Recall, recall_context, split_at_question
from .turns import read_spoken_events, record_turn

_COMPARED_EVENTS = 4
"""The last two turns: a history lacks the last one if that is run again."""
_CODE, _CODE_RESULT = re.compile(r"<execute>(.*?)</execute>", re.DOTALL), "Result of executing the code given:\n\n"
"""`CodeActAgent` has its tool calls in the assistant's text, and their results in messages of the user."""
_CODE_TOOL = "execute"
_ACTION = re.compile(r"^Action: (.+)\nAction Input: (.*)\nObservation: ((?s:.*?))(?=\nThought: )", re.MULTILINE)
"""A call of `ReActAgent` with its result, as its last message repeats them."""


class MemQLMemory(Memory):
    """LlamaIndex's `Memory`, which also records each message in MemQL, and puts the context for the user's last message
    before that message. It is no memory block, because those get only what overflows the history."""

    user: User = Field(exclude=True)
    metadata: Mapping[str, Any] | None = None
    options: Any = Field(default_factory=dict)
    """`ContextOptions`. The client checks them, whereas pydantic would drop a misspelled one in silence."""
    calls: bool | None = None
    _earlier_calls: EarlierCalls | None = PrivateAttr(default=None)
    _recall: Recall = PrivateAttr(default_factory=Recall)
    _question: str | None = PrivateAttr(default=None)
    """The message of `_recall`, until anything else is said: the steps of a tool loop get the same context."""
    _set_at: str | None = PrivateAttr(default=None)
    """The time of `set`, until anything is put. The history may then end with a question that isn't recorded."""

    @classmethod
    def from_user(
        cls,
        user: User,
        session_id: str,
        *,
        metadata: Mapping[str, Any] | None = None,
        token_limit: int = DEFAULT_TOKEN_LIMIT,
        calls: bool | None = None,
        **options: Unpack[ContextOptions],
    ) -> Self:
        """Return the memory for one conversation, whose messages are recorded with `metadata`. `token_limit` is that of
        `Memory`; `options` are those of `User.context`. The `calls` of tools are recorded too; by default, only if the
        tenant reads them."""
        return cls(
            user=user,
            session_id=session_id,
            metadata=metadata,
            token_limit=token_limit,
            calls=check_calls(calls),
            options=options,
        )

    async def aget(self, input: str | ChatMessage | None = None, **block_kwargs: Any) -> list[ChatMessage]:  # noqa: A002
        history = await super().aget(input, **block_kwargs)
        spoken = [(message.role.value, _read_spoken(message)) for message in history if not _is_result(message)]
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

    async def aset(self, messages: list[ChatMessage]) -> None:
        await super().aset(messages)
        self._set_at = datetime.now(UTC).isoformat()

    async def _record(self, messages: Sequence[ChatMessage]) -> None:
        has_calls = any(any(_read_calls(message)) for message in messages)
        has_calls = has_calls and await asyncio.to_thread(records_calls, self.user, self.calls)
        if not (steps := _to_messages(messages, has_calls=has_calls)):
            return

        history = _to_messages(await self.aget_all())
        if self._set_at and steps[0].role != "user":
            start = len(history) - len(list(takewhile(lambda each: each.role == "user", reversed(history))))
            questions = [replace(message, other_time=self._set_at) for message in history[start:]]
            history, steps = history[:start], [*questions, *steps]
        await asyncio.to_thread(self._record_steps, history, steps)
        self._set_at = None

        if not (spoken := [message for message in steps if not is_call_message(message)]):
            return
        self._question = None
        if spoken[-1].role != "user":
            recall, self._recall = self._recall, Recall()
            await asyncio.to_thread(recall.record_answer, spoken[-1].text, self.session_id, self.metadata)

    def _record_steps(self, history: Sequence[Message], steps: Sequence[Message]) -> None:
        places = [index for index, message in enumerate(steps) if not is_call_message(message)]
        spoken = [steps[index] for index in places]
        if not history and len(spoken) > 1:  # A program may fill an empty memory with the history, or its summary.
            events = read_spoken_events(self.user, self.session_id, _COMPARED_EVENTS)
            recorded = set(pairwise((event.role, event.text) for event in events))
            pairs = enumerate(pairwise((message.role, message.text) for message in spoken), 2)
            start = max((end for end, pair in pairs if pair in recorded), default=0)
            history = spoken[:start]
            steps = steps[places[start - 1] + 1 :] if start else steps

        question = next((message.text for message in reversed(history) if message.role == "user"), None)
        self._earlier_calls = record_turn(
            self.user,
            self.session_id,
            steps,
            self.metadata,
            previous_question=question,
            earlier_calls=self._earlier_calls,
        )


def create_tools(user: User | Database, **options: Unpack[ToolOptions]) -> list[FunctionTool]:
    """Return the `tools` of a user or a database, with their `options`."""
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
        if message.role == MessageRole.USER and not _is_result(message):
            extended = message.model_copy(update={"blocks": [block, *message.blocks]})
            return [*history[:index], extended, *history[index + 1 :]]
    return _append_context(history, context)


def _append_context(history: Sequence[ChatMessage], context: str) -> list[ChatMessage]:
    """Return the history with the context in a message of its own, and a reply: some templates require alternating
    roles."""
    message = ChatMessage(role=MessageRole.USER, blocks=[_InsertedBlock(text=f"{context}\n")])
    return [*history, message, ChatMessage(role=MessageRole.ASSISTANT, blocks=[_InsertedBlock(text="OK.")])]


def _to_messages(messages: Sequence[ChatMessage], *, has_calls: bool = False) -> list[Message]:
    entries = []
    for message in messages:
        spoken = [{"role": message.role.value, "content": text}] if (text := _read_spoken(message)) else []
        calls = list(_read_calls(message)) if has_calls else []
        # The answer of `ReActAgent` follows the results in its message.
        steps = [*calls, *spoken] if any(each["role"] == "tool" for each in calls) else [*spoken, *calls]
        entries += [each | without_none(consolidate=message.additional_kwargs.get("consolidate")) for each in steps]
    return read_messages(entries)


def _read_calls(message: ChatMessage) -> Iterator[dict[str, Any]]:
    """Yield the calls and results in a message. LlamaIndex doesn't tell a memory which calls have failed."""
    text = message.content or ""
    if message.role in (MessageRole.TOOL, MessageRole.FUNCTION):
        extra = message.additional_kwargs
        yield describe_result(extra.get("tool_call_id"), extra.get("name", ""), text)
    elif _is_result(message):
        yield describe_result(None, _CODE_TOOL, text.removeprefix(_CODE_RESULT))
    elif message.role in (MessageRole.ASSISTANT, MessageRole.MODEL):
        yield from _read_native_calls(message)
        if scripts := _CODE.findall(text):
            yield describe_call(None, _CODE_TOOL, {"code": "\n\n".join(map(str.strip, scripts))})
        for tool, arguments, output in _ACTION.findall(text) if text.startswith("Thought:") else ():
            yield describe_call(None, tool, _parse_arguments(arguments))
            yield describe_result(None, tool, output)


def _read_native_calls(message: ChatMessage) -> list[dict[str, Any]]:
    if blocks := [block for block in message.blocks if isinstance(block, ToolCallBlock)]:
        return [describe_call(block.tool_call_id, block.tool_name, block.tool_kwargs) for block in blocks]

    # Older integrations of models keep the calls in the form of their API.
    fields = parse_json(to_payload({"tool_calls": message.additional_kwargs.get("tool_calls")}))
    return [describe_call(call.id, call.tool, call.arguments) for call in read_calls(fields)]


def _parse_arguments(text: str) -> object:
    try:
        return ast.literal_eval(text)
    except ValueError, SyntaxError:
        return text


def _is_result(message: ChatMessage) -> bool:
    return message.role == MessageRole.USER and (message.content or "").startswith(_CODE_RESULT)


def _read_spoken(message: ChatMessage) -> str:
    blocks = [block for block in message.blocks if not isinstance(block, _InsertedBlock)]
    text = message.model_copy(update={"blocks": blocks}).content or ""
    if message.role == MessageRole.USER:
        return "" if _is_result(message) else text
    if message.role not in (MessageRole.ASSISTANT, MessageRole.MODEL):
        return ""
    if _CODE.search(text):
        return _CODE.sub("", text).strip()
    # `ReActAgent` puts its thoughts, its tool calls and their results into the message with its answer.
    return text.rpartition("\nAnswer:")[2].strip() if text.startswith("Thought:") else text
