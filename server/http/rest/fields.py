"""The types of fields that several routes have."""

from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import Annotated, Any

from pydantic import AfterValidator, BaseModel, ConfigDict, Field, JsonValue, StrictBool, WithJsonSchema

from memql.client.core.errors import Problem
from memql.client.messages import read_messages
from memql.client.variables import to_filter
from server.auth.end_users import check_name


class Input(BaseModel):
    """The fields of a request, from its body, its query and its path. Others are refused."""

    model_config = ConfigDict(extra="forbid", coerce_numbers_to_str=True, allow_inf_nan=False, defer_build=True)

    def find_ignored(self) -> Iterator[Problem]:
        """Yield a problem for each field that is accepted, but whose value has no effect."""
        yield from ()


class Output(BaseModel):
    model_config = ConfigDict(from_attributes=True, json_schema_serialization_defaults_required=True, defer_build=True)


def _check_with[T](read: Callable[[T], object], expected: str) -> AfterValidator:
    """Refuse what a function of the client can't read. It is written for Python's values, not for any JSON."""

    def check(value: T) -> T:
        with suppress(TypeError, AttributeError, KeyError):
            read(value)
            return value
        raise ValueError(f"expected {expected}")

    return AfterValidator(check)


Name = Annotated[str, AfterValidator(check_name)]
Object = Annotated[dict[str, JsonValue], WithJsonSchema({"type": "object"})]
AnyValue = Annotated[JsonValue, WithJsonSchema({"anyOf": [{"type": "string"}, {"type": "object"}]})]
Where = Annotated[Object, _check_with(to_filter, 'conditions such as {"metadata.project": "kiln"}')]
_MESSAGE_SCHEMA: dict[str, Any] = {
    "type": "object",
    "properties": {
        "role": {"type": "string", "examples": ["user", "assistant"]},
        "content": {"description": "A text, or content parts as OpenAI and Anthropic have them.", "examples": ["Hi"]},
        "name": {"type": "string", "description": "Who said it, as in a group."},
        "tool_calls": {"type": "array", "items": {"type": "object"}, "description": "As OpenAI has them."},
        "tool_call_id": {"type": "string", "description": "With the role `tool`: the call that it answers."},
        "id": {"type": "string", "description": "A message that comes again under its ID with other words is an edit."},
        "time": {"type": "string", "format": "date-time"},
        "consolidate": {"type": "boolean", "description": "If false, it and the reply to it become no memories."},
    },
    "required": ["role", "content"],
}
Messages = Annotated[
    JsonValue,
    _check_with(lambda value: read_messages(value, lambda _: None), 'a text, or messages with "role" and "content"'),
    WithJsonSchema({"anyOf": [{"type": "array", "items": _MESSAGE_SCHEMA}, {"type": "string"}]}),
]
Consolidate = Annotated[StrictBool, Field(description="If false, these messages are only kept in the transcript.")]
ConsolidateConversation = Annotated[
    StrictBool | None,
    Field(description="If false, these and all later messages of the conversation become no memories; true ends that."),
]
Notices = Annotated[list[str], Field(description="What the server wants you to know, such as what it didn't read.")]
