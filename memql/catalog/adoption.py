"""A declared kind adopts the plain nodes that have its name as a label. They stay stored as plain nodes, but count as
items of the kind, and its properties have their types there too."""

from collections.abc import Iterable, Mapping

from memql.catalog.catalog import Catalog
from memql.catalog.kinds import Property
from memql.types.plain_nodes import PLAIN_KIND


def list_declared_kinds(catalog: Catalog, names: Iterable[str]) -> list[str]:
    """Return those of the names that the tenant has declared as kinds."""
    return [name for name in names if name in catalog.kinds and catalog.kinds[name].is_declared]


def list_kinds(catalog: Catalog, kind: str, labels: Iterable[str]) -> set[str]:
    """Return the kind under which an item is stored, and those that have adopted it."""
    return {kind, *(list_declared_kinds(catalog, labels) if kind == PLAIN_KIND else ())}


def find_adopted_properties(catalog: Catalog, labels: Iterable[str]) -> Mapping[str, Property]:
    """Return the declared properties of a plain node with these labels. Of two declarations, the first counts."""
    kinds = (catalog.kinds[name] for name in reversed(list_declared_kinds(catalog, labels)))
    return {name: definition for kind in kinds for name, definition in kind.properties.items()}
