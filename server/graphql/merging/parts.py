"""Run one root field of an admitted operation in one journal, as a part of the answer that another process gives.

The journal gets the whole operation and skips its other fields, so aliases, fragments, variables and trusted documents
need no rewriting. A part that will be merged also returns the objects of its resolver. The items among them travel as
their responses, since only the journal that has an item can read what is nested in it.
"""

from collections.abc import Awaitable, Callable, Mapping
from functools import partial
from typing import Any

import orjson
import structlog
from graphql import GraphQLObjectType, GraphQLResolveInfo, Undefined
from graphql.execution.collect_fields import FieldDetailsList
from graphql.execution.values import get_argument_values
from graphql.pyutils import Path

from engine.database.journal.record_log import NOT_OWNER
from engine.model.partitions import MisplacedWrite
from engine.tenant.partitions.journals import parse_journal_name
from engine.tenant.tenant import Tenant
from memql.errors import Refusal
from server.auth.identity import LOCAL, Identity, PrincipalKind, Role, Scope
from server.graphql.context import Context
from server.graphql.execution.executor.executor import CompilingExecutor
from server.graphql.execution.selection import path_of
from server.graphql.journal_calls.calls import decode_principal, encode_principal
from server.graphql.merging.part_values import CompletedNode, find_codec
from server.graphql.types.errors import Error, RefusalError
from server.graphql.types.nodes import Node
from server.routing.peers import encode_refusal
from server.routing.routes import Part, Route

Execute = Callable[[Context, Mapping[str, Any]], Awaitable[tuple[Any, list[dict[str, Any]]]]]
"""Runs the operation of a call in a context; returns its data and its formatted errors."""
Inspect = Callable[[Context, GraphQLResolveInfo[Any]], Awaitable[dict[str, Any]]]
"""Returns notes about a field, which isn't resolved."""


class MergingExecutor(CompilingExecutor):
    """Continues the execution of `executor` for objects that are merged, and keeps the responses of their nodes."""

    def __init__(self, executor: CompilingExecutor, *, is_part: bool) -> None:
        self.__dict__ |= executor.__dict__
        self._can_compile, self._executor, self._is_part = False, executor, is_part
        self.responses: dict[int, dict[str, Any]] = {}
        """By the identity of each node, and its path."""

    def complete_value(
        self, return_type: Any, field_details_list: FieldDetailsList, info: Any, path: Path, result: Any,
        position_context: Any,
    ) -> Any:  # fmt: skip
        arguments = return_type, field_details_list, info, path, result, position_context
        if isinstance(result, CompletedNode):
            return result.responses[".".join(path_of(path))]
        if isinstance(result, Node):
            response = self._executor.complete_value(*arguments)
            self.responses.setdefault(id(result), {})[".".join(path_of(path))] = response
            return response
        # The refusal of one write of a batch is reported where the batch is whole again.
        return {} if self._is_part and isinstance(result, Error) and path.prev else super().complete_value(*arguments)


def read_arguments(executor: CompilingExecutor, parent: GraphQLObjectType, details: FieldDetailsList) -> dict[str, Any]:
    node = details[0].node
    return get_argument_values(parent.fields[node.name.value], node, executor.variable_values)


async def answer_call(
    create_context: Callable[[Identity, Route], Context],
    execute: Execute,
    tenant: Tenant,
    call: Mapping[str, Any],
    inspect: Inspect | None = None,
) -> Any:
    """Run the part that a call describes in an open journal. The caller was authenticated and charged before."""
    name, partition = parse_journal_name(tenant.name)
    context = create_context(_decode_identity(call["identity"]), Route(name, tenant.catalog.partitions).to(partition))
    part, answer = Part(call["options"]), dict[str, Any]()
    context.is_metered, context.merged_part = False, part if call["is_merged"] else None
    context.execute_root = partial(_execute_root, call, answer, inspect)
    try:
        with structlog.contextvars.bound_contextvars(request_id=call["request_id"]):
            data, errors = await execute(context, call)
    finally:
        context.count_request()
        await context.close()
    if context.is_misplaced:
        return NOT_OWNER
    refusal = answer.pop("refusal", None)
    if isinstance(refusal, MisplacedWrite) and context.write_budget.spent:  # It can't begin again elsewhere.
        refusal = Refusal(refusal.reason, refusal.problems)
    return {
        "data": None if "encoded" in answer and not errors else (data or {}).get(call["key"]), "errors": errors,
        "value": answer.get("encoded"), "refusal": refusal and encode_refusal(refusal),
        "position": context.response_position,
        "notes": orjson.loads(orjson.dumps(answer.get("notes", part.notes))),  # Tuples become lists, as elsewhere.
    }  # fmt: skip


def _execute_root(
    call: Mapping[str, Any],
    answer: dict[str, Any],
    inspect: Inspect | None,
    executor: CompilingExecutor,
    parent: GraphQLObjectType,
    details: FieldDetailsList,
    path: Path,
) -> Any:
    """Return the response for the field of the call, and put its refusal or its objects into `answer`."""
    if path.key != call["key"]:
        return Undefined
    definition: Any = parent.fields[details[0].node.name.value]
    info = executor.build_resolve_info(definition, [each.node for each in details], parent, path)
    merging = MergingExecutor(executor, is_part=True)

    async def resolve() -> Any:
        try:
            value = definition.resolve(
                None, info, **_replace(read_arguments(executor, parent, details), call["changes"])
            )
            value = await value if executor.is_awaitable(value) else value
        except RefusalError as error:
            answer["refusal"] = error.refusal
            raise
        if isinstance(value, Error):
            answer["refusal"] = value.refusal
        elif call["is_merged"]:
            answer["value"] = value
        return value

    async def complete() -> Any:
        completing = merging if call["is_merged"] else executor
        response = await completing.complete_awaitable_value(definition.type, details, info, path, resolve(), None)
        if "value" in answer:
            answer["encoded"] = find_codec(info.schema).encode(answer["value"], merging.responses)
        return response

    async def take_notes(read_notes: Inspect) -> None:
        try:
            answer["notes"] = await read_notes(info.context, info)
        except RefusalError as error:
            answer["refusal"] = error.refusal

    return take_notes(inspect) if inspect else complete()


def _replace(arguments: Mapping[str, Any], changes: Mapping[str, Any]) -> dict[str, Any]:
    changed = {name: _replace(arguments[name], it) if isinstance(it, dict) else it for name, it in changes.items()}
    return {**arguments, **changed}


def encode_identity(identity: Identity) -> dict[str, Any]:
    """Return what decides the rights of a caller, without its credentials."""
    principal = encode_principal(identity.principal)
    return {
        "principal": principal, "scopes": [each.value for each in identity.scopes], "tenant": identity.tenant,
        "key": identity.key, "role": identity.role.value, "kind": identity.kind.value, "is_local": identity is LOCAL,
    }  # fmt: skip


def _decode_identity(data: Mapping[str, Any]) -> Identity:
    principal = decode_principal(data["principal"])
    scopes, role, kind = frozenset(map(Scope, data["scopes"])), Role(data["role"]), PrincipalKind(data["kind"])
    return LOCAL if data["is_local"] else Identity(principal, scopes, data["tenant"], None, data["key"], role, kind)
