# Generated from tools.py by tests/client/test_sync_modules.py. Do not edit.
"""Synchronous tools with which a language model uses the memory of one user, or the operations of a service."""

import inspect
from collections.abc import Iterator, Mapping, Sequence
from datetime import UTC, datetime
from functools import partial
from typing import Any, Self

from memql.text.cleaning import clean_text, clean_value

from . import operations
from .connection_sync import Connection
from .core.errors import ClientError, OperationError
from .deadlines import limit_time
from .function_tools import FunctionTool, describe_functions, to_plain_result
from .parameters import to_parameters
from .tool_calls import (
    BadCallError,
    check_arguments,
    describe_agenda,
    describe_context,
    describe_own_refusal,
    describe_refusal,
    describe_rows,
    describe_types,
    is_mistake,
    parse_arguments,
    read_arguments,
    to_json,
)
from .tool_definitions import TOOLS, TYPES_TOOL, TYPES_TOOL_NAME, Api, Tool, ToolOptions, read_names, select_tools
from .variables import to_filter, without_none

_LISTING_SECONDS = 5.0


class Tools:
    """The tools of one user or one key, which no argument can change. `User.tools` and `Database.tools` return them;
    iterate to get each `Tool`."""

    def __init__(self, connection: Connection, options: ToolOptions) -> None:
        self._connection = connection
        self._options = options
        self._metadata = options.get("metadata")
        self._where = options.get("where")
        self._functions = describe_functions(options.get("functions", ()))
        for name, function in self._functions.items():
            if inspect.iscoroutinefunction(function.function):
                raise TypeError(f"`{name}` is a coroutine function: use `memql.connect_async` for it")

        names = read_names(options)
        local_names = [name for name in names if name in (*TOOLS, TYPES_TOOL_NAME, *self._functions)]
        self._tools = {tool.name: tool for tool in select_tools({**options, "names": local_names})}
        self._writing_tools: set[str] = set()
        self._lacks_named_tools = local_names != names
        self._needs_load = self._lacks_named_tools or "query" in names or TYPES_TOOL_NAME in names
        self._may_select_fields = "names" not in options or TYPES_TOOL_NAME in names
        self._hides_types_tool = False
        if self._lacks_named_tools:
            self.load()

    def __iter__(self) -> Iterator[Tool]:
        self._load_if_reachable()
        if self._lacks_named_tools:
            select_tools(self._options)  # It names the first that isn't built in.
            raise ValueError("the fields with `@tool` aren't listed yet: call `await tools.load()` first")
        return (tool for tool in self._tools.values() if not (tool.describes_types and self._hides_types_tool))

    def load(self) -> Self:
        """Add the fields with `@tool` that the user may call now, offer `describe_types` only if there are types, and
        return these tools. The synchronous client does that by itself, once."""
        data = self._connection.execute(operations.OWN_TOOLS, {})
        own_tools = data["result"]
        has_types = bool(data["typeSummary"])

        tools = select_tools(self._options, own_tools, has_types)
        self._tools = {tool.name: tool for tool in tools}
        self._writing_tools = {tool["name"] for tool in own_tools if tool["writes"]}
        # It can still be called: a model may have got its definition before.
        self._hides_types_tool = not has_types and TYPES_TOOL_NAME not in read_names(self._options)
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

    def call(
        self, name: str, arguments: str | Mapping[str, Any] | None = None, *, idempotency_key: str | None = None
    ) -> str:
        """Run the tool `name` with the model's `arguments`, a map or its JSON, and return the text for the model. After
        a mistake of the model, that begins with "Error" and says what to do. Only failures of the server, the
        connection and the credentials are raised, and what one of your functions raises.

        A call that is repeated with its `idempotency_key` writes nothing more, and returns the first result. Another
        call with that key raises `ConflictError`, so don't use the model's ID of a call alone: models repeat these.
        """
        tool = self._tools.get(name)
        may_be_field = tool is None or (tool.describes_types and self._may_select_fields)
        if may_be_field and self._needs_load:
            self.load()

        try:
            if (tool := self._tools.get(name)) is None:
                raise BadCallError(f"there is no tool `{name[:80]}`; use one of {', '.join(self._tools)}")
            if tool.describes_types or (tool.action in TOOLS and tool.action not in self._functions):
                self._connection.state.note_own_call(name, arguments)
            if tool.describes_types:
                read_arguments(TYPES_TOOL, arguments)
                data = self._connection.execute(operations.OWN_TOOLS, {})
                return describe_types(data["typeSummary"])
            if function := self._functions.get(tool.action):
                result = self._run_function(function, arguments, idempotency_key)
            elif tool.action in TOOLS:
                result = self._run_built_in(tool.action, arguments, idempotency_key)
            else:
                result = self._run_own(tool, arguments, idempotency_key)
        except BadCallError as error:
            result = f"Error, nothing was done: {error}"
        return clean_text(result).text if isinstance(result, str) else to_json(clean_value(result))

    def _run_function(self, function: FunctionTool, arguments: object, key: str | None) -> Any:
        """Its errors aren't returned to the model: it may have done something before."""
        values = parse_arguments(arguments, function.schema["properties"])
        check_arguments(values, function.schema)

        run = partial(function.function, **function.bind(values, key))
        result = run()
        return to_plain_result(result)

    def _run_built_in(self, action: str, arguments: object, key: str | None) -> str | dict[str, Any]:
        try:
            return self._run(action, read_arguments(TOOLS[action], arguments), key)
        except OperationError as error:
            if not is_mistake(error):
                raise
            raise BadCallError(describe_refusal(error)) from None

    def _run(self, action: str, arguments: Mapping[str, Any], key: str | None) -> str | dict[str, Any]:
        connection = self._connection
        match action:
            case "search":
                return self._search(**arguments)
            case "remember":
                return self._remember(**arguments, key=key)
            case "forget":
                fields = {"id": arguments["item"], "reason": arguments["reason"], "idempotencyKey": key}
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

    def _run_own(self, tool: Tool, arguments: object, key: str | None) -> dict[str, Any]:
        fields = {"name": tool.action, "arguments": parse_arguments(arguments, tool.parameters["properties"])}
        try:
            if tool.action in self._writing_tools:
                variables = {"input": {**fields, "idempotencyKey": key}}
                payload = self._connection.execute(operations.CALL_TOOL, variables)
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
        fields = without_none(text=text, kinds=kinds, minRelevance=min_relevance, where=where, includeNodes=True)
        variables = without_none(input=fields, maxTokens=int(max_tokens), profile=profile, now=datetime.now(UTC))
        context = self._connection.read_filtered(operations.CONTEXT_FOR_MODEL, variables)
        return describe_context(context)

    def _remember(
        self, text: str, sources: Sequence[str] | None, importance: float | None, key: str | None
    ) -> dict[str, Any]:
        links = [{"kind": "DERIVED_FROM", "target": {"id": source}} for source in sources or ()]
        fields = without_none(
            text=text, importance=importance, links=links, metadata=self._metadata, idempotencyKey=key
        )
        receipt = (self._connection.execute(operations.REMEMBER, {"input": fields}))["result"]
        return {"memory": {"id": receipt["memory"]["id"]}}
