"""The field `catalog`: the kinds, labels, relation kinds and properties that the queries of a tenant can use."""

import strawberry

from engine.tenant.tenant import Tenant
from memql.catalog.catalog import Catalog as TenantCatalog
from memql.catalog.kinds import Kind, RelationKind
from memql.errors import Refusal
from memql.types.plain_nodes import PlainNames
from server.graphql.context import ResolverInfo
from server.graphql.execution.selection import GraphQLInfo, requested_fields
from server.graphql.types.errors import RefusalError
from server.graphql.types.fields import field
from server.graphql.types.scalars import Domain, PropertyType


@strawberry.type(description="A property that a kind of item or relation declares.")
class CatalogProperty:
    name: str = field("Name of the property.")
    type: PropertyType = field("Type of the values.")
    description: str = field("What the property means; empty if it was declared without a description.")


@strawberry.type(description="A kind of item.")
class CatalogKind:
    name: str = field("Name of the kind.")
    prefix: str = field("Prefix of the IDs of its items.")
    layer: int | None = field("Layer: 0 events, 1 memories, 2 insights, 3 goals and tasks; null if it belongs to none.")
    text: str = field("Name of the property that full-text and semantic search use; empty if there is none.")
    description: str = field("What the items of this kind are.")
    properties: list[CatalogProperty] = field("The properties of this kind, in the order of their declaration.")


@strawberry.type(description="A kind of relation.")
class CatalogRelation:
    name: str = field("Name of the relation kind.")
    description: str = field("What a relation of this kind states about its source and its target.")
    acyclic: bool = field("Whether relations of this kind can't form a cycle.")
    lasting: bool = field("Whether the target stays visible when it is retired or no longer valid.")
    properties: list[CatalogProperty] = field("The properties of this kind, in the order of their declaration.")


@strawberry.type(description="What a fact can say about its subject.")
class CatalogPredicate:
    name: str = field("Name of the predicate.")
    category: str = field("Category of the facts with this predicate.")
    functional: bool = field(
        "Whether there is one object at a time: a new fact ends the validity of the one before it."
    )
    inverse: str | None = field("Name of the predicate as seen from the object; null if it has none.")
    description: str = field("What a fact with this predicate says; empty if it was declared without a description.")


@strawberry.type(description="The names that the caller's plain nodes have or had. They need no declaration.")
class CatalogPlainNames:
    has_nodes: bool = field("Whether the caller sees any plain node, or an earlier version of one.")
    labels: list[str] = field("The labels of these nodes, in alphabetical order.")
    relation_types: list[str] = field("The types of their relations, in alphabetical order.")
    node_properties: list[str] = field("The properties of these nodes, in alphabetical order.")
    relation_properties: list[str] = field("The properties of their relations, in alphabetical order.")


@strawberry.type(description="Properties whose values no two nodes with a label may share.")
class CatalogUniqueKey:
    label: str = field("Label of the nodes.")
    properties: list[str] = field("The properties that together are the key.")
    scalar: str | None = field("The type as which the values of a `@unique` field are compared; null for a constraint.")


@strawberry.type(description="A label that has a type in the type definitions.")
class CatalogNodeType:
    label: str = field("The label.")
    domain: Domain = field("Domain of its new nodes.")


@strawberry.type(description="Relations of which the type definitions allow a node only one.")
class CatalogSingleRelation:
    name: str = field("The field of the type definitions, such as `Boat.home`.")
    type: str = field("Type of the relations.")
    source: str = field("Label of their sources.")
    target: str = field("Label of their targets.")
    is_outgoing: bool = field("Whether each source has at most one; otherwise each target has.")


@strawberry.type(description="The settings of a tenant, which `configureTenant` changes.")
class TenantSettings:
    activation_half_life_days: int | None = field(
        "Days in which unused activation falls to half; null: `limits.activation_half_life_days`."
    )
    default_ttl_days: int | None = field(
        "Days after which new events and memories without `validTo` are forgotten; null: never."
    )
    ignored_labels: list[str] = field(
        "Labels of sentences from which no fact, statement, task, goal or amount is derived."
    )
    pinned_labels: list[str] = field("Labels of the facts and statements that are in every prompt.")
    withheld_labels: list[str] = field("Labels of what never reaches a prompt, such as `health` or `@money`.")
    read_calls: bool = field("Whether calls of tools become items, and may reach prompts. It is true until it is set.")
    is_read_calls_set: bool = field("Whether `readCalls` has been set, by an administrator or by a migration.")
    unread_tools: list[str] = field("Names of the tools whose calls are left out.")


@strawberry.type(description="The names that the queries of a tenant can use, built in and declared.")
class Catalog:
    version: int = field("Version of the catalog; each declaration increases it.")
    open: bool = field("Whether the tenant also accepts names that were not declared.")
    settings: TenantSettings = field("The settings of the tenant.")
    kinds: list[CatalogKind] = field("The kinds of items, built-in ones first.")
    labels: list[str] = field("The declared labels, in alphabetical order.")
    relations: list[CatalogRelation] = field("The kinds of relations, built-in ones first.")
    predicates: list[CatalogPredicate] = field("The predicates of facts, built-in ones first.")
    unique_keys: list[CatalogUniqueKey] = field("The keys of constraints and of the type definitions.")
    node_types: list[CatalogNodeType] = field("The labels that have a type.")
    single_relations: list[CatalogSingleRelation] = field("The relations of the types that lead to a single node.")
    plain_names: CatalogPlainNames | None = field(
        "The names of nodes without a kind; null if the caller neither sees nor may create any."
    )


def selects_only_settings(info: GraphQLInfo) -> bool:
    """Return whether no other object than the settings is requested. Adapters ask for these often."""
    return {each.name for each in requested_fields(info)} == {"settings"}


async def read_catalog(info: ResolverInfo) -> Catalog:
    has_only_settings = selects_only_settings(info._raw_info)

    def work(tenant: Tenant) -> Catalog | Refusal:
        # The names of plain nodes may take a pass over the columns.
        return _to_graphql(tenant.catalog if has_only_settings else tenant.catalog_for(info.context.principal))

    result = await info.context.run_on_tenant(work)
    if isinstance(result, Refusal):
        raise RefusalError(result)
    return result


def _to_graphql(catalog: TenantCatalog) -> Catalog:
    return Catalog(
        version=catalog.version,
        open=catalog.open,
        settings=TenantSettings(
            activation_half_life_days=catalog.settings.activation_half_life_days or None,
            default_ttl_days=catalog.settings.default_ttl_days or None,
            ignored_labels=list(catalog.settings.ignored_labels),
            pinned_labels=list(catalog.settings.pinned_labels),
            withheld_labels=list(catalog.settings.withheld_labels),
            read_calls=catalog.settings.reads_calls,
            is_read_calls_set=catalog.settings.read_calls is not None,
            unread_tools=list(catalog.settings.unread_tools),
        ),
        kinds=[
            CatalogKind(
                name=kind.name, prefix=kind.prefix, layer=kind.layer, text=kind.text, description=kind.description,
                properties=_properties(kind),
            )
            for kind in catalog.kinds.values()
        ],
        labels=sorted(catalog.labels),
        relations=[
            CatalogRelation(
                name=kind.name, description=kind.description, acyclic=kind.acyclic, lasting=kind.lasting,
                properties=_properties(kind),
            )
            for kind in catalog.relations.values()
        ],
        predicates=[
            CatalogPredicate(
                name=each.name, category=each.category, functional=each.is_functional, inverse=each.inverse,
                description=each.description,
            )
            for each in catalog.predicates.values()
        ],
        unique_keys=[
            CatalogUniqueKey(label=key.label, properties=list(key.keys), scalar=catalog.types.key_scalars.get(key))
            for key in catalog.constraints
        ],
        node_types=[CatalogNodeType(label=node.label, domain=Domain(node.domain)) for node in catalog.types.nodes],
        single_relations=[
            CatalogSingleRelation(
                name=rule.field, type=rule.type, source=rule.source, target=rule.target,
                is_outgoing=rule.single_end == "source",
            )
            for rule in catalog.types.relations
            if rule.single_end
        ],
        plain_names=_plain_names(catalog.plain_names) if catalog.plain_names else None,
    )  # fmt: skip


def _plain_names(names: PlainNames) -> CatalogPlainNames:
    return CatalogPlainNames(
        has_nodes=names.has_nodes, labels=sorted(names.labels), relation_types=sorted(names.relation_types),
        node_properties=sorted(names.node_properties), relation_properties=sorted(names.relation_properties),
    )  # fmt: skip


def _properties(kind: Kind | RelationKind) -> list[CatalogProperty]:
    return [
        CatalogProperty(name=each.name, type=PropertyType(each.type), description=each.description)
        for each in kind.properties.values()
    ]
