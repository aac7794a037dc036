"""Follow a call of a tool to the message that began its turn."""

from engine.database.read.read_view import ReadView
from engine.model.state import ItemState
from engine.text.speakers import is_from_person


def find_question(view: ReadView, call: ItemState) -> ItemState | None:
    """Return the person's message for which a call was made."""
    sources = view.last_known_items(view.expand([call.root], "out", ["DERIVED_FROM"]).ends)
    first = min(sources, key=lambda source: source.root, default=None)
    return first if first and is_from_person(first) else None
