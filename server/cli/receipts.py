"""The commands `memql receipts`: check the signed receipts of erasures."""

from pathlib import Path
from typing import Annotated

import typer

from server.cli.options import ConnectionOptions, ExitCode, exit_with_problems
from server.cli.output import print_json, print_note


def print_key(connection: ConnectionOptions) -> None:
    """Print the public key that verifies this server's receipts.

    [bold]memql receipts key > memql.pem[/bold]
    """
    response = connection.run("receipts key", lambda client: client.execute("{ receiptKey }"))
    typer.echo(response["receiptKey"], nl=False)


def verify_receipts(
    file: Annotated[Path, typer.Argument(metavar="FILE", help="Receipts, one in each line.")],
    public_key: Annotated[Path, typer.Option(metavar="FILE", help="What `memql receipts key` has printed.")],
) -> None:
    """Check the signatures of receipts, and print what they state. This needs no server.

    Exit codes: 0 valid · 1 not valid · 4 valid, but the last one doesn't state a complete and purged erasure.

    [bold]memql receipts verify ann.receipt --public-key memql.pem[/bold]
    """
    from memql.errors import Refusal
    from server.auth.erasure_receipts import verify_receipt

    key, statements = _read_file(public_key), []
    for number, receipt in enumerate(_read_file(file).split(), 1):
        claims = verify_receipt(receipt, key)
        if isinstance(claims, Refusal):
            exit_with_problems([f"receipt {number} in {file}: {claims}"])
        statements.append(claims)
    if not statements:
        exit_with_problems([f"{file} is empty; `memql erase --receipt FILE` writes receipts"])
    print_json(statements)
    if not (statements[-1]["complete"] and statements[-1]["purged"]):
        print_note("note: the signatures are valid, but the erasure had not finished; repeat it for another receipt")
        raise typer.Exit(ExitCode.PARTLY)


def _read_file(path: Path) -> str:
    from server.text_files import describe_read_error, read_text

    try:
        return read_text(path)
    except (OSError, UnicodeDecodeError) as error:
        exit_with_problems([f"{path} can't be read: {describe_read_error(error)}"])
