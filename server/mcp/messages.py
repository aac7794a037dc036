"""The events that the tool `record_events` takes: something that was said, or a call of a tool with its result."""

from collections.abc import Mapping
from typing import Annotated, Any, ClassVar, Self

from pydantic import Field, JsonValue, StrictBool, WithJsonSchema, model_validator

from memql.client.messages import to_payload
from memql.client.variables import without_none
from server.mcp.strict_server import StrictArguments

ToolOutput = Annotated[JsonValue, WithJsonSchema({"type": "string"})]
"""Any value is accepted. The schema names one type, since Gemini refuses unions."""


class Message(StrictArguments):
    """One thing that was said or done."""

    synonyms: ClassVar[Mapping[str, str]] = {"text": "content", "speaker": "author", "timestamp": "time"}

    content: str | None = Field(None, description="What was said or done, word for word. Required without `tool`.")
    author: str | None = Field(None, description="Who said or did it.")
    role: str | None = Field(None, description="Role of the author: user, assistant or tool.")
    time: str | None = Field(
        None, description="When, with the offset of the speaker, such as 2026-05-02T09:00:00+02:00. Default: now."
    )
    consolidate: StrictBool | None = Field(None, description="False keeps it, and the reply to it, out of memory.")
    tool: str | None = Field(None, description="Name of a tool that you called.")
    arguments: dict[str, Any] | None = Field(None, description="Its arguments.")
    result: ToolOutput = Field(None, description="What it returned, or its error.")

    @model_validator(mode="after")
    def _check_call(self) -> Self:
        if self.tool is None:
            if self.arguments is not None or self.result is not None:
                raise ValueError("`arguments` and `result` need `tool`, the name of the tool that was called")
            if self.content is None:
                raise ValueError("`content` is required, unless the event is a call with `tool`")
        elif not self.tool.strip():
            raise ValueError("`tool` is empty; give the name of the tool that was called, or leave it out")
        elif self.role not in (None, "assistant", "tool"):
            raise ValueError("the `role` of a call is assistant or tool; record a person's words as an event before it")
        return self

    def to_event(self) -> dict[str, Any]:
        """Return an `EventInput`."""
        event = without_none(
            content=self.content, author=self.author, role=self.role, occurredAt=self.time, consolidate=self.consolidate
        )
        return event if self.tool is None else event | self._describe_call()

    def _describe_call(self) -> dict[str, Any]:
        """Return the fields of a call's event. Its payload has the parts of Anthropic's format."""
        role = self.role or "tool"
        result = self.content if self.result is None and role == "tool" else self.result

        parts: list[dict[str, Any]] = [{"type": "tool_use", "name": self.tool, "input": self.arguments or {}}]
        if result is not None:
            parts.append({"type": "tool_result", "name": self.tool, "content": result})
        message = without_none(role=role, content=parts, consolidate=self.consolidate)

        fields: dict[str, Any] = {"content": self.content or "", "role": role, "payload": to_payload(message)}
        # As in the clients, only what the assistant says in words becomes a memory.
        if not self.content or (role == "tool" and not self.consolidate):
            fields["consolidate"] = False
        return fields
