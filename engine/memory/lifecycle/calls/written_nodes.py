"""Link a call that ran one of the tenant's own mutations to the nodes that it wrote.

The tool's output names them. Anybody can record such an output, so the journal has to confirm each.
"""

from collections.abc import Iterator, Mapping
from itertools import islice
from typing import Any

from engine.database.journal.provenance import read_creations, read_endings
from engine.database.read.read_view import ReadView
from engine.model.calls import MAX_WRITTEN_NODES, WRITTEN_KEY
from engine.model.commands import Link
from engine.model.local_time import known_from
from engine.model.state import ItemState
from memql.catalog.kinds import CALL_WROTE
from memql.text.call_formats import parse_json
from memql.types.values import instant


def split_output(output: Any) -> tuple[Any, Mapping[str, Any]]:
    """Return an output without the written nodes, whose IDs tell a model nothing, and their versions by these IDs."""
    # Gemini's frameworks put a text into an object.
    inner = parse_json(output["result"]) if isinstance(output, dict) and output.keys() == {"result"} else output
    if not isinstance(inner, dict) or not isinstance(inner.get(WRITTEN_KEY), dict) or "notes" not in inner:
        return output, {}
    return {name: value for name, value in inner.items() if name != WRITTEN_KEY}, inner[WRITTEN_KEY]


def link_written_nodes(view: ReadView, event: ItemState, versions: Mapping[str, Any]) -> Iterator[Link]:
    """Yield a link to each of these nodes whose version was written or deleted by the owner or sender of the event."""
    if not versions or view.catalog.is_declared(CALL_WROTE):
        return
    callers = {event.owner, read_creations(view.index.db, [event])[event.dense].actor}

    ids = [id_ for id_ in islice(versions, MAX_WRITTEN_NODES) if id_.isascii()]
    for id_, root in view.roots_of(ids).items():
        for node in view.index.read_versions(root):
            if node.version == versions[id_] and not node.erased and callers & _find_writers(view, node):
                properties = {"written_version": node.version}
                yield Link(kind=CALL_WROTE, target=id_, valid_from=instant(known_from(event)), properties=properties)


def _find_writers(view: ReadView, node: ItemState) -> set[str]:
    if not view.catalog.is_own_kind(node.kind):
        return set()
    changes = [*read_creations(view.index.db, [node]).values(), *read_endings(view.index.db, [node]).values()]
    return {change.actor for change in changes}
