"""The root type `Mutation`."""

from strawberry.tools import create_type

from server.graphql.mutations.accounts import ACCOUNT_MUTATIONS
from server.graphql.mutations.ask import ASK
from server.graphql.mutations.batch import WRITE_BATCH
from server.graphql.mutations.cluster import CLUSTER_MUTATIONS
from server.graphql.mutations.commands import COMMAND_MUTATIONS
from server.graphql.mutations.consolidation import CONSOLIDATE
from server.graphql.mutations.documents import DOCUMENT_MUTATIONS
from server.graphql.mutations.erasure import ERASE
from server.graphql.mutations.insights import UPDATE_INSIGHTS
from server.graphql.mutations.keys import KEY_MUTATIONS
from server.graphql.mutations.retention import APPLY_RETENTION_RULES
from server.graphql.mutations.statement import MEMQL_WRITE
from server.graphql.mutations.steering import STEERING_MUTATIONS
from server.graphql.mutations.teams import CHANGE_TEAM
from server.graphql.mutations.tenants import TENANT_MUTATIONS
from server.graphql.mutations.time_zone import SET_TIME_ZONE
from server.graphql.mutations.tools import CALL_TOOL
from server.graphql.mutations.typedefs import APPLY_TYPEDEFS
from server.graphql.mutations.webhooks import WEBHOOK_MUTATIONS

Mutation = create_type(
    "Mutation",
    [
        *COMMAND_MUTATIONS,
        ASK,
        SET_TIME_ZONE,
        APPLY_TYPEDEFS,
        CHANGE_TEAM,
        *STEERING_MUTATIONS,
        *DOCUMENT_MUTATIONS,
        ERASE,
        WRITE_BATCH,
        MEMQL_WRITE,
        CALL_TOOL,
        *KEY_MUTATIONS,
        *ACCOUNT_MUTATIONS,
        *WEBHOOK_MUTATIONS,
        *TENANT_MUTATIONS,
        *CLUSTER_MUTATIONS,
        CONSOLIDATE,
        UPDATE_INSIGHTS,
        APPLY_RETENTION_RULES,
    ],
    description="Writes to a tenant. Each mutation takes effect as a whole or not at all, and is then durable.",
)
