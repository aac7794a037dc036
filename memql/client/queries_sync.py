# Generated from queries.py by tests/client/test_sync_modules.py. Do not edit.
"""Synchronous statements in MemQL and operations in GraphQL, with the rights of a key or of one of its users."""

from __future__ import annotations

import re
from collections.abc import Generator, Mapping
from contextlib import closing
from datetime import date, datetime, timedelta
from typing import Any, Literal

from . import operations
from .analytics import ANALYTICS, Analytics, Interval, find_zone, to_time
from .connection_sync import Connection
from .core.protocol import Document
from .core.runtime import raise_problems, to_json
from .table import LiveTable, Table
from .variables import to_variable

_LIVE = re.compile(r"(?:\s|//[^\n]*\n|/\*.*?\*/)*+LIVE\b", re.IGNORECASE | re.DOTALL)


class Queries:
    """What a database and its users have in common. Pass users' text as parameters, never as part of a statement."""

    def __init__(self, connection: Connection) -> None:
        self._connection = connection

    def query(self, text: str, /, **parameters: object) -> Table:
        """Run a MemQL query. Raise `StatementError`, which shows the place, if it has a mistake.

        >>> db.query("MATCH (f:Fact {predicate: $name}) RETURN f.text", name="works_at").to_pandas()
        """
        result = self._connection.read(operations.QUERY, {"query": text, "params": to_json(parameters)})
        return Table.parse(raise_problems(result))

    def execute(self, text: str, /, **parameters: object) -> Table:
        """Run a MemQL statement that writes, such as REMEMBER, LINK or FORGET. It takes effect once."""
        variables = {"input": {"statement": text, "params": to_json(parameters)}}
        return Table.parse(raise_problems(self._connection.read(operations.WRITE, variables)))

    def live(self, text: str, /, **parameters: object) -> Generator[LiveTable, None, None]:
        """Yield the rows of a MemQL query, and again whenever they change. It resumes after a lost connection.

        >>> for table in db.live("MATCH (f:Fact) RETURN f.text AS text"):
        ...     print(table.added)
        """
        variables = {"query": text if _LIVE.match(text) else f"LIVE {text}", "params": to_json(parameters)}
        table = LiveTable({}, {}, {}, ())
        with closing(self._connection.subscribe(operations.LIVE, variables)) as messages:
            for data in messages:
                table = table.apply(raise_problems(data["result"]))
                yield table

    def analytics(
        self,
        *,
        start: datetime | date | None = None,
        end: datetime | date | None = None,
        interval: Interval | None = None,
        utc_offset: timedelta | None = None,
        by: Literal["valid_from", "recorded_at"] = "valid_from",
        limit: int = 10,
    ) -> Analytics:
        """Return figures for the time from `start` until before `end`; by default for everything up to today.

        >>> db.analytics(start=date(2026, 9, 1), interval="week").totals.empty_searches

        Days begin at `utc_offset`, by default that of this machine. Items count `by` when they happened, or when they
        were recorded. `limit` is the length of the rankings.
        """
        zone = find_zone(utc_offset)
        variables = {
            "from": to_time(start, zone), "to": to_time(end, zone), "interval": interval and interval.upper(),
            "utcOffset": int(zone.utcoffset(None).total_seconds()), "by": by.upper(), "first": limit,
        }  # fmt: skip
        return Analytics.parse(self._connection.read(ANALYTICS, variables), zone)

    def graphql(self, text: str, variables: Mapping[str, Any] | None = None) -> dict[str, Any]:
        """Run a GraphQL query or mutation, and return its data. A mutation is not repeated if its response is lost.

        >>> db.graphql("{ tasks { nodes { title status } } }")["tasks"]["nodes"]
        """
        document = Document(None, text, is_repeatable="mutation" not in text)
        data: dict[str, Any] = self._connection.execute(document, to_variable(variables or {}))
        return data

    def subscribe(self, text: str, variables: Mapping[str, Any] | None = None) -> Generator[dict[str, Any], None, None]:
        """Yield the data of each message of a GraphQL subscription. Raise `DisconnectedError` if the connection is
        lost; pass the last cursor as `after` to go on."""
        return self._connection.subscribe(Document(None, text), to_variable(variables or {}))
