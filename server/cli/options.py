"""What the commands share: options, the settings and connections that follow from them, and exit codes.

Nothing here takes long to import, so that `--help` and mistakes in options get an immediate response.
"""

import inspect
import os
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, is_dataclass
from enum import IntEnum
from functools import cached_property, partial, wraps
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, NoReturn

import orjson
import typer

from server.cli.output import replace_control_characters
from server.json_errors import find_json_problem

if TYPE_CHECKING:
    from memql.errors import Problem, Refusal
    from server.cli.connection import Client
    from server.config.settings import LoadedSettings, Settings

Command = Callable[..., None]


class ExitCode(IntEnum):
    """The exit codes of the commands. Scripts may rely on them."""

    OK = 0
    FAILED = 1
    USAGE = 2
    DAMAGE = 3
    PARTLY = 4


PANEL = "Data and settings"
"""The panel of `--help` for the options that many commands share."""
_shared_option = partial(typer.Option, rich_help_panel=PANEL)


@dataclass(frozen=True)
class SettingsOptions:
    """The options from which a command takes its settings."""

    config: Annotated[
        str | None, _shared_option(metavar="FILE", help="Settings file. Default: $MEMQL_CONFIG, or memql.toml.")
    ] = None
    overrides: Annotated[
        list[str] | None,
        _shared_option(
            "--set", metavar="NAME=VALUE", help="Any other setting, such as limits.read_rows=500. May be repeated."
        ),
    ] = None

    @cached_property
    def loaded_settings(self) -> LoadedSettings:
        """The settings from these options, the environment and the settings file. Exit if they have errors."""
        from memql.errors import Refusal
        from server.config.settings import load_settings

        options = {f"--{name}": getattr(self, name, None) for name in ("config", "data", "host", "port", "processes")}
        flags = {flag: value for flag, value in options.items() if value is not None}
        for override in self.overrides or []:
            name, equals, value = override.partition("=")
            if not equals:
                raise typer.BadParameter(f"{override!r} has no value: write NAME=VALUE", param_hint="--set")
            # The space at the end of "query: " is a part of it.
            flags[f"--set {name.strip()}"] = value if name.strip().endswith("_prefix") else value.strip()
        loaded_settings = load_settings(flags, os.environ, Path.cwd())
        if isinstance(loaded_settings, Refusal):
            exit_with_problems(loaded_settings.problems)
        return loaded_settings

    @property
    def settings(self) -> Settings:
        return self.loaded_settings.settings


@dataclass(frozen=True)
class DataOptions(SettingsOptions):
    """The options of a command that works on the files of a data directory."""

    data: Annotated[str | None, _shared_option(metavar="DIR", help="Data directory, which holds all tenants.")] = None


@dataclass(frozen=True)
class ListenerOptions(DataOptions):
    """The options of a server."""

    host: Annotated[str | None, typer.Option(metavar="ADDRESS", help="Address to listen on.")] = None
    port: Annotated[str | None, typer.Option(metavar="NUMBER", help="Port to listen on.")] = None
    processes: Annotated[
        str | None, typer.Option(metavar="NUMBER", help="Processes that share the tenants, to use more processors.")
    ] = None


@dataclass(frozen=True)
class ConnectionOptions(DataOptions):
    """The options of a command that sends requests to a server."""

    tenant: Annotated[
        str | None, _shared_option(metavar="NAME", help="Tenant. Default: the server's default tenant.")
    ] = None
    url: Annotated[
        str | None,
        _shared_option(metavar="URL", help="Server to use. Default: the one that uses the data directory, if any."),
    ] = None
    acting_for: Annotated[
        str | None,
        _shared_option("--as", metavar="NAME", help="Act for this user, with only their rights. Default: yourself."),
    ] = None
    partition: Annotated[
        str | None,
        _shared_option(
            metavar="JOURNAL", help="In a partitioned tenant: user:ID, a number, home, or each for a query of all."
        ),
    ] = None
    max_staleness: Annotated[
        float | None,
        _shared_option(
            metavar="SECONDS", min=0, help="In a cluster: let the server read its copy, if it is at most this old."
        ),
    ] = None

    @property
    def request_headers(self) -> Mapping[str, str]:
        """The headers of all requests, apart from those for the tenant and the key."""
        options = {"x-memql-max-staleness": self.max_staleness, "x-memql-partition": self.partition}
        headers = {name: str(value) for name, value in options.items() if value}
        # The server refuses an empty name, as from an unset variable. Without the header, the command had all rights.
        return headers if self.acting_for is None else headers | {"x-memql-principal": self.acting_for}

    @property
    def arguments(self) -> list[str]:
        """The options that make another command use the same server, tenant and user. `--set` is left out, since it
        may contain secrets."""
        options = {
            "--config": self.config,
            "--data": self.data,
            "--url": self.url,
            "--tenant": self.tenant,
            "--as": self.acting_for,
            "--partition": self.partition,
        }
        return [word for flag, value in options.items() if value for word in (flag, value)]

    def run[T](self, command: str, request: Callable[[Client], Awaitable[T | Refusal]]) -> T:
        """Connect to the server for `command` and return the result of `request`. Exit with the reason if the
        connection or the request is refused."""
        return run_client(self.loaded_settings, command, request, self.url, self.tenant, self.request_headers)


def run_client[T](
    loaded_settings: LoadedSettings,
    command: str,
    request: Callable[[Client], Awaitable[T | Refusal]],
    url: str | None = None,
    tenant: str | None = None,
    request_headers: Mapping[str, str] | None = None,
) -> T:
    """Connect to a server like `connect`, and return the result of `request`. Exit with the reason if the connection or
    the request is refused."""
    import asyncio

    from memql.errors import Refusal
    from server.cli.connection import connect

    async def send() -> T | Refusal:
        async with connect(loaded_settings, command, url, tenant, request_headers) as client:
            return client if isinstance(client, Refusal) else await request(client)

    result = asyncio.run(send())
    if isinstance(result, Refusal):
        exit_with_problems(result.problems)
    return result


def expand_options(command: Command) -> Command:
    """Replace the first parameter of a command, if it is a class of options such as `ConnectionOptions`, by these
    options, so that Typer can read the signature. They come after the command's own."""
    parameters = list(inspect.signature(command).parameters.values())
    if not parameters or not is_dataclass(parameters[0].annotation):
        return command
    options, *own_parameters = parameters
    shared_parameters = [
        inspect.Parameter(name, inspect.Parameter.KEYWORD_ONLY, default=None, annotation=annotation)
        for options_class in options.annotation.__mro__
        for name, annotation in inspect.get_annotations(options_class).items()
    ]

    @wraps(command)
    def run(**values: Any) -> None:
        shared_values = {each.name: values.pop(each.name) for each in shared_parameters}
        command(options.annotation(**shared_values), **values)

    run.__signature__ = inspect.Signature([*own_parameters, *shared_parameters])  # type: ignore[attr-defined]
    return run


# Times and values


AsOf = Annotated[
    str | None,
    typer.Option(metavar="TIME|POSITION", help="Read the data as recorded at this time or journal position."),
]
ValidAt = Annotated[str | None, typer.Option(metavar="TIME", help="Read what was true at this time. Default: now.")]
Wait = Annotated[
    bool, typer.Option("--wait/--no-wait", help="Wait until all recorded events are consolidated into memories.")
]


def parse_as_of(value: str) -> dict[str, Any]:
    """Return the GraphQL input for a value of --as-of."""
    return {"position": int(value)} if value.isascii() and value.isdigit() else {"time": value}


def parse_parameter(text: str) -> Any:
    """Return the value of a query parameter: JSON, or else the text itself."""
    try:
        return orjson.loads(text)
    except orjson.JSONDecodeError:
        return text


def parse_json_object(text: str, option: str) -> dict[str, Any]:
    """Return the JSON object in the value of an option. Exit if it is something else."""
    try:
        value = orjson.loads(text)
    except orjson.JSONDecodeError as error:
        message = f"this is not valid JSON {find_json_problem(text, error)}"
        raise typer.BadParameter(message, param_hint=option) from None
    if not isinstance(value, dict):
        raise typer.BadParameter('a JSON object is expected, such as {"author": {"eq": "Ada"}}', param_hint=option)
    return value


# Leaving


def exit_with_problems(problems: Sequence[Problem | str], code: ExitCode = ExitCode.FAILED) -> NoReturn:
    """Exit with `code`, after one line on stderr for each problem."""
    for problem in problems:
        typer.echo(replace_control_characters(f"memql: {problem}"), err=True)
    raise typer.Exit(code)
