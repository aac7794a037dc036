"""The command `memql rebuild`: rebuild stores from the journal."""

from typing import TYPE_CHECKING, Annotated

import typer

from server.cli.data_directory import TenantFilter, find_tenants, show_progress
from server.cli.options import DataOptions, exit_with_problems, run_client

if TYPE_CHECKING:
    from engine.database.journal.recovery import ProgressCallback
    from memql.errors import Refusal
    from server.cli.connection import Client

SELECTION = "... on RebuildStoresPayload { stores position }"
POLL_SECONDS = 0.2
"""Seconds between two checks how far a rebuild is."""


def rebuild(
    options: DataOptions,
    stores: Annotated[
        list[str] | None,
        typer.Argument(metavar="[STORE]...", help="graph, vectors or texts. Default: all three."),
    ] = None,
    tenant: TenantFilter = None,
) -> None:
    """Rebuild the graph, vector and text stores from the journal. A server may be running.

    They are deleted first. No data can be lost, because the journal has all of it.

    [bold]memql rebuild texts --tenant team[/bold]
    """
    from engine.tenant.partitions.journals import find_journals, parse_journal_name

    homes = find_tenants(options.settings, tenant).values()
    names = [name for home in homes for name in find_journals(home.parent, home.name)]

    async def rebuild_all(client: Client) -> Refusal | None:
        for name in names:
            tenant_name, partition = parse_journal_name(name)
            client.select_tenant(tenant_name)
            client.select_partition(partition if name != tenant_name or f"{name}.0" in names else None)
            payload = await client.mutate("rebuildStores", SELECTION, {"stores": stores or None})
            if not isinstance(payload, dict):
                return payload
            with show_progress(f"rebuilding {name}") as on_progress:
                if refusal := await _wait_for_stores(client, name, payload["stores"], on_progress):
                    return refusal
            typer.echo(f"{name}: rebuilt {', '.join(payload['stores'])} up to position {payload['position']:,}")
        return None

    run_client(options.loaded_settings, "rebuild", rebuild_all)


async def _wait_for_stores(
    client: Client, tenant: str, stores: list[str], on_progress: ProgressCallback
) -> Refusal | None:
    """Wait until the stores are rebuilt. Exit if one of them fails."""
    import asyncio

    while True:
        # The request keeps the tenant open: the server closes the one that was not used for the longest time.
        report = await client.execute("{ position }")
        if isinstance(report, dict):
            report = await client.health()
        if not isinstance(report, dict):
            return report
        states = {name: report["tenants"][tenant]["stores"][name] for name in stores}
        for name, state in states.items():
            if state["phase"] == "failed":
                exit_with_problems([f"the rebuild of `{name}` of {tenant} failed: {state['problem']}"])
        position = sum(state["position"] for state in states.values())
        on_progress(position, position + sum(state["lag"] for state in states.values()))
        if all(state["phase"] == "following" for state in states.values()):
            return None
        await asyncio.sleep(POLL_SECONDS)
