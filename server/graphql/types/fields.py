"""Declare the fields of types, and resolve those whose values were loaded in advance.

An object holds only values that were read at one position before the response is built. Fields that need a read of
their own, such as `history` and `relations`, take their values from `loaded_fields`.
"""

from collections.abc import Callable
from typing import Annotated, Any

import strawberry
from strawberry import Info

from server.graphql.execution.field_access import SHARED, read_as
from server.graphql.execution.selection import Path, path_of

ResolverInfo = Info[Any, Any]

Kinds = Annotated[list[str] | None, strawberry.argument(description="Only these kinds. Default: all.")]


def field(description: str) -> Any:
    """Declare a field that is read from the attribute with the same name."""
    return strawberry.field(description=description)


def optional_field(description: str) -> Any:
    """Declare a field of an input that may be omitted."""
    return strawberry.field(description=description, default=None)


def shared_field(description: str) -> Any:
    """Declare a field whose value many objects have in common. It is read like one of `field`."""
    return strawberry.field(description=description, metadata=SHARED)


def read_loaded_field(path: Path, name: str) -> Callable[[Any], Any]:
    """Return the reader of a field that was loaded in advance."""
    return lambda root: root.loaded_fields[path]


@read_as(read_loaded_field)
def resolve_loaded(root: Any, info: ResolverInfo) -> Any:
    """Return the value that was loaded for this field."""
    return root.loaded_fields[path_of(info.path)]
