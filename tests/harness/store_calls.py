"""Choose the store that matches patterns, and observe what the graph store is asked."""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from unittest.mock import patch

from engine.database.projections.graph.projection import GraphRows, GraphStore
from engine.database.read.read_view import ReadView


def with_limits(view: ReadView, **limits: object) -> ReadView:
    """Return the same view with other limits, such as `pattern_store`."""
    return replace(view, limits=view.limits.model_copy(update=limits))


@contextmanager
def graph_statements() -> Iterator[list[str]]:
    """Yield a list that gets each statement that a query sends to a graph store. The engine must understand all
    of them."""
    statements: list[str] = []
    read_columns = GraphStore.read_columns

    def record(graph: GraphStore, statement: str, parameters: Mapping[str, object], *, deadline_ms: int) -> GraphRows:
        statements.append(statement)
        try:
            return read_columns(graph, statement, parameters, deadline_ms=deadline_ms)
        except Exception as error:
            # Otherwise the cache would answer, and hide a statement that the engine doesn't understand.
            assert getattr(error, "code", "") != "GRAPH_STATEMENT", (statement, parameters, error.__cause__)  # noqa: PT017
            raise

    with patch.object(GraphStore, "read_columns", record):
        yield statements
