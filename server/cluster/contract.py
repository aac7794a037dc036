"""What the server uses of its cluster. `ClusterNode` implements it. A server that is alone has none, and doesn't import
that or a client of etcd."""

from collections.abc import Sequence
from typing import Protocol

from engine.tenant.tenant import Tenant
from engine.tenant.tenant_source import TenantSource
from memql.errors import Refusal
from server.auth.credential_database import CredentialDatabase
from server.cluster.status import ClusterStatus, NodeAction, TenantPlacement
from server.webhooks.store import WebhookStore


class Administration(Protocol):
    """What operators see of a cluster, and how they change it. All methods block, up to some seconds if etcd fails."""

    def read_status(self) -> ClusterStatus:
        """Read the state of the nodes and of etcd."""
        ...

    def change_node(self, name: str, action: NodeAction) -> Refusal | None:
        """Drain, resume or remove a node. Return why that is refused."""
        ...

    def list_tenants(self) -> Sequence[TenantPlacement] | Refusal:
        """Return the shard and the node of each tenant, by name."""
        ...

    def move_tenant(self, name: str, node: str | None) -> Refusal | None:
        """Pin the shard of a tenant to a node; with None, unpin it. Return why that is refused. The shard moves
        afterwards."""
        ...


class Cluster(Protocol):
    """The cluster to which this server belongs."""

    @property
    def tenants(self) -> TenantSource:
        """The tenants of all nodes."""
        ...

    @property
    def credentials(self) -> CredentialDatabase:
        """The API keys and sessions of all nodes."""
        ...

    @property
    def administration(self) -> Administration:
        """What operators use."""
        ...

    @property
    def webhooks(self) -> WebhookStore:
        """The webhooks of all tenants."""
        ...

    @property
    def node_count(self) -> int:
        """The nodes that own shards, as of the last look."""
        ...

    @property
    def call_version(self) -> int:
        """The newest format of calls between journals that all nodes know."""
        ...

    def refresh_owners(self) -> None:
        """Read who owns the shards within moments, instead of at the usual time. Never waits."""
        ...

    def acquire_replica(self, tenant: str, max_staleness: float) -> Tenant | None:
        """Return this node's replica of a tenant that another one owns, if it has everything that was acknowledged
        `max_staleness` seconds ago. Its user releases it. Never waits: the replica is opened after the first
        request."""
        ...
