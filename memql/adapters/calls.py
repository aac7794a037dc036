"""Record the calls of tools that an agent has made, as messages of OpenAI's format: each call, and then its result."""

import json
import time
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from memql.client import ForbiddenError, NotFoundError, User, operations
from memql.client.event_keys import to_own_key
from memql.client.messages import Message, read_messages
from memql.client.variables import check_boolean
from memql.text.call_formats import ToolCall, ToolResult, read_calls, read_results
from memql.text.call_outcomes import is_own_tool
from memql.text.excerpts import create_excerpt

from .call_spool import SpooledCall

VALUE_CHARACTERS = 20_000
"""What is recorded of the arguments of a call, and of its result."""
SETTING_SECONDS = 60
"""For how long the tenant's setting isn't read again."""


@dataclass(slots=True)
class _Exchange:
    """A call and its result, with their messages. A turn that is paused or resumed has only one of them."""

    call: ToolCall | None = None
    call_message: Message | None = None
    result: ToolResult | None = None
    result_message: Message | None = None


def check_calls(calls: bool | None) -> bool | None:
    return None if calls is None else check_boolean(calls, "`calls`")


def records_calls(user: User, calls: bool | None) -> bool:
    """Return the option `calls`, or without it whether the tenant reads calls. What tools return isn't stored for a
    tenant that has no use for it."""
    if calls is not None:
        return calls

    state = user._connection.state
    if time.monotonic() >= state.reads_calls_until:
        try:
            state.reads_calls = _fetch_setting(user)
        except NotFoundError:  # The first message creates the tenant, and a new one reads calls.
            return True
        state.reads_calls_until = time.monotonic() + SETTING_SECONDS
    return state.reads_calls


def _fetch_setting(user: User) -> bool:
    try:
        return bool(user._connection.execute(operations.READS_CALLS, {})["result"]["settings"]["readCalls"])
    except ForbiddenError:  # A key may allow only writing.
        return False


def describe_call(call_id: str | None, tool: str, arguments: Any) -> dict[str, Any]:
    """Return the message of one call."""
    call = {"id": call_id or tool, "type": "function", "function": {"name": tool, "arguments": arguments}}
    return {"role": "assistant", "content": "", "tool_calls": [call]}


def describe_result(call_id: str | None, tool: str, output: Any, *, is_error: bool = False) -> dict[str, Any]:
    """Return the message of a result. `output` is a text, a value of JSON or a list of content parts."""
    message = {"role": "tool", "content": output, "tool_call_id": call_id or tool}
    return {**message, "is_error": True} if is_error else message


def is_call_message(message: Message) -> bool:
    """Return whether a message is a call without words, or a result."""
    return message.role == "tool" or (not message.text and bool(message.original.get("tool_calls")))


def prepare_calls(user: User, messages: Sequence[Message]) -> list[Message]:
    """Return the messages with each result right after its call, both masked and shortened. The calls of the memory's
    own tools are left out: their results would keep what is forgotten later."""
    prepared = []
    for entry in _pair(messages):
        if isinstance(entry, Message):
            prepared.append(entry)
        elif not _is_own(user, entry):
            prepared += _shorten(entry)
    return prepared


def record_calls(user: User, conversation: str, calls: Sequence[SpooledCall], metadata: Mapping[str, Any]) -> None:
    """Record the calls of a coding agent, each once however often it is sent."""
    entries = []
    for call in calls:
        identity = {"id": call.id, "created_at": call.time}
        entries.append(describe_call(call.id, call.tool, json.dumps(call.arguments)) | identity)
        if call.output is not None:
            entries.append(describe_result(call.id, call.tool, call.output, is_error=call.is_error) | identity)

    # `add` would take the calls for a history, and withdraw what another process has recorded between them.
    events = {to_own_key(message): message.to_event(None) for message in read_messages(entries)}
    user.conversation(conversation)._record(
        [event | {"externalKey": key, "metadata": metadata} for key, event in events.items()]
    )


class EarlierCalls:
    """The recorded calls of a turn that is run again or resumed. Each stands for one call of the new run."""

    def __init__(self, messages: Sequence[Mapping[str, Any]] = (), *, is_resumed: bool = False) -> None:
        entries = _pair(read_messages(messages, lambda _: None))
        self._exchanges = [entry for entry in entries if isinstance(entry, _Exchange)]
        self._is_resumed = is_resumed

    def remove_from(self, messages: Sequence[Message]) -> list[Message]:
        """Return prepared messages without the calls and results that are recorded."""
        if not self._exchanges:
            return list(messages)

        remaining = []
        for entry in _pair(messages):
            if isinstance(entry, Message):
                remaining.append(entry)
            elif (earlier := self._take(entry)) is None:
                remaining += filter(None, (entry.call_message, entry.result_message))
            elif entry.result_message and not earlier.result:
                remaining.append(entry.result_message)
        return remaining

    def _take(self, exchange: _Exchange) -> _Exchange | None:
        for index, earlier in enumerate(self._exchanges):
            if self._is_same(earlier, exchange):
                return self._exchanges.pop(index)
        return None

    def _is_same(self, earlier: _Exchange, later: _Exchange) -> bool:
        """A model gives its calls new IDs in each run. One with another result is another deed, and both are kept."""
        if not (earlier.call and later.call):
            return earlier.result == later.result
        if (earlier.call.tool, earlier.call.arguments) != (later.call.tool, later.call.arguments):
            return False
        if self._is_resumed:
            return earlier.call.id == later.call.id
        if earlier.result and later.result:
            return replace(earlier.result, id="") == replace(later.result, id="")
        return not earlier.result


def _pair(messages: Sequence[Message]) -> list[Message | _Exchange]:
    """Return what was said, and the exchanges in the places of their calls."""
    entries: list[Message | _Exchange] = []
    open_calls: dict[str, list[_Exchange]] = {}
    for message in messages:
        if not is_call_message(message):
            entries.append(message)
            continue

        for call in read_calls(message.original):
            entries.append(exchange := _Exchange(call, message))
            open_calls.setdefault(call.id, []).append(exchange)

        for result in read_results(message.original):
            # Parallel calls without IDs are answered in their order.
            if waiting := open_calls.get(result.id):
                exchange = waiting.pop(0)
            else:
                entries.append(exchange := _Exchange())
            exchange.result = result
            exchange.result_message = message
    return entries


def _is_own(user: User, exchange: _Exchange) -> bool:
    output = exchange.result.output if exchange.result else None
    if (call := exchange.call) is None:
        return is_own_tool("", {}, output)
    is_known = user._connection.state.is_own_call(call.tool, call.arguments)
    return is_known or is_own_tool(call.tool, call.arguments, output)


def _shorten(exchange: _Exchange) -> Iterator[Message]:
    if (call := exchange.call) and (message := exchange.call_message):
        arguments = create_excerpt(call.arguments, VALUE_CHARACTERS)
        yield _replace_fields(message, describe_call(call.id, call.tool, arguments))

    if (result := exchange.result) and (message := exchange.result_message):
        output = create_excerpt(result.output, VALUE_CHARACTERS)
        yield _replace_fields(message, describe_result(result.id, "", output, is_error=result.is_error))


def _replace_fields(message: Message, fields: Mapping[str, Any]) -> Message:
    (changed,) = read_messages({**message.original, **fields})
    return replace(changed, other_time=message.other_time, consolidate=message.consolidate)
