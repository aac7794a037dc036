"""Record a turn once, although a framework gives its messages new IDs and times when it runs the turn again."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from itertools import groupby
from typing import Any

from memql.client import ConflictError, Item, User
from memql.client.conversation import TURN_EVENTS, WITHDRAWN
from memql.client.event_keys import RETRY_TIME, has_other_metadata
from memql.client.messages import Message
from memql.client.variables import to_variable


def record_turn(
    user: User,
    conversation: str,
    messages: Sequence[Message],
    metadata: Mapping[str, Any] | None,
    *,
    previous_question: str | None,
    is_resumed: bool = False,
) -> None:
    """Record the user's last messages and the replies. If they run the last recorded turn again, record only the new
    replies, in place of the discarded ones.

    `previous_question` is the user's message before this turn in the framework's history, which tells a retry from
    words that are said again. A turn `is_resumed` if an earlier run has begun it.
    """
    # A run that has failed leaves its question in the history, before that of the retry.
    messages = [next(same) for _, same in groupby(messages, lambda each: (each.digest, each.consolidate))]
    questions = [message for message in messages if message.role == "user"]
    transcript = user.conversation(conversation)
    events = transcript.events(len(messages) + TURN_EVENTS) if questions else []
    recorded = _find_same_turn(events, questions, metadata, previous_question, is_resumed)
    recorded_texts, texts = ({(each.role, each.text) for each in turn} for turn in (recorded, messages))
    new = [message for message in messages if (message.role, message.text) not in recorded_texts]
    record = transcript.add if all(message.id or message.time for message in new) else transcript.append
    record(new, metadata=metadata)
    authors = {None, *(message.author for message in messages)}  # Several agents may answer one question.
    for event in () if is_resumed else recorded:
        if event.role == "assistant" and event.author in authors and (event.role, event.text) not in texts:
            withdraw_event(user, event)


def withdraw_event(user: User, event: Item) -> bool:
    """Forget an event so that it can be added again, and return whether nobody has been faster."""
    try:
        user.forget(event.id, reason=WITHDRAWN)
    except ConflictError as error:
        if error.code != "RETIRED":
            raise
        return False
    return True


def _find_same_turn(
    events: Sequence[Item],
    questions: Sequence[Message],
    metadata: Mapping[str, Any] | None,
    previous_question: str | None,
    is_resumed: bool,
) -> Sequence[Item]:
    """Return the events of the last turn if the `questions` run it again, else none."""
    spoken = [event for event in events if event.role == "user"]
    earlier, last = spoken[: -len(questions)], spoken[-len(questions) :]
    if not last or [event.text for event in last] != [question.text for question in questions]:
        return []
    turn = events[events.index(last[0]) :]
    if is_resumed:
        return turn
    if questions[-1].consolidate is False and last[-1].properties.get("consolidate") is not False:
        return []
    has_same_place = previous_question != last[-1].text and previous_question == (earlier[-1].text if earlier else None)
    if has_same_place and earlier:
        return turn
    # An agent without a history may be told the same each day, or in each project.
    is_recent = datetime.now(UTC) - last[-1].recorded_at < RETRY_TIME
    is_same_request = is_recent and not has_other_metadata(last[-1].metadata, to_variable(metadata))
    return turn if is_same_request and (has_same_place or turn[-1].role == "user") else []
