"""The command `memql search`: find the items that match a text best."""

import math
from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Annotated, Any

import typer

from server.cli.expected_hits import find_expected_hits
from server.cli.options import AsOf, ConnectionOptions, ValidAt, Wait, parse_as_of, parse_json_object
from server.cli.output import CSV_FORMATS, FormatOption, format_time, print_json, print_note, print_rows, summarize_item

if TYPE_CHECKING:
    from memql.errors import Refusal
    from server.cli.connection import Client

SEARCH_QUERY = """
    query ($input: SearchInput!, $first: Int!) {
        search(input: $input, first: $first) {
            position embedder notices
            edges {
                score relevance passage { text } node { ...Brief } sources { ...Brief }
                facts { id text validFrom validTo }
                explanation { parts { signal raw rank weight normalized share } }
            }
        }
    }
    fragment Brief on Item {
        __typename id kind sharedBy validFrom properties
        ... on CustomItem { captionProperty }
        ... on Event { stream { name } }
    }
"""

SIGNALS = ("text", "vector", "graph", "hop")
HIT_COLUMNS = ("rank", "score", "relevance", "when", "who", "text", "source", "facts")
SCORE_COLUMNS = ("signal", "raw", "signal_rank", "weight", "normalized", "share")


Weights = Annotated[
    list[str] | None,
    typer.Option(
        "--weight",
        metavar="SIGNAL=NUMBER",
        help="Weight of text, vector, graph (--near) or hop, such as text=0.5; 0 turns it off. Default: 1 for each.",
    ),
]
MinRelevance = Annotated[
    float | None,
    typer.Option(min=0, max=1, metavar="NUMBER", help="Minimum relevance of a hit; 0 shows the best of any."),
]


def search(
    connection: ConnectionOptions,
    text: Annotated[str, typer.Argument(metavar="TEXT", help="Keywords, a question or a whole passage.")],
    first: Annotated[int, typer.Option(min=1, metavar="N", help="Maximum number of hits.")] = 10,
    kinds: Annotated[
        list[str] | None,
        typer.Option(
            "--kind",
            metavar="KIND",
            help="Only items of this kind, such as Event. May be repeated. Default: Memory, Insight, Goal and Task, "
            "without the themes, tasks, goals, amounts and threads that the server derives.",
        ),
    ] = None,
    where: Annotated[
        str | None,
        typer.Option(metavar="JSON", help='Filter, as in GraphQL, such as \'{"author": {"eq": "Ada"}}\'.'),
    ] = None,
    near: Annotated[
        list[str] | None,
        typer.Option(metavar="ID", help="Prefer items that are connected to this one. May be repeated."),
    ] = None,
    weights: Weights = None,
    min_relevance: MinRelevance = None,
    as_of: AsOf = None,
    valid_at: ValidAt = None,
    wait: Wait = True,
    expected: Annotated[
        list[str] | None,
        typer.Option(
            "--expect",
            metavar="ID|KEY",
            help="Say at which rank this item is, or why it isn't a hit. Also the external key of an event. May be "
            "repeated.",
        ),
    ] = None,
    explain: Annotated[
        bool, typer.Option("--explain", help="Show how the score of each hit was computed, signal by signal.")
    ] = False,
    output_format: FormatOption = "table",
) -> None:
    """Search the memory, and show the source of each hit with the facts that it tells.

    The best hit comes first. The column `source` has the external key of the source event, or its ID: pass it to
    [bold]memql show[/bold]. Notes below the table say whether an embedding model was used.

    The options are the arguments of GraphQL's [bold]search[/bold].

    Exit codes: 0 done, also without a hit · 1 refused, or no server can be reached · 2 wrong usage.

    [bold]memql search "what does Ada drink?" --first 3[/bold]

    [bold]memql search "when do we reopen?" --as-of 2026-09-20 --explain[/bold]

    [bold]memql search "what does Ada drink?" --expect tea/1[/bold]
    """
    search_input: dict[str, Any] = {"text": text}
    if kinds:
        search_input["kinds"] = kinds
    if where is not None:
        search_input["where"] = parse_json_object(where, "--where")
    if near:
        search_input["near"] = near
    if weights:
        search_input["weights"] = parse_weights(weights)
    if min_relevance is not None:
        search_input["minRelevance"] = min_relevance
    if as_of is not None:
        search_input["asOf"] = parse_as_of(as_of)
    if valid_at is not None:
        search_input["validAt"] = valid_at
    result = connection.run(
        "search", lambda client: search_memory(client, SEARCH_QUERY, search_input, {"first": first}, wait)
    )
    rows = [_to_row(rank, edge) for rank, edge in enumerate(result["edges"], 1)]
    expected_rows = (
        connection.run("search", lambda client: find_expected_hits(client, search_input, expected)) if expected else []
    )
    if output_format == "json":
        print_json(_to_json(text, result, rows, explain) | ({"expected": expected_rows} if expected else {}))
        return
    if explain and output_format in CSV_FORMATS:
        scored_rows = [row | part for row, part in _pair_with_scores(rows, result)]
        print_rows(scored_rows, output_format, [*HIT_COLUMNS, *SCORE_COLUMNS])
    else:
        has_facts = output_format in CSV_FORMATS or any(row["facts"] for row in rows)
        print_rows(rows, output_format, HIT_COLUMNS if has_facts else HIT_COLUMNS[:-1])
    if explain and output_format == "table":
        typer.echo()
        print_rows([{"hit": row["rank"]} | part for row, part in _pair_with_scores(rows, result)], output_format)
    if not rows:
        typer.echo("nothing was found", err=True)
    if expected_rows and output_format == "table":
        typer.echo()
        print_rows(expected_rows, output_format, ["rank", "expected", "reason"])
    signals = "by words alone" if result["embedder"] == "none" else f"by words and by meaning ({result['embedder']})"
    print_note(f"searched {signals}, at position {result['position']}")
    for notice in result["notices"]:
        print_note(f"note: {notice}")


def parse_weights(values: Sequence[str]) -> dict[str, float]:
    """Return the weights by signal. Exit if a value is no weight."""
    return dict(map(_parse_weight, values))


def _parse_weight(text: str) -> tuple[str, float]:
    signal, _, number = text.partition("=")
    try:
        if signal in SIGNALS and 0 <= float(number) < math.inf:
            return signal, float(number)
    except ValueError:
        pass
    examples = ", ".join(f"{signal}=0.5" for signal in SIGNALS)
    raise typer.BadParameter(f"`{text}` is not a weight, such as {examples}", param_hint="--weight")


async def search_memory(
    client: Client, document: str, search_input: Mapping[str, Any], variables: Mapping[str, Any], wait: bool
) -> dict[str, Any] | Refusal:
    """Search the memories that exist, by the only field of this document. With `wait`, search those of all events
    recorded so far; if they are not ready in time, add a notice."""
    from memql.errors import Refusal

    complete_input = {**search_input, "waitForMemories": wait and "asOf" not in search_input}
    response, notices = await client.execute_with_fallback(
        document,
        {"input": complete_input, **variables},
        {"input": {**search_input, "waitForMemories": False}, **variables},
    )
    if isinstance(response, Refusal):
        return response
    (result,) = response.values()
    return {**result, "notices": result["notices"] + notices}


def _to_row(rank: int, edge: Mapping[str, Any]) -> dict[str, Any]:
    summary = summarize_item(edge["node"])
    sources = [summarize_item(source) for source in edge["sources"]]
    return {
        "rank": rank,
        "score": round(edge["score"], 4),
        "relevance": round(edge["relevance"], 2),
        "when": summary["when"],
        "who": summary["who"] or next((source["who"] for source in sources if source["who"]), None),
        "text": edge["passage"]["text"] if edge["passage"] else summary["text"],
        "source": " ".join(source["key"] or source["id"] for source in sources) or None,
        "facts": "; ".join(map(_format_fact, edge["facts"])) or None,
    }


def _format_fact(fact: Mapping[str, Any]) -> str:
    return f"{fact['text']} (until {format_time(fact['validTo'])})" if fact["validTo"] else str(fact["text"])


def _pair_with_scores(
    rows: Sequence[dict[str, Any]], result: Mapping[str, Any]
) -> Iterator[tuple[dict[str, Any], dict[str, Any]]]:
    """Yield the row of each hit with each part of its score."""
    for row, edge in zip(rows, result["edges"], strict=True):
        for part in edge["explanation"]["parts"]:
            yield (
                row,
                {
                    "signal": part["signal"].lower().replace("_", " "),
                    "raw": round(part["raw"], 4),
                    "signal_rank": part["rank"],
                    "weight": part["weight"],
                    "normalized": round(part["normalized"], 4),
                    "share": round(part["share"], 4),
                },
            )


def _to_json(text: str, result: Mapping[str, Any], rows: Sequence[dict[str, Any]], explain: bool) -> dict[str, Any]:
    hits = []
    for row, edge in zip(rows, result["edges"], strict=True):
        node = edge["node"]
        hit = {"rank": row["rank"], "score": edge["score"], "relevance": edge["relevance"]}
        hit |= {"id": node["id"], "kind": node["kind"]}
        hit |= {"when": node["validFrom"], "who": row["who"], "text": row["text"]}
        hit["sources"] = [summarize_item(source) | {"when": source["validFrom"]} for source in edge["sources"]]
        hit["facts"] = edge["facts"]
        hits.append(hit | ({"explanation": edge["explanation"]["parts"]} if explain else {}))
    metadata = {name: result[name] for name in ("position", "embedder", "notices")}
    return {"text": text, **metadata, "hits": hits}
