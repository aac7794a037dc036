"""Run the statement of a tenant's own field of Query or Mutation, for the typed API and for tools alike."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from engine.database.query.plan_runner import run_or_refuse
from engine.database.query.queries import QueryRequest, compile_cached, execute, open_result
from engine.database.query.writes.statement import RESULT_LOST
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.database.read.teams import list_teams
from engine.model.principal import Principal
from engine.model.record_format import Record
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError, unwrap
from engine.tenant.tenant import Tenant
from memql.compiler import CompiledQuery, Store
from memql.errors import REQUIREMENT_FAILED, Problem, Reason, Refusal, conflict, forbidden, unavailable
from memql.planner import operators
from memql.types.values import Value
from server.auth.identity import FORBIDDEN
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.context import Context
from server.graphql.types.errors import RefusalError
from server.typedefs.computed import CALLER, check_value, join_rows, restate_refusal
from server.typedefs.definitions import OwnField, TypeDefinitions

RESULT_UNAVAILABLE = "RESULT_UNAVAILABLE"


def may_call(view: ReadView, field: OwnField) -> bool:
    """Return whether the rule of a field admits the principal of a view. The scopes of its key are checked apart."""
    if not field.callers or "user" in field.callers or view.scope.principal.is_staff:
        return True
    return "team" in field.callers and field.team in list_teams(view)


@dataclass(slots=True)
class OwnCall:
    """One call of a field. With `is_for_model`, its statement and its result have the view for models."""

    context: Context
    types: TypeDefinitions
    field: OwnField
    parameters: Mapping[str, Value]
    is_for_model: bool = False
    has_written: bool = False
    record: Record | None = None
    """What a mutation has written."""

    @property
    def reader(self) -> Principal:
        return replace(self.context.principal, reads_for_model=True) if self.is_for_model else self.context.principal

    @property
    def writer(self) -> Principal:
        return replace(self.reader, operation=self.field.name, writes_as_staff=self.field.writes_as_staff)

    async def read[T](
        self, build: Callable[[ResponseBuilder, Any], T], options: ReadOptions, stores: Iterable[Store] = ()
    ) -> T:
        """Return what `build` makes of the value of a query, in the same view. Raise `RefusedError` or
        `RefusalError`."""
        tenant = unwrap(await self.context.get_tenant())
        compiled = unwrap(await self.context.run_on_tenant(self._prepare))
        is_past = options.as_of is not None or options.as_of_time is not None

        def read(builder: ResponseBuilder) -> T:
            result = execute(builder.view, compiled, self._bind_parameters(), clock=tenant.clock, past=is_past)
            if isinstance(result, Refusal):
                raise RefusedError(self._restate(result))
            return build(builder, self._take_value(compiled, result.rows))

        return await self._read(read, options, {*stores, *compiled.required_stores})

    async def write[T](
        self, build: Callable[[ResponseBuilder, Any], T], key: str | None, stores: Iterable[Store] = ()
    ) -> T:
        """Run a mutation with an idempotency key, and return what `build` makes of its value just afterwards. Raise
        `RefusedError` or `RefusalError`."""
        context = self.context
        outcome = await context.run_on_tenant(lambda tenant: self._write(tenant, key), for_write=True)
        compiled, rows, options = unwrap(outcome)
        context.show_position(options.as_of or 0)
        try:
            return await self._read(lambda builder: build(builder, self._take_value(compiled, rows)), options, stores)
        except RefusalError as error:
            if not self.has_written:
                raise
            message = f"`{self.field.name}` was written, but its result can't be read: {error.message}"
            raise RefusedError(unavailable(RESULT_UNAVAILABLE, message, "don't repeat it, but query")) from error

    async def _read[T](self, build: Callable[[ResponseBuilder], T], options: ReadOptions, stores: Iterable[Store]) -> T:
        def read(builder: ResponseBuilder) -> T:
            return unwrap(run_or_refuse(lambda: build(builder)))

        return await self.context.read(read, options, stores, principal=self.reader)

    def _bind_parameters(self) -> dict[str, Value]:
        return {**self.parameters, CALLER: self.context.principal.id}

    def _prepare(self, tenant: Tenant) -> CompiledQuery:
        """Check the caller's right as it is now, whatever time is read, and compile the statement."""
        field = self.field
        principal = self.context.principal
        with tenant.read_view(principal, ReadOptions(at_least=tenant.position)) as view:
            if not may_call(view, field):
                callers = f"the team `{field.team}` and the staff" if field.team else "the staff"
                hint = "whoever acts for a user has only that user's rights"
                raise RefusedError(forbidden(FORBIDDEN, f"only {callers} may call `{field.name}`", "", hint))

        statistics = tenant.statistics.statistics(principal, tenant.clock.now())
        compiled = compile_cached(field.statement, tenant.catalog_for(principal), statistics)
        if isinstance(compiled, Refusal):
            raise RefusedError(restate_refusal(field.full_name, compiled))
        return compiled

    def _write(self, tenant: Tenant, key: str | None) -> tuple[CompiledQuery, Sequence[Any], ReadOptions]:
        """Return the statement, its rows, and the moment just after it."""
        compiled = self._prepare(tenant)
        request = QueryRequest(
            text=self.field.statement,
            params=self._bind_parameters(),
            principal=self.writer,
            options=ReadOptions(at_least=tenant.position),
            writes=True,
            key=key,
            budget=self.context.write_budget,
            check_rows=lambda rows: self._check_rows(compiled, rows),
        )
        try:
            with open_result(tenant, request) as (_, result):
                receipt = result.receipt
        except RefusedError as error:
            is_named = error.refusal.problems[0].message.startswith(f"`{self.field.full_name}")
            if is_named:
                raise
            raise RefusedError(self._restate(error.refusal)) from error

        if RESULT_LOST in result.notices:
            message = (
                f"`{self.field.name}` was written by an earlier call with this key, whose result can't be repeated"
            )
            raise RefusedError(unavailable(RESULT_UNAVAILABLE, message, "don't repeat it, but query"))

        self.has_written = receipt is not None
        self.record = receipt.record if receipt else None
        moment = ReadOptions(as_of=result.position, valid_at=receipt.recorded_at if receipt else "now")
        return compiled, result.rows, moment

    def _restate(self, refusal: Refusal) -> Refusal:
        """Return a refusal of the statement for the field's caller, for whom the message of a REQUIRE is written."""
        problem = refusal.problems[0]
        if problem.code == REQUIREMENT_FAILED:
            return replace(refusal, problems=(Problem(problem.code, problem.message),))
        return restate_refusal(self.field.full_name, refusal)

    def _check_rows(self, compiled: CompiledQuery, rows: Sequence[Sequence[Any]]) -> None:
        """Raise `RefusedError` if a mutation with these rows must not write."""
        field = self.field
        if field.column and field.type.name in self.types.nodes and not field.type.is_list:
            # Keys are per owner, so the result would show one node while the statement changes a stranger's too.
            nodes = (value for value in self._list_values(compiled, rows) if isinstance(value, ItemState))
            if len({node.owner for node in nodes if node.domain != "organization"}) > 1:
                message = f"`{field.full_name}`: several owners have a `{field.type.name}` that matches these arguments"
                hint = "act for its owner, or let the statement test the `owner`"
                raise RefusedError(conflict("AMBIGUOUS", message, "", hint))

        if isinstance(compiled.write_operators[-1], operators.Update):  # The rows of verbs are not complete yet.
            self._take_value(compiled, rows)

    def _list_values(self, compiled: CompiledQuery, rows: Sequence[Sequence[Any]]) -> list[Any]:
        index = [column.name for column in compiled.columns].index(self.field.column)
        return [row[index] for row in rows]

    def _take_value(self, compiled: CompiledQuery, rows: Sequence[Sequence[Any]]) -> Any:
        field = self.field
        if not field.column:
            return None
        value = join_rows(field, self._list_values(compiled, rows))
        if not rows and value is None and field.type.is_required:
            message = f"`{field.full_name}`: nothing matches these arguments"
            problem = Problem("NOT_FOUND", message, "", "check them, and whether you may read what they name")
            raise RefusedError(Refusal(Reason.NOT_FOUND, (problem,)))
        check_value(self.types, field.full_name, field.type, value)
        return value
