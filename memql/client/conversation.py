"""Asynchronous access to the messages of one conversation."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from . import operations
from .connection import AsyncConnection
from .context import AsyncContext
from .core.errors import ConflictError, NotFoundError, OperationError
from .earlier_keys import apply_earlier_keys, may_have_earlier_keys
from .event_batches import split_batches, without_large_data, without_recorded
from .event_keys import (
    assign_keys,
    create_own_key,
    find_discarded,
    find_message_ids,
    has_other_metadata,
    is_one_turn,
    shares_answer,
)
from .messages import Message, Messages, read_messages
from .questions import Question, read_question
from .resent_history import align_keys
from .results import Added, Item
from .variables import Lifetime, check_boolean, to_expiry, to_variable, without_none

PAGE_SIZE = 200
COMPARED_EVENTS = 999
"""The last events with which added messages are compared."""
TURN_EVENTS = 20
"""Further events that are read to see whether a conversation is still in its first turn, or has another answer."""
WITHDRAWN = "withdrawn by the application"
"""With this reason, the server records a forgotten message again when it is added again."""
_ALREADY_CONSOLIDATED = (
    "`consolidate` has no effect on a message that was recorded without it; forget its memory instead"
)


class AsyncConversation:
    """The messages that a user has exchanged under one key, in their order. `User.conversation` returns it."""

    def __init__(self, connection: AsyncConnection, key: str, user_name: str | None) -> None:
        self.key: str = to_variable(key)
        self._connection = connection
        self._user_name = user_name

    def __repr__(self) -> str:
        return f"<conversation {self.key!r} of {self._connection.principal!r}>"

    async def add(
        self,
        messages: Messages,
        *,
        metadata: Mapping[str, Any] | None = None,
        expires: Lifetime | None = None,
        consolidate: bool = True,
    ) -> Added:
        """Record those of the `messages` that are new, without the system's. `metadata`, `expires` and `consolidate`
        are those of `User.add`."""
        given = self._read_messages(messages, consolidate)
        spoken = [message for message in given if message.role != "system"]
        if not spoken:
            return Added((), 0, len(given))
        first_key, last_events = await self._read_keys(spoken, metadata)
        last_keys = [event["externalKey"] for event in last_events[-len(spoken) :]]
        if may_have_earlier_keys(spoken, [first_key, *last_keys]):
            spoken = apply_earlier_keys(spoken, await self.events(len(spoken) + TURN_EVENTS))
        assigned = assign_keys(spoken, first_key, last_keys)
        keys = align_keys(spoken, assigned, last_events, to_variable(metadata))
        # What the alignment leaves over may be erased, which the server can tell only from the whole history.
        recorded = set(last_keys if keys == assigned else ())
        common = without_none(metadata=metadata, validTo=to_expiry(expires))
        events = [
            message.to_event(self._user_name) | common | without_none(externalKey=key, messageId=message_id)
            for message, key, message_id in zip(spoken, keys, find_message_ids(spoken), strict=True)
            if key not in recorded
        ]
        kept_out = {key for message, key in zip(spoken, keys, strict=True) if message.consolidate is False}
        if any(event["consolidate"] and event["externalKey"] in kept_out for event in last_events):
            self._connection.state.warn_once(_ALREADY_CONSOLIDATED)
        ids = await self._record(events)
        for id_ in find_discarded(spoken, keys, last_events):
            await self._withdraw(id_)
        return Added(ids, len(spoken) - len(ids), len(given) - len(spoken))

    async def append(
        self,
        messages: Messages,
        *,
        metadata: Mapping[str, Any] | None = None,
        expires: Lifetime | None = None,
        consolidate: bool = True,
    ) -> tuple[str, ...]:
        """Record all of the `messages`, even if they repeat earlier ones, for an exact transcript. Return their IDs.
        `metadata`, `expires` and `consolidate` are those of `User.add`."""
        common = without_none(metadata=metadata, validTo=to_expiry(expires))
        events = []
        for message in self._read_messages(messages, consolidate):
            event = message.to_event(self._user_name) | common
            has_user_name = "author" in event and not message.author
            events.append(event | {"externalKey": create_own_key()} if has_user_name else event)
        return await self._record(events)

    async def set_consolidation(self, enabled: bool) -> None:
        """Say whether later messages of this conversation become memories. Unless that is `enabled`, they are only kept
        in the transcript, through whichever interface they come. The server keeps this, also after `clear`.

        >>> ann.conversation("incognito").set_consolidation(False)
        """
        fields = {"stream": {"key": self.key}, "events": [], "consolidateStream": check_boolean(enabled, "`enabled`")}
        await self._connection.execute(operations.RECORD_EVENTS, {"input": fields})

    async def set_fiction(self, enabled: bool = True) -> None:
        """Say whether this conversation is fiction, with its earlier messages. If that is `enabled`, nothing is derived
        from it, and only a context with its key as `conversation` quotes it. The server keeps this, also after `clear`.

        >>> ann.conversation("quest").set_fiction()
        """
        fields = {"stream": {"key": self.key}, "events": [], "fiction": check_boolean(enabled, "`enabled`")}
        receipt = (await self._connection.execute(operations.RECORD_EVENTS, {"input": fields}))["result"]
        self._connection.state.note_events(self._connection.principal, receipt["position"])

    async def events(self, last: int | None = None) -> list[Item]:
        """Return all events, or as many as `last` from the end, the oldest first. A conversation that does not exist
        has none."""
        events: list[Item] = []
        cursor = None
        while last is None or len(events) < last:
            count = PAGE_SIZE if last is None else min(PAGE_SIZE, last - len(events))
            variables = {"stream": {"key": self.key}, "last": count, "before": cursor}
            try:
                page = (await self._connection.execute(operations.EVENTS, variables))["result"]
            except NotFoundError:
                return []
            events[:0] = map(Item.parse, page["nodes"])
            if not page["pageInfo"]["hasPreviousPage"]:
                break
            cursor = page["pageInfo"]["startCursor"]
        return events

    async def messages(self, last: int | None = None) -> list[dict[str, Any]]:
        """Return all messages, or as many as `last` from the end, as they were added; objects of SDKs as dicts."""
        return [event.message for event in await self.events(last)]

    async def recap(self, question: Question = "", max_tokens: int = 1_000) -> AsyncContext:
        """Return what was asked, what was done with tools and what is open, for an agent that has lost its history.
        The text has at most `max_tokens`, and prefers what the `question` names. It is empty if the conversation is.

        >>> prompt = f"So far:\\n{ann.conversation('c1').recap(max_tokens=500)}"
        """
        text = read_question(question, self._connection.state.warn_once)
        variables = {"conversation": self.key, "question": text, "maxTokens": max_tokens}
        return AsyncContext.parse(await self._connection.read(operations.RECAP, variables), text, self._connection)

    async def pop(self) -> dict[str, Any] | None:
        """Forget the last message, with what was derived from it. Return it, or None if there is none. It can be added
        again, as in a retry."""
        while events := await self.events(last=1):
            if await self._withdraw(events[0].id):
                return events[0].message
        return None

    async def clear(self) -> None:
        """Forget all messages, with what was derived from them. The key can then be used again."""
        try:
            await self._connection.execute(operations.FORGET, {"input": {"kind": "Stream", "key": self.key}})
        except (NotFoundError, ConflictError) as error:
            if error.code not in ("NOT_FOUND", "RETIRED"):
                raise

    def _read_messages(self, messages: Messages, consolidate: bool) -> list[Message]:
        given = read_messages(messages, self._connection.state.warn_once)
        return (
            given
            if check_boolean(consolidate, "`consolidate`")
            else [replace(each, consolidate=False) for each in given]
        )

    async def _withdraw(self, id_: str) -> bool:
        """Forget an event, and return whether nobody has been faster."""
        try:
            await self._connection.execute(operations.FORGET, {"input": {"id": id_, "reason": WITHDRAWN}})
        except ConflictError as error:
            if error.code != "RETIRED":
                raise
            return False
        # The next read waits for the tasks and amounts that change back.
        self._connection.state.note_events(self._connection.principal, self._connection.position)
        return True

    async def _read_keys(
        self, messages: Sequence[Message], metadata: Mapping[str, Any] | None
    ) -> tuple[str | None, list[Mapping[str, Any]]]:
        """Return the external key of the first event, and the last events with their keys. There is no first key for
        one turn after several: if that equals the first turn, it is said again. Nor is there one for another chat
        that begins alike, as its `metadata` shows."""
        is_turn = len(messages) > 1 and is_one_turn(messages)
        count = min(len(messages) + (TURN_EVENTS if len(messages) > 1 else 0), COMPARED_EVENTS)
        try:
            data = await self._connection.execute(operations.EVENT_KEYS, {"stream": {"key": self.key}, "last": count})
        except NotFoundError:
            return None, []
        first, last = ([node["externalKey"] for node in data[name]["nodes"]] for name in ("first", "last"))
        has_later_turn = first != last[:1] or sum(node["role"] == "user" for node in data["last"]["nodes"]) > 1
        has_changed = any(
            has_other_metadata(node["metadata"], to_variable(metadata)) for node in data["first"]["nodes"]
        )
        is_other_chat = has_changed and first == last[:1] and not shares_answer(messages, data["last"]["nodes"])
        return None if (is_turn and has_later_turn) or is_other_chat else next(iter(first), None), data["last"]["nodes"]

    async def _record(self, events: Sequence[Mapping[str, Any]]) -> tuple[str, ...]:
        """Record events, and return the IDs of those that are new."""
        return tuple([id_ for batch in split_batches(events) for id_ in await self._record_batch(batch)])

    async def _record_batch(self, events: Sequence[Mapping[str, Any]]) -> list[str]:
        while events:
            variables = {"input": {"stream": {"key": self.key}, "events": events}}
            try:
                receipt = (await self._connection.execute(operations.RECORD_EVENTS, variables))["result"]
            except ConflictError as error:
                events = without_recorded(events, error)
            except OperationError as error:
                if error.code != "LIMIT_EXCEEDED":
                    raise
                events = without_large_data(events, error, self._connection.state.warn_once)
            else:
                self._connection.state.note_events(self._connection.principal, receipt["position"])
                unchanged = set(receipt["unchangedIds"])
                return [id_ for id_ in dict.fromkeys(receipt["ids"]) if id_ not in unchanged]
        return []
