"""Find the known messages in a history that neither starts with its conversation nor continues its last events.

Such are the last turns with another answer, the last turns after a summary, and a retry that arrives after the next
turn. Equal words may also be said again, so a short turn alone proves nothing.
"""

from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from itertools import takewhile
from typing import Any

from .event_keys import RETRY_TIME, chain_keys, has_other_metadata, to_own_key
from .messages import Message

_DISTINCT_ANSWER_BYTES = 20
"""A model hardly gives an answer of this length twice, unlike "Noted."."""
_Events = Sequence[Mapping[str, Any]]


def align_keys(
    messages: Sequence[Message], keys: list[str], events: _Events, metadata: Mapping[str, Any] | None
) -> list[str]:
    """Return the `keys` of the messages, with those of the last `events` for the messages that repeat these."""
    if not events or keys != chain_keys(messages, events[-1]["externalKey"] or ""):
        return _align_reordered(messages, keys, events)
    places = _find_places(messages, events)
    if not places or not _is_resent(messages, events, places, metadata):
        return keys
    new = iter(
        chain_keys([each for n, each in enumerate(messages) if n not in places], events[-1]["externalKey"] or "")
    )
    return [events[places[n]]["externalKey"] if n in places else next(new) for n in range(len(messages))]


def _align_reordered(messages: Sequence[Message], keys: list[str], events: _Events) -> list[str]:
    """A new beginning is recorded after the turns that it precedes. If that history comes again, these look new."""
    recorded = [event["externalKey"] or "" for event in events[-len(messages) :]]
    count = len(list(takewhile(lambda key: key in recorded, keys)))
    rest = messages[count:]
    if not count or len(recorded) < len(messages) or sum(message.role == "user" for message in rest) < 2:
        return keys
    is_same = all(key.startswith(to_own_key(each) or each.digest) for each, key in zip(rest, recorded, strict=False))
    return keys[:count] + recorded[: len(rest)] if is_same else keys


def _find_places(messages: Sequence[Message], events: _Events) -> dict[int, int]:
    """Return the index of an equal event by the index of each message, preferring long and late runs. What follows the
    message of the latest event is new. One with an ID or a time is known by its key alone."""
    names = [to_own_key(message) or message.digest for message in messages]
    recorded = [(event["externalKey"] or "") for event in events]
    places: dict[int, int] = {}

    def measure_run(index: int, place: int) -> int:
        pairs = zip(names[index:], recorded[place:], strict=False)
        return len(list(takewhile(lambda pair: pair[1].startswith(pair[0]), pairs)))

    for index, name in enumerate(names):
        if index not in places:
            runs = ((measure_run(index, place), place) for place, key in enumerate(recorded) if key.startswith(name))
            length, start = max(runs, default=(0, 0))
            places |= {index + n: start + n for n in range(length)}
            recorded[start : start + length] = [""] * length
    # A new question may get the same short answer as an earlier one.
    anchors = [index for index in places if places.get(index - 1) == places[index] - 1]
    end = max(anchors, key=places.__getitem__, default=-1)
    return {index: place for index, place in places.items() if index <= end}


def _is_resent(
    messages: Sequence[Message], events: _Events, places: Mapping[int, int], metadata: Mapping[str, Any] | None
) -> bool:
    end, questions = max(places), [index for index in places if messages[index].role == "user"]
    if not questions:
        return False
    question = events[places[questions[-1]]]
    is_distinct = any(
        index - 1 in places and index > questions[0] and _is_distinct_answer(messages[index], events)
        for index in places
    )
    if all(event["role"] != "user" for event in events[places[end] + 1 :]):
        has_lead = len(places) == end + 1 and questions[0] > 0  # The window begins with the answer before its question.
        return is_distinct or has_lead or len(questions) > 1
    if len(places) < len(messages) or has_other_metadata(question["metadata"], metadata):
        return False
    time = messages[questions[-1]].other_time
    if time and datetime.fromisoformat(time) != datetime.fromisoformat(question["validFrom"]):
        return False
    is_recent = datetime.now(UTC) - datetime.fromisoformat(question["recordedAt"]) < RETRY_TIME
    if not question["consolidate"] and not messages[questions[-1]].consolidate:
        return is_recent or is_distinct
    return is_recent and is_distinct


def _is_distinct_answer(message: Message, events: _Events) -> bool:
    if message.role != "assistant" or len(message.text.encode()) < _DISTINCT_ANSWER_BYTES:
        return False
    digest = message.digest
    return sum((event["externalKey"] or "").startswith(digest) for event in events) == 1
