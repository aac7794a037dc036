"""Execute operations as graphql-core does, but compile each selection once to a single function.

The compiled function of a selection (see `compiler`) builds the response for a value and all fields beneath it. When it
meets a case that it does not cover (a null where none is allowed, a wrong type, an error, an awaitable), it gives up
and graphql-core completes the value. Errors, their paths and the propagation of nulls are therefore those of
graphql-core, and nothing but reads is repeated.

A field whose resolver declares no reader is resolved by graphql-core, while the other fields of its object are
compiled. Fields of Query are called with arguments that were converted before (see `roots`). Middleware must see every
field, so with any middleware nothing is compiled.
"""

from collections.abc import Iterable
from typing import Any, ClassVar

from graphql import (
    GraphQLAbstractType,
    GraphQLList,
    GraphQLObjectType,
    GraphQLOutputType,
    GraphQLResolveInfo,
    GraphQLResolveInfoHelpers,
    OperationType,
)
from graphql.execution.collect_fields import FieldDetailsList, GroupedFieldSet
from graphql.pyutils import Path as ResponsePath
from strawberry.schema.schema import StrawberryGraphQLCoreExecutionContext

from server.graphql.execution.document_cache import DocumentCache, OperationCache, VariableCache, variables_in
from server.graphql.execution.executor.compiler import (
    Budget,
    CompiledFunction,
    CompiledSelection,
    Operation,
    PartialSelection,
    compile_parts,
    compile_selection,
    has_valid_arguments,
)
from server.graphql.execution.executor.roots import RootCall, prepare_root_call
from server.graphql.execution.executor.shapes import UncompilableError
from server.graphql.execution.field_access import ReportedValue
from server.graphql.execution.selection import selects_fields_of

_MISSING = object()


class CompilingExecutor(StrawberryGraphQLCoreExecutionContext):
    """The execution of one operation. `make_executor` creates a subclass with a cache that its executions share."""

    cache: ClassVar[DocumentCache]
    supports_casts: ClassVar[bool] = True

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        has_middleware = self.middleware_manager is not None and self.middleware_manager.middlewares
        self._can_compile = not has_middleware and self.abort_signal is None
        self._is_cache_loaded = False
        self._operation_cache: OperationCache | None = None
        # Keyed by the identity of graphql-core's lists of nodes, which live as long as the execution.
        self._runs: dict[tuple[int, int], tuple[object, CompiledFunction | None]] = {}
        self._parts: dict[int, tuple[object, CompiledFunction | None, GroupedFieldSet]] = {}

    @property
    def async_helpers(self) -> GraphQLResolveInfoHelpers:
        """Return what resolvers can use for further awaitables. The executor must not hold this object, which refers to
        the executor: everything that belongs to a request would stay in memory until the next search for cycles."""
        return GraphQLResolveInfoHelpers(self.gather_async_work, self.track_async_work)

    @async_helpers.setter
    def async_helpers(self, _: GraphQLResolveInfoHelpers) -> None:
        """Ignore the one that graphql-core creates in advance."""

    def execute_field(
        self, parent_type: GraphQLObjectType, source: Any, field_details_list: FieldDetailsList, path: ResponsePath,
        position_context: Any,
    ) -> Any:  # fmt: skip
        """Leave a root field to the context if it may concern other journals of a partitioned tenant."""
        if path.prev is None and (execute_root := getattr(self.context_value, "execute_root", None)):
            return execute_root(self, parent_type, field_details_list, path)
        return self.execute_here(parent_type, source, field_details_list, path, position_context)

    def execute_here(
        self, parent_type: GraphQLObjectType, source: Any, field_details_list: FieldDetailsList, path: ResponsePath,
        position_context: Any,
    ) -> Any:  # fmt: skip
        """Call the resolver of a field of Query directly if it needs only arguments that are already converted."""
        call = self._root_call(parent_type, field_details_list, path) if position_context is None else None
        if call is None:
            return super().execute_field(parent_type, source, field_details_list, path, position_context)
        field, resolve = call
        nodes = [details.node for details in field_details_list]
        info = self.build_resolve_info(field, nodes, parent_type, path)
        return self.complete_awaitable_value(
            field.type, field_details_list, info, path, resolve(info), position_context
        )

    def complete_list_value(
        self, return_type: GraphQLList[Any], field_details_list: FieldDetailsList, info: GraphQLResolveInfo[Any],
        path: ResponsePath, result: Any, position_context: Any,
    ) -> Any:  # fmt: skip
        response = self._complete(return_type, field_details_list, path, result, position_context)
        if response is not None:
            return response
        return super().complete_list_value(return_type, field_details_list, info, path, result, position_context)

    def complete_object_value(
        self, return_type: GraphQLObjectType, field_details_list: FieldDetailsList, info: GraphQLResolveInfo[Any],
        path: ResponsePath, result: Any, position_context: Any,
    ) -> Any:  # fmt: skip
        response = self._complete(return_type, field_details_list, path, result, position_context)
        if response is not None:
            return response
        return super().complete_object_value(return_type, field_details_list, info, path, result, position_context)

    def complete_abstract_value(
        self, return_type: GraphQLAbstractType, field_details_list: FieldDetailsList, info: GraphQLResolveInfo[Any],
        path: ResponsePath, result: Any, position_context: Any,
    ) -> Any:  # fmt: skip
        if isinstance(result, ReportedValue) and not selects_fields_of(info, type(result)):
            raise result.to_graphql_error()
        response = self._complete(return_type, field_details_list, path, result, position_context)
        if response is not None:
            return response
        return super().complete_abstract_value(return_type, field_details_list, info, path, result, position_context)

    def execute_fields(
        self, parent_type: GraphQLObjectType, source_value: Any, path: ResponsePath | None,
        grouped_field_set: GroupedFieldSet, position_context: Any,
    ) -> Any:  # fmt: skip
        """Execute the fields of an object of which only some are compiled. The compiled ones come first, since they
        have no side effects."""
        if not self._can_compile or path is None or position_context is not None:
            return super().execute_fields(parent_type, source_value, path, grouped_field_set, position_context)
        run, rest = self._split(parent_type, path, grouped_field_set)
        compiled_values = self._run(run, source_value)
        if compiled_values is None:
            return super().execute_fields(parent_type, source_value, path, grouped_field_set, position_context)
        other_values: Any = super().execute_fields(parent_type, source_value, path, rest, position_context)
        if self.is_awaitable(other_values):
            return _await_and_merge(grouped_field_set, compiled_values, other_values)
        return _merge(grouped_field_set, compiled_values, other_values)

    def build_per_event_executor(self, payload: Any) -> CompilingExecutor:
        """Return the executor for one event of a subscription.

        Each event has node lists of its own. The caches that are keyed by them start empty, or they would grow for as
        long as the subscription runs.
        """
        executor: Any = super().build_per_event_executor(payload)
        executor._runs, executor._parts, executor._relevant_sub_fields = {}, {}, {}
        event_executor: CompilingExecutor = executor
        return event_executor

    # Compiled selections and their cache

    def _complete(
        self, type_: GraphQLOutputType, details: FieldDetailsList, path: ResponsePath, value: Any, position_context: Any
    ) -> Any:
        """Return the response for a value by its compiled selection; None if there is none or it gives up."""
        if not self._can_compile or position_context is not None:
            return None
        entry = self._runs.get((id(details), id(type_)))
        if entry is None:
            entry = self._runs[id(details), id(type_)] = (details, self._compile(type_, details, path))
        return self._run(entry[1], value)

    def _run(self, run: CompiledFunction | None, value: Any) -> Any:
        if run is None:
            return None
        try:
            return run(value)
        except Exception:  # graphql-core completes the value again and reports the error itself
            return None

    def _compile(
        self, type_: GraphQLOutputType, details: FieldDetailsList, path: ResponsePath
    ) -> CompiledFunction | None:
        return self._function_if_valid(self._get_or_compile(compile_selection, type_, details, path))

    def _split(
        self, parent_type: GraphQLObjectType, path: ResponsePath, fields: GroupedFieldSet
    ) -> tuple[CompiledFunction | None, GroupedFieldSet]:
        """Return the compiled function for some fields of an object, and the fields that are left to graphql-core."""
        entry = self._parts.get(id(fields))
        if entry is None:
            partial_selection: PartialSelection | None = self._get_or_compile(compile_parts, parent_type, fields, path)
            run = self._function_if_valid(partial_selection.selection) if partial_selection else None
            other_names = partial_selection.other_names if partial_selection else ()
            entry = self._parts[id(fields)] = (fields, run, {name: fields[name] for name in other_names})
        return entry[1], entry[2]

    def _get_or_compile(self, compile_part: Any, type_: object, selection: object, path: ResponsePath) -> Any:
        """Return the result of `compile_part` for a selection; each location in the operation is compiled once."""
        cache, location = self._load_cache(), _location(path)
        if cache is None:
            return None
        result = cache.get((compile_part, type_, location), _MISSING)
        if result is _MISSING:
            result = cache[compile_part, type_, location] = self._try(
                cache, compile_part, type_, selection, tuple(name for name, _ in location)
            )
        return result

    def _try(self, cache: OperationCache, compile_part: Any, *arguments: object) -> Any:
        budget = cache.setdefault((Budget,), Budget())
        operation = Operation(
            self.schema, self.operation, self.fragments, self.variable_values, budget, self.supports_casts
        )
        try:
            return compile_part(operation, *arguments)
        except UncompilableError, RecursionError:
            return None

    def _root_call(
        self, parent_type: GraphQLObjectType, details: FieldDetailsList, path: ResponsePath
    ) -> RootCall | None:
        """Return how a field of Query is called directly; None if graphql-core has to resolve it."""
        if path.prev or not self._can_compile or self.operation.operation is not OperationType.QUERY:
            return None
        node = details[0].node
        if node.name.value not in parent_type.fields:  # such as `__typename`
            return None
        cache = self._load_cache()
        if cache is None:
            return None
        calls: VariableCache[RootCall | None] | None = cache.get((prepare_root_call, path.key))
        if calls is None:
            calls = cache[prepare_root_call, path.key] = VariableCache(variables_in(node.arguments or (), {}))
        return calls.get_or_create(
            self.variable_values.coerced,
            lambda: prepare_root_call(self.schema, parent_type, node, self.variable_values),
        )

    def _function_if_valid(self, selection: CompiledSelection | None) -> CompiledFunction | None:
        """Return the compiled function unless the arguments of this execution are invalid: graphql-core reports these
        errors."""
        is_valid = selection and all(
            has_valid_arguments(field, self.variable_values) for field in selection.variable_fields
        )
        return selection.run if selection and is_valid else None

    def _load_cache(self) -> OperationCache | None:
        if not self._is_cache_loaded:
            self._is_cache_loaded, variables = True, self.variable_values.coerced
            self._operation_cache = self.cache.operation_cache(
                self.schema, self.operation, self.fragment_definitions, variables
            )
        return self._operation_cache


def make_executor(max_operations: int, *, supports_casts: bool = True) -> type[CompilingExecutor]:
    """Return an executor class for one schema that caches the compiled selections of `max_operations` operations.

    Set `supports_casts` to False if no object is ever cast to another type than its class with `strawberry.cast`.
    """
    return type(
        "Executor", (CompilingExecutor,), {"cache": DocumentCache(max_operations), "supports_casts": supports_casts}
    )


def _location(path: ResponsePath | None) -> tuple[tuple[str, str | None], ...]:
    """Return where a field is in the operation: the response keys on the way to it with their parent types, without
    list indexes."""
    steps = []
    while path:
        if isinstance(path.key, str):
            steps.append((path.key, path.typename))
        path = path.prev
    return tuple(reversed(steps))


def _merge(names: Iterable[str], compiled_values: dict[str, Any], other_values: dict[str, Any]) -> dict[str, Any]:
    """Return all values in the order in which the fields were requested."""
    values = {**compiled_values, **other_values}
    return {name: values[name] for name in names if name in values}


async def _await_and_merge(names: Iterable[str], compiled_values: dict[str, Any], other_values: Any) -> dict[str, Any]:
    return _merge(names, compiled_values, await other_values)
