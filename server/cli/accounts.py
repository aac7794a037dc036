"""The commands `memql accounts`: manage the people who sign in with a password. They call a server like any client.

No password is an argument, since command lines are visible in `ps` and in the shell's history.
"""

import sys
from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Literal

import typer

from server.cli.options import ConnectionOptions, ExitCode, exit_with_problems
from server.cli.output import FormatOption, print_json, print_rows

if TYPE_CHECKING:
    from memql.errors import Refusal
    from server.cli.connection import Client

FIELDS = "name tenant principal owners role disabled hasPassword invitationExpiresAt createdAt signedInAt"
COLUMNS = ("name", "principal", "owners", "role", "state", "invited until", "signed in")

RoleName = Literal["reader", "contributor", "user", "member", "service", "curator", "admin"]
Name = Annotated[str, typer.Argument(metavar="NAME", help="The name with which the person signs in.")]
Role = Annotated[RoleName, typer.Option(help="Role in the tenant; `memql keys create --help` describes the roles.")]
Principal = Annotated[
    str | None, typer.Option(metavar="NAME", help="The principal as which the person acts. Default: the name.")
]
Owners = Annotated[
    list[str] | None, typer.Option(metavar="NAME", help="Another principal that the person acts for. May be repeated.")
]
PasswordFile = Annotated[
    str | None,
    typer.Option(metavar="FILE", help="File with the password, or - for standard input. Default: ask for it."),
]


def create_account(
    connection: ConnectionOptions,
    name: Name,
    role: Role = "user",
    principal: Principal = None,
    owner: Owners = None,
    password_file: PasswordFile = None,
) -> None:
    """Create an account with a password that you enter.

    [bold]memql accounts create ada --role admin[/bold]
    """
    account = {"name": name, "role": role.upper(), "principal": principal, "owners": owner or []}
    _mutate(connection, "create", "createAccount", account | {"password": _read_password(password_file)})


def invite_account(
    connection: ConnectionOptions,
    name: Name,
    role: Role = "user",
    principal: Principal = None,
    owner: Owners = None,
    output_format: FormatOption = "table",
) -> None:
    """Create an account, and print a link with which the person chooses its password.

    The link works once, and expires. Only it goes to standard output.

    [bold]memql accounts invite bob@example.org --role curator[/bold]
    """
    account = {"name": name, "role": role.upper(), "principal": principal, "owners": owner or []}
    _print_invitation(connection, "invite", "inviteAccount", account, output_format)


def reset_account(connection: ConnectionOptions, name: Name, output_format: FormatOption = "table") -> None:
    """Print a new link for somebody who has forgotten their password, or whose invitation has expired.

    Earlier links stop working. The password stays valid until the link is used.

    [bold]memql accounts reset bob@example.org[/bold]
    """
    _print_invitation(connection, "reset", "resetAccount", {"name": name}, output_format)


def list_accounts(connection: ConnectionOptions, output_format: FormatOption = "table") -> None:
    """List the accounts of a tenant.

    [bold]memql accounts list --tenant team --format json[/bold]
    """

    async def request(client: Client) -> list[dict[str, Any]] | Refusal:
        response = await client.execute(f"{{ accounts {{ {FIELDS} }} }}")
        return response["accounts"] if isinstance(response, dict) else response

    accounts = connection.run("accounts list", request)
    print_rows(accounts if output_format == "json" else [*map(_to_row, accounts)], output_format, COLUMNS)


def change_account(
    connection: ConnectionOptions,
    name: Name,
    role: Annotated[RoleName | None, typer.Option(help="The new role.")] = None,
    owner: Owners = None,
    no_owners: Annotated[bool, typer.Option("--no-owners", help="The person acts for nobody else.")] = False,
) -> None:
    """Change the role of an account, or replace its owners. The person must sign in again.

    [bold]memql accounts change bob@example.org --role reader[/bold]
    """
    if not (role or owner or no_owners) or (owner and no_owners):
        exit_with_problems(["say what to change: --role, and either --owner or --no-owners"], ExitCode.USAGE)
    change = {"name": name, "role": role and role.upper(), "owners": [] if no_owners else owner or None}
    _mutate(connection, "change", "updateAccount", change)


def set_password(connection: ConnectionOptions, name: Name, password_file: PasswordFile = None) -> None:
    """Give an account a new password that you enter. Its sessions and tokens end.

    [bold]memql accounts password ada --password-file ada.txt[/bold]
    """
    _mutate(connection, "password", "updateAccount", {"name": name, "password": _read_password(password_file)})


def disable_account(connection: ConnectionOptions, name: Name) -> None:
    """Disable an account: its sessions, tokens and invitation end, and signing in is refused.

    [bold]memql accounts disable bob@example.org[/bold]
    """
    _mutate(connection, "disable", "updateAccount", {"name": name, "disabled": True})


def enable_account(connection: ConnectionOptions, name: Name) -> None:
    """Enable an account that was disabled, or approve one that was registered.

    [bold]memql accounts enable bob@example.org[/bold]
    """
    _mutate(connection, "enable", "updateAccount", {"name": name, "disabled": False})


def delete_account(connection: ConnectionOptions, name: Name) -> None:
    """Delete an account. The items of its principal stay; `memql erase` removes them.

    [bold]memql accounts delete bob@example.org[/bold]
    """
    _mutate(connection, "delete", "deleteAccount", {"name": name})


def _read_password(file: str | None) -> str:
    """Return the password in a file, without the line break at its end, or ask for it."""
    from server.text_files import decode_text, describe_read_error

    if file is None:
        if not sys.stdin.isatty():
            problem = "there is no terminal to ask for the password: use --password-file FILE, or - for standard input"
            exit_with_problems([problem], ExitCode.USAGE)
        return str(typer.prompt("Password", hide_input=True, confirmation_prompt=True, err=True))
    try:
        password = decode_text(sys.stdin.buffer.read() if file == "-" else Path(file).read_bytes()).rstrip("\r\n")
    except (OSError, UnicodeDecodeError) as error:
        exit_with_problems([f"--password-file {file}: {describe_read_error(error)}"])
    if "\n" in password:
        exit_with_problems([f"--password-file {file}: it has several lines; it must contain the password alone"])
    return password


def _mutate(connection: ConnectionOptions, command: str, mutation: str, input_: Mapping[str, Any]) -> None:
    selection = f"... on AccountPayload {{ account {{ {FIELDS} }} }}"
    account = connection.run(f"accounts {command}", lambda client: client.mutate(mutation, selection, input_))[
        "account"
    ]
    state = "deleted" if mutation == "deleteAccount" else _describe_state(account)
    typer.echo(f"{account['name']} ({account['role'].lower()} in {account['tenant']}) is {state}")


def _print_invitation(
    connection: ConnectionOptions, command: str, mutation: str, input_: Mapping[str, Any], output_format: str
) -> None:
    from server.config.auth_settings import INVITATION_FRAGMENT
    from server.config.listener import local_url, normalize_base_path

    async def request(client: Client) -> dict[str, Any] | Refusal:
        selection = f"... on InvitationPayload {{ invitation url account {{ {FIELDS} }} }}"
        payload = await client.mutate(mutation, selection, input_)
        if isinstance(payload, dict) and payload["url"] is None:
            settings, console = connection.settings, client.url
            if client.is_in_process:
                console = local_url(settings, settings.host, settings.port) + normalize_base_path(settings.base_path)
            payload["url"] = f"{console}/{INVITATION_FRAGMENT}{payload['invitation']}"
        return payload

    payload = connection.run(f"accounts {command}", request)
    account = payload["account"]
    if output_format == "json":
        print_json({"url": payload["url"], "invitation": payload["invitation"], **account})
        return
    typer.echo(f"Give this link to {account['name']}. It works once, until {account['invitationExpiresAt']}.", err=True)
    typer.echo(payload["url"])


def _describe_state(account: Mapping[str, Any]) -> str:
    if account["disabled"]:
        return "disabled"
    return "active" if account["hasPassword"] else "without a password"


def _to_row(account: Mapping[str, Any]) -> dict[str, Any]:
    values = (
        account["name"], account["principal"], " ".join(account["owners"]), account["role"].lower(),
        _describe_state(account), account["invitationExpiresAt"], account["signedInAt"],
    )  # fmt: skip
    return dict(zip(COLUMNS, values, strict=True))
