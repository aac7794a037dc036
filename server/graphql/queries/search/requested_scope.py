"""Take the project or agent that a request is for from its filter."""

from dataclasses import replace
from typing import Any

from engine.model.instruction_scope import SCOPE_KEYS
from server.graphql.types.filter_inputs import ItemFilter


def split_scope(where: ItemFilter) -> tuple[dict[str, list[Any]], ItemFilter]:
    """Return the values that a filter demands for the `SCOPE_KEYS`, and the filter without these conditions."""
    scope: dict[str, list[Any]] = {}
    conditions, parts = [], []
    for each in where.metadata or ():
        if len(each.path) == 1 and each.path[0] in SCOPE_KEYS and each.path[0] not in scope and (each.eq or each.in_):
            scope[each.path[0]] = [each.eq] if each.eq else [*(each.in_ or ())]
        else:
            conditions.append(each)
    for part in where.and_ or ():
        inner, rest = split_scope(part)
        parts.append(rest if scope.keys().isdisjoint(inner) else part)
        scope = inner | scope
    return scope, replace(where, metadata=conditions, and_=parts)
