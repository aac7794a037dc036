"""Notes on a message: what was attached to it, and which of its facts are no longer true or were corrected."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import NamedTuple

import numpy as np

from engine.context.messages import Message, Sentence, find_terms
from engine.context.text import CORRECTED, NO_LONGER_TRUE
from engine.model.local_time import to_local, utc_offset
from engine.model.state import ItemState
from engine.read.read_view import ReadView
from engine.text.event_attachments import read_attached_kinds
from memql.types.values import FOREVER

_ATTACHMENT_NAMES = {"image": "a picture", "audio": "a recording", "video": "a video", "file": "a file"}


class Note(NamedTuple):
    """`item` is the fact that it quotes, or else the message. `sentences` are those that may tell the fact."""

    item: ItemState
    text: str
    sentences: Sequence[Sentence]


def read_notes(view: ReadView, messages: Sequence[Message]) -> Mapping[Message, Sequence[Note]]:
    """Return the notes of each message."""
    columns, now = view.scope.columns, view.scope.valid_at
    roots = [message.item.root for message in messages]
    links = view.expand(roots, "out", ["DERIVED_FROM"])
    sources = {root: [root] for root in roots}  # An event is its own.
    for root, source in zip(links.origins.tolist(), links.ends.tolist(), strict=True):
        sources[root].append(source)
    events = np.union1d(np.array(roots, np.int64), links.ends)
    steps = view.expand(events, "in", ["DERIVED_FROM"], include_retired_sources=True)
    versions = view.scope.last_known_versions(steps.ends)
    has_changed = (versions != steps.ends) | (columns.column("valid_to")[versions] != FOREVER)
    is_fact = (columns.column("kind")[versions] == columns.codes.get("Fact", -1)) & (versions > 0)
    rows = np.flatnonzero(has_changed & is_fact & (columns.column("died")[versions] > view.position))
    facts: defaultdict[int, list[ItemState]] = defaultdict(list)
    for event_root, fact in zip(steps.origins[rows].tolist(), view.items(versions[rows].tolist()), strict=True):
        facts[event_root].append(fact)
    notes: dict[Message, list[Note]] = {message: _note_attachments(message) for message in messages}
    for message in messages if facts else ():
        told = {fact.root: fact for event in sources[message.item.root] for fact in facts[event]}
        for fact in (told[root] for root in sorted(told) if root != message.item.root):
            (first,) = view.items([fact.root])
            text, terms = str(fact.properties.get("text")), find_terms(str(first.properties.get("object") or ""))
            sentences = [each for each in message.sentences if terms & each.terms]
            if not sentences and message.item.kind == "Fact":  # They only come from the same message.
                continue
            sentences = sentences or message.sentences
            if now is not None and fact.valid_to <= now:
                until = to_local(fact.valid_to, utc_offset(message.item)).date()
                notes[message].append(Note(fact, f"{NO_LONGER_TRUE}: {text}, until {until}", sentences))
            elif text != first.properties.get("text"):
                notes[message].append(Note(fact, f"{CORRECTED}: {text}", sentences))
    return notes


def _note_attachments(message: Message) -> list[Note]:
    names = [_ATTACHMENT_NAMES[kind] for kind in read_attached_kinds(message.item) if f"[{kind}]" not in message.text]
    return [Note(message.item, f"sent with {' and '.join(names)}", message.sentences)] if names else []
