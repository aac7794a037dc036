"""What the nodes of a cluster must have in common, so that a tenant behaves the same on each of them."""

import hashlib
from collections.abc import Collection, Iterable

from memql.errors import Problem
from server.cluster.member_file import Member
from server.cluster.status import NodeStatus
from server.cluster.versions import CLUSTER_VERSIONS
from server.config.settings import Settings, setting_fields, setting_value

_SHARED_SETTINGS = (
    "tenant", "create_tenants", "fact_extractor", "language_model", "llm.model", "webhook_destinations", "auth.jwt.",
    "limits.", "requests.",
)  # fmt: skip
"""Names and prefixes of the settings that responses depend on. None of them is a secret."""
_MACHINE_SETTINGS = frozenset({
    "auth.jwt.keys", "limits.graph_buffer", "limits.graph_size", "limits.graph_versions", "limits.item_memory",
    "limits.open_tenants", "limits.property_memory", "limits.relation_memory", "limits.vector_memory",
    "requests.connections", "requests.documents", "requests.http_connections", "requests.kept_characters",
    "requests.pending_bytes", "requests.subscriptions", "requests.threads",
})  # fmt: skip
"""Exceptions: paths, and what depends on the size of a machine."""


def describe_shared_settings(settings: Settings, document_ids: Collection[str]) -> dict[str, str]:
    """Return the values of the shared settings that differ from their defaults, by name. Trusted documents are
    represented by their number and a digest of their ids."""
    values = {
        name: str(setting_value(settings, name))
        for name, declaration in setting_fields()
        if name.startswith(_SHARED_SETTINGS) and name not in _MACHINE_SETTINGS
        if setting_value(settings, name) != declaration.default
    }
    if document_ids:
        digest = hashlib.sha256("".join(sorted(document_ids)).encode()).hexdigest()
        values["requests.documents"] = f"{len(document_ids):,} documents ({digest[:8]})"
    return values


def find_join_problem(member: Member, nodes: Iterable[NodeStatus]) -> Problem | None:
    """Return why `member` can't run beside these nodes. They must have a version of the cluster in common."""
    for node in nodes:
        is_same_node = node.report.id == member.id
        if node.name == member.node and not is_same_node and node.is_running:
            message = f"the node `{node.name}` is running already, at {node.report.url}"
            return Problem("CLUSTER_NODE_EXISTS", message, "cluster.node", "give each node another name")
        if node.report.cluster_version < min(CLUSTER_VERSIONS) and node.is_running and not is_same_node:
            message = f"the node `{node.name}` has MemQL {node.report.version}, which can't run beside this release"
            return Problem("CLUSTER_VERSION", message, "", "stop all nodes, then start them with this release")
    return None
