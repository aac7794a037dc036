"""Creation of the fields of `Mutation` from their entries in the registry."""

from collections.abc import Awaitable, Callable
from typing import Annotated, Any, Union

import strawberry

from memql.errors import Refusal
from server.graphql.context import ResolverInfo
from server.graphql.policy.permissions import RequiredScope, Requires
from server.graphql.types.errors import ERRORS, error_of
from server.graphql.types.mutations import MUTATIONS

_ENTRIES = {entry.name: entry for entry in MUTATIONS}


def create_mutation(name: str, input_type: Any, result: Any, resolve: Callable[..., Awaitable[Any]]) -> Any:
    """Create the field for the entry `name`. `result` is a payload, or a union of results and the error types.
    `resolve` takes the input and returns a member of it, or a refusal, which becomes an error type.

    The field is nullable: if it has an error, the results of the other fields of the operation are still returned.
    """
    entry = _ENTRIES[name]

    async def resolve_or_refuse(info: ResolverInfo, input_: Any) -> Any:
        outcome = await resolve(info, input_)
        return error_of(outcome) if isinstance(outcome, Refusal) else outcome

    argument = strawberry.argument(name="input", description="Input of the mutation.")
    resolve_or_refuse.__name__ = name
    resolve_or_refuse.__annotations__["input_"] = Annotated[input_type, argument]
    if isinstance(result, type):
        description = "What was written, or the error that prevented the write."
        union = strawberry.union(f"{entry.type_prefix}Result", description=description)
        result = Annotated[Union[(result, *ERRORS.values())], union]
    return strawberry.field(
        resolver=resolve_or_refuse, name=name, description=entry.description, graphql_type=result | None,
        directives=[Requires(scope=RequiredScope(entry.scope.value)), entry.cost],
    )  # fmt: skip
