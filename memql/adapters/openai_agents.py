"""A session and context for the OpenAI Agents SDK.

>>> ann = db.user("ann", name="Ann")
>>> config = RunConfig(call_model_input_filter=MemQLContext(ann))
>>> await Runner.run(agent, "What should I cook?", session=MemQLSession(ann, "c1"), run_config=config)
"""

import asyncio
import uuid
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any, Unpack, cast

import agents
from agents import FunctionTool, TResponseInputItem, get_current_span, get_current_trace
from agents.memory import SessionABC, SessionSettings
from agents.run_config import CallModelData, ModelInputData
from agents.tool_context import ToolContext

from memql.client import Database, Item, User
from memql.client.messages import Message, read_messages
from memql.client.tool_calls import create_call_key
from memql.client.tool_definitions import Tool, ToolOptions
from memql.text.call_formats import read_calls, read_results

from .calls import check_calls
from .compacted_history import is_compaction, read_history, to_compaction
from .private_names import check_private_names
from .prompts import (
    ContextOptions,
    PendingRecalls,
    Placement,
    TurnRecalls,
    UserSelector,
    call_tool,
    check_placement,
    list_tools,
    select_user,
    split_at_question,
)
from .turns import withdraw_event

_DISABLED_TRACE = "no-op"
"""The ID of all traces while tracing is off."""

check_private_names(agents, "memory/**/*.py", "_atomic_replace_items", consequence="a compaction forgets memories")

_RECALLS = PendingRecalls()
_INPUT_PREFIX = "run-input/"
"""An item of a run's input has the version ID `run-input/RUN/NUMBER`."""


class MemQLSession(SessionABC):
    """The exact transcript of one conversation of `user`, recorded with `metadata`. What the user and the assistant
    say becomes memories, which are forgotten with their items by `pop_item` and `clear_session`. A compaction
    changes only the transcript, and input that the model never answers gives no memories. The transcript always has
    the calls of tools; if `calls` is False, they are kept out of memory."""

    def __init__(
        self,
        user: User,
        session_id: str,
        *,
        metadata: Mapping[str, Any] | None = None,
        session_settings: SessionSettings | None = None,
        calls: bool | None = None,
    ) -> None:
        self._calls = check_calls(calls)
        self.session_id, self.session_settings = session_id, session_settings
        self._user = select_user(user, None)
        self._conversation = self._user.conversation(session_id)
        self._metadata, self._question = metadata, ""
        self._remembers_replies = self._was_read = False

    async def get_items(self, limit: int | None = None) -> list[TResponseInputItem]:
        self._was_read = True
        if limit is None and self.session_settings:
            limit = self.session_settings.limit
        last = None if limit is None or limit < 0 else limit  # As in `SQLiteSession`, a negative limit is none.
        return cast(list[TResponseInputItem], await asyncio.to_thread(self._read_items, last))

    async def add_items(self, items: list[TResponseInputItem]) -> None:
        # What a program adds by itself passes no guardrail. A run has a trace and spans even if tracing is off. Its
        # input may come before its first span, but then right after it has read the history.
        is_run = get_current_span() is not None or (self._was_read and get_current_trace() is not None)
        self._was_read = False
        await asyncio.to_thread(self._append_from_run if is_run else self._append, items)
        messages = read_messages(items)
        self._question = next((each.text for each in reversed(messages) if each.role == "user"), self._question)
        # A text before a tool call is not the answer yet.
        if items and items[-1].get("role") == "assistant":
            recall = _RECALLS.pop(self._user, self._question)
            await asyncio.to_thread(recall.record_answer, messages[-1].text, self.session_id, self._metadata)

    async def pop_item(self) -> TResponseInputItem | None:
        return cast(TResponseInputItem | None, await asyncio.to_thread(self._pop))

    async def clear_session(self) -> None:
        self._was_read = False
        await asyncio.to_thread(self._conversation.clear)

    async def replace_items(self, items: list[TResponseInputItem]) -> None:
        """Make `items` the history, such as a summary and the last turns. No memory is added or forgotten."""
        await asyncio.to_thread(self._replace, items)

    async def _atomic_replace_items(self, items: list[TResponseInputItem]) -> bool:
        """The SDK's compaction calls this instead of `clear_session` and `add_items`."""
        await self.replace_items(items)
        return True

    def _read_items(self, last: int | None) -> list[Mapping[str, Any]]:
        events = self._conversation.events(last)
        if len(events) == last and any(map(is_compaction, events)):
            events = self._conversation.events()
        return [entry.item for entry in read_history(events)][-(last or 0) :]

    def _append(self, items: Sequence[object]) -> None:
        messages = read_messages(items, self._user._connection.state.warn_once)
        self._conversation.append(list(map(self._hide_call, messages)), metadata=self._metadata)

    def _hide_call(self, message: Message) -> Message:
        """Keep a call or a result out of memory if the program wants that, or if the tool is one of the memory's."""
        if message.role != "tool":
            return message
        calls = read_calls(message.original)
        is_own = any(self._user._connection.state.is_own_call(call.tool, call.arguments) for call in calls)
        is_unwanted = self._calls is False and bool(calls or read_results(message.original))
        return replace(message, consolidate=False) if is_own or is_unwanted else message

    def _append_from_run(self, items: Sequence[TResponseInputItem]) -> None:
        """The SDK stores input before its guardrails have decided, and tells a session nothing of their verdict. So
        input is kept out of memory at first. The first output replaces it by a version that isn't."""
        messages = read_messages(items, self._user._connection.state.warn_once)
        roles = [message.role for message in messages if message.role != "system"]
        if roles[-1:] == ["user"]:
            run = f"{_INPUT_PREFIX}{uuid.uuid4().hex}"
            messages = [replace(each, consolidate=False, version_id=f"{run}/{n}") for n, each in enumerate(messages, 1)]
        elif roles and "user" not in roles:
            if accepted := self._read_unanswered_input():
                self._remembers_replies = all(message.consolidate is not False for message in accepted)
            # By default, a reply would stay out of memory with a blocked message before its question.
            messages = [_allow_memory(each, self._remembers_replies) for each in (*accepted, *messages)]
        self._append(messages)

    def _read_unanswered_input(self) -> list[Message]:
        """Return the input of the last run, if nothing but a compaction has followed it."""
        last = [event for event in self._conversation.events(2) if not is_compaction(event)]
        run, _, count = (_read_version_id(last[-1]) if last else "").rpartition("/")
        if not run.startswith(_INPUT_PREFIX) or last[-1].properties.get("consolidate") is not False:
            return []
        events = last if count == "1" else self._conversation.events(int(count) + 1)
        return [
            replace(read_messages(event.message)[0], version_id=_read_version_id(event))
            for event in events
            if _read_version_id(event).startswith(run)
        ]

    def _replace(self, items: Sequence[Mapping[str, Any]]) -> None:
        events = self._conversation.events()
        self._append([to_compaction(items, events)])
        for event in filter(is_compaction, events):
            withdraw_event(self._user, event)

    def _pop(self) -> Mapping[str, Any] | None:
        if not any(map(is_compaction, self._conversation.events(1))):
            return self._conversation.pop()
        while history := read_history(self._conversation.events()):
            item, event = history.pop()
            if event is None:
                self._replace([entry.item for entry in history])
            if event is None or withdraw_event(self._user, event):
                return item
        return None


class MemQLContext:
    """A `call_model_input_filter` that adds the context for the user's last message to each request, and to no session.

    `user` may be a function of the run's `context`. The `placement` of the context is the "user"'s last message or the
    "system"'s instructions; `options` are those of `User.context`.
    """

    def __init__(
        self, user: UserSelector[Any], *, placement: Placement = "user", **options: Unpack[ContextOptions]
    ) -> None:
        self._user, self._placement, self._recalls = user, check_placement(placement), TurnRecalls(options)

    async def __call__(self, data: CallModelData[Any]) -> ModelInputData:
        items, instructions = list(data.model_data.input), data.model_data.instructions
        spoken = read_messages([item for item in items if item.get("role") in ("user", "assistant")])
        user = select_user(self._user, data.context)
        turns, question = split_at_question([(message.role, message.text) for message in spoken])
        indexes = [index for index, item in enumerate(items) if item.get("role") == "user"]
        is_later_step = bool(indexes) and any(
            item.get("role") not in ("system", "developer") for item in items[indexes[-1] + 1 :]
        )
        recall = await asyncio.to_thread(self._recalls.read, user, question, turns, is_later_step=is_later_step)
        _RECALLS.put(user, question, recall)
        if recall.text and indexes and self._placement == "user":
            items[indexes[-1]] = _prepend_context(items[indexes[-1]], recall.text)
            return ModelInputData(items, instructions)
        return ModelInputData(items, "\n\n".join(filter(None, (instructions, recall.text))) or None)


def create_tools(user: UserSelector[Any] | Database, **options: Unpack[ToolOptions]) -> list[FunctionTool]:
    """Return the `tools` of a user or a database, with `options`. `user` may be a function of the run's `context`."""

    def create(tool: Tool) -> FunctionTool:
        async def call(run: ToolContext[Any], arguments: str) -> str:
            return await call_tool(user, run.context, options, tool.name, arguments, _create_key(run))

        # The strict mode allows no optional arguments, and no parameters of a query.
        return FunctionTool(tool.name, tool.description, tool.parameters, call, strict_json_schema=False)

    return list(map(create, list_tools(user, options)))


def _create_key(run: ToolContext[Any]) -> str | None:
    """Return the idempotency key of a call. Only its trace tells a run from others, and lasts when it is resumed."""
    trace = get_current_trace()
    if trace is None or trace.trace_id == _DISABLED_TRACE:
        return None
    place = (trace.trace_id, run.turn_input, run.usage.requests)
    return create_call_key(place, run.tool_call_id, run.tool_name, run.tool_arguments)


def _read_version_id(event: Item) -> str:
    return str(event.properties.get("message_id", ""))


def _allow_memory(message: Message, includes_replies: bool) -> Message:
    is_allowed = message.role == "user" or (includes_replies and message.role == "assistant")
    return replace(message, consolidate=True) if is_allowed and message.consolidate is None else message


def _prepend_context(message: Mapping[str, Any], context: str) -> TResponseInputItem:
    text, content = f"{context}\n\n", message["content"]
    extended = text + content if isinstance(content, str) else [{"type": "input_text", "text": text}, *content]
    return cast(TResponseInputItem, {**message, "content": extended})
