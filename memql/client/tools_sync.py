# Generated from tools.py by tests/client/test_sync_modules.py. Do not edit.
"""Synchronous tools with which a language model uses the memory of one user."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from datetime import UTC, datetime
from typing import Any, Self

from memql.text.cleaning import clean_text, clean_value

from . import operations
from .connection_sync import Connection
from .core.errors import ClientError, OperationError
from .deadlines import limit_time
from .parameters import to_parameters
from .tool_calls import (
    BadCallError,
    describe_agenda,
    describe_context,
    describe_own_refusal,
    describe_refusal,
    describe_rows,
    is_mistake,
    parse_arguments,
    read_arguments,
    to_json,
)
from .tool_definitions import TOOLS, Api, Tool, ToolOptions, read_names, select_tools
from .variables import to_filter, without_none

_LISTING_SECONDS = 5.0


class Tools:
    """The tools of one user, who is no argument of any. `User.tools` returns them; iterate to get each `Tool`."""

    def __init__(self, connection: Connection, options: ToolOptions) -> None:
        self._connection = connection
        self._options = options
        self._metadata = options.get("metadata")
        self._where = options.get("where")

        names = read_names(options)
        built_in = select_tools({**options, "names": [name for name in names if name in TOOLS]})
        self._tools = {tool.name: tool for tool in built_in}
        self._writing_tools: set[str] = set()
        self._lacks_named_tools = any(name not in TOOLS for name in names)
        self._needs_load = self._lacks_named_tools or "query" in names
        if self._lacks_named_tools:
            self.load()

    def __iter__(self) -> Iterator[Tool]:
        self._load_if_reachable()
        # Before `load`, this raises an error for a name that isn't built in.
        return iter(select_tools(self._options) if self._lacks_named_tools else self._tools.values())

    def load(self) -> Self:
        """Add a summary of the tenant's types, and their fields with `@tool` that the user may call now, and return
        these tools. The synchronous client does that by itself, once."""
        try:
            data = self._connection.execute(operations.OWN_TOOLS, {})
        except OperationError as error:
            if "Cannot query field" not in str(error):
                raise
            data = {"result": [], "typeSummary": ""}  # The server is older than 0.7.0.

        own_tools = data["result"]
        self._tools = {tool.name: tool for tool in select_tools(self._options, own_tools, data["typeSummary"])}
        self._writing_tools = {tool["name"] for tool in own_tools if tool["writes"]}
        self._lacks_named_tools = False
        self._needs_load = False
        return self

    def _load_if_reachable(self) -> None:
        """A program may build its agent before its server runs, which the built-in tools have always allowed."""
        if not self._needs_load:
            return
        try:
            self._connection.start()
            with limit_time(_LISTING_SECONDS):
                self.load()
        except ClientError as error:
            self._connection.state.warn_once(f"only the built-in tools are offered, and none with `@tool`: {error}")

    def definitions(self, api: Api = "openai") -> list[dict[str, Any]]:
        """Return the value of `tools` in a request to an `api`: "openai" for chat completions, "openai_responses" or
        "anthropic"."""
        return [tool.to_definition(api) for tool in self]

    def call(self, name: str, arguments: str | Mapping[str, Any] | None = None) -> str:
        """Run the tool `name` with the model's `arguments`, a map or its JSON, and return the text for the model. After
        a mistake of the model, that begins with "Error" and says what to do. Only failures of the server, the
        connection and the credentials are raised."""
        if name not in self._tools and self._needs_load:
            self.load()
        try:
            if (tool := self._tools.get(name)) is None:
                raise BadCallError(f"there is no tool `{name[:80]}`; use one of {', '.join(self._tools)}")
            if tool.action in TOOLS:
                result = self._run(tool.action, read_arguments(TOOLS[tool.action], arguments))
            else:
                result = self._run_own(tool.action, parse_arguments(arguments, tool.parameters["properties"]))
        except BadCallError as error:
            result = f"Error, nothing was done: {error}"
        except OperationError as error:
            if not is_mistake(error):
                raise
            result = f"Error, nothing was done: {describe_refusal(error)}"
        return clean_text(result).text if isinstance(result, str) else to_json(clean_value(result))

    def _run(self, action: str, arguments: Mapping[str, Any]) -> str | dict[str, Any]:
        connection = self._connection
        match action:
            case "search":
                return self._search(**arguments)
            case "remember":
                return self._remember(**arguments)
            case "forget":
                fields = {"id": arguments["item"], "reason": arguments["reason"]}
                item = (connection.execute(operations.FORGET_WITH_REPEATS, {"input": fields}))["result"]["item"]
                return {"forgotten": arguments["item"], **(item or {})}
            case "pin":
                fields = {"id": arguments["item"], "pinned": arguments["pinned"]}
                connection.execute(operations.PIN, {"input": fields})
                return fields
            case "tasks":
                status = arguments["status"] and arguments["status"].upper()
                variables = {"status": status, "first": int(arguments["limit"])}
                return describe_agenda(connection.read(operations.AGENDA, variables))
        # The field `memql` refuses any statement that writes.
        variables = {"query": arguments["memql"], "params": to_parameters(arguments["parameters"] or {})}
        table = connection.read(operations.QUERY_FOR_MODEL, variables)
        return describe_rows(table, (connection.execute(operations.RECEIVED_GRANTS, {}))["result"]["totalCount"])

    def _run_own(self, name: str, arguments: Mapping[str, Any]) -> dict[str, Any]:
        fields = {"name": name, "arguments": arguments}
        try:
            if name in self._writing_tools:
                payload = self._connection.execute(operations.CALL_TOOL, {"input": fields})
                return dict(payload["result"]["output"])
            return dict(self._connection.read(operations.TOOL_OUTPUT, fields))
        except OperationError as error:
            if not is_mistake(error):
                raise
            raise BadCallError(describe_own_refusal(error)) from None

    def _search(
        self, text: str, max_tokens: int, kinds: Sequence[str] | None, min_relevance: float | None, profile: bool
    ) -> str:
        where = to_filter(self._where) if self._where else None
        fields = without_none(text=text, kinds=kinds, minRelevance=min_relevance, where=where)
        variables = without_none(input=fields, maxTokens=int(max_tokens), profile=profile, now=datetime.now(UTC))
        try:
            with_nodes = {**variables, "input": {**fields, "includeNodes": True}}
            context = self._connection.read_filtered(operations.CONTEXT_FOR_MODEL, with_nodes)
        except OperationError as error:
            if "includeNodes" not in str(error):
                raise
            # The server is older than 0.7.0.
            context = self._connection.read_filtered(operations.CONTEXT_FOR_MODEL, variables)
        return describe_context(context)

    def _remember(self, text: str, sources: Sequence[str] | None, importance: float | None) -> dict[str, Any]:
        links = [{"kind": "DERIVED_FROM", "target": {"id": source}} for source in sources or ()]
        fields = without_none(text=text, importance=importance, links=links, metadata=self._metadata)
        receipt = (self._connection.execute(operations.REMEMBER, {"input": fields}))["result"]
        return {"memory": {"id": receipt["memory"]["id"]}}
