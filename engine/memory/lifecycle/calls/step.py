"""The step of consolidation that gives each call of a tool an item, which contexts quote and queries count.

A call is derived from the question of its turn, from its own event and from that of its result. It can't do without any
of them, so it is forgotten, withheld and erased with each. It gets no vector, labels or facts.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence

import structlog

from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.batch import GONE_SOURCE_CODES, WORKER, StepContext, is_temporary
from engine.memory.lifecycle.calls.pairing import MAX_ID_CHARACTERS, PairedCall, pair_calls, read_call_message
from engine.memory.lifecycle.calls.written_nodes import link_written_nodes, split_output
from engine.model.commands import AddItem, Command, Link, RetireItem, Values
from engine.model.local_time import known_from, known_until
from engine.model.messages import inherit_metadata
from engine.model.record_format import Receipt
from engine.model.state import ItemState
from engine.runtime.priorities import current_turn
from engine.runtime.refusals import RefusedError, describe_for_log
from engine.runtime.turns import InTurns
from memql.catalog.kinds import CALL_KIND
from memql.text.call_outcomes import find_error, is_own_tool, is_read_only
from memql.text.excerpts import create_excerpt
from memql.types.values import Value, instant

log = structlog.get_logger(__name__)

_RESULT_CHARACTERS, _ARGUMENT_CHARACTERS, _ERROR_CHARACTERS, _NAME_CHARACTERS = 4_000, 2_000, 300, 200
"""What an item keeps. The events have the rest."""
_CALLS_PER_TURN = 32
"""Calls that are committed together, before other users get a turn."""
_NOT_READ_REASON = "its result is kept out of memory"
_SETTLED_CODES = (*GONE_SOURCE_CODES, "EXTERNAL_KEY_TAKEN", "RETIRED")
"""Refusals because somebody has forgotten or erased the call or one of its events meanwhile."""


def record_calls(context: StepContext, events: Sequence[ItemState]) -> InTurns[int]:
    """Write the calls that these events make or answer, and return their number. Those that exist stay as they are."""
    catalog = context.tenant.catalog
    if not catalog.settings.reads_calls or catalog.is_own_kind(CALL_KIND):
        return 0
    messages = {event.id: message for event in events if (message := read_call_message(event))}
    if not messages:
        return 0

    streams: dict[int, list[ItemState]] = defaultdict(list)
    for event in events:
        streams[event.stream].append(event)
    calls: list[PairedCall] = []
    with context.read_view() as view:
        for stream_events in streams.values():
            if any(event.id in messages for event in stream_events):
                calls += pair_calls(view, stream_events, messages)

    count = 0
    for start in range(0, len(calls), _CALLS_PER_TURN):
        if start:
            yield
        current_turn().give_way()
        with context.read_view() as view:
            commands = [command for each in calls[start : start + _CALLS_PER_TURN] for command in _plan(view, each)]
        count += _write(context, commands)
    return count


def _plan(view: ReadView, paired: PairedCall) -> Iterator[Command]:
    call = paired.call
    output, written = split_output(paired.result.output if paired.result else None)
    is_unread = paired.is_off_record or not view.catalog.settings.reads_tool(call.tool)
    if is_unread or is_own_tool(call.tool, call.arguments, output):
        if paired.stored:
            yield RetireItem(id=paired.stored.id, reason=_NOT_READ_REASON)
        return

    event = paired.event
    valid_from = instant(known_from(event))
    ends = [end for source in (event, *paired.sources) if (end := known_until(source))]
    links = [
        Link(kind="DERIVED_FROM", target=source.id, valid_from=valid_from, properties={"essential": True})
        for source in paired.sources
    ]
    links += link_written_nodes(view, event, written)
    yield AddItem(
        kind=CALL_KIND,
        owner=event.owner,
        domain=event.domain,  # type: ignore[arg-type]
        valid_from=valid_from,
        valid_to=min((end for end in ends if end > valid_from), default=None),
        external_key=paired.key,
        on_existing_key="replace" if paired.stored else "fail",
        metadata=inherit_metadata(event.properties.get("metadata"), view.limits.inherited_metadata_bytes) or None,
        properties=_describe(paired, output),
        links=tuple(links),
    )


def _describe(paired: PairedCall, output: object) -> Values:
    call = paired.call
    properties: dict[str, Value] = {
        "tool": create_excerpt(call.tool, _NAME_CHARACTERS),
        "arguments": create_excerpt(call.arguments, _ARGUMENT_CHARACTERS),
        "read_only": is_read_only(call.tool, call.arguments) if call.is_read_only is None else call.is_read_only,
    }
    if call.id:
        properties["call_id"] = call.id[:MAX_ID_CHARACTERS].encode(errors="replace").decode()

    if result := paired.result:
        error = find_error(call.arguments, output, is_error=result.is_error)
        properties["result"] = create_excerpt(output, _RESULT_CHARACTERS)
        properties["failed"] = error is not None
        if error:
            properties["error"] = create_excerpt(error, _ERROR_CHARACTERS)
    return properties


def _write(context: StepContext, commands: Sequence[Command]) -> int:
    count = 0
    results = context.tenant.write_batch([(command, None) for command in commands], WORKER) if commands else ()
    for result in results:
        if isinstance(result, Receipt):
            context.state.memory_position = max(context.state.memory_position, result.position)
            count += 1
        elif is_temporary(result):
            raise RefusedError(result)
        elif result.problems[0].code not in _SETTLED_CODES:
            log.warning("call not recorded", problem=describe_for_log(result))
    return count
