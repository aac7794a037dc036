"""Give each root field of an admitted operation to its rule in the table, unless the request names a partition."""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import partial
from typing import Any

from graphql import (
    FieldNode,
    FragmentDefinitionNode,
    FragmentSpreadNode,
    GraphQLError,
    GraphQLField,
    GraphQLObjectType,
    OperationDefinitionNode,
    OperationType,
    SelectionSetNode,
    get_named_type,
    is_union_type,
)
from graphql.execution.collect_fields import FieldDetailsList
from graphql.pyutils import Path
from strawberry.types.execution import ExecutionContext

from engine.runtime.refusals import RefusedError
from memql.catalog.partitions import HOME
from server.graphql.context import Context
from server.graphql.execution.executor.executor import CompilingExecutor
from server.graphql.merging.operations import HERE, RULES, TYPED_RULES, Rule, refuse
from server.graphql.merging.parts import MergingExecutor, read_arguments
from server.graphql.merging.positions import check_positions
from server.graphql.merging.root_field import Answer, FailedPartError, RootField
from server.graphql.merging.staff import NODE_FIELDS, follow_as_staff, reads_all_users
from server.graphql.subscriptions.operation_stream import APP_PATH, MAIN_PATH
from server.graphql.types.errors import RefusalError, error_of
from server.routing.routes import TYPED_FIELD, spans_partitions


def prepare_dispatch(execution: ExecutionContext, operation: OperationDefinitionNode) -> list[GraphQLError]:
    """Set `execute_root` of the context if the operation may need other journals. Return why it is refused."""
    context: Context = execution.context
    route, principal, kind = context.route, context.principal, operation.operation
    is_part = context.execute_root is not None
    if route.partitions is None or (route.is_fixed and (is_part or route.partition != HOME)):
        return []
    is_spanning = spans_partitions(route.partitions, principal)
    has_query_rules = not route.is_fixed and (is_spanning or route.is_each or not principal.is_end_user)
    if kind is OperationType.QUERY and has_query_rules:
        context.execute_root = partial(_execute_root, execution, is_spanning, False)
        return []
    assert execution.graphql_document
    definitions = execution.graphql_document.definitions
    fragments = {each.name.value: each for each in definitions if isinstance(each, FragmentDefinitionNode)}
    root: Any = execution.schema._schema.get_root_type(kind)
    names = [name for name in _list_names(operation.selection_set, fragments) if name in root.fields]
    rules = [_find_rule(name, root.fields[name]) for name in names]
    if route.is_fixed:
        if any(rule.check_home for rule in rules):
            context.execute_root = partial(_execute_root, execution, is_spanning, False)
        return []
    may_read_all = (
        principal.is_staff and not principal.admin and any(_meets_nodes(name, root.fields[name]) for name in names)
    )
    if kind is OperationType.SUBSCRIPTION:
        context.stream_rule = rules[0].start_stream if is_spanning and rules else None
        if may_read_all:
            context.stream_rule = partial(follow_as_staff, context.stream_rule)
        is_refused = is_spanning and rules and rules[0].run is refuse
        return [RefusalError(rules[0].refuse(names[0]).refusal)] if is_refused else []
    has_several_writes = kind is OperationType.MUTATION and len(names) > 1
    has_rules = is_spanning or may_read_all or any(rule.is_for_all for rule in rules)
    if has_rules or (has_several_writes and not principal.is_end_user):
        context.execute_root = partial(_execute_root, execution, is_spanning, has_several_writes)
    return []


def _list_names(selections: SelectionSetNode, fragments: dict[str, FragmentDefinitionNode]) -> Iterator[str]:
    """Yield the names of the fields. Each fragment is removed when it has been read."""
    for node in selections.selections:
        if isinstance(node, FieldNode):
            yield node.name.value
        elif inner := fragments.pop(node.name.value, None) if isinstance(node, FragmentSpreadNode) else node:
            yield from _list_names(inner.selection_set, fragments)  # type: ignore[union-attr]


def _find_typed_kind(definition: GraphQLField) -> tuple[str, bool] | None:
    """Return the key of a field in `TYPED_RULES`; None for one of the main API."""
    match definition.extensions["strawberry-definition"].metadata.get(TYPED_FIELD):
        case ("own", _, field):
            return "own", field.is_mutation
        case (kind, _, node):
            return kind, not node.is_private
    return None


def _meets_nodes(name: str, definition: GraphQLField) -> bool:
    return name in NODE_FIELDS or _find_typed_kind(definition) is not None


def _find_rule(name: str, definition: GraphQLField) -> Rule:
    return TYPED_RULES[kind] if (kind := _find_typed_kind(definition)) else RULES[name]


def _execute_root(
    execution: ExecutionContext, is_spanning: bool, has_several_writes: bool, executor: CompilingExecutor,
    parent: GraphQLObjectType, details: FieldDetailsList, path: Path,
) -> Any:  # fmt: skip
    """Return the response for a root field."""
    name, context = details[0].node.name.value, execution.context
    if (definition := parent.fields.get(name)) is None:  # such as `__typename`
        return executor.execute_here(parent, None, details, path, None)
    rule = _find_rule(name, definition)
    info = executor.build_resolve_info(definition, [each.node for each in details], parent, path)
    operation = {
        "path": APP_PATH if _find_typed_kind(definition) else MAIN_PATH, "document": execution.query,
        "variables": execution.variables, "name": execution.operation_name,
        "extensions": execution.operation_extensions,
    }  # fmt: skip

    async def run_rule() -> Any:
        field = RootField(context, info, read_arguments(executor, parent, details), operation)
        if (_meets_nodes(name, definition) or field.read("input.kinds")) and await reads_all_users(context):
            field = replace(field, reads_all_users=True)
        if context.route.is_fixed:
            if rule.check_home:
                await rule.check_home(field)
            return HERE
        await check_positions(field)
        if is_spanning or field.reads_all_users or rule.is_for_all:
            return await rule.run(field)
        # A whole operation can't be repeated in the journal of its second write.
        return await field.run_alone(field.own_partition) if has_several_writes else HERE

    async def respond() -> Any:
        try:
            value = await run_rule()
        except FailedPartError as error:
            value = error.answer
        except RefusedError as error:
            has_error_types = is_union_type(get_named_type(definition.type))
            value = error_of(error.refusal) if has_error_types else RefusalError(error.refusal)
        except GraphQLError as error:
            value = error
        if value is HERE:
            context.used_journals.add(context.route.partition)
            response = executor.execute_here(parent, None, details, path, None)
            return await response if executor.is_awaitable(response) else response
        try:
            if isinstance(value, Answer):
                return _pass_on(executor, value, details, path)
            return MergingExecutor(executor, is_part=False).complete_value(
                definition.type, details, info, path, value, None
            )
        except Exception as error:
            executor.handle_field_error(error, definition.type, details, path)
            return None

    return respond()


def _pass_on(executor: CompilingExecutor, answer: Answer, details: FieldDetailsList, path: Path) -> Any:
    """Return the response of one journal, with its errors. Raise the one that has left the field without a value."""
    errors = [_decode_error(each, details, path) for each in answer.errors]
    if errors and (answer.data is None or answer.value is not None):
        raise errors[-1]
    executor.collected_errors.errors.extend(errors)
    return answer.data


def _decode_error(error: Mapping[str, Any], details: FieldDetailsList, path: Path) -> GraphQLError:
    nodes = [each.node for each in details]
    return GraphQLError(
        error["message"], nodes, path=error.get("path") or path.as_list(), extensions=error["extensions"]
    )
