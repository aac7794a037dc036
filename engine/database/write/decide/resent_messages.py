"""Recognize erased and forgotten messages in a history that is sent again.

The clients find out what is new by comparing their messages with the last events (memql/client/event_keys.py). They
don't see removed events, so a history with such a gap may come with new keys. It is compared here again, with them.
"""

from collections.abc import Sequence
from typing import NamedTuple

from engine.database.write.decide.decision import DecisionView
from engine.database.write.decide.message_versions import is_withdrawn
from engine.model.commands import EventInput
from engine.model.events import ItemRecorded
from engine.model.item_names import NameQuery
from engine.model.message_keys import is_client_key, read_predecessor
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
        cleared = list_cleared_events(view, stream) if self._contents and _count_turns(entries) > 1 else []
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


def list_cleared_events(view: DecisionView, stream: ItemRecorded | ItemState) -> list[int]:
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
