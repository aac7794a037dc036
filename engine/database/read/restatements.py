"""Find what tells the same as an item: other memories and facts that come from the same sentence.

Whoever forgets a fact wants answers without it. A memory that a client derived from the same event may still contain
it, and so does the one that quotes the sentence, unless that was taken out."""

from collections.abc import Mapping, Sequence

from engine.database.read.hidden_sentences import find_lost_sentences
from engine.database.read.lineage import find_source_spans
from engine.database.read.read_view import ReadView
from engine.model.state import ItemState, RelationState
from engine.text.corrections import still_says

_KINDS = ("Memory", "Fact")
MAX_LISTED_ITEMS, _MAX_TEXT_LENGTH = 5, 60


def find_restatements(view: ReadView, roots: Sequence[int]) -> Mapping[int, Sequence[ItemState]]:
    """Return for each identity the memories and facts that were derived from the same passage of the same event, in the
    order of recording, without forgotten ones. The identities may be forgotten. Two facts of a passage tell the same
    only if they have the same object."""
    columns = view.scope.columns
    kinds, event_code = columns.column("kind"), columns.codes.get("Event", -1)
    own_steps = view.expand(roots, "out", ["DERIVED_FROM"], include_retired_sources=True)
    events = {root for root in (*roots, *own_steps.ends.tolist()) if kinds[root] == event_code}
    steps = view.expand(sorted(events), "in", ["DERIVED_FROM"], include_retired_sources=True)
    versions = view.scope.last_known_versions(steps.ends)
    is_restatement = (columns.column("died")[versions] > view.position) & columns.are_of_kinds(versions, _KINDS)
    own_relations = [each for each in view.relations(own_steps.rows) if each.target in events]
    relations = view.relations(steps.rows[is_restatement])
    spans = _find_spans(view, {each.row: each for each in (*own_relations, *relations)})
    items = {item.root: item for item in view.last_known_items({*roots, *(each.source for each in relations)})}
    by_event: dict[int, list[RelationState]] = {}
    for relation in relations:
        by_event.setdefault(relation.target, []).append(relation)
    restating_roots: dict[int, set[int]] = {root: set() for root in roots}
    for root in events.intersection(roots):
        restating_roots[root] |= {relation.source for relation in by_event.get(root, ())}
    for own in own_relations:
        restating_roots[own.source] |= {
            other.source
            for other in by_event.get(own.target, ())
            if _overlap(spans[own.row], spans[other.row])
            and _may_be_equal(items[own.source], items[other.source])
            and _still_quotes(view, items[other.source], own.target, spans[own.row])
        }
    return {root: [items[each] for each in sorted(own - {root})] for root, own in restating_roots.items()}


def _find_spans(view: ReadView, relations: Mapping[int, RelationState]) -> Mapping[int, tuple[int, int]]:
    """Return the characters of the passage to which each relation leads, by row; none if the event was erased."""
    spans = find_source_spans(view, list(relations.values()))
    return {row: span[1:] if span else (0, 0) for row, span in zip(relations, spans, strict=True)}


def _still_quotes(view: ReadView, item: ItemState, event: int, span: tuple[int, int]) -> bool:
    """Return False if the item is a memory that has lost the sentences at these characters of its event."""
    if item.kind != "Memory" or item.version == 1 or not (lost := find_lost_sentences(view.history(item.id))):
        return True
    return not any(still_says("\n".join(lost), str(it.properties.get("content")), span) for it in view.items([event]))


def _overlap(span: tuple[int, int], other: tuple[int, int]) -> bool:
    return max(span[0], other[0]) < min(span[1], other[1])


def _may_be_equal(item: ItemState, other: ItemState) -> bool:
    if item.kind != "Fact" or other.kind != "Fact":
        return True
    item_object, other_object = (str(each.properties.get("object", "")).casefold() for each in (item, other))
    return item_object == other_object != ""


def describe_restatements(view: ReadView, items: Sequence[ItemState]) -> str:
    """Return a notice that these items stay, with the statement that forgets them too."""
    first = items[:MAX_LISTED_ITEMS]
    ids = ", ".join(f"'{item.id}'" for item in first)
    return (
        f"what comes from the same sentence may tell the same, and stays: {list_items(view, first, len(items))}. "
        f"To forget it too: MATCH (m) WHERE m.id IN [{ids}] FORGET m"
    )


def list_items(view: ReadView, first_items: Sequence[ItemState], count: int) -> str:
    """Return the kinds and texts of the first of `count` items, for a notice."""
    names = [f"{item.kind} “{_shorten(view.catalog.text_of(item.kind, item.properties))}”" for item in first_items]
    return ", ".join(names + ([f"{count - len(first_items):,} more"] if count > len(first_items) else []))


def _shorten(text: str) -> str:
    text = " ".join(text.split())
    return f"{text[:_MAX_TEXT_LENGTH]}…" if len(text) > _MAX_TEXT_LENGTH else text
