"""Estimate how important an item is, from what it says and how it was used. Nothing is stored, ranked or forgotten by
the estimate unless a query asks for it."""

from collections.abc import Iterator

from engine.database.read.activation import read_activation
from engine.database.read.read_view import ReadView
from engine.model.documents import is_section
from engine.model.state import ItemState
from engine.text.english import statements as cues
from engine.text.english.cues import NUMBER

_CUES = (
    (cues.HEALTH, "it is about health or diet", 0.9),
    (cues.INSTRUCTION, "it gives a standing instruction", 0.9),
    (cues.CHANGE, "it tells of a change", 0.5),
    (cues.DECISION, "it states a decision", 0.5),
    (cues.PREFERENCE, "it states a preference", 0.5),
    (cues.FIRST_PERSON, "its author speaks of themselves", 0.2),
    (NUMBER, "it has a number", 0.2),
)
_GENERATED_ROLES = ("assistant", "tool")
"""Their "I" and their advice say nothing about the user."""


def find_importance_reasons(view: ReadView, item: ItemState) -> list[tuple[str, float]]:
    """Return what makes an item important, each with a weight from 0 to 1, the strongest first."""
    if isinstance(importance := item.properties.get("importance"), int | float):
        return [("its importance was set", float(importance))]
    return sorted([*_weigh_content(view, item), *_weigh_use(view, item)], key=lambda reason: -reason[1])


def _weigh_content(view: ReadView, item: ItemState) -> Iterator[tuple[str, float]]:
    if is_section(item):
        yield "it is part of a document", 0.5
    elif item.properties.get("role") not in _GENERATED_ROLES:
        text = view.catalog.text_of(item.kind, item.properties) or str(item.properties.get("content", ""))
        text = text.lower().replace("\N{RIGHT SINGLE QUOTATION MARK}", "'")
        yield from ((reason, weight) for pattern, reason, weight in _CUES if pattern.search(text))
    if item.kind == "Memory" and not item.stream:
        yield "it was written as a memory", 0.5
    if item.kind == "Fact" or _tells_fact(view, item):
        yield "it tells a current fact", 0.6


def _tells_fact(view: ReadView, item: ItemState) -> bool:
    """Return whether a visible fact was derived from the item, or from the event that it quotes."""
    sources = view.expand([item.root], "out", ["DERIVED_FROM"]).ends
    derived = view.expand([item.root, *sources.tolist()], "in", ["DERIVED_FROM"]).ends
    versions, columns = view.scope.visible_versions(derived), view.scope.columns
    return bool((columns.column("kind")[versions[versions > 0]] == columns.codes.get("Fact", -1)).any())


def _weigh_use(view: ReadView, item: ItemState) -> Iterator[tuple[str, float]]:
    counts = view.state_values(item.root)
    if counts.get("cite_count", 0) > counts.get("wrong_count", 0):
        yield "answers have cited it", 0.5
    if (weight := round(min(read_activation(view, item.root), 0.5), 2)) > 0:
        yield "it was used lately", weight
