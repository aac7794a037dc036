"""The lines that a context has whatever the request."""

from engine.model.state import ItemState
from engine.read.read_view import ReadView
from engine.read.tracked_items import list_own_versions
from memql.catalog.catalog import PINNABLE_KINDS, PINNED


def list_pinned_items(view: ReadView) -> list[ItemState]:
    """Return the principal's own pinned facts, statements and memories. The view needs the texts and the vectors."""
    items = view.items(list_own_versions(view.scope, view.scope.principal.id, *PINNABLE_KINDS))
    return [item for item in items if item.properties.get(PINNED) is True]
