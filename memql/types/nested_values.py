"""Walk nested values level by level. The rows of a load are then measured without a step of Python for each."""

from itertools import chain
from typing import Any


def select_by_type(values: list[Any]) -> tuple[list[str], list[dict[str, Any]], list[Any]]:
    """Return the strings, the maps, and the lists or tuples among these values."""
    types = set(map(type, values))

    def select(wanted: type) -> list[Any]:
        if wanted not in types:
            return []
        return values if len(types) == 1 else [value for value in values if type(value) is wanted]

    return select(str), select(dict), select(list) + select(tuple)


def list_members(maps: list[dict[str, Any]], lists: list[Any]) -> list[Any]:
    """Return the values in these maps and lists, which are the next level."""
    return [*chain.from_iterable(map(dict.values, maps)), *chain.from_iterable(lists)]
