"""Refuse relations that would form a cycle."""

from engine.database.write.decide.decision import DecisionView, neighbours
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError
from memql.errors import invalid, over_limit


def check_cycle(view: DecisionView, kind: str, source: ItemState, target: ItemState, place: str = "target") -> None:
    """Refuse a relation of an acyclic kind if `source` can be reached from `target`, or if the search exceeds the
    limit. `place` is the field of the command that would create it."""
    if source.root == target.root:
        message = f"`{source.id}` cannot have a {kind} relation to itself"
        raise RefusedError(invalid("CYCLE", message, place, "choose another item"))
    if not neighbours(view, kind, source.root, "in"):
        return  # Nothing leads to it, as to most items that get their first relation.
    visited = {target.root}
    queue = [target.root]
    while queue:
        for root in neighbours(view, kind, queue.pop()):
            if root == source.root:
                message = f"`{target.id}` already leads to `{source.id}` by {kind}"
                raise RefusedError(invalid("CYCLE", message, place, "forget one of those relations first"))
            if root not in visited:
                visited.add(root)
                queue.append(root)
        if len(visited) > view.limits.dependency_steps:
            raise RefusedError(over_limit("dependency_steps", view.limits.dependency_steps, len(visited), place))
