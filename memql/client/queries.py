"""Asynchronous calls for memories, documents, MemQL and GraphQL, with the rights of a key or of one of its users."""

import os
import re
from collections.abc import AsyncGenerator, Mapping, Sequence
from contextlib import aclosing, suppress
from dataclasses import replace
from datetime import date, datetime, timedelta
from functools import cached_property
from typing import Any, Literal

from . import documents, operations
from .analytics import ANALYTICS, Analytics, Interval, find_zone, to_time
from .connection import AsyncConnection
from .core.errors import ClientError
from .core.protocol import Document
from .core.runtime import StatementError, raise_problems
from .documents import DocumentChange, Domain, to_file
from .hook_files import delete_hook_files
from .messages import to_payload
from .owners import find_owner
from .parameters import to_parameters
from .results import Erased, Item
from .table import LiveTable, Row, Table
from .variables import Lifetime, to_expiry, to_variable, without_none

StoredDocument = documents.Document
"""In an annotation of the class, `documents` would be its method."""

_PAGE_SIZE = 50
_PAGE_ROWS = 10_000
"""Rows of the first page of `query_all`: what a server allows by default."""
_OVERLAP_ROWS = 20
"""Rows that a page repeats, to show that the rows have kept their places."""
_LIVE = re.compile(r"(?:\s|//[^\n]*\n|/\*.*?\*/)*+LIVE\b", re.IGNORECASE | re.DOTALL)

_PIN_WITHOUT_EFFECT = "a pinned note was stored, but reaches no prompt: see `withheldLabels` of the tenant"
_UNSTABLE_ROWS = (
    "the rows of the query changed between two pages: leave out rand(), and sort by a unique key with ORDER BY; "
    "if something was erased meanwhile, run it again"
)


def _is_too_large(error: StatementError) -> bool:
    return any(f"(`{limit}`)" in error.problems[0].message for limit in ("query_rows", "query_result_characters"))


class AsyncQueries:
    """What a database and its users have in common. Pass users' text as parameters, never as part of a statement."""

    def __init__(self, connection: AsyncConnection) -> None:
        self._connection = connection

    async def remember(
        self,
        text: str,
        *,
        key: str | None = None,
        metadata: Mapping[str, Any] | None = None,
        tags: Sequence[str] | None = None,
        importance: float | None = None,
        expires: Lifetime | None = None,
        payload: object = None,
        sources: Sequence[str] = (),
        embedding: Mapping[str, Any] | None = None,
        domain: Domain | None = None,
        pinned: bool | None = None,
        team: str | None = None,
    ) -> Item:
        """Store `text` as a memory, unchanged. With the `key` of an earlier one, it becomes the next version of that.

        >>> ann.remember("Prefers aisle seats", key="seat")

        `where` finds it by its `metadata` and `tags`. Its `importance`, from 0 to 1, can count in searches and
        retention rules. After `expires` it is hidden. `payload` is any JSON, which is returned with it but not
        searched. `sources` are the IDs of the items that it follows from. `embedding` is a vector of your own:
        `{"model": name, "vector": numbers}`. With the `domain` "organization", which a database may write and a user
        may not, all users read it. If it is `pinned`, it is in each of its owner's contexts; by default the server
        decides that by its words. With `team`, it belongs to that team, and its members read it.
        """
        fields = without_none(
            text=text,
            externalKey=key,
            onExistingKey=None if key is None else "REPLACE",
            metadata=metadata,
            tags=tags,
            importance=importance,
            validTo=to_expiry(expires),
            payload=None if payload is None else to_payload(payload),
            links=[{"kind": "DERIVED_FROM", "target": {"id": source}} for source in sources],
            embedding=embedding,
            pinned=pinned,
            owner=find_owner(team),
            domain=domain and domain.upper(),
        )
        note = Item.parse((await self._connection.execute(operations.REMEMBER, {"input": fields}))["result"]["memory"])
        if pinned:
            with suppress(ClientError):  # It is stored, also if this key may not read.
                nodes = (await self._connection.execute(operations.PINNED, {}))["result"]["nodes"]
                if all(node["id"] != note.id for node in nodes):
                    self._connection.state.warn_once(_PIN_WITHOUT_EFFECT)
        return note

    async def pin(self, id: str, *, reason: str | None = None) -> Item:
        """Put the memory, fact or statement `id` into every context, and return its new version. `reason` goes to the
        audit log. The pin of an item of the organization or of a team reaches all its readers. Raise
        `LimitExceededError` if too many are pinned."""
        return await self._set_pinned(id, True, reason)

    async def unpin(self, id: str, *, reason: str | None = None) -> Item:
        """Keep the item `id`, but only for the contexts that need it, and return its new version. A memory takes its
        facts and statements along. `reason` goes to the audit log."""
        return await self._set_pinned(id, False, reason)

    async def pinned(self) -> list[Item]:
        """Return the facts, statements and memories that every context has, by the user's choice or the server's.
        The pins of the organization and of teams are among them only if the caller may change these."""
        return list(map(Item.parse, (await self._connection.read(operations.PINNED, {}))["nodes"]))

    async def put_document(
        self,
        key: str,
        text: str | None = None,
        *,
        file: str | os.PathLike[str] | tuple[str, bytes] | None = None,
        domain: Domain | None = None,
        title: str | None = None,
        source: str | None = None,
        metadata: Mapping[str, Any] | None = None,
        team: str | None = None,
        always: bool | None = None,
    ) -> DocumentChange:
        """Store a document, or the next version of the one with this `key`.

        >>> db.put_document("refunds", file="policies/refunds.pdf", domain="organization")

        Give `text` in Markdown, or a `file`: a path, or a name and bytes. With the `domain` "organization" all users
        read it, and with `team` its members; by default it is private. `title` and `source` default to the file's.
        `where` finds the `metadata`. With `always`, every context of its readers has it, or the sections that match
        best. That holds for later versions too, until one has `always=False`. Without a text or a file, only
        that flag changes.
        """
        fields = without_none(
            key=key, text=text, file=None if file is None else to_file(file), domain=domain and domain.upper(),
            title=title, source=source, metadata=metadata, owner=find_owner(team), always=always,
        )  # fmt: skip
        return await self._change_document(operations.PUT_DOCUMENT, fields)

    async def documents(self, *, domain: Domain | None = None) -> list[StoredDocument]:
        """Return the documents that the caller may read, or those of one `domain`, in the order of their keys."""
        nodes = await self._read_pages(operations.DOCUMENTS, domain=domain and domain.upper())
        return [StoredDocument.parse(node) for node in nodes]

    async def remove_document(
        self, key: str, *, domain: Domain | None = None, team: str | None = None
    ) -> DocumentChange:
        """Forget the document with this `key` in this `domain` or `team`, with its facts. It stays in the history."""
        fields = without_none(key=key, domain=domain and domain.upper(), owner=find_owner(team))
        return await self._change_document(operations.REMOVE_DOCUMENT, fields)

    async def _erase(self, selection: Mapping[str, object], reason: str | None) -> Erased:
        erased: dict[str, None] = {}
        while True:  # One request erases a limited number of items.
            fields = without_none(selection=selection, reason=reason)
            receipt = (await self._connection.execute(operations.ERASE, {"input": fields}))["result"]
            count = len(erased)
            erased |= dict.fromkeys(receipt["ids"])
            delete_hook_files(erased)
            if receipt["remaining"]["isEmpty"] or len(erased) == count:
                return Erased.parse(list(erased), receipt)

    async def query(self, text: str, values: Mapping[str, object] | None = None, /, **parameters: object) -> Table:
        """Run the MemQL query `text`. The dictionary `values` and the `parameters`, which take precedence, give the
        values of its `$names`. Raise `StatementError`, which shows the place, if it has a mistake. After EXPLAIN or
        PROFILE, the result has the `plan`.

        >>> db.query("MATCH (f:Fact {predicate: $name}) RETURN f.text", name="works_at").to_pandas()
        >>> db.query("MATCH (f:Fact {predicate: $name}) RETURN f.text", {"name": "works_at"})
        """
        variables = {"query": text, "params": to_parameters(values, parameters)}
        return await self._run_statement(operations.QUERY, variables)

    async def query_all(self, text: str, values: Mapping[str, object] | None = None, /, **parameters: object) -> Table:
        """Run the MemQL query `text` with `values` and `parameters` as in `query`, and read a result that is too large
        for one response in pages.

        >>> db.query_all("MATCH (a:Airport)-[r:ROUTE]->(b) RETURN a.code, b.code, r.km").to_pandas()

        All pages are from one snapshot, whatever is written meanwhile. The query runs once for each of them.
        """
        params = to_parameters(values, parameters)
        try:
            return await self._run_statement(operations.QUERY, {"query": text, "params": params})
        except StatementError as error:
            if not _is_too_large(error):
                raise
        snapshot = raise_problems(await self._connection.read(operations.SNAPSHOT, {"query": "RETURN datetime()"}))
        variables = {"query": text, "asOf": {"position": snapshot["position"]}, "validAt": snapshot["rows"][0][0]}
        rows: list[Row] = []
        size = _PAGE_ROWS
        while True:
            skip = max(len(rows) - min(_OVERLAP_ROWS, size // 2), 0)
            variables["params"] = {**params, "$page": {"skip": skip, "limit": size}}
            try:
                data = await self._connection.execute(operations.QUERY_PAGE, variables)
                page = Table.parse(raise_problems(data["result"]))
            except StatementError as error:
                if size == 1 or not _is_too_large(error):
                    raise
                size //= 2
                continue
            if page[: len(rows) - skip] != rows[skip:]:
                raise ClientError(_UNSTABLE_ROWS)
            rows[skip:] = page
            if len(page) < size:
                return Table(page.types, rows, page.notices, page.plan)

    async def execute(self, text: str, values: Mapping[str, object] | None = None, /, **parameters: object) -> Table:
        """Run the MemQL statement `text`, such as CREATE, MERGE or REMEMBER, with `values` and `parameters` as in
        `query`. It takes effect once."""
        variables = {"input": {"statement": text, "params": to_parameters(values, parameters)}}
        return await self._run_statement(operations.WRITE, variables)

    async def live(
        self, text: str, values: Mapping[str, object] | None = None, /, **parameters: object
    ) -> AsyncGenerator[LiveTable]:
        """Yield the rows of the MemQL query `text`, with `values` and `parameters` as in `query`, and again whenever
        they change. It resumes after a lost connection.

        >>> for table in db.live("MATCH (f:Fact) RETURN f.text AS text"):
        ...     print(table.added)
        ...     break  # Otherwise it waits for the next change.
        """
        variables = {
            "query": text if _LIVE.match(text) else f"LIVE {text}",
            "params": to_parameters(values, parameters),
        }
        table = LiveTable({}, {}, {}, ())
        async with aclosing(self._connection.subscribe(operations.LIVE, variables)) as messages:
            async for data in messages:
                table = table.apply(raise_problems(data["result"]))
                yield table

    async def analytics(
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

        `interval` is the step of the series: "hour", "day", "week" or "month". Days begin at `utc_offset`, by default
        that of this machine. Items count `by` when they happened, or when they were recorded. `limit` is the length of
        the rankings.
        """
        zone = find_zone(utc_offset)
        variables = {
            "from": to_time(start, zone), "to": to_time(end, zone), "interval": interval and interval.upper(),
            "utcOffset": int(zone.utcoffset(None).total_seconds()), "by": by.upper(), "first": limit,
        }  # fmt: skip
        return Analytics.parse(await self._connection.read(ANALYTICS, variables), zone)

    async def graphql(
        self, text: str, variables: Mapping[str, Any] | None = None, *, typed: bool = False
    ) -> dict[str, Any]:
        """Run the GraphQL query or mutation `text` with its `variables`, and return its data. With `typed`, it goes to
        the API of the tenant's type definitions. A mutation is not repeated if its response is lost.

        >>> db.graphql("{ tasks { nodes { title status } } }")["tasks"]["nodes"]
        """
        document = Document(None, text, is_repeatable="mutation" not in text)
        connection = self._typed_connection if typed else self._connection
        data: dict[str, Any] = await connection.execute(document, to_variable(variables or {}))
        return data

    def subscribe(
        self, text: str, variables: Mapping[str, Any] | None = None, *, typed: bool = False
    ) -> AsyncGenerator[dict[str, Any]]:
        """Yield the data of each message of the GraphQL subscription `text` with its `variables`; with `typed`, of the
        API of the tenant's type definitions. Raise `DisconnectedError` if the connection is lost; pass the last cursor
        as `after` to go on."""
        connection = self._typed_connection if typed else self._connection
        return connection.subscribe(Document(None, text), to_variable(variables or {}))

    @cached_property
    def _typed_connection(self) -> AsyncConnection:
        return self._connection.to_typed_api()

    async def _set_pinned(self, id: str, pinned: bool, reason: str | None) -> Item:
        fields = without_none(id=id, pinned=pinned, reason=reason)
        return Item.parse((await self._connection.execute(operations.PIN, {"input": fields}))["result"]["item"])

    async def _change_document(self, operation: Document, fields: Mapping[str, Any]) -> DocumentChange:
        change = DocumentChange.parse((await self._connection.execute(operation, {"input": fields}))["result"])
        # The next read waits for the facts, entities and links that follow from it.
        self._connection.state.note_events(self._connection.principal, self._connection.position)
        return change

    async def _run_statement(self, statement: Document, variables: dict[str, Any]) -> Table:
        document = replace(statement, may_skip_wait=True)
        return Table.parse(raise_problems(await self._connection.read(document, variables)))

    async def _read_pages(self, document: Document, **arguments: object) -> list[Any]:
        nodes: list[Any] = []
        variables = without_none(**arguments, first=_PAGE_SIZE)
        while True:
            page = (await self._connection.execute(document, variables))["result"]
            nodes += page["nodes"]
            if not page["pageInfo"]["hasNextPage"]:
                return nodes
            variables["after"] = page["pageInfo"]["endCursor"]
