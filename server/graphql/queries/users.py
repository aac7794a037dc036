"""The field `users`: those for whom the caller acts, and how much is known about each; and the nodes of a user."""

from dataclasses import replace
from typing import Annotated

import strawberry

from engine.database.query.item_queries.typed_nodes import TypedNodes
from engine.database.query.lazy_values import LazyGraph
from engine.memory.profiles.users import list_users
from engine.runtime.refusals import unwrap
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.context import ResolverInfo
from server.graphql.queries.arguments import AsOfArgument, AtLeast, ValidAt, parse_paging, read_options
from server.graphql.types.fields import field
from server.graphql.types.paging import First
from server.graphql.types.scalars import Timestamp


@strawberry.type(description="A principal that owns private items of any kind.")
class UserSummary:
    id: strawberry.ID = field("ID of the principal. Send it as `X-MemQL-Principal` to read its profile or a context.")
    name: str | None = field("The name under which the user writes; null if none is known.")
    event_count: int = field("Number of its private events.")
    fact_count: int = field("Number of its private facts that are true.")
    last_recorded_at: Timestamp = field("When the newest of its items was recorded.")


@strawberry.type(description="The first users that match a search.")
class UserList:
    nodes: list[UserSummary] = field("The user whose ID equals `search`, then those with the newest items.")
    total_count: int = field("Number of all users that match.")


UserSearch = Annotated[
    str,
    strawberry.argument(
        description="Only users with this text, in any case, in their ID or in the name of a person in their chats."
    ),
]


async def read_users(
    info: ResolverInfo, search: UserSearch = "", first: First = None,
    as_of: AsOfArgument = None, valid_at: ValidAt = None, at_least: AtLeast = None,
) -> UserList:  # fmt: skip
    paging = parse_paging(first, None, None, None)

    def read(builder: ResponseBuilder) -> UserList:
        unwrap(paging.validate(builder.limits.page, builder.view.limits.read_rows, 0))
        view = builder.view_without_copies(keeps_residents=True)
        users, total_count = list_users(view, search, builder.limits.page if first is None else first)
        nodes = [
            UserSummary(
                id=strawberry.ID(user.id), name=user.name, event_count=user.event_count, fact_count=user.fact_count,
                last_recorded_at=Timestamp(user.last_recorded_at),
            )
            for user in users
        ]  # fmt: skip
        return UserList(nodes=nodes, total_count=total_count)

    return await info.context.read(read, read_options(info.context, as_of, valid_at, at_least, False))


async def read_user_node_ids(info: ResolverInfo) -> list[strawberry.ID]:
    def read(builder: ResponseBuilder) -> list[strawberry.ID]:
        view = builder.view
        ids = []
        for node in (node for node in view.prompt_rules.summary.nodes if node.user_property):
            graph = LazyGraph(replace(view, catalog=view.own_catalog), view.now)
            items = TypedNodes(graph, node.name).find_by_key(node.user_property, "ID", view.scope.principal.id)
            # Another user could put this user's ID into a node of their own.
            constraint = view.catalog.types.by_label[node.name]
            is_by_staff = not (constraint.is_private or constraint.has_authors)
            ids += [strawberry.ID(item.id) for item in items if is_by_staff or view.scope.principal.owns(item.owner)]
        return ids

    return await info.context.read(read, read_options(info.context, None, None, None, False))
