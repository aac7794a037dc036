"""What the generated root fields share with those of the file: arguments, and what a selection has to wait for."""

from collections.abc import Callable, Iterator, Mapping, Sequence, Set
from dataclasses import fields as dataclass_fields
from dataclasses import replace
from enum import Enum
from functools import partial
from typing import Any

from strawberry import UNSET

from engine.database.read.read_options import ReadOptions
from memql.compiler import Store
from memql.errors import Refusal
from server.graphql.app.classes import (
    argument,
    parameter,
)
from server.graphql.app.loader import NodeLoader
from server.graphql.app.memories import MEMORIES, MEMORIES_COUNT
from server.graphql.app.objects import ApiClasses, name_own_field
from server.graphql.connections.cursors import PageCursor
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.context import Context, ResolverInfo
from server.graphql.execution.selection import RequestedField, requested_fields
from server.graphql.policy.permissions import RequiredScope, Requires
from server.graphql.queries.arguments import AsOfArgument, AtLeast, ValidAt, read_options

READ = Requires(scope=RequiredScope.READ)
WRITE = Requires(scope=RequiredScope.WRITE)
READ_ARGUMENTS = [parameter("as_of", AsOfArgument), parameter("valid_at", ValidAt), parameter("at_least", AtLeast)]
IDEMPOTENCY_KEY = argument(
    "idempotency_key", "idempotencyKey", str, "Your key for this request: repeating it writes nothing more."
)


def _list_filter_names(where: Any) -> Iterator[str]:
    """Yield the names of the fields that a filter has, at any depth."""
    pending = [where]
    while pending:
        if isinstance(value := pending.pop(), list):
            pending += value
        elif hasattr(value, "__strawberry_definition__") and not isinstance(value, Enum):
            given = {each: getattr(value, each.name) for each in dataclass_fields(value)}
            yield from (getattr(it, "graphql_name", None) or it.name for it in given if given[it] is not UNSET)
            pending += given.values()


def _reads_memories(fields: Sequence[RequestedField], arguments: Mapping[str, Any], names: Set[str]) -> bool:
    """Return whether a field selects, filters, sorts or groups by memories, whose fields have these names."""
    if not names:
        return False
    keys = [*(order.field for order in arguments.get("order_by") or ()), *(arguments.get("by") or ())]
    return (
        any(key.value.startswith(MEMORIES_COUNT) for key in keys)
        or not names.isdisjoint(_list_filter_names(arguments.get("where")))
        or any(field.name in names or _reads_memories(field.inner, field.arguments, names) for field in fields)
    )


async def _wait_for_mentions(context: Context, options: ReadOptions) -> tuple[ReadOptions, list[str]]:
    """Wait for a moment for the memories that the caller may see, and for their links. Return the options for reading
    them, and a notice if some are missing."""
    tenant = await context.get_tenant()
    if isinstance(tenant, Refusal):
        return options, []
    waiting = replace(options, wait_for_memories=True, wait_ms=tenant.limits.recent_memory_wait_ms)
    result = await context.wait_for_memories(waiting)
    return (options, [result.problems[0].message]) if isinstance(result, Refusal) else (result, [])


class FieldFactory:
    """Defines root fields. `stores` are those that computed fields need, by their names."""

    def __init__(self, api: ApiClasses, stores: dict[str, set[Store]]) -> None:
        self._api = api
        self._stores = stores
        self._memory_fields = {name_own_field(each, MEMORIES) for each in api.types.nodes.values() if each.names}

    def _find_stores(self, fields: Sequence[RequestedField], arguments: Mapping[str, Any]) -> set[Store]:
        """Return the stores that a selection may need. Any computed field may be among the keys of an order."""
        is_ordered = arguments.get("order_by") or arguments.get("by")
        names = self._stores if is_ordered else _list_filter_names(arguments.get("where"))
        stores: set[Store] = set().union(*(self._stores.get(name, ()) for name in names))
        for field in fields:
            stores |= self._stores.get(field.name, set()) | self._find_stores(field.inner, field.arguments)
        return stores

    async def _prepare_read(
        self, info: ResolverInfo, arguments: Mapping[str, Any], cursor: PageCursor | None
    ) -> tuple[ReadOptions, Callable[[ResponseBuilder], NodeLoader]]:
        """Return the options for a field of Query, and a function that creates its loader."""
        as_of = arguments.get("as_of")
        valid_at = arguments.get("valid_at")
        options = read_options(info.context, as_of, valid_at, arguments.get("at_least"), False, cursor)
        notices: list[str] = []
        fields = requested_fields(info._raw_info)
        if as_of is None and cursor is None and _reads_memories(fields, arguments, self._memory_fields):
            options, notices = await _wait_for_mentions(info.context, options)
        is_past = as_of is not None or valid_at is not None
        return options, partial(NodeLoader, self._api, notices=notices, is_past=is_past)
