"""Tell which sentences of a message are hidden. Its event keeps them; its memory was forgotten, or has lost them."""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from itertools import pairwise

from engine.database.read.read_view import ReadView
from engine.model.state import ItemState
from engine.text.corrections import find_removed_sentences, locate_sentences, still_says
from engine.text.event_text import clean_content
from engine.text.sentences import split_sentences


def read_memory_versions(view: ReadView, event: ItemState) -> list[ItemState]:
    """Return all versions of the memory of an event, oldest first, whatever the position of the view."""
    root = view.index.memory_root(event)
    return view.index.read_versions(root) if root else []


def find_lost_sentences(versions: Sequence[ItemState]) -> list[str]:
    """Return the sentences that were taken out of a memory. Those that a correction has reworded are no secret."""
    texts = [str(version.properties.get("text") or "") for version in versions]
    removed = (sentence for pair in pairwise(texts) for sentence in find_removed_sentences(*pair))
    return [sentence for sentence in removed if not still_says(texts[-1], sentence)]


def find_hidden_sentences(event: ItemState, versions: Sequence[ItemState]) -> list[str]:
    """Return the hidden sentences of an event, whose memory has these versions. Of one that was edited or taken back,
    return those that were hidden before that."""
    if versions and versions[-1].died < event.died:
        return list(split_sentences(clean_content(event).text))
    return find_lost_sentences(versions)


def blank_sentences(event: ItemState, sentences: Iterable[str]) -> ItemState:
    """Return an event with spaces in place of these sentences, so that the others keep their characters."""
    cleaned, content = clean_content(event), str(event.properties["content"])
    for span in locate_sentences(cleaned.text, sentences):
        start, end = cleaned.locate(*span)
        content = content[:start] + " " * (end - start) + content[end:]
    return replace(event, properties={**event.properties, "content": content})
