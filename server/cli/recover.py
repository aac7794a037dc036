"""The command `memql recover`: continue with a damaged journal."""

from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from server.cli.data_directory import find_tenants, show_progress
from server.cli.options import DataOptions, ExitCode, exit_with_problems, run_client
from server.cli.verify import format_verdict

if TYPE_CHECKING:
    from memql.errors import Refusal
    from server.cli.connection import Client

SELECTION = "... on RecoverTenantPayload { lastKept lastLost damagedPositions evidence }"


def recover(
    options: DataOptions,
    tenant: Annotated[str, typer.Option(metavar="NAME", help="The tenant.")],
    accept_loss: Annotated[
        bool, typer.Option("--accept-loss", help="Continue without the lost records. Without this, nothing is changed.")
    ] = False,
) -> None:
    """Continue with a damaged journal, without its unreadable records. A server may be running.

    Run it first without [bold]--accept-loss[/bold]: it prints what would be lost and changes nothing. With it, the
    damaged files are kept as evidence, the lost positions are never used again, and your decision is recorded.

    Exit codes: 0 no damage, or recovered · 1 the journal could not be read · 3 damaged, and nothing was changed.

    [bold]memql recover --tenant team[/bold]
    """
    from engine.tenant.partitions.journals import find_journals

    root = find_tenants(options.settings, tenant)[tenant].parent
    for journal, directory in find_journals(root, tenant).items():
        _recover_journal(options, tenant, journal, directory, accept_loss=accept_loss)


def _recover_journal(options: DataOptions, tenant: str, journal: str, directory: Path, *, accept_loss: bool) -> None:
    from engine.database.journal import recovery

    with show_progress(f"reading {journal}") as on_progress:
        verification = recovery.verify_journal(directory, on_progress)
    if verification.is_intact:
        typer.echo(
            f"{journal} is sound: {verification.record_count:,} records up to position {verification.position:,}. "
            "Nothing to do."
        )
        return
    if verification.journal_damage and verification.journal_damage.is_newer:
        exit_with_problems(verification.journal_damage.to_refusal(tenant).problems)
    typer.echo(f"{journal} is {format_verdict(verification)}")
    if not accept_loss:
        typer.echo(
            f"The readable part ends at position {verification.position:,}. Later records would be lost, damaged "
            "content too.\nA backup may have them: see memql restore. To continue without them:\n"
            f"  memql recover --tenant {tenant} --accept-loss"
        )
        raise typer.Exit(ExitCode.DAMAGE)

    async def recover_tenant(client: Client) -> dict[str, Any] | Refusal:
        client.wait_without_limit()
        return await client.mutate("recoverTenant", SELECTION, {"name": tenant})

    outcome = run_client(options.loaded_settings, "recover", recover_tenant)
    last_kept, last_lost, damaged = outcome["lastKept"], outcome["lastLost"], outcome["damagedPositions"]
    loss = f"positions {last_kept + 1:,} to {last_lost:,} are lost" if last_lost > last_kept else "no record is lost"
    lost_content = f"; content is lost at {', '.join(map(str, damaged))}" if damaged else ""
    typer.echo(f"{journal} continues from position {last_kept:,}: {loss}{lost_content}.")
    typer.echo(f"The evidence is in {outcome['evidence']}")
