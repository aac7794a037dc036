"""Complete an erasure with the items that are withheld for repeating its words. Afterwards, nothing could tell them."""

from dataclasses import replace

from engine.database.read.read_options import ANY_TIME
from engine.database.tenant_interface import TenantInterface
from engine.memory.withholding.prompt_view import find_withheld_echoes
from engine.model.commands import CONSOLIDATION_ID, CommandRequest, EraseItem, Principal
from engine.runtime.refusals import RefusedError


def add_withheld_echoes(tenant: TenantInterface, request: CommandRequest) -> CommandRequest:
    """Return the request with its `withheld` items. Raise `RefusedError` if they can't be read now."""
    command = request.command
    if not (isinstance(command, EraseItem) and tenant.catalog.settings.withheld_labels):
        return request
    try:
        erased = [each.item for each in tenant.plan_erasure(command, request.principal).erased]
    except RefusedError:  # The committer refuses it too, unless it repeats a request that has succeeded.
        return request
    roots, echoes = {item.root for item in erased}, set[int]()
    for owner in {item.owner for item in erased if item.kind in ("Memory", "Fact")} - {command.owner or ""}:
        principal, own = Principal(CONSOLIDATION_ID, frozenset([owner]), receives_grants=False), None
        while own is None:  # One read screens a limited amount of text.
            with tenant.read_view(principal, ANY_TIME) as view:
                own = find_withheld_echoes(view, roots)
        echoes |= own
    return replace(request, withheld=sorted(echoes - roots))
