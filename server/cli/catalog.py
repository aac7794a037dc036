"""The command `memql catalog`, and the catalog that other commands use: from a file, or of a tenant on a server."""

from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import orjson
import typer

from server.cli.options import ConnectionOptions, exit_with_problems
from server.cli.query_files import read_text_or_exit

if TYPE_CHECKING:
    from memql.catalog.catalog import Catalog
    from memql.errors import Refusal
    from server.cli.connection import Client

CATALOG_QUERY = """
    {
        catalog {
            version open labels
            kinds { name prefix layer text description properties { name type description } }
            relations { name description acyclic lasting properties { name type description } }
            predicates { name category functional inverse description }
            plainNames { hasNodes labels relationTypes nodeProperties relationProperties }
        }
    }
"""

CatalogFile = Annotated[
    str | None,
    typer.Option(
        "--catalog", metavar="FILE", help="Catalog written by `memql catalog`. Default: the tenant's, from a server."
    ),
]


def catalog(
    connection: ConnectionOptions,
    out: Annotated[str | None, typer.Option(metavar="FILE", help="File to write. Default: standard output.")] = None,
) -> None:
    """Write the kinds and properties of a tenant as JSON.

    With this file, [bold]memql check[/bold], [bold]codegen[/bold] and [bold]describe[/bold] need no server. Keep it
    beside your queries.

    Exit codes: 0 done · 1 no server can be reached, or the file can't be written.

    [bold]memql catalog --out catalog.json[/bold]
    """
    text = orjson.dumps(connection.run("catalog", fetch_catalog), option=orjson.OPT_INDENT_2) + b"\n"
    if out is None:
        typer.echo(text, nl=False)
        return
    try:
        Path(out).write_bytes(text)
    except OSError:
        exit_with_problems([f"NOT_WRITTEN: {out} can't be written"])


def load_catalog(file: str | None, connection: ConnectionOptions) -> Catalog:
    """Return the catalog from `file`, or of the tenant on the server. Exit if that fails."""
    from memql.catalog.catalog_json import catalog_from_json
    from memql.errors import Refusal

    if file is None:
        result = catalog_from_json(connection.run("catalog", fetch_catalog))
    else:
        try:
            result = catalog_from_json(orjson.loads(read_text_or_exit(file)))
        except orjson.JSONDecodeError:
            result = catalog_from_json(None)
    if isinstance(result, Refusal):
        exit_with_problems([f"{each}: {file}" if file else str(each) for each in result.problems])
    return result


async def fetch_catalog(client: Client) -> dict[str, Any] | Refusal:
    """Return the catalog of the client's tenant as JSON, for `catalog_from_json`."""
    response = await client.execute(CATALOG_QUERY)
    if not isinstance(response, dict):
        return response
    catalog: dict[str, Any] = response["catalog"]
    for kind in (*catalog["kinds"], *catalog["relations"]):
        for each in kind["properties"]:
            each["type"] = each["type"].lower().replace("_list", "[]")
    return catalog
