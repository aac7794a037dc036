"""The mutations that maintain a cluster. They need an administrator of all tenants."""

import asyncio
from collections.abc import Callable
from enum import Enum
from typing import Any

import strawberry
import structlog

from memql.errors import Refusal
from server.cluster.contract import Administration
from server.cluster.status import NodeAction
from server.graphql.context import Context, ResolverInfo
from server.graphql.mutations.field import create_mutation
from server.graphql.queries.cluster import NO_CLUSTER
from server.graphql.types.fields import field, optional_field
from server.graphql.types.scalars import member

log = structlog.get_logger("memql")


@strawberry.enum(name="ClusterNodeAction", description="What to do with a node of a cluster.")
class Action(Enum):
    DRAIN = member(NodeAction.DRAIN.value, "Give its shards to the other nodes, before it is stopped for long.")
    RESUME = member(NodeAction.RESUME.value, "Give it shards again.")
    REMOVE = member(NodeAction.REMOVE.value, "Remove a node that has stopped from the list of nodes.")


@strawberry.input(description="A node of the cluster, and what to do with it.")
class ChangeClusterNodeInput:
    name: str = field("Name of the node.")
    action: Action = field("What to do.")


@strawberry.type(description="A node that was changed. `cluster` shows how its shards move.")
class ChangeClusterNodePayload:
    name: str = field("Name of the node.")


@strawberry.input(description="A tenant of the cluster, and the node that should have it.")
class MoveTenantInput:
    name: str = field("Name of the tenant.")
    node: str | None = optional_field("Name of the node. If it is null or omitted, the cluster chooses the node again.")


@strawberry.type(description="A tenant that is about to move. `cluster.tenants` shows when it has arrived.")
class MoveTenantPayload:
    name: str = field("Name of the tenant.")


async def _administer(context: Context, action: Callable[[Administration], Refusal | None]) -> Refusal | None:
    """Run an action in a thread, if the caller may change the cluster."""
    if refusal := context.identity.check_server_administrator():
        return refusal
    if (cluster := context.tenants.cluster) is None:
        return NO_CLUSTER
    return await asyncio.to_thread(action, cluster.administration)


async def _change_node(info: ResolverInfo, input_: ChangeClusterNodeInput) -> Any:
    action = NodeAction(input_.action.value)
    if refusal := await _administer(info.context, lambda cluster: cluster.change_node(input_.name, action)):
        return refusal
    log.info("a node was changed", node=input_.name, action=action.value, by=info.context.principal.id)
    return ChangeClusterNodePayload(name=input_.name)


async def _move_tenant(info: ResolverInfo, input_: MoveTenantInput) -> Any:
    if refusal := await _administer(info.context, lambda cluster: cluster.move_tenant(input_.name, input_.node)):
        return refusal
    log.info("a tenant was moved", tenant=input_.name, node=input_.node, by=info.context.principal.id)
    return MoveTenantPayload(name=input_.name)


CLUSTER_MUTATIONS = (
    create_mutation("changeClusterNode", ChangeClusterNodeInput, ChangeClusterNodePayload, _change_node),
    create_mutation("moveTenant", MoveTenantInput, MoveTenantPayload, _move_tenant),
)
