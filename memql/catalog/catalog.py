"""The catalog of a tenant: its kinds, labels, properties and relation kinds, both built in and declared.

A catalog is immutable; a declaration creates a new one. A closed catalog refuses unknown names, an open one accepts
them.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from types import MappingProxyType

from memql.catalog.indexes import IndexDefinition
from memql.catalog.kinds import (
    ADDED_PREFIXES,
    ADDED_PROPERTIES,
    CALL_KIND,
    KINDS,
    LINKS_TO,
    RELATIONS,
    Kind,
    Property,
    RelationKind,
    is_lookalike,
)
from memql.catalog.partitions import HOME, Partition, PartitionMap
from memql.catalog.predicates import PREDICATES, Predicate
from memql.catalog.tenant_settings import TenantSettings
from memql.catalog.type_constraints import NO_TYPES, TypeConstraints
from memql.types.plain_nodes import PLAIN_KIND, PlainNames, join_texts

NAME = re.compile(r"[A-Za-z_][A-Za-z0-9_]{0,62}\Z")
"""Any valid name. An open catalog accepts them without a declaration."""
RELATION_NAME = re.compile(r"[A-Z][A-Z0-9_]{0,62}\Z")
PROPERTY_NAME = re.compile(r"[a-z_][A-Za-z0-9_]{0,62}\Z")


@dataclass(frozen=True, slots=True)
class Catalog:
    """The names of one tenant. `version` increases with each declaration, so that outdated plans are detected."""

    kinds: Mapping[str, Kind] = field(default_factory=lambda: MappingProxyType({k.name: k for k in KINDS}))
    relations: Mapping[str, RelationKind] = field(
        default_factory=lambda: MappingProxyType({r.name: r for r in RELATIONS})
    )
    labels: frozenset[str] = frozenset()
    open: bool = False
    version: int = 0
    predicates: Mapping[str, Predicate] = field(default_factory=lambda: PREDICATES)
    was_open: bool = False
    """Whether it has been open before, so that items of any kind may have undeclared names."""
    plain_names: PlainNames | None = None
    """What one principal sees of plain nodes. None if it can have none, or if the catalog is nobody's in particular."""
    indexes: tuple[IndexDefinition, ...] = ()
    """The declared indexes, including the constraints."""
    settings: TenantSettings = field(default_factory=TenantSettings)
    typedefs: str = ""
    """The type definitions in GraphQL, as they were applied; empty if there are none."""
    types: TypeConstraints = NO_TYPES
    partitions: PartitionMap | None = None
    partition: Partition = HOME
    """Which journal of a partitioned tenant this is."""

    @property
    def constraints(self) -> tuple[IndexDefinition, ...]:
        """The unique keys: those that were declared, and those of the types."""
        return (*(each for each in self.indexes if each.is_constraint), *self.types.unique_keys)

    @property
    def kind_names(self) -> list[str]:
        """The kinds that a filter may name."""
        return list(dict.fromkeys([*self.kinds, CALL_KIND, PLAIN_KIND]))

    @property
    def relation_names(self) -> list[str]:
        """The relation kinds that a filter may name."""
        return [*self.relations, *sorted(self.plain_names.relation_types if self.plain_names else ())]

    def kinds_with_labels(self, labels: Sequence[str]) -> frozenset[str] | None:
        """Return the kinds of the items that may have all these labels; None for any kind."""
        for label in (label for label in labels if label not in self.labels):
            if kind := self.kinds.get(label):
                # Plain nodes may have had the label before it was declared.
                return frozenset({label, PLAIN_KIND} if kind.is_declared else {label})
            if not (self.open or self.was_open):
                return frozenset({PLAIN_KIND})
        return None

    def relation(self, name: str, *, is_plain: bool = False) -> RelationKind | None:
        """Return the relation kind with that name, or None. In an open catalog every valid name is a relation kind. The
        relations of plain nodes may have any name; of the built-in rules, provenance and typed properties apply."""
        relation = self.relations.get(name)
        if name == LINKS_TO and (is_plain or self.open) and not self.is_declared(name):
            return RelationKind(name)  # Before it was built in, its properties could have any type.
        if is_plain and not (relation and (relation.is_declared or relation.lasting or relation.properties)):
            return RelationKind(name)
        return relation or (RelationKind(name) if self.open and NAME.match(name) else None)

    def is_redeclared(self, owner: str, name: str) -> bool:
        """Return whether the tenant has declared one of `ADDED_PROPERTIES` with another type. `owner` is a kind or a
        relation kind."""
        built_in_type = ADDED_PROPERTIES.get((owner, name))
        if built_in_type is None:
            return False
        return (self.kinds.get(owner) or self.relations[owner]).properties[name].type != built_in_type

    def is_declared(self, name: str) -> bool:
        """Return whether the tenant has declared the kind or relation kind with that name."""
        return any(name in kinds and kinds[name].is_declared for kinds in (self.kinds, self.relations))

    def list_own_kinds(self) -> frozenset[str]:
        """Return the kinds of the nodes that may have a type."""
        return frozenset([PLAIN_KIND, *filter(self.is_own_kind, {*self.kinds, *self.types.by_label})])

    def is_own_kind(self, name: str) -> bool:
        """Return whether the items of a kind are the tenant's own data: it is plain, or isn't built in."""
        return name not in self.kinds or self.kinds[name].is_declared

    def gets_vectors(self, kind: str, labels: Sequence[str]) -> bool:
        """Return False for a call, and for an item of a type that does without vectors."""
        if kind == CALL_KIND and not self.is_own_kind(kind):
            return False
        return self.types.labels_without_vectors.isdisjoint((kind, *labels)) or not self.is_own_kind(kind)

    def is_built_in(self, kind: str, id_: str) -> bool:
        """Return whether an item is of one of `ADDED_KINDS`, and not of the tenant's own kind with that name."""
        return kind in ADDED_PREFIXES and not is_lookalike(kind, id_) and not self.is_declared(kind)

    def with_kind(self, kind: Kind) -> Catalog:
        kinds = MappingProxyType({**self.kinds, kind.name: kind})
        return replace(self, kinds=kinds, version=self.version + 1)

    def with_relation(self, relation: RelationKind) -> Catalog:
        relations = MappingProxyType({**self.relations, relation.name: relation})
        return replace(self, relations=relations, version=self.version + 1)

    def with_property(self, owner: str, definition: Property) -> Catalog:
        """Return a catalog in which the kind or relation kind `owner` has this property too."""
        if owner in self.kinds:
            kind = self.kinds[owner]
            return self.with_kind(replace(kind, properties={**kind.properties, definition.name: definition}))
        relation = self.relations[owner]
        return self.with_relation(replace(relation, properties={**relation.properties, definition.name: definition}))

    def with_label(self, label: str) -> Catalog:
        return replace(self, labels=self.labels | {label}, version=self.version + 1)

    def with_predicate(self, predicate: Predicate) -> Catalog:
        predicates = MappingProxyType({**self.predicates, predicate.name: predicate})
        return replace(self, predicates=predicates, version=self.version + 1)

    def with_indexes(self, *indexes: IndexDefinition) -> Catalog:
        return replace(self, indexes=indexes, version=self.version + 1)

    def with_settings(self, settings: TenantSettings) -> Catalog:
        return replace(self, settings=settings, version=self.version + 1)

    def with_types(self, typedefs: str, types: TypeConstraints) -> Catalog:
        """Return a catalog with these types. One with the label of calls takes the place of the built-in kind for
        good, since its nodes outlast it. Stored types may have that label."""
        kinds = self.kinds
        if CALL_KIND in types.by_label and not self.is_own_kind(CALL_KIND):
            kinds = MappingProxyType({name: kind for name, kind in kinds.items() if name != CALL_KIND})
        return replace(self, kinds=kinds, typedefs=typedefs, types=types, version=self.version + 1)

    def with_partition(self, partitions: PartitionMap, partition: Partition) -> Catalog:
        return replace(self, partitions=partitions, partition=partition, version=self.version + 1)

    def with_open(self, is_open: bool) -> Catalog:
        return replace(self, open=is_open, was_open=self.was_open or self.open, version=self.version + 1)

    def text_of(self, kind: str, properties: Mapping[str, object]) -> str:
        """Return the text by which search finds an item of that kind; empty if it has none."""
        if kind == PLAIN_KIND:
            return join_texts(properties)
        # In an open catalog, a program may have had its own items of this kind, with a text.
        if kind == CALL_KIND and "text" not in properties and not self.is_declared(kind):
            parts = (properties.get(name) for name in ("tool", "arguments", "result"))
            return "\n".join(part for part in parts if isinstance(part, str))
        definition = self.kinds.get(kind)
        text = properties.get(definition.text_property if definition else "text")
        return text if isinstance(text, str) else ""
