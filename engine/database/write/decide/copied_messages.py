"""Let the copy of a message keep what was decided about the original.

A history is recorded anew if it has changed beyond recognition, or if an application clears it and adds a part again.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from datetime import timedelta, timezone
from itertools import pairwise

from engine.database.write.decide.decision import DecisionView, neighbours
from engine.database.write.decide.message_versions import is_withdrawn
from engine.database.write.decide.resent_messages import list_cleared_events
from engine.model.commands import EventInput
from engine.model.events import SAME_STATEMENT, ItemRecorded
from engine.model.message_keys import is_client_key
from engine.model.pleas import PLEA_REASON
from engine.model.state import ItemState
from engine.model.tombstones import CONTENT_STATE, digest_stream, take_fingerprint
from memql.types.values import instant

_SLACK = 200
"""Events that are compared beyond the number of the messages. A history may lack the calls of tools."""


def mark_copies(
    view: DecisionView, stream: ItemRecorded | ItemState, entries: Sequence[EventInput]
) -> list[EventInput]:
    """Return the entries, with the copies of kept-out and forgotten messages kept out of memory, and those of cleared
    messages at their times. A single turn has no copies: the user may say the same again."""
    marked = list(entries)
    if isinstance(stream, ItemRecorded):
        has_turns = sum(entry.role == "user" for entry in entries) > 1
        for index, original in _find_cleared(view, stream, entries).items():
            marked[index] = _inherit(view, entries[index], original, has_turns=has_turns)
    elif _is_history(entries) and any(is_client_key(entry.external_key) for entry in entries):
        for index in _find_kept_out(view, stream, entries):
            marked[index] = entries[index].model_copy(update={"consolidate": False})
    return marked


def _is_history(entries: Sequence[EventInput]) -> bool:
    return "user" in [entry.role for entry in entries if entry.role != "system"][1:]


def _find_kept_out(view: DecisionView, stream: ItemState, entries: Sequence[EventInput]) -> Iterator[int]:
    count = len(entries) + _SLACK
    events = [view.item_by_root(root).properties for root in view.stream_items(stream.root, count)[-count:]]
    # The last of equal messages counts: the user may have repeated one in order to have it remembered.
    is_kept_out = {(each.get("role"), each.get("content")): each.get("consolidate") is False for each in events}
    last_question = max(index for index, entry in enumerate(entries) if entry.role == "user")
    for index, entry in enumerate(entries[: last_question + 1]):  # Its replies follow it.
        if entry.consolidate is None and is_kept_out.get((entry.role, entry.content)):
            yield index


def _find_cleared(view: DecisionView, stream: ItemRecorded, entries: Sequence[EventInput]) -> dict[int, ItemState]:
    """Return the events of the cleared conversation that the first entries of its next life repeat, by index."""
    roots = sorted(list_cleared_events(view, stream)) if len(entries) > 1 else []
    if not roots:
        return {}
    salt, tombstones = digest_stream(stream), view.state_values(CONTENT_STATE)
    originals: dict[float, list[ItemState]] = defaultdict(list)
    for event in map(view.item_by_root, roots[-view.limits.events_per_command :]):
        if event.erased or not is_withdrawn(view, event):
            originals[tombstones.get(event.root) or take_fingerprint(salt, event.properties).content].append(event)
    copies = {
        index: equal.pop()
        for index, entry in reversed(list(enumerate(entries)))
        if entry.role != "system" and (equal := originals[take_fingerprint(salt, dict(entry)).content])
    }
    is_summarized = any(entry.role == "tool" and '"compaction"' in (entry.payload or "") for entry in entries)
    # `add` makes keys from the words, and is given single turns. `append` writes a transcript.
    is_appended = all((entry.external_key or "own-").startswith("own-") for entry in entries)
    return copies if is_summarized or (len(copies) > 1 and is_appended) or _is_history(entries) else {}


def _inherit(view: DecisionView, entry: EventInput, original: ItemState, *, has_turns: bool) -> EventInput:
    changes: dict[str, object] = {}
    if entry.occurred_at is None and not original.erased:
        offset = original.properties.get("utc_offset")
        zone = timezone(timedelta(seconds=offset if isinstance(offset, int) else 0))
        changes["occurred_at"] = instant(original.valid_from).astimezone(zone)
    if entry.consolidate is None and _was_out_of_memory(view, original, has_turns=has_turns):
        changes["consolidate"] = False
    return entry.model_copy(update=changes)


def _was_out_of_memory(view: DecisionView, event: ItemState, *, has_turns: bool) -> bool:
    """Return whether a message, or a part of it, was out of memory before its conversation was cleared. Among several
    turns, consolidation hides a forgotten sentence again by itself, so the rest of its message can stay."""
    cleared = view.item_by_root(event.stream).died
    if event.erased or event.died < cleared or event.properties.get("consolidate") is False:
        return True
    for item in map(view.item_by_root, neighbours(view, "DERIVED_FROM", event.root, "in")):
        if item.erased:
            return True
        if item.kind == "Memory":
            pairs = pairwise(view.recorded_versions(item.root))
            changes = (new for old, new in pairs if old.properties.get("text") != new.properties.get("text"))
            if item.died < cleared or not all(has_turns and _hides_sentence(view, each) for each in changes):
                return True
    return False


def _hides_sentence(view: DecisionView, memory: ItemState) -> bool:
    versions = (each for each in view.record(memory.born).events if isinstance(each, ItemRecorded))
    return any(each.dense == memory.dense and each.reason in (PLEA_REASON, SAME_STATEMENT) for each in versions)
