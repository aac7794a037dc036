"""Load the fields `sentences` of goals, tasks and insights, and `periods` of goals."""

from collections.abc import Sequence
from typing import cast

from engine.database.read.tracked_items import read_cited_sentences
from engine.memory.reads.amounts import OwnerAmounts
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError
from memql.errors import invalid
from server.graphql.connections.response_builder import ResponseBuilder, ValueLookup
from server.graphql.execution.selection import RequestedField, nested_fields
from server.graphql.types.items import DEFAULT_PERIODS, MAX_PERIODS, GoalPeriod, ItemSentence, Memory
from server.graphql.types.nodes import Event
from server.graphql.types.scalars import Timestamp


def load_sentences(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
    """Load the sentences of all items of a level."""
    sentences = read_cited_sentences(builder.view, parents)
    roots = sorted({sentence.memory.root for own in sentences.values() for sentence in own})
    memories = builder.items_by_root(roots, nested_fields(field.inner, "memory"))
    events = _load_events(builder, roots, field) if any(each.name == "event" for each in field.inner) else {}
    return lambda state: [
        ItemSentence(
            text=sentence.text,
            said_at=Timestamp(sentence.memory.valid_from),
            is_doubt=sentence.is_doubt,
            memory=cast(Memory, memories[sentence.memory.root]),
            event=events.get(sentence.memory.root),
        )
        for sentence in sentences.get(state.root, ())
    ]


def _load_events(builder: ResponseBuilder, memories: Sequence[int], field: RequestedField) -> dict[int, Event]:
    """Return the event that each memory quotes, by the root of the memory, unless that event is forgotten."""
    sources = builder.view.sources(memories)
    roots = {memory: own[0].root for memory, own in sources.items() if own and own[0].died > builder.view.position}
    events = builder.items_by_root(roots.values(), nested_fields(field.inner, "event"))
    return {memory: cast(Event, events[root]) for memory, root in roots.items()}


def load_periods(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
    """Load the periods of all goals of a level. The amounts of each owner are read once."""
    limit = field.arguments.get("last", DEFAULT_PERIODS)
    if not 0 <= limit <= MAX_PERIODS:
        raise RefusedError(invalid("INVALID_VALUE", f"`last` can't be {limit}", "last", f"0 to {MAX_PERIODS}"))
    amounts = {owner: OwnerAmounts(builder.view, owner) for owner in {goal.owner for goal in parents}}
    return lambda goal: [
        GoalPeriod(
            first_day=each.first_day.isoformat(), last_day=each.last_day.isoformat(), total=each.total, unit=each.unit,
            count=each.count,
        )
        for each in amounts[goal.owner].sum_periods(goal, limit)
    ]  # fmt: skip
