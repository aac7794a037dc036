"""Read the items that the links of a command name, or that a statement has read, in one query."""

from collections.abc import Callable, Iterable, Mapping, Sequence

import orjson

from engine.database.journal.item_index import ItemIndex
from engine.model.commands import Command, Curate, Link
from engine.model.state import ItemState


def read_link_targets(
    index: ItemIndex, command: Command, read_items: Callable[[Sequence[int]], Iterable[ItemState]]
) -> Mapping[str, ItemState]:
    """Return the items by their ids. Retired ones are left out, and items that are named by a key. `read_items` returns
    the versions with these dense ids."""
    links: Sequence[Link] = getattr(command, "links", ())
    ids = [link.target.id for link in links if link.target.id and not link.target.id.startswith("rel_")]
    ids += [id_ for id_ in command.read if not id_.startswith("rel_")] if isinstance(command, Curate) else []
    if len(ids) < 2:
        return {}
    versions = index.db.execute(
        "SELECT current FROM ids WHERE id IN (SELECT value FROM json_each(?))", (orjson.dumps(ids).decode(),)
    )
    items = read_items([dense for (dense,) in versions])
    return {item.id: item for item in items if not item.retired}
