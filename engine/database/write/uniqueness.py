"""Enforce uniqueness constraints on the events of a whole record, so that they hold for every command.

A node conflicts only with nodes of its owner and of the organization, and only with those that the writer sees: a
refusal must not tell of a hidden node. So the organization can take a key that a private node has already. That node
can still be changed, since only a version that takes a key is checked.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping

from engine.database.write.decide.decision import Decision, DecisionView, with_step_number
from engine.database.write.unique_keys import GroupKeys, Key, read_unique_key
from engine.model.commands import CommandRequest, Curate, Principal
from engine.model.events import IndexDeclared, ItemRecorded, ItemRetired
from engine.model.state import ItemState, create_item_state
from memql.catalog.indexes import IndexDefinition
from memql.errors import Refusal, conflict
from memql.functions.function import describe_value
from memql.types.comparison import is_equal
from memql.types.graph_values import Node, entity_property


def check_uniqueness(
    view: DecisionView, keys: GroupKeys, request: CommandRequest, decision: Decision
) -> Refusal | None:
    """Return a refusal if a constraint would not hold after the decision. `view` is the state before it."""
    match decision.events:
        case (IndexDeclared(type="unique") as declaration,):
            return _check_existing_nodes(view, keys, declaration.definition)
    if not view.catalog.indexes:
        return None
    results: dict[int, ItemState | None] = {}
    for event in decision.events:
        if isinstance(event, ItemRecorded):
            results[event.root] = create_item_state(event, 0, view.recorded_at)
        elif isinstance(event, ItemRetired):
            results[event.root] = None
    labels = {label for item in results.values() if item for label in (item.kind, *item.labels)}
    for constraint in (each for each in view.catalog.constraints if each.label in labels):
        if item := next(_find_duplicates(view, keys, constraint, results, request.principal), None):
            message = f"another `{constraint.label}` has {_describe_key(constraint, item)}, which {constraint} forbids"
            refusal = conflict("NOT_UNIQUE", message, "", "MERGE by the key alone, and SET the other properties")
            is_step = isinstance(request.command, Curate) and item.id in decision.ids
            return with_step_number(refusal, decision.ids.index(item.id)) if is_step else refusal
    return None


def _find_duplicates(
    view: DecisionView, keys: GroupKeys, constraint: IndexDefinition, results: Mapping[int, ItemState | None],
    principal: Principal,
) -> Iterator[ItemState]:  # fmt: skip
    """Yield the new versions that take the key of another node. `results` has the last version of each item that the
    record changes, by root; None if it is retired."""
    written = [(key, item) for item in results.values() if item and (key := read_unique_key(constraint, item))]
    if not written:
        return
    owners = {item.owner for _, item in written}
    stored = keys.find_holders(view.catalog, constraint, list(dict(written)), owners, view.next_dense)
    previous = {(read_unique_key(constraint, item), item.root): item for item in stored}
    unchanged = [(key, item) for (key, root), item in previous.items() if key and root not in results]
    holders: defaultdict[tuple[Key, str | None], list[ItemState]] = defaultdict(list)
    for key, item in (*unchanged, *written):
        for space in _list_key_spaces(item) if principal.can_see(item.owner, item.domain) else ():
            holders[key, space].append(item)
    for key, item in reversed(written):
        before = previous.get((key, item.root))
        if before and before.valid_from <= max(item.valid_from, view.recorded_at) and item.valid_to <= before.valid_to:
            continue
        if any(
            _conflict(view, constraint, item, other)
            for space in (item.owner, None)
            for other in holders.get((key, space), ())
        ):
            yield item


def _check_existing_nodes(view: DecisionView, keys: GroupKeys, constraint: IndexDefinition) -> Refusal | None:
    """Return a refusal if one owner, or the organization, has a key twice. It is for an administrator, who sees all."""
    roots: defaultdict[tuple[Key, str | None], list[int]] = defaultdict(list)
    for item in keys.scan_label(view.catalog, constraint.label, view.next_dense):
        if item.valid_to <= view.recorded_at or not (key := read_unique_key(constraint, item)):
            continue
        for space in _list_key_spaces(item):
            for other in map(view.item_by_root, roots[key, space]):
                if _conflict(view, constraint, item, other):
                    message = f"`{other.id}` and `{item.id}` both have {_describe_key(constraint, item)}"
                    return conflict("NOT_UNIQUE", message, "", "change or delete the duplicates first")
            roots[key, space].append(item.root)
    return None


def _list_key_spaces(item: ItemState) -> tuple[str | None, ...]:
    """Return for whom a node holds its key: its owner, and None for the organization."""
    return (item.owner, None) if item.domain == "organization" else (item.owner,)


def _conflict(view: DecisionView, constraint: IndexDefinition, one: ItemState, other: ItemState) -> bool:
    """Return whether two nodes with one key are valid at the same time, now or later, and have equal values: two
    spellings of a time share a key, but are different strings."""
    start = max(one.valid_from, other.valid_from, view.recorded_at)
    if one.root == other.root or start >= min(one.valid_to, other.valid_to):
        return False
    return all(is_equal(one.properties.get(name), other.properties.get(name)) is not False for name in constraint.keys)


def _describe_key(constraint: IndexDefinition, item: ItemState) -> str:
    node = Node(item.id, item.kind, item.labels, item.properties, item)
    return " and ".join(f"`{name}` = {describe_value(entity_property(node, name))}" for name in constraint.keys)
