"""With `read: STAFF`, the staff reads nodes in every partition. For the fields that meet nodes, it is then treated
like an administrator: an answer is merged or refused. Its own chats stay in its partition."""

from collections.abc import AsyncGenerator, Callable
from contextlib import aclosing
from typing import Any

from graphql import GraphQLResolveInfo

from engine.runtime.refusals import unwrap
from engine.tenant.tenant import Tenant
from server.graphql.app.changes import NodeFeed
from server.graphql.context import Context
from server.graphql.merging.root_field import require_partition
from server.graphql.types.errors import error_of

_NODE_FIELDS = """
    node nodes item items itemDiff graph shortestPaths audit memql memqlDiff memqlLive memqlWrite
    rememberItem correctItem forgetItem link correctRelation forgetRelation writeBatch erase erasurePreview
    toolOutput callTool itemChanged relationChanged"""
NODE_FIELDS = frozenset(_NODE_FIELDS.split())
"""Such fields at `/graphql`. A search is one if it names kinds."""


async def reads_all_users(context: Context) -> bool:
    principal = context.principal
    if principal.admin or not principal.is_staff:
        return False
    return bool(unwrap(await context.get_tenant()).resolve(principal).reach.labels)


async def follow_as_staff(
    start: Callable[..., AsyncGenerator[Any]] | None,
    info: GraphQLResolveInfo[Any],
    source: Any,
    after: str | None,
) -> AsyncGenerator[Any]:
    """Start a subscription, unless it would miss the nodes of other partitions."""
    stream = info.context
    feed = getattr(source, "feed", None)

    def check(tenant: Tenant) -> None:
        labels = tenant.resolve(stream.principal).reach.labels
        if isinstance(feed, NodeFeed):
            reads = [*feed.filtered.walk(), *feed.selected.walk()]
            if not any(read.computed for read in reads):
                labels &= {feed.node.label, *(read.node.label for read in reads)}
        if labels:
            raise require_partition(f"this tenant has partitions, and `{min(labels)}` has nodes in all of them")

    if refusal := await stream.run_on_tenant(check):
        yield error_of(refusal)
        return
    messages = start(info, source, after) if start else source.initial_messages(stream, after)
    async with aclosing(messages):
        async for message in messages:
            yield message
