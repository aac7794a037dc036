"""Declare how the field of a resolver is read in compiled selections, which call no resolvers.

A resolver that only looks up a value which is already there declares its reader with `read_as`. It promises that both
return the same value, and that valid arguments do not change it.
"""

from abc import abstractmethod
from collections.abc import Callable
from typing import Any

from graphql import GraphQLError

from server.graphql.execution.selection import Path

FieldReader = Callable[[Path, str], Callable[[Any], Any] | str]
"""Takes the path of a field and its name in the schema; returns the function that reads the field from an object, or
what stands behind the object in an expression that does, such as `state.kind`."""

SHARED = {"shared": True}
"""Metadata of a field whose value many objects have in common; the response for it is built once for all of them."""


def read_as[R: Callable[..., Any]](reader: FieldReader) -> Callable[[R], R]:
    """Declare how a field is read without calling its resolver."""

    def decorate(resolver: R) -> R:
        resolver.__dict__["read_as"] = reader
        return resolver

    return decorate


def reads_object_only[R: Callable[..., Any]](resolver: R) -> R:
    """Declare that a resolver takes nothing but the object, and can therefore serve as the reader itself."""
    return read_as(lambda path, name: resolver)(resolver)


def reader_of(resolver: object) -> FieldReader | None:
    """Return the reader that a resolver declares, if any."""
    return getattr(resolver, "read_as", None)


class ReportedValue:
    """A member of a union or interface that the caller must not overlook, such as a refusal. If the operation selects
    none of its fields but `__typename`, which many clients always add, its field gets a GraphQL error instead."""

    @abstractmethod
    def to_graphql_error(self) -> GraphQLError:
        """Return the error that replaces this value."""
