"""The command `memql show`: an item or relation, its relations, and what it was derived from, back to the source
events."""

import itertools
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Annotated, Any

import typer

from server.cli.options import AsOf, ConnectionOptions, ValidAt, parse_as_of
from server.cli.output import (
    CSV_FORMATS,
    FormatOption,
    format_time,
    is_wrapped,
    print_json,
    print_rows,
    replace_control_characters,
    summarize_item,
)

if TYPE_CHECKING:
    from rich.tree import Tree

    from memql.errors import Refusal
    from server.cli.connection import Client

MAX_LEVELS = 4
"""Levels of derivation to show: enough from an insight over insights back to an event."""
DEFAULT_RELATIONS = 50
"""Relations to show by default."""
SHORT_TEXT_CHARACTERS = 100
"""Characters of the item at the other end of a relation, and of a quotation in a profile."""
MAX_LINE_CHARACTERS = 1_000_000
"""Maximum characters of a line that is not wrapped."""


def _provenance_selection(levels: int) -> str:
    """Return the GraphQL selection of what an item was derived from, `levels` deep."""
    inner = _provenance_selection(levels - 1) if levels > 1 else ""
    return f"provenance {{ actor command reason recordedAt position derivedFrom {{ ...Line {inner} }} }}"


FACT_RELATION = '{ kind: { eq: "SUBJECT" } other: { kind: { eq: "Fact" } } }'
"""The filter for relations from the facts about an entity, which are shown apart."""

NODE_QUERY = f"""
    fragment Line on Item {{
        id kind sharedBy validFrom properties
        ... on Event {{ stream {{ name }} }} ... on CustomItem {{ captionProperty }}
    }}
    query ($id: ID!, $asOf: AsOf, $validAt: DateTime, $relations: Int!) {{
        position
        node(id: $id, asOf: $asOf, validAt: $validAt) {{
            __typename id
            ... on Item {{
                ...Line version labels owner domain validTo recordedAt retiredAt erased
                history {{ version properties validFrom validTo recordedAt retiredAt provenance {{ actor reason }} }}
                {_provenance_selection(MAX_LEVELS)}
                sources {{ ...Line }}
                ... on Entity {{
                    profile {{ sections {{ title lines {{ text when fact {{ id }} passage {{ text }} }} }} }}
                    facts(first: $relations) {{ totalCount nodes {{ ...Line }} }}
                }}
                ... on AgentAnswer {{ outdated givenItems(reliedOnOnly: true) {{ label change item {{ ...Line }} }} }}
                relations(first: $relations, where: {{ not: {FACT_RELATION} }}) {{
                    totalCount edges {{ node {{ id kind weight source {{ id }} }} other {{ ...Line }} }}
                }}
            }}
            ... on Relation {{
                kind version weight validFrom validTo recordedAt retiredAt properties
                source {{ ...Line }} target {{ ...Line }}
            }}
        }}
    }}
"""

ITEM_BY_KEY_QUERY = """
    query ($id: String!, $owner: String, $kind: String, $asOf: AsOf, $validAt: DateTime) {
        item(key: $id, owner: $owner, kind: $kind, asOf: $asOf, validAt: $validAt) { id }
    }
"""

COLUMNS = ("as", "kind", "id", "weight", "when", "who", "text", "stream", "key")


def show(
    connection: ConnectionOptions,
    id_: Annotated[
        str,
        typer.Argument(
            metavar="ID|KEY", help="ID of an item or relation, or the key of an item: its external key or name."
        ),
    ],
    owner: Annotated[
        str | None, typer.Option(metavar="PRINCIPAL", help="Owner of the item with this key. Default: you.")
    ] = None,
    kind: Annotated[str | None, typer.Option(metavar="KIND", help="Kind of the item with this key.")] = None,
    first: Annotated[int, typer.Option(min=0, help="Maximum number of facts, and of relations.")] = DEFAULT_RELATIONS,
    as_of: AsOf = None,
    valid_at: ValidAt = None,
    output_format: FormatOption = "table",
) -> None:
    """Show an item with its sources and relations, and an entity with its profile and the current facts about it.

    This includes its content, who recorded it, and the events that it was derived from. [bold]memql search[/bold]
    prints the keys of events.

    Exit codes: 0 done · 1 there is no such item, or you may not see it.

    [bold]memql show mem_01M7Y7KQT5GWTWKAASGC0NCV83[/bold]

    [bold]memql show board-0924/6 --as-of 2026-09-25 --format json[/bold]

    [bold]memql show "Pump Two" --kind Entity[/bold]
    """
    variables: dict[str, Any] = {"id": id_, "owner": owner, "kind": kind, "relations": first, "validAt": valid_at}
    if as_of is not None:
        variables["asOf"] = parse_as_of(as_of)
    node = connection.run("show", lambda client: _load_node(client, variables))
    if output_format == "json":
        print_json(node)
    elif output_format in CSV_FORMATS:
        print_rows(list(_to_rows(node)), output_format, COLUMNS)
    else:
        for line in _format_node(node):
            typer.echo(line)


async def _load_node(client: Client, variables: Mapping[str, Any]) -> Mapping[str, Any] | Refusal:
    """Return the item or relation with this ID, or the item with this key."""
    from memql.errors import Refusal, invalid

    response = await client.execute(NODE_QUERY, **variables)
    if isinstance(response, dict) and response["node"] is None:
        response = await client.execute(ITEM_BY_KEY_QUERY, **variables)
        if isinstance(response, dict) and response["item"] is None:
            hint = "check it, and whether you may read it; a key is found only while the item is valid"
            return invalid("NOT_FOUND", f"no item or relation has the ID or key `{variables['id']}`", "", hint)
        if isinstance(response, dict):
            response = await client.execute(NODE_QUERY, **{**variables, "id": response["item"]["id"]})
    return response if isinstance(response, Refusal) else response["node"]


def _to_rows(node: Mapping[str, Any]) -> Iterator[dict[str, Any]]:
    """Yield a table row for the item, for each item it was derived from, and for each of its relations."""
    if node["__typename"] == "Relation":
        yield {"as": "relation", "kind": node["kind"], "id": node["id"], "weight": node["weight"]}
        yield {"as": "source"} | summarize_item(node["source"])
        yield {"as": "target"} | summarize_item(node["target"])
        return
    yield {"as": "item"} | summarize_item(node)
    for origin in _origins(node):
        yield {"as": "derived from"} | summarize_item(origin)
    for fact in _facts(node):
        yield {"as": "fact"} | summarize_item(fact)
    for direction, edge in _directed_edges(node):
        yield {"as": f"{direction} {edge['node']['kind']}", "weight": edge["node"]["weight"]} | summarize_item(
            edge["other"]
        )


def _origins(node: Mapping[str, Any]) -> Iterator[Mapping[str, Any]]:
    """Yield what the item was derived from, nearest first and each item once, and then the source events beyond the
    levels that were loaded."""
    visited: set[str] = set()
    pending = list(_derived_from(node))
    while pending:
        origin = pending.pop(0)
        if origin["id"] not in visited:
            visited.add(origin["id"])
            yield origin
            pending += _derived_from(origin)
    yield from (source for source in node["sources"] if source["id"] not in visited | {node["id"]})


def _derived_from(node: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    origins: list[Mapping[str, Any]] = (node.get("provenance") or {}).get("derivedFrom") or []
    return origins


def _facts(node: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    """Return the current facts about an entity; nothing for other items."""
    facts: list[Mapping[str, Any]] = (node.get("facts") or {}).get("nodes") or []
    return facts


def _directed_edges(node: Mapping[str, Any]) -> Iterator[tuple[str, Mapping[str, Any]]]:
    for edge in node["relations"]["edges"]:
        yield "to" if edge["node"]["source"]["id"] == node["id"] else "from", edge


# Output for people


def _format_node(node: Mapping[str, Any]) -> Iterator[str]:
    if node["__typename"] == "Relation":
        yield f"{node['kind']} {node['id']}, weight {node['weight']:.4g}, {_format_valid_time(node)}"
        yield f"  from  {_format_item(node['source'])}"
        yield f"  to    {_format_item(node['target'])}"
        yield from _format_properties(node["properties"])
        return
    item = summarize_item(node)
    shared_note = replace_control_characters(f", shared by {node['sharedBy']}") if node["sharedBy"] else ""
    erased_note = ", erased" if node["erased"] else ""
    retired_note = f", retired {format_time(node['retiredAt'])}" if node["retiredAt"] else ""
    yield (
        typer.style(f"{node['kind']} {node['id']}", bold=True)
        + f", version {node['version']}{shared_note}{retired_note}{erased_note}"
    )
    if item["text"]:
        yield replace_control_characters(f"  {item['text']}")
    yield from _format_profile(node)
    yield from _format_properties(
        {name: value for name, value in node["properties"].items() if value != item["text"]}
        | ({"labels": node["labels"]} if node["labels"] else {})
        | ({"stream": item["stream"]} if item["stream"] else {})
    )
    provenance = node["provenance"]
    reason = replace_control_characters(f" ({provenance['reason']})") if provenance["reason"] else ""
    yield f"  valid: {_format_valid_time(node)}; owner: {node['owner']} ({node['domain'].lower()})"
    author = f"by {_name_actor(provenance)} ({provenance['command']}), position {provenance['position']}{reason}"
    yield f"  recorded: {format_time(provenance['recordedAt'])} {author}"
    yield from _format_history(node)
    if facts := _facts(node):
        yield ""
        total = node["facts"]["totalCount"]
        yield f"{total} facts" + (f", {len(facts)} of them shown (--first shows more)" if total > len(facts) else "")
        yield from (f"  {_format_item(fact)}" for fact in facts)
    yield ""
    yield from _format_answer_sources(node) if node.get("givenItems") else _format_origins(node)
    if node["relations"]["edges"]:
        yield ""
        yield from _format_relations(node)


def _name_actor(change: Mapping[str, Any]) -> str:
    """Only the staff learns who else has made a change."""
    return str(change["actor"]) or "somebody else"


def _format_profile(node: Mapping[str, Any]) -> Iterator[str]:
    """Yield the profile of an entity, each line with the sentence that told it; nothing for other items."""
    sections = (node.get("profile") or {}).get("sections") or []
    if not sections:
        return
    yield ""
    for section in sections:
        yield typer.style(section["title"], bold=True)
        for line in section["lines"]:
            when = f" ({line['when']})" if line["when"] else ""
            quotation = f" ← “{_shorten(line['passage']['text'], SHORT_TEXT_CHARACTERS)}”" if line["passage"] else ""
            yield replace_control_characters(f"  {line['text']}{when}{quotation}")
    yield ""


def _format_history(node: Mapping[str, Any]) -> Iterator[str]:
    """Yield the earlier versions, newest first, each with its differences from the next one."""
    for version, next_version in reversed(list(itertools.pairwise(node["history"]))):
        change = next_version["provenance"]
        reason = replace_control_characters(f" ({change['reason']})") if change["reason"] else ""
        until = format_time(version["retiredAt"])
        yield f"  version {version['version']}: until {until}, by {_name_actor(change)}{reason}"
        for name, value in version["properties"].items():
            if value != next_version["properties"].get(name):
                yield replace_control_characters(f"    {name}: {value}")
        if version["validTo"] != next_version["validTo"] or version["validFrom"] != next_version["validFrom"]:
            yield f"    valid: {_format_valid_time(version)}"


def _format_valid_time(node: Mapping[str, Any]) -> str:
    end = f" to {format_time(node['validTo'])}" if node["validTo"] else ""
    return f"from {format_time(node['validFrom'])}{end}"


def _format_properties(properties: Mapping[str, Any]) -> Iterator[str]:
    for name, value in properties.items():
        yield replace_control_characters(f"  {name}: {value}")


def _format_item(item: Mapping[str, Any], max_characters: int = MAX_LINE_CHARACTERS) -> str:
    """Format an item in one line, with its ID."""
    summary = summarize_item(item)
    author = f"{summary['who']}, " if summary["who"] else ""
    time = f"{author}{summary['when']}: " if summary["kind"] not in ("Entity", "Stream") else ""
    stream = f" in `{summary['stream']}`" if summary["stream"] else ""
    key = f" [{summary['key']}]" if summary["key"] else ""
    text = _shorten(str(summary["text"] or ""), max_characters)
    return replace_control_characters(f"{summary['kind']} {summary['id']}{stream}{key}: {time}“{text}”")


def _shorten(text: str, max_characters: int) -> str:
    """Return the beginning of a text in one line."""
    line = " ".join(text.split())
    return line if len(line) <= max_characters else f"{line[:max_characters].rstrip()}…"


def _format_answer_sources(answer: Mapping[str, Any]) -> Iterator[str]:
    """Yield the items on which an answer relied, each with what has happened to it since."""
    yield "outdated, since it relied on" if answer["outdated"] else "relies on"
    for source in answer["givenItems"]:
        label = replace_control_characters(f"[{source['label']}] ") if source["label"] else ""
        change = f", now {source['change'].lower()}" if source["change"] else ""
        yield f"  {label}{_format_item(source['item'])}{change}"


def _format_origins(node: Mapping[str, Any]) -> Iterator[str]:
    """Yield what the item was derived from, as a tree."""
    from rich.console import Console
    from rich.text import Text
    from rich.tree import Tree

    tree = Tree("came from")
    shown_ids = _add_origins(tree, node)
    for source in node["sources"]:
        if source["id"] not in shown_ids | {node["id"]}:
            tree.add(Text(_format_item(source)))
            shown_ids.add(source["id"])
    if not shown_ids:
        yield "no sources: this is the original" if node["kind"] == "Event" else "no sources"
        return
    console = Console(highlight=False, width=None if is_wrapped() else MAX_LINE_CHARACTERS)
    with console.capture() as capture:
        console.print(tree)
    yield "\n".join(line.rstrip() for line in capture.get().splitlines())


def _add_origins(tree: Tree, node: Mapping[str, Any]) -> set[str]:
    from rich.text import Text

    shown_ids: set[str] = set()
    for origin in _derived_from(node):
        shown_ids |= {origin["id"]} | _add_origins(tree.add(Text(_format_item(origin))), origin)
    return shown_ids


def _format_relations(node: Mapping[str, Any]) -> Iterator[str]:
    edges = list(_directed_edges(node))
    total = node["relations"]["totalCount"]
    yield f"{total} relations" + (f", {len(edges)} of them shown (--first shows more)" if total > len(edges) else "")
    for direction, edge in edges:
        arrow = "-->" if direction == "to" else "<--"
        weight = f" {edge['node']['weight']:.2f}" if edge["node"]["weight"] != 1 else ""
        yield f"  {arrow} {edge['node']['kind']}{weight} {_format_item(edge['other'], SHORT_TEXT_CHARACTERS)}"
