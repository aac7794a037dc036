"""A schema that admits and executes operations, whatever its types, and the format of its errors."""

from collections.abc import Iterable, Iterator, Sequence
from copy import copy
from typing import Any

import graphql
import strawberry
import structlog
from graphql import (
    GraphQLError,
    GraphQLSyntaxError,
)
from strawberry.exceptions import MissingQueryError
from strawberry.execution import optimized_is_awaitable
from strawberry.schema.exceptions import CannotGetOperationTypeError, InvalidOperationTypeError
from strawberry.types import ExecutionResult
from strawberry.types.execution import ExecutionContext as Execution
from strawberry.types.execution import PreExecutionError
from strawberry.types.graphql import OperationType

from engine.runtime import tracing
from memql.errors import Problem
from server.config.request_limits import RequestLimits
from server.graphql.admission import AdmissionControl
from server.graphql.execution.documents import DocumentRegistry
from server.graphql.execution.executor.executor import make_executor
from server.graphql.policy.cost_rates import CostRates, RateLimiter

log = structlog.get_logger(__name__)

ALL_OPERATION_TYPES = frozenset(OperationType)
_MAX_NAME_CHARACTERS = 100
INTERNAL_ERROR = "internal error; the server's log has the details under the id of this request"


class Schema(strawberry.Schema):
    """The schema with its registry of documents and its rate limiter."""

    documents: DocumentRegistry
    rates: CostRates
    rate_limiter: RateLimiter
    document_problems: Sequence[Problem]
    """The problems of the trusted documents that the settings name."""

    def configure(self, limits: RequestLimits, rates: CostRates) -> Schema:
        """Return a schema with the same types, and its own caches of documents."""
        schema = copy(self)
        # Strawberry creates the extension anew for each operation; the registry is shared by all of them.
        documents = DocumentRegistry(schema._schema, limits)
        schema.extensions = (lambda: AdmissionControl(documents, limits, rates),)
        schema.execution_context_class = make_executor(limits.compiled, supports_casts=False)
        schema.documents, schema.rates, schema.rate_limiter = documents, rates, rates.principals
        return schema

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
    first = next(iter(operation.selection_set.selections), None) if operation else None
    return first.name.value if isinstance(first, graphql.FieldNode) else "anonymous"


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
