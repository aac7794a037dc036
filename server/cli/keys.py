"""The commands `memql keys`: create, list, rotate and revoke API keys. They call a server like any client, so that its
scopes and limits apply."""

from collections.abc import Mapping
from typing import TYPE_CHECKING, Annotated, Any, Literal

import typer

from server.cli.options import ConnectionOptions
from server.cli.output import FormatOption, print_json, print_rows

if TYPE_CHECKING:
    from memql.errors import Refusal
    from server.cli.connection import Client

FIELDS = "id name principal kind owners role scopes createdAt expiresAt usedAt revokedAt"
KEY_PAYLOAD = f"... on KeyPayload {{ secret key {{ {FIELDS} }} }}"

KeyId = Annotated[str, typer.Argument(metavar="ID", help="ID of the key: the part of the key after mk_.")]


def create_key(
    connection: ConnectionOptions,
    name: Annotated[str, typer.Argument(metavar="NAME", help="What the key is used for; shown in the list of keys.")],
    principal: Annotated[str, typer.Option(metavar="NAME", help="The principal that acts with the key.")],
    role: Annotated[
        Literal["reader", "contributor", "user", "member", "service", "curator", "admin"],
        typer.Option(
            help="reader: reads. contributor: also proposes changes that others accept. user: also writes private "
            "items of their own. member: also writes those of the organization. service: a member that may act as any "
            "user (--as). curator: a member that also erases and reads the audit log. admin: everything."
        ),
    ] = "user",
    user: Annotated[
        bool, typer.Option("--user", help="The principal is a person. Default: an agent, unless the role is user.")
    ] = False,
    owner: Annotated[
        list[str] | None,
        typer.Option(metavar="NAME", help="Another principal that it acts for. May be repeated."),
    ] = None,
    scope: Annotated[
        list[str] | None,
        typer.Option(
            metavar="SCOPE", help="Only this scope of the role: read, propose, write, erase, audit. May be repeated."
        ),
    ] = None,
    days: Annotated[int | None, typer.Option(min=1, help="Days until the key expires. Default: never.")] = None,
    output_format: FormatOption = "table",
) -> None:
    """Create an API key for a tenant and print it.

    It can't be shown again. Only the key goes to standard output, so that it can be written to a file without appearing
    on the screen. Its other data goes to standard error.

    [bold]memql keys create "support bot" --principal bot --role member > bot.key[/bold]
    """
    from datetime import timedelta

    from engine.runtime.clock import SystemClock
    from memql.types.values import iso

    if unknown_scopes := set(scope or ()) - set(scopes := ("read", "propose", "write", "erase", "audit")):
        raise typer.BadParameter(f"{min(unknown_scopes)!r} is not one of {', '.join(scopes)}", param_hint="--scope")
    expires = None
    if days is not None:
        expires = iso(SystemClock().now() + timedelta(days=days) // timedelta(microseconds=1))
    key_input = {
        "name": name,
        "principal": principal,
        "role": role.upper(),
        "kind": "USER" if user or role == "user" else "AGENT",
        "owners": owner or [],
        "scopes": [each.upper() for each in scope] if scope else None,
        "expiresAt": expires,
    }
    payload = connection.run("keys create", lambda client: client.mutate("createKey", KEY_PAYLOAD, key_input))
    _print_key(payload, output_format)


def list_keys(connection: ConnectionOptions, output_format: FormatOption = "table") -> None:
    """List the API keys of a tenant, newest first, without their secrets.

    [bold]memql keys list --tenant team --format json[/bold]
    """
    keys = connection.run("keys list", _fetch_keys)
    if output_format == "json":
        print_json(keys)
        return
    print_rows([_to_row(key) for key in keys], output_format, list(_to_row(dict.fromkeys(FIELDS.split()))))


def rotate_key(
    connection: ConnectionOptions,
    id_: KeyId,
    hours: Annotated[
        float, typer.Option(min=0, max=720, help="Hours for which the old key stays valid; 0 revokes it at once.")
    ] = 24,
    output_format: FormatOption = "table",
) -> None:
    """Replace an API key by a new one with the same rights.

    Prints the new key, which can't be shown again. The old one stays valid for a while, so that clients can switch.

    [bold]memql keys rotate abcdefghijklmnop --hours 1 > bot.key[/bold]
    """
    rotation = {"id": id_, "overlapSeconds": round(hours * 3_600)}
    payload = connection.run("keys rotate", lambda client: client.mutate("rotateKey", KEY_PAYLOAD, rotation))
    _print_key(payload, output_format)


def revoke_key(connection: ConnectionOptions, id_: KeyId) -> None:
    """Revoke an API key: from now on, it is refused.

    [bold]memql keys revoke abcdefghijklmnop[/bold]
    """
    selection = f"... on RevokeKeyPayload {{ key {{ {FIELDS} }} }}"
    payload = connection.run("keys revoke", lambda client: client.mutate("revokeKey", selection, {"id": id_}))
    key = payload["key"]
    typer.echo(f"{key['id']} ({key['name']}) is revoked")


async def _fetch_keys(client: Client) -> list[dict[str, Any]] | Refusal:
    response = await client.execute(f"{{ keys {{ {FIELDS} tenant }} }}")
    return response["keys"] if isinstance(response, dict) else response


def _print_key(payload: Mapping[str, Any], output_format: str) -> None:
    if output_format == "json":
        print_json({"secret": payload["secret"], **payload["key"]})
        return
    key = payload["key"]
    until = f" until {key['expiresAt']}" if key["expiresAt"] else ""
    typer.echo(f"{key['id']} ({key['name']}): {key['principal']} as {key['role'].lower()}{until}", err=True)
    typer.echo(payload["secret"])


def _to_row(key: Mapping[str, Any]) -> dict[str, Any]:
    """Return the table row of a key."""
    return {
        "id": key["id"],
        "name": key["name"],
        "principal": key["principal"],
        "owners": " ".join(key["owners"] or ()),
        "role": (key["role"] or "").lower(),
        "scopes": " ".join(scope.lower() for scope in key["scopes"] or ()),
        "expires": key["expiresAt"],
        "used": key["usedAt"],
        "revoked": key["revokedAt"],
    }
