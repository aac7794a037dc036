"""Say how the graph has led to a hit: "by Payments team, from Billing service"."""

from typing import NamedTuple

from engine.database.read.read_view import ReadView
from engine.database.search.ranking import Ranking
from engine.model.documents import format_header, is_section, read_metadata
from engine.model.state import ItemState

_MAX_NAME_CHARACTERS = 80
_MEANS = {"LINKS_TO": "a link"}


class DescribedWay(NamedTuple):
    """A `Way` with its items, the words of its sentence, and a summary for a person."""

    origin: ItemState
    bridge: ItemState | None
    relation: str
    sentence: str | None
    text: str


def describe_way(view: ReadView, ranking: Ranking, index: int) -> DescribedWay | None:
    """Return the way to the hit at this index; None if none has raised it, or if an item on it was erased since."""
    if (way := ranking.ways.get(ranking.dense_ids.item(index))) is None:
        return None
    # The best hit is often a target too, of the very section to which it leads.
    if way.probability and not any(part.name == "hop" and part.share[index] for part in ranking.parts):
        return None
    origin, *bridges = items = view.items(filter(None, (way.origin, way.bridge)))
    if any(each.erased for each in items):
        return None
    sentence = view.catalog.text_of(origin.kind, origin.properties)[slice(*way.sentence)] if way.sentence else None
    means = _name_item(view, bridges[0]) if bridges else _MEANS.get(way.relation, way.relation)
    text = f"by {means}, from {_name_item(view, origin)}"
    return DescribedWay(origin, next(iter(bridges), None), way.relation, sentence, text)


def _name_item(view: ReadView, item: ItemState) -> str:
    header = format_header(read_metadata(item)) if is_section(item) else ""
    name = header or item.properties.get("name") or view.catalog.text_of(item.kind, item.properties) or item.id
    line = " ".join(str(name)[: 2 * _MAX_NAME_CHARACTERS].split())
    return line if len(line) <= _MAX_NAME_CHARACTERS else f"{line[:_MAX_NAME_CHARACTERS]}…"
