"""The command `memql`: a table of its commands. Each has a file of its own, named after it.

Stores, servers and settings are imported inside the commands that use them, so that `--help` responds at once.
"""

import atexit
import gc
import importlib
import inspect
import os
import re
import sys
from typing import Annotated

import typer

from server import __version__
from server.cli.options import Command, expand_options

FIRST_STEPS = "First steps"
"""The ten commands that a newcomer needs. A further one has to take the place of one of these."""
MEMORY = "Memory"
QUERY_FILES = "Queries in files, and typed clients"
SETUP = "Setup"
MAINTENANCE = "Maintenance"

COMMANDS: tuple[tuple[str, str, str], ...] = (
    (FIRST_STEPS, "setup", "setup.set_up"),
    (FIRST_STEPS, "serve", "serve.serve"),
    (FIRST_STEPS, "import", "import_.import_files"),
    (FIRST_STEPS, "search", "search.search"),
    (FIRST_STEPS, "context", "context.print_context"),
    (FIRST_STEPS, "show", "show.show"),
    (FIRST_STEPS, "query", "query.query"),
    (FIRST_STEPS, "doctor", "doctor.doctor"),
    (FIRST_STEPS, "sync-table", "sync_table.sync_table"),
    (FIRST_STEPS, "typedefs infer", "typedefs.infer_typedefs"),
    (FIRST_STEPS, "typedefs apply", "typedefs.apply_typedefs"),
    (FIRST_STEPS, "typedefs show", "typedefs.show_typedefs"),
    (FIRST_STEPS, "typedefs schema", "typedefs.print_app_schema"),
    (FIRST_STEPS, "typedefs remove", "typedefs.remove_typedefs"),
    (MEMORY, "export", "export.export"),
    (MEMORY, "evaluate", "evaluate.evaluate"),
    (MEMORY, "streams", "streams.list_streams"),
    (MEMORY, "shell", "shell.shell.shell"),
    (MEMORY, "mcp", "mcp.serve_mcp"),
    (MEMORY, "hook", "hook.run_hook"),
    (MEMORY, "consolidate", "consolidate.consolidate"),
    (MEMORY, "undo", "undo.undo"),
    (MEMORY, "erase", "erase.erase"),
    (MEMORY, "receipts key", "receipts.print_key"),
    (MEMORY, "receipts verify", "receipts.verify_receipts"),
    (MEMORY, "insights update", "insights.update_insights"),
    (MEMORY, "labels show", "labels.show_labels"),
    (MEMORY, "labels preview", "labels.preview_labels"),
    (MEMORY, "labels set", "labels.set_labels"),
    (MEMORY, "calls show", "calls.show_settings"),
    (MEMORY, "calls set", "calls.change_settings"),
    (MEMORY, "retention templates", "retention.list_templates"),
    (MEMORY, "retention preview", "retention.preview_rule"),
    (MEMORY, "retention add", "retention.add_rule"),
    (MEMORY, "retention list", "retention.list_rules"),
    (MEMORY, "retention apply", "retention.apply_rules"),
    (MEMORY, "retention remove", "retention.remove_rule"),
    (QUERY_FILES, "check", "codegen.check"),
    (QUERY_FILES, "fmt", "codegen.fmt"),
    (QUERY_FILES, "describe", "codegen.describe"),
    (QUERY_FILES, "codegen", "codegen.codegen"),
    (QUERY_FILES, "catalog", "catalog.catalog"),
    (QUERY_FILES, "schema", "schema.print_schema"),
    (SETUP, "settings", "settings.print_settings"),
    (SETUP, "attach", "attach.attach"),
    (SETUP, "keys create", "keys.create_key"),
    (SETUP, "keys list", "keys.list_keys"),
    (SETUP, "keys rotate", "keys.rotate_key"),
    (SETUP, "keys revoke", "keys.revoke_key"),
    (SETUP, "accounts create", "accounts.create_account"),
    (SETUP, "accounts invite", "accounts.invite_account"),
    (SETUP, "accounts list", "accounts.list_accounts"),
    (SETUP, "accounts change", "accounts.change_account"),
    (SETUP, "accounts password", "accounts.set_password"),
    (SETUP, "accounts reset", "accounts.reset_account"),
    (SETUP, "accounts disable", "accounts.disable_account"),
    (SETUP, "accounts enable", "accounts.enable_account"),
    (SETUP, "accounts delete", "accounts.delete_account"),
    (SETUP, "teams list", "teams.list_members"),
    (SETUP, "teams add", "teams.add_members"),
    (SETUP, "teams remove", "teams.remove_members"),
    (SETUP, "embedder install", "embedder.install_embedder"),
    (SETUP, "embedder status", "embedder.show_status"),
    (SETUP, "embedder try", "embedder.try_embedder"),
    (SETUP, "parser install", "parser.install_parser"),
    (SETUP, "parser try", "parser.try_parser"),
    (SETUP, "model try", "model.try_model"),
    (SETUP, "model measure", "model.measure_model"),
    (MAINTENANCE, "backup", "backup.backup"),
    (MAINTENANCE, "restore", "restore.restore"),
    (MAINTENANCE, "tenants list", "tenants.list_tenants"),
    (MAINTENANCE, "tenants create", "tenants.create_tenant"),
    (MAINTENANCE, "tenants split", "split.split_tenant"),
    (MAINTENANCE, "tenants delete", "tenants.delete_tenant"),
    (MAINTENANCE, "verify", "verify.verify"),
    (MAINTENANCE, "recover", "recover.recover"),
    (MAINTENANCE, "rebuild", "rebuild.rebuild"),
    (MAINTENANCE, "cluster start", "cluster.start_cluster"),
    (MAINTENANCE, "cluster status", "cluster.show_status"),
    (MAINTENANCE, "cluster tenants", "cluster.list_tenants"),
    (MAINTENANCE, "cluster move", "cluster.move_tenant"),
    (MAINTENANCE, "cluster unpin", "cluster.unpin_tenant"),
    (MAINTENANCE, "cluster drain", "cluster.drain_node"),
    (MAINTENANCE, "cluster resume", "cluster.resume_node"),
    (MAINTENANCE, "cluster remove", "cluster.remove_node"),
)
"""The panel, name and function of each command, in the order of `--help`. A name of two words is in a group. The
function is named with its module in this package, which is imported only if the command may run."""

GROUPS = {
    "receipts": "Check the signed receipts of erasures.",
    "insights": "Find the themes of the memories.",
    "labels": "Say what is derived, always shown, and kept out of prompts.",
    "calls": "Say whether the calls of an agent's tools are remembered.",
    "retention": "Say what the memory forgets by itself.",
    "typedefs": "Give your own graph types, and a typed GraphQL API.",
    "keys": "Create, list, rotate and revoke API keys.",
    "accounts": "Manage the people who sign in with a password.",
    "teams": "List, add and remove the members of teams.",
    "embedder": "Install, check and try the embedding model.",
    "parser": "Install and try the parser that finds facts.",
    "model": "Try the language model that finds facts.",
    "tenants": "List, create, split and delete tenants.",
    "cluster": "Try and maintain a cluster: several servers with the same tenants.",
}


def _print_version(is_requested: bool) -> None:
    if is_requested:
        typer.echo(f"memql {__version__}")
        raise typer.Exit


def memql(
    version: Annotated[
        bool, typer.Option("--version", is_eager=True, callback=_print_version, help="Print the version and exit.")
    ] = False,
) -> None:
    """Memory for AI agents: a knowledge graph in which everything has its source.

    To begin, [bold]memql setup[/bold] downloads the models, and [bold]memql serve --demo[/bold] imports examples and
    shows three commands to try. With your own data, run [bold]memql import talk.jsonl[/bold], then
    [bold]memql search "what does Ada drink?"[/bold]

    Commands use the server of the data directory if one is running, or the one at --url; otherwise they open the data
    directory themselves.

    Settings come from options, then MEMQL_… variables, then memql.toml, then defaults; [bold]memql settings[/bold]
    prints them all with their origin.

    Exit codes: 0 done · 1 refused or failed · 2 wrong usage · 3 damaged data was found · 4 done in part.
    """


def _create_app(first_argument: str = "") -> typer.Typer:
    """Create the command or the group that the first argument names, or else all."""
    named_commands = [entry for entry in COMMANDS if entry[1].split()[0] == first_argument]
    app = typer.Typer(
        add_completion=False,
        no_args_is_help=True,
        rich_markup_mode="rich",
        context_settings={"help_option_names": ["-h", "--help"]},
        pretty_exceptions_show_locals=False,
    )
    app.callback(help=_join_lines(memql))(memql)
    groups: dict[str, typer.Typer] = {}
    for panel, name, path in named_commands or COMMANDS:
        module, _, function = path.rpartition(".")
        command: Command = getattr(importlib.import_module(f"server.cli.{module}"), function)
        group, _, word = name.rpartition(" ")
        if group and group not in groups:
            groups[group] = typer.Typer(no_args_is_help=True, help=GROUPS[group])
            app.add_typer(groups[group], name=group, rich_help_panel=panel)
        parent = groups[group] if group else app
        parent.command(word, help=_join_lines(command), rich_help_panel=None if group else panel)(
            expand_options(command)
        )
    return app


def _join_lines(command: Command) -> str:
    """Return the docstring of a command with each paragraph in one line, which the terminal wraps. Indented lines
    stay."""
    return re.sub(r"(?<=\S)\n(?=\S)", " ", inspect.getdoc(command) or "")


def __getattr__(name: str) -> typer.Typer:
    """Create `app`, which has all commands, at its first use."""
    if name != "app":
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    app = globals()["app"] = _create_app()
    return app


def main() -> None:
    # Python's default thresholds suit small programs: a command would spend a quarter of its start searching for cycles
    # among the 300,000 objects of the modules, and an import a tenth of its time.
    gc.set_threshold(500_000, 50, 100)
    exit_code = 1

    def end_process() -> None:
        for file in (sys.stdout, sys.stderr):
            if file is not None:
                file.flush()
        os._exit(exit_code)

    # This runs after the threads have ended. Python would then free every object of every module, which takes a command
    # half a second.
    atexit.register(end_process)
    try:
        _create_app(*sys.argv[1:2])(prog_name="memql")
    except SystemExit as exit_:
        exit_code = exit_.code if isinstance(exit_.code, int) else int(exit_.code is not None)
        raise
