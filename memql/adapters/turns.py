"""Record a turn once, although a framework gives its messages new IDs and times when it runs the turn again."""

from collections.abc import Callable, Mapping, Sequence
from datetime import UTC, datetime
from itertools import groupby
from typing import Any

from memql.client import ConflictError, Item, User
from memql.client.conversation import TURN_EVENTS, WITHDRAWN
from memql.client.event_keys import RETRY_TIME, has_other_metadata
from memql.client.messages import Message
from memql.client.variables import to_variable

from .calls import EarlierCalls, is_call_message, prepare_calls

_GROWTH = 8
"""The factor by which more events are read if the last ones are all calls."""


def record_turn(
    user: User,
    conversation: str,
    messages: Sequence[Message],
    metadata: Mapping[str, Any] | None,
    *,
    previous_question: str | None,
    is_resumed: bool = False,
    earlier_calls: EarlierCalls | None = None,
) -> EarlierCalls:
    """Record the user's last messages, the calls of tools and the replies. If they run the last recorded turn again,
    record only the new calls, and the new replies in place of the discarded ones. The earlier calls stay, since they
    were made. Return these: a turn that is recorded in parts passes them as `earlier_calls` with its next part.

    `previous_question` is the user's message before this turn in the framework's history, which tells a retry from
    words that are said again. A turn `is_resumed` if an earlier run has begun it.
    """
    messages = prepare_calls(user, messages)
    # A run that has failed leaves its question in the history, before that of the retry.
    messages = [next(same) for _, same in groupby(messages, lambda each: (each.digest, each.consolidate))]
    questions = [message for message in messages if message.role == "user"]
    transcript = user.conversation(conversation)
    events = _read_last_turns(user, conversation, questions, len(messages) + TURN_EVENTS) if questions else []
    recorded = _find_same_turn(events, questions, metadata, previous_question, is_resumed)
    if questions or earlier_calls is None:
        calls = [event.message for event in recorded if not is_spoken(event)]
        earlier_calls = EarlierCalls(calls, is_resumed=is_resumed)

    recorded = list(filter(is_spoken, recorded))
    recorded_texts, texts = ({(each.role, each.text) for each in turn} for turn in (recorded, messages))
    new = [each for each in messages if is_call_message(each) or (each.role, each.text) not in recorded_texts]
    new = earlier_calls.remove_from(new)
    record = transcript.add if all(message.id or message.time for message in new) else transcript.append
    record(new, metadata=metadata)

    authors = {None, *(message.author for message in messages)}  # Several agents may answer one question.
    for event in () if is_resumed else recorded:
        if event.role == "assistant" and event.author in authors and (event.role, event.text) not in texts:
            withdraw_event(user, event)
    return earlier_calls


def is_spoken(event: Item) -> bool:
    """Return whether an event is neither a call without words nor a result."""
    return bool(event.text) and event.role != "tool"


def read_spoken_events(user: User, conversation: str, count: int) -> list[Item]:
    """Return the last events that are no calls or results."""
    events = read_events_until(user, conversation, count, lambda events: sum(map(is_spoken, events)) >= count)
    return list(filter(is_spoken, events))[-count:]


def read_events_until(
    user: User, conversation: str, count: int, is_enough: Callable[[Sequence[Item]], bool]
) -> list[Item]:
    """Return the last `count` events, or more until they are enough: a turn may have any number of calls."""
    transcript = user.conversation(conversation)
    while len(events := transcript.events(count)) == count and not is_enough(events):
        count *= _GROWTH
    return events


def withdraw_event(user: User, event: Item) -> bool:
    """Forget an event so that it can be added again, and return whether nobody has been faster."""
    try:
        user.forget(event.id, reason=WITHDRAWN)
    except ConflictError as error:
        if error.code != "RETIRED":
            raise
        return False
    return True


def _read_last_turns(user: User, conversation: str, questions: Sequence[Message], count: int) -> list[Item]:
    """Return enough of the last events to tell whether the `questions` run the last turn again."""

    def is_enough(events: Sequence[Item]) -> bool:
        texts = [event.text for event in events if event.role == "user"]
        return len(texts) > len(questions) or (bool(texts) and texts[-1] != questions[-1].text)

    return read_events_until(user, conversation, count, is_enough)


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
