"""Where an instruction or a decision holds: in the project, or for the agent, that its message's metadata names."""

from collections.abc import Mapping, Sequence

from engine.model.documents import read_metadata
from engine.model.state import ItemState
from memql.types.values import Value

SCOPE_KEYS = ("project", "agent", "agent_id", "app_id")
SCOPED_PREDICATES = ("rule", "uses")

RequestedScope = Mapping[str, Sequence[Value]]
"""The values that the filter of a request allows for some of the `SCOPE_KEYS`."""


def read_scope(item: ItemState) -> dict[str, Value]:
    """Return those entries of an item's metadata; none if it is general. A project's rules hold whichever coding agent
    was told them."""
    metadata = read_metadata(item)
    scope = {key: metadata[key] for key in SCOPE_KEYS if metadata.get(key)}
    return {key: value for key, value in scope.items() if key != "agent" or "project" not in scope}


def is_in_scope(item: ItemState, requested: RequestedScope) -> bool:
    """Return False if an item belongs to another project or agent than a request names."""
    values = ((read_metadata(item).get(key), allowed) for key, allowed in requested.items())
    return all(
        value is None or value in allowed or (isinstance(value, list) and any(each in allowed for each in value))
        for value, allowed in values
    )


def holds_elsewhere(predicate: Value, sources: Sequence[ItemState], later: Sequence[ItemState]) -> bool:
    """Return whether a fact was also told in a scope that `later` messages aren't about, so that they can't end it."""
    if predicate not in SCOPED_PREDICATES or not later:
        return False
    told, changed = ([read_scope(each) for each in messages] for messages in (sources, later))
    # What somebody uses is otherwise a fact of their life, whichever agent hears of it.
    is_scoped = predicate == "rule" or all("project" in each for each in (*told, *changed))
    return is_scoped and any(each not in changed for each in told)
