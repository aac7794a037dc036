"""The subscription to the state of a cluster. It has no tenant, so the node that gets it responds itself."""

import asyncio
from collections.abc import AsyncGenerator
from contextlib import suppress
from typing import Any

from server.auth.identity import Scope
from server.graphql.execution.documents import DocumentRegistry
from server.graphql.queries.cluster import NO_CLUSTER, build_overview
from server.graphql.subscriptions.operation_stream import Caller, Operation, StreamContext
from server.graphql.types.errors import error_of

_FIELD = "clusterChanged"
_POLL_SECONDS = 1.0


def watches_cluster(operation: Operation, caller: Caller, documents: DocumentRegistry) -> bool:
    """Return whether an operation is this subscription, by a caller who may use it."""
    text = operation.document or ""
    if caller.identity.check_server_administrator():
        return False
    document = documents.find_cached(text) or (documents.prepare(text) if _FIELD in text else None)
    definition = document.operation(operation.name) if document and not document.errors else None
    if document is None or definition is None:
        return False
    root_field = document.required_scopes[definition.name.value if definition.name else None].get(Scope.ADMIN)
    return root_field is not None and root_field.name.value == _FIELD


async def watch_cluster(stream: StreamContext) -> AsyncGenerator[Any]:
    """Yield the state of the cluster now, and after each change, until this server stops."""
    cluster, refusal = stream.tenants.cluster, stream.identity.check_server_administrator()
    if refusal or cluster is None:
        yield error_of(refusal or NO_CLUSTER)
        return
    previous_summary = None
    while not stream.closing.is_set():
        status = await asyncio.to_thread(cluster.administration.read_status)
        if status.summary != previous_summary:
            previous_summary = status.summary
            yield build_overview(status)
        with suppress(TimeoutError):
            await asyncio.wait_for(stream.closing.wait(), _POLL_SECONDS)
