"""The mutation that maintains the nodes of a cluster. It needs an administrator of all tenants."""

import asyncio
from enum import Enum
from typing import Any

import strawberry
import structlog

from memql.errors import conflict
from server.cluster.status import NodeAction
from server.graphql.context import ResolverInfo
from server.graphql.mutations.field import create_mutation
from server.graphql.types.fields import field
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


async def _change_node(info: ResolverInfo, input_: ChangeClusterNodeInput) -> Any:
    context, action = info.context, NodeAction(input_.action.value)
    if refusal := context.identity.check_server_administrator():
        return refusal
    if (cluster := context.tenants.cluster) is None:
        return conflict("NO_CLUSTER", "this server is alone", "", "set `cluster.etcd` to start a cluster")
    if refusal := await asyncio.to_thread(cluster.administration.change_node, input_.name, action):
        return refusal
    log.info("a node was changed", node=input_.name, action=action.value, by=context.principal.id)
    return ChangeClusterNodePayload(name=input_.name)


CHANGE_CLUSTER_NODE = create_mutation(
    "changeClusterNode", ChangeClusterNodeInput, ChangeClusterNodePayload, _change_node
)
