"""A server of the Model Context Protocol that accepts synonyms of arguments, and refuses unknown ones.

The SDK ignores both. A model that writes `due_at` for `due` would be told that its task was added, without a date.
"""

from collections.abc import Collection, Iterable, Mapping
from typing import Any, ClassVar

from mcp.server.mcpserver import Context, MCPServer
from mcp.server.mcpserver.exceptions import ToolError
from mcp.types import CallToolResult, InputRequiredResult, Tool
from pydantic import BaseModel, ConfigDict, model_validator

from memql.client.tool_definitions import TYPES_TOOL_NAME, find_free_name, replace_synonyms
from memql.errors import suggest_name
from server.mcp.own_tools import OwnTools

_LATER_TOOLS = (TYPES_TOOL_NAME, "recap", "lessons")
"""The built-in tools that came after tenants could define their own. They give way to one of the same name."""


class StrictServer(MCPServer[Any]):
    """Declares that tools have no further arguments, and runs none that is called with one."""

    synonyms: Mapping[str, Mapping[str, str]] = {}
    """By tool: other names of its arguments."""
    own_tools: OwnTools | None = None
    """Those of the caller's tenant, which follow the built-in ones."""

    async def list_tools(self) -> list[Tool]:
        own_tools = await self.own_tools.list_tools() if self.own_tools else []
        own_names = [tool.name for tool in own_tools]
        built_in_tools = [
            tool.model_copy(update={"name": _choose_name(tool, own_names)})
            for tool in await self._list_built_in_tools()
        ]
        return [*built_in_tools, *own_tools]

    async def _list_built_in_tools(self) -> list[Tool]:
        tools = await super().list_tools()
        return [
            tool.model_copy(
                update={"input_schema": {**_without_null(tool.input_schema), "additionalProperties": False}}
            )
            for tool in tools
        ]

    async def call_tool(
        self, name: str, arguments: dict[str, Any], context: Context[Any, Any] | None = None
    ) -> CallToolResult | InputRequiredResult:
        own_names = await self.own_tools.list_names() if self.own_tools and name.startswith(_LATER_TOOLS) else []
        built_in_tools = {_choose_name(tool, own_names): tool for tool in await self._list_built_in_tools()}

        tool = built_in_tools.get(name)
        if tool is None and self.own_tools and (result := await self.own_tools.call(name, arguments)):
            return result

        arguments = replace_synonyms(arguments, self.synonyms.get(tool.name, {}) if tool else {})
        if tool and (message := _describe_unknown_names(arguments, tool.input_schema["properties"], f"`{name}`")):
            raise ToolError(message)
        return await super().call_tool(tool.name if tool else name, arguments, context)


class StrictArguments(BaseModel):
    """The base of objects inside the arguments of a tool, which refuse unknown fields in the same words."""

    model_config = ConfigDict(extra="forbid")
    synonyms: ClassVar[Mapping[str, str]] = {}

    @model_validator(mode="before")
    @classmethod
    def _check_names(cls, data: object) -> object:
        if not isinstance(data, dict):
            return data
        fields = replace_synonyms(data, cls.synonyms)
        if message := _describe_unknown_names(fields, cls.model_fields, "this object"):
            raise ValueError(message)
        return fields


def _choose_name(tool: Tool, own_names: Collection[str]) -> str:
    return find_free_name(tool.name, own_names) if tool.name in _LATER_TOOLS else tool.name


def _without_null(schema: Any) -> Any:
    """Return a schema whose optional arguments have their plain types. Some clients turn a union with null into a list
    of types, which Gemini refuses. A call may still have null."""
    if not isinstance(schema, dict):
        return schema
    if schema.get("anyOf", [])[1:] == [{"type": "null"}]:
        schema = schema["anyOf"][0] | {
            name: value for name, value in schema.items() if name != "anyOf" and value is not None
        }
    return {name: _without_null(value) for name, value in schema.items()}


def _describe_unknown_names(names: Iterable[str], known_names: Collection[str], subject: str) -> str:
    """Return an error that lists the unknown names and the known ones; an empty text if all are known."""
    descriptions = [
        f"`{name[:80]}` ({hint})" if (hint := suggest_name(name, known_names)) else f"`{name[:80]}`"
        for name in names
        if name not in known_names
    ]
    if not descriptions:
        return ""
    return (
        f"UNKNOWN_ARGUMENT: {subject} has no argument {', '.join(descriptions)}, so nothing was done; "
        f"its arguments are {', '.join(known_names)}"
    )
