"""The part of the result of `applyTypedefs` that says who can use each type, and what a prompt can get of it."""

from dataclasses import replace

import strawberry

from engine.database.query.item_queries.typed_nodes import TypedNodes
from engine.database.query.lazy_values import LazyGraph
from engine.database.read.read_view import ReadView
from engine.model.references import DOMAINS
from engine.runtime.cancellation import current_cancellation
from server.graphql.types.fields import field
from server.graphql.types.scalars import Domain
from server.typedefs.checks import assume_types
from server.typedefs.definitions import TypeDefinitions
from server.typedefs.prompts import build_prompt_rules, list_prompt_fields
from server.typedefs.rights import describe_readers, list_rights


@strawberry.type(description="Who may write the nodes of a type, or one field.")
class WriteRight:
    operation: str = field("`create`, `update` or `delete`.")
    field_name: str | None = field("The field that has this rule; null for the type.")
    who: str = field("Those who may, in words.")
    is_declared: bool = field("Whether `@access` says so; else this is the default.")


@strawberry.type(description="Who can read and write the nodes of a type, and what their prompts can get.")
class TypeAccess:
    name: str = field("The name of the type.")
    domain: Domain = field("The domain of new nodes.")
    readers: str = field("Those who read all fields of a new node, in words.")
    rights: list[WriteRight] = field("Who may create, update and delete, followed by the rules of single fields.")
    public_node_count: int = field("The existing nodes that every user can read, whatever `domain` is.")
    prompt_fields: list[str] = field(
        "The fields that a context can show to a reader. A relation has what it brings in parentheses."
    )
    is_screened: bool = field("Whether the tenant's withheld labels keep such nodes out of prompts.")


def describe_access(view: ReadView, types: TypeDefinitions) -> list[TypeAccess]:
    """Describe each type of nodes. The view is that of an administrator."""
    rules = build_prompt_rules(types)
    # Like the check of the data, this has no time limit, so that a graph of any size can get types.
    cancellation = current_cancellation()
    view = replace(assume_types(view, types), is_overdue=lambda: cancellation.is_cancelled)
    graph = LazyGraph(view, view.now)

    versions = view.scope.list_versions(view.scope.visible_mask)
    public = versions[view.scope.columns.column("domain")[versions] == DOMAINS.index("organization")]
    return [
        TypeAccess(
            name=node.name,
            domain=Domain(node.domain),
            readers=describe_readers(node),
            rights=[
                WriteRight(
                    operation=right.operation, field_name=right.field, who=right.who, is_declared=right.is_declared
                )
                for right in list_rights(node)
            ],
            public_node_count=int(TypedNodes(graph, node.label).contains(public).sum()),
            prompt_fields=list(list_prompt_fields(types, rules, node)),
            is_screened=node.is_screened,
        )
        for node in types.nodes.values()
    ]
