"""Asynchronous access to a tenant: where a program begins."""

import math
import os
from collections.abc import Awaitable, Callable, Mapping, Sequence
from pathlib import Path
from typing import Literal, Self, Unpack
from uuid import UUID
from zoneinfo import ZoneInfo

import httpx

from . import operations
from .call_settings import CallSettings
from .connection import AsyncConnection
from .core.protocol import Retries
from .local_server import PRIVATE_SETTINGS, LocalServer, to_options
from .owners import to_user_id
from .queries import AsyncQueries
from .results import Erased, Item
from .retention import RetentionPreview, RetentionTemplate
from .table_reader import AsyncTableReader
from .table_writer import AsyncTableWriter
from .tables.columns import create_names
from .tables.progress import choose_callback
from .tables.records import fetch_records
from .tables.results import TableChange
from .tables.rows import Rows
from .tables.sources import read_cells
from .tables.values import create_converter
from .team import AsyncTeam
from .tool_definitions import ToolOptions
from .tools import AsyncTools
from .typed_times import refuse_typed_times
from .typedefs import TypedefsChange
from .user import AsyncUser
from .variables import check_boolean


class AsyncDatabase(AsyncQueries):
    """One tenant of a server, with the rights of a key. Close it at the end, or use it in a `with` statement."""

    @classmethod
    @refuse_typed_times
    def open(
        cls,
        path: str | os.PathLike[str] | None = None,
        *,
        tenant: str | None = None,
        language_model: str | None = None,
        embedder: str | None = None,
        settings: Mapping[str, object] | None = None,
        linger: float = 0,
        program: Sequence[str] | None = None,
        timeout: float = 60.0,
    ) -> Self:
        """Use the data directory at `path`, or a temporary one. If it has no server, one is started, which ends with
        the last program that uses it. A warning is logged if it lacks a model that `memql setup` installs.

        That server gets `settings`, such as `{"embedder": "none"}`. `program` is the command that starts `memql`; by
        default that of this installation, or else the one on PATH. Raise `UnavailableError` if it can't be started,
        or if a server is running whose settings differ from those that you pass.

        With `linger`, that server stays for so many seconds after its last program, so that the next one needn't wait
        for a start. Until then it keeps its settings, and the directory is in use. A temporary directory ignores this.

        `language_model` is the setting of that name: "openai", "gemini" or "ollama", perhaps with a model, as in
        "ollama:qwen3:8b". The server sends messages to it, for facts and summaries. `tenant` and `timeout` are those of
        `connect`.

        `embedder` is a setting too. For other languages than English, pass "multilingual" each time. The first call
        downloads that model (480 MB), and the server embeds the existing texts in the background.
        """
        model = {name: value for name, value in (("language_model", language_model), ("embedder", embedder)) if value}
        own_settings = {**(settings or {}), **model}
        server = LocalServer(path, to_options(PRIVATE_SETTINGS), settings=own_settings, program=program, linger=linger)

        connection = AsyncConnection(server, tenant=tenant, timeout=timeout)
        connection.after_start.append(connection.warn_of_missing_models)
        if language_model:
            connection.after_start.append(connection.warn_of_unread_messages)
        # sync only: connection.start()
        return cls(connection)

    @classmethod
    @refuse_typed_times
    def connect(
        cls,
        url: str,
        *,
        key: str | Callable[[], str | Awaitable[str]] | None = None,
        tenant: str | None = None,
        timeout: float = 60.0,
        retries: Retries | None = None,
        http: httpx.AsyncClient | None = None,
    ) -> Self:
        """Use the server at `url`, or the nodes of a cluster, separated by commas. Nothing is sent yet.

        `key` is an API key or a token, or a function that returns one; by default the variable MEMQL_KEY. `tenant`
        defaults to that of the key, or else of the server. `timeout` is the longest wait for a response, in seconds,
        and `retries` says how often and when a failed request is repeated. An `http` client of your own can have
        further headers, certificates or a proxy.
        """
        key = os.environ.get("MEMQL_KEY", "").strip() or None if key is None else key
        return cls(AsyncConnection(url, key, tenant, timeout, retries, http))

    def user(
        self, id: str | int | UUID, name: str | None = None, *, time_zone: str | ZoneInfo | None = None
    ) -> AsyncUser:
        """Return the memory of a user or an agent, who needs no registration. `name` is what facts call them: "Ann is
        allergic to peanuts" instead of "The user is …". It may change: the `id` decides who they are, and `42` is the
        same as `"42"`. This sends no request.

        `time_zone`, such as "Europe/Lisbon", is where their days begin: for "yesterday", due dates and sums. The server
        stores it with the first call that depends on it, and uses it for all clients until another one is given.
        """
        return AsyncUser(self._connection, to_user_id(id), name, None if time_zone is None else str(time_zone))

    def team(self, name: str) -> AsyncTeam:
        """Return the team with this `name`, which needs no registration. This sends no request."""
        return AsyncTeam(self._connection, name)

    def tools(self, **options: Unpack[ToolOptions]) -> AsyncTools:
        """Return tools with the rights of this key, for a step that belongs to no user, such as finding a customer.
        Asynchronous code lists them by `Tools.load`.

        >>> db.tools(names=["query"]).definitions("anthropic")

        The `options` are those of `User.tools`. It offers only those in `names`, and your `functions`, since a
        customer's model must not get every tool of the staff. Raise `TypeError` without either.
        """
        if "names" not in options and "functions" not in options:
            raise TypeError(
                "`db.tools` needs `names`, since its tools have the rights of your key; or use `user.tools`"
            )
        return AsyncTools(self._connection, {"names": (), **options})

    async def erase_user(self, id: str | int | UUID, *, reason: str | None = None) -> Erased:
        """Erase everything of the user with this `id`, also the nodes that they may not delete themselves, and take
        them out of their teams. This needs an administrator's key, and can't be undone. `reason` goes to the audit
        log."""
        return await self._erase({"owner": to_user_id(id)}, reason)

    def in_partition(self, partition: int | str | None = None, *, user: str | int | UUID | None = None) -> Self:
        """Return this database for one journal of a partitioned tenant: the `partition` with a number, "home", or that
        in which a `user` lives. With "each", `query` returns the rows of every journal. The rights stay those of the
        key, and a tenant without partitions ignores it. Both use the same connections, until one of them is closed.

        >>> db.in_partition(user="ann").query("MATCH (f:Fact {owner: 'ann'}) RETURN f.text")
        """
        if (partition is None) == (user is None):
            raise TypeError("give either a `partition` or a `user`")
        journal = str(partition) if user is None else f"user:{self.user(user).id}"
        return type(self)(self._connection.in_partition(journal))

    async def call_settings(self) -> CallSettings:
        """Return whether the tenant reads the calls of tools, and which tools it leaves out."""
        data = await self._connection.execute(operations.CALL_SETTINGS, {})
        return CallSettings.parse(data["result"]["settings"])

    async def set_call_settings(self, *, read: bool | None = None, unread_tools: Sequence[str] | None = None) -> None:
        """Say whether to `read` the calls of tools in the tenant's new messages, and which tools to leave out.

        >>> db.set_call_settings(read=True, unread_tools=["get_salary"])

        It needs an administrator. `unread_tools` replaces the list, and what you leave out stays as it is.
        """
        if isinstance(unread_tools, str):
            raise TypeError(f"`unread_tools` is a list of names, such as [{unread_tools!r}]")

        changes: dict[str, object] = {}
        if read is not None:
            changes["readCalls"] = check_boolean(read, "read")
        if unread_tools is not None:
            changes["unreadTools"] = list(unread_tools)
        await self._connection.execute(operations.CONFIGURE_TENANT, {"input": changes})

    async def retention_templates(self) -> list[RetentionTemplate]:
        """Return the ready retention rules, such as those for old chats or unused memories."""
        data = await self._connection.execute(operations.RETENTION_TEMPLATES, {})
        return [RetentionTemplate.parse(template) for template in data["result"]]

    async def preview_retention(
        self,
        template: str | None = None,
        *,
        days: int | None = None,
        threshold: float | None = None,
        query: str | None = None,
        all_owners: bool = False,
        limit: int = 10,
    ) -> RetentionPreview:
        """Return what the ready rule `template`, or a MemQL `query`, would forget now, with the first `limit` items.
        Nothing is added or forgotten.

        >>> db.preview_retention("inactive", days=180, all_owners=True).count

        A ready rule takes the minimum age in `days`, and the `threshold` of importance or activation below which it
        forgets. Without `all_owners`, which needs an administrator, a rule leaves the private items of users alone.
        """
        if threshold is not None and not math.isfinite(threshold):
            raise ValueError(f"`threshold` is a finite number, not {threshold}")
        rule = {"template": template, "days": days, "threshold": threshold, "query": query, "allOwners": all_owners}
        data = await self._connection.execute(operations.RETENTION_PREVIEW, {"rule": rule, "first": limit})
        return RetentionPreview.parse(data["result"], all_owners=all_owners)

    async def add_retention_rule(
        self, name: str, preview: RetentionPreview, *, erase_after_days: int | None = None
    ) -> Item:
        """Add the rule of a `preview`, under a `name` for people: from now on, the server forgets what it returns, by
        default once an hour. With `erase_after_days`, it erases the items for good that many days later.

        >>> db.add_retention_rule("idle", db.preview_retention("inactive", days=180))
        """
        properties: dict[str, object] = {"name": name, "query": preview.query, "all_owners": preview.all_owners}
        if erase_after_days is not None:
            properties["erase_after_days"] = erase_after_days
        variables = {"input": {"kind": "RetentionRule", "properties": properties}}
        return Item.parse((await self._connection.execute(operations.REMEMBER_ITEM, variables))["result"]["item"])

    async def typedefs(self) -> str | None:
        """Return the type definitions of your own graph, as they were applied; None if there are none."""
        text: str | None = (await self._connection.execute(operations.TYPEDEFS, {}))["result"]["text"]
        return text

    async def infer_typedefs(self) -> str:
        """Return type definitions that fit the plain nodes and declared kinds of the tenant."""
        text: str = (await self._connection.execute(operations.INFER_TYPEDEFS, {}))["result"]["inferred"]
        return text

    async def apply_typedefs(
        self, text: str | None, *, preview: bool = False, force: bool = False, accept_exposure: bool = False
    ) -> TypedefsChange:
        """Replace the type definitions by `text`; None removes them. They then hold for every write, and `/graphql/app`
        serves their API. With `preview`, they are only checked.

        >>> db.apply_typedefs("type Customer @node { code: String! @unique }")

        Raise `InvalidInputError` for an invalid text, and `ConflictError` if data doesn't fit it, or if it can break a
        client and there is no `force`. Also raise it if nodes would keep more readers than their type says, or show
        their authors, and there is no `accept_exposure`. Warnings are logged, and are in the result's `notices`.
        """
        input_ = {"text": text, "dryRun": preview, "force": force, "acceptExposure": accept_exposure}
        result = await self._connection.execute(operations.APPLY_TYPEDEFS, {"input": input_})
        change = TypedefsChange.parse(result["result"])
        change.log_notices()
        return change

    async def sync_table(
        self,
        type_name: str,
        rows: object,
        *,
        key: str | Sequence[str] | None = None,
        columns: Mapping[str, str | None] | None = None,
        delete: bool = False,
        force: bool = False,
        preview: bool = False,
        owner: str | None = None,
        owner_column: str | None = None,
        progress: Callable[[int, int], object] | bool | None = None,
        decimal: Literal[".", ","] | None = None,
        date_order: Literal["dmy", "mdy"] | None = None,
        time_zone: str | ZoneInfo | None = None,
        encoding: str | None = None,
        sheet: str | None = None,
    ) -> TableChange:
        """Make the nodes of the type `type_name` equal to `rows`: the path of a CSV, XLSX or Parquet file, a data
        frame, an SQL cursor, or dictionaries. The field `key`, by default `id`, or a list of fields identifies a row.
        Only what differs is written, and with `preview` nothing. Raise `TableError` before any write if a row is bad.

        >>> db.apply_typedefs("type Customer @node { code: String! @unique }")
        >>> db.sync_table("Customer", [{"code": "ALFKI"}], key="code").created

        With a relation field as `type_name`, such as "Playlist.tracks", each row is a relation with its properties.
        `columns` maps names of columns to fields, or to None to leave them out. With `delete`, nodes that the table
        lacks are deleted; if these are most, that needs `force`. `owner` has the nodes of private types, by default the
        caller; or `owner_column` names the owner of each row.
        `progress` turns the bar on or off, or is called with the numbers of written and of all changes.
        `decimal`, `date_order`, `time_zone`, `encoding` and `sheet` say how to read what a file leaves open.
        """
        tables = (await self._connection.execute(operations.TABLES, {}))["result"]["tables"]
        names = create_names(tables["types"], type_name, columns or {}, key, owner_column)
        converter = create_converter(tables, decimal, date_order, time_zone)
        rows = await fetch_records(rows)  # async only
        checked_rows = Rows(read_cells(rows, names.is_known, encoding, sheet), names, converter)

        reader = AsyncTableReader(self._connection, checked_rows, tables, owner)
        writer = AsyncTableWriter(self._connection, checked_rows, reader, choose_callback(progress))
        return await writer.run(delete=delete, force=force, preview=preview)

    @property
    def url(self) -> str:
        """The address of the server, and of its web console."""
        return self._connection.url

    @property
    def path(self) -> Path | None:
        """The data directory, if it was opened."""
        server = self._connection.local_server
        return server.directory if server else None

    async def aclose(self) -> None:
        """Close the connections. If this was the last user of a server that was started for it, wait for its end."""
        await self._connection.aclose()

    async def __aenter__(self) -> Self:
        await self._connection.start()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.aclose()

    def __repr__(self) -> str:
        return f"<MemQL at {self.path or self.url}>"
