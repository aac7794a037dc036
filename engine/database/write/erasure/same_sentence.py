"""Find what says the same as an erased memory or fact without being derived from it: consolidation derives both from
the event, which stays unless it is selected too."""

from collections.abc import Iterator

from engine.database.projections.columns.visibility import Mask, Numbers
from engine.database.write.erasure.stored_items import StoredItems, remaining_roots
from engine.model.key_scopes import item_scope
from engine.text.corrections import has_phrase


def find_unquoted_events(data: StoredItems, roots: Numbers, is_erased: Mask) -> dict[int, int]:
    """Return those of these items that are remaining events whose memory is erased, each with that memory."""
    events = remaining_roots(roots[data.are_of_kind(roots, "Event")], is_erased)
    sources, targets = data.current_relations(events, "DERIVED_FROM")
    is_erased_memory = is_erased[sources] & data.are_of_kind(sources, "Memory")
    memories = dict(zip(targets[is_erased_memory].tolist(), sources[is_erased_memory].tolist(), strict=True))
    return {
        root: memories[root]
        for root, event in data.items(memories).items()
        # An earlier erasure has removed the key. A memory that a client derived from the event never had it.
        if not (memory := data.index.root_by_key(item_scope("Memory", event.owner), event.id)) or is_erased[memory]
    }


def find_restating_facts(data: StoredItems, roots: Numbers, is_erased: Mask) -> Iterator[tuple[int, int]]:
    """Yield the facts that come from the sentences of one of these facts alone and have its object, each with that
    one. "I moved to Porto" gives both the move and the home."""
    for root, fact in data.items(roots[data.are_of_kind(roots, "Fact")]).items():
        sentences = {sentence for sentence in _find_sentences(data, root) if not is_erased[sentence[0]]}
        if not sentences:
            continue
        others = remaining_roots(data.current_relations({each[0] for each in sentences}, "DERIVED_FROM")[0], is_erased)
        for other_root, other in data.items(others[data.are_of_kind(others, "Fact")]).items():
            has_object = has_phrase(str(other.properties.get("text")), str(fact.properties.get("object") or ""))
            if has_object and _find_sentences(data, other_root) <= sentences:
                yield other_root, root


def _find_sentences(data: StoredItems, fact: int) -> set[tuple[int, object]]:
    """Return the sources of a fact, each with the character at which its sentence begins."""
    rows = data.current_relation_rows([fact], "DERIVED_FROM")
    rows = rows[data.relation_column("source")[rows] == fact]
    return {(each.target, each.properties.get("start")) for each in data.index.relations(rows.tolist()).values()}
