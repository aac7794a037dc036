"""The field `memql`: run a query and return its rows, or the errors in it with their location."""

import asyncio
from collections.abc import Sequence
from typing import Annotated, Any, Union

import strawberry
from strawberry.scalars import JSON

from engine.database.query.queries import (
    Column,
    QueryRequest,
    QueryResult,
    collect_items,
    compile_cached,
    json_rows,
    open_result,
    refuse_writes,
)
from engine.database.query.result import find_captions, find_time_types
from engine.runtime.refusals import unwrap
from engine.tenant.tenant import Tenant
from memql.catalog.catalog import Catalog
from memql.compiler import compile_query
from memql.errors import Reason, Refusal, invalid
from memql.invalidation.own_graph import uses_only_own_graph
from memql.text.cleaning import clean_value
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.context import Context, ResolverInfo
from server.graphql.execution.selection import LOADED, RequestedField, nested_fields, requested_fields
from server.graphql.policy.cost import Cost
from server.graphql.queries.arguments import AsOfArgument, AtLeast, ValidAt, WaitForMemories, read_options
from server.graphql.queries.plan import MemqlPlanNode, plan_nodes
from server.graphql.types.errors import ERRORS, Error, build_error, error_of
from server.graphql.types.fields import field
from server.graphql.types.nodes import Node
from server.graphql.types.receipts import Receipt, receipt_fields
from server.graphql.types.scalars import ChangeAction, Position


@strawberry.type(description="A column of the result of a MemQL query.")
class MemqlColumn:
    name: str = field("The alias, or the text of the expression if it has none.")
    type: str = field("Type of the values: node, relation, string, integer[], any and so on.")
    nullable: bool = field("Whether a value may be null, as far as the compiler can tell.")
    full_type: str = field(
        "The type in full: `string?` may be null, `Memory|Insight` is a node of either kind, `{text: string}` a map."
    )


@strawberry.type(description="Receipt of a statement that wrote something. The write is durable.")
class MemqlReceipt(Receipt):
    pass


@strawberry.type(description="A change that a statement would make.")
class MemqlChange:
    action: ChangeAction = field("What happens to the item or relation.")
    kind: str = field("Kind of the item or relation.")
    id: strawberry.ID | None = field("ID of the item or relation; null if the statement would create it.")
    summary: str = field("Description of the change, for people.")


@strawberry.type(description="The result of a MemQL query.")
class MemqlResult:
    columns: list[MemqlColumn] = field("The columns, in the order of RETURN.")
    rows: list[list[JSON | None]] = field(
        "The rows. A node is a map of its ID, kind and properties; a relation also has its weight and the IDs of its "
        "ends. Times are ISO 8601 text."
    )
    time_types: JSON = field(
        "The types of the dates, times and durations in `rows`, by the indexes and keys that lead to them: "
        '`{"0": {"1": {"due": "date"}}}`.'
    )
    captions: JSON = strawberry.field(
        description="Which property is the caption of each node of your own in `rows`, by its ID: "
        '`{"item_…": {"property": "number", "isKey": true}}`.',
        metadata=LOADED,
    )
    truncated: bool = field("Whether the query found more rows than `first` allows.")
    nodes: list[Node] = strawberry.field(
        description="The items that occur in the rows, each once, in the order of their first occurrence.",
        directives=[Cost(weight=2, assumed_size=50)],
    )
    position: Position = field("Journal position at which the query was run.")
    notices: list[str] = field("Warnings of the compiler, and notes on the run, such as a search without embeddings.")
    plan: str | None = field("The plan as text, for EXPLAIN and PROFILE; null for other queries.")
    plan_nodes: list[MemqlPlanNode] = field(
        "The steps of the plan, for programs: with PROFILE, each has its rows and milliseconds. Empty for EXPLAIN AST "
        "and EXPLAIN BOUND, which return no plan."
    )
    receipt: MemqlReceipt | None = field("Receipt of the write; null if the statement wrote nothing.")
    changes: list[MemqlChange] = field("For EXPLAIN of a statement that writes: the first changes that it would make.")
    change_count: int = field("For EXPLAIN of a statement that writes: the number of all changes that it would make.")


@strawberry.type(description="The query can't be run, because there are errors in it.")
class MemqlError(Error):
    pass


OUTCOME: Any = Annotated[
    Union[(MemqlResult, MemqlError, *ERRORS.values())],
    strawberry.union(
        "MemqlOutcome", description="The result of a query, the errors in it, or the reason why it could not be run."
    ),
]

Text = Annotated[str, strawberry.argument(name="query", description="The query, in MemQL.")]
Params = Annotated[
    JSON | None,
    strawberry.argument(description="Values of the parameters: a JSON object by name, without the dollar sign."),
]
MaskSecrets = Annotated[
    bool,
    strawberry.argument(
        description="Replaces passwords and keys in `rows` by `[secret]`, and removes invisible characters, as for a "
        "prompt. It is no access control: a query can still take a secret apart."
    ),
]


FirstRows = Annotated[
    int | None,
    strawberry.argument(
        description="Maximum number of rows to return; default: all. `truncated` tells whether there are more; to read "
        "them, use SKIP and LIMIT in the query. A query may find at most `limits.query_rows` rows."
    ),
]


async def run_query(
    info: ResolverInfo,
    text: Text,
    params: Params = None,
    first: FirstRows = None,
    as_of: AsOfArgument = None,
    valid_at: ValidAt = None,
    at_least: AtLeast = None,
    wait_for_memories: WaitForMemories = False,
    mask_secrets: MaskSecrets = False,
) -> Any:
    """Run a query as the caller, on a thread. Return its rows or the errors in it. A read time in the query takes
    precedence over `as_of` and `valid_at`."""
    context, fields = info.context, requested_fields(info._raw_info)
    parameters: Any = {} if params is None else params
    if not isinstance(parameters, dict):
        return error_of(invalid("INVALID_TYPE", "a map of parameters is expected", "params", 'such as {"name": "Ada"}'))

    if first is not None and first < 0:
        return error_of(invalid("INVALID_VALUE", f"`first` can't be {first}", "first", "0 or more"))
    waits = wait_for_memories and await needs_memories(context, text)
    options = read_options(context, as_of, valid_at, at_least, waits)
    current_options = await context.wait_for_memories(options)

    def work(tenant: Tenant) -> MemqlResult:
        request = QueryRequest(text, parameters, context.principal, unwrap(current_options))
        with open_result(tenant, request) as (view, rows):
            result = build_result(context.response_builder(view), rows, fields, first)
        if mask_secrets:
            names = [column.name for column in result.columns]
            result.rows = [list(map(clean_value, row, names, strict=True)) for row in result.rows]
        return result

    result = await context.run_on_tenant(work)
    if isinstance(result, Refusal) and result.reason is Reason.NOT_FOUND:
        # The tenant doesn't exist yet. A statement that writes can create it: say that it needs another field.
        compiled = await asyncio.to_thread(compile_query, text, Catalog(open=True))
        result = result if isinstance(compiled, Refusal) else refuse_writes(compiled) or result
    return to_outcome(result, text)


async def needs_memories(context: Context, text: str) -> bool:
    """Return whether a statement with `waitForMemories` has to wait. Only a client that expects it is spared the wait:
    others take it as done for their later reads too."""

    def is_plain(tenant: Tenant) -> bool:
        catalog = tenant.catalog_for(context.principal)
        compiled = compile_cached(text, catalog)
        return not isinstance(compiled, Refusal) and uses_only_own_graph(compiled.query, catalog)

    return not context.may_skip_wait or await context.run_on_tenant(is_plain) is not True


def to_outcome(result: object, text: str) -> Any:
    """Return the result, or convert a refusal: errors in the query text to `MemqlError`, others to the general error
    types."""
    if not isinstance(result, Refusal):
        return result
    in_query = any(problem.code.startswith("Q") for problem in result.problems)
    return build_error(MemqlError, result, text) if in_query else error_of(result)


def build_result(
    builder: ResponseBuilder, rows: QueryResult, fields: Sequence[RequestedField], first: int | None = None
) -> MemqlResult:
    returned_rows = rows.rows if first is None else rows.rows[:first]
    states = collect_items(returned_rows) if any(requested_field.name == "nodes" for requested_field in fields) else []
    nodes: list[Node] = [*builder.items(states, nested_fields(fields, "nodes"))]
    has_captions = any(requested_field.name == "captions" for requested_field in fields)
    return MemqlResult(
        columns=columns_of(rows.columns),
        rows=json_rows(builder.view, returned_rows),
        time_types=find_time_types(returned_rows if any(each.name == "timeTypes" for each in fields) else ()),
        captions=find_captions(builder.view.catalog, returned_rows if has_captions else ()),
        truncated=len(returned_rows) < len(rows.rows),
        nodes=nodes,
        position=Position(rows.position),
        notices=list(rows.notices),
        plan=rows.plan_text or None,
        plan_nodes=plan_nodes(rows.plan),
        receipt=MemqlReceipt(**receipt_fields(rows.receipt)) if rows.receipt else None,
        changes=[
            MemqlChange(
                action=ChangeAction(change.action),
                kind=change.kind,
                id=strawberry.ID(change.id) if change.id else None,
                summary=change.summary,
            )
            for change in rows.changes
        ],
        change_count=rows.change_count,
    )


def columns_of(columns: Sequence[Column]) -> list[MemqlColumn]:
    return [
        MemqlColumn(name=column.name, type=column.type, nullable=column.nullable, full_type=column.type_text)
        for column in columns
    ]
