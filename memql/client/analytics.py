"""The figures of `analytics`, and the operation that reads them."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import date, datetime, time, timedelta, timezone
from typing import Any, Literal

from .core.protocol import Document
from .results import Item
from .variables import to_variable

Interval = Literal["hour", "day", "week", "month"]

_COUNTS = (
    "events", "memories", "facts", "searches", "emptySearches", "answers", "helpfulAnswers", "wrongAnswers",
    "modelCalls", "inputTokens", "outputTokens",
)  # fmt: skip
_ITEM = "id kind version validFrom validTo recordedAt retiredAt properties"

ANALYTICS = Document(
    "Analytics",
    f"""query Analytics($from: DateTime, $to: DateTime, $interval: AnalyticsInterval, $utcOffset: Int!,
    $by: AnalyticsTime!, $first: Int!, $waitForMemories: Boolean! = false) {{
    result: analytics(from: $from, to: $to, interval: $interval, utcOffset: $utcOffset, by: $by, first: $first,
        waitForMemories: $waitForMemories) {{
        to interval totals {{ start {" ".join(_COUNTS)} }} series {{ start {" ".join(_COUNTS)} }}
        streams {{ stream {{ {_ITEM} }} events }} authors {{ author events }}
        users {{ principal events memories facts answers searches }}
        memoryUse {{ memories neverUsedCount neverUsed {{ {_ITEM} }}
            mostUsed {{ {_ITEM} usage {{ searchCount citeCount }} }} }}
        embeddings {{ model models {{ model memories }} }}
    }}
}}""",
)


@dataclass(frozen=True, slots=True)
class ActivityCounts:
    """What happened in a period, or in one of its intervals. `pandas.DataFrame(analytics.series)` tabulates them."""

    start: datetime
    events: int
    memories: int
    facts: int
    searches: int
    empty_searches: int
    """Searches that found nothing."""
    answers: int
    helpful_answers: int
    wrong_answers: int
    model_calls: int
    input_tokens: int
    output_tokens: int

    @classmethod
    def parse(cls, counts: Mapping[str, Any], zone: timezone) -> ActivityCounts:
        return cls(_parse_time(counts["start"], zone), *(int(counts[name]) for name in _COUNTS))


@dataclass(frozen=True, slots=True)
class ActiveUser:
    """A user or an agent, with their items and searches in the period."""

    principal: str
    events: int
    memories: int
    facts: int
    answers: int
    searches: int


@dataclass(frozen=True, slots=True)
class Analytics:
    """Figures for the period from `totals.start` until before `end`. Each ranking begins with the highest count."""

    end: datetime
    interval: Interval
    totals: ActivityCounts
    series: tuple[ActivityCounts, ...]
    conversations: tuple[tuple[Item, int], ...]
    """The streams with most events, each with their number."""
    authors: tuple[tuple[str, int], ...]
    users: tuple[ActiveUser, ...]
    memory_count: int
    """The current memories. This and the following fields don't depend on the period."""
    most_used: tuple[tuple[Item, int], ...]
    """Memories, each with the number of searches that returned it and answers that cited it."""
    never_used: tuple[Item, ...]
    """The oldest of the memories that were never used."""
    never_used_count: int
    embedder: str | None
    """The server's embedding model."""
    embedded: Mapping[str, int]
    """The number of memories with a vector, by model."""

    @classmethod
    def parse(cls, result: Mapping[str, Any], zone: timezone) -> Analytics:
        use, embeddings = result["memoryUse"], result["embeddings"]
        return cls(
            _parse_time(result["to"], zone),
            result["interval"].lower(),
            ActivityCounts.parse(result["totals"], zone),
            tuple(ActivityCounts.parse(counts, zone) for counts in result["series"]),
            tuple((Item.parse(each["stream"]), each["events"]) for each in result["streams"]),
            tuple((each["author"], each["events"]) for each in result["authors"]),
            tuple(ActiveUser(**each) for each in result["users"]),
            use["memories"],
            tuple((Item.parse(node), sum(node["usage"].values())) for node in use["mostUsed"]),
            tuple(map(Item.parse, use["neverUsed"])),
            use["neverUsedCount"],
            embeddings["model"],
            {each["model"]: each["memories"] for each in embeddings["models"]},
        )


def find_zone(utc_offset: timedelta | None) -> timezone:
    """Return the zone with this offset, by default the present one of this machine."""
    return timezone((datetime.now().astimezone().utcoffset() or timedelta()) if utc_offset is None else utc_offset)


def to_time(value: datetime | date | None, zone: timezone) -> Any:
    """Return a time, or the start of a day in the zone, as a variable."""
    is_day = isinstance(value, date) and not isinstance(value, datetime)
    return to_variable(datetime.combine(value, time(), zone) if value and is_day else value)


def _parse_time(text: str, zone: timezone) -> datetime:
    return datetime.fromisoformat(text).astimezone(zone)
