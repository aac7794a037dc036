"""The tool `analytics`: a few figures about the memory, short enough for a prompt."""

from collections.abc import Awaitable, Callable
from typing import Annotated, Any, Literal

from mcp.types import CallToolResult
from pydantic import BaseModel, Field

from server.mcp.results import to_result

_COUNTS = "events memories facts searches emptySearches answers helpfulAnswers wrongAnswers"
_ANALYTICS = f"""
    query ($from: DateTime, $to: DateTime, $interval: AnalyticsInterval, $utcOffset: Int!) {{
        analytics(from: $from, to: $to, interval: $interval, utcOffset: $utcOffset, first: 5) {{
            from to interval totals {{ {_COUNTS} modelCalls inputTokens outputTokens }} series {{ start {_COUNTS} }}
            streams {{ stream {{ id name }} events }} authors {{ author events }}
            users {{ principal events memories searches }}
            memoryUse {{ memories neverUsedCount mostUsed {{ id text usage {{ searchCount citeCount }} }} }}
            embeddings {{ embedded }}
        }}
    }}
"""
_MAX_INTERVALS = 31
_TEXT_CHARACTERS = 200


class AnalyticsResult(BaseModel):
    period: dict[str, str]
    totals: dict[str, int]
    series: list[dict[str, Any]] = Field(description="The last intervals in which something happened, without zeros.")
    omitted_intervals: int = Field(description="Earlier intervals in which something happened.")
    conversations: list[dict[str, Any]]
    authors: list[dict[str, Any]]
    users: list[dict[str, Any]]
    memories: dict[str, Any] = Field(description="The current memories and their use, whatever the period.")


def create_tool(request: Callable[..., Awaitable[dict[str, Any]]]) -> Callable[..., Awaitable[CallToolResult]]:
    """Return the tool. `request` runs a GraphQL operation, and raises the error of a tool if it is refused."""

    async def analytics(
        since: Annotated[str | None, Field(description="Start, such as 2026-05-01T00:00:00Z. Default: all.")] = None,
        until: Annotated[str | None, Field(description="End, exclusive. Default: the end of today.")] = None,
        interval: Annotated[
            Literal["hour", "day", "week", "month"] | None, Field(description="Default: one that fits the period.")
        ] = None,
        utc_offset: Annotated[int, Field(description="Seconds by which the user's days are ahead of UTC.")] = 0,
    ) -> Annotated[CallToolResult, AnalyticsResult]:
        """Count what happened in a period: events, memories, facts, searches and answers over time, the most active
        conversations and people, and the memories that are used most."""
        variables = {"from": since, "to": until, "interval": interval and interval.upper(), "utcOffset": utc_offset}
        return to_result(_summarize((await request(_ANALYTICS, **variables))["analytics"]))

    return analytics


def _summarize(figures: dict[str, Any]) -> dict[str, Any]:
    intervals = ({name: value for name, value in counts.items() if value} for counts in figures["series"])
    series, use = [counts for counts in intervals if counts.keys() != {"start"}], figures["memoryUse"]
    return {
        "period": {"since": figures["from"], "until": figures["to"], "interval": figures["interval"].lower()},
        "totals": {name: int(count) for name, count in figures["totals"].items()},
        "series": series[-_MAX_INTERVALS:],
        "omitted_intervals": len(series[:-_MAX_INTERVALS]),
        "conversations": [{**each["stream"], "events": each["events"]} for each in figures["streams"]],
        "authors": figures["authors"],
        "users": figures["users"],
        "memories": {
            "count": use["memories"],
            "neverUsed": use["neverUsedCount"],
            "embedded": figures["embeddings"]["embedded"],
            "mostUsed": [
                {"id": each["id"], "text": _shorten(each["text"] or ""), **each["usage"]} for each in use["mostUsed"]
            ],
        },
    }


def _shorten(text: str) -> str:
    return text[:_TEXT_CHARACTERS] + "…" * (len(text) > _TEXT_CHARACTERS)
