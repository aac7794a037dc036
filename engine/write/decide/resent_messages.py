"""Recognize erased and forgotten messages in a history that is sent again.

The clients find out what is new by comparing their messages with the last events (memql/client/event_keys.py). They
don't see removed events, so a history with such a gap may come with new keys. It is compared here again, with them.
"""

from collections.abc import Sequence
from typing import NamedTuple

from engine.model.commands import EventInput
from engine.model.events import ItemRecorded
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
from engine.write.decide.decision import DecisionView
from engine.write.decide.message_versions import is_withdrawn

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
    `edits` the indexes of new versions of erased messages, which may still have what was erased."""

    def __init__(self, view: DecisionView, stream: ItemRecorded | ItemState, entries: Sequence[EventInput]) -> None:
        self._view, self._stream = view, digest_stream(stream)
        self.known: dict[int, str] = {}
        self.edits: set[int] = set()
        digest, erased_streams = self._stream, view.state_values(STREAM_STATE)
        has_lives = digest in erased_streams.values()  # Much quicker than the search, which few writes need.
        self._lives = [
            *(sorted(it for it in erased_streams if erased_streams[it] == digest) if has_lives else ()),
            stream.root,
        ]
        self._removed = [root for life in self._lives for root in view.ended_events(life)]
        if self._removed:
            fingerprints = [take_fingerprint(digest, dict(entry)) for entry in entries]
            self._match_identities(entries, fingerprints)
            if any(is_client_key(entry.external_key) for entry in entries):
                self._match_order(entries, [each.content for each in fingerprints])

    def _match_identities(self, entries: Sequence[EventInput], fingerprints: Sequence[Fingerprint]) -> None:
        identities, contents = map(self._view.state_values, (IDENTITY_STATE, CONTENT_STATE))
        erased = {Fingerprint(identities[root], contents[root]): root for root in self._removed if root in contents}
        erased_identities = {each.identity for each in erased}
        for index, (entry, fingerprint) in enumerate(zip(entries, fingerprints, strict=True)):
            if fingerprint in erased:
                self.known[index] = self._view.item_by_root(erased[fingerprint]).id
            elif entry.message_id and fingerprint.identity in erased_identities:
                self.edits.add(index)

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
            return _Recorded(event.id, self._view.state_values(CONTENT_STATE).get(root, 0), True)
        if is_withdrawn(self._view, event):
            return None
        return _Recorded(event.id, take_fingerprint(self._stream, event.properties).content, event.retired)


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
