"""Functions of versions: their valid time and transaction time, who recorded them and why, and the version history."""

from collections.abc import Callable, Sequence
from datetime import datetime

from memql.catalog.kinds import LASTING
from memql.functions.function import ArgumentTypes, Function
from memql.functions.graphs import require_entity
from memql.types.expression_types import Type, list_of
from memql.types.graph_values import Change, Datum, GraphAccess, Node, finite_instant


def _time_function(name: str, field: str, doc: str) -> Function:
    """Define a function that returns a time from the state of a version; null if that time never comes."""

    def implementation(value: Datum) -> datetime | None:
        return None if value is None else finite_instant(getattr(require_entity(name, value).state, field))

    return Function(name, ("entity",), "datetime", doc, implementation, accepts_null=True, example=f"{name}(m)")


def _record_function(name: str, doc: str, read: Callable[[Change], str], *, retirement: bool = False) -> Function:
    """Define a function that reads the record that created a version, or with `retirement` the one that retired it. It
    returns null if the record says nothing."""

    def implementation(graph: GraphAccess, value: Datum) -> str | None:
        change = None if value is None else graph.change(require_entity(name, value), retirement=retirement)
        return (read(change) or None) if change is not None else None

    return Function(
        name, ("entity",), "string", doc, implementation, accepts_null=True, needs_graph=True, example=f"{name}(m)"
    )


def _history_type(argument_types: ArgumentTypes) -> Type:
    return list_of(argument_types[0].as_non_null())


FUNCTIONS = (
    _time_function("valid_from", "valid_from", "the start of its validity"),
    _time_function("valid_to", "valid_to", "the end of its validity; null: it is still valid"),
    _time_function("recorded_at", "recorded_at", "the time when this version was recorded"),
    _time_function("retired_at", "retired_at", "the time when this version was retired; null: it is the current one"),
    _time_function("tx_from", "recorded_at", "the time when this version was recorded; same as recorded_at"),
    _time_function("tx_to", "retired_at", "the time when this version was retired; same as retired_at"),
    _record_function("changed_by", "who recorded this version", lambda change: change.actor),
    _record_function(
        "changed_because", "why this version was recorded; null: no reason was given", lambda change: change.reason,
    ),
    _record_function(
        "retired_by", "who retired this version; null: it is the current one", lambda change: change.actor,
        retirement=True,
    ),
    _record_function(
        "retired_because", "why this version was retired; null: it is the current one, or no reason was given",
        lambda change: change.reason, retirement=True,
    ),
    Function("history", ("entity",), _history_type, "all recorded versions, oldest first",
             lambda graph, value: list(graph.history(require_entity("history", value))), needs_graph=True,
             example="[v IN history(m) | v.text]"),
)  # fmt: skip


def versions_overlap(versions: Sequence[Datum]) -> bool:
    """Return whether the transaction times of all these nodes, relations and lists of relations overlap."""
    states = [version.state for item in versions for version in (item if isinstance(item, list) else [item])]
    return not states or max(each.recorded_at for each in states) < min(each.retired_at for each in states)


def is_lasting_end(node: Node, relations: Datum, index: int) -> bool:
    """Return whether a lasting relation leads to the node, so that it is visible whatever its times.

    `relations` is a single relation, or a list of which the one at `index` counts.
    """
    relation = (relations[index] if relations else None) if isinstance(relations, list) else relations
    return relation is not None and relation.kind in LASTING and bool(relation.state.target == node.state.root)
