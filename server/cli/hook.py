"""The command `memql hook`: memory for Claude Code, Codex and Cursor."""

from typing import Annotated, Literal

import typer

from memql.adapters import coding_agents
from server.cli.options import DataOptions


def run_hook(
    options: DataOptions,
    print_settings: Annotated[
        Literal["claude-code", "codex", "cursor"] | None,
        typer.Option(help="Print the settings that make this agent run the hook, with the other options."),
    ] = None,
    url: Annotated[
        str | None, typer.Option("--url", metavar="URL", help="Server to use, with the key in $MEMQL_KEY.")
    ] = None,
    tenant: Annotated[str | None, typer.Option(metavar="NAME", help="Tenant. Default: the server's.")] = None,
    user: Annotated[
        str | None,
        typer.Option(
            "--as", metavar="NAME", help="Store all projects for this user. Default: a user for each project."
        ),
    ] = None,
    project: Annotated[
        str | None, typer.Option(metavar="NAME", help="Name of the project. Default: one for each repository.")
    ] = None,
    max_tokens: Annotated[
        int, typer.Option(min=1, help="Maximum number of tokens that are added to a prompt.")
    ] = coding_agents.MAX_TOKENS,
    timeout: Annotated[
        float, typer.Option(metavar="SECONDS", min=0, help="Longest time for which the agent waits.")
    ] = coding_agents.TIMEOUT_SECONDS,
) -> None:
    """Give Claude Code, Codex or Cursor a memory for each project, by their hooks.

    It reads an event of the agent from standard input. Before a prompt it adds what is known from earlier sessions, and
    it records each prompt and answer, the commands that write or fail, and the paths of edits. Paste the output of one
    of these into ~/.claude/settings.json, ~/.codex/hooks.json or ~/.cursor/hooks.json:

    [bold]memql hook --print-settings claude-code[/bold]

    [bold]memql hook --print-settings codex[/bold]

    [bold]memql hook --print-settings cursor[/bold]

    If the data directory has no server, one is started in the background. The agent never waits for that.
    """
    values = {
        "url": url, "data": None if url else options.settings.data, "tenant": tenant, "as": user, "project": project,
        "max-tokens": max_tokens, "timeout": timeout, "print-settings": print_settings,
    }  # fmt: skip
    coding_agents.run_hook([f"--{name}={value}" for name, value in values.items() if value is not None])
