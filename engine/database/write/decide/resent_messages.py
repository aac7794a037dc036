"""Recognize the messages of a history that is sent again.

The clients find out what is new by comparing their messages with the last events (memql/client/event_keys.py). They
don't see erased and forgotten events, so a history with such a gap may come with new keys. It is compared here again,
with them.

A history is recorded anew if it has changed beyond recognition, or if an application clears it and adds a part again.
The copy of a message then keeps what was decided about the original.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import NamedTuple

from engine.database.write.decide.decision import DecisionView, neighbours
from engine.database.write.decide.message_versions import is_withdrawn
from engine.model.commands import EventInput
from engine.model.events import SAME_STATEMENT, ItemRecorded
from engine.model.item_names import NameQuery
from engine.model.local_time import local_time
from engine.model.messages import is_client_key, read_predecessor
from engine.model.pleas import PLEA_REASON
from engine.model.state import ItemState
from engine.model.tombstones import (
    CONTENT_STATE,
    IDENTITY_STATE,
    STREAM_STATE,
    Fingerprint,
    digest_stream,
    take_fingerprint,
)

_MIN_INNER_RUN = 3
"""Equal messages from which they are a history although the conversation went on. One turn may well be said twice."""
_SLACK = 20
"""Events that are compared beyond the number of the messages."""
_COPY_SLACK = 200
"""Events that are compared beyond the number of the messages. A history may lack the calls of tools."""


class _Recorded(NamedTuple):
    id: str
    content: float
    is_removed: bool


class ResentMessages:
    """What a stream has had of the `entries` of a command. `known` has the IDs of these events by their indexes, and
    `doubtful` the indexes of new ones that may repeat an erased message. Those are recorded, but kept out of memory."""

    def __init__(self, view: DecisionView, stream: ItemRecorded | ItemState, entries: Sequence[EventInput]) -> None:
        self._view, self._stream, self._root = view, digest_stream(stream), stream.root
        self.known: dict[int, str] = {}
        self.doubtful: set[int] = set()
        erased_streams = view.state_values(STREAM_STATE)
        has_lives = self._stream in erased_streams.values()  # Much quicker than the search, which few writes need.
        lives = [root for root, digest in erased_streams.items() if digest == self._stream] if has_lives else []
        self._lives = [*sorted(lives), stream.root]
        self._removed = [root for life in self._lives for root in view.ended_events(life)]
        self._contents = view.state_values(CONTENT_STATE)
        cleared = _list_cleared_events(view, stream) if self._contents and _count_turns(entries) > 1 else []
        if entries and (self._removed or cleared):
            fingerprints = [take_fingerprint(self._stream, dict(entry)) for entry in entries]
            self._match_identities(entries, fingerprints)
            if any(is_client_key(entry.external_key) for entry in entries):
                self._match_order(entries, [each.content for each in fingerprints])
                self._drop_if_said_again(entries)
                self._find_doubtful(entries, fingerprints, [*self._removed, *cleared])

    def _match_identities(self, entries: Sequence[EventInput], fingerprints: Sequence[Fingerprint]) -> None:
        identities, contents = self._view.state_values(IDENTITY_STATE), self._contents
        erased = {Fingerprint(identities[root], contents[root]): root for root in self._removed if root in contents}
        # A conversation that begins anew under the key of an erased one may count its messages from 1 again.
        is_history = any(each in erased for each in fingerprints)
        editable = {each.identity for each, root in erased.items() if root > self._root or is_history}
        for index, (entry, fingerprint) in enumerate(zip(entries, fingerprints, strict=True)):
            if fingerprint in erased:
                self.known[index] = self._view.item_by_root(erased[fingerprint]).id
            elif entry.message_id and fingerprint.identity in editable:
                self.doubtful.add(index)

    def _drop_if_said_again(self, entries: Sequence[EventInput]) -> None:
        """Once the end of a conversation is erased, its first message gets its old key if the user says it again. A
        history would have the rest too."""
        if 0 not in self.known or _count_turns(entries) != 1 or entries[0].role != "user":
            return
        last = self._view.item(self.known[max(self.known)])
        assert last, "only recorded events are known"
        later = [root for root in self._view.stream_items(last.stream) if root > last.root]
        is_short = len(later) > 1 or (len(self.known) == 1 and last.stream != self._root)
        if is_short and read_predecessor(entries[0].external_key) and all(root in self._contents for root in later):
            self.known = {}

    def _find_doubtful(
        self, entries: Sequence[EventInput], fingerprints: Sequence[Fingerprint], removed: Sequence[int]
    ) -> None:
        """Add the new answers to erased messages, and the words of erased ones among several turns: a history may
        have been shortened or edited beyond recognition."""
        erased, is_answer = {self._contents.get(root) for root in removed}, False
        is_history = _count_turns([entry for index, entry in enumerate(entries) if index not in self.known]) > 1
        for index, (entry, fingerprint) in enumerate(zip(entries, fingerprints, strict=True)):
            if entry.role == "user":
                is_answer = index in self.known and fingerprint.content in erased
            if is_answer or (is_history and fingerprint.content in erased and read_predecessor(entry.external_key)):
                self.doubtful.add(index)

    def _match_order(self, entries: Sequence[EventInput], contents: Sequence[float]) -> None:
        """Add the longest run of first messages that equals the events from some place on, with a removed one."""
        roots = [root for life in self._lives for root in self._view.stream_items(life)][-len(entries) - _SLACK :]
        if set(roots).isdisjoint(self._removed):
            return
        events = list(filter(None, map(self._read, roots)))
        starts = (index for index, event in enumerate(events) if event.content == contents[0])
        run = max((_find_run(events[start:], contents) for start in starts), key=len, default=[])
        # The same turn at another time is new. But mem0's clients give a whole history the time of its last turn.
        goes_on = len(run) > 1 and any(entry.role == "user" for entry in entries[len(run) :])
        for index, (entry, event) in enumerate(zip(entries, run, strict=False)):
            has_time_key = "=" in str(entry.external_key) and not entry.message_id
            if read_predecessor(entry.external_key) or (goes_on and has_time_key):
                self.known[index] = event.id

    def _read(self, root: int) -> _Recorded | None:
        event = self._view.item_by_root(root)
        if event.kind != "Event":
            return None
        if event.erased:
            return _Recorded(event.id, self._contents.get(root, 0), True)
        if is_withdrawn(self._view, event):
            return None
        return _Recorded(event.id, take_fingerprint(self._stream, event.properties).content, event.retired)


def _count_turns(entries: Sequence[EventInput]) -> int:
    return sum(entry.role == "user" for entry in entries)


def _list_cleared_events(view: DecisionView, stream: ItemRecorded | ItemState) -> list[int]:
    """Return the events of the cleared conversations that had the key of this one."""
    query = NameQuery(str(stream.properties.get("external_key")), ("Stream",), frozenset([stream.owner]), limit=None)
    return [root for life in view.items_named(query) if life.retired for root in view.ended_events(life.root)]


def _find_run(events: Sequence[_Recorded], contents: Sequence[float]) -> list[_Recorded]:
    """Return the first events as far as they have these contents. A history may lack removed ones."""
    run: list[_Recorded] = []
    for event in events:
        if len(run) < len(contents) and event.content == contents[len(run)]:
            run.append(event)
        elif not event.is_removed:
            break
    is_history = run[-1] is events[-1] or len(run) >= _MIN_INNER_RUN
    return run if is_history and any(each.is_removed for each in run) else []


# Copies of messages


def mark_copies(
    view: DecisionView, stream: ItemRecorded | ItemState, entries: Sequence[EventInput]
) -> list[EventInput]:
    """Return the entries, with the copies of kept-out and forgotten messages kept out of memory, and those of cleared
    messages at their times. A single turn has copies only at the place of its original: the user may say the same
    again."""
    marked = list(entries)
    has_turns = _count_turns(entries) > 1

    copies = _find_cleared(view, stream, entries) if isinstance(stream, ItemRecorded) else {}
    for index, original in _find_replayed(view, stream, entries):
        if index not in copies and _was_out_of_memory(view, original, has_turns=has_turns):
            marked[index] = entries[index].model_copy(update={"consolidate": False})

    if isinstance(stream, ItemRecorded):
        for index, original in copies.items():
            marked[index] = _inherit(view, entries[index], original, has_turns=has_turns)
    elif _is_history(entries) and any(is_client_key(entry.external_key) for entry in entries):
        for index in _find_kept_out(view, stream, entries):
            marked[index] = entries[index].model_copy(update={"consolidate": False})
    return marked


def _is_history(entries: Sequence[EventInput]) -> bool:
    return "user" in [entry.role for entry in entries if entry.role != "system"][1:]


def _find_kept_out(view: DecisionView, stream: ItemState, entries: Sequence[EventInput]) -> Iterator[int]:
    count = len(entries) + _COPY_SLACK
    events = [view.item_by_root(root).properties for root in view.stream_items(stream.root, count)[-count:]]
    # The last of equal messages counts: the user may have repeated one in order to have it remembered.
    is_kept_out = {(each.get("role"), each.get("content")): each.get("consolidate") is False for each in events}
    last_question = max(index for index, entry in enumerate(entries) if entry.role == "user")
    for index, entry in enumerate(entries[: last_question + 1]):  # Its replies follow it.
        if entry.consolidate is None and is_kept_out.get((entry.role, entry.content)):
            yield index


def _find_cleared(view: DecisionView, stream: ItemRecorded, entries: Sequence[EventInput]) -> dict[int, ItemState]:
    """Return the events of the cleared conversation that the first entries of its next life repeat, by index."""
    roots = sorted(_list_cleared_events(view, stream)) if len(entries) > 1 else []
    if not roots:
        return {}
    salt = digest_stream(stream)
    originals: dict[float, list[ItemState]] = defaultdict(list)
    for event, content in _read_contents(view, salt, roots[-view.limits.events_per_command :]):
        originals[content].append(event)
    copies = {
        index: equal.pop()
        for index, entry in reversed(list(enumerate(entries)))
        if entry.role != "system" and (equal := originals[take_fingerprint(salt, dict(entry)).content])
    }
    is_summarized = any(entry.role == "tool" and '"compaction"' in (entry.payload or "") for entry in entries)
    return copies if is_summarized or (len(copies) > 1 and _is_appended(entries)) or _is_history(entries) else {}


def _is_appended(entries: Sequence[EventInput]) -> bool:
    """`add` makes keys from the words, and is given single turns. `append` writes a transcript."""
    return all((entry.external_key or "own-").startswith("own-") for entry in entries)


def _find_replayed(
    view: DecisionView, stream: ItemRecorded | ItemState, entries: Sequence[EventInput]
) -> Iterator[tuple[int, ItemState]]:
    """Yield the indexes of the entries that are written back after a clear, in calls of any size, each with its
    original. That has the same words, and follows the same message or none."""
    roots = sorted(_list_cleared_events(view, stream)) if _is_appended(entries) else []
    roots = roots[-view.limits.events_per_command :]
    if not roots:
        return

    # A conversation that has outgrown the cleared ones has gone on, and its turns shouldn't pay for reading them.
    recorded = view.stream_items(stream.root, len(roots) + _SLACK) if isinstance(stream, ItemState) else []
    if len(recorded) >= len(roots) + _SLACK:
        return

    salt = digest_stream(stream)
    originals: dict[tuple[float, float], ItemState] = {}
    last_contents: dict[int, float] = {}
    for event, content in _read_contents(view, salt, roots):
        originals[last_contents.get(event.stream, 0), content] = event
        last_contents[event.stream] = content

    earlier = [content for _, content in _read_contents(view, salt, recorded[-_SLACK:])]
    previous = earlier[-1] if earlier else 0
    for index, entry in enumerate(entries):
        if entry.role == "system":
            continue
        content = take_fingerprint(salt, dict(entry)).content
        # The input of a run has an ID. It is what the user says now, and no part of a history.
        is_open = entry.consolidate is None and not entry.message_id
        if is_open and (original := originals.get((previous, content))):
            yield index, original
        previous = content


def _read_contents(view: DecisionView, salt: float, roots: Sequence[int]) -> Iterator[tuple[ItemState, float]]:
    """Yield the messages of a transcript among these items, each with the digest of its words."""
    tombstones = view.state_values(CONTENT_STATE)
    for event in map(view.item_by_root, roots):
        is_message = event.kind == "Event" and event.properties.get("role") != "system"
        if is_message and (event.erased or not is_withdrawn(view, event)):
            yield event, tombstones.get(event.root) or take_fingerprint(salt, event.properties).content


def _inherit(view: DecisionView, entry: EventInput, original: ItemState, *, has_turns: bool) -> EventInput:
    changes: dict[str, object] = {}
    if entry.occurred_at is None and not original.erased:
        changes["occurred_at"] = local_time(original)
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
