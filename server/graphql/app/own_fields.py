"""The fields that a file has in Query and Mutation, as fields of the typed API."""

from collections.abc import Mapping, Sequence
from inspect import Parameter
from typing import Any

import strawberry
from strawberry.utils.str_converters import to_camel_case

from engine.runtime.refusals import RefusedError
from server.graphql.app.classes import (
    with_arguments,
)
from server.graphql.app.own_calls import OwnCall
from server.graphql.app.parameters import build_parameters, name_arguments
from server.graphql.app.root_basics import IDEMPOTENCY_KEY, READ, READ_ARGUMENTS, WRITE, FieldFactory
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.context import ResolverInfo
from server.graphql.execution.selection import requested_fields
from server.graphql.policy.cost import ASSUMED_LIST_SIZE, Cost
from server.graphql.types.errors import RefusalError
from server.routing.routes import TYPED_FIELD
from server.typedefs.definitions import OwnField


class OwnFields(FieldFactory):
    """They keep the types that the file gives them, so a refusal is an error of GraphQL."""

    def queries(self) -> list[Any]:
        return [self._define(field, READ_ARGUMENTS) for field in self._api.types.own_fields if not field.is_mutation]

    def mutations(self) -> list[Any]:
        return [self._define(field, [IDEMPOTENCY_KEY]) for field in self._api.types.own_fields if field.is_mutation]

    def _define(self, field: OwnField, usual_arguments: Sequence[Parameter]) -> Any:
        async def resolve(info: ResolverInfo, **arguments: Any) -> Any:
            try:
                return await self._run(field, info, arguments)
            except RefusedError as error:
                raise RefusalError(error.refusal) from error

        own_names = {definition.name for definition in field.arguments}
        # With the default null, the resolver couldn't tell an omitted argument from one that is null.
        arguments = [
            own.replace(default=strawberry.UNSET) if own.default is None else own
            for own in self._api.statement_arguments(field)
        ]
        arguments += (usual for usual in usual_arguments if to_camel_case(usual.name) not in own_names)
        cost = Cost(weight=10, assumed_size=ASSUMED_LIST_SIZE if field.type.is_list else None)
        return strawberry.field(
            resolver=with_arguments(resolve, arguments),
            name=field.name,
            graphql_type=self._api.output_type(field.type),
            description=field.description,
            deprecation_reason=field.deprecation,
            directives=[WRITE if field.is_mutation else READ, cost],
            metadata={TYPED_FIELD: ("own", self._api, field)},
        )

    async def _run(self, field: OwnField, info: ResolverInfo, arguments: Mapping[str, Any]) -> Any:
        types = self._api.types
        call = OwnCall(info.context, types, field, build_parameters(types, field, name_arguments(field, arguments)))
        fields = requested_fields(info._raw_info)
        stores = self._find_stores(fields, {})
        options, create_loader = await self._prepare_read(info, arguments, None)

        def load(builder: ResponseBuilder, value: Any) -> Any:
            return create_loader(builder).load_values(field.type, [value], fields)[0]

        if field.is_mutation:
            return await call.write(load, arguments.get("idempotency_key"), stores)
        return await call.read(load, options, stores)
