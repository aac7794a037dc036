"""The fields `memqlDescribe` and `memqlExplain`: the signature of a query and its plan. Neither runs the query."""

from enum import Enum
from typing import Annotated, Any, Union

import strawberry

from engine.database.query.queries import QueryPlan, plan_query, result_columns
from engine.tenant.tenant import Tenant
from memql.errors import Refusal
from memql.explain.signature import QueryDescription, describe_compiled, type_text
from server.graphql.context import ResolverInfo
from server.graphql.queries.memql import MemqlColumn, MemqlError, Text, to_outcome
from server.graphql.queries.plan import MemqlPlanNode, plan_nodes
from server.graphql.types.errors import ERRORS
from server.graphql.types.fields import field
from server.graphql.types.scalars import member


@strawberry.enum(description="How many rows a query returns, whatever the data.")
class MemqlRows(Enum):
    ONE = member("one", "Exactly one row.")
    AT_MOST_ONE = member("at most one", "One row or none.")
    MANY = member("many", "Any number of rows.")


@strawberry.enum(description="What a statement does.")
class StatementType(Enum):
    READ = member("read", "It reads: run it with `memql`.")
    WRITE = member("write", "It writes: run it with `memqlWrite`.")
    LIVE = member("live", "It reads, and sends updates when its rows change: subscribe to it with `memqlLive`.")


@strawberry.type(description="A parameter of a query.")
class MemqlParameter:
    name: str = field("Name of the parameter, without the dollar sign.")
    type: str = field("Type of the value, in the notation of `MemqlColumn.fullType`.")
    optional: bool = field("Whether the parameter may be omitted.")
    inferred: bool = field("Whether the type was inferred from how the parameter is used, not declared.")


@strawberry.type(description="The signature of a query: its parameters, its columns, and what it reads.")
class MemqlDescription:
    parameters: list[MemqlParameter] = field("The parameters that the query takes.")
    columns: list[MemqlColumn] = field("The columns of its rows.")
    rows: MemqlRows = field("How many rows it returns.")
    statement_type: StatementType = field("Whether the statement reads, writes, or is live.")
    kinds: list[str] | None = field("The kinds of items that it reads; null if it may read any.")
    labels: list[str] = field("The labels that it tests.")
    relations: list[str] | None = field("The kinds of relations that it follows; null if it may follow any.")
    properties: list[str] = field("The properties that it reads, as `Memory.text`, `Memory.*` or `*.text`.")
    estimated_rows: float | None = field(
        "Estimated number of rows, from statistics of the items that you may see; null if there are none."
    )
    warnings: list[str] = field("Warnings of the compiler: parts of the query that may not do what was intended.")


@strawberry.type(description="The plan by which a query would be run now.")
class MemqlPlan:
    text: str = field("The plan as text, for people.")
    nodes: list[MemqlPlanNode] = field("The steps of the plan from the top down, for programs.")
    estimated_rows: float | None = field(
        "Estimated number of rows, from statistics of the items that you may see; null if there are none."
    )


DESCRIBE_RESULT: Any = Annotated[
    Union[(MemqlDescription, MemqlError, *ERRORS.values())],
    strawberry.union("MemqlDescribeResult", description="The signature of a query, or the errors in it."),
]
EXPLAIN_RESULT: Any = Annotated[
    Union[(MemqlPlan, MemqlError, *ERRORS.values())],
    strawberry.union("MemqlExplainResult", description="The plan of a query, or the errors in it."),
]


async def describe_query(info: ResolverInfo, text: Text) -> Any:
    principal = info.context.principal

    def work(tenant: Tenant) -> MemqlDescription | Refusal:
        plan = plan_query(tenant, text, principal)
        return plan if isinstance(plan, Refusal) else _build_description(tenant, plan)

    return to_outcome(await info.context.run_on_tenant(work), text)


async def explain_query(info: ResolverInfo, text: Text) -> Any:
    principal = info.context.principal

    def work(tenant: Tenant) -> MemqlPlan | Refusal:
        plan = plan_query(tenant, text, principal)
        if isinstance(plan, Refusal):
            return plan
        return MemqlPlan(text=plan.text, nodes=plan_nodes(plan.tree), estimated_rows=plan.estimated_rows)

    return to_outcome(await info.context.run_on_tenant(work), text)


def _build_description(tenant: Tenant, plan: QueryPlan) -> MemqlDescription:
    description: QueryDescription = describe_compiled(plan.compiled, tenant.catalog)
    reads = description.reads
    return MemqlDescription(
        parameters=[
            MemqlParameter(name=each.name, type=type_text(each.type), optional=each.optional, inferred=each.inferred)
            for each in description.parameters
        ],
        columns=[
            MemqlColumn(name=each.name, type=each.type, nullable=each.nullable, full_type=each.type_text)
            for each in result_columns(plan.compiled, tenant.catalog)
        ],
        rows=MemqlRows(description.rows),
        statement_type=StatementType(description.statement_type),
        kinds=None if reads.kinds is None else list(reads.kinds),
        labels=list(reads.labels),
        relations=None if reads.relations is None else list(reads.relations),
        properties=list(reads.properties),
        estimated_rows=plan.estimated_rows,
        warnings=[str(each) for each in description.warnings],
    )
