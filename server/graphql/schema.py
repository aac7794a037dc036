"""Assemble the GraphQL schema, print it as `schema.graphql`, and format its errors."""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from copy import copy
from functools import cache
from typing import Any

import graphql
import strawberry
import structlog
from graphql import (
    ConstArgumentNode,
    ConstDirectiveNode,
    GraphQLError,
    GraphQLField,
    GraphQLInterfaceType,
    GraphQLObjectType,
    GraphQLSchema,
    GraphQLSyntaxError,
    NullValueNode,
    build_schema,
    lexicographic_sort_schema,
    print_ast,
    print_schema,
)
from strawberry.exceptions import MissingQueryError
from strawberry.execution import optimized_is_awaitable
from strawberry.schema.config import StrawberryConfig
from strawberry.schema.exceptions import CannotGetOperationTypeError, InvalidOperationTypeError
from strawberry.types import ExecutionResult
from strawberry.types.execution import ExecutionContext as Execution
from strawberry.types.execution import PreExecutionError
from strawberry.types.graphql import OperationType

from engine.runtime import tracing
from memql.errors import Problem, Refusal
from server.config.request_limits import RequestLimits
from server.graphql.admission import AdmissionControl
from server.graphql.execution.documents import DocumentRegistry, read_manifests
from server.graphql.execution.executor.executor import make_executor
from server.graphql.mutations.root import Mutation
from server.graphql.policy.cost import declare_costs
from server.graphql.policy.cost_rates import CostRates, RateLimiter
from server.graphql.policy.permissions import declare_scopes
from server.graphql.queries.root import Query
from server.graphql.subscriptions.root import Subscription
from server.graphql.types.directives import for_model, for_prompt
from server.graphql.types.items import ITEMS, CustomItem
from server.graphql.types.scalars import SCALARS

log = structlog.get_logger(__name__)

ALL_OPERATION_TYPES = frozenset(OperationType)
_MAX_NAME_CHARACTERS = 100
INTERNAL_ERROR = "internal error; the server's log has the details under the id of this request"


class Schema(strawberry.Schema):
    """The schema with its registry of documents and its rate limiter."""

    documents: DocumentRegistry
    rate_limiter: RateLimiter
    document_problems: Sequence[Problem]
    """The problems of the trusted documents that the settings name."""

    async def execute(  # type: ignore[override]
        self,
        query: str | None,
        variable_values: Any = None,
        context_value: Any = None,
        **options: Any,
    ) -> ExecutionResult:
        """Execute an operation that has one result.

        This does what Strawberry's method does, which takes a tenth of a millisecond to call any number of extensions:
        here there is one.
        """
        if not query:
            raise MissingQueryError
        allowed_types = options.pop("allowed_operation_types", None) or ALL_OPERATION_TYPES
        execution = self._create_execution_context(query, allowed_types, variable_values, context_value, **options)
        (admission,) = self.get_extensions()
        assert isinstance(admission, AdmissionControl)
        admission.execution_context = execution
        admission.load_document()
        try:
            operation_type = execution.operation_type
        except RuntimeError as error:
            raise CannotGetOperationTypeError(execution.operation_name) from error
        if operation_type not in allowed_types:
            raise InvalidOperationTypeError(operation_type)
        if errors := admission.check():
            result: ExecutionResult = PreExecutionError(None, errors)
        else:
            result = await self._run(execution, admission)
        result.extensions = admission.get_results()
        return result

    async def _run(self, execution: Execution, admission: AdmissionControl) -> ExecutionResult:
        """Run an operation that was admitted."""
        executor_class: Any = self.execution_context_class
        type_, name = execution.operation_type.value, _name_operation(execution)
        structlog.contextvars.bind_contextvars(operation=f"{type_} {name}")
        attributes = {"graphql.operation.type": type_, "graphql.operation.name": name}
        with tracing.trace(f"{type_} {name}", attributes), admission.executing():
            response = admission.mutation and await admission.mutation.execute(execution, executor_class)
            response = response or await self._run_document(execution)
            result = execution.result = ExecutionResult(response.data, response.errors)
            if result.errors:
                self.process_errors(result.errors, execution)
                tracing.mark_failure(str((result.errors[0].extensions or {}).get("code", "INTERNAL")))
        return result

    async def _run_document(self, execution: Execution) -> graphql.ExecutionResult:
        """Do what `graphql.execute` does, without a search for directives that the schema does not have."""
        assert execution.graphql_document
        executor = self.execution_context_class.build(
            self._schema, execution.graphql_document, execution.root_value, execution.context, execution.variables,
            execution.operation_name, is_awaitable=optimized_is_awaitable,  # type: ignore[arg-type]
            operation_extensions=execution.operation_extensions,
        )  # fmt: skip
        if isinstance(executor, list):
            return graphql.ExecutionResult(None, executor)
        result: Any = executor.execute_operation()
        return result if isinstance(result, graphql.ExecutionResult) else await result

    def process_errors(self, errors: list[GraphQLError], execution_context: Execution | None = None) -> None:
        """Log internal errors. Errors that the caller caused are not logged: they may contain the caller's text."""
        for error in errors:
            if not _is_client_error(error):
                log.error("a field failed", path=error.path, exc_info=error.original_error)


def _name_operation(execution: Execution) -> str:
    """Return the name of a valid operation, or else that of its first field."""
    if name := execution.operation_name:
        return name[:_MAX_NAME_CHARACTERS]
    assert execution.graphql_document
    operation = graphql.get_operation_ast(execution.graphql_document)
    first = operation.selection_set.selections[0] if operation else None
    return first.name.value if isinstance(first, graphql.FieldNode) else "anonymous"


def make_schema(limits: RequestLimits) -> Schema:
    """Create the schema for these limits, and load the trusted documents."""
    schema = copy(_create_types())
    # Strawberry creates the extension anew for each operation; these two are shared by all of them.
    documents, rates = DocumentRegistry(schema._schema, limits), CostRates(limits)
    schema.extensions = (lambda: AdmissionControl(documents, limits, rates),)
    schema.execution_context_class = make_executor(limits.compiled, supports_casts=False)
    schema.documents, schema.rate_limiter = documents, rates.principals
    schema.document_problems = _load_trusted_documents(documents, limits)
    return schema


@cache
def _create_types() -> Schema:
    """Create the types of the schema, which takes half a second. They don't depend on the settings, so all schemas of a
    process share them."""
    for root in (Query, Subscription):
        declare_scopes(root)
    types = [*ITEMS.values(), CustomItem]
    schema = Schema(
        Query, Mutation, Subscription, [for_model, for_prompt], types, config=StrawberryConfig(scalar_map=SCALARS)
    )
    schema.directives = ()  # Strawberry would wrap each resolver to look for them.
    declare_costs(schema._schema)
    return schema


def _load_trusted_documents(documents: DocumentRegistry, limits: RequestLimits) -> Sequence[Problem]:
    """Load the trusted documents that the settings name, and return their problems."""
    if limits.documents is None:
        hint = "set `requests.documents`"
        problem = Problem("DOCUMENTS", "no trusted documents are set", "requests.documents_only", hint)
        return [problem] if limits.documents_only else []
    documents_by_id = read_manifests(limits.documents)
    return documents_by_id.problems if isinstance(documents_by_id, Refusal) else documents.add_trusted(documents_by_id)


@cache
def schema_text() -> str:
    """Return the schema in the GraphQL schema language, sorted by name. Defaults of null are left out, since they are
    implied."""
    schema = build_schema(make_schema(RequestLimits()).as_str())
    lines = print_schema(lexicographic_sort_schema(schema)).replace(" = null", "").split("\n")
    return "\n".join(_add_directives(lines, schema)) + "\n"


def _add_directives(lines: Iterable[str], schema: GraphQLSchema) -> Iterator[str]:
    """Add the directives of each field to the printed lines. graphql-core does not print directives of the schema."""
    fields: Mapping[str, GraphQLField] = {}
    name, is_in_description = "", False
    for line in lines:
        if line.count('"""') == 1:
            is_in_description = not is_in_description
        elif not is_in_description and (type_match := _TYPE_START.match(line)):
            type_ = schema.get_type(type_match[1])
            fields = type_.fields if isinstance(type_, GraphQLObjectType | GraphQLInterfaceType) else {}
        elif not is_in_description and (field_match := _FIELD_START.match(line)):
            name = field_match[1]
        # A field ends with its type: on its own line, or on the one that closes its arguments.
        is_field_end = not is_in_description and _FIELD_END.match(line) and name in fields
        yield line + _print_directives(fields[name]) if is_field_end else line


def _print_directives(field: GraphQLField) -> str:
    """Print the directives of a field, without deprecations, which are printed already."""
    node = field.ast_node
    return "".join(
        f" {print_ast(ConstDirectiveNode(name=each.name, arguments=_non_null_arguments(each)))}"
        for each in (node.directives or () if node else ())
        if each.name.value != "deprecated"
    )


def _non_null_arguments(directive: ConstDirectiveNode) -> tuple[ConstArgumentNode, ...]:
    return tuple(each for each in directive.arguments or () if not isinstance(each.value, NullValueNode))


_TYPE_START = re.compile(r"(?:type|interface|input|enum) (\w+)")
_FIELD_START = re.compile(r"  (\w+)[(:]")
_FIELD_END = re.compile(r"  (?:\w+|\w+\(.*\)|\)): [\w!\[\]]+( @deprecated.*)?\Z")


NO_SUCH_OPERATION = "the document has no operation with the name in `operationName`"


def _is_client_error(error: GraphQLError) -> bool:
    """Whether the caller can correct the error: an invalid document, or a refusal."""
    return error.original_error is None or isinstance(error.original_error, GraphQLError | CannotGetOperationTypeError)


def format_errors(errors: Iterable[GraphQLError], limits: RequestLimits, request_id: str) -> Iterator[dict[str, Any]]:
    """Yield the errors in the format of a response. An internal error is replaced by a general message; the request id
    leads to it in the log."""
    for error in errors:
        formatted_error = dict(error.formatted)
        if not _is_client_error(error):
            formatted_error["message"] = INTERNAL_ERROR
            code = "INTERNAL"
        elif isinstance(error.original_error, CannotGetOperationTypeError):
            formatted_error["message"] = NO_SUCH_OPERATION
            code = "BAD_REQUEST"
        elif isinstance(error, GraphQLSyntaxError):
            code = "GRAPHQL_SYNTAX"
        else:
            code = "GRAPHQL_INVALID"
        yield {**formatted_error, "extensions": {"code": code, **(error.extensions or {}), "requestId": request_id}}
