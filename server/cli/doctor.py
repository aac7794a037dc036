"""The command `memql doctor`: check an installation, and say what to do about each finding."""

import sys
from collections.abc import Iterator
from dataclasses import asdict
from functools import partial
from typing import TYPE_CHECKING, Annotated

import typer

from server.cli.options import DataOptions, ExitCode
from server.cli.output import FormatOption, print_rows, replace_control_characters

if TYPE_CHECKING:
    from server.config.settings import Settings
    from server.diagnosis.finding import Finding


def doctor(
    options: DataOptions,
    url: Annotated[
        str | None,
        typer.Option("--url", metavar="URL", help="Also check the address at which clients reach the server."),
    ] = None,
    output_format: FormatOption = "table",
) -> None:
    """Check settings, models, disk, permissions, keys, access, types, backups, erasure, load, proxy and etcd.

    Run it as the server's user, with its settings and variables. It changes no data, and a server may be running. A
    model behind an API is called once.

    Exit codes: 0 no problem, but perhaps warnings · 1 a problem was found.

    [bold]memql doctor --url https://memql.example.org[/bold]
    """
    from server.config.log_format import configure_logging

    # An API's own reason for a failure is a line of the log, which must not get between the findings.
    configure_logging(options.settings.log_format, "warning", sys.stderr)

    rows = []
    for check, finding in _run_checks(options.settings, url):
        rows.append({"check": check, **asdict(finding)})
        if output_format == "table":
            typer.echo(replace_control_characters(f"{finding.status:<8} {check}: {finding.message}"))
            if finding.remedy:
                typer.echo(replace_control_characters(f"{'':<8} → {finding.remedy}"))
    if output_format != "table":
        print_rows(rows, output_format)
    if any(row["status"] == "problem" for row in rows):
        raise typer.Exit(ExitCode.FAILED)


def _run_checks(settings: Settings, url: str | None) -> Iterator[tuple[str, Finding]]:
    from server.diagnosis import cluster, files, languages, load, model_backlog, models, network, partitions, types
    from server.diagnosis.finding import Finding

    checks = {
        "settings": network.check_settings, "access": network.check_access, "disk": files.check_disk,
        "permissions": files.check_permissions, "keys": files.check_keys, "tenants": files.check_tenants,
        "partitions": partitions.check_partitions, "types": types.check_types,
        "backups": files.check_backups, "embedder": models.check_embedder, "languages": languages.check_languages,
        "parser": models.check_parser, "language model": models.check_language_model,
        "model budget": partitions.check_model_budget,
        "model backlog": model_backlog.check_model_backlog, "etcd": cluster.check_etcd,
        "archive": cluster.check_archive, "erasure": files.check_erasure, "load": load.check_load,
    }  # fmt: skip
    runs = {name: partial(check, settings) for name, check in checks.items()}
    if url:
        runs["proxy"] = partial(network.check_public_address, url)
    for name, run in runs.items():
        try:
            yield from ((name, finding) for finding in run())
        except OSError as error:
            yield name, Finding("problem", f"it can't be checked: {error}", "run this as the server's user")
