"""Decide whether an operation may run: the caller's permissions, the operation's cost and the caller's rate limit.

This is an extension of the schema, so it applies to every transport. Everything that follows from the document alone is
computed once and cached with it; each request needs only a few lookups. A rejected operation gets request errors before
any of it runs.
"""

import re
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import Any

from graphql import GraphQLError
from graphql import OperationType as Kind
from strawberry.extensions import SchemaExtension

from engine.runtime.cancellation import Cancellation
from memql.errors import Problem, Reason, Refusal
from server.auth.identity import LOCAL, Identity, Scope
from server.config.request_limits import RequestLimits
from server.graphql.context import SESSION_POSITION, Context
from server.graphql.execution.documents import (
    PERSISTED_QUERY,
    PLACEHOLDER,
    UNKNOWN_DOCUMENT,
    DocumentRegistry,
    PreparedDocument,
    invalid_document,
)
from server.graphql.execution.executor.mutations import PreparedMutation
from server.graphql.policy.cost_rates import CostRates, RateLimiter
from server.graphql.policy.deadline import Deadline
from server.graphql.policy.document_limits import check_repeated_variables, check_variables
from server.graphql.policy.permissions import check_scopes
from server.graphql.subscriptions.operation_stream import Operation, StreamContext
from server.graphql.types.directives import FOR_MODEL, FOR_PROMPT
from server.graphql.types.scalars import parse_position
from server.routing.routes import EACH

CHARACTERS_PER_COST_UNIT = 10
"""Characters of an uncached document that cost as much as reading one object."""

_SUGGESTION = re.compile(r" Did you mean (?:the enum value )?(?:'\w+'(?:, or | or |, )?)+\?")


class AdmissionControl(SchemaExtension):
    """The checks that one operation must pass before it runs."""

    def __init__(self, documents: DocumentRegistry, limits: RequestLimits, rates: CostRates) -> None:
        self._documents = documents
        self._limits = limits
        self._rates = rates
        self._document: PreparedDocument | None = None
        self._cost: int | None = None
        self._operation_type: Kind | None = None
        self.mutation: PreparedMutation | None = None
        """The operation, if it is a mutation that can run without graphql-core."""

    def on_parse(self) -> Iterator[None]:
        self.load_document()
        yield

    def load_document(self) -> None:
        """Parse and validate the document of the operation, unless it is cached."""
        source = self.execution_context.query or ""
        self._document = self._documents.find_cached(source) or self._prepare(source)
        self.execution_context.graphql_document = self._document.syntax_tree
        if self._document.syntax_tree is PLACEHOLDER:
            # The placeholder has no operation of that name, which would be reported in place of the actual error.
            self.execution_context._provided_operation_name = None

    def on_validate(self) -> Iterator[None]:
        self.execution_context.pre_execution_errors = self.check()
        yield

    def on_execute(self) -> Iterator[None]:
        context = self.execution_context
        if self._operation_type is not Kind.QUERY:
            # A mutation runs to its end, and a subscription has none; their reads have limits of their own.
            yield
        else:
            with Cancellation().activate() as cancellation:
                limits = self._limits
                deadline = Deadline(limits.deadline_ms / 1_000, lambda: cancellation.cancel(_deadline_refusal(limits)))
                if isinstance(context.context, Context):
                    context.context.deadline = deadline
                try:
                    yield
                finally:
                    deadline.close()
        if context.result and context.result.errors:
            knows_schema = may_introspect(self._identity, self._limits)
            for n, error in enumerate(context.result.errors):
                if not knows_schema and (
                    error.original_error is None or isinstance(error.original_error, GraphQLError)
                ):
                    context.result.errors[n] = _without_suggestion(error)
                elif knows_schema and error.path is None:  # about a variable
                    context.result.errors[n] = self._documents.add_hint(error)

    executing = contextmanager(on_execute)
    """`on_execute` for the schema, which calls it directly."""

    def get_results(self) -> dict[str, Any]:
        """Return the cost if the request has the extension `"extensions": {"cost": true}`, and the position that the
        response shows if it has the extension `atLeast`. In a partitioned tenant, say where the operation has run."""
        requested, context = self.execution_context.operation_extensions or {}, self.execution_context.context
        results: dict[str, Any] = {}
        if self._cost is not None and requested.get("cost"):
            results["cost"] = {"requested": self._cost, "limit": self._limits.cost}
        if SESSION_POSITION in requested and isinstance(context, Context):
            results["position"] = context.response_position
        if isinstance(context, Context) and context.route.partitions:
            journal, *others = context.used_journals or {context.route.partition}
            results["partition"] = EACH if others else str(journal)
        return results

    def _prepare(self, source: str) -> PreparedDocument:
        """Parse and validate a document that is not cached. This costs time whatever the result, so the caller is
        charged first."""
        errors = self._charge(self._identity, len(source) // CHARACTERS_PER_COST_UNIT)
        return invalid_document(*errors) if errors else self._documents.prepare(source)

    @property
    def _identity(self) -> Identity:
        """Return the caller's identity. Without a context the caller is this process itself."""
        context = self.execution_context.context
        identity: Identity = LOCAL if context is None else context.identity
        return identity

    def check(self) -> list[GraphQLError]:
        """Return the errors for which the operation is rejected; an empty list admits it."""
        context, limits, document, identity = self.execution_context, self._limits, self._document, self._identity
        assert document
        if document is UNKNOWN_DOCUMENT and PERSISTED_QUERY in (context.operation_extensions or {}):
            return [_PERSISTED_QUERY_NOT_FOUND if self._documents.trusted_ids else _PERSISTED_QUERY_NOT_SUPPORTED]
        if limits.documents_only and not document.is_trusted and not identity.has_scope(Scope.ADMIN):
            return [_UNTRUSTED_DOCUMENT]
        if document.errors:
            errors = document.errors if may_introspect(identity, limits) else document.errors_without_suggestions
            return list(errors)
        operation_name = context._provided_operation_name
        if not operation_name and len(document.operations) > 1:
            return [GraphQLError("the document has several operations: name one with `operationName`")]
        operation = document.operation(operation_name)
        if operation is None:
            message = "no operation has this name" if operation_name else "the document has fragments but no operation"
            return [GraphQLError(message)]
        if document.introspects and not may_introspect(identity, limits):
            return [_INTROSPECTION_FORBIDDEN]
        if context.variables and (error := check_variables(context.variables, limits)):
            return [error]
        self._operation_type = operation.operation
        if operation.operation is Kind.SUBSCRIPTION and not isinstance(context.context, StreamContext):
            return [_STREAM_REQUIRED]
        position = (context.operation_extensions or {}).get(SESSION_POSITION)
        if position is not None and isinstance(context.context, Context):
            try:
                context.context.session_position = parse_position(position)
            except GraphQLError as invalid_position:
                return [GraphQLError(f"the extension `{SESSION_POSITION}` is invalid: {invalid_position.message}")]
        if isinstance(context.context, Context):
            context.context.awaits_own_events = (context.operation_extensions or {}).get("waitFor") == "own"
            context.context.may_skip_wait = (context.operation_extensions or {}).get("maySkipWait") is True
            directives = [each.name.value for each in operation.directives or ()]
            context.context.is_for_prompt = FOR_PROMPT in directives
            if FOR_MODEL in directives:
                context.context.principal = replace(context.context.principal, reads_for_model=True)
        is_read_only = operation.operation is Kind.QUERY
        if isinstance(context.context, Context) and context.context.needs_owner(is_read_only=is_read_only):
            return [_OWNER_REQUIRED]
        name = operation.name.value if operation.name else None
        self.mutation = document.mutations.get(name)
        if error := check_scopes(document.required_scopes[name], identity):
            return [error]
        if (
            (counts := document.repeated_variables.get(name))
            and isinstance(context.context, Context)
            and (error := check_repeated_variables(context.variables or {}, counts, context.context.write_budget))
        ):
            return [error]
        if isinstance(context.context, Context) and context.context.route.partitions:
            if refusals := context.context.tenants.prepare_dispatch(context, operation):
                return refusals
            self.mutation = None if context.context.execute_root else self.mutation
        operation_cost = document.costs[name]
        if operation_cost is None:
            return []
        self._cost = operation_cost.total(context.variables)
        if self._cost > limits.cost:
            path, field_cost = operation_cost.most_expensive_field(context.variables)
            message = (
                f"this operation costs {self._cost:,}, more than `requests.cost` allows ({limits.cost:,}); most of it "
                f"is `{path}` ({field_cost:,}): ask for fewer there"
            )
            extensions = {"code": "COST_EXCEEDED", "cost": self._cost, "limit": limits.cost, "mostExpensiveField": path}
            return [GraphQLError(message, extensions=extensions)]
        # Every operation costs at least 1, for the request itself.
        return self._charge(identity, max(self._cost, 1))

    def _charge(self, identity: Identity, cost: int) -> list[GraphQLError]:
        """Charge `cost` to the rate limits of the caller; return an error if one is exhausted."""
        context = self.execution_context.context
        if isinstance(context, Context) and not context.is_metered:
            return []
        if not is_rate_limited(identity, self._limits):
            return []
        if isinstance(context, Context):
            count = context.tenants.count_servers(context.route.partitions)
            exceeded = self._rates.spend(
                identity.key, context.tenant_name, cost, caller_servers=count if identity.is_delegated else 1,
                tenant_servers=count,
            )  # fmt: skip
        else:
            exceeded = self._rates.spend(identity.key, "", cost)
        if exceeded is None:
            return []
        setting, maximum, wait_ms = exceeded
        message = f"the rate limit `requests.{setting}` ({maximum:,}) is reached; retry in {-(-wait_ms // 1_000)} s"
        return [GraphQLError(message, extensions={"code": "RATE_LIMITED", "retryAfterMs": wait_ms})]


def is_subscription(
    operation: Operation, identity: Identity, documents: DocumentRegistry, limits: RequestLimits, rates: RateLimiter
) -> bool:
    """Whether an operation is a subscription, before it runs. If its document has to be parsed for that, the caller is
    charged as it would be then, and the result is cached for the run."""
    source = operation.document or ""
    document = documents.find_cached(source)
    if document is None and Kind.SUBSCRIPTION.value in source:
        cost = len(source) // CHARACTERS_PER_COST_UNIT
        is_affordable = not is_rate_limited(identity, limits) or not rates.spend(identity.key, cost)
        document = documents.prepare(source) if is_affordable else None
    definition = document.operation(operation.name) if document else None
    return definition is not None and definition.operation is Kind.SUBSCRIPTION


def is_rate_limited(identity: Identity, limits: RequestLimits) -> bool:
    """Whether the operations of `identity` count towards a rate limit. Those of the local user do so only with
    `requests.limit_local`."""
    return limits.limit_local or identity is not LOCAL


def may_introspect(identity: Identity, limits: RequestLimits) -> bool:
    """Whether `identity` may query the schema and see suggestions of names in errors."""
    match limits.introspection:
        case "everyone":
            return True
        case "administrators":
            return identity.has_scope(Scope.ADMIN)
        case "nobody":
            return identity is LOCAL


def _without_suggestion(error: GraphQLError) -> GraphQLError:
    """Return the error without the names that graphql-core suggests: they reveal parts of the schema."""
    return GraphQLError(
        _SUGGESTION.sub("", error.message), error.nodes, error.source, error.positions, error.path,
        extensions=error.extensions,
    )  # fmt: skip


def _deadline_refusal(limits: RequestLimits) -> Refusal:
    message = f"the operation took longer than `requests.deadline_ms` allows ({limits.deadline_ms:,} ms)"
    hint = "request less, or split the operation into several requests"
    return Refusal(Reason.LIMIT, (Problem("TOO_SLOW", message, "", hint),))


_UNTRUSTED_DOCUMENT = GraphQLError(
    "this server accepts only trusted documents (`requests.documents_only`); send the `documentId` of one",
    extensions={"code": "DOCUMENT_NOT_TRUSTED"},
)
# Clients recognize these two by their messages, and then send the text: from now on, or for this operation.
_PERSISTED_QUERY_NOT_SUPPORTED = GraphQLError(
    "PersistedQueryNotSupported", extensions={"code": "PERSISTED_QUERY_NOT_SUPPORTED"}
)
_PERSISTED_QUERY_NOT_FOUND = GraphQLError("PersistedQueryNotFound", extensions={"code": "PERSISTED_QUERY_NOT_FOUND"})
_STREAM_REQUIRED = GraphQLError(
    "a subscription returns many messages: send `accept: text/event-stream`, or use a WebSocket with the protocol "
    "graphql-transport-ws",
    extensions={"code": "NEEDS_A_STREAM"},
)
_OWNER_REQUIRED = GraphQLError("a replica of the tenant can't run this operation")
"""Nobody gets this error: the owner of the tenant runs the operation."""
_INTROSPECTION_FORBIDDEN = GraphQLError(
    "you may not query the schema (`requests.introspection`); it is published as `schema.graphql`",
    extensions={"code": "INTROSPECTION_FORBIDDEN"},
)
