"""Run the query of a new grant. It runs once, so nothing that is recorded later is shared by surprise."""

from dataclasses import replace

from engine.database.query.queries import QueryRequest, collect_items, open_result
from engine.database.read.read_options import ReadOptions
from engine.database.tenant_interface import TenantInterface
from engine.model.commands import CreateGrant
from engine.model.principal import Principal
from memql.catalog.kinds import SHAREABLE_KINDS


def add_query_results(
    tenant: TenantInterface, command: CreateGrant, principal: Principal, options: ReadOptions
) -> CreateGrant:
    """Return the command with the items that its query returns, as far as the grant can share them. Raise
    `RefusedError` if the query is refused."""
    owner, kinds = command.owner or principal.id, command.kinds or SHAREABLE_KINDS
    request = QueryRequest(
        command.query or "", command.parameters or {}, replace(principal, receives_grants=False), options
    )
    with open_result(tenant, request) as (_, result):
        items = collect_items(result.rows)
    ids = (
        item.id
        for item in items
        if item.kind in kinds
        and item.owner == owner
        and item.domain != "organization"
        and not (item.retired or item.erased)
    )
    return command.model_copy(update={"query_results": tuple(ids)})
