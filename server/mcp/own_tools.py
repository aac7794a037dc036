"""The tools that a tenant's types define with `@tool`. They depend on the caller, so each use asks the server."""

import logging
from collections.abc import Awaitable, Callable, Mapping
from typing import Any

from mcp.server.mcpserver.exceptions import ToolError
from mcp.types import CallToolResult, Tool, ToolAnnotations

from memql.client.tool_definitions import name_types_tool
from memql.errors import Reason, Refusal
from server.graphql_calls import build_mutation, parse_refusal
from server.mcp.idempotency_keys import add_idempotency_key
from server.mcp.results import to_result

Executor = Callable[..., Awaitable[dict[str, Any] | Refusal]]
"""Runs a GraphQL operation with the given variables."""

_LIST = "{ tools { name description parameters writes } }"
_READ = "query ($name: String!, $arguments: JSON) { output: toolOutput(name: $name, arguments: $arguments) }"
_WRITE = build_mutation("callTool", "... on CallToolPayload { output }")


class OwnTools:
    def __init__(self, execute: Executor) -> None:
        self._execute = execute

    async def list_tools(self) -> list[Tool]:
        """Return those that the caller may call. An application that gets no list doesn't offer any tool, so a
        failure only leaves these out."""
        try:
            tools = await self._fetch()
        except ToolError as error:
            logging.getLogger("mcp").warning("only the built-in tools are offered: %s", error)
            return []
        return [
            Tool(
                name=tool["name"],
                description=tool["description"],
                input_schema=tool["parameters"],
                annotations=ToolAnnotations(read_only_hint=not tool["writes"], open_world_hint=False),
            )
            for tool in tools
        ]

    async def name_types_tool(self) -> str:
        """Return the name that these leave to the built-in tool for the types."""
        return name_types_tool(await self.list_names())

    async def list_names(self) -> list[str]:
        return [tool.name for tool in await self.list_tools()]

    async def call(self, name: str, arguments: Mapping[str, Any]) -> CallToolResult | None:
        """Return the result of a tool; None if the caller has none of this name. Raise `ToolError` if it is refused."""
        tool = next((tool for tool in await self._fetch() if tool["name"] == name), None)
        if tool is None:
            return None

        fields = {"name": name, "arguments": arguments}
        if tool["writes"]:
            data = await self._execute(_WRITE, input=add_idempotency_key(fields))
            answer = data if isinstance(data, Refusal) else parse_refusal(data["answer"]) or data["answer"]
        else:
            answer = await self._execute(_READ, **fields)
        if isinstance(answer, Refusal):
            raise ToolError(str(answer))
        return to_result(answer["output"])

    async def _fetch(self) -> list[Mapping[str, Any]]:
        data = await self._execute(_LIST)
        if not isinstance(data, Refusal):
            return list(data["tools"])
        if data.reason is Reason.NOT_FOUND:  # A tenant may only begin with its first write.
            return []
        raise ToolError(str(data))
