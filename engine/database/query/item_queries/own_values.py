"""Find the tenant's own nodes by parts of their values. The text index has only whole words, and no numbers."""

from collections.abc import Iterator, Sequence

from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.read_view import ReadView
from engine.model.state import ItemState
from memql.types.plain_nodes import list_labels
from memql.types.values import to_plain_json

_NODES_PER_READ = 2_000
"""Nodes read between two checks of the deadline."""


def contain_texts(texts: Sequence[str], view: ReadView, versions: Numbers) -> list[bool]:
    """Return whether each of these versions has all texts in its labels and values, in upper or lower case."""
    parts, results = [text.lower() for text in texts], []
    for start in range(0, len(versions), _NODES_PER_READ):
        view.check_deadline()
        for node in view.items(versions[start : start + _NODES_PER_READ].tolist()):
            values = "\0".join(_list_texts(node)).lower()
            results.append(all(part in values for part in parts))
    return results


def _list_texts(node: ItemState) -> Iterator[str]:
    yield from list_labels(node.kind, node.labels)
    for value in node.properties.values():
        for member in value if isinstance(value, list | tuple) else (value,):
            if member is not None and not isinstance(member, dict):
                yield str(member if isinstance(member, str | int) else to_plain_json(member))
