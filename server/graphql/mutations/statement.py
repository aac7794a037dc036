"""The mutation `memqlWrite`: run a MemQL statement that writes. Its result is that of `memql`, with a receipt."""

from typing import Any

import strawberry
from strawberry.scalars import JSON

from engine.database.query.queries import QueryRequest, open_result
from engine.tenant.tenant import Tenant
from memql.errors import Refusal, invalid
from server.graphql.context import ResolverInfo
from server.graphql.execution.selection import requested_fields
from server.graphql.mutations.field import create_mutation
from server.graphql.queries.arguments import AT_LEAST, read_options
from server.graphql.queries.memql import OUTCOME, MemqlResult, build_result, needs_memories, to_outcome
from server.graphql.types.fields import field, optional_field
from server.graphql.types.scalars import Position


@strawberry.input(description="A MemQL statement that writes, and its parameters.")
class MemqlWriteInput:
    statement: str = field(
        "The statement: clauses that read, followed by REMEMBER, CORRECT, SUPERSEDE, LINK or FORGET clauses."
    )
    params: JSON | None = optional_field("Values of the parameters: a JSON object by name, without the dollar sign.")
    idempotency_key: str | None = optional_field(
        "Your key for this request. Repeating it under the same key writes nothing and returns the same result."
    )
    at_least: Position | None = optional_field(AT_LEAST)
    wait_for_memories: bool = strawberry.field(
        description="Waits until all events recorded so far have been consolidated into memories.", default=False
    )


async def _run_statement(info: ResolverInfo, input_: MemqlWriteInput) -> Any:
    """Run the statement as the caller, on a thread. Without IN TRANSACTIONS, all of its changes are made, or none."""
    context, fields, text = info.context, requested_fields(info._raw_info), input_.statement
    parameters: Any = {} if input_.params is None else input_.params
    if not isinstance(parameters, dict):
        return invalid("INVALID_TYPE", "a map of parameters is expected", "params", 'such as {"name": "Ada"}')

    waits = input_.wait_for_memories and await needs_memories(context, text)
    options = read_options(context, None, None, input_.at_least, waits)
    current_options = await context.wait_for_memories(options, for_write=True)
    if isinstance(current_options, Refusal):
        return current_options
    request = QueryRequest(
        text, parameters, context.principal, current_options, writes=True, key=input_.idempotency_key,
        budget=context.write_budget,
    )  # fmt: skip

    def work(tenant: Tenant) -> MemqlResult:
        with open_result(tenant, request) as (view, rows):
            return build_result(context.response_builder(view), rows, fields)

    return to_outcome(await context.run_on_tenant(work, for_write=True), text)


MEMQL_WRITE = create_mutation("memqlWrite", MemqlWriteInput, OUTCOME, _run_statement)
