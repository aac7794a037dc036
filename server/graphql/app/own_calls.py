"""Run the statement of a tenant's own field of Query or Mutation, for the typed API and for tools alike."""

from collections.abc import AsyncIterator, Callable, Iterable, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from dataclasses import field as dataclass_field
from functools import partial
from typing import Any

from engine.database.query.execution import Observer
from engine.database.query.operators.requirements import FALSE_CONDITION
from engine.database.query.plan_runner import run_or_refuse
from engine.database.query.queries import QueryRequest, compile_cached, execute, open_result
from engine.database.query.result import QueryResult, collect_items
from engine.database.query.value_sources import ValueSources
from engine.database.query.writes.statement import RESULT_LOST
from engine.database.read.read_options import LATEST, ReadOptions
from engine.database.read.read_view import ReadView
from engine.database.read.teams import list_teams
from engine.database.read.type_history import find_file
from engine.database.write.request_keys import KEY_REUSED, find_key_position
from engine.model.partitions import MisplacedWrite
from engine.model.principal import Principal
from engine.model.record_format import Record
from engine.runtime.refusals import RefusedError, unwrap
from engine.tenant.tenant import Tenant
from memql.compiler import CompiledQuery, Store
from memql.errors import REQUIREMENT_FAILED, Problem, Reason, Refusal, forbidden, unavailable
from memql.planner import operators
from memql.types.values import Value
from server.auth.identity import FORBIDDEN
from server.graphql.app.ambiguous_keys import AmbiguityCheck
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.context import Context
from server.graphql.types.errors import RefusalError
from server.typedefs.computed import CALLER, check_value, join_rows, restate_refusal
from server.typedefs.definitions import OwnField, TypeDefinitions
from server.typedefs.parser import parse_typedefs

RESULT_UNAVAILABLE = "RESULT_UNAVAILABLE"


def may_call(view: ReadView, field: OwnField) -> bool:
    """Return whether the rule of a field admits the principal of a view. The scopes of its key are checked apart."""
    if not field.callers or "user" in field.callers or view.scope.principal.is_staff:
        return True
    return "team" in field.callers and field.team in list_teams(view)


@dataclass(slots=True)
class OwnCall:
    """One call of a field. Its statement reads the same for every interface. With `is_for_model`, its result and its
    refusal have the view for models."""

    context: Context
    types: TypeDefinitions
    field: OwnField
    parameters: Mapping[str, Value]
    is_for_model: bool = False
    has_written: bool = False
    record: Record | None = None
    """What a mutation has written."""
    is_incomplete: bool = False
    """Whether the result lacks values that were computed from what a model may not get."""
    _sources: ValueSources = dataclass_field(default_factory=ValueSources)

    @property
    def principal(self) -> Principal:
        """Who runs the statement."""
        caller = replace(self.context.principal, reads_for_model=False)
        if not self.field.is_mutation:
            return caller
        return replace(caller, operation=self.field.name, writes_as_staff=self.field.writes_as_staff)

    @property
    def _ambiguity(self) -> AmbiguityCheck:
        return AmbiguityCheck(self.types, self.field, self.parameters)

    @property
    def _observer(self) -> Observer | None:
        return self._sources.add if self.is_for_model else None

    async def read[T](
        self, build: Callable[[ResponseBuilder, Any], T], options: ReadOptions, stores: Iterable[Store] = ()
    ) -> T:
        """Return what `build` makes of the value of a query. Raise `RefusedError` or `RefusalError`."""
        tenant = unwrap(await self.context.get_tenant())
        compiled = unwrap(await self.context.run_on_tenant(self._prepare))
        is_past = options.as_of is not None or options.as_of_time is not None
        stores = {*stores, *compiled.required_stores}

        def evaluate(builder: ResponseBuilder) -> Any:
            parameters = self.bind_parameters()
            result = execute(
                builder.view, compiled, parameters, clock=tenant.clock, past=is_past, observe=self._observer
            )
            if isinstance(result, Refusal):
                raise RefusedError(self._restate(result))
            self._ambiguity.check_keys(collect_items(result.rows))
            return self._take_value(compiled, result.rows)

        if not self.is_for_model:
            return await self._read(lambda builder: build(builder, evaluate(builder)), options, stores)

        async with self._screen_refusal():
            value = await self._read(evaluate, options, stores, self.principal)

        def show(builder: ResponseBuilder) -> T:
            self.is_incomplete = self._sources.includes_withheld(builder.view)
            return build(builder, evaluate(builder) if self.is_incomplete else value)

        return await self._read(show, options, stores)

    async def write[T](
        self, build: Callable[[ResponseBuilder, Any], T], key: str | None, stores: Iterable[Store] = ()
    ) -> T:
        """Run a mutation with an idempotency key, and return what `build` makes of its value just afterwards. Raise
        `RefusedError` or `RefusalError`."""
        context = self.context
        async with self._screen_refusal():
            outcome = await context.run_on_tenant(lambda tenant: self._write(tenant, key), for_write=True)
            value, options = unwrap(outcome)
        context.show_position(options.as_of or 0)

        def show(builder: ResponseBuilder) -> T:
            is_node = self.field.type.name in self.types.nodes  # The output leaves out each withheld one by itself.
            self.is_incomplete = not is_node and self._sources.includes_withheld(builder.view)
            return build(builder, None if self.is_incomplete else value())

        try:
            return await self._read(show, options, stores)
        except RefusalError as error:
            if not self.has_written:
                raise
            raise self._refuse_result(f"was written, but its result can't be read: {error.message}") from error

    async def _read[T](
        self,
        build: Callable[[ResponseBuilder], T],
        options: ReadOptions,
        stores: Iterable[Store],
        principal: Principal | None = None,
    ) -> T:
        """Read as whoever gets the result, unless there is another `principal`."""

        def read(builder: ResponseBuilder) -> T:
            return unwrap(run_or_refuse(lambda: build(builder)))

        if principal is None and self.is_for_model:
            principal = replace(self.context.principal, reads_for_model=True)
        return await self.context.read(read, options, stores, principal=principal)

    @asynccontextmanager
    async def _screen_refusal(self) -> AsyncIterator[None]:
        """Replace the message of a refusal if it may quote what a model doesn't get."""
        try:
            yield
        except (RefusedError, RefusalError) as error:
            problem = error.refusal.problems[0]
            may_quote = problem.code == REQUIREMENT_FAILED or error.refusal.reason is Reason.INVALID
            if not may_quote or self._sources.is_empty or isinstance(error.refusal, MisplacedWrite):
                raise
            if await self._read(lambda builder: self._sources.includes_withheld(builder.view), LATEST, ()):
                raise RefusedError(replace(error.refusal, problems=(Problem(problem.code, FALSE_CONDITION),))) from None
            raise

    def bind_parameters(self) -> dict[str, Value]:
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

    def _write(self, tenant: Tenant, key: str | None) -> tuple[Callable[[], Any], ReadOptions]:
        """Return a function for the value of the statement, and the moment just after it."""
        compiled = self._prepare(tenant)
        try:
            result = self._run(tenant, compiled, key)
        except RefusedError as error:
            is_reused = error.refusal.problems[0].code == KEY_REUSED
            if not (key and is_reused and (earlier := self._find_earlier_statement(tenant, key))):
                raise
            compiled = earlier
            result = self._run(tenant, compiled, key)

        has_column = not self.field.column or any(column.name == self.field.column for column in compiled.columns)
        if RESULT_LOST in result.notices or not has_column:
            raise self._refuse_result("was written by an earlier call with this key, whose result can't be repeated")

        receipt = result.receipt
        self.has_written = receipt is not None
        self.record = receipt.record if receipt else None
        moment = ReadOptions(as_of=result.position, valid_at=receipt.recorded_at if receipt else "now")
        return partial(self._take_value, compiled, result.rows), moment

    def _run(self, tenant: Tenant, compiled: CompiledQuery, key: str | None) -> QueryResult:
        request = QueryRequest(
            text=compiled.text,
            params=self.bind_parameters(),
            principal=self.principal,
            options=ReadOptions(at_least=tenant.position),
            writes=True,
            key=key,
            budget=self.context.write_budget,
            check_rows=lambda rows: self._check_rows(compiled, rows),
            check_matches=self._ambiguity.check_matches,
            observe=self._observer,
        )
        try:
            with open_result(tenant, request) as (_, result):
                return result
        except RefusedError as error:
            is_named = error.refusal.problems[0].message.startswith(f"`{self.field.full_name}")
            if is_named:
                raise
            raise RefusedError(self._restate(error.refusal)) from error

    def _find_earlier_statement(self, tenant: Tenant, key: str) -> CompiledQuery | None:
        """Return the statement that the field had when the key was used. A request is known by that text, and its
        retry may come after a deployment."""
        with tenant.read_view(self.principal, ReadOptions(at_least=tenant.position)) as view:
            position = find_key_position(view.index, self.principal, key)
            files = view.type_history.list_files(view.index)

        types = parse_typedefs(files[find_file(files, position)].text)
        fields = () if isinstance(types, Refusal) else types.own_fields
        text = next((field.statement for field in fields if field.full_name == self.field.full_name), "")
        compiled = compile_cached(text, tenant.catalog_for(self.principal))
        if isinstance(compiled, Refusal) or not compiled.writes:
            return None
        return compiled if {it.name for it in compiled.parameters} <= self.bind_parameters().keys() else None

    def _refuse_result(self, message: str) -> RefusedError:
        return RefusedError(
            unavailable(RESULT_UNAVAILABLE, f"`{self.field.name}` {message}", "don't repeat it, but query")
        )

    def _restate(self, refusal: Refusal) -> Refusal:
        """Return a refusal of the statement for the field's caller, for whom the message of a REQUIRE is written."""
        problem = refusal.problems[0]
        if problem.code == REQUIREMENT_FAILED:
            return replace(refusal, problems=(Problem(problem.code, problem.message),))
        return restate_refusal(self.field.full_name, refusal)

    def _check_rows(self, compiled: CompiledQuery, rows: Sequence[Sequence[Any]]) -> None:
        """Raise `RefusedError` if a mutation with these rows must not write."""
        if self.field.column:
            self._ambiguity.check_result(self._list_values(compiled, rows))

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
