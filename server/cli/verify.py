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
    [bold]memql recover[/bold].

    Exit codes: 0 no damage · 1 a journal could not be read · 3 damage was found.

    [bold]memql verify --tenant team[/bold]
    """
    from engine.database.journal import recovery

    rows, exit_code = [], ExitCode.OK
    for name, directory in find_tenants(options.settings, tenant).items():
        with show_progress(f"reading {name}") as on_progress:
            verification = recovery.verify_journal(directory, on_progress)
        rows.append(
            {
                "tenant": name,
                "records": verification.record_count,
                "position": verification.position,
                "hash": verification.hash.hex()[:16],
                "verdict": format_verdict(verification),
            }
        )
        if verification.journal_damage and verification.journal_damage.is_newer:
            exit_code = max(exit_code, ExitCode.FAILED)
        elif not verification.is_intact:
            exit_code = ExitCode.DAMAGE
    print_rows(rows, output_format)
    raise typer.Exit(exit_code)


def format_verdict(verification: "Verification") -> str:
    if verification.record_damage:
        return f"damaged at position {verification.record_damage.position:,}: {verification.record_damage.problem}"
    if damage := verification.journal_damage:
        return str(damage) if damage.is_newer else f"damaged: {damage}"
    return "sound" if verification.is_index_valid else "sound; its index will be rebuilt when it is next opened"
