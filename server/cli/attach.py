"""The command `memql attach`: what `memql.open` does, for programs in other languages."""

import sys
from contextlib import closing, suppress
from typing import Annotated

import orjson
import typer


def attach(
    directory: Annotated[str | None, typer.Argument(help="Data directory. Default: a temporary one.")] = None,
    overrides: Annotated[
        list[str] | None,
        typer.Option("--set", metavar="NAME=VALUE", help="A setting that the server must have. May be repeated."),
    ] = None,
) -> None:
    """Keep a server running for a data directory, until standard input ends. The TypeScript client runs this.

    For each line of input, it finds the directory's server or starts one, and prints a line of JSON: its url, the
    administrator's key and the path, or errors as in GraphQL. A server that it has started ends with its last user.
    """
    from memql.client import UnavailableError
    from memql.client.local_server import PRIVATE_SETTINGS, LocalServer, to_options

    if directory == "":
        raise typer.BadParameter("it is empty; leave it out for a temporary one", param_hint="DIRECTORY")

    settings: dict[str, str] = {}
    for override in overrides or ():
        name, equals, value = override.partition("=")
        if not equals:
            raise typer.BadParameter(f"{override!r} has no value: write NAME=VALUE", param_hint="--set")
        settings[name] = value

    server = LocalServer(directory, to_options(PRIVATE_SETTINGS), settings=settings)
    with closing(server), suppress(BrokenPipeError):
        for _ in sys.stdin:
            response: dict[str, object]
            try:
                address = server.find()
                response = {"url": address.url, "key": address.key, "path": str(server.directory)}
            except UnavailableError as error:
                extensions = {"code": error.code, "reason": "unavailable", **error.errors[0].extensions}
                response = {"errors": [{"message": error.errors[0].message, "extensions": extensions}]}
            typer.echo(orjson.dumps(response))
