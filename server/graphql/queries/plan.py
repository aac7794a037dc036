"""The plan of a query as GraphQL returns it: a list of steps from the top down, each with its depth and its parent.

It is a list because a GraphQL query has to spell out every level of a tree, and the depth of a plan isn't known in
advance.
"""

from collections.abc import Iterator
from enum import Enum

import strawberry

from memql.explain.plan_tree import PlanNode
from server.graphql.types.fields import field
from server.graphql.types.scalars import member


@strawberry.enum(description="When a step filters for a search.")
class SearchFilterPhase(Enum):
    PRE = member("pre", "Before the search: the step filters the items to search.")
    POST = member("post", "After the search: the step filters its hits.")


@strawberry.type(description="One use of a store by a step of a query plan.")
class MemqlStoreCall:
    store: str = field("The store: index, columns, adjacency, graph, vectors or texts.")
    reason: str = field("Why this store is used; empty if there was no choice.")
    query: str = field("The subquery as the store gets it, with placeholders for values; empty if it gets none.")


@strawberry.type(description="One step of a query plan.")
class MemqlPlanNode:
    number: int = field("Index of the step in the list, starting at 0.")
    parent: int | None = field("Index of the step that uses its rows; null for the step that returns the result.")
    depth: int = field("Number of steps above it.")
    role: str = field("How the parent uses it: pre-filter, each row and so on; empty if it provides the parent's rows.")
    operator: str = field("Type of the step: Scan, Expand, Search, Filter, Project and so on.")
    detail: str = field("What the step does, in MemQL notation.")
    engine: str = field(
        "What the step reads: index, columns, adjacency, graph, vectors or texts; empty if it only processes rows."
    )
    filtering: SearchFilterPhase | None = field("When the step filters for a search; null if it doesn't.")
    search_variables: list[str] = field("Variables of the searches that the step filters for.")
    time: str = field("Time at which the step reads; `now` is the current data; empty if it reads nothing.")
    visibility: str = field("Which items of the tenant the step can read; empty if it reads nothing.")
    estimated_rows: float | None = field("Estimated number of rows; null if there is no estimate.")
    reason: str = field("Why the optimizer chose this step; empty if there was no choice.")
    store_query: str = field(
        "The query that is sent to the store, in the store's own language; empty if there is none."
    )
    store_calls: list[MemqlStoreCall] = field(
        "The stores that the step would use now, or with PROFILE those that it used, in order. A store that could not "
        "answer is followed by the one that did."
    )
    rows: int | None = field("Number of rows that the step returned; null without PROFILE.")
    ms: float | None = field("Time spent in the step itself, in milliseconds; null without PROFILE.")
    total_ms: float | None = field("Time spent in the step and all steps below it; null without PROFILE.")


def plan_nodes(root: PlanNode | None) -> list[MemqlPlanNode]:
    return [*_flatten(root, None, 0, 0)] if root else []


def _flatten(node: PlanNode, parent: int | None, number: int, depth: int) -> Iterator[MemqlPlanNode]:
    """Yield the node and all nodes below it, numbered from `number`."""
    store_calls = [MemqlStoreCall(store=each.store, reason=each.reason, query=each.query) for each in node.store_calls]
    yield MemqlPlanNode(
        number=number, parent=parent, depth=depth, role=node.role, operator=node.operator, detail=node.detail,
        engine=node.engine, filtering=SearchFilterPhase(node.filtering) if node.filtering else None,
        search_variables=list(node.search_variables),
        time=node.time, visibility=node.visibility, estimated_rows=node.estimated_rows,
        reason=node.reason, store_query=node.store_query, rows=node.rows, ms=node.ms, total_ms=node.total_ms,
        store_calls=store_calls,
    )  # fmt: skip
    next_number = number + 1
    for child in node.children:
        descendants = list(_flatten(child, number, next_number, depth + 1))
        yield from descendants
        next_number += len(descendants)
