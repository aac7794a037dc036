"""Ask a server where items are among the hits of a search, and say in words why one of them isn't a hit."""

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from memql.errors import Refusal
    from server.cli.connection import Client

EXPECTED_HITS_QUERY = """
    query ($input: SearchInput!, $items: [ItemReference!]!) {
        expectedHits(input: $input, items: $items) { rank reason failedFilters relevance item { id } }
    }
"""

_REASONS: Mapping[str, str] = {
    "NOT_FOUND": "there is no such item, or you may not see it",
    "NO_MEMORY": "the event has no memory: it says too little, or its memory was forgotten",
    "NOT_CURRENT": "it was forgotten or superseded, or isn't true at this time",
    "KIND": "its kind is not searched",
    "OUTRANKED": "it doesn't match, or many others match better",
    "FILTER": "it doesn't match the filter",
    "RELEVANCE": "its relevance is too low",
}


def parse_item_reference(value: str | Mapping[str, Any]) -> Mapping[str, Any]:
    """Return the GraphQL input for an item that is given by its ID, by its key, or by the fields of `ItemReference`."""
    from engine.model.references import parse_reference

    return parse_reference(value).model_dump(exclude_none=True) if isinstance(value, str) else value


async def find_expected_hits(
    client: Client, search_input: Mapping[str, Any], items: Sequence[str | Mapping[str, Any]]
) -> list[dict[str, Any]] | Refusal:
    """Return a row for each of these items: its place among the hits, or why it isn't one."""
    references = [parse_item_reference(item) for item in items]
    response = await client.execute(EXPECTED_HITS_QUERY, input=search_input, items=references)
    if not isinstance(response, dict):
        return response
    return [
        {
            "rank": hit["rank"],
            "expected": name_item(item),
            "id": hit["item"] and hit["item"]["id"],
            "reason": _describe_reason(hit),
        }
        for item, hit in zip(items, response["expectedHits"], strict=True)
    ]


def name_item(item: str | Mapping[str, Any]) -> str:
    if isinstance(item, str):
        return item
    return item.get("id") or " ".join(str(item[field]) for field in ("kind", "key") if item.get(field))


def describe_expected_line(line: Mapping[str, Any]) -> str:
    """Say where an item is in a context, or why it isn't, given its `ExpectedLine`."""
    place = f"it is line [{line['label']}]" if line["label"] else ""
    gap = f"{line['advice']} (step {line['step']})" if line["step"] else ""
    return ". ".join(filter(None, (place, gap)))


def _describe_reason(hit: Mapping[str, Any]) -> str | None:
    match hit["reason"]:
        case "FILTER":
            return f"it doesn't match {', '.join(hit['failedFilters'])}"
        case "RELEVANCE":
            return f"its relevance is too low: {hit['relevance']:.2f}"
        case reason:
            return _REASONS.get(reason)
