"""A session and context for the OpenAI Agents SDK.

>>> ann = db.user("ann", name="Ann")
>>> config = RunConfig(call_model_input_filter=MemQLContext(ann))
>>> await Runner.run(agent, "What should I cook?", session=MemQLSession(ann, "c1"), run_config=config)
"""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from typing import Any, Unpack, cast

from agents import FunctionTool, TResponseInputItem
from agents.memory import SessionABC, SessionSettings
from agents.run_config import CallModelData, ModelInputData
from agents.tool_context import ToolContext

from memql.client import User
from memql.client.messages import read_messages
from memql.client.tool_definitions import Tool, ToolOptions, select_tools

from .prompts import (
    ContextOptions,
    PendingRecalls,
    Placement,
    TurnRecalls,
    UserSelector,
    check_placement,
    select_user,
    split_at_question,
)

_RECALLS = PendingRecalls()


class MemQLSession(SessionABC):
    """The exact transcript of one conversation of `user`, recorded with `metadata`. What the user and the assistant
    say becomes memories, which are forgotten with their items by `pop_item` and `clear_session`."""

    def __init__(
        self,
        user: User,
        session_id: str,
        *,
        metadata: Mapping[str, Any] | None = None,
        session_settings: SessionSettings | None = None,
    ) -> None:
        self.session_id, self.session_settings = session_id, session_settings
        self._user = select_user(user, None)
        self._conversation = self._user.conversation(session_id)
        self._metadata, self._question = metadata, ""

    async def get_items(self, limit: int | None = None) -> list[TResponseInputItem]:
        if limit is None and self.session_settings:
            limit = self.session_settings.limit
        last = None if limit is None or limit < 0 else limit  # As in `SQLiteSession`, a negative limit is none.
        return cast(list[TResponseInputItem], await asyncio.to_thread(self._conversation.messages, last))

    async def add_items(self, items: list[TResponseInputItem]) -> None:
        await asyncio.to_thread(self._conversation.append, items, metadata=self._metadata)
        messages = read_messages(items)
        self._question = next((each.text for each in reversed(messages) if each.role == "user"), self._question)
        # A text before a tool call is not the answer yet.
        if items and items[-1].get("role") == "assistant":
            recall = _RECALLS.pop(self._user, self._question)
            await asyncio.to_thread(recall.record_answer, messages[-1].text, self.session_id, self._metadata)

    async def pop_item(self) -> TResponseInputItem | None:
        return cast(TResponseInputItem | None, await asyncio.to_thread(self._conversation.pop))

    async def clear_session(self) -> None:
        await asyncio.to_thread(self._conversation.clear)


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


def create_tools(user: UserSelector[Any], **options: Unpack[ToolOptions]) -> list[FunctionTool]:
    """Return the tools of `User.tools`, with its `options`. `user` may be a function of the run's `context`."""

    def create(tool: Tool) -> FunctionTool:
        async def call(run: ToolContext[Any], arguments: str) -> str:
            return await asyncio.to_thread(select_user(user, run.context).tools(**options).call, tool.name, arguments)

        # The strict mode allows no optional arguments, and no parameters of a query.
        return FunctionTool(tool.name, tool.description, tool.parameters, call, strict_json_schema=False)

    return list(map(create, select_tools(options)))


def _prepend_context(message: Mapping[str, Any], context: str) -> TResponseInputItem:
    text, content = f"{context}\n\n", message["content"]
    extended = text + content if isinstance(content, str) else [{"type": "input_text", "text": text}, *content]
    return cast(TResponseInputItem, {**message, "content": extended})
