"""The commands `memql retention`: rules that say what the memory forgets by itself."""

import math
from collections.abc import Mapping
from typing import TYPE_CHECKING, Annotated, Any

import typer

from server.cli.options import ConnectionOptions
from server.cli.output import FormatOption, format_time, main_text, print_json, print_note, print_rows

if TYPE_CHECKING:
    from memql.errors import Refusal
    from server.cli.connection import Client

RULES_QUERY = """
    { items(kinds: ["RetentionRule"], first: 200) {
        nodes { id owner recordedAt ... on RetentionRule { name query allOwners eraseAfterDays } }
    } }
"""
RULE_PAYLOAD = "... on RememberItemPayload { item { id } }"
RESULT_PAYLOAD = "... on ApplyRetentionRulesPayload { isDone results { id name itemCount erasedCount problem } }"
TEMPLATES_QUERY = "{ retentionTemplates { name description query parameters { name default } } }"
PREVIEW_QUERY = """
    query ($rule: RetentionPreviewInput!, $first: Int!) {
        retentionPreview(rule: $rule, first: $first) {
            query itemCount isCountExact derivedCount
            items { id kind owner validFrom properties ... on CustomItem { captionProperty } }
        }
    }
"""

RuleName = Annotated[str, typer.Argument(metavar="NAME", help="Name or ID of the rule.")]
RuleQuery = Annotated[
    str | None, typer.Argument(metavar="QUERY", help="A MemQL query that returns the items to forget.")
]
Template = Annotated[
    str | None, typer.Option("--template", help="A ready rule in place of QUERY; see memql retention templates.")
]
Days = Annotated[int | None, typer.Option("--days", help="The minimum age in days, for a ready rule.")]
Threshold = Annotated[float | None, typer.Option("--threshold", help="The importance or activation, for a ready rule.")]
EraseAfter = Annotated[
    int | None,
    typer.Option("--erase-after", min=1, help="Erase the items for good this many days after forgetting them."),
]
AllOwners = Annotated[
    bool, typer.Option("--all-owners", help="Apply it to the items of all owners. Only administrators can do this.")
]


def list_templates(connection: ConnectionOptions, output_format: FormatOption = "table") -> None:
    """List the ready rules, with the defaults of their options.

    [bold]memql retention templates[/bold]
    """
    templates = connection.run("retention templates", lambda client: client.execute(TEMPLATES_QUERY))
    rows = [
        {
            "template": template["name"],
            "defaults": " ".join(f"--{each['name']} {each['default']:g}" for each in template["parameters"]),
            "description": template["description"],
        }
        for template in templates["retentionTemplates"]
    ]
    print_rows(rows, output_format)
    print_note("to see what one would forget: memql retention preview --template NAME")


def preview_rule(
    connection: ConnectionOptions, query: RuleQuery = None, template: Template = None, days: Days = None,
    threshold: Threshold = None, all_owners: AllOwners = False,
    first: Annotated[int, typer.Option("--first", min=0, help="Maximum number of items to list.")] = 10,
    output_format: FormatOption = "table",
) -> None:  # fmt: skip
    """Show what a rule would forget now. Nothing is added or forgotten.

    [bold]memql retention preview --template inactive --days 180[/bold]
    """
    rule = _to_rule(query, template, days, threshold, all_owners)
    response = connection.run("retention preview", lambda client: client.execute(PREVIEW_QUERY, rule=rule, first=first))
    preview = response["retentionPreview"]
    if output_format == "json":
        print_json(preview)
        return
    rows = [
        {
            "kind": item["kind"], "when": format_time(item["validFrom"]), "owner": item["owner"],
            "text": main_text(item["properties"], item.get("captionProperty")), "id": item["id"],
        }
        for item in preview["items"]
    ]  # fmt: skip
    print_rows(rows, output_format, ("kind", "when", "owner", "text", "id"))
    _print_preview(preview)


def add_rule(
    connection: ConnectionOptions,
    name: Annotated[str, typer.Argument(metavar="NAME", help="Name of the rule, for people.")],
    query: RuleQuery = None, template: Template = None, days: Days = None, threshold: Threshold = None,
    all_owners: AllOwners = False, erase_after: EraseAfter = None,
) -> None:  # fmt: skip
    """Add a rule: the server forgets what its query returns, once an hour.

    Forgotten items keep their history, and [bold]memql undo[/bold] brings them back. See first what the rule would
    forget: [bold]memql retention preview[/bold].

    [bold]memql retention add idle --template inactive --days 180[/bold]

    [bold]memql retention add unused "MATCH (m:Memory) WHERE coalesce(m.accessed_at, m.recorded_at) < datetime() -
    duration({months: 6}) RETURN m"[/bold]
    """
    rule = _to_rule(query, template, days, threshold, all_owners)

    async def run(client: Client) -> dict[str, Any] | Refusal:
        properties: dict[str, Any] = {"name": name, "query": query} | ({"all_owners": True} if all_owners else {})
        if erase_after:
            properties["erase_after_days"] = erase_after
        if template is not None:
            response = await client.execute(PREVIEW_QUERY, rule=rule, first=0)
            if not isinstance(response, dict):
                return response
            _print_preview(response["retentionPreview"])
            properties["query"] = response["retentionPreview"]["query"]
        return await client.mutate("rememberItem", RULE_PAYLOAD, {"kind": "RetentionRule", "properties": properties})

    payload = connection.run("retention add", run)
    print_note(f"added {payload['item']['id']}; to apply it now: memql retention apply")


def _to_rule(
    query: str | None, template: str | None, days: int | None, threshold: float | None, all_owners: bool
) -> dict[str, Any]:
    """Return the `RetentionPreviewInput` for these arguments."""
    if (query is None) == (template is None):
        raise typer.BadParameter("give either QUERY or --template; memql retention templates lists the ready rules")
    if template is None and (days, threshold) != (None, None):
        raise typer.BadParameter("--days and --threshold belong to --template; a query has its own values")
    if threshold is not None and not math.isfinite(threshold):  # JSON would have null in its place.
        raise typer.BadParameter("a finite number is expected", param_hint="--threshold")
    return {"query": query, "template": template, "days": days, "threshold": threshold, "allOwners": all_owners}


def _print_preview(preview: Mapping[str, Any]) -> None:
    count = preview["itemCount"]
    items = f"{'' if preview['isCountExact'] else 'at least '}{count:,} item{'' if count == 1 else 's'}"
    print_note(preview["query"])
    derived = "" if preview["derivedCount"] is None else f" ({preview['derivedCount']:,} more)"
    print_note(f"would forget {items} now" + (f", with what was derived from them alone{derived}" if count else ""))


def list_rules(connection: ConnectionOptions, output_format: FormatOption = "table") -> None:
    """List the rules, oldest first.

    [bold]memql retention list[/bold]
    """
    rules = connection.run("retention list", lambda client: client.execute(RULES_QUERY))["items"]["nodes"]
    rows = [
        {
            "name": rule["name"], "owner": "all" if rule["allOwners"] else rule["owner"],
            "since": format_time(rule["recordedAt"]), "query": rule["query"], "id": rule["id"],
        } | ({"erase after": rule["eraseAfterDays"]} if any(each["eraseAfterDays"] for each in rules) else {})
        for rule in rules
    ]  # fmt: skip
    if rows:
        print_rows(rows, output_format, tuple(rows[0]))
    else:
        print_note("there are no rules, so nothing is forgotten by itself; see memql retention templates")


def apply_rules(
    connection: ConnectionOptions,
    dry_run: Annotated[bool, typer.Option("--dry-run", help="Count the items, but forget nothing.")] = False,
    output_format: FormatOption = "table",
) -> None:
    """Apply all rules now, and print how many items each has forgotten.

    [bold]memql retention apply --dry-run[/bold]
    """

    async def run(client: Client) -> dict[str, dict[str, Any]] | Refusal:
        results: dict[str, dict[str, Any]] = {}
        while True:
            payload = await client.mutate("applyRetentionRules", RESULT_PAYLOAD, {"dryRun": dry_run})
            if not isinstance(payload, dict):
                return payload
            for result in payload["results"]:
                previous = results.get(result["id"], {})
                result["problem"] = previous.get("problem") or result["problem"]
                results[result["id"]] = result | {
                    name: previous.get(name, 0) + result[name] for name in ("itemCount", "erasedCount")
                }
            if payload["isDone"]:
                return results

    results = connection.run("retention apply", run)
    rows = [
        {"rule": result["name"], "items": result["itemCount"], "problem": result["problem"]}
        for result in results.values()
    ]
    print_rows(rows, output_format, ("rule", "items", "problem"))
    if erased_count := sum(result["erasedCount"] for result in results.values()):
        print_note(f"items {'to erase' if dry_run else 'erased'} after their period of grace: {erased_count:,}")
    if dry_run:
        print_note("nothing was forgotten")


def remove_rule(connection: ConnectionOptions, name: RuleName) -> None:
    """Remove a rule. What it has forgotten stays forgotten, and is not erased.

    [bold]memql retention remove unused[/bold]
    """

    async def run(client: Client) -> dict[str, Any] | Refusal:
        from memql.errors import Refusal, not_found

        response = await client.execute(RULES_QUERY)
        if isinstance(response, Refusal):
            return response
        ids = [rule["id"] for rule in response["items"]["nodes"] if name in (rule["name"], rule["id"])]
        if not ids:
            return not_found("retention rule", name, "")
        return await client.mutate("forgetItem", "__typename", {"id": ids[-1]})

    connection.run("retention remove", run)
    print_note(f"removed the rule {name}")
