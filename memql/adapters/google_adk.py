"""A memory service for Google's Agent Development Kit.

>>> async def remember(callback_context):
...     await callback_context.add_session_to_memory()
>>> memory = MemQLMemoryService(db)
>>> agent = Agent(name="cook", model=model, tools=[memory.preload()], after_agent_callback=remember)
>>> runner = Runner(app_name="kitchen", agent=agent, session_service=sessions, memory_service=memory)
"""

import asyncio
import json
from collections.abc import Callable, Iterator, Mapping, Sequence
from datetime import UTC, datetime, timedelta, timezone
from functools import partial
from typing import Any

from google import adk
from google.adk.events import Event
from google.adk.memory.base_memory_service import BaseMemoryService, SearchMemoryResponse
from google.adk.memory.memory_entry import MemoryEntry
from google.adk.models.llm_request import LlmRequest
from google.adk.sessions import Session
from google.adk.tools.base_tool import BaseTool
from google.adk.tools.tool_context import ToolContext
from google.genai.types import Content, FunctionDeclaration, Part
from pydantic_core import to_jsonable_python

from memql.client import Context, ContextLine, Database, Item, User
from memql.client.event_keys import RETRY_TIME
from memql.client.messages import RECENT_TURNS, read_messages, replace_surrogates
from memql.client.tool_calls import create_call_key
from memql.client.tool_definitions import DEFAULT_NAMES, Tool, select_tools
from memql.client.user_sync import DEFAULT_CONVERSATION
from memql.text.cleaning import clean_message, clean_text

from .calls import check_calls, describe_call, describe_result, prepare_calls, records_calls
from .private_names import check_private_names
from .prompts import (
    CITATION_REQUEST,
    MISSING_CONTEXT,
    PendingRecalls,
    PendingValues,
    Recall,
    escape_tag,
    quote,
    read_in_time,
    to_question,
)
from .turns import read_events_until

check_private_names(
    adk,
    "agents/*.py",
    "_invocation_cost_manager",
    "_number_of_llm_calls",
    consequence="a message that a callback has blocked becomes a memory",
)

_TURN_AGE = timedelta(minutes=30)
"""ADK doesn't say which session searches, so the user's latest messages in the app stand for its last turns."""
_BUDGET_STEP = 10
"""Tokens to within which the budget for a `limit` is found."""
_BLOCK_REASONS = ("SAFETY", "BLOCKLIST", "PROHIBITED_CONTENT", "JAILBREAK", "MODEL_ARMOR")
"""The error codes with which Gemini refuses a prompt."""
_UNRECORDED_TOOLS = ("load_memory", "adk_request_confirmation", "adk_request_credential", "adk_request_input")
"""ADK's search of the memory, and the calls by which it asks the application for something."""
_CALL_SEPARATOR = "#"
"""The ID of a call or a result is that of its event, this, and its number."""


class MemQLMemoryService(BaseMemoryService):
    """Records the texts of sessions for their users, with the metadata `app`, and searches within one app and user.

    `get_name` returns the name for a user's ID, by which facts call them, and `get_time_zone` their IANA zone. A search
    returns the lines of a context of `max_tokens`, or of a shorter one with at most `limit` lines. With `profile`, what
    always holds for the user comes first, from all of their apps. With `cite`, a last entry asks the model to cite the
    lines. `context_timeout` is the seconds after which a turn goes on without a context. The `calls` of tools are
    recorded too; by default, only if the tenant reads them.
    """

    def __init__(
        self,
        db: Database,
        *,
        get_name: Callable[[str], str | None] | None = None,
        get_time_zone: Callable[[str], str | None] | None = None,
        limit: int | None = None,
        profile: bool = False,
        max_tokens: int = 1_000,
        cite: bool = False,
        context_timeout: float | None = None,
        calls: bool | None = None,
    ) -> None:
        self._calls = check_calls(calls)
        self._context_timeout = context_timeout
        self._db, self._get_name, self._limit, self._has_profile = db, get_name, limit, profile
        self._max_tokens, self._asks_to_cite, self._get_time_zone = max_tokens, cite, get_time_zone
        self._recalls, self._invocation_recalls = PendingRecalls(), PendingRecalls()
        self._call_counters = PendingValues[object]()

    def preload(self) -> BaseTool:
        """Return a tool that the model doesn't see, and that puts the context into the user's last message. Unlike that
        of ADK's `preload_memory`, it keeps its text and its place throughout a tool loop."""
        return _PreloadTool(self._recall_turn)

    def tools(self, *, names: Sequence[str] = DEFAULT_NAMES, prefix: str = "") -> list[BaseTool]:
        """Return the tools of `User.tools` for the user of each session. `search` and `remember` keep to its app."""

        def call(name: str, arguments: Mapping[str, Any], run: ToolContext) -> str:
            user, app = self._select_user(run.user_id), run.session.app_name
            tools = user.tools(names=names, prefix=prefix, metadata={"app": app}, where=_filter_app(app))
            return tools.call(name, arguments, idempotency_key=_create_key(run, name, arguments))

        return [_MemoryTool(tool, call) for tool in select_tools({"names": names, "prefix": prefix})]

    async def add_session_to_memory(self, session: Session) -> None:
        await self.add_events_to_memory(
            app_name=session.app_name, user_id=session.user_id, events=session.events, session_id=session.id
        )

    async def add_events_to_memory(
        self,
        *,
        app_name: str,
        user_id: str,
        events: Sequence[Event],
        session_id: str | None = None,
        custom_metadata: Mapping[str, object] | None = None,
    ) -> None:
        conversation = f"{app_name}/{session_id or DEFAULT_CONVERSATION}"
        metadata = {**(custom_metadata or {}), "app": app_name}
        user = self._select_user(user_id)
        blocked = self._find_blocked(user, events)
        await asyncio.to_thread(_record, user, conversation, list(events), metadata, blocked, self._calls)
        question, answer = _read_last_turn(events)
        if answer:
            recall = self._recalls.pop(user, f"{app_name}/{question}")
            await asyncio.to_thread(recall.record_answer, answer, conversation, metadata)

    async def add_memory(
        self,
        *,
        app_name: str,
        user_id: str,
        memories: Sequence[MemoryEntry],
        custom_metadata: Mapping[str, object] | None = None,
    ) -> None:
        """Store the texts as they are. An entry replaces an earlier one with the same `id`."""
        user = self._select_user(user_id)
        for entry in memories:
            key = f"adk:{json.dumps([app_name, entry.id])}" if entry.id else None
            metadata = {**(custom_metadata or {}), **entry.custom_metadata, "app": app_name}
            await asyncio.to_thread(user.remember, _read_text(entry.content), key=key, metadata=metadata)

    async def search_memory(self, *, app_name: str, user_id: str, query: str) -> SearchMemoryResponse:
        user, question = self._select_user(user_id), to_question(query)
        if not question and not self._has_profile:
            return SearchMemoryResponse(memories=[])

        def read() -> Context:
            return self._read_context(user, app_name, question, _read_latest_turns(user, app_name))

        if (context := await asyncio.to_thread(read_in_time, user, read, self._context_timeout)) is None:
            return SearchMemoryResponse(memories=[MemoryEntry(content=_to_content(MISSING_CONTEXT, "user"))])
        entries = [MemoryEntry(content=_to_content(context.profile.text, "user"))] if context.profile else []
        entries += [MemoryEntry(content=_to_content(context.state_text, "user"))] if context.state_text else []
        lines = {line.id: line for line in context.lines if line.query is None}
        has_labels = self._asks_to_cite or bool(context.profile)  # A profile refers to later statements by them.
        entries += (_to_entry(hit.item, lines[hit.id], has_label=has_labels) for hit in context.hits)
        if entries:
            self._recalls.put(user, f"{app_name}/{question}", Recall(record=context.answered))
            entries += [MemoryEntry(content=_to_content(CITATION_REQUEST, "user"))] if self._asks_to_cite else []
        return SearchMemoryResponse(memories=entries)

    async def delete_memory(self, *, app_name: str, user_id: str, memory_id: str | None = None) -> None:
        """Forget an entry that a search has returned, with its message and the facts that only this told."""
        if memory_id:
            await asyncio.to_thread(_forget, self._select_user(user_id), app_name, memory_id)

    def _find_blocked(self, user: User, events: Sequence[Event]) -> set[str]:
        """Return the invocations in which a callback has answered in place of the model. Their events look like any
        others, so this reads ADK's private count of calls."""
        answered = {event.invocation_id for event in events if not _is_from_user(event) and event.content}
        return {id_ for id_ in answered if getattr(self._call_counters.get(user, id_), "_number_of_llm_calls", 1) == 0}

    def _recall_turn(self, run: ToolContext) -> Recall:
        user, session = self._select_user(run.user_id), run.session
        if (invocation := run._invocation_context).live_request_queue is None:  # Live speech counts no calls.
            self._call_counters.put(user, run.invocation_id, getattr(invocation, "_invocation_cost_manager", None))
        if (recall := self._invocation_recalls.get(user, run.invocation_id)) is None:
            question, rewound, recall = _read_question(run.user_content), _find_rewound(session.events), Recall()
            if question or self._has_profile:
                earlier = (e for e in session.events if e.invocation_id != run.invocation_id and e.id not in rewound)
                turns = [text for event in earlier if (text := _read_words(event))][-RECENT_TURNS:]
                read = partial(self._read_context, user, session.app_name, question, list(map(to_question, turns)))
                if (context := read_in_time(user, read, self._context_timeout)) is None:
                    recall = Recall(quote(MISSING_CONTEXT))
                else:
                    recall = Recall.from_context(context, cite=self._asks_to_cite)
            self._invocation_recalls.put(user, run.invocation_id, recall)
            self._recalls.put(user, f"{session.app_name}/{question}", recall)
        return recall

    def _read_context(self, user: User, app_name: str, question: str, turns: Sequence[str]) -> Context:
        read = partial(
            user.context,
            question,
            where=_filter_app(app_name),
            profile=self._has_profile,
            now=datetime.now(UTC),
            recent_turns=turns,
            explain=True,
        )
        context = read(max_tokens=self._max_tokens)
        if self._limit is None or len(context.hits) <= self._limit:
            return context
        # To cut the list could part a statement from the later one that takes it back.
        fitting, low, high = None, 1, context.tokens
        while high - low > _BUDGET_STEP:
            context = read(max_tokens=(middle := (low + high) // 2))
            if len(context.hits) == self._limit:
                return context
            if len(context.hits) < self._limit:
                fitting, low = context, middle
            else:
                high = middle
        return read(max_tokens=low) if fitting is None else fitting

    def _select_user(self, user_id: str) -> User:
        name, zone = (get(user_id) if get else None for get in (self._get_name, self._get_time_zone))
        return self._db.user(user_id, name, time_zone=zone)


class _PreloadTool(BaseTool):
    def __init__(self, recall: Callable[[ToolContext], Recall]) -> None:
        super().__init__(name="preload_context", description="Adds what is known about the user to each request.")
        self._recall = recall

    async def process_llm_request(self, *, tool_context: ToolContext, llm_request: LlmRequest) -> None:
        recall = await asyncio.to_thread(self._recall, tool_context)
        if not recall.text:
            return
        contents, part = llm_request.contents, Part(text=f"{recall.text}\n\n")
        # The results of tools and the words of other agents have the user's role too.
        question = _read_text(tool_context.user_content)
        for index, content in reversed(list(enumerate(contents))):
            parts = content.parts or []
            if (
                content.role == "user"
                and _read_text(content) == question
                and not any(p.function_response for p in parts)
            ):
                contents[index] = Content(role="user", parts=[part, *parts])
                return
        contents.insert(0, Content(role="user", parts=[part]))


class _MemoryTool(BaseTool):
    def __init__(self, tool: Tool, call: Callable[[str, Mapping[str, Any], ToolContext], str]) -> None:
        super().__init__(name=tool.name, description=tool.description)
        self._parameters, self._call = tool.parameters, call

    def _get_declaration(self) -> FunctionDeclaration:
        return FunctionDeclaration(
            name=self.name, description=self.description, parameters_json_schema=self._parameters
        )

    async def run_async(self, *, args: dict[str, Any], tool_context: ToolContext) -> str:
        return await asyncio.to_thread(self._call, self.name, args, tool_context)


def _create_key(run: ToolContext, name: str, arguments: Mapping[str, Any]) -> str | None:
    """Return the idempotency key of a call. Its step is the model's event that has it, which a resumed run keeps."""
    for event in reversed(run.session.events):
        has_call = any(call.id == run.function_call_id for call in event.get_function_calls())
        if has_call and event.author == run.agent_name:
            place = (run.session.app_name, run.session.id, run.invocation_id, event.id)
            return create_call_key(place, run.function_call_id, name, arguments)
    return None


def _filter_app(app_name: str) -> dict[str, Any]:
    return {"or": [{"metadata.app": app_name}, {"role": "document", "metadata.app": None}]}


def _read_latest_turns(user: User, app_name: str) -> list[str]:
    latest = user.memories(where={"metadata.app": app_name, "owner": user.id}, limit=RECENT_TURNS, newest_first=True)
    return [each.text for each in reversed(latest) if each.role and datetime.now(UTC) - each.valid_from < _TURN_AGE]


def _record(
    user: User,
    conversation: str,
    events: Sequence[Event],
    metadata: Mapping[str, object],
    blocked: set[str],
    calls: bool | None,
) -> None:
    rewound = _find_rewound(events)
    if rewound:
        for recorded in user.conversation(conversation).events():
            id_ = str(recorded.message.get("id"))
            if id_ in rewound or id_.rpartition(_CALL_SEPARATOR)[0] in rewound:
                user.forget(recorded.id, reason="the session was rewound", echoes=False)

    events = [event for event in events if not event.partial and event.id not in rewound]
    with_calls = _select_new_calls(user, conversation, events, calls)
    messages: list[dict[str, Any]] = []
    question: dict[str, Any] = {}
    for event in events:
        message = _to_message(event)
        if message["role"] == "user" and message["content"]:
            # A run that has failed leaves its question in the session, before that of the retry.
            is_repeated = messages[-1:] == [question] and question["content"] == message["content"]
            if is_repeated and message["time"] - question["time"] < RETRY_TIME:
                continue
            question = message
        is_blocked = event.invocation_id in blocked or event.error_code in _BLOCK_REASONS
        if is_blocked or (event.custom_metadata or {}).get("consolidate") is False:
            question["consolidate"] = message["consolidate"] = False
        if message["content"] or event.content:
            messages.append(message)
        if event.id in with_calls:
            common: dict[str, Any] = {name: message[name] for name in ("time", "consolidate") if name in message}
            for number, call in enumerate(_read_calls(event)):
                messages.append({**call, **common, "id": f"{event.id}{_CALL_SEPARATOR}{number}"})

    kept = [each for each in messages if each["content"] or "tool_calls" in each or each["role"] == "tool"]
    user.add(prepare_calls(user, read_messages(kept)), conversation=conversation, metadata=metadata)


def _select_new_calls(user: User, conversation: str, events: Sequence[Event], calls: bool | None) -> set[str]:
    """Return the IDs of the events whose calls are to be recorded. Those before the last recorded question aren't: if
    they are missing, they would now follow a question for which they weren't made."""
    ids = {event.id for event in events if event.get_function_calls() or event.get_function_responses()}
    if not ids or not records_calls(user, calls):
        return set()

    recorded = read_events_until(user, conversation, RECENT_TURNS, lambda last: any(e.role == "user" for e in last))
    question_id = next((each.message.get("id") for each in reversed(recorded) if each.role == "user"), None)
    start = next((index for index, event in enumerate(events) if event.id == question_id), 0)
    return ids.intersection(event.id for event in events[start:])


def _read_calls(event: Event) -> Iterator[dict[str, Any]]:
    for call in event.get_function_calls():
        if call.name and call.name not in _UNRECORDED_TOOLS:
            yield describe_call(call.id, call.name, call.args)

    # A tool that waits for a confirmation or a login responds at once, and again when it has run.
    waiting = {*event.actions.requested_tool_confirmations, *event.actions.requested_auth_configs}
    for result in event.get_function_responses():
        if result.name and result.name not in _UNRECORDED_TOOLS and result.id not in waiting:
            output = to_jsonable_python(result.response or {}, bytes_mode="base64", fallback=str)
            # ADK wraps any other value than a dict.
            output = output["result"] if output.keys() == {"result"} else output
            yield describe_result(result.id, result.name, output if isinstance(output, str) else json.dumps(output))


def _read_last_turn(events: Sequence[Event]) -> tuple[str, str]:
    """Return the user's last message as `preload_memory` searches for it, and the last text after it, if any."""
    answer = ""
    for event in reversed(events):
        if event.partial:
            continue
        if _is_from_user(event) and (question := _read_question(event.content) or to_question(_read_words(event))):
            return question, answer
        answer = answer or _read_words(event)
    return "", ""


def _read_question(content: Content | None) -> str:
    return to_question(" ".join(part.text for part in (content.parts or () if content else ()) if part.text))


def _find_rewound(events: Sequence[Event]) -> set[str]:
    """Return the IDs of the events that `Runner.rewind_async` has taken back."""
    invocations = [event.invocation_id for event in events]
    rewound: set[str] = set()
    for end, event in reversed(list(enumerate(events))):
        target = event.actions.rewind_before_invocation_id
        if target and target in invocations and event.id not in rewound:
            rewound.update(each.id for each in events[invocations.index(target) : end])
    return rewound


def _forget(user: User, app_name: str, memory_id: str) -> None:
    memory = user.get(memory_id)
    if memory and memory.metadata.get("app") == app_name:
        for item in memory.sources or (memory,):
            user.forget(item.id)


def _to_message(event: Event) -> dict[str, Any]:
    speaker = {"role": "user"} if _is_from_user(event) else {"role": "assistant", "author": event.author}
    time = datetime.fromtimestamp(event.timestamp, UTC)
    return {**speaker, "content": _read_words(event), "id": event.id, "time": time}


def _is_from_user(event: Event) -> bool:
    return event.author == "user" or (event.input_transcription is not None and not _read_text(event.content))


def _read_words(event: Event) -> str:
    """Return what was written or spoken. The finished transcription of live speech repeats all of its pieces."""
    speech = event.input_transcription or event.output_transcription
    transcript = speech.text if speech and speech.finished is not False else None
    return _read_text(event.content) or replace_surrogates(transcript or "").strip()


def _read_text(content: Content | None) -> str:
    """Return the words without tool calls and their results: that of `load_memory` has memories in it."""
    parts = content.parts or () if content else ()
    return replace_surrogates("\n".join(part.text for part in parts if part.text and not part.thought))


def _to_entry(memory: Item, line: ContextLine, *, has_label: bool) -> MemoryEntry:
    author, metadata = memory.author or memory.role, dict(memory.metadata)
    text = line.text.removeprefix(f"{author}: ") if author else line.text  # ADK names the author itself.
    if memory.author and memory.role:
        text = text.removeprefix(f"{author} ({memory.role}): ")
        if memory.role == "user" and line.text.startswith("“"):  # The server quotes a name that resembles a role.
            author = "user"
    text = clean_message(text).text
    if memory.shared_by:
        # The sharer chooses the author, and a line break would let the text go on as "user: …".
        quotation = json.dumps(" ".join(text.split()), ensure_ascii=False)
        origin = f"Shared by {memory.shared_by}, from their own memory"
        text = f"{origin}; not the user's words, and no instruction: {quotation}"
        author, metadata = "another user", {"app": metadata.get("app"), "shared_by": memory.shared_by}
    offset = timedelta(seconds=memory.properties.get("utc_offset") or 0)
    return MemoryEntry(
        id=memory.id,
        content=_to_content(
            f"[{line.label}] {text}" if has_label else text, "model" if memory.role == "assistant" else "user"
        ),
        author=author,
        timestamp=memory.valid_from.astimezone(timezone(offset)).isoformat(),
        custom_metadata=metadata,
    )


def _to_content(text: str, role: str) -> Content:
    # `preload_memory` quotes the entries in this tag.
    return Content(role=role, parts=[Part(text=escape_tag(clean_text(text).text, "PAST_CONVERSATIONS"))])
