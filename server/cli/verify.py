"""The command `memql verify`: check the journals for damage."""

from typing import TYPE_CHECKING

import typer

from server.cli.data_directory import TenantFilter, find_tenants, show_progress
from server.cli.options import DataOptions, ExitCode
from server.cli.output import FormatOption, print_rows

if TYPE_CHECKING:
    from engine.database.journal.recovery import Verification


def verify(options: DataOptions, tenant: TenantFilter = None, output_format: FormatOption = "table") -> None:
    """Check the journals for damage. A server may be running.

    Reads every record and checks its hash. Changes nothing. If a record is damaged, its position is printed: see
    [bold]memql recover[/bold]. Each partition has a row, and its copies are compared with the tenant's home.

    Exit codes: 0 no damage · 1 a journal could not be read · 3 damage was found.

    [bold]memql verify --tenant team[/bold]
    """
    from engine.database.journal import recovery
    from engine.tenant.partitions.journals import find_journals
    from engine.tenant.partitions.recovery import compare_with_home, find_missing_journals

    rows, exit_code, root = [], ExitCode.OK, options.settings.data / "tenants"
    tenants, is_whole = find_tenants(options.settings, tenant), not options.settings.cluster.etcd
    for name, directory in (journal for each in tenants for journal in find_journals(root, each).items()):
        with show_progress(f"reading {name}") as on_progress:
            verification = recovery.verify_journal(directory, on_progress)
        difference = compare_with_home(root, name) if is_whole and verification.is_intact else None
        rows.append(
            {
                "tenant": name,
                "records": verification.record_count,
                "position": verification.position,
                "hash": verification.hash.hex()[:16],
                "verdict": f"damaged: {difference}" if difference else format_verdict(verification),
            }
        )
        if verification.journal_damage and verification.journal_damage.is_newer:
            exit_code = max(exit_code, ExitCode.FAILED)
        elif difference or not verification.is_intact:
            exit_code = ExitCode.DAMAGE
    for name in (name for each in tenants if is_whole for name in find_missing_journals(root, each)):
        rows.append({"tenant": name, "records": 0, "position": 0, "hash": "", "verdict": "damaged: it is missing"})
        exit_code = ExitCode.DAMAGE
    print_rows(rows, output_format)
    raise typer.Exit(exit_code)


def format_verdict(verification: Verification) -> str:
    if verification.record_damage:
        return f"damaged at position {verification.record_damage.position:,}: {verification.record_damage.problem}"
    if damage := verification.journal_damage:
        return str(damage) if damage.is_newer else f"damaged: {damage}"
    return "sound" if verification.is_index_valid else "sound; its index will be rebuilt when it is next opened"
